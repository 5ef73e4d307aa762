//! Runs all providers concurrently, each on its own thread and with a deadline.

use std::borrow::Cow;
use std::time::Duration;

use super::exclusions::Exclusions;
use crate::engine::registry::RegisteredProvider;
use crate::engine::threads::runtime::BoxFuture;
use crate::engine::threads::worker::{CALL_TIMEOUT, WorkerThreads};
use crate::section::{Content, Values};
use crate::value::Value;
use crate::{Absence, AbsenceCause, CollectError, Context, Declaration, Field, Identifier, Kind, Reading, Shape};

/// The deadline for a provider that waits for neither a server nor the host.
const PROVIDER_TIMEOUT: Duration = Duration::from_secs(5);

/// The results of all providers for one report.
#[derive(Default)]
pub(super) struct Collected {
    pub(in crate::engine) sections: Vec<CollectedSection>,
    pub(in crate::engine) absent: Vec<Absence>,
}

/// The values from one provider. Several providers can contribute to the same section.
pub(in crate::engine) struct CollectedSection {
    pub(in crate::engine) declaration: Declaration,
    pub(in crate::engine) entries: Vec<Entry>,
}

/// A field or map entry as it appears in the report.
pub(in crate::engine) struct Entry {
    pub(in crate::engine) name: Cow<'static, str>,
    pub(in crate::engine) value: Value,
}

/// Starts each provider that has a field to report. Returns the calls in the same order as `providers`.
pub(super) fn start_calls(
    providers: &[RegisteredProvider],
    exclusions: &Exclusions,
    cx: &Context,
    threads: &WorkerThreads,
) -> Vec<Call> {
    // Calls start eagerly, so the providers run concurrently with each other and with the caller.
    providers.iter().map(|provider| start_call(provider, exclusions, cx, threads)).collect()
}

/// Awaits the calls that [`start_calls`] returned for the same `providers`, and collects the results in order.
pub(super) async fn finish_calls(
    providers: &[RegisteredProvider],
    calls: Vec<Call>,
    exclusions: &Exclusions,
    has_consent: bool,
) -> Collected {
    let mut collected = Collected::default();
    for (provider, call) in providers.iter().zip(calls) {
        let result = match call {
            Ok(call) => call.await,
            Err(cause) => Err(cause),
        };

        let section = &provider.declaration;
        match result {
            Ok(Ok(mut values)) => {
                // Without consent the report is only logged, so there is no need to hide any counts.
                if has_consent {
                    provider.remove_tainted_counts(&mut values);
                }
                collected.add_values(section, values, exclusions);
            }
            Ok(Err(CollectError::NotApplicable)) => {}
            Ok(Err(error)) => collected.add_absent(section, error.into()),
            Err(cause) => collected.add_absent(section, cause),
        }
    }
    collected
}

/// A running provider call, or the reason why it was skipped.
type Call = Result<BoxFuture<'static, ProviderResult>, AbsenceCause>;

/// A provider's result. The outer error means that the call didn't complete, for example after a timeout.
type ProviderResult = Result<Result<Values, CollectError>, AbsenceCause>;

/// Starts a provider, unless its whole section is excluded.
fn start_call(provider: &RegisteredProvider, exclusions: &Exclusions, cx: &Context, threads: &WorkerThreads) -> Call {
    if let Some(cause) = exclusions.section_cause(&provider.declaration) {
        return Err(cause);
    }

    let has_long_deadline = provider.asks_a_server || cx.is_supplied(provider.section_type);
    let deadline = if has_long_deadline { CALL_TIMEOUT } else { PROVIDER_TIMEOUT };
    Ok(provider.source.call(provider.declaration.name(), deadline, cx, threads))
}

impl Collected {
    /// Records every field of `section` as absent.
    pub(super) fn add_absent(&mut self, section: &Declaration, cause: AbsenceCause) {
        self.absent.extend(section.absences(cause));
    }

    fn add_values(&mut self, section: &Declaration, values: Values, exclusions: &Exclusions) {
        match (section.shape(), values.0) {
            (Shape::Fields(fields), Content::Fields(readings)) if match_fields(&readings, fields) => {
                self.add_fields(section, readings, exclusions);
            }
            (Shape::Map { .. }, Content::Map(entries)) if entries.is_empty() => {
                self.add_absent(section, AbsenceCause::Empty);
            }
            (Shape::Map { labels, .. }, Content::Map(entries)) if match_labels(&entries, labels) => {
                let entries = entries.into_iter().map(|(key, value)| Entry { name: key.to_string().into(), value });
                self.sections.push(CollectedSection { declaration: *section, entries: entries.collect() });
            }
            // Derived sections always match their declaration, but hand-written ones may not.
            _ => self.add_absent(section, AbsenceCause::Undeclared),
        }
    }

    fn add_fields(&mut self, section: &Declaration, readings: Vec<Reading<Value>>, exclusions: &Exclusions) {
        let mut entries = Vec::new();
        for (field, reading) in section.fields().iter().zip(readings) {
            if let Some(cause) = exclusions.cause(section, field) {
                self.absent.push(Absence::new(section.path(field), cause));
                continue;
            }
            match reading {
                Reading::Value(value) => entries.push(Entry { name: field.name().into(), value }),
                Reading::NotApplicable | Reading::Absent(CollectError::NotApplicable) => {}
                Reading::Absent(error) => self.absent.push(Absence::new(section.path(field), error)),
            }
        }

        if !entries.is_empty() {
            self.sections.push(CollectedSection { declaration: *section, entries });
        }
    }
}

/// Returns `true` if every reading has its field's type, and only optional fields are absent.
fn match_fields(readings: &[Reading<Value>], fields: &[Field]) -> bool {
    readings.len() == fields.len()
        && readings.iter().zip(fields).all(|(reading, field)| match reading.value() {
            Some(value) => value.kind == field.kind(),
            None => field.optional(),
        })
}

fn match_labels(entries: &[(Identifier, Value)], labels: &'static [&'static str]) -> bool {
    entries.iter().all(|(_, value)| value.kind == Kind::Label(labels))
}
