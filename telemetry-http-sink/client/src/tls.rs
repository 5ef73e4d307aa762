//! TLS to one host.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fmt, io};

use rustls::client::ResolvesClientCert;
use rustls::pki_types::{InvalidDnsNameError, ServerName};
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, RootCertStore, SignatureScheme};
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;
use url::{Host, Url};

use crate::connection::Stream;
use crate::explanations::{CLIENT_CERTIFICATE, explain};
use crate::{cause, cryptography, tcp};

/// TLS 1.2 or 1.3 to the host of one URL, whose certificate is always checked.
///
/// Its cryptography is the one that the program installed for `rustls`, or else the one that the program's `rustls` was built
/// with, or else Graviola. So this crate turns on none of the features of `rustls` that choose it, and installs nothing.
pub struct Tls {
    config: Arc<ClientConfig>,
    /// `None` if the URL has no host that a certificate can name.
    name: Option<ServerName<'static>>,
    requests: Arc<CertificateRequests>,
}

/// Checks that this program has TLS for this processor.
///
/// # Errors
///
/// If it has not. Each later connection with TLS would fail.
pub fn check_tls() -> Result<(), TlsError> {
    config(RootCertStore::empty().into()).map(drop)
}

/// Why there is no TLS.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TlsError {
    /// The program has no cryptography that runs on this processor.
    #[error(
        "this program has no TLS for this processor: build it with the feature `ring` of its telemetry crates, or install a \
         `CryptoProvider` of `rustls` before telemetry starts"
    )]
    NoCryptography,
    /// The cryptography that the program installed does not fit.
    #[error("the TLS cryptography that this program installed can't be used: {0}")]
    Unusable(#[from] rustls::Error),
}

impl Tls {
    /// Trusts certificates that these roots have signed, for the host of this URL.
    ///
    /// # Errors
    ///
    /// If the program has no usable cryptography.
    pub fn new(url: &Url, roots: Arc<RootCertStore>) -> Result<Self, TlsError> {
        let requests = Arc::new(CertificateRequests::default());
        let mut config = config(roots)?;
        config.client_auth_cert_resolver = requests.clone();

        Ok(Self { config: Arc::new(config), name: server_name(url).ok(), requests })
    }

    /// Returns the same TLS with a handshake that asks for HTTP/2. It is for the gRPC call of `telemetry-kurrentdb` only.
    #[doc(hidden)]
    #[must_use]
    pub fn for_http2(&self) -> Self {
        let mut config = ClientConfig::clone(&self.config);
        config.alpn_protocols = vec![b"h2".to_vec()];

        Self { config: Arc::new(config), name: self.name.clone(), requests: Arc::clone(&self.requests) }
    }

    /// Returns the configuration, for a client that does the handshake itself. It is for `telemetry-http-sink` only.
    #[doc(hidden)]
    #[must_use]
    pub fn config(&self) -> ClientConfig {
        ClientConfig::clone(&self.config)
    }

    /// Whether the server has asked for a client certificate, which telemetry does not have. A server that requires one can close
    /// the connection, or respond with an HTTP error.
    #[must_use]
    pub fn wants_client_certificate(&self) -> bool {
        self.requests.0.load(Ordering::Relaxed)
    }

    /// Returns `None`.
    #[deprecated = "the text of `explain` covers a missing certificate, too"]
    #[must_use]
    pub fn missing_issuer(&self) -> Option<&str> {
        None
    }

    /// Says why a handshake failed, then a colon and how to fix it.
    #[must_use]
    pub fn explain(&self, error: &rustls::Error) -> String {
        match error {
            rustls::Error::InvalidCertificate(_) => explain(error),
            _ if self.wants_client_certificate() => CLIENT_CERTIFICATE.to_owned(),
            _ => explain(error),
        }
    }

    /// Does the handshake over this stream, and returns the encrypted stream.
    ///
    /// # Errors
    ///
    /// If the stream breaks, or the other side shows a wrong certificate or speaks no TLS: then the cause is a [`rustls::Error`].
    pub async fn over(&self, stream: Box<dyn Stream>) -> io::Result<Box<dyn Stream>> {
        let name = self.name.clone().ok_or_else(|| io::Error::other(InvalidDnsNameError))?;
        let connector = TlsConnector::from(Arc::clone(&self.config));
        Ok(Box::new(connector.connect(name, tcp::without_sigpipe(stream)).await?))
    }
}

/// Whether the server at the other end of this stream speaks TLS, with any certificate. It gets no request.
pub async fn speaks_tls(url: &Url, stream: Box<dyn Stream>, deadline: Instant) -> bool {
    // Without roots no certificate is valid, so each handshake ends with an error.
    let Ok(tls) = Tls::new(url, Arc::new(RootCertStore::empty())) else { return false };
    let Ok(Err(error)) = timeout_at(deadline, tls.over(stream)).await else { return false };

    // A server with another protocol causes an invalid message. Any other error of TLS shows that the server speaks it.
    cause::find::<rustls::Error>(&error).is_some_and(|error| !matches!(error, rustls::Error::InvalidMessage(_)))
}

/// Notes that a server asks for a client certificate, and sends none.
#[derive(Debug, Default)]
struct CertificateRequests(AtomicBool);

impl ResolvesClientCert for CertificateRequests {
    fn resolve(&self, _authorities: &[&[u8]], _schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.0.store(true, Ordering::Relaxed);
        None
    }

    fn has_certs(&self) -> bool {
        false
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls").field("name", &self.name).finish_non_exhaustive()
    }
}

pub(crate) fn config(roots: Arc<RootCertStore>) -> Result<ClientConfig, TlsError> {
    let provider = cryptography::provider().ok_or(TlsError::NoCryptography)?;
    let versions = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(versions.with_root_certificates(roots).with_no_client_auth())
}

fn server_name(url: &Url) -> Result<ServerName<'static>, InvalidDnsNameError> {
    match url.host() {
        Some(Host::Ipv4(address)) => Ok(IpAddr::from(address).into()),
        Some(Host::Ipv6(address)) => Ok(IpAddr::from(address).into()),
        Some(Host::Domain(name)) => ServerName::try_from(name.to_owned()),
        None => ServerName::try_from(String::new()),
    }
}
