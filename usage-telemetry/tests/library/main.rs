//! Tests that register no plugins. A registration applies to its whole binary, so `extending` and `server` stay apart.
#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "tests")]

mod child;
mod hosts;
mod light;
mod manual;
mod startup;
mod transparency;
