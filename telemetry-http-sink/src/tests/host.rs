//! A minimal host application for sending test reports.

use std::time::Duration;

use telemetry_core::testing::{LocalTranscript, PRODUCT, Transcript, Written, without_waits};
use telemetry_core::{Builder, EnvVars, Section, Supplied, Telemetry};

use crate::{HttpEndpoint, HttpSink};

/// Sold licences.
#[derive(Section)]
#[section(reason = "Tells which editions to keep on sale")]
struct Sales {
    /// Licences in use.
    licence_count: u64,
}

/// Generous, so that tests pass on a busy machine.
const REPORT_TIMEOUT: Duration = Duration::from_mins(1);

pub(super) fn host(endpoint: HttpEndpoint, transcript: &Transcript) -> Builder {
    Telemetry::builder(PRODUCT)
        .env_vars(EnvVars::from([("DO_NOT_TRACK", "0")]))
        .provider(Supplied::<Sales>::default())
        .supply::<Sales>(async |_| Ok(Sales { licence_count: 7 }))
        .setting(transcript.clone())
        .setting(endpoint)
        .sink::<LocalTranscript>()
        .sink::<HttpSink>()
}

pub(super) struct Reported {
    pub(super) outcome: String,
    /// The report text as it was logged.
    pub(super) logged: String,
}

/// Sends one report, with no backoff between attempts.
pub(super) fn report(endpoint: HttpEndpoint) -> Reported {
    let transcript = Transcript::new();
    let telemetry = without_waits(host(endpoint, &transcript)).start();
    let outcome = telemetry.report_now().wait(REPORT_TIMEOUT).unwrap().to_string();

    let logged = transcript.written().into_iter().find_map(|entry| match entry {
        Written::Report { text, .. } => Some(text),
        _ => None,
    });
    Reported { outcome, logged: logged.unwrap_or_default() }
}
