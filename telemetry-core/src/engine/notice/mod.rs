//! The notice, which every log gets before the first report, and warnings about the configuration.
//!
//! A notice that a local sink has *taken* is not always one that the operator *sees*: the report history takes it even if
//! the filter of the host's [main log](crate::LocalSink::IS_MAIN_LOG) hides it. Such a hidden notice goes to standard
//! error, but only once it is clear that reports will be sent.

mod full;
mod one_line;

use std::io::{self, Write};
use std::time::Duration;

use super::Engine;
use super::consent::Consent;
use super::log::Log;
use super::sink_thread::why_unanswered;
use super::worker::{CALL_TIMEOUT, InFlight};
use crate::sink::Opener;
use crate::text::{HumanDuration, joined};
use crate::{CatalogueField, DeliveryStatus, Destination, Line, LogEvent, NotSent, Notice, Outcome};

/// What the engine remembers of the notices that a log has taken.
#[derive(Clone, Copy)]
pub(super) struct LoggedNotice {
    /// How long after the start the first one was logged.
    pub(super) delay: Duration,
    /// Whether the last one said that nothing is sent, without saying where reports would go.
    is_provisional: bool,
    /// Whether the last one is neither in the main log nor on standard error.
    is_hidden: bool,
}

impl Engine {
    /// Logs the notice at the start. If reports would be sent, it makes sure that the operator sees something.
    pub(super) async fn log_first_notice(&self, consent: Consent, log: &mut Log<'_>) {
        let logged = self.log_notice(consent, log).await;
        if !consent.may_be_granted() || !self.has_destination() {
            return;
        }

        // Without this line, a vendor who forgot the log would never learn why no report arrives.
        if let Err(NotSent::NotLogged(why)) = &logged {
            let why = if why.as_str().is_empty() { "no log sink is linked" } else { why.as_str() };
            let _ = self.write_to_stderr(format!("Telemetry sends nothing until a log takes its notice: {why}")).await;
        }

        // In all other cases, and after an error, the first report that is sent shows the notice.
        let is_final = self.logged_notice.get().is_some_and(|notice| !notice.is_provisional);
        if is_final && consent.is_granted() && !log.has_failed() {
            let _ = self.show_hidden_notice(log).await;
        }
    }

    /// Logs the notice and the configuration warnings, unless the log has them already.
    ///
    /// A provisional notice is followed by another one when its reason has passed.
    pub(super) async fn log_notice(&self, consent: Consent, log: &mut Log<'_>) -> Result<(), NotSent> {
        let earlier = self.logged_notice.get();
        if earlier.is_some_and(|notice| !notice.is_provisional) {
            return Ok(());
        }

        // The full notice names the destination even without consent. One line has no room for that.
        let obstacle = log.obstacle(&self.sink_cx).await;
        let is_provisional = obstacle.is_some() || (self.own_opt_out.is_some() && !consent.is_granted());
        if earlier.is_some() && is_provisional {
            return Ok(());
        }

        let delay = earlier.map_or_else(|| self.started.elapsed(), |notice| notice.delay);
        let answers = log.notify(LogEvent::Notice(self.notice(consent, obstacle.as_ref()))).await;
        if answers.is_taken() {
            self.logged_notice.set(Some(LoggedNotice { delay, is_provisional, is_hidden: answers.is_hidden() }));
            self.state.note_fields(&self.field_paths());
        }

        // Observers get the warnings even if no log took the notice.
        self.log_config_warnings(log).await;
        if !answers.is_taken() {
            return Err(answers.not_logged());
        }
        log.warn_of_failures().await;
        Ok(())
    }

    /// Shows a notice that the main log has not taken: in that log if it takes it now, or else on standard error.
    ///
    /// Call it only if reports will be sent, because that is what the notice says.
    pub(super) async fn show_hidden_notice(&self, log: &mut Log<'_>) -> Result<(), NotSent> {
        let Some(logged) = self.logged_notice.get().filter(|notice| notice.is_hidden) else { return Ok(()) };

        let notice = self.notice(Consent::Granted, None);
        let text = joined(notice.lines(), "\n");
        if !log.notify_main_log(LogEvent::Notice(notice)).await {
            self.write_to_stderr(text).await.map_err(|why| {
                NotSent::LogFailed(Line::new(format_args!("the notice can't be written to standard error: {why}")))
            })?;
        }

        self.logged_notice.set(Some(LoggedNotice { is_hidden: false, ..logged }));
        Ok(())
    }

