//! Runs the sink without a server.

use std::path::Path;
use std::{assert_matches, fs};

use acme_journal::{Journal, JournalFile};
use telemetry_core::Telemetry;
use telemetry_core::testing::{PRODUCT, deliver, deliver_event, events};

#[test]
fn every_event_is_written() {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("reports.log");
    let _ = fs::remove_file(&file);

    for event in events() {
        let host = Telemetry::builder(PRODUCT).setting(JournalFile(file.clone()));
        deliver_event::<Journal>(host, event).unwrap();
    }

    let text = fs::read_to_string(&file).unwrap();
    assert!(text.starts_with("Telemetry\n---------\n"), "{text}");
    assert!(text.contains("\nTelemetry not sent; no endpoint configured:\n{\n"), "{text}");
}

#[test]
fn check_detects_an_unwritable_path_without_creating_the_file() {
    let is_named_in_error = |file: &Path| {
        let host = Telemetry::builder(PRODUCT).setting(JournalFile(file.into())).sink::<Journal>();
        host.check().unwrap_err().to_string().contains(&file.display().to_string())
    };
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("checked.log");

    assert!(!is_named_in_error(&file));
    assert!(!file.exists());
    assert!(is_named_in_error(Path::new("/no/such/file")));
}

#[test]
fn file_that_cannot_be_opened_is_an_error() {
    let host = Telemetry::builder(PRODUCT).setting(JournalFile("/no/such/file".into()));

    assert!(deliver::<Journal>(host).is_err());
}

#[test]
#[cfg(target_os = "linux")]
fn full_disk_is_an_error() {
    let host = Telemetry::builder(PRODUCT).setting(JournalFile("/dev/full".into()));

    assert_matches!(deliver::<Journal>(host), Err(telemetry_core::DeliverError::Unreachable(_)));
}
