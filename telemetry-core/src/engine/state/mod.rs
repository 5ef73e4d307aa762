//! What telemetry remembers: the counts since the last delivered report, and the state directory, with which the next run
//! continues.

pub(crate) mod directory;
pub(crate) mod installation;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use serde_json::{Map, Value, json};
use tokio::time::timeout;

use self::directory::Directory;
use self::installation::{IN_USE, InstallationId, NOT_USABLE, from_seconds, to_seconds};
use super::consent::Consent;
use super::consent::gate::ConsentGate;
use super::counters::{Counted, Counters, Reported, use_up};
use super::exclusions::Exclusions;
use super::worker::WorkerThreads;
use crate::{CollectError, Line};

/// Leaves a stop enough of its two seconds.
const LAST_SAVE_TIMEOUT: Duration = Duration::from_millis(700);

/// The counts of all sections, and the state file. Without a directory, a restart loses what it remembers.
pub(crate) struct State {
    pub(crate) counters: Counters,
    pub(crate) installation: Arc<InstallationId>,
    pub(crate) directory: Option<Directory>,
    /// Only [`State::with`] borrows it, so no borrow lasts while something is awaited.
    data: RefCell<Data>,
}

#[derive(Default)]
struct Data {
    /// Whether this process keeps the state. A preview or a single report may run beside the program that does.
    is_keeping: bool,
    /// Counts from the file that are not in the counters yet. `None` until the file was read; before that, nothing replaces it.
    counts: Option<Map<String, Value>>,
    last_report: Option<SystemTime>,
    /// The last report before the one in progress.
    earlier_report: Option<SystemTime>,
    /// How long the next report was due in earlier runs.
    waited: Duration,
    seen: SeenFields,
    /// The text in the file, if this process wrote it.
    written: Option<String>,
    failure: Option<Line>,
}

impl State {
    /// Reads the file. Writes nothing, because a preview does the same.
    pub(crate) async fn open(
        directory: Option<Directory>,
        installation: Arc<InstallationId>,
        counters: Counters,
        threads: &WorkerThreads,
    ) -> Self {
        let state = Self { counters, installation, directory, data: RefCell::default() };
        if let Some(directory) = &state.directory {
            // If that fails, the first save tries again.
            let _ = state.read(directory, threads).await;
        }
        state
    }

    /// From now on, this process keeps the state. The first report must not contain what was used without consent.
    pub(crate) fn begin(&self, consent: &ConsentGate, exclusions: &Exclusions) {
        self.counters.withhold(exclusions, consent.allows_earlier_use());
        self.with(|data| data.is_keeping = true);
        self.forget_after_opt_out(consent.known());
    }

    /// Forgets the counts so far if the host has withdrawn its consent since the last call, even if it has granted it again. Returns
    /// how often it has withdrawn it. The next save writes it.
    pub(crate) fn forget_withdrawn(&self, consent: &ConsentGate) -> u64 {
        let (withdrawals, withdrawn) = consent.take_withdrawal();
        if self.with(|data| data.is_keeping) && !withdrawn.is_granted() {
            self.counters.withhold(&Exclusions::default(), false);
            self.forget_after_opt_out(withdrawn);
        }
        withdrawals
    }

    /// Moves the counts to the state directory, so that telemetry can start again in this process.
    pub(crate) async fn end(&self, consent: &ConsentGate, waited: Duration, threads: &WorkerThreads) {
        let end = async {
            self.forget_withdrawn(consent);
            self.save(waited, threads).await.iter().for_each(Counted::subtract);
        };
        let _ = timeout(LAST_SAVE_TIMEOUT, end).await;
    }

    /// Remembers that a report begins. The next save writes it.
    pub(crate) fn begin_report(&self) {
        self.with(|data| data.earlier_report = data.last_report.replace(SystemTime::now()));
    }

    /// Forgets that the report began, so that the next run makes it.
    pub(crate) fn take_back_report(&self) {
        self.with(|data| data.last_report = data.earlier_report);
    }

    /// Subtracts the counts that a report used up, and forgets all of them after an opt-out. The next save writes it.
    pub(crate) fn use_up(&self, reported: &[Reported], consent: Consent, is_taken: bool) {
        use_up(reported, consent, is_taken);
        self.forget_after_opt_out(consent);
    }

    /// How long ago the last report was made, also by an earlier run. `None` if the clock was set back since.
    pub(crate) fn since_last_report(&self) -> Option<Duration> {
        SystemTime::now().duration_since(self.with(|data| data.last_report)?).ok()
    }

    /// How long the next report waited for its share of the spread in earlier runs.
    pub(crate) fn waited(&self) -> Duration {
        self.with(|data| data.waited)
    }

