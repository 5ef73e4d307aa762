//! Tests that `verify` finds real differences and reports no false positives.

use super::support::{DayCounts, TestStore, daily, day};
use crate::store::maintenance::verify;

/// Installs a trigger that inserts a report for the given day whenever the rollup finishes a day.
async fn insert_reports_during_rollup(store: &TestStore, day_no: i64) {
    let trigger = format!(
        "CREATE TRIGGER arrives AFTER UPDATE ON telemetry_day WHEN NEW.counted IS NOT NULL BEGIN
            INSERT INTO telemetry_report
                (key, content, day, received, installation, cluster, node, release, has_dropped, fields)
            SELECT MAX(number), '', {}, 0, MAX(number), '', MAX(number), '', 0, '{{}}' FROM telemetry_report;
        END",
        day(day_no).0
    );
    store.execute(&trigger).await;
}

#[tokio::test]
async fn verify_finds_and_corrects_wrong_counts_and_sets() {
    let store = TestStore::new().await;
    store.add(daily(1..=5, 1..=5)).await;
    store.roll_up_through(5).await;

    for damage in [
        "UPDATE telemetry_count SET active = 3 WHERE field = 'version'",
        "DELETE FROM telemetry_count WHERE field = '.all'",
        "DELETE FROM telemetry_set WHERE field = 'version'",
        "DELETE FROM telemetry_set WHERE field = '.active'",
        "UPDATE telemetry_set SET installations = (SELECT installations FROM telemetry_set WHERE field = '.first')
            WHERE field = '.all'",
    ] {
        assert_eq!(store.execute(&format!("{damage} AND day = {}", day(3).0)).await, 1, "{damage}");

        let differences = verify::run(&store, day(6), &mut |_, _| {}).await.unwrap().differences;
        assert!(!differences.is_empty(), "{damage}");
        assert!(differences.iter().all(|name| name.starts_with("2027-01-03")), "{damage}: {differences:?}");

        assert_eq!(verify::run(&store, day(6), &mut |_, _| {}).await.unwrap().differences, [""; 0], "{damage}");
    }
}

#[tokio::test]
async fn verify_tolerates_concurrent_reports_on_the_first_day() {
    let store = TestStore::new().await;
    store.add(daily(1..=5, [1])).await;
    insert_reports_during_rollup(&store, 1).await;

    let verified = verify::run(&store, day(1), &mut |_, _| {}).await.unwrap();

    assert_eq!(verified.differences, [""; 0]);
    assert_eq!(store.totals(1).await, Some(DayCounts { reported: 6, first_time: 0, active: 6 }));
}

#[tokio::test]
async fn verify_tolerates_late_reports_for_yesterday() {
    let store = TestStore::new().await;
    store.add(daily(1..=5, 1..=3)).await;
    insert_reports_during_rollup(&store, 3).await;

    assert_eq!(verify::run(&store, day(4), &mut |_, _| {}).await.unwrap().differences, [""; 0]);
}
