//! Verifies the hash chain: every line must be complete, unmodified and in order.

use std::collections::{HashMap, HashSet};
use std::fmt;

use crate::line::{self, LineKind, Sha256};
use crate::record::{Record, RecordedEvent, RecordedLine};

/// A damaged line in the report history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    file: String,
    line: usize,
    kind: DamageKind,
}

/// The way in which a line is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DamageKind {
    /// The line was modified.
    Changed,
    /// One or more preceding lines are missing.
    Missing,
    /// The line is out of order.
    Reordered,
    /// The line is incomplete, because it is still being written or its writer was interrupted. The next write removes
    /// it.
    Torn,
}

/// The reason why the report history failed verification against a known hash.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum HeadError {
    /// A line is damaged.
    #[error("{0}")]
    Damaged(Damage),
    /// No line has this hash.
    #[error(
        "hash {0} not found in the report history: the history was truncated or rewritten, or the entry has expired"
    )]
    NotFound(Sha256),
}

impl Record {
    /// Returns all damaged lines. The oldest file may start anywhere in the chain. To detect lines removed from the
    /// end, call [`Record::verify_head`] with a hash that you stored elsewhere.
    #[must_use]
    pub fn verify(&self) -> Vec<Damage> {
        let hashes: HashSet<_> = self.lines.iter().map(|line| line.hash).collect();
        // Merged histories have separate hash chains, so track the previous line for each.
        let mut predecessors = HashMap::new();
        let mut damages = Vec::new();

        for line in &self.lines {
            let predecessor = predecessors.entry(line.record).or_insert(Predecessor::Nothing);
            if let Some(kind) = predecessor.damage(line, &hashes) {
                damages.push(Damage { file: line.file.clone(), line: line.number, kind });
            }
            *predecessor = if is_sealed(line) { Predecessor::Line(line.hash) } else { Predecessor::Damaged };
        }
        damages
    }

    /// Verifies the history and checks that it contains a line with this hash, taken from a log or an export.
    ///
    /// # Errors
    ///
    /// Returns an error if the history is damaged or contains no such line.
    pub fn verify_head(&self, hash: Sha256) -> Result<(), HeadError> {
        if let Some(damage) = self.verify().into_iter().next() {
            return Err(HeadError::Damaged(damage));
        }

        let is_found = self.lines.iter().any(|line| line.hash == hash);
        if is_found { Ok(()) } else { Err(HeadError::NotFound(hash)) }
    }
}

/// The previous line in the same history.
enum Predecessor {
    Nothing,
    Line(Sha256),
    /// The line was already reported as damaged, so the next line isn't checked against it.
    Damaged,
}

impl Predecessor {
    /// Checks `line` against its predecessor, `self`. `hashes` contains the hash of every line.
    fn damage(&self, line: &RecordedLine, hashes: &HashSet<Sha256>) -> Option<DamageKind> {
        if !line.is_whole {
            return Some(DamageKind::Torn);
        }
        let Some(previous) = line::previous(&line.bytes) else {
            return Some(DamageKind::Changed);
        };

        match self {
            Self::Nothing if !begins_file(line) => Some(DamageKind::Missing),
            Self::Line(hash) if previous != *hash && hashes.contains(&previous) => Some(DamageKind::Reordered),
            Self::Line(hash) if previous != *hash => Some(DamageKind::Missing),
            _ => None,
        }
    }
}

fn is_sealed(line: &RecordedLine) -> bool {
    line.is_whole && line::previous(&line.bytes).is_some()
}

fn begins_file(line: &RecordedLine) -> bool {
    RecordedEvent::new(line).is_some_and(|event| matches!(event.kind(), LineKind::Begin | LineKind::Continue))
}

impl Damage {
    /// Returns the file name within the history directory, or the full path if several histories were read.
    #[must_use]
    pub fn file(&self) -> &str {
        &self.file
    }

    /// Returns the line number, starting at 1.
    #[must_use]
    pub fn line(&self) -> usize {
        self.line
    }

    /// Returns the kind of damage.
    #[must_use]
    pub fn kind(&self) -> DamageKind {
        self.kind
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let problem = match self.kind {
            DamageKind::Changed => "modified after it was written",
            DamageKind::Missing => "lines before it are missing",
            DamageKind::Reordered => "out of order",
            DamageKind::Torn => "incomplete (will be removed on the next write)",
        };
        write!(f, "{} line {}: {problem}", self.file, self.line)
    }
}
