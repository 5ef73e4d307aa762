//! Reruns the shared receiver tests on PostgreSQL, and adds PostgreSQL-only ones. All of them need Linux.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests")]

#[path = "../receiver/bad_input.rs"]
mod bad_input;
#[path = "../receiver/bans.rs"]
mod bans;
#[path = "../receiver/catalogue_mistakes.rs"]
mod catalogue_mistakes;
#[path = "../receiver/clusters.rs"]
mod clusters;
mod commits;
#[path = "../receiver/concurrency.rs"]
mod concurrency;
mod copy;
#[path = "../receiver/copy_retention.rs"]
mod copy_retention;
#[path = "../receiver/counter_labels.rs"]
mod counter_labels;
#[path = "../receiver/damaged_sets.rs"]
mod damaged_sets;
#[path = "../receiver/dashboard.rs"]
mod dashboard;
mod database;
#[path = "../receiver/erase.rs"]
mod erase;
#[path = "../receiver/expired_days.rs"]
mod expired_days;
#[path = "../receiver/field_types.rs"]
mod field_types;
#[allow(dead_code, reason = "some of it is for SQLite")]
#[path = "../receiver/fixtures.rs"]
mod fixtures;
#[path = "../receiver/guides.rs"]
mod guides;
#[path = "../receiver/highlights.rs"]
mod highlights;
#[path = "../receiver/import.rs"]
mod import;
#[path = "../receiver/import_columns.rs"]
mod import_columns;
#[path = "../receiver/import_matching.rs"]
mod import_matching;
#[path = "../receiver/ingest.rs"]
mod ingest;
#[path = "../receiver/kills.rs"]
mod kills;
#[path = "../receiver/latest_count.rs"]
mod latest_count;
#[path = "../receiver/long_periods.rs"]
mod long_periods;
mod manual;
mod migrations;
mod multiple_receivers;
#[path = "../receiver/node_names.rs"]
mod node_names;
#[path = "../receiver/odd_values.rs"]
mod odd_values;
mod outages;
mod passwords;
mod pooling;
mod query_plans;
#[path = "../receiver/rates.rs"]
mod rates;
#[allow(dead_code, reason = "some of it is for the tests of single fields")]
#[path = "../receiver/recount.rs"]
mod recount;
mod roles;
mod schemas;
mod sequences;
#[path = "../receiver/storage.rs"]
mod storage;
#[path = "../receiver/stored_catalogue.rs"]
mod stored_catalogue;
#[allow(dead_code, reason = "some of it is for SQLite")]
#[path = "../receiver/support.rs"]
mod support;
mod tls;
#[path = "../receiver/upgrades.rs"]
mod upgrades;
#[path = "../receiver/value_history.rs"]
mod value_history;

telemetry_core::link!(telemetry_providers);
