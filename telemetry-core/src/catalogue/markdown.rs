//! The catalogue as a Markdown document.

use super::fields::{Catalogue, CatalogueField, ListedSection};
use crate::text::{join_lines, joined};
use crate::{Declaration, Kind};

const TABLE_HEAD: &str = "| field | type | unit | purpose | meaning | example |\n|---|---|---|---|---|---|\n";

impl Catalogue {
    /// Returns the catalogue as a Markdown document with one table per section.
    #[must_use]
    pub fn markdown(&self) -> String {
        joined(self.sections.iter().map(section_text), "\n")
    }
}

fn section_text(section: &ListedSection) -> String {
    let declaration = &section.declaration;

    let mut paragraphs = vec![format!("## `{}`", declaration.name()), declaration.meaning().to_owned()];
    paragraphs.extend(sentence("Reason:", declaration.reason()));
    paragraphs.push(declared_by(section));
    paragraphs.retain(|paragraph| !paragraph.is_empty());

    let rows: String = section.fields.iter().map(|field| row(declaration, field)).collect();
    format!("{}\n\n{TABLE_HEAD}{rows}", paragraphs.join("\n\n"))
}

/// Describes which crates declare a section, which version introduced it, and whether it is deprecated.
fn declared_by(section: &ListedSection) -> String {
    let mut crates: Vec<_> = section.fields.iter().map(|field| field.origin.name()).collect();
    crates.dedup();
    let since = section.declaration.since().map(|version| format!(", since {version}")).unwrap_or_default();

    let mut sentences = vec![format!("Declared by {}{since}.", crates.join(" and "))];
    sentences.extend(sentence("Deprecated:", section.declaration.deprecated()));
    sentences.join(" ")
}

fn row(section: &Declaration, field: &CatalogueField) -> String {
    let cells = [
        format!("`{}`", field.path),
        kind(field),
        field.unit.unwrap_or_default().to_owned(),
        field.sensitivity.to_string(),
        meaning(section, field),
        format!("`{}`", field.example),
    ];

    // Markdown ends the cell at `|`, even inside a code span.
    format!("| {} |\n", cells.map(|cell| cell.replace('|', r"\|")).join(" | "))
}

fn kind(field: &CatalogueField) -> String {
    let quoted = |labels: &[&str]| joined(labels.iter().map(|label| format!("`{label}`")), ", ");
    let kind = match field.kind {
        Kind::Label(labels) => format!("one of {}", quoted(labels)),
        Kind::Labels(labels) => format!("any of {}", quoted(labels)),
        Kind::Counts(labels) => format!("count for each of {}", quoted(labels)),
        other => other.to_string(),
    };
    if field.optional { format!("{kind}; may be absent") } else { kind }
}

/// Returns the field's description, followed by any annotations that differ from its section's.
fn meaning(section: &Declaration, field: &CatalogueField) -> String {
    let annotations = field.annotations().without_inherited(section);

    let mut sentences = vec![join_lines(field.meaning)];
    sentences.extend(annotations.roles.iter().map(|role| format!("{role}.")));
    sentences.extend(sentence("Reason:", annotations.reason));
    sentences.extend(sentence("Since", annotations.since));
    sentences.extend(sentence("Deprecated:", annotations.deprecated));
    sentences.join(" ")
}

/// Formats an annotation as a sentence that ends in exactly one full stop.
fn sentence(prefix: &str, annotation: Option<&str>) -> Option<String> {
    Some(format!("{prefix} {}.", annotation?.trim_end_matches('.')))
}
