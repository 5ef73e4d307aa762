//! Tamper detection, and recovery from lines that a crash truncated.

use std::assert_matches;
use std::fs;
use std::path::PathBuf;

use super::{Fixture, NO_DAMAGE, damages, file_name};
use crate::record::RecordedLine;
use crate::{HeadError, Record, Sha256};

/// Applies `change` to the first file's lines, and asserts the damage that `verify` reports.
#[track_caller]
fn check(change: impl FnOnce(&mut Vec<Vec<u8>>), expected: &[&str]) {
    let fixture = Fixture::with_days(40, 20);
    let (path, bytes) = fixture.files().remove(0);
    let mut lines: Vec<_> = bytes.split_inclusive(|byte| *byte == b'\n').map(<[u8]>::to_vec).collect();

    change(&mut lines);
    fs::write(path, lines.concat()).unwrap();

    assert_eq!(fixture.damages(), expected);
}

#[test]
fn verify_detects_missing_and_reordered_lines() {
    check(|_| (), &[]);
    check(|lines| drop(lines.remove(5)), &["2026-01.jsonl line 6: lines before it are missing"]);
    check(|lines| drop(lines.remove(0)), &["2026-01.jsonl line 1: lines before it are missing"]);
    check(|lines| drop(lines.pop()), &["2026-02.jsonl line 1: lines before it are missing"]);
    check(|lines| drop(lines.drain(3..9)), &["2026-01.jsonl line 4: lines before it are missing"]);
    check(Vec::clear, &[]);

    let moved = |number: u32| format!("2026-01.jsonl line {number}: out of order");
    check(|lines| lines.swap(5, 6), &[&moved(6), &moved(7), &moved(8)]);
    check(|lines| lines.insert(7, lines[6].clone()), &[&moved(8)]);
}

#[test]
fn open_all_merges_histories_by_time() {
    // Each report's length identifies its history and day. Both clocks go back a day before the last report.
    let mut one = Fixture::new();
    let mut other = Fixture::new();
    for day in [0, 2, 4, 3] {
        one.report(day, day as usize).unwrap();
        other.report(day + 1, 10 + day as usize).unwrap();
    }
    let directories = [one.directory(), other.directory()];

    let both = Record::open_all(&directories).unwrap();
    let lengths: Vec<_> = both.events().filter_map(|event| event.text().map(str::len)).collect();
    assert_eq!(lengths, [0, 10, 2, 12, 4, 3, 14, 13]);
    assert_eq!(damages(&both), NO_DAMAGE);

    let (path, bytes) = other.files().remove(0);
    let second_line = bytes.iter().position(|byte| *byte == b'\n').unwrap() + 1;
    fs::write(&path, &bytes[second_line..]).unwrap();
    let missing = format!("{} line 1: lines before it are missing", path.display());
    assert_eq!(damages(&Record::open_all(&directories).unwrap()), [missing]);
}

#[test]
fn verify_detects_a_missing_file() {
    let fixture = Fixture::with_days(70, 20);
    fs::remove_file(fixture.directory().join("2026-02.jsonl")).unwrap();
    assert_eq!(fixture.damages(), ["2026-03.jsonl line 1: lines before it are missing"]);
}

/// Flips bits in one byte, and asserts that `verify` reports that byte's line first.
#[track_caller]
fn check_byte(files: &[(PathBuf, Vec<u8>)], file: usize, index: usize, flipped_bits: u8) {
    let mut changed = files.to_vec();
    let (_, bytes) = &mut changed[file];
    bytes[index] ^= flipped_bits;

    let lines = changed.iter().flat_map(|(path, bytes)| RecordedLine::split(file_name(path), bytes)).collect();
    let damages = Record { lines }.verify();

    let (path, bytes) = &files[file];
    let line = bytes[..index].iter().filter(|byte| **byte == b'\n').count() + 1;
    let first = damages.first().map(|damage| (damage.file(), damage.line()));
    assert_eq!(first, Some((file_name(path), line)), "byte {index} of {path:?}");
}

fn start_of_last_line(bytes: &[u8]) -> usize {
    bytes[..bytes.len() - 1].iter().rposition(|byte| *byte == b'\n').unwrap() + 1
}

#[test]
fn verify_detects_a_change_to_any_byte() {
    let mut fixture = Fixture::new();
    for day in [29, 30, 31, 32] {
        fixture.report(day, 20).unwrap();
    }

    let files = fixture.files();
    for (file, (_, bytes)) in files.iter().enumerate() {
        for index in 0..bytes.len() {
            // These masks change a digit, toggle a letter's case, and produce invalid UTF-8, respectively.
            for flipped_bits in [1, 0x20, 0xff] {
                check_byte(&files, file, index, flipped_bits);
            }
        }
    }
}

