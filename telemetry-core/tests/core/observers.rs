//! Observers get each event after the local sinks, and can't affect anything else.

use std::sync::{Arc, Mutex};

use crate::common::gate::Gate;
use crate::common::*;

/// What observers noted, in order. Clones share it.
#[derive(Clone, Default)]
struct Notes(Arc<Mutex<Vec<String>>>);

impl Notes {
    fn add(&self, note: String) {
        self.0.lock().unwrap().push(note);
    }

    fn all(&self) -> String {
        self.0.lock().unwrap().join(" ")
    }

    /// An observer that notes its number and the letter of each event.
    fn by(&self, number: u32) -> impl Fn(&LogEvent) + Send + Sync + 'static {
        let notes = self.clone();
        move |event| notes.add(format!("{number}{}", letter(event)))
    }
}

fn letter(event: &LogEvent) -> String {
    order(&[Written::from(event)])
}

#[test]
fn observers_get_each_event_in_order_after_the_local_channels() {
    let (notes, transcript) = (Notes::default(), Transcript::to(nearby()).answering([Err(busy(0))]));
    let (own, seen) = (notes.clone(), transcript.clone());
    let second = move |_: &LogEvent| own.add(order(&seen.written()));
    one_report(without_waits(host(&transcript)).observe(notes.by(1)).observe(second), &transcript);
    assert_eq!(notes.all(), "1N N 1R NR 1A NRDPA 1O NRDPAPO");
}

#[test]
fn observers_know_whether_the_notice_was_logged() {
    let (notes, transcript) = (Notes::default(), Transcript::to(nearby()).rejecting_first(1));
    let own = notes.clone();
    let observe = move |event: &LogEvent| {
        if let LogEvent::Notice(notice) = event {
            own.add(notice.is_taken().to_string());
        }
    };
    // The log that rejected the notice gets it again before the report.
    assert_eq!(order(&one_report(host(&transcript).observe(observe), &transcript)), "NNRDPO");
    assert_eq!(notes.all(), "false true");
}

#[test]
fn a_panicking_observer_gets_the_next_event() {
    let (notes, transcript) = (Notes::default(), Transcript::to(nearby()));
    let note = notes.by(1);
    let panics = move |event: &LogEvent| {
        note(event);
        assert!(letter(event) != "R", "in the observer");
    };
    let written = reports(host(&transcript).observe(panics).observe(notes.by(2)), &transcript, 2);
    let warning = "Telemetry observer 1 failed: it panicked";
    assert_eq!((order(&written).as_str(), warnings(&written)), ("NRWDPORDPO", vec![warning]));
    assert_eq!(notes.all(), "1N 2N 1R 2R 1W 2W 1O 2O 1R 2R 1O 2O");
}

/// Waits 10 s for an observer.
#[test]
fn a_blocked_observer_is_skipped_until_it_returns() {
    let (notes, transcript, release) = (Notes::default(), Transcript::to(nearby()), Gate::default());
    let (note, released) = (notes.by(1), release.clone());
    let blocks = move |event: &LogEvent| {
        note(event);
        if letter(event) == "R" {
            released.wait();
        }
    };
    let telemetry = start(host(&transcript).observe(blocks).observe(notes.by(2)));
    (0..2).for_each(|_| drop(telemetry.report()));
    assert_eq!(notes.all(), "1N 2N 1R 2R 2W 2O 2R 2O", "it rests");
    release.open();
    wait_until(|| {
        telemetry.report();
        notes.all().ends_with("1O 2O")
    });
    let late = "Telemetry observer 1 failed: no answer within 10 s";
    assert_eq!(warnings(&transcript.written()), [late], "and is warned of once");
}
