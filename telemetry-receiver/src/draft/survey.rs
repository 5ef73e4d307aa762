//! Collects the values at each path of the sample reports, along with their senders.
//!
//! A survey is a tree that mirrors the reports. Given `{"os": "linux"}` from sender 1 and `{"os": "macos"}` from sender
//! 2, the root has the child `os`, whose values are `linux` from {1} and `macos` from {2}. A sender is an installation
//! if the reports contain an identifier, and a single report otherwise.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

use super::{names, patterns};
use crate::catalogue::PathNode;
use crate::catalogue::value::MAX_LABEL_LENGTH;
use crate::values::field_path::{self, ANY_KEY, ITEMS, join};

/// The minimum number of senders needed to distinguish common values from those unique to one sender.
pub(crate) const MIN_SENDERS: usize = 10;

/// The minimum number of installations that must send a label or path. Anything rarer could be a user's name.
pub(crate) const MIN_INSTALLATIONS: usize = 3;

/// Shorter numbers are never treated as serial numbers.
const MIN_SERIAL_DIGITS: usize = 4;

/// A number that stays constant across this many reports from one installation is unlikely to be a count.
const REPORTS_WITH_SAME_SERIAL: usize = 3;

/// An object with more keys than this, most of them seen only once, is treated as a map with dynamic keys.
const MAX_RARE_KEYS: usize = 20;

/// A set of sender numbers.
pub(crate) type SenderSet = BTreeSet<usize>;

/// The values, senders and child paths seen at one path.
#[derive(Debug, Default)]
pub(crate) struct SurveyedPath {
    /// The number of scalars and objects seen at this path.
    occurrences: usize,
    pub(crate) senders: SenderSet,
    /// Each distinct scalar value, as a string, with its senders.
    pub(crate) values: BTreeMap<String, SenderSet>,
    /// Whether some of the values were JSON strings.
    pub(super) has_strings: bool,
    /// Whether this path holds the items of an array that was sometimes empty.
    pub(super) has_empty_array: bool,
    /// Whether the value was sometimes `null` or blank.
    pub(crate) has_null: bool,
    /// Whether the values come from a table column, where a spreadsheet may have added thousands separators.
    pub(super) is_column: bool,
    /// Whether a catalogue already declares paths inside this object.
    has_known_fields: bool,
    /// The child paths by key. `*` collects dynamic keys, and `[]` collects array items.
    pub(crate) inner: BTreeMap<String, Self>,
}

