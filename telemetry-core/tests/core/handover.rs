//! Handing the state directory over to the next process or handle, and sharing it with the host application.

use std::fs;
use std::future::pending;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

use serde_json::{Value, json};
use telemetry_core::testing::{Transcript, with_last_save_timeout};
use telemetry_core::value::Identifier;
use telemetry_core::{Builder, Consent, Counter, Section};
use telemetry_testkit::wait_until;

use crate::common::gate::Gate;
use crate::common::written::{posted, warnings};
use crate::common::{
    ALPHA, HOUR, Running, TIMEOUT, bare, beta, check_report, host, loopback, non_loopback, one_report, provider_fn,
    start,
};

/// Declares a counter section. Counters are statics, so each test needs its own.
macro_rules! counter {
    ($name:ident) => {
        static $name: Imports = Imports::new();
    };
}

/// How imports are used.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Imports {
    /// Files imported.
    files: Counter,
}

/// A section that contains the identifier of the installation.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Installation {
    /// The identifier.
    id: Identifier,
}

fn state(directory: &Path) -> Value {
    serde_json::from_str(&fs::read_to_string(directory.join("telemetry.json")).unwrap()).unwrap()
}

fn last_posted(transcript: &Transcript) -> Value {
    serde_json::from_str(posted(&transcript.written()).last().unwrap()).unwrap()
}

/// Starts telemetry with `directory` as its state directory, and waits for startup to finish.
fn running_in(directory: &Path, host: Builder) -> Running {
    let telemetry = start(host.state_dir(directory));
    telemetry.wait_for_preview();
    telemetry
}

/// Starts `host` while `old` holds the lock, and stops `old` during the new instance's first consent check.
fn replace(old: Running, host: Builder) -> Running {
    let is_asking = Gate::default();
    let asked = is_asking.clone();
    let new = start(host.consent(async move |_| {
        asked.open();
        Consent::Granted
    }));

    is_asking.wait();
    drop(old);
    new
}

/// This sometimes fails under Wine 8, which can't replace an open file.
#[test]
fn new_process_inherits_counts_in_an_overlapping_restart() {
    counter!(OLD_IMPORTS);
    counter!(NEW_IMPORTS);
    let directory = tempfile::tempdir().unwrap();
    let transcript = Transcript::to(loopback());
    let old = running_in(directory.path(), host(&Transcript::new()).counters(&OLD_IMPORTS));
    OLD_IMPORTS.files.add(5);
    NEW_IMPORTS.files.add(2);

    replace(old, host(&transcript).counters(&NEW_IMPORTS).state_dir(directory.path())).report();

    assert_eq!(last_posted(&transcript)["imports"]["files"], 7);
}

#[test]
fn report_that_was_collected_without_the_lock_is_not_sent() {
    let directory = tempfile::tempdir().unwrap();
    let transcript = Transcript::to(loopback());
    let old = running_in(directory.path(), host(&Transcript::new()));

    // Stop the old process mid-collection, right after the new one has failed to get the installation ID.
    let has_collected = Gate::default();
    let collected = has_collected.clone();
    let installation = provider_fn(async move |cx| {
        let id = cx.installation_id();
        collected.open();
        Ok(Installation { id: id? })
    });
    let new = start(host(&transcript).provider(installation).state_dir(directory.path()));
    let first_report = new.report_now();
    has_collected.wait();
    drop(old);

    assert_eq!(first_report.wait(TIMEOUT).unwrap().status().name(), "consent_unknown");
    assert!(new.report().is_delivered());
    assert!(last_posted(&transcript)["installation"]["id"].is_string());
}

#[test]
fn counts_are_kept_while_waiting_for_the_lock() {
    counter!(IMPORTS);
    let directory = tempfile::tempdir().unwrap();
    let transcript = Transcript::to(loopback());
    let old = running_in(directory.path(), host(&Transcript::new()));
    let new = start(host(&transcript).counters(&IMPORTS).state_dir(directory.path()));
    IMPORTS.files.add(3);

    assert!(!new.report().is_delivered());
    drop(old);
    new.report();

    assert_eq!(last_posted(&transcript)["imports"]["files"], 3);
}

#[test]
fn schedule_resumes_from_a_report_sent_during_handover() {
    let directory = tempfile::tempdir().unwrap();
    let old = running_in(directory.path(), host(&Transcript::to(loopback())));
    let new = running_in(directory.path(), host(&Transcript::to(loopback())));

    assert!(old.report().is_delivered());
    drop(old);

    let due_in = new.wait_for_preview().next_due().unwrap() - Instant::now();
    assert!(due_in > 23 * HOUR, "{due_in:?}");
}

