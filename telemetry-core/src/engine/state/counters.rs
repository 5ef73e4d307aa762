//! Counter bookkeeping: which counts a report consumes, and which must never be sent.
//!
//! The host keeps counting while a report is in flight, so counters are never reset to 0. Instead, the reported counts
//! are subtracted once a receiver accepts them. If 7 were reported and 2 were added since, 2 remain.
//!
//! The host also counts without consent, which marks the counter as *tainted*. The next report with consent omits the
//! counter, discards its counts and clears the mark, so turning telemetry on doesn't reveal that usage.
//!
//! Temporarily unknown consent taints nothing. It *pauses* the counters or leaves new counts *unconfirmed*, as
//! [`Consent::unknown_for_now`] explains.
//!
//! Counters are statics shared by every builder in the process, so starting a *disabled* builder must not taint them.
//! It only sets a flag. The next enabled start discards the in-memory counts, unless another engine is still running.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use serde_json::{Map, Value as Json};

use crate::counter::Counts;
use crate::engine::consent::Consent;
use crate::engine::registry::RegisteredProvider;
use crate::engine::report::collect::CollectedSection;
use crate::engine::report::exclusions::Exclusions;
use crate::json::object;
use crate::value::Value;
use crate::{Declaration, Field};

/// Precedes a field's path in the state file, for the part of its counts that is unconfirmed. The plain path holds the
/// total, as it does in stored files that have no such part.
const UNCONFIRMED: &str = "unconfirmed:";

/// All counter fields in this program.
pub(in crate::engine) struct Counters {
    fields: Vec<CounterField>,
}

impl Counters {
    pub(in crate::engine) fn new(providers: &[RegisteredProvider]) -> Self {
        let mut fields = Vec::new();
        for provider in providers {
            let section = provider.declaration;
            for (field, &counter) in section.fields().into_iter().zip(&provider.counters) {
                fields.push(CounterField { section, field, counter });
            }
        }
        Self { fields }
    }

    /// Returns a snapshot of every untainted counter.
    pub(super) fn reportable(&self) -> Vec<Snapshot> {
        let reportable = self.fields.iter().filter(|field| !field.counter.is_tainted());
        reportable.map(|&field| Snapshot { field, counts: field.counter.now() }).collect()
    }

    /// Whether there are no counts to save.
    pub(in crate::engine) fn is_empty(&self) -> bool {
        self.reportable().iter().all(|snapshot| snapshot.json().next().is_none())
    }

    /// Returns each counter's value in `sections`, falling back to its live value if the report omits it.
    pub(in crate::engine) fn reported(
        &self,
        sections: &[CollectedSection],
        exclusions: &Exclusions,
    ) -> Vec<ReportedCounts> {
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

    pub(in crate::engine) fn taint_all(&self) {
        for field in &self.fields {
            field.counter.set_tainted(true);
        }
    }

    pub(in crate::engine) fn taint_excluded(&self, exclusions: &Exclusions) {
        for field in self.fields.iter().filter(|field| field.is_excluded(exclusions)) {
            field.counter.set_tainted(true);
        }
    }

    /// Adds the counts saved by [`Snapshot::json`] to the counters. Unknown fields and labels are ignored.
    pub(in crate::engine) fn restore(&self, directory: &Path, saved: &Map<String, Json>) {
        // A counter consists of atomics, so it can't store the path itself.
        let mut hasher = DefaultHasher::new();
        directory.hash(&mut hasher);

        for field in &self.fields {
            field.counter.restore(hasher.finish(), &field.counts_in(saved, ""), &field.counts_in(saved, UNCONFIRMED));
        }
    }

    /// Adds saved counts to a preview, unless a running engine has already restored them. No counter is modified.
    pub(in crate::engine) fn add_to_preview(&self, saved: &Map<String, Json>, sections: &mut [CollectedSection]) {
        for field in self.fields.iter().filter(|field| !field.counter.includes_saved()) {
            let Some(value) = field.value_in_mut(sections) else { continue };

            // Re-read the counter: a value collected just before an engine stopped already includes the saved counts.
            let counts = field.counter.now().into_iter().zip(field.counts_in(saved, ""));
            value.set_counts(counts.map(|(current, saved)| current.saturating_add(saved)));
        }
    }

    pub(in crate::engine) fn mark_disabled(&self) {
        for field in &self.fields {
            field.counter.mark_disabled();
        }
    }
}

/// A guard that marks the counters as being reported by a running engine.
pub(crate) struct ReportingGuard(Counters);

impl ReportingGuard {
    /// Must be called on the host's thread, so that increments made after `start` returns are never discarded.
    pub(in crate::engine) fn begin(counters: Counters) -> Self {
        for field in &counters.fields {
            field.counter.add_reporter();
        }
        Self(counters)
    }

