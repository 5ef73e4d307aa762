//! Follows installations over time: who arrived, who left, and whose values changed. Uses `segment`.

pub(crate) mod churn;
pub(crate) mod cohorts;
pub(crate) mod value_history;
