//! Telemetry's own thread: it makes reports on schedule and on request until telemetry stops.

use std::convert::Infallible;
use std::future::pending;
use std::io::{self, Write};
use std::pin::pin;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, SystemTime};

use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::Engine;
use super::consent::Consent;
use super::handle::{Handle, Telemetry};
use super::requests::{Reply, Requests};
use super::state::installation::InstallationId;
use super::status::{Preview, PreviewError, Status};
use super::worker::{SharedRuntime, TelemetryId, WorkerThreads};
use crate::panic_safe::named;
use crate::{NotSent, Outcome};

/// How long the notice waits for the consent sources.
const NOTICE_TIMEOUT: Duration = Duration::from_secs(2);

/// The most that a crash can lose.
const SAVE_INTERVAL: Duration = Duration::from_secs(60);

/// Makes a report when one is due, requested, or can be tried again, one after the other. Ends at a stop.
async fn run(engine: &Engine, status: &watch::Sender<Status>) {
    let Engine { next_due, requests, consent, .. } = engine;
    loop {
        status.send_modify(|status| status.next_due = Some(next_due.get().into_std()));
        let is_scheduled = tokio::select! {
            biased;
            () = requests.stopped() => return,
            () = next_due.reached() => true,
            () = requests.take_report() => false,
            () = next_due.second_try() => {
                if engine.is_in_doubt().await {
                    continue;
                }
                true
            }
            () = consent.changed() => {
                engine.log_consent().await;
                continue;
            }
        };
        engine.log_consent().await;
        if let Some(outcome) = engine.report(is_scheduled).await {
            status.send_modify(|status| {
                status.stuck_providers = engine.registry.stuck();
                status.last = Some((SystemTime::now(), outcome.clone()));
            });
            requests.answer_report(outcome);
        }
    }
}

async fn answer_previews(engine: &Engine, status: &watch::Sender<Status>) {
    loop {
        engine.requests.take_preview().await;
        let next_due = status.borrow().next_due;
        engine.requests.answer_preview(engine.preview(next_due).await);
    }
}

/// Logs the notice, then makes reports and answers previews until telemetry stops.
async fn serve(engine: &Engine, status: &watch::Sender<Status>) {
    status.send_modify(|status| status.consent = engine.consent.at_start);
    engine.limit_requests();
    tokio::select! {
        () = engine.begin() => {}
        () = engine.requests.stopped() => return,
    }
    tokio::select! {
        // The schedule first, so that the first preview has a due time.
        biased;
        () = run(engine, status) => {}
        () = answer_previews(engine, status) => {}
        () = engine.keep_state() => {}
    }
}

impl Engine {
    /// Logs the notice before anything else. It says what the consent sources answer in time.
    async fn begin(&self) {
        let (consent, cx) = (&self.consent, self.cx.renewed());
        let mut asked = pin!(consent.ask(&cx, &self.threads));
        let in_time = async { timeout(NOTICE_TIMEOUT, asked.as_mut()).await.ok() };
        let (answer, mut log) = tokio::join!(in_time, self.open_log());
        // If no log takes it now, the first report tries again.
        let known = consent.with_answer(answer.unwrap_or(Consent::Granted));
        let would_send = known.may_be_granted() && self.nowhere().is_none();
        match self.disclose(known, &mut log).await {
            Err(NotSent::NotLogged(said)) if would_send => {
                // There is no log for this warning.
                let said = if said.as_str().is_empty() { "no log sink is linked" } else { said.as_str() };
                let _ = writeln!(io::stderr(), "Telemetry sends nothing until a log takes its notice: {said}");
            }
            _ => {}
        }
        if answer.is_none() {
            asked.await;
        }
        self.state.begin(consent, &self.present_exclusions());
        self.save().await;
        log.warn("state", self.state.failure()).await;
        log.warn_of_failures().await;
        log.end().await;
    }

    /// Saves every minute. Forgets counts as soon as the host withdraws its consent.
    async fn keep_state(&self) {
        loop {
            tokio::select! {
                () = self.consent.withdrawn() => drop(self.state.forget_withdrawn(&self.consent)),
                () = self.state.installation.removed() => {}
                () = sleep(SAVE_INTERVAL), if self.state.directory.is_some() => {}
            }
            self.save().await;
        }
    }