#[test]
fn new_fields_are_held_back_after_a_report_sent_during_handover() {
    let directory = tempfile::tempdir().unwrap();
    let old = running_in(directory.path(), host(&Transcript::to(loopback())));
    let new = running_in(directory.path(), host(&Transcript::to(non_loopback())).provider(beta()));

    assert!(old.report().is_delivered());
    drop(old);

    assert_eq!(new.wait_for_preview().report().text(), ALPHA);
    assert!(state(directory.path())["fields"]["beta.count"].is_u64(), "a restart must not extend the wait");
}

#[test]
fn stopping_right_after_startup_preserves_counts_and_last_report_time() {
    counter!(IMPORTS);
    let directory = tempfile::tempdir().unwrap();
    let last_report = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs();
    fs::write(directory.path().join("telemetry.json"), json!({ "lastReport": last_report }).to_string()).unwrap();

    for _ in 0..20 {
        let telemetry = start(host(&Transcript::to(loopback())).counters(&IMPORTS).state_dir(directory.path()));
        IMPORTS.files.add(1);
        drop(telemetry);
    }

    assert_eq!(state(directory.path())["counts"], json!({ "imports.files": 20 }));
    assert_eq!(state(directory.path())["lastReport"], last_report);
}

/// Returns a state directory in which 60 imported files are saved.
fn directory_with_60_files() -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("telemetry.json"), r#"{"counts": {"imports.files": 60}}"#).unwrap();
    directory
}

/// Counts 40 more files in a run whose final save fails.
fn count_40_unsaved_files(directory: &Path, imports: &'static Imports) {
    let telemetry = running_in(directory, host(&Transcript::new()).counters(imports));
    let obstacle = directory.join("telemetry.json.new");
    fs::create_dir(&obstacle).unwrap();

    imports.files.add(40);
    drop(telemetry);
    fs::remove_dir(obstacle).unwrap();
}

/// Starts telemetry again, and returns the number of files that it reports.
fn files_after_restart(directory: &Path, imports: &'static Imports) -> Value {
    let transcript = Transcript::to(loopback());
    let telemetry = running_in(directory, host(&transcript).counters(imports));

    // A write that outlasts the previous run still holds the lock.
    wait_until(|| telemetry.report().is_delivered());
    last_posted(&transcript)["imports"]["files"].clone()
}

#[test]
fn slow_final_save_does_not_double_the_counts() {
    counter!(IMPORTS);
    let directory = directory_with_60_files();
    let impatient = with_last_save_timeout(host(&Transcript::new()), Duration::ZERO);

    let telemetry = running_in(directory.path(), impatient.counters(&IMPORTS));
    IMPORTS.files.add(40);
    drop(telemetry);

    assert_eq!(files_after_restart(directory.path(), &IMPORTS), 100);
}

#[test]
fn failed_final_save_does_not_double_the_counts() {
    counter!(IMPORTS);
    let directory = directory_with_60_files();

    count_40_unsaved_files(directory.path(), &IMPORTS);

    assert_eq!(files_after_restart(directory.path(), &IMPORTS), 100);
}

#[test]
fn another_directory_is_restored_after_a_failed_final_save() {
    counter!(IMPORTS);

    count_40_unsaved_files(tempfile::tempdir().unwrap().path(), &IMPORTS);

    assert_eq!(files_after_restart(directory_with_60_files().path(), &IMPORTS), 100);
}

#[test]
fn disabling_after_a_failed_final_save_keeps_the_saved_counts() {
    counter!(IMPORTS);
    let directory = directory_with_60_files();

    count_40_unsaved_files(directory.path(), &IMPORTS);
    drop(bare().counters(&IMPORTS).disable().start());

    assert_eq!(files_after_restart(directory.path(), &IMPORTS), 60);
}

#[test]
fn stopping_before_consent_is_known_discards_counts() {
    counter!(IMPORTS);
    let directory = tempfile::tempdir().unwrap();
    let transcript = Transcript::to(loopback());
    let host = || host(&transcript).counters(&IMPORTS).state_dir(directory.path());

    let undecided = start(host().consent(async |_| pending().await));
    IMPORTS.files.add(40);
    drop(undecided);
    one_report(host(), &transcript);

    assert_eq!(posted(&transcript.written()), [ALPHA]);
}

#[test]
fn counts_recorded_while_disabled_are_never_reported() {
    counter!(IMPORTS);
    let transcript = Transcript::to(loopback());
    let host = || host(&transcript).counters(&IMPORTS);

    let disabled = host().disable().start();
    IMPORTS.files.add(40);
    drop(disabled);

    let enabled = start(host());
    IMPORTS.files.add(2);
    enabled.report();

    assert_eq!(last_posted(&transcript)["imports"]["files"], 2);
}

#[test]
fn report_once_discards_counts_recorded_while_disabled() {
    counter!(IMPORTS);
    let transcript = Transcript::to(loopback());
    let host = || host(&transcript).counters(&IMPORTS);

    assert!(!host().disable().report_once(pending()).is_delivered());
    IMPORTS.files.add(40);
    assert!(host().report_once(pending()).is_delivered());

    assert_eq!(last_posted(&transcript)["imports"]["files"], 0);
}

