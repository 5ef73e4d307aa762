//! Tests the explanation for RSA keys that are too short.
#![allow(clippy::unwrap_used, reason = "tests")]

use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, PublicKeyData};
use rustls::pki_types::CertificateDer;
use rustls::sign::{CertifiedKey, Signer, SigningKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{RootCertStore, ServerConfig, SignatureAlgorithm, SignatureScheme, SupportedProtocolVersion};
use telemetry_http_client::{Tls, cause};
use tokio_rustls::TlsAcceptor;

const TOO_SHORT: &str =
    "the certificate or one in its chain has an RSA key that is too short (expected at least 2,048 bits)";

/// An RSA key whose signatures are invalid. `ring` can't sign with a short key, and no client gets as far as checking.
#[derive(Clone, Debug)]
struct RsaKey {
    public: Vec<u8>,
    signature: Vec<u8>,
}

impl RsaKey {
    fn with_1024_bits() -> Self {
        Self::new(b"\x30\x81\x89\x02\x81\x81\x00", 128)
    }

    fn with_2048_bits() -> Self {
        Self::new(b"\x30\x82\x01\x0a\x02\x82\x01\x01\x00", 256)
    }

    /// `header` is the DER encoding up to the modulus, which is `length` bytes long.
    fn new(header: &[u8], length: usize) -> Self {
        const EXPONENT: &[u8] = b"\x02\x03\x01\x00\x01";
        Self { public: [header, &vec![0xff; length], EXPONENT].concat(), signature: vec![1; length] }
    }
}

impl PublicKeyData for RsaKey {
    fn der_bytes(&self) -> &[u8] {
        &self.public
    }

    fn algorithm(&self) -> &'static rcgen::SignatureAlgorithm {
        &rcgen::PKCS_RSA_SHA256
    }
}

impl rcgen::SigningKey for RsaKey {
    fn sign(&self, _: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        Ok(self.signature.clone())
    }
}

impl SigningKey for RsaKey {
    fn choose_scheme(&self, _: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        Some(Box::new(self.clone()))
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::RSA
    }
}

impl Signer for RsaKey {
    fn sign(&self, _: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        Ok(self.signature.clone())
    }

    fn scheme(&self) -> SignatureScheme {
        SignatureScheme::RSA_PSS_SHA256
    }
}

fn ca_named(name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(DnType::CommonName, name);
    params
}

/// Returns the cause of a failed handshake with a server whose chain has these keys.
async fn refusal(
    root_key: impl rcgen::SigningKey,
    intermediate_key: impl rcgen::SigningKey,
    server_key: RsaKey,
    version: &'static SupportedProtocolVersion,
) -> String {
    let root = ca_named("root").self_signed(&root_key).unwrap();
    let root_ca = Issuer::new(ca_named("root"), root_key);
    let intermediate = ca_named("intermediate").signed_by(&intermediate_key, &root_ca).unwrap();
    let intermediate_ca = Issuer::new(ca_named("intermediate"), intermediate_key);
    let leaf = CertificateParams::new(["localhost".to_owned()]).unwrap().signed_by(&server_key, &intermediate_ca);

    // A short key of an unrelated CA must not be blamed.
    let unrelated = ca_named("unrelated").self_signed(&RsaKey::with_1024_bits()).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates([root, unrelated].map(CertificateDer::from));
    let tls = Tls::new(&"https://localhost".parse().unwrap(), Arc::new(roots)).unwrap();

    let server =
        server(CertifiedKey::new(vec![leaf.unwrap().into(), intermediate.into()], Arc::new(server_key)), version);
    let (client_end, server_end) = tokio::io::duplex(1 << 16);
    let (connected, _) = tokio::join!(tls.over(Box::new(client_end)), server.accept(server_end));

    let error = connected.err().unwrap();
    tls.explanation(cause::find(&error).unwrap()).cause
}

#[allow(deprecated, reason = "tests need no post-quantum key exchange, which `ring` lacks")]
fn server(key: CertifiedKey, version: &'static SupportedProtocolVersion) -> TlsAcceptor {
    let builder = ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let builder = builder.with_protocol_versions(&[version]).unwrap().with_no_client_auth();
    Arc::new(builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(key)))).into()
}

fn valid_key() -> KeyPair {
    KeyPair::generate().unwrap()
}

#[tokio::test]
async fn short_server_key_is_named() {
    for version in [&TLS12, &TLS13] {
        assert_eq!(refusal(valid_key(), valid_key(), RsaKey::with_1024_bits(), version).await, TOO_SHORT);
    }
}

#[tokio::test]
async fn short_ca_key_is_named() {
    let short = RsaKey::with_1024_bits;

    assert_eq!(refusal(short(), valid_key(), RsaKey::with_2048_bits(), &TLS13).await, TOO_SHORT);
    assert_eq!(refusal(valid_key(), short(), RsaKey::with_2048_bits(), &TLS13).await, TOO_SHORT);
}

#[tokio::test]
async fn wrong_signature_of_a_long_key_is_refused_for_another_cause() {
    let long = RsaKey::with_2048_bits;

    for version in [&TLS12, &TLS13] {
        assert_ne!(refusal(valid_key(), valid_key(), long(), version).await, TOO_SHORT);
    }
    assert_ne!(refusal(long(), valid_key(), long(), &TLS13).await, TOO_SHORT);
}