    async fn is_in_doubt(&self) -> bool {
        let cx = self.cx.renewed();
        tokio::select! {
            consent = self.consent.ask(&cx, &self.threads) => consent.is_temporary(),
            () = self.requests.stopped() => true,
        }
    }

    /// Saves what is left, and waits briefly for cancelled threads.
    async fn end(self) {
        self.state.end(&self.consent, self.next_due.waited(), &self.threads).await;
        self.threads.ended().await;
    }
}

/// Starts telemetry, except if there is no `engine`. That runs on its own thread.
pub(crate) fn spawn(
    consent: Consent,
    requests: Arc<Requests>,
    installation: Arc<InstallationId>,
    engine: Option<impl AsyncFnOnce(WorkerThreads) -> Engine + Send + 'static>,
) -> Telemetry {
    let (ended, id) = (Reply::pending(), TelemetryId::new());
    let (telling, status) = watch::channel(Status::at_start(consent));
    let serving = Serving { requests: Arc::clone(&requests), ended: ended.clone() };
    if let Some(engine) = engine {
        let work = move |runtime: SharedRuntime| {
            let threads = WorkerThreads::new(&runtime, id);
            let serve = async |engine: &Engine| serve(engine, &telling).await;
            runtime.block_on(with_engine(threads, &serving.requests, engine, serve));
            drop((telling, serving));
        };
        // Without a thread or file descriptor there is nothing else to do. Dropping the sender makes the status say so.
        let _ = SharedRuntime::new().and_then(|runtime| named("telemetry").spawn(move || work(runtime)));
    }
    Telemetry::new(Handle { requests, status, ended, id, installation })
}

/// Composes one report without starting telemetry.
pub(crate) fn preview(
    requests: &Requests,
    engine: impl AsyncFnOnce(WorkerThreads) -> Engine + Send,
) -> Result<Preview, PreviewError> {
    let preview = async |engine: &Engine| engine.preview(None).await;
    let previewed = with_threads(async |threads| with_engine(threads, requests, engine, preview).await);
    previewed.flatten().ok_or(PreviewError::NoThread)
}

/// Makes one report without starting telemetry, until `stop` completes.
pub(crate) fn report_once(
    requests: &Requests,
    engine: impl AsyncFnOnce(WorkerThreads) -> Engine + Send,
    stop: impl Future<Output = ()> + Send,
) -> Outcome {
    let reported = with_threads(async |threads| {
        let stopping = async {
            stop.await;
            requests.stop();
            pending::<Infallible>().await
        };
        tokio::select! {
            outcome = with_engine(threads, requests, engine, once) => outcome.flatten(),
            never = stopping => match never {},
        }
    });
    reported.map_or(Outcome::not_made(NotSent::NoThread), |outcome| {
        outcome.unwrap_or_else(|| Outcome::not_made(NotSent::Stopped))
    })
}

async fn once(engine: &Engine) -> Option<Outcome> {
    match engine.schedule.earliest_elsewhere().filter(|_| engine.is_elsewhere()) {
        Some(allowed_at) => Some(Outcome::not_made(NotSent::TooFrequent { allowed_at })),
        None => engine.report(false).await,
    }
}

/// Runs third-party code on a new thread and runtime, and waits for it; `None` if there is no thread left.
pub(crate) fn with_threads<T: Send>(work: impl AsyncFnOnce(WorkerThreads) -> T + Send) -> Option<T> {
    let runtime = SharedRuntime::new().ok()?;
    let work = || runtime.block_on(work(WorkerThreads::new(&runtime, TelemetryId::new())));
    thread::scope(|scope| named("telemetry").spawn_scoped(scope, work).ok()?.join().ok())
}

/// Creates the engine, and runs `work`. `None` if telemetry stops before there is an engine.
async fn with_engine<T>(
    threads: WorkerThreads,
    requests: &Requests,
    engine: impl AsyncFnOnce(WorkerThreads) -> Engine,
    work: impl AsyncFnOnce(&Engine) -> T,
) -> Option<T> {
    let engine = tokio::select! {
        engine = engine(threads) => engine,
        () = requests.stopped() => return None,
    };
    let value = work(&engine).await;
    engine.end().await;
    Some(value)
}

/// Dropping it says that telemetry has ended.
struct Serving {
    requests: Arc<Requests>,
    ended: Reply<()>,
}

impl Drop for Serving {
    fn drop(&mut self) {
        self.requests.end();
        self.ended.complete(());
    }
}
