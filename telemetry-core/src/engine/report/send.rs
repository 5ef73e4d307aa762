//! Sends a logged report to each receiver in turn, with up to three attempts each.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Map, Value};
use tokio::time::sleep;

use super::retry::retry_wait;
use crate::engine::Engine;
use crate::engine::consent::Consent;
use crate::engine::consent::gate::ReportConsent;
use crate::engine::log::{Log, Logged};
use crate::engine::registry::RegisteredSink;
use crate::engine::threads::sink_thread::{SinkThread, describe_call_failure};
use crate::sink::erased::{Open, Opener};
use crate::text::joined;
use crate::{
    AbsenceCause, Attempt, DeliverError, Delivery, DeliveryResult, DeliveryStatus, Destination, Identifier, Line,
    LogEvent, NotSent, Receipt, ReceiptComparison, ReceiverFault, Remote, Report,
};

struct Outgoing<'a> {
    report: &'a Report,
    key: Identifier,
    consent: &'a ReportConsent<'a>,
}

/// A remote sink that has a destination.
struct RemoteTarget<'a> {
    sink: &'a RegisteredSink,
    open: Open<Remote>,
    destination: Destination,
}

impl Engine {
    /// Sends the report, aborting if consent is withdrawn.
    ///
    /// Returns an error if sending was skipped or interrupted. Each receiver's result is stored in `deliveries`.
    pub(super) async fn send(
        &self,
        logged: &Logged,
        consent: &ReportConsent<'_>,
        log: &mut Log<'_>,
        deliveries: &mut Deliveries,
    ) -> Result<(), NotSent> {
        // Logging took time, so consent may have changed.
        let report = logged.report();
        let key = self.may_send(report, consent)?;
        self.show_notice(log).await?;
        self.state.installation.mark_sent(report.text());

        // Poll the withdrawal first, so that no new work starts after consent is withdrawn.
        let outgoing = Outgoing { report, key, consent };
        tokio::select! {
            biased;
            () = consent.withdrawn() => {}
            () = self.send_to_all(&outgoing, log, deliveries) => {}
        }
        require_granted(consent.now())
    }

    /// Returns the idempotency key if the report may be sent now, or the first reason why it can't be.
    pub(in crate::engine) fn may_send(
        &self,
        report: &Report,
        consent: &ReportConsent<'_>,
    ) -> Result<Identifier, NotSent> {
        if let Some(why) = self.why_no_destination() {
            return Err(why);
        }
        require_granted(consent.now())?;
        report.idempotency_key().ok_or(NotSent::NoIdempotencyKey)
    }

    async fn send_to_all(&self, outgoing: &Outgoing<'_>, log: &mut Log<'_>, deliveries: &mut Deliveries) {
        let receivers: Vec<_> = self.registry.sinks.iter().filter_map(RemoteTarget::from_sink).collect();
        deliveries.results = receivers.iter().map(RemoteTarget::not_tried).collect();

        for (receiver, delivery) in receivers.iter().zip(&mut deliveries.results) {
            // Recheck consent, because delivery to the previous receiver may have taken minutes.
            let is_first = deliveries.finished == 0;
            if !is_first && !self.is_still_granted(outgoing.consent).await {
                return;
            }

            let mut thread = SinkThread::start(&self.threads, &receiver.sink.in_flight);
            let open = receiver.open;
            let cx = self.sink_cx.clone();
            match thread.open(move || open(&cx)).await {
                Ok(true) => self.attempt(outgoing, &mut thread, delivery, log).await,
                Ok(false) => {
                    delivery.result = Err(refused("the sink declared this destination but couldn't be opened"));
                }
                Err(why) => delivery.result = Err(refused(why)),
            }
            // The next report must not find this thread still running.
            thread.end().await;

            // Losing consent mid-delivery isn't the receiver's fault, so don't record a failure or warn.
            if !outgoing.consent.now().is_granted() {
                return;
            }
            deliveries.finished += 1;
            if self.record_result(receiver.sink, delivery) {
                deliveries.is_worth_a_warning = true;
            }
        }
    }

    /// Tries to send the report until it is accepted, the attempts run out, or consent is no longer granted.
    async fn attempt(
        &self,
        outgoing: &Outgoing<'_>,
        thread: &mut SinkThread<Remote>,
        delivery: &mut DeliveryResult,
        log: &mut Log<'_>,
    ) {
        let Outgoing { report, key, consent } = *outgoing;
        let schema_id = Arc::from(self.catalogue().schema_id());

        loop {
            let was_unanswered = matches!(delivery.result, Err(DeliverError::Unanswered(_)));

            // Preset the result in case a shutdown or an opt-out cancels the attempt.
            delivery.attempts += 1;
            delivery.result = Err(may_have_arrived("interrupted while sending"));

            let payload = Delivery::from_report(report.clone(), key, self.product.name, Arc::clone(&schema_id));
            delivery.result = result_of_attempt(thread.deliver(payload).await, report);

            let Err(error) = delivery.result.clone() else { return };

            // The receiver may have stored the report before it went down, so a restart must not send another one.
            if was_unanswered && matches!(error, DeliverError::Unreachable(_) | DeliverError::Busy { .. }) {
                let why = format!("an earlier attempt may have arrived, but the last one failed: {error}");
                delivery.result = Err(DeliverError::Unanswered(why.into()).with_fault_of(&error));
            }

            let Some(wait) = retry_wait(&error, delivery.attempts, key) else { return };
            if thread.is_blocked() {
                return;
            }

            let failed = Attempt {
                destination: delivery.destination.clone(),
                number: delivery.attempts,
                error,
                wait,
                idempotency_key: key,
            };
            log.notify(LogEvent::Attempt(failed)).await;
            sleep(if self.skips_waits { Duration::ZERO } else { wait }).await;

            if !self.is_still_granted(consent).await {
                return;
            }
        }
    }

