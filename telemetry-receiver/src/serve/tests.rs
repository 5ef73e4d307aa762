//! Tests the scheduler together with the dashboard's background task. They run in-process, so that time can be skipped.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use tokio::sync::watch;
use tokio::time;

use super::scheduler::Scheduler;
use crate::cli::options::Retention;
use crate::files::live::LiveFiles;
use crate::store::tables::reports::NewReport;
use crate::store::tests::support::{TestStore, catalogue, day, report_with};
use crate::store::tests::visitor::Visitor;
use crate::values::day::Day;

/// Builds the reports of 12 installations. The scheduler uses the real date, so the days are relative to `today`.
fn reports(today: Day, days_ago: RangeInclusive<i64>, version: &str, crashes: u64) -> Vec<NewReport> {
    let fields = json!({ "version": version, "crashes": crashes });

    let mut reports = Vec::new();
    for days_ago in days_ago {
        reports.extend((1..=12).map(|installation| report_with(installation, (today - days_ago) - day(0), &fields)));
    }
    reports
}

/// Waits for the task to finish the default period, by requesting another one, which it computes afterwards.
async fn wait_until_idle(visitor: &Visitor) {
    while visitor.get("/?period=30d").await.contains("Still comparing") {}
}

#[tokio::test]
async fn highlights_are_computed_after_a_rollup_without_a_request() {
    let today = Day::today();
    let fields = json!([{ "path": "crashes", "type": "count", "accumulates": true }]);
    let store = TestStore::with_fields(&fields).await;
    store.add(reports(today, 9..=17, "1.0.0", 1)).await;

    let catalogue = LiveFiles::default().open(Vec::new(), move || Ok(catalogue(&fields))).unwrap();
    let (visitor, task) = Visitor::with_task(&store, Arc::clone(&catalogue));
    let (revision, mut revisions) = watch::channel(None);
    let task = tokio::spawn(task.run(revisions.clone()));
    tokio::spawn(Scheduler::new(store.clone(), catalogue, &Retention { days: None }).run(revision));
    revisions.changed().await.unwrap();
    wait_until_idle(&visitor).await;

    store.add(reports(today, 2..=8, "2.0.0", 3)).await;
    time::pause();
    time::advance(Duration::from_secs(61)).await;
    time::resume();
    revisions.changed().await.unwrap();
    wait_until_idle(&visitor).await;

    // Without the task, the overview can show only what is cached.
    task.abort();
    assert_eq!(visitor.page("/").await.texts(".high"), ["+200% after upgrading to 2.0.0"]);
}
