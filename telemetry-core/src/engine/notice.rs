//! The notice, which every log gets before the first report, and warnings about the configuration.

use super::consent::variables::Product;
use super::consent::{Consent, Doubt};
use super::log::Log;
use super::{Engine, Frequency};
use crate::text::{HumanDuration, joined};
use crate::{CatalogueField, DeliveryStatus, Destination, Line, LogEvent, NotSent, Notice, Outcome};

impl Engine {
    /// Logs the notice and the configuration warnings, if that has not happened yet. The notice follows again when reports can be
    /// logged, if it said that they can't.
    pub(crate) async fn disclose(&self, consent: Consent, log: &mut Log<'_>) -> Result<(), NotSent> {
        let is_noticed = self.noticed_after.get().is_some();
        if is_noticed && !self.is_unlogged.get() {
            return Ok(());
        }
        let obstacle = log.obstacle(&self.sinks).await;
        if is_noticed && obstacle.is_some() {
            return Ok(());
        }
        self.is_unlogged.set(obstacle.is_some());
        let after = self.started.elapsed();
        let result = log.notify(LogEvent::Notice(notice(self, consent, obstacle))).await;
        if result.is_taken() {
            self.noticed_after.set(Some(after));
            self.state.note_fields(&self.fields());
        }
        for warning in &self.config_warnings {
            let is_new = self.warnings.failed(warning);
            if is_new && !log.notify(LogEvent::Warning(warning.clone())).await.is_taken() {
                // The next notice repeats it.
                self.warnings.recovered(warning);
            }
        }
        if !result.is_taken() {
            return Err(result.not_taken());
        }
        log.warn_of_failures().await;
        Ok(())
    }

    /// Logs that the host has changed its consent, if neither the notice nor an outcome has said it.
    pub(crate) async fn log_consent(&self) {
        let change = self.consent.take_change();
        let Some(consent) = change.filter(|_| self.noticed_after.get().is_some()) else { return };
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

    /// Logs one warning for each setting that nothing has read. Settings for sinks wait for the first sent report, because sinks open
    /// only then.
    pub(crate) async fn warn_of_unread_settings(&self, outcome: &Outcome, log: &mut Log<'_>) {
        let is_sent = matches!(outcome.status, DeliveryStatus::Sent(_));
        for (setting, _) in self.settings.unread().filter(|(_, is_for_sinks)| is_sent || !is_for_sinks) {
            let warning = Line::new(format_args!(
                "no section or channel reads the telemetry setting {setting}: link the crate that does, or remove the setting"
            ));
            log.warn(setting, Some(warning)).await;
        }
    }
}

/// `obstacle` is why no report can be logged.
fn notice(engine: &Engine, consent: Consent, obstacle: Option<Line>) -> Notice {
    let mut lines = text(engine, consent, obstacle.as_ref());
    lines.push(where_reports_go(engine, consent, obstacle));
    lines.push(match engine.frequency {
        Frequency::Scheduled => Line::new(format_args!("Telemetry reports are made {}", engine.schedule)),
        Frequency::Once => Line::from("One telemetry report is made now"),
    });
    lines.extend(held_back(engine));
    let next_due = engine.by_clock(engine.next_due.get()).map(|(time, _)| time);
    Notice { lines: lines.into(), parts: engine.registry.lines().into(), is_taken: false, next_due }
}

/// One line for each field that is held back, with its meaning and reason.
fn held_back(engine: &Engine) -> Vec<Line> {
    let exclusions = engine.present_exclusions();
    let line = |field: CatalogueField| {
        let left = HumanDuration::until(exclusions.held_back_until(&field.path)?);
        let CatalogueField { path, meaning, reason, .. } = field;
        let reason = reason.unwrap_or_default();
        Some(Line::new(format_args!(
            "Telemetry field {path} is new, and held back for another {left}: {meaning} {reason}"
        )))
    };
    engine.catalogue().fields().filter_map(line).collect()
}

fn text(engine: &Engine, consent: Consent, obstacle: Option<&Line>) -> Vec<Line> {
    let Product { name, page, .. } = &engine.product;
    let recipient = recipient(engine).filter(|_| obstacle.is_none());
    let introduction = match (&engine.introduction, recipient, obstacle) {
        (Some(text), Some(recipient), _) => format!("{text} {name} reports to {recipient}."),
        (Some(text), None, None) => format!("{text} {name} only logs its reports."),
        (Some(text), None, Some(_)) => format!("{text} {name} sends no reports."),
        (None, recipient, _) => {
            let unsent = if obstacle.is_some() { "not sent" } else { "only logged" };
            let fate = recipient.map_or_else(|| unsent.to_owned(), |recipient| format!("collected by {recipient}"));
            format!(
                "{name} collects usage data in order to improve your experience. The data has no names, content or addresses, and is {fate}."
            )
        }
    };
    let page = (!page.is_empty()).then(|| format!("For more information visit {page}"));
    let lines = ["Telemetry".to_owned(), "---------".to_owned(), introduction, choice(&engine.product, consent)];
    lines.into_iter().chain(page).map(Line::from).collect()
}

/// The company that gets the reports, or else the hosts of the receivers. `None` without a receiver.
fn recipient(engine: &Engine) -> Option<String> {
    if engine.nowhere().is_some() {
        return None;
    }
    let company = engine.product.company.trim_end_matches('.');
    let hosts: Vec<_> = engine.registry.destinations().filter_map(Destination::host).collect();
    let recipient = if company.is_empty() { hosts.join(", ") } else { company.to_owned() };
    Some(recipient).filter(|recipient| !recipient.is_empty())
}

/// How to opt out, or who opted out, or why consent is unknown.
fn choice(product: &Product, consent: Consent) -> String {
    let opt_out = product.opt_out;
    match consent {
        Consent::Granted | Consent::Unknown(Doubt::Temporary(_)) => {
            format!("You can opt out of sending telemetry by setting the {opt_out} environment variable to true.")
        }
        Consent::OptedOut(how) => format!("You have opted out of sending telemetry {how}."),
        Consent::Unknown(Doubt::Variable { name }) => format!(
            "No telemetry is sent, since the {name} environment variable is neither true nor false; opt out by setting it to true."
        ),
        Consent::Unknown(why) => format!(
            "No telemetry is sent, {why}. You can opt out by setting the {opt_out} environment variable to true."
        ),
    }
}

/// Names the destination even without consent, because consent can change later.
fn where_reports_go(engine: &Engine, consent: Consent, obstacle: Option<Line>) -> Line {
    let (destinations, servers) = (joined(engine.destinations(), ", "), joined(engine.consent.servers(), " or "));
    Line::from(match (engine.nowhere(), obstacle) {
        (Some(NotSent::NoEndpoint), _) => "Telemetry reports go nowhere: no endpoint is configured".to_owned(),
        (Some(why), _) => format!("Telemetry reports go nowhere: {why}"),
        (None, Some(why)) => format!("Telemetry reports go nowhere, because they can't be logged: {why}"),
        (None, None) if !consent.may_be_granted() => format!("Telemetry reports would otherwise go to {destinations}"),
        (None, None) if servers.is_empty() => format!("Telemetry reports go to {destinations}"),
        (None, None) => format!("Telemetry reports go to {destinations}, unless {servers} is opted out"),
    })
}
