//! A property test of consent and counters. Random stories of a server's life must keep four promises:
//!
//! 1. Nothing is sent without consent.
//! 2. No count from a known opt-out is ever sent. A doubt that stops a report is treated as an opt-out.
//! 3. No accepted count is sent twice.
//! 4. With consent throughout, every count arrives. A temporary doubt only delays it.
//!
//! The server counts after every step. It adds 4ⁿ after step `n`, so digit `n` of a report's total in base 4 shows how
//! often the report contains that count. For example, 18 is 102 in base 4: the count of step 2 once, and of step 0 twice.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{Arc, Mutex};

use telemetry_core::testing::without_waits;
use telemetry_core::{Consent, Counter, Section};
use telemetry_testkit::Random;

use self::Answer::{Granted, OptedOut, Unknown, UnknownForNow};
use self::Step::{AcceptedReport, FailedReport, Host, Preview, RestartProcess, RestartTelemetry, Source};
use crate::common::{Running, alpha, bare, loopback, start};

const STORIES: u64 = 60;
/// With more steps, the total could exceed 2⁵³, the limit for exact JSON numbers.
const STEPS: usize = 26;

/// Every story draws from these steps. They are the most likely ones, because only a report that is sent shows a fault.
const COMMON_STEPS: &[Step] = &[Host(Granted), Source(Granted), AcceptedReport];
/// Each story also draws from about half of these and of the interruptions, so that it repeats a few combinations.
const WITHDRAWALS: &[Step] =
    &[Host(OptedOut), Host(UnknownForNow), Source(OptedOut), Source(Unknown), Source(UnknownForNow)];
const INTERRUPTIONS: &[Step] = &[Preview, FailedReport, RestartTelemetry, RestartProcess];

#[test]
fn random_stories_keep_the_promises_of_consent() {
    let mut accepted_counts = 0;
    for seed in 0..STORIES {
        let mut steps = Vec::new();
        let Ok(oracle) = catch_unwind(AssertUnwindSafe(|| play(seed, &mut steps))) else {
            let lines: Vec<_> = steps.iter().enumerate().map(|(number, step)| format!("{number}: {step:?}")).collect();
            panic!("the story with seed {seed} failed at its last step:\n{}", lines.join("\n"));
        };
        accepted_counts += oracle.accepted.len() as u64;
    }

    assert!(accepted_counts > STORIES, "only {accepted_counts} counts arrived, so the stories prove too little");
}

/// Plays one story, and records its steps in `played`.
fn play(seed: u64, played: &mut Vec<Step>) -> Oracle {
    let mut random = Random(seed);
    let mut choices = COMMON_STEPS.repeat(2);
    choices.extend(WITHDRAWALS.iter().chain(INTERRUPTIONS).filter(|_| random.chance(50)));

    let directory = tempfile::tempdir().unwrap();
    let world = Arc::new(Mutex::new(World::default()));
    let mut usage: &Usage = Box::leak(Box::new(Usage::new()));
    let mut telemetry = start_server(usage, Granted, &world, directory.path());
    let mut oracle = Oracle::default();

    while played.len() < STEPS {
        let step = random.pick(&choices);
        if oracle.leaves_out(step) {
            continue;
        }
        let number = played.len();
        played.push(step);

        // On a stalled machine, the engine may retry a postponed report during another step. That must not arrive.
        world.lock().unwrap().is_receiver_down = step != AcceptedReport;
        match step {
            Host(answer) => telemetry.set_consent(answer.consent()),
            Source(answer) => world.lock().unwrap().source = answer,
            Preview => drop(telemetry.wait_for_preview()),
            AcceptedReport | FailedReport => drop(telemetry.report()),
            RestartTelemetry | RestartProcess => {
                drop(telemetry);
                if step == RestartProcess {
                    usage = Box::leak(Box::new(Usage::new()));
                }
                telemetry = start_server(usage, oracle.host, &world, directory.path());
            }
        }

        let totals = std::mem::take(&mut world.lock().unwrap().totals);
        oracle.record_step(step);
        oracle.check(step, &totals);

        usage.events.add(1 << (2 * number));
        oracle.record_count(number);
    }
    oracle
}

/// What the promises require, judged only from the steps and from what the receiver got.
#[derive(Default)]
struct Oracle {
    host: Answer,
    source: Answer,
    /// Whether no step has called the source since its answer was set.
    is_source_unasked: bool,
    /// Whether consent was withheld since the last report with consent. The next one may then omit all new counts.
    was_withheld: bool,
    /// The counts since the source first returned its present doubt. They may be sent if it ends before a report.
    doubted: BTreeSet<usize>,
    forbidden: BTreeSet<usize>,
    owed: BTreeSet<usize>,
    accepted: BTreeSet<usize>,
}

