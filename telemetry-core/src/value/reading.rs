//! Values that may be absent.

use crate::CollectError;

/// The value of a field that may be absent.
///
/// Use `into` to create one from a value, a `Result` or an `Option`, where `None` means that the field doesn't apply.
/// The [`Default`] value is absent, so `..Default::default()` never reports a made-up value.
///
/// ```
/// use telemetry_core::{CollectError, Reading, Section};
///
/// /// Graphics processors.
/// #[derive(Default, Section)]
/// #[section(reason = "Shows which drivers to test with")]
/// struct AcmeGpu {
///     /// The first GPU's memory.
///     #[section(unit = "bytes")]
///     memory: Reading<u64>,
///     /// Whether the vendor's own driver is in use.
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
    /// The value is present.
    Value(T),
    /// The value is missing. The reason appears in the report's outcome.
    Absent(CollectError),
    /// The field doesn't apply to this installation. It is omitted from the report without a log entry.
    NotApplicable,
}

impl<T> Reading<T> {
    /// Returns the value, if there is one.
    #[must_use]
    pub const fn value(&self) -> Option<&T> {
        match self {
            Self::Value(value) => Some(value),
            Self::Absent(_) | Self::NotApplicable => None,
        }
    }

    /// Applies `convert` to the value, if there is one.
    #[must_use]
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Reading<U> {
        match self {
            Self::Value(value) => Reading::Value(convert(value)),
            Self::Absent(error) => Reading::Absent(error),
            Self::NotApplicable => Reading::NotApplicable,
        }
    }

    /// Returns this reading if it has a value, and `other` otherwise.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        match self {
            Self::Value(_) => self,
            Self::Absent(_) | Self::NotApplicable => other,
        }
    }
}

/// Returns an absent reading with the cause [`CollectError::NotSupplied`].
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

/// Converts `None` to [`Reading::NotApplicable`].
impl<T> From<Option<T>> for Reading<T> {
    fn from(option: Option<T>) -> Self {
        option.map_or(Self::NotApplicable, Self::Value)
    }
}
