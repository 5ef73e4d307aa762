//! Sections and fields that are left out of reports: the operator has excluded them, or they are held back for a time.

use std::time::{Duration, SystemTime};

use strsim::osa_distance;

use crate::engine::builder::config_error::ConfigError;
use crate::{AbsenceCause, Declaration, Field, Line, Placement};

#[derive(Clone, Debug, Default)]
pub(crate) struct Exclusions(Vec<Exclusion>);

#[derive(Clone, Debug)]
struct Exclusion {
    /// A section's name, a field's path, or `NAME.*` for all entries of a map.
    path: String,
    expiry: Expiry,
}

/// When an exclusion ends. The order of the variants matters: one that lasts longer compares as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Expiry {
    /// The path is held back until this time.
    At(SystemTime),
    /// The operator excluded the path.
    Never,
}

impl Exclusions {
    pub(crate) fn exclude(&mut self, path: String) {
        self.0.push(Exclusion { path, expiry: Expiry::Never });
    }

    pub(crate) fn hold_back(&mut self, path: String, until: SystemTime) {
        self.0.push(Exclusion { path, expiry: Expiry::At(until) });
    }

    /// Returns only the operator's exclusions, because held-back fields still belong in the catalogue.
    pub(crate) fn by_operator(&self) -> Self {
        Self(self.0.iter().filter(|exclusion| exclusion.expiry == Expiry::Never).cloned().collect())
    }

    /// Returns the exclusions in effect at `now`, with each hold-back extended by `notice_delay`.
    pub(crate) fn at(&self, now: impl FnOnce() -> SystemTime, notice_delay: impl FnOnce() -> Duration) -> Self {
        // The delay grows until the notice is logged, so read it first. In the other order, a pause between the two
        // readings would be added to the delay alone, and revive a hold-back that has ended.
        let notice_delay = notice_delay();
        let now = now();

        let mut exclusions = self.0.clone();
        for exclusion in &mut exclusions {
            if let Expiry::At(until) = &mut exclusion.expiry {
                *until = until.checked_add(notice_delay).unwrap_or(*until);
            }
        }

        exclusions.retain(|exclusion| exclusion.expiry > Expiry::At(now));
        Self(exclusions)
    }

    /// Returns why a field is excluded, either directly or along with its section, or `None` if it isn't.
    pub(crate) fn cause(&self, section: &Declaration, field: &Field) -> Option<AbsenceCause> {
        self.expiry_of(section, field).map(Expiry::cause).or_else(|| self.section_cause(section))
    }

    /// Returns why a whole section is excluded. That happens if all of its fields are excluded, or any required one is.
    pub(crate) fn section_cause(&self, section: &Declaration) -> Option<AbsenceCause> {
        let fields = section.fields();
        let excluded: Vec<_> =
            fields.iter().filter_map(|field| Some((field, self.expiry_of(section, field)?))).collect();

        // The section reappears once all required fields are available, or once any field is if none are required.
        let last_required = excluded.iter().filter(|(field, _)| !field.optional()).max_by_key(|(_, expiry)| *expiry);
        if excluded.len() == fields.len() {
            let first = excluded.iter().min_by_key(|(_, expiry)| *expiry);
            return last_required.or(first).map(|(_, expiry)| expiry.cause());
        }

        let (field, expiry) = last_required?;
        Some(match *expiry {
            Expiry::At(until) => AbsenceCause::RequiredFieldHeldBack { field: field.name(), until },
            Expiry::Never => AbsenceCause::RequiredFieldRefused { field: field.name() },
        })
    }

    /// Returns the time until which a field or its section is held back.
    pub(crate) fn held_back_until(&self, field_path: &str) -> Option<SystemTime> {
        let covers =
            |path: &str| field_path.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        let hold_backs = self.0.iter().filter_map(|exclusion| match exclusion.expiry {
            Expiry::At(until) if covers(&exclusion.path) => Some(until),
            _ => None,
        });
        hold_backs.max()
    }