impl Oracle {
    fn leaves_out(&self, step: Step) -> bool {
        // Telemetry learns of a source's opt-out only by calling it, so it may send the counts of one that ends sooner.
        let hides_opt_out = matches!(step, Source(_)) && self.source == OptedOut && self.is_source_unasked;
        let changes_nothing = step == Host(self.host) || step == Source(self.source);
        hides_opt_out || changes_nothing
    }

    fn record_step(&mut self, step: Step) {
        match step {
            Host(answer) => self.host = answer,
            Source(answer) => {
                self.source = answer;
                self.is_source_unasked = true;
                self.doubted.clear();
            }
            Preview | RestartTelemetry | RestartProcess => self.is_source_unasked = false,
            AcceptedReport | FailedReport => {
                self.is_source_unasked = false;
                self.was_withheld = false;
                self.forbidden.append(&mut self.doubted);
            }
        }

        self.was_withheld |= !self.has_consent();
        if matches!(step, Host(OptedOut) | Source(OptedOut | Unknown)) {
            self.owed.clear();
        }
    }

    fn record_count(&mut self, count: usize) {
        if self.host != Granted || self.source == OptedOut {
            self.forbidden.insert(count);
        } else if self.source != Granted && !self.is_source_unasked {
            self.doubted.insert(count);
        } else if !self.was_withheld {
            self.owed.insert(count);
        }
    }

    fn check(&mut self, step: Step, totals: &[u64]) {
        for total in totals {
            assert!(self.has_consent(), "a report was sent without consent");

            let mut sent = self.accepted.clone();
            for count in counts_in(*total) {
                assert!(!self.forbidden.contains(&count), "the count of step {count} is from an opt-out, but was sent");
                assert!(sent.insert(count), "the count of step {count} was sent twice");
            }
            if step == AcceptedReport {
                self.accepted = sent;
            }
        }

        if step == AcceptedReport && self.has_consent() {
            let lost: Vec<_> = self.owed.difference(&self.accepted).collect();
            assert!(lost.is_empty(), "the counts of steps {lost:?} had consent, but didn't arrive");
        }
    }

    fn has_consent(&self) -> bool {
        self.host == Granted && self.source == Granted
    }
}

/// Returns the step numbers of the counts in `total`, each as often as it was added.
fn counts_in(total: u64) -> impl Iterator<Item = usize> {
    (0..STEPS).flat_map(move |number| vec![number; ((total >> (2 * number)) % 4) as usize])
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Step {
    Host(Answer),
    Source(Answer),
    Preview,
    AcceptedReport,
    /// The receiver is unreachable. No story loses a response, because counts may then be delivered twice.
    FailedReport,
    /// The counter stays in memory.
    RestartTelemetry,
    /// Only the state directory and the host's choice remain.
    RestartProcess,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Answer {
    #[default]
    Granted,
    OptedOut,
    Unknown,
    UnknownForNow,
}

impl Answer {
    fn consent(self) -> Consent {
        match self {
            Granted => Consent::Granted,
            OptedOut => Consent::opted_out("in a story"),
            Unknown => Consent::unknown("in a story"),
            UnknownForNow => Consent::unknown_for_now("in a story"),
        }
    }
}

/// What a story shares with the server's callbacks.
#[derive(Default)]
struct World {
    source: Answer,
    is_receiver_down: bool,
    /// The counter's total in each attempt to send a report.
    totals: Vec<u64>,
}

/// How the server is used.
#[derive(Section)]
#[section(reason = "Tells a test what it needs")]
struct Usage {
    /// Events counted.
    events: Counter,
}

fn start_server(usage: &'static Usage, host: Answer, world: &Arc<Mutex<World>>, directory: &Path) -> Running {
    let for_source = Arc::clone(world);
    let for_receiver = Arc::clone(world);
    let server = without_waits(bare()).provider(alpha()).counters(usage).state_dir(directory);
    let server = server.log_to(|_| Ok(())).initial_consent(host.consent());
    let server = server.consent(async move |_| for_source.lock().unwrap().source.consent());
    let server = server.send_to(loopback(), move |body, _| {
        let report: serde_json::Value = serde_json::from_str(body)?;
        let mut world = for_receiver.lock().unwrap();
        world.totals.push(report["usage"]["events"].as_u64().unwrap_or(0));
        if world.is_receiver_down { Err("connection refused".into()) } else { Ok(()) }
    });

    // Without the preview, the next step would race with the first call of the source.
    let telemetry = start(server);
    telemetry.wait_for_preview();
    telemetry
}
