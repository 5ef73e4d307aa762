//! Step 2 of an upgrade: decides which days are rolled up again, and converts the old sets that this needs.
//!
//! A day's rollup needs its reports and the previous week's sets. If the week before the first reports has sets or no
//! data, all days with reports are rolled up again. Otherwise, the first week keeps its old counts and seeds the rest.

use std::collections::{BTreeMap, BTreeSet};

use croaring::Bitmap;

use crate::policy::ACTIVE_DAYS;
use crate::store::database::driver::Transaction;
use crate::store::database::lock::LockedStore;
use crate::store::database::statement::read_by_name;
use crate::store::sets::{ACTIVE, ALL, FIRST, RELEASE, Sets, is_special};
use crate::store::tables::days::day_states::{Calendar, DayState, RolledUp, week_before, with_week_after};
use crate::store::tables::days::sets::StoredSet;
use crate::values::day::Day;

/// The maximum number of installations read per query, to stay within the statement timeout.
const INSTALLATIONS_PER_QUERY: i64 = if cfg!(test) { 20 } else { 10_000 };

/// A row of the old table `installation`.
struct OldInstallation {
    number: i64,
    first_day: Day,
}
read_by_name!(OldInstallation { number, first_day });

/// A row of the old table `installation_set`.
struct OldSet {
    field: String,
    value: String,
    installations: StoredSet,
}
read_by_name!(OldSet { field, value, installations });

/// Writes the sets that seed the rollup, one day at a time. Returns the rows for `telemetry_day`.
pub(super) async fn convert_days(store: &LockedStore, today: Day) -> sqlx::Result<BTreeMap<Day, DayState>> {
    let calendar = store.snapshot().await?.calendar().await?;
    let first_with_reports = calendar.with_reports.keys().next().copied().unwrap_or(today);
    let mut days = BTreeMap::new();

    for day in days_to_convert(store, &calendar, first_with_reports, today).await? {
        let sets = old_sets(&mut store.snapshot().await?, day).await?;
        write_converted_sets(store, day, &sets).await?;
        days.insert(day, DayState { rolled_up: Some(RolledUp::WITHOUT_REPORTS), retained_since: None });
    }

    for day in days_to_roll_up(&calendar, today) {
        days.entry(day).or_insert(DayState { rolled_up: None, retained_since: Some(day) });
    }

    let first_with_sets = days.keys().next().copied().unwrap_or(first_with_reports);
    for (day, installations) in earlier_installations(store, first_with_sets).await? {
        let mut sets = Sets::default();
        sets.add(ALL, "", installations);
        write_converted_sets(store, day, &sets).await?;
    }
    Ok(days)
}

/// Reopens days that an earlier upgrade closed by mistake.
///
/// Release 8857a919 created no `telemetry_day` row for the day of its upgrade. If that day was already partly counted, it
/// looked expired, and kept the counts of its first hours.
pub(super) async fn reopen_frozen_days(store: &LockedStore) -> sqlx::Result<()> {
    let calendar = store.snapshot().await?.calendar().await?;
    let is_frozen = |day: &Day| calendar.ignores_new_reports(*day) && !calendar.with_sets.contains_key(day);

    for day in calendar.with_reports.keys().copied().filter(is_frozen) {
        // The day can't be recomputed without the previous week's sets, so keep its old counts.
        if !week_before(day).all(|earlier| calendar.is_known(earlier)) {
            continue;
        }

        // A wrong clock can add a few stray reports to an expired day. They must not overwrite its counts.
        let query = "SELECT COUNT(*) FROM telemetry_report WHERE day = $1";
        let stored: Vec<i64> = store.snapshot().await?.fetch_column(query, [day.into()]).await?;
        if stored.first() < calendar.with_counts.get(&day) {
            continue;
        }

        let mut transaction = store.begin().await?;
        transaction.write_days([(day, DayState { rolled_up: None, retained_since: Some(day) })].into_iter()).await?;
        transaction.mark_dirty([day]).await?;
        transaction.commit().await?;
    }
    Ok(())
}

