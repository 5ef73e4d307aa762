//! Shared helpers: sections, hosts, and running telemetry.

#![allow(dead_code, reason = "each test program uses its own part of this")]

pub mod faulty;
pub mod gate;
pub mod panic_on_drop;
pub mod written;

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::ops::Deref;
use std::thread;
use std::time::Duration;

use telemetry_core::event::Outcome;
use telemetry_core::host::{ConfigErrors, EnvVars, Preview, Stopped};
use telemetry_core::testing::{
    LocalTranscript, PRODUCT, RemoteTranscript, Transcript, Written, with_last_save_timeout,
};
use telemetry_core::value::Identifier;
use telemetry_core::{
    Builder, CollectError, Context, DeliverError, Destination, Label, Provider, Reading, Section, Telemetry,
};

/// The timeout for waits in tests. A single report can run into two 10 s deadlines.
pub const TIMEOUT: Duration = Duration::from_mins(1);
pub const HOUR: Duration = Duration::from_hours(1);

/// A section with one required field.
#[derive(Debug, PartialEq, Section)]
#[section(reason = "Tells a test what it needs")]
pub struct Alpha {
    /// A number.
    pub count: u64,
}

/// A section with optional fields.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
pub struct Beta {
    /// A number.
    pub count: Reading<u64>,
    /// A flag.
    pub flag: Reading<bool>,
}

/// A section with a required and an optional field.
#[derive(Section)]
#[section(reason = "Something to test with")]
pub struct Gamma {
    /// A number.
    pub count: u64,
    /// A flag.
    pub flag: Reading<bool>,
}

/// Members of a cluster.
#[derive(Section)]
#[section(reason = "Something to test with")]
pub struct Members(
    /// The state of each member.
    pub BTreeMap<Identifier, TestLabel>,
);

/// A word.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Label)]
pub enum TestLabel {
    Yes,
}

/// Two fields at the top level of the report.
#[derive(Section)]
#[section(top_level, reason = "Something to test with")]
pub struct TopLevel {
    /// A number.
    pub one: Reading<u64>,
    /// A number.
    pub two: Reading<u64>,
}

/// A provider backed by a closure.
pub struct FnProvider<S, F>(F, PhantomData<fn() -> S>);

pub fn provider_fn<S: Section, F>(collect: F) -> FnProvider<S, F>
where
    F: AsyncFn(&Context) -> Result<S, CollectError> + Send + Sync + 'static,
{
    FnProvider(collect, PhantomData)
}

impl<S: Section, F> Provider for FnProvider<S, F>
where
    F: AsyncFn(&Context) -> Result<S, CollectError> + Send + Sync + 'static,
{
    type Section = S;

    async fn collect(&self, cx: &Context) -> Result<S, CollectError> {
        (self.0)(cx).await
    }
}

pub fn alpha() -> impl Provider<Section = Alpha> {
    provider_fn(async |_| Ok(Alpha { count: 7 }))
}

pub fn beta() -> impl Provider<Section = Beta> {
    provider_fn(async |_| Ok(Beta { count: 1.into(), flag: true.into() }))
}

/// The expected report when [`alpha`] is the only provider.
pub const ALPHA: &str = "{\n  \"alpha\": {\n    \"count\": 7\n  }\n}";

/// Adds a provider for every test section.
pub fn all_sections(host: Builder) -> Builder {
    host.provider(alpha())
        .provider(beta())
        .provider(provider_fn(async |_| Ok(Gamma { count: 1, flag: true.into() })))
        .provider(provider_fn(async |_| Ok(Members(BTreeMap::from([(Identifier::ZERO, TestLabel::Yes)])))))
        .provider(provider_fn(async |_| Ok(TopLevel { one: 1.into(), two: 2.into() })))
}

/// Returns a loopback destination, which is exempt from the hourly rate limit. Tests never connect to it.
pub fn loopback() -> Destination {
    Destination::new("http", "localhost", 8080)
}

/// Returns a non-loopback destination. Tests never connect to it.
pub fn non_loopback() -> Destination {
    Destination::new("https", "telemetry.example.com", 443)
}

