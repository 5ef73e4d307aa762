//! Finds configuration errors, and starts telemetry, or makes a single preview or report.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Instant;

use tokio::sync::Mutex;

use super::Builder;
use crate::engine::config_error::{ConfigError, ConfigErrors};
use crate::engine::consent::gate::{ConsentGate, ConsentSource};
use crate::engine::consent::variables::{self, Decision, OptOutVariable};
use crate::engine::consent::{Consent, Doubt, OptOut};
use crate::engine::counters::Counters;
use crate::engine::handle::Telemetry;
use crate::engine::registry::{ChannelAnswer, RegisteredSink, ask_channels};
use crate::engine::requests::Requests;
use crate::engine::schedule::NextDue;
use crate::engine::state::State;
use crate::engine::status::{Preview, PreviewError};
use crate::engine::worker::WorkerThreads;
use crate::engine::{Engine, Frequency, Warnings, run};
use crate::sink::Opener;
use crate::text::joined;
use crate::{Context, Declaration, Line, NotSent, Outcome, SinkContext};

impl Builder {
    /// Finds configuration errors. Asks remote sinks where they send, and local ones whether they can be used, which takes at
    /// most 10 s. Call it after you have set up the log.
    ///
    /// [`Builder::start`] never fails: it omits the affected parts and logs one warning for each.
    ///
    /// # Errors
    ///
    /// All errors that were found.
    pub fn check(&self) -> Result<(), ConfigErrors> {
        let (openers, cx) = (self.registry.openers(), SinkContext::new(self.settings.clone()));
        let answers = run::with_threads(async |threads| ask_channels(&openers, |_| true, &cx, &threads).await);
        // A sink that does not answer is no error in the configuration. `start` logs why.
        let answers = answers.unwrap_or_default().into_iter().map(|answer| answer.unwrap_or((Ok(None), None)));
        let answers: Vec<_> = answers.collect();
        let errors = [self.config_errors(&answers), self.log_errors(&answers)].concat();
        if errors.is_empty() { Ok(()) } else { Err(ConfigErrors(errors)) }
    }

    /// Each sink with its crate, such as `Journal (acme-journal 1.0.0)`.
    #[doc(hidden)]
    pub fn channels(&self) -> impl Iterator<Item = Line> {
        self.registry.sinks.iter().map(Line::new)
    }

    fn config_errors(&self, answers: &[ChannelAnswer]) -> Vec<ConfigError> {
        let mut errors = self.given_twice.clone();
        errors.extend(self.registry.config_errors());
        if self.registry.providers.is_empty() {
            errors.push(ConfigError::NothingLinked);
        }
        if !self.registry.sinks.iter().any(RegisteredSink::is_local) {
            errors.push(ConfigError::NoLocalChannel);
        }
        let unheard = self.sources.sections().filter(|section| !self.registry.collects(section.name()));
        errors.extend(
            unheard.map(|section| ConfigError::NotCollected { name: section.name(), origin: section.origin() }),
        );
        errors.extend(self.exclusions.config_errors(&self.all_declarations()));
        let remote = self.registry.sinks.iter().zip(answers).filter(|(sink, _)| !sink.is_local());
        errors.extend(remote.filter_map(|(sink, (resolved, _))| match resolved {
            Ok(Some(destination)) if self.schedule.forbids(destination) => {
                Some(ConfigError::TooFrequent { destination: destination.clone() })
            }
            Ok(_) => None,
            Err(why) => Some(ConfigError::UnusableChannel { channel: Line::new(sink), why: why.clone() }),
        }));
        errors
    }

    /// An error for each log that can't be used, and one if all have an obstacle.
    fn log_errors(&self, answers: &[ChannelAnswer]) -> Vec<ConfigError> {
        let logs = || self.registry.sinks.iter().zip(answers).filter(|(sink, _)| sink.is_local());
        let unusable = logs().filter_map(|(sink, (checked, _))| {
            let why = checked.as_ref().err()?;
            Some(ConfigError::UnusableLog { why: Line::new(format_args!("{sink}: {why}")) })
        });
        let obstacles: Option<Vec<_>> = logs().map(|(_, (_, obstacle))| obstacle.as_ref()).collect();
        let hidden = obstacles.filter(|obstacles| !obstacles.is_empty());
        let hidden = hidden.map(|obstacles| ConfigError::HiddenLog { why: Line::new(joined(obstacles, ", ")) });
        unusable.chain(hidden).collect()
    }

    /// All sections of this program, including those with errors.
    fn all_declarations(&self) -> Vec<Declaration> {
        self.registry.providers.iter().map(|part| part.declaration).collect()
    }
}

impl Builder {
    /// The consent that the host and the variables express. Does not ask the host's consent sources, which run before
    /// each report.
    #[doc(hidden)]
    #[must_use]
    pub fn decided(&self) -> Consent {
        self.decision().and(self.initial_consent).consent
    }

    /// The variables that can opt out of this host's telemetry, set or not.
    #[doc(hidden)]
    #[must_use]
    pub fn opt_out_variables(&self) -> Vec<OptOutVariable> {
        variables::read(&self.product, &self.variables)
    }

