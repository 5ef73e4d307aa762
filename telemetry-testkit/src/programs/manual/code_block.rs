//! The manual's code blocks and their expected output.
//!
//! A `console` block contains commands, each prefixed with `$ `, and their output. Tests run the commands and compare
//! the output. `…` matches any text within a line or, on a line of its own, any number of lines. Timestamps,
//! identifiers and hashes vary between runs, so they are masked before the comparison.
//!
//! A block tagged like `json output` contains only the output of the preceding code, and is compared in the same way.

use anyhow::{Result, ensure};
use regex_lite::Regex;

/// The manual's marker for omitted output.
const OMITTED: &str = "…";

/// Patterns for text that varies between runs.
const VOLATILE_PATTERNS: [&str; 5] = [
    r"\d{4}-\d\d-\d\d(T[\d:.]+Z)?",
    r"\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b",
    // The size of a report, before its hash in `history`.
    r"\b\d+ [0-9a-f]{12}\b",
    r"\b([0-9a-f]{64}|[0-9a-f]{32}|[0-9a-f]{16}|[0-9a-f]{12})\b",
    r"\b(process|user) \d+",
];

/// A fenced code block.
#[derive(Debug)]
pub struct CodeBlock {
    /// The block's language, such as `sh`. `console` blocks are reported as `sh`.
    pub language: String,
    /// The code, without prompts and output.
    pub text: String,
    /// The output that the block shows.
    output: Option<String>,
}

/// The environment in which a command from the manual is tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// A minimal Debian system with systemd, for commands that install and run packages.
    Debian,
    /// This repository, for Cargo commands, which take minutes.
    Repository,
    /// Any machine that has the binaries.
    Anywhere,
}

impl CodeBlock {
    /// Returns the environment that the block's commands need.
    pub fn place(&self) -> Place {
        let has = |words: &[&str]| words.iter().any(|word| self.text.contains(word));
        match self.language.as_str() {
            "sh" if has(&["dpkg", "sha256sum", "systemctl"]) => Place::Debian,
            "sh" if has(&["cargo "]) => Place::Repository,
            _ => Place::Anywhere,
        }
    }

    /// Whether the block shows what its commands print.
    pub fn shows_output(&self) -> bool {
        self.output.is_some()
    }

    /// Fails if `printed` doesn't match the output shown in the block.
    pub fn check_output(&self, printed: &str) -> Result<()> {
        let Some(shown) = &self.output else { return Ok(()) };

        let mut pattern = String::new();
        for line in normalize(shown)?.lines() {
            if line == OMITTED {
                pattern += "(.*\n)*";
            } else {
                pattern += &regex_lite::escape(line).replace(OMITTED, ".*");
                pattern += "\n";
            }
        }

        let is_same = Regex::new(&format!("^{pattern}$"))?.is_match(&normalize(printed)?);
        ensure!(is_same, "the manual shows:\n{shown}\nbut the commands print:\n{printed}");
        Ok(())
    }

    pub(super) fn new(language: &str, text: String) -> Self {
        if language.ends_with(" output") {
            return Self { language: "output".to_owned(), text: String::new(), output: Some(text) };
        }
        if language != "console" {
            return Self { language: language.to_owned(), text, output: None };
        }

        let mut commands = String::new();
        let mut output = String::new();
        for line in text.split_inclusive('\n') {
            if let Some(command) = line.strip_prefix("$ ") {
                commands += command;
            } else if commands.ends_with("\\\n") {
                commands += line;
            } else {
                output += line;
            }
        }
        Self { language: "sh".to_owned(), text: commands, output: Some(output) }
    }
}

/// Removes empty lines, collapses whitespace, and masks text that varies between runs.
fn normalize(output: &str) -> Result<String> {
    let lines = output.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    let mut text: String = lines.filter(|line| !line.is_empty()).map(|line| line + "\n").collect();

    for pattern in VOLATILE_PATTERNS {
        text = Regex::new(pattern)?.replace_all(&text, "CHANGING").into_owned();
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn console(text: &str) -> CodeBlock {
        CodeBlock::new("console", text.to_owned())
    }

    #[test]
    fn commands_are_separated_from_their_output() {
        let block = console("$ echo \\\n    one\none\n$ true\n");

        assert_eq!(block.text, "echo \\\n    one\ntrue\n");
        assert_eq!(block.output.as_deref(), Some("one\n"));
    }

    #[test]
    fn output_must_match_except_for_ellipses_and_timestamps() {
        let block = console("$ status\nSent at 2026-12-01T08:00:00Z to …\n…\n3 reports (all)\n");
        let matches = |printed| block.check_output(printed).is_ok();

        assert!(matches("Sent at 2027-01-02T03:04:05Z to a receiver\n3 reports (all)"));
        assert!(matches("Sent at 2026-12-01T08:00:00Z to a receiver\none\ntwo\n3 reports (all)\n"));
        assert!(!matches("Sent at 2026-12-01T08:00:00Z to a receiver\n4 reports (all)\n"));
        assert!(!matches("A warning\nSent at 2026-12-01T08:00:00Z to a receiver\n3 reports (all)\n"));
        assert!(!matches("Sent at 2026-12-01T08:00:00Z to a receiver\n3 reports (all)\nA warning\n"));
    }
}
