//! The catalogue as a table and as JSON.

use std::fmt;
use std::iter::empty;

use serde_json::{Map, Value, json};
use sha2::{Digest, Sha256};

use super::fields::{Catalogue, CatalogueField, ListedSection, roles};
use crate::text::joined;
use crate::value::version;
use crate::{Declaration, Kind, Placement, Sensitivity, Shape, Version, hex};

impl Catalogue {
    /// The catalogue as a table for a terminal.
    #[must_use]
    pub fn table(&self) -> String {
        let head = ["FIELD", "TYPE", "UNIT", "SAYS", "EXAMPLE", "MEANING"].map(str::to_owned);
        let rows: Vec<_> = std::iter::once(head).chain(self.fields().map(|field| columns_of(&field))).collect();
        let widths = std::array::from_fn(|column| rows.iter().map(|row| row[column].len()).max().unwrap_or_default());
        rows.iter().map(|row| aligned(row, widths)).collect()
    }

    /// The catalogue as a JSON array with one object per field.
    #[must_use]
    pub fn json(&self) -> String {
        let fields: Vec<_> = self.fields().map(|field| json_field(&field)).collect();
        format!("{:#}\n", Value::Array(fields))
    }
}

fn columns_of(field: &CatalogueField) -> [String; 6] {
    [
        field.path.clone(),
        field.kind.to_string(),
        field.unit.unwrap_or_default().to_owned(),
        field.sensitivity.to_string(),
        field.example.to_owned(),
        field.meaning.to_owned(),
    ]
}

fn aligned(row: &[String; 6], widths: [usize; 6]) -> String {
    let cells = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}  "));
    format!("{}\n", cells.collect::<String>().trim_end())
}

pub(crate) fn json_field(field: &CatalogueField) -> Value {
    let mut object = json!({
        "path": field.path,
        "type": field.kind.to_string(),
        "labels": field.kind.labels(),
        "unit": field.unit,
        "says": field.sensitivity.to_string(),
        "meaning": field.meaning,
        "reason": field.reason,
        "since": field.since,
        "deprecated": field.deprecated,
        "example": field.example,
        "optional": field.optional,
        "sectionMeaning": field.section_meaning,
        "crate": field.origin.name(),
        "version": field.origin.version(),
    });
    // Absent instead of false, so that a comparison with an older catalogue finds no change.
    if field.accumulates {
        object["accumulates"] = true.into();
    }
    if let Some(rank) = field.installation {
        object["installation"] = if rank == 1 { true.into() } else { rank.into() };
    }
    object
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Flag => "flag",
            Self::Count => "count",
            Self::Integer => "integer",
            Self::Identifier => "identifier",
            Self::Version => "version",
            Self::Tag(_) => "tag",
            Self::TimeSpan => "time span",
            Self::Label(_) => "label",
            Self::Labels(_) => "labels",
            Self::Counts(_) => "counts",
        })
    }
}

impl fmt::Display for Sensitivity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Identifies => "identifies",
            Self::Counts => "counts",
            Self::Classifies => "classifies",
        })
    }
}

const HEAD: &str = "| field | type | unit | says | meaning | example |\n|---|---|---|---|---|---|\n";

impl Catalogue {
    /// The catalogue as a Markdown document with one table per section.
    #[must_use]
    pub fn markdown(&self) -> String {
        let sections: Vec<_> = self.sections.iter().map(section_text).collect();
        sections.join("\n")
    }
}

fn section_text(ListedSection { declaration: section, fields }: &ListedSection) -> String {
    let mut origins: Vec<_> = fields.iter().map(|field| field.origin.name()).collect();
    origins.dedup();
    let origin = origins.join(" and ");
    let since = section.since().map(|version| format!(", since {version}")).unwrap_or_default();
    let declared = format!("Declared by {origin}{since}.{}", said(" Deprecated: ", section.deprecated()));
    let reason = said("Reason: ", section.reason());
    let paragraphs = [&format!("## `{}`", section.name()), section.meaning(), &reason, &declared];
    let text = paragraphs.iter().filter(|text| !text.is_empty()).map(|text| format!("{text}\n\n"));
    let rows = fields.iter().map(|field| row(section, field));
    text.chain([HEAD.to_owned()]).chain(rows).collect()
}

