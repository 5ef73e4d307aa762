//! Collection: calls all providers at once, each on its own thread with a deadline.

use std::borrow::Cow;
use std::time::Duration;

use serde::ser::{Serialize, SerializeMap, Serializer};

use super::consent::Consent;
use super::exclusions::Exclusions;
use super::registry::RegisteredProvider;
use super::worker::{CALL_TIMEOUT, WorkerThreads};
use crate::section::{Content, Values};
use crate::value::{Form, Value};
use crate::{
    Absence, AbsenceCause, CollectError, Context, Declaration, Field, Identifier, Kind, Placement, Reading, Report,
    Shape,
};

/// The deadline of a provider that reads the values itself.
const PROVIDER_TIMEOUT: Duration = Duration::from_secs(5);

/// The results of all providers for one report.
#[derive(Default)]
pub(crate) struct Collected {
    pub(crate) sections: Vec<(Declaration, Entries)>,
    pub(crate) absent: Vec<Absence>,
}

/// The names and values of one section, as the report has them.
pub(crate) type Entries = Vec<(Cow<'static, str>, Value)>;

/// Calls each provider that has a field to report, while `consent` completes. The result has the order of `providers`.
pub(crate) async fn collect(
    providers: &[RegisteredProvider],
    exclusions: &Exclusions,
    consent: impl Future<Output = Consent>,
    cx: &Context,
    threads: &WorkerThreads,
) -> Collected {
    let asked: Vec<_> = providers.iter().map(|part| (part, ask(part, exclusions, cx, threads))).collect();
    let is_granted = consent.await.is_granted();
    let mut collected = Collected::default();
    for (part, asked) in asked {
        match asked {
            Ok(call) => {
                let mut answer = call.await;
                if let (Ok(Ok(values)), true) = (&mut answer, is_granted) {
                    part.withhold(values);
                }
                collected.take(&part.declaration, exclusions, answer);
            }
            Err(cause) => collected.absent.extend(part.declaration.absences(cause)),
        }
    }
    collected
}

type Answer = Result<Values, CollectError>;

fn ask(
    part: &RegisteredProvider,
    exclusions: &Exclusions,
    cx: &Context,
    threads: &WorkerThreads,
) -> Result<impl Future<Output = Result<Answer, AbsenceCause>> + use<>, AbsenceCause> {
    if let Some(cause) = exclusions.section_cause(&part.declaration) {
        return Err(cause);
    }
    let deadline = if (part.has_long_deadline)(cx) { CALL_TIMEOUT } else { PROVIDER_TIMEOUT };
    Ok(part.source.call(part.declaration.name(), deadline, cx, threads))
}

impl Collected {
    fn take(&mut self, section: &Declaration, exclusions: &Exclusions, answer: Result<Answer, AbsenceCause>) {
        let entries = match answer {
            Ok(Ok(values)) => self.entries(section, exclusions, values.0),
            Ok(Err(CollectError::NotApplicable)) => return,
            Ok(Err(error)) => Err(error.into()),
            Err(cause) => Err(cause),
        };
        match entries {
            Ok(entries) if entries.is_empty() => {}
            Ok(entries) => self.sections.push((*section, entries)),
            Err(cause) => self.absent.extend(section.absences(cause)),
        }
    }

    /// The values of a section, or why it has none.
    fn entries(
        &mut self,
        section: &Declaration,
        exclusions: &Exclusions,
        content: Content,
    ) -> Result<Entries, AbsenceCause> {
        match (section.shape(), content) {
            (Shape::Fields(fields), Content::Fields(readings)) if conform(fields, &readings) => {
                let mut entries = Vec::new();
                for (field, reading) in fields.iter().zip(readings) {
                    let cause = match (exclusions.cause(section, field), reading) {
                        (Some(cause), _) => cause,
                        (None, Reading::Value(value)) => {
                            entries.push((field.name().into(), value));
                            continue;
                        }
                        (None, Reading::NotApplicable | Reading::Absent(CollectError::NotApplicable)) => continue,
                        (None, Reading::Absent(error)) => error.into(),
                    };
                    self.absent.push(Absence::new(section.path(field), cause));
                }
                Ok(entries)
            }
            (Shape::Map { .. }, Content::Map(entries)) if entries.is_empty() => Err(AbsenceCause::Empty),
            (Shape::Map { labels, .. }, Content::Map(entries)) if are_labels(&entries, labels) => {
                Ok(entries.into_iter().map(|(identifier, label)| (identifier.to_string().into(), label)).collect())
            }
            _ => Err(AbsenceCause::Undeclared),
        }
    }

    /// The absences. Lists a section instead of its fields if it has no values for one reason.
    fn joined_absences(&self) -> Vec<Absence> {
        let mut joined = Vec::new();
        for absence in &self.absent {
            let section = absence.path().split_once('.').map(|(section, _)| section);
            let is_there = |(own, _): &(Declaration, Entries)| Some(own.name()) == section;
            let is_within = |other: &&Absence| other.path().split_once('.').map(|(section, _)| section) == section;
            let has_one_cause = self.absent.iter().filter(is_within).all(|other| other.cause() == absence.cause());
            let absence = match section.filter(|_| has_one_cause && !self.sections.iter().any(is_there)) {
                Some(section) => Absence::new(section, absence.cause().clone()),
                None => absence.clone(),
            };
            if !joined.contains(&absence) {
                joined.push(absence);
            }
        }
        joined
    }
}

/// Derived sections always match their declaration; hand-written ones may not.
fn conform(fields: &[Field], readings: &[Reading<Value>]) -> bool {
    let fits = |(field, reading): (&Field, &Reading<Value>)| {
        reading.value().map_or(field.optional(), |value| value.kind == field.kind())
    };
    fields.len() == readings.len() && fields.iter().zip(readings).all(fits)
}

fn are_labels(entries: &[(Identifier, Value)], labels: &'static [&'static str]) -> bool {
    entries.iter().all(|(_, value)| value.kind == Kind::Label(labels))
}

