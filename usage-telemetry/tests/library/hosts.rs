//! Servers that fork, change their directory, lock it, can't write it, or filter each log layer separately.
//!
//! These conditions are process-wide, so each server runs in a child process.

use std::{env, fs};

use telemetry_testkit::Collector;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;
use tracing_subscriber::{Layer, Registry, fmt};
use usage_telemetry::{Stopped, Telemetry};

use crate::child::*;

mod layers {
    use super::*;

    /// A layer without a filter that prints no events, like `ErrorLayer`.
    struct Silent;

    impl Layer<Registry> for Silent {}

    fn start_log(filter: Targets) {
        tracing_subscriber::registry().with(Silent).with(fmt::layer().with_filter(filter)).init();
    }

    fn only_the_server() -> Targets {
        Targets::new().with_target("my_server", LevelFilter::INFO)
    }

    #[test]
    fn report_that_no_layer_prints_is_not_sent() {
        in_child(|| {
            start_log(only_the_server());
            let collector = Collector::start().unwrap();
            let telemetry = orbit().endpoint(&collector.url()).builder().start();

            assert_eq!(report_status(&telemetry), "not_logged");
            assert_eq!(collector.connections(), 0);
        });
    }

    #[test]
    fn filtered_notice_goes_to_stderr_if_report_history_is_enabled() {
        let Some(printed) = in_child(|| {
            start_log(only_the_server());
            assert_eq!(send_with_history(), "sent");
        }) else {
            return;
        };

        assert_eq!(printed.stderr.matches(HOW_TO_OPT_OUT).count(), 1, "{printed:?}");
    }

    #[test]
    fn layer_that_prints_only_warnings_gets_the_notice_as_a_warning() {
        let Some(printed) = in_child(|| {
            start_log(only_the_server().with_default(LevelFilter::WARN));
            assert_eq!(send_with_history(), "sent");
        }) else {
            return;
        };

        assert_eq!(printed.log.matches(HOW_TO_OPT_OUT).count(), 1, "{printed:?}");
        assert_eq!(printed.stderr, "");
    }

    #[test]
    fn warn_level_layer_shows_that_nothing_is_sent_without_a_report_history() {
        let Some(printed) = in_child(|| {
            start_log(only_the_server().with_default(LevelFilter::WARN));
            let collector = Collector::start().unwrap();
            wait_for_start(&orbit().endpoint(&collector.url()).builder().start());
        }) else {
            return;
        };

        assert!(!printed.log.contains("will be sent"), "{printed:?}");
        assert_eq!(printed.log.matches("Telemetry reports will not be sent").count(), 1, "{printed:?}");
        assert_eq!(printed.stderr, "");
    }

    #[test]
    fn report_is_sent_if_any_layer_prints_it() {
        let Some(printed) = in_child(|| {
            start_log(only_the_server().with_target("telemetry", LevelFilter::INFO));
            let collector = Collector::start().unwrap();
            assert_eq!(report_status(&orbit().endpoint(&collector.url()).builder().start()), "sent");
        }) else {
            return;
        };

        assert_eq!(printed.log.matches(HOW_TO_OPT_OUT).count(), 1, "{printed:?}");
        assert_eq!(printed.stderr, "");
    }

    fn send_with_history() -> &'static str {
        let collector = Collector::start().unwrap();
        report_status(&orbit().data_dir(child_directory()).endpoint(&collector.url()).builder().start())
    }
}

mod error_level_log {
    use usage_telemetry::Consent;

    use super::*;

    #[test]
    fn no_error_is_logged_when_opted_out_or_without_an_endpoint() {
        let Some(printed) = in_child(|| {
            fmt().with_max_level(LevelFilter::ERROR).init();
            let collector = Collector::start().unwrap();
            let opted_out =
                orbit().data_dir(child_directory().join("one")).endpoint(&collector.url()).builder().opt_out();
            let without_endpoint = orbit().data_dir(child_directory().join("other")).builder();

            assert_eq!(report_status(&opted_out.start()), "opted_out");
            assert_eq!(report_status(&without_endpoint.start()), "no_endpoint");
        }) else {
            return;
        };

        assert!(!printed.log.contains("ERROR"), "{printed:?}");
        assert_eq!(printed.stderr, "");
    }

    #[test]
    fn notice_is_logged_at_error_level_after_opting_in() {
        let Some(printed) = in_child(|| {
            fmt().with_max_level(LevelFilter::ERROR).init();
            let collector = Collector::start().unwrap();
            let builder = orbit().data_dir(child_directory()).endpoint(&collector.url()).builder();
            let telemetry = builder.initial_consent(Consent::opted_out("on the page")).start();
            wait_for_start(&telemetry);

            telemetry.set_consent(Consent::Granted);
            assert_eq!(report_status(&telemetry), "sent");
        }) else {
            return;
        };

        assert_eq!(printed.log.matches(HOW_TO_OPT_OUT).count(), 1, "{printed:?}");
        assert_eq!(printed.stderr, "");
    }
}

mod data_directory {
    use super::*;

