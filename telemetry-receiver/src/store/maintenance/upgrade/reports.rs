//! Step 1 of an upgrade: moves reports from the legacy tables to `telemetry_report`, newest day first.
//!
//! The current schema has one row per report, which includes its key. Earlier releases used three tables:
//!
//! | table | one row for |
//! |---|---|
//! | `old_inbox` | each report of a day that was not counted yet |
//! | `old_report` | each node and day, with all of its reports merged |
//! | `receipt` | each key, with the node and day of its report, but without its time |
//!
//! So a node with three merged reports and the keys `a`, `b` and `c` gets three rows. The first has the key `a` and all
//! fields. The others are placeholders: they have the keys `b` and `c`, no fields, and the time [`UNKNOWN_TIME`]. Which
//! key belonged to which report is not known, and `backfill.rs` allows for that.
//!
//! Each batch blocks ingestion, so every statement uses keyset pagination over an index. That keeps the cost of a batch
//! independent of the size of the day.

use std::collections::BTreeMap;

use sqlx::AssertSqlSafe;

use crate::store::database::driver::Transaction;
use crate::store::database::lock::LockedStore;
use crate::store::database::statement::{Value, read_by_name};
use crate::store::maintenance::backfill::UNKNOWN_TIME;
use crate::store::tables::reports::{COLUMNS, NewReport, non_empty};
use crate::values::day::Day;

/// The approximate number of reports moved per transaction. A node's reports are never split across batches.
const BATCH_SIZE: i64 = if cfg!(test) { 50 } else { 1_000 };

/// The `fields` value of a placeholder row, which exists only to preserve a key.
const NO_FIELDS: &str = "{}";

/// The hashes that identify a node, ordered like the old tables' indexes.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct NodeName {
    installation: String,
    node: String,
}

/// A day's nodes in the half-open range `start..end`.
#[derive(Debug)]
struct NodeBatch {
    day: Day,
    start: NodeName,
    end: NodeName,
}

/// A row of `old_report` or `old_inbox`.
struct OldReport {
    installation: String,
    node: String,
    /// How many reports were merged into this row.
    reports: i64,
    received: i64,
    cluster: String,
    release: String,
    dropped: i64,
    fields: String,
}
read_by_name!(OldReport { installation, node, reports, received, cluster, release, dropped, fields });

/// A row of `receipt`.
struct Receipt {
    installation: String,
    node: String,
    key: String,
    content: String,
    dropped: Option<i64>,
}
read_by_name!(Receipt { installation, node, key, content, dropped });

/// The number of reports merged into one legacy row.
struct RowSize {
    installation: String,
    node: String,
    reports: i64,
}
read_by_name!(RowSize { installation, node, reports });

/// Moves the legacy reports from day `first` onwards.
pub(super) async fn move_reports_since(store: &LockedStore, first: Day) -> sqlx::Result<()> {
    let mut before = Day::MAX;
    while let Some(day) = newest_old_day(store, before).await?.filter(|day| *day >= first) {
        // Move the keys first, because a resumed upgrade only revisits days that still have reports.
        move_keys_without_node(store, day).await?;
        move_nodes(store, day).await?;
        before = day;
    }
    Ok(())
}

async fn newest_old_day(store: &LockedStore, before: Day) -> sqlx::Result<Option<Day>> {
    let query = "SELECT MAX(day) FROM (SELECT MAX(day) AS day FROM old_report WHERE day < $1
        UNION ALL SELECT MAX(day) FROM old_inbox WHERE day < $1) AS days";
    let newest: Vec<Option<Day>> = store.snapshot().await?.fetch_column(query, [before.into()]).await?;
    Ok(newest.into_iter().flatten().next())
}

