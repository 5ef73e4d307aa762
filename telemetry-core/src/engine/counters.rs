//! The counters of all sections: which counts a report uses up, and which must never be sent.

use serde_json::{Map, Value as Json};

use super::collect::Entries;
use super::consent::Consent;
use super::exclusions::Exclusions;
use super::registry::RegisteredProvider;
use crate::counter::Counts;
use crate::value::Value;
use crate::{Declaration, Field};

pub(crate) struct Counters(Vec<CounterField>);

#[derive(Clone, Copy)]
struct CounterField {
    section: Declaration,
    field: Field,
    counter: &'static Counts,
}

/// The counts of one field at one moment.
pub(crate) struct Counted {
    field: CounterField,
    /// By place in the list of labels; only the first without labels.
    counts: Vec<u64>,
}

/// The counts of one field when a report was composed.
pub(crate) struct Reported {
    counted: Counted,
    is_in_report: bool,
    /// Whether the operator excluded it, or it is held back.
    is_excluded: bool,
}

impl Counters {
    pub(crate) fn new(providers: &[RegisteredProvider]) -> Self {
        let fields = |part: &RegisteredProvider| {
            let (section, counters) = (part.declaration, part.counters.clone());
            let fields = section.fields().into_iter().zip(counters);
            fields.map(move |(field, counter)| CounterField { section, field, counter })
        };
        Self(providers.iter().flat_map(fields).collect())
    }

    /// The counts that may be reported at some time.
    pub(crate) fn reportable(&self) -> impl Iterator<Item = Counted> {
        let reportable = self.0.iter().filter(|own| !own.counter.is_withheld());
        reportable.map(|own| Counted { field: *own, counts: own.counter.now() })
    }

    /// All counts, and the counts in the report of these sections.
    pub(crate) fn reported(&self, sections: &[(Declaration, Entries)], exclusions: &Exclusions) -> Vec<Reported> {
        let reported = self.0.iter().map(|own| {
            let in_report = own.value(sections);
            let counts = in_report.map_or_else(|| own.counter.now(), Value::counts);
            let counted = Counted { field: *own, counts };
            Reported { counted, is_in_report: in_report.is_some(), is_excluded: own.is_excluded(exclusions) }
        });
        reported.collect()
    }

    /// Withholds the present counts that must not be sent: all of them without consent.
    pub(crate) fn withhold(&self, exclusions: &Exclusions, has_consent: bool) {
        let unsent = self.0.iter().filter(|own| !has_consent || own.is_excluded(exclusions));
        unsent.for_each(|own| own.counter.set_withheld(true));
    }

    /// Adds counts that [`Counted::json`] wrote. Ignores fields and labels that do not exist anymore.
    pub(crate) fn restore(&self, kept: &Map<String, Json>) {
        for CounterField { section, field, counter } in &self.0 {
            let Some(kept) = kept.get(&section.path(field)) else { continue };
            match field.kind().labels() {
                Some(labels) => labels.iter().zip(0..).for_each(|(label, place)| {
                    counter.add(place, kept.get(label).and_then(Json::as_u64).unwrap_or_default());
                }),
                None => counter.add(0, kept.as_u64().unwrap_or_default()),
            }
        }
    }
}

impl CounterField {
    fn value<'a>(&self, sections: &'a [(Declaration, Entries)]) -> Option<&'a Value> {
        let mut parts = sections.iter().filter(|(declaration, _)| declaration.is_same_section(&self.section));
        let entry = parts.find_map(|(_, entries)| entries.iter().find(|(name, _)| name == self.field.name()));
        entry.map(|(_, value)| value)
    }

    fn is_excluded(&self, exclusions: &Exclusions) -> bool {
        exclusions.cause(&self.section, &self.field).is_some()
    }
}

/// Subtracts the counts that a remote sink took or that must not be sent.
pub(crate) fn use_up(reported: &[Reported], consent: Consent, is_taken: bool) {
    for Reported { counted, is_in_report, is_excluded } in reported {
        let (counter, may_be_sent) = (counted.field.counter, consent.is_granted() && !is_excluded);
        if !may_be_sent || counter.is_withheld() || (is_taken && *is_in_report) {
            counted.subtract();
        }
        counter.set_withheld(!may_be_sent);
    }
}

impl Counted {
    /// The field's path and its counts; `None` if all are 0.
    pub(crate) fn json(&self) -> Option<(String, Json)> {
        let CounterField { section, field, .. } = &self.field;
        self.counts.iter().find(|count| **count > 0)?;
        let json = match field.kind().labels() {
            Some(labels) => {
                let counts = labels.iter().zip(&self.counts).filter(|(_, count)| **count > 0);
                counts.map(|(label, count)| ((*label).to_owned(), (*count).into())).collect::<Map<_, _>>().into()
            }
            None => self.counts[0].into(),
        };
        Some((section.path(field), json))
    }

    /// Subtracts these counts. Later ones stay.
    pub(crate) fn subtract(&self) {
        self.field.counter.subtract(&self.counts);
    }
}
