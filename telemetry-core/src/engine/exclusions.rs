//! Sections and fields that the operator excluded, or that are held back.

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
    /// The end of a hold-back; `None` if the operator excluded it.
    until: Option<SystemTime>,
}

impl Exclusions {
    pub(crate) fn add(&mut self, path: String) {
        self.0.push(Exclusion { path, until: None });
    }

    pub(crate) fn hold_back(&mut self, path: String, until: SystemTime) {
        self.0.push(Exclusion { path, until: Some(until) });
    }

    /// Only what the operator excluded. Held-back fields still belong to the catalogue.
    pub(crate) fn by_operator(&self) -> Self {
        self.filtered(|until| until.is_none())
    }

    /// The exclusions in force at `now`, if the notice was logged `late` after the start.
    pub(crate) fn at(&self, now: SystemTime, late: Duration) -> Self {
        let later = |until: SystemTime| until.checked_add(late).unwrap_or(until);
        let later = |own: &Exclusion| Exclusion { path: own.path.clone(), until: own.until.map(later) };
        Self(self.0.iter().map(later).collect()).filtered(|until| until.is_none_or(|until| now < until))
    }

    /// An error for each path that none of these sections has.
    pub(crate) fn config_errors(&self, sections: &[Declaration]) -> Vec<ConfigError> {
        let paths: Vec<_> = sections.iter().flat_map(paths).collect();
        let unknown = self.0.iter().map(|own| &own.path).filter(|path| !paths.contains(path));
        let error = |path: &String| match similar(path, &paths) {
            Some(meant) => ConfigError::MistypedPath { path: Line::new(path), meant: Line::new(meant) },
            None => ConfigError::UnknownPath { path: Line::new(path) },
        };
        unknown.map(error).collect()
    }

    /// Why a whole section is excluded, if it is: it would have no field, or lack a required one.
    pub(crate) fn section_cause(&self, section: &Declaration) -> Option<AbsenceCause> {
        let fields = section.fields();
        let excluded: Vec<_> = fields.iter().filter_map(|field| Some((field, self.find(section, field)?))).collect();
        // The section returns with the last of its required fields, or else with its first field.
        let required = excluded.iter().filter(|(field, _)| !field.optional()).max_by_key(|(_, own)| own.lasts());
        if excluded.len() == fields.len() {
            let first = excluded.iter().min_by_key(|(_, own)| own.lasts());
            return required.or(first).map(|(_, own)| own.cause());
        }
        required.map(|(field, own)| match own.until {
            None => AbsenceCause::RequiredFieldRefused { field: field.name() },
            Some(until) => AbsenceCause::RequiredFieldHeldBack { field: field.name(), until },
        })
    }

    /// Why a field is excluded, if it is: by its own path, or with its section.
    pub(crate) fn cause(&self, section: &Declaration, field: &Field) -> Option<AbsenceCause> {
        self.find(section, field).map(Exclusion::cause).or_else(|| self.section_cause(section))
    }

    /// The end of the hold-back of a path or its section.
    pub(crate) fn held_back_until(&self, path: &str) -> Option<SystemTime> {
        let is_within = |own: &str| path.strip_prefix(own).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        self.0.iter().filter(|own| is_within(&own.path)).filter_map(|own| own.until).max()
    }

    fn filtered(&self, holds: impl Fn(Option<SystemTime>) -> bool) -> Self {
        Self(self.0.iter().filter(|own| holds(own.until)).cloned().collect())
    }

    /// The exclusion of a field or its section that lasts longest.
    fn find(&self, section: &Declaration, field: &Field) -> Option<&Exclusion> {
        let (path, whole) = (section.path(field), whole_path(section));
        self.0.iter().filter(|own| own.path == path || Some(own.path.as_str()) == whole).max_by_key(|own| own.lasts())
    }
}

impl Exclusion {
    /// Sorts by duration. An operator's exclusion is permanent.
    fn lasts(&self) -> (bool, Option<SystemTime>) {
        (self.until.is_none(), self.until)
    }

    fn cause(&self) -> AbsenceCause {
        self.until.map_or(AbsenceCause::RefusedByOperator, |until| AbsenceCause::HeldBack { until })
    }
}

fn paths(section: &Declaration) -> Vec<String> {
    let fields = section.fields();
    whole_path(section).map(str::to_owned).into_iter().chain(fields.iter().map(|field| section.path(field))).collect()
}

/// The path that was probably meant: it or its field has up to two other letters, and one in three at most.
fn similar<'a>(mistyped: &str, paths: &'a [String]) -> Option<&'a String> {
    let mistyped = mistyped.to_ascii_lowercase();
    let distance = |path: &&String| {
        let path = path.to_ascii_lowercase();
        let field = path.rsplit('.').next().unwrap_or_default();
        osa_distance(&path, &mistyped).min(osa_distance(field, &mistyped))
    };
    paths.iter().min_by_key(distance).filter(|path| distance(path) * 3 <= mistyped.len().min(6))
}

/// The path of the whole section. A top-level section has none, because its name is not in the report.
fn whole_path(section: &Declaration) -> Option<&'static str> {
    (section.placement() == Placement::Object).then(|| section.name())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_notice_extends_the_hold_back() {
        let (start, minute) = (SystemTime::UNIX_EPOCH, Duration::from_secs(60));
        let mut exclusions = Exclusions::default();
        exclusions.add("a.refused".to_owned());
        exclusions.hold_back("b.new".to_owned(), start + 10 * minute);
        // Minutes after the start, minutes until the notice, and how many paths are refused then.
        for (now, late, expected) in [(0, 0, 2), (9, 0, 2), (10, 0, 1), (14, 5, 2), (15, 5, 1), (4000, 4000, 2)] {
            assert_eq!(exclusions.at(start + now * minute, late * minute).0.len(), expected, "{now} {late}");
        }
    }
}
