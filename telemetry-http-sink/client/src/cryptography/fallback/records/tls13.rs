//! The records of TLS 1.3 (RFC 8446, sections 5.2 and 5.3). All ciphers have the same format:
//!
//! ```text
//! record          = header || encrypt(content || content type || zero padding) || tag
//! header          = application_data || 0x0303 || length of the rest
//! additional data = header
//! nonce           = IV XOR sequence number
//! ```

use ring::aead;
use rustls::crypto::cipher::{
    AeadKey, InboundOpaqueMessage, InboundPlainMessage, Iv, MessageDecrypter, MessageEncrypter, Nonce,
    OutboundOpaqueMessage, OutboundPlainMessage, PrefixedPayload, Tls13AeadAlgorithm, UnsupportedOperationError,
    make_tls13_aad,
};
use rustls::{ConnectionTrafficSecrets, ContentType, Error, ProtocolVersion};

use super::{MAX_CONTENT_LEN, RecordKey, TAG_LEN};

pub(crate) static AES_128_GCM: Cipher = Cipher { algorithm: &aead::AES_128_GCM };
pub(crate) static AES_256_GCM: Cipher = Cipher { algorithm: &aead::AES_256_GCM };
pub(crate) static CHACHA20_POLY1305: Cipher = Cipher { algorithm: &aead::CHACHA20_POLY1305 };

const CONTENT_TYPE_LEN: usize = 1;

/// The longest record, without its header (section 5.2).
const MAX_PAYLOAD_LEN: usize = MAX_CONTENT_LEN + 256;

pub(crate) struct Cipher {
    algorithm: &'static aead::Algorithm,
}

impl Tls13AeadAlgorithm for Cipher {
    fn key_len(&self) -> usize {
        self.algorithm.key_len()
    }

    fn encrypter(&self, key: AeadKey, iv: Iv) -> Box<dyn MessageEncrypter> {
        Box::new(Protection { key: RecordKey::new(self.algorithm, &key), iv })
    }

    fn decrypter(&self, key: AeadKey, iv: Iv) -> Box<dyn MessageDecrypter> {
        Box::new(Protection { key: RecordKey::new(self.algorithm, &key), iv })
    }

    // This is for handing a connection to the kernel, which telemetry never does.
    fn extract_keys(&self, _key: AeadKey, _iv: Iv) -> Result<ConnectionTrafficSecrets, UnsupportedOperationError> {
        Err(UnsupportedOperationError)
    }
}

/// The record protection for one direction of a connection.
struct Protection {
    key: RecordKey,
    iv: Iv,
}

impl MessageEncrypter for Protection {
    fn encrypt(&mut self, message: OutboundPlainMessage<'_>, sequence: u64) -> Result<OutboundOpaqueMessage, Error> {
        let payload_len = self.encrypted_payload_len(message.payload.len());

        // Padding is optional (section 5.4), and we add none.
        let mut payload = PrefixedPayload::with_capacity(payload_len);
        payload.extend_from_chunks(&message.payload);
        payload.extend_from_slice(&[u8::from(message.typ)]);

        let nonce = Nonce::new(&self.iv, sequence);
        let tag = self.key.seal(&nonce, &make_tls13_aad(payload_len), payload.as_mut())?;
        payload.extend_from_slice(tag.as_ref());

        Ok(OutboundOpaqueMessage::new(ContentType::ApplicationData, ProtocolVersion::TLSv1_2, payload))
    }

    fn encrypted_payload_len(&self, content_len: usize) -> usize {
        content_len + CONTENT_TYPE_LEN + TAG_LEN
    }
}

impl MessageDecrypter for Protection {
    fn decrypt<'a>(
        &mut self,
        mut record: InboundOpaqueMessage<'a>,
        sequence: u64,
    ) -> Result<InboundPlainMessage<'a>, Error> {
        if record.payload.len() > MAX_PAYLOAD_LEN {
            return Err(Error::PeerSentOversizedRecord);
        }

        // `make_tls13_aad` assumes this type and version, so the tag wouldn't reveal that the header had others.
        if record.typ != ContentType::ApplicationData || record.version != ProtocolVersion::TLSv1_2 {
            return Err(Error::DecryptError);
        }

        let nonce = Nonce::new(&self.iv, sequence);
        let additional_data = make_tls13_aad(record.payload.len());
        let plaintext_len = self.key.open(&nonce, &additional_data, &mut record.payload)?;
        record.payload.truncate(plaintext_len);

        // This removes the padding, reads the content type, and refuses too much content (section 5.4).
        record.into_tls13_unpadded_message()
    }
}
