//! Integration tests for the core. Registration is process-wide, so its tests are a separate binary, `registry.rs`.

#![allow(missing_docs, unreachable_pub, clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "tests")]

#[path = "../common/mod.rs"]
mod common;

mod blocked;
mod blocking;
mod catalogue;
mod compile_fail;
mod config_errors;
mod consent;
mod counters;
mod delivery;
mod descriptions;
mod excluded;
mod features;
mod handle;
mod handover;
mod host;
mod light;
mod notice;
mod observers;
mod one_line_notice;
// These tests need `sh`, `ulimit` and `/proc`.
#[cfg(target_os = "linux")]
mod own_process;
mod parts;
mod previews;
mod providers;
mod receivers;
mod sections;
mod server_uptime;
mod state;
