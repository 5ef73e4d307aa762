//! An outdated, mistaken or missing catalogue loses no data, and reveals no rare value.

use std::fs;

use rustix::process::Signal;
use serde_json::{Value, json};
use telemetry_testkit::wait_until;

use crate::database;
use crate::fixtures::catalogues::{change_catalogue, forget_catalogue_and_types};
use crate::fixtures::fleets::{daily_and_weekly_lines, orders_as};
use crate::fixtures::{date, expire, shop_lines, values, with_lines};
use crate::support::{TestReceiver, assert_contains, exported, report, time};

/// The built-in count that some of these tests redefine.
const CLUSTER_SIZE: &str = "configuration.clusterSize";

fn orders_as_counter() -> Value {
    json!([{ "path": "shop.orders", "type": "count", "accumulates": true }])
}

/// Starts a receiver with one shop that reported five orders three times yesterday.
fn with_counter() -> TestReceiver {
    let mut report = report(1, 1, "1.0.0");
    report["shop"] = json!({ "orders": 5 });
    with_lines(&orders_as_counter(), &[], (1..=3).map(|key| exported(&report, 1, key)))
}

fn exported_orders(receiver: &TestReceiver) -> Value {
    receiver.export(&[])[0]["fields"]["shop.orders"].take()
}

/// Starts a receiver whose cluster size is a label, with the values 5 and 7. Half of its 20 days have expired.
fn with_cluster_size_as_label() -> TestReceiver {
    let mut lines = Vec::new();
    for days_ago in 1..=20 {
        for (number, size) in [(1, 5), (2, 7)] {
            let mut report = report(number, number, "1.0.0");
            report["configuration"] = json!({ "clusterSize": size });
            lines.push(exported(&report, days_ago, number << 16 | u128::from(days_ago)));
        }
    }

    let mut receiver = with_lines(&json!([{ "path": CLUSTER_SIZE, "type": "label" }]), &[], lines);
    expire(&mut receiver, 10);
    receiver
}

/// Copies a receiver's database into that of a new receiver with this catalogue. Also returns the command's warnings.
fn copy_to_new_receiver(source: &TestReceiver, fields: &Value) -> (TestReceiver, String) {
    let key = fs::read_to_string(source.path("telemetry.key")).unwrap();
    let target = TestReceiver::with_files(&[("--catalogue", &fields.to_string()), ("--key-file", &key)], &[]);

    let from = database::location(source.directory.path());
    let to = database::location(target.directory.path());
    let warnings = target.notes(&["copy", "--from", &from, "--to", &to, "--key-file", "key-file"]);
    (target, warnings)
}

#[test]
fn counter_that_is_corrected_within_14_days_keeps_all_its_values() {
    let mut receiver = with_counter();

    change_catalogue(&mut receiver, &orders_as("count"));
    assert_eq!(exported_orders(&receiver), 5);
    receiver.set_clock("2027-01-05T12:00:00Z");
    receiver.run(&["verify"]);
    change_catalogue(&mut receiver, &orders_as_counter());

    assert_eq!(exported_orders(&receiver), 15);
}

#[test]
fn former_counter_is_compacted_like_any_gauge_after_14_days() {
    let mut receiver = with_counter();
    let stored = |receiver: &TestReceiver| {
        receiver.query("SELECT day FROM usage WHERE CAST(fields AS TEXT) LIKE '%shop.orders%'").len()
    };

    change_catalogue(&mut receiver, &orders_as("count"));
    assert_eq!(stored(&receiver), 3);
    receiver.set_clock("2027-01-06T12:00:00Z");
    receiver.run(&["verify"]);

    assert_eq!(stored(&receiver), 1);
}

#[test]
fn copy_to_a_receiver_that_lacks_a_counter_keeps_all_its_values() {
    let (mut target, _) = copy_to_new_receiver(&with_counter(), &orders_as("count"));

    fs::write(target.path("catalogue"), orders_as_counter().to_string()).unwrap();
    target.restart();
    target.import(&["--catalogue", "catalogue", "--key-file", "key-file"], []);

    assert_eq!(target.export(&["--key-file", "key-file"])[0]["fields"]["shop.orders"], 15);
}

