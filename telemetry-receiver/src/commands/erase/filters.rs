//! Reads the filters of `erase --where`, and refuses those that would delete reports that they were meant to spare.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::iter::zip;

use percent_encoding::percent_decode_str;

use crate::catalogue::Catalogue;
use crate::catalogue::field::{Kind, total_of_increase};
use crate::commands::terminal::note;
use crate::filter::{Condition, NOT, RELEASE, Selection, Values, encoded, find_shortened_version, written_limits};
use crate::store::maintenance::erase::DayMatches;
use crate::store::sets::{OLDEST, is_special};
use crate::store::tables::fields::field_rules::FieldRules;
use crate::values::ranges::Range;
use crate::values::version::{compare_with_limit, is_digit, is_same_version, without_build_metadata};

/// The maximum number of stored values that an error lists.
const MAX_LISTED_VALUES: usize = 5;

/// Parses a dashboard query string, such as `?environment.os=Debian&version=26.1`.
pub(super) fn read_filters(query: &str, catalogue: &Catalogue) -> Result<Selection, String> {
    let decode = |text: &str| percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned();

    let mut filters = Vec::new();
    for filter in query.trim_start_matches('?').split('&').filter(|filter| !filter.is_empty()) {
        let (name, value) = filter.split_once('=').unwrap_or((filter, ""));
        filters.push((decode(name), decode(value)));
    }
    let selection = Selection::read(filters.iter().map(|(name, value)| (name.as_str(), value.as_str())), catalogue)?;

    // An unset shell variable leaves a filter that matches everything.
    if filters.is_empty() || filters.iter().any(|(name, value)| lacks_value(name, value)) {
        return Err("a value is missing. Fix: write each filter as FIELD=VALUE, such as version=9.9".to_owned());
    }

    // So does `v$FIRST..`, because text without a number sorts before every version.
    let mut values = selection.conditions().iter().flat_map(|condition| &condition.values);
    if let Some((field, range)) = values.find(|(field, values)| lacks_number(field, values, catalogue)) {
        let range = range.parameter(field);
        return Err(format!(
            "a limit of {range} has no version number. Fix: add one, as in 9.0..9.9, or omit the limit"
        ));
    }

    // In `v$FIRST.0..`, the next number takes the place of the missing one. Parsing hides that, so examine the text.
    let mut limits = filters.iter().filter_map(|(name, value)| written_limits(name, value, catalogue)).flatten();
    if let Some(limit) = limits.find(|limit| has_gap(limit)) {
        return Err(format!(
            "a number is missing from the limit {limit}. Fix: add it, as in 9.0..9.9, or omit the prefix"
        ));
    }

    // Of the special fields, only the release series can be read from one day's reports.
    let is_computed = |field: &str| {
        let is_derived = total_of_increase(field).is_some() || catalogue.label_counters.contains_key(field);
        is_derived || (is_special(field) && field != RELEASE)
    };
    if let Some(condition) =
        selection.conditions().iter().find(|condition| condition.fields().into_iter().any(is_computed))
    {
        let name = &condition.parameter;
        return Err(format!(
            "{name} is computed for the dashboard, so no report contains it. Fix: filter by a reported field"
        ));
    }

    // The stored form also stands for other versions, whose reports the filter was meant to spare.
    if let Some(version) = filters.iter().find_map(|(name, value)| find_shortened_version(name, value, catalogue)) {
        let fix = if version.given.contains(' ') {
            "write + as %2B, and leave out spaces".to_owned()
        } else if let Some(range) = version.wildcard_range() {
            format!("filter by the range {range}")
        } else {
            format!("filter by {} if you mean all versions that are stored that way", version.stored)
        };
        return Err(format!("version {version}. Fix: {fix}"));
    }
    Ok(selection)
}

/// Refuses a filter on a field that the command's catalogue defines differently.
///
/// Either may be the right one: a restored backup has its own, older catalogue.
pub(super) fn check_definitions(
    selection: &Selection,
    catalogue: &Catalogue,
    rules: &FieldRules,
) -> Result<(), String> {
    let is_other_mark = |mark: &&str| selection.has(RELEASE) && rules.marked_release_path() != Some(mark);
    let other_release = catalogue.marked_release().or(rules.marked_path.as_deref()).filter(is_other_mark);
    let other_type =
        catalogue.fields().iter().find(|field| selection.has(&field.path) && rules.has_other_buckets(field));

    match other_release.or(other_type.map(|field| field.path.as_str())) {
        None => Ok(()),
        Some(path) => Err(format!(
            "can't filter by {path}: the database counts it differently. \
            Fix: use the receiver's catalogue, or start `serve` with this one first"
        )),
    }
}

/// Refuses a negated condition that spares nothing, because a typo would then erase everything.
///
/// An absent value among others only causes a warning, since a saved command may list every release. But it is refused
/// if it [resembles] a value that would be erased.
pub(super) fn check_negated_values(selection: &Selection, found: &[DayMatches]) -> Result<(), String> {
    for condition in selection.conditions().iter().filter(|condition| condition.is_negated) {
        let name = &condition.parameter;
        let absent: Vec<_> = condition.values.iter().filter(|(field, value)| is_absent(found, field, value)).collect();
        let problems: Vec<_> = absent.iter().map(|(field, value)| spares_nothing(found, name, field, value)).collect();

        if absent.len() == condition.values.len() {
            return Err(format!("{}. Fix: correct the value, or filter by the values to erase", problems.join("; ")));
        }

        for (field, negated) in absent {
            if let Some(similar) = erased_values(selection, found, field).find(|value| resembles(value, negated)) {
                return Err(format!(
                    "_not={name}:{} doesn't spare the similar value {similar}. \
                    Fix: write _not={name}:{}, or remove that filter",
                    negated.parameter(field),
                    encoded(similar)
                ));
            }
        }

        for problem in problems {
            note(&problem);
        }
    }
    Ok(())
}

