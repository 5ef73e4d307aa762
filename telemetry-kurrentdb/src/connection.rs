//! Connections to a node: by a Unix socket, TCP or TLS, and never through a proxy.

use std::error::Error;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::{fmt, io};

use http_body_util::Full;
use hyper::header::{ACCEPT, AUTHORIZATION, HOST, HeaderMap, HeaderValue};
use rustls::{CertificateError, RootCertStore};
use telemetry_core::{CollectError, Line};
use telemetry_http_client::{
    Connection, Request, RootsError, Stream, Tls, cause, certificate_names, explain, is_other_authority,
    roots_of_system, speaks_tls, tcp,
};
use tokio::time::Instant;
use url::Url;

use crate::address::{NodeAddress, Transport, is_service_address};
use crate::credentials::{Authority, Credentials};

/// How to connect to a node, and as which user. Each report reads the password and the certificates again, because they can change.
pub(crate) struct Route {
    transport: Transport,
    tls: Option<NodeTls>,
    /// The headers of each request.
    headers: HeaderMap,
}

/// TLS to a node.
struct NodeTls {
    tls: Tls,
    /// The CA file, if one is set.
    file: Option<Line>,
}

impl Route {
    pub(crate) fn new(
        address: &NodeAddress,
        credentials: Option<&Credentials>,
        authority: Option<&Authority>,
    ) -> Result<Self, ConnectError> {
        let host = HeaderValue::try_from(address.authority());
        let mut headers = HeaderMap::from_iter([
            (HOST, host.map_err(|error| ConnectError::NameNotFound(shown(&error)))?),
            (ACCEPT, HeaderValue::from_static("application/json")),
        ]);
        if let Some(credentials) = credentials {
            let header = credentials.header().map_err(|error| ConnectError::Password(shown(&error)))?;
            headers.insert(AUTHORIZATION, header);
        }
        let transport = address.transport().clone();
        let tls = match &transport {
            Transport::Url(url) if address.is_encrypted() => Some(NodeTls::new(authority, url)?),
            _ => None,
        };
        Ok(Self { transport, tls, headers })
    }

    pub(crate) fn request(&self, path: &'static str) -> Request {
        let mut request = Request::new(Full::default());
        *request.uri_mut() = hyper::Uri::from_static(path);
        *request.headers_mut() = self.headers.clone();
        request
    }

    pub(crate) fn has_credentials(&self) -> bool {
        self.headers.contains_key(AUTHORIZATION)
    }

    /// Connects to the first address that accepts.
    pub(crate) async fn connect(&self, deadline: Instant) -> Result<Connection, ConnectError> {
        let stream = match &self.transport {
            Transport::Socket(path) => socket(path).await?,
            Transport::Url(url) => match (tcp(url, deadline).await?, &self.tls) {
                (stream, None) => stream,
                (stream, Some(tls)) => tls.over(stream).await?,
            },
        };
        Connection::over(stream).await.map_err(|_| ConnectError::BrokenOff)
    }

    /// Whether the node speaks TLS although its address begins with `http`. Any certificate counts, and no request is sent.
    pub(crate) async fn is_encrypted(&self, deadline: Instant) -> bool {
        let (Transport::Url(url), None) = (&self.transport, &self.tls) else { return false };
        match tcp(url, deadline).await {
            Ok(stream) => speaks_tls(url, stream, deadline).await,
            Err(_) => false,
        }
    }
}

async fn tcp(url: &Url, deadline: Instant) -> Result<Box<dyn Stream>, ConnectError> {
    let addresses = resolve(url).await?;
    Ok(Box::new(tcp::connect(&addresses, deadline).await.map_err(|error| ConnectError::from_tcp(&error))?))
}

/// Returns the addresses of the host. If one of them is a cloud's metadata service, nothing connects to any of them.
async fn resolve(url: &Url) -> Result<Vec<SocketAddr>, ConnectError> {
    let addresses = tcp::resolve(url, tcp::lookup).await.map_err(|error| ConnectError::NameNotFound(shown(&error)))?;
    let is_service = addresses.iter().any(|address| is_service_address(address.ip()));
    if is_service { Err(ConnectError::MetadataService) } else { Ok(addresses) }
}

impl NodeTls {
    fn new(authority: Option<&Authority>, url: &Url) -> Result<Self, ConnectError> {
        match authority {
            Some(authority) => {
                let roots = authority.roots().map_err(|error| ConnectError::Authority(shown(&error)))?;
                Self::trusting(roots, url, Some(shown(&authority.file().display())))
            }
            None => Self::trusting(roots_of_system().map_err(|error| system_error(&error))?, url, None),
        }
    }

    fn trusting(roots: Arc<RootCertStore>, url: &Url, file: Option<Line>) -> Result<Self, ConnectError> {
        Ok(Self { tls: Tls::new(url, roots).map_err(|error| ConnectError::NoTls(Line::new(error)))?, file })
    }

    async fn over(&self, stream: Box<dyn Stream>) -> Result<Box<dyn Stream>, ConnectError> {
        self.tls.over(stream).await.map_err(|error| ConnectError::from_handshake(&error, self.file.clone()))
    }
}

fn system_error(error: &RootsError) -> ConnectError {
    match error {
        RootsError::InVariable { .. } => ConnectError::VariableWithoutCertificates(Line::new(error)),
        _ => ConnectError::NoCertificates,
    }
}

#[cfg(unix)]
async fn socket(path: &Path) -> Result<Box<dyn Stream>, ConnectError> {
    use std::io::ErrorKind::{ConnectionRefused, NotFound, PermissionDenied};
    use std::os::unix::fs::FileTypeExt;

    let is_socket = || std::fs::metadata(path).is_ok_and(|metadata| metadata.file_type().is_socket());
    let stream = tokio::net::UnixStream::connect(path).await.map_err(|error| match error.kind() {
        NotFound => ConnectError::NoSocket,
        PermissionDenied => ConnectError::SocketDenied,
        ConnectionRefused if !is_socket() => ConnectError::NotASocket,
        ConnectionRefused => ConnectError::Refused,
        _ => ConnectError::Unreachable(shown(&error)),
    })?;
    Ok(Box::new(stream))
}

/// [`NodeAddress::parse`] refuses sockets on these systems.
#[cfg(not(unix))]
async fn socket(_path: &Path) -> Result<Box<dyn Stream>, ConnectError> {
    Err(ConnectError::NoSocket)
}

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
            Self::VariableWithoutCertificates(found)
            | Self::NoTls(found)
            | Self::Authority(found)
            | Self::Password(found)
            | Self::HandshakeRefused(found)
            | Self::Certificate(found) => found.fmt(f),
            Self::NameNotFound(found) | Self::Unreachable(found) => write!(f, "{cause}: {found}"),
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

/// How much of a text from outside is shown, in characters.
const SHOWN: usize = 120;

impl ConnectError {
    /// The cause of absence for all fields that the node supplies. It has no details.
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

    /// `file` is the CA file, if one is set.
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
    Line::new(text.to_string().chars().take(SHOWN).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only resolves the address, and connects to nothing.
    #[test]
    fn a_name_does_not_lead_to_a_metadata_service() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let check = |url: &str| runtime.block_on(resolve(&Url::parse(url).unwrap())).map(|addresses| addresses.len());
        assert_eq!(check("http://169.254.169.254"), Err(ConnectError::MetadataService));
        assert_eq!(check("http://localhost:2113"), Ok(2));
    }
}
