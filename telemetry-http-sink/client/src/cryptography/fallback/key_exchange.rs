//! Ephemeral elliptic-curve Diffie-Hellman, for TLS 1.3 (RFC 8446, section 7.4.2) and TLS 1.2 (RFC 8422, section 5.10).
//!
//! Public keys pass through unchanged, because `ring` encodes them as TLS does (RFC 8446, section 4.2.8.2): 32 bytes for
//! X25519, and an uncompressed point for P-256 and P-384.

use ring::agreement::{self, EphemeralPrivateKey, PublicKey, UnparsedPublicKey};
use ring::rand::SystemRandom;
use rustls::crypto::{ActiveKeyExchange, SharedSecret, SupportedKxGroup};
use rustls::ffdhe_groups::FfdheGroup;
use rustls::{Error, NamedGroup, PeerMisbehaved};

/// The groups, in order of preference.
pub(super) static ALL: [&dyn SupportedKxGroup; 3] = [
    &Group { name: NamedGroup::X25519, algorithm: &agreement::X25519 },
    &Group { name: NamedGroup::secp256r1, algorithm: &agreement::ECDH_P256 },
    &Group { name: NamedGroup::secp384r1, algorithm: &agreement::ECDH_P384 },
];

#[derive(Debug)]
struct Group {
    name: NamedGroup,
    algorithm: &'static agreement::Algorithm,
}

impl SupportedKxGroup for Group {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let private_key = EphemeralPrivateKey::generate(self.algorithm, &SystemRandom::new())
            .map_err(|_| Error::FailedToGetRandomBytes)?;
        let public_key = private_key
            .compute_public_key()
            .map_err(|_| Error::General("can't compute a public key for the key exchange".to_owned()))?;

        Ok(Box::new(KeyExchange { group: self.name, private_key, public_key }))
    }

    fn name(&self) -> NamedGroup {
        self.name
    }

    // The default gives the same result, but links the primes of all finite-field groups into the program.
    fn ffdhe_group(&self) -> Option<FfdheGroup<'static>> {
        None
    }
}

/// The client's key pair for one handshake.
struct KeyExchange {
    group: NamedGroup,
    private_key: EphemeralPrivateKey,
    public_key: PublicKey,
}

impl ActiveKeyExchange for KeyExchange {
    /// Returns the shared secret.
    ///
    /// `ring` validates the server's key. It refuses a wrong length, a point that is compressed or not on the curve
    /// (RFC 8446, section 4.2.8.2), and an X25519 key that makes the secret zero (section 7.4.2).
    fn complete(self: Box<Self>, server_key: &[u8]) -> Result<SharedSecret, Error> {
        let server_key = UnparsedPublicKey::new(self.private_key.algorithm(), server_key);

        agreement::agree_ephemeral(self.private_key, &server_key, |secret| SharedSecret::from(secret))
            .map_err(|_| PeerMisbehaved::InvalidKeyShare.into())
    }

    fn pub_key(&self) -> &[u8] {
        self.public_key.as_ref()
    }

    fn group(&self) -> NamedGroup {
        self.group
    }

    // This has the same costly default as the group's method.
    fn ffdhe_group(&self) -> Option<FfdheGroup<'static>> {
        None
    }
}
