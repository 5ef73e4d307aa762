//! The host's choice: the consent that it gives and withdraws while telemetry runs.
//!
//! The host chooses on its own threads, and may take a withdrawal back before telemetry's thread has looked. Such a
//! withdrawal must count all the same, so it is not enough to read the present choice. Whoever must not miss one has a
//! [`Withdrawal`], which remembers it.

use std::sync::{Arc, Weak};

use tokio::sync::watch;

use super::{Consent, OptOut};

/// The host's choice, shared by its handle and telemetry's thread.
pub(crate) struct HostChoice {
    choice: watch::Sender<Choice>,
    /// The withdrawal for which the counts have not been discarded yet.
    pub(super) for_counts: Withdrawal,
}

struct Choice {
    /// Set by `Telemetry::opt_out`. Nothing takes it back.
    final_opt_out: Consent,
    /// The initial consent, or the last value of `Telemetry::set_consent`.
    chosen: Consent,
    /// One for each report or preview in progress.
    for_reports: Vec<Weak<Withdrawal>>,
}

impl HostChoice {
    pub(crate) fn new(initial: Consent) -> Self {
        let choice = Choice { final_opt_out: Consent::Granted, chosen: initial, for_reports: Vec::new() };
        Self { choice: watch::Sender::new(choice), for_counts: Withdrawal::new(initial) }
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

    /// A withdrawal that begins with the present choice, and records all later ones.
    pub(super) fn watch_withdrawals(&self) -> Arc<Withdrawal> {
        let withdrawal = Arc::new(Withdrawal::new(Consent::Granted));

        // Reading and registering happen under one lock, so that no choice falls between them.
        self.choice.send_modify(|choice| {
            withdrawal.record(choice.consent());
            choice.for_reports.retain(|report| report.strong_count() > 0);
            choice.for_reports.push(Arc::downgrade(&withdrawal));
        });
        withdrawal
    }

    /// Completes when the choice is not `known`.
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

/// The strictest choice since some moment. It is `Granted` for as long as the host has withdrawn nothing.
pub(super) struct Withdrawal(watch::Sender<Consent>);

impl Withdrawal {
    fn new(consent: Consent) -> Self {
        Self(watch::Sender::new(consent))
    }

    pub(super) fn get(&self) -> Consent {
        *self.0.borrow()
    }

    /// Returns the strictest choice so far, and begins again.
    pub(super) fn take(&self) -> Consent {
        self.0.send_replace(Consent::Granted)
    }

    /// Completes when the host has withdrawn its consent.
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
    fn a_withdrawal_counts_for_reports_that_have_begun_even_if_it_is_taken_back() {
        let choice = HostChoice::new(Consent::Granted);
        let earlier_report = choice.watch_withdrawals();

        choice.set(OFF);
        choice.set(Consent::Granted);
        let later_report = choice.watch_withdrawals();

        assert_eq!(earlier_report.get(), OFF);
        assert_eq!(later_report.get(), Consent::Granted);
    }

    #[test]
    fn the_counts_see_the_strictest_withdrawal_once() {
        let choice = HostChoice::new(Consent::Granted);

        choice.set(OFF);
        choice.set(Consent::unknown("since the setting can't be read"));

        assert_eq!(choice.for_counts.take(), OFF);
        assert_eq!(choice.for_counts.take(), Consent::Granted);
    }

    #[test]
    fn reports_that_have_ended_are_forgotten() {
        let choice = HostChoice::new(Consent::Granted);

        for _ in 0..100 {
            drop(choice.watch_withdrawals());
        }

        assert_eq!(choice.choice.borrow().for_reports.len(), 1);
    }
}
