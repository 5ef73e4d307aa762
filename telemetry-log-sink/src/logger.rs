//! Falls back to the `log` crate if there is no `tracing` subscriber. Requires the `log` feature.

pub(crate) use backend::{NO_LOG, is_enabled, is_installed, write};

#[cfg(feature = "log")]
mod backend {
    use std::fmt;

    use log::LevelFilter;
    use tracing::Level;

    /// `log` can't tell a missing logger from one that is turned off, such as `env_logger` with `RUST_LOG=off`.
    pub(crate) const NO_LOG: &str =
        "logging is turned off, or this program hasn't set up a `tracing` subscriber or a `log` logger";

    const TARGET: &str = "telemetry";

    /// Returns `true` if a logger is installed and not turned off.
    pub(crate) fn is_installed() -> bool {
        log::max_level() != LevelFilter::Off
    }

    pub(crate) fn is_enabled(level: Level) -> bool {
        log::log_enabled!(target: TARGET, to_log_level(level))
    }

    /// Writes a line and returns whether the logger enables its level.
    pub(crate) fn write(level: Level, text: &dyn fmt::Display) -> bool {
        log::log!(target: TARGET, to_log_level(level), "{text}");
        is_enabled(level)
    }

    fn to_log_level(level: Level) -> log::Level {
        match level {
            Level::ERROR => log::Level::Error,
            Level::WARN => log::Level::Warn,
            Level::INFO => log::Level::Info,
            Level::DEBUG => log::Level::Debug,
            Level::TRACE => log::Level::Trace,
        }
    }
}

/// No-op stubs for builds without the `log` feature.
#[cfg(not(feature = "log"))]
mod backend {
    use std::fmt;

    use tracing::Level;

    pub(crate) const NO_LOG: &str =
        "this program hasn't set up a `tracing` subscriber, and telemetry-log-sink was built without its `log` feature";

    pub(crate) fn is_installed() -> bool {
        false
    }

    pub(crate) fn is_enabled(_level: Level) -> bool {
        false
    }

    pub(crate) fn write(_level: Level, _text: &dyn fmt::Display) -> bool {
        false
    }
}
