//! `export`: prints what each node reported on each day, as JSON Lines.

use std::fs::File;
use std::io::{self, BufWriter, Seek, Write};

use super::UNKNOWN_INSTALLATION;
use crate::cli::options::{DatabaseOptions, ExportOptions};
use crate::commands::terminal::{self, note, print};
use crate::commands::{self};
use crate::failure::BoxError;
use crate::files::temporary_failure;
use crate::store::database::Store;
use crate::store::maintenance::search::reports_of;
use crate::store::rollup;
use crate::system::temporary_directory;
use crate::values::day::Day;
use crate::values::identifier::Key;
use crate::values::json;

pub(crate) async fn run(options: ExportOptions) -> Result<(), BoxError> {
    let (store, key) = open_to_read(&options.database).await?;
    let since = options.since.unwrap_or_default();

    let exported = match &options.installation {
        Some(identifier) => export_installation(&store, &key.hash_identifier(identifier), since).await,
        None => export_all(&store, since).await,
    };

    store.close().await;
    exported
}

/// Opens the database without holding on to its lock, so that a long export doesn't block the rollup.
pub(crate) async fn open_to_read(options: &DatabaseOptions) -> Result<(Store, Key), BoxError> {
    let (location, key) = commands::find_database(options)?;

    // The lock is only needed to finish an upgrade, or to wait for an SQLite restore.
    if location.file().is_none() {
        let store = Store::open_to_read(&location, &key).await?;
        if !store.has_old_reports().await? {
            return Ok((store, key));
        }
        store.close().await;
    }

    let open = async |lock| {
        let (store, key) = commands::open_upgraded(options, &location, lock).await?;
        Ok((Store::clone(&store), key))
    };
    commands::run_exclusively(&location, &options.key_file()?, open).await
}

async fn export_installation(store: &Store, hash: &str, since: Day) -> Result<(), BoxError> {
    let since = since.to_string();
    let mut lines = reports_of(store, hash).await?;
    if lines.is_empty() {
        note(&format!("Nothing to export: {UNKNOWN_INSTALLATION}"));
        return Ok(());
    }

    lines.retain(|line| line["day"].as_str().is_some_and(|day| day >= since.as_str()));
    if lines.is_empty() {
        note(&format!("Nothing to export: this installation's reports are all from before {since}"));
    }
    for line in lines {
        print(&line.to_string())?;
    }
    Ok(())
}

async fn export_all(store: &Store, since: Day) -> Result<(), BoxError> {
    // Don't inline this into the `for`: the snapshot would stay open for the whole loop and make `erase` fail.
    let calendar = store.snapshot().await?.calendar().await?;

    let mut output = io::stdout();
    for (&day, _) in calendar.with_reports.range(since..) {
        let mut lines = write_to_temporary_file(store, day).await?;
        let printed = io::copy(&mut lines, &mut output).and_then(|_| output.flush());
        if printed.is_err() {
            return Ok(terminal::finish(printed)?);
        }
    }
    Ok(())
}

/// Buffers a day's lines in a temporary file, so that a slow pipe reader doesn't hold the snapshot open.
async fn write_to_temporary_file(store: &Store, day: Day) -> Result<File, BoxError> {
    let failure = |cause| temporary_failure(&cause);
    let mut lines = BufWriter::new(tempfile::tempfile_in(temporary_directory()).map_err(failure)?);

    let rules = store.snapshot().await?.field_rules().await?;
    let mut reader = rollup::peek_day(store, day, &rules).await?;
    while let Some(node) = reader.next_node().await? {
        writeln!(lines, "{}", json::write(&node.into_usage(day))).map_err(failure)?;
    }

    let mut file = lines.into_inner().map_err(|cause| failure(cause.into_error()))?;
    file.rewind().map_err(failure)?;
    Ok(file)
}
