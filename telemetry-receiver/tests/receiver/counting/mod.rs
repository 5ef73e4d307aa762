//! How reports become daily totals, and whether those are right.

mod clusters;
mod expired_days;
mod failover;
mod latest_count;
mod node_names;
mod random_queries;
mod recount;
mod rollup;
mod storage;