/// Moves the keys that have no node, so that duplicates are still detected.
///
/// The first releases stored nothing but the key, and later ones cleared the rest when a report was erased. Each
/// becomes a row like that of an erased report, which is never counted.
async fn move_keys_without_node(store: &LockedStore, day: Day) -> sqlx::Result<()> {
    loop {
        let mut transaction = store.begin().await?;
        let query = "SELECT key FROM receipt WHERE day = $1 AND installation IS NULL LIMIT $2";
        let keys: Vec<String> = transaction.fetch_column(query, [day.into(), BATCH_SIZE.into()]).await?;
        if keys.is_empty() {
            return Ok(());
        }

        let delete = "DELETE FROM receipt WHERE key IN ({rows})";
        transaction.execute_rows(delete, keys.iter().map(|key| [key.into()])).await?;

        let only_key = |key| NewReport { key, day, fields: NO_FIELDS.to_owned(), ..NewReport::default() };
        let rows: Vec<_> = keys.into_iter().map(only_key).collect();
        write_moved_reports(&mut transaction, &rows).await?;
        transaction.commit().await?;
    }
}

async fn move_nodes(store: &LockedStore, day: Day) -> sqlx::Result<()> {
    let mut start = NodeName::default();
    loop {
        let mut transaction = store.begin().await?;
        let Some(batch) = next_batch(&mut transaction, day, start).await? else { return Ok(()) };

        let old_reports = read_old_reports(&mut transaction, &batch).await?;
        let receipts = receipts(&mut transaction, &batch).await?;
        write_moved_reports(&mut transaction, &convert(day, old_reports, receipts)).await?;

        for table in ["old_report", "old_inbox", "receipt"] {
            let delete = format!("DELETE FROM {table} WHERE {}", batch.condition());
            transaction.execute(AssertSqlSafe(delete), batch.parameters()).await?;
        }
        transaction.commit().await?;
        start = batch.end;
    }
}

/// Returns the range of nodes from `start` that covers about [`BATCH_SIZE`] reports, or `None` at the end of the day.
async fn next_batch(transaction: &mut Transaction, day: Day, start: NodeName) -> sqlx::Result<Option<NodeBatch>> {
    let mut reports_by_node = BTreeMap::<NodeName, i64>::new();
    for (table, reports) in [("old_report", "reports"), ("old_inbox", "CAST(1 AS BIGINT)")] {
        let query = format!(
            "SELECT installation, node, {reports} AS reports FROM {table}
            WHERE day = $1 AND (installation, node) >= ($2, $3) ORDER BY installation, node LIMIT $4"
        );
        let parameters = [day.into(), (&start.installation).into(), (&start.node).into(), BATCH_SIZE.into()];
        let rows: Vec<RowSize> = transaction.fetch(AssertSqlSafe(query), parameters).await?;
        for RowSize { installation, node, reports } in rows {
            *reports_by_node.entry(NodeName { installation, node }).or_default() += reports;
        }
    }

    let mut last = None;
    let mut total = 0;
    for (name, reports) in reports_by_node {
        last = Some(name);
        total += reports;
        if total >= BATCH_SIZE {
            break;
        }
    }

    // In `receipt`, the node may be followed by a space and the name of the database that the key was copied from. `!`
    // sorts after that space but before the next node.
    let after = |last: NodeName| NodeName { node: format!("{}!", last.node), ..last };
    Ok(last.map(|last| NodeBatch { day, start, end: after(last) }))
}

/// Loads a batch's reports, oldest first.
async fn read_old_reports(transaction: &mut Transaction, batch: &NodeBatch) -> sqlx::Result<Vec<OldReport>> {
    let columns = "installation, node, received, COALESCE(cluster, '') AS cluster, release, dropped, fields";
    let condition = batch.condition();
    let query = format!(
        "SELECT {columns}, reports, 0 AS number FROM old_report WHERE {condition}
        UNION ALL SELECT {columns}, 1, number FROM old_inbox WHERE {condition}
        ORDER BY received, number"
    );
    transaction.fetch(AssertSqlSafe(query), batch.parameters()).await
}

async fn receipts(transaction: &mut Transaction, batch: &NodeBatch) -> sqlx::Result<Vec<Receipt>> {
    let query = format!(
        "SELECT installation, SUBSTR(node, 1, 32) AS node, key, COALESCE(content, '') AS content, dropped
        FROM receipt WHERE {}",
        batch.condition()
    );
    transaction.fetch(AssertSqlSafe(query), batch.parameters()).await
}

