//! The overview's cards, which follow its headline.

use super::field_rows::CardRows;
use super::reported::Reported;
use super::{counters, differences, rates, sections};
use crate::catalogue::field::Field;
use crate::dashboard::error::PageError;
use crate::dashboard::page::context::Context;
use crate::dashboard::page::field::highlights;
use crate::dashboard::page::releases::bands::Bands;
use crate::dashboard::page::{Card, Highlight, Name, cohorts, releases};
use crate::dashboard::query::breakdown::Shape;
use crate::dashboard::query::breakdown::card_fields::compared_by_version;
use crate::dashboard::query::by_version::{ByVersionCache, Tables};
use crate::dashboard::query::counters::sparklines::Sparklines;
use crate::dashboard::query::overview_history::OverviewHistory;

#[derive(Clone, Debug, Default)]
pub(crate) struct Cards {
    pub(crate) differences: Option<Card>,
    pub(crate) cohorts: Option<Card>,
    pub(crate) releases: Option<Card>,
    pub(crate) rates: Option<Card>,
    pub(crate) counters: Option<Card>,
    /// A card for each report section, arranged in columns of about equal height.
    pub(crate) stacks: Vec<Vec<Card>>,
    /// Whether some highlights may be missing, because their tables have yet to be computed.
    pub(crate) lacks_highlights: bool,
    /// Whether computing some tables failed. They will be retried.
    pub(super) has_failed_highlights: bool,
}

impl Cards {
    /// Builds the cards, with the highlights that have been computed so far.
    pub(super) async fn read(
        context: &Context<'_>,
        rows: CardRows<'_>,
        history: &OverviewHistory,
        mut bands: Bands,
        cache: &ByVersionCache,
    ) -> Result<Self, PageError> {
        let query = context.query;
        let CardRows { differences, fields, entries, with_highlights } = rows;
        let differences = differences::card(context, differences, history);

        bands.split(context, &history.trend).await?;
        let releases = releases::card(context, &bands, &history.trend);

        let counters = reported_counters(context, &fields);
        let sparklines = Sparklines::read(query, context.counters, &fields).await?;

        let by_version = cache.cached(query, &with_highlights).await?;
        let shown = counters.iter().map(|counter| counter.field).chain(entries.iter().map(|entry| entry.field));
        let compared = shown.flat_map(|field| compared_by_version(query.catalogue, field));
        let highlights = compared.flat_map(|field| highlights::of_field(context, field, &by_version)).collect();

        let (rates, counters): (Vec<_>, Vec<_>) =
            counters.into_iter().partition(|counter| context.counters.rate(counter.field).is_some());

        Ok(Self {
            differences: lead_with(highlights, differences, &by_version),
            cohorts: cohorts::by_date(context, history),
            releases,
            rates: rates::card(context, &rates, &by_version).await?,
            counters: counters::card(context, &counters, &sparklines, &by_version),
            stacks: sections::stacks(sections::cards(context, entries, &by_version)),
            lacks_highlights: !by_version.missing.is_empty(),
            has_failed_highlights: by_version.has_failures,
        })
    }
}

/// Returns the fields that get a row in "Rates" or "Counters".
fn reported_counters<'a>(context: &Context<'a>, fields: &[&'a Field]) -> Vec<Reported<'a>> {
    let reported = fields.iter().filter(|field| field.is_counter()).filter_map(|field| Reported::new(context, field));
    reported.filter(|field| field.shape == Shape::Counter).collect()
}

/// Puts the newest highlights at the top of "Largest changes", and says so there if some may be missing.
fn lead_with(highlights: Vec<Highlight>, differences: Option<Card>, by_version: &Tables) -> Option<Card> {
    let is_pending = !by_version.missing.is_empty();
    if highlights.is_empty() && !is_pending {
        return differences;
    }

    // Highlights need no baseline, so they can exist without the rest of the card.
    let card = differences.unwrap_or_else(|| Card { title: Name::new("Largest changes"), ..Card::default() });

    // This also removes "No significant differences", which a highlight would contradict.
    let pending = "Still comparing versions, so highlights may be missing. Reload in a moment.";
    Some(Card { highlights: highlights::leading(highlights), message: is_pending.then(|| pending.into()), ..card })
}