    /// Starts telemetry on its own thread and returns at once.
    ///
    /// Without consent, reports are still composed and logged. If the process has no threads or file descriptors
    /// left, telemetry does not run, and [`Status::is_running`](crate::Status::is_running) is false.
    pub fn start(mut self) -> Telemetry {
        if let Some(directory) = self.state_dir.clone() {
            let source = async move |_: &Context| directory.consent().await;
            self.consent_sources.push(ConsentSource::new(None, source));
        }
        let (decision, installation) = (self.decision(), Arc::clone(&self.installation));
        let requests = Arc::new(Requests::new(self.initial_consent));
        let (consent, is_disabled, asked) = (decision.consent, self.is_disabled, Arc::clone(&requests));
        let engine = async move |threads| self.engine(decision, asked, Frequency::Scheduled, threads).await;
        run::spawn(consent, requests, installation, (!is_disabled).then_some(engine))
    }

    /// Composes the report that would be sent now. Opens no sink and writes nothing. Takes up to 10 s.
    ///
    /// # Errors
    ///
    /// [`PreviewError::NoThread`] if the process has no threads or file descriptors left.
    #[doc(alias = "dry run")]
    pub fn preview(self) -> Result<Preview, PreviewError> {
        let (decision, requests) = self.final_decision();
        let asked = Arc::clone(&requests);
        run::preview(&requests, async move |threads| self.engine(decision, asked, Frequency::Scheduled, threads).await)
    }

    /// Makes one report now and waits for its outcome: logs the notice and the report, and sends it if consent is
    /// granted.
    ///
    /// For a command that tests the way to a receiver. Servers use [`Telemetry::report_now`]. If the schedule was
    /// [resumed](crate::Schedule::resumed) within an hour of the last report and a receiver is on another machine, it
    /// collects nothing and returns [`NotSent::TooFrequent`](crate::NotSent::TooFrequent).
    ///
    /// With a busy receiver this takes minutes. Complete `stop` to end it early; the outcome then says how far it
    /// came. [`std::future::pending`] never stops it.
    #[must_use = "it says whether the report was sent"]
    pub fn report_once(self, stop: impl Future<Output = ()> + Send) -> Outcome {
        let (decision, requests) = self.final_decision();
        if self.is_disabled {
            return Outcome::not_made(NotSent::OptedOut(Line::new(OptOut::Host)));
        }
        let asked = Arc::clone(&requests);
        let engine = async move |threads| self.engine(decision, asked, Frequency::Once, threads).await;
        run::report_once(&requests, engine, stop)
    }

    fn decision(&self) -> Decision {
        Decision::read(&self.product, &self.variables, self.host)
    }

    /// The decision for a single report or preview, during which the host can't change its choice.
    fn final_decision(&self) -> (Decision, Arc<Requests>) {
        (self.decision().and(self.initial_consent), Arc::new(Requests::new(Consent::Granted)))
    }

    /// Checks and sorts the configuration, on telemetry's own thread. Continues what earlier runs began.
    async fn engine(
        self,
        decision: Decision,
        requests: Arc<Requests>,
        frequency: Frequency,
        threads: WorkerThreads,
    ) -> Engine {
        let sinks = SinkContext::new(self.settings.clone());
        // Local sinks say it when they open. Until then, a dead disk delays nothing.
        let is_remote = |opener: &Opener| matches!(opener, Opener::Remote { .. });
        let answers = ask_channels(&self.registry.openers(), is_remote, &sinks, &threads).await;
        let answers: Vec<_> = answers.into_iter().map(|answer| answer.unwrap_or_else(|why| (Err(why), None))).collect();
        let Decision { consent, warnings: mut config_warnings } = decision;
        config_warnings.extend(self.config_errors(&answers).iter().map(Line::new));
        if cfg!(panic = "abort") {
            let warning = "this program is built with panic = \"abort\": a provider or a sink that panics ends it";
            config_warnings.push(Line::from(warning));
        }
        let is_understood = self.exclusions.config_errors(&self.all_declarations()).is_empty();
        let doubt = if is_understood { Consent::Granted } else { Consent::Unknown(Doubt::UnknownPath) };
        let (consent, warnings) = (consent.and(doubt), Warnings::default());
        // The warnings of the configuration name the variable or the path.
        warnings.check("consent", matches!(consent, Consent::Unknown(_)));
        let (mut registry, installation) = (self.registry, self.installation);
        registry.set_destinations(answers, self.schedule);
        let absent = registry.remove_conflicts();
        let counters = Counters::new(&registry.providers);
        let state = State::open(self.state_dir, Arc::clone(&installation), counters, &threads).await;
        let schedule = match frequency {
            Frequency::Scheduled => self.schedule.or_resumed(state.since_last_report()).having_waited(state.waited()),
            Frequency::Once => self.schedule,
        };
        let mut engine = Engine {
            product: self.product,
            introduction: self.introduction,
            frequency,
            schedule,
            next_due: NextDue::from_now(&schedule),
            skips_waits: self.skips_waits,
            consent: ConsentGate::new(consent, self.consent_sources, Arc::clone(&requests)),
            requests,
            cx: Context::new(self.settings.clone(), self.sources, move || installation.id()),
            settings: self.settings,
            sinks,
            registry,
            absent,
            exclusions: self.exclusions,
            server_uptime: self.server_uptime,
            state,
            threads,
            collecting: Mutex::default(),
            warnings,
            config_warnings,
            started: Instant::now(),
            noticed_after: Cell::default(),
            is_unlogged: Cell::default(),
        };
        hold_back_new_fields(&mut engine);
        engine
    }
}

/// Holds back the fields that an upgrade added. A receiver on this machine gets them at once, because it is for trying them out.
fn hold_back_new_fields(engine: &mut Engine) {
    if engine.is_elsewhere() || engine.registry.destinations().next().is_none() {
        for (path, until) in engine.state.held_back(&engine.fields(), engine.schedule.interval) {
            engine.exclusions.hold_back(path, until);
        }
    }
}