/// The largest section, in bytes.
const SECTION_LIMIT: usize = 64 * 1024;
/// The largest report, in bytes.
const REPORT_LIMIT: usize = 256 * 1024;

/// Composes the report. The sections are already in order.
pub(crate) fn compose(collected: &mut Collected) -> Report {
    let mut sizes: Vec<_> =
        collected.sections.iter().map(|section| text(std::slice::from_ref(section)).len()).collect();
    while let Some(index) = too_large(&sizes) {
        let ((section, _), bytes) = (collected.sections.remove(index), sizes.remove(index));
        collected.absent.extend(section.absences(AbsenceCause::TooLarge { bytes }));
    }
    Report::seal(text(&collected.sections), Identifier::random(), collected.joined_absences())
}

/// The section to drop while a limit is exceeded: the largest, and the first by name if several are equal.
fn too_large(sizes: &[usize]) -> Option<usize> {
    let (size, index) = sizes.iter().zip(0..).max_by_key(|(size, index)| (*size, std::cmp::Reverse(*index)))?;
    let total: usize = sizes.iter().sum();
    (*size > SECTION_LIMIT || total > REPORT_LIMIT).then_some(index)
}

fn text(sections: &[(Declaration, Entries)]) -> String {
    // Can't fail: the writer is a string and every key is text.
    serde_json::to_string_pretty(&Document(sections)).unwrap_or_default()
}

struct Document<'a>(&'a [(Declaration, Entries)]);

impl Serialize for Document<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut document = serializer.serialize_map(None)?;
        for parts in self.0.chunk_by(|(one, _), (next, _)| one.is_same_section(next)) {
            let declaration = parts[0].0;
            match declaration.placement() {
                Placement::TopLevel => {
                    Object(parts).entries().try_for_each(|(name, value)| document.serialize_entry(name, value))?;
                }
                Placement::Object => document.serialize_entry(declaration.name(), &Object(parts))?,
            }
        }
        document.end()
    }
}

/// All parts of a section.
struct Object<'a>(&'a [(Declaration, Entries)]);

impl Object<'_> {
    fn entries(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.0.iter().flat_map(|(_, entries)| entries).map(|(name, value)| (name.as_ref(), value))
    }
}

impl Serialize for Object<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.entries())
    }
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.form {
            Form::Flag(flag) => serializer.serialize_bool(*flag),
            Form::Count(number) => serializer.serialize_u64(*number),
            Form::Integer(number) => serializer.serialize_i64(*number),
            Form::Text(text) => serializer.serialize_str(text),
            Form::Labels(labels) => serializer.collect_seq(labels),
            Form::Counts(counts) => serializer.collect_map(counts.iter().copied()),
        }
    }
}
