//! HTTP responses of simulated servers.

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use hyper::Response;
use hyper::body::Bytes;
use serde_json::Value;

/// The content type of a real node's JSON responses.
const JSON: &str = "application/json; charset=utf-8";

/// A simulated server's HTTP response.
#[derive(Debug, Clone)]
pub struct Answer {
    /// `None` if the server never responds.
    status: Option<u16>,
    headers: Vec<(String, String)>,
    body: Bytes,
    /// Ignored over HTTP/1.1.
    pub(super) trailers: Vec<(String, String)>,
    /// Ignored over HTTP/1.1.
    pub(super) interruption: Option<Interruption>,
    delay: Duration,
}

/// A way for an HTTP/2 server to abort a request without responding, for example during a restart.
#[derive(Debug, Clone, Copy)]
pub enum Interruption {
    /// Sends a `GOAWAY` frame.
    GoAway,
    /// Resets the stream with `REFUSED_STREAM`.
    RefusedStream,
    /// Closes the connection.
    Close,
}

impl Answer {
    /// A response with this status and no body.
    pub fn status(status: u16) -> Self {
        Self {
            status: Some(status),
            headers: Vec::new(),
            body: Bytes::new(),
            trailers: Vec::new(),
            interruption: None,
            delay: Duration::ZERO,
        }
    }

    /// Status 200 with a JSON body.
    pub fn json(text: impl Into<Vec<u8>>) -> Self {
        Self::status(200).with_header("content-type", JSON).with_body(text)
    }

    /// Creates a 200 response with `count` comma-separated copies of `element` between `before` and `after`.
    pub fn list(before: &str, element: &str, count: usize, after: &str) -> Self {
        Self::json(format!("{before}{}{after}", vec![element; count].join(",")))
    }

    /// Accepts the request and never responds.
    pub fn never() -> Self {
        Self { status: None, ..Self::status(200) }
    }

    /// Accepts an HTTP/2 request, then aborts it.
    pub fn interrupted(interruption: Interruption) -> Self {
        Self { interruption: Some(interruption), ..Self::never() }
    }

    /// Changes the status.
    pub fn with_status(mut self, status: u16) -> Self {
        self.status = Some(status);
        self
    }

    /// Adds a header.
    pub fn with_header(mut self, name: &str, value: &str) -> Self {
        self.headers.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Adds an HTTP/2 trailer.
    pub fn with_trailer(mut self, name: &str, value: &str) -> Self {
        self.trailers.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Changes the body.
    pub fn with_body(mut self, body: impl Into<Vec<u8>>) -> Self {
        self.body = Bytes::from(body.into());
        self
    }

    /// Delays the response, in addition to earlier delays.
    pub fn after(mut self, delay: Duration) -> Self {
        self.delay += delay;
        self
    }

    /// Waits for the delay, then builds the response. Fails if it is invalid HTTP, such as status 0.
    pub(crate) async fn into_response(self) -> Result<Response<Bytes>> {
        tokio::time::sleep(self.delay).await;
        let Some(status) = self.status else { return pending().await };

        let mut response = Response::builder().status(status);
        for (name, value) in &self.headers {
            response = response.header(name, value);
        }
        Ok(response.body(self.body)?)
    }
}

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

#[derive(Debug, Default)]
pub(crate) struct Latency {
    /// The delay before every response.
    pub(crate) delay: Duration,
    /// The number of requests to serve before stalling, and the stall's duration.
    pub(crate) stall: Option<(usize, Duration)>,
    requests: AtomicUsize,
    stall_end: OnceLock<Instant>,
}

impl Latency {
    pub(crate) fn next_delay(&self) -> Duration {
        let earlier_requests = self.requests.fetch_add(1, Ordering::Relaxed);

        match self.stall {
            Some((after_requests, length)) if earlier_requests >= after_requests => {
                // The first stalled request starts the timer, and all stalled requests resume together.
                let now = Instant::now();
                let end = self.stall_end.get_or_init(|| now + length);
                self.delay + end.saturating_duration_since(now)
            }
            _ => self.delay,
        }
    }
}

const ERROR_PAGE: &str = "<!DOCTYPE html><html><body><h1>502 Bad Gateway</h1></body></html>";

/// Invalid responses with status 200.
pub fn wrong_answers() -> [Answer; 12] {
    let utf_16: Vec<_> = "\u{feff}{}".encode_utf16().flat_map(u16::to_le_bytes).collect();
    [
        Answer::status(200).with_header("content-type", "text/html").with_body(ERROR_PAGE),
        Answer::status(200).with_header("content-type", "application/xml").with_body("<info/>"),
        Answer::status(200),
        Answer::json(ERROR_PAGE),
        Answer::json(""),
        Answer::json(r#"{"esVersion": "23.10.0.0", "state": "lea"#),
        Answer::json("\u{feff}{}"),
        Answer::json(utf_16),
        Answer::json(b"{\"state\": \"\xff\xfe\"}".as_slice()),
        Answer::json("7"),
        Answer::json("null"),
        Answer::json("[".repeat(100_000) + &"]".repeat(100_000)),
    ]
}
