//! The text of the default, multi-line startup notice.

use crate::engine::consent::{Consent, Doubt};
use crate::engine::{Engine, Frequency};
use crate::text::joined;
use crate::{Line, NotSent, Product};

/// In these methods, `obstacle` is the reason why reports can't be logged, if any.
impl Engine {
    pub(super) fn full_notice(&self, consent: Consent, obstacle: Option<&Line>) -> Vec<String> {
        let mut lines = vec![
            "Telemetry".to_owned(),
            "---------".to_owned(),
            self.introduction(obstacle),
            how_to_opt_out(&self.product, consent),
        ];
        if !self.product.page.is_empty() {
            lines.push(format!("For more information visit {}", self.product.page));
        } else if let Some(line) = &self.notice_settings.more_information {
            lines.push(line.clone());
        }

        lines.push(self.where_reports_go(consent, obstacle));
        lines.push(match self.frequency {
            Frequency::Scheduled => format!("Telemetry reports will be collected {}", self.schedule),
            Frequency::Once => "Collecting one telemetry report now".to_owned(),
        });
        lines
    }

    /// Returns only the lines that say whether and where reports are sent.
    pub(super) fn full_notice_summary(&self, consent: Consent, obstacle: Option<&Line>) -> Vec<String> {
        vec![how_to_opt_out(&self.product, consent), self.where_reports_go(consent, obstacle)]
    }

    /// Returns the opening line, which says what is collected and who receives it.
    fn introduction(&self, obstacle: Option<&Line>) -> String {
        let name = self.product.name;

        if let Some(text) = &self.notice_settings.introduction {
            return match (obstacle, self.recipient()) {
                (Some(_), _) => format!("{text} {name} will not send reports."),
                (None, Some(recipient)) => format!("{text} {name} reports to {recipient}."),
                (None, None) => format!("{text} {name} only logs its reports."),
            };
        }

        let handling = match (obstacle, self.recipient()) {
            (Some(_), _) => "not sent".to_owned(),
            (None, Some(recipient)) => format!("collected by {recipient}"),
            (None, None) => "only logged".to_owned(),
        };
        format!(
            "{name} collects usage data in order to improve your experience. The data contains no names, addresses or user content, and is {handling}."
        )
    }

    /// Returns the company name, falling back to the receivers' hostnames, or `None` if there is no receiver.
    fn recipient(&self) -> Option<String> {
        if !self.has_destination() {
            return None;
        }

        // Avoid a double full stop after a name such as "Acme Inc.".
        let company = self.product.company.trim_end_matches('.');
        if !company.is_empty() {
            return Some(company.to_owned());
        }

        Some(self.destination_hosts())
    }

    /// Describes where reports go. The destination is shown even without consent, because consent can change later.
    fn where_reports_go(&self, consent: Consent, obstacle: Option<&Line>) -> String {
        let destinations = joined(self.destinations(), ", ");
        let servers = joined(self.consent.servers(), " or ");

        match (self.why_no_destination(), obstacle) {
            (Some(NotSent::NoEndpoint), _) => {
                "Telemetry reports will not be sent: no endpoint is configured".to_owned()
            }
            (Some(why), _) => format!("Telemetry reports will not be sent: {why}"),
            (None, Some(why)) => format!("Telemetry reports will not be sent: they can't be logged ({why})"),
            (None, None) if !consent.may_be_granted() => {
                format!("Telemetry reports would otherwise be sent to {destinations}")
            }
            (None, None) if servers.is_empty() => format!("Telemetry reports will be sent to {destinations}"),
            (None, None) => format!("Telemetry reports will be sent to {destinations} unless {servers} has opted out"),
        }
    }
}

/// Explains how to opt out or, if consent isn't granted, why not.
fn how_to_opt_out(product: &Product, consent: Consent) -> String {
    let opt_out = product.opt_out;
    match consent {
        Consent::Granted | Consent::Unknown(Doubt::Temporary(_)) => {
            format!("You can opt out of sending telemetry by setting the {opt_out} environment variable to true.")
        }
        Consent::OptedOut(how) => format!("You have opted out of sending telemetry {how}."),
        Consent::Unknown(Doubt::Variable { name }) => format!(
            "No telemetry will be sent, since the {name} environment variable is neither true nor false. To opt out, set it to true."
        ),
        Consent::Unknown(why) => format!(
            "No telemetry will be sent, {why}. You can opt out by setting the {opt_out} environment variable to true."
        ),
    }
}
