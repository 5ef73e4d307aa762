//! The host's choice: the consent that it gives and withdraws while telemetry runs.
//!
//! The host sets it from its own threads, and may withdraw and restore consent before the telemetry thread notices.
//! Even a brief withdrawal must take effect, so reading the current value isn't enough. Code that must not miss one
//! holds a [`WithdrawalLatch`].

use std::sync::{Arc, Weak};

use tokio::sync::watch;

use super::{Consent, OptOut};

/// The consent that the host sets at run time, shared between its handle and the telemetry thread.
pub(crate) struct HostChoice {
    choice: watch::Sender<Choice>,
    /// Latches a withdrawal until the engine has discarded the counts.
    pub(super) for_counts: WithdrawalLatch,
}

struct Choice {
    /// Set by `Telemetry::opt_out`, and never cleared.
    final_opt_out: Consent,
    /// The initial consent, or the last value of `Telemetry::set_consent`.
    chosen: Consent,
    /// One latch for each report or preview in progress.
    for_reports: Vec<Weak<WithdrawalLatch>>,
}

impl HostChoice {
    pub(crate) fn new(initial: Consent) -> Self {
        let choice = Choice { final_opt_out: Consent::Granted, chosen: initial, for_reports: Vec::new() };
        Self { choice: watch::Sender::new(choice), for_counts: WithdrawalLatch::new(initial) }
    }

    pub(crate) fn get(&self) -> Consent {
        self.choice.borrow().consent()
    }

    pub(crate) fn set(&self, consent: Consent) {
        self.choice.send_modify(|choice| {
            choice.chosen = consent;
            self.record(choice, consent);
        });
    }

    pub(crate) fn opt_out(&self) {
        self.choice.send_modify(|choice| {
            choice.final_opt_out = Consent::OptedOut(OptOut::AtRunTime);
            self.record(choice, choice.final_opt_out);
        });
    }

    /// Returns a latch that starts with the current consent and records every later withdrawal.
    pub(super) fn watch_withdrawals(&self) -> Arc<WithdrawalLatch> {
        let withdrawal = Arc::new(WithdrawalLatch::new(Consent::Granted));

        // Read and register under the same lock, so that a concurrent change can't be missed.
        self.choice.send_modify(|choice| {
            withdrawal.record(choice.consent());
            choice.for_reports.retain(|report| report.strong_count() > 0);
            choice.for_reports.push(Arc::downgrade(&withdrawal));
        });
        withdrawal
    }

    /// Waits until the host's consent differs from `known`.
    pub(super) async fn differs_from(&self, known: Consent) {
        // This can't fail, because `self` holds the sender.
        let _ = self.choice.subscribe().wait_for(|choice| choice.consent() != known).await;
    }

    fn record(&self, choice: &Choice, consent: Consent) {
        self.for_counts.record(consent);
        for withdrawal in choice.for_reports.iter().filter_map(Weak::upgrade) {
            withdrawal.record(consent);
        }
    }
}

impl Choice {
    fn consent(&self) -> Consent {
        self.final_opt_out.and(self.chosen)
    }
}

/// Latches the strictest consent that the host has set. It stays `Granted` until the host withdraws consent.
pub(super) struct WithdrawalLatch(watch::Sender<Consent>);

impl WithdrawalLatch {
    fn new(consent: Consent) -> Self {
        Self(watch::Sender::new(consent))
    }

    pub(super) fn get(&self) -> Consent {
        *self.0.borrow()
    }

    /// Returns the latched consent and resets the latch.
    pub(super) fn take(&self) -> Consent {
        self.0.send_replace(Consent::Granted)
    }

    pub(super) async fn happened(&self) {
        // This can't fail, because `self` holds the sender.
        let _ = self.0.subscribe().wait_for(|strictest| !strictest.is_granted()).await;
    }

    fn record(&self, consent: Consent) {
        self.0.send_modify(|strictest| *strictest = strictest.and(consent));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OFF: Consent = Consent::opted_out("on the settings page");

    #[test]
    fn brief_opt_out_applies_only_to_reports_in_progress() {
        let choice = HostChoice::new(Consent::Granted);
        let earlier_report = choice.watch_withdrawals();

        choice.set(OFF);
        choice.set(Consent::Granted);
        let later_report = choice.watch_withdrawals();

        assert_eq!(earlier_report.get(), OFF);
        assert_eq!(later_report.get(), Consent::Granted);
    }

    #[test]
    fn take_returns_the_strictest_consent_and_resets_the_latch() {
        let choice = HostChoice::new(Consent::Granted);

        choice.set(OFF);
        choice.set(Consent::unknown("since the setting can't be read"));

        assert_eq!(choice.for_counts.take(), OFF);
        assert_eq!(choice.for_counts.take(), Consent::Granted);
    }

    #[test]
    fn dropped_latches_are_pruned() {
        let choice = HostChoice::new(Consent::Granted);

        for _ in 0..100 {
            drop(choice.watch_withdrawals());
        }

        assert_eq!(choice.choice.borrow().for_reports.len(), 1);
    }
}
