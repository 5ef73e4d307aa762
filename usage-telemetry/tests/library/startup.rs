//! What an operator sees when a server starts. Each server is a child process, which logs to its standard output.

use std::io::{self, Write};

use log::{LevelFilter, Log, Metadata, Record};
#[cfg(target_os = "linux")]
use telemetry_testkit::Rerun;
use usage_telemetry::{Builder, Consent, Telemetry};

use crate::child::*;

mod hidden_log {
    use telemetry_testkit::Collector;

    use super::*;

    /// A server that keeps a report history, and whose log shows only the server's own lines.
    fn server(endpoint: &str) -> Builder {
        start_log("my_server");
        orbit().data_dir(child_directory()).endpoint(endpoint).builder()
    }

    #[test]
    fn notice_is_written_to_stderr_at_startup() {
        let Some(printed) = in_child(|| wait_for_start(&server("https://telemetry.invalid").start())) else { return };

        assert!(printed.stderr.contains(HOW_TO_OPT_OUT), "{printed:?}");
        assert!(
            printed.stderr.contains("\nTelemetry reports will be sent to https://telemetry.invalid:443\n"),
            "{printed:?}"
        );
    }

    /// A logger that enables every target and filters only when it writes, like `simplelog` with an allowlist.
    struct LateFilter(Logger);

    impl Log for LateFilter {
        fn enabled(&self, _metadata: &Metadata<'_>) -> bool {
            true
        }

        fn log(&self, record: &Record<'_>) {
            self.0.log(record);
        }

        fn flush(&self) {}
    }

    #[test]
    fn report_that_the_logger_enables_but_does_not_write_is_not_sent() {
        let Some(printed) = in_child(|| {
            log::set_logger(&LateFilter(Logger { target: "my_server" })).unwrap();
            log::set_max_level(LevelFilter::Info);
            let collector = Collector::start().unwrap();

            assert!(!is_delivered(&orbit().endpoint(&collector.url()).builder().start()));
            assert_eq!(collector.connections(), 0);
        }) else {
            return;
        };

        assert!(printed.stderr.starts_with("Telemetry reports will not be sent"), "{printed:?}");
    }

    /// Simulates `env_logger` with `RUST_LOG=off`.
    #[test]
    fn logger_that_is_turned_off_is_not_reported_as_missing() {
        let Some(printed) = in_child(|| {
            start_log("telemetry");
            log::set_max_level(LevelFilter::Off);

            let url = "http://127.0.0.1:9/v1/reports";
            let light = usage_telemetry_light::Setup::new(*orbit().builder().product(), "4.2.0")
                .endpoint(url, |_| Ok(usage_telemetry_light::Response::new(())));
            wait_for_start(&light.builder().start());
            wait_for_start(&orbit().endpoint(url).builder().start());
        }) else {
            return;
        };

        let reason = "logging is turned off, or this program hasn't set up a `tracing` subscriber or a `log` logger";
        assert_eq!(printed.stderr.matches(reason).count(), 2, "{printed:?}");
    }

    #[test]
    fn notice_is_written_once() {
        let Some(printed) = in_child(|| {
            let collector = Collector::start().unwrap();
            let telemetry = server(&collector.url()).start();
            assert!(is_delivered(&telemetry));
            assert!(is_delivered(&telemetry));
        }) else {
            return;
        };

        assert_eq!(printed.stderr.matches(HOW_TO_OPT_OUT).count(), 1, "{printed:?}");
    }

    #[test]
    fn server_without_an_endpoint_is_silent() {
        let Some(printed) = in_child(|| assert!(!is_delivered(&server("").start()))) else { return };

        assert_eq!(printed.stderr, "");
    }

    #[test]
    fn server_is_silent_until_its_users_switch_reports_on() {
        let Some(printed) = in_child(|| {
            let collector = Collector::start().unwrap();
            let telemetry = server(&collector.url()).initial_consent(Consent::opted_out("on the page")).start();
            assert!(!is_delivered(&telemetry));

            writeln!(io::stderr(), "switched on").unwrap();
            telemetry.set_consent(Consent::Granted);
            assert!(is_delivered(&telemetry));
        }) else {
            return;
        };

        assert!(printed.stderr.starts_with("switched on\nTelemetry\n"), "{printed:?}");
        assert!(printed.stderr.contains(HOW_TO_OPT_OUT), "{printed:?}");
    }

    #[test]
    fn logger_initialized_after_startup_receives_the_notice() {
        let Some(printed) = in_child(|| {
            let collector = Collector::start().unwrap();
            let builder = orbit().data_dir(child_directory()).endpoint(&collector.url()).builder();
            let telemetry = builder.initial_consent(Consent::opted_out("on the page")).start();
            wait_for_start(&telemetry);

            start_log("telemetry");
            telemetry.set_consent(Consent::Granted);
            assert!(is_delivered(&telemetry));
        }) else {
            return;
        };

        assert_eq!(printed.log.matches(HOW_TO_OPT_OUT).count(), 1, "{printed:?}");
        assert_eq!(printed.stderr, "");
    }

