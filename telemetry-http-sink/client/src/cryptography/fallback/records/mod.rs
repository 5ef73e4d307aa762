//! Encrypts and decrypts records. Each TLS version has its own format, and both use [`RecordKey`].
//!
//! A nonce must never repeat under one key. Every nonce that we encrypt with is derived from the record's sequence number,
//! which `rustls` increments for each record and never lets wrap.

pub(super) mod tls12;
pub(super) mod tls13;

use ring::aead::{self, Aad, LessSafeKey, Tag, UnboundKey};
use rustls::Error;
use rustls::crypto::cipher::{AeadKey, Nonce};

/// The length of the authentication tag, both for AES-GCM (RFC 5116, section 5.1) and for ChaCha20-Poly1305 (RFC 8439,
/// section 2.8).
const TAG_LEN: usize = 16;

/// The most content that a record may carry (RFC 8446, section 5.1, and RFC 5246, section 6.2.1).
const MAX_CONTENT_LEN: usize = 1 << 14;

/// The key for one direction of a connection.
struct RecordKey {
    /// `ring` calls it less safe because the caller chooses the nonces, as TLS requires.
    key: LessSafeKey,
}

impl RecordKey {
    #[expect(
        clippy::expect_used,
        reason = "only a wrong length fails, and `rustls` asks this algorithm for the length"
    )]
    fn new(algorithm: &'static aead::Algorithm, key: &AeadKey) -> Self {
        let key = UnboundKey::new(algorithm, key.as_ref()).expect("the key has the algorithm's length");
        Self { key: LessSafeKey::new(key) }
    }

    /// Encrypts the plaintext in place, and returns the tag that must follow it.
    fn seal(&self, nonce: &Nonce, additional_data: &[u8], plaintext: &mut [u8]) -> Result<Tag, Error> {
        let nonce = aead::Nonce::assume_unique_for_key(nonce.0);
        self.key
            .seal_in_place_separate_tag(nonce, Aad::from(additional_data), plaintext)
            .map_err(|_| Error::EncryptError)
    }

    /// Verifies the tag at the end, and decrypts the rest in place. Returns the length of the plaintext.
    fn open(&self, nonce: &Nonce, additional_data: &[u8], ciphertext_and_tag: &mut [u8]) -> Result<usize, Error> {
        let nonce = aead::Nonce::assume_unique_for_key(nonce.0);
        let plaintext = self.key.open_in_place(nonce, Aad::from(additional_data), ciphertext_and_tag);
        plaintext.map(|plaintext| plaintext.len()).map_err(|_| Error::DecryptError)
    }
}
