//! A minimal HTTP client. A full one would take a large part of the processors that the receiver is measured on.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;

use anyhow::{Context, Result, ensure};

/// An HTTP connection that takes one request after the other.
pub(super) struct Connection(BufReader<TcpStream>);

impl Connection {
    /// Connects to the server of a URL.
    pub(super) fn open(url: &str) -> Result<Self> {
        let address = url.split('/').nth(2).context("no address")?;
        Ok(Self(BufReader::new(TcpStream::connect(address)?)))
    }

    pub(super) fn get(&mut self, path: &str) -> Result<()> {
        self.send(&format!("GET {path} HTTP/1.1\r\nHost: x\r\n\r\n"))
    }

    /// Sends a report with this key.
    pub(super) fn post(&mut self, key: u64, report: &str) -> Result<()> {
        let length = report.len();
        let head = format!("POST /v1/reports HTTP/1.1\r\nHost: x\r\nIdempotency-Key: {key:016x}\r\n");
        self.send(&format!("{head}Content-Length: {length}\r\n\r\n{report}"))
    }

    /// Reads the whole response, which has to be a success.
    fn send(&mut self, request: &str) -> Result<()> {
        self.0.get_mut().write_all(request.as_bytes())?;

        let mut line = String::new();
        self.0.read_line(&mut line)?;
        ensure!(line.starts_with("HTTP/1.1 20"), "{line}");

        let mut length = 0;
        while line != "\r\n" {
            line.clear();
            self.0.read_line(&mut line)?;
            if let Some(value) = line.strip_prefix("content-length: ") {
                length = value.trim().parse()?;
            }
        }

        Ok(self.0.read_exact(&mut vec![0; length])?)
    }
}
