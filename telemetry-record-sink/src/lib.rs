//! A local sink that keeps a history of every report as JSON Lines, where each line includes the hash of the previous
//! one.
//!
//! To enable it, add the [`RecordDirectory`] setting. Use [`Record`] to read the report history.
//!
//! # Format
//!
//! There is one file per month, such as `2026-11.jsonl`, with mode 0600. When it reaches 1 MiB, the month continues in
//! `2026-11.2.jsonl`. The history covers the last 13 months in which there were reports, up to 4 MiB. Each line is a
//! JSON object:
//!
//! | Key | Line kinds | Value |
//! |---|---|---|
//! | `time` | all | when the line was written, in UTC |
//! | `kind` | all | `notice`, `report`, `outcome` or `torn`; a file's first line is `begin` for a new chain, or `continue` if it extends the previous file's chain |
//! | `format` | begin, continue | the format version, currently 1, and missing in older files; versions newer than the reader's are rejected |
//! | `text` | notice, report | the startup notice, or the exact text of the report |
//! | `sha256` | report | the SHA-256 hash of the text, which is also the request body |
//! | `heading` | report | what will happen to the report |
//! | `consent` | report | whether consent was granted |
//! | `destinations` | report | the scheme, host and port of each destination; may be empty |
//! | `idempotencyKey` | report, outcome | the key that is sent with the report |
//! | `outcome` | outcome | a one-line description of the outcome |
//! | `results` | outcome | the attempts for each destination, each with its number and an `answer` or `error` |
//! | `notSent` | outcome | why nothing was sent or sending was interrupted; otherwise null |
//! | `bytes`, `sha256` | torn | the size and hash of a truncated line that was removed |
//! | `previous` | all | the SHA-256 hash of the previous line without its newline; all zeros at the start of a chain |
//! | `seal` | all | the SHA-256 hash of everything before `,"seal"` in this line |
//!
//! # Guarantees
//!
//! - A line is considered recorded once it has been synced to disk. If that takes more than 10 s, the report isn't
//!   sent, and nothing else is written until the call returns.
//! - A notice that repeats the last line, apart from the countdown for held-back fields, is accepted without being
//!   written again, so that a crash loop can't push reports out of the history.
//! - A line that was truncated by a crash is removed, and the next line records the removal.
//! - Verification detects modified, removed and reordered lines. To detect that the end of the history was truncated or
//!   rewritten, compare it with a hash stored elsewhere. Each outcome in the log ends with its report's hash.
//! - The operator can delete the history at any time. The next line then starts a new chain.
//!
//! On non-Unix systems, the history inherits the permissions of its parent directory.

mod directory;
mod drafts;
mod line;
mod notice;
mod record;
#[cfg(test)]
mod tests;
mod verify;
mod writer;

pub use line::{LineKind, Sha256, Sha256Error};
pub use record::{Record, RecordError, RecordedEvent};
pub use verify::{Damage, DamageKind, HeadError};

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, TryLockError};
use std::time::SystemTime;

use telemetry_core::{
    Attempt, DeliverError, Delivery, Line, Local, LocalSink, LogEvent, OpenError, Receipt, Setting, Sink, SinkContext,
    Sinks, register_sink,
};
use writer::Writer;

/// The directory that stores the report history. Pass it to `Builder::setting`; otherwise, no history is kept.
///
/// The directory is created if it doesn't exist. Several processes can write to it concurrently.
#[derive(Clone, Debug)]
pub struct RecordDirectory {
    /// Locked during a write, and shared between clones so that the next report can detect a hung write.
    writer: Arc<Mutex<Writer>>,
    path: PathBuf,
}

/// The sink that writes the report history.
#[derive(Debug)]
pub struct RecordSink {
    directory: RecordDirectory,
    /// The failed attempts of this report.
    attempts: Vec<Attempt>,
}

impl RecordDirectory {
    /// Creates the setting for the directory at `path`, which should contain nothing else.
    #[must_use]
    pub fn new(path: impl Into<PathBuf>) -> Self {
        // Strip any trailing slash, which would make the OS follow a symlink despite `O_NOFOLLOW`.
        let path: PathBuf = path.into().components().collect();
        Self { writer: Arc::new(Mutex::new(Writer::at(path.clone()))), path }
    }

    /// Checks whether this version can append to the existing history, without modifying anything.
    ///
    /// # Errors
    ///
    /// Returns [`RecordError::NewerFormat`] if the history uses a newer format.
    pub fn check(&self) -> Result<(), RecordError> {
        self.writer()?.check()
    }

    /// Checks whether the current user can append to the existing history files, without modifying anything.
    ///
    /// # Errors
    ///
    /// Returns [`RecordError::Write`] if a file isn't writable or is owned by another user.
    pub fn check_files(&self) -> Result<(), RecordError> {
        self.writer()?.check_files()
    }

    /// Locks the writer, or fails if an earlier write is still blocked on the disk.
    fn writer(&self) -> Result<MutexGuard<'_, Writer>, RecordError> {
        match self.writer.try_lock() {
            Ok(writer) => Ok(writer),
            Err(TryLockError::Poisoned(poisoned)) => Ok(poisoned.into_inner()),
            Err(TryLockError::WouldBlock) => Err(RecordError::Stuck(self.path.clone())),
        }
    }
}

impl Setting for RecordDirectory {
    type Reader = Sinks;
}

register_sink!(RecordSink);

impl Sink for RecordSink {
    type Channel = Local;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        let Some(directory) = cx.setting::<RecordDirectory>().cloned() else { return Ok(None) };

        directory.writer().and_then(|writer| writer.open().map(drop)).map_err(OpenError::new)?;
        Ok(Some(Self { directory, attempts: Vec::new() }))
    }
}

impl LocalSink for RecordSink {
    fn obstacle(cx: &SinkContext) -> Option<Line> {
        cx.setting::<RecordDirectory>().is_none().then(|| "no report history directory is configured".into())
    }

    fn check(cx: &SinkContext) -> Result<(), OpenError> {
        let Some(directory) = cx.setting::<RecordDirectory>() else { return Ok(()) };
        directory.writer().and_then(|writer| writer.check_access()).map_err(OpenError::new)
    }

    async fn deliver(&mut self, delivery: Delivery<Local>) -> Result<Receipt, DeliverError> {
        let event = delivery.event();
        if let LogEvent::Attempt(attempt) = event {
            self.attempts.push(attempt.clone());
        }

        let now = SystemTime::now();
        let Some(draft) = drafts::draft(event, &self.attempts, now) else {
            return Err(DeliverError::Refused(
                "the report history stores only the startup notice, reports and outcomes".into(),
            ));
        };

        let appended = self.directory.writer().and_then(|writer| writer.append(&draft, now));
        let hash = appended.map_err(|error| DeliverError::Unreachable(Line::new(error)))?;
        Ok(Receipt::new("recorded").with_sha256(hash.bytes()))
    }
}

/// Compiles the README's examples as doctests.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
