//! Fatal command errors.

use std::error::Error;

/// A user-facing error that explains what went wrong and how to fix it.
pub(crate) type BoxError = Box<dyn Error + Send + Sync>;

/// An error that may go away on retry, without any change to options or files.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Transient(pub(crate) String);
