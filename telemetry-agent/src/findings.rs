//! What `check` can find: settings, problems with their fixes, and what the node responded.

/// The fix if the node refuses the agent's user.
pub(crate) const WRONG_PASSWORD: &str = "correct --user or the password, then restart the agent";

/// A row in the table of settings, with the reason if this setting prevents sending.
#[derive(Debug)]
pub(crate) struct Setting {
    /// The name in the JSON. It is released, and stays.
    pub(crate) name: String,
    /// The name in the table, which can be reworded.
    pub(crate) title: String,
    pub(crate) value: String,
    pub(crate) problem: Option<(Effect, Problem)>,
}

/// How a setting prevents sending.
///
/// The order matters. If several settings prevent it, `check` names the one whose effect comes last here, and among equal
/// effects the first setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Effect {
    /// The endpoint can't be reached, or refuses reports.
    NoReceiver,
    /// A report has no section, and an empty one is never sent.
    EmptyReport,
    /// Reports can't be logged, and an unlogged report is never sent.
    NotLogged,
    /// It is unknown whether somebody has opted out.
    ConsentUnknown,
    /// The service is not running, or the agent hangs.
    NotRunning,
    /// No endpoint is set.
    NoEndpoint,
    /// The operator or the node has opted out.
    OptOut,
    /// The running agent is set to send, but has other settings than this command. So the command's problems are not its own.
    OtherSettings,
}

/// Why reports can't be sent, and the fix. Neither ends with a full stop.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}. {}", self.advice())]
pub(crate) struct Problem {
    pub(crate) reason: String,
    pub(crate) fix: String,
    /// An opt-out is a choice and not a fault, so its advice is not called a fix.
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
    /// Why nothing of it could be read.
    pub(crate) unread: Option<Problem>,
    /// The error of the first request, for JSON.
    pub(crate) error: Option<String>,
    /// Each endpoint; empty if the node was not asked before the report was complete.
    pub(crate) endpoints: Vec<EndpointSummary>,
    /// Messages about the node for its operator.
    pub(crate) messages: Vec<String>,
    /// All lines for its operator in the text output, including those messages.
    pub(crate) notes: Vec<String>,
    /// The number of causes for missing values. A node that can't be read at all counts as one.
    pub(crate) missing: usize,
}

/// The result of an endpoint.
#[derive(Debug)]
pub(crate) struct EndpointSummary {
    pub(crate) path: &'static str,
    /// The sections and fields that need it.
    pub(crate) feeds: Vec<&'static str>,
    /// The result as the JSON has it, such as `read` or `not asked`. These values are released, and stay.
    pub(crate) state: &'static str,
    /// The result as the table shows it, such as `read` or `skipped`.
    pub(crate) shown_state: &'static str,
    /// Why it was not read.
    pub(crate) reason: Option<String>,
}
