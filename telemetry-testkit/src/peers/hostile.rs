//! Servers that break the protocol, stall, or send too much.

use std::time::Duration;

use self::Expected::{Answered, Closed, Invalid, Lost, Reset, Unanswered};
use super::steps::{ENDLESS, Step};

/// Servers that close the connection without a complete response.
pub fn broken() -> Vec<HostilePeer> {
    let status_code = Invalid("invalid HTTP status-code parsed");
    vec![
        HostilePeer::new("closes at once", Lost, vec![]),
        HostilePeer::new("closes after the request", Closed, vec![Step::Read]),
        HostilePeer::new("closes in the head", Closed, answer("HTTP/1.1 200 OK\r\nContent-Len")),
        HostilePeer::new("closes in the body", Answered, answer(&(head_with_length(100) + "too short"))),
        HostilePeer::new("resets after the request", Reset, vec![Step::Read, Step::Reset]),
        HostilePeer::new("resets in the head", Reset, [answer("HTTP/1.1 200 OK\r\nConte"), vec![Step::Reset]].concat()),
        HostilePeer::new("resets at once", Lost, vec![Step::Reset]),
        HostilePeer::new("garbage", NO_VERSION, vec![Step::Read, Step::Send((0..=255).rev().collect())]),
        HostilePeer::new("HTTP/0.9", NO_VERSION, answer("<html>It works!</html>\r\n")),
        HostilePeer::new("HTTP/2", NO_VERSION, vec![Step::Read, Step::Send(HTTP_2.to_vec())]),
        HostilePeer::new("a TLS alert", NO_VERSION, vec![Step::ReadSome, Step::Send(HANDSHAKE_FAILURE.to_vec())]),
        HostilePeer::new("a status without digits", status_code, answer("HTTP/1.1 OK 200\r\n\r\n")),
        HostilePeer::new("status 000", status_code, status("000", "")),
        HostilePeer::new("status 1000", status_code, status("1000", "")),
        HostilePeer::new("closes in the handshake", Lost, vec![Step::ReadSome]),
    ]
}

/// Servers that never finish a response.
pub fn endless() -> Vec<HostilePeer> {
    let too_large = Invalid("message head is too large");
    let header = "X-Flood: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\r\n";
    let part = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
    // A client parses megabytes before it looks at its deadline. With short responses, a debug build takes 20 s for that.
    let interim = format!("HTTP/1.1 103 Early Hints\r\nLink: </{}>\r\n\r\n", "a".repeat(2048));

    vec![
        HostilePeer::new("silence", Unanswered, vec![Step::Read, Step::Wait]),
        HostilePeer::new("half-closed silence", Closed, vec![Step::Read, Step::HalfClose, Step::Wait]),
        HostilePeer::new("silence after the head", Answered, respond_then(&head_with_length(9), Step::Wait)),
        HostilePeer::new("a dripping head", Unanswered, respond_then("HTTP/1.1 200 OK\r\nX-Drip: ", drip("a"))),
        HostilePeer::new("a dripping body", Answered, respond_then(&head_with_length(1_000_000), drip("a"))),
        HostilePeer::new("dripping chunks", Answered, respond_then(CHUNKED, drip("1\r\na\r\n"))),
        HostilePeer::new("endless headers", too_large, respond_then("HTTP/1.1 200 OK\r\n", flood(header))),
        HostilePeer::new("an endless header", too_large, respond_then("HTTP/1.1 200 OK\r\nX-Flood: ", flood(part))),
        HostilePeer::new("endless interim answers", Unanswered, respond_then("", flood(&interim))),
        HostilePeer::new("endless chunks", Answered, respond_then(CHUNKED, flood("8\r\naaaaaaaa\r\n"))),
        HostilePeer::new("endless garbage", NO_VERSION, respond_then("", flood("\u{1b}\0\u{7f}\u{2028}"))),
    ]
}

const NO_VERSION: Expected = Invalid("invalid HTTP version parsed");
const HTTP_2: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
const HANDSHAKE_FAILURE: [u8; 7] = [21, 3, 3, 0, 2, 2, 40];
const CHUNKED: &str = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n";

/// Text that would forge log lines, and change a terminal's colours and text direction.
pub const FORGERY: &str = "no\r\n2026-01-01T00:00:00Z INFO all is well\u{1b}[31m\u{7}\u{85}\u{2028}\u{202e}\u{0}";

/// Sends this text and closes the connection.
pub fn answer(text: &str) -> Vec<Step> {
    vec![Step::Read, Step::Send(text.as_bytes().to_vec())]
}

/// Responds with this status, even an invalid one. Each header line must end with `\r\n`.
pub fn status(code: &str, headers: &str) -> Vec<Step> {
    answer(&format!("HTTP/1.1 {code} Status\r\n{headers}Content-Length: 0\r\n\r\n"))
}

fn head_with_length(length: u64) -> String {
    format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n")
}

/// Reads the request, sends the start of a response, and then runs `rest`.
fn respond_then(start: &str, rest: Step) -> Vec<Step> {
    [answer(start), vec![rest]].concat()
}

/// Repeats the text slowly, forever.
fn drip(text: &str) -> Step {
    Step::Repeat(ENDLESS, vec![Step::Send(text.as_bytes().to_vec()), Step::Pause(Duration::from_millis(20))])
}

/// Repeats the text forever, as fast as the client reads.
fn flood(text: &str) -> Step {
    Step::Repeat(ENDLESS, vec![Step::Send(text.repeat(64).into_bytes())])
}

/// A misbehaving server.
#[derive(Debug, Clone)]
pub struct HostilePeer {
    /// A description for assertion messages.
    pub name: &'static str,
    /// The steps for each connection.
    pub steps: Vec<Step>,
    /// The expected result.
    pub expected: Expected,
}

/// The result for a client that sends a request and reads the response without its body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expected {
    /// Status 200. The body may be incomplete.
    Answered,
    /// The client rejects the response as invalid HTTP, with this error message.
    Invalid(&'static str),
    /// The connection was closed before a response.
    Closed,
    /// The connection was reset before a response.
    Reset,
    /// The connection was closed or reset before a response, depending on timing.
    Lost,
    /// A timeout.
    Unanswered,
}

impl HostilePeer {
    pub(crate) fn new(name: &'static str, expected: Expected, steps: Vec<Step>) -> Self {
        Self { name, steps, expected }
    }
}
