//! Parses option values. The server returns them as the operator typed them.

use telemetry_core::{CollectError, Label};

use crate::{AuthenticationType, AuthorizationType, RunProjections};

/// Parses `true` or `false`, ignoring case and surrounding whitespace.
///
/// # Errors
///
/// Returns [`CollectError::Invalid`] for any other input.
pub fn read_flag(text: &str) -> Result<bool, CollectError> {
    text.trim().to_ascii_lowercase().parse().map_err(|_| INVALID_FLAG)
}

const INVALID_FLAG: CollectError = CollectError::Invalid("expected the server option to be true or false");

/// Parses a number, ignoring surrounding whitespace.
///
/// # Errors
///
/// Returns [`CollectError::Invalid`] for any other input.
pub fn read_number(text: &str) -> Result<u32, CollectError> {
    text.trim().parse().map_err(|_| INVALID_NUMBER)
}

const INVALID_NUMBER: CollectError = CollectError::Invalid("expected the server option to be an integer");

impl RunProjections {
    /// Parses the option's value, which is either a case-insensitive name or its numeric equivalent.
    ///
    /// # Errors
    ///
    /// Returns [`CollectError::Invalid`] for any other input.
    pub fn read(text: &str) -> Result<Self, CollectError> {
        Self::parse(text.trim()).or_else(|| Self::from_number(text)).ok_or(INVALID_PROJECTIONS)
    }

    fn from_number(text: &str) -> Option<Self> {
        let number = read_number(text).ok()?;
        Self::ALL.get(usize::try_from(number).ok()?).copied()
    }
}

const INVALID_PROJECTIONS: CollectError = CollectError::Invalid("expected the server option to be None, System or All");

impl AuthorizationType {
    /// Parses the option's value. Plugin names map to `Other`.
    #[must_use]
    pub fn read(text: &str) -> Self {
        Self::parse(text.trim()).unwrap_or(Self::Other)
    }
}

impl AuthenticationType {
    /// Parses the option's value. Unrecognized plugin names map to `Other`.
    #[must_use]
    pub fn read(text: &str) -> Self {
        Self::parse(text.trim()).unwrap_or(Self::Other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_are_case_insensitive() {
        assert_eq!(["True", "FALSE", " true "].map(read_flag), [Ok(true), Ok(false), Ok(true)]);
        assert_eq!(["1", "yes", "", "********"].map(read_flag), [Err(INVALID_FLAG); 4]);
    }

    #[test]
    fn numbers_must_be_non_negative_integers() {
        assert_eq!(["3", " 5 "].map(read_number), [Ok(3), Ok(5)]);
        assert_eq!(["-1", "3.0", "4294967296", ""].map(read_number), [Err(INVALID_NUMBER); 4]);
    }

    #[test]
    fn run_projections_is_parsed_by_name_or_number() {
        let all = RunProjections::ALL.iter().map(|projections| Ok(*projections));
        assert!(all.clone().eq(["None", "system", "ALL "].map(RunProjections::read)));
        assert!(all.eq(["0", "1", "2"].map(RunProjections::read)));
        assert_eq!(["3", "", "Some"].map(RunProjections::read), [Err(INVALID_PROJECTIONS); 3]);
    }

    #[test]
    fn custom_plugin_names_are_reported_as_other() {
        let read = ["LDAPS", "acme-single-sign-on"].map(AuthenticationType::read);
        assert_eq!(read, [AuthenticationType::Ldaps, AuthenticationType::Other]);
    }
}
