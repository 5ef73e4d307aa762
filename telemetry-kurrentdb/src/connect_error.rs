//! Connection errors, worded for the node's operator.

use std::error::Error;
use std::{fmt, io};

use rustls::CertificateError;
use telemetry_core::{CollectError, Line};
use telemetry_http_client::{Explanation, cause, certificate_names, is_other_authority};

/// An error from connecting to a node.
///
/// It displays as a single line that states the cause. Your program should add the fix, which depends on its options.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConnectError {
    /// No root certificates are installed on this machine.
    NoCertificates,
    /// `SSL_CERT_FILE` or `SSL_CERT_DIR` doesn't point to any usable certificates.
    VariableWithoutCertificates(Line),
    /// The system's root certificates exist, but are unusable.
    SystemCertificates(Line),
    /// TLS isn't available in this program.
    NoTls(Line),
    /// The CA file is no longer readable.
    Authority(Line),
    /// The password file is no longer readable.
    Password(Line),
    /// The node's host name resolves only to a cloud metadata service.
    MetadataService,
    /// The node's host name can't be resolved.
    NameNotFound(Line),
    /// The connection was refused.
    Refused,
    /// The socket does not exist.
    NoSocket,
    /// The socket path exists, but isn't a socket.
    NotASocket,
    /// This process isn't permitted to connect to the socket.
    SocketDenied,
    /// The connection failed for another reason.
    Unreachable(Line),
    /// The node uses TLS, but the URL scheme is `http`.
    Encrypted,
    /// The node doesn't use TLS, but the URL scheme is `https`.
    NotEncrypted,
    /// The TLS handshake failed.
    HandshakeRefused(Line),
    /// The node closed the connection before the response was complete.
    BrokenOff,
    /// The server didn't respond with HTTP.
    NotHttp,
    /// The certificate isn't valid for the node's host name.
    OtherName {
        /// The host name in the node's URL.
        expected: Line,
        /// The names that the certificate is valid for.
        presented: Line,
    },
    /// The certificate wasn't issued by a CA in the CA file.
    OtherAuthority {
        /// The CA file.
        file: Line,
    },
    /// The certificate wasn't issued by a CA that the system trusts.
    UnknownAuthority,
    /// The certificate has expired.
    Expired,
    /// The certificate is not valid yet.
    NotYetValid,
    /// The certificate is invalid for another reason.
    Certificate(Line),
}

impl fmt::Display for ConnectError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cause = self.cause();

        match self {
            Self::VariableWithoutCertificates(detail)
            | Self::SystemCertificates(detail)
            | Self::NoTls(detail)
            | Self::Authority(detail)
            | Self::Password(detail)
            | Self::HandshakeRefused(detail)
            | Self::Certificate(detail) => detail.fmt(f),
            Self::NameNotFound(detail) | Self::Unreachable(detail) => write!(f, "{cause}: {detail}"),
            Self::Refused => f.write_str("connection refused"),
            Self::NoSocket => write!(f, "{cause}; it requires `EnableUnixSocket: true` and an on-disk database"),
            Self::SocketDenied => write!(f, "{cause}; only the node's user and root can connect"),
            Self::OtherName { expected, presented } => {
                write!(f, "the node's certificate is for {presented}, not {expected}")
            }
            Self::OtherAuthority { file } => write!(f, "the node's certificate is not signed by a CA in {file}"),
            _ => cause.fmt(f),
        }
    }
}

impl Error for ConnectError {}

/// The maximum number of characters of untrusted text in a message.
const MAX_DISPLAYED_CHARS: usize = 120;

impl ConnectError {
    /// Returns the reason for omitting the node's fields. It is a static string, without the details in `Display`.
    pub(crate) fn cause(&self) -> CollectError {
        use CollectError::{Invalid, Unauthenticated, Unavailable};

        match self {
            Self::NoCertificates => Unavailable("this system has no root certificates"),
            Self::VariableWithoutCertificates(_) => {
                Unavailable("SSL_CERT_FILE or SSL_CERT_DIR doesn't point to any usable certificates")
            }
            Self::SystemCertificates(_) => Unavailable("can't load the system's root certificates"),
            Self::NoTls(_) => Unavailable("this build doesn't support TLS on this processor"),
            Self::Authority(_) => Unavailable("the node's CA file has no usable certificates"),
            Self::Password(_) => Unavailable("can't read the password file"),
            Self::MetadataService => Invalid("the node's host name resolves to a cloud metadata service"),
            Self::NameNotFound(_) => Unavailable("can't resolve the node's host name"),
            Self::Refused => Unavailable("the connection to the node was refused"),
            Self::NoSocket => Unavailable("the node's socket doesn't exist"),
            Self::NotASocket => Unavailable("the node's socket path is not a socket"),
            Self::SocketDenied => Unavailable("permission denied for the node's socket"),
            Self::Unreachable(_) => Unavailable("can't reach the node"),
            Self::Encrypted => Unavailable("the node uses TLS, but its URL starts with http://"),
            Self::NotEncrypted => Unavailable("the node doesn't use TLS, but its URL starts with https://"),
            Self::HandshakeRefused(_) => Unavailable("the TLS handshake with the node failed"),
            Self::BrokenOff => Unavailable("the node closed the connection before the response was complete"),
            Self::NotHttp => Invalid("the server at the node's URL is not an HTTP server"),
            Self::OtherName { .. } => Unauthenticated("the node's certificate doesn't match its host name"),
            Self::OtherAuthority { .. } => {
                Unauthenticated("the node's certificate is not signed by a CA in the CA file")
            }
            Self::UnknownAuthority => {
                Unauthenticated("the node's certificate is not signed by a CA that this system trusts")
            }
            Self::Expired => Unauthenticated("the node's certificate has expired"),
            Self::NotYetValid => Unauthenticated("the node's certificate is not valid yet"),
            Self::Certificate(_) => Unauthenticated("the node's certificate is invalid"),
        }
    }

    pub(crate) fn from_tcp(error: &io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::ConnectionRefused => Self::Refused,
            _ => Self::Unreachable(sanitize(error)),
        }
    }

    /// Explains a failed TLS handshake. `file` is the CA file, if one is set.
    pub(crate) fn from_handshake(error: &io::Error, file: Option<Line>) -> Self {
        match cause::find::<rustls::Error>(error) {
            Some(rustls::Error::InvalidCertificate(error)) => Self::from_certificate(error, file),
            Some(rustls::Error::InvalidMessage(_)) => Self::NotEncrypted,
            Some(error) => Self::HandshakeRefused(Line::new(Explanation::of_tls(error).cause)),
            None => Self::BrokenOff,
        }
    }

    fn from_certificate(error: &CertificateError, file: Option<Line>) -> Self {
        match error {
            CertificateError::Expired | CertificateError::ExpiredContext { .. } => Self::Expired,
            CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => Self::NotYetValid,
            error if *error == CertificateError::UnknownIssuer || is_other_authority(error) => {
                file.map_or(Self::UnknownAuthority, |file| Self::OtherAuthority { file })
            }
            CertificateError::NotValidForNameContext { expected, presented } => Self::OtherName {
                expected: sanitize(&expected.to_str()),
                presented: sanitize(&certificate_names(presented)),
            },
            error => Self::Certificate(Line::new(Explanation::of_tls(&error.clone().into()).cause)),
        }
    }
}

/// Reduces untrusted text to a single, truncated line. Not for local file errors, whose cause follows the path.
pub(crate) fn sanitize(text: &impl ToString) -> Line {
    Line::new(text.to_string().chars().take(MAX_DISPLAYED_CHARS).collect::<String>())
}
