//! The overview, which is the dashboard's first page.

pub(crate) mod cache;
mod cards;
mod churn;
mod counter_rows;
mod counters;
mod departures;
mod differences;
mod field_rows;
mod headline;
pub(in crate::dashboard) mod new_fields;
mod rates;
mod reported;
mod sections;

use std::path::Path;

use self::cards::Cards;
use self::field_rows::FieldRows;
use self::headline::Headline;
use self::new_fields::NewFields;
use super::context::Context;
use super::expiry;
use super::frame::{Download, Frame};
use super::releases::bands::Bands;
use super::{Card, warnings};
use crate::catalogue::Catalogue;
use crate::catalogue::stored::START_FROM_STORED;
use crate::dashboard::error::PageError;
use crate::dashboard::query::Query;
use crate::dashboard::query::breakdown::card_fields;
use crate::dashboard::query::by_version::ByVersionCache;
use crate::dashboard::query::counters::Counters;
use crate::dashboard::query::departures::Departures;
use crate::dashboard::query::departures::cache::{DeparturesCache, Progress};
use crate::dashboard::query::overview_history::OverviewHistory;
use crate::dashboard::query::segment::comparison::Comparison;
use crate::dashboard::query::versions::version_path;
use crate::dashboard::url_parameters::FieldTable;
use crate::filter::{MIXED, RELEASE, counted_field};
use crate::policy::PUBLIC_MINIMUM;
use crate::store::sets::{NODES, OLDEST, REPORTS, digits_of};

/// Each download's title and file stem.
const DOWNLOADS: [(&str, &str); 4] =
    [("Installations", "installations"), ("Releases", "releases"), ("Flags", "flags"), ("Numbers", "numbers")];

#[derive(Clone, Debug)]
pub(crate) struct OverviewPage {
    pub(crate) frame: Frame,
    /// The explanation of figures that are missing because reports have expired.
    pub(crate) expiry_note: Option<String>,
    pub(crate) headline: Headline,
    /// The explanation shown when there are no cards.
    pub(crate) message: Option<String>,
    pub(crate) cards: Cards,
    /// It is separate from `cards`, because a version can have departures although nobody runs it any more.
    pub(crate) departures: Option<Card>,
    pub(crate) new_fields: Option<NewFields>,
    /// Whether the background task has yet to compute highlights or departures.
    pub(crate) is_pending: bool,
    /// Whether it failed to compute some of them. They will be retried.
    has_failures: bool,
}

impl OverviewPage {
    /// Loads the overview. `catalogue_file` is the file that the "New fields" card tells operators to edit.
    pub(crate) async fn read(
        query: &Query<'_>,
        cache: &ByVersionCache,
        departures: &DeparturesCache,
        catalogue_file: Option<&Path>,
    ) -> Result<Self, PageError> {
        let mut fields = card_fields::all(query.catalogue);
        for path in [REPORTS, NODES].into_iter().filter(|path| query.catalogue.field(path).is_none()) {
            fields.extend(counted_field(query.catalogue, path));
        }

        let sets = [RELEASE, OLDEST, MIXED, version_path(query), NODES, &digits_of(NODES)];
        let (rows, mut comparison) = FieldRows::read(query, &fields, &sets).await?;
        fields.retain(|field| !rows.lacks_its_total(field));
        let counters = Counters::read(query, &mut comparison, &fields).await?;

        let bands = Bands::new(query);
        let history = OverviewHistory::read(query, &comparison, &bands.row_filters).await?;

        let context = Context { query, comparison: &comparison, counters: &counters, home: "" };
        let frame = read_frame(&context).await?;
        let headline = Headline::new(&context, &history);
        let new_fields = NewFields::read(query, catalogue_file).await?;

        let message = why_empty(&context);
        let cards = match message {
            Some(_) => Cards::default(),
            None => Cards::read(&context, rows.finish(&context, &fields), &history, bands, cache).await?,
        };
        let progress = if Departures::are_shown(query) { Some(departures.without_search(query).await?) } else { None };

        Ok(Self {
            frame,
            expiry_note: expiry::note(query).await?,
            headline,
            message,
            departures: progress.as_ref().map(|progress| departures::card(&context, progress)),
            new_fields,
            is_pending: cards.lacks_highlights || matches!(progress, Some(Progress::Pending)),
            has_failures: cards.has_failed_highlights || matches!(progress, Some(Progress::Failed)),
            cards,
        })
    }

    /// Reloads the warnings, the footer and the new fields, which can change with every report.
    async fn refreshed(self, query: &Query<'_>, catalogue_file: Option<&Path>) -> Result<Self, PageError> {
        let comparison = Comparison::read(query, &[NODES.to_owned()]).await?;
        let context = Context { query, comparison: &comparison, counters: &Counters::default(), home: "" };

        let frame = read_frame(&context).await?;
        let new_fields = NewFields::read(query, catalogue_file).await?;
        Ok(Self { frame, new_fields, ..self })
    }
}

async fn read_frame(context: &Context<'_>) -> sqlx::Result<Frame> {
    let mut downloads = Vec::from(DOWNLOADS.map(|(name, table)| Download::new(context, name, table)));

    // Past use comes from the daily totals, which can be filtered only by release.
    if context.query.url.selection.is_by_release() {
        downloads.push(Download::new(context, "Unused features", "unused"));
    }
    if Departures::are_shown(context.query) {
        downloads.push(Download::new(context, "Departures", "departures"));
        downloads.push(Download::of_field_table(context, "departures", FieldTable::WEEKS));
    }
    Frame::read(context, downloads).await
}

/// Returns the sentence shown instead of the cards when there are too few installations.
fn why_empty(context: &Context<'_>) -> Option<String> {
    match context.comparison.selected.size() {
        0 if context.query.url.is_filtered() => Some(why_nothing_matches(context)),
        0 => Some(why_none_is_active(context.query.catalogue)),
        size if !context.audience().may_show(size) => {
            Some(format!("Details appear once at least {PUBLIC_MINIMUM} installations are reporting."))
        }
        _ => None,
    }
}

fn why_none_is_active(catalogue: &Catalogue) -> String {
    let mut message = "An installation is counted from the second day on which it reports. \
        Every installation seen in the last week has reported on only one day."
        .to_owned();

    // The standard identifiers are persistent, so there is no better one to choose.
    if catalogue.fields().iter().any(|field| field.installation.is_some() && !field.is_standard) {
        message += " If their identifiers keep changing, choose a persistent identifier in the catalogue.";
        if catalogue.is_from_database {
            message += &warnings::sentence(&format!(" To edit it, {START_FROM_STORED}"));
        }
    }
    message
}

fn why_nothing_matches(context: &Context<'_>) -> String {
    let noun = context.query.timeline.counted.noun();
    context.why_filter_cannot_match().unwrap_or_else(|| format!("No {noun}s match these filters. Try removing one."))
}
