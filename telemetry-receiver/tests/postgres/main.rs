//! Reruns the shared receiver tests on PostgreSQL, and adds PostgreSQL-only ones. All of them need Linux.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests")]

#[path = "../receiver/answers.rs"]
mod answers;
mod commits;
#[path = "../receiver/concurrency.rs"]
mod concurrency;
mod copying;
#[path = "../receiver/damage.rs"]
mod damage;
#[path = "../receiver/dashboard.rs"]
mod dashboard;
mod database;
mod encryption;
#[path = "../receiver/highlights.rs"]
mod highlights;
#[path = "../receiver/import_and_erase.rs"]
mod import_and_erase;
#[path = "../receiver/kills.rs"]
mod kills;
mod manual;
mod outages;
mod passwords;
mod plans;
mod pooling;
#[allow(dead_code, reason = "some of it is for the tests of single fields")]
#[path = "../receiver/recount.rs"]
mod recount;
#[path = "../receiver/released.rs"]
mod released;
mod roles;
mod schemas;
mod sequences;
mod several;
#[path = "../receiver/storing.rs"]
mod storing;
#[allow(dead_code, reason = "some of it is for SQLite")]
#[path = "../receiver/support.rs"]
mod support;
mod upgrading;

telemetry_core::link!(telemetry_providers);
