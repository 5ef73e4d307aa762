//! The server's identity: its certificate, and its signature of the handshake.

use std::assert_matches;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::pki_types::SignatureVerificationAlgorithm;
use rustls::sign::{Signer, SigningKey};
use rustls::version::{TLS12, TLS13};
use rustls::{CertificateError, Error, SignatureAlgorithm, SignatureScheme, SupportedProtocolVersion};

use super::super::provider;
use super::{Keys, SERVER_NAME, Setup, ca, certificate, reference, signing_key};

static KEY_TYPES: [&rcgen::SignatureAlgorithm; 6] = [
    &rcgen::PKCS_ED25519,
    &rcgen::PKCS_ECDSA_P256_SHA256,
    &rcgen::PKCS_ECDSA_P384_SHA384,
    &rcgen::PKCS_RSA_SHA256,
    &rcgen::PKCS_RSA_SHA384,
    &rcgen::PKCS_RSA_SHA512,
];

const BAD_SIGNATURE: Error = Error::InvalidCertificate(CertificateError::BadSignature);

#[test]
fn valid_server_is_accepted_for_every_key_type() {
    for (key_type, version) in key_types_and_versions() {
        let peers = setup(key_type, version).connect().unwrap();

        assert_eq!(peers.client.protocol_version(), Some(version.version), "{key_type:?}");
    }
}

#[test]
fn another_ca_with_the_same_name_is_refused_for_every_key_type() {
    for (key_type, version) in key_types_and_versions() {
        let mut setup = setup(key_type, version);
        setup.trusted_ca = ca(Keys::new(key_type).server).der().clone();

        assert_eq!(setup.connect().unwrap_err(), BAD_SIGNATURE, "{key_type:?}, {version:?}");
    }
}

#[test]
fn wrong_name_is_refused_for_every_key_type() {
    for (key_type, version) in key_types_and_versions() {
        let keys = Keys::new(key_type);
        let ca = ca(keys.ca);
        let setup = Setup {
            trusted_ca: ca.der().clone(),
            certificate: certificate("elsewhere.example", &keys.server, &ca),
            signing_key: signing_key(&keys.server),
            ..setup(key_type, version)
        };

        assert_matches!(
            setup.connect().unwrap_err(),
            Error::InvalidCertificate(CertificateError::NotValidForNameContext { expected, .. })
                if expected.to_str() == SERVER_NAME,
            "{key_type:?}, {version:?}"
        );
    }
}

#[test]
fn damaged_certificate_signature_is_refused_for_every_key_type() {
    for (key_type, version) in key_types_and_versions() {
        let mut setup = setup(key_type, version);

        // A certificate ends with its signature.
        let mut certificate = setup.certificate.to_vec();
        *certificate.last_mut().unwrap() ^= 1;
        setup.certificate = certificate.into();

        assert_eq!(setup.connect().unwrap_err(), BAD_SIGNATURE, "{key_type:?}, {version:?}");
    }
}

#[test]
fn handshake_signed_with_another_key_is_refused_for_every_key_type() {
    for (key_type, version) in key_types_and_versions() {
        let mut setup = setup(key_type, version);
        setup.signing_key = signing_key(&Keys::new(key_type).ca);

        assert_eq!(setup.connect().unwrap_err(), BAD_SIGNATURE, "{key_type:?}, {version:?}");
    }
}

#[test]
fn every_rsa_scheme_is_verified() {
    use SignatureScheme::*;

    let pss = [RSA_PSS_SHA256, RSA_PSS_SHA384, RSA_PSS_SHA512];
    let pkcs1 = [RSA_PKCS1_SHA256, RSA_PKCS1_SHA384, RSA_PKCS1_SHA512];
    let keys = Keys::new(&rcgen::PKCS_RSA_SHA256);

    for (version, schemes) in [(&TLS13, pss), (&TLS12, pss), (&TLS12, pkcs1)] {
        for scheme in schemes {
            let refusal = |key| {
                let mut setup = setup(&rcgen::PKCS_RSA_SHA256, version);
                setup.signing_key = Arc::new(SingleScheme { key: signing_key(key), scheme });
                setup.connect().err()
            };

            assert_eq!(refusal(&keys.server), None, "{scheme:?}, {version:?}");
            assert_eq!(refusal(&keys.ca), Some(BAD_SIGNATURE), "{scheme:?}, {version:?}");
        }
    }
}

/// This covers the certificates that `rcgen` can't create, such as those with PSS or without RSA parameters.
#[test]
fn certificate_algorithms_match_the_reference() {
    let algorithms =
        |provider: CryptoProvider| BTreeSet::from_iter(identifiers(provider.signature_verification_algorithms.all));

    assert_eq!(algorithms(provider()), algorithms(reference()));
}

/// This covers the order of each scheme's algorithms, which decides the curve that TLS 1.3 accepts.
#[test]
fn handshake_algorithms_match_the_reference() {
    let schemes = |provider: CryptoProvider| {
        let mapping = provider.signature_verification_algorithms.mapping.iter();
        BTreeMap::from_iter(mapping.map(|(scheme, algorithms)| (u16::from(*scheme), identifiers(algorithms))))
    };

    assert_eq!(schemes(provider()), schemes(reference()));
}

fn key_types_and_versions()
-> impl Iterator<Item = (&'static rcgen::SignatureAlgorithm, &'static SupportedProtocolVersion)> {
    KEY_TYPES.into_iter().flat_map(|key_type| [(key_type, &TLS12), (key_type, &TLS13)])
}

/// Creates a valid setup whose server supports only this version.
fn setup(key_type: &'static rcgen::SignatureAlgorithm, version: &SupportedProtocolVersion) -> Setup {
    let mut setup = Setup::new(key_type);
    setup.server_provider.cipher_suites.retain(|suite| suite.version() == version);
    setup
}

/// Describes each algorithm by the identifiers of its key and its signature.
fn identifiers(algorithms: &[&dyn SignatureVerificationAlgorithm]) -> Vec<String> {
    let describe = |algorithm: &&dyn SignatureVerificationAlgorithm| {
        format!("{:?} with {:?}", algorithm.public_key_alg_id(), algorithm.signature_alg_id())
    };
    algorithms.iter().map(describe).collect()
}

/// A key that signs with only one of its schemes, if the client offers it.
#[derive(Debug)]
struct SingleScheme {
    key: Arc<dyn SigningKey>,
    scheme: SignatureScheme,
}

impl SigningKey for SingleScheme {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        if offered.contains(&self.scheme) { self.key.choose_scheme(&[self.scheme]) } else { None }
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        self.key.algorithm()
    }
}