#[test]
fn import_without_a_catalogue_keeps_a_built_in_count_that_is_a_label() {
    let receiver = with_cluster_size_as_label();
    let filtered = || receiver.get(&format!("/api/v1/installations.csv?period=all&{CLUSTER_SIZE}=5")).body;
    let before = filtered();

    let output = receiver.import(&[], [exported(&report(3, 3, "1.0.0"), 1, 3)]);

    assert!(output.starts_with("Imported 1 report"), "{output}");
    assert_eq!(values(&receiver, CLUSTER_SIZE), ["5", "7"]);
    assert_eq!(filtered(), before);
}

#[test]
fn import_without_any_catalogue_refuses_a_count_that_an_upgraded_database_has_as_a_label() {
    let receiver = with_cluster_size_as_label();
    forget_catalogue_and_types(&receiver);
    let before = receiver.export(&[]);

    // The built-in catalogue would store the first as a bucket, and drop the second.
    for size in [json!(5), json!("large")] {
        let mut report = report(3, 3, "1.0.0");
        report["configuration"] = json!({ "clusterSize": size });
        fs::write(receiver.path("lines"), exported(&report, 1, 3).to_string()).unwrap();

        let message = receiver.fail(&["import", "lines"]);

        assert_contains(&message, "configuration.clusterSize has the type count instead of label or flag");
        assert_eq!(receiver.export(&[]), before);
    }
}

#[test]
fn import_without_any_catalogue_refuses_reports_if_an_upgraded_database_has_a_custom_release_field() {
    let fields = json!([{ "path": "shop.version", "type": "version", "release": true }]);
    let receiver = with_lines(&fields, &[], shop_lines(1..=2, [1], |_, _| ("1.0.0", json!({ "version": "7.1.0" }))));

    forget_catalogue_and_types(&receiver);

    let message = receiver.fail(&["import", "export"]);

    assert_contains(&message, "the release field is version instead of shop.version");
    assert_eq!(receiver.page("/").counts("Releases", "7.1"), [2, 2]);
}

/// Returns a catalogue with two version fields, and marks the one at `release`, if any.
fn marking(release: &str) -> String {
    json!(["app", "db"].map(|path| json!({ "path": path, "type": "version", "release": path == release }))).to_string()
}

/// Returns a stopped receiver that ran with this mark. Its file `draft` marks `db`.
fn served_with_mark(release: &str) -> TestReceiver {
    let body = json!({ "version": "1.0", "app": "7.1.0", "db": "16.4" });
    let mut receiver = TestReceiver::with_files(&[("--catalogue", &marking(release))], &[]);
    fs::write(receiver.path("draft"), marking("db")).unwrap();

    receiver.post(&[], &body);
    receiver.signal(Signal::TERM);
    receiver.wait();
    receiver.import(&["--catalogue", "catalogue"], [exported(&body, 1, 1)]);
    receiver
}

#[test]
fn late_release_mark_corrects_the_dashboard_and_the_usage_view() {
    let fields = |is_marked| json!([{ "path": "shop.version", "type": "version", "release": is_marked }]);
    let line = exported(&json!({ "shop": { "version": "7.1.0" } }), 1, 1);
    let mut receiver = with_lines(&fields(false), &[], [line]);

    change_catalogue(&mut receiver, &fields(true));
    wait_until(|| !receiver.query("SELECT release FROM telemetry_count WHERE release = '7.1'").is_empty());

    assert_eq!(receiver.page("/").counts("Releases", "7.1"), [1, 1]);
    assert_eq!(receiver.query("SELECT version FROM usage"), ["7.1"]);
}

#[test]
fn mark_of_a_command_changes_no_release_of_a_served_database() {
    for (field, release) in [("app", "7.1"), ("version", "1.0")] {
        let receiver = served_with_mark(field);

        let notes = receiver.notes(&["verify", "--catalogue", "draft"]);

        assert_eq!(receiver.query("SELECT DISTINCT release FROM telemetry_report"), [release]);
        assert_contains(&notes, &format!("release field is db instead of {field}"));
        assert_eq!(notes.lines().count(), 1, "{notes}");
        assert_eq!(receiver.notes(&["verify", "--catalogue", "catalogue"]), "");
    }
}

