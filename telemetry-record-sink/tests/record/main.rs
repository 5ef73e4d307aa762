//! Integration tests for the report history.
#![allow(clippy::unwrap_used, clippy::panic, clippy::print_stdout, reason = "tests")]

mod processes;
mod reports;
