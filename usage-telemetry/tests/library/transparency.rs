//! Users can preview every field, and opt-outs are respected. Each test covers both the full and the light crate.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use telemetry_testkit::Collector;
use usage_telemetry::{Builder, EnvVars, Outcome, Product, Setup};
use usage_telemetry_light::{Response, Setup as LightSetup};

use crate::child::TIMEOUT;

#[cfg(all(feature = "environment", feature = "installation"))]
mod first_preview {
    use std::future::pending;
    use std::sync::mpsc::{Receiver, channel};

    use serde_json::Value;
    use usage_telemetry::LogEvent;

    use super::*;

    const NIL: &str = "00000000-0000-0000-0000-000000000000";

    #[test]
    fn preview_has_the_same_fields_as_the_first_report() {
        for_each_package(|server| {
            let collector = Collector::start().unwrap();
            let parent = tempfile::tempdir().unwrap();
            let data_dir = parent.path().join("orbit/data");

            let preview = previewed(server(Some(&data_dir), &collector.url()));
            assert_eq!(parent.path().read_dir().unwrap().count(), 0, "a preview writes nothing");

            let (telemetry, reports) = observed(server(Some(&data_dir), &collector.url()));
            assert!(report(telemetry).is_delivered());
            let first_report = reports.try_recv().unwrap();

            assert_eq!(field_paths(&preview), field_paths(&first_report));
            assert_eq!(preview["installation"]["id"], NIL);
            assert_ne!(first_report["installation"]["id"], NIL);
            assert!(preview["environment"]["totalDiskSpace"].is_u64(), "{preview}");
        });
    }

    #[test]
    fn report_once_never_sends_the_nil_uuid() {
        for_each_package(|server| {
            let collector = Collector::start().unwrap();
            let data_dir = tempfile::tempdir().unwrap();
            let (telemetry, reports) = observed(server(Some(data_dir.path()), &collector.url()));

            assert!(telemetry.report_once(pending()).is_delivered());
            assert_eq!(reports.try_recv().unwrap().get("installation"), None);
        });
    }

    #[test]
    fn preview_has_no_identifier_if_the_report_has_none() {
        for_each_package(|server| {
            let data_dir = tempfile::tempdir().unwrap();

            assert_eq!(previewed(server(None, "")).get("installation"), None);
            assert_eq!(previewed(server(Some(data_dir.path()), "").opt_out()).get("installation"), None);
        });
    }

    /// The server may be able to read the file, and would then send the identifier in it.
    #[test]
    #[cfg(unix)]
    fn preview_omits_the_identifier_if_the_state_is_unreadable() {
        for_each_package(|server| {
            // A symlink loop is unreadable even for root.
            let parent = tempfile::tempdir().unwrap();
            let data_dir = parent.path().join("data");
            std::os::unix::fs::symlink(&data_dir, &data_dir).unwrap();

            let report = server(Some(&data_dir), "").preview().unwrap().into_report();

            assert!(!report.text().contains("installation"), "{}", report.text());
            let absences = report.absences().to_string();
            assert!(absences.contains("installation (can't read telemetry.json)"), "{absences}");
        });
    }

    #[test]
    fn disk_space_is_omitted_for_a_missing_custom_directory() {
        for_each_package(|server| {
            let parent = tempfile::tempdir().unwrap();
            let mistyped = usage_telemetry::environment::DataDirectory(parent.path().join("dtaa"));

            let preview = previewed(server(Some(&parent.path().join("data")), "").setting(mistyped));
            assert_eq!(preview["environment"].get("totalDiskSpace"), None);
        });
    }

    #[test]
    #[cfg(unix)]
    fn disk_space_is_omitted_for_a_symlink_to_an_unmounted_volume() {
        for_each_package(|server| {
            let parent = tempfile::tempdir().unwrap();
            let link = parent.path().join("volume");
            std::os::unix::fs::symlink("/no/such/volume", &link).unwrap();

            let preview = previewed(server(Some(&link.join("data")), ""));
            assert_eq!(preview["environment"].get("totalDiskSpace"), None);
        });
    }

    #[test]
    fn disk_space_of_a_missing_relative_path_uses_the_working_directory() {
        for_each_package(|server| {
            let preview = previewed(server(Some(Path::new("missing-data")), ""));
            assert!(preview["environment"]["totalDiskSpace"].is_u64(), "{preview}");
        });
    }

    fn previewed(telemetry: Builder) -> Value {
        serde_json::from_str(telemetry.preview().unwrap().report().text()).unwrap()
    }