    /// Logs that the host has changed its choice, if neither the notice nor an outcome says it.
    pub(super) async fn log_consent_change(&self) {
        let Some(consent) = self.consent.take_change() else { return };
        // Nothing may come before the notice, and the notice will name the present consent.
        if self.logged_notice.get().is_none() {
            return;
        }

        let logging = async {
            let mut log = self.open_log().await;
            let line = Line::new(format_args!("Telemetry consent has changed: {consent}"));
            log.notify(LogEvent::Consent(line)).await;
            log.end().await;
        };
        tokio::select! {
            () = logging => {}
            () = self.requests.stopped() => {}
        }
    }

    /// Logs one warning for each remote sink that knows already that sending would fail.
    pub(super) async fn warn_of_remote_obstacles(&self, log: &mut Log<'_>) {
        for sink in &self.registry.sinks {
            let Opener::Remote { obstacle, .. } = sink.opener else { continue };
            let Some(destination) = sink.destination() else { continue };

            let cx = self.sink_cx.clone();
            let answer = self.threads.call("check", &InFlight::default(), CALL_TIMEOUT, async move || obstacle(&cx));
            if let Ok(Some(why)) = answer.await {
                let warning = Line::new(format_args!("Telemetry reports can't be sent to {destination}: {why}"));
                log.notify(LogEvent::Warning(warning)).await;
            }
        }
    }

    /// Logs one warning for each setting that nothing has read.
    pub(super) async fn warn_of_unread_settings(&self, outcome: &Outcome, log: &mut Log<'_>) {
        let is_sent = matches!(outcome.status, DeliveryStatus::Sent(_));
        for setting in self.settings.unread() {
            // Remote sinks are opened only to send, so until then they had no chance to read their settings.
            if setting.is_for_sinks && !is_sent {
                continue;
            }

            let name = setting.name;
            let warning = Line::new(format_args!(
                "no provider or sink reads the telemetry setting {name}: link the crate that does, or remove the setting"
            ));
            log.warn(name, Some(warning)).await;
        }
    }

    async fn log_config_warnings(&self, log: &mut Log<'_>) {
        for warning in &self.config_warnings {
            if !self.warnings.record_failure(warning) {
                continue;
            }

            // A warning that no log took is forgotten, so that the next notice repeats it.
            let answers = log.notify(LogEvent::Warning(warning.clone())).await;
            if !answers.is_taken() {
                self.warnings.record_recovery(warning);
            }
        }
    }

    /// Writes on another thread, because a pipe that nobody reads would block this one.
    async fn write_to_stderr(&self, text: String) -> Result<(), Line> {
        // `eprintln!` would panic if the stream is closed.
        let write = async move || writeln!(io::stderr(), "{text}");

        match self.threads.call("notice", &self.writing_to_stderr, CALL_TIMEOUT, write).await {
            Ok(written) => written.map_err(Line::new),
            Err(cause) => Err(why_unanswered(&cause)),
        }
    }
}

/// The content of the notice.
impl Engine {
    /// `obstacle` is why no report can be logged.
    fn notice(&self, consent: Consent, obstacle: Option<&Line>) -> Notice {
        let mut lines = match &self.own_opt_out {
            Some(own_opt_out) => vec![self.one_line_notice(own_opt_out, consent, obstacle)],
            None => self.full_notice(consent, obstacle),
        };
        lines.extend(self.held_back_fields());

        Notice {
            lines: lines.into_iter().map(Line::from).collect(),
            parts: self.registry.parts().into(),
            is_taken: false,
            next_due: self.next_due_time().map(|due| due.time),
        }
    }

    fn destination_hosts(&self) -> String {
        // A socket has no host, so its path stands for whoever listens there.
        let host =
            |destination: &Destination| destination.host().map_or_else(|| destination.to_string(), str::to_owned);
        joined(self.registry.destinations().map(host), ", ")
    }

    /// One line for each field that is held back, with its meaning and reason.
    fn held_back_fields(&self) -> Vec<String> {
        let exclusions = self.present_exclusions();

        let mut lines = Vec::new();
        for CatalogueField { path, meaning, reason, .. } in self.catalogue().fields() {
            let Some(until) = exclusions.held_back_until(&path) else { continue };
            let left = HumanDuration::until(until);
            let reason = reason.unwrap_or_default();
            lines.push(format!("Telemetry field {path} is new, and held back for another {left}: {meaning} {reason}"));
        }
        lines
    }
}
