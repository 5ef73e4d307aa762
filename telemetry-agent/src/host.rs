//! Turns the options into a configured telemetry host.

use std::error::Error;
use std::future::pending;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use telemetry_core::{
    Builder, Consent, DeliveryStatus, LogEvent, NotSent, OptOutVariable, Outcome, Preview, Schedule, Telemetry,
};
use tokio::sync::oneshot;

use crate::log::{self, Log};
use crate::options::{Options, PRODUCT, Reports};
use crate::state::{self, StateDir, folders};
use crate::status::{self, StatusFiles};
use crate::system::{self, Signals, USE_ALL_RIGHTS};
use crate::{files, node, output};

/// The host for `check` and `preview`. Applies the same rules as `run`, but writes no state.
pub(crate) fn read_only(options: &Options) -> Result<Builder, Box<dyn Error>> {
    Ok(without_node(options)?.schedule(schedule(options)?))
}

/// Composes the report that would be sent now. Writes and sends nothing.
pub(crate) fn preview(builder: Builder) -> Result<Preview, Box<dyn Error>> {
    builder.check()?;
    Ok(builder.preview().map_err(|error| format!("can't compose a report: {error}"))?)
}

/// The host without a node.
fn without_node(options: &Options) -> Result<Builder, Box<dyn Error>> {
    let builder = Telemetry::builder(options.endpoint.with_company(PRODUCT)).discover();
    let builder = match state::folder(options)? {
        Some(folder) => builder.state_dir(folder),
        None => builder,
    };
    Ok(options.report.configure(options.machine.configure(options.endpoint.configure(builder))))
}

fn schedule(options: &Options) -> Result<Schedule, Box<dyn Error>> {
    let (spread, interval) = (options.times.spread, options.times.interval);
    if spread > interval {
        let [spread, interval] = [spread, interval].map(output::span);
        return Err(format!("--spread {spread} is longer than --interval {interval}: give a shorter one").into());
    }
    let schedule = Schedule::new(options.times.first_report, interval)?;
    Ok(if spread.is_zero() { schedule } else { schedule.spread(spread, &folders::identity(options)) })
}

/// Telemetry and its log before the start.
pub(crate) struct Prepared {
    builder: Builder,
    log: Log,
    pub(crate) status: Arc<StatusFiles>,
}

/// Prepares `run` or `send`. Fails if a file or directory can't be used.
pub(crate) fn prepare(options: &Options, reports: Reports) -> Result<Prepared, Box<dyn Error>> {
    system::make_new_files_private();
    let state_dir = state::folder(options)?.map(|folder| StateDir::open(&folder, reports)).transpose()?;
    let folder = state_dir.as_ref().map(StateDir::path);
    let log = Log::open(&options.log, reports)?;
    let builder = log.configure(without_node(options)?);
    // Without a log there is no record, because a record alone would allow sending.
    #[cfg(feature = "record-sink")]
    let builder = state::record::keep(builder, folder.filter(|_| options.log.level.has_reports()));
    let status = Arc::new(StatusFiles::new(options, folder, reports));
    let observer = Arc::clone(&status);
    let builder = builder.observe(move |event| observer.observe(event));
    let builder = match reports {
        Reports::Scheduled => builder.schedule(schedule(options)?),
        // At most one report an hour goes to a receiver on another machine.
        Reports::One => {
            let since_last = state_dir.as_ref().and_then(StateDir::since_posted);
            let schedule = since_last.map_or_else(Schedule::default, |since| Schedule::default().resumed(since));
            builder.schedule(schedule).observe(log_for_user)
        }
    };
    let builder = match state_dir {
        Some(state_dir) => builder.observe(move |event| state_dir.observe(event)),
        None => builder,
    };
    let builder = node::add(builder, options, reports)?;
    check(options, &builder)?;
    Ok(Prepared { builder, log, status })
}

/// `send` can run beside an agent, and must not leave files that the agent can't write.
fn check_owner(options: &Options) -> Result<(), Box<dyn Error>> {
    let log = options.log.directory.as_deref().map(log::lock);
    for path in [state::folder(options)?, log].into_iter().flatten() {
        if let Some(user) = system::other_owner(&path) {
            let path = path.display();
            return Err(format!("{path} belongs to the agent of user {user}: {USE_ALL_RIGHTS}").into());
        }
    }
    Ok(())
}

/// Shows the user who waits for the report each failed attempt, and then the fix.
fn log_for_user(event: &LogEvent) {
    match event {
        // At debug level the log has it already.
        LogEvent::Attempt(attempt) if !tracing::enabled!(target: "telemetry", tracing::Level::DEBUG) => {
            tracing::info!(target: "telemetry", "{attempt}");
        }
        LogEvent::Outcome(outcome) => {
            status::fix(outcome).iter().for_each(|fix| tracing::warn!(target: "telemetry", "Fix: {fix}"));
        }
        _ => {}
    }
}

