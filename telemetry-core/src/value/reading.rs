//! Values that may be absent, the kinds of values, and time spans.

use std::fmt;
use std::time::Duration;

use crate::CollectError;

/// The type of a field's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// `true` or `false`.
    Flag,
    /// A whole number from 0 to 2⁶⁴ − 1.
    Count,
    /// A whole number from −2⁶³ to 2⁶³ − 1.
    Integer,
    /// A UUID as 36 lower-case characters.
    Identifier,
    /// A version of at most 32 characters.
    Version,
    /// A release tag of at most 64 characters, with one of these prefixes or without.
    Tag(&'static [&'static str]),
    /// A duration as `[d.]hh:mm:ss[.fffffff]`.
    TimeSpan,
    /// One of these words.
    Label(&'static [&'static str]),
    /// Some of these words, each once.
    Labels(&'static [&'static str]),
    /// A whole number from 0 to 2⁶⁴ − 1 for each of these words; a word that is missing has 0.
    Counts(&'static [&'static str]),
}

/// The kind of information that a value can reveal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Sensitivity {
    /// Connects several reports of one installation.
    Identifies,
    /// A quantity.
    Counts,
    /// One of several kinds.
    Classifies,
}

impl Kind {
    /// The kind of information that this type can reveal.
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
            // For `Counts`, the number of one word.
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

    /// The words that a value can have, if they are a fixed list.
    pub(crate) const fn labels(self) -> Option<&'static [&'static str]> {
        match self {
            Self::Label(names) | Self::Labels(names) | Self::Counts(names) => Some(names),
            _ => None,
        }
    }
}

/// The value of a field that may be absent.
///
/// Create one with `into`: from a value, from a `Result`, or from an `Option` whose `None` means that the field does
/// not apply. The [`Default`] is absent, so `..Default::default()` never reports a made-up value.
///
/// ```
/// use telemetry_core::{CollectError, Reading, Section};
///
/// /// Graphics processors.
/// #[derive(Default, Section)]
/// #[section(reason = "Tells which drivers to test with")]
/// struct AcmeGpu {
///     /// Memory of the first processor.
///     #[section(unit = "bytes")]
///     memory: Reading<u64>,
///     /// Whether the driver is the vendor's own.
///     is_own_driver: Reading<bool>,
/// }
///
/// let gpu = AcmeGpu { memory: 8_589_934_592.into(), ..AcmeGpu::default() };
/// assert_eq!(gpu.memory, Reading::Value(8_589_934_592));
/// assert_eq!(gpu.is_own_driver, Reading::Absent(CollectError::NotSupplied));
/// ```
#[doc(alias = "optional", alias = "absent")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Reading<T> {
    /// The value.
    Value(T),
    /// There is no value. The report's outcome has the reason.
    Absent(CollectError),
    /// The field does not apply here. The report omits it without a log entry.
    NotApplicable,
}

impl<T> Reading<T> {
    /// The value, if there is one.
    #[must_use]
    pub const fn value(&self) -> Option<&T> {
        match self {
            Self::Value(value) => Some(value),
            Self::Absent(_) | Self::NotApplicable => None,
        }
    }

    /// Converts the value. An absent one stays absent.
    #[must_use]
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Reading<U> {
        match self {
            Self::Value(value) => Reading::Value(convert(value)),
            Self::Absent(error) => Reading::Absent(error),
            Self::NotApplicable => Reading::NotApplicable,
        }
    }

    /// This reading if it has a value, else `other`.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        match self {
            Self::Value(_) => self,
            Self::Absent(_) | Self::NotApplicable => other,
        }
    }
}

/// Absent, because nothing supplied it.
impl<T> Default for Reading<T> {
    fn default() -> Self {
        Self::Absent(CollectError::NotSupplied)
    }
}

impl<T> From<T> for Reading<T> {
    fn from(value: T) -> Self {
        Self::Value(value)
    }
}

impl<T> From<Result<T, CollectError>> for Reading<T> {
    fn from(result: Result<T, CollectError>) -> Self {
        match result {
            Ok(value) => Self::Value(value),
            Err(CollectError::NotApplicable) => Self::NotApplicable,
            Err(error) => Self::Absent(error),
        }
    }
}

/// `None` means that the field does not apply.
impl<T> From<Option<T>> for Reading<T> {
    fn from(option: Option<T>) -> Self {
        option.map_or(Self::NotApplicable, Self::Value)
    }
}

/// A duration in .NET's constant format `[d.]hh:mm:ss[.fffffff]`, in ticks of 100 ns.
///
/// ```
/// use std::time::Duration;
/// use telemetry_core::value::TimeSpan;
///
/// assert_eq!(TimeSpan::from(Duration::from_secs(3600)).to_string(), "01:00:00");
/// assert_eq!(TimeSpan::from(Duration::new(90_000, 12_345_678)).to_string(), "1.01:00:00.0123456");
/// ```
#[doc(alias = "duration")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TimeSpan(Duration);

impl From<Duration> for TimeSpan {
    fn from(span: Duration) -> Self {
        Self(span)
    }
}

impl fmt::Display for TimeSpan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0.as_secs();
        let (days, hours, minutes) = (seconds / 86_400, seconds / 3_600 % 24, seconds / 60 % 60);
        if days > 0 {
            write!(f, "{days}.")?;
        }
        write!(f, "{hours:02}:{minutes:02}:{:02}", seconds % 60)?;
        match self.0.subsec_nanos() / 100 {
            0 => Ok(()),
            ticks => write!(f, ".{ticks:07}"),
        }
    }
}
