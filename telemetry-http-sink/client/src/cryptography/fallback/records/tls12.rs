//! The AEAD records of TLS 1.2 (RFC 5246, section 6.2.3.3):
//!
//! ```text
//! record          = header || explicit nonce || encrypt(content) || tag
//! header          = content type || version || length of the rest
//! additional data = sequence number || content type || version || length of the content
//! ```
//!
//! The ciphers differ in their [`NonceFormat`].

use ring::aead;
use rustls::crypto::cipher::{
    AeadKey, InboundOpaqueMessage, InboundPlainMessage, Iv, KeyBlockShape, MessageDecrypter, MessageEncrypter,
    NONCE_LEN, Nonce, OutboundOpaqueMessage, OutboundPlainMessage, PrefixedPayload, Tls12AeadAlgorithm,
    UnsupportedOperationError, make_tls12_aad,
};
use rustls::{ConnectionTrafficSecrets, Error};

use super::{MAX_CONTENT_LEN, RecordKey, TAG_LEN};

pub(crate) static AES_128_GCM: Cipher = Cipher { algorithm: &aead::AES_128_GCM, format: NonceFormat::Gcm };
pub(crate) static AES_256_GCM: Cipher = Cipher { algorithm: &aead::AES_256_GCM, format: NonceFormat::Gcm };
pub(crate) static CHACHA20_POLY1305: Cipher =
    Cipher { algorithm: &aead::CHACHA20_POLY1305, format: NonceFormat::ChaCha20 };

pub(crate) struct Cipher {
    algorithm: &'static aead::Algorithm,
    format: NonceFormat,
}

impl Tls12AeadAlgorithm for Cipher {
    fn key_block_shape(&self) -> KeyBlockShape {
        KeyBlockShape {
            enc_key_len: self.algorithm.key_len(),
            fixed_iv_len: self.format.iv_len(),
            // This isn't the length on the wire. It asks for extra key material to mask explicit nonces, and we use none.
            explicit_nonce_len: 0,
        }
    }

    fn encrypter(&self, key: AeadKey, iv: &[u8], _extra: &[u8]) -> Box<dyn MessageEncrypter> {
        Box::new(Protection::new(self, &key, iv))
    }

    fn decrypter(&self, key: AeadKey, iv: &[u8]) -> Box<dyn MessageDecrypter> {
        Box::new(Protection::new(self, &key, iv))
    }

    // This is for handing a connection to the kernel, which telemetry never does.
    fn extract_keys(
        &self,
        _key: AeadKey,
        _iv: &[u8],
        _extra: &[u8],
    ) -> Result<ConnectionTrafficSecrets, UnsupportedOperationError> {
        Err(UnsupportedOperationError)
    }
}

/// How a record's 12-byte nonce is formed. The IV comes from the handshake, and the explicit nonce from the record.
#[derive(Clone, Copy)]
enum NonceFormat {
    /// RFC 5288, section 3: a 4-byte IV, called the salt, followed by an 8-byte explicit nonce.
    Gcm,
    /// RFC 7905, section 2: a 12-byte IV XOR the sequence number. Records have no explicit nonce.
    ChaCha20,
}

impl NonceFormat {
    fn iv_len(self) -> usize {
        match self {
            Self::Gcm => 4,
            Self::ChaCha20 => NONCE_LEN,
        }
    }

    fn explicit_len(self) -> usize {
        NONCE_LEN - self.iv_len()
    }
}

/// The record protection for one direction of a connection.
struct Protection {
    key: RecordKey,
    format: NonceFormat,
    /// Has [`NonceFormat::iv_len`] bytes.
    iv: Vec<u8>,
}

impl Protection {
    fn new(cipher: &Cipher, key: &AeadKey, iv: &[u8]) -> Self {
        Self { key: RecordKey::new(cipher.algorithm, key), format: cipher.format, iv: iv.to_vec() }
    }

    /// Returns a record's nonce. `explicit_nonce` must have [`NonceFormat::explicit_len`] bytes.
    fn nonce(&self, explicit_nonce: &[u8], sequence: u64) -> Nonce {
        match self.format {
            NonceFormat::Gcm => {
                let mut nonce = [0; NONCE_LEN];
                let (salt, explicit) = nonce.split_at_mut(self.iv.len());
                salt.copy_from_slice(&self.iv);
                explicit.copy_from_slice(explicit_nonce);
                Nonce(nonce)
            }
            NonceFormat::ChaCha20 => Nonce::new(&Iv::copy(&self.iv), sequence),
        }
    }
}

impl MessageEncrypter for Protection {
    fn encrypt(&mut self, message: OutboundPlainMessage<'_>, sequence: u64) -> Result<OutboundOpaqueMessage, Error> {
        let content_len = message.payload.len();
        let explicit_nonce: &[u8] = match self.format {
            // The sender chooses any value that never repeats. RFC 5288, section 3 allows the sequence number.
            NonceFormat::Gcm => &sequence.to_be_bytes(),
            NonceFormat::ChaCha20 => &[],
        };

        let mut payload = PrefixedPayload::with_capacity(self.encrypted_payload_len(content_len));
        payload.extend_from_slice(explicit_nonce);
        payload.extend_from_chunks(&message.payload);

        let nonce = self.nonce(explicit_nonce, sequence);
        let additional_data = make_tls12_aad(sequence, message.typ, message.version, content_len);
        let content = &mut payload.as_mut()[explicit_nonce.len()..];
        let tag = self.key.seal(&nonce, &additional_data, content)?;
        payload.extend_from_slice(tag.as_ref());

        Ok(OutboundOpaqueMessage::new(message.typ, message.version, payload))
    }

    fn encrypted_payload_len(&self, content_len: usize) -> usize {
        self.format.explicit_len() + content_len + TAG_LEN
    }
}

impl MessageDecrypter for Protection {
    fn decrypt<'a>(
        &mut self,
        mut record: InboundOpaqueMessage<'a>,
        sequence: u64,
    ) -> Result<InboundPlainMessage<'a>, Error> {
        let explicit_len = self.format.explicit_len();
        let content_len = record.payload.len().checked_sub(explicit_len + TAG_LEN).ok_or(Error::DecryptError)?;
        if content_len > MAX_CONTENT_LEN {
            return Err(Error::PeerSentOversizedRecord);
        }

        let additional_data = make_tls12_aad(sequence, record.typ, record.version, content_len);
        let (explicit_nonce, ciphertext_and_tag) = record.payload.split_at_mut(explicit_len);
        let nonce = self.nonce(explicit_nonce, sequence);
        self.key.open(&nonce, &additional_data, ciphertext_and_tag)?;

        Ok(record.into_plain_message_range(explicit_len..explicit_len + content_len))
    }
}
