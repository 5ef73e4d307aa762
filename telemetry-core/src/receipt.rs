//! What sinks return: where they send, receipts, and errors.

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;
use std::{fmt, io};

#[cfg(feature = "engine")]
use sha2::{Digest, Sha256};

use crate::{Line, hex};

/// A sink's confirmation of a delivery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    text: Line,
    sha256: Option<[u8; 32]>,
    comparison: Option<ReceiptComparison>,
}

/// Whether the hash in a receiver's receipt matches the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReceiptComparison {
    /// The receiver took the text that was sent.
    Matches,
    /// The receiver took another text or returned a wrong hash. The report still counts as sent.
    Differs,
}

impl Receipt {
    /// Creates a receipt with a short text, such as `HTTP 202`.
    #[must_use]
    pub fn new(text: &str) -> Self {
        Self { text: Line::new(text), sha256: None, comparison: None }
    }

    /// Adds a SHA-256 to the receipt.
    ///
    /// For a local sink it identifies what it wrote, and the outcome's text ends with it. For a remote sink it
    /// is the hash that the receiver returned. The engine compares it with the report, and the outcome has the
    /// result.
    #[must_use]
    pub fn with_sha256(self, sha256: [u8; 32]) -> Self {
        Self { sha256: Some(sha256), ..self }
    }

    /// The SHA-256, if there is one.
    #[must_use]
    pub fn sha256(&self) -> Option<[u8; 32]> {
        self.sha256
    }

    /// Whether the hash matches the report; `None` without a hash, and for local sinks.
    #[must_use]
    pub fn comparison(&self) -> Option<ReceiptComparison> {
        self.comparison
    }

    /// The SHA-256 as hexadecimal digits.
    #[must_use]
    pub fn sha256_hex(&self) -> Option<String> {
        self.sha256.map(|hash| hex::encode(&hash))
    }
}

/// The text, and whether the hash matches the report.
impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(f)?;
        match (self.comparison, self.sha256_hex()) {
            (Some(ReceiptComparison::Matches), _) => f.write_str(", receipt matches"),
            (Some(ReceiptComparison::Differs), Some(hash)) => write!(
                f,
                ", receipt differs (the receiver got a body with SHA-256 {hash}; a proxy may be modifying reports)"
            ),
            _ => Ok(()),
        }
    }
}

#[cfg(feature = "engine")]
impl Receipt {
    /// Compares the hash, if there is one, with the hash of the sent text.
    pub(crate) fn compared_with(self, sent: &str) -> Self {
        let Some(received) = self.sha256 else { return self };

        let matches = received == <[u8; 32]>::from(Sha256::digest(sent));
        let comparison = if matches { ReceiptComparison::Matches } else { ReceiptComparison::Differs };
        Self { comparison: Some(comparison), ..self }
    }
}

/// Why a sink can't be opened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct OpenError(Line);

impl OpenError {
    /// Creates an error with a reason. The reason must not contain secrets.
    #[must_use]
    pub fn new(why: impl fmt::Display) -> Self {
        Self(Line::new(why))
    }

    /// The reason.
    #[must_use]
    pub fn line(&self) -> &Line {
        &self.0
    }
}

impl From<io::Error> for OpenError {
    fn from(error: io::Error) -> Self {
        Self::new(error)
    }
}

/// Why a delivery failed.
///
/// Remote deliveries are retried up to twice, after the errors marked "Retried".
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DeliverError {
    /// No connection, or it broke. For a local sink: writing failed. Retried.
    #[error("{0}")]
    Unreachable(Line),
    /// The receiver got the request, but gave no answer. So it may have taken the report. Retried.
    #[error("{0}")]
    Unanswered(Line),
    /// The receiver can't take the report now, like HTTP 408, 429 and 5xx. Retried, except if it asks for more than 300 s.
    #[error("{reason}")]
    Busy {
        /// The receiver's answer.
        reason: Line,
        /// How long to wait, at least a second.
        retry_after: Option<Duration>,
    },
    /// The report is too large for the receiver.
    #[error("{0}")]
    TooLarge(Line),
    /// The receiver never wants reports again, like HTTP 410.
    #[error("{0}")]
    Gone(Line),
    /// The receiver or the sink rejects this report, or a local sink does not write such events.
    #[error("{0}")]
    Refused(Line),
}

/// Connecting or writing failed: [`DeliverError::Unreachable`].
impl From<io::Error> for DeliverError {
    fn from(error: io::Error) -> Self {
        Self::Unreachable(Line::new(error))
    }
}

/// Where a remote sink sends.
///
/// ```
/// use telemetry_core::Destination;
///
/// let collector = Destination::new("https", "telemetry.example.com", 443);
/// assert_eq!(collector.to_string(), "https://telemetry.example.com:443");
/// assert!(!collector.is_loopback());
///
/// let relay = Destination::socket("unix", "/run/relay.sock".as_ref());
/// assert_eq!(relay.to_string(), "unix:/run/relay.sock");
/// assert!(relay.is_loopback());
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Destination {
    scheme: &'static str,
    address: Address,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Address {
    Network { host: Line, port: u16 },
    Socket(Line),
}

impl Destination {
    /// A destination with a host and a port. IPv6 addresses need brackets.
    #[must_use]
    pub fn new(scheme: &'static str, host: &str, port: u16) -> Self {
        Self { scheme, address: Address::Network { host: Line::new(host), port } }
    }

    /// A Unix socket on this machine.
    #[must_use]
    pub fn socket(scheme: &'static str, path: &Path) -> Self {
        Self { scheme, address: Address::Socket(Line::new(path.display())) }
    }

    /// The name or address of the host; `None` for a socket.
    #[must_use]
    pub fn host(&self) -> Option<&str> {
        match &self.address {
            Address::Network { host, .. } => Some(host.as_str()),
            Address::Socket(_) => None,
        }
    }

    /// Whether it is on this machine for certain: a socket, `localhost`, 127.0.0.0/8 or `::1`.
    #[must_use]
    pub fn is_loopback(&self) -> bool {
        match &self.address {
            Address::Network { host, .. } => is_loopback(host.as_str().trim_start_matches('[').trim_end_matches(']')),
            Address::Socket(_) => true,
        }
    }
}

fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.address {
            Address::Network { host, port } => write!(f, "{}://{host}:{port}", self.scheme),
            Address::Socket(path) => write!(f, "{}:{path}", self.scheme),
        }
    }
}
