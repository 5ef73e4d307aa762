//! The findings of `check`: settings, problems with their fixes, and the node's responses.

/// The suggested fix when the node rejects the agent's credentials.
pub(crate) const WRONG_PASSWORD: &str = "correct --user or the password, then restart the agent";

/// A row in the table of settings, with the reason if this setting prevents sending.
#[derive(Debug)]
pub(crate) struct Setting {
    /// The name in the JSON output. It is a stable interface and must not change.
    pub(crate) name: String,
    /// The name in the table, which can be reworded.
    pub(crate) title: String,
    pub(crate) value: String,
    pub(crate) problem: Option<(Effect, Problem)>,
}

/// How a setting prevents sending.
///
/// Variants are in ascending order of priority. If several settings prevent sending, `check` reports the one with the
/// highest priority, and the first of those on a tie.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Effect {
    /// The endpoint can't be reached, or refuses reports.
    NoReceiver,
    /// The report has no sections, and empty reports are never sent.
    EmptyReport,
    /// Reports can't be logged, and an unlogged report is never sent.
    NotLogged,
    ConsentUnknown,
    /// The service has settings that `check` can't read, so it may or may not be sending.
    Unclear,
    /// The service isn't running, or the agent is hung.
    NotRunning,
    NoEndpoint,
    /// The operator or the node has opted out.
    OptOut,
    /// The running agent is sending with different settings, so the problems that `check` found don't apply to it.
    OtherSettings,
}

/// Why reports can't be sent, and the fix. Neither ends with a full stop.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}. {}", self.advice())]
pub(crate) struct Problem {
    pub(crate) reason: String,
    pub(crate) fix: String,
    /// An opt-out is a choice rather than a fault, so its advice isn't prefixed with "Fix:".
    is_opt_out: bool,
}

impl Setting {
    pub(crate) fn new(name: impl Into<String>, value: impl Into<String>) -> Self {
        let name = name.into();
        Self { title: name.clone(), name, value: value.into(), problem: None }
    }

    pub(crate) fn titled(self, title: &str) -> Self {
        Self { title: title.to_owned(), ..self }
    }

    pub(crate) fn with(self, effect: Effect, problem: Problem) -> Self {
        Self { problem: Some((effect, problem)), ..self }
    }
}

impl Problem {
    pub(crate) fn new(reason: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { reason: reason.into(), fix: fix.into(), is_opt_out: false }
    }

    /// Creates an opt-out. `how_to_send` completes the sentence "To send reports anyway, …".
    pub(crate) fn opt_out(reason: impl Into<String>, how_to_send: impl Into<String>) -> Self {
        Self { is_opt_out: true, ..Self::new(reason, how_to_send) }
    }

    /// Returns the sentence that follows the reason.
    pub(crate) fn advice(&self) -> String {
        let fix = &self.fix;
        if self.is_opt_out { format!("To send reports anyway, {fix}") } else { format!("Fix: {fix}") }
    }

    /// Returns the value of the JSON key `fix`, which has to make sense on its own.
    pub(crate) fn json_fix(&self) -> String {
        let fix = &self.fix;
        if self.is_opt_out { format!("to send reports anyway, {fix}") } else { fix.clone() }
    }
}

/// The results of reading a node for a report.
#[derive(Debug)]
pub(crate) struct NodeSummary {
    pub(crate) settings: Vec<Setting>,
    /// The problem, if none of the node's endpoints could be read.
    pub(crate) unreadable: Option<Problem>,
    /// The first request's error, for the JSON output.
    pub(crate) error: Option<String>,
    /// The result for each endpoint. Empty if the report finished before the node was queried.
    pub(crate) endpoints: Vec<EndpointSummary>,
    /// Messages about the node for its operator.
    pub(crate) messages: Vec<String>,
    /// The notes for the text output, which include `messages`.
    pub(crate) notes: Vec<String>,
    /// The number of causes for missing values. A node that can't be read at all counts as one.
    pub(crate) missing: usize,
}

/// The result of querying one of the node's endpoints.
#[derive(Debug)]
pub(crate) struct EndpointSummary {
    pub(crate) path: &'static str,
    /// The sections and fields that depend on this endpoint.
    pub(crate) feeds: Vec<&'static str>,
    /// The result in the JSON output, such as `read` or `not asked`. These values are stable and must not change.
    pub(crate) state: &'static str,
    /// The result as the table shows it, such as `read` or `skipped`.
    pub(crate) shown_state: &'static str,
    /// Why the endpoint wasn't read.
    pub(crate) reason: Option<String>,
}
