//! Helpers that extract the notice, outcomes and warnings from a sink transcript.

use telemetry_core::testing::Written;

/// The lines of the notice, which is always the first entry.
#[track_caller]
pub fn notice(written: &[Written]) -> &[String] {
    let Some(Written::Notice(lines)) = written.first() else { panic!("{written:#?}") };
    lines
}

fn texts<'a>(written: &'a [Written], text: fn(&'a Written) -> Option<&'a String>) -> Vec<&'a str> {
    written.iter().filter_map(text).map(String::as_str).collect()
}

pub fn outcomes(written: &[Written]) -> Vec<&str> {
    texts(written, |entry| if let Written::Outcome(line) = entry { Some(line) } else { None })
}

pub fn warnings(written: &[Written]) -> Vec<&str> {
    texts(written, |entry| if let Written::Warning(line) = entry { Some(line) } else { None })
}

pub fn logged(written: &[Written]) -> Vec<&str> {
    texts(written, |entry| if let Written::Report { text, .. } = entry { Some(text) } else { None })
}

pub fn posted(written: &[Written]) -> Vec<&str> {
    texts(written, |entry| if let Written::Delivery { body, .. } = entry { Some(body) } else { None })
}

/// The kind of a transcript entry, for asserting the order of events.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Step {
    Notice,
    Warning,
    /// The report was logged.
    Report,
    /// The remote sink was opened.
    Opened,
    /// The remote sink got the report.
    Posted,
    /// An attempt has failed, and will be retried.
    Attempt,
    Outcome,
    Delay,
    ConsentChanged,
}

impl Step {
    pub fn of(entry: &Written) -> Self {
        match entry {
            Written::Notice(_) => Self::Notice,
            Written::Warning(_) => Self::Warning,
            Written::Report { .. } => Self::Report,
            Written::Opened => Self::Opened,
            Written::Delivery { .. } => Self::Posted,
            Written::Attempt(_) => Self::Attempt,
            Written::Outcome(_) => Self::Outcome,
            Written::Delay(_) => Self::Delay,
            Written::Consent(_) => Self::ConsentChanged,
            other => panic!("no step for {other:?}"),
        }
    }
}

pub fn steps(written: &[Written]) -> Vec<Step> {
    written.iter().map(Step::of).collect()
}

pub fn steps_without(ignored: Step, written: &[Written]) -> Vec<Step> {
    written.iter().map(Step::of).filter(|step| *step != ignored).collect()
}