#[test]
fn disabled_instance_does_not_clear_counts_for_previews() {
    counter!(IMPORTS);
    IMPORTS.files.add(3);

    drop(bare().counters(&IMPORTS).disable().start());

    check_report(bare().counters(&IMPORTS), "{\n  \"imports\": {\n    \"files\": 3\n  }\n}", "");
}

#[test]
fn disabled_instance_does_not_clear_counts_of_a_running_instance() {
    counter!(IMPORTS);
    let transcript = Transcript::to(loopback());
    let running = start(host(&transcript).counters(&IMPORTS));
    IMPORTS.files.add(3);

    // Simulate two more of the host's tests running in the same process.
    drop(bare().counters(&IMPORTS).disable().start());
    let _another = start(host(&Transcript::new()).counters(&IMPORTS));
    running.report();

    assert_eq!(last_posted(&transcript)["imports"]["files"], 3);
}

#[test]
fn reload_that_disables_telemetry_keeps_the_saved_counts() {
    counter!(IMPORTS);
    let directory = tempfile::tempdir().unwrap();
    let transcript = Transcript::to(loopback());
    let host = || host(&transcript).counters(&IMPORTS);
    let old = running_in(directory.path(), host());
    IMPORTS.files.add(3);

    let _disabled = host().state_dir(directory.path()).disable().start();
    drop(old);
    assert_eq!(state(directory.path())["counts"], json!({ "imports.files": 3 }));

    IMPORTS.files.add(40);
    running_in(directory.path(), host()).report();
    assert_eq!(last_posted(&transcript)["imports"]["files"], 3);
}

#[test]
fn sending_pauses_while_the_lock_file_cannot_be_opened() {
    let directory = tempfile::tempdir().unwrap();
    let transcript = Transcript::to(loopback());
    // Use a directory to make the open fail, because file permissions wouldn't stop root.
    let lock = directory.path().join("telemetry.lock");
    fs::create_dir(&lock).unwrap();
    let telemetry = running_in(directory.path(), host(&transcript));

    assert_eq!(telemetry.report().status().name(), "consent_unknown");
    let warning = warnings(&transcript.written()).concat();
    assert!(warning.starts_with(&format!("Telemetry is paused: can't open {}: ", lock.display())), "{warning}");

    fs::remove_dir(&lock).unwrap();
    assert!(telemetry.report().is_delivered());
}

#[test]
#[cfg_attr(windows, ignore = "Windows does not delete a directory whose lock file is open")]
fn stop_does_not_recreate_a_deleted_state_directory() {
    counter!(IMPORTS);
    let parent = tempfile::tempdir().unwrap();
    let directory = parent.path().join("data");
    let telemetry = running_in(&directory, host(&Transcript::new()).counters(&IMPORTS));

    IMPORTS.files.add(1);
    fs::remove_dir_all(&directory).unwrap();
    drop(telemetry);

    assert!(!directory.exists());
}

#[test]
fn state_directory_creation_is_retried() {
    let parent = tempfile::tempdir().unwrap();
    let obstacle = parent.path().join("volume");
    fs::write(&obstacle, "").unwrap();
    let directory = obstacle.join("data");
    let telemetry = running_in(&directory, host(&Transcript::to(loopback())));

    fs::remove_file(obstacle).unwrap();
    telemetry.report();

    assert!(state(&directory)["lastReport"].is_u64());
}

#[cfg(unix)]
mod directory_lock {
    use std::fs::File;

    use rustix::fs::{FlockOperation, flock};

    use super::*;

    /// Locks the directory itself, as some hosts do.
    fn lock(directory: &Path) -> File {
        let file = File::open(directory).unwrap();
        flock(&file, FlockOperation::NonBlockingLockExclusive).unwrap();
        file
    }

    #[test]
    fn host_can_lock_the_directory_after_startup() {
        let directory = tempfile::tempdir().unwrap();
        let _telemetry = running_in(directory.path(), host(&Transcript::new()));

        lock(directory.path());
    }

    #[test]
    fn reports_are_sent_while_the_host_holds_the_directory_lock() {
        let directory = tempfile::tempdir().unwrap();
        let _lock = lock(directory.path());

        for _ in 0..2 {
            assert!(start(host(&Transcript::to(loopback())).state_dir(directory.path())).report().is_delivered());
        }
    }

    #[test]
    fn host_can_lock_a_directory_that_has_state_but_no_lock_file() {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("telemetry.json"), "{}").unwrap();
        let _lock = lock(directory.path());
        let transcript = Transcript::to(loopback());

        let telemetry = start(host(&transcript).state_dir(directory.path()));
        telemetry.report();

        let written = transcript.after_outcomes(1, TIMEOUT);
        assert_eq!(posted(&written), [ALPHA]);
        assert_eq!(warnings(&written), [""; 0]);
    }
}
