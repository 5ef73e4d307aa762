//! Why there is no connection to a node, in words for its operator.

use std::error::Error;
use std::{fmt, io};

use rustls::CertificateError;
use telemetry_core::{CollectError, Line};
use telemetry_http_client::{cause, certificate_names, explain, is_other_authority};

/// Why there is no connection to a node. Its text is one line that names details, such as files and names.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConnectError {
    /// This machine has no root certificates.
    NoCertificates,
    /// `SSL_CERT_FILE` or `SSL_CERT_DIR` names too much.
    #[deprecated = "they can name any number of files"]
    CertificatesOutOfBounds,
    /// `SSL_CERT_FILE` or `SSL_CERT_DIR` names no usable certificates.
    VariableWithoutCertificates(Line),
    /// The system's root certificates exist, but are unusable.
    SystemCertificates(Line),
    /// This program has no TLS.
    NoTls(Line),
    /// The CA file can't be read any more.
    Authority(Line),
    /// The password file can't be read any more.
    Password(Line),
    /// The node's name resolves to the address of a cloud metadata service.
    MetadataService,
    /// The node's name can't be resolved.
    NameNotFound(Line),
    /// Nothing listens at the node's address.
    Refused,
    /// The socket does not exist.
    NoSocket,
    /// The path of the socket is something else.
    NotASocket,
    /// This process has no permission to connect to the socket.
    SocketDenied,
    /// The connection failed for another reason.
    Unreachable(Line),
    /// The node speaks TLS, but its address begins with `http`.
    Encrypted,
    /// The node does not speak TLS, but its address begins with `https`.
    NotEncrypted,
    /// The TLS handshake failed.
    HandshakeRefused(Line),
    /// The node closed the connection before the end of its answer.
    BrokenOff,
    /// The server speaks another protocol.
    NotHttp,
    /// The certificate is for other names.
    OtherName {
        /// The name in the node's address.
        expected: Line,
        /// The names in the certificate.
        presented: Line,
    },
    /// The certificate is not signed by an authority in the CA file.
    OtherAuthority {
        /// The CA file.
        file: Line,
    },
    /// The same as [`OtherAuthority`](Self::OtherAuthority).
    #[deprecated = "`OtherAuthority` covers a missing certificate, too"]
    MissingIssuer {
        /// The name of the authority.
        issuer: Line,
        /// The CA file.
        file: Line,
    },
    /// The certificate is not signed by an authority of the system.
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
            Self::NoSocket => {
                write!(f, "{cause}: the node creates it only with `EnableUnixSocket: true`, and not in memory")
            }
            Self::SocketDenied => write!(f, "{cause}: only the node's own user and root can connect"),
            Self::OtherName { expected, presented } => {
                write!(f, "the node's certificate is for {presented}, and not for {expected}")
            }
            Self::OtherAuthority { file } => {
                write!(f, "the node's certificate is not signed by an authority in {file}")
            }
            _ => cause.fmt(f),
        }
    }
}

impl Error for ConnectError {}

/// How many characters of a text from outside a message shows.
const MAX_SHOWN: usize = 120;

impl ConnectError {
    /// Returns why the node's fields are absent. This is a constant text, so it lacks the details of `Display`.
    #[expect(deprecated, reason = "released names stay")]
    pub(crate) fn cause(&self) -> CollectError {
        use CollectError::{Invalid, Unauthenticated, Unavailable};

        match self {
            Self::NoCertificates => Unavailable(
                "this machine has no root certificates: install ca-certificates, or set the CA file of the node",
            ),
            Self::VariableWithoutCertificates(_) | Self::CertificatesOutOfBounds => {
                Unavailable("SSL_CERT_FILE or SSL_CERT_DIR names no usable certificates")
            }
            Self::SystemCertificates(_) => Unavailable("can't load the system's root certificates"),
            Self::NoTls(_) => {
                Unavailable("this program has no TLS for this processor: build it with the feature `ring`")
            }
            Self::Authority(_) => Unavailable("the CA file of the node has no usable certificates"),
            Self::Password(_) => Unavailable("the password file can't be read"),
            Self::MetadataService => Invalid("the node's name resolves to the address of a cloud metadata service"),
            Self::NameNotFound(_) => Unavailable("the node's name can't be resolved"),
            Self::Refused => Unavailable("nothing listens at the node's address"),
            Self::NoSocket => Unavailable("the node's socket does not exist"),
            Self::NotASocket => Unavailable("the path of the node's socket is not a socket"),
            Self::SocketDenied => Unavailable("no permission to connect to the node's socket"),
            Self::Unreachable(_) => Unavailable("the node can't be reached"),
            Self::Encrypted => Unavailable("the node speaks TLS: give its address with https://"),
            Self::NotEncrypted => Unavailable("the node does not speak TLS: give its address with http://"),
            Self::HandshakeRefused(_) => Unavailable("no TLS connection to the node"),
            Self::BrokenOff => Unavailable("the node closed the connection before its answer was complete"),
            Self::NotHttp => Invalid("the server at the node's address does not speak HTTP"),
            Self::OtherName { .. } => Unauthenticated("the node's certificate is for another name"),
            Self::OtherAuthority { .. } | Self::MissingIssuer { .. } => {
                Unauthenticated("the node's certificate is not signed by an authority in its CA file")
            }
            Self::UnknownAuthority => Unauthenticated(
                "the node's certificate is not signed by an authority of this machine: if it is your own, set the CA file",
            ),
            Self::Expired => Unauthenticated("the node's certificate has expired: renew it"),
            Self::NotYetValid => {
                Unauthenticated("the node's certificate is not valid yet: compare the clocks of the two machines")
            }
            Self::Certificate(_) => Unauthenticated("the node's certificate is invalid"),
        }
    }

    pub(crate) fn from_tcp(error: &io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::ConnectionRefused => Self::Refused,
            _ => Self::Unreachable(shown(error)),
        }
    }

    /// Explains a failed TLS handshake. `file` is the CA file, if one is set.
    pub(crate) fn from_handshake(error: &io::Error, file: Option<Line>) -> Self {
        match cause::find::<rustls::Error>(error) {
            Some(rustls::Error::InvalidCertificate(error)) => Self::from_certificate(error, file),
            Some(rustls::Error::InvalidMessage(_)) => Self::NotEncrypted,
            Some(error) => Self::HandshakeRefused(Line::new(explain(error))),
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
            CertificateError::NotValidForNameContext { expected, presented } => {
                Self::OtherName { expected: shown(&expected.to_str()), presented: shown(&certificate_names(presented)) }
            }
            error => Self::Certificate(Line::new(explain(&error.clone().into()))),
        }
    }
}

/// Puts a text from outside on one line, and truncates it.
pub(crate) fn shown(text: &impl ToString) -> Line {
    Line::new(text.to_string().chars().take(MAX_SHOWN).collect::<String>())
}
