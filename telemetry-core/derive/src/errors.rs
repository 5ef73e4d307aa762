//! Accumulates compile errors.

use syn::{DeriveInput, Error, Result};

/// Collects errors, so that the user sees all of them in one build.
#[derive(Default)]
pub(crate) struct Errors(Option<Error>);

impl Errors {
    /// Returns the value, or keeps the error for [`Errors::finish`].
    pub(crate) fn check<T>(&mut self, result: Result<T>) -> Option<T> {
        result.map_err(|error| self.add(error)).ok()
    }

    pub(crate) fn add(&mut self, error: Error) {
        match &mut self.0 {
            Some(earlier) => earlier.combine(error),
            None => self.0 = Some(error),
        }
    }

    /// Returns the combined errors, if there are any.
    pub(crate) fn finish(self) -> Result<()> {
        self.0.map_or(Ok(()), Err)
    }

    /// Returns the combined errors, including any in `last`. If there are none, returns the value of `last`.
    pub(crate) fn finish_with<T>(self, last: Result<T>) -> Result<T> {
        let Some(mut earlier) = self.0 else { return last };
        if let Err(error) = last {
            earlier.combine(error);
        }
        Err(earlier)
    }
}

/// Rejects generic parameters, because the declaration is a constant and can't be generic.
pub(crate) fn reject_generics(input: &DeriveInput, what: &str) -> Result<()> {
    if input.generics.params.is_empty() {
        return Ok(());
    }

    let message = format!("{what} can't have type parameters or lifetimes. Fix: use concrete, owned types");
    Err(Error::new_spanned(&input.generics, message))
}
