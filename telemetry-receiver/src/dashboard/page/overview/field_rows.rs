//! Turns fields into their rows a few at a time, because the sets of all fields may not fit in memory.

use std::collections::{HashMap, HashSet};

use super::differences;
use super::sections::Entry;
use crate::catalogue::Catalogue;
use crate::catalogue::field::Field;
use crate::dashboard::error::PageError;
use crate::dashboard::page::Row;
use crate::dashboard::page::context::Context;
use crate::dashboard::query::Query;
use crate::dashboard::query::breakdown::differences::Difference;
use crate::dashboard::query::breakdown::{self, card_fields};
use crate::dashboard::query::counters::Counters;
use crate::dashboard::query::segment::comparison::Comparison;

/// What the overview keeps of its fields after their sets are dropped. Each collection is keyed by path.
#[derive(Default)]
pub(super) struct FieldRows<'f> {
    entries: HashMap<&'f str, Entry<'f>>,
    differences: HashMap<&'f str, Vec<(Difference, Row)>>,
    with_highlights: HashMap<&'f str, Vec<&'f Field>>,
    /// The increases whose lifetime total any installation reports.
    with_total: HashSet<&'f str>,
}

/// What the cards need of all fields, in the order of the catalogue.
pub(super) struct CardRows<'f> {
    /// The candidates for "Largest changes".
    pub(super) differences: Vec<(Difference, Row)>,
    /// The fields that can have a row on a card.
    pub(super) fields: Vec<&'f Field>,
    /// The rows of the section cards.
    pub(super) entries: Vec<Entry<'f>>,
    /// The fields that can have a highlight.
    pub(super) with_highlights: Vec<&'f Field>,
}

impl<'f> FieldRows<'f> {
    /// Loads and adds these fields, except for counters. Also returns a comparison that contains `other_sets`.
    pub(super) async fn read(
        query: &Query<'f>,
        fields: &[&'f Field],
        other_sets: &[&str],
    ) -> Result<(Self, Comparison), PageError> {
        let mut rows = Self::default();
        let mut batches = card_fields::read_batches(query, fields).await?;

        // The other sets join the last batch, so that a small fleet is loaded in one go.
        let last_batch = batches.pop().unwrap_or_default();
        for batch in batches {
            rows.read_batch(query, &batch, &[]).await?;
        }
        let comparison = rows.read_batch(query, &last_batch, other_sets).await?;
        Ok((rows, comparison))
    }

    pub(super) fn lacks_its_total(&self, field: &Field) -> bool {
        field.is_increase() && !self.with_total.contains(field.path.as_str())
    }

    /// Adds the counters, which need the context's totals, and puts all rows in order.
    ///
    /// `compared` are the fields that "Largest changes" can list.
    pub(super) fn finish(mut self, context: &Context<'f>, compared: &[&'f Field]) -> CardRows<'f> {
        let counters: Vec<_> = compared.iter().copied().filter(|field| field.is_counter()).collect();
        self.add(context.query.catalogue, context, &counters);

        // The numbers of nodes and reports are compared, but have no rows of their own.
        let mut fields = card_fields::all(context.query.catalogue);
        fields.retain(|field| !self.lacks_its_total(field));

        let differences = compared.iter().filter_map(|field| self.differences.remove(field.path.as_str()));
        let entries = fields.iter().filter_map(|field| self.entries.remove(field.path.as_str()));
        let with_highlights = fields.iter().filter_map(|field| self.with_highlights.remove(field.path.as_str()));
        CardRows {
            differences: differences.flatten().collect(),
            entries: entries.collect(),
            with_highlights: with_highlights.flatten().collect(),
            fields,
        }
    }

    /// Adds fields whose sets are in the context's comparison.
    fn add(&mut self, catalogue: &'f Catalogue, context: &Context<'_>, fields: &[&'f Field]) {
        for field in fields {
            self.differences.insert(&field.path, differences::in_field(context, field));

            if let Some(entry) = Entry::new(context, field) {
                self.entries.insert(&field.path, entry);
            }

            let mut compared = card_fields::compared_by_version(catalogue, field);
            compared.retain(|field| card_fields::can_have_highlight(context.query, field, &context.comparison.all));
            self.with_highlights.insert(&field.path, compared);
        }
    }

    async fn read_batch(
        &mut self,
        query: &Query<'f>,
        fields: &[&'f Field],
        other_sets: &[&str],
    ) -> Result<Comparison, PageError> {
        let mut sets: Vec<_> = fields.iter().flat_map(|field| breakdown::sets_of(field, query.catalogue)).collect();
        sets.extend(other_sets.iter().copied().map(str::to_owned));
        let comparison = Comparison::read(query, &sets).await?;

        for increase in &query.catalogue.increases {
            if !card_fields::lacks_its_total(increase, &comparison.all) {
                self.with_total.insert(&increase.path);
            }
        }
        let context = Context { query, comparison: &comparison, counters: &Counters::default(), home: "" };
        self.add(query.catalogue, &context, fields);
        Ok(comparison)
    }
}
