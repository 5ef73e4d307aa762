//! Integration tests for the core. Registration is process-wide, so its tests are a separate binary, `registry.rs`.

#![allow(missing_docs, unreachable_pub, clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "tests")]

#[path = "../common/mod.rs"]
mod common;

mod builder;
mod catalogue;
mod compile_fail;
mod config_errors;
mod consent;
mod consent_properties;
mod context_blocking;
mod counters;
mod delivery;
mod descriptions;
mod excluded;
mod features;
mod fields_file;
mod handle;
mod handover;
mod hung_plugins;
mod merged_sections;
mod notice;
mod observers;
mod one_line_notice;
mod outages;
mod owned_runtimes;
mod previews;
mod providers;
mod rates;
mod retries_and_receipts;
mod sections;
mod send_to;
mod server_uptime;
mod spawn_local;
mod state;
// These tests need `sh`, `ulimit` and `/proc`.
#[cfg(target_os = "linux")]
mod subprocess;
mod task_budget;
