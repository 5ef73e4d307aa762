//! Commands on a machine where the receiver's service is installed.

use std::fs;
use std::process::Command;

use telemetry_testkit::{skip_unless, succeed};

use crate::support::{TestReceiver, assert_contains, exported, report};

/// A wrapper that shows the directories of [`install`] in the place of the machine's own.
const BESIDE_SERVICE: [&str; 5] =
    ["unshare", "--mount", "sh", "-c", r#"mount -n --bind lib /var/lib && mount -n --bind etc /etc && exec "$0" "$@""#];

/// The service's directory, as seen without the wrapper.
const SERVICE: &str = "lib/telemetry-receiver";

/// The version of the only report in the service's database.
const SERVICE_VERSION: &str = "24.10.0";

/// The version of the only report in the working directory's database.
const LOCAL_VERSION: &str = "26.1.0";

/// The service's database at its default location, and at one that the environment file sets.
const SETUPS: [(&str, &str); 2] =
    [("telemetry.sqlite", ""), ("other.sqlite", "TELEMETRY_RECEIVER_DATABASE=other.sqlite")];

/// Starts a receiver with one report, whose directory also has the files of a service with another.
fn install(database: &str, environment_file: &str) -> TestReceiver {
    let receiver = TestReceiver::start();
    receiver.import(&[], [exported(&report(1, 1, LOCAL_VERSION), 1, 1)]);

    fs::create_dir_all(receiver.path(SERVICE)).unwrap();
    let database = format!("{SERVICE}/{database}");
    receiver.import(&["--database", &database], [exported(&report(2, 2, SERVICE_VERSION), 1, 2)]);

    fs::create_dir_all(receiver.path("etc/telemetry-receiver")).unwrap();
    fs::write(receiver.path("etc/telemetry-receiver/telemetry-receiver.env"), environment_file).unwrap();
    receiver
}

/// Runs a command as a user would, without the variable that isolates tests. Returns its stdout and stderr.
fn run_as_user(command: &mut Command) -> [String; 2] {
    let output = command.env_remove("TELEMETRY_RECEIVER_DATABASE").output().unwrap();
    assert!(output.status.success(), "{output:?}");
    [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
}

#[test]
fn commands_of_tests_do_not_reach_the_service() {
    skip_unless!(Namespaces);
    for (database, environment_file) in SETUPS {
        let receiver = install(database, environment_file);

        assert_contains(&succeed(&mut receiver.wrapped_command(&BESIDE_SERVICE, &["export"])), LOCAL_VERSION);
    }
}

#[test]
fn command_warns_when_it_prefers_the_service_to_a_local_database() {
    skip_unless!(Namespaces);
    let warning = "Using the installed service's database";

    for (database, environment_file) in SETUPS {
        let receiver = install(database, environment_file);
        let export = || receiver.wrapped_command(&BESIDE_SERVICE, &["export"]);

        let [reports, log] = run_as_user(&mut export());
        assert_contains(&reports, SERVICE_VERSION);
        assert_contains(&log, &format!("{warning} (/var/lib/telemetry-receiver/{database})"));
        assert_eq!(log.matches(warning).count(), 1, "{log}");

        let [reports, log] = run_as_user(export().args(["--database", "telemetry.sqlite"]));
        assert_contains(&reports, LOCAL_VERSION);
        assert!(!log.contains(warning), "{log}");

        // In the service's own directory, no database is passed over.
        let in_service_directory = ["sh", "-c", r#"cd /var/lib/telemetry-receiver && exec "$0" "$@""#];
        let wrapper = [BESIDE_SERVICE.as_slice(), &in_service_directory].concat();
        let [_, log] = run_as_user(&mut receiver.wrapped_command(&wrapper, &["export"]));
        assert!(!log.contains(warning), "{log}");
    }
}
