//! What the rollup stores for each day: its sets, its totals and its state.

pub(crate) mod counter_sums;
pub(crate) mod counts;
pub(crate) mod day_states;
pub(in crate::store) mod field_names;
pub(crate) mod sets;
