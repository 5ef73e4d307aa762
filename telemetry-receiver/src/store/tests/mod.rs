//! Tests of the store without a receiver. Most have a small history that a reader can follow; `random` has large ones.

mod active_installations;
mod aggregate;
mod counter_sums;
mod deltas;
mod erase;
mod layers;
mod random;
mod retention;
mod rule_changes;
mod sets;
mod support;
mod verify;