impl Prepared {
    /// Starts the log with a summary and all warnings.
    pub(crate) fn begin_log(self, options: &Options, more: Vec<String>) -> Builder {
        let headline = headline(options);
        let warnings: Vec<_> = more.into_iter().chain(warnings(options)).collect();
        if !options.log.level.has_reports() {
            output::warn(&[UNLOGGED.to_owned()]);
        }
        self.log.start(&options.log);
        log::log_with_timeout(move || {
            tracing::info!(target: "telemetry", "{headline}");
            warnings.iter().for_each(|warning| tracing::warn!(target: "telemetry", "{warning}"));
        });
        self.builder
    }
}

const UNLOGGED: &str = "no report will be sent: --log-level is off, and unlogged reports are not sent";

/// Checks the configuration. Reads the endpoint's files only if the operator has not opted out.
fn check(options: &Options, builder: &Builder) -> Result<(), Box<dyn Error>> {
    builder.check()?;
    match builder.decided() {
        Consent::Granted => Ok(options.endpoint.check()?),
        _ => Ok(()),
    }
}

/// Checks whether `run` would start. Creates nothing.
pub(crate) fn dry_run(options: &Options, builder: &Builder) -> Result<(), Box<dyn Error>> {
    check(options, builder)?;
    options.times.state_dir.as_deref().map_or(Ok(()), |directory| files::probe("state", directory))?;
    Ok(options.log.directory.as_deref().map_or(Ok(()), log::probe)?)
}

/// The warnings of read-only commands. A running agent logs those about variables itself.
pub(crate) fn warnings_of_dry_run(options: &Options, builder: &Builder) -> Vec<String> {
    let variables = builder.opt_out_variables();
    let of_variables = variables.iter().filter_map(OptOutVariable::warning).map(|warning| warning.to_string());
    warnings(options).into_iter().chain(of_variables).collect()
}

/// Warnings about files that others can read, and about missing directories.
fn warnings(options: &Options) -> Vec<String> {
    [options.node.warnings(), options.endpoint.warnings(), options.machine.warnings()].concat()
}

/// The first line of the log.
fn headline(options: &Options) -> String {
    let shown = |path: Option<&Path>| path.map_or_else(|| "none".to_owned(), |path| path.display().to_string());
    let endpoint = options.endpoint.destination().map_or_else(|| "none".to_owned(), |to| to.to_string());
    format!(
        "{} runs as user {}; node: {}; endpoint: {endpoint}; state directory: {}; log directory: {}",
        output::program_with_version(),
        system::user(),
        options.node.described(),
        shown(options.times.state_dir.as_deref()),
        shown(options.log.directory.as_deref()),
    )
}

/// Sends a report. The exit code is 1 if it did not arrive, also if a signal stopped it.
pub(crate) fn send(options: &Options, mut warnings: Vec<String>) -> Result<ExitCode, Box<dyn Error>> {
    let signals = StopSignals::catch()?;
    check_owner(options)?;
    let prepared = prepare(options, Reports::One)?;
    warnings.extend(options.times.state_dir.is_none().then(|| NO_STATE.to_owned()));
    let outcome = prepared.begin_log(options, warnings).report_once(signals.received());
    if !is_in_log(&outcome) {
        output::print_error(&outcome);
    }
    Ok(ExitCode::from(u8::from(!outcome.is_delivered())))
}

const NO_STATE: &str =
    "without --state-dir, `send` does not know when the last report was sent: send at most one report an hour";

/// A report that never started has no key and is not in the log.
fn is_in_log(outcome: &Outcome) -> bool {
    let is_unlogged = matches!(outcome.status(), DeliveryStatus::NotSent(NotSent::NotLogged(_)));
    outcome.idempotency_key().is_some() && !is_unlogged
}

/// The signals, caught from now on.
pub(crate) struct StopSignals(Signals);

/// How often [`StopSignals::wait`] calls its function.
const WAKE_INTERVAL: Duration = Duration::from_secs(15 * 60);

impl StopSignals {
    pub(crate) fn catch() -> Result<Self, String> {
        Signals::catch(WAKE_INTERVAL).map(Self).map_err(|error| format!("can't handle signals: {error}"))
    }

    /// Waits for a signal to stop, and logs it. Calls `regularly` after every other signal and every 15 minutes.
    pub(crate) fn wait(mut self, regularly: impl Fn()) {
        let signal = loop {
            match self.0.wait() {
                Some(signal) => break signal,
                None => regularly(),
            }
        };

        log::log_with_timeout(
            move || tracing::info!(target: "telemetry", "Received {signal}, {} stops", output::program()),
        );
    }

    /// Completes after a signal to stop. Never completes if there is no thread to wait for it.
    async fn received(self) {
        let (sender, receiver) = oneshot::channel();
        // This thread ends with the process.
        let waiting = thread::Builder::new().name("signals".to_owned()).spawn(move || {
            self.wait(|| ());
            sender.send(())
        });
        if waiting.is_err() || receiver.await.is_err() {
            pending::<()>().await;
        }
    }
}
