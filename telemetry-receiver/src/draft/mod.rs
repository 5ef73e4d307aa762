//! Infers field definitions from sample reports, for the `catalogue` command and the dashboard's "New fields" list.
//!
//! A [`survey`] collects the values at each path. [`guess`] infers a field's type from the [`names`] in its path and
//! the [`patterns`] in its values, and [`Line`] formats the result. The remaining modules look at whole reports to
//! detect the [`release`] field, the [`installation`] identifier, [`defaults`] and [`counters`].

pub(crate) mod counters;
pub(crate) mod defaults;
pub(crate) mod installation;
mod line;
pub(crate) mod names;
pub(crate) mod patterns;
pub(crate) mod release;
pub(crate) mod survey;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub(crate) use self::line::Line;
use self::names::{CAPACITIES, COMPONENTS, PRIVATE_NUMBERS, PathWords, TIMESTAMPS};
use self::survey::{MIN_INSTALLATIONS, MIN_SENDERS, SurveyedPath};
use crate::catalogue::value::MAX_LABEL_LENGTH;
use crate::values::field_path;

/// Shorter numbers with thousands separators, such as `3,201`, often all have the same length by chance.
const MIN_IDENTIFIER_DIGITS: usize = 7;

/// A field with more distinct values, mostly long and hexadecimal, holds names of machines.
const MAX_HEX_LABELS: usize = 10;

/// Above this limit, the label list is omitted and the field accepts any label.
const MAX_LISTED_LABELS: usize = 1000;

/// A field's inferred type. The variant names are stored in the database for unknown fields.
///
/// Variants are ordered from narrowest to widest type, which [`Guess::or`] relies on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Guess {
    Flag,
    /// A time span that is sent as a number of seconds.
    Seconds,
    Count,
    Integer,
    Number,
    TimeSpan,
    Version,
    /// A map from labels to counts. The list has the same meaning as in [`Guess::Label`].
    Counts(Vec<String>),
    /// A label, with the values seen in the samples. The list is empty if it would be incomplete or too long.
    Label(Vec<String>),
    /// An identifier for an installation, machine, user or report.
    Identifier,
    LeftOut(Reason),
}

/// Why a field should not be stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Reason {
    /// No report has a value under a usable name.
    Empty,
    /// A date or timestamp.
    Moment,
    /// Text that is long, or different for most installations.
    #[serde(alias = "different", alias = "long")]
    Text,
    /// The address or name of a person, a machine or a file.
    #[serde(alias = "fleeting")]
    Address,
    /// Too few installations sent it.
    Rare,
    /// Text of which no two senders share a value, in samples with too few senders to recognize names.
    Unshared,
}

impl Guess {
    /// Returns a common type for a field that has values of both types.
    pub(crate) fn or(self, other: Self) -> Self {
        let (earlier, later) = if self < other { (self, other) } else { (other, self) };

        match later {
            // `Number` is the only numeric type that accepts booleans.
            Self::Seconds | Self::Count | Self::Integer if earlier == Self::Flag => Self::Number,
            // These types don't accept values of any other type, so fall back to a label.
            Self::TimeSpan | Self::Version | Self::Counts(_) if earlier != later => Self::Label(Vec::new()),
            later => later,
        }
    }
}

/// A field of the sample reports, with its guessed type and all values that were sent.
pub(crate) struct GuessedField<'a> {
    pub(crate) path: String,
    pub(crate) guess: Guess,
    pub(crate) survey: &'a SurveyedPath,
}

impl GuessedField<'_> {
    /// Returns `true` if the field occurs at most once per report.
    pub(crate) fn is_single(&self) -> bool {
        field_path::is_single(&self.path)
    }

    /// Returns `true` if the field's name and some of its values are those of a version.
    pub(crate) fn is_version_like(&self) -> bool {
        PathWords::new(&self.path).is_version() && self.survey.texts().any(patterns::can_be_version)
    }
}

/// The result of choosing a field for a role, such as the product version.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Choice<T> {
    Sure(T),
    /// The samples are inconclusive. Holds the candidates' paths, most likely first.
    Unsure(Vec<String>),
    /// No field is a candidate.
    Nothing,
}

impl<T> Choice<T> {
    pub(crate) fn sure(&self) -> Option<&T> {
        match self {
            Self::Sure(chosen) => Some(chosen),
            Self::Unsure(_) | Self::Nothing => None,
        }
    }
}

/// Guesses the types of all fields in a survey of whole reports.
pub(crate) fn find(root: &SurveyedPath) -> Vec<GuessedField<'_>> {
    let mut fields = Vec::new();
    root.each("", &mut |path, survey| {
        if let Some(guess) = guess(path, survey, root.senders.len()) {
            fields.push(GuessedField { path: path.to_owned(), guess, survey });
        }
    });
    fields
}

