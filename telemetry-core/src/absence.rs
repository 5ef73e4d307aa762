//! Sections and fields that are missing from a report, and why.

use std::env::VarError;
use std::io::ErrorKind;
use std::num::{ParseIntError, TryFromIntError};
use std::str::{ParseBoolError, Utf8Error};
use std::string::FromUtf8Error;
use std::time::{Duration, SystemTime, SystemTimeError};
use std::{fmt, io};

use crate::text::{HumanDuration, joined};
use crate::{Line, ParseIdentifierError, ParseTagError, ParseVersionError};

/// A section or field that is missing from a report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Absence {
    path: String,
    cause: AbsenceCause,
}

/// Why a section or field is missing. `Display` writes one line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AbsenceCause {
    /// The provider or the host's source returned this error.
    #[error("{}", Line::new(.0))]
    Collect(CollectError),
    /// The provider panicked.
    #[error("it panicked")]
    Panicked,
    /// The provider did not answer before its deadline.
    #[error("timed out after {} s", deadline.as_secs())]
    Late {
        /// The deadline.
        deadline: Duration,
    },
    /// An earlier call of the provider still blocks its thread. The engine does not call it again until that call
    /// returns.
    #[error("still blocked in an earlier call")]
    Stuck,
    /// The process can't start another thread.
    #[error("can't start another thread")]
    NoThread,
    /// The provider returned an empty map.
    #[error("the map is empty")]
    Empty,
    /// The provider returned values that do not match the section's declaration.
    #[error("its values don't match its declaration")]
    Undeclared,
    /// The section or the whole report exceeds the size limit.
    #[error("too large at {bytes} bytes")]
    TooLarge {
        /// The size of the section.
        bytes: usize,
    },
    /// The section conflicts with another one. The line names it and the fix.
    #[error("{0}")]
    Conflict(Line),
    /// The version has four numbers that are also an IP address of this machine.
    #[deprecated(note = "the engine no longer compares versions with addresses")]
    #[error("it matches one of this machine's IP addresses")]
    OwnAddress,
    /// The operator excluded it.
    #[error("excluded by the operator")]
    RefusedByOperator,
    /// The operator excluded a required field of the section.
    #[error("the operator excluded the required field {field}")]
    RequiredFieldRefused {
        /// The field's name on the wire.
        field: &'static str,
    },
    /// It is new. The operator first gets time to read about it in the notice.
    #[error("newly added, held back for another {}", HumanDuration::until(*until))]
    HeldBack {
        /// Until when.
        until: SystemTime,
    },
    /// A required field of the section is held back.
    #[error("the new required field {field} is held back for another {}", HumanDuration::until(*until))]
    RequiredFieldHeldBack {
        /// The field's name on the wire.
        field: &'static str,
        /// Until when.
        until: SystemTime,
    },
}

impl Absence {
    /// The path in the report: `version`, `cluster` or `cluster.nodeState`.
    #[must_use]
    pub fn path(&self) -> &str {
        &self.path
    }

    /// Why it is missing.
    #[must_use]
    pub fn cause(&self) -> &AbsenceCause {
        &self.cause
    }

    pub(crate) fn new(path: impl Into<String>, cause: impl Into<AbsenceCause>) -> Self {
        Self { path: path.into(), cause: cause.into() }
    }
}

impl fmt::Display for Absence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.path, self.cause)
    }
}

impl From<CollectError> for AbsenceCause {
    fn from(error: CollectError) -> Self {
        Self::Collect(error)
    }
}

/// The paths with the same cause, and that cause in brackets: `uptime, database (timed out after 5 s)`.
pub(crate) fn by_cause(absences: &[Absence]) -> impl Iterator<Item = String> {
    // The causes keep the order in which they first appear.
    let mut causes: Vec<&AbsenceCause> = Vec::new();
    for Absence { cause, .. } in absences {
        if !causes.contains(&cause) {
            causes.push(cause);
        }
    }

    causes.into_iter().map(|cause| {
        let paths: Vec<_> = absences.iter().filter(|absence| absence.cause == *cause).map(Absence::path).collect();
        format!("{} ({cause})", joined(&paths, ", "))
    })
}

