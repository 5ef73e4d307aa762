//! Tests the startup warning for configuration problems that can be detected without connecting.

use std::fs;

use telemetry_core::testing::{Transcript, Written};
use telemetry_testkit::{Authority, Collector, Flaw};

use super::LONG_TIMEOUT;
use super::host::host;
use crate::HttpEndpoint;

fn warnings(transcript: &Transcript) -> Vec<String> {
    let warning = |entry| if let Written::Warning(line) = entry { Some(line) } else { None };
    transcript.written().into_iter().filter_map(warning).collect()
}

#[test]
fn missing_ca_file_warns_at_startup_and_can_be_added_later() {
    let ca = Authority::new().unwrap();
    let collector = Collector::encrypted(ca.certificate(Flaw::None).unwrap()).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let ca_file = directory.path().join("ca.pem");
    let endpoint = HttpEndpoint::parse(&collector.url()).unwrap().ca_file(&ca_file);

    // Wait for a preview, which completes only after the startup warnings have been logged.
    let transcript = Transcript::new();
    let telemetry = host(endpoint, &transcript).start();
    telemetry.preview().wait(LONG_TIMEOUT).unwrap().unwrap();

    let [warning] = &warnings(&transcript)[..] else { panic!("{:#?}", transcript.written()) };
    let expected =
        format!("Telemetry reports can't be sent to {}: the CA file {} ", collector.url(), ca_file.display());
    assert!(warning.starts_with(&expected), "{warning}");
    assert_eq!(collector.connections(), 0);

    fs::copy(ca.file(), &ca_file).unwrap();
    assert!(telemetry.report_now().wait(LONG_TIMEOUT).unwrap().is_delivered());
}

#[test]
fn opt_out_suppresses_the_startup_warning() {
    let endpoint = HttpEndpoint::parse("https://telemetry.invalid").unwrap().ca_file("/no/such.pem");

    let transcript = Transcript::new();
    let telemetry = host(endpoint, &transcript).opt_out().start();
    telemetry.preview().wait(LONG_TIMEOUT).unwrap().unwrap();

    assert_eq!(warnings(&transcript), [""; 0]);
}
