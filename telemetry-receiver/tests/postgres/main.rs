//! Reruns the shared receiver tests on PostgreSQL, and adds PostgreSQL-only ones. All of them need Linux.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests")]

#[path = "../receiver/ingest/bad_input.rs"]
mod bad_input;
#[path = "../receiver/catalogue/bans.rs"]
mod bans;
#[path = "../receiver/catalogue/mistakes.rs"]
mod catalogue_mistakes;
#[path = "../receiver/counting/clusters.rs"]
mod clusters;
mod commits;
#[path = "../receiver/resilience/concurrency.rs"]
mod concurrency;
mod copy;
#[path = "../receiver/maintenance/copy_retention.rs"]
mod copy_retention;
#[path = "../receiver/figures/counter_labels.rs"]
mod counter_labels;
#[path = "../receiver/resilience/damaged_sets.rs"]
mod damaged_sets;
#[path = "../receiver/dashboard/main_features.rs"]
mod dashboard;
mod database;
#[path = "../receiver/figures/departures_model.rs"]
mod departures_model;
#[path = "../receiver/maintenance/erase.rs"]
mod erase;
#[path = "../receiver/counting/expired_days.rs"]
mod expired_days;
#[path = "../receiver/catalogue/field_types.rs"]
mod field_types;
#[allow(dead_code, reason = "some of it is for SQLite")]
#[path = "../receiver/fixtures/mod.rs"]
mod fixtures;
#[path = "../receiver/maintenance/guides.rs"]
mod guides;
#[path = "../receiver/figures/highlights.rs"]
mod highlights;
#[path = "../receiver/import/previous_collector.rs"]
mod import;
#[path = "../receiver/import/columns.rs"]
mod import_columns;
#[path = "../receiver/import/matching.rs"]
mod import_matching;
#[path = "../receiver/ingest/endpoint.rs"]
mod ingest;
#[path = "../receiver/resilience/kills.rs"]
mod kills;
#[path = "../receiver/counting/latest_count.rs"]
mod latest_count;
#[path = "../receiver/dashboard/long_periods.rs"]
mod long_periods;
mod manual;
mod migrations;
mod multiple_receivers;
#[path = "../receiver/counting/node_names.rs"]
mod node_names;
#[path = "../receiver/ingest/odd_values.rs"]
mod odd_values;
mod outages;
mod passwords;
mod pooling;
mod query_plans;
#[path = "../receiver/figures/rates.rs"]
mod rates;
#[path = "../receiver/counting/recount.rs"]
mod recount;
mod roles;
mod schemas;
mod sequences;
#[path = "../receiver/counting/storage.rs"]
mod storage;
#[path = "../receiver/catalogue/stored.rs"]
mod stored_catalogue;
#[allow(dead_code, reason = "some of it is for SQLite")]
#[path = "../receiver/support.rs"]
mod support;
mod tls;
#[path = "../receiver/maintenance/upgrades.rs"]
mod upgrades;
#[path = "../receiver/dashboard/value_history.rs"]
mod value_history;

telemetry_core::link!(telemetry_providers);
