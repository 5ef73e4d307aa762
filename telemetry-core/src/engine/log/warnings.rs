//! Rate-limits warnings, so that a persistent failure doesn't flood the host's log.

use std::cell::RefCell;
use std::collections::HashMap;
use std::fmt::Display;
use std::time::Duration;

use tokio::time::Instant;

/// The rate-limit key for failures to log a report.
pub(crate) const LOG: &str = "log";
/// The rate-limit key for unknown consent.
pub(crate) const CONSENT: &str = "consent";
/// The rate-limit key for state directory failures.
pub(crate) const STATE: &str = "state";

/// How often the warning for a persistent failure is repeated.
const WARN_INTERVAL: Duration = Duration::from_hours(7 * 24);

/// Tracks ongoing failures. A warning is due when a failure first occurs, and then once a week.
///
/// Failures are keyed by *subject*: one of the constants above, or the name of a sink, setting or section.
#[derive(Default)]
pub(crate) struct Warnings {
    failures: RefCell<HashMap<String, OngoingFailure>>,
}

struct OngoingFailure {
    warned_at: Instant,
    /// The number of consecutive failures.
    count: u32,
}

impl Warnings {
    /// Records a failure or a recovery. Returns whether a warning is due.
    pub(crate) fn record(&self, subject: impl Display, is_broken: bool) -> bool {
        if is_broken {
            return self.record_failure(subject);
        }
        self.record_recovery(subject);
        false
    }

    /// Returns whether a warning is due.
    pub(crate) fn record_failure(&self, subject: impl Display) -> bool {
        let subject = subject.to_string();
        let now = Instant::now();

        let mut failures = self.failures.borrow_mut();
        let Some(failure) = failures.get_mut(&subject) else {
            failures.insert(subject, OngoingFailure { warned_at: now, count: 1 });
            return true;
        };

        failure.count = failure.count.saturating_add(1);
        let is_due = now.duration_since(failure.warned_at) >= WARN_INTERVAL;
        if is_due {
            failure.warned_at = now;
        }
        is_due
    }

    /// Clears the subject's failure, and returns the number of consecutive failures before it recovered.
    pub(crate) fn record_recovery(&self, subject: impl Display) -> u32 {
        self.failures.borrow_mut().remove(&subject.to_string()).map_or(0, |failure| failure.count)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn persistent_failure_warns_once_a_week() {
        let warnings = Warnings::default();

        let mut days_with_a_warning = Vec::new();
        for day in 0..30 {
            if warnings.record_failure("disk") {
                days_with_a_warning.push(day);
            }
            advance(Duration::from_hours(24)).await;
        }
        assert_eq!(days_with_a_warning, [0, 7, 14, 21, 28]);
        assert!(warnings.record_failure("network"), "each subject counts for itself");
        assert_eq!(warnings.record_recovery("disk"), 30);

        assert!(warnings.record_failure("disk"), "after a recovery, a failure is new");
        assert_eq!(warnings.record_recovery("disk"), 1);
    }
}