#[test]
fn verify_head_detects_a_truncated_or_rewritten_history() {
    let mut fixture = Fixture::new();
    let first = fixture.report(0, 20).unwrap();
    let last = fixture.report(1, 20).unwrap();
    assert_eq!(fixture.record().head(), Some(last));
    assert_eq!(fixture.record().verify_head(first), Ok(()));

    let (path, bytes) = fixture.files().remove(0);
    let end = start_of_last_line(&bytes);
    fs::write(&path, &bytes[..end]).unwrap();
    assert_eq!(fixture.damages(), NO_DAMAGE, "without a noted hash, a removed end is not visible");
    assert_eq!(fixture.record().verify_head(last), Err(HeadError::NotFound(last)));

    let mut rewritten = Fixture::new();
    rewritten.report(0, 21).unwrap();
    assert_eq!(rewritten.record().verify_head(first), Err(HeadError::NotFound(first)));

    fs::write(&path, &bytes[..end - 2]).unwrap();
    assert_matches!(fixture.record().verify_head(Sha256::of(b"")), Err(HeadError::Damaged(_)));
}

#[test]
fn line_truncated_at_any_byte_is_removed() {
    let mut fixture = Fixture::with_days(2, 20);
    let (path, whole) = fixture.files().remove(0);

    for length in 0..whole.len() {
        let left = &whole[..length];
        fs::write(&path, left).unwrap();
        let is_torn = left.last().is_some_and(|byte| *byte != b'\n');
        assert_eq!(fixture.damages().is_empty(), !is_torn, "{length}");

        fixture.report(3, 20).unwrap();

        // Complete lines are kept. If there are none, a new chain starts.
        let complete_lines = left.iter().filter(|byte| **byte == b'\n').count();
        let mut expected = ["begin", "report", "report"][..complete_lines.max(1)].to_vec();
        if is_torn {
            expected.push("torn");
        }
        expected.push("report");
        assert_eq!(fixture.kinds(), expected, "{length}");
        assert_eq!(fixture.damages(), NO_DAMAGE, "{length}");
    }
}

#[test]
fn truncated_line_is_reported_and_its_removal_recorded() {
    let mut fixture = Fixture::with_days(2, 20);
    let (path, whole) = fixture.files().remove(0);
    fs::write(&path, &whole[..whole.len() - 10]).unwrap();
    assert_eq!(fixture.damages(), ["2026-01.jsonl line 3: incomplete (will be removed on the next write)"]);

    fixture.report(3, 20).unwrap();

    let rest = &whole[start_of_last_line(&whole)..whole.len() - 10];
    let expected = format!(r#""kind":"torn","bytes":{},"sha256":"{}""#, rest.len(), Sha256::of(rest));
    let note = fixture.record().events().nth(2).unwrap().json().to_owned();
    assert!(note.contains(&expected), "{note}");
    assert_eq!(fixture.damages(), NO_DAMAGE);
}

#[test]
fn zeros_after_a_power_failure_are_removed() {
    let mut fixture = Fixture::with_days(2, 20);
    let (path, whole) = fixture.files().remove(0);

    for rest in [&b"\0\0\0\0"[..], b"{\"time\":\"2026\0\0\0\0\"}\n", b"\0\n\0\n"] {
        fs::write(&path, [&whole, rest].concat()).unwrap();
        fixture.report(3, 20).unwrap();
        assert_eq!(fixture.damages(), NO_DAMAGE, "{rest:?}");
        assert_eq!(fixture.kinds(), ["begin", "report", "report", "torn", "report"]);
    }
}

#[test]
fn hash_chain_continues_into_an_empty_newest_file() {
    let mut fixture = Fixture::with_days(2, 20);
    fs::write(fixture.directory().join("2026-02.jsonl"), "").unwrap();
    assert_eq!(fixture.damages(), NO_DAMAGE);

    for (day, lines) in [(40, 5), (70, 7)] {
        fixture.report(day, 20).unwrap();
        assert_eq!(fixture.damages(), NO_DAMAGE);
        assert_eq!(fixture.kinds().len(), lines);
    }
    assert_eq!(fixture.kinds(), ["begin", "report", "report", "continue", "report", "continue", "report"]);
}
