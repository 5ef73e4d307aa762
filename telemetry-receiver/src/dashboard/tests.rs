//! Tests how requests and the task for highlights share the database with each other, with imports and with rollups.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::{SemaphorePermit, watch};
use tokio::{runtime, task, time};

use super::overview::OverviewTurn;
use super::query::breakdown::Shape;
use super::url_parameters::{DEFAULT_PERIOD, PERIODS, Period};
use super::*;
use crate::files::live::LiveFiles;
use crate::store::rollup;
use crate::store::tests::support::{TestStore, catalogue, day, report_with};
use crate::store::tests::visitor::Visitor;

const FIELDS: [&str; 2] = ["crashes", "sales"];

/// Creates a dashboard with reports from 2025 that have yet to be rolled up.
async fn dashboard(shape: Shape) -> (TestStore, Visitor, HighlightTask) {
    let fields =
        json!(FIELDS.map(|path| json!({ "path": path, "type": "count", "accumulates": shape == Shape::Counter })));
    let store = TestStore::with_fields(&fields).await;
    let values = json!({ "version": "1.0.0", "crashes": 1, "sales": 1 });
    store.add((1..=12).flat_map(|number| [-415, -408, -401].map(|day_no| report_with(number, day_no, &values)))).await;

    let catalogue = LiveFiles::default().open(Vec::new(), move || Ok(catalogue(&fields))).unwrap();
    let (visitor, task) = Visitor::with_task(&store, catalogue);
    (store, visitor, task)
}

/// Announces new data, and runs the task until it has no more work.
async fn run(mut task: HighlightTask) {
    let (_, mut revisions) = watch::channel(None);
    revisions.mark_changed();
    task.requests.close();
    task.run(revisions).await;
}

/// Counts the tables that a period lacks.
async fn missing_tables(shared: &Shared, period: Period) -> usize {
    let catalogue = shared.dashboard.catalogue.current();
    let query = Query::open_in_background(&shared.dashboard.store, &catalogue, period).await.unwrap().unwrap();
    let fields = FIELDS.map(|path| catalogue.field(path).unwrap());
    shared.by_version.cached(&query, &fields).await.unwrap().missing.len()
}

/// Lends the task a permit, and polls it until it returns the permit. This relies on the semaphore being fair.
async fn step<'a>(shared: &'a Shared, all: SemaphorePermit<'a>, mut task: impl Future + Unpin) -> SemaphorePermit<'a> {
    // Yielding renews Tokio's budget, without which the task couldn't join the semaphore's queue.
    task::yield_now().await;
    let _ = time::timeout(Duration::ZERO, &mut task).await;
    drop(all);
    assert_eq!(shared.permits.available_permits(), MAX_CONCURRENT_REQUESTS - 1, "the task must wait for a permit");

    tokio::select! {
        biased;
        all = shared.permits.acquire_many(MAX_CONCURRENT_REQUESTS as u32) => all.unwrap(),
        _ = task => unreachable!("the task ended early"),
    }
}

#[tokio::test]
async fn task_never_starts_a_rollup() {
    let (store, _, task) = dashboard(Shape::Counter).await;

    run(task).await;

    assert_eq!(store.snapshot().await.unwrap().sets_revision().await.unwrap(), 0);
}

#[tokio::test]
async fn task_starts_with_the_default_period_takes_a_permit_per_table_and_stops_if_the_data_changes() {
    let (store, _, task) = dashboard(Shape::Counter).await;
    rollup::run(&store, day(-400)).await.unwrap();
    let shared = Arc::clone(&task.shared);
    let _ = time::timeout(Duration::ZERO, shared.highlights.wait_for(PERIODS[0])).await;
    let mut task = pin!(run(task));
    let mut permits = shared.permits.acquire_many(MAX_CONCURRENT_REQUESTS as u32).await.unwrap();

    // The first step only finds out which tables are missing.
    for missing in [2, 1] {
        permits = step(&shared, permits, &mut task).await;
        assert_eq!(missing_tables(&shared, DEFAULT_PERIOD).await, missing);
    }

    store.execute("UPDATE setting SET value = '1000' WHERE name = 'sets revision'").await;
    drop(permits);
    task.await;
    assert_eq!(missing_tables(&shared, DEFAULT_PERIOD).await, 2);
}

