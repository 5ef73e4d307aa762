//! Tests upgrades of the `tests/data` fixtures, including interruptions and states that are hard to reach end to end.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use serde_json::json;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, SqlitePool};
use telemetry_testkit::{allow_many_open_files, skip_unless, unpack};
use tempfile::TempDir;

use super::reports::move_reports_since;
use crate::store::database::lock::LockedStore;
use crate::store::database::{Location, Store};
use crate::store::maintenance::backfill::{self, stored_reports};
use crate::store::maintenance::search::reports_of;
use crate::store::maintenance::{self, retention, verify};
use crate::store::rollup;
use crate::store::sets::ALL;
use crate::store::tables::reports::NewReport;
use crate::values::day::Day;
use crate::values::identifier::Key;

/// A fixture with 383 reports over 20 days, from a release that counted nodes and stored no sets.
const COUNTED_BY_NODES: &str = "receiver-21a5f55.tar.gz";

/// A fixture with reports and sets from 2026-10-23 to 2026-12-21.
const WITH_SETS: &str = "receiver-99a77951.tar.xz";

/// A fixture with the current schema, reports from 2026-11-15 to 2026-12-25, and counts for the month before.
const UPGRADED: &str = "receiver-8857a919.tar.gz";

/// A date after every report in the fixtures.
const TODAY: Day = Day(20_900);

/// A database from an earlier release, unpacked into a temporary directory.
struct Archive(TempDir);

impl Archive {
    fn unpack(name: &str) -> Self {
        allow_many_open_files();

        let directory = tempfile::tempdir().unwrap();
        unpack(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(name), directory.path());
        Self(directory)
    }

    /// Runs SQL directly on the file, without triggering migrations.
    async fn change(&self, statements: &str) {
        let options = sqlx::sqlite::SqliteConnectOptions::new().filename(self.0.path().join("telemetry.sqlite"));
        let mut connection = options.connect().await.unwrap();
        sqlx::raw_sql(AssertSqlSafe(statements)).execute(&mut connection).await.unwrap();
        connection.close().await.unwrap();
    }

    async fn open(&self) -> LockedStore {
        let key = Key::read(&self.0.path().join("telemetry.key")).unwrap();
        let location = Location::File(self.0.path().join("telemetry.sqlite"));
        LockedStore::unshared(Store::open(&location, &key).await.unwrap())
    }
}

fn day(date: &str) -> Day {
    date.parse().unwrap()
}

fn report(key: &str, day: Day) -> NewReport {
    NewReport {
        key: key.to_owned(),
        day,
        installation: Some(key.to_owned()),
        node: key.to_owned(),
        release: Some("26.1".to_owned()),
        received: day.0 * 86_400,
        fields: r#"{"version":"26.1.0"}"#.to_owned(),
        ..NewReport::default()
    }
}

fn writing_pool(store: &Store) -> &SqlitePool {
    &store.connections.sqlite().unwrap().writing
}

async fn query_strings(store: &Store, query: &'static str) -> Vec<String> {
    store.snapshot().await.unwrap().fetch_column(query, []).await.unwrap()
}

/// Dumps everything that an upgrade writes, except the sets revision, which also increases when a step is repeated.
async fn contents(store: &Store) -> Vec<String> {
    let query = "SELECT name FROM sqlite_master
        UNION ALL SELECT name || value FROM setting WHERE name <> 'sets revision'
        UNION ALL SELECT format('%s %s %d %d %s %s', key, content, day, received, node, fields) FROM telemetry_report
        UNION ALL SELECT format('%d %s %s', day, counted, kept) FROM telemetry_day
        UNION ALL SELECT format('%d %s %s %s', day, field, value, hex(installations)) FROM telemetry_set
        ORDER BY 1";
    query_strings(store, query).await
}

/// Returns how many installations reported on a day, according to the stored counts.
async fn reported(store: &Store, day: Day) -> i64 {
    let counts = store.snapshot().await.unwrap().counts(day..=day, &[ALL]).await.unwrap();
    counts.iter().filter_map(|count| count.installations).sum()
}

/// Returns the number of active installations per day through 2026-12-20, the fixture's last rolled-up day.
async fn active_by_day(store: &Store) -> Vec<String> {
    let query = "SELECT format('%s %d', date(day * 86400, 'unixepoch'), SUM(active)) FROM telemetry_count
        WHERE field = '.all' AND date(day * 86400, 'unixepoch') <= '2026-12-20' GROUP BY day ORDER BY day";
    query_strings(store, query).await
}

