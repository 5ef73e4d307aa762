//! Only the core makes a report. In one file with a forged delivery, this error would hide the other.

use telemetry_core::Report;

fn forge() -> Report {
    Report::seal(String::new(), None, Vec::new())
}

fn main() {}
