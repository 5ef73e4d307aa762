//! Writes the log to the console, and to one file per day. Telemetry's own thread writes it directly, so no queue can lose lines.

use std::fmt::Debug;
use std::fs::{self, DirEntry, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use jiff::Timestamp;
use telemetry_core::Builder;
#[cfg(feature = "log-sink")]
use telemetry_log_sink::WriteErrors;
use tracing::field::Field;
use tracing::{Level, Metadata};
use tracing_subscriber::filter::{FilterFn, LevelFilter, filter_fn};
use tracing_subscriber::fmt::format::{Writer, debug_fn};
use tracing_subscriber::fmt::{self, MakeWriter};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry};

use crate::files::{self, BrokenFiles, DirectoryError};
use crate::options::{LogFormat, LogLevel, LogOptions, Reports};
use crate::output::{self, Journal, escaped};
use crate::{service, system, threads};

#[cfg(feature = "log-sink")]
telemetry_core::link!(telemetry_log_sink);

/// Nothing is sent without the log sink.
#[cfg(not(feature = "log-sink"))]
#[derive(Clone, Debug, Default)]
struct WriteErrors;

#[cfg(not(feature = "log-sink"))]
impl WriteErrors {
    fn note(&self, _: &io::Error) {}
}

/// The time limit for log messages of the main thread.
pub(crate) const LOG_TIMEOUT: Duration = Duration::from_millis(100);

/// The log before its first line.
pub(crate) struct Log {
    file: Option<DailyFile>,
    /// Of the file, or else of the console.
    errors: WriteErrors,
}

impl Log {
    pub(crate) fn open(options: &LogOptions, reports: Reports) -> Result<Self, DirectoryError> {
        let open = |directory| DailyFile::open(directory, SystemTime::now(), reports);
        Ok(Self { file: options.directory.as_deref().map(open).transpose()?, errors: WriteErrors::default() })
    }

    /// Tells the log sink about write errors, so that an unlogged report is not sent.
    pub(crate) fn configure(&self, builder: Builder) -> Builder {
        #[cfg(feature = "log-sink")]
        let builder = builder.setting(self.errors.clone());
        builder
    }

    /// Installs the `tracing` subscriber.
    pub(crate) fn start(self, options: &LogOptions) {
        let errors = if self.file.is_some() { WriteErrors::default() } else { self.errors.clone() };
        let mut layers =
            vec![if system::writes_to_journal() { journal_layer(errors) } else { console(options.format, errors) }];
        let file = self.file.map(|file| Noting(Arc::new(file), self.errors));
        layers.extend(file.map(|file| layer(options.format, fmt::layer().with_ansi(false), file)));
        // Fails only if there is a subscriber already. Nothing else sets one.
        let _ = Registry::default().with(layers).with(filter(options.level)).try_init();
    }
}

/// Always logs the events that the log sink writes at INFO, because unlogged reports are not sent. They have the
/// field `kind`.
fn filter(level: LogLevel) -> FilterFn<impl Fn(&Metadata<'_>) -> bool> {
    let most = LevelFilter::from(level);
    let is_needed = move |event: &Metadata<'_>| level.has_reports() && event.fields().field("kind").is_some();
    filter_fn(move |event| *event.level() <= most || (*event.level() <= Level::INFO && is_needed(event)))
}

/// The lock file of a log directory.
pub(crate) fn lock(directory: &Path) -> PathBuf {
    directory.join(LOCK)
}

/// Checks whether the log can be opened. Ignores other agents.
pub(crate) fn probe(directory: &Path) -> Result<(), DirectoryError> {
    files::probe("log", directory)?;
    let today = directory.join(name_at(SystemTime::now()));
    let found = if today.exists() { files::append(&today).map(drop) } else { Ok(()) };
    found.map_err(DirectoryError::unwritable("log", directory))
}

type AnyLayer = Box<dyn Layer<Registry> + Send + Sync>;

/// Text with levels that the journal knows. It has the time already.
fn journal_layer(errors: WriteErrors) -> AnyLayer {
    let layer = fmt::layer().with_target(false).with_level(false).without_time().with_ansi(false);
    layer.fmt_fields(debug_fn(write_message)).with_writer(Noting(Journal, errors)).log_internal_errors(false).boxed()
}

/// The service's format is for its files, and not for the terminal of `send`.
fn console(format: LogFormat, errors: WriteErrors) -> AnyLayer {
    let format = if service::is_in_use() { LogFormat::Text } else { format };
    let console = fmt::layer().with_target(false).with_ansi(system::has_colours());
    layer(format, console, Noting(io::stderr, errors))
}

/// Notes the errors of a writer.
struct Noting<W>(W, WriteErrors);

impl<'a, W: MakeWriter<'a>> MakeWriter<'a> for Noting<W> {
    type Writer = Noting<W::Writer>;

    fn make_writer(&'a self) -> Self::Writer {
        Noting(self.0.make_writer(), self.1.clone())
    }

    fn make_writer_for(&'a self, event: &Metadata<'_>) -> Self::Writer {
        Noting(self.0.make_writer_for(event), self.1.clone())
    }
}

