//! `import`: takes reports from files, such as an agent's export or the table of another collector.
//!
//! It reads the files once and sorts their reports by day. Then it takes one day after the other.

mod reports_by_day;

use std::collections::BTreeMap;
use std::panic::resume_unwind;
use std::{fmt, mem};

use tokio::task;

use self::reports_by_day::{BUFFERED, EqualReports, FileReport, ReportsByDay};
use super::report_files::{Entry, Files, Format};
use crate::catalogue::Catalogue;
use crate::catalogue::value::{UNKNOWN, UNLISTED};
use crate::cli::options::ImportOptions;
use crate::commands;
use crate::files::temporary_failure;
use crate::files::terminal::{Failure, Progress, print, quantity};
use crate::intake::headers::{COUNTRY, read_country};
use crate::intake::report::Report;
use crate::store::calendar::WEEK;
use crate::store::database::{Location, Store};
use crate::store::erase::ErasedInstallations;
use crate::store::known::Standing;
use crate::store::report::{NewReport, Taken};
use crate::values::day::{Day, Days};
use crate::values::identifier::Key;
use crate::values::json;

pub(crate) async fn run(options: ImportOptions) -> Result<(), Failure> {
    Day::check_clock()?;
    // Tables can have a column with the country.
    let location = options.place.location()?;
    let catalogue = options.catalogue.read_with_country(&location)?;
    let format = match options.time.clone() {
        time @ Some(_) => Format::Lines { time, report: options.report.clone() },
        None => Format::Export,
    };
    let files = Files::open(&options.paths, format)?;
    commands::run_alone(&location, import(&options, &location, catalogue, files)).await
}

async fn import(
    options: &ImportOptions,
    location: &Location,
    catalogue: Catalogue,
    files: Files,
) -> Result<(), Failure> {
    let (store, key) = commands::open_or_create(location, &options.place.key_file()?).await?;
    store.move_reports().await?;
    store.note_fields(&catalogue).await?;
    store.prepare_for_many().await?;
    let reader = Reader { files, catalogue, key, erased: store.erased_installations().await? };
    let read = task::spawn_blocking(move || reader.read().map(|(reports, summary)| (reader.key, reports, summary)));
    let (key, reports, mut summary) = read.await.unwrap_or_else(|panic| resume_unwind(panic.into_panic()))?;
    let calendar = store.snapshot().await?.calendar().await?;
    let mut days = reports.counts();
    for (day, reports) in days.clone().into_iter().filter(|(day, _)| calendar.is_closed(*day)) {
        let before = calendar.counted[&day];
        if options.replace {
            // Days without reports would seem to have lost theirs.
            let is_gap = |gap: &Day| calendar.counted[gap] == 0 && !calendar.reported.contains_key(gap);
            for gap in calendar.counted.range(Day(day.0 - WEEK)..day).map(|(gap, _)| *gap).filter(is_gap) {
                store.forget_day(gap).await?;
            }
            store.forget_day(day).await?;
            print(&format!("{day} had {}, and has {reports} now", quantity(before, "report")))?;
        } else {
            days.remove(&day);
            let help = "only totals are left of the day. To count only these files instead, add --replace";
            summary.drop(help, &format!("{day} with {}", quantity(before, "report")), reports);
        }
    }
    // Days are stored together, since each transaction writes most pages with keys.
    let mut batch = Batch::default();
    let mut progress = Progress::default();
    for day in days.into_keys() {
        progress.show(&format!("Storing reports of {day}"));
        let known = store.known_day(day).await?;
        let mut equal = EqualReports::default();
        for report in known.reports() {
            equal.add_known(&report.content, &report.key);
        }

        for part in reports.parts(day) {
            for report in part.map_err(|cause| temporary_failure(&cause))? {
                let report = equal.with_key(report, &key);
                batch.add(known.standing(&report), report);
            }
            if batch.size > BUFFERED {
                mem::take(&mut batch).store(&store, &mut summary).await?;
            }
        }
    }
    batch.store(&store, &mut summary).await?;
    drop(progress);
    commands::count(&store, store.first_kept(options.retention.days, Day::today()).await?).await?;
    store.close().await;
    print(&summary.to_string())?;
    Ok(())
}

/// Reports that are stored in one transaction.
#[derive(Default)]
struct Batch {
    /// Each report is a request of its own, so that one whose key is taken does not keep the others out.
    requests: Vec<Vec<NewReport>>,
    /// For each report, where it stands if the database has it already.
    standings: Vec<Standing>,
    /// The memory that the reports need, in bytes.
    size: usize,
}

impl Batch {
    fn add(&mut self, standing: Standing, report: NewReport) {
        self.size += report.size();
        self.requests.push(vec![report]);
        self.standings.push(standing);
    }

    /// Stores the new reports, and completes the known ones.
    async fn store(self, store: &Store, summary: &mut Summary) -> Result<(), Failure> {
        let outcomes = store.take(&self.requests).await?;

        let mut stored = 0;
        let mut repeated = Vec::new();
        let reports = self.requests.iter().flatten().zip(&self.standings);
        for (report, outcome) in reports.zip(outcomes.iter().flatten()) {
            match outcome {
                Taken::Stored => stored += 1,
                Taken::Repeated => repeated.push(report),
                Taken::KeyOfOther => {}
            }
        }
        let completed = store.complete(&repeated).await?;

        summary.stored += stored;
        summary.completed += completed;
        summary.skip("known already", self.requests.len() - stored - completed);
        Ok(())
    }
}

/// Progress is shown after so many reports.
const STEP: usize = 4096;

