//! The state of the receiver itself, which doesn't depend on a page's filter.

use std::time::SystemTime;

use super::Query;
use crate::dashboard::audience::Audience;
use crate::store::sets::DROPPED;
use crate::store::tables::fields::unknown_fields::UnknownFields;
use crate::values::day::Day;

/// The receiver's status, for a page's header and footer.
pub(crate) struct ReceiverStatus {
    /// The product name, such as `KurrentDB`. Empty if no report includes one.
    pub(crate) product: String,
    pub(crate) last_report_time: Option<SystemTime>,
    /// The last complete day that has counted reports. Unlike the timeline's, it doesn't depend on the filter.
    pub(crate) last_day: Option<Day>,
    /// The number of reports on the last day from which values were dropped.
    pub(crate) incomplete_reports: u64,
    /// The catalogue's paths that have had invalid values since the last day began. Empty on a public dashboard.
    pub(crate) invalid_paths: Vec<String>,
    pub(crate) last_counted_day: Day,
}

impl Query<'_> {
    pub(crate) async fn receiver_status(&self) -> sqlx::Result<ReceiverStatus> {
        let last = self.timeline.last;
        let dropped = self.snapshot.counts(last..=last, &[DROPPED]).await?;

        let invalid_paths = match self.audience {
            Audience::Private => self.unknown_fields().await?.invalid_paths(last),
            Audience::Public => Vec::new(),
        };

        let snapshot = &self.snapshot;
        Ok(ReceiverStatus {
            product: snapshot.product().await?.unwrap_or_default(),
            last_report_time: snapshot.last_report_time().await?,
            last_day: snapshot.newest_day_with_reports(Day::today() - 1).await?,
            incomplete_reports: dropped.iter().filter_map(|count| count.sum).sum::<f64>() as u64,
            invalid_paths,
            last_counted_day: snapshot.last_counted_day().await?,
        })
    }

    /// Counts the reports that have arrived today, but stops at `limit`.
    pub(crate) async fn reports_today(&self, limit: u64) -> sqlx::Result<u64> {
        self.snapshot.count_reports_on(Day::today(), limit).await
    }

    /// Loads the reported fields that the catalogue lacked when they arrived.
    pub(crate) async fn unknown_fields(&self) -> sqlx::Result<UnknownFields> {
        self.snapshot.unknown_fields().await
    }
}
