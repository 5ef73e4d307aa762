//! What follows installations from day to day: when they arrived, what changed, and who downgraded.

pub(crate) mod cohorts;
pub(crate) mod deltas;
mod downgrades;