    /// Returns an error for each excluded path that doesn't exist in `sections`.
    pub(crate) fn config_errors(&self, sections: &[Declaration]) -> Vec<ConfigError> {
        let known_paths: Vec<_> = sections.iter().flat_map(paths).collect();

        let mut errors = Vec::new();
        for Exclusion { path, .. } in &self.0 {
            if known_paths.contains(path) {
                continue;
            }
            errors.push(match similar_path(path, &known_paths) {
                Some(meant) => ConfigError::MistypedPath { path: Line::new(path), meant: Line::new(meant) },
                None => ConfigError::UnknownPath { path: Line::new(path) },
            });
        }
        errors
    }

    /// Returns the latest expiry among the exclusions that cover this field, or `None` if there are none.
    fn expiry_of(&self, section: &Declaration, field: &Field) -> Option<Expiry> {
        let field_path = section.path(field);
        let covers = |path: &str| path == field_path || Some(path) == section_path(section);
        self.0.iter().filter(|exclusion| covers(&exclusion.path)).map(|exclusion| exclusion.expiry).max()
    }
}

impl Expiry {
    fn cause(self) -> AbsenceCause {
        match self {
            Self::At(until) => AbsenceCause::HeldBack { until },
            Self::Never => AbsenceCause::RefusedByOperator,
        }
    }
}

fn paths(section: &Declaration) -> Vec<String> {
    let mut paths = Vec::from_iter(section_path(section).map(str::to_owned));
    paths.extend(section.fields().iter().map(|field| section.path(field)));
    paths
}

/// Returns the section's own path, or `None` for a top-level section, whose name doesn't appear in the report.
fn section_path(section: &Declaration) -> Option<&'static str> {
    (section.placement() == Placement::Object).then(|| section.name())
}

/// Returns the closest known path. Bare field names match too, because people often omit the section.
fn similar_path<'a>(mistyped: &str, paths: &'a [String]) -> Option<&'a String> {
    let mistyped = mistyped.to_ascii_lowercase();
    let typos = |path: &str| {
        let path = path.to_ascii_lowercase();
        let field = path.rsplit('.').next().unwrap_or_default();
        osa_distance(&path, &mistyped).min(osa_distance(field, &mistyped))
    };

    // Allow one typo per three characters, up to two.
    let max_typos = (mistyped.len() / 3).min(2);
    let nearest = paths.iter().min_by_key(|path| typos(path))?;
    (typos(nearest) <= max_typos).then_some(nearest)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    const MINUTE: Duration = Duration::from_mins(1);

    /// Returns whether a ten-minute hold-back is still in effect. Both arguments are in minutes since startup.
    fn is_held_back(now: u32, notice: u32) -> bool {
        let start = SystemTime::UNIX_EPOCH;
        let mut exclusions = Exclusions::default();
        exclusions.exclude("a.excluded".to_owned());
        exclusions.hold_back("b.new".to_owned(), start + 10 * MINUTE);

        let in_force = exclusions.at(|| start + now * MINUTE, || notice * MINUTE);
        assert_eq!(in_force.by_operator().0.len(), 1, "the operator's exclusion never ends");
        in_force.held_back_until("b.new").is_some()
    }

    #[test]
    fn held_back_field_is_released_at_its_deadline() {
        assert!(is_held_back(0, 0));
        assert!(is_held_back(9, 0));
        assert!(!is_held_back(10, 0));
    }

    #[test]
    fn late_startup_notice_extends_the_hold_back_period() {
        assert!(is_held_back(14, 5));
        assert!(!is_held_back(15, 5));
        assert!(is_held_back(4000, 4000));
    }

    #[test]
    fn pause_between_clock_readings_does_not_revive_an_ended_hold_back() {
        let start = SystemTime::UNIX_EPOCH;
        let mut exclusions = Exclusions::default();
        exclusions.hold_back("b.new".to_owned(), start);

        // The notice hasn't been logged, and a minute passes after each reading.
        let elapsed = Cell::new(Duration::ZERO);
        let read_elapsed = || elapsed.replace(elapsed.get() + MINUTE);
        let in_force = exclusions.at(|| start + read_elapsed(), read_elapsed);

        assert_eq!(in_force.held_back_until("b.new"), None);
    }
}