    /// Adds an observer, and returns a channel that receives each report.
    fn observed(telemetry: Builder) -> (Builder, Receiver<Value>) {
        let (sender, reports) = channel();
        let telemetry = telemetry.observe(move |event| {
            if let LogEvent::Report(event) = event {
                sender.send(serde_json::from_str(event.report().text()).unwrap()).unwrap();
            }
        });
        (telemetry, reports)
    }

    fn field_paths(report: &Value) -> Vec<String> {
        let mut paths = Vec::new();
        for (name, value) in report.as_object().unwrap() {
            match value.as_object() {
                Some(section) => paths.extend(section.keys().map(|field| format!("{name}.{field}"))),
                None => paths.push(name.clone()),
            }
        }
        paths
    }
}

mod lookalike_variables {
    use std::sync::mpsc::channel;

    use usage_telemetry::{Consent, LogEvent};

    use super::*;

    const LOOKALIKES: [(&str, &str); 5] = [
        ("ORBIT_TELEMETRY", "false"),
        ("ORBIT_TELEMETRY_ENABLED", "0"),
        ("ORBIT_TELEMETRY_DISABLED", "1"),
        ("ORBIT_DISABLE_TELEMETRY", "1"),
        ("ORBIT_NO_TELEMETRY", "1"),
    ];

    #[test]
    fn lookalike_opt_out_variable_stops_reports_and_suggests_the_real_one() {
        for lookalike in LOOKALIKES {
            check(|telemetry| telemetry.env_vars([lookalike].into()), "consent_unknown", &[&warning(lookalike)]);
        }
    }

    #[test]
    fn false_in_the_real_variable_does_not_override_a_lookalike() {
        for lookalike in LOOKALIKES {
            let variables = [lookalike, ("ORBIT_TELEMETRY_OPTOUT", "false")];
            check(|telemetry| telemetry.env_vars(variables.into()), "consent_unknown", &[&warning(lookalike)]);
        }
    }

    #[test]
    fn user_who_has_opted_out_is_not_warned() {
        let lookalike = ("ORBIT_TELEMETRY", "false");

        for opt_out in [("ORBIT_TELEMETRY_OPTOUT", "true"), ("DO_NOT_TRACK", "1")] {
            check(|telemetry| telemetry.env_vars([lookalike, opt_out].into()), "opted_out", &[]);
        }
        check(|telemetry| telemetry.env_vars([lookalike].into()).opt_out(), "opted_out", &[]);

        let switched_off = Consent::opted_out("on the page");
        check(|telemetry| telemetry.env_vars([lookalike].into()).initial_consent(switched_off), "opted_out", &[]);
    }

    #[test]
    fn set_consent_does_not_override_a_lookalike_variable() {
        for_each_package(|server| {
            let collector = Collector::start().unwrap();
            let telemetry = server(None, &collector.url()).env_vars([("ORBIT_TELEMETRY", "false")].into());
            let telemetry = telemetry.initial_consent(Consent::opted_out("on the page")).start();

            telemetry.set_consent(Consent::Granted);
            assert_eq!(telemetry.report_now().wait(TIMEOUT).unwrap().status().name(), "consent_unknown");
        });
    }

    fn warning((name, value): (&str, &str)) -> String {
        format!(
            "Telemetry will not be sent: {name}={value} looks like an opt-out. Fix: set ORBIT_TELEMETRY_OPTOUT=true to \
             opt out, or unset {name} to send reports"
        )
    }

    /// Checks the status of a server's first report, and its warnings.
    #[track_caller]
    fn check(configure: impl Fn(Builder) -> Builder, expected_status: &str, expected_warnings: &[&str]) {
        for_each_package(|server| {
            let collector = Collector::start().unwrap();
            let data_dir = tempfile::tempdir().unwrap();
            let (sender, warnings) = channel();
            let telemetry = server(Some(data_dir.path()), &collector.url()).observe(move |event| {
                if let LogEvent::Warning(line) = event {
                    sender.send(line.to_string()).unwrap();
                }
            });

            assert_eq!(report(configure(telemetry)).status().name(), expected_status);
            assert_eq!(warnings.try_iter().collect::<Vec<_>>(), expected_warnings);
        });
    }
}

mod do_not_track {
    use std::fs;
    use std::sync::mpsc::channel;

    use usage_telemetry::Consent;

    use super::*;

    fn disable_if_opted_out(telemetry: Builder) -> Builder {
        if matches!(telemetry.decided(), Consent::OptedOut(_)) { telemetry.disable() } else { telemetry }
    }