#[test]
fn erase_refuses_a_version_filter_if_its_mark_is_newer_than_the_database() {
    let erase = ["erase", "--day", &date(1), "--where", "version=1.0..", "--catalogue", "draft"];
    let unserved = ["--database", "unserved.sqlite"];

    let expected = "can't filter by db: the database counts it differently";
    for mark in ["app", ""] {
        let receiver = served_with_mark(mark);
        receiver.import(&[unserved, ["--catalogue", "catalogue"]].concat(), []);

        assert_contains(&receiver.fail(&erase), expected);
        assert_contains(&receiver.fail(&[&erase[..], &unserved].concat()), expected);
    }
}

#[test]
fn moving_the_release_mark_logs_both_fields() {
    let mut receiver = served_with_mark("db");
    assert!(!receiver.log().contains("release field"), "{}", receiver.log());
    fs::write(receiver.path("catalogue"), marking("app")).unwrap();

    receiver.restart();

    wait_until(|| receiver.log().contains("release field has changed from db to app"));
}

#[test]
fn marking_a_database_without_reports_causes_no_warning() {
    let receiver = served_with_mark("");
    receiver.import(&["--database", "empty.sqlite"], []);

    assert_eq!(receiver.notes(&["import", "export", "--database", "empty.sqlite", "--catalogue", "draft"]), "");
}

#[test]
fn removing_the_release_mark_causes_a_warning() {
    let mut receiver = served_with_mark("app");
    fs::write(receiver.path("catalogue"), marking("")).unwrap();

    receiver.restart();

    wait_until(|| receiver.log().contains("no longer marks app as the release"));
    assert_contains(&receiver.log(), "add or edit");
}

#[test]
fn release_mark_of_a_copied_database_causes_no_warning() {
    let source = with_lines(&json!([{ "path": "shop.version", "type": "version", "release": true }]), &[], []);
    let (destination, _) = copy_to_new_receiver(&source, &orders_as("count"));
    fs::write(destination.path("empty"), "").unwrap();

    let notes = destination.notes(&["import", "--catalogue", "catalogue", "--key-file", "key-file", "empty"]);

    assert!(!notes.contains("no longer marks"), "{notes}");
}

#[test]
fn copy_refuses_to_turn_labels_into_numbers() {
    let mut receiver = with_lines(&orders_as("label"), &[], daily_and_weekly_lines(1..=20, |_| 7));
    expire(&mut receiver, 10);
    fs::write(receiver.path("outdated"), orders_as("count").to_string()).unwrap();
    let target = ["--database", "new.sqlite", "--key-file", "telemetry.key"];
    receiver.import(&[&target[..], &["--catalogue", "outdated"]].concat(), []);

    let source = database::location(receiver.directory.path());
    let message = receiver.fail(&["copy", "--from", &source, "--to", "new.sqlite", "--key-file", "telemetry.key"]);

    assert_contains(&message, "would change the type of shop.orders from label to count");
    assert!(receiver.export(&target).is_empty());
}

#[test]
fn copy_keeps_a_built_in_count_that_is_a_label() {
    let source = with_cluster_size_as_label();

    let (target, _) = copy_to_new_receiver(&source, &json!([{ "path": CLUSTER_SIZE, "type": "label" }]));

    assert_eq!(values(&target, CLUSTER_SIZE), ["5", "7"]);
}

#[test]
fn copy_from_an_earlier_release_keeps_the_sets_of_a_label() {
    let mut source = with_cluster_size_as_label();

    // A running receiver would record the deleted fields again.
    source.signal(Signal::TERM);
    source.wait();
    forget_catalogue_and_types(&source);
    source.query("DELETE FROM setting WHERE name = 'plain fields' RETURNING name");

    let (target, warnings) = copy_to_new_receiver(&source, &orders_as("count"));

    let days =
        "SELECT DISTINCT CAST(day AS TEXT) FROM telemetry_set WHERE field = 'configuration.clusterSize' ORDER BY 1";
    assert_eq!(target.query(days), source.query(days));
    assert!(!warnings.contains("The type of"), "{warnings}");
}

#[test]
fn copy_keeps_the_targets_label_if_the_source_has_a_count() {
    let receiver = with_lines(&orders_as("label"), &[], daily_and_weekly_lines(1..=2, |_| 7));
    fs::write(receiver.path("old.catalogue.json"), orders_as("count").to_string()).unwrap();
    receiver.import(&["--database", "old.sqlite", "--key-file", "telemetry.key"], []);

    let target = database::location(receiver.directory.path());
    receiver.succeed(&["copy", "--from", "old.sqlite", "--to", &target, "--key-file", "telemetry.key"]);

    assert_eq!(values(&receiver, "shop.orders"), ["7"]);
}

