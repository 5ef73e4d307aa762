//! Catalogues: drafting, storing and changing them, and the fields that they lack or ban.

mod bans;
mod command;
mod field_types;
mod mistakes;
mod stored;
mod unknown_fields;
