//! The receiver's policy: when an installation is active, how long reports are kept, and what the public may see.

use crate::values::day::WEEK;

/// The number of days an installation stays active after its last report, so that weekly reporters are counted.
///
/// This must be exactly a week. The dashboard compares matching weekdays, and relies on each window containing every
/// weekday once. The stored totals of expired days also used this window, and can't be recounted.
pub(crate) const ACTIVE_DAYS: i64 = WEEK;

/// The number of days for which reports are stored if `--retention` has never been set.
///
/// Filters need the reports, so this covers the dashboard's default period. Daily totals are kept indefinitely.
/// The core's `RECEIVER_RETENTION` assumes the same value.
pub(crate) const DEFAULT_RETENTION_DAYS: i64 = 90;

/// The minimum group size on a public dashboard. A smaller group could reveal an individual installation.
pub(crate) const PUBLIC_MINIMUM: u64 = 10;