impl SurveyedPath {
    /// Builds a survey that treats each report as a separate sender.
    pub(crate) fn new<'a>(reports: impl IntoIterator<Item = &'a Map<String, Value>>) -> Self {
        Self::with_senders(reports.into_iter().enumerate())
    }

    /// Builds a survey from pairs of sender number and report.
    pub(crate) fn with_senders<'a>(reports: impl IntoIterator<Item = (usize, &'a Map<String, Value>)>) -> Self {
        let mut root = Self::default();
        for (sender, report) in reports {
            root.add_object(report, sender);
        }
        root.finish("");
        root
    }

    /// Like [`Self::with_senders`], for samples that may have table `columns`, and fields that are already `known`.
    pub(crate) fn of_samples<'a>(
        numbered_reports: impl IntoIterator<Item = (usize, &'a Map<String, Value>)>,
        columns: &BTreeSet<String>,
        known: &PathNode,
    ) -> Self {
        let mut root = Self::with_senders(numbered_reports).with_columns(columns);
        root.keep_known_fields(known);
        root
    }

    /// Builds a survey of a single value, which one sender sent under the key `name`.
    pub(crate) fn of_value(name: &str, value: &Value) -> Self {
        let mut survey = Self::default();
        survey.add(value, 1);
        survey.finish(name);
        survey
    }

    /// Visits every descendant, given this node's `path`. An object's scalars are visited before its nested objects.
    pub(crate) fn each<'a>(&'a self, path: &str, visit: &mut impl FnMut(&str, &'a Self)) {
        // The keys of a counts object are labels, not separate fields. A whole report is never such an object.
        if !path.is_empty() && self.has_counts() {
            return;
        }

        let (leaves, branches): (Vec<_>, Vec<_>) = self.inner.iter().partition(|(_, inner)| inner.inner.is_empty());
        for (key, inner) in leaves.into_iter().chain(branches) {
            let path = join(path, key);
            visit(&path, inner);
            inner.each(&path, visit);
        }
    }

    /// Returns `true` for a map from labels to counts, such as `{"steps/shell": 4}`.
    pub(crate) fn has_counts(&self) -> bool {
        let is_count = |text: &str| text.parse::<u64>().is_ok() || ["true", "false"].contains(&text);
        let has_count = |inner: &Self| inner.inner.is_empty() && inner.texts().all(is_count);

        self.values.is_empty()
            && !self.has_known_fields
            && self.inner.keys().any(|key| NameKind::new(key) == NameKind::Label)
            && self.inner.iter().all(|(key, inner)| key != ANY_KEY && key != ITEMS && has_count(inner))
    }

    /// Returns `true` for a numeric column with values like `80,443`, which could also be decimals or lists.
    pub(crate) fn has_ambiguous_commas(&self) -> bool {
        let has_only_commas = |text: &str| patterns::group_separator(text) == Some(',') && !text.contains('.');
        self.is_column && self.texts().all(|text| patterns::number(text).is_some()) && self.texts().any(has_only_commas)
    }

    /// Returns the distinct values as strings.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &str> {
        self.values.keys().map(String::as_str)
    }

    /// Returns `true` if more than half of the senders have a value that satisfies `test`.
    pub(super) fn most_send(&self, test: impl Fn(&str) -> bool) -> bool {
        let passing = self.values.iter().filter(|(text, _)| test(text));
        let senders: BTreeSet<_> = passing.flat_map(|(_, senders)| senders).collect();
        senders.len() * 2 > self.senders.len()
    }

    /// Returns `true` if most senders have a unique value.
    pub(super) fn is_mostly_unique(&self) -> bool {
        let total: usize = self.values.values().map(SenderSet::len).sum();
        let unique = self.values.values().filter(|senders| senders.len() == 1).count();
        total >= MIN_SENDERS && unique * 2 > total
    }

    /// Returns `true` if every value is shared by several installations.
    pub(super) fn is_always_common(&self) -> bool {
        self.values.values().all(|senders| senders.len() >= MIN_INSTALLATIONS)
    }

    /// Returns `true` if the values look like serial numbers: long, unique to each sender and, unlike counts, either
    /// constant across reports or all of the same length.
    pub(super) fn has_serial_numbers(&self) -> bool {
        let one_each = self.senders.len() >= MIN_SENDERS && self.values.len() == self.senders.len();
        let lengths: BTreeSet<_> = self.texts().map(str::len).collect();
        let are_long = lengths.first().is_some_and(|shortest| *shortest >= MIN_SERIAL_DIGITS);
        let are_repeated = self.occurrences >= REPORTS_WITH_SAME_SERIAL * self.senders.len();

        one_each && are_long && (are_repeated || lengths.len() == 1)
    }

    /// Returns the values, or the keys of a counts object, whose senders satisfy `test`, sorted alphabetically.
    /// Labels match case-insensitively, so only the most common spelling of each is returned.
    pub(crate) fn labels_sent_by(&self, test: impl Fn(&SenderSet) -> bool) -> Vec<&str> {
        let mut sent: Vec<_> =
            self.values.iter().map(|(text, senders)| (patterns::without_patch(text), senders)).collect();
        if self.has_counts() {
            sent.extend(self.inner.iter().map(|(key, inner)| (key.as_str(), &inner.senders)));
        }

        let mut spellings = BTreeMap::<String, BTreeMap<&str, SenderSet>>::new();
        for (label, senders) in sent {
            spellings.entry(label.to_lowercase()).or_default().entry(label).or_default().extend(senders);
        }

        let mut labels = Vec::new();
        for spellings in spellings.values() {
            let senders: SenderSet = spellings.values().flatten().copied().collect();
            if test(&senders)
                && let Some((label, _)) = spellings.iter().min_by_key(|(_, senders)| Reverse(senders.len()))
            {
                labels.push(*label);
            }
        }
        labels
    }

    /// Marks the given top-level fields as table columns.
    fn with_columns(mut self, columns: &BTreeSet<String>) -> Self {
        for (key, inner) in &mut self.inner {
            inner.is_column = columns.contains(key);
        }
        self
    }

    /// Keeps objects with `known` paths from becoming counts, which would override their entries. Odd keys are skipped.
    fn keep_known_fields(&mut self, known: &PathNode) {
        for (key, inner) in &mut self.inner {
            let Some(known) = (if key == ITEMS { known.item() } else { known.named(key) }) else { continue };

            if known.is_object() && known.field.is_none() && inner.has_counts() {
                inner.has_known_fields = true;
                for (_, odd) in inner.inner.iter_mut().filter(|(key, _)| is_odd(key)) {
                    odd.skip();
                }
            }
            inner.keep_known_fields(known);
        }
    }

    /// Adds a value of any type. Call [`finish`](Self::finish) after the last one.
    fn add(&mut self, value: &Value, sender: usize) {
        match value {
            Value::Null => self.has_null = true,
            Value::String(text) if text.trim().is_empty() => self.has_null = true,
            Value::String(text) => {
                self.has_strings = true;
                self.add_scalar(text.trim().to_owned(), sender);
            }
            Value::Bool(_) | Value::Number(_) => self.add_scalar(value.to_string(), sender),
            Value::Array(items) => {
                let inner = self.inner.entry(ITEMS.to_owned()).or_default();
                inner.has_empty_array |= items.is_empty();
                for item in items {
                    inner.add(item, sender);
                }
            }
            Value::Object(object) => self.add_object(object, sender),
        }
    }

    /// Recursively merges dynamic keys into `*`. `name` is this path's key, or empty for the root.
    fn finish(&mut self, name: &str) {
        if name.is_empty() {
            self.resolve_top_level_keys();
        } else if self.has_dynamic_keys(name) {
            self.merge_keys(|_, _| true);
        } else if !self.has_counts() {
            self.resolve_odd_keys();
        }

        // PHP serializes an empty object as `[]`, so ignore empty arrays if the path also holds objects or scalars.
        if self.inner.len() > 1 || !self.values.is_empty() {
            self.inner.retain(|key, inner| key != ITEMS || !inner.is_empty());
        }

        for (key, inner) in &mut self.inner {
            inner.finish(key);
        }
    }

    fn add_scalar(&mut self, text: String, sender: usize) {
        self.occurrences += 1;
        self.senders.insert(sender);
        self.values.entry(text).or_default().insert(sender);
    }

    fn add_object(&mut self, object: &Map<String, Value>, sender: usize) {
        self.occurrences += 1;
        self.senders.insert(sender);

        for (key, value) in object {
            let key = if NameKind::new(key) == NameKind::Data { ANY_KEY } else { key };
            self.inner.entry(key.to_owned()).or_default().add(value, sender);
        }
    }

    fn is_empty(&self) -> bool {
        self.occurrences == 0 && self.inner.is_empty()
    }

    /// Returns `true` if this object's keys are user data, as in `{"users": {"jo": 1}}`.
    fn has_dynamic_keys(&self, name: &str) -> bool {
        let has_enough_senders = self.senders.len() >= MIN_SENDERS;
        let is_rare = |inner: &Self| if has_enough_senders { inner.senders.len() == 1 } else { inner.occurrences == 1 };

        let named = || self.inner.iter().filter(|(key, _)| *key != ITEMS && *key != ANY_KEY);
        let keys = named().count();
        let rare_keys = named().filter(|(_, inner)| is_rare(inner)).count();

        let most_are_rare = self.occurrences >= MIN_SENDERS && keys > MAX_RARE_KEYS && rare_keys * 2 > keys;
        // Few senders repeat their keys in each report, which doesn't make them common.
        let are_unshared = self.senders.len() > 1 && named().all(|(_, inner)| inner.senders.len() == 1);
        let are_owners = names::is_list_of_owners(name) && self.occurrences > 1 && (rare_keys == keys || are_unshared);
        most_are_rare || are_owners
    }

    /// Keeps headings like `Requests/day` as fields, because a top-level `*` would store every unknown field.
    ///
    /// Only objects are merged, since a path such as `*.stars` still names what it stores.
    fn resolve_top_level_keys(&mut self) {
        let is_object = |inner: &Self| !inner.has_counts() && inner.inner.keys().any(|key| key != ITEMS);
        self.merge_keys(|key, inner| is_odd(key) && is_object(inner));

        for (key, inner) in &mut self.inner {
            if key != ANY_KEY && !fits_in_path(key) {
                inner.skip();
            }
        }
    }

    /// Merges keys like `image/png` into `*`, unless that would store any text in an object that isn't a map.
    ///
    /// For `{"ssl/tls": "on", "mode": "fast"}`, a `*` would also store a `contact` that a later release adds.
    fn resolve_odd_keys(&mut self) {
        let odd_keys = self.inner.keys().filter(|key| is_odd(key)).count();
        let is_map = self.inner.contains_key(ANY_KEY) || odd_keys * 2 > self.inner.len();
        if is_map {
            self.merge_keys(|key, _| is_odd(key));
            return;
        }

        // A common key like `ssl/tls` is a field. A rare one could be the name of a repository or a person.
        for (key, inner) in &mut self.inner {
            let is_field = fits_in_path(key) && inner.senders.len() >= MIN_INSTALLATIONS;
            if is_odd(key) && inner.has_text() && !is_field {
                inner.skip();
            }
        }
        self.merge_keys(|key, inner| is_odd(key) && !inner.has_text());
    }

    /// Returns `true` if this path holds strings, or arrays of strings.
    fn has_text(&self) -> bool {
        self.has_strings || self.inner.get(ITEMS).is_some_and(Self::has_text)
    }

    /// Discards the values. One occurrence remains, so that the path is still listed as skipped.
    fn skip(&mut self) {
        *self = Self { occurrences: 1, ..Self::default() };
    }

    /// Merges the children that match `is_data` into `*`.
    fn merge_keys(&mut self, is_data: impl Fn(&str, &Self) -> bool) {
        let mut merged = Self::default();
        for (_, inner) in
            self.inner.extract_if(.., |key, inner| key == ANY_KEY || (key != ITEMS && is_data(key, inner)))
        {
            merged.merge(inner);
        }

        if !merged.is_empty() {
            self.inner.insert(ANY_KEY.to_owned(), merged);
        }
    }

    fn merge(&mut self, other: Self) {
        // Move the subtree, or nested maps would rebuild it at every level.
        if self.is_empty() {
            *self = other;
            return;
        }

        // Both keys can appear in the same object, so a sum would double-count.
        self.occurrences = self.occurrences.max(other.occurrences);
        self.senders.extend(other.senders);
        self.has_strings |= other.has_strings;
        self.has_empty_array |= other.has_empty_array;
        self.has_null |= other.has_null;

        for (text, senders) in other.values {
            self.values.entry(text).or_default().extend(senders);
        }
        for (key, inner) in other.inner {
            self.inner.entry(key).or_default().merge(inner);
        }
    }
}