/// Why a section or a field has no value. The reasons are constants, so that no collected value can leak into a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
#[non_exhaustive]
pub enum CollectError {
    /// The host does not supply it, and there is no other source.
    #[error("not provided by the application")]
    NotSupplied,
    /// It does not apply here. The report omits it without a log entry.
    #[error("not applicable")]
    NotApplicable,
    /// The thing to describe does not exist or is switched off.
    #[error("{0}")]
    NotThere(&'static str),
    /// The source can't be reached or read at the moment.
    #[error("{0}")]
    Unavailable(&'static str),
    /// Missing permission to read the source.
    #[error("{0}")]
    Denied(&'static str),
    /// Authentication failed: a wrong password or certificate.
    #[error("{0}")]
    Unauthenticated(&'static str),
    /// The source returned an invalid value.
    #[error("{0}")]
    Invalid(&'static str),
}

/// Lets `?` return errors. A string literal becomes [`CollectError::Unavailable`]. Errors of the standard library become a
/// constant text for their kind, because their own text could contain collected values.
///
/// ```
/// use telemetry_core::CollectError;
///
/// fn device_count(file: &str) -> Result<u64, CollectError> {
///     let text = std::fs::read_to_string(file)?;
///     let (_, count) = text.split_once("count: ").ok_or("the driver names no count")?;
///     Ok(count.trim().parse()?)
/// }
///
/// assert_eq!(device_count("/proc/driver/acme"), Err(CollectError::NotThere("not found")));
/// ```
impl<T: ConstantText> From<T> for CollectError {
    fn from(error: T) -> Self {
        error.into_error()
    }
}

/// Lets the compiler explain why other errors can't be converted.
#[doc(hidden)]
#[diagnostic::on_unimplemented(
    message = "`{Self}` can't be converted to a `CollectError`, because its text could contain collected values",
    label = "write a constant text: `.map_err(|_| \"the driver can't be read\")?`"
)]
pub trait ConstantText {
    fn into_error(self) -> CollectError;
}

impl ConstantText for &'static str {
    fn into_error(self) -> CollectError {
        CollectError::Unavailable(self)
    }
}

impl ConstantText for io::Error {
    fn into_error(self) -> CollectError {
        match self.kind() {
            ErrorKind::NotFound => CollectError::NotThere("not found"),
            ErrorKind::PermissionDenied => CollectError::Denied("permission denied"),
            ErrorKind::InvalidData | ErrorKind::UnexpectedEof => CollectError::Invalid("invalid data"),
            ErrorKind::ConnectionRefused => CollectError::Unavailable("connection refused"),
            ErrorKind::TimedOut => CollectError::Unavailable("timed out"),
            _ => CollectError::Unavailable("I/O error"),
        }
    }
}

/// For each error type, the variant of `CollectError` and the text that it becomes.
macro_rules! constant_texts {
    ($($error:ty: $kind:ident $text:literal;)*) => { $(
        impl ConstantText for $error {
            fn into_error(self) -> CollectError {
                CollectError::$kind($text)
            }
        }
    )* };
}

constant_texts! {
    ParseIntError: Invalid "invalid number";
    ParseBoolError: Invalid "expected true or false";
    TryFromIntError: Invalid "number out of range";
    Utf8Error: Invalid "invalid UTF-8";
    FromUtf8Error: Invalid "invalid UTF-8";
    SystemTimeError: Invalid "the system clock went backwards";
    VarError: NotThere "the environment variable is not set";
    ParseIdentifierError: Invalid "invalid identifier";
    ParseTagError: Invalid "invalid release tag";
    ParseVersionError: Invalid "invalid version";
}
