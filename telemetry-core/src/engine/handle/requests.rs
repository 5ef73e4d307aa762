//! The host's requests to the telemetry thread: report, preview or stop.
//!
//! Requests are coalesced, so there is no queue to fill up: all pending requests of one kind share a single reply.

use std::time::{Duration, Instant};

use tokio::sync::watch;
use tokio::time::sleep;

use super::reply::Reply;
use super::status::{Preview, PreviewError};
use crate::{NotSent, Outcome};

/// The pending requests, shared between the host's handle and the telemetry thread.
pub(in crate::engine) struct Requests(watch::Sender<RequestState>);

struct RequestState {
    is_stopped: bool,
    reports: Mailbox<Outcome>,
    previews: Mailbox<Result<Preview, PreviewError>>,
    /// The earliest time at which the host may request a report, or `None` if there is no limit.
    reports_allowed_at: Option<Instant>,
}

/// Methods called by the host.
impl Requests {
    pub(in crate::engine) fn new() -> Self {
        Self(watch::Sender::new(RequestState {
            is_stopped: false,
            reports: Mailbox::new(),
            previews: Mailbox::new(),
            reports_allowed_at: None,
        }))
    }

    pub(in crate::engine) fn stop(&self) {
        self.0.send_modify(|state| state.is_stopped = true);
    }

    /// Requests a report, subject to the rate limit.
    pub(in crate::engine) fn report(&self) -> Reply<Outcome> {
        if let Some(refusal) = self.too_frequent() {
            return Reply::ready(refusal);
        }

        let mut reply = Reply::pending();
        self.0.send_modify(|state| reply = state.reports.request());
        reply
    }

    pub(in crate::engine) fn preview(&self) -> Reply<Result<Preview, PreviewError>> {
        let mut reply = Reply::pending();
        self.0.send_modify(|state| reply = state.previews.request());
        reply
    }
}

/// Methods called on the telemetry thread.
///
/// Replies are cloned and completed outside the lock, because the woken host may immediately make another request.
impl Requests {
    pub(in crate::engine) fn is_stopped(&self) -> bool {
        self.0.borrow().is_stopped
    }

    pub(in crate::engine) async fn stopped(&self) {
        self.until(|state| state.is_stopped).await;
    }

    /// Runs `work`, or returns `None` if a stop request cancels it. If already stopped, `work` is never polled.
    pub(in crate::engine) async fn unless_stopped<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        if self.is_stopped() {
            return None;
        }
        tokio::select! {
            value = work => Some(value),
            () = self.stopped() => None,
        }
    }

    /// Like [`Requests::unless_stopped`], but gives `work` a grace period after the stop request.
    pub(in crate::engine) async fn with_grace<T>(&self, grace: Duration, work: impl Future<Output = T>) -> Option<T> {
        let time_is_up = async {
            self.stopped().await;
            sleep(grace).await;
        };
        tokio::select! {
            biased;
            value = work => Some(value),
            () = time_is_up => None,
        }
    }

    /// Waits for a report request and marks it as in progress.
    pub(in crate::engine) async fn take_report(&self) {
        loop {
            self.until(|state| state.reports.has_request).await;
            self.0.send_modify(|state| state.reports.take());

            // Recheck the rate limit, because another report may have finished since the request was made.
            let Some(refusal) = self.too_frequent() else { return };
            self.complete_report(refusal);
        }
    }

    /// Completes the report request in progress, if any.
    pub(in crate::engine) fn complete_report(&self, outcome: Outcome) {
        let reply = self.0.borrow().reports.in_progress.clone();
        reply.complete(outcome);
    }

    /// Waits for a preview request and marks it as in progress.
    pub(in crate::engine) async fn take_preview(&self) {
        self.until(|state| state.previews.has_request).await;
        self.0.send_modify(|state| state.previews.take());
    }

    pub(in crate::engine) fn complete_preview(&self, preview: Preview) {
        let reply = self.0.borrow().previews.in_progress.clone();
        reply.complete(Ok(preview));
    }

    pub(in crate::engine) fn allow_reports_at(&self, allowed_at: Option<Instant>) {
        self.0.send_modify(|state| state.reports_allowed_at = allowed_at);
    }

    /// Completes all outstanding requests with `Stopped`. Later requests get the same, already completed reply.
    pub(in crate::engine) fn end(&self) {
        self.allow_reports_at(None);

        let reports = self.0.borrow().reports.replies();
        for reply in reports {
            reply.complete(Outcome::not_collected(NotSent::Stopped));
        }

        let previews = self.0.borrow().previews.replies();
        for reply in previews {
            reply.complete(Err(PreviewError::Stopped));
        }
    }

    /// Returns a `TooFrequent` outcome if report requests are currently rate-limited.
    fn too_frequent(&self) -> Option<Outcome> {
        let allowed_at = self.0.borrow().reports_allowed_at?;
        (allowed_at > Instant::now()).then(|| Outcome::not_collected(NotSent::TooFrequent { allowed_at }))
    }

    async fn until(&self, condition: impl Fn(&RequestState) -> bool) {
        // This can't fail, because `self` holds the sender.
        let _ = self.0.subscribe().wait_for(condition).await;
    }
}

/// Coalesces requests of one kind.
struct Mailbox<T> {
    has_request: bool,
    /// The reply shared by the requests that are still waiting.
    next: Reply<T>,
    /// The reply shared by the requests in progress.
    in_progress: Reply<T>,
}

impl<T> Mailbox<T> {
    fn new() -> Self {
        Self { has_request: false, next: Reply::pending(), in_progress: Reply::pending() }
    }

    fn request(&mut self) -> Reply<T> {
        self.has_request = true;
        self.next.clone()
    }

    fn take(&mut self) {
        self.has_request = false;
        self.in_progress = std::mem::replace(&mut self.next, Reply::pending());
    }

    fn replies(&self) -> [Reply<T>; 2] {
        [self.in_progress.clone(), self.next.clone()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn rate_limit_applies_to_already_pending_requests() {
        let requests = Requests::new();
        let reply = requests.report();
        requests.allow_reports_at(Some(Instant::now() + Duration::from_hours(1)));

        let refusal = tokio::select! {
            biased;
            () = requests.take_report() => panic!("it is allowed"),
            refusal = reply => refusal,
        };
        assert_eq!(refusal.status().name(), "too_frequent");
    }

    #[tokio::test]
    async fn requests_are_coalesced_until_the_report_starts() {
        let requests = Requests::new();
        let first = requests.report();
        let second = requests.report();

        requests.take_report().await;
        let during_the_report = requests.report();
        requests.complete_report(Outcome::not_collected(NotSent::Empty));

        requests.end();
        let after_the_end = requests.report();

        assert_eq!(first.await.status().name(), "empty");
        assert_eq!(second.await.status().name(), "empty");
        assert_eq!(during_the_report.await.status().name(), "stopped");
        assert_eq!(after_the_end.await.status().name(), "stopped");
    }
}
