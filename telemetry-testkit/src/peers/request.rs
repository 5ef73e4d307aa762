//! A request that a simulated server has received.

use anyhow::{Error, Result};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::http::request::Parts;

/// The limit for request bodies, in bytes. Real reports are much smaller.
const MAX_BODY_SIZE: usize = 64 * 1024 * 1024;

/// A received request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// The HTTP method, such as `GET`.
    pub method: String,
    /// The path with its query.
    pub path: String,
    /// The headers in their original order, with lowercase names. Invalid UTF-8 is replaced.
    pub headers: Vec<(String, String)>,
    /// The whole body.
    pub body: Vec<u8>,
    /// The index of the connection, starting at 0.
    pub connection: usize,
}

impl Request {
    /// The first header with this lowercase name.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Whether the request has credentials, valid or not.
    pub fn has_credentials(&self) -> bool {
        self.header("authorization").is_some()
    }

    pub(crate) async fn read(request: hyper::Request<Incoming>, connection: usize) -> Result<Self> {
        let (head, body) = request.into_parts();
        let body = Limited::new(body, MAX_BODY_SIZE).collect().await.map_err(Error::from_boxed)?.to_bytes().to_vec();
        Ok(Self::new(&head, body, connection))
    }

    pub(crate) fn new(head: &Parts, body: Vec<u8>, connection: usize) -> Self {
        let text = |value: &[u8]| String::from_utf8_lossy(value).into_owned();
        let headers = head.headers.iter().map(|(name, value)| (name.to_string(), text(value.as_bytes()))).collect();
        let path = head.uri.path_and_query().map_or_else(|| head.uri.to_string(), ToString::to_string);

        Self { method: head.method.to_string(), path, headers, body, connection }
    }
}