    #[test]
    fn log_to_callback_receives_the_notice_instead_of_stderr() {
        let Some(printed) = in_child(|| {
            let collector = Collector::start().unwrap();
            let telemetry = server(&collector.url()).log_to(|text| writeln!(io::stdout(), "{text}")).start();
            assert!(is_delivered(&telemetry));
        }) else {
            return;
        };

        assert_eq!(printed.log.matches(HOW_TO_OPT_OUT).count(), 1, "{printed:?}");
        assert_eq!(printed.stderr, "");
    }

    #[test]
    #[cfg(target_os = "linux")] // It needs `/dev/full`.
    fn nothing_is_sent_if_the_notice_cannot_be_written_to_stderr() {
        if Rerun::is_child() {
            let collector = Collector::start().unwrap();
            println!("{}", server(&collector.url()).start().report_now().wait(TIMEOUT).unwrap());
            assert_eq!(collector.connections(), 0);
            return;
        }

        let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
        let printed = ChildOutput::capture(Rerun::this_test().stderr(full));

        assert!(printed.log.contains("can't write the startup notice to standard error: No space left"), "{printed:?}");
    }
}

#[cfg(feature = "installation")]
mod missing_data_directory {
    use usage_telemetry::Identifier;
    use usage_telemetry::http::HttpEndpoint;
    use usage_telemetry::installation::Installation;

    use super::*;

    /// A placeholder endpoint that no test sends to.
    const ENDPOINT: &str = "http://127.0.0.1:9/v1/reports";

    const WARNING: &str = "Each telemetry report will be counted as a separate installation: Orbit has no data \
                           directory";

    fn server() -> Builder {
        orbit().endpoint(ENDPOINT).builder()
    }

    #[test]
    fn missing_data_directory_warns_once() {
        let collector = telemetry_testkit::Collector::start().unwrap();

        assert_eq!(warnings(orbit().endpoint(&collector.url()).builder(), 2), [WARNING]);
    }

    #[test]
    fn missing_data_directory_warns_with_an_http_endpoint_setting() {
        assert_eq!(warnings(orbit().builder().setting(HttpEndpoint::parse(ENDPOINT).unwrap()), 0), [WARNING]);
    }

    #[test]
    fn no_warning_when_opted_out_or_without_an_endpoint() {
        assert_eq!(warnings(orbit().builder(), 0), [""; 0]);
        assert_eq!(warnings(server().opt_out(), 0), [""; 0]);
    }

    #[test]
    fn no_warning_if_the_installation_id_is_persisted_supplied_or_excluded() {
        let directory = tempfile::tempdir().unwrap();

        assert_eq!(warnings(orbit().endpoint(ENDPOINT).data_dir(directory.path()).builder(), 0), [""; 0]);
        assert_eq!(warnings(server().state_dir(directory.path()), 0), [""; 0]);
        assert_eq!(warnings(server().values(|| Ok(Installation { id: Identifier::from(7) })), 0), [""; 0]);
        assert_eq!(warnings(server().without("installation"), 0), [""; 0]);
        assert_eq!(warnings(server().without("installation.id"), 0), [""; 0]);
    }

    /// Starts the server, sends `reports` reports, and returns the warnings that it logged.
    fn warnings(server: Builder, reports: usize) -> Vec<String> {
        let (sender, warnings) = std::sync::mpsc::channel();
        let server = server.env_vars([("DO_NOT_TRACK", "0")].into()).log_to(|_| Ok(())).observe(move |event| {
            if let usage_telemetry::LogEvent::Warning(line) = event {
                sender.send(line.to_string()).unwrap();
            }
        });

        let telemetry = server.start();
        wait_for_start(&telemetry);
        for _ in 0..reports {
            assert!(is_delivered(&telemetry));
        }

        assert_eq!(telemetry.stop(TIMEOUT), usage_telemetry::Stopped::InTime);
        warnings.try_iter().collect()
    }
}

/// A server in an image that is built `FROM scratch`.
#[cfg(target_os = "linux")]
mod empty_root_directory {
    use std::fs;

    use telemetry_testkit::{Authority, Collector, Flaw};

    use super::*;

    const CHROOT_FAILED: &str = "chroot failed";

    /// Sends a report from an empty chroot to a receiver with a private CA, and returns the log. Returns `None` in the
    /// child process, or if the test is skipped because it isn't running as root.
    fn log_with(variables: &[(&str, &str)]) -> Option<String> {
        log_with_files(variables, |_| {})
    }

