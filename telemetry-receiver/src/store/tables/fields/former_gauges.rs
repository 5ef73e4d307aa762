//! Records the days on which a counter is too low, because it was still a gauge.
//!
//! A gauge keeps only a node's last report of the day, so a recount can't restore the others. With four reports a day, a
//! steady field would seem to rise by 300% when it becomes a counter.

use std::collections::BTreeMap;

use super::field_rules::FieldRules;
use crate::store::database::Store;
use crate::store::database::driver::Transaction;
use crate::store::database::settings::FORMER_GAUGES;
use crate::store::sets::{ALL, NODES, REPORTS};
use crate::values::day::{Day, WEEK};

/// The share of a day's reports that an import must restore. Some, such as test reports, are in no file.
const MIN_RESTORED_PERCENT: i64 = 95;

impl Store {
    /// Ends these counters' days as a gauge earlier, if an import has restored the reports of the last ones.
    ///
    /// `imported` has the number of imported reports by day. Those days must have been rolled up.
    pub(crate) async fn shorten_days_as_gauge(
        &self,
        counters: &[String],
        imported: &BTreeMap<Day, i64>,
    ) -> sqlx::Result<()> {
        let mut transaction = self.begin().await?;
        let mut gauges = transaction.former_gauges().await?;
        if gauges.is_empty() {
            return Ok(());
        }

        let mut incomplete = transaction.calendar().await?.with_counts;
        incomplete.retain(|day, counted| 100 * imported.get(day).unwrap_or(&0) < MIN_RESTORED_PERCENT * *counted);

        for counter in counters {
            // As when it was recorded, the last day as a gauge follows the last one that is known to be too low.
            if let Some(last_day) = gauges.remove(counter)
                && let Some((&too_low, _)) = incomplete.range(..last_day).next_back()
            {
                gauges.insert(counter.clone(), too_low + 1);
            }
        }

        transaction.set_json(FORMER_GAUGES, &gauges).await?;
        transaction.commit().await
    }
}

impl Transaction {
    /// Loads the last day on which a counter may have lost most of its values as a gauge, if there is one.
    pub(crate) async fn last_day_as_gauge(&mut self, path: &str) -> sqlx::Result<Option<Day>> {
        Ok(self.former_gauges().await?.remove(path))
    }

    /// Finds the gauges that the `new` rules turn into counters, each with its last day as a gauge. It leaves them out if
    /// most installations lost nothing.
    pub(in crate::store) async fn gauges_that_become_counters(
        &mut self,
        old: &FieldRules,
        new: &FieldRules,
    ) -> sqlx::Result<BTreeMap<String, Day>> {
        // A field that was a counter until recently has kept all its values.
        let is_new_counter = |path: &&String| new.is_counter(path) && !old.is_counter(path) && !old.was_counter(path);

        let mut gauges = BTreeMap::new();
        for path in new.kinds.keys().filter(is_new_counter) {
            let counted_days = self.days_with_counts_of(path).await?;
            let Some(&last_counted) = counted_days.range(..Day::today()).next_back() else { continue };
            // Values roll forward, so the last days with counts may have had no reports.
            let Some(last) = self.newest_day_with_reports(last_counted).await? else { continue };

            if self.most_report_several_times(last).await? {
                // The reports of the next day have begun to arrive, but aren't counted yet.
                gauges.insert(path.clone(), last + 1);
            }
        }
        Ok(gauges)
    }

    /// Forgets the former gauges whose values are erased, because they may be imported again in full.
    pub(in crate::store) async fn forget_former_gauges(
        &mut self,
        is_erased: impl Fn(&str) -> bool,
    ) -> sqlx::Result<()> {
        let mut gauges = self.former_gauges().await?;
        if gauges.is_empty() {
            return Ok(());
        }

        gauges.retain(|path, _| !is_erased(path));
        self.set_json(FORMER_GAUGES, &gauges).await
    }

    /// Records former gauges. If a counter is already recorded, the later day applies.
    pub(in crate::store) async fn add_former_gauges(&mut self, other: BTreeMap<String, Day>) -> sqlx::Result<()> {
        if other.is_empty() {
            return Ok(());
        }

        let mut gauges = self.former_gauges().await?;
        for (path, day) in other {
            let last_day = gauges.entry(path).or_insert(day);
            *last_day = day.max(*last_day);
        }
        self.set_json(FORMER_GAUGES, &gauges).await
    }

    /// Loads each former gauge's last day as a gauge, by path.
    pub(crate) async fn former_gauges(&mut self) -> sqlx::Result<BTreeMap<String, Day>> {
        Ok(self.json_setting(FORMER_GAUGES).await?.unwrap_or_default())
    }

    /// Returns whether over half of the installations sent several reports a day in the week that ends with `last`.
    async fn most_report_several_times(&mut self, last: Day) -> sqlx::Result<bool> {
        let counts = self.counts(last - WEEK + 1..=last, &[ALL, REPORTS, NODES]).await?;

        let mut all = 0;
        let mut with_several = 0;
        for count in counts {
            let installations = count.installations.unwrap_or_default();
            match (count.field.as_str(), count.value.as_str()) {
                (ALL, _) => all += installations,
                (_, "1") => {}
                (REPORTS, _) => with_several += installations,
                // A cluster sends a report for each node without losing any.
                _ => with_several -= installations,
            }
        }
        Ok(2 * with_several > all)
    }
}