/// Returns the days whose old sets must be converted, because they won't be rebuilt from reports.
async fn days_to_convert(
    store: &LockedStore,
    calendar: &Calendar,
    first_with_reports: Day,
    today: Day,
) -> sqlx::Result<BTreeSet<Day>> {
    // The set with an empty field name holds the absent installations. It exists even if it is empty.
    let query = "SELECT day FROM telemetry_fleet AS fleet WHERE EXISTS (SELECT 1 FROM installation_set AS sets
        WHERE sets.day = fleet.day AND sets.sets = fleet.sets AND sets.field = '' AND sets.value = '')";
    let mut days: BTreeSet<Day> = store.snapshot().await?.fetch_column(query, []).await?.into_iter().collect();

    let lacks_sets = |day| calendar.with_counts.contains_key(&day) && !days.contains(&day);
    let first_to_count = if week_before(first_with_reports).any(lacks_sets) {
        first_with_reports + ACTIVE_DAYS
    } else {
        first_with_reports
    };

    // More reports will arrive today, so it must be rolled up regardless.
    days.retain(|day| *day < first_to_count.min(today));
    Ok(days)
}

/// Builds `.all` sets, keyed by day, for the installations that first reported before `first_with_sets`.
///
/// Each appears on its first day, so that it isn't new when it reports again. It also appears on the day before the sets
/// begin, because an installation becomes active on its second day.
async fn earlier_installations(store: &LockedStore, first_with_sets: Day) -> sqlx::Result<BTreeMap<Day, Bitmap>> {
    let query = "SELECT number, first_day FROM installation WHERE number > $1 ORDER BY number LIMIT $2";
    let mut by_day = BTreeMap::<Day, Bitmap>::new();
    let mut last_number = -1;
    loop {
        let parameters = [last_number.into(), INSTALLATIONS_PER_QUERY.into()];
        let installations: Vec<OldInstallation> = store.snapshot().await?.fetch(query, parameters).await?;
        let Some(last) = installations.last() else { return Ok(by_day) };
        last_number = last.number;

        for installation in installations.iter().filter(|installation| installation.first_day < first_with_sets) {
            let number = u32::try_from(installation.number).map_err(|cause| sqlx::Error::Decode(cause.into()))?;
            by_day.entry(installation.first_day).or_default().add(number);
            by_day.entry(first_with_sets - 1).or_default().add(number);
        }
    }
}

async fn write_converted_sets(store: &LockedStore, day: Day, sets: &Sets) -> sqlx::Result<()> {
    let mut transaction = store.begin().await?;
    transaction.replace_sets(day, sets).await?;
    transaction.commit().await
}

/// Returns the days with reports, plus the following week, during which their installations stay active.
fn days_to_roll_up(calendar: &Calendar, today: Day) -> BTreeSet<Day> {
    let mut days: BTreeSet<_> = calendar.with_reports.keys().copied().flat_map(with_week_after).collect();

    // The rollup adds each day when it ends, but skips days with counts, so keep today if the old release counted it.
    days.retain(|day| *day < today || calendar.with_counts.contains_key(day));

    // Rolling up a day whose reports were deleted would wipe its counts.
    days.retain(|day| calendar.with_reports.contains_key(day) || !calendar.ignores_new_reports(*day));
    days
}

/// Loads a day's sets from the legacy tables.
///
/// The old format had two sets per value: installations that reported it that day, and absent ones that carried it over
/// from an earlier day. `counted_day` and `telemetry_fleet` point to the current version of each kind.
async fn old_sets(transaction: &mut Transaction, day: Day) -> sqlx::Result<Sets> {
    let reported = "SELECT field, value, installations FROM installation_set WHERE day = $1
        AND sets = (SELECT sets FROM counted_day WHERE day = $1)";
    let absent = "SELECT field, value, installations FROM installation_set WHERE day = $1
        AND sets = (SELECT sets FROM telemetry_fleet WHERE day = $1)";

    let mut sets = Sets::default();
    for (query, total_field) in [(reported, ALL), (absent, ACTIVE)] {
        for old in transaction.fetch::<OldSet>(query, [day.into()]).await? {
            let field = match old.field.as_str() {
                "" => total_field,
                "." => RELEASE,
                ".." => FIRST,
                // Skip the obsolete sets for value pairs.
                field if is_special(field) => continue,
                field => field,
            };
            sets.add(field, &old.value, old.installations.0);
        }
    }

    // At this point, `.active` contains only the absent installations.
    let returning = &*sets.installations(ALL) - &*sets.installations(FIRST);
    sets.add(ACTIVE, "", returning);
    Ok(sets)
}
