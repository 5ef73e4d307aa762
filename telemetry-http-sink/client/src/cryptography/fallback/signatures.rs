//! The signature algorithms that are accepted in certificates and in the handshake.
//!
//! `rustls-webpki` implements them with `ring`. Unlike the `ring` feature of `rustls`, its feature adds no provider.

use rustls::SignatureScheme;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::SignatureVerificationAlgorithm as Algorithm;
use webpki::ring as algorithms;

pub(super) static ALGORITHMS: WebPkiSupportedAlgorithms =
    WebPkiSupportedAlgorithms { all: IN_CERTIFICATES, mapping: IN_HANDSHAKES };

/// The algorithms with which a CA may sign a certificate.
static IN_CERTIFICATES: &[&dyn Algorithm] = &[
    // RFC 8410, section 6.
    algorithms::ED25519,
    // RFC 5758, section 3.2. The hash is independent of the curve.
    algorithms::ECDSA_P256_SHA256,
    algorithms::ECDSA_P256_SHA384,
    algorithms::ECDSA_P384_SHA256,
    algorithms::ECDSA_P384_SHA384,
    // RFC 4055, section 3. A "legacy" key is an ordinary `rsaEncryption` key.
    algorithms::RSA_PSS_2048_8192_SHA256_LEGACY_KEY,
    algorithms::RSA_PSS_2048_8192_SHA384_LEGACY_KEY,
    algorithms::RSA_PSS_2048_8192_SHA512_LEGACY_KEY,
    // RFC 4055, section 5, which requires accepting the identifier both with `NULL` parameters and without any.
    algorithms::RSA_PKCS1_2048_8192_SHA256,
    algorithms::RSA_PKCS1_2048_8192_SHA384,
    algorithms::RSA_PKCS1_2048_8192_SHA512,
    algorithms::RSA_PKCS1_2048_8192_SHA256_ABSENT_PARAMS,
    algorithms::RSA_PKCS1_2048_8192_SHA384_ABSENT_PARAMS,
    algorithms::RSA_PKCS1_2048_8192_SHA512_ABSENT_PARAMS,
];

/// The schemes with which a server may sign the handshake (RFC 8446, section 4.2.3), in order of preference.
static IN_HANDSHAKES: &[(SignatureScheme, &[&dyn Algorithm])] = &[
    (SignatureScheme::ED25519, &[algorithms::ED25519]),
    // An ECDSA scheme fixes the curve in TLS 1.3, but only the hash in TLS 1.2. For TLS 1.3, `rustls` tries only the
    // first algorithm, so that one must have the scheme's curve.
    (SignatureScheme::ECDSA_NISTP256_SHA256, &[algorithms::ECDSA_P256_SHA256, algorithms::ECDSA_P384_SHA256]),
    (SignatureScheme::ECDSA_NISTP384_SHA384, &[algorithms::ECDSA_P384_SHA384, algorithms::ECDSA_P256_SHA384]),
    (SignatureScheme::RSA_PSS_SHA256, &[algorithms::RSA_PSS_2048_8192_SHA256_LEGACY_KEY]),
    (SignatureScheme::RSA_PSS_SHA384, &[algorithms::RSA_PSS_2048_8192_SHA384_LEGACY_KEY]),
    (SignatureScheme::RSA_PSS_SHA512, &[algorithms::RSA_PSS_2048_8192_SHA512_LEGACY_KEY]),
    // `rustls` refuses these in a TLS 1.3 handshake, as RFC 8446, section 4.4.3 requires.
    (SignatureScheme::RSA_PKCS1_SHA256, &[algorithms::RSA_PKCS1_2048_8192_SHA256]),
    (SignatureScheme::RSA_PKCS1_SHA384, &[algorithms::RSA_PKCS1_2048_8192_SHA384]),
    (SignatureScheme::RSA_PKCS1_SHA512, &[algorithms::RSA_PKCS1_2048_8192_SHA512]),
];

/// The schemes that a server may use with a TLS 1.2 `ECDHE_ECDSA` suite. They include Ed25519 (RFC 8422, section 2.1).
pub(super) const ECDSA_SCHEMES: &[SignatureScheme] =
    &[SignatureScheme::ED25519, SignatureScheme::ECDSA_NISTP256_SHA256, SignatureScheme::ECDSA_NISTP384_SHA384];

/// The schemes that a server may use with a TLS 1.2 `ECDHE_RSA` suite. They include PSS (RFC 8446, section 4.2.3).
pub(super) const RSA_SCHEMES: &[SignatureScheme] = &[
    SignatureScheme::RSA_PSS_SHA256,
    SignatureScheme::RSA_PSS_SHA384,
    SignatureScheme::RSA_PSS_SHA512,
    SignatureScheme::RSA_PKCS1_SHA256,
    SignatureScheme::RSA_PKCS1_SHA384,
    SignatureScheme::RSA_PKCS1_SHA512,
];
