//! The path of a report: [`Engine::report`] collects, logs, sends and settles it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::Engine;
use super::collect::{collect, compose};
use super::consent::gate::ReportConsent;
use super::consent::{Consent, Doubt};
use super::counters::Reported;
use super::log::{Log, Logged};
use super::send::Deliveries;
use super::status::Preview;
use super::worker::CALL_TIMEOUT;
use crate::{Context, Delay, Disposition, LogEvent, NotSent, Outcome, Report, ReportEvent};

/// How long sinks and observers have to take an outcome after a stop.
const LAST_OUTCOME_TIMEOUT: Duration = Duration::from_millis(700);

/// How far a report has come.
#[derive(Default)]
struct Progress<'a> {
    draft: Option<Draft<'a>>,
    /// How long the server has been running, if the report waits for it.
    young_uptime: Option<Duration>,
    logged: Option<Logged>,
    deliveries: Deliveries,
}

/// A composed report, and what later steps need to know about it.
struct Draft<'a> {
    report: Report,
    consent: ReportConsent<'a>,
    counts: Vec<Reported>,
    /// Keeps values that several providers read once.
    cx: Context,
}

impl Engine {
    /// Makes one report. Returns `None` if a scheduled one has to wait, because its server has not been running long enough.
    ///
    /// A stop ends the step that is running, and `settle` counts what was done until then:
    ///
    /// | a stop during | this report | the next run |
    /// |---|---|---|
    /// | `collect` | is not logged | makes it |
    /// | `log` | is not sent | makes it |
    /// | `send` | may have arrived; its outcome says how far it came | makes it if no receiver can have it |
    /// | `finish` | has 0.7 s to log its outcome | continues the schedule |
    pub(crate) async fn report(&self, is_scheduled: bool) -> Option<Outcome> {
        let (mut progress, mut log) = (Progress::default(), None);
        let steps = async {
            self.begin_report().await?;
            let draft = progress.draft.insert(self.collect().await);
            let log = log.insert(self.open_log().await);
            if is_scheduled {
                progress.young_uptime = self.young_uptime(draft).await;
            }
            if progress.young_uptime.is_none() {
                let logged = progress.logged.insert(self.log(draft, log).await?);
                self.send(logged, &draft.consent, log, &mut progress.deliveries).await?;
            }
            Ok::<_, NotSent>(())
        };
        let not_sent = tokio::select! {
            sent = steps => sent.err(),
            () = self.requests.stopped() => Some(NotSent::Stopped),
        };
        let event = self.settle(&progress, not_sent);
        self.finish(&event, log).await;
        if let LogEvent::Outcome(outcome) = event { Some(outcome.as_ref().clone()) } else { None }
    }

    /// Composes the report that would be sent now. Writes and sends nothing.
    pub(crate) async fn preview(&self, next_due: Option<Instant>) -> Preview {
        let Draft { report, consent, .. } = self.collect().await;
        Preview { report, consent: consent.now(), destinations: self.destinations(), next_due }
    }

    /// Saves the time first: a provider that ends the process must not do so again after each start.
    async fn begin_report(&self) -> Result<(), NotSent> {
        self.state.begin_report();
        if self.registry.providers.is_empty() && self.absent.is_empty() {
            return Err(NotSent::Empty);
        }
        self.save().await;
        Ok(())
    }