/// The annotation as a sentence, or an empty string.
fn said(word: &str, text: Option<&str>) -> String {
    text.map(|text| format!("{word}{}.", text.trim_end_matches('.'))).unwrap_or_default()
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
    let kind = match field.kind {
        Kind::Label(names) => format!("one of {}", quoted(names)),
        Kind::Labels(names) => format!("any of {}", quoted(names)),
        Kind::Counts(names) => format!("count for each of {}", quoted(names)),
        other => other.to_string(),
    };
    if field.optional { format!("{kind}; may be absent") } else { kind }
}

fn quoted(names: &[&str]) -> String {
    names.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ")
}

/// The field's description with the annotations that differ from its section's.
fn meaning(section: &Declaration, field: &CatalogueField) -> String {
    let [reason, since, deprecated] = own_annotations(Some(section), field);
    let annotations = [
        roles(field).map(|role| format!(" {role}.")).collect(),
        said(" Reason: ", reason),
        said(" Since ", since),
        said(" Deprecated: ", deprecated),
    ];
    field.meaning.to_owned() + &annotations.concat()
}

const IDENTIFIER: &str = "^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$";
const TIME_SPAN: &str = r"^([1-9][0-9]*\.)?([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](\.[0-9]{7})?$";

impl Catalogue {
    /// A JSON Schema that accepts every report with these sections and rejects unknown fields. Its `$id` is
    /// [`Catalogue::schema_id`].
    #[must_use]
    pub fn json_schema(&self) -> String {
        let mut schema = self.schema();
        schema["$id"] = id(&schema).into();
        text(schema)
    }

    /// The `$id` of the schema: `urn:telemetry-schema:sha256:` and the hash of its text without the `$id` line.
    /// Programs with the same declarations have the same one.
    ///
    /// ```sh
    /// grep --invert-match '"$id"' schema.json | sha256sum
    /// ```
    #[must_use]
    pub fn schema_id(&self) -> String {
        id(&self.schema())
    }

    fn schema(&self) -> Value {
        let mut properties = Map::new();
        for ListedSection { declaration, fields } in &self.sections {
            match declaration.placement() {
                Placement::TopLevel => properties.extend(fields.iter().map(|field| annotated(None, field))),
                Placement::Object => properties.extend([(declaration.name().to_owned(), object(declaration, fields))]),
            }
        }
        json!({
            "$schema": "https://json-schema.org/draft/2020-12/schema",
            "title": "Usage telemetry report",
            "type": "object",
            "properties": properties,
            "additionalProperties": false,
        })
    }
}

fn id(schema: &Value) -> String {
    format!("urn:telemetry-schema:sha256:{}", hex::encode(&Sha256::digest(text(schema.clone()))))
}

/// Sorts the keys, because another crate may have turned on `serde_json`'s `preserve_order`.
fn text(mut schema: Value) -> String {
    schema.sort_all_objects();
    format!("{schema:#}\n")
}

fn object(section: &Declaration, fields: &[CatalogueField]) -> Value {
    let required = fields.iter().filter(|field| !field.optional).map(name);
    let object = match section.shape() {
        Shape::Fields(_) => json!({
            "description": section.meaning(),
            "type": "object",
            "properties": fields.iter().map(|field| annotated(Some(section), field)).collect::<Map<_, _>>(),
            "required": required.collect::<Vec<_>>(),
            "minProperties": 1,
            "additionalProperties": false,
        }),
        Shape::Map { meaning, labels } => json!({
            "description": format!("{} {meaning}", section.meaning()),
            "type": "object",
            "propertyNames": { "pattern": IDENTIFIER },
            "additionalProperties": { "enum": labels },
            "minProperties": 1,
        }),
    };
    with_annotations(object, empty(), [section.reason(), section.since(), section.deprecated()])
}

/// A field with its annotations. Top-level fields have no section that could share them.
fn annotated(section: Option<&Declaration>, field: &CatalogueField) -> (String, Value) {
    (name(field).to_owned(), with_annotations(property(field), roles(field), own_annotations(section, field)))
}

fn name(field: &CatalogueField) -> &str {
    field.path.rsplit('.').next().unwrap_or_default()
}

/// Reason, first version and replacement of a field, if its section has others.
fn own_annotations(section: Option<&Declaration>, field: &CatalogueField) -> [Option<&'static str>; 3] {
    let of_section = |annotation: fn(&Declaration) -> Option<&'static str>| section.and_then(annotation);
    [
        field.reason.filter(|own| Some(*own) != of_section(Declaration::reason)),
        field.since.filter(|own| Some(*own) != of_section(Declaration::since)),
        field.deprecated.filter(|own| Some(*own) != of_section(Declaration::deprecated)),
    ]
}

