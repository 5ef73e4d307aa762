//! Turns the options into a configured telemetry host.

use std::error::Error;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use telemetry_core::{
    Builder, Consent, DeliveryStatus, Doubt, LogEvent, NotSent, OptOutVariable, Outcome, Preview, Schedule,
};

use crate::log::{self, Log};
use crate::options::{Options, Reports, Times, path_warning};
use crate::sending::SendSettings;
use crate::signals::StopSignals;
use crate::state::{self, StateDir};
use crate::status::{self, KnownAgent, StatusFiles};
use crate::system::{self, ELEVATE_ADVICE};
use crate::{files, node, output};

/// Configures the builder for `check` and `preview`. Applies the same rules as `run`, but writes no state.
pub(crate) fn read_only(builder: Builder, options: &Options) -> Result<Builder, Box<dyn Error>> {
    Ok(apply_options(builder, options)?.schedule(schedule(options)?))
}

/// Collects the report that would be sent now, without writing or sending anything.
pub(crate) fn preview(builder: Builder) -> Result<Preview, Box<dyn Error>> {
    builder.check()?;
    Ok(builder.preview().map_err(|error| format!("can't collect a report: {error}"))?)
}

/// Applies the state directory and the endpoint, machine and report options.
fn apply_options(mut builder: Builder, options: &Options) -> Result<Builder, Box<dyn Error>> {
    if let Some(folder) = state::folder(options)? {
        builder = builder.state_dir(folder);
    }

    builder = options.endpoint.configure(builder);
    builder = options.machine.configure(builder);
    Ok(options.report.configure(builder))
}

fn schedule(options: &Options) -> Result<Schedule, Box<dyn Error>> {
    let Times { first_report, interval, spread, .. } = options.times;
    if spread > interval {
        let spread = output::format_duration(spread);
        let interval = output::format_duration(interval);
        return Err(format!("--spread {spread} is longer than --interval {interval}. Fix: reduce --spread").into());
    }

    let schedule = Schedule::new(first_report, interval)?;
    Ok(if spread.is_zero() { schedule } else { schedule.spread(spread, &spread_identity(options)) })
}

/// Returns bytes that identify this machine and node, from which the agent's `--spread` offset is derived.
fn spread_identity(options: &Options) -> Vec<u8> {
    [system::machine_identity(), options.node.identity()].concat()
}

/// Telemetry and its log, configured but not yet started.
pub(crate) struct Prepared {
    builder: Builder,
    log: Log,
    sending: SendSettings,
    pub(crate) status: Arc<StatusFiles>,
}

/// Prepares `run` or `send`. Fails if a file or directory can't be used.
pub(crate) fn prepare(builder: Builder, options: &Options, reports: Reports) -> Result<Prepared, Box<dyn Error>> {
    system::make_new_files_private();
    let state_dir = state::folder(options)?.map(|folder| StateDir::open(&folder, reports)).transpose()?;
    let folder = state_dir.as_ref().map(StateDir::path);

    let log = Log::open(&options.log, reports)?;
    let mut builder = with_record(log.configure(apply_options(builder, options)?), options, folder);

    // A third-party local sink would still log reports, but `--log-level off` is documented to stop sending.
    if !options.log.level.logs_reports() {
        builder = builder.consent(async |_| Consent::Unknown(Doubt::WarnedByHost("since --log-level is off")));
    }

    // Third-party sinks can also send, so get the destinations from the builder rather than the options.
    let destinations = builder.destinations();
    let product = options.endpoint.with_company(*builder.product(), &destinations);
    let how_to_see_fields =
        format!("To see every field that a report can contain, run `{} fields`.", output::program());
    builder = builder.with_product(product).more_information(how_to_see_fields);
    let sending = SendSettings::new(options, builder.decided(), &destinations);

    let status = Arc::new(StatusFiles::new(options, &sending, folder, reports));
    let observer = Arc::clone(&status);
    builder = builder.observe(move |event| observer.observe(event));

    builder = match reports {
        Reports::Scheduled => builder.schedule(schedule(options)?),
        // The core needs the time of the last report to enforce the hourly limit on reports to other machines.
        Reports::One => {
            let since_last = state_dir.as_ref().and_then(StateDir::since_posted);
            let schedule = since_last.map_or_else(Schedule::default, |since| Schedule::default().resumed(since));
            builder.schedule(schedule).observe(log_for_user)
        }
    };

    // The observer owns the `StateDir`, so the lock is held for as long as telemetry runs.
    if let Some(state_dir) = state_dir {
        builder = builder.observe(move |event| state_dir.observe(event));
    }

    let builder = node::add(builder, options, &sending, reports, &status)?;
    check(options, &builder)?;
    Ok(Prepared { builder, log, sending, status })
}