/// Whether an object key is part of the report's schema or of its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NameKind {
    /// The name of a field.
    Field,
    /// A label in a counts object that doesn't look like a field name: `steps/shell`, `404` or `1-5`.
    Label,
    /// A date, a long number, an identifier or an address.
    Data,
}

impl NameKind {
    pub(crate) fn new(key: &str) -> Self {
        // This matches `404`, `1-5` and `25+`, but not `2026-12`.
        let is_short_number = |part: &str| (1..4).contains(&part.len()) && part.bytes().all(|b| b.is_ascii_digit());
        if key.trim_end_matches('+').split('-').all(is_short_number) {
            return Self::Label;
        }

        let is_date_or_number = key.chars().all(|character| character.is_ascii_digit() || ".:-_/ ".contains(character));
        if is_date_or_number
            || key.contains(char::is_control)
            || patterns::is_generated(key)
            || patterns::is_address_as_key(key)
        {
            return Self::Data;
        }

        if fits_in_path(key) && !key.contains('/') { Self::Field } else { Self::Label }
    }
}

/// Returns `true` for a key like `ssl/tls` or `404`, which could be either a field's name or a label.
fn is_odd(key: &str) -> bool {
    key != ITEMS && NameKind::new(key) == NameKind::Label
}

/// Returns `true` if a catalogue's path can contain this key.
fn fits_in_path(key: &str) -> bool {
    key.len() <= MAX_LABEL_LENGTH && field_path::is_plain_key(key) && !key.contains(['@', '\\'])
}
