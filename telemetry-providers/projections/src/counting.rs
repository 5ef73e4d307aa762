//! Counts projections as the server does. Their names are not kept.

use std::fmt;

use crate::Projections;

/// An entry in the server's projection list.
#[derive(Clone, Copy)]
pub struct Projection<'a> {
    /// The projection's name, which is only checked for a leading `$`.
    pub name: &'a str,
    /// The projection's mode: `Continuous`, `OneTime` or `Transient`.
    pub mode: &'a str,
    /// The projection's status, such as `Running` or `Faulted (Enabled)`.
    pub status: &'a str,
}

/// Hides the name, which must never be logged.
impl fmt::Debug for Projection<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Projection").finish_non_exhaustive()
    }
}

impl Projections {
    /// Creates the section by counting projections the same way as the server.
    ///
    /// Only continuous projections are included. A projection is *standard* if its name starts with `$`, even if a user
    /// wrote it, and *custom* otherwise. It is *running* if its status contains `Running`, as in `Stopping/Running`.
    #[must_use]
    pub fn count<'a>(projections: impl IntoIterator<Item = Projection<'a>>) -> Self {
        let mut counts = Self::default();
        for projection in projections {
            counts.add(projection);
        }
        counts
    }

    /// Adds one projection to the counts. Use this to process a list without holding it in memory.
    pub fn add(&mut self, projection: Projection<'_>) {
        if !projection.is_continuous() {
            return;
        }
        let running = u64::from(projection.is_running());

        self.total_count += 1;
        self.total_running_count += running;

        if projection.is_standard() {
            self.standard_projection_count += 1;
            self.standard_projection_running_count += running;
        } else {
            self.custom_projection_count += 1;
            self.custom_projection_running_count += running;
        }
    }

    /// Returns all zeros, which every node except the leader should report.
    ///
    /// Projections run on the leader. As in KurrentDB, the other nodes report zeros so that the cluster's total is
    /// correct.
    #[must_use]
    pub fn elsewhere() -> Self {
        Self::default()
    }
}

impl Projection<'_> {
    fn is_continuous(self) -> bool {
        self.mode == "Continuous"
    }

    fn is_standard(self) -> bool {
        self.name.starts_with('$')
    }

    pub(crate) fn is_running(self) -> bool {
        self.status.contains("Running")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(name: &str, mode: &str, status: &str) -> Projections {
        Projections::count([Projection { name, mode, status }])
    }

    #[test]
    fn dollar_prefixed_projections_are_standard() {
        let stopped = Projections { standard_projection_count: 1, total_count: 1, ..Projections::default() };
        assert_eq!(count("$by_category", "Continuous", "Stopped"), stopped);

        let running = Projections { standard_projection_running_count: 1, total_running_count: 1, ..stopped };
        assert_eq!(count("$mine", "Continuous", "Running"), running);
    }

    #[test]
    fn projections_without_a_dollar_prefix_are_custom() {
        let stopped = Projections { custom_projection_count: 1, total_count: 1, ..Projections::default() };
        for name in ["orders", "or$ers", ""] {
            assert_eq!(count(name, "Continuous", "Stopped"), stopped, "{name}");
        }

        let running = Projections { custom_projection_running_count: 1, total_running_count: 1, ..stopped };
        assert_eq!(count("orders", "Continuous", "Running"), running);
    }

    #[test]
    fn only_continuous_projections_are_counted() {
        for mode in ["OneTime", "Transient", "continuous"] {
            assert_eq!(count("orders", mode, "Running"), Projections::default(), "{mode}");
        }
    }

    #[test]
    fn projection_is_running_if_its_status_contains_running() {
        for status in ["Running", "Stopping/Running", "Faulted/Running (Enabled)"] {
            assert_eq!(count("orders", "Continuous", status).total_running_count, 1, "{status}");
        }
        for status in ["Faulted (Enabled)", "running", "Preparing"] {
            assert_eq!(count("orders", "Continuous", status).total_running_count, 0, "{status}");
        }
    }
}
