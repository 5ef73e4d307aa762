//! Accepting reports, including unusual ones.

mod bad_input;
mod endpoint;
mod odd_values;