    /// The fields that earlier reports did not have, and until when each is held back.
    pub(crate) fn held_back(&self, paths: &[String], interval: Duration) -> Vec<(String, SystemTime)> {
        let held_back = |data: &mut Data| data.seen.held_back(paths, SystemTime::now(), interval);
        self.with(|data| data.last_report.map(|_| held_back(data)).unwrap_or_default())
    }

    /// Remembers the fields of a notice that a log has taken. The next save writes them.
    pub(crate) fn note_fields(&self, paths: &[String]) {
        self.with(|data| data.seen.note(paths, SystemTime::now()));
    }

    pub(crate) fn failure(&self) -> Option<Line> {
        self.with(|data| data.failure.clone())
    }

    /// Replaces the file, if its text changes and this process keeps it. `waited` is how long the next report has waited for its
    /// share of the spread. Returns the counts that are in the file now: none if that fails.
    pub(crate) async fn save(&self, waited: Duration, threads: &WorkerThreads) -> Vec<Counted> {
        let is_keeping = self.with(|data| data.is_keeping);
        let Some(directory) = self.directory.as_ref().filter(|_| is_keeping) else { return Vec::new() };
        let path = directory.path.display();
        if !directory.try_lock(threads).await {
            // The other program changes what was read.
            self.with(|data| data.counts = None);
            self.set_failure(Some((
                IN_USE,
                Line::new(format_args!(
                    "another program uses the state directory {path}, so telemetry saves and sends nothing here until that program \
                     ends: give each program its own `state_dir`, and start telemetry once in each"
                )),
            )));
            return Vec::new();
        }
        let saved = self.write(directory, waited, threads).await;
        let warning = |error| {
            Line::new(format_args!(
                "telemetry can't use the state directory {path}: {error}; a restart loses counts and the time of the last report"
            ))
        };
        self.set_failure(saved.as_ref().err().map(|error| (NOT_USABLE, warning(error))));
        saved.unwrap_or_default()
    }

    async fn write(
        &self,
        directory: &Directory,
        waited: Duration,
        threads: &WorkerThreads,
    ) -> Result<Vec<Counted>, Line> {
        self.read(directory, threads).await?;
        // What an earlier run left counts, too.
        self.counters.restore(&self.with(|data| data.counts.replace(Map::new())).unwrap_or_default());
        let counted: Vec<_> = self.counters.reportable().collect();
        let text = format!("{:#}\n", self.json(&counted, waited));
        if self.with(|data| data.written.as_ref() == Some(&text)) {
            return Ok(counted);
        }
        // A stop can cut off this wait, but not the write.
        self.with(|data| data.written = None);
        directory.write(text.clone(), threads).await?;
        self.with(|data| data.written = Some(text));
        Ok(counted)
    }

    async fn read(&self, directory: &Directory, threads: &WorkerThreads) -> Result<(), Line> {
        let is_read = || self.with(|data| data.counts.is_some());
        if is_read() {
            return Ok(());
        }
        let text = directory.read(threads).await?;
        // Somebody else may have read it meanwhile, or an opt-out may have replaced its counts.
        if !is_read() {
            self.take(&text);
        }
        Ok(())
    }

    fn set_failure(&self, failure: Option<(CollectError, Line)>) {
        self.installation.set_obstacle(failure.as_ref().map(|(obstacle, _)| *obstacle));
        self.with(|data| data.failure = failure.map(|(_, warning)| warning));
    }

    /// Forgets counts and identifier after an opt-out. The next save removes them from the file.
    fn forget_after_opt_out(&self, consent: Consent) {
        let is_own = self.directory.as_ref().is_none_or(Directory::is_locked);
        if consent.is_opted_out() && is_own && self.with(|data| data.is_keeping) {
            self.installation.forget();
            // This also replaces a file that could not be read, because it may have both.
            self.with(|data| data.counts = Some(Map::new()));
        }
    }

    fn json(&self, counted: &[Counted], waited: Duration) -> Value {
        let counts: Map<_, _> = counted.iter().filter_map(Counted::json).collect();
        let (fields, last_report) = self.with(|data| (data.seen.json(), data.last_report));
        let mut state = json!({ "counts": counts, "fields": fields, "lastReport": last_report.and_then(to_seconds) });
        self.installation.json().into_iter().for_each(|(name, value)| state[name] = value);
        // Without a spread, the file stays the same.
        if waited.as_secs() > 0 {
            state["waited"] = json!(waited.as_secs());
        }
        state
    }

    /// Uses what an earlier run left. Ignores a damaged file, which the next write replaces.
    fn take(&self, text: &[u8]) {
        let kept = match serde_json::from_slice(text) {
            Ok(Value::Object(kept)) => kept,
            _ => Map::new(),
        };
        self.installation.take(&kept);
        self.with(|data| data.take(kept));
    }

    fn with<T>(&self, access: impl FnOnce(&mut Data) -> T) -> T {
        access(&mut self.data.borrow_mut())
    }
}

