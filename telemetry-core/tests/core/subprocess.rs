//! Tests that run in a child process, some of them with resource limits.

use std::fs::{self, File};
use std::iter;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{OnceLock, mpsc};
use std::time::Duration;

use telemetry_core::testing::{PRODUCT, Transcript};
use telemetry_core::{Builder, CollectError, Telemetry};
use telemetry_testkit::{Rerun, wait_until};

use crate::common::gate::{Gate, blocking_provider};
use crate::common::panic_on_drop::panicking_on_drop;
use crate::common::written::logged;
use crate::common::{
    ALPHA, Alpha, Beta, TIMEOUT, alpha, bare, check_report, host, loopback, one_report, provider_fn, start, with_sinks,
};

/// Returns `true` in the child. In the parent, reruns the current test after the shell command `setup`.
#[track_caller]
fn is_child(setup: &str) -> bool {
    if Rerun::is_child() {
        return true;
    }

    Rerun::after(setup).run();
    false
}

/// Asserts that startup fails cleanly: the builder's values are dropped on the host's runtime, which must not block.
#[track_caller]
fn check_does_not_run(host: Builder) {
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    runtime.block_on(async { assert!(!start(host).status().is_running()) });
}

#[test]
fn startup_fails_cleanly_when_file_descriptors_are_exhausted() {
    if is_child("ulimit -n 32") {
        let _open_files: Vec<_> = iter::from_fn(|| File::open("/dev/null").ok()).collect();
        check_does_not_run(panicking_on_drop(Telemetry::builder(PRODUCT)));
    }
}

#[test]
fn telemetry_sets_its_own_stack_size() {
    // Any thread that uses this default stack size (1 EiB) fails to spawn.
    if is_child("export RUST_MIN_STACK=1152921504606846976") {
        check_report(bare().provider(alpha()), ALPHA, "");
    }
}

static PANICS: AtomicUsize = AtomicUsize::new(0);

#[test]
fn panic_hook_can_use_telemetry() {
    static TELEMETRY: OnceLock<Telemetry> = OnceLock::new();
    if is_child("") {
        std::panic::set_hook(Box::new(|_| {
            let telemetry = TELEMETRY.get().unwrap();
            let _ = telemetry.status();
            if PANICS.fetch_add(1, Ordering::SeqCst) == 0 {
                drop(telemetry.report_now());
            }
        }));
        let transcript = Transcript::new();
        let panics = provider_fn::<Beta, _>(async |_| panic!("in a provider"));
        let telemetry = TELEMETRY.get_or_init(|| host(&transcript).provider(panics).start());
        drop(telemetry.report_now());
        let written = transcript.after_outcomes(2, TIMEOUT);

        assert_eq!(logged(&written), [ALPHA; 2]);
        assert_eq!(PANICS.load(Ordering::SeqCst), 2);
    }
}

#[test]
fn abandoned_provider_can_still_use_tokio_timers() {
    if is_child("") {
        std::panic::set_hook(Box::new(|_| {
            PANICS.fetch_add(1, Ordering::SeqCst);
        }));
        let started = Gate::default();
        let release = Gate::default();
        let entered = started.clone();
        let released = release.clone();
        let (ending, has_ended) = mpsc::channel::<()>();
        let late = provider_fn::<Alpha, _>(async move |_| {
            // Capture the sender, so that the channel disconnects when the provider has finished and is dropped.
            let _ending = &ending;
            entered.open();
            released.wait();
            tokio::time::sleep(Duration::from_millis(1)).await;
            Err(CollectError::NotSupplied)
        });
        let telemetry = start(with_sinks(&Transcript::new()).provider(late));

        drop(telemetry.report_now());
        started.wait();
        drop(telemetry);
        release.open();

        assert_eq!(has_ended.recv_timeout(TIMEOUT), Err(mpsc::RecvTimeoutError::Disconnected));
        assert_eq!(PANICS.load(Ordering::SeqCst), 0, "panics");
    }
}

/// This can't pass under QEMU, because the process's memory then includes the emulator's.
#[test]
fn a_thousand_restarts_leak_nothing() {
    if is_child("") {
        // Warm up the allocator and the runtime's lazily initialized state.
        for number in 0..200 {
            start_and_stop(number);
        }

        let before = threads_and_descriptors();
        let memory = resident_memory_kib();

        for number in 200..1200 {
            start_and_stop(number);
        }

        wait_for_cleanup(before);
        let grown = resident_memory_kib().saturating_sub(memory);
        assert!(grown < 1024, "memory has grown by {grown} KiB, more than one a life");

        for _ in 0..4 {
            let (provider, started, release) = blocking_provider();
            let telemetry = start(with_sinks(&Transcript::new()).provider(provider));
            drop(telemetry.report_now());
            started.wait();
            drop(telemetry);
            release.open();
        }

        wait_for_cleanup(before);
    }
}

/// Starts and stops telemetry: without a report, with one, with a preview, or during a collection.
fn start_and_stop(number: u32) {
    let transcript = Transcript::to(loopback());
    let host = host(&transcript);
    match number % 4 {
        0 => drop(start(host)),
        1 => drop(one_report(host, &transcript)),
        2 => drop(host.preview().unwrap()),
        _ => {
            let started = Gate::default();
            let entered = started.clone();
            let waits = provider_fn::<Beta, _>(async move |_| {
                entered.open();
                std::future::pending().await
            });
            let telemetry = start(host.provider(waits));
            drop(telemetry.report_now());
            started.wait();
        }
    }
}

fn threads_and_descriptors() -> [usize; 2] {
    ["/proc/self/task", "/proc/self/fd"].map(|directory| fs::read_dir(directory).unwrap().count())
}

/// Waits until the thread and descriptor counts drop to `allowed`, because threads exit asynchronously.
fn wait_for_cleanup(allowed: [usize; 2]) {
    wait_until(|| threads_and_descriptors().iter().zip(allowed).all(|(count, allowed)| *count <= allowed));
}

fn resident_memory_kib() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches(" kB").parse().unwrap()
}
