//! Corrupt installation sets: `verify` repairs them if it can, and otherwise reports the day and a working fix.

use serde_json::Value;
use telemetry_testkit::wait_until;

use crate::support::{TestReceiver, exported, report, time};

/// The day that the tests damage: 2026-12-12, which is 10 days ago.
const DAY: &str = "2026-12-12";

/// Truncates one field's installation sets on [`DAY`].
macro_rules! damage {
    ($receiver:expr, $field:literal) => {
        let damaged = $receiver.query(concat!(
            "UPDATE telemetry_set SET installations = SUBSTR(installations, 1, 3) WHERE day = 20799 AND field = '",
            $field,
            "' RETURNING field"
        ));
        assert_eq!(damaged.first().map(String::as_str), Some($field));
    };
}

fn day_lines(days_ago: u64) -> [Value; 3] {
    [1, 2, 3].map(|number| exported(&report(number, number, "26.1.0"), days_ago, u128::from(days_ago) * 10 + number))
}

fn with_reports() -> TestReceiver {
    let receiver = TestReceiver::start();
    receiver.import(&[], (1..=20).flat_map(day_lines));
    receiver
}

/// Like [`with_reports`], but reports older than 5 days have expired. [`DAY`] still has its installation sets.
fn with_deleted_reports() -> TestReceiver {
    let mut receiver = with_reports();
    receiver.set_retention(5);
    receiver.import(&[], day_lines(1));
    receiver.restart();
    wait_until(|| receiver.export(&[]).len() == 15);
    receiver
}

/// Runs `verify`, which has to find and repair damage on [`DAY`].
#[track_caller]
fn check_repair(receiver: &TestReceiver) {
    let output = receiver.run(&["verify"]);
    let message = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();

    assert_eq!(output.status.code(), Some(1), "{message}");
    assert!(message.contains(&format!("{DAY} damaged installation sets")), "{message}");
}

#[test]
fn verify_rebuilds_damaged_sets() {
    let receiver = with_reports();
    let filtered = || receiver.get("/api/v1/installations.csv?environment.os=Debian").body;
    let before = filtered();
    assert!(time(10).starts_with(DAY));

    damage!(receiver, ".all");
    check_repair(&receiver);
    damage!(receiver, ".active");
    check_repair(&receiver);
    damage!(receiver, "environment.os");
    check_repair(&receiver);
    damage!(receiver, ".+");
    check_repair(&receiver);

    receiver.verify(60);
    assert_eq!(filtered(), before);
    assert_eq!(receiver.get("/").status, 200);
}

#[test]
fn log_suggests_verify_when_a_set_is_damaged() {
    let receiver = with_reports();
    damage!(receiver, ".all");

    assert_eq!(receiver.get("/api/v1/installations.csv?environment.os=Debian").status, 503);
    assert!(receiver.log().contains("`telemetry-receiver verify`"), "{}", receiver.log());
}

#[test]
fn derived_sets_are_repaired_after_reports_expire() {
    let receiver = with_deleted_reports();
    let before = receiver.table("installations");

    damage!(receiver, ".+");
    check_repair(&receiver);
    damage!(receiver, ".active");
    check_repair(&receiver);

    receiver.verify(15);
    assert_eq!(receiver.table("installations"), before);
}

#[test]
fn damaged_day_with_expired_reports_can_be_erased() {
    let receiver = with_deleted_reports();
    damage!(receiver, ".all");

    let message = receiver.fail(&["verify"]);
    assert!(message.contains("backup"), "{message}");
    assert!(message.contains(&format!("`telemetry-receiver erase --day {DAY} --totals`")), "{message}");

    let erase = ["erase", "--day", DAY, "--totals"];
    let dry_run = receiver.succeed(&[&erase[..], &["--dry-run"]].concat());
    assert_eq!(dry_run, format!("{DAY}: totals for 3 reports\nWould erase 0 reports and the totals for 1 day\n"));
    assert_eq!(receiver.succeed(&erase), "Erased 0 reports and the totals for 1 day\n");

    receiver.verify(15);
    assert_eq!(receiver.days().len(), 19);
}

#[test]
fn damaged_day_with_expired_reports_can_be_reimported() {
    let receiver = with_deleted_reports();
    damage!(receiver, "environment.os");
    assert!(receiver.fail(&["verify"]).contains(DAY));

    receiver.import(&["--replace"], day_lines(10));

    receiver.verify(18);
    assert_eq!(receiver.days().len(), 20);
}

/// A day without reports still has sets, because installations stay active for a week after reporting.
#[test]
fn damaged_day_without_reports_can_be_erased() {
    let mut receiver = TestReceiver::start();
    receiver.import(&[], (1..=20).filter(|days_ago| *days_ago != 10).flat_map(day_lines));
    receiver.set_retention(5);
    receiver.import(&[], day_lines(1));
    receiver.restart();
    wait_until(|| receiver.export(&[]).len() == 15);
    damage!(receiver, "environment.os");
    assert!(receiver.fail(&["verify"]).contains(DAY));

    receiver.succeed(&["erase", "--day", DAY, "--totals"]);

    receiver.verify(15);
}
