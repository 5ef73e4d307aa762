//! Only the core can construct a report. This is a separate file, because its error would hide the delivery's.

use telemetry_core::Report;

fn forge() -> Report {
    Report::seal(String::new(), None, Vec::new())
}

fn main() {}
