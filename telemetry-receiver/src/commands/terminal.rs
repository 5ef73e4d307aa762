//! Terminal output for commands.

use std::fmt::Display;
use std::io::{self, ErrorKind, IsTerminal, Write};

use crate::values::day::Day;

pub(crate) fn print(line: &str) -> io::Result<()> {
    finish(writeln!(io::stdout(), "{line}"))
}

/// Prints a line to standard error, ignoring write errors.
pub(crate) fn note(line: &str) {
    let _ = writeln!(io::stderr(), "{line}");
}

/// Adds context to an error from writing standard output. Ignores a broken pipe, as when piping to `head`.
pub(crate) fn finish(written: io::Result<()>) -> io::Result<()> {
    match written {
        Err(cause) if cause.kind() != ErrorKind::BrokenPipe => {
            Err(io::Error::other(format!("can't write the output: {cause}")))
        }
        _ => Ok(()),
    }
}

/// Escapes the control characters in text from a report, which could otherwise forge a line or control the terminal.
pub(crate) fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if character.is_control() {
            escaped.extend(character.escape_debug());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// Formats a count with a pluralized noun: `1 report` or `2 reports`.
pub(crate) fn quantity(count: impl Display, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// Returns a callback that shows a rollup's progress. Drop it before printing anything else, to end its line.
pub(crate) fn counting_progress() -> impl FnMut(Day, usize) {
    let mut progress = Progress::default();
    move |day, days_left| {
        // A single day finishes too quickly to need a progress message.
        if days_left > 1 || progress.is_shown {
            progress.show(&format!("Counting {day} (days remaining: {days_left})"));
        }
    }
}

/// A progress line that updates in place. It is shown only if standard error is a terminal.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    is_shown: bool,
}

impl Progress {
    pub(crate) fn show(&mut self, text: &str) {
        if io::stderr().is_terminal() {
            let _ = write!(io::stderr(), "\r{text:<50}");
            self.is_shown = true;
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_shown {
            let _ = writeln!(io::stderr());
        }
    }
}
