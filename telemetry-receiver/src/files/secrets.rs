//! Who may send reports and see the dashboard, and the server's certificate.

use std::path::Path;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{AUTHORIZATION, WWW_AUTHENTICATE};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sha2::{Digest, Sha256};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{self, ServerConfig};

use super::live::Live;
use super::read_text;
use super::terminal::Failure;

/// Secrets, of which any is accepted. They are compared by their hashes, so that timing reveals nothing about them.
#[derive(Debug)]
pub(crate) struct Secrets(Vec<[u8; 32]>);

impl Secrets {
    /// Reads a file with one secret a line.
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let text = read_text(path)?;
        let secrets: Vec<_> = text.lines().map(str::trim).filter(|line| !line.is_empty()).map(hash).collect();

        if secrets.is_empty() {
            return Err(format!("{} is empty: write a secret into it, or leave out the option", path.display()).into());
        }
        Ok(Self(secrets))
    }

    fn accept(&self, secret: impl AsRef<[u8]>) -> bool {
        self.0.contains(&hash(secret))
    }

    /// Whether a request has one of them as its Bearer token.
    pub(crate) fn accept_token(&self, headers: &HeaderMap) -> bool {
        authorization(headers, "bearer").is_some_and(|token| self.accept(token))
    }

    /// Whether a request has one of them as its password, with any user name.
    fn accept_password(&self, headers: &HeaderMap) -> bool {
        let Some(encoded) = authorization(headers, "basic") else { return false };
        let Ok(credentials) = STANDARD.decode(encoded) else { return false };

        // The form is `user:password`, and only the password can contain a colon.
        let password = credentials.splitn(2, |byte| *byte == b':').nth(1);
        password.is_some_and(|password| self.accept(password))
    }
}

fn hash(secret: impl AsRef<[u8]>) -> [u8; 32] {
    Sha256::digest(secret).into()
}

/// The credentials in the header `Authorization`, if it has this scheme.
fn authorization<'a>(headers: &'a HeaderMap, scheme: &str) -> Option<&'a str> {
    let (given, credentials) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    given.eq_ignore_ascii_case(scheme).then(|| credentials.trim())
}

/// Lets only requests with a password pass.
pub(crate) async fn require_password(
    State(passwords): State<Arc<Live<Secrets>>>,
    request: Request,
    next: Next,
) -> Response {
    if passwords.current().accept_password(request.headers()) {
        return next.run(request).await;
    }

    let header = (WWW_AUTHENTICATE, "Basic realm=\"telemetry-receiver\", charset=\"UTF-8\"");
    (StatusCode::UNAUTHORIZED, [header], "The dashboard needs its password, with any user name.\n").into_response()
}

/// Reads a certificate and its key.
pub(crate) fn read(certificate_file: &Path, key_file: &Path) -> Result<TlsAcceptor, Failure> {
    let chain_text = read_text(certificate_file)?;
    let key_text = read_text(key_file)?;
    let certificate_file = certificate_file.display();
    let key_file = key_file.display();

    let chain: Vec<_> =
        CertificateDer::pem_slice_iter(chain_text.as_bytes()).collect::<Result<_, _>>().unwrap_or_default();
    if chain.is_empty() {
        let fix = "give a PEM file with the server's certificate first";
        return Err(format!("{certificate_file} has no valid certificate: {fix}").into());
    }

    let Ok(key) = PrivateKeyDer::from_pem_slice(key_text.as_bytes()) else {
        let fix = "give a PEM file with a key that needs no password";
        return Err(format!("{key_file} has no valid private key: {fix}").into());
    };

    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .and_then(|config| config.with_no_client_auth().with_single_cert(chain, key));
    match config {
        Ok(config) => Ok(TlsAcceptor::from(Arc::new(config))),
        Err(rustls::Error::InconsistentKeys(_)) => {
            Err(format!("the key {key_file} does not belong to the first certificate in {certificate_file}").into())
        }
        Err(cause) => {
            Err(format!("can't use the certificate {certificate_file} with the key {key_file}: {cause}").into())
        }
    }
}