impl<W: Write> Write for Noting<W> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.0.write(line).inspect_err(|error| self.1.note(error))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Drops a line that can't be written. Otherwise the formatter prints an error, and panics if that fails, too.
fn layer<W>(format: LogFormat, layer: fmt::Layer<Registry>, writer: W) -> AnyLayer
where
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    let layer = layer.with_writer(writer).log_internal_errors(false);
    match format {
        LogFormat::Text => layer.fmt_fields(debug_fn(write_message)).boxed(),
        LogFormat::Json => layer.json().flatten_event(true).with_current_span(false).with_span_list(false).boxed(),
    }
}

/// Writes only the message of an event, because its other fields repeat the message for programs.
fn write_message(writer: &mut Writer<'_>, field: &Field, value: &dyn Debug) -> std::fmt::Result {
    if field.name() == "message" { writer.write_str(&escaped(&format!("{value:?}"))) } else { Ok(()) }
}

/// Logs a message of the main thread, and continues after a timeout if the log is blocked.
pub(crate) fn log_with_timeout(log: impl FnOnce() + Clone + Send + 'static) {
    threads::with_timeout(LOG_TIMEOUT, log);
}

/// The part of a file name before the date.
const PREFIX: &str = "telemetry-agent.";
/// The part after the date.
const SUFFIX: &str = ".log";
/// The file that an agent locks.
const LOCK: &str = "telemetry-agent.lock";
/// The length of a date.
const DATE: usize = "2026-01-01".len();
/// The number of files to keep, including today's.
const KEPT_FILES: usize = 30;

/// Writes to the file of the day.
#[derive(Debug)]
struct DailyFile {
    directory: PathBuf,
    broken: BrokenFiles,
    /// Locked while this agent runs.
    _lock: Option<File>,
}

impl DailyFile {
    /// Creates the directory and today's file. An agent fails if another one writes there.
    fn open(directory: &Path, now: SystemTime, reports: Reports) -> Result<Self, DirectoryError> {
        let unwritable = DirectoryError::unwritable("log", directory);
        open(directory, now).map_err(unwritable)?;
        let lock = match reports {
            Reports::One => None,
            Reports::Scheduled => {
                let lock = files::lock(directory, LOCK).map_err(unwritable)?;
                Some(lock.ok_or_else(|| DirectoryError::Taken { name: "log", path: directory.to_owned() })?)
            }
        };
        Ok(Self { directory: directory.to_owned(), broken: BrokenFiles::default(), _lock: lock })
    }

    /// Writes a line. Calls `warn` for the first of several failures.
    fn write_at(&self, now: SystemTime, line: &[u8], warn: impl FnOnce(&Path, &io::Error)) -> io::Result<()> {
        // The file may have been moved, compressed or deleted since the last line.
        let written = open(&self.directory, now).and_then(|mut file| file.write_all(line));
        if let Some(cause) = self.broken.new_failure(&self.directory, &written) {
            warn(&self.directory.join(name_at(now)), cause);
        }
        written
    }
}

/// Reports an error on the console, because the log can't have it.
fn warn(path: &Path, cause: &io::Error) {
    output::print_error(format_args!("warning: the log file {} can't be written: {cause}", path.display()));
}

impl Write for &DailyFile {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.write_at(SystemTime::now(), line, warn).map(|()| line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Opens the file of this day. A new file replaces the oldest one.
fn open(directory: &Path, now: SystemTime) -> io::Result<File> {
    files::create(directory)?;
    let path = directory.join(name_at(now));
    if !path.exists() {
        prune(directory);
    }
    files::append(&path)
}

/// The name of a day's file, in UTC. Times out of range get the first or last valid date.
fn name_at(time: SystemTime) -> String {
    let time = Timestamp::try_from(time.max(SystemTime::UNIX_EPOCH)).unwrap_or(Timestamp::MAX);
    format!("{PREFIX}{}{SUFFIX}", time.strftime("%F"))
}

/// Deletes the oldest files, so that there is room for a new one.
fn prune(directory: &Path) {
    let mut files = files(directory);
    files.sort();
    let surplus = (files.len() + 1).saturating_sub(KEPT_FILES);
    files.iter().take(surplus).for_each(|path| drop(fs::remove_file(path)));
}

/// The log files of all days.
fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let is_file = |entry: &DirEntry| entry.metadata().is_ok_and(|found| found.is_file()) && has_date(entry);
    entries.filter(is_file).map(|entry| entry.path()).collect()
}

fn has_date(entry: &DirEntry) -> bool {
    let name = entry.file_name();
    let date = name.to_str().and_then(|name| name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX));
    date.is_some_and(|date| date.len() == DATE && date.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-'))
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    const DAY: Duration = Duration::from_secs(86_400);

    /// Noon of a day; day 0 is 2026-01-01.
    fn noon(day: u32) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_secs(1_767_268_800) + day * DAY
    }

    fn log() -> (TempDir, DailyFile) {
        let folder = tempfile::tempdir().unwrap();
        let log = DailyFile::open(folder.path(), noon(0), Reports::Scheduled).unwrap();
        (folder, log)
    }

