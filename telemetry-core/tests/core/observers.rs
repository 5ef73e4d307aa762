//! Observers get each event after the local sinks, and can't affect anything else.

use std::sync::{Arc, Mutex, mpsc};

use telemetry_core::event::LogEvent;
use telemetry_core::testing::{Transcript, Written, without_waits};
use telemetry_testkit::wait_until;

use crate::common::gate::Gate;
use crate::common::written::{Step, steps, warnings};
use crate::common::{busy, host, loopback, one_report, reports, start};

/// A shared, ordered log of `(observer number, event)` pairs.
#[derive(Clone, Default)]
struct Observed(Arc<Mutex<Vec<(u32, Step)>>>);

impl Observed {
    fn observer(&self, number: u32) -> impl Fn(&LogEvent) + Send + Sync + 'static {
        let observed = self.clone();
        move |event| observed.0.lock().unwrap().push((number, Step::of(&Written::from(event))))
    }

    fn all(&self) -> Vec<(u32, Step)> {
        self.0.lock().unwrap().clone()
    }

    fn seen_by(&self, number: u32) -> Vec<Step> {
        self.all().into_iter().filter(|(observer, _)| *observer == number).map(|(_, step)| step).collect()
    }
}

/// Returns the expected log when each step reaches observer 1 and then observer 2.
fn for_both_observers(steps: &[Step]) -> Vec<(u32, Step)> {
    steps.iter().flat_map(|step| [(1, *step), (2, *step)]).collect()
}

#[test]
fn observers_get_each_event_in_order_after_the_local_sinks() {
    let transcript = Transcript::to(loopback()).answering([Err(busy(0))]);
    let observed = Observed::default();
    let (sender, logs_seen_by_second) = mpsc::channel();
    let log = transcript.clone();
    let record = observed.observer(2);
    let second = move |event: &LogEvent| {
        record(event);
        sender.send(steps(&log.written())).unwrap();
    };

    one_report(without_waits(host(&transcript)).observe(observed.observer(1)).observe(second), &transcript);

    assert_eq!(observed.all(), for_both_observers(&[Step::Notice, Step::Report, Step::Attempt, Step::Outcome]));
    let expected_logs = [
        vec![Step::Notice],
        vec![Step::Notice, Step::Report],
        vec![Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Attempt],
        vec![Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Attempt, Step::Posted, Step::Outcome],
    ];
    assert_eq!(logs_seen_by_second.try_iter().collect::<Vec<_>>(), expected_logs);
}

#[test]
fn observers_know_whether_the_notice_was_logged() {
    let transcript = Transcript::to(loopback()).rejecting_first(1);
    let (sender, is_taken) = mpsc::channel();
    let observe = move |event: &LogEvent| {
        if let LogEvent::Notice(notice) = event {
            sender.send(notice.is_taken()).unwrap();
        }
    };

    let written = one_report(host(&transcript).observe(observe), &transcript);

    // The log that rejected the notice gets it again before the report.
    assert_eq!(steps(&written), [Step::Notice, Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Outcome]);
    assert_eq!(is_taken.try_iter().collect::<Vec<_>>(), [false, true]);
}

#[test]
fn panicking_observer_gets_the_next_event() {
    let transcript = Transcript::to(loopback());
    let observed = Observed::default();
    let record = observed.observer(1);
    let panics_at_reports = move |event: &LogEvent| {
        record(event);
        assert!(!matches!(event, LogEvent::Report(_)), "in the observer");
    };

    let written = reports(host(&transcript).observe(panics_at_reports).observe(observed.observer(2)), &transcript, 2);

    assert_eq!(
        steps(&written),
        [
            Step::Notice,
            Step::Report,
            Step::Warning,
            Step::Opened,
            Step::Posted,
            Step::Outcome,
            Step::Report,
            Step::Opened,
            Step::Posted,
            Step::Outcome
        ]
    );
    assert_eq!(warnings(&written), ["Telemetry observer 1 failed: it panicked"]);
    assert_eq!(
        observed.all(),
        for_both_observers(&[Step::Notice, Step::Report, Step::Warning, Step::Outcome, Step::Report, Step::Outcome])
    );
}

/// Takes 10 s, because it waits for the observer's deadline.
#[test]
fn blocked_observer_is_skipped_until_it_returns() {
    let transcript = Transcript::to(loopback());
    let observed = Observed::default();
    let release = Gate::default();
    let released = release.clone();
    let record = observed.observer(1);
    let blocks_at_reports = move |event: &LogEvent| {
        record(event);
        if matches!(event, LogEvent::Report(_)) {
            released.wait();
        }
    };
    let telemetry = start(host(&transcript).observe(blocks_at_reports).observe(observed.observer(2)));

    telemetry.report();
    telemetry.report();
    assert_eq!(observed.seen_by(1), [Step::Notice, Step::Report]);
    assert_eq!(
        observed.seen_by(2),
        [Step::Notice, Step::Report, Step::Warning, Step::Outcome, Step::Report, Step::Outcome]
    );

    release.open();
    wait_until(|| {
        telemetry.report();
        observed.all().ends_with(&for_both_observers(&[Step::Outcome]))
    });
    assert_eq!(warnings(&transcript.written()), ["Telemetry observer 1 failed: no response within 10 s"]);
}
