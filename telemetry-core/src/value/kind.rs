//! The types of values, as the catalogue lists them.

use std::fmt;

/// The type of a field's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// `true` or `false`.
    Flag,
    /// An integer from 0 to 2⁶⁴ − 1.
    Count,
    /// An integer from −2⁶³ to 2⁶³ − 1.
    Integer,
    /// A UUID as 36 lower-case characters.
    Identifier,
    /// A version of up to 32 characters.
    Version,
    /// A release tag of up to 64 characters, optionally with one of these prefixes.
    Tag(&'static [&'static str]),
    /// A duration in the format `[d.]hh:mm:ss[.fffffff]`.
    TimeSpan,
    /// One of these labels.
    Label(&'static [&'static str]),
    /// A subset of these labels, without duplicates.
    Labels(&'static [&'static str]),
    /// An integer from 0 to 2⁶⁴ − 1 for each of these labels. A missing label means 0.
    Counts(&'static [&'static str]),
}

/// The kind of information that a value can reveal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Sensitivity {
    /// The value can link several reports to the same installation.
    Identifies,
    /// The value is a quantity.
    Counts,
    /// The value is one of several categories.
    Classifies,
}

impl Kind {
    /// Returns the kind of information that this type can reveal.
    #[must_use]
    pub const fn sensitivity(self) -> Sensitivity {
        match self {
            Self::Identifier => Sensitivity::Identifies,
            Self::Count | Self::Integer | Self::TimeSpan | Self::Counts(_) => Sensitivity::Counts,
            Self::Flag | Self::Version | Self::Tag(_) | Self::Label(_) | Self::Labels(_) => Sensitivity::Classifies,
        }
    }

    pub(crate) const fn example(self) -> &'static str {
        match self {
            Self::Flag => "true",
            // For `Counts`, this is the count for a single label.
            Self::Count | Self::Counts(_) => "5",
            Self::Integer => "-5",
            Self::Identifier => "81e9ca2a-8acc-41ed-b9d0-65a652b36801",
            Self::Version => "23.10.0.0",
            Self::Tag(_) => "v23.10.0",
            Self::TimeSpan => "1.02:03:04.0567891",
            Self::Label([first, ..]) | Self::Labels([first, ..]) => first,
            Self::Label([]) | Self::Labels([]) => "",
        }
    }

    /// Returns the possible labels, if this type has any.
    pub(crate) const fn labels(self) -> Option<&'static [&'static str]> {
        match self {
            Self::Label(names) | Self::Labels(names) | Self::Counts(names) => Some(names),
            _ => None,
        }
    }
}

#[cfg(feature = "engine")]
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

#[cfg(feature = "engine")]
impl fmt::Display for Sensitivity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Identifies => "identifies",
            Self::Counts => "counts",
            Self::Classifies => "classifies",
        })
    }
}
