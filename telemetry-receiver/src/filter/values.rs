//! Decides which stored values a filter matches: one value, a range of buckets, or a range of versions.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Bound::{Included, Unbounded};

use crate::catalogue::value;
use crate::values::ranges::Range;
use crate::values::version::{
    compare_with_limit, is_digit, is_prerelease_of, release, spellings, without_build_metadata,
};

/// A pattern that matches a field's stored values.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Values {
    Exactly(String),
    Range(Range),
    /// An inclusive version range. Either bound can be open, and `26` covers every 26.x version.
    Versions(Option<String>, Option<String>),
}

impl Values {
    /// Returns the matching entries. A table can have a row for each of thousands of versions, so the pattern of one
    /// value or one series examines only the keys that start like it.
    pub(crate) fn find<'s, T>(&self, stored: &'s BTreeMap<String, T>) -> Vec<(&'s String, &'s T)> {
        let from = |first: &str| stored.range::<str, _>((Included(first), Unbounded));
        let with_prefix = |prefix| from(prefix).take_while(move |(value, _)| value.starts_with::<&str>(prefix));

        let mut entries: Vec<_> = match self {
            Self::Exactly(wanted) => with_prefix(wanted.trim_end()).collect(),
            Self::Versions(Some(first), Some(last)) if first == last && first.starts_with(is_digit) => {
                with_numbers_of(first, stored)
            }
            Self::Versions(Some(first), Some(last)) if first == last => with_prefix(first).collect(),
            Self::Range(_) | Self::Versions(..) => stored.iter().collect(),
        };
        entries.retain(|(value, _)| self.contains(value));
        entries
    }

    pub(crate) fn contains(&self, value: &str) -> bool {
        match self {
            // Labels that look like time spans are stored with a trailing space.
            Self::Exactly(wanted) => wanted.trim_end() == value.trim_end(),
            Self::Range(range) => value.parse().is_ok_and(|index| range.contains(index)),
            // A row links to a range with equal limits, which must not select the row of another spelling.
            Self::Versions(Some(from), Some(to)) if from == to => !value.is_empty() && begins_with(value, from),
            Self::Versions(from, to) => {
                let is_from = |from: &str| begins_with(value, from) || compare_with_limit(value, from).is_ge();
                let is_up_to = |to: &str| begins_with(value, to) || compare_with_limit(value, to).is_le();
                !value.is_empty() && from.as_deref().is_none_or(is_from) && to.as_deref().is_none_or(is_up_to)
            }
        }
    }

    pub(super) fn shortened_version(&self) -> Option<ShortenedVersion> {
        match self {
            Self::Exactly(version) => ShortenedVersion::new(version),
            Self::Range(_) => None,
            Self::Versions(from, to) => from.iter().chain(to).find_map(|limit| ShortenedVersion::new(limit)),
        }
    }
}

/// A version in a filter that differs from its stored form. Displays as an explanation for the user.
#[derive(Debug)]
pub(crate) struct ShortenedVersion {
    pub(crate) given: String,
    pub(crate) stored: String,
}

impl ShortenedVersion {
    /// Returns the explanation as sentences for a page, followed by the filter that works.
    pub(crate) fn with_advice(&self) -> String {
        format!("Version {self}. Filter by {} instead.", self.wildcard_range().as_ref().unwrap_or(&self.stored))
    }

    /// Returns the range that a wildcard such as `1.4.2.x` stands for.
    pub(crate) fn wildcard_range(&self) -> Option<String> {
        let is_wildcard = [".x", ".X", "*"].iter().any(|wildcard| self.given.ends_with(wildcard));
        is_wildcard.then(|| format!("{0}..{0}", self.stored))
    }

    /// Returns `None` if `given` is stored unchanged, or isn't a version.
    pub(super) fn new(given: &str) -> Option<Self> {
        let stored = value::version(given).filter(|stored| stored != given.trim_end())?;
        Some(Self { given: given.to_owned(), stored })
    }
}

impl fmt::Display for ShortenedVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is stored as {}, because prefixes and unknown suffixes are dropped", self.given, self.stored)
    }
}

/// Returns the entries whose numbers start with those of `version`, in order, without parsing any key.
///
/// For `1.1`, these include `1.1.0`, `1.1-rc1`, `1_1` and `oss-v1.1.0`. The keys from `1.10` to `1.19…` are skipped, or
/// a sender could make each of the series 1.1, 1.11 and 1.111 examine the versions of all longer ones.
fn with_numbers_of<'s, T>(version: &str, stored: &'s BTreeMap<String, T>) -> Vec<(&'s String, &'s T)> {
    /// The first character that sorts after the digits.
    const AFTER_DIGITS: &str = ":";

    let from = |first: &str| stored.range::<str, _>((Included(first), Unbounded));
    let has_numbers =
        |text: &str, numbers: &str| text.strip_prefix(numbers).is_some_and(|rest| !rest.starts_with(is_digit));
    let spellings = spellings(version);

    // The keys in which a further digit follows lie between two runs of matching keys.
    let mut entries = Vec::new();
    for numbers in &spellings {
        for first in [numbers, &format!("{numbers}{AFTER_DIGITS}")] {
            entries.extend(from(first).take_while(|(value, _)| has_numbers(value, numbers)));
        }
    }

    // Tags are sorted by their prefixes, so each must be examined.
    let before_digits = stored.iter().take_while(|(value, _)| value.as_str() < "0");
    for (tag, entry) in before_digits.chain(from(AFTER_DIGITS)) {
        let without_prefix = tag.trim_start_matches(|character| !is_digit(character));
        if spellings.iter().any(|numbers| has_numbers(without_prefix, numbers)) {
            entries.push((tag, entry));
        }
    }

    // If no key lies between two runs, the first has continued into the second.
    entries.sort_by_key(|(value, _)| *value);
    entries.dedup_by_key(|(value, _)| *value);
    entries
}

/// Returns `true` if a version starts with the given components. For example, `26.1` and `v26.1.0` start with `26`.
///
/// A prerelease such as `26.1.0.dev3` belongs to its series, but doesn't start with `26.1.0`.
fn begins_with(version: &str, start: &str) -> bool {
    let has_start = |text: &str| text.strip_prefix(start).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
    // Parsing is slow, and would find nothing to strip from a version like `26.1`.
    if !version.starts_with('.') && version.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return has_start(version);
    }

    // Check the series first, because `2026.12.dev3` is both in the series 2026.12 and a prerelease of that version.
    if has_start(&release(version)) {
        return true;
    }

    let is_match = has_start(version) || without_build_metadata(version).is_some_and(|plain| has_start(&plain));
    is_match && !is_prerelease_of(version, start)
}
