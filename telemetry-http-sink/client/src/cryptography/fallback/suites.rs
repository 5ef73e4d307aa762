//! The cipher suites. Each combines a hash function and a record protection, and in TLS 1.2 also a kind of signature.

use rustls::crypto::tls12::PrfUsingHmac;
use rustls::crypto::tls13::HkdfUsingHmac;
use rustls::crypto::{CipherSuiteCommon, KeyExchangeAlgorithm};
use rustls::{CipherSuite, SupportedCipherSuite, Tls12CipherSuite, Tls13CipherSuite};

use super::hashes::{SHA256, SHA384};
use super::records::{tls12, tls13};
use super::signatures::{ECDSA_SCHEMES, RSA_SCHEMES};

/// The number of records that one AES-GCM key may encrypt. RFC 8446, section 5.5 allows 2^24.5.
const GCM_RECORD_LIMIT: u64 = 1 << 24;

/// The sequence number would wrap before a ChaCha20-Poly1305 key reaches its limit (RFC 8446, section 5.5).
const CHACHA20_RECORD_LIMIT: u64 = u64::MAX;

/// The suites, in order of preference. ChaCha20-Poly1305 comes first, because it is faster than AES on the many
/// processors that have no AES instructions.
pub(super) static ALL: [SupportedCipherSuite; 9] = [
    // RFC 8446, appendix B.4.
    SupportedCipherSuite::Tls13(&Tls13CipherSuite {
        common: CipherSuiteCommon {
            suite: CipherSuite::TLS13_CHACHA20_POLY1305_SHA256,
            hash_provider: &SHA256,
            confidentiality_limit: CHACHA20_RECORD_LIMIT,
        },
        hkdf_provider: &HkdfUsingHmac(&SHA256),
        aead_alg: &tls13::CHACHA20_POLY1305,
        quic: None,
    }),
    SupportedCipherSuite::Tls13(&Tls13CipherSuite {
        common: CipherSuiteCommon {
            suite: CipherSuite::TLS13_AES_128_GCM_SHA256,
            hash_provider: &SHA256,
            confidentiality_limit: GCM_RECORD_LIMIT,
        },
        hkdf_provider: &HkdfUsingHmac(&SHA256),
        aead_alg: &tls13::AES_128_GCM,
        quic: None,
    }),
    SupportedCipherSuite::Tls13(&Tls13CipherSuite {
        common: CipherSuiteCommon {
            suite: CipherSuite::TLS13_AES_256_GCM_SHA384,
            hash_provider: &SHA384,
            confidentiality_limit: GCM_RECORD_LIMIT,
        },
        hkdf_provider: &HkdfUsingHmac(&SHA384),
        aead_alg: &tls13::AES_256_GCM,
        quic: None,
    }),
    // RFC 7905, section 2.
    SupportedCipherSuite::Tls12(&Tls12CipherSuite {
        common: CipherSuiteCommon {
            suite: CipherSuite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
            hash_provider: &SHA256,
            confidentiality_limit: CHACHA20_RECORD_LIMIT,
        },
        prf_provider: &PrfUsingHmac(&SHA256),
        kx: KeyExchangeAlgorithm::ECDHE,
        sign: ECDSA_SCHEMES,
        aead_alg: &tls12::CHACHA20_POLY1305,
    }),
    SupportedCipherSuite::Tls12(&Tls12CipherSuite {
        common: CipherSuiteCommon {
            suite: CipherSuite::TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
            hash_provider: &SHA256,
            confidentiality_limit: CHACHA20_RECORD_LIMIT,
        },
        prf_provider: &PrfUsingHmac(&SHA256),
        kx: KeyExchangeAlgorithm::ECDHE,
        sign: RSA_SCHEMES,
        aead_alg: &tls12::CHACHA20_POLY1305,
    }),
    // RFC 5289, section 3.2.
    SupportedCipherSuite::Tls12(&Tls12CipherSuite {
        common: CipherSuiteCommon {
            suite: CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
            hash_provider: &SHA256,
            confidentiality_limit: GCM_RECORD_LIMIT,
        },
        prf_provider: &PrfUsingHmac(&SHA256),
        kx: KeyExchangeAlgorithm::ECDHE,
        sign: ECDSA_SCHEMES,
        aead_alg: &tls12::AES_128_GCM,
    }),
    SupportedCipherSuite::Tls12(&Tls12CipherSuite {
        common: CipherSuiteCommon {
            suite: CipherSuite::TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
            hash_provider: &SHA256,
            confidentiality_limit: GCM_RECORD_LIMIT,
        },
        prf_provider: &PrfUsingHmac(&SHA256),
        kx: KeyExchangeAlgorithm::ECDHE,
        sign: RSA_SCHEMES,
        aead_alg: &tls12::AES_128_GCM,
    }),
    SupportedCipherSuite::Tls12(&Tls12CipherSuite {
        common: CipherSuiteCommon {
            suite: CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
            hash_provider: &SHA384,
            confidentiality_limit: GCM_RECORD_LIMIT,
        },
        prf_provider: &PrfUsingHmac(&SHA384),
        kx: KeyExchangeAlgorithm::ECDHE,
        sign: ECDSA_SCHEMES,
        aead_alg: &tls12::AES_256_GCM,
    }),
    SupportedCipherSuite::Tls12(&Tls12CipherSuite {
        common: CipherSuiteCommon {
            suite: CipherSuite::TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
            hash_provider: &SHA384,
            confidentiality_limit: GCM_RECORD_LIMIT,
        },
        prf_provider: &PrfUsingHmac(&SHA384),
        kx: KeyExchangeAlgorithm::ECDHE,
        sign: RSA_SCHEMES,
        aead_alg: &tls12::AES_256_GCM,
    }),
];
