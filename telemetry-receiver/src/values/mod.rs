//! Parses and normalizes the values in reports: days, versions, numbers, identifiers and JSON.

pub(crate) mod day;
pub(crate) mod digit_groups;
pub(crate) mod fields;
pub(crate) mod identifier;
pub(crate) mod json;
pub(crate) mod ranges;
pub(crate) mod version;
