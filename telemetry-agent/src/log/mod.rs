//! Logs to the console and to daily files. Writes are synchronous, so there is no queue that could drop lines.

mod daily_file;

use std::fmt::Debug;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use telemetry_core::Builder;
#[cfg(feature = "log-sink")]
use telemetry_log_sink::{FilterFix, WriteErrors};
use tracing::field::Field;
use tracing::{Level, Metadata};
use tracing_subscriber::filter::{FilterFn, LevelFilter, filter_fn};
use tracing_subscriber::fmt::format::{Writer, debug_fn};
use tracing_subscriber::fmt::{self, MakeWriter};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry};

use self::daily_file::DailyFile;
#[cfg(target_os = "linux")]
pub(crate) use self::daily_file::{LOCK, name_at};
pub(crate) use self::daily_file::{lock_path, probe};
use crate::files::DirectoryError;
use crate::options::{LogFormat, LogLevel, LogOptions, Reports};
use crate::output::{Journal, escaped};
use crate::{service, system, threads};

#[cfg(feature = "log-sink")]
telemetry_core::link!(telemetry_log_sink);

/// A stub for builds without the log sink. As a unit struct, it would make Clippy flag the shared `default()` calls.
#[cfg(not(feature = "log-sink"))]
#[derive(Clone, Debug, Default)]
struct WriteErrors {}

#[cfg(not(feature = "log-sink"))]
impl WriteErrors {
    fn note(&self, _: &io::Error) {}
}

/// How long the main thread waits for a log write.
pub(crate) const LOG_TIMEOUT: Duration = Duration::from_millis(100);

/// A log that has been opened, but not yet installed as the subscriber.
pub(crate) struct Log {
    file: Option<DailyFile>,
    /// Write errors from the log file, or from the console if there is no file. An error stops the report being sent.
    errors: WriteErrors,
}

impl Log {
    pub(crate) fn open(options: &LogOptions, reports: Reports) -> Result<Self, DirectoryError> {
        let file = match &options.directory {
            Some(directory) => Some(DailyFile::open(directory, SystemTime::now(), reports)?),
            None => None,
        };
        Ok(Self { file, errors: WriteErrors::default() })
    }

    /// Passes the log sink the write errors, so that unlogged reports aren't sent, and the advice about `--log-level`.
    #[cfg(feature = "log-sink")]
    pub(crate) fn configure(&self, builder: Builder) -> Builder {
        builder.setting(self.errors.clone()).setting(FilterFix("set --log-level to warn, info or debug"))
    }

    /// Logs the notice, which would otherwise be only in the report history, where no operator looks for it.
    #[cfg(not(feature = "log-sink"))]
    pub(crate) fn configure(&self, builder: Builder) -> Builder {
        builder.observe(|event| {
            if let telemetry_core::LogEvent::Notice(notice) = event {
                for line in notice.lines() {
                    tracing::info!(target: "telemetry", kind = "notice", "{line}");
                }
            }
        })
    }

    /// Installs the `tracing` subscriber.
    pub(crate) fn start(self, options: &LogOptions) {
        // With a log file, a closed console must not block sending, so console errors are discarded.
        let console_errors = if self.file.is_some() { WriteErrors::default() } else { self.errors.clone() };
        let console = if system::writes_to_journal() {
            journal_layer(console_errors)
        } else {
            console_layer(options.format, console_errors)
        };

        let mut layers = vec![console];
        if let Some(file) = self.file {
            let writer = ErrorTrackingWriter { writer: Arc::new(file), errors: self.errors };
            layers.push(layer(options.format, fmt::layer().with_ansi(false), writer));
        }

        // This fails only if there is a subscriber already, and nothing else sets one.
        let _ = Registry::default().with(layers).with(filter(options.level)).try_init();
    }
}

/// Creates the level filter. Unless logging is off, it passes the log sink's INFO events, identified by their `kind`
/// field, because unlogged reports aren't sent.
fn filter(level: LogLevel) -> FilterFn<impl Fn(&Metadata<'_>) -> bool> {
    let max_level = LevelFilter::from(level);
    let is_needed = move |event: &Metadata<'_>| level.logs_reports() && event.fields().field("kind").is_some();

    filter_fn(move |event| {
        // `h2` logs gRPC frames, which can contain data from the node. `hyper_util` logs connection pool noise.
        let is_http_library = ["h2::", "hyper_util::"].iter().any(|prefix| event.target().starts_with(prefix));
        !is_http_library && (*event.level() <= max_level || (*event.level() <= Level::INFO && is_needed(event)))
    })
}

type AnyLayer = Box<dyn Layer<Registry> + Send + Sync>;

/// Creates a text layer with journald priority prefixes. It omits timestamps, because the journal adds its own.
fn journal_layer(errors: WriteErrors) -> AnyLayer {
    let layer = fmt::layer().with_target(false).with_level(false).without_time().with_ansi(false);
    layer
        .fmt_fields(debug_fn(write_message))
        .with_writer(ErrorTrackingWriter { writer: Journal, errors })
        .log_internal_errors(false)
        .boxed()
}

fn console_layer(format: LogFormat, errors: WriteErrors) -> AnyLayer {
    // The service's log format is meant for its files, not for the terminal of a user who runs `send`.
    let format = if service::is_in_use() { LogFormat::Text } else { format };
    let console = fmt::layer().with_target(false).with_ansi(system::has_colours());
    layer(format, console, ErrorTrackingWriter { writer: io::stderr, errors })
}

/// A writer that tells the log sink about its errors, which `tracing` would swallow.
struct ErrorTrackingWriter<W> {
    writer: W,
    errors: WriteErrors,
}

impl<'a, W: MakeWriter<'a>> MakeWriter<'a> for ErrorTrackingWriter<W> {
    type Writer = ErrorTrackingWriter<W::Writer>;

    fn make_writer(&'a self) -> Self::Writer {
        ErrorTrackingWriter { writer: self.writer.make_writer(), errors: self.errors.clone() }
    }

    fn make_writer_for(&'a self, event: &Metadata<'_>) -> Self::Writer {
        ErrorTrackingWriter { writer: self.writer.make_writer_for(event), errors: self.errors.clone() }
    }
}

impl<W: Write> Write for ErrorTrackingWriter<W> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.writer.write(line).inspect_err(|error| self.errors.note(error))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}

/// Creates a layer that drops unwritable lines. By default, `tracing` would print an error, and panic if that failed.
fn layer<W>(format: LogFormat, layer: fmt::Layer<Registry>, writer: W) -> AnyLayer
where
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    let layer = layer.with_writer(writer).log_internal_errors(false);
    match format {
        LogFormat::Text => layer.fmt_fields(debug_fn(write_message)).boxed(),
        LogFormat::Json => layer.json().flatten_event(true).with_current_span(false).with_span_list(false).boxed(),
    }
}

/// Writes only an event's message, because the other fields are machine-readable copies of the same information.
fn write_message(writer: &mut Writer<'_>, field: &Field, value: &dyn Debug) -> std::fmt::Result {
    if field.name() == "message" { writer.write_str(&escaped(&format!("{value:?}"))) } else { Ok(()) }
}

/// Logs from the main thread, giving up after [`LOG_TIMEOUT`] if the log is blocked.
pub(crate) fn log_with_timeout(log: impl FnOnce() + Clone + Send + 'static) {
    threads::with_timeout(LOG_TIMEOUT, log);
}
