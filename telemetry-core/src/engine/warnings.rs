//! Keeps a lasting failure from filling the host's log.

use std::cell::RefCell;
use std::collections::HashMap;
use std::fmt::Display;
use std::time::Duration;

use tokio::time::Instant;

/// The subject of failures that keep reports out of the log.
pub(crate) const LOG: &str = "log";
/// The subject of unknown consent.
pub(crate) const CONSENT: &str = "consent";
/// The subject of failures of the state directory.
pub(crate) const STATE: &str = "state";

/// How often a lasting failure is a warning.
const WARN_INTERVAL: Duration = Duration::from_secs(7 * 24 * 3600);

/// Everything that does not work at present. A failure deserves a warning when it begins, and then once a week.
///
/// A *subject* says what fails: it is one of the constants above, or the name of a sink or a setting.
#[derive(Default)]
pub(crate) struct Warnings {
    failures: RefCell<HashMap<String, Failure>>,
}

struct Failure {
    warned_at: Instant,
    /// How often it failed in a row.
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
            failures.insert(subject, Failure { warned_at: now, count: 1 });
            return true;
        };

        failure.count = failure.count.saturating_add(1);
        let is_due = now.duration_since(failure.warned_at) >= WARN_INTERVAL;
        if is_due {
            failure.warned_at = now;
        }
        is_due
    }

    /// Returns how often it had failed in a row.
    pub(crate) fn record_recovery(&self, subject: impl Display) -> u32 {
        self.failures.borrow_mut().remove(&subject.to_string()).map_or(0, |failure| failure.count)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_long_failure_is_one_warning_a_week() {
        let warnings = Warnings::default();

        let mut days_with_a_warning = Vec::new();
        for day in 0..30 {
            if warnings.record_failure("disk") {
                days_with_a_warning.push(day);
            }
            advance(Duration::from_secs(24 * 3600)).await;
        }
        assert_eq!(days_with_a_warning, [0, 7, 14, 21, 28]);
        assert!(warnings.record_failure("network"), "each subject counts for itself");
        assert_eq!(warnings.record_recovery("disk"), 30);

        assert!(warnings.record_failure("disk"), "after a recovery, a failure is new");
        assert_eq!(warnings.record_recovery("disk"), 1);
    }
}
