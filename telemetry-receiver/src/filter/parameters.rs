//! The URL syntax of filters. It is a public interface and must stay stable.

use std::fmt;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::paths::{
    DOWNGRADED, EVER, GONE, HISTORY_GROUPS, LARGEST, LEFT, MIXED, NEVER, NEWCOMERS, OLDEST, OMITTED, RELEASE,
};
use super::paths::{WeekFilter, counted_field};
use super::values::{ShortenedVersion, Values};
use crate::catalogue::field::{Field, Kind, OTHER, increase_of};
use crate::catalogue::{Catalogue, value};
use crate::values::ranges::{Range, Scale};
use crate::values::version::{compare_versions, is_digit, is_same_version, release, without_epoch_or_name};

/// The parameter for the product version, regardless of which field holds it.
pub(crate) const VERSION: &str = "version";

/// The [`VERSION`] value that matches reports without a version.
pub(crate) const UNKNOWN: &str = "unknown";

/// The parameter for a page's date range. It is not a filter.
pub(crate) const PERIOD: &str = "period";

/// The parameter for a page's comparison baseline. It is not a filter.
pub(crate) const AGAINST: &str = "vs";

/// The parameter that chooses which table of a field's page is downloaded.
pub(crate) const TABLE: &str = "table";

/// The parameter that negates a condition, as in `_not=backends:sftp`. The field must still be reported.
pub(crate) const NOT: &str = "_not";

/// Maps parameter names to the groups' special fields.
const GROUPS: [(&str, &str); 9] = [
    ("_largest", LARGEST),
    ("_new", NEWCOMERS),
    ("_gone", GONE),
    ("_mixed", MIXED),
    ("_ever", EVER),
    ("_never", NEVER),
    ("_left", LEFT),
    ("_omitted", OMITTED),
    ("_back", DOWNGRADED),
];

/// The prefix for a field whose path clashes with a reserved parameter, as in `field.period=monthly`.
const FIELD_PREFIX: &str = "field.";

/// The signs that make a comparison of a parameter's name, as in `version<25.0` and `version!=25.0`.
const COMPARISON_SIGNS: [char; 6] = ['<', '>', '≤', '≥', '!', '≠'];

/// The characters to percent-encode.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Percent-encodes a URL component.
pub(crate) fn encoded(text: &str) -> impl fmt::Display {
    utf8_percent_encode(text, ESCAPED)
}

/// Returns `true` for cache-busting and tracking parameters added by other tools.
pub(crate) fn is_ignored(parameter: &str) -> bool {
    parameter == "_" || parameter.starts_with("utm_")
}

/// Returns `true` for a name such as `version<25.0`, which is meant as a filter although it has no value.
pub(crate) fn is_comparison(parameter: &str, catalogue: &Catalogue) -> bool {
    parameter.contains(COMPARISON_SIGNS) && field(parameter, catalogue).is_none()
}

/// Finds a version that is stored in a shorter form in a parameter, even a negated one.
///
/// This reads the parameter's text, because a parsed range of release series has lost the suffixes of its limits.
pub(crate) fn find_shortened_version(name: &str, value: &str, catalogue: &Catalogue) -> Option<ShortenedVersion> {
    let (name, value) = if name == NOT { split_filter(NOT, value, catalogue).ok()? } else { (name, value) };
    read_values(version_field(name, catalogue)?, value).ok()?.shortened_version()
}

/// Returns the limits of a version range as they are written in a parameter, even a negated one.
pub(crate) fn written_limits<'a>(name: &'a str, value: &'a str, catalogue: &Catalogue) -> Option<[&'a str; 2]> {
    let (name, value) = if name == NOT { split_filter(NOT, value, catalogue).ok()? } else { (name, value) };
    let (_, Values::Versions(..)) = read(name, value, catalogue).ok()? else { return None };

    let (from, to) = value.split_once("..")?;
    Some([from.trim(), to.trim()])
}

/// Returns the parameter name for a field, a group or [`RELEASE`].
pub(super) fn name(field: &str) -> String {
    if field == RELEASE {
        return VERSION.to_owned();
    }
    if let Some((name, _)) = GROUPS.iter().find(|(_, group)| *group == field) {
        return (*name).to_owned();
    }
    if let Some((filter, path)) = WeekFilter::of(field) {
        return format!("{}={path}", filter.parameter());
    }

    let is_reserved = [VERSION, PERIOD, AGAINST, TABLE, NOT].contains(&field)
        || is_ignored(field)
        || group(field).is_some()
        || week_filter(field).is_some();
    if is_reserved { format!("{FIELD_PREFIX}{field}") } else { field.to_owned() }
}

