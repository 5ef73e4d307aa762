//! Parses report timestamps in the formats that databases and spreadsheets export.

use std::ops::Range;
use std::time::{Duration, SystemTime};

use jiff::Timestamp;
use jiff::civil::{Date, DateTime};
use jiff::fmt::strtime::BrokenDownTime;
use jiff::tz::TimeZone;
use serde_json::Value;

use super::Object;
use crate::values::day::Days;

/// Date formats with an unambiguous day and month, which rules out `01/02/2025`.
const DATES: [&str; 8] =
    ["%Y-%m-%d", "%Y/%m/%d", "%Y.%m.%d", "%d.%m.%Y", "%d %b %Y", "%a, %d %b %Y", "%b %d, %Y", "%d-%b-%y"];

const TIMES: [&str; 7] =
    ["%H:%M:%S%.f", "%H:%M", "%H:%M:%S%.f %z", "%H:%M:%S%.f %:z", "%I:%M:%S%.f %p", "%I:%M %p", "%I.%M.%S%.f %p"];

/// Spreadsheet serial dates for 2000 to 2099. As Unix timestamps, they would all fall in 1970.
const SPREADSHEET_DAYS: Range<f64> = 36_526.0..73_051.0;

/// The largest Unix timestamp read as seconds (the year 5138). Larger values are milliseconds or finer.
const MAX_SECONDS: f64 = 1e11;

/// Parses a timestamp, assuming UTC if it has no time zone.
pub(crate) fn read(value: &Value) -> Option<SystemTime> {
    let text = match value {
        Value::String(text) => text.trim(),
        Value::Number(number) => &number.to_string(),
        _ => return None,
    };

    match from_iso_8601(text).or_else(|| from_other_format(text)) {
        Some(time) => time.try_into().ok(),
        None => from_number(text.replace(',', ".").parse().ok()?),
    }
}

/// Guesses a line's timestamp field by picking the latest time. Others, such as the install date, are earlier.
pub(crate) fn guess_field(line: &Object) -> Option<&str> {
    let times = line.iter().filter_map(|(name, value)| Some((read_plausible(value)?, name.as_str())));
    times.max().map(|(_, name)| name)
}

/// Like [`read`], but only for a time that a report can have. Any small number is otherwise a time in 1970.
pub(super) fn read_plausible(value: &Value) -> Option<SystemTime> {
    read(value).filter(|time| Days::of_reports().contains((*time).into()))
}

fn from_iso_8601(text: &str) -> Option<Timestamp> {
    text.parse().ok().or_else(|| in_utc(text.parse().ok()?))
}

/// Parses one of the [`DATES`] formats, optionally followed by one of the [`TIMES`] formats.
fn from_other_format(text: &str) -> Option<Timestamp> {
    let text = text.trim_end_matches("UTC").trim_end_matches("GMT").trim_end();
    let (date, rest) = DATES.iter().find_map(|format| split_date(format, text))?;

    let rest = rest.trim_start_matches(['T', ' ', ',']);
    if rest.is_empty() {
        return in_utc(date.into());
    }

    let time = TIMES.iter().find_map(|format| BrokenDownTime::parse(format, rest).ok())?;
    let local = date.to_datetime(time.to_time().ok()?);
    match time.offset() {
        Some(offset) => offset.to_timestamp(local).ok(),
        None => in_utc(local),
    }
}

/// Parses a date at the start of `text`, and returns it with the remaining text.
fn split_date<'a>(format: &str, text: &'a str) -> Option<(Date, &'a str)> {
    let (date, length) = BrokenDownTime::parse_prefix(format, text).ok()?;
    // Reject small years, because `%Y` would also match the day in `10.1.2025`.
    let date = date.to_date().ok().filter(|date| date.year() > 1000)?;
    Some((date, &text[length..]))
}

/// Reads seconds, milliseconds, microseconds or nanoseconds since 1970.
fn from_number(number: f64) -> Option<SystemTime> {
    if SPREADSHEET_DAYS.contains(&number) {
        return None;
    }

    let seconds = [1.0, 1e3, 1e6, 1e9].into_iter().map(|unit| number / unit).find(|seconds| *seconds < MAX_SECONDS)?;
    SystemTime::UNIX_EPOCH.checked_add(Duration::try_from_secs_f64(seconds).ok()?)
}

fn in_utc(time: DateTime) -> Option<Timestamp> {
    Some(time.to_zoned_datetime(TimeZone::UTC).ok()?.timestamp())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    #[allow(clippy::duration_suboptimal_units, reason = "Unix time is in seconds")]
    fn parses_common_timestamp_formats() {
        let expected = SystemTime::UNIX_EPOCH + Duration::from_secs(1_736_496_000);
        for value in [
            json!("2025-01-10T08:00:00Z"),
            json!("2025-01-10 10:00:00.000+02"),
            json!("2025-01-10 08:00:00"),
            json!("2025-01-10 10:00:00 +0200"),
            json!("2025-01-10 08:00:00 +0000 UTC"),
            json!("Fri, 10 Jan 2025 08:00:00 GMT"),
            json!("10 Jan 2025 08:00"),
            json!("2025/1/10 8:00"),
            json!("2025-01-10 13:30:00 +05:30"),
            json!("10.1.2025 8:00"),
            json!("Jan 10, 2025 8:00 AM"),
            json!("10-JAN-25 08.00.00.000000 AM"),
            json!(1_736_496_000),
            json!("1736496000"),
            json!(1_736_496_000_000_i64),
            json!(1_736_496_000_000_000_000_i64),
        ] {
            assert_eq!(read(&value), Some(expected), "{value}");
        }

        assert_eq!(read(&json!("2025-01-10")), Some(expected - Duration::from_hours(8)));
    }

    /// `10/01` could be in October or January, and 45667 is a spreadsheet serial date.
    #[test]
    fn ambiguous_or_invalid_timestamps_are_rejected() {
        let texts = ["10/01/2025", "1/10/2025 8:00 AM", "10-1-2025 8:00", "45667,333", "2025-01-10 08:00:00 CET", ""];
        let others = [json!(45_667.333), json!(null), json!({ "0": "2025-01-10" }), json!(-1)];

        for value in texts.map(Value::from).into_iter().chain(others) {
            assert_eq!(read(&value), None, "{value}");
        }
    }
}
