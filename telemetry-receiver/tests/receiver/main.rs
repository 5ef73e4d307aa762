//! The real program, over real sockets, with a real database.
//!
//! These tests need Linux, because they stop the program's clock with `LD_PRELOAD`. `../every_system.rs` runs the
//! program on the other systems, too.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests")]

mod answers;
mod browser;
mod churn;
mod clocks;
mod concurrency;
mod counters;
mod counting;
mod damage;
mod dashboard;
mod database;
mod details;
mod highlights;
mod import_and_erase;
mod interfaces;
mod kills;
mod maintenance;
mod mistakes;
mod overview;
mod owners;
mod products;
mod public;
mod questions;
mod recount;
mod released;
mod restoring;
mod running;
mod sharing;
mod storing;
mod support;
mod unknown;
mod unknown_days;
mod values;
mod versions;
mod warnings;

telemetry_core::link!(telemetry_providers);
