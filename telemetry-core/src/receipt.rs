//! The types that sinks return: destinations, receipts and errors.

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;
use std::{fmt, io};

#[cfg(feature = "engine")]
use sha2::{Digest, Sha256};

use crate::{Line, hex};

/// A sink's confirmation that it delivered a report or an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Receipt {
    text: Line,
    sha256: Option<[u8; 32]>,
    comparison: Option<ReceiptComparison>,
}

/// Whether the hash in a receiver's receipt matches the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReceiptComparison {
    /// The receiver got exactly the text that was sent.
    Matches,
    /// The receiver got different text or returned the wrong hash. The report is still treated as sent.
    Differs,
}

impl Receipt {
    /// Creates a receipt with a short description, such as `HTTP 202`.
    #[must_use]
    pub fn new(text: &str) -> Self {
        Self { text: Line::new(text), sha256: None, comparison: None }
    }

    /// Adds a SHA-256 hash to the receipt.
    ///
    /// For a local sink, the hash identifies the entry that was written, and appears at the end of the outcome message.
    /// For a remote sink, it is the hash returned by the receiver. The engine compares that with the report's hash and
    /// includes the result in the outcome.
    #[must_use]
    pub fn with_sha256(self, sha256: [u8; 32]) -> Self {
        Self { sha256: Some(sha256), ..self }
    }

    /// Returns the SHA-256 hash, if there is one.
    #[must_use]
    pub fn sha256(&self) -> Option<[u8; 32]> {
        self.sha256
    }

    /// Returns whether the hash matches the report, or `None` if there is no hash or the sink is local.
    #[must_use]
    pub fn comparison(&self) -> Option<ReceiptComparison> {
        self.comparison
    }

    /// Returns the SHA-256 hash in hexadecimal, if there is one.
    #[must_use]
    pub fn sha256_hex(&self) -> Option<String> {
        self.sha256.map(|hash| hex::encode(&hash))
    }
}

/// Formats the description, followed by whether the hash matches the report.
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

/// The error returned when a sink can't be opened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct OpenError(Line);

impl OpenError {
    /// Creates an error with the given reason. The reason is logged, so it must not contain secrets.
    #[must_use]
    pub fn new(why: impl fmt::Display) -> Self {
        Self(Line::new(why))
    }

    /// Returns the reason.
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

/// The error returned when a delivery fails.
///
/// A remote delivery is retried up to twice if its error is described as retryable.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DeliverError {
    /// The connection couldn't be established or was lost. For a local sink, the write failed. Retryable.
    #[error("{0}")]
    Unreachable(Line),
    /// The request was sent but there was no response, so the receiver may have accepted the report. Retryable.
    #[error("{0}")]
    Unanswered(Line),
    /// The receiver is temporarily unable to accept the report, as with HTTP 408, 429 and 5xx. Retryable, unless it
    /// asks for a delay of more than 300 s.
    #[error("{reason}")]
    Busy {
        /// The receiver's response.
        reason: Line,
        /// How long to wait before retrying. The engine waits at least one second.
        retry_after: Option<Duration>,
    },
    /// The report is too large for the receiver.
    #[error("{0}")]
    TooLarge(Line),
    /// The receiver has permanently stopped accepting reports, as with HTTP 410.
    #[error("{0}")]
    Gone(Line),
    /// The receiver or the sink rejected this report, or a local sink doesn't log this kind of event.
    #[error("{0}")]
    Refused(Line),
}

impl DeliverError {
    /// Sets the receiver's fault that caused this error.
    ///
    /// The settings page then says whose server has failed, instead of showing advice that its users can't follow. Leave
    /// it out if the cause is likely on the sending side, such as a failed DNS lookup or a proxy's refusal.
    #[must_use]
    pub fn with_receiver_fault(mut self, fault: ReceiverFault) -> Self {
        let (Self::Unreachable(line)
        | Self::Unanswered(line)
        | Self::Busy { reason: line, .. }
        | Self::TooLarge(line)
        | Self::Gone(line)
        | Self::Refused(line)) = &mut self;

        line.receiver_fault = Some(fault);
        self
    }

    /// Returns the receiver's fault that caused this error, if one is known.
    #[must_use]
    pub fn receiver_fault(&self) -> Option<ReceiverFault> {
        let (Self::Unreachable(line)
        | Self::Unanswered(line)
        | Self::Busy { reason: line, .. }
        | Self::TooLarge(line)
        | Self::Gone(line)
        | Self::Refused(line)) = self;

        line.receiver_fault
    }

    /// Gives this error the cause of the one that it rewords.
    #[cfg(feature = "engine")]
    pub(crate) fn with_fault_of(self, original: &Self) -> Self {
        match original.receiver_fault() {
            Some(fault) => self.with_receiver_fault(fault),
            None => self,
        }
    }
}

/// A cause of a [`DeliverError`] that usually only the receiver's operator can fix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReceiverFault {
    /// The receiver accepts no connection, or the TLS handshake fails.
    NoConnection,
    /// The receiver's certificate can't be verified.
    Certificate,
    /// The receiver sends no response, or an invalid one.
    NoResponse,
    /// The receiver responds with this HTTP status.
    Status(u16),
}

/// Converts an I/O error into [`DeliverError::Unreachable`].
impl From<io::Error> for DeliverError {
    fn from(error: io::Error) -> Self {
        Self::Unreachable(Line::new(error))
    }
}

/// The place to which a remote sink sends reports.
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
    /// Creates a destination from a host and a port. IPv6 addresses must be enclosed in brackets.
    #[must_use]
    pub fn new(scheme: &'static str, host: &str, port: u16) -> Self {
        Self { scheme, address: Address::Network { host: Line::new(host), port } }
    }

    /// Creates a destination for a Unix socket on this machine.
    #[must_use]
    pub fn socket(scheme: &'static str, path: &Path) -> Self {
        Self { scheme, address: Address::Socket(Line::new(path.display())) }
    }

    /// Returns the hostname or IP address, or `None` for a Unix socket.
    #[must_use]
    pub fn host(&self) -> Option<&str> {
        match &self.address {
            Address::Network { host, .. } => Some(host.as_str()),
            Address::Socket(_) => None,
        }
    }

    /// Returns `true` if the destination is known to be on this machine: a Unix socket, `localhost`, 127.0.0.0/8 or
    /// `::1`.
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
