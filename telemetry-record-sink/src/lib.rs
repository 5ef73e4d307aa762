//! The local sink that records every report: lines of JSON, each with the hash of the line before it.
//!
//! A host adds the setting [`RecordDirectory`]. [`Record`] reads a record.
//!
//! # Format
//!
//! There is one file per month, such as `2026-11.jsonl`, with mode 0600. After 1 MiB a month continues in
//! `2026-11.2.jsonl`. The record keeps the latest 13 months with reports, and at most 4 MiB. Each line is a JSON object:
//!
//! | key | lines | value |
//! |---|---|---|
//! | `time` | all | when it was recorded, in UTC |
//! | `kind` | all | `begin` or `continue` as the first line of a file: a new chain, or the chain of the previous file; `notice`, `report`, `outcome`; `torn` |
//! | `format` | begin, continue | the version of this format, now 1; older files have none. A release refuses a newer version |
//! | `text` | notice, report | the notice, or the exact text of the report |
//! | `sha256` | report | the SHA-256 of the text, which is also the sent body |
//! | `heading` | report | what will happen to it |
//! | `consent` | report | whether there was consent to send it |
//! | `destinations` | report | scheme, host and port of each destination; can be empty |
//! | `idempotencyKey` | report, outcome | the key that is sent with the report |
//! | `outcome` | outcome | the outcome in one line |
//! | `results` | outcome | for each destination, each attempt with its number and `answer` or `error` |
//! | `notSent` | outcome | why nothing was sent, or why sending was interrupted; null otherwise |
//! | `bytes`, `sha256` | torn | size and hash of a truncated line that was removed |
//! | `previous` | all | the SHA-256 of the previous line, without its line feed; zeros at the start of a chain |
//! | `seal` | all | the SHA-256 of everything before `,"seal"` in this line |
//!
//! # Guarantees
//!
//! - A line counts as recorded after it is synced to disk. If that takes over 10 s, the report is not sent, and
//!   nothing else is written until the call returns.
//! - A line that a crash truncated is removed. The next line records that.
//! - Verification finds changed, removed and moved lines. To detect lines removed from the end, or a rewritten end,
//!   compare with a hash that you noted elsewhere: each outcome in the log ends with the hash of its report.
//! - The operator can delete the record at any time. The next line starts a new chain.
//!
//! On systems other than Unix, the record relies on the access rights of its parent directory.

mod directory;
mod drafts;
mod line;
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

/// The directory of the record. Pass it to `Builder::setting`; without it there is no record.
///
/// The directory is created if it is missing. Several processes can write there at the same time.
#[derive(Clone, Debug)]
pub struct RecordDirectory {
    /// Locked during a write. Clones share it, so that a write that hangs is noticed by the next report.
    writer: Arc<Mutex<Writer>>,
    path: PathBuf,
}

/// The sink that writes to the record.
#[derive(Debug)]
pub struct RecordSink {
    directory: RecordDirectory,
    /// The failed attempts of this report.
    attempts: Vec<Attempt>,
}

impl RecordDirectory {
    /// Uses a directory that contains nothing else.
    #[must_use]
    pub fn new(path: impl Into<PathBuf>) -> Self {
        // Remove a trailing slash, because it would follow a link.
        let path: PathBuf = path.into().components().collect();
        Self { writer: Arc::new(Mutex::new(Writer::at(path.clone()))), path }
    }

    /// Checks whether this release can continue the record. Changes nothing.
    ///
    /// # Errors
    ///
    /// [`RecordError::NewerFormat`] if a newer release wrote it.
    pub fn check(&self) -> Result<(), RecordError> {
        self.writer()?.check()
    }

    /// Checks whether this user can continue the files that the record has. Changes nothing.
    ///
    /// # Errors
    ///
    /// [`RecordError::Write`] if a file can't be written, or is refused because it belongs to another user.
    pub fn check_files(&self) -> Result<(), RecordError> {
        self.writer()?.check_files()
    }

    /// The writer, except if an earlier line still waits for the disk.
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

/// The examples of the README compile.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