#[tokio::test]
async fn reports_received_during_an_upgrade_are_kept_and_deduplicated() {
    let archive = Archive::unpack(COUNTED_BY_NODES);
    let store = archive.open().await;
    assert!(store.has_old_reports().await.unwrap());

    // Resend a report that hasn't been moved yet, add a new one, and then restart.
    let waiting = query_strings(&store, "SELECT key FROM receipt WHERE node IS NOT NULL ORDER BY day LIMIT 1").await;
    store.insert(&[vec![report(&waiting[0], TODAY), report("new", TODAY)]]).await.unwrap();
    store.close().await;

    let store = archive.open().await;
    super::finish(&store).await.unwrap();
    assert!(!store.has_old_reports().await.unwrap());

    let verified = verify::run(&store, TODAY, &mut |_, _| {}).await.unwrap();
    assert_eq!(verified.reports, 383 + 1);
    assert_eq!(verified.days, 20 + 1);
    assert_eq!(verified.differences, [""; 0]);
}

#[tokio::test]
async fn upgrade_is_in_progress_until_migrated_days_are_rolled_up() {
    let archive = Archive::unpack(COUNTED_BY_NODES);
    let store = archive.open().await;
    let is_upgrading = async || store.snapshot().await.unwrap().is_upgrading(TODAY).await.unwrap();
    assert!(is_upgrading().await);

    super::finish(&store).await.unwrap();
    assert!(is_upgrading().await);

    rollup::run(&store, TODAY).await.unwrap();
    assert!(!is_upgrading().await);
}

/// Simulates an earlier release that has started expiring reports before 2026-12-12, so the upgrade needs the old sets.
const WITH_RETENTION: &str = "UPDATE setting SET value = '2026-12-12' WHERE name = 'first day'";

#[tokio::test]
async fn upgrade_preserves_active_counts_when_old_reports_have_expired() {
    skip_unless!(Xz);
    let sets_are_deleted =
        "DELETE FROM installation_set WHERE date(day * 86400, 'unixepoch') < '2026-12-12'".to_owned();
    for change in [WITH_RETENTION.to_owned(), format!("{WITH_RETENTION}; {sets_are_deleted}")] {
        let archive = Archive::unpack(WITH_SETS);
        archive.change(&change).await;
        let store = archive.open().await;
        let before = active_by_day(&store).await;

        super::finish(&store).await.unwrap();
        rollup::run(&store, TODAY).await.unwrap();
        assert_eq!(active_by_day(&store).await, before, "{change}");
    }
}

/// Simulates a crash by rolling back the open transaction as soon as an attempt has made progress, so that the upgrade
/// resumes from every possible intermediate state.
#[tokio::test]
async fn upgrade_resumes_after_interruption_at_any_transaction() {
    skip_unless!(Xz);
    let [uninterrupted, interrupted] = [(); 2].map(|()| Archive::unpack(WITH_SETS));
    // Shrink the fixture but keep every case: reports to move and to skip, and sets to convert and to delete.
    let keep_few_days = "UPDATE setting SET value = '2026-12-19' WHERE name = 'first day';
        DELETE FROM report WHERE date(day * 86400, 'unixepoch') < '2026-12-18';
        DELETE FROM receipt WHERE date(day * 86400, 'unixepoch') < '2026-12-18';
        DELETE FROM installation_set WHERE date(day * 86400, 'unixepoch') < '2026-12-18' OR length(field) > 7;
        DELETE FROM total; DELETE FROM telemetry_active WHERE field <> ''; UPDATE installation SET first_day = 20700";
    uninterrupted.change(keep_few_days).await;
    interrupted.change(keep_few_days).await;
    let expected = uninterrupted.open().await;
    super::finish(&expected).await.unwrap();

    let mut allowed_commits = 1;
    let mut interruptions = 0;
    let store = loop {
        let store = interrupted.open().await;
        let before = progress(&store).await;
        allow_commits(&store, allowed_commits).await;
        let result = super::finish(&store).await;
        if result.is_ok() && store.setting("old tables").await.unwrap().is_none() {
            break store;
        }

        // Some steps restart from scratch, so they need more than one commit to make progress.
        let has_progressed = progress(&store).await != before;
        allowed_commits = if has_progressed { 1 } else { allowed_commits + 1 };
        assert!(allowed_commits < 20, "the upgrade is stuck: {result:?}");
        interruptions += 1;
        store.close().await;
    };

    assert!(interruptions > 15, "{interruptions}");
    assert_eq!(contents(&store).await, contents(&expected).await);
}

