//! Formats the demo's output so that narration, commands and program output are easy to tell apart.

use std::env;
use std::path::Path;

use xtask::terminal;

/// The column at which text is wrapped.
const WIDTH: usize = 100;

/// Prints a step's title.
pub(crate) fn step(title: &str) {
    terminal::line(format_args!("\n\n{title}\n{}", "=".repeat(title.len())));
}

/// Prints a paragraph of narration.
pub(crate) fn say(text: &str) {
    terminal::line(format_args!("\n{}", wrap(text, WIDTH).join("\n")));
}

/// Prints a command that the demo is about to run.
pub(crate) fn command(text: &str) {
    terminal::line(format_args!("\n  $ {}", text.replace('\n', "\n      ")));
}

/// Prints a program's output.
pub(crate) fn quote(text: &str) {
    const MARGIN: &str = "  | ";

    for line in text.lines().flat_map(|line| wrap(line, WIDTH - MARGIN.len())) {
        terminal::line(format_args!("{MARGIN}{line}"));
    }
}

/// Prints a command or URL for the user to try. It isn't wrapped, so that it can be copied.
pub(crate) fn suggest(purpose: &str, text: &str) {
    say(purpose);
    terminal::line(format_args!("  {text}"));
}

/// Returns the path relative to the working directory, or in full if it is elsewhere.
pub(crate) fn short_path(path: &Path) -> String {
    let current = env::current_dir().unwrap_or_default();
    path.strip_prefix(current).unwrap_or(path).display().to_string()
}

/// Breaks a line at spaces, keeping the first line's indentation.
fn wrap(mut text: &str, width: usize) -> Vec<&str> {
    let mut lines = Vec::new();

    while text.len() > width {
        let fitting = &text[..text.floor_char_boundary(width + 1)];
        let Some(space) = fitting.rfind(' ') else { break };
        lines.push(&text[..space]);
        text = &text[space + 1..];
    }

    lines.push(text);
    lines
}