impl Data {
    fn take(&mut self, mut kept: Map<String, Value>) {
        self.counts = Some(match kept.remove("counts") {
            Some(Value::Object(counts)) => counts,
            _ => Map::new(),
        });
        // If the first attempt to read failed, this run may have made a report.
        self.last_report = self.last_report.max(kept.get("lastReport").and_then(from_seconds));
        self.waited = Duration::from_secs(kept.get("waited").and_then(Value::as_u64).unwrap_or(0));
        self.seen = SeenFields::from_json(kept.get("fields").unwrap_or(&Value::Null));
    }
}

/// Each field that telemetry has named in a notice, and when it first did so as new. An upgrade holds back new ones. `None` before the first run, on which no field is new.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SeenFields(Option<BTreeMap<String, Option<SystemTime>>>);

impl SeenFields {
    /// The fields that are new at `now`, and until when each is held back.
    pub(crate) fn held_back(&self, paths: &[String], now: SystemTime, interval: Duration) -> Vec<(String, SystemTime)> {
        let Some(seen) = &self.0 else { return Vec::new() };
        let until = |path: &String| {
            let named = seen.get(path).copied().unwrap_or(Some(now))?;
            // A clock that was set back must not extend the wait.
            named.min(now).checked_add(interval).filter(|until| *until > now)
        };
        paths.iter().filter_map(|path| Some((path.clone(), until(path)?))).collect()
    }

    /// Remembers the fields of a notice that a log has taken. Never forgets one, because a downgrade may be undone.
    pub(crate) fn note(&mut self, paths: &[String], now: SystemTime) {
        let named = self.0.is_some().then_some(now);
        let seen = self.0.get_or_insert_default();
        for time in seen.values_mut() {
            *time = time.map(|time| time.min(now));
        }
        for path in paths {
            seen.entry(path.clone()).or_insert(named);
        }
    }

    pub(crate) fn json(&self) -> Value {
        let entry = |(path, named): (&String, &Option<SystemTime>)| (path.clone(), json!(named.and_then(to_seconds)));
        self.0.as_ref().map_or(Value::Null, |seen| seen.iter().map(entry).collect::<Map<_, _>>().into())
    }

    pub(crate) fn from_json(fields: &Value) -> Self {
        let entry = |(path, named): (&String, &Value)| (path.clone(), from_seconds(named));
        Self(fields.as_object().map(|fields| fields.iter().map(entry).collect()))
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;
    use crate::engine::run::with_threads;

    #[test]
    fn a_save_that_a_stop_cuts_off_is_followed_by_another() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().to_owned();
        with_threads(async |threads| {
            let state = State::open(Some(Directory::new(path)), Arc::default(), Counters::new(&[]), &threads).await;
            state.with(|data| data.is_keeping = true);
            let save = || state.save(Duration::ZERO, &threads);
            save().await;
            state.begin_report();
            tokio::select! {
                biased;
                _ = save() => {}
                () = ready(()) => {}
            }
            state.take_back_report();
            save().await;
        });
        let text = std::fs::read_to_string(directory.path().join("telemetry.json")).unwrap();
        assert!(text.contains("\"lastReport\": null"), "{text}");
    }

    const HOUR: Duration = Duration::from_secs(3600);

    /// A start at hour 100 with the fields `old` and `new`. Compares until when `new` is held back, in hours, and the fields
    /// after the notice.
    #[track_caller]
    fn check(kept: &Value, until: Option<u32>, expected: &Value) {
        let hour = |hour: u32| SystemTime::UNIX_EPOCH + hour * HOUR;
        let (paths, mut seen) = (["old", "new"].map(str::to_owned), SeenFields::from_json(kept));
        let held: Vec<_> = until.map(|until| ("new".to_owned(), hour(until))).into_iter().collect();
        assert_eq!(seen.held_back(&paths, hour(100), 24 * HOUR), held, "{kept}");
        seen.note(&paths, hour(100));
        assert_eq!(seen.json(), *expected, "{kept}");
    }

    #[test]
    fn new_fields_are_held_back_for_one_interval() {
        let hour = |hour: u64| hour * 3600;
        let noticed = |time: u64| json!({ "new": hour(time), "old": null });
        check(&json!({ "old": null }), Some(124), &noticed(100));
        // On the first start no field is new.
        check(&Value::Null, None, &json!({ "new": null, "old": null }));
        // A restart does not extend the wait, and neither does a clock that was set back.
        check(&noticed(90), Some(114), &noticed(90));
        check(&noticed(76), None, &noticed(76));
        check(&noticed(1000), Some(124), &noticed(100));
        // A downgrade forgets no field.
        let more = json!({ "gone": hour(99), "new": null, "old": null });
        check(&more, None, &more);
    }
}
