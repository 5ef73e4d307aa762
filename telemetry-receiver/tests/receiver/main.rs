//! End-to-end tests of the receiver binary, with real sockets and a real database.
//!
//! These tests need Linux, because they freeze the receiver's clock with `LD_PRELOAD`. The cross-platform tests are in
//! `../every_system.rs`.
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