impl Values {
    /// Formats a field's values as the value of a parameter.
    pub(crate) fn parameter(&self, field: &str) -> String {
        match self {
            Self::Exactly(value) if field == RELEASE && value.is_empty() => UNKNOWN.to_owned(),
            Self::Exactly(value) => value.clone(),
            Self::Range(range) => range.parameter(),
            Self::Versions(Some(from), Some(to)) if field == RELEASE && from == to => from.clone(),
            Self::Versions(from, to) => [from, to].map(|end| end.as_deref().unwrap_or_default()).join(".."),
        }
    }
}

/// Formats a field's values as a parameter name and value.
pub(super) fn write(parameter: &str, field: &str, values: &Values) -> (String, String) {
    let value = values.parameter(field);
    match WeekFilter::of(field) {
        Some((filter @ WeekFilter::Values, counter)) => (filter.parameter().to_owned(), format!("{counter}:{value}")),
        Some((filter, path)) => (filter.parameter().to_owned(), path.to_owned()),
        None => (parameter.to_owned(), value),
    }
}

/// Parses a parameter into a field path and the values to match.
pub(super) fn read(name: &str, value: &str, catalogue: &Catalogue) -> Result<(String, Values), String> {
    if is_comparison(name, catalogue) {
        return Err(explain_comparison(name, value, catalogue));
    }

    let invalid = |expected: String| invalid_value(name, value, &expected);
    let has_versions = version_field(name, catalogue).is_some();

    if has_versions || name == VERSION || group(name) == Some(DOWNGRADED) {
        // A release that is a label can end in anything.
        let is_label =
            !has_versions && catalogue.field(catalogue.release()).is_some_and(|field| field.kind == Kind::Label);

        // `2.4+` means `>=2.4`. An unescaped plus arrives as a space, but no plus would follow a range.
        let has_plus = !is_label && !value.contains("..") && value.ends_with(['+', ' ']);
        let signed = if has_plus { &format!(">={}", value.trim_end_matches(['+', ' '])) } else { value };
        check_no_signs(name, signed).map_err(invalid)?;
    }
    let value = if has_versions { &without_prefixes(value) } else { value };

    if name == VERSION {
        return Ok(read_version(value, catalogue));
    }
    match week_filter(name) {
        Some(filter @ WeekFilter::Values) => {
            let (counter, values) = split_week(value, catalogue)?;
            return Ok((filter.field(&counter.path), read_values(counter, values).map_err(invalid)?));
        }
        Some(filter) => {
            let number = read_number(filter, value, catalogue).map_err(invalid)?;
            return Ok((filter.field(&number.path), Values::Exactly("true".to_owned())));
        }
        None => {}
    }

    if let Some(group) = group(name) {
        match group {
            // Only validate the nested filter here. It is parsed again when it is used.
            _ if HISTORY_GROUPS.contains(&group) => {
                let (inner_name, inner_value) = split_filter(name, value, catalogue)?;
                read(inner_name, inner_value, catalogue)?;
            }
            // Any text can be a version.
            DOWNGRADED => {}
            _ => check_label(value, &["true", "false"]).map_err(invalid)?,
        }
        return Ok((group.to_owned(), Values::Exactly(value.to_owned())));
    }

    let Some(field) = field(name, catalogue) else {
        return Err(format!("no field {name:?} in the catalogue (expected a field path, such as environment.os)"));
    };
    Ok((field.path.clone(), read_values(field, value).map_err(invalid)?))
}

/// Splits the `FIELD:VALUE` of a parameter such as `_left` or `_not`. Both parts can contain colons.
pub(super) fn split_filter<'a>(
    parameter: &str,
    text: &'a str,
    catalogue: &Catalogue,
) -> Result<(&'a str, &'a str), String> {
    let mut splits = text.match_indices(':').map(|(colon, _)| (&text[..colon], &text[colon + 1..]));
    let split = splits.find(|(name, _)| *name == VERSION || field(name, catalogue).is_some());

    let expected = || format!("a field and a value, such as {parameter}=version:26.1");
    split.ok_or_else(|| invalid_value(parameter, text, &expected()))
}

/// Splits the `COUNTER:VALUE` of `_week`. Both parts can contain colons.
fn split_week<'a, 'c>(text: &'a str, catalogue: &'c Catalogue) -> Result<(&'c Field, &'a str), String> {
    let counter = |colon: usize| counted_field(catalogue, &text[..colon]).filter(|field| field.is_counter());
    let split = text.match_indices(':').find_map(|(colon, _)| Some((counter(colon)?, &text[colon + 1..])));

    let expected = "a counter and a value, such as _week=_reports:3..";
    split.ok_or_else(|| invalid_value(WeekFilter::Values.parameter(), text, expected))
}

