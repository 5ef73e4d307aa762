//! Registered providers and sinks are discovered once, and listed with their crate.

#![allow(missing_docs, unreachable_pub, clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "tests")]

mod common;

use telemetry_core::testing::{LocalTranscript, RemoteTranscript, Transcript};
use telemetry_core::{
    Builder, CollectError, Context, Provider, Reading, Section, Supplied, register_provider, register_sink,
    register_values,
};

use crate::common::written::{Step, notice, steps};
use crate::common::{
    ALPHA, Alpha, Beta, Gamma, bare, can_exceed_coop_budget, check_report, config_errors, loopback, one_report,
};

telemetry_core::link!(telemetry_core);
telemetry_core::link!(serde_json, tokio,);
telemetry_core::link!();

register_provider!(Supplied<Alpha>);
register_provider!(BetaProvider);
register_sink!(LocalTranscript);
register_sink!(RemoteTranscript);

// Also checks that a registered function may block on an async lock.
register_values!(Delta, || Err(*tokio::sync::Mutex::new(CollectError::NotApplicable).blocking_lock()));

/// A section that a function reads.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Delta {
    /// A number.
    count: u64,
}

struct BetaProvider;

// Also checks that creating a provider is exempt from `tokio`'s cooperative budget.
impl Default for BetaProvider {
    fn default() -> Self {
        assert!(can_exceed_coop_budget());
        Self
    }
}

impl Provider for BetaProvider {
    type Section = Beta;

    async fn collect(&self, _cx: &Context) -> Result<Beta, CollectError> {
        Ok(Beta { count: 1.into(), flag: None.into() })
    }
}

const BETA: &str = "{\n  \"beta\": {\n    \"count\": 1\n  }\n}";

#[test]
fn discover_is_idempotent() {
    let host = || bare().discover().discover();
    assert_eq!(config_errors(&host()), [""; 0]);
    check_report(host(), BETA, "alpha (not provided by the application)");

    let both = ALPHA.replace("\n}", ",") + BETA.trim_start_matches('{');
    check_report(host().supply(async |_| Ok(Alpha { count: 7 })), &both, "");
}

#[test]
fn values_method_accepts_registered_and_unregistered_sections() {
    let delta = BETA.replace("\n}", ",\n  \"delta\": {\n    \"count\": 3\n  }\n}");
    let all = delta.replace("\n}", ",\n  \"gamma\": {\n    \"count\": 2\n  }\n}");
    let values = |host: Builder| {
        host.values(|| Ok(Delta { count: 3 })).values(|| Ok(Gamma { count: 2, flag: Reading::NotApplicable }))
    };

    for host in [values(bare().discover()), values(bare()).discover()] {
        assert_eq!(config_errors(&host), [""; 0]);
        check_report(host, &all, "alpha (not provided by the application)");
    }
}

#[test]
fn registered_plugins_are_ignored_without_discover() {
    check_report(bare(), "{}", "");
    assert_eq!(config_errors(&bare()).len(), 2, "no section and no local sink");
}

#[test]
fn adding_an_already_registered_provider_is_an_error() {
    let version = env!("CARGO_PKG_VERSION");
    let error = format!(
        "the telemetry section `beta` is added twice by telemetry-core {version}. Fix: remove the call to \
         `provider`, `counters` or `discover`, or register the section only once"
    );
    assert_eq!(config_errors(&bare().discover().provider(BetaProvider)), [error]);
}

#[test]
fn sink_that_is_both_registered_and_added_is_deduplicated() {
    let both = |host: Builder| host.sink::<LocalTranscript>().sink::<RemoteTranscript>();
    let rows: [&dyn Fn(Builder) -> Builder; 3] =
        [&Builder::discover, &|host| both(host.discover()), &|host| both(both(host)).discover()];

    for discover in rows {
        let transcript = Transcript::to(loopback());
        let written = one_report(discover(bare().setting(transcript.clone())), &transcript);

        assert_eq!(steps(&written), [Step::Notice, Step::Report, Step::Opened, Step::Posted, Step::Outcome]);
        let version = env!("CARGO_PKG_VERSION");
        let parts = [
            format!(
                "Telemetry sections: alpha (telemetry-core {version}), beta (telemetry-core {version}), delta (telemetry-core {version})"
            ),
            format!(
                "Telemetry sinks: LocalTranscript (telemetry-core {version}), RemoteTranscript (telemetry-core {version})"
            ),
        ];
        assert_eq!(notice(&written)[7..], parts);
    }
}
