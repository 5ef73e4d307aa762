//! Sends a logged report to one receiver after the other, with up to three attempts each.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Map, Value};
use tokio::time::sleep;

use super::Engine;
use super::consent::Consent;
use super::consent::gate::ReportConsent;
use super::log::{ChannelThread, Log, Logged, unanswered};
use super::registry::RegisteredSink;
use super::schedule::retry_wait;
use crate::sink::Opener;
use crate::text::joined;
use crate::{
    AbsenceCause, Attempt, DeliverError, Delivery, DeliveryResult, DeliveryStatus, Identifier, Line, LogEvent, NotSent,
    Receipt, ReceiptComparison, Remote, Report,
};

/// How far the receivers have got a report. It outlives a delivery that is cut off.
#[derive(Default)]
pub(crate) struct Deliveries {
    /// One for each receiver. An unfinished one has the result that it gets if it is cut off now.
    results: Vec<DeliveryResult>,
    finished: usize,
    pub(crate) is_worth_a_warning: bool,
}

impl Engine {
    /// Tries one receiver after the other while consent is granted. Returns why it is not granted any more.
    pub(crate) async fn send(
        &self,
        logged: &Logged,
        consent: &ReportConsent<'_>,
        log: &mut Log<'_>,
        deliveries: &mut Deliveries,
    ) -> Result<(), NotSent> {
        // Logging took time, so consent may have changed.
        let key = self.may_send(logged.report(), consent)?;
        self.state.installation.note_sent(logged.report().text());
        tokio::select! {
            biased;
            () = consent.withdrawn() => {}
            () = self.send_to_all((logged, key), consent, log, deliveries) => {}
        }
        granted(consent)
    }

    /// The idempotency key if the report may be sent now. A missing destination is reported first.
    pub(crate) fn may_send(&self, report: &Report, consent: &ReportConsent<'_>) -> Result<Identifier, NotSent> {
        self.nowhere().map_or(Ok(()), Err)?;
        granted(consent)?;
        report.idempotency_key().ok_or(NotSent::NoIdempotencyKey)
    }

    async fn send_to_all(
        &self,
        (logged, key): (&Logged, Identifier),
        consent: &ReportConsent<'_>,
        log: &mut Log<'_>,
        deliveries: &mut Deliveries,
    ) {
        let remote = self.registry.sinks.iter().filter_map(|sink| match (sink.opener, sink.destination()) {
            (Opener::Remote { open, .. }, Some(destination)) => Some((sink, open, destination.clone())),
            _ => None,
        });
        let remote: Vec<_> = remote.collect();
        let not_tried = remote.iter().map(|(_, _, destination)| DeliveryResult {
            destination: destination.clone(),
            attempts: 0,
            result: refused("not tried"),
            missed: 0,
        });
        deliveries.results = not_tried.collect();
        for ((sink, open, _), delivery) in remote.into_iter().zip(&mut deliveries.results) {
            // The attempts of earlier receivers can take minutes.
            if deliveries.finished > 0 && !self.ask_again(consent).await.is_granted() {
                return;
            }
            let (mut thread, cx) = (self.threads.start("channel", &sink.in_flight), self.sinks.clone());
            match thread.open(move || open(&cx)).await {
                Ok(true) => self.attempt((logged, key), consent, log, (&mut thread, delivery)).await,
                Ok(false) => delivery.result = refused("it named this destination, but did not open"),
                Err(why) => delivery.result = refused(why),
            }
            // The next report must not find this thread still running.
            thread.end().await;
            if !consent.now().is_granted() {
                return;
            }
            deliveries.finished += 1;
            deliveries.is_worth_a_warning |= self.note(sink, delivery);
        }
    }

