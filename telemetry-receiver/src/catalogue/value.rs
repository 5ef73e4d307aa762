//! Reads a value as senders write it, and turns it into its stored form.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jiff::{Span, SpanRelativeTo, Unit};
use serde_json::{Value, json};
use telemetry_core::Version;

use super::field::{Field, Kind};
use crate::values::fields::{self, LARGEST, LARGEST_FRACTION, time_span};
use crate::values::version::without_remarks;

/// The longest label that a sender may make up.
pub(crate) const MAX_LABEL_LENGTH: usize = 64;

/// The longest text with a version.
const VERSION_LENGTH: usize = 200;

/// Stands for all words that are not among the labels.
const OTHER: &str = "other";

/// Why fields are dropped that the catalogue lacks.
pub(crate) const UNKNOWN: &str = "not in the catalogue";
pub(crate) const UNLISTED: &str = "not one of its labels";

/// The stored form of a value of this field. `None` if it is invalid.
pub(crate) fn read(field: &Field, value: &Value, dropped: &mut Dropped) -> Option<Value> {
    let text = value.as_str().map(str::trim);
    let read = match field.kind {
        Kind::Flag => flag(value).map(Value::Bool).ok_or("not true or false"),
        Kind::Count => whole_number(value, 0).map(Value::from),
        Kind::Integer => whole_number(value, -LARGEST).map(Value::from),
        Kind::Number => {
            let number = fraction(value).or_else(|| Some(f64::from(u8::from(flag(value)?))));
            number.map(Value::from).ok_or("not a number")
        }
        Kind::Version => text.and_then(version).map(Value::from).ok_or("not a version"),
        Kind::Tag => text.filter(|text| is_tag(text)).map(Value::from).ok_or("not a release tag"),
        Kind::TimeSpan => {
            let is_number = field.unit.as_deref() == Some("s");
            let number = fraction(value).filter(|number| is_number && (0.0..=LARGEST as f64).contains(number));
            let seconds = number.map(|number| number as i64).or_else(|| seconds(text?));
            seconds.map(time_span).ok_or("not a time span such as 1.02:03:04")
        }
        Kind::Label | Kind::Labels | Kind::Map => {
            label(&field.labels, &word(value), &field.path, dropped).map(|label| match field.kind {
                Kind::Labels => vec![stored_label(label)].into(),
                Kind::Map => json!({ label: 1 }),
                _ => stored_label(label),
            })
        }
        Kind::Counts => counts(field, value, dropped),
        Kind::Identifier | Kind::Ignored => Err("of another type"),
    };
    read.map_err(|reason| dropped.add(&field.path, reason)).ok()
}

/// Adds another value of a list, or of an object with data as names.
pub(crate) fn join(field: &Field, known: Option<Value>, value: Value) -> Value {
    let value = if field.is_list() && !value.is_array() { vec![value].into() } else { value };
    match (known, value) {
        (None, value) => value,
        // Equal numbers all count, unlike equal words.
        (Some(Value::Array(mut known)), Value::Array(values)) if field.kind.scale().is_some() => {
            known.extend(values);
            known.into()
        }
        (Some(mut known), value) => {
            fields::add(&mut known, &value);
            known
        }
    }
}

/// Databases write `t` and `f`, or 1 and 0.
fn flag(value: &Value) -> Option<bool> {
    match value {
        Value::Bool(flag) => Some(*flag),
        value => match word(value).to_ascii_lowercase().as_str() {
            "true" | "t" | "1" => Some(true),
            "false" | "f" | "0" => Some(false),
            _ => None,
        },
    }
}

/// Writers of JSON in some languages write whole numbers as 3.0, others as "3".
fn whole_number(value: &Value, least: i64) -> Result<i64, &'static str> {
    let whole = value.as_i64().or_else(|| value.as_str()?.trim().parse().ok());
    // Too large ones become the largest number.
    let whole = whole.or_else(|| fraction(value).filter(|number| number.fract() == 0.0).map(|number| number as i64));
    match whole {
        Some(number) if (least..=LARGEST).contains(&number) => Ok(number),
        Some(..0) if least == 0 => Err("below 0"),
        None if fraction(value).is_none() => Err("not a number"),
        _ => Err("not a whole number up to 2^53"),
    }
}

fn fraction(value: &Value) -> Option<f64> {
    let number = value.as_f64().or_else(|| without_percent(value.as_str()?.trim()).parse().ok())?;
    (number.abs() <= LARGEST_FRACTION).then_some(number)
}

/// `35` for `35%`.
pub(crate) fn without_percent(text: &str) -> &str {
    text.strip_suffix('%').unwrap_or(text).trim_end()
}

/// A text, or a number or flag as one.
fn word(value: &Value) -> String {
    match value {
        Value::String(text) => text.trim().to_owned(),
        Value::Bool(flag) => flag.to_string(),
        Value::Number(number) => number.to_string(),
        _ => String::new(),
    }
}

/// The label that a text means: `Debian` for `Debian GNU/Linux 12`, and `Ubuntu 24.04` for `Ubuntu 24.04.1`. Other texts count as
/// `other`.
fn label<'a>(labels: &'a [String], text: &'a str, path: &str, dropped: &mut Dropped) -> Result<&'a str, &'static str> {
    if text.contains('\u{fffd}') {
        return Err("not in UTF-8");
    }
    if text.is_empty() || text.contains(char::is_control) {
        return Err("not a label");
    }
    if labels.is_empty() {
        return if text.chars().count() > MAX_LABEL_LENGTH { Err("longer than 64 characters") } else { Ok(text) };
    }
    match listed_label(labels, text) {
        Some(label) => Ok(label),
        None => {
            dropped.add(path, UNLISTED);
            dropped.words.push((path.to_owned(), text.to_owned()));
            Ok(OTHER)
        }
    }
}

