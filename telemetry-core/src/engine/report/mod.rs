//! The lifecycle of one report: [`Engine::report`] collects, logs and sends it, then updates the counters and schedule.

pub(super) mod collect;
mod compose;
pub(crate) mod exclusions;
pub(super) mod failed_sections;
pub(crate) mod retry;
mod send;

use std::sync::Arc;
use std::time::{Duration, Instant};

use self::collect::{finish_calls, start_calls};
use self::compose::compose;
use self::failed_sections::warn_of_failed_sections;
use self::send::Deliveries;
use super::Engine;
use super::consent::Consent;
use super::consent::gate::ReportConsent;
use super::handle::status::Preview;
use super::log::{Log, Logged, warnings};
use super::state::counters::ReportedCounts;
use super::state::installation::Disclosure;
use super::threads::worker::CALL_TIMEOUT;
use crate::{Context, Delay, DeliveryStatus, Disposition, LogEvent, NotSent, Outcome, Report, ReportEvent};

/// How long sinks and observers may take to handle an outcome during shutdown.
const LAST_OUTCOME_TIMEOUT: Duration = Duration::from_millis(700);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Trigger {
    Schedule,
    Request,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Delivery,
    Preview,
}

/// The results of a report's steps so far. Kept outside their future so that it survives cancellation.
#[derive(Default)]
struct Progress<'a> {
    draft: Option<Draft<'a>>,
    log: Option<Log<'a>>,
    /// The server's uptime, if it is too short and the report has to wait.
    short_uptime: Option<Duration>,
    logged: Option<Logged>,
    deliveries: Deliveries,
}

/// A composed report, and what later steps need to know about it.
struct Draft<'a> {
    report: Report,
    consent: ReportConsent<'a>,
    counts: Vec<ReportedCounts>,
    /// Caches the providers' reads, so that the uptime check doesn't query the server again.
    cx: Context,
}

impl Engine {
    /// Runs one report. Returns `None` if a scheduled report is delayed because the server started too recently.
    ///
    /// A stop request cancels the current step, and `apply_results` accounts for the progress so far:
    ///
    /// | Stopped during | This report | The next run |
    /// |---|---|---|
    /// | `collect` | is not logged | makes up for it |
    /// | `log` | is not sent | makes up for it |
    /// | `send` | may have arrived; its outcome shows how far it got | makes up for it if it can't have arrived |
    /// | `finish` | has 0.7 s to log its outcome | continues the schedule |
    pub(super) async fn report(&self, trigger: Trigger) -> Option<Outcome> {
        // The spread offset doesn't apply to on-demand reports.
        let spread = if trigger == Trigger::Schedule { self.schedule.spread.window } else { Duration::ZERO };
        // This must run even after a stop request, or `apply_results` would roll back the previous report.
        self.state.begin_report(spread);

        let mut progress = Progress::default();
        let steps = self.collect_log_and_send(trigger, &mut progress);
        let not_sent = match self.requests.unless_stopped(steps).await {
            Some(result) => result.err(),
            None => Some(NotSent::Stopped),
        };

        let event = self.apply_results(&progress, not_sent);
        self.finish(&event, progress.log.take()).await;

        match event {
            LogEvent::Outcome(outcome) => Some(Arc::unwrap_or_clone(outcome)),
            _ => None,
        }
    }

    /// Composes the report that would be sent now. It logs and sends nothing.
    pub(super) async fn preview(&self, directory_consent: Consent, next_due: Option<Instant>) -> Preview {
        let Draft { report, consent, .. } = self.collect(Purpose::Preview, directory_consent).await;
        consent.latch_opt_out();

        let is_receiver_gone = self.why_no_destination() == Some(NotSent::Gone);
        Preview { report, consent: consent.now(), destinations: self.destinations(), is_receiver_gone, next_due }
    }

    /// Runs the steps that a stop request can cancel. Each records its result in `progress`.
    async fn collect_log_and_send<'a>(&'a self, trigger: Trigger, progress: &mut Progress<'a>) -> Result<(), NotSent> {
        if self.registry.providers.is_empty() && self.always_absent.is_empty() {
            return Err(NotSent::Empty);
        }
        // Save the report time first, so that a provider that kills the process can't cause a crash loop.
        let directory_consent = self.save().await;