    /// Attempts to send the report until the sink takes it, there is no further attempt, or consent is no longer granted.
    async fn attempt(
        &self,
        (logged, key): (&Logged, Identifier),
        consent: &ReportConsent<'_>,
        log: &mut Log<'_>,
        (thread, delivery): (&mut ChannelThread<Remote>, &mut DeliveryResult),
    ) {
        let (report, schema_id) = (logged.report(), Arc::from(self.catalogue().schema_id()));
        loop {
            delivery.attempts += 1;
            delivery.result = unanswered_report("cut off while sending");
            let payload = Delivery::from_report(report.clone(), key, self.product.name, Arc::clone(&schema_id));
            delivery.result = match thread.deliver(payload).await {
                Ok(Ok(receipt)) => Ok(receipt.compared_with(report.text())),
                Ok(Err(DeliverError::TooLarge(reason))) => Err(DeliverError::TooLarge(with_sizes(&reason, report))),
                Ok(Err(error)) => Err(error),
                // The report may have arrived. Its key makes a retry safe.
                Err(cause @ AbsenceCause::Late { .. }) => unanswered_report(unanswered(&cause)),
                Err(cause) => refused(cause),
            };
            let Err(error) = &delivery.result else { return };
            let wait = retry_wait(error, delivery.attempts, key).filter(|_| !thread.is_blocked());
            let Some(wait) = wait else { return };
            let failed = Attempt {
                destination: delivery.destination.clone(),
                number: delivery.attempts,
                error: error.clone(),
                wait,
                idempotency_key: key,
            };
            log.notify(LogEvent::Attempt(failed)).await;
            sleep(if self.skips_waits { Duration::ZERO } else { wait }).await;
            if !self.ask_again(consent).await.is_granted() {
                return;
            }
        }
    }

    async fn ask_again(&self, consent: &ReportConsent<'_>) -> Consent {
        consent.ask(&self.cx.renewed(), &self.threads).await
    }

    /// Remembers the result for later reports. Returns whether it deserves a warning.
    fn note(&self, sink: &RegisteredSink, delivery: &mut DeliveryResult) -> bool {
        match &delivery.result {
            Ok(receipt) => {
                delivery.missed = self.warnings.recovered(sink);
                let differs = receipt.comparison().map(|comparison| comparison == ReceiptComparison::Differs);
                differs.is_some_and(|differs| self.warnings.check(format_args!("receipt of {sink}"), differs))
            }
            Err(error) => {
                if matches!(error, DeliverError::Gone(_)) {
                    sink.is_gone.set(true);
                }
                self.warnings.failed(sink)
            }
        }
    }
}

impl Deliveries {
    pub(crate) fn is_taken(&self) -> bool {
        self.results.iter().any(|delivery| delivery.result.is_ok())
    }

    /// Whether at least one receiver took the report, or may have taken it.
    pub(crate) fn may_be_taken(&self) -> bool {
        let is_open = |delivery: &DeliveryResult| matches!(delivery.result, Ok(_) | Err(DeliverError::Unanswered(_)));
        self.results.iter().any(is_open)
    }

    /// The delivery status. `not_sent` is the reason if the report was not sent or was cut off.
    pub(crate) fn status(&self, not_sent: Option<NotSent>) -> DeliveryStatus {
        let (results, is_begun) = (self.results.clone(), self.is_begun());
        match not_sent {
            Some(why) if is_begun && self.finished < results.len() => DeliveryStatus::CutOff { results, why },
            _ if is_begun => DeliveryStatus::Sent(results),
            not_sent => DeliveryStatus::NotSent(not_sent.unwrap_or(NotSent::NoEndpoint)),
        }
    }

    /// Whether the report may have left this machine.
    fn is_begun(&self) -> bool {
        self.finished > 0 || self.results.iter().any(|delivery| delivery.attempts > 0)
    }
}

/// Why consent prevents sending now, if it does.
fn granted(consent: &ReportConsent<'_>) -> Result<(), NotSent> {
    match consent.now() {
        Consent::Granted => Ok(()),
        Consent::OptedOut(how) => Err(NotSent::OptedOut(Line::new(how))),
        Consent::Unknown(why) => Err(NotSent::ConsentUnknown(Line::new(why))),
    }
}

fn refused(why: impl Display) -> Result<Receipt, DeliverError> {
    Err(DeliverError::Refused(Line::new(why)))
}

fn unanswered_report(why: impl Display) -> Result<Receipt, DeliverError> {
    Err(DeliverError::Unanswered(Line::new(format_args!("{why}; it may have arrived"))))
}

/// Adds the size of each section, so that the operator knows which one to exclude.
fn with_sizes(reason: &Line, report: &Report) -> Line {
    let sections: Map<String, Value> = serde_json::from_str(report.text()).unwrap_or_default();
    let mut sizes: Vec<_> = sections.iter().map(|(name, section)| (format!("{section:#}").len(), name)).collect();
    sizes.sort_unstable_by(|one, other| other.cmp(one));
    let sizes = sizes.iter().map(|(size, name)| format!("{name} has {size}"));
    Line::new(format_args!("{reason}; of its {} bytes, {}", report.text().len(), joined(sizes, ", ")))
}