    fn opted_out(telemetry: Builder) -> Builder {
        telemetry.env_vars(EnvVars::from([("DO_NOT_TRACK", "1")]))
    }

    #[test]
    fn opted_out_reports_are_still_logged_by_default() {
        for_each_package(|server| {
            let (sender, events) = channel();
            let telemetry = opted_out(server(None, "")).observe(move |event| sender.send(event.to_string()).unwrap());
            report(telemetry);

            assert!(events.try_iter().any(|event| event.contains(r#""version": "4.2.0""#)));
        });
    }

    #[test]
    fn disable_if_opted_out_writes_no_logs_or_files() {
        for_each_package(|server| {
            let data_dir = tempfile::tempdir().unwrap();
            let (sender, events) = channel();
            let telemetry = opted_out(server(Some(data_dir.path()), ""));
            report(disable_if_opted_out(telemetry.observe(move |event| sender.send(event.to_string()).unwrap())));

            assert_eq!(events.try_iter().count(), 0);
            assert_eq!(data_dir.path().read_dir().unwrap().count(), 0);
        });
    }

    #[test]
    fn disable_if_opted_out_preserves_existing_state() {
        for_each_package(|server| {
            let collector = Collector::start().unwrap();
            let data_dir = tempfile::tempdir().unwrap();
            let telemetry = || server(Some(data_dir.path()), &collector.url());
            let state = || fs::read_to_string(data_dir.path().join("telemetry.json")).unwrap();

            assert!(report(disable_if_opted_out(telemetry())).is_delivered());
            let earlier_state = state();

            report(disable_if_opted_out(opted_out(telemetry())));
            assert_eq!(state(), earlier_state);
        });
    }
}

mod state_directory {
    use super::*;

    fn without_subdirectory(telemetry: Builder, data_dir: &Path) -> Builder {
        telemetry.state_dir(data_dir)
    }

    #[test]
    fn state_dir_creates_no_subdirectories() {
        for_each_package(|server| {
            let collector = Collector::start().unwrap();
            let data_dir = tempfile::tempdir().unwrap();
            assert!(report(without_subdirectory(server(None, &collector.url()), data_dir.path())).is_delivered());

            let mut names: Vec<_> =
                data_dir.path().read_dir().unwrap().map(|entry| entry.unwrap().file_name()).collect();
            names.sort();
            assert_eq!(names, ["telemetry.json", "telemetry.lock"]);
        });
    }
}

/// Configures a server from its data directory and its endpoint.
type Server = fn(Option<&Path>, &str) -> Builder;

/// Runs `test` with a server from each package. If it panics, a second message names the package.
#[track_caller]
fn for_each_package(test: impl Fn(Server)) {
    let packages: [(&str, Server); 2] = [("usage-telemetry", full_server), ("usage-telemetry-light", light_server)];

    for (name, server) in packages {
        let result = catch_unwind(AssertUnwindSafe(|| test(server)));
        assert!(result.is_ok(), "the test failed with {name}");
    }
}

fn full_server(data_dir: Option<&Path>, endpoint: &str) -> Builder {
    let mut setup = Setup::new(orbit(), "4.2.0").endpoint(endpoint);
    if let Some(data_dir) = data_dir {
        setup = setup.data_dir(data_dir);
    }
    isolated(setup.builder())
}

/// Builds a `usage-telemetry-light` server whose stub HTTP client accepts every report.
fn light_server(data_dir: Option<&Path>, endpoint: &str) -> Builder {
    let mut setup = LightSetup::new(orbit(), "4.2.0").endpoint(endpoint, |_| Ok(Response::new(())));
    if let Some(data_dir) = data_dir {
        setup = setup.data_dir(data_dir);
    }
    isolated(setup.builder())
}

fn orbit() -> Product {
    Product::new("Orbit", "Example Ltd", "https://orbit.example/telemetry")
}

/// Makes a server independent of this process's environment variables and log.
fn isolated(telemetry: Builder) -> Builder {
    telemetry.env_vars(EnvVars::from([("DO_NOT_TRACK", "0")])).log_to(|_| Ok(()))
}

/// Starts telemetry, runs one report, and shuts down.
fn report(telemetry: Builder) -> Outcome {
    let telemetry = telemetry.start();
    let outcome = telemetry.report_now().wait(TIMEOUT).unwrap();
    let _ = telemetry.stop(TIMEOUT);
    outcome
}