/// Returns each table's row count, which changes whenever the upgrade makes progress.
async fn progress(store: &Store) -> Vec<i64> {
    let mut snapshot = store.snapshot().await.unwrap();
    let mut sizes = Vec::new();
    for table in query_strings(store, "SELECT name FROM sqlite_master WHERE type = 'table'").await {
        let query = format!("SELECT COUNT(*) FROM {table}");
        sizes.extend(snapshot.fetch_column::<i64>(AssertSqlSafe(query), []).await.unwrap());
    }
    sizes
}

/// Makes every commit fail after the first `allowed`.
async fn allow_commits(store: &Store, allowed: u32) {
    let mut commits = 0;
    let mut connection = writing_pool(store).acquire().await.unwrap();
    connection.lock_handle().await.unwrap().set_commit_hook(move || {
        commits += 1;
        commits <= allowed
    });
}

#[tokio::test]
async fn report_migration_scales_linearly_with_node_count() {
    // Without a persistent identifier, all nodes have the same empty installation.
    for installation in ["lower(hex(randomblob(16)))", "''"] {
        let small = migration_cost(500, installation).await;
        let large = migration_cost(5_000, installation).await;
        assert!(large < 12 * small, "{installation}: {small} and {large}");
    }
}

/// Measures the cost of moving a day's nodes, in hundreds of SQLite VM instructions. Unlike time, this is repeatable.
async fn migration_cost(nodes: u32, installation: &str) -> u64 {
    let archive = Archive::unpack(COUNTED_BY_NODES);
    let statements = format!(
        "DELETE FROM report; DELETE FROM receipt;
        WITH RECURSIVE nodes (number) AS (SELECT 1 UNION ALL SELECT number + 1 FROM nodes WHERE number < {nodes})
        INSERT INTO report (day, installation, node, release, received, reports, dropped, fields)
        SELECT 20800, {installation}, lower(hex(randomblob(16))), '26.1', 1, 1, 0, '{{}}' FROM nodes;
        INSERT INTO receipt (key, day, installation, node) SELECT node, day, installation, node FROM report"
    );
    archive.change(&statements).await;
    let store = archive.open().await;

    let work = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&work);
    let mut connection = writing_pool(&store).acquire().await.unwrap();
    connection.lock_handle().await.unwrap().set_progress_handler(100, move || {
        counter.fetch_add(1, Relaxed);
        true
    });
    drop(connection);

    move_reports_since(&store, Day::EPOCH).await.unwrap();
    assert_eq!(query_strings(&store, "SELECT key FROM telemetry_report WHERE key = node").await.len(), nodes as usize);
    work.load(Relaxed)
}

#[tokio::test]
async fn upgrade_preserves_the_keys_of_erased_reports() {
    skip_unless!(Xz);
    let archive = Archive::unpack(WITH_SETS);
    let store = archive.open().await;
    let keys = query_strings(&store, "SELECT key FROM receipt ORDER BY key").await;

    super::finish(&store).await.unwrap();
    assert_eq!(query_strings(&store, "SELECT key FROM telemetry_report ORDER BY key").await, keys);
}

