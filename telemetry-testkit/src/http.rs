//! A minimal HTTP client for testing the receiver. Requests are raw bytes, so that tests can send malformed ones.
#![allow(clippy::unwrap_used, reason = "a panic fails the calling test")]

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;

use serde_json::Value;

use crate::wait::TIMEOUT;

/// A response from the receiver.
#[derive(Debug)]
pub struct Response {
    /// The status code.
    pub status: u16,
    /// The status line and the headers.
    pub head: String,
    /// The body as text.
    pub body: String,
    /// The body as it was received.
    pub bytes: Vec<u8>,
}

impl Response {
    /// Reads one response, which must have a `Content-Length`.
    pub fn read(stream: impl Read) -> io::Result<Self> {
        let mut stream = BufReader::new(stream);
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if stream.read_line(&mut head)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }

        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap().parse().unwrap();
        let mut bytes = vec![0; length];
        stream.read_exact(&mut bytes)?;
        Ok(Self { status, head, body: String::from_utf8_lossy(&bytes).into_owned(), bytes })
    }

    /// Returns whether the report was stored, by this request or by an earlier attempt.
    ///
    /// An attempt that times out in the database gets 503, although the report may still be stored. All retries then
    /// get 200, so a test that retries must not wait for 202.
    pub fn is_stored(&self) -> bool {
        matches!(self.status, 200 | 202)
    }

    /// Parses the body as JSON.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap()
    }
}

/// Returns the text of a request that posts a report.
pub fn report_request(headers: &[&str], body: &str) -> String {
    let headers: String = headers.iter().map(|header| format!("{header}\r\n")).collect();
    format!("POST /v1/reports HTTP/1.1\r\nHost: x\r\nContent-Length: {}\r\n{headers}\r\n{body}", body.len())
}

/// Requests `path` from an address such as `127.0.0.1:8481`.
#[track_caller]
pub fn get(address: &str, path: &str) -> Response {
    send(address, format!("GET {path} HTTP/1.1\r\nHost: x\r\n\r\n").as_bytes()).unwrap()
}

/// Sends `request` on a new connection, and reads one response.
pub fn send(address: &str, request: &[u8]) -> io::Result<Response> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(TIMEOUT))?;

    // The server may respond and close the connection before it has read the whole request.
    let _ = stream.write_all(request);
    Response::read(stream)
}