    #[test]
    fn relative_data_directory_is_resolved_at_startup() {
        in_child(|| {
            fmt().init();
            let [before, at_start, after] = ["before", "at-start", "after"].map(|name| child_directory().join(name));
            for path in [&before, &at_start, &after] {
                fs::create_dir(path).unwrap();
            }

            env::set_current_dir(&before).unwrap();
            let builder = orbit().data_dir("data").builder();
            env::set_current_dir(&at_start).unwrap();
            let telemetry = builder.start();
            env::set_current_dir(&after).unwrap();
            report_status(&telemetry);
            assert_eq!(telemetry.stop(TIMEOUT), Stopped::InTime);

            assert_eq!(fs::read_dir(before).unwrap().count(), 0);
            assert_eq!(fs::read_dir(after).unwrap().count(), 0);
            assert!(at_start.join("data/telemetry.json").is_file());
            assert!(at_start.join("data/telemetry-reports").is_dir());
        });
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn startup_warns_if_the_data_directory_cannot_be_created() {
        let Some(printed) = in_child(|| {
            fmt().init();
            let collector = Collector::start().unwrap();
            // Not even root can create a directory in `/proc`.
            let telemetry = orbit().data_dir("/proc/orbit").endpoint(&collector.url()).builder().start();
            wait_for_start(&telemetry);

            println!("The start is over");
            assert_ne!(report_status(&telemetry), "sent");
            assert_eq!(collector.connections(), 0);
        }) else {
            return;
        };

        let (at_start, _) = printed.log.split_once("The start is over").unwrap();
        assert!(at_start.contains("Telemetry reports will not be sent: "), "{at_start}");
        assert!(!at_start.contains("will be sent"), "{at_start}");

        // The problem must also be visible in a log that is filtered to WARN.
        let mut warnings = at_start.lines().filter(|line| line.contains("WARN"));
        assert!(warnings.any(|line| line.contains("Telemetry reports can't be sent")), "{at_start}");
    }
}

#[cfg(unix)]
mod forks {
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::process;
    use std::time::Duration;

    use fork::Fork;
    use usage_telemetry::PreviewError;

    use super::*;

    fn started() -> Telemetry {
        let telemetry = orbit().data_dir(child_directory().join("data")).builder().start();
        wait_for_start(&telemetry);
        telemetry
    }

    /// Runs `daemon` in a forked process, and fails the test if it panics.
    fn in_fork(daemon: impl FnOnce()) {
        let Fork::Parent(child) = fork::fork().unwrap() else {
            let has_failed = catch_unwind(AssertUnwindSafe(daemon)).is_err();
            process::exit(has_failed.into());
        };

        assert_eq!(fork::waitpid(child).unwrap(), 0, "the fork's wait status");
    }

    #[test]
    fn inherited_handle_reports_stopped_after_a_fork() {
        in_child(|| {
            let telemetry = started();

            in_fork(|| {
                assert!(!telemetry.status().is_running());
                assert_eq!(telemetry.report_now().wait(Duration::ZERO).unwrap().status().name(), "stopped");
                assert_eq!(telemetry.preview().wait(Duration::ZERO).unwrap().unwrap_err(), PreviewError::Stopped);
                assert_eq!(telemetry.stop(Duration::ZERO), Stopped::InTime);
                assert_eq!(telemetry.stop_async(TIMEOUT).wait(Duration::ZERO), Ok(Stopped::InTime));
                assert_eq!(telemetry.stopped().wait(Duration::ZERO), Ok(()));
            });

            assert!(telemetry.status().is_running());
        });
    }

    /// A daemon closes inherited file descriptors, so telemetry's descriptor numbers may now refer to other files.
    #[test]
    #[cfg(target_os = "linux")]
    fn inherited_handle_makes_no_write_syscalls_after_a_fork() {
        let write_calls = || {
            let statistics = fs::read_to_string("/proc/self/io").unwrap();
            statistics.lines().find(|line| line.starts_with("syscw:")).unwrap().to_owned()
        };

        in_child(|| {
            let telemetry = started();

            in_fork(move || {
                let before = write_calls();

                telemetry.set_consent(usage_telemetry::Consent::unknown("for now"));
                telemetry.opt_out();
                telemetry.remove_former_identifiers();
                drop(telemetry);

                assert_eq!(write_calls(), before);
            });
        });
    }

    #[test]
    fn second_start_after_a_fork_warns_and_sends_nothing() {
        let Some(printed) = in_child(|| {
            fmt().init();
            let _telemetry = started();

            in_fork(|| {
                // Deleting the lock file gets around the parent's lock, as if the parent had exited.
                let _ = fs::remove_file(child_directory().join("data/telemetry.lock"));

                let setup = orbit().data_dir(child_directory().join("data")).endpoint("http://127.0.0.1:1");
                assert_eq!(report_status(&setup.builder().start()), "consent_unknown");
            });
        }) else {
            return;
        };

        assert_eq!(printed.log.matches("Fix: start telemetry after forking").count(), 1, "{printed:?}");
    }

    #[test]
    fn telemetry_that_was_stopped_before_the_fork_can_start_again() {
        in_child(|| {
            fmt().init();
            assert_eq!(started().stop(TIMEOUT), Stopped::InTime);

            in_fork(|| assert!(started().preview().wait(TIMEOUT).unwrap().unwrap().consent().is_granted()));
        });
    }
}

fn report_status(telemetry: &Telemetry) -> &'static str {
    telemetry.report_now().wait(TIMEOUT).unwrap().status().name()
}