/// Enables the report history unless logging is off, because as a local sink it would be enough to allow sending.
#[cfg(feature = "record-sink")]
fn with_record(builder: Builder, options: &Options, folder: Option<&Path>) -> Builder {
    if options.log.level.logs_reports() { state::record::enable(builder, folder) } else { builder }
}

#[cfg(not(feature = "record-sink"))]
fn with_record(builder: Builder, _options: &Options, _folder: Option<&Path>) -> Builder {
    builder
}

/// Fails if another user owns the state or the log, because `send` would leave files that their agent can't write.
fn check_owner(options: &Options) -> Result<(), Box<dyn Error>> {
    let log = options.log.directory.as_deref().map(log::lock_path);
    for path in [state::folder(options)?, log].into_iter().flatten() {
        if let Some(user) = system::other_owner(&path) {
            let path = path.display();
            return Err(format!(
                "can't use {path}: it belongs to an agent that runs as user {user}. Fix: {ELEVATE_ADVICE}"
            )
            .into());
        }
    }
    Ok(())
}

/// Logs each failed attempt and then the suggested fix, for the user who is waiting on `send`.
fn log_for_user(event: &LogEvent) {
    match event {
        // At debug level, attempts are already logged.
        LogEvent::Attempt(attempt) if !tracing::enabled!(target: "telemetry", tracing::Level::DEBUG) => {
            tracing::info!(target: "telemetry", "{attempt}");
        }
        LogEvent::Outcome(outcome) => {
            if let Some(fix) = status::fix(outcome) {
                tracing::warn!(target: "telemetry", "Fix: {fix}");
            }
        }
        _ => {}
    }
}

impl Prepared {
    /// Starts the log with a summary and all warnings.
    pub(crate) fn begin_log(self, options: &Options, earlier_warnings: Vec<String>) -> Builder {
        let headline = headline(options, &self.sending);
        let warnings = [earlier_warnings, warnings(options)].concat();

        if !options.log.level.logs_reports() {
            output::warn(&[UNLOGGED.to_owned()]);
        }

        self.log.start(&options.log);
        log::log_with_timeout(move || {
            tracing::info!(target: "telemetry", "{headline}");
            for warning in warnings {
                tracing::warn!(target: "telemetry", "{}", output::capitalized(&warning));
            }
        });
        self.builder
    }
}

const UNLOGGED: &str = "reports will not be sent: they must be logged first, but --log-level is off";

/// Checks the configuration. Reads the endpoint's files only if the operator has not opted out.
fn check(options: &Options, builder: &Builder) -> Result<(), Box<dyn Error>> {
    builder.check()?;
    match builder.decided() {
        Consent::Granted => Ok(options.endpoint.check()?),
        _ => Ok(()),
    }
}

