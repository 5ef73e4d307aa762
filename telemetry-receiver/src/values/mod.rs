//! Days, versions, numbers and JSON, as senders write them and as they are counted.

pub(crate) mod day;
pub(crate) mod digit_groups;
pub(crate) mod fields;
pub(crate) mod identifier;
pub(crate) mod json;
pub(crate) mod ranges;
pub(crate) mod version;