/// Adds keywords that describe a value without restricting it: its roles, its reason, the first version and the replacement.
fn with_annotations(
    mut schema: Value,
    roles: impl Iterator<Item = String>,
    [reason, since, deprecated]: [Option<&'static str>; 3],
) -> Value {
    let since = since.map(|version| format!("since {version}"));
    let replacement = deprecated.map(|replacement| format!("deprecated: {replacement}"));
    let comment = joined(roles.chain(reason.map(str::to_owned)).chain(since).chain(replacement), "; ");
    if !comment.is_empty() {
        schema["$comment"] = comment.into();
    }
    if deprecated.is_some() {
        schema["deprecated"] = true.into();
    }
    schema
}

fn property(field: &CatalogueField) -> Value {
    let mut property = form(field.kind);
    property["description"] = field.meaning.into();
    property["examples"] = json!([example(field)]);
    property
}

fn form(kind: Kind) -> Value {
    match kind {
        Kind::Flag => json!({ "type": "boolean" }),
        Kind::Count => json!({ "type": "integer", "minimum": 0, "maximum": u64::MAX }),
        Kind::Integer => json!({ "type": "integer", "minimum": i64::MIN, "maximum": i64::MAX }),
        Kind::Identifier => json!({ "type": "string", "pattern": IDENTIFIER }),
        Kind::Version => patterned(&version::version_pattern(), Version::MAX_LENGTH),
        Kind::Tag(prefixes) => patterned(&version::tag_pattern(prefixes), version::MAX_LENGTH),
        Kind::TimeSpan => json!({ "type": "string", "pattern": TIME_SPAN }),
        Kind::Label(names) => json!({ "enum": names }),
        Kind::Labels(names) => json!({ "type": "array", "items": { "enum": names }, "uniqueItems": true }),
        Kind::Counts(names) => json!({
            "type": "object",
            "propertyNames": { "enum": names },
            "additionalProperties": form(Kind::Count),
        }),
    }
}

fn patterned(pattern: &str, max_length: usize) -> Value {
    json!({ "type": "string", "pattern": pattern, "maxLength": max_length })
}

fn example(field: &CatalogueField) -> Value {
    let text = field.example;
    match field.kind {
        Kind::Flag | Kind::Count | Kind::Integer => text.parse().unwrap_or(Value::Null),
        Kind::Counts(names) => {
            let number: Value = text.parse().unwrap_or(Value::Null);
            names.iter().take(1).map(|name| ((*name).to_owned(), number.clone())).collect::<Map<_, _>>().into()
        }
        Kind::Labels(_) => json!([text]),
        _ => text.into(),
    }
}

#[cfg(test)]
mod tests {
    use std::str::FromStr;

    use regex_lite::Regex;

    use super::*;
    use crate::value::tests::{NO_TAGS, NO_VERSIONS, Prefix, TAGS, VERSIONS};
    use crate::{Disclosable, Tag};

    /// Fragments of versions and tags, each of which means something else to the grammar in some place.
    const FRAGMENTS: [&str; 19] = [
        "", "1", "12345678", "v", "oss", "ee", "rc", "el", "x86_64", "amd64", "g", "deadbee", "a", ".", "-", "+", "~",
        "_", "R",
    ];

    /// Checks that the schema accepts the same texts as the type.
    fn check<D: Disclosable + FromStr>(texts: &[String]) {
        let schema = form(D::KIND);
        let pattern = Regex::new(schema["pattern"].as_str().unwrap()).unwrap();
        let max_length = schema["maxLength"].as_u64().unwrap();
        for text in texts {
            let is_valid = pattern.is_match(text) && text.chars().count() as u64 <= max_length;
            assert_eq!(is_valid, text.parse::<D>().is_ok(), "{text:?}");
        }
    }

    #[test]
    fn the_schema_accepts_exactly_the_valid_texts() {
        let mut texts: Vec<_> =
            [VERSIONS, NO_VERSIONS, TAGS, NO_TAGS].concat().into_iter().map(str::to_owned).collect();
        // Each eleventh text of up to four fragments. All of them would take seconds.
        for number in (0..FRAGMENTS.len().pow(4)).step_by(11) {
            let fragment = |place| FRAGMENTS[number / FRAGMENTS.len().pow(place) % FRAGMENTS.len()];
            let tail: String = (0..4).map(fragment).collect();
            texts.extend([format!("1-{tail}"), tail]);
        }
        check::<Version>(&texts);
        check::<Tag<Prefix>>(&texts);
    }
}