    /// Queries the consent sources again, with a fresh context so that they don't see stale cached responses.
    async fn is_still_granted(&self, consent: &ReportConsent<'_>) -> bool {
        let consent = consent.query_sources(&self.cx.with_fresh_cache(), &self.threads).await;
        self.consent.enforce_response();
        consent.is_granted()
    }

    /// Updates the sink's failure history with this result. Returns `true` if a warning is due.
    fn record_result(&self, sink: &RegisteredSink, delivery: &mut DeliveryResult) -> bool {
        match &delivery.result {
            Ok(receipt) => {
                delivery.missed = self.warnings.record_recovery(sink);
                let Some(comparison) = receipt.comparison() else { return false };
                self.warnings.record(format_args!("receipt of {sink}"), comparison == ReceiptComparison::Differs)
            }
            Err(error) => {
                if matches!(error, DeliverError::Gone(_)) {
                    sink.is_gone.set(true);
                }
                self.warnings.record_failure(sink)
            }
        }
    }
}

impl<'a> RemoteTarget<'a> {
    fn from_sink(sink: &'a RegisteredSink) -> Option<Self> {
        let Opener::Remote { open, .. } = sink.opener else { return None };
        Some(Self { sink, open, destination: sink.destination()?.clone() })
    }

    fn not_tried(&self) -> DeliveryResult {
        DeliveryResult {
            destination: self.destination.clone(),
            attempts: 0,
            result: Err(refused("not attempted")),
            missed: 0,
        }
    }
}

/// A report's delivery progress. It must be accurate at every `await`, because sending can be cancelled there.
#[derive(Default)]
pub(super) struct Deliveries {
    /// One result per receiver. For an unfinished delivery, it is the result to report on cancellation.
    results: Vec<DeliveryResult>,
    /// The number of receivers whose result is final.
    finished: usize,
    pub(super) is_worth_a_warning: bool,
}

impl Deliveries {
    pub(in crate::engine) fn is_accepted(&self) -> bool {
        self.results.iter().any(|delivery| delivery.result.is_ok())
    }

    /// Whether at least one receiver accepted the report, or may have done so without responding.
    pub(super) fn may_be_accepted(&self) -> bool {
        self.results.iter().any(|delivery| matches!(delivery.result, Ok(_) | Err(DeliverError::Unanswered(_))))
    }

    /// Returns the overall status. `not_sent` is the reason if sending was skipped or interrupted.
    pub(in crate::engine) fn status(&self, not_sent: Option<NotSent>) -> DeliveryStatus {
        let has_begun = self.finished > 0 || self.results.iter().any(|delivery| delivery.attempts > 0);
        if !has_begun {
            return DeliveryStatus::NotSent(not_sent.unwrap_or(NotSent::NoEndpoint));
        }

        let results = self.results.clone();
        match not_sent {
            Some(why) if self.finished < results.len() => DeliveryStatus::CutOff { results, why },
            _ => DeliveryStatus::Sent(results),
        }
    }
}

fn require_granted(consent: Consent) -> Result<(), NotSent> {
    match consent {
        Consent::Granted => Ok(()),
        Consent::OptedOut(how) => Err(NotSent::OptedOut(Line::new(how))),
        Consent::Unknown(why) => Err(NotSent::ConsentUnknown(Line::new(why))),
    }
}

/// Flattens the sink's result and any worker failure, such as a timeout, into the result of the attempt.
fn result_of_attempt(
    result: Result<Result<Receipt, DeliverError>, AbsenceCause>,
    report: &Report,
) -> Result<Receipt, DeliverError> {
    match result {
        Ok(Ok(receipt)) => Ok(receipt.compared_with(report.text())),
        Ok(Err(ref error @ DeliverError::TooLarge(ref reason))) => {
            Err(DeliverError::TooLarge(with_section_sizes(reason, report)).with_fault_of(error))
        }
        Ok(Err(error)) => Err(error),
        // Retry even though the report may have arrived, because the receiver deduplicates by idempotency key.
        Err(cause @ AbsenceCause::Late { .. }) => {
            Err(may_have_arrived(describe_call_failure(&cause)).with_receiver_fault(ReceiverFault::NoResponse))
        }
        Err(cause) => Err(refused(cause)),
    }
}

fn refused(why: impl Display) -> DeliverError {
    DeliverError::Refused(Line::new(why))
}

fn may_have_arrived(why: impl Display) -> DeliverError {
    DeliverError::Unanswered(Line::new(format_args!("{why}; the report may have arrived")))
}

/// Appends the section sizes, largest first, so that the operator knows which section to exclude.
fn with_section_sizes(reason: &Line, report: &Report) -> Line {
    let sections: Map<String, Value> = serde_json::from_str(report.text()).unwrap_or_default();
    let mut sizes: Vec<_> = sections.iter().map(|(name, section)| (format!("{section:#}").len(), name)).collect();
    sizes.sort_unstable_by(|one, other| other.cmp(one));

    let sizes = sizes.iter().map(|(size, name)| format!("{name}: {size}"));
    Line::new(format_args!("{reason}; the report is {} bytes ({})", report.text().len(), joined(sizes, ", ")))
}
