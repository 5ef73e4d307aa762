//! The receiver's policy: when an installation is active, how long reports are kept, and what the public may see.

use crate::values::day::WEEK;

/// The number of days for which an installation stays active after its last report, so that weekly reporters are counted.
///
/// It can't differ from a week. The dashboard compares the same weekday, and relies on each window containing every
/// weekday once. The stored totals of expired days were also counted with it, and can't be counted again.
pub(crate) const ACTIVE_DAYS: i64 = WEEK;

/// The number of days for which reports are stored if `--retention` has never been set.
///
/// Filters need the reports, so this covers the dashboard's default period. Daily totals are kept indefinitely.
pub(crate) const DEFAULT_RETENTION_DAYS: i64 = 90;

/// The fewest installations about which a public dashboard shows anything. A smaller group could single one out.
pub(crate) const PUBLIC_MINIMUM: u64 = 10;
