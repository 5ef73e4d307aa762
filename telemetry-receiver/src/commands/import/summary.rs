//! What `import` prints at its end.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use crate::catalogue::value::{UNKNOWN, UNLISTED};
use crate::files::terminal::quantity;

/// Why all reports are skipped if `--report` or `--catalogue` is wrong.
pub(super) const NO_VALID_FIELD: &str = "without a valid field";

/// So many names are listed for each reason, the most common first.
const LISTED_NAMES: usize = 20;

/// So many names are counted for each reason. Files can have any number of them.
const COUNTED_NAMES: usize = 10_000;

/// What became of the reports.
#[derive(Debug, Default)]
pub(super) struct Summary {
    pub(super) stored: usize,
    /// The reports that were known already, and that this catalogue reads in another way.
    pub(super) completed: usize,
    /// A sentence about the lines of the files that could not be read.
    pub(super) unreadable_lines: Option<String>,
    /// How many reports were skipped for each reason.
    skipped: BTreeMap<&'static str, usize>,
    /// For each reason, the fields, labels or days that were left out, and how many reports had each.
    left_out: BTreeMap<&'static str, BTreeMap<String, i64>>,
}

impl Summary {
    pub(super) fn skip(&mut self, reason: &'static str, reports: usize) {
        if reports > 0 {
            *self.skipped.entry(reason).or_default() += reports;
        }
    }

    /// Notes that the field, label or day with this name was left out of so many reports.
    pub(super) fn leave_out(&mut self, reason: &'static str, name: &str, reports: i64) {
        let names = self.left_out.entry(reason).or_default();
        if let Some(count) = names.get_mut(name) {
            *count += reports;
        } else if names.len() < COUNTED_NAMES {
            names.insert(name.to_owned(), reports);
        }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Imported {}", quantity(self.stored, "report"))?;
        if self.completed > 0 {
            write!(f, "; updated {} by the catalogue", self.completed)?;
        }
        for (reason, reports) in &self.skipped {
            write!(f, "; skipped {reports} {reason}")?;
        }

        if self.stored == 0 && self.skipped.contains_key(NO_VALID_FIELD) {
            write!(f, "\nName the field with the report by --report, or describe its fields by --catalogue")?;
        }
        if let Some(sentence) = &self.unreadable_lines {
            write!(f, "\n{sentence}")?;
        }

        for (reason, names) in &self.left_out {
            let outcome = if *reason == UNLISTED { "Counted as other" } else { "Skipped" };
            write!(f, "\n{outcome}, {reason}:")?;
            write_most_common(f, names)?;
        }
        if self.left_out.contains_key(UNKNOWN) || self.left_out.contains_key(UNLISTED) {
            write!(f, "\nTo count new fields and labels, add them to the catalogue, and import the files again. ")?;
            write!(f, "Days whose reports are deleted also need --replace")?;
        }
        Ok(())
    }
}

fn write_most_common(f: &mut fmt::Formatter<'_>, names: &BTreeMap<String, i64>) -> fmt::Result {
    let mut sorted: Vec<_> = names.iter().collect();
    sorted.sort_by_key(|(_, reports)| Reverse(**reports));

    for (name, reports) in sorted.iter().take(LISTED_NAMES) {
        write!(f, "\n  {name} ({})", quantity(reports, "report"))?;
    }
    if sorted.len() > LISTED_NAMES {
        write!(f, "\n  and {} others", sorted.len() - LISTED_NAMES)?;
    }
    Ok(())
}