/// Why reports are skipped if `--report` or `--catalogue` are wrong.
const INVALID: &str = "without a valid field";

struct Reader {
    files: Files,
    catalogue: Catalogue,
    key: Key,
    erased: ErasedInstallations,
}

impl Reader {
    fn read(&self) -> Result<(ReportsByDay, Summary), Failure> {
        let failure = |cause| temporary_failure(&cause);
        let mut reports = ReportsByDay::new().map_err(failure)?;
        let (mut summary, mut progress, mut count) = (Summary::default(), Progress::default(), 0);
        let days = Days::of_reports();
        summary.unread = self.files.each(&self.catalogue, |entry| {
            count += 1;
            if count % STEP == 0 {
                progress.show(&format!("Reading report {count}"));
            }
            let day = entry.time.into();
            if !days.contains(day) {
                summary.drop("the day can't be right", &day.to_string(), 1);
                return Ok(());
            }
            match self.report(entry, &mut summary) {
                Ok(report) => reports.add(&report).map_err(failure)?,
                Err(reason) => summary.skip(reason, 1),
            }
            Ok(())
        })?;
        Ok((reports, summary))
    }

    /// Reads a report, or says why it is skipped.
    fn report(&self, mut entry: Entry, summary: &mut Summary) -> Result<FileReport, &'static str> {
        if !entry.has_consent {
            return Err("made without consent");
        }
        // As the receiver writes it.
        if let Some(code) = entry.others.get_mut(COUNTRY)
            && code.as_str().is_some_and(|code| code.len() == 2)
        {
            *code = code.as_str().and_then(read_country).into();
        }
        let others = entry.others.into();
        let (report, other_columns) = Report::read_beside(&entry.report, &others, &self.catalogue);
        let dropped = report.dropped.fields.iter().chain(&other_columns.fields);
        dropped.filter(|(_, reason)| **reason != UNLISTED).for_each(|(path, reason)| summary.drop(reason, path, 1));
        for (path, word) in &report.dropped.words {
            summary.drop(UNLISTED, &format!("{path}: {:?}", &word[..word.floor_char_boundary(WORD_LENGTH)]), 1);
        }
        if report.is_empty() {
            return Err(INVALID);
        }
        let (day, text) = (Day::from(entry.time), json::write(&entry.report));
        let key = match entry.key {
            Some(ref key) => self.key.hash("key", &[key.as_bytes()]),
            // Receivers of earlier releases had this key for a report without one.
            None => {
                let sent = entry.text.as_ref().unwrap_or(&text);
                self.key.hash("body", &[&day.0.to_be_bytes(), sent.as_bytes()])
            }
        };
        let report = report.hashed(&self.key, key, self.key.hash_content(&text), entry.time);
        if self.erased.contain(&report) {
            return Err("of erased installations");
        }
        let other_content = entry.time_field.map_or_else(
            || report.content.clone(),
            |(name, time)| {
                entry.report[name] = time;
                self.key.hash_content(&json::write(&entry.report))
            },
        );
        Ok(FileReport { report, has_key: entry.key.is_some(), file: entry.file, other_content })
    }
}

/// So many names are listed for each reason, the most common first.
const LISTED: usize = 20;

/// So many names are counted for each reason.
const COUNTED: usize = 10_000;

/// The longest word that is shown.
const WORD_LENGTH: usize = 100;

/// What became of the reports.
#[derive(Debug, Default)]
struct Summary {
    stored: usize,
    /// Known already, and read in another way by this catalogue.
    completed: usize,
    /// How many were skipped for each reason.
    skipped: BTreeMap<&'static str, usize>,
    /// A line about lines of the files.
    unread: Option<String>,
    /// Fields, words and days that were dropped for each reason, and how many reports had them.
    dropped: BTreeMap<&'static str, BTreeMap<String, i64>>,
}

impl Summary {
    fn skip(&mut self, reason: &'static str, reports: usize) {
        *self.skipped.entry(reason).or_default() += reports;
    }

    fn drop(&mut self, reason: &'static str, name: &str, reports: i64) {
        let names = self.dropped.entry(reason).or_default();
        if let Some(count) = names.get_mut(name) {
            *count += reports;
        } else if names.len() < COUNTED {
            names.insert(name.to_owned(), reports);
        }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Imported {}", quantity(self.stored, "report"))?;
        if self.completed > 0 {
            write!(f, "; updated {} by the catalogue", self.completed)?;
        }
        for (reason, count) in self.skipped.iter().filter(|(_, count)| **count > 0) {
            write!(f, "; skipped {count} {reason}")?;
        }
        if self.stored == 0 && self.skipped.contains_key(INVALID) {
            write!(f, "\nName the field with the report by --report, or describe its fields by --catalogue")?;
        }
        self.unread.iter().try_for_each(|line| write!(f, "\n{line}"))?;
        for (reason, names) in &self.dropped {
            write!(f, "\n{}, {reason}:", if *reason == UNLISTED { "Counted as other" } else { "Skipped" })?;
            let mut sorted: Vec<_> = names.iter().collect();
            sorted.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
            for (name, count) in sorted.iter().take(LISTED) {
                write!(f, "\n  {name} ({})", quantity(count, "report"))?;
            }
            if sorted.len() > LISTED {
                write!(f, "\n  and {} others", sorted.len() - LISTED)?;
            }
        }
        if [UNKNOWN, UNLISTED].iter().any(|reason| self.dropped.contains_key(reason)) {
            write!(f, "\nTo count new fields and words, add them to the catalogue, and import the files again. ")?;
            write!(f, "Days whose reports are deleted also need --replace")?;
        }
        Ok(())
    }
}