#[tokio::test]
async fn only_gauges_outside_the_default_period_yield_to_a_waiting_overview() {
    for (shape, missing) in [(Shape::Counter, 0), (Shape::Gauge, 1)] {
        let (store, _, task) = dashboard(shape).await;
        rollup::run(&store, day(-400)).await.unwrap();
        let shared = Arc::clone(&task.shared);
        for period in [PERIODS[0], PERIODS[2]] {
            let _ = time::timeout(Duration::ZERO, shared.highlights.wait_for(period)).await;
        }

        run(task).await;

        assert_eq!(missing_tables(&shared, DEFAULT_PERIOD).await, 0);
        assert_eq!(missing_tables(&shared, PERIODS[0]).await, missing);
        assert_eq!(missing_tables(&shared, PERIODS[2]).await, 0);
    }
}

#[tokio::test]
async fn overview_waits_two_seconds_for_a_busy_task_without_holding_a_permit() {
    let (store, visitor, mut task) = dashboard(Shape::Counter).await;
    rollup::run(&store, day(-400)).await.unwrap();

    let (page, free_permits) = tokio::join!(visitor.get("/"), async {
        time::timeout(Duration::from_mins(2), task.requests.recv()).await.unwrap();
        task.shared.permits.available_permits()
    });
    assert!(page.contains("Still comparing versions"));
    assert_eq!(free_permits, MAX_CONCURRENT_REQUESTS);

    // The last request finds the queue full.
    time::pause();
    for _ in 0..=PERIODS.len() {
        let start = time::Instant::now();
        time::timeout(Duration::from_secs(3), task.shared.highlights.wait_for(DEFAULT_PERIOD)).await.unwrap();
        assert_eq!(start.elapsed().as_secs(), 2);
    }
}

#[tokio::test]
async fn second_excel_download_waits_without_a_permit() {
    let (_store, _, HighlightTask { shared, .. }) = dashboard(Shape::Counter).await;

    for (file, free_permits) in [("counts.csv", 0), ("counts.xlsx", 1)] {
        let permits = shared.permits.acquire_many(MAX_CONCURRENT_REQUESTS as u32).await.unwrap();
        let mut both =
            pin!(async { tokio::join!(shared.download(file, Vec::new()), shared.download(file, Vec::new())) });
        let _ = time::timeout(Duration::ZERO, &mut both).await;

        // The semaphore hands these permits straight to the downloads in its queue.
        drop(permits);

        assert_eq!(shared.permits.available_permits(), free_permits, "{file}");
    }
}

#[tokio::test]
async fn overviews_wait_for_the_lock_without_a_permit_unless_they_are_cached() {
    let (store, visitor, task) = dashboard(Shape::Counter).await;
    rollup::run(&store, day(-400)).await.unwrap();
    let shared = Arc::clone(&task.shared);
    run(task).await;
    visitor.get("/").await;

    let _being_computed = shared.overview.lock().await;
    let mut filtered = pin!(async { tokio::join!(visitor.get("/?version=1.0"), visitor.get("/?sales=1")) });
    let _ = time::timeout(Duration::ZERO, &mut filtered).await;
    assert_eq!(shared.permits.available_permits(), MAX_CONCURRENT_REQUESTS);

    time::timeout(Duration::from_mins(2), visitor.get("/")).await.expect("the cached overview waits");
}

#[tokio::test]
async fn only_filtered_overviews_of_small_fleets_release_the_lock_early() {
    let (store, _, HighlightTask { shared, .. }) = dashboard(Shape::Counter).await;
    rollup::run(&store, day(-400)).await.unwrap();

    for (active, version, expected) in [(100_000, "1.0", true), (100_001, "1.0", false), (12, "", false)] {
        store.execute(&format!("UPDATE telemetry_count SET active = {active} WHERE field = '.all'")).await;
        let turn = shared.overview_turn().await;
        let page = Arc::clone(&shared).render_overview(vec![("version".to_owned(), version.to_owned())], turn);

        let is_released_early = tokio::select! {
            biased;
            page = Box::pin(page) => {
                assert!(page.is_ok());
                false
            }
            _ = shared.overview.lock() => true,
        };
        assert_eq!(is_released_early, expected, "{active} installations, version={version}");
    }
}

