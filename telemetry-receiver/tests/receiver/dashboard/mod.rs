//! The dashboard's pages, filters and downloads.

mod browser;
mod churn;
mod field_pages;
mod field_tables;
mod long_periods;
mod main_features;
mod missing_data;
mod overview;
mod overview_cache;
mod public;
mod shared_links;
mod value_history;
mod version_suffixes;
mod warnings;
