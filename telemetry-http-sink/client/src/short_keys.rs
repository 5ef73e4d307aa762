//! Tells an RSA key that is too short from a wrong signature.
//!
//! Crypto providers report both as [`CertificateError::BadSignature`], whose usual cause is a CA that was recreated under
//! its name. Only the certificates show the difference, and only a verifier sees them.

use std::sync::Arc;

use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, TrustAnchor, UnixTime, alg_id};
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme};
use webpki::{EndEntityCert, anchor_from_trusted_cert};

/// The smallest length of an encoded RSA key with 2,048 bits, including its algorithm, in bytes.
const MIN_RSA_KEY_LENGTH: usize = 288;

/// The cause inside [`CertificateError::Other`].
#[derive(Debug, thiserror::Error)]
#[error("the certificate or one in its chain has an RSA key that is too short (expected at least 2,048 bits)")]
pub(crate) struct ShortKey;

/// The standard verifier, with a more precise error for short keys. It accepts exactly the same servers.
#[derive(Debug)]
pub(crate) struct Verifier {
    pub(crate) standard: Arc<WebPkiServerVerifier>,
    pub(crate) roots: Arc<RootCertStore>,
}

impl Verifier {
    /// Returns `true` if a CA that has signed one of these certificates has a short key.
    fn has_short_ca_key(&self, end_entity: &CertificateDer<'_>, intermediates: &[CertificateDer<'_>]) -> bool {
        let has_short_root = |certificate: &CertificateDer<'_>| {
            let Ok(certificate) = EndEntityCert::try_from(certificate) else { return false };
            self.roots.roots.iter().any(|root| *root.subject == *certificate.issuer() && is_short(root))
        };
        has_short_root(end_entity) || intermediates.iter().any(|ca| has_short_key(ca) || has_short_root(ca))
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let result = self.standard.verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now);
        result.map_err(|error| refined(error, || self.has_short_ca_key(end_entity, intermediates)))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let result = self.standard.verify_tls12_signature(message, certificate, signature);
        result.map_err(|error| refined(error, || has_short_key(certificate)))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let result = self.standard.verify_tls13_signature(message, certificate, signature);
        result.map_err(|error| refined(error, || has_short_key(certificate)))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}

/// Replaces the error for a bad signature if the key that made it is short.
fn refined(error: Error, is_key_short: impl FnOnce() -> bool) -> Error {
    match error {
        Error::InvalidCertificate(CertificateError::BadSignature) if is_key_short() => {
            CertificateError::Other(OtherError(Arc::new(ShortKey))).into()
        }
        other => other,
    }
}

fn has_short_key(certificate: &CertificateDer<'_>) -> bool {
    // This only parses the certificate, so that its key has the same form as a root's.
    anchor_from_trusted_cert(certificate).is_ok_and(|parsed| is_short(&parsed))
}

fn is_short(certificate: &TrustAnchor<'_>) -> bool {
    // The key begins with its algorithm, after two bytes for the tag and the length.
    let key = &certificate.subject_public_key_info;
    let is_rsa = key.get(2..).is_some_and(|algorithm| algorithm.starts_with(&alg_id::RSA_ENCRYPTION));
    is_rsa && key.len() < MIN_RSA_KEY_LENGTH
}
