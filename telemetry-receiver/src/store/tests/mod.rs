//! Tests the store without a running receiver. Most tests use small, readable histories; `random` generates large ones.

mod active_installations;
mod aggregate;
mod counter_sums;
mod deltas;
mod erase;
mod layers;
mod random;
mod release_field;
mod retention;
mod rule_changes;
mod sets;
mod stored_rules;
pub(crate) mod support;
mod verify;
pub(crate) mod visitor;
