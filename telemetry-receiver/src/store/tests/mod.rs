//! Tests of the store without a receiver. Most have a small history that a reader can follow; `random` has large ones.

mod changes;
mod counting;
mod erase;
mod fields;
mod random;
mod retention;
mod sets;
mod sums;
mod support;
mod values;
mod verify;
