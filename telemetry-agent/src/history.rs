//! The `history` and `export` commands, which list, verify and export the reports in the report history.

use std::collections::{HashMap, HashSet};
use std::error::Error;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::SystemTime;

use clap::{Args, Subcommand};
use serde_json::Value;
use telemetry_record_sink::{HeadError, LineKind, Record, RecordedEvent, Sha256};

use crate::brief_outcome::brief;
use crate::options::{StateDirOption, path_warning};
use crate::output::{self, aligned, escaped, print};
use crate::state::record;

#[derive(Debug, Subcommand)]
pub(crate) enum RecordCommand {
    /// List past reports with their time, destination and result.
    ///
    /// Exits with 0 on success, 1 if the history has been modified, and 2 for invalid input or if there is no history.
    History(HistoryOptions),
    /// Export the exact text of each past report to a file, for comparison or for import into a receiver.
    ///
    /// Each line is a JSON object with text, hash and key. The last line contains the history's final hash, for use
    /// with `history --head`. Exits with 0 on success, 1 if the history has been modified, and 2 for invalid input or
    /// if there is no history.
    Export(ExportOptions),
}

#[derive(Args, Debug)]
pub(crate) struct HistoryOptions {
    #[command(flatten)]
    state_dir: StateDirOption,

    /// List only the last NUMBER entries.
    #[arg(long, value_name = "NUMBER", conflicts_with_all = ["show", "verify", "head"])]
    last: Option<usize>,

    /// List events since a date, such as 2026-11-28, or a time, such as 2026-11-28T12:00:00Z.
    #[arg(long, value_name = "DATE", value_parser = parse_time, conflicts_with_all = ["show", "verify", "head"])]
    since: Option<SystemTime>,

    /// List only reports that contain this section or field, such as gossip or environment.os.
    #[arg(long, value_name = "PATH", conflicts_with_all = ["show", "verify", "head"])]
    with: Option<String>,

    /// Print the exact text of a report. HASH is a prefix of the hash of its line or of its text.
    #[arg(long, value_name = "HASH", conflicts_with_all = ["verify", "head"])]
    show: Option<String>,

    /// Print the history's raw lines, which are JSON objects.
    #[arg(long, conflicts_with_all = ["verify", "head"])]
    json: bool,

    /// Verify that the history hasn't been modified.
    #[arg(long)]
    verify: bool,

    /// Verify that the history contains a line with this hash. The log shows a hash after each report, and each export
    /// ends with one.
    #[arg(long, value_name = "HASH")]
    head: Option<Sha256>,
}

#[derive(Args, Debug)]
pub(crate) struct ExportOptions {
    #[command(flatten)]
    state_dir: StateDirOption,

    /// Export reports since a date, such as 2026-11-28, or a time, such as 2026-11-28T12:00:00Z.
    #[arg(long, value_name = "DATE", value_parser = parse_time)]
    since: Option<SystemTime>,

    /// The file to create, or - for standard output. The file must not already exist.
    #[arg(long, value_name = "FILE")]
    output: PathBuf,
}

/// Parses a timestamp, or a date as midnight UTC.
fn parse_time(text: &str) -> Result<SystemTime, &'static str> {
    let midnight = format!("{text}T00:00:00Z");
    output::parse_time(text)
        .or_else(|| output::parse_time(&midnight))
        .ok_or("expected a date or time, such as 2026-11-28 or 2026-11-28T12:00:00Z")
}

impl RecordCommand {
    /// Runs the command. Warns and exits with 1 if the history has been modified.
    pub(crate) fn run(&self) -> Result<ExitCode, Box<dyn Error>> {
        let (Self::History(HistoryOptions { state_dir, .. }) | Self::Export(ExportOptions { state_dir, .. })) = self;
        let record = record::open(state_dir.path()?)?;

        match self {
            Self::History(options) if options.verify || options.head.is_some() => return verify(&record, options.head),
            // A tampered history can contain control characters, which must not reach the terminal.
            Self::History(options) => print(&escaped(&history(&record, options)?))?,
            Self::Export(options) => export(&record, options)?,
        }

        if record.verify().is_empty() {
            return Ok(ExitCode::SUCCESS);
        }
        output::print_error(
            "warning: the report history has been modified. Run `history --verify` to list the affected lines",
        );
        Ok(ExitCode::from(1))
    }
}

fn export(record: &Record, options: &ExportOptions) -> Result<(), Box<dyn Error>> {
    let text = record.export(options.since.unwrap_or(SystemTime::UNIX_EPOCH));
    if options.output == Path::new("-") {
        return Ok(print(&text)?);
    }

    output::warn(path_warning("--output", &options.output).as_slice());
    let Err(cause) = write_new_file(&options.output, &text) else { return Ok(()) };
    let path = options.output.display();
    Err(match cause.kind() {
        io::ErrorKind::AlreadyExists => {
            format!("can't export to {path}: the file already exists. Fix: remove it or change --output").into()
        }
        _ => format!("can't export to {path}: {cause}. Fix: change --output").into(),
    })
}

/// Writes a new file. Removes it on failure, so that a partial export can't be mistaken for a complete one.
fn write_new_file(path: &Path, text: &str) -> io::Result<()> {
    let mut file = telemetry_files::create_private(path)?;

    let written = file
        .write_all(text.as_bytes())
        .and_then(|()| telemetry_files::sync(&file))
        .and_then(|()| telemetry_files::sync_directory_of(path));
    if written.is_err() {
        drop(file);
        let _ = fs::remove_file(path);
    }
    written
}

