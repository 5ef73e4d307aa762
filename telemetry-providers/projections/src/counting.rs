//! Counts projections as the server does. Their names are not kept.

use std::fmt;

use crate::Projections;

/// A projection as the server lists it.
#[derive(Clone, Copy)]
pub struct Projection<'a> {
    /// Its name. Only a `$` at the start matters.
    pub name: &'a str,
    /// `Continuous`, `OneTime` or `Transient`.
    pub mode: &'a str,
    /// Such as `Running` or `Faulted (Enabled)`.
    pub status: &'a str,
}

/// Omits the name, which must not reach a log.
impl fmt::Debug for Projection<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Projection").finish_non_exhaustive()
    }
}

impl Projections {
    /// Counts as the server does.
    ///
    /// Only continuous projections count. A projection whose name begins with `$` is standard, even if a user wrote it.
    /// All others are custom. A projection runs if its status contains `Running`, such as `Stopping/Running`.
    #[must_use]
    pub fn count<'a>(projections: impl IntoIterator<Item = Projection<'a>>) -> Self {
        let mut counts = Self::default();
        for projection in projections {
            counts.add(projection);
        }
        counts
    }

    /// Adds one projection, for lists that are read as a stream.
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

    /// Returns the section of a node that is not the leader: zeros.
    ///
    /// Projections run on the leader. Other nodes report zeros, as in KurrentDB, so that the sum over a cluster is right.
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
    fn a_name_that_begins_with_a_dollar_sign_is_standard() {
        let stopped = Projections { standard_projection_count: 1, total_count: 1, ..Projections::default() };
        assert_eq!(count("$by_category", "Continuous", "Stopped"), stopped);

        let running = Projections { standard_projection_running_count: 1, total_running_count: 1, ..stopped };
        assert_eq!(count("$mine", "Continuous", "Running"), running);
    }

    #[test]
    fn all_other_names_are_custom() {
        let stopped = Projections { custom_projection_count: 1, total_count: 1, ..Projections::default() };
        for name in ["orders", "or$ers", ""] {
            assert_eq!(count(name, "Continuous", "Stopped"), stopped, "{name}");
        }

        let running = Projections { custom_projection_running_count: 1, total_running_count: 1, ..stopped };
        assert_eq!(count("orders", "Continuous", "Running"), running);
    }

    #[test]
    fn only_continuous_projections_count() {
        for mode in ["OneTime", "Transient", "continuous"] {
            assert_eq!(count("orders", mode, "Running"), Projections::default(), "{mode}");
        }
    }

    #[test]
    fn a_projection_runs_if_its_status_contains_running() {
        for status in ["Running", "Stopping/Running", "Faulted/Running (Enabled)"] {
            assert_eq!(count("orders", "Continuous", status).total_running_count, 1, "{status}");
        }
        for status in ["Faulted (Enabled)", "running", "Preparing"] {
            assert_eq!(count("orders", "Continuous", status).total_running_count, 0, "{status}");
        }
    }

    #[test]
    fn other_nodes_report_zeros() {
        assert_eq!(Projections::elsewhere(), Projections::count([]));
    }
}
