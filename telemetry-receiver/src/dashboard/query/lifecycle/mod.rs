//! Follows installations over time.

pub(crate) mod churn;
pub(crate) mod cohorts;
pub(crate) mod value_history;