/// Returns a builder with no sections or sinks, isolated from the process environment and the speed of the disk.
pub fn bare() -> Builder {
    let host = Telemetry::builder(PRODUCT).env_vars(EnvVars::from([("UNRELATED", "1")]));
    with_last_save_timeout(host, TIMEOUT)
}

/// Returns a builder with no sections, whose sinks write to `transcript`.
pub fn with_sinks(transcript: &Transcript) -> Builder {
    bare().setting(transcript.clone()).sink::<LocalTranscript>().sink::<RemoteTranscript>()
}

/// Returns a builder with the `alpha` section, whose sinks write to `transcript`.
pub fn host(transcript: &Transcript) -> Builder {
    with_sinks(transcript).provider(alpha())
}

/// A guard that stops telemetry on drop and asserts that it stopped.
pub struct Running(Telemetry);

pub fn start(host: Builder) -> Running {
    Running(host.start())
}

impl Running {
    /// Triggers a report and waits for its outcome.
    #[track_caller]
    pub fn report(&self) -> Outcome {
        self.report_now().wait(TIMEOUT).unwrap()
    }

    /// Requests a preview and waits for it. Tests also use this to wait for startup to finish.
    #[track_caller]
    pub fn wait_for_preview(&self) -> Preview {
        self.preview().wait(TIMEOUT).unwrap().unwrap()
    }
}

impl Deref for Running {
    type Target = Telemetry;

    fn deref(&self) -> &Telemetry {
        &self.0
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let stopped = self.0.stop(TIMEOUT);
        assert!(stopped == Stopped::InTime || thread::panicking(), "it did not stop in time");
    }
}

/// Runs `count` reports, stops telemetry, and returns everything that the sinks wrote.
#[track_caller]
pub fn reports(host: Builder, transcript: &Transcript, count: usize) -> Vec<Written> {
    let telemetry = start(host);
    for _ in 0..count {
        telemetry.report();
    }
    drop(telemetry);
    transcript.written()
}

#[track_caller]
pub fn one_report(host: Builder, transcript: &Transcript) -> Vec<Written> {
    reports(host, transcript, 1)
}

/// Waits until the sinks' entries meet `condition`, and fails if they don't.
#[track_caller]
pub fn wait_for(transcript: &Transcript, condition: impl Fn(&[Written]) -> bool) {
    let written = transcript.when(TIMEOUT, &condition);
    assert!(condition(&written), "timed out with {written:#?}");
}

/// Starts a report whose first attempt fails with `error`, and returns while the engine is waiting to retry.
pub fn start_until_retry(error: DeliverError, change: impl FnOnce(Builder) -> Builder) -> (Running, Transcript) {
    let transcript = Transcript::to(loopback()).answering([Err(error)]);
    let telemetry = start(change(host(&transcript)));
    drop(telemetry.report_now());
    wait_for(&transcript, |written| matches!(written.last(), Some(Written::Attempt(_))));
    (telemetry, transcript)
}

/// Returns the error for an HTTP 503 response with `Retry-After: seconds`.
pub fn busy(seconds: u64) -> DeliverError {
    DeliverError::Busy { reason: "HTTP 503".into(), retry_after: Some(Duration::from_secs(seconds)) }
}

/// Previews a report and asserts its text and its list of omitted fields.
#[track_caller]
pub fn check_report(host: Builder, text: &str, absent: &str) {
    let report = host.preview().unwrap().into_report();
    assert_eq!(report.text(), text);
    assert_eq!(report.absences().to_string().as_str(), absent);
}

pub fn config_errors(host: &Builder) -> Vec<String> {
    host.check().err().iter().flat_map(ConfigErrors::iter).map(ToString::to_string).collect()
}

/// Polls 200 locks as a foreign executor would. Tokio's cooperative budget would stall it after 128.
pub fn can_exceed_coop_budget() -> bool {
    let lock = tokio::sync::Mutex::new(());
    let mut cx = std::task::Context::from_waker(std::task::Waker::noop());
    (0..200).all(|_| std::pin::pin!(lock.lock()).poll(&mut cx).is_ready())
}