    pub(in crate::engine) fn counters(&self) -> Vec<&'static Counts> {
        self.0.fields.iter().map(|field| field.counter).collect()
    }
}

impl Drop for ReportingGuard {
    fn drop(&mut self) {
        for field in &self.0.fields {
            field.counter.remove_reporter();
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

    fn value_in_mut<'a>(&self, sections: &'a mut [CollectedSection]) -> Option<&'a mut Value> {
        let parts = sections.iter_mut().filter(|part| part.declaration.is_same_section(&self.section));
        let entry = parts.flat_map(|part| &mut part.entries).find(|entry| entry.name == self.field.name())?;
        Some(&mut entry.value)
    }

    /// Returns this field's counts from the state file: one per label, or a single count if it has no labels.
    fn counts_in(&self, saved: &Map<String, Json>, prefix: &str) -> Vec<u64> {
        let saved = saved.get(&format!("{prefix}{}", self.section.path(&self.field))).unwrap_or(&Json::Null);
        match self.field.kind().labels() {
            Some(labels) => labels.iter().map(|label| saved[label].as_u64().unwrap_or_default()).collect(),
            None => vec![saved.as_u64().unwrap_or_default()],
        }
    }

    fn is_excluded(&self, exclusions: &Exclusions) -> bool {
        exclusions.cause(&self.section, &self.field).is_some()
    }
}

/// A point-in-time copy of one field's counts.
pub(in crate::engine) struct Snapshot {
    field: CounterField,
    /// One count per label, or a single count if the field has no labels.
    counts: Vec<u64>,
}

impl Snapshot {
    /// Returns the field's entries for the state file. There are none if all counts are 0.
    pub(in crate::engine) fn json(&self) -> impl Iterator<Item = (String, Json)> {
        let unconfirmed = self.field.counter.unconfirmed(&self.counts);
        self.entry("", &self.counts).into_iter().chain(self.entry(UNCONFIRMED, &unconfirmed))
    }

    fn entry(&self, prefix: &str, counts: &[u64]) -> Option<(String, Json)> {
        if counts.iter().all(|count| *count == 0) {
            return None;
        }

        let CounterField { section, field, .. } = &self.field;
        let counts = match field.kind().labels() {
            Some(labels) => {
                let used = labels.iter().zip(counts).filter(|(_, count)| **count > 0);
                object(used.map(|(label, count)| ((*label).to_owned(), Json::from(*count))))
            }
            None => Json::from(counts[0]),
        };
        Some((format!("{prefix}{}", section.path(field)), counts))
    }

    /// Removes these counts from memory after the final save, so that they exist only in the state file.
    pub(in crate::engine) fn unload(&self) {
        self.field.counter.unload(&self.counts);
    }

    /// Subtracts this snapshot from the counter, preserving any increments made since.
    fn subtract(&self) {
        self.field.counter.subtract(&self.counts);
    }
}

/// The counts of one field when a report was composed.
pub(in crate::engine) struct ReportedCounts {
    snapshot: Snapshot,
    is_in_report: bool,
    /// Whether the field is excluded by the operator or held back.
    is_excluded: bool,
}

impl ReportedCounts {
    /// Subtracts the counts if they were delivered, or if they must never be sent.
    pub(in crate::engine) fn consume(&self, consent: Consent, is_report_delivered: bool) {
        let counter = self.snapshot.field.counter;
        let may_be_sent = consent.may_be_granted() && !self.is_excluded;

        let is_delivered = is_report_delivered && self.is_in_report;
        let is_discarded = !may_be_sent || counter.is_tainted();
        if is_delivered || is_discarded {
            self.snapshot.subtract();
        }

        // If sending isn't allowed now, the counts that accumulate until the next report must not be sent either.
        if !may_be_sent {
            counter.set_tainted(true);
        } else if consent.is_granted() {
            counter.set_tainted(false);
        }
    }
}