/// Looks up the field of `_idle` or `_falling`. The error describes the expected field.
fn read_number<'c>(filter: WeekFilter, path: &str, catalogue: &'c Catalogue) -> Result<&'c Field, String> {
    // A counter with labels goes by their sum.
    let field = catalogue.label_sum(path).or_else(|| counted_field(catalogue, path));

    match (filter, field) {
        (_, Some(field)) if filter.applies_to(field) => Ok(field),
        (_, Some(field)) if field.total.is_some() => {
            Err(format!("a counter, such as {}, because a lifetime total never falls", increase_of(path)))
        }
        (_, Some(field)) if field.is_counter() && field.kind == Kind::Counts => {
            Err("a counter whose \"labels\" are listed in the catalogue, so that it has a sum".to_owned())
        }
        (WeekFilter::Falling, Some(field)) if field.kind == Kind::TimeSpan => {
            Err("a counter or a gauge that is not a time span".to_owned())
        }
        (WeekFilter::Falling, _) => Err("a counter or a gauge from the catalogue, with one number a report".to_owned()),
        _ => Err("a counter, which has \"accumulates\": true in the catalogue".to_owned()),
    }
}

/// Describes the filter to write instead of a comparison. `version>=2.4` arrives as the name `version>` and the value `2.4`.
fn explain_comparison(name: &str, value: &str, catalogue: &Catalogue) -> String {
    let text = if value.is_empty() { name.to_owned() } else { format!("{name}={value}") };
    let (name, comparison) = text.split_at(text.find(COMPARISON_SIGNS).unwrap_or_default());
    let name = name.trim_end();

    let has_versions = name == VERSION || version_field(name, catalogue).is_some();
    let expected = match check_no_signs(name, comparison) {
        Err(expected) if has_versions => expected,
        _ => format!("{name}=VALUE, a range such as {name}=1..8, or {NOT}={name}:VALUE"),
    };
    format!("{text:?} (expected {expected})")
}

fn invalid_value(name: &str, value: &str, expected: &str) -> String {
    format!("{name}={value:?} (expected {expected})")
}

/// Returns the special field for a group parameter such as `_new`.
fn group(parameter: &str) -> Option<&'static str> {
    GROUPS.iter().find(|(name, _)| *name == parameter).map(|(_, group)| *group)
}

fn week_filter(parameter: &str) -> Option<WeekFilter> {
    WeekFilter::ALL.into_iter().find(|filter| filter.parameter() == parameter)
}

/// Looks up the field for a parameter name, with or without [`FIELD_PREFIX`].
fn field<'a>(parameter: &str, catalogue: &'a Catalogue) -> Option<&'a Field> {
    counted_field(catalogue, parameter).or_else(|| counted_field(catalogue, parameter.strip_prefix(FIELD_PREFIX)?))
}

/// Looks up the field for a parameter name, including [`VERSION`], if it holds versions.
fn version_field<'a>(parameter: &str, catalogue: &'a Catalogue) -> Option<&'a Field> {
    let path = if parameter == VERSION { catalogue.release() } else { parameter };
    field(path, catalogue).filter(|field| field.kind == Kind::Version)
}

/// Checks that versions have no comparison sign, which would be dropped like a prefix, so that `<25.0` selects 25.0.
/// The error describes the filter to write instead.
fn check_no_signs(name: &str, value: &str) -> Result<(), String> {
    const BELOW: [char; 2] = ['<', '≤'];
    const ABOVE: [char; 2] = ['>', '≥'];
    // After a digit, these are part of a version, as in `1!2.0` and `2.0~rc1`.
    const LEADING: [char; 4] = ['!', '≠', '~', '^'];

    let mut prefixes = value.split("..").filter_map(|limit| limit.split(is_digit).next());
    if !value.contains(BELOW) && !value.contains(ABOVE) && !prefixes.any(|prefix| prefix.contains(LEADING)) {
        return Ok(());
    }

    let limits = value.split("..").flat_map(|limit| limit.split([',', ' ', '<', '>']));
    let mut versions: Vec<_> = limits.filter_map(|limit| Some(&limit[limit.find(is_digit)?..])).collect();
    versions.sort_by(|one, other| compare_versions(one, other));

    let is_above_first = value.replace(">=", "").contains('>');
    let (example, named) = match versions[..] {
        // Without a number, the text can only be a label.
        [] => return Ok(()),
        [from, .., to] if is_above_first && value.contains('<') => (format!("{from}..{to}"), vec![from, to]),
        [from, .., to] => (format!("{from}..{to}"), vec![if value.contains('<') { to } else { from }]),
        [to] if value.contains(BELOW) => (format!("..{to}"), vec![to]),
        [from] if value.contains(ABOVE) => (format!("{from}.."), vec![from]),
        [version] => (version.to_owned(), vec![version]),
    };

    let expected =
        format!("a version or a range without signs, such as {example}, which includes {}", named.join(" and "));
    // `_back` can't be negated.
    if group(name).is_some() {
        return Err(expected);
    }

    let exclusions: Vec<_> = named.iter().map(|limit| format!("{NOT}={name}:{limit}")).collect();
    Err(format!("{expected}; {} excludes {}", exclusions.join("&"), if named.len() == 1 { "it" } else { "both" }))
}

