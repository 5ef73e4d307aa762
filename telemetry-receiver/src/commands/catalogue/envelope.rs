//! Recognises lines in which a collector has wrapped the report, such as `{"received_at": …, "body": {…}}`.

use serde_json::Value;

use super::proposal::Proposal;
use crate::commands::report_files::{Object, time};

/// The lines of a file share one structure, so checking a few is enough.
const CHECKED_LINES: usize = 20;

/// Returns the field that `--report` should select, if most lines agree on one.
pub(super) fn report_field<'a>(lines: &'a [Object], proposal: &Proposal) -> Option<&'a str> {
    let fields: Vec<_> = lines.iter().take(CHECKED_LINES).map(|line| report_field_of(line, proposal)).collect();

    let candidate = fields.iter().find_map(|field| *field)?;
    let agreeing = fields.iter().filter(|field| **field == Some(candidate)).count();
    (2 * agreeing > fields.len()).then_some(candidate)
}

fn report_field_of<'a>(line: &'a Object, proposal: &Proposal) -> Option<&'a str> {
    let objects: Vec<_> = line.iter().filter(|(_, value)| is_object(value)).collect();
    let [(name, _)] = objects[..] else { return None };
    let has_time = time::guess_field(line).is_some();

    // If the line has other fields too, it could itself be a report with a single section.
    let is_inside = |path: &String| path.starts_with(&format!("{name}."));
    let has_identifier = proposal.installation.sure().is_some_and(|paths| paths.iter().all(is_inside));
    let has_version = proposal.release.sure().is_some_and(is_inside);
    let is_whole_report = line.len() == 2 || (has_identifier && has_version);

    (has_time && is_whole_report).then_some(name)
}

/// Returns `true` for an object, or for one serialized as a string, as exported from a text column.
fn is_object(value: &Value) -> bool {
    value.is_object() || value.as_str().is_some_and(|text| text.starts_with('{'))
}
