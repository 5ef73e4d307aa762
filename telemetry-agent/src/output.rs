//! Formats and prints human-readable text, tables and times.

use std::io::{self, StderrLock, Write};
use std::path::Path;
use std::time::{Duration, SystemTime};
use std::{env, fmt};

use jiff::{SignedDuration, Timestamp};
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

use crate::system;

/// The name of the standard agent binary.
pub(crate) const AGENT: &str = "telemetry-agent";

/// Returns the executable's name, which differs from [`AGENT`] for custom agents.
pub(crate) fn program() -> String {
    let path = env::args_os().next().unwrap_or_default();
    let Some(name) = Path::new(&path).file_name() else { return AGENT.to_owned() };

    let name = name.to_string_lossy();
    name.trim_suffix(env::consts::EXE_SUFFIX).to_owned()
}

/// Returns the version string, such as `telemetry-agent 1.0.0` or `acme-agent (telemetry-agent 1.0.0)`.
pub(crate) fn program_with_version() -> String {
    let program = program();
    let version = env!("CARGO_PKG_VERSION");
    if program == AGENT { format!("{AGENT} {version}") } else { format!("{program} ({AGENT} {version})") }
}

/// Prints to standard output. Ignores a broken pipe, as when piping to `head`.
pub(crate) fn print(text: &str) -> io::Result<()> {
    match io::stdout().lock().write_all(text.as_bytes()) {
        Err(cause) if cause.kind() != io::ErrorKind::BrokenPipe => {
            Err(io::Error::other(format!("can't write the output: {cause}")))
        }
        _ => Ok(()),
    }
}

/// Escapes control characters except line feeds.
pub(crate) fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if character.is_control() && character != '\n' {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

pub(crate) fn capitalized(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(characters).collect()
}

/// Prints a line to standard error. Ignores write errors, because there is nowhere else to report them.
pub(crate) fn print_error(line: impl fmt::Display) {
    let level = if system::writes_to_journal() { ERROR } else { "" };
    // A path can contain line feeds.
    let line = escaped(&line.to_string()).replace('\n', "\\n");
    let _ = writeln!(io::stderr(), "{level}{}: {line}", program());
}

/// Prints warnings to standard error, for commands that don't set up logging.
pub(crate) fn warn(warnings: &[String]) {
    for warning in warnings {
        print_error(format_args!("warning: {warning}"));
    }
}

/// The prefix that marks a line as an error in the systemd journal.
const ERROR: &str = "<3>";

/// Writes each event to standard error, with a priority prefix for the systemd journal.
pub(crate) struct Journal;

impl MakeWriter<'_> for Journal {
    type Writer = StderrLock<'static>;

    fn make_writer(&self) -> Self::Writer {
        io::stderr().lock()
    }

    fn make_writer_for(&self, event: &Metadata<'_>) -> Self::Writer {
        let prefix = match *event.level() {
            Level::ERROR => ERROR,
            Level::WARN => "<4>",
            Level::INFO => "<6>",
            _ => "<7>",
        };

        let mut stderr = self.make_writer();
        // If this fails, so will writing the event, and that error is recorded.
        let _ = stderr.write_all(prefix.as_bytes());
        stderr
    }
}

/// Formats a table with left-aligned columns separated by two spaces.
pub(crate) fn aligned<const N: usize>(heading: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let rows: Vec<_> = std::iter::once(heading.map(str::to_owned)).chain(rows).collect();
    let widths: [usize; N] = std::array::from_fn(|column| {
        rows.iter().filter_map(|row| Some(row.get(column)?.chars().count())).max().unwrap_or(0)
    });

    let line = |row: &[String; N]| {
        let cells: String = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}  ")).collect();
        format!("{}\n", cells.trim_end())
    };
    rows.iter().map(line).collect()
}

/// Formats a time as RFC 3339 in whole seconds. Returns `None` before 1970 or after 9999.
pub(crate) fn format_time(time: SystemTime) -> Option<String> {
    let time = Timestamp::try_from(time).ok().filter(|time| !time.as_duration().is_negative())?;
    Some(time.strftime("%FT%TZ").to_string())
}

/// Parses a time such as `2026-11-28T12:00:00Z`.
pub(crate) fn parse_time(text: &str) -> Option<SystemTime> {
    text.trim().parse::<Timestamp>().ok()?.try_into().ok()
}

/// Formats a duration in whole seconds, such as `1h 30m`.
pub(crate) fn format_duration(duration: Duration) -> String {
    format!("{:#}", SignedDuration::from_secs(duration.as_secs().try_into().unwrap_or(i64::MAX)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_formatted_as_whole_seconds_in_utc() {
        let at = |seconds| SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
        let noon = at(1_795_867_200) + Duration::from_millis(999);
        assert_eq!(format_time(noon).as_deref(), Some("2026-11-28T12:00:00Z"));
        assert_eq!(format_time(at(0)).as_deref(), Some("1970-01-01T00:00:00Z"));
        assert_eq!(format_time(at(0) - Duration::from_secs(1)), None);
        assert_eq!(format_time(at(1 << 38)), None, "after the year 9999");
    }
}
