//! A scheduled report waits until the server that it describes has been running long enough.

use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::time::{Duration, SystemTime};

use telemetry_core::event::LogEvent;
use telemetry_core::testing::{Transcript, Written};
use telemetry_core::{Context, Schedule};

use crate::common::written::{Step, steps};
use crate::common::{HOUR, TIMEOUT, host, loopback, one_report, start};

/// Returns an uptime source that yields zero on the first call, and `None` after that.
fn starting() -> impl AsyncFn(&Context) -> Option<Duration> + Send + Sync + 'static {
    let was_asked = AtomicBool::new(false);
    async move |_| (!was_asked.swap(true, Ordering::SeqCst)).then_some(Duration::ZERO)
}

#[test]
fn scheduled_report_is_postponed_if_the_server_just_started() {
    let directory = tempfile::tempdir().unwrap();
    let transcript = Transcript::to(loopback());
    let schedule = Schedule::new(Duration::from_millis(1), 24 * HOUR).unwrap();
    let path = directory.path().join("telemetry.json");
    let (states, saved_states) = mpsc::channel();
    let capture_state = move |event: &LogEvent| {
        if matches!(event, LogEvent::Delay(_)) {
            states.send(fs::read_to_string(&path).unwrap()).unwrap();
        }
    };
    let host = host(&transcript).schedule(schedule).server_uptime(starting()).state_dir(directory.path());
    let telemetry = start(host.observe(capture_state));

    let written = transcript.after_outcomes(1, TIMEOUT);
    let Written::Delay(delay) = &written[1] else { panic!("{written:#?}") };
    assert!(delay.starts_with("Telemetry report postponed until 20"));
    assert!(delay.ends_with("Z: the server started only 0 s ago"));
    assert_eq!(steps(&written), [Step::Notice, Step::Delay, Step::Report, Step::Opened, Step::Posted, Step::Outcome]);
    assert!(saved_states.recv().unwrap().contains("\"lastReport\": null"), "a restart would skip a day");

    let due = telemetry.report().next_due().unwrap().duration_since(SystemTime::now()).unwrap();
    assert!(due > 23 * HOUR, "the next report follows a full interval later, not in {due:?}");
}

#[test]
fn report_now_ignores_server_uptime() {
    let transcript = Transcript::to(loopback());
    assert_eq!(
        steps(&one_report(host(&transcript).server_uptime(starting()), &transcript)),
        [Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Outcome]
    );
}