/// The longest label that a text is or begins with, in any case. Of labels that differ only in case, the exact one wins.
fn listed_label<'a>(labels: &'a [String], text: &str) -> Option<&'a str> {
    // Nearly all reports end here.
    if let Some(label) = labels.iter().find(|label| *label == text) {
        return Some(label);
    }

    let begins_text = |label: &&String| {
        let Some(rest) = strip_prefix_in_any_case(text, label) else { return false };
        let ends_with_number = label.ends_with(|character: char| character.is_ascii_digit());
        rest.is_empty() || rest.starts_with(' ') || (ends_with_number && rest.starts_with('.'))
    };
    let rank = |label: &&String| Reverse((label.len(), text.starts_with(label.as_str())));
    labels.iter().filter(begins_text).min_by_key(rank).map(String::as_str)
}

fn strip_prefix_in_any_case<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    let mut rest = text.chars();
    let is_prefix = prefix.chars().all(|wanted| {
        rest.next().is_some_and(|found| found == wanted || found.to_lowercase().eq(wanted.to_lowercase()))
    });
    is_prefix.then_some(rest.as_str())
}

/// A stored text such as `PT30S` counts as a time span. A space at its end, which no label has, keeps it a text.
fn stored_label(label: &str) -> Value {
    if fields::seconds(label).is_some() { format!("{label} ").into() } else { label.into() }
}

fn counts(field: &Field, value: &Value, dropped: &mut Dropped) -> Result<Value, &'static str> {
    let Value::Object(entries) = value else { return Err("not an object of labels and numbers") };
    let mut counts = json!({});
    for (text, count) in entries {
        let path = format!("{}.{text}", field.path);
        let count = count.as_bool().map_or_else(|| whole_number(count, 0), |flag| Ok(flag.into()));
        match label(&field.labels, text, &path, dropped).and_then(|label| Ok(json!({ label: count? }))) {
            Ok(count) => fields::add(&mut counts, &count),
            Err(reason) => dropped.add(&path, reason),
        }
    }
    if entries.is_empty() || counts != json!({}) { Ok(counts) } else { Err("without a valid count") }
}

fn version(text: &str) -> Option<String> {
    let version = text.parse::<Version>().ok().map(|version| version.to_string());
    version.or_else(|| without_remarks(text)).filter(|_| text.len() <= VERSION_LENGTH)
}

/// Such as `oss-v23.10.0`.
fn is_tag(text: &str) -> bool {
    let prefix = text.split_once('-').filter(|(prefix, _)| prefix.bytes().all(|byte| byte.is_ascii_lowercase()));
    let version = prefix.map_or(text, |(_, version)| version);
    text.len() <= MAX_LABEL_LENGTH && version.strip_prefix('v').unwrap_or(version).parse::<Version>().is_ok()
}

/// Reads `[d.]hh:mm:ss[.fffffff]`, `PT1H30M` and `1h30m`.
pub(crate) fn seconds(text: &str) -> Option<i64> {
    let span = match text.split_once('.') {
        Some((days, time)) if time.contains(':') => format!("{days}d {time}").parse::<Span>(),
        _ => text.parse(),
    };
    let seconds = span.ok()?.total((Unit::Second, SpanRelativeTo::days_are_24_hours())).ok()?;
    (seconds >= 0.0).then_some(seconds as i64)
}

/// Answers name this many dropped fields.
const NAMED: usize = 50;

/// The longest name that an answer repeats.
const NAME_LENGTH: usize = 200;

/// Fields that were not taken as they are.
#[derive(Debug, Default)]
pub(crate) struct Dropped {
    /// Their paths, and what is wrong with them.
    pub(crate) fields: BTreeMap<String, &'static str>,
    /// Fields with words that are not among their labels, and these words.
    pub(crate) words: Vec<(String, String)>,
}

impl Dropped {
    pub(crate) fn add(&mut self, path: &str, reason: &'static str) {
        self.fields.insert(path[..path.floor_char_boundary(NAME_LENGTH)].to_owned(), reason);
    }

    /// The body of the answer to the sender.
    pub(crate) fn json(&self) -> Value {
        let named = self.fields.iter().take(NAMED).map(|(field, reason)| json!({ "field": field, "reason": reason }));
        json!({ "dropped": named.collect::<Vec<_>>(), "droppedCount": self.fields.len() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listed_label_matches_in_any_case() {
        let labels = ["MariaDB", "Debian", "Debian Edu", "Österreich", "Linux", "linux", "RHEL 9"].map(String::from);

        for (text, expected) in [
            ("mariadb", Some("MariaDB")),
            ("MARIADB 11.4", Some("MariaDB")),
            ("mariadb4j", None),
            ("Debian edu 12", Some("Debian Edu")),
            ("öSTERREICH", Some("Österreich")),
            ("rhel 9.4", Some("RHEL 9")),
            // The exact spelling wins, and otherwise the first in the list.
            ("linux", Some("linux")),
            ("linux 6.1", Some("linux")),
            ("LINUX", Some("Linux")),
        ] {
            assert_eq!(listed_label(&labels, text), expected, "{text}");
        }
    }
}
