//! Finds the causes of an error.

use std::error::Error;
use std::{io, iter};

/// Returns the error and its causes, the innermost last.
pub fn chain<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    iter::successors(Some(error), |&error| direct_cause(error))
}

/// Returns the first error of this type among the error and its causes.
#[must_use]
pub fn find<'a, E: Error + 'static>(error: &'a (dyn Error + 'static)) -> Option<&'a E> {
    chain(error).find_map(|error| error.downcast_ref())
}

/// Like `Error::source`, but doesn't skip the error that an `io::Error` wraps.
fn direct_cause<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a (dyn Error + 'static)> {
    let wrapped = error.downcast_ref().and_then(io::Error::get_ref);
    wrapped.map(|wrapped| wrapped as &'a (dyn Error + 'static)).or_else(|| error.source())
}
