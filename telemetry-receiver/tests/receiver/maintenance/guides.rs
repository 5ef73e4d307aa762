//! The guides for analysis and recovery give their reader the right result, in both databases.

use std::fs::{self, File};

use serde_json::json;
use telemetry_testkit::{Page, succeed};

use crate::database;
use crate::support::{TestReceiver, exported, fail, fleet, report, time, uuid};

#[test]
fn documented_query_counts_the_same_active_installations_as_the_dashboard() {
    let receiver = TestReceiver::start();
    fleet(60, 35).export(&mut File::create(receiver.path("fleet")).unwrap()).unwrap();
    receiver.succeed(&["import", "fleet"]);
    // The query is for 14 days ago. These are just active, just gone, seen once, and active only later.
    for (number, days) in [(1, &[22, 21][..]), (2, &[23, 22]), (3, &[14]), (4, &[14, 13])] {
        let report = report(number, number, "26.1.0");
        receiver.import(&[], days.iter().map(|day| exported(&report, *day, number * 100 + u128::from(*day))));
    }

    let query = format!("WITH result (os, active) AS ({}) SELECT os || ' ' || active FROM result", query(&receiver));
    let mut from_sql = receiver.query(query.leak());
    from_sql.sort();

    let mut rows = receiver.table("fields/environment.os");
    rows.retain(|row| row["day"] == "2026-12-08" && row["active"] != 0);
    let mut from_dashboard: Vec<_> =
        rows.iter().map(|row| format!("{} {}", row["value"].as_str().unwrap(), row["active"])).collect();
    from_dashboard.sort();

    assert!(from_dashboard.len() > 2, "{from_dashboard:?}");
    assert_eq!(from_sql, from_dashboard);
}

/// Returns the export guide's query, adapted to the receiver's database as the guide says.
fn query(receiver: &TestReceiver) -> String {
    let page = Page::read("docs/receiver/export.md").unwrap();
    let block = page.code_blocks().into_iter().find(|block| block.language == "sql").unwrap();
    let query = block.text.trim_end().trim_end_matches(';');
    if database::location(receiver.directory.path()).starts_with("postgres") {
        return query.to_owned();
    }

    let (_, advice) = page.text.split_once("For SQLite, write `").unwrap();
    let (expression, _) = advice.split_once('`').unwrap();
    query.replace("fields ->> 'environment.os'", expression)
}

#[test]
fn hash_reads_lists_saved_on_windows() {
    let receiver = TestReceiver::start();
    let expected = receiver.succeed(&["hash", "first", "second"]);
    let list = "\u{feff}first\r\nsecond\r\n";

    for bytes in [list.as_bytes().to_vec(), list.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
        fs::write(receiver.path("list"), bytes).unwrap();
        let input = File::open(receiver.path("list")).unwrap();
        assert_eq!(succeed(receiver.command(&["hash", "-"]).stdin(input)), expected);
    }

    // `xargs` passes the byte order mark on.
    assert_eq!(receiver.succeed(&["hash", "\u{feff}first", "second"]), expected);
}

#[test]
fn hash_prints_a_line_for_each_line_whatever_ends_it() {
    let receiver = TestReceiver::start();
    let expected = receiver.succeed(&["hash", "first", "second"]).replacen('\n', "\n\n", 1);

    for list in ["first\n\nsecond\n", "first\r\n\r\nsecond\r\n", "first\r\rsecond\r", "first\n\rsecond"] {
        fs::write(receiver.path("list"), list).unwrap();
        let input = File::open(receiver.path("list")).unwrap();
        assert_eq!(succeed(receiver.command(&["hash", "-"]).stdin(input)), expected, "{list:?}");
    }
}

#[test]
fn hash_rejects_invalid_utf8_after_a_byte_order_mark() {
    let receiver = TestReceiver::start();
    fs::write(receiver.path("list"), b"\xef\xbb\xbfcaf\xe9\n").unwrap();

    let message = fail(receiver.command(&["hash", "-"]).stdin(File::open(receiver.path("list")).unwrap()));

    assert!(message.contains("UTF-8"), "{message}");
}

#[test]
fn import_refuses_the_receivers_own_export() {
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&report(1, 1, "26.1.0"), 1, 1)]);
    fs::write(receiver.path("own"), receiver.succeed(&["export"])).unwrap();

    for options in [&["--time", "day"][..], &["--time", "day", "--report", "fields"]] {
        let message = receiver.fail(&[&["import", "own"], options].concat());
        assert!(message.contains("use `telemetry-receiver copy`"), "{message}");
    }
    receiver.verify(1);

    // Another collector's table is accepted, even if it has the same columns and some rows lack an identifier.
    let rows = [json!({ "version": "26.1.0" }), report(2, 2, "26.1.0")]
        .map(|report| json!({ "day": time(1), "installation": "5a".repeat(16), "fields": report }));
    receiver.import(&["--time", "day", "--report", "fields"], rows);
    receiver.verify(3);
}

#[test]
fn copy_from_a_backup_brings_back_erased_days_but_no_erased_installation() {
    let receiver = TestReceiver::start();
    let lines = [1, 2, 3].map(|number| exported(&report(number, number, "26.1.0"), 1, number));
    receiver.import(&[], lines.clone());
    receiver.import(&["--database", "backup.sqlite", "--key-file", "telemetry.key"], lines);

    // In this order, the reports' keys are gone too, so only the record of the erasure keeps them out.
    receiver.succeed(&["erase", "--day", &time(1)[..10]]);
    receiver.succeed(&["erase", "--installation", &uuid(1)]);
    let database = database::location(receiver.directory.path());
    receiver.succeed(&["copy", "--from", "backup.sqlite", "--to", &database, "--key-file", "telemetry.key"]);

    assert_eq!(receiver.succeed(&["export", "--installation", &uuid(1)]), "");
    receiver.verify(2);
}
