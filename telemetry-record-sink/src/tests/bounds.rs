//! Size and retention limits, and behaviour when the system clock is wrong.

use std::fs;
use std::time::{Duration, SystemTime};

use super::{DAY, Fixture, NO_DAMAGE, START, damages, kinds};
use crate::record::MAX_TOTAL_SIZE;
use crate::writer::MAX_FILE_SIZE;

/// Records a report of `size` bytes per day. The history must stay within its limits and keep at least `kept` reports.
#[track_caller]
fn check(days: u32, size: usize, kept: usize) {
    let mut fixture = Fixture::new();
    for day in 0..days {
        fixture.report(day, size).unwrap();
        // Check five times per simulated year, and on the last day.
        if day % 73 == 72 || day + 1 == days {
            check_bounds(&fixture, day, kept.min(usize::try_from(day).unwrap()));
        }
    }
}

#[track_caller]
fn check_bounds(fixture: &Fixture, day: u32, kept: usize) {
    let sizes: Vec<_> = fixture.files().iter().map(|(_, bytes)| bytes.len() as u64).collect();
    assert!(sizes.iter().sum::<u64>() <= MAX_TOTAL_SIZE, "day {day}: {sizes:?}");
    assert!(sizes.iter().all(|size| *size <= MAX_FILE_SIZE), "day {day}: {sizes:?}");

    let record = fixture.record();
    assert_eq!(damages(&record), NO_DAMAGE, "day {day}");

    let oldest = humantime::parse_rfc3339(record.events().next().unwrap().time()).unwrap();
    let age = (SystemTime::UNIX_EPOCH + START + DAY * day).duration_since(oldest).unwrap();
    assert!(age <= DAY * 400, "day {day}: the oldest line is {age:?} old");

    let reports = kinds(&record).iter().filter(|kind| **kind == "report").count();
    assert!(reports >= kept, "day {day}: only {reports} reports");
}

#[test]
fn two_years_of_reports_stay_within_the_limits() {
    check(730, 1_000, 365);
}

#[test]
fn large_reports_stay_within_the_limits() {
    check(120, 40_000, 75);
    check(12, 512 * 1024, 4);
}

#[test]
fn many_reports_in_one_month_stay_within_the_limits() {
    let mut fixture = Fixture::new();
    // Start at file 8, so that rotation reaches 10 and would expose lexicographic sorting.
    fs::create_dir(fixture.directory()).unwrap();
    fs::write(fixture.directory().join("2026-01.8.jsonl"), "").unwrap();

    for second in 0..150 {
        fixture.report_at(SystemTime::UNIX_EPOCH + START + Duration::from_secs(second), 30_000).unwrap();
    }

    check_bounds(&fixture, 1, 100);
    assert!(fixture.directory().join("2026-01.12.jsonl").exists());
    assert!(fixture.record().events().next().unwrap().json().contains(r#""kind":"continue""#));
}

#[test]
fn clock_that_is_years_ahead_deletes_nothing() {
    let mut fixture = Fixture::with_days(300, 20);
    let before = fixture.kinds();

    fixture.report(5_000, 20).unwrap();
    // The clock has been corrected.
    fixture.report(300, 20).unwrap();

    assert_eq!(fixture.kinds(), [&before[..], &["continue", "report", "report"]].concat());
    assert_eq!(fixture.damages(), NO_DAMAGE);
}

#[test]
fn clock_that_was_set_back_does_not_change_the_order() {
    let mut fixture = Fixture::new();
    for day in [70, 40, 0, 71, 5] {
        fixture.report(day, 20).unwrap();
    }
    assert_eq!(fixture.files().len(), 1, "the record continues in the newest file");

    fixture.report(100, 20).unwrap();
    assert_eq!(fixture.files().len(), 2);
    assert_eq!(fixture.damages(), NO_DAMAGE);
}

#[test]
fn reports_are_recorded_before_1970_and_after_9999() {
    let before_1970 = SystemTime::UNIX_EPOCH - START;
    let after_9999 = SystemTime::UNIX_EPOCH + DAY * 4_000_000;

    for (now, name) in [(before_1970, "1970-01.jsonl"), (after_9999, "9999-12.jsonl")] {
        let mut fixture = Fixture::new();
        fixture.report_at(now, 20).unwrap();
        fixture.report_at(now, 20).unwrap();

        assert_eq!(fixture.kinds(), ["begin", "report", "report"]);
        assert_eq!(fixture.damages(), NO_DAMAGE);
        assert!(fixture.directory().join(name).exists());
    }
}
