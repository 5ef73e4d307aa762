//! A simulated endpoint for reports, which records its requests and sends scripted responses.

use std::ops::Deref;
use std::sync::Arc;

use anyhow::Result;

use super::answer::Answer;
use super::certificate::Certificate;
use super::http_server::{HttpServer, Protocols};
use super::request::Request;
use super::script::Script;
use super::server_thread::BindAddress;

/// A running collector on a free loopback port. It responds with status 200 by default. Dropping it stops it.
#[derive(Debug)]
pub struct Collector {
    script: Arc<Script<Answer>>,
    server: HttpServer,
}

impl Collector {
    /// Starts a collector.
    pub fn start() -> Result<Self> {
        Self::open(None)
    }

    /// Starts a collector with TLS.
    pub fn encrypted(certificate: Certificate) -> Result<Self> {
        Self::open(Some(certificate))
    }

    fn open(certificate: Option<Certificate>) -> Result<Self> {
        let script = Arc::new(Script::default());
        let responses = Arc::clone(&script);
        let handler = move |_: &Request| responses.next().unwrap_or_else(|| Answer::status(200));

        Ok(Self { script, server: HttpServer::start(&BindAddress::Port(0), certificate, Protocols::Http1, handler)? })
    }

    /// Sends these responses in turn, and then repeats the last one.
    pub fn answering_with(&self, responses: Vec<Answer>) {
        self.script.replace(responses);
    }

    /// Returns all requests received so far.
    pub fn received(&self) -> Vec<Request> {
        self.requests()
    }
}

impl Deref for Collector {
    type Target = HttpServer;

    fn deref(&self) -> &HttpServer {
        &self.server
    }
}
