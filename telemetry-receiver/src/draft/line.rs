//! Formats catalogue entries.

use std::fmt;

use serde_json::Value;

use super::{Guess, Reason, names};
use crate::catalogue::field::Kind;
use crate::values::field_path;

/// A catalogue entry, formatted as if written by hand: on one line, with `path` and `type` first.
#[derive(Clone, Debug)]
pub(crate) struct Line {
    path: String,
    kind: Kind,
    /// The other keys, in the order in which they are written.
    keys: Vec<(&'static str, Value)>,
}

impl Line {
    /// Creates the entry for a guessed field. Fields that shouldn't be stored get the type `ignored`, because without
    /// an entry they would be reported to senders as unknown in every response.
    pub(crate) fn new(path: &str, guess: &Guess) -> Self {
        let of_type = |kind| Self::of_type(path, kind);
        let ignored = |reason: &str| of_type(Kind::Ignored).with("meaning", format!("Not stored: {reason}."));

        match guess {
            Guess::Flag => of_type(Kind::Flag),
            // The dashboard should show the median of bytes or seconds, not how many installations have more than 0.
            Guess::Count if names::base_unit(path).is_some() => of_type(Kind::Count).with_unit().with("feature", false),
            Guess::Count => of_type(Kind::Count),
            Guess::Integer => of_type(Kind::Integer).with_unit(),
            Guess::Number => of_type(Kind::Number).with_unit(),
            Guess::Seconds => of_type(Kind::TimeSpan).with("unit", "s"),
            Guess::TimeSpan => of_type(Kind::TimeSpan),
            Guess::Version => of_type(Kind::Version),
            Guess::Counts(labels) => of_type(Kind::Counts).with_labels(labels),
            Guess::Label(labels) => match field_path::list_of(path) {
                Some(list) => Self::of_type(list, Kind::Labels).with_labels(labels),
                None => of_type(Kind::Label).with_labels(labels),
            },
            Guess::Identifier => ignored("this may identify something other than the installation"),
            Guess::LeftOut(Reason::Address) => ignored("addresses, names and paths could identify someone"),
            Guess::LeftOut(Reason::Moment) => ignored("timestamps differ in every report"),
            Guess::LeftOut(Reason::Text) => ignored("long or mostly unique text could identify someone"),
            Guess::LeftOut(Reason::Unshared) => ignored("too few senders to tell labels from names"),
            Guess::LeftOut(Reason::Empty | Reason::Rare) => ignored("too few installations sent a value"),
        }
    }

    pub(crate) fn of_type(path: &str, kind: Kind) -> Self {
        Self { path: path.to_owned(), kind, keys: Vec::new() }
    }

    pub(crate) fn path(&self) -> &str {
        &self.path
    }

    pub(crate) fn kind(&self) -> Kind {
        self.kind
    }

    pub(crate) fn is_ignored(&self) -> bool {
        self.kind == Kind::Ignored
    }

    pub(crate) fn is_count(&self) -> bool {
        self.kind == Kind::Count
    }

    pub(crate) fn has(&self, key: &str) -> bool {
        self.keys.iter().any(|(known, _)| *known == key)
    }

    /// Appends a key, replacing any previous value.
    pub(crate) fn with(mut self, key: &'static str, value: impl Into<Value>) -> Self {
        self.keys.retain(|(known, _)| *known != key);
        self.keys.push((key, value.into()));
        self
    }

    /// Adds a `unit` key if the path has a unit suffix.
    fn with_unit(self) -> Self {
        match names::unit(&self.path) {
            Some(unit) => self.with("unit", unit),
            None => self,
        }
    }

    fn with_labels(self, labels: &[String]) -> Self {
        if labels.is_empty() { self } else { self.with("labels", labels) }
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, r#"  {{"path": {}, "type": "{}""#, Value::from(self.path.as_str()), self.kind.name())?;

        for (key, value) in &self.keys {
            match value {
                Value::Array(items) => {
                    let items: Vec<_> = items.iter().map(Value::to_string).collect();
                    write!(f, r#", "{key}": [{}]"#, items.join(", "))?;
                }
                value => write!(f, r#", "{key}": {value}"#)?,
            }
        }

        f.write_str("}")
    }
}
