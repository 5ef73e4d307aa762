//! The counters of all sections: which counts a report uses up, and which must never be sent.
//!
//! The host keeps counting while a report is on its way, so a counter is never set to 0. The report remembers what it saw,
//! and that much is subtracted when a receiver has taken it: of 7 in the report and 2 since, 2 stay.
//!
//! The host also counts without consent. Such a counter is marked as *withheld*. The next report with consent leaves it
//! out, subtracts what it holds, and clears the mark. So switching telemetry on never reveals earlier use.

use serde_json::{Map, Value as Json};

use super::collect::CollectedSection;
use super::consent::Consent;
use super::exclusions::Exclusions;
use super::registry::RegisteredProvider;
use crate::counter::Counts;
use crate::value::Value;
use crate::{Declaration, Field};

/// Every field of this program that is a counter.
pub(super) struct Counters {
    fields: Vec<CounterField>,
}

impl Counters {
    pub(super) fn new(providers: &[RegisteredProvider]) -> Self {
        let mut fields = Vec::new();
        for provider in providers {
            let section = provider.declaration;
            for (field, &counter) in section.fields().into_iter().zip(&provider.counters) {
                fields.push(CounterField { section, field, counter });
            }
        }
        Self { fields }
    }

    /// The present counts, without the withheld ones.
    pub(super) fn reportable(&self) -> Vec<Snapshot> {
        let reportable = self.fields.iter().filter(|field| !field.counter.is_withheld());
        reportable.map(|&field| Snapshot { field, counts: field.counter.now() }).collect()
    }

    /// Whether there is nothing to save.
    pub(super) fn is_empty(&self) -> bool {
        self.reportable().iter().all(|snapshot| snapshot.json().is_none())
    }

    /// The counts of each field as these sections have them. A field that they lack has its present counts.
    pub(super) fn reported(&self, sections: &[CollectedSection], exclusions: &Exclusions) -> Vec<ReportedCounts> {
        let mut reported = Vec::new();
        for &field in &self.fields {
            let value = field.value_in(sections);
            let counts = value.map_or_else(|| field.counter.now(), Value::counts);
            reported.push(ReportedCounts {
                snapshot: Snapshot { field, counts },
                is_in_report: value.is_some(),
                is_excluded: field.is_excluded(exclusions),
            });
        }
        reported
    }

    pub(super) fn withhold_all(&self) {
        for field in &self.fields {
            field.counter.set_withheld(true);
        }
    }

    pub(super) fn withhold_excluded(&self, exclusions: &Exclusions) {
        for field in self.fields.iter().filter(|field| field.is_excluded(exclusions)) {
            field.counter.set_withheld(true);
        }
    }

    /// Adds counts that [`Snapshot::json`] wrote. It ignores fields and labels that this program does not have.
    pub(super) fn restore(&self, saved: &Map<String, Json>) {
        for CounterField { section, field, counter } in &self.fields {
            let Some(saved) = saved.get(&section.path(field)) else { continue };
            match field.kind().labels() {
                Some(labels) => {
                    for (index, label) in labels.iter().enumerate() {
                        counter.add(index, saved.get(label).and_then(Json::as_u64).unwrap_or_default());
                    }
                }
                None => counter.add(0, saved.as_u64().unwrap_or_default()),
            }
        }
    }
}

#[derive(Clone, Copy)]
struct CounterField {
    section: Declaration,
    field: Field,
    counter: &'static Counts,
}

impl CounterField {
    fn value_in<'a>(&self, sections: &'a [CollectedSection]) -> Option<&'a Value> {
        let parts = sections.iter().filter(|part| part.declaration.is_same_section(&self.section));
        let entry = parts.flat_map(|part| &part.entries).find(|entry| entry.name == self.field.name())?;
        Some(&entry.value)
    }

    fn is_excluded(&self, exclusions: &Exclusions) -> bool {
        exclusions.cause(&self.section, &self.field).is_some()
    }
}

/// The counts of one field at one moment.
pub(super) struct Snapshot {
    field: CounterField,
    /// One for each label. A field without labels has only one.
    counts: Vec<u64>,
}

impl Snapshot {
    /// The field's path and its counts, for the state file; `None` if all are 0.
    pub(super) fn json(&self) -> Option<(String, Json)> {
        if self.counts.iter().all(|count| *count == 0) {
            return None;
        }

        let CounterField { section, field, .. } = &self.field;
        let counts = match field.kind().labels() {
            Some(labels) => {
                let used = labels.iter().zip(&self.counts).filter(|(_, count)| **count > 0);
                Json::Object(used.map(|(label, count)| ((*label).to_owned(), Json::from(*count))).collect())
            }
            None => Json::from(self.counts[0]),
        };
        Some((section.path(field), counts))
    }

    /// Subtracts these counts from the counter. Later ones stay.
    pub(super) fn subtract(&self) {
        self.field.counter.subtract(&self.counts);
    }
}

/// The counts of one field when a report was composed.
pub(super) struct ReportedCounts {
    snapshot: Snapshot,
    is_in_report: bool,
    /// Whether the operator excluded it, or it is held back.
    is_excluded: bool,
}

impl ReportedCounts {
    /// Subtracts the counts if a receiver has taken them, or if they must never be sent.
    pub(super) fn use_up(&self, consent: Consent, is_report_taken: bool) {
        let counter = self.snapshot.field.counter;
        let may_be_sent = consent.is_granted() && !self.is_excluded;

        let is_delivered = is_report_taken && self.is_in_report;
        let is_discarded = !may_be_sent || counter.is_withheld();
        if is_delivered || is_discarded {
            self.snapshot.subtract();
        }

        // If this report could not send them, what is counted from now on must not be sent either.
        counter.set_withheld(!may_be_sent);
    }
}