    /// Asks the consent sources and all providers at once, and composes the text. Waits for a running collection first.
    async fn collect(&self) -> Draft<'_> {
        let _turn = self.collecting.lock().await;
        let (cx, exclusions) = (self.cx.renewed(), self.present_exclusions());
        let consent = self.consent.for_report(self.state.forget_withdrawn(&self.consent));
        // Providers wait for the answer only if the last one was an opt-out, because no opted-out report has an identifier.
        let is_asked = self.consent.was_opted_out();
        if is_asked {
            consent.ask(&cx, &self.threads).await;
        }
        self.state.installation.set_opted_out(consent.now().is_opted_out());
        let present = async { if is_asked { consent.now() } else { consent.ask(&cx, &self.threads).await } };
        let mut collected = collect(&self.registry.providers, &exclusions, present, &cx, &self.threads).await;
        collected.absent.extend(self.absent.iter().cloned());
        let report = compose(&mut collected);
        let counts = self.state.counters.reported(&collected.sections, &exclusions);
        Draft { report, consent, counts, cx }
    }

    /// The uptime of the server if it has not been running long enough. Then the report is due later.
    async fn young_uptime(&self, draft: &Draft<'_>) -> Option<Duration> {
        let source = self.server_uptime.as_ref()?;
        let uptime = source.call("uptime", CALL_TIMEOUT, &draft.cx, &self.threads).await.ok()??;
        self.next_due.wait_for_server(uptime).then_some(uptime)
    }

    /// Hands the notice, then the report, to the local sinks.
    async fn log(&self, draft: &Draft<'_>, log: &mut Log<'_>) -> Result<Logged, NotSent> {
        let Draft { report, consent, .. } = draft;
        // A log that was missing at the start may be available now.
        self.disclose(consent.now(), log).await?;
        if report.is_empty() {
            return Err(NotSent::Empty);
        }
        let disposition = match self.may_send(report, consent) {
            Ok(_) => Disposition::Sending(self.destinations()),
            Err(why) => Disposition::from_reason(&why),
        };
        let (has_consent, report) = (consent.now().is_granted(), report.clone());
        log.report(ReportEvent { disposition: disposition.into(), has_consent, report }).await
    }

    /// Subtracts delivered counts, and sets the next due time. Not `async`, so a stop can't interrupt it.
    fn settle(&self, progress: &Progress<'_>, not_sent: Option<NotSent>) -> LogEvent {
        let Progress { draft, young_uptime, logged, deliveries } = progress;
        // If no receiver has the report, the next run does not wait a day for its first one.
        if !deliveries.may_be_taken() {
            self.state.take_back_report();
        }
        if let Some(uptime) = *young_uptime {
            return LogEvent::Delay(Delay { next_due: self.by_clock(self.next_due.get()), uptime });
        }
        let Some(Draft { report, consent, counts, .. }) = draft else {
            self.next_due.advance(false);
            return LogEvent::Outcome(Outcome::not_made(not_sent.unwrap_or(NotSent::Stopped)).into());
        };
        let (consent, is_stopped) = (consent.now(), not_sent == Some(NotSent::Stopped));
        self.state.use_up(counts, consent, deliveries.is_taken());
        let is_postponed = consent.is_temporary() && !deliveries.may_be_taken();
        self.next_due.advance(is_postponed);
        self.limit_requests();
        if matches!(not_sent, Some(NotSent::OptedOut(_) | NotSent::ConsentUnknown(_))) {
            // The outcome says it.
            self.consent.take_change();
        }
        let is_worth_a_warning = self.is_worth_a_warning(not_sent.as_ref(), consent) | deliveries.is_worth_a_warning;
        let outcome = Outcome {
            // After a stop there is no next report.
            next_due: self.by_clock(self.next_due.get()).filter(|_| !is_stopped),
            is_postponed,
            status: deliveries.status(not_sent),
            absent: report.absent().into(),
            receipts: logged.as_ref().map_or(&[][..], Logged::receipts).into(),
            idempotency_key: report.idempotency_key(),
            is_worth_a_warning,
        };
        LogEvent::Outcome(Arc::new(outcome))
    }

    /// Whether the operator should fix something.
    fn is_worth_a_warning(&self, not_sent: Option<&NotSent>, consent: Consent) -> bool {
        let is_unlogged = not_sent.is_some_and(NotSent::is_broken);
        let is_unknown = matches!(not_sent, Some(NotSent::ConsentUnknown(_)))
            && !matches!(consent, Consent::Unknown(Doubt::WarnedByHost(_) | Doubt::Temporary(_)));
        self.warnings.check("log", is_unlogged) | self.warnings.check("consent", is_unknown)
    }

    /// Saves the state, then logs the outcome or the delay. After a stop, it has 0.7 s.
    async fn finish(&self, event: &LogEvent, log: Option<Log<'_>>) {
        tokio::select! {
            biased;
            // The end of telemetry saves it.
            () = self.requests.stopped() => {}
            () = self.save() => {}
        }
        let Some(mut log) = log else { return };
        let logging = async {
            log.notify(event.clone()).await;
            if let LogEvent::Outcome(outcome) = event {
                self.warn_of_unread_settings(outcome, &mut log).await;
            }
            log.warn("state", self.state.failure()).await;
            log.warn_of_failures().await;
            log.end().await;
        };
        tokio::select! {
            () = logging => {}
            // A host that misses the outcome can read the status.
            () = async { self.requests.stopped().await; sleep(LAST_OUTCOME_TIMEOUT).await } => {}
        }
    }
}