    #[track_caller]
    fn write(log: &DailyFile, day: u32, line: &str) {
        log.write_at(noon(day), line.as_bytes(), |path, cause| panic!("{}: {cause}", path.display())).unwrap();
    }

    fn path(folder: &TempDir, date: &str) -> PathBuf {
        folder.path().join(format!("telemetry-agent.{date}.log"))
    }

    fn text(folder: &TempDir, date: &str) -> String {
        fs::read_to_string(path(folder, date)).unwrap()
    }

    #[test]
    fn each_day_has_a_file() {
        let (folder, log) = log();
        for (day, line) in [(0, "a\n"), (0, "b\n"), (1, "c\n"), (1, "d\n")] {
            write(&log, day, line);
        }
        assert_eq!([text(&folder, "2026-01-01"), text(&folder, "2026-01-02")], ["a\nb\n", "c\nd\n"]);
        drop(log);
        write(&DailyFile::open(folder.path(), noon(1), Reports::Scheduled).unwrap(), 1, "e\n");
        assert_eq!(text(&folder, "2026-01-02"), "c\nd\ne\n", "a restart continues the file");
    }

    #[test]
    fn a_file_that_was_moved_or_deleted_is_created_again() {
        let (folder, log) = log();
        let today = path(&folder, "2026-01-01");
        write(&log, 0, "a\n");
        fs::rename(&today, today.with_extension("log.1")).unwrap();
        write(&log, 0, "b\n");
        assert_eq!(text(&folder, "2026-01-01"), "b\n");
        fs::remove_dir_all(folder.path()).unwrap();
        write(&log, 0, "c\n");
        assert_eq!(text(&folder, "2026-01-01"), "c\n");
    }

    /// Creates something with the name of tomorrow's file. The log warns once and continues after its removal.
    #[track_caller]
    fn check_refused(create: impl FnOnce(&Path), expected: &str) {
        let (folder, log) = log();
        let tomorrow = path(&folder, "2026-01-02");
        create(&tomorrow);
        let mut warnings = Vec::new();
        for _ in 0..2 {
            let warn = |path: &Path, cause: &io::Error| warnings.push((path.to_owned(), cause.to_string()));
            assert_eq!(log.write_at(noon(1), b"line\n", warn).unwrap_err().to_string(), expected);
        }
        assert_eq!(warnings, [(tomorrow.clone(), expected.to_owned())]);
        assert_eq!(text(&folder, "2026-01-01"), "", "the line is in yesterday's file");
        fs::remove_file(&tomorrow).or_else(|_| fs::remove_dir(&tomorrow)).unwrap();
        write(&log, 1, "line\n");
        assert_eq!(text(&folder, "2026-01-02"), "line\n");
    }

    #[test]
    fn a_directory_in_place_of_the_file_is_refused() {
        check_refused(|path| fs::create_dir(path).unwrap(), "it is not a regular file: remove it");
    }

    #[test]
    #[cfg(unix)]
    fn only_regular_files_without_hard_links_are_written() {
        use std::os::unix::fs::symlink;
        use std::process::Command;

        let victim = tempfile::NamedTempFile::new().unwrap();
        let refused = "it is not a regular file: remove it";
        check_refused(|path| symlink(victim.path(), path).unwrap(), refused);
        check_refused(|path| symlink("gone", path).unwrap(), refused);
        check_refused(|path| assert!(Command::new("mkfifo").arg(path).status().unwrap().success()), refused);
        let second = |path: &Path| fs::hard_link(victim.path(), path).unwrap();
        check_refused(second, "it has a hard link: remove it");
        assert_eq!(victim.as_file().metadata().unwrap().len(), 0);
    }

    #[test]
    fn thirty_files_are_kept_and_other_files_are_not_deleted() {
        let (folder, log) = log();
        let others =
            ["telemetry-agent.log", "telemetry-agent.2026-01-01.log.gz", "telemetry-agent.yesterday!.log", "other"];
        others.iter().for_each(|name| fs::write(folder.path().join(name), "").unwrap());
        for day in 0..40 {
            write(&log, day, "line\n");
            // The order of names counts, not that of modification times, which a copy can change.
            let written = File::options().append(true).open(folder.path().join(name_at(noon(day)))).unwrap();
            written.set_modified(noon(100 - day)).unwrap();
        }
        let mut left = files(folder.path());
        left.sort();
        let ends = [left.first(), left.last()].map(|path| path.unwrap().file_name().unwrap());
        assert_eq!(
            (left.len(), ends),
            (30, [name_at(noon(10)), name_at(noon(39))].each_ref().map(std::ffi::OsStr::new))
        );
        assert!(others.iter().all(|name| folder.path().join(name).exists()));
    }

    #[test]
    fn times_out_of_range_have_a_valid_date() {
        let check = |time, expected| assert_eq!(name_at(time), expected);
        check(noon(0), "telemetry-agent.2026-01-01.log");
        check(SystemTime::UNIX_EPOCH - DAY, "telemetry-agent.1970-01-01.log");
        check(SystemTime::UNIX_EPOCH + 4_000_000 * DAY, "telemetry-agent.9999-12-30.log");
    }
}
