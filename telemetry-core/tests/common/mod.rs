//! Shared helpers: sections, hosts, and running telemetry.

#![allow(dead_code, unused_imports, reason = "each test program uses its own part of this")]

pub mod faulty;
pub mod gate;
pub mod panic_on_drop;
mod written;

use std::collections::BTreeMap;
use std::ops::Deref;
use std::thread;

pub use std::marker::PhantomData;
pub use std::time::{Duration, Instant};

pub use telemetry_core::testing::{LocalTranscript, PRODUCT, RemoteTranscript, Transcript, Written, without_waits};
pub use telemetry_core::*;
// These hide the core's types with the same names. Tests find those in `event`.
pub use written::Step::{Attempt, ConsentChanged, Delay, Notice, Opened, Outcome, Posted, Report, Warning};
pub use written::*;

/// The longest wait for a report, which may wait for two deadlines of 10 s.
pub const TIMEOUT: Duration = Duration::from_secs(60);
pub const HOUR: Duration = Duration::from_secs(3600);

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
    pub BTreeMap<Identifier, Word>,
);

/// A word.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Label)]
pub enum Word {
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

/// A provider from a closure.
pub struct By<S, F>(F, PhantomData<fn() -> S>);

pub fn by<S: Section, F>(collect: F) -> By<S, F>
where
    F: AsyncFn(&Context) -> Result<S, CollectError> + Send + Sync + 'static,
{
    By(collect, PhantomData)
}

impl<S: Section, F> Provider for By<S, F>
where
    F: AsyncFn(&Context) -> Result<S, CollectError> + Send + Sync + 'static,
{
    type Section = S;

    async fn collect(&self, cx: &Context) -> Result<S, CollectError> {
        (self.0)(cx).await
    }
}

pub fn alpha() -> impl Provider<Section = Alpha> {
    by(async |_| Ok(Alpha { count: 7 }))
}

pub fn beta() -> impl Provider<Section = Beta> {
    by(async |_| Ok(Beta { count: 1.into(), flag: true.into() }))
}

/// The report of [`alpha`] alone.
pub const ALPHA: &str = "{\n  \"alpha\": {\n    \"count\": 7\n  }\n}";

/// A host with one provider of each section.
pub fn all_sections(host: Builder) -> Builder {
    host.provider(alpha())
        .provider(beta())
        .provider(by(async |_| Ok(Gamma { count: 1, flag: true.into() })))
        .provider(by(async |_| Ok(Members(BTreeMap::from([(Identifier::ZERO, Word::Yes)])))))
        .provider(by(async |_| Ok(TopLevel { one: 1.into(), two: 2.into() })))
}

/// A receiver on this machine, without a limit for the number of reports. Nothing connects to it.
pub fn nearby() -> Destination {
    Destination::new("http", "localhost", 8080)
}

/// A receiver on another machine. Nothing connects to it.
pub fn elsewhere() -> Destination {
    Destination::new("https", "telemetry.example.com", 443)
}

/// A host without sections, sinks and variables.
pub fn bare() -> Builder {
    Telemetry::builder(PRODUCT).env_vars(EnvVars::from([("UNRELATED", "1")]))
}

/// A host without sections, whose sinks write into `transcript`.
pub fn with_sinks(transcript: &Transcript) -> Builder {
    bare().setting(transcript.clone()).sink::<LocalTranscript>().sink::<RemoteTranscript>()
}

/// A host with `alpha`, whose sinks write into `transcript`.
pub fn host(transcript: &Transcript) -> Builder {
    with_sinks(transcript).provider(alpha())
}

/// Running telemetry. At the end of a test it stops, which must not take longer than promised.
pub struct Running(Telemetry);

pub fn start(host: Builder) -> Running {
    Running(host.start())
}

impl Running {
    /// Makes a report, and returns its outcome.
    #[track_caller]
    pub fn report(&self) -> event::Outcome {
        self.report_now().wait(TIMEOUT).unwrap()
    }

    /// The report that would be sent now.
    #[track_caller]
    pub fn previewed(&self) -> Preview {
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
        // Twice the promised time, because a busy machine needs longer. A call that nothing ends would have ten seconds.
        let stopped = self.0.stop(Duration::from_secs(4));
        assert!(stopped == Stopped::InTime || thread::panicking(), "it did not stop in time");
    }
}

/// Makes `count` reports, and returns everything that the sinks wrote.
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

/// Waits for something that has no event.
#[track_caller]
pub fn wait_until(is_so: impl Fn() -> bool) {
    let begin = Instant::now();
    while !is_so() {
        assert!(begin.elapsed() < TIMEOUT, "it never came true");
        thread::sleep(Duration::from_millis(5));
    }
}

/// Starts a report whose first attempt fails with `error`. Returns during the wait for the second one.
pub fn waiting_after(error: DeliverError, change: impl FnOnce(Builder) -> Builder) -> (Running, Transcript) {
    let transcript = Transcript::to(nearby()).answering([Err(error)]);
    let telemetry = start(change(host(&transcript)));
    drop(telemetry.report_now());
    let _ = transcript.when(TIMEOUT, |written| matches!(written.last(), Some(Written::Attempt(_))));
    (telemetry, transcript)
}

/// The answer of a busy receiver.
pub fn busy(seconds: u64) -> DeliverError {
    DeliverError::Busy { reason: "HTTP 503".into(), retry_after: Some(Duration::from_secs(seconds)) }
}

/// Composes a report, and checks its text and what is absent.
#[track_caller]
pub fn check_report(host: Builder, text: &str, absent: &str) {
    let report = host.preview().unwrap().into_report();
    assert_eq!(report.text(), text);
    assert_eq!(report.absences().to_string().as_str(), absent);
}

/// The errors that `check` finds, as text.
pub fn config_errors(host: &Builder) -> Vec<String> {
    host.check().err().iter().flat_map(ConfigErrors::iter).map(ToString::to_string).collect()
}
