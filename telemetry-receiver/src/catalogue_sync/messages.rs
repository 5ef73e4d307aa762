//! What a receiver logs about its catalogue.

use super::plan::Plan;
use crate::catalogue::sources::CatalogueFiles;
use crate::store::tables::fields::definitions::ChangeError;

pub(super) fn forced_types(plan: &Plan) {
    for change in &plan.forced {
        tracing::warn!("Changing the type of {change}. Stored values that don't fit it count as missing");
    }
}

/// Says where a newly used catalogue comes from, and what couldn't be applied.
pub(super) fn activated(plan: &Plan) {
    if let Some(note) = plan.catalogue.note_about_origin() {
        tracing::info!("{note}");
    }
    for warning in &plan.warnings {
        tracing::error!("{warning}");
    }
}

/// Says nothing if the `last` plan kept the same fields.
pub(super) fn kept_built_in(plan: &Plan, last: Option<&Plan>) {
    let is_repeated = last.is_some_and(|last| last.kept_built_in == plan.kept_built_in);
    if !plan.kept_built_in.is_empty() && !is_repeated {
        tracing::info!(
            "Storing these built-in fields, although a public receiver's catalogue ignores them: {}. \
            To stop storing them, give this receiver that catalogue, too",
            plan.kept_built_in.join(", ")
        );
    }
}

/// No page shows the values of an ignored field, but `export` and the views do.
pub(super) fn ignored_with_values(path: &str) {
    tracing::warn!(
        "{path} is ignored, but its earlier values are still stored. \
        To delete them, run `telemetry-receiver erase --field \"{path}\"`"
    );
}

pub(super) fn reloaded(files: &CatalogueFiles) {
    tracing::info!("Reloaded {}", files.paths.join(", "));
}

/// The scheduler and the writer log an outage, so this only says that an edit hasn't been applied.
pub(super) fn reload_failed(error: &ChangeError) {
    match error {
        ChangeError::Database(_) => tracing::warn!("The reloaded catalogue will apply once the database can be used"),
        refusal => tracing::error!("Can't apply the reloaded catalogue: {refusal}"),
    }
}