#[test]
fn copy_converts_expired_days_to_the_targets_type() {
    let mut source = with_lines(&orders_as("count"), &[], daily_and_weekly_lines(1..=20, |_| 7));
    expire(&mut source, 10);

    let (target, warnings) = copy_to_new_receiver(&source, &orders_as("number"));

    assert_eq!(values(&target, "shop.orders"), ["5 to 10"]);
    assert_contains(&warnings, "The type of shop.orders has changed");
}

#[test]
fn number_that_is_corrected_to_a_count_keeps_its_ones() {
    let mut receiver = with_lines(&orders_as("number"), &[], daily_and_weekly_lines(1..=20, |_| 1));
    expire(&mut receiver, 10);

    change_catalogue(&mut receiver, &orders_as("count"));

    assert_eq!(values(&receiver, "shop.orders"), ["1"]);
}

#[test]
fn change_of_type_warns_only_if_it_rewrites_expired_days() {
    let mut receiver = with_lines(&orders_as("count"), &[], daily_and_weekly_lines(1..=20, |_| 10));
    let logs = |receiver: &mut TestReceiver, kind| {
        fs::write(receiver.path("catalogue"), orders_as(kind).to_string()).unwrap();
        receiver.restart();

        // Whichever of the two programs gets the lock first converts the days.
        receiver.notes(&["import", "-"]) + &receiver.log()
    };

    assert!(!logs(&mut receiver, "number").contains("The type of"));
    expire(&mut receiver, 10);
    assert_contains(
        &logs(&mut receiver, "count"),
        "The type of shop.orders has changed, so its expired days were converted",
    );
}

#[test]
fn erase_refuses_a_filter_whose_type_differs_from_the_stored_one() {
    for (stored, outdated, filter) in [
        ("number", "count", "shop.orders=2.."),
        ("count", "label", "shop.orders=1"),
        ("label", "count", "shop.orders=1"),
    ] {
        let receiver = with_lines(&orders_as(stored), &[], daily_and_weekly_lines([1], |_| 1));
        fs::write(receiver.path("outdated"), orders_as(outdated).to_string()).unwrap();

        let message = receiver.fail(&["erase", "--day", &time(1)[..10], "--where", filter, "--catalogue", "outdated"]);

        assert_contains(&message, "can't filter by shop.orders: the database counts it differently. Fix:");
        receiver.verify(22);
    }
}

#[test]
fn erase_accepts_a_catalogue_that_lacks_only_accumulates() {
    let receiver = with_counter();
    fs::write(receiver.path("outdated"), orders_as("count").to_string()).unwrap();

    let erase = ["erase", "--day", &time(1)[..10], "--where", "shop.orders=9..", "--catalogue", "outdated"];

    assert_eq!(receiver.succeed(&erase), "Erased 3 reports\n");
}

#[test]
fn rare_label_stays_private_whatever_type_an_earlier_release_gave_its_field() {
    let plan = |number| if number == 1 { "acme-only" } else { "free" };
    let lines = shop_lines(1..=25, 1..=20, |number, _| ("1.0.0", json!({ "orders": plan(number) })));
    let mut receiver = with_lines(&orders_as("label"), &["--public"], lines);
    expire(&mut receiver, 10);

    let listed = json!([{ "path": "shop.orders", "type": "label", "labels": ["free", "pro"] }]);
    for fields in [listed, orders_as("flag"), orders_as("count")] {
        forget_catalogue_and_types(&receiver);
        if fields == orders_as("count") {
            receiver.query(
                r#"UPDATE setting SET value = REPLACE(value, '{', '{"shop.orders":"integers",') WHERE name = 'fields'
                RETURNING name"#,
            );
        }
        change_catalogue(&mut receiver, &fields);
        assert!(!receiver.log().contains("can't change"), "{}", receiver.log());

        for path in ["/api/v1/fields/shop.orders.csv", "/fields/shop.orders", "/"] {
            let response = receiver.get(&format!("{path}?period=all"));
            assert_eq!(response.status, 200, "{path} with {fields}");
            assert!(!response.body.contains("acme-only"), "{path} shows the label with {fields}");
        }
    }
}
