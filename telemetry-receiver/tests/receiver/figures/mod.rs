//! The dashboard's figures for each kind of field, and their comparison between versions.

mod counter_labels;
mod counters;
mod departures;
mod departures_model;
mod field_values;
mod gauges;
mod groups;
mod highlights;
mod idle_and_falling;
mod lifetime_totals;
mod patch_versions;
mod rates;
mod versions;