/// Renders the list of events, or a single report with `--show`.
fn history(record: &Record, options: &HistoryOptions) -> Result<String, String> {
    if let Some(prefix) = &options.show {
        let report = find_report(record, prefix)?;
        return Ok(if options.json { json(&report) } else { report.text().unwrap_or_default().to_owned() });
    }

    let events = selected_events(record, options);
    if options.json {
        return Ok(last(&events, options).iter().map(json).collect());
    }

    Ok(match last(&rows(&events), options) {
        [] => "No matching reports\n".to_owned(),
        rows => aligned(["TIME", "SIZE", "HASH", "OUTCOME"], rows.iter().map(Row::cells)),
    })
}

/// Returns the events that match `--since` and `--with`.
fn selected_events<'a>(record: &'a Record, options: &HistoryOptions) -> Vec<RecordedEvent<'a>> {
    let mut events: Vec<_> = record.events_since(options.since.unwrap_or(SystemTime::UNIX_EPOCH)).collect();

    // A report and its outcome share a key, so selecting by key keeps both.
    if let Some(path) = &options.with {
        let reports = events.iter().filter(|event| event.text().is_some_and(|text| contains_path(text, path)));
        let keys: HashSet<_> = reports.filter_map(|event| event.idempotency_key().map(str::to_owned)).collect();
        events.retain(|event| event.idempotency_key().is_some_and(|key| keys.contains(key)));
    }
    events
}

fn contains_path(report: &str, path: &str) -> bool {
    let report: Value = serde_json::from_str(report).unwrap_or_default();
    report.pointer(&format!("/{}", path.replace('.', "/"))).is_some()
}

/// Applies the `--last` limit.
fn last<'a, T>(all: &'a [T], options: &HistoryOptions) -> &'a [T] {
    let surplus = options.last.map_or(0, |last| all.len().saturating_sub(last));
    all.get(surplus..).unwrap_or_default()
}

fn json(event: &RecordedEvent<'_>) -> String {
    format!("{}\n", event.json())
}

/// Finds the report whose line hash or text hash starts with `prefix`.
fn find_report<'a>(record: &'a Record, prefix: &str) -> Result<RecordedEvent<'a>, String> {
    let digits = prefix.to_ascii_lowercase();
    let has_prefix = |hash: Sha256| hash.to_string().starts_with(&digits);

    let reports = record.events().filter(|event| event.kind() == LineKind::Report);
    let mut found: Vec<_> =
        reports.filter(|report| has_prefix(report.hash()) || report.text_sha256().is_some_and(has_prefix)).collect();

    match found.len() {
        0 => Err(format!("no report matches the hash prefix {prefix}. Fix: run `history` to list the hashes")),
        1 => Ok(found.remove(0)),
        count => Err(format!("the hash prefix {prefix:?} matches {count} reports. Fix: add more digits")),
    }
}

/// Verifies the history's hash chain, and prints any corrupt lines.
fn verify(record: &Record, head: Option<Sha256>) -> Result<ExitCode, Box<dyn Error>> {
    let mut problems: Vec<_> = record.verify().iter().map(ToString::to_string).collect();
    if let Some(Err(error @ HeadError::NotFound(_))) = head.map(|head| record.verify_head(head)) {
        problems.push(error.to_string());
    }
    if !problems.is_empty() {
        print(&problems.iter().map(|line| format!("{line}\n")).collect::<String>())?;
        return Ok(ExitCode::from(1));
    }

    let last = record.head().map(|head| format!(" (latest hash: {head})")).unwrap_or_default();
    let lines = match record.events().count() {
        1 => "1 line".to_owned(),
        count => format!("{count} lines"),
    };
    print(&format!("Verified {lines}; the history is unmodified{last}\n"))?;
    Ok(ExitCode::SUCCESS)
}

/// One line of `history`.
struct Row {
    time: String,
    /// The report's size in bytes, or `None` for other events.
    size: Option<usize>,
    /// The abbreviated hash of the event's line.
    hash: String,
    outcome: String,
}

const SHORT_HASH_LEN: usize = 12;

/// Returns one row per event, merging each report with its outcome.
fn rows(events: &[RecordedEvent<'_>]) -> Vec<Row> {
    let of_kind = |kind| events.iter().filter(move |event| event.kind() == kind);
    let report_keys: HashSet<_> = of_kind(LineKind::Report).filter_map(RecordedEvent::idempotency_key).collect();
    let outcomes_by_key: HashMap<_, _> =
        of_kind(LineKind::Outcome).filter_map(|event| Some((event.idempotency_key()?, event.summary()))).collect();

    let is_outcome_of_listed_report = |event: &RecordedEvent<'_>| {
        event.kind() == LineKind::Outcome && event.idempotency_key().is_some_and(|key| report_keys.contains(key))
    };
    let listed = events.iter().filter(|event| !is_outcome_of_listed_report(event));
    listed.map(|event| Row::new(event, &outcomes_by_key)).collect()
}

impl Row {
    fn new(event: &RecordedEvent<'_>, outcomes_by_key: &HashMap<&str, &str>) -> Self {
        let outcome = match event.kind() {
            LineKind::Report => match event.idempotency_key().and_then(|key| outcomes_by_key.get(key)) {
                Some(outcome) => brief(outcome),
                None => "no outcome recorded",
            },
            LineKind::Outcome => brief(event.summary()),
            LineKind::Notice => "startup notice",
            _ => event.summary(),
        };

        Self {
            time: event.time().to_owned(),
            size: if event.kind() == LineKind::Report { event.text().map(str::len) } else { None },
            hash: event.hash().to_string().chars().take(SHORT_HASH_LEN).collect(),
            outcome: outcome.to_owned(),
        }
    }

    fn cells(&self) -> [String; 4] {
        let size = self.size.map(|bytes| bytes.to_string()).unwrap_or_default();
        [self.time.clone(), size, self.hash.clone(), self.outcome.clone()]
    }
}
