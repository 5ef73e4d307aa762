//! Writes the collected values as the JSON text of a report.

use std::cmp::Reverse;

use serde::ser::{Serialize, SerializeMap, Serializer};

use super::collect::{Collected, CollectedSection, Entry};
use crate::value::{Form, Value};
use crate::{Absence, AbsenceCause, Identifier, Placement, Report};

const MAX_SECTION_BYTES: usize = 64 * 1024;
const MAX_REPORT_BYTES: usize = 256 * 1024;

/// Composes the report. Sections that are too large are removed from `collected`.
pub(in crate::engine) fn compose(collected: &mut Collected) -> Report {
    let mut sizes: Vec<_> =
        collected.sections.iter().map(|section| json(std::slice::from_ref(section)).len()).collect();
    while let Some(index) = section_to_drop(&sizes) {
        let section = collected.sections.remove(index);
        let bytes = sizes.remove(index);
        collected.add_absent(&section.declaration, AbsenceCause::TooLarge { bytes });
    }

    Report::seal(json(&collected.sections), Identifier::random(), summarize_absences(collected))
}

/// Returns the index of the largest section if a size limit is exceeded. Ties go to the first.
fn section_to_drop(sizes: &[usize]) -> Option<usize> {
    let (index, largest) = sizes.iter().enumerate().max_by_key(|(index, size)| (**size, Reverse(*index)))?;
    let total: usize = sizes.iter().sum();
    (*largest > MAX_SECTION_BYTES || total > MAX_REPORT_BYTES).then_some(index)
}

/// Returns the absences, collapsing a section's fields into one entry if they are all absent for the same reason.
fn summarize_absences(collected: &Collected) -> Vec<Absence> {
    let mut summary = Vec::new();
    for absence in &collected.absent {
        let absence = match section_of(absence) {
            Some(section) if is_wholly_absent(collected, section, absence.cause()) => {
                Absence::new(section, absence.cause().clone())
            }
            _ => absence.clone(),
        };
        if !summary.contains(&absence) {
            summary.push(absence);
        }
    }
    summary
}

fn is_wholly_absent(collected: &Collected, section: &str, cause: &AbsenceCause) -> bool {
    let has_values = collected.sections.iter().any(|part| part.declaration.name() == section);
    let mut absent_fields = collected.absent.iter().filter(|absence| section_of(absence) == Some(section));
    !has_values && absent_fields.all(|absence| absence.cause() == cause)
}

/// Returns the section name in the absence's path, or `None` for a top-level field.
fn section_of(absence: &Absence) -> Option<&str> {
    absence.path().split_once('.').map(|(section, _)| section)
}

fn json(sections: &[CollectedSection]) -> String {
    // This can't fail, because it writes to a `String` and every key is a string.
    serde_json::to_string_pretty(&Document(sections)).unwrap_or_default()
}

/// All sections in report order, so the parts of each section are adjacent.
struct Document<'a>(&'a [CollectedSection]);

impl Serialize for Document<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut document = serializer.serialize_map(None)?;
        for parts in self.0.chunk_by(|one, next| one.declaration.is_same_section(&next.declaration)) {
            let declaration = parts[0].declaration;
            let object = Object(parts);
            match declaration.placement() {
                Placement::Object => document.serialize_entry(declaration.name(), &object)?,
                Placement::TopLevel => {
                    for entry in object.entries() {
                        document.serialize_entry(&*entry.name, &entry.value)?;
                    }
                }
            }
        }
        document.end()
    }
}

/// All parts of one section.
struct Object<'a>(&'a [CollectedSection]);

impl Object<'_> {
    fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.0.iter().flat_map(|part| &part.entries)
    }
}

impl Serialize for Object<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.entries().map(|entry| (&*entry.name, &entry.value)))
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