/// Polls an overview until it passes its turn on, and returns that turn. The overview then stays in progress.
async fn next_turn(shared: &Shared, overview: impl Future + Unpin) -> OverviewTurn {
    tokio::select! {
        biased;
        _ = overview => unreachable!("the overview kept its turn"),
        turn = shared.overview_turn() => turn,
    }
}

#[tokio::test]
async fn two_filtered_overviews_run_side_by_side_and_leave_a_permit_for_other_pages() {
    let (store, visitor, HighlightTask { shared, .. }) = dashboard(Shape::Counter).await;
    rollup::run(&store, day(-400)).await.unwrap();
    let filtered = |turn| Box::pin(Arc::clone(&shared).render_overview(vec![("version".into(), "1.0".into())], turn));

    let mut first = filtered(shared.overview_turn().await);
    let second = filtered(next_turn(&shared, &mut first).await);
    assert_eq!(shared.permits.available_permits(), 1);
    visitor.get("/badge.svg").await;

    // The second overview finishes while the first is in progress, and no third one starts in the meantime.
    tokio::select! {
        biased;
        page = second => assert!(page.is_ok()),
        _ = shared.overview_turn() => unreachable!("a third overview started"),
    }

    // Once the first has finished, there is room beside the third.
    let mut third = filtered(shared.overview_turn().await);
    assert!(first.await.is_ok());
    next_turn(&shared, &mut third).await;
}

/// Polls a request on a new runtime for up to `limit`, and returns whether that started a blocking thread.
async fn starts_a_thread(visitor: &Arc<Visitor>, url: &'static str, limit: Duration) -> bool {
    let is_started = Arc::new(AtomicBool::new(false));
    let mut builder = runtime::Builder::new_current_thread();
    let flag = Arc::clone(&is_started);
    builder.enable_all().on_thread_start(move || flag.store(true, Ordering::SeqCst));

    let visitor = Arc::clone(visitor);
    let request = async move { time::timeout(limit, visitor.get(url)).await.is_ok() };
    task::spawn_blocking(move || builder.build().unwrap().block_on(request)).await.unwrap();

    is_started.load(Ordering::SeqCst)
}

#[tokio::test]
async fn requests_get_a_blocking_thread_only_with_a_permit() {
    let (store, visitor, HighlightTask { shared, .. }) = dashboard(Shape::Counter).await;
    rollup::run(&store, day(-400)).await.unwrap();
    let visitor = Arc::new(visitor);

    for url in ["/?version=1.0", "/fields/sales", "/api/v1/numbers.csv", "/badge.svg"] {
        assert!(starts_a_thread(&visitor, url, Duration::MAX).await, "{url}");

        let _permits = shared.permits.acquire_many(MAX_CONCURRENT_REQUESTS as u32).await.unwrap();
        assert!(!starts_a_thread(&visitor, url, Duration::ZERO).await, "{url}");
    }
}

#[tokio::test]
async fn badge_and_metrics_do_not_read_earlier_days() {
    let (store, visitor, _) = dashboard(Shape::Counter).await;
    rollup::run(&store, day(-380)).await.unwrap();

    // Reading one of these rows would fail.
    store.execute(&format!("UPDATE telemetry_count SET active = 'damaged' WHERE day < {}", day(-401).0)).await;

    assert_eq!(latest_count(&store).await.unwrap().installations, 12);
    assert!(visitor.get("/badge.svg").await.contains(">installations<"));
}

#[tokio::test]
async fn static_files_need_no_permit() {
    let (_store, visitor, HighlightTask { shared, .. }) = dashboard(Shape::Counter).await;
    let _permits = shared.permits.acquire_many(MAX_CONCURRENT_REQUESTS as u32).await.unwrap();

    for url in ["/style.css", "/icon.svg"] {
        time::timeout(Duration::ZERO, visitor.get(url)).await.expect(url);
    }
}