    /// Like [`log_with`], but first calls `install` with the CA's PEM certificate to create files in the chroot.
    fn log_with_files(variables: &[(&str, &str)], install: fn(&str)) -> Option<String> {
        if Rerun::is_child() {
            report_in_chroot(install);
            return None;
        }

        let log = ChildOutput::capture(Rerun::this_test().variables(variables.iter().copied())).log;
        if log.contains(CHROOT_FAILED) {
            telemetry_testkit::skip("run as root");
            return None;
        }
        Some(log)
    }

    fn report_in_chroot(install: fn(&str)) {
        let ca = Authority::named_like_a_public_one().unwrap();
        let pem = fs::read_to_string(ca.file()).unwrap();
        let collector = Collector::encrypted(ca.certificate(Flaw::None).unwrap()).unwrap();
        if std::os::unix::fs::chroot(child_directory()).is_err() {
            println!("{CHROOT_FAILED}");
            return;
        }
        install(&pem);

        start_log("telemetry");
        let telemetry = orbit().data_dir("/data").endpoint(&collector.url()).builder().start();
        println!("delivered: {}", is_delivered(&telemetry));
    }

    fn install_bundle(pem: &str) {
        fs::create_dir_all("/etc/ssl/certs").unwrap();
        fs::write("/etc/ssl/certs/ca-certificates.crt", pem).unwrap();
    }

    /// Extracts the reason from the "can't be sent" warning, if one was logged before the first report.
    fn startup_warning(log: &str) -> Option<&str> {
        let (startup, _) = log.split_once("INFO Sending telemetry data").unwrap();
        let warning =
            startup.lines().find(|line| line.starts_with("WARN Telemetry reports can't be sent to https://"))?;
        Some(warning.split_once(": ")?.1)
    }

    #[test]
    #[cfg(feature = "webpki-roots")]
    fn bundled_roots_are_used_if_the_system_has_none() {
        let Some(log) = log_with(&[]) else { return };

        // Tests can't get a publicly signed certificate, so the test CA reuses a public CA's name. The sink can only
        // detect that clash if it has loaded the bundle.
        assert!(log.contains("with the same name"), "{log}");
        assert!(log.contains("delivered: false"), "{log}");
        assert_eq!(startup_warning(&log), None);
    }

    /// `cargo xtask ci` runs this with `cargo test --package usage-telemetry --no-default-features`.
    #[test]
    #[cfg(not(feature = "webpki-roots"))]
    fn startup_warns_if_there_are_no_root_certificates() {
        let Some(log) = log_with(&[]) else { return };

        let warning =
            "this system has no root certificates. Fix: install the ca-certificates package or set SSL_CERT_FILE";
        assert_eq!(startup_warning(&log), Some(warning), "{log}");
    }

    #[test]
    fn empty_ssl_cert_variables_fall_back_to_system_roots() {
        let Some(log) = log_with_files(&[("SSL_CERT_FILE", ""), ("SSL_CERT_DIR", "")], install_bundle) else { return };

        assert!(log.contains("delivered: true"), "{log}");
    }

    #[test]
    fn unusable_system_roots_do_not_fall_back_to_bundled_roots() {
        let Some(log) = log_with_files(&[], |_| install_bundle("")) else { return };

        let warning = startup_warning(&log).unwrap_or_default();
        assert!(warning.contains("/etc/ssl/certs/ca-certificates.crt"), "{log}");
        assert!(!log.contains("trusted"), "{log}");
    }

    #[test]
    fn invalid_ssl_cert_variables_do_not_fall_back_to_bundled_roots() {
        for variable in ["SSL_CERT_FILE", "SSL_CERT_DIR"] {
            let Some(log) = log_with(&[(variable, "/missing")]) else { return };

            let error = format!(
                "{variable} points to /missing, which can't be read: No such file or directory (os error 2). \
                         Fix: correct or unset the variable"
            );
            assert_eq!(startup_warning(&log), Some(error.as_str()), "{log}");
            assert!(!log.contains("trusted authority"), "{log}");
        }
    }
}

fn is_delivered(telemetry: &Telemetry) -> bool {
    telemetry.report_now().wait(TIMEOUT).unwrap().is_delivered()
}

/// A log that shows one target, as with `RUST_LOG=my_server=info`.
struct Logger {
    target: &'static str,
}

fn start_log(target: &'static str) {
    log::set_logger(Box::leak(Box::new(Logger { target }))).unwrap();
    log::set_max_level(LevelFilter::Info);
}

impl Log for Logger {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == self.target
    }

    fn log(&self, record: &Record<'_>) {
        if self.enabled(record.metadata()) {
            println!("{} {}", record.level(), record.args());
        }
    }

    fn flush(&self) {}
}
