//! Reminders from `backup` and `restore` that the catalogue is needed as well as the database and key file.
//!
//! A receiver refuses to start without its key file. Without its catalogue it starts, and accepts reports, but keeps
//! only their built-in fields.

use crate::cli::options::CatalogueOptions;
use crate::failure::BoxError;
use crate::store::database::{Location, Store};
use crate::store::health::LostFields;
use crate::values::day::Day;
use crate::values::identifier::Key;

const CONSEQUENCE: &str = "Without it, custom fields and identifiers are dropped from new reports";

pub(super) fn advice_for_backup(options: &CatalogueOptions, location: &Location) -> String {
    if options.has_files(location) {
        format!("Also keep a copy of the catalogue {}. {CONSEQUENCE}", file_names(options, location))
    } else {
        format!("If the receiver runs with --catalogue, also keep a copy of that file. {CONSEQUENCE}")
    }
}

/// Returns advice even if the catalogue can't be read, because the restore has already succeeded.
pub(super) async fn advice_after_restore(options: &CatalogueOptions, location: &Location, key: &Key) -> String {
    let files = file_names(options, location);
    let fix = format!("to {files} or pass it with --catalogue");

    match find_lost_fields(options, location, key).await {
        Err(cause) => format!("Check the catalogue before starting the receiver: {cause}"),
        Ok(Some(lost_fields)) => format!("{lost_fields}. Fix: copy the backup's catalogue {fix}"),
        Ok(None) if options.has_files(location) => format!("Start the receiver with the catalogue {files}"),
        // A catalogue with only identifiers and versions can't be detected from the stored counts.
        Ok(None) => format!("If the receiver used a catalogue, copy it {fix}. {CONSEQUENCE}"),
    }
}

async fn find_lost_fields(
    options: &CatalogueOptions,
    location: &Location,
    key: &Key,
) -> Result<Option<LostFields>, BoxError> {
    let catalogue = options.read(location)?;

    let store = Store::open(location, key).await?;
    let lost_fields = store.snapshot().await?.lost_fields(&catalogue, Day::today()).await?;
    store.close().await;
    Ok(lost_fields)
}

fn file_names(options: &CatalogueOptions, location: &Location) -> String {
    let names: Vec<_> = options.paths(location).iter().map(|path| path.display().to_string()).collect();
    names.join(" and ")
}
