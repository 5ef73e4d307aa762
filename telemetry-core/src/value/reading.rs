//! Values that may be absent.

use crate::CollectError;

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
