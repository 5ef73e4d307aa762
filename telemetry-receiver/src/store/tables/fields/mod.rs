//! What a database knows about fields: its catalogue, how it counts each field, and which unknown fields are reported.

pub(crate) mod definitions;
pub(crate) mod field_rules;
mod former_gauges;
mod stored_kind;
pub(crate) mod unknown_fields;
