//! `verify`, `copy`, `key`, `hash`, `export` and `erase`: commands about the database of a receiver, which may be running.

use std::fs::File;
use std::io::{self, BufWriter, Seek, Write};
use std::path::Path;
use std::process::ExitCode;

use percent_encoding::percent_decode_str;

use super::existing;
use crate::catalogue::Catalogue;
use crate::catalogue::filter::Selection;
use crate::cli::options::{CopyOptions, EraseOptions, ExportOptions, HashOptions, VerifyOptions};
use crate::commands;
use crate::files::terminal::{self, Failure, note, print, quantity};
use crate::files::{is_standard, temporary_directory, temporary_failure};
use crate::store::copy::Copied;
use crate::store::database::error::StoreError;
use crate::store::database::{Location, Store};
use crate::store::erase::{Found, Senders};
use crate::values::day::{Day, Days};
use crate::values::identifier::{self, Key};

/// Differences that are listed.
const LISTED: usize = 20;

pub(crate) async fn verify(options: VerifyOptions) -> Result<ExitCode, Failure> {
    let (location, _) = commands::find(&options.place)?;
    let catalogue = options.catalogue.read(&location)?;
    let has_catalogue = options.catalogue.paths(&location).iter().any(|path| path.exists());
    let verify = async {
        let (store, _) = commands::open_whole(&options.place).await?;
        // Without one, the marks of the last catalogue stay.
        if has_catalogue {
            store.note_fields(&catalogue).await?;
        }
        let found = store.verify(Day::today()).await?;
        store.close().await;
        Ok(found)
    };
    let found = commands::run_alone(&location, verify).await?;
    let counted = format!("{} of {}", quantity(found.reports, "report"), quantity(found.days, "day"));
    if found.differences.is_empty() {
        print(&format!("The totals of {counted} are right"))?;
        return Ok(ExitCode::SUCCESS);
    }
    print(&format!("Wrong totals of {counted}, which are counted again now: {}", found.differences.len()))?;
    found.differences.iter().take(LISTED).try_for_each(|difference| print(difference))?;
    Ok(ExitCode::from(1))
}

pub(crate) async fn copy(options: CopyOptions) -> Result<(), Failure> {
    let (from, to) = (existing(Location::read(&options.from)?)?, existing(Location::read(&options.to)?)?);
    let key = Key::read(&from.key_file(options.key_file.as_deref())?)?;
    let catalogue = options.catalogue.read(&to)?;
    let copy = async {
        let (from, to) = (Store::open(&from, &key).await?, Store::open(&to, &key).await?);
        if from.has_old_reports().await? {
            from.lock().await?.run(async { Ok::<_, StoreError>(from.move_reports().await?) }).await?;
        }
        to.move_reports().await?;
        to.note_fields(&catalogue).await?;
        let copied = to.copy(&from).await?;
        from.close().await;
        // The other database knows since when each day is kept.
        commands::count(&to, Day(0)).await?;
        to.close().await;
        Ok(copied)
    };
    let Copied { reports, new_reports, days } = commands::run_alone(&to, copy).await?;
    let (copied, days) = (quantity(new_reports, "report"), quantity(days, "day"));
    print(&format!("Copied {copied}. The other database has {reports}, and totals of {days}"))?;
    Ok(())
}

pub(crate) fn key(file: &Path) -> Result<(), Failure> {
    if is_standard(file) {
        return Ok(print(&identifier::new_secret()?)?);
    }
    identifier::create_key_file(file).map_err(|cause| {
        let help = "Name a new file. A database can be used only with the key that it was created with";
        format!("can't create {}: {cause}. {help}", file.display())
    })?;
    print(&format!("Wrote {}. Without it, the database can't be used: keep a copy", file.display()))?;
    Ok(())
}

/// Prints the hashes by which the database knows installations, one on each line.
pub(crate) async fn hash(options: HashOptions) -> Result<(), Failure> {
    // Another key would give other hashes.
    let (store, key) = commands::open(&options.place).await?;
    store.close().await;
    let hash = |identifier: &str| match identifier::installation(identifier) {
        Ok(identifier) => Ok(key.hash_identifier(&identifier)),
        Err(cause) => Err(format!("invalid identifier {identifier:?}: {cause}")),
    };
    if options.identifiers != ["-"] {
        return options.identifiers.iter().try_for_each(|identifier| Ok(print(&hash(identifier)?)?));
    }
    // An empty line keeps the others beside their identifiers.
    io::stdin().lines().try_for_each(|line| Ok(print(&hash(&line?).unwrap_or_default())?))
}

pub(crate) async fn export(options: ExportOptions) -> Result<(), Failure> {
    let ((location, _), since) = (commands::find(&options.place)?, options.since.unwrap_or_default());
    let (store, key) = commands::run_alone(&location, commands::open_whole(&options.place)).await?;
    if let Some(identifier) = &options.installation {
        let mut lines = store.reports_of(&key.hash_identifier(identifier)).await?;
        store.close().await;
        lines.retain(|line| line["day"].as_str() >= Some(&since.to_string()));
        if lines.is_empty() {
            note(&format!("Nothing to export: {UNKNOWN}"));
        }
        return Ok(lines.iter().try_for_each(|line| print(&line.to_string()))?);
    }
    let (mut output, mut printed) = (io::stdout(), Ok(()));
    // In the head of the loop, the snapshot would stay open until the end, and `erase` would fail.
    let calendar = store.snapshot().await?.calendar().await?;
    for day in calendar.reported.into_keys().filter(|day| *day >= since) {
        let mut copy = copy_usage(&store, day).await?;
        printed = io::copy(&mut copy, &mut output).and_then(|_| output.flush());
        if printed.is_err() {
            break;
        }
    }
    store.close().await;
    terminal::finish(printed)?;
    Ok(())
}

