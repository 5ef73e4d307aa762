//! Tests which installations are active on each day.

use std::collections::BTreeMap;

use super::support::{DayCounts, TestStore, daily, day, report};
use crate::store::rollup;
use crate::store::sets::ACTIVE;

#[tokio::test]
async fn active_counts_match_the_documented_example() {
    let weekly = daily(1..=1, [1, 8, 15]);
    let test_system = daily(2..=2, [3]);
    let rare = daily(3..=3, [2, 12]);
    let newcomer = daily(4..=4, [9, 10, 20]);
    let container = daily(5..=5, [11]);
    let store = TestStore::new().await;
    store.add([weekly, test_system, rare, newcomer, container].concat()).await;

    store.roll_up_through(21).await;

    let mut active = Vec::new();
    for day_no in 1..=21 {
        active.push(store.totals(day_no).await.unwrap().active);
    }
    assert_eq!(active, [1, 2, 3, 3, 3, 3, 3, 1, 1, 2, 2, 3, 3, 3, 3, 3, 3, 2, 2, 2, 2]);

    let mut daily = store.daily_cohorts(day(21)).await;
    daily.retain(|_, daily| daily.new != Some(0));
    assert_eq!(daily.into_keys().collect::<Vec<_>>(), [day(10)]);
}

#[tokio::test]
async fn one_time_reporters_are_active_only_in_the_first_week_of_data() {
    let store = TestStore::new().await;
    store.add(daily(1..=5, 1..=9)).await;
    store.add((1..=9).map(|day_no| report(100 + day_no as u32, day_no))).await;

    store.roll_up_through(9).await;

    assert_eq!(store.totals(7).await, Some(DayCounts { reported: 6, first_time: 0, active: 12 }));
    assert_eq!(store.totals(8).await, Some(DayCounts { reported: 6, first_time: 1, active: 5 }));
}

#[tokio::test]
async fn installations_stay_active_for_a_week_without_reports() {
    let store = TestStore::new().await;
    store.add(daily(1..=20, [1, 2, 3, 5, 6])).await;

    store.roll_up_through(20).await;

    assert_eq!(store.totals(4).await, Some(DayCounts { reported: 0, first_time: 0, active: 20 }));
    assert_eq!(store.totals(13).await, Some(DayCounts { reported: 0, first_time: 0, active: 20 }));
    assert_eq!(store.totals(14).await, None);
}

/// The reports are older than the default `--retention`.
#[tokio::test]
async fn old_reports_can_be_imported_month_by_month_in_any_order() {
    let months = [1..=30, 61..=90, 31..=60];
    let at_once = TestStore::new().await;
    let one_by_one = TestStore::new().await;

    for month in months {
        at_once.add(daily(1..=7, month.clone())).await;
        one_by_one.add(daily(1..=7, month)).await;
        one_by_one.roll_up_through(150).await;
    }
    at_once.roll_up_through(150).await;

    for day_no in 1..=90 {
        let expected = Some(DayCounts { reported: 7, first_time: 0, active: 7 });
        assert_eq!(one_by_one.totals(day_no).await, expected, "day {day_no}");
        assert_eq!(at_once.totals(day_no).await, expected, "day {day_no}");
    }
    let with_filters = one_by_one.snapshot().await.unwrap().days_with(ACTIVE).await.unwrap();
    assert_eq!(with_filters, (1..=97).map(day).collect::<Vec<_>>());
}

/// Four installations are new on day 11. They send their last reports on days 17, 18, 39 and 67.
#[tokio::test]
async fn retention_cohorts_survive_report_expiry() {
    let store = TestStore::new().await;
    let last_reports = [(1, 80), (2, 17), (3, 18), (4, 39), (5, 67)];

    for day_no in 1..=80 {
        let first_report = |installation| if installation == 1 { 1 } else { 10 };
        let reporting = last_reports.iter().filter(|(number, last)| (first_report(*number)..=*last).contains(&day_no));
        store.add(reporting.map(|(installation, _)| report(*installation, day_no))).await;
        store.roll_up_through(day_no).await;
        store.delete_through(day_no - 2, day_no + 1).await;

        if day_no == 44 {
            let too_young = &store.daily_cohorts(day(day_no)).await[&day(11)];
            assert_eq!(too_young.retained, BTreeMap::from([(1, 3)]));
        }
    }

    let cohort = &store.daily_cohorts(day(80)).await[&day(11)];
    assert_eq!(cohort.new, Some(4));
    assert_eq!(cohort.retained, BTreeMap::from([(1, 3), (4, 2), (8, 1)]));

    let hashes = "SELECT hash FROM telemetry_installation";
    let hashes: Vec<String> = store.snapshot().await.unwrap().fetch_column(hashes, []).await.unwrap();
    assert_eq!(hashes, ["installation 1"]);
}

#[tokio::test]
async fn active_count_is_unknown_for_a_week_after_days_with_expired_sets() {
    let store = TestStore::new().await;
    store.add(daily(1..=3, (1..=10).chain(30..=40))).await;
    store.roll_up_through(40).await;
    store.delete_through(29, 41).await;

    store.add(daily(1..=3, 20..=25)).await;
    store.roll_up_through(40).await;

    // Days 11 to 17 had active installations, but their sets have expired.
    assert_eq!(store.totals(24).await, None);
    assert_eq!(store.totals(25).await, Some(DayCounts { reported: 3, first_time: 0, active: 3 }));
}

#[tokio::test]
async fn rollup_does_not_rewrite_unchanged_days() {
    let store = TestStore::new().await;
    store.add(daily(1..=1, 1..=19)).await;
    store.roll_up_through(19).await;
    let trigger = format!(
        "CREATE TRIGGER unchanged BEFORE UPDATE ON telemetry_day WHEN OLD.day < {}
        BEGIN SELECT RAISE(ABORT, 'an unchanged day was written'); END",
        day(20).0
    );
    store.execute(&trigger).await;

    store.add([report(1, 20)]).await;
    store.roll_up_through(20).await;

    assert_eq!(store.totals(20).await, Some(DayCounts { reported: 1, first_time: 0, active: 1 }));
}

#[tokio::test]
async fn rollup_is_suspended_during_an_upgrade() {
    let store = TestStore::new().await;
    store.add([report(1, 1)]).await;
    store.execute("INSERT INTO setting (name, value) VALUES ('update', 'reports')").await;

    store.roll_up_through(1).await;

    assert_eq!(store.totals(1).await, None);
}

#[tokio::test]
async fn progress_callback_counts_down_the_remaining_days() {
    let store = TestStore::new().await;
    store.add(daily(1..=1, 1..=3)).await;

    let mut progress = Vec::new();
    rollup::run_with_progress(&store, day(4), day(1), &mut |day, left| progress.push((day, left))).await.unwrap();

    assert_eq!(progress, [(day(1), 3), (day(2), 2), (day(3), 1)]);
}
