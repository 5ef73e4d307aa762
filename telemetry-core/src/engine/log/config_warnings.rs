//! Warnings about the host's configuration. Each is logged as soon as the engine can detect the problem.

use super::Log;
use crate::engine::Engine;
use crate::engine::threads::worker::{CALL_TIMEOUT, InFlight};
use crate::sink::erased::Opener;
use crate::{DeliveryStatus, Line, LogEvent, Outcome};

impl Engine {
    /// Logs the configuration problems that the builder found. They appear after the startup notice.
    pub(in crate::engine) async fn log_config_warnings(&self, log: &mut Log<'_>) {
        for warning in &self.config_warnings {
            if !self.warnings.record_failure(warning) {
                continue;
            }

            // If no sink accepts the warning, clear it so that it is repeated after the next notice.
            let results = log.notify(LogEvent::Warning(warning.clone())).await;
            if !results.is_accepted() {
                self.warnings.record_recovery(warning);
            }
        }
    }

    /// Logs a warning for each remote sink that already expects sending to fail.
    pub(in crate::engine) async fn warn_of_remote_obstacles(&self, log: &mut Log<'_>) {
        for sink in &self.registry.sinks {
            let Opener::Remote { obstacle, .. } = sink.opener else { continue };
            let Some(destination) = sink.destination() else { continue };

            let cx = self.sink_cx.clone();
            let call = self.threads.call("check", &InFlight::default(), CALL_TIMEOUT, async move || obstacle(&cx));
            if let Ok(Some(why)) = call.await {
                let warning = Line::new(format_args!("Telemetry reports can't be sent to {destination}: {why}"));
                log.notify(LogEvent::Warning(warning)).await;
            }
        }
    }

    /// Logs one warning for each setting that nothing has read.
    pub(in crate::engine) async fn warn_of_unread_settings(&self, outcome: &Outcome, log: &mut Log<'_>) {
        let is_sent = matches!(outcome.status, DeliveryStatus::Sent(_));
        for setting in self.settings.unread() {
            // Remote sinks are opened only when sending, so they may not have read their settings yet.
            if setting.is_for_sinks && !is_sent {
                continue;
            }

            let name = setting.name;
            let warning = Line::new(format_args!(
                "Ignoring the telemetry setting {name}: no provider or sink in this program has read it"
            ));
            log.warn(name, warning).await;
        }
    }
}
