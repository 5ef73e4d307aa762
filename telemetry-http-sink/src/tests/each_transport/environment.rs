//! Tests that environment variables affect only which certificates are trusted. Each test sets them in a child process.

use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::{env, fs};

use telemetry_testkit::{Authority, Collector, Flaw, Listener};

use super::endpoint;
use crate::tests::host::report;

/// Marks the lines of the child's stdout that contain an outcome.
const PREFIX: &str = "the child says: ";
/// An environment variable that is set only in the child process.
const CHILD: &str = "TELEMETRY_TEST_CHILD";

/// A child process running this test binary. It sends a report to each URL that it reads from stdin.
struct Reporter {
    child: Child,
    stdin: ChildStdin,
    stdout: Lines<BufReader<ChildStdout>>,
}

impl Reporter {
    fn with<'a>(variables: impl IntoIterator<Item = (&'a str, OsString)>) -> Self {
        // Test names don't include the crate name, so strip it from the module path.
        let (_crate, test) = concat!(module_path!(), "::child_process").split_once("::").unwrap();

        let mut command = Command::new(env::current_exe().unwrap());
        command.args(["--exact", test, "--ignored", "--nocapture"]);
        command.env_clear().envs(telemetry_testkit::required_variables()).env(CHILD, "1").envs(variables);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();

        let stdin = child.stdin.take().unwrap();
        let stdout = child.stdout.take().unwrap();
        Self { child, stdin, stdout: BufReader::new(stdout).lines() }
    }

    /// Sends a report, and returns its outcome.
    fn report(&mut self, url: &str) -> String {
        writeln!(self.stdin, "{url}").unwrap();
        let mut lines = self.stdout.by_ref().map(Result::unwrap);
        lines.find_map(|line| line.split_once(PREFIX).map(|(_, outcome)| outcome.to_owned())).unwrap()
    }
}

impl Drop for Reporter {
    fn drop(&mut self) {
        // The child may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
#[ignore = "it is the child of the other tests"]
fn child_process() {
    if env::var_os(CHILD).is_some() {
        for url in io::stdin().lines().map(Result::unwrap) {
            println!("{PREFIX}{}", report(endpoint(&url)).outcome);
        }
    }
}

fn encrypted(ca: &Authority) -> Collector {
    Collector::encrypted(ca.certificate(Flaw::None).unwrap()).unwrap()
}

#[test]
fn ssl_cert_file_is_reloaded_for_each_report() {
    let old = Authority::new().unwrap();
    let new = Authority::new().unwrap();
    let collector = encrypted(&new);
    let temp = tempfile::tempdir().unwrap();
    let file = temp.path().join("roots.pem");
    let mut reporter = Reporter::with([("SSL_CERT_FILE", file.clone().into_os_string())]);

    let missing = format!(
        "Telemetry report not delivered to {}: SSL_CERT_FILE points to {}, which can't be read: {}. Fix: correct or \
         unset the variable",
        collector.url(),
        file.display(),
        telemetry_testkit::system_errors::file_not_found()
    );
    assert_eq!(reporter.report(&collector.url()), missing);
    assert!(reporter.report(&Collector::start().unwrap().url()).ends_with("HTTP 200"), "http needs no certificates");

    fs::copy(old.file(), &file).unwrap();
    let outcome = reporter.report(&collector.url());
    assert!(outcome.contains("not signed by a trusted authority"), "{outcome}");
    assert_eq!(collector.received(), []);

    fs::copy(new.file(), &file).unwrap();
    assert!(reporter.report(&collector.url()).ends_with("HTTP 200"));
}

#[test]
fn proxy_and_key_log_environment_variables_are_ignored() {
    let ca = Authority::new().unwrap();
    let proxy = Listener::start().unwrap();
    let temp = tempfile::tempdir().unwrap();
    let keys = temp.path().join("keys");

    let proxies = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "http_proxy", "https_proxy", "all_proxy"];
    let variables = proxies.map(|name| (name, OsString::from(proxy.url())));
    let files = [("SSL_CERT_FILE", ca.file().into()), ("SSLKEYLOGFILE", keys.clone().into_os_string())];
    let mut reporter = Reporter::with(variables.into_iter().chain(files));

    for collector in [Collector::start().unwrap(), encrypted(&ca)] {
        assert!(reporter.report(&collector.url()).ends_with("HTTP 200"));
    }

    assert_eq!(proxy.connections(), 0);
    assert!(!keys.exists(), "the keys of TLS were logged");
}
