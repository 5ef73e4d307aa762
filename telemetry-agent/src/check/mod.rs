//! `telemetry-agent check`: whether reports will be sent, and what can be read of the node.
//!
//! It gathers every setting that bears on sending. Each can have a problem, and the most serious one decides the answer.

mod json;
mod receiver;
mod settings;
mod text;

use std::error::Error;
use std::mem;
use std::process::ExitCode;

use clap::Args;
use telemetry_core::{Consent, Doubt, Report};

use self::receiver::Receiver;
use self::settings::Obstacle;
use crate::findings::{Effect, NodeSummary, Setting};
use crate::options::Options;
use crate::status::LastReports;
use crate::{host, node, output, state};

#[derive(Args, Debug)]
pub(crate) struct CheckOptions {
    /// Print one JSON object: absent (path, reason), consent, consentReason, fix, inputs (decides, name, value),
    /// lastFailure, logged, missing (the number of causes), nextDue, node (endpoint, feeds, reason, state), nodeError, nodeMessages,
    /// optOut, reason, receiver (address, headers, reason, state) and willBeSent.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    options: Options,
}

impl CheckOptions {
    /// Prints whether reports will be sent, and the details behind the answer.
    pub(crate) fn run(&self) -> Result<ExitCode, Box<dyn Error>> {
        let findings = Findings::gather(&self.options)?;
        output::print(&if self.json { json::render(&findings) } else { text::render(&findings) })?;

        // An operator who has opted out, or set no endpoint, does not want reports to be sent. That is no failure.
        match findings.obstacle().map(|obstacle| obstacle.effect) {
            None | Some(Effect::NoEndpoint | Effect::OptOut) => Ok(ExitCode::SUCCESS),
            Some(_) => Ok(ExitCode::from(1)),
        }
    }
}

/// The results for the node, a report, the receiver and the settings.
struct Findings {
    /// `None` if no node is set.
    node: Option<NodeSummary>,
    report: Report,
    consent: Consent,
    is_logged: bool,
    receiver: Receiver,
    last_reports: LastReports,
    settings: Vec<Setting>,
}

impl Findings {
    fn gather(options: &Options) -> Result<Self, Box<dyn Error>> {
        let (builder, node) = node::inspect(host::read_only(options)?, &options.node)?;
        host::dry_run(options, &builder)?;
        output::warn(&host::warnings_of_dry_run(options, &builder));

        // The preview uses up the builder, so its settings are read first.
        let variables = builder.opt_out_variables();
        let third_party_parts = settings::third_party_parts(&builder);
        let preview = host::preview(builder)?;
        let consent = preview.consent();

        let mut receiver = Receiver::probe(options, consent);
        if receiver.address.is_none() && !preview.destinations().is_empty() {
            receiver = Receiver::of_other_sinks(preview.destinations());
        }

        let last_reports = match (state::folder(options)?, &receiver.address) {
            (Some(folder), Some(address)) => LastReports::read(folder, address),
            _ => LastReports::default(),
        };
        if receiver.problem.is_none() {
            receiver.problem = last_reports.obstacle.clone();
        }

        // This is the order of the output.
        let mut node = node.summary(&options.node);
        let mut all_settings = settings::configuration();
        all_settings.extend(variables.iter().map(settings::opt_out_variable));
        if let Some(node) = &mut node {
            all_settings.extend(mem::take(&mut node.settings));
        }
        all_settings.extend(third_party_parts);
        all_settings.extend([settings::endpoint(&receiver), settings::log_level(options), settings::features()]);

        settings::explain_unknown_consent(&mut all_settings, consent);
        settings::advise_pending_restart(&mut all_settings);

        Ok(Self {
            node,
            report: preview.into_report(),
            consent,
            is_logged: options.log.level.has_reports(),
            receiver,
            last_reports,
            settings: all_settings,
        })
    }

    /// What prevents sending, if anything does.
    fn obstacle(&self) -> Option<Obstacle<'_>> {
        settings::obstacle(&self.settings)
    }

    /// Whether the setting with this index is the one that prevents sending.
    fn decides(&self, index: usize) -> bool {
        self.obstacle().is_some_and(|obstacle| obstacle.index == index)
    }

    /// The number of problems to fix.
    fn missing(&self) -> usize {
        let of_node = self.node.as_ref().map_or(0, |node| node.missing);
        let is_consent_a_problem = match self.consent {
            Consent::Granted | Consent::OptedOut(_) => false,
            // If the node can't be read, that explains why its consent is unknown. Both count as one problem.
            Consent::Unknown(Doubt::Source(_) | Doubt::Temporary(_) | Doubt::NoAnswer) => of_node == 0,
            Consent::Unknown(_) => true,
        };

        let others = [self.receiver.problem.is_some(), is_consent_a_problem, !self.is_logged];
        of_node + others.into_iter().filter(|is_problem| *is_problem).count()
    }
}
