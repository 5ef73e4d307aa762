//! The receiver as a program: its command line, its log, its files, and its life as a service.

mod cli_errors;
mod compatibility;
mod file_ownership;
mod installed_service;
mod log;
mod serve;
