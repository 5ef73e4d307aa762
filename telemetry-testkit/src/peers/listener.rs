//! A raw TCP server, for tests that need a peer that doesn't speak valid HTTP.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};

use super::script::Script;
use super::server_thread::{BindAddress, ServerThread};
use super::steps::{Connection, FirstBytes, Step};

/// A TCP server that runs scripted steps and records each connection's first bytes. It stops when dropped.
#[derive(Debug)]
pub struct Listener {
    first_bytes: Arc<FirstBytes>,
    server_thread: ServerThread,
}

impl Listener {
    /// Reads everything and sends nothing.
    pub fn start() -> Result<Self> {
        Self::scripted(vec![Step::ReadToEnd])
    }

    /// Runs these [`Step`]s on each connection. With several lists, each connection gets the next one. The last list repeats.
    pub fn scripted(script: impl Into<Script<Vec<Step>>>) -> Result<Self> {
        let script = script.into();
        let first_bytes = Arc::new(FirstBytes::default());

        let shared = Arc::clone(&first_bytes);
        let server_thread = ServerThread::start(&BindAddress::Port(0), move |stream, number| {
            shared.change(|first_bytes| first_bytes.push(Vec::new()));
            let mut connection = Connection { stream, number, first_bytes: Arc::clone(&shared) };
            let steps = script.next().unwrap_or_default();
            // The client may close the connection too early.
            async move { drop(connection.run(&steps).await) }
        })?;
        Ok(Self { first_bytes, server_thread })
    }

    /// Returns `http://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("http://{}", self.server_thread.host)
    }

    /// Returns the number of connections accepted so far.
    pub fn connections(&self) -> usize {
        self.first_bytes.read(Vec::len)
    }

    /// Returns the first 64 KiB read from each connection, oldest connection first.
    pub fn first_bytes(&self) -> Vec<Vec<u8>> {
        self.first_bytes.read(Clone::clone)
    }

    /// Waits until at least `count` connections have been accepted.
    pub fn wait_for(&self, count: usize, limit: Duration) -> Result<()> {
        let enough = self.first_bytes.wait(limit, |first_bytes| (first_bytes.len() >= count).then_some(()));
        enough.with_context(|| format!("{} of {count} connections came within {limit:?}", self.connections()))
    }
}
