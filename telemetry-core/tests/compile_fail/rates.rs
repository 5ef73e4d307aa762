//! `per` must stand on a counter, and name another `Counter` of the same struct.

use telemetry_core::{Counter, CounterBy, Reading, Section, ranges};

ranges!(Seconds: 1, 10);

/// Requests.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Requests {
    /// Requests served.
    served: Counter,
    /// Requests by duration.
    seconds: CounterBy<Seconds>,
    /// Requests served from the cache.
    #[section(name = "hits")]
    from_cache: Counter,
    /// Per a field that doesn't exist.
    #[section(per = "handled")]
    missing: Counter,
    /// Per a field's name in reports.
    #[section(per = "hits")]
    report_name: Counter,
    /// Per a path.
    #[section(per = "requests.served")]
    path: Counter,
    /// Per itself.
    #[section(per = "itself")]
    itself: Counter,
    /// Per a counter with labels.
    #[section(per = "seconds")]
    labels: Counter,
    /// Per a number.
    #[section(per = 1000)]
    number: Counter,
}

// The counters of another struct are out of reach, even if it is a part of the same section.
/// More about requests.
#[derive(Section)]
#[section(name = "requests", reason = "Tells a test what it needs")]
struct Failures {
    /// Requests that failed.
    #[section(per = "served")]
    failed: Counter,
}

/// Connections.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Gauges {
    /// Open connections.
    open: u64,
    /// Idle connections.
    #[section(per = "open")]
    idle: u64,
    /// Refused connections.
    #[section(per = "open")]
    refused: Reading<Counter>,
}

/// Connections.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct PerGauge {
    /// Open connections.
    open: u64,
    /// Refused connections.
    #[section(per = "open")]
    refused: Counter,
}

/// Connections.
#[derive(Section)]
#[section(reason = "Tells a test what it needs", per = "open")]
struct OnStruct {
    /// Opened connections.
    open: Counter,
}

fn main() {}
