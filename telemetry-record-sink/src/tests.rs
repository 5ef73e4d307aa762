//! Writes report histories with simulated timestamps and reads them back.

mod bounds;
mod damage;
#[cfg(unix)]
mod files;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use telemetry_core::Telemetry;
use telemetry_core::testing::{PRODUCT, deliver};
use tempfile::TempDir;

use crate::line::{Draft, LineKind};
use crate::writer::Writer;
use crate::{Record, RecordDirectory, RecordError, RecordSink, Sha256};

const DAY: Duration = Duration::from_hours(24);

/// 2026-01-01T00:00:00Z, as time since the Unix epoch.
#[allow(clippy::duration_suboptimal_units, reason = "Unix time is in seconds")]
const START: Duration = Duration::from_secs(1_767_225_600);

const NO_DAMAGE: [&str; 0] = [];

/// A report history in a temporary directory.
struct Fixture {
    temp: TempDir,
    writer: Writer,
}

impl Fixture {
    fn new() -> Self {
        // Prefer tmpfs, because the tests write and sync thousands of lines.
        let temp = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
        let writer = Writer::at(temp.path().join("record"));
        Self { temp, writer }
    }

    /// Creates a history with one report of `size` bytes per day.
    fn with_days(days: u32, size: usize) -> Self {
        let mut fixture = Self::new();
        for day in 0..days {
            fixture.report(day, size).unwrap();
        }
        fixture
    }

    fn directory(&self) -> PathBuf {
        self.temp.path().join("record")
    }

    /// Records a report dated `day` days after [`START`].
    fn report(&mut self, day: u32, size: usize) -> Result<Sha256, RecordError> {
        self.report_at(SystemTime::UNIX_EPOCH + START + DAY * day, size)
    }

    fn report_at(&mut self, now: SystemTime, size: usize) -> Result<Sha256, RecordError> {
        self.writer.append(&Draft::new(LineKind::Report, now).with("text", "x".repeat(size)), now)
    }

    fn record(&self) -> Record {
        Record::open(&self.directory()).unwrap()
    }

    fn damages(&self) -> Vec<String> {
        damages(&self.record())
    }

    fn kinds(&self) -> Vec<&'static str> {
        kinds(&self.record())
    }

    /// Returns the path and contents of each history file, sorted by name.
    fn files(&self) -> Vec<(PathBuf, Vec<u8>)> {
        let entries = fs::read_dir(self.directory()).unwrap().map(|entry| entry.unwrap().path());
        // Skip the lock file, which has no extension.
        let mut files: Vec<_> = entries.filter(|path| path.extension().is_some()).collect();
        files.sort();

        files.into_iter().map(|path| (path.clone(), fs::read(path).unwrap())).collect()
    }
}

fn damages(record: &Record) -> Vec<String> {
    record.verify().iter().map(ToString::to_string).collect()
}

fn kinds(record: &Record) -> Vec<&'static str> {
    record.events().map(|event| event.kind().word()).collect()
}

fn file_name(path: &Path) -> &str {
    path.file_name().unwrap().to_str().unwrap()
}

#[test]
fn write_fails_while_an_earlier_write_is_blocked() {
    let temp = tempfile::tempdir().unwrap();
    let directory = RecordDirectory::new(temp.path().join("record"));
    let record = || deliver::<RecordSink>(Telemetry::builder(PRODUCT).setting(directory.clone()));

    let write_guard = directory.writer.lock().unwrap();
    let message = record().unwrap_err().to_string();
    assert!(message.ends_with(": an earlier write is still blocked. Fix: check the disk"), "{message}");
    assert!(!temp.path().join("record").exists());

    drop(write_guard);
    record().unwrap();
}
