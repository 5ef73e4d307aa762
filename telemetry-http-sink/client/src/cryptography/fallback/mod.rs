//! A client-only `rustls` crypto provider over the `ring` crate, for the processors that Graviola doesn't support.
//!
//! `rustls` 0.23 has such a provider too, but only behind a Cargo feature, which makes a host that enables `aws_lc_rs`
//! panic. In `rustls` 0.24, providers are separate crates, so this module goes once `reqwest` is on that version.
//!
//! It implements no algorithm, and only connects the libraries: `ring` does the cryptography, `rustls-webpki` verifies
//! signatures with it, and `rustls` runs the handshake, derives the keys and numbers the records.
//!
//! It has no private keys and no QUIC. Because `ring` lacks them, it also has no post-quantum key exchange, no P-521 and
//! no ECDSA with SHA-512.

mod hashes;
mod key_exchange;
mod records;
mod signatures;
mod suites;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use ring::rand::{SecureRandom as _, SystemRandom};
use rustls::Error;
use rustls::crypto::{CryptoProvider, GetRandomFailed, KeyProvider, SecureRandom};
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::SigningKey;

/// Returns the provider. Never install it as the process's default, because the host's servers can't use it.
pub(super) fn provider() -> CryptoProvider {
    CryptoProvider {
        cipher_suites: suites::ALL.to_vec(),
        kx_groups: key_exchange::ALL.to_vec(),
        signature_verification_algorithms: signatures::ALGORITHMS,
        secure_random: &OsRandom,
        key_provider: &NoPrivateKeys,
    }
}

/// The operating system's random number generator.
#[derive(Debug)]
struct OsRandom;

impl SecureRandom for OsRandom {
    fn fill(&self, buffer: &mut [u8]) -> Result<(), GetRandomFailed> {
        SystemRandom::new().fill(buffer).map_err(|_| GetRandomFailed)
    }
}

/// Refuses every key. Telemetry never presents a certificate, so it has nothing to sign.
#[derive(Debug)]
struct NoPrivateKeys;

impl KeyProvider for NoPrivateKeys {
    fn load_private_key(&self, _key: PrivateKeyDer<'static>) -> Result<Arc<dyn SigningKey>, Error> {
        Err(Error::General("telemetry's crypto provider doesn't support private keys".to_owned()))
    }
}