/// Guesses the type of the field at `path`, or returns `None` if it only contains objects or arrays. `senders` is the
/// total number of senders in the samples, including those without the field.
pub(crate) fn guess(path: &str, survey: &SurveyedPath, senders: usize) -> Option<Guess> {
    let field = Evidence { path, name: PathWords::new(path), survey, has_enough_senders: senders >= MIN_SENDERS };

    // A path without a name, such as `*` or `*.*`, would store every unknown field.
    let has_name = field_path::has_name(path);

    if !has_name && (survey.has_counts() || !survey.values.is_empty()) {
        Some(Guess::LeftOut(Reason::Empty))
    } else if survey.has_counts() {
        Some(field.labels().map_or(Guess::LeftOut(Reason::Text), Guess::Counts))
    } else if !survey.values.is_empty() {
        Some(field.guess())
    } else if survey.inner.is_empty() {
        Some(Guess::LeftOut(Reason::Empty))
    } else {
        None
    }
}

/// The inputs for guessing one field's type.
struct Evidence<'a> {
    path: &'a str,
    name: PathWords,
    survey: &'a SurveyedPath,
    /// Whether the sample is large enough to detect values that are unique to one installation.
    has_enough_senders: bool,
}

impl Evidence<'_> {
    /// Guesses the type from the name and the values. The first matching rule wins.
    fn guess(&self) -> Guess {
        let is_rare = self.has_enough_senders
            && self.survey.senders.len() < MIN_INSTALLATIONS
            && !field_path::has_wildcard(self.path);
        let is_named_version = self.name.is_version() && self.survey.has_strings;
        let are_numbers = self.are_numbers();
        // A huge number of bytes or seconds is a sender's mistake, such as an underflow, and not an identifier.
        let is_measurement = are_numbers && names::base_unit(self.path).is_some();

        if is_rare {
            Guess::LeftOut(Reason::Rare)
        } else if self.all(patterns::is_flag) {
            Guess::Flag
        } else if self.are_places() {
            Guess::LeftOut(Reason::Address)
        } else if is_named_version && self.survey.most_send(patterns::can_be_version) {
            // Count installations, not values: a few source builds can have more distinct versions than all releases.
            Guess::Version
        } else if !is_measurement && self.any(patterns::is_generated) && !self.any(patterns::is_version) {
            Guess::Identifier
        } else if are_numbers {
            self.guess_number()
        } else if self.all(patterns::is_time_span) {
            Guess::TimeSpan
        } else if self.looks_like_versions() && !self.are_phone_numbers() {
            Guess::Version
        } else {
            self.guess_text()
        }
    }

    /// Returns `true` if all values can be parsed as the same numeric type.
    ///
    /// Thousands separators are only expected in tables. In JSON, `"80,443"` is more likely a list.
    fn are_numbers(&self) -> bool {
        if !self.all(|text| patterns::number(text).is_some()) {
            return false;
        }
        if self.all(|text| patterns::group_separator(text).is_none()) {
            return true;
        }

        // If every value looks like `1,206`, the comma may well be a decimal separator.
        self.survey.is_column && !self.all(patterns::has_ambiguous_comma) && !self.are_grouped_identifiers()
    }

    /// Returns `true` if numbers like `923 609 001` are identifiers, which unlike quantities are long and fixed-width.
    fn are_grouped_identifiers(&self) -> bool {
        let is_quantity = names::base_unit(self.path).is_some() || self.name.ends_with(CAPACITIES);
        let digits = |text: &str| text.bytes().filter(u8::is_ascii_digit).count();
        // 0 often stands for a missing number.
        let lengths: BTreeSet<_> = self.survey.texts().filter(|text| *text != "0").map(digits).collect();
        let has_one_length = lengths.len() == 1 && lengths.first() >= Some(&MIN_IDENTIFIER_DIGITS);

        self.name.is_private_singular() || (!is_quantity && has_one_length && self.labels().is_none())
    }

    /// Guesses the type of an all-numeric field, which could also hold timestamps, coordinates or identifiers.
    fn guess_number(&self) -> Guess {
        let name = &self.name;
        let has_unit = names::base_unit(self.path).is_some();
        let all_numbers = |test: fn(f64) -> bool| self.all(|text| patterns::number(text).is_some_and(test));

        // `key` is too common in the names of counts, and identifiers in an array refer to other things.
        let is_named_identifier =
            name.is_identifier() && !name.ends_with(&["key"]) && !field_path::has_items(self.path);
        let has_leading_zero = self.any(|text| text.len() > 2 && text.starts_with('0') && text.parse::<u64>().is_ok());
        let is_serial_number = self.survey.has_serial_numbers() && !has_unit && !name.ends_with(CAPACITIES);
        let may_be_seconds = !has_unit || names::unit(self.path) == Some("s");
        let is_uptime = name.has(&["uptime"]) && may_be_seconds && all_numbers(|number| number < 1e9);
        let counts_points = name.has(&["coordinates", "coords"]) && name.has(&["num", "number", "total"]);

        if name.has(TIMESTAMPS) && all_numbers(|number| patterns::unix_seconds(number).is_some()) {
            Guess::LeftOut(Reason::Moment)
        } else if (name.ends_with(PRIVATE_NUMBERS) && !counts_points) || self.are_phone_numbers() {
            Guess::LeftOut(Reason::Address)
        } else if is_named_identifier || has_leading_zero || is_serial_number {
            Guess::Identifier
        } else if self.any(patterns::has_decimals) {
            Guess::Number
        } else if is_uptime && !self.any(patterns::has_ambiguous_comma) {
            Guess::Seconds
        } else if self.any(|text| text.starts_with('-')) {
            Guess::Integer
        } else {
            Guess::Count
        }
    }

    /// Guesses the type of a string field. It becomes a label only if its values can't identify anyone.
    fn guess_text(&self) -> Guess {
        let name = &self.name;

        // Require a digit, because `"installation": "docker"` is an install method rather than an identifier.
        let has_digit = |text: &str| text.contains(|character: char| character.is_ascii_digit());
        let is_identifier = (name.is_identifier() && !name.belongs_to(COMPONENTS))
            || (name.ends_with(&["installation"]) && self.all(has_digit));
        let is_user_defined = name.is_user_defined() && !(self.has_enough_senders && self.survey.is_always_common());

        if is_identifier {
            Guess::Identifier
        } else if name.is_private() || is_user_defined || self.any(patterns::is_address) || self.are_hex_names() {
            Guess::LeftOut(Reason::Address)
        } else if self.any(patterns::has_date) {
            Guess::LeftOut(Reason::Moment)
        } else if self.any(|text| text.chars().count() > MAX_LABEL_LENGTH || text.contains(char::is_control)) {
            Guess::LeftOut(Reason::Text)
        } else {
            match self.labels() {
                // Omit the label list, or future releases would be counted as `other`.
                Some(_) if name.is_version() && self.any(patterns::can_be_version) => Guess::Label(Vec::new()),
                Some(labels) => Guess::Label(labels),
                None => Guess::LeftOut(Reason::Text),
            }
        }
    }

    /// Distinguishes cities and postal codes from the count in `users_per_city` and the switch in `show_city`.
    fn are_places(&self) -> bool {
        let is_switch = |text: &str| ["0", "1", "no", "yes", "off", "on"].contains(&text.to_lowercase().as_str());
        (self.name.is_postal_code() || (self.name.is_city() && !self.are_numbers())) && !self.all(is_switch)
    }

    /// Distinguishes phone numbers from the version in `clients.phone` and the count in `usersWithPhoneNumber`.
    fn are_phone_numbers(&self) -> bool {
        let digits = |text: &str| text.bytes().filter(u8::is_ascii_digit).count();
        self.name.is_phone() && self.any(|text| digits(text) > MIN_IDENTIFIER_DIGITS)
    }

    /// Detects container IDs and the like. If each installation reports several times, they look as common as labels.
    fn are_hex_names(&self) -> bool {
        let name = &self.name;
        let is_commit =
            name.is_version() || name.has(&["build", "commit", "git", "rev", "revision"]) || name.has_only(&["sha"]);
        let is_hex = |text: &str| patterns::is_long_hex(text) && text.contains(char::is_alphabetic);
        !is_commit && self.survey.values.len() > MAX_HEX_LABELS && self.survey.most_send(is_hex)
    }

    /// Detects versions from the values alone. A mix of `0.5` and `n/a` is more likely a decimal number.
    fn looks_like_versions(&self) -> bool {
        let is_clear = |text: &str| patterns::is_version(text) && patterns::number(text).is_none();
        self.all(patterns::is_version) || self.survey.most_send(is_clear)
    }

    /// Returns the catalogue's label list (empty accepts any), or `None` if the values could identify installations.
    fn labels(&self) -> Option<Vec<String>> {
        if !self.has_enough_senders {
            return Some(Vec::new());
        }

        let common = self.survey.labels_sent_by(|senders| senders.len() >= MIN_INSTALLATIONS);
        if common.is_empty() || self.survey.is_mostly_unique() {
            None
        } else if common.len() > MAX_LISTED_LABELS {
            Some(Vec::new())
        } else {
            Some(common.into_iter().map(str::to_owned).collect())
        }
    }

    fn all(&self, test: impl Fn(&str) -> bool) -> bool {
        self.survey.texts().all(test)
    }

    fn any(&self, test: impl Fn(&str) -> bool) -> bool {
        self.survey.texts().any(test)
    }
}
