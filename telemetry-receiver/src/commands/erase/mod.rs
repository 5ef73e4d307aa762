//! `erase`: deletes installations' reports, the matching reports in a date range, or the values of fields.

mod bans;
mod field;
mod filters;
mod outcome;

use std::collections::{BTreeMap, BTreeSet};

use self::bans::lift_bans;
use self::field::erase_fields;
use self::filters::{check_definitions, check_negated_values, read_filters};
use self::outcome::EraseOutcome;
use super::UNKNOWN_INSTALLATION;
use crate::cli::options::EraseOptions;
use crate::commands;
use crate::commands::terminal::{counting_progress, note, print, quantity};
use crate::failure::BoxError;
use crate::filter::Selection;
use crate::store::database::backup::copies_of;
use crate::store::database::lock::LockedStore;
use crate::store::maintenance::carried_labels::CarriedLabels;
use crate::store::maintenance::erase::{self, DayMatches, EraseScope, erase_reports, erase_totals, find_reports};
use crate::store::maintenance::repair::days_beyond_repair;
use crate::store::maintenance::search::find_installations;
use crate::store::tables::days::day_states::Calendar;
use crate::values::day::{Day, Days};

pub(crate) async fn run(mut options: EraseOptions) -> Result<(), BoxError> {
    // Collected requests can name an installation twice.
    let mut seen = BTreeSet::new();
    options.installation.retain(|identifier| seen.insert(identifier.clone()));

    let (location, _) = commands::find_database(&options.database)?;
    let files = options.catalogue.read(&location)?;

    let erase = async |lock| {
        let (store, key) = commands::open_upgraded(&options.database, &location, lock).await?;
        let known = store.definitions().await?;
        let with_country = known.catalogue_for(&files)?.with_country()?;

        let selection = options.filters.as_deref().map(|filters| read_filters(filters, &with_country)).transpose();
        let selection = selection.map_err(|cause| format!("invalid --where: {cause}"))?.unwrap_or_default();
        check_definitions(&selection, &with_country, &known.rules)?;

        let hashes: Vec<_> = options.installation.iter().map(|identifier| key.hash_identifier(identifier)).collect();
        let outcomes = match options.day {
            Some(days) => vec![erase_days(&store, &options, days, &selection).await?],
            None if options.store_again => {
                lift_bans(&store, &options).await?;
                Vec::new()
            }
            None if !options.field.is_empty() => erase_fields(&store, &options, &files, &known).await?,
            None => erase_installations(&store, &options, &hashes).await?,
        };
        store.close().await;
        Ok(outcomes)
    };

    let outcomes = commands::run_exclusively(&location, &options.database.key_file()?, erase).await?;
    for (index, outcome) in outcomes.into_iter().enumerate() {
        let mut message = match outcome {
            EraseOutcome::Found(summary) if options.dry_run => format!("Would erase {summary}"),
            EraseOutcome::Found(summary) => format!("Erased {summary}"),
            EraseOutcome::Nothing(reason) => format!("Nothing to erase: {reason}"),
        };
        if options.installation.len() > 1 {
            message = format!("{}: {message}", options.installation[index]);
        }
        print(&message)?;
    }

    // List the copies even if nothing was erased, because their reports don't expire.
    if options.day.is_none() && !options.store_again {
        for copy in location.file().map(copies_of).unwrap_or_default() {
            let fix = "delete it when you no longer need it";
            note(&format!("The database copy {} may still contain the reports. Fix: {fix}", copy.display()));
        }
    }
    Ok(())
}

/// Returns an outcome for each hash, so that a mistyped identifier doesn't go unnoticed among others.
async fn erase_installations(
    store: &LockedStore,
    options: &EraseOptions,
    hashes: &[String],
) -> Result<Vec<EraseOutcome>, BoxError> {
    let mut counts = Vec::new();
    if options.dry_run {
        for installation in find_installations(store, hashes).await? {
            for line in installation.export(store).await? {
                print(&line.to_string())?;
            }
            counts.push(installation.report_count());
        }
    } else {
        counts = erase::erase_installations(store, hashes, Day::today(), &mut counting_progress()).await?;
    }

    let outcome = |reports: usize| match reports {
        0 => EraseOutcome::Nothing(UNKNOWN_INSTALLATION.to_owned()),
        _ => EraseOutcome::Found(quantity(reports, "report")),
    };
    Ok(counts.into_iter().map(outcome).collect())
}

async fn erase_days(
    store: &LockedStore,
    options: &EraseOptions,
    days: Days,
    selection: &Selection,
) -> Result<EraseOutcome, BoxError> {
    let today = Day::today();
    let scope = if options.first_time { EraseScope::FirstTimers } else { EraseScope::All };
    let found = find_reports(store, days, selection, scope, today).await?;
    let reports: usize = found.iter().map(|found| found.reports.len()).sum();
    if reports > 0 {
        check_negated_values(selection, &found)?;
    }

    let calendar = store.snapshot().await?.calendar().await?;
    let totals = if options.totals { find_totals(store, &calendar, days).await? } else { BTreeMap::new() };
    let carried = if options.totals { CarriedLabels::find(store, days).await? } else { CarriedLabels::default() };

    if options.dry_run {
        print_by_day(&totals, &found)?;
    } else {
        for day in totals.keys() {
            erase_totals(store, *day).await?;
        }
        carried.erase(store).await?;
        erase_reports(store, &found, today, &mut counting_progress()).await?;
    }

    let labels = carried.count();
    if reports == 0 && totals.is_empty() && labels == 0 {
        return Ok(EraseOutcome::Nothing(why_nothing_matches(&calendar, days)));
    }

    let mut summary = quantity(reports, "report");
    if options.totals {
        summary += &format!(" and the totals for {}", quantity(totals.len(), "day"));
    }
    if labels > 0 {
        summary += &format!(", and {} that the following week had only from them", quantity(labels, "unlisted label"));
    }
    Ok(EraseOutcome::Found(summary))
}

/// Returns the report count of each day that `--totals` erases: days with only totals left, and unrepairable days.
async fn find_totals(store: &LockedStore, calendar: &Calendar, days: Days) -> sqlx::Result<BTreeMap<Day, i64>> {
    let mut totals = BTreeMap::from_iter(calendar.expired_days(days));
    for day in days_beyond_repair(store, days).await? {
        totals.insert(day, calendar.with_counts.get(&day).copied().unwrap_or_default());
    }
    Ok(totals)
}

/// Prints what a dry run would erase for each day. `totals` comes from [`find_totals`].
fn print_by_day(totals: &BTreeMap<Day, i64>, found: &[DayMatches]) -> Result<(), BoxError> {
    for (day, reports) in totals {
        print(&format!("{day}: totals for {}", quantity(*reports, "report")))?;
    }

    let with_matches = found.iter().filter(|found| !found.reports.is_empty());
    for DayMatches { day, reports, installations, others, .. } in with_matches {
        let reports = quantity(reports.len(), "report");
        let installations = quantity(*installations, "installation");
        print(&format!("{day}: {reports} from {installations}; {others} not affected"))?;
    }
    Ok(())
}

fn why_nothing_matches(calendar: &Calendar, days: Days) -> String {
    if !calendar.expired_days(days).is_empty() {
        return "only totals remain for these days. Fix: add --totals to erase them".to_owned();
    }
    if calendar.with_reports.keys().any(|day| days.contains(*day)) {
        return "no reports on these days match the other options".to_owned();
    }

    match calendar.with_reports.keys().next() {
        Some(first) => format!("no reports are stored for these days (the earliest are from {first})"),
        None => "the database contains no reports. Fix: check --database".to_owned(),
    }
}
