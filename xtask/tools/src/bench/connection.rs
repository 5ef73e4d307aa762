//! A minimal HTTP client. A full-featured one would compete for CPU with the receiver being measured.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;

use anyhow::{Context, Result, ensure};

/// A keep-alive HTTP connection for sequential requests.
pub(super) struct Connection(BufReader<TcpStream>);

impl Connection {
    pub(super) fn open(url: &str) -> Result<Self> {
        let address = url.split('/').nth(2).context("no address")?;
        Ok(Self(BufReader::new(TcpStream::connect(address)?)))
    }

    pub(super) fn get(&mut self, path: &str) -> Result<()> {
        self.send(&format!("GET {path} HTTP/1.1\r\nHost: x\r\n\r\n"))
    }

    /// Posts a report with `key` as its idempotency key.
    pub(super) fn post(&mut self, key: u64, report: &str) -> Result<()> {
        let length = report.len();
        let head = format!("POST /v1/reports HTTP/1.1\r\nHost: x\r\nIdempotency-Key: {key:016x}\r\n");
        self.send(&format!("{head}Content-Length: {length}\r\n\r\n{report}"))
    }

    /// Sends a request and reads the whole response. Fails unless the status indicates success.
    fn send(&mut self, request: &str) -> Result<()> {
        self.0.get_mut().write_all(request.as_bytes())?;

        let mut line = String::new();
        self.0.read_line(&mut line)?;
        ensure!(line.starts_with("HTTP/1.1 20"), "{line}");

        let mut length = 0;
        while line != "\r\n" {
            line.clear();
            ensure!(self.0.read_line(&mut line)? > 0, "the connection was closed");
            if let Some(value) = line.strip_prefix("content-length: ") {
                length = value.trim().parse()?;
            }
        }

        Ok(self.0.read_exact(&mut vec![0; length])?)
    }
}