/// Converts a version or limit with a prefix, such as `v` or an epoch, to its stored form. Otherwise, `v2.5.0` would
/// match nothing, and `1:2.5..` would mean `1.2..`.
fn without_prefixes(value: &str) -> String {
    let convert = |text: &str| match value::version(text) {
        Some(stored) if without_epoch_or_name(text) != text => stored,
        // Other spellings stay as they are, because `1:12` isn't 1.12.
        Some(stored) if !text.starts_with(is_digit) && is_same_version(&stored, text) => stored,
        _ => text.to_owned(),
    };
    value.splitn(2, "..").map(convert).collect::<Vec<_>>().join("..")
}

/// Parses a `version` value. `26` and `26.1` select release series, while `26.1.0` selects an exact version. A range
/// compares full versions unless both limits are release series.
fn read_version(value: &str, catalogue: &Catalogue) -> (String, Values) {
    let series = |text: &str| (!text.is_empty()).then(|| release(text));
    // `2026-10` and `24.04-LTS` are series, but `2026.12b4` is stored with its suffix.
    let is_series = |limit: &str| is_same_version(&release(limit), value::version(limit).as_deref().unwrap_or(limit));

    match value.split_once("..") {
        Some((from, to)) if is_series(from) && is_series(to) => {
            (RELEASE.to_owned(), Values::Versions(series(from), series(to)))
        }
        Some((from, to)) => (catalogue.release().to_owned(), Values::Versions(read_limit(from), read_limit(to))),
        None if value == UNKNOWN => (RELEASE.to_owned(), Values::Exactly(String::new())),
        None if release(value) == value => (RELEASE.to_owned(), Values::Versions(series(value), series(value))),
        None => (catalogue.release().to_owned(), Values::Exactly(value.to_owned())),
    }
}

/// Parses the value of a field parameter. The error describes the expected values.
fn read_values(field: &Field, value: &str) -> Result<Values, String> {
    if let Some(scale) = field.kind.scale() {
        let range = Range::read(scale, value).ok_or_else(|| allowed_ranges(scale, value))?;
        return Ok(Values::Range(range));
    }

    if field.kind == Kind::Version {
        if let Some((from, to)) = value.split_once("..") {
            return Ok(Values::Versions(read_limit(from), read_limit(to)));
        }
        // As with the `version` parameter, `major.minor` selects a whole release series.
        if field.path == OLDEST && release(value) == value {
            return Ok(Values::Versions(Some(value.to_owned()), Some(value.to_owned())));
        }
    }

    if field.kind == Kind::Flag {
        check_label(value, &["true", "false"])?;
    } else {
        check_label(value, &field.labels)?;
    }
    Ok(Values::Exactly(value.to_owned()))
}

/// Parses one limit of a version range. An empty string leaves that side unbounded.
///
/// A prefix or a wildcard is dropped, because `v1.4.0` and `1.4.x` would sort after 1.4.0. An unknown suffix stays, so
/// that [`ShortenedVersion`] can report it.
fn read_limit(text: &str) -> Option<String> {
    if text.is_empty() {
        return None;
    }

    let version = text.trim_end_matches(['.', 'x', 'X', '*', ' ']);
    let stored = value::version(version).filter(|stored| is_same_version(stored, version));
    Some(stored.unwrap_or_else(|| text.to_owned()))
}

/// Suggests alternatives to an invalid range. The store uses fixed buckets, so ranges must align with them.
fn allowed_ranges(scale: Scale, text: &str) -> String {
    let nearest: Vec<_> = Range::nearest(scale, text).iter().map(Range::parameter).collect();
    if nearest.is_empty() {
        "whole histogram buckets, such as 0, 1..8 or 9..16".to_owned()
    } else {
        format!("whole histogram buckets, such as {}", nearest.join(" or "))
    }
}

/// Checks that `value` is an allowed label. An empty list allows any value.
fn check_label(value: &str, labels: &[impl AsRef<str>]) -> Result<(), String> {
    let labels: Vec<&str> = labels.iter().map(AsRef::as_ref).collect();
    if labels.is_empty() || labels.contains(&value) || value == OTHER {
        return Ok(());
    }
    Err(format!("one of: {}", labels.join(", ")))
}
