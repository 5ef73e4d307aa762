//! Corrects the releases of stored reports after a catalogue has marked another field as the release.
//!
//! Each report is stored with its release, so that a day's version style and rare releases are known before its reports
//! are parsed. Only parsing reveals that a release is outdated. A rollup therefore collects the corrections while it
//! counts a day. If there are any, it stores them and counts the day again.
//!
//! All reports of a node get the release of its last one, because compaction removes the version from the earlier ones.

use std::collections::BTreeMap;

use super::node_reports::{BATCH_SIZE, Node, marked_release};
use crate::store::database::lock::LockedStore;
use crate::store::tables::fields::field_rules::FieldRules;

/// The row numbers of the reports with an outdated release, by their correct release.
#[derive(Default)]
pub(super) struct ReleaseCorrections(BTreeMap<String, Vec<i64>>);

impl ReleaseCorrections {
    /// Derives a node's release from the release field. A node without that field keeps its stored release, because a
    /// product may have renamed the field.
    pub(super) fn correct(&mut self, node: &mut Node, rules: &FieldRules) {
        let Some(correct) = marked_release(&node.fields, rules) else { return };

        if node.release != correct || node.has_outdated_report {
            node.release.clone_from(&correct);
            // The newest report comes last, so that the node stays outdated if storing is interrupted.
            self.0.entry(correct).or_default().extend(node.reports.iter().rev());
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn by_report(&self) -> impl Iterator<Item = (i64, &String)> {
        self.0.iter().flat_map(|(release, reports)| reports.iter().map(move |number| (*number, release)))
    }

    pub(super) async fn store(&self, store: &LockedStore) -> sqlx::Result<()> {
        let update = "WITH changed (number, release) AS ({rows})
            UPDATE telemetry_report SET release = changed.release
            FROM changed WHERE telemetry_report.number = changed.number";

        for batch in Vec::from_iter(self.by_report()).chunks(BATCH_SIZE) {
            let rows = batch.iter().map(|&(number, release)| [number.into(), release.into()]);
            let mut transaction = store.begin().await?;
            transaction.execute_rows(update, rows).await?;
            transaction.commit().await?;
        }
        Ok(())
    }
}