/// Returns whether no installation has these values on any of the days.
fn is_absent(found: &[DayMatches], field: &str, values: &Values) -> bool {
    let conditions = [Condition::new(field, values.clone())];
    found.iter().all(|day| day.filtered_fields.matching(&conditions).is_empty())
}

/// Describes a negated value that no installation has. `name` is the field's URL parameter.
fn spares_nothing(found: &[DayMatches], name: &str, field: &str, negated: &Values) -> String {
    let filter = format!("_not={name}:{}", negated.parameter(field));
    let mut problem = format!("{filter} spares nothing: no installation has that value on these days");

    // There are none if every installation sent an empty list.
    let stored = similar_values(found, field, negated);
    if !stored.is_empty() {
        problem += &format!(" (stored values include {})", stored.join(", "));
    }
    problem
}

/// Returns a field's values among the installations that the filter selects.
fn erased_values<'f>(selection: &Selection, found: &'f [DayMatches], field: &str) -> impl Iterator<Item = &'f str> {
    found.iter().flat_map(move |day| {
        let erased = day.filtered_fields.matching(selection.conditions());
        let values = day.filtered_fields.values(field);
        values.filter(move |(_, with_value)| with_value.intersect(&erased)).map(|(value, _)| value)
    })
}

/// Returns whether `wanted` is another spelling of a stored value, or only its first numbers. For example, `debian`
/// resembles `Debian`, `24.4` resembles `24.04`, and `26.1.0` resembles `26.1.0.3443`.
fn resembles(stored: &str, wanted: &Values) -> bool {
    let wanted = match wanted {
        Values::Exactly(wanted) => wanted,
        Values::Versions(Some(from), Some(to)) if from == to => from,
        Values::Versions(..) | Values::Range(_) => return false,
    };
    if stored.eq_ignore_ascii_case(wanted) {
        return true;
    }

    // A label such as `s3` contains a number, but isn't a version.
    if !wanted.starts_with(is_digit) {
        return false;
    }
    let Some(version) = without_build_metadata(wanted).filter(|version| is_same_version(version, wanted)) else {
        return false;
    };

    let is_other_spelling = compare_with_limit(stored, &version).is_eq();
    is_other_spelling || Values::Versions(Some(version.clone()), Some(version)).contains(stored)
}

/// Returns whether a filter's value is blank, or a range without limits.
fn lacks_value(name: &str, value: &str) -> bool {
    let value = match value.split_once(':') {
        Some((_field, negated)) if name == NOT => negated,
        _ => value,
    };
    value.split("..").all(|limit| limit.trim().is_empty())
}

/// Returns whether a version range has a limit without a number. Releases that are labels, such as `jammy`, need none.
fn lacks_number(field: &str, values: &Values, catalogue: &Catalogue) -> bool {
    let Values::Versions(from, to) = values else { return false };
    let path = if [RELEASE, OLDEST].contains(&field) { catalogue.release() } else { field };
    let is_label = catalogue.field(path).is_some_and(|field| field.kind == Kind::Label);

    // A single release, such as `nightly`, has equal limits, but so has what remains of `v$VERSION`. And no empty
    // variable produces the `*` in `*..2.0`.
    let is_bare_prefix = from.as_deref().is_some_and(|from| from == "v" || from.ends_with("-v"));
    let is_deliberate = (from == to && !is_bare_prefix) || (from.as_deref() == Some("*") && to.is_some());
    let has_number = |limit: &String| limit.contains(is_digit);
    !is_label && !is_deliberate && !from.iter().chain(to).all(has_number)
}

/// Returns whether a limit looks like a version with one of its numbers left out, as `.0`, `3.` and `v-rc1` do.
fn has_gap(limit: &str) -> bool {
    limit.contains(is_digit) && limit.split(['.', '-', '_']).any(|part| ["", "v", "V"].contains(&part))
}

/// Returns a few of a field's stored values, spelled as in a filter. Those that begin like `wanted` come first.
fn similar_values(found: &[DayMatches], field: &str, wanted: &Values) -> Vec<String> {
    let spell = |value: &str| match (wanted, value.parse()) {
        (Values::Range(range), Ok(bucket)) => Range::single(range.scale, bucket).parameter(),
        _ => encoded(value).to_string(),
    };
    let stored = found.iter().flat_map(|day| day.filtered_fields.values(field));
    let stored: BTreeSet<_> = stored.map(|(value, _)| spell(value)).filter(|value| !value.is_empty()).collect();

    let wanted = wanted.parameter(field);
    let is_same = |(one, other): &(u8, u8)| one.eq_ignore_ascii_case(other);
    let mut values = Vec::from_iter(stored);
    values.sort_by_key(|value| Reverse(zip(value.bytes(), wanted.bytes()).take_while(is_same).count()));
    values.truncate(MAX_LISTED_VALUES);
    values
}
