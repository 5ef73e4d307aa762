//! The paths of KurrentDB's HTTP API that telemetry reads, and a simulated node's response to each.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde_json::Value;

use crate::peers::answer::Answer;

pub(crate) const INFO: &str = "/info";
pub(crate) const GOSSIP: &str = "/gossip";
pub(crate) const OPTIONS: &str = "/info/options";
pub(crate) const STATISTICS: &str = "/stats?group=false";
pub(crate) const PROJECTIONS: &str = "/projections/continuous";
pub(crate) const SUBSCRIPTIONS: &str = "/subscriptions";
pub(crate) const FIRST_EPOCH: &str = "/streams/%24epoch-information/0";

/// The response for each known path and query.
#[derive(Debug, Default)]
pub(crate) struct Responses(BTreeMap<String, Answer>);

impl Responses {
    pub(crate) fn get(&self, path: &str) -> Option<Answer> {
        self.0.get(path).cloned()
    }

    pub(crate) fn set(&mut self, path: &str, answer: Answer) {
        self.0.insert(path.to_owned(), answer);
    }

    pub(crate) fn has_body(&self, path: &str) -> bool {
        self.0.get(path).is_some_and(|answer| !answer.body.is_empty())
    }

    /// Edits the JSON body for `path`. As a side effect, its keys are sorted.
    pub(crate) fn edit(&mut self, path: &str, change: impl FnOnce(&mut Value)) -> Result<()> {
        let answer = self.0.get_mut(path).with_context(|| format!("{path} was not recorded"))?;
        let mut json = serde_json::from_slice(&answer.body).with_context(|| format!("the recorded body of {path}"))?;

        change(&mut json);
        answer.body = serde_json::to_vec_pretty(&json)?.into();
        Ok(())
    }
}

impl FromIterator<(String, Answer)> for Responses {
    fn from_iter<I: IntoIterator<Item = (String, Answer)>>(responses: I) -> Self {
        Self(responses.into_iter().collect())
    }
}