        let draft = progress.draft.insert(self.collect(Purpose::Delivery, directory_consent).await);
        self.consent.enforce_response();
        let log = progress.log.insert(self.open_log().await);

        if trigger == Trigger::Schedule {
            progress.short_uptime = self.delay_for_server(draft).await;
            if progress.short_uptime.is_some() {
                return Ok(());
            }
        }

        let logged = progress.logged.insert(self.log(draft, log).await?);
        self.send(logged, &draft.consent, log, &mut progress.deliveries).await
    }

    /// Queries the consent sources and all providers, and composes the report.
    async fn collect(&self, purpose: Purpose, directory_consent: Consent) -> Draft<'_> {
        let _guard = self.collect_lock.lock().await;
        let cx = self.cx.with_fresh_cache();
        let exclusions = self.current_exclusions();

        // A report's consent can only become stricter, so this must come first.
        self.consent.check_for_opt_in(&cx, &self.threads).await;

        // This order can't miss a withdrawal: an earlier one discards the counts, and a later one blocks this report.
        let consent = self.consent.for_report(directory_consent);
        self.apply_withdrawal();

        // The consent sources normally run concurrently with the providers. After an opt-out they run first, because
        // their result determines whether the providers get an installation identifier.
        let checks_consent_first = self.consent.has_source_opted_out();
        if checks_consent_first {
            consent.query_sources(&cx, &self.threads).await;
        }
        self.state.installation.set_disclosure(self.disclosure(purpose, consent.now()));

        let providers = &self.registry.providers;
        let calls = start_calls(providers, &exclusions, &cx, &self.threads);
        if !checks_consent_first {
            consent.query_sources(&cx, &self.threads).await;
        }
        let mut collected = finish_calls(providers, calls, &exclusions, consent.for_counts().is_granted()).await;
        collected.absent.extend(self.always_absent.iter().cloned());

        // Mirror a real start, which restores the saved counts unless the operator has opted out.
        if purpose == Purpose::Preview && !consent.now().is_opted_out() {
            self.state.counters.add_to_preview(&self.state.peeked_counts(), &mut collected.sections);
        }

        let report = compose(&mut collected);
        let counts = self.state.counters.reported(&collected.sections, &exclusions);
        Draft { report, consent, counts, cx }
    }

    fn disclosure(&self, purpose: Purpose, consent: Consent) -> Disclosure {
        if !consent.is_opted_out() {
            Disclosure::Real
        } else if purpose == Purpose::Preview && self.consent.has_page() {
            Disclosure::Placeholder
        } else {
            Disclosure::Omitted
        }
    }

    /// Reschedules the report if the server started too recently. Returns its uptime in that case.
    async fn delay_for_server(&self, draft: &Draft<'_>) -> Option<Duration> {
        let source = self.server_uptime.as_ref()?;
        let uptime = source.call("uptime", CALL_TIMEOUT, &draft.cx, &self.threads).await.ok().flatten()?;
        self.next_due.delay_for_server(uptime).then_some(uptime)
    }

    /// Passes the notice and then the report to the local sinks.
    async fn log(&self, draft: &Draft<'_>, log: &mut Log<'_>) -> Result<Logged, NotSent> {
        let Draft { report, consent, .. } = draft;

        // Logging may have become available since startup.
        self.log_notice(consent.now(), log).await?;
        if report.is_empty() {
            return Err(NotSent::Empty);
        }

        let disposition = match self.may_send(report, consent) {
            Ok(_) => Disposition::Sending(self.destinations()),
            Err(why) => Disposition::from_reason(&why),
        };
        let has_consent = consent.now().is_granted();
        log.report(ReportEvent { disposition: disposition.into(), has_consent, report: report.clone() }).await
    }

    /// Subtracts the consumed counts, schedules the next report, and returns the outcome or delay event.
    ///
    /// This is deliberately synchronous, so that a stop request can't interrupt it.
    fn apply_results(&self, progress: &Progress<'_>, not_sent: Option<NotSent>) -> LogEvent {
        let deliveries = &progress.deliveries;

        // If no receiver got the report, roll back its timestamp so that a restart doesn't wait a day to report.
        if !deliveries.may_be_accepted() {
            self.state.roll_back_report();
        }

        if let Some(uptime) = progress.short_uptime {
            return LogEvent::Delay(Delay { next_due: self.next_due_time(), uptime });
        }
        let Some(draft) = &progress.draft else {
            self.next_due.advance(false);
            return LogEvent::Outcome(Arc::new(Outcome::not_collected(not_sent.unwrap_or(NotSent::Stopped))));
        };

        // Without an endpoint, logging delivers a report, or an endpoint that is added later would get all earlier usage.
        let is_delivered = deliveries.is_accepted() || not_sent == Some(NotSent::NoEndpoint);

        // A pause prevents the retry that would show whether the report has arrived, so assume that it has.
        let consent = draft.consent.now();
        let is_cut_off = consent.is_temporary() && deliveries.may_be_accepted();
        self.state.consume(&draft.counts, draft.consent.for_counts(), is_delivered || is_cut_off);

        let is_postponed = consent.is_temporary() && !deliveries.may_be_accepted();
        self.next_due.advance(is_postponed);
        self.limit_requests();

        // The outcome already shows that consent is missing, so don't log the change separately.
        if matches!(not_sent, Some(NotSent::OptedOut(_) | NotSent::ConsentUnknown(_))) {
            self.consent.take_change();
        }

        // This has side effects, so don't inline it where the `||` below could short-circuit it.
        let has_new_problem = self.record_problems(not_sent.as_ref(), consent);
        let is_stopped = not_sent == Some(NotSent::Stopped);

        let status = deliveries.status(not_sent);
        let is_sent = matches!(status, DeliveryStatus::Sent(_));
        let failed = if is_sent { self.failed_sections.record(draft.report.absent()) } else { Vec::new() };

        LogEvent::Outcome(Arc::new(Outcome {
            status,
            failed,
            absent: draft.report.absent().to_vec(),
            receipts: progress.logged.as_ref().map(|logged| logged.receipts().to_vec()).unwrap_or_default(),
            idempotency_key: draft.report.idempotency_key(),
            next_due: if is_stopped { None } else { self.next_due_time() },
            is_worth_a_warning: has_new_problem || deliveries.is_worth_a_warning,
            is_postponed,
            is_opted_out: consent.is_opted_out(),
        }))
    }

    /// Records this report's logging and consent problems. Returns `true` if a warning is due.
    fn record_problems(&self, not_sent: Option<&NotSent>, consent: Consent) -> bool {
        let is_broken = not_sent.is_some_and(NotSent::is_broken);
        let is_unknown = matches!(not_sent, Some(NotSent::ConsentUnknown(_))) && consent.needs_warning();

        // Don't short-circuit: each call also records a recovery.
        let warns_of_log = self.warnings.record(warnings::LOG, is_broken);
        let warns_of_consent = self.warnings.record(warnings::CONSENT, is_unknown);
        warns_of_log || warns_of_consent
    }

    /// Saves the state, then logs the outcome or delay. During shutdown, logging is limited to 0.7 s.
    async fn finish(&self, event: &LogEvent, log: Option<Log<'_>>) {
        // During shutdown, `Engine::end` saves the state instead.
        self.requests.unless_stopped(self.save()).await;

        let Some(mut log) = log else { return };
        let logging = async {
            log.notify(event.clone()).await;
            if let LogEvent::Outcome(outcome) = event {
                warn_of_failed_sections(outcome, &mut log).await;
                self.warn_of_unread_settings(outcome, &mut log).await;
            }
            self.close_log(log).await;
        };

        // If this times out, the host can still read the outcome from the status.
        self.requests.with_grace(LAST_OUTCOME_TIMEOUT, logging).await;
    }
}
