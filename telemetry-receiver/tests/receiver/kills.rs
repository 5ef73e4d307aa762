//! Every acknowledged report is stored exactly once, no matter when receivers are killed.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::thread;

use telemetry_testkit::{http, wait_until};

use crate::support::{TestReceiver, report};

const REPORTS_BETWEEN_KILLS: u64 = 40;

const SENDERS: usize = 8;

#[test]
fn killing_the_receiver_neither_loses_nor_duplicates_reports() {
    check(&mut [TestReceiver::start()], if is_long_run() { 50 } else { 10 }, |_| {});
}

/// Returns `true` if the kill tests should run more rounds, as they do in `cargo xtask release`.
pub(crate) fn is_long_run() -> bool {
    std::env::var_os("TELEMETRY_TEST_KILLS").is_some()
}

/// Kills each receiver `times` times while reports arrive, and calls `disturb` in between.
#[track_caller]
pub(crate) fn check(receivers: &mut [TestReceiver], times: usize, disturb: impl Fn(usize)) {
    let addresses: Vec<_> = receivers.iter().map(|receiver| Mutex::new(receiver.reports.clone())).collect();
    let sent = AtomicU64::new(0);
    let accepted = AtomicU64::new(0);
    let is_done = AtomicBool::new(false);

    // Like an agent, each sender retries with the same idempotency key until some receiver accepts the report.
    let send = || {
        while !is_done.load(SeqCst) {
            let number = sent.fetch_add(1, SeqCst);
            let report = report(u128::from(number / 3), u128::from(number), "26.1.0").to_string();
            let request = http::report_request(&[&format!("Idempotency-Key: {number}")], &report);

            let is_accepted = |address: &Mutex<String>| {
                let address = address.lock().unwrap().clone();
                http::send(&address, request.as_bytes()).is_ok_and(|response| [200, 202].contains(&response.status))
            };
            wait_until(|| addresses.iter().any(is_accepted));
            accepted.fetch_add(1, SeqCst);
        }
    };

    let wait_for_reports = || {
        let next = accepted.load(SeqCst) + REPORTS_BETWEEN_KILLS;
        wait_until(|| accepted.load(SeqCst) >= next);
    };

    thread::scope(|scope| {
        // The scope waits for the senders, so they have to stop after a failed step, too.
        let _stop_senders = SetOnDrop(&is_done);
        for _ in 0..SENDERS {
            scope.spawn(send);
        }
        for round in 0..times {
            for (receiver, address) in receivers.iter_mut().zip(&addresses) {
                wait_for_reports();
                receiver.restart();
                address.lock().unwrap().clone_from(&receiver.reports);
            }
            disturb(round);
        }
        wait_for_reports();
    });

    receivers[0].verify(accepted.load(SeqCst));
}

struct SetOnDrop<'a>(&'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, SeqCst);
    }
}
