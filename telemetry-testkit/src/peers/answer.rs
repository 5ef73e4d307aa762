//! HTTP responses of simulated servers.

use std::future::pending;
use std::time::Duration;

use anyhow::Result;
use hyper::Response;
use hyper::body::Bytes;

/// The content type of a real node's JSON responses.
const JSON: &str = "application/json; charset=utf-8";

/// A simulated server's HTTP response.
#[derive(Debug, Clone)]
pub struct Answer {
    /// `None` if the server never responds.
    status: Option<u16>,
    headers: Vec<(String, String)>,
    pub(crate) body: Bytes,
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
