//! Recorded gRPC calls for the first event of the stream `$epoch-information`.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde_json::Value;

use super::files;
use crate::peers::answer::Answer;

/// The path of the gRPC call that reads a stream.
pub const READ_STREAM: &str = "/event_store.client.streams.Streams/Read";

/// A recorded gRPC request, and a real node's response to it.
#[derive(Debug, Clone)]
pub struct GrpcCall {
    /// The body of the request.
    pub request: Vec<u8>,
    /// The body of the response.
    pub body: Vec<u8>,
    /// The whole response.
    pub answer: Answer,
    /// The `firstEpochId` from the node's own report, or `None` if the response contains no event.
    pub first_epoch_id: Option<String>,
}

impl GrpcCall {
    /// Returns the calls recorded from a release such as `26.1`, keyed by scenario.
    pub fn all(release: &str) -> Result<BTreeMap<String, Self>> {
        let text = files::read(&files::root().join(release).join("grpc.json"))?;
        let calls: BTreeMap<String, Value> = serde_json::from_str(&text)?;
        calls.into_iter().map(|(scenario, call)| Ok((scenario, Self::parse(&call)?))).collect()
    }

    /// Returns the call for a scenario such as `defaults`. All recorded releases respond the same way.
    pub fn recorded(scenario: &str) -> Result<Self> {
        Self::all("26.1")?.remove(scenario).with_context(|| format!("no recorded call is called {scenario}"))
    }

    /// Returns the response with its epoch ID replaced by `epoch_id`, which must be the same length.
    pub(super) fn response_with_epoch_id(mut self, epoch_id: &str) -> Result<Answer> {
        let recorded = self.first_epoch_id.context("the response has no event")?;
        let start = self.body.windows(recorded.len()).position(|bytes| bytes == recorded.as_bytes());
        let start = start.context("the event lacks its identifier")?;

        self.body.splice(start..start + recorded.len(), epoch_id.bytes());
        Ok(self.answer.with_body(self.body))
    }

    fn parse(call: &Value) -> Result<Self> {
        let body = from_hexadecimal(&call["body"])?;

        // gRPC responses always have HTTP status 200.
        let mut answer = Answer::status(200).with_body(body.clone());
        for (name, value) in string_entries(&call["headers"]) {
            answer = answer.with_header(name, value);
        }
        for (name, value) in string_entries(&call["trailers"]) {
            answer = answer.with_trailer(name, value);
        }

        let first_epoch_id = call["firstEpochId"].as_str().map(str::to_owned);
        Ok(Self { request: from_hexadecimal(&call["request"])?, body, answer, first_epoch_id })
    }
}

fn string_entries(object: &Value) -> impl Iterator<Item = (&str, &str)> {
    object.as_object().into_iter().flatten().filter_map(|(name, value)| Some((name.as_str(), value.as_str()?)))
}

fn from_hexadecimal(digits: &Value) -> Result<Vec<u8>> {
    let digits = digits.as_str().context("the bytes are no text")?;
    digits.as_bytes().chunks(2).map(|pair| Ok(u8::from_str_radix(str::from_utf8(pair)?, 16)?)).collect()
}