/// Writes converted reports to `telemetry_report`. If a client has resent one since the upgrade began, the legacy row
/// overwrites the duplicate, because it has the correct day.
async fn write_moved_reports(transaction: &mut Transaction, reports: &[NewReport]) -> sqlx::Result<()> {
    let upsert = format!(
        "INSERT INTO telemetry_report ({COLUMNS}) {{rows}}
        ON CONFLICT (key) DO UPDATE SET content = excluded.content, day = excluded.day,
            received = excluded.received, installation = excluded.installation, cluster = excluded.cluster,
            node = excluded.node, release = excluded.release, has_dropped = excluded.has_dropped, fields = excluded.fields"
    );
    transaction.execute_rows(&upsert, reports.iter().map(NewReport::columns)).await.map(drop)
}

impl NodeBatch {
    /// Returns the `WHERE` condition for this batch in any of the three legacy tables. Bind [`Self::parameters`] to it.
    ///
    /// For a row comparison, PostgreSQL uses only the first column to estimate and end the scan, so the condition also
    /// bounds individual columns. One installation can span many batches, because all nodes without a persistent
    /// identifier share the empty one.
    fn condition(&self) -> &'static str {
        if self.start.installation == self.end.installation {
            "day = $1 AND installation = $2 AND node >= $3 AND installation = $4 AND node < $5"
        } else {
            "day = $1 AND installation BETWEEN $2 AND $4
                AND (installation, node) >= ($2, $3) AND (installation, node) < ($4, $5)"
        }
    }

    fn parameters(&self) -> [Value<'_>; 5] {
        let Self { day, start, end } = self;
        [
            (*day).into(),
            (&start.installation).into(),
            (&start.node).into(),
            (&end.installation).into(),
            (&end.node).into(),
        ]
    }
}

/// Expands legacy rows into one row per report, oldest first, and assigns each one of its node's keys.
fn convert(day: Day, old_reports: Vec<OldReport>, receipts: Vec<Receipt>) -> Vec<NewReport> {
    let mut reports_by_node = BTreeMap::<NodeName, Vec<NewReport>>::new();
    for old in old_reports {
        let name = NodeName { installation: old.installation.clone(), node: old.node.clone() };
        let report = NewReport {
            day,
            received: old.received,
            installation: non_empty(old.installation),
            node: old.node,
            cluster: non_empty(old.cluster),
            release: non_empty(old.release),
            has_dropped_fields: old.dropped > 0,
            fields: old.fields,
            ..NewReport::default()
        };

        let reports = reports_by_node.entry(name).or_default();
        for _ in 1..old.reports {
            let fields = NO_FIELDS.to_owned();
            reports.push(NewReport { received: UNKNOWN_TIME, has_dropped_fields: false, fields, ..report.clone() });
        }
        reports.push(report);
    }

    let mut receipts_by_node = BTreeMap::<NodeName, Vec<Receipt>>::new();
    for receipt in receipts {
        let name = NodeName { installation: receipt.installation.clone(), node: receipt.node.clone() };
        receipts_by_node.entry(name).or_default().push(receipt);
    }

    for (name, reports) in &mut reports_by_node {
        assign_keys(reports, receipts_by_node.remove(name).unwrap_or_default());
    }

    let mut reports: Vec<_> = reports_by_node.into_values().flatten().collect();
    reports.sort_by_key(|report| report.received);
    reports
}

/// Assigns a node's keys, in ascending order, to its reports from newest to oldest. Extra reports get synthetic keys.
///
/// This is deterministic, so `copy` between two upgraded databases with the same reports adds no duplicates.
fn assign_keys(reports: &mut [NewReport], mut receipts: Vec<Receipt>) {
    reports.sort_by_key(|report| report.received);
    receipts.sort_by(|one, other| one.key.cmp(&other.key));
    let mut receipts = receipts.into_iter();

    for (report, place) in reports.iter_mut().rev().zip(1..) {
        match receipts.next() {
            Some(receipt) => {
                report.key = receipt.key;
                report.content = receipt.content;
                report.has_dropped_fields = receipt.dropped.map_or(report.has_dropped_fields, |dropped| dropped > 0);
            }
            None => {
                let installation = report.installation.as_deref().unwrap_or_default();
                report.key = format!("{}{installation}{}{place}", report.day.0, report.node);
            }
        }
    }
}
