//! `erase --field`: checks the paths, and says what was erased.

use super::bans::note_bans;
use super::outcome::EraseOutcome;
use crate::catalogue::Catalogue;
use crate::catalogue::field::{Kind, derived_fields, total_of_increase};
use crate::catalogue::sources::CatalogueFiles;
use crate::cli::options::EraseOptions;
use crate::commands::terminal::{counting_progress, note, quantity};
use crate::failure::BoxError;
use crate::store::database::lock::LockedStore;
use crate::store::maintenance::ban::ban_ignored;
use crate::store::maintenance::erase_field::{FieldValues, erase_values, find_values};
use crate::store::sets::is_special;
use crate::store::tables::fields::definitions::Definitions;
use crate::store::tables::fields::field_rules::FieldRules;
use crate::values::field_path::is_inside;

const HASHES_STAY: &str = "stay until `erase --installation`, `erase --day` or expiry removes their reports";

/// Returns an outcome for each path, so that a mistyped one doesn't go unnoticed among others.
pub(super) async fn erase_fields(
    store: &LockedStore,
    options: &EraseOptions,
    files: &CatalogueFiles,
    known: &Definitions,
) -> Result<Vec<EraseOutcome>, BoxError> {
    let paths: Vec<_> = options.field.iter().map(String::as_str).collect();
    for path in &paths {
        check_path(path, &known.rules).map_err(|cause| format!("can't erase {cause}"))?;
    }

    let catalogue = known.catalogue_for(files)?;
    let found = find_values(store, &paths).await?;
    for values in &found {
        check_identifiers(values, &catalogue, &known.rules)?;
    }

    let bans = if options.dry_run {
        ban_ignored(&mut known.clone(), &paths, files)?
    } else {
        erase_values(store, &paths, files, &mut counting_progress()).await?
    };
    note_bans(options, files, &known.rules, &bans);
    Ok(found.into_iter().map(outcome).collect())
}

fn check_path(path: &str, rules: &FieldRules) -> Result<(), String> {
    let is_derived = derived_fields().iter().any(|field| field.path == path)
        || total_of_increase(path).is_some()
        || rules.field_of_label_counter(path).is_some();
    if path.is_empty() || is_special(path) || is_derived {
        return Err(format!("{path:?}: reports have no such field. Fix: use a path from the catalogue"));
    }

    let release = &rules.release_path;
    if is_inside(release, path) {
        return Err(format!(
            "{path}: all totals are filed under the release field, {release}. \
            Fix: erase other fields by their own paths, or first start `serve` with \"release\" on another field"
        ));
    }
    Ok(())
}

/// Fails if the path is an identifier, because its hashes aren't values. Names the identifiers below any other path.
fn check_identifiers(found: &FieldValues<'_>, catalogue: &Catalogue, rules: &FieldRules) -> Result<(), String> {
    // A field that has become an identifier can have values of its earlier type, and their erasure can be repeated.
    let never_had_values = found.is_empty() && !rules.is_erased(found.path);

    let identifiers = catalogue.fields().iter().filter(|field| field.kind == Kind::Identifier);
    for path in identifiers.map(|field| &field.path).filter(|path| is_inside(path, found.path)) {
        if path == found.path && never_had_values {
            return Err(format!("can't erase {path}: it is an identifier, whose hashes {HASHES_STAY}"));
        }
        note(&format!("The hashes of the identifier {path} {HASHES_STAY}"));
    }
    Ok(())
}

fn outcome(found: FieldValues<'_>) -> EraseOutcome {
    let FieldValues { path, reports, days } = found;
    if found.is_empty() {
        // Once an identifier is ignored, nothing shows that it was one.
        return EraseOutcome::Nothing(format!(
            "{path} has no stored values of its own. To erase a key of a counts field or of a *, erase that whole field. \
            The hashes of an identifier {HASHES_STAY}"
        ));
    }
    EraseOutcome::Found(format!(
        "{path} from {} and the totals for {}",
        quantity(reports, "report"),
        quantity(days, "day")
    ))
}
