//! Tests that environment variables affect only which certificates are trusted. Each test sets them in a child process.

use std::ffi::OsString;
use std::{env, fs, io};

use telemetry_testkit::{Authority, Collector, Flaw, Listener, Rerun, RunningRerun};

use super::{attempt, endpoint};
use crate::connector::Connector;
use crate::failure::Step;
use crate::tests::host::report;
use crate::{HttpEndpoint, HttpProxy};

/// Marks the lines of the child's stdout that contain an outcome.
const PREFIX: &str = "the child says: ";

/// A rerun of the current test, which sends a report to each URL that it reads from stdin.
struct Reporter(RunningRerun);

impl Reporter {
    fn with<'a>(variables: impl IntoIterator<Item = (&'a str, OsString)>) -> Self {
        Self(Rerun::this_test().variables(variables).start())
    }

    /// Sends a report, and returns its outcome.
    fn report(&mut self, url: &str) -> String {
        self.0.write_line(url);
        self.0.lines().find_map(|line| line.strip_prefix(PREFIX).map(str::to_owned)).unwrap()
    }

    /// Runs the child's side.
    fn serve() {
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
    if Rerun::is_child() {
        return Reporter::serve();
    }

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
fn ca_file_replaces_the_system_roots() {
    let ca = Authority::new().unwrap();
    if !Rerun::is_child() {
        let collector = encrypted(&ca);
        Rerun::this_test().variable("SSL_CERT_FILE", ca.file()).variable("TELEMETRY_TEST_URL", collector.url()).run();
        return;
    }

    let endpoint = endpoint(env::var_os("TELEMETRY_TEST_URL").unwrap().to_str().unwrap());
    assert_eq!(attempt(&endpoint), "sent: HTTP 200");

    let result = attempt(&endpoint.ca_file(ca.file()));
    assert!(result.contains("not signed by"), "{result}");
}

#[test]
fn proxy_and_key_log_environment_variables_are_ignored() {
    if Rerun::is_child() {
        return Reporter::serve();
    }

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

#[test]
fn failed_direct_connection_mentions_the_ignored_proxy_variable() {
    if !Rerun::is_child() {
        Rerun::this_test().variable("HTTPS_PROXY", "http://127.0.0.1:1").run();
        return;
    }

    let ca = Authority::new().unwrap();
    let is_mentioned = |endpoint: &HttpEndpoint, step| {
        let connector = Connector::new(&endpoint.clone().ca_file(ca.file())).unwrap();
        let failure = connector.failure(step, &io::Error::from(io::ErrorKind::TimedOut));
        failure.explanation.cause.ends_with("HTTPS_PROXY is set, but telemetry ignores it")
    };
    let remote = endpoint("https://telemetry.example.com");

    assert!(is_mentioned(&remote, Step::Lookup));
    assert!(is_mentioned(&remote, Step::Connect));
    assert!(!is_mentioned(&remote, Step::Request));
    assert!(!is_mentioned(&remote.proxy(HttpProxy::parse("127.0.0.1:1").unwrap()), Step::Connect));
    assert!(!is_mentioned(&endpoint("https://127.0.0.1:1"), Step::Connect));
}