/// Checks that `run` could start and log, and returns the builder with the report history enabled. Creates nothing.
///
/// Access to existing files depends on the user, so they aren't checked if `agent` runs as a different user.
pub(crate) fn dry_run(builder: Builder, options: &Options, agent: &KnownAgent) -> Result<Builder, Box<dyn Error>> {
    // The node's folder can have a different owner from the state directory.
    let folder = state::folder(options)?.filter(|folder| folder.exists());
    for directory in options.times.state_dir.iter().chain(&folder) {
        files::probe("state", directory)?;
    }
    if let Some(directory) = &options.log.directory {
        if agent.runs_as_other_user() {
            files::probe("log", directory)?;
        } else {
            log::probe(directory)?;
        }
    }

    let builder = with_record(builder, options, folder.as_deref());
    check(options, &builder)?;

    // `run` skips this check: it starts with an unwritable history, and resumes sending once that is fixed.
    #[cfg(feature = "record-sink")]
    if let Some(folder) = &folder
        && options.log.level.logs_reports()
        && !agent.runs_as_other_user()
    {
        state::record::check_files(folder)?;
    }
    Ok(builder)
}

/// Returns the warnings for read-only commands, including those on opt-out variables, which `run` gets from the engine.
pub(crate) fn dry_run_warnings(options: &Options, builder: &Builder) -> Vec<String> {
    let variables = builder.opt_out_variables();
    let variable_warnings = variables.iter().filter_map(OptOutVariable::warning).map(|warning| warning.to_string());
    warnings(options).into_iter().chain(variable_warnings).collect()
}

/// Returns warnings about exposed credentials, and missing or mistaken directories.
fn warnings(options: &Options) -> Vec<String> {
    [options.node.warnings(), options.endpoint.warnings(), options.machine.warnings(), path_warnings(options)].concat()
}

fn path_warnings(options: &Options) -> Vec<String> {
    let written = [
        ("--state-dir", &options.times.state_dir),
        ("--log-dir", &options.log.directory),
        ("--metrics-file", &options.log.metrics_file),
    ];
    written.into_iter().filter_map(|(option, path)| path_warning(option, path.as_deref()?)).collect()
}

/// Formats the first line of the log.
fn headline(options: &Options, sending: &SendSettings) -> String {
    let shown = |path: Option<&Path>| path.map_or_else(|| "none".to_owned(), |path| path.display().to_string());
    let endpoint = if sending.destinations.is_empty() { "none".to_owned() } else { sending.destinations.join(", ") };
    format!(
        "Starting {} as user {} (node: {}; endpoint: {endpoint}; state directory: {}; log directory: {})",
        output::program_with_version(),
        system::user(),
        options.node.description(),
        shown(options.times.state_dir.as_deref()),
        shown(options.log.directory.as_deref()),
    )
}

/// Sends one report. Exits with 1 if it wasn't delivered, including when a signal interrupted it.
pub(crate) fn send(builder: Builder, options: &Options, mut warnings: Vec<String>) -> Result<ExitCode, Box<dyn Error>> {
    let signals = StopSignals::catch()?;
    check_owner(options)?;
    let prepared = prepare(builder, options, Reports::One)?;
    let is_rate_limited = prepared.builder.destinations().iter().any(|destination| !destination.is_loopback());
    if is_rate_limited && options.times.state_dir.is_none() {
        warnings.push(NO_STATE.to_owned());
    }

    let outcome = prepared.begin_log(options, warnings).report_once(signals.received());
    if !is_in_log(&outcome) {
        output::print_error(&outcome);
    }

    Ok(if outcome.is_delivered() { ExitCode::SUCCESS } else { ExitCode::from(1) })
}

const NO_STATE: &str =
    "can't enforce the limit of one report per hour: there is no state directory. Fix: set --state-dir DIR";

/// Returns `true` if the outcome was logged. A report that never started has no idempotency key, and isn't logged.
fn is_in_log(outcome: &Outcome) -> bool {
    let is_unlogged = matches!(outcome.status(), DeliveryStatus::NotSent(NotSent::NotLogged(_)));
    outcome.idempotency_key().is_some() && !is_unlogged
}
