//! Decides which sections of a sent report have failed, and warns of them.
//!
//! Most faults, such as a wrong password, fail a section at once. `Unavailable` doesn't, because a restart or a leader
//! election causes it on a healthy server. Those are over by the next report, so the section fails if it is still
//! missing then:
//!
//! | Report | 1 | 2 | 3 | 4 | 5 |
//! |---|---|---|---|---|---|
//! | The server is | unavailable | up | unavailable | unavailable | up |
//! | The section fails | no | no | no | yes | no |
//!
//! This applies only to providers that ask a server. Others can be unavailable forever on a healthy machine, as for a
//! missing device, because any string literal converts to `Unavailable`.

use std::cell::RefCell;

use crate::engine::log::Log;
use crate::engine::registry::RegisteredProvider;
use crate::{Absence, AbsenceCause, CollectError, Field, Line, Outcome, Placement};

pub(in crate::engine) struct FailedSections {
    /// The sections and top-level fields whose provider asks a server. The host's own `version` isn't among them.
    server_paths: Vec<&'static str>,
    /// The paths that had failed or were unavailable in the last sent report. They aren't saved across restarts.
    last_problems: RefCell<Vec<String>>,
}

impl FailedSections {
    pub(in crate::engine) fn new(providers: &[RegisteredProvider]) -> Self {
        let mut server_paths = Vec::new();
        for provider in providers.iter().filter(|provider| provider.asks_a_server) {
            let section = &provider.declaration;
            match section.placement() {
                Placement::Object => server_paths.push(section.name()),
                Placement::TopLevel => server_paths.extend(section.fields().iter().map(Field::name)),
            }
        }
        Self { server_paths, last_problems: RefCell::default() }
    }

    /// Records what a sent report omitted, and returns its failed sections.
    pub(in crate::engine) fn record(&self, absent: &[Absence]) -> Vec<Absence> {
        let earlier_problems = self.last_problems.take();

        let mut problems = Vec::new();
        let mut failed = Vec::new();
        for absence in absent.iter().filter(|absence| absence.is_fault() || self.is_outage(absence)) {
            let path = absence.path().to_owned();
            if absence.is_fault() || earlier_problems.contains(&path) {
                failed.push(absence.clone());
            }
            problems.push(path);
        }

        self.last_problems.replace(problems);
        failed
    }

    /// Returns `true` if a whole section or a top-level field was omitted because its server was unavailable.
    fn is_outage(&self, absence: &Absence) -> bool {
        let is_unavailable = matches!(absence.cause(), AbsenceCause::Collect(CollectError::Unavailable(_)));
        is_unavailable && self.server_paths.contains(&absence.path())
    }
}

/// Warns of each failed section once per start, and then weekly.
///
/// Recoveries aren't recorded, so that an intermittent timeout doesn't warn more often.
pub(super) async fn warn_of_failed_sections(outcome: &Outcome, log: &mut Log<'_>) {
    for absence in outcome.failed_sections() {
        let section = absence.path();
        let warning = Line::new(format_args!("Can't collect the telemetry section {section}: {}", absence.cause()));

        // Each of a provider's errors needs its own fix, so an earlier timeout must not hide a wrong password.
        let subject = match absence.cause() {
            AbsenceCause::Collect(error) => format!("section {section}: {error}"),
            _ => format!("section {section}"),
        };
        log.warn(subject, warning).await;
    }
}