/// A temporary file with the lines of a day. The reader of a pipe can be slow, and would keep the transaction open.
async fn copy_usage(store: &Store, day: Day) -> Result<File, Failure> {
    let failure = |cause| temporary_failure(&cause);
    let mut copy = BufWriter::new(tempfile::tempfile_in(temporary_directory()).map_err(failure)?);

    let rules = store.snapshot().await?.field_rules().await?;
    let mut reader = store.read_day(day, &rules).await?;
    while let Some(installations) = reader.next_batch().await? {
        for node in installations.into_iter().flat_map(|installation| installation.nodes) {
            writeln!(copy, "{}", node.into_usage(day)).map_err(failure)?;
        }
    }

    let mut copy = copy.into_inner().map_err(|cause| failure(cause.into_error()))?;
    copy.rewind().map_err(failure)?;
    Ok(copy)
}

pub(crate) async fn erase(options: EraseOptions) -> Result<(), Failure> {
    let (location, _) = commands::find(&options.place)?;
    let (catalogue, filters) = (options.catalogue.read_with_country(&location)?, options.filters.as_deref());
    let selection = selection(filters.unwrap_or_default(), &catalogue);
    let selection = selection.map_err(|cause| format!("invalid --where: {cause}"))?;
    commands::run_alone(&location, erase_chosen(options, selection)).await
}

async fn erase_chosen(options: EraseOptions, selection: Selection) -> Result<(), Failure> {
    let (store, key) = commands::open_whole(&options.place).await?;
    let message = match (options.day, &options.installation) {
        (Some(days), _) => erase_days(&store, &options, days, &selection).await?,
        (None, Some(identifier)) => {
            let hash = key.hash_identifier(identifier);
            let reports = if options.dry_run {
                let lines = store.reports_of(&hash).await?;
                lines.iter().try_for_each(|line| print(&line.to_string()))?;
                lines.iter().filter_map(|line| line["reports"].as_i64()).sum()
            } else {
                store.erase_installation(&hash, Day::today()).await? as i64
            };
            match reports {
                0 => format!("Nothing to erase: {UNKNOWN}"),
                _ => erased(&options, &quantity(reports, "report")),
            }
        }
        (None, None) => return Ok(()),
    };
    store.close().await;
    print(&message)?;
    Ok(())
}

fn erased(options: &EraseOptions, what: &str) -> String {
    format!("{} {what}", if options.dry_run { "Would erase" } else { "Erased" })
}

/// Erases reports of some days. Returns a message about them.
async fn erase_days(
    store: &Store,
    options: &EraseOptions,
    days: Days,
    selection: &Selection,
) -> Result<String, Failure> {
    let (today, who) = (Day::today(), if options.first_time { Senders::FirstTimers } else { Senders::All });
    let found = store.find_reports(days, selection, who, today).await?;
    let calendar = store.snapshot().await?.calendar().await?;
    let only_counted = calendar.only_counted(days);
    let totals = if options.totals { &*only_counted } else { &[] };
    if options.dry_run {
        for (day, reports) in totals {
            print(&format!("{day}: totals of {}", quantity(*reports, "report")))?;
        }
        for Found { day, reports, installations, others } in found.iter().filter(|found| !found.reports.is_empty()) {
            let installations = quantity(*installations, "installation");
            let reports = quantity(reports.len(), "report");
            print(&format!("{day}: {reports} of {installations}; {others} not affected"))?;
        }
    } else {
        for (day, _) in totals {
            store.forget_day(*day).await?;
        }
        store.erase_reports(&found, today).await?;
    }
    let reports: usize = found.iter().map(|found| found.reports.len()).sum();
    if reports > 0 || !totals.is_empty() {
        let totals = format!(", and the totals of {}", quantity(totals.len(), "day"));
        let what = quantity(reports, "report") + if options.totals { &totals } else { "" };
        return Ok(erased(options, &what));
    }
    let why = match calendar.reported.keys().next() {
        _ if !only_counted.is_empty() => "only totals are left of these days. --totals erases them",
        _ if !found.is_empty() => "no report of these days fits the other options",
        None => "the database has no reports. Is it the right --database?",
        Some(first) => &format!("no report of these days is stored. The first stored ones are from {first}"),
    };
    Ok(format!("Nothing to erase: {why}"))
}

const UNKNOWN: &str = "no stored report has this identifier. Give it as in the report, from a field that the catalogue marks with \"installation\"";

/// Reads filters as the address of the dashboard has them.
fn selection(filters: &str, catalogue: &Catalogue) -> Result<Selection, String> {
    let decode = |text: &str| percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned();
    let filters = filters.trim_start_matches('?').split('&').filter(|filter| !filter.is_empty());
    let filters = filters.map(|filter| filter.split_once('=').unwrap_or((filter, "")));
    let filters: Vec<_> = filters.map(|(name, value)| (decode(name), decode(value))).collect();
    Selection::read(filters.iter().map(|(name, value)| (name.as_str(), value.as_str())), catalogue)
}