/// A node reported twice, the second time with a newer release. The same file is imported again, with a new field.
#[tokio::test]
async fn reimport_after_upgrade_keeps_the_latest_node_values() {
    skip_unless!(Xz);
    const DAY: Day = Day(20_800);
    const MERGED: &str = "INSERT INTO report (day, installation, node, release, received, reports, dropped, fields)
        VALUES (20800, 'i', 'n', '26.0', 7200, 2, 0, '{\"version\":\"26.0.0\"}')";
    const WAITING: &str = "INSERT INTO inbox (day, installation, node, release, received, dropped, cluster, fields)
        VALUES (20800, 'i', 'n', '25.1', 3600, 0, '', '{\"version\":\"25.1.0\"}'),
            (20800, 'i', 'n', '26.0', 7200, 0, '', '{\"version\":\"26.0.0\"}')";

    let in_file = |key: &str, received, release: &str, os: &str| NewReport {
        content: key.to_owned(),
        installation: Some("i".to_owned()),
        node: "n".to_owned(),
        release: Some(release.to_owned()),
        received,
        fields: json!({ "version": format!("{release}.0"), "os": os }).to_string(),
        ..report(key, DAY)
    };

    for (stored, [earlier_key, later_key]) in
        [(MERGED, ["a", "b"]), (MERGED, ["b", "a"]), (WAITING, ["a", "b"]), (WAITING, ["b", "a"])]
    {
        let archive = Archive::unpack(WITH_SETS);
        let statements = format!(
            "DELETE FROM report; DELETE FROM inbox; DELETE FROM total; DELETE FROM telemetry_active;
            DELETE FROM installation_set; DELETE FROM receipt; {stored}; INSERT INTO receipt (key, day, installation, node, content)
            VALUES ('a', 20800, 'i', 'n', 'a'), ('b', 20800, 'i', 'n', 'b')"
        );
        archive.change(&statements).await;
        let store = archive.open().await;
        super::finish(&store).await.unwrap();

        let known = stored_reports(&store, DAY).await.unwrap();
        let earlier = in_file(earlier_key, 3600, "25.1", "Debian");
        let later = in_file(later_key, 7200, "26.0", "Fedora");
        backfill::run(&store, &[(&earlier, &known.position(&earlier)), (&later, &known.position(&later))])
            .await
            .unwrap();

        let [node] = reports_of(&store, "i").await.unwrap().try_into().unwrap();
        assert_eq!(node["fields"], json!({ "version": "26.0.0", "os": "Fedora" }), "{earlier_key} {stored}");
        let releases = query_strings(&store, "SELECT release FROM telemetry_report WHERE received = 7200").await;
        assert_eq!(releases, ["26.0"], "{earlier_key} {stored}");
    }
}

/// Reproduces how release 8857a919 left the day of its upgrade: reports and partial counts, but no sets or day state.
async fn freeze(archive: &Archive, Day(day): Day) {
    let statements = format!(
        "DELETE FROM telemetry_day WHERE day = {day}; DELETE FROM telemetry_set WHERE day = {day};
        UPDATE telemetry_count SET installations = 1, sum = 1 WHERE day = {day}"
    );
    archive.change(&statements).await;
}

#[tokio::test]
async fn day_frozen_by_an_earlier_upgrade_is_recomputed() {
    let frozen = day("2026-12-10");
    let intact = Archive::unpack(UPGRADED);
    let intact_store = intact.open().await;
    let expected = reported(&intact_store, frozen).await;

    let archive = Archive::unpack(UPGRADED);
    freeze(&archive, frozen).await;
    let store = archive.open().await;
    assert!(reported(&store, frozen).await < expected);

    maintenance::run(&store, TODAY, Day::EPOCH).await.unwrap();
    assert_eq!(reported(&store, frozen).await, expected);
}

#[tokio::test]
async fn frozen_day_expires_with_its_old_counts_if_it_cannot_be_recomputed() {
    let frozen = day("2026-12-10");
    let archive = Archive::unpack(UPGRADED);
    freeze(&archive, frozen).await;
    let store = archive.open().await;
    let before = reported(&store, frozen).await;

    // Expire everything before the frozen day, including the sets needed to recompute it.
    retention::delete_before(&store, frozen, TODAY).await.unwrap();
    maintenance::run(&store, TODAY, day("2026-12-11")).await.unwrap();

    assert_eq!(reported(&store, frozen).await, before);
    let calendar = store.snapshot().await.unwrap().calendar().await.unwrap();
    assert_eq!(calendar.with_reports.keys().next(), Some(&day("2026-12-11")));
}

#[tokio::test]
async fn stray_report_does_not_reopen_an_expired_day() {
    let archive = Archive::unpack(UPGRADED);
    let store = archive.open().await;
    let calendar = store.snapshot().await.unwrap().calendar().await.unwrap();
    let first_day = *calendar.with_counts.keys().next().unwrap();
    let before = reported(&store, first_day).await;

    store.insert(&[vec![report("sent with a wrong clock", first_day)]]).await.unwrap();
    maintenance::run(&store, TODAY, Day::EPOCH).await.unwrap();
    assert_eq!(reported(&store, first_day).await, before);
}
