//! Parses and normalizes the values in reports: days, versions, numbers, identifiers, JSON and the paths in it.

pub(crate) mod day;
pub(crate) mod digit_groups;
pub(crate) mod field_path;
pub(crate) mod fields;
pub(crate) mod identifier;
pub(crate) mod json;
pub(crate) mod ranges;
pub(crate) mod version;
