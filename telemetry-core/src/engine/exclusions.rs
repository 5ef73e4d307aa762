//! Sections and fields that are left out of reports: the operator has excluded them, or they are held back for a time.

use std::time::{Duration, SystemTime};

use strsim::osa_distance;

use super::config_error::ConfigError;
use crate::{AbsenceCause, Declaration, Field, Line, Placement};

#[derive(Clone, Debug, Default)]
pub(crate) struct Exclusions(Vec<Exclusion>);

#[derive(Clone, Debug)]
struct Exclusion {
    /// A section's name, a field's path, or `NAME.*` for all entries of a map.
    path: String,
    end: End,
}

/// When an exclusion ends. The order of the variants matters: one that lasts longer compares as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    /// It is a hold-back.
    At(SystemTime),
    /// The operator has excluded it.
    Never,
}

impl Exclusions {
    pub(crate) fn exclude(&mut self, path: String) {
        self.0.push(Exclusion { path, end: End::Never });
    }

    pub(crate) fn hold_back(&mut self, path: String, until: SystemTime) {
        self.0.push(Exclusion { path, end: End::At(until) });
    }

    /// Only what the operator excluded. Fields that are held back still belong to the catalogue.
    pub(crate) fn by_operator(&self) -> Self {
        Self(self.0.iter().filter(|exclusion| exclusion.end == End::Never).cloned().collect())
    }

    /// The exclusions in force at `now`. Each hold-back ends later by the delay of the notice.
    pub(crate) fn at(&self, now: SystemTime, notice_delay: Duration) -> Self {
        let mut exclusions = self.0.clone();
        for exclusion in &mut exclusions {
            if let End::At(until) = &mut exclusion.end {
                *until = until.checked_add(notice_delay).unwrap_or(*until);
            }
        }

        exclusions.retain(|exclusion| exclusion.end > End::At(now));
        Self(exclusions)
    }

    /// Why a field is excluded, if it is: by its own path, or with its section.
    pub(crate) fn cause(&self, section: &Declaration, field: &Field) -> Option<AbsenceCause> {
        self.end_of(section, field).map(End::cause).or_else(|| self.section_cause(section))
    }

    /// Why a whole section is excluded, if it is: it would have no field, or lack a required one.
    pub(crate) fn section_cause(&self, section: &Declaration) -> Option<AbsenceCause> {
        let fields = section.fields();
        let excluded: Vec<_> = fields.iter().filter_map(|field| Some((field, self.end_of(section, field)?))).collect();

        // The section returns with the last of its required fields. If it has none, it returns with its first field.
        let last_required = excluded.iter().filter(|(field, _)| !field.optional()).max_by_key(|(_, end)| *end);
        if excluded.len() == fields.len() {
            let first = excluded.iter().min_by_key(|(_, end)| *end);
            return last_required.or(first).map(|(_, end)| end.cause());
        }

        let (field, end) = last_required?;
        Some(match *end {
            End::At(until) => AbsenceCause::RequiredFieldHeldBack { field: field.name(), until },
            End::Never => AbsenceCause::RequiredFieldRefused { field: field.name() },
        })
    }

    /// The end of the hold-back of a field or its section.
    pub(crate) fn held_back_until(&self, field_path: &str) -> Option<SystemTime> {
        let covers =
            |path: &str| field_path.strip_prefix(path).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        let hold_backs = self.0.iter().filter_map(|exclusion| match exclusion.end {
            End::At(until) if covers(&exclusion.path) => Some(until),
            _ => None,
        });
        hold_backs.max()
    }

    /// An error for each path that none of these sections has.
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

    /// When the last exclusion of a field or its section ends; `None` if there is none.
    fn end_of(&self, section: &Declaration, field: &Field) -> Option<End> {
        let field_path = section.path(field);
        let covers = |path: &str| path == field_path || Some(path) == section_path(section);
        self.0.iter().filter(|exclusion| covers(&exclusion.path)).map(|exclusion| exclusion.end).max()
    }
}

impl End {
    fn cause(self) -> AbsenceCause {
        match self {
            Self::At(until) => AbsenceCause::HeldBack { until },
            Self::Never => AbsenceCause::RefusedByOperator,
        }
    }
}

/// The paths of a section and of its fields.
fn paths(section: &Declaration) -> Vec<String> {
    let mut paths = Vec::from_iter(section_path(section).map(str::to_owned));
    paths.extend(section.fields().iter().map(|field| section.path(field)));
    paths
}

/// The path of a whole section. A top-level section has none, because its name is not in the report.
fn section_path(section: &Declaration) -> Option<&'static str> {
    (section.placement() == Placement::Object).then(|| section.name())
}

/// The path that was probably meant. People also write a field without its section.
fn similar_path<'a>(mistyped: &str, paths: &'a [String]) -> Option<&'a String> {
    let mistyped = mistyped.to_ascii_lowercase();
    let typos = |path: &str| {
        let path = path.to_ascii_lowercase();
        let field = path.rsplit('.').next().unwrap_or_default();
        osa_distance(&path, &mistyped).min(osa_distance(field, &mistyped))
    };

    // One letter in three may be wrong, and two at most.
    let tolerated_typos = (mistyped.len() / 3).min(2);
    let nearest = paths.iter().min_by_key(|path| typos(path))?;
    (typos(nearest) <= tolerated_typos).then_some(nearest)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    /// Whether a hold-back of ten minutes is in force. Both arguments are minutes after the start.
    fn is_held_back(now: u32, notice: u32) -> bool {
        let start = SystemTime::UNIX_EPOCH;
        let mut exclusions = Exclusions::default();
        exclusions.exclude("a.excluded".to_owned());
        exclusions.hold_back("b.new".to_owned(), start + 10 * MINUTE);

        let in_force = exclusions.at(start + now * MINUTE, notice * MINUTE);
        assert_eq!(in_force.by_operator().0.len(), 1, "the operator's exclusion never ends");
        in_force.held_back_until("b.new").is_some()
    }

    #[test]
    fn a_hold_back_ends_at_its_time() {
        assert!(is_held_back(0, 0));
        assert!(is_held_back(9, 0));
        assert!(!is_held_back(10, 0));
    }

    #[test]
    fn a_late_notice_extends_the_hold_back() {
        assert!(is_held_back(14, 5));
        assert!(!is_held_back(15, 5));
        assert!(is_held_back(4000, 4000));
    }
}
