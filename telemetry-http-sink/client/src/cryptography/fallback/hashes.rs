//! SHA-2 for the handshake's transcript, and HMAC (RFC 2104) for deriving keys.
//!
//! `rustls` builds both key derivations on HMAC: HKDF for TLS 1.3 (RFC 8446, section 7.1), and the PRF for TLS 1.2
//! (RFC 5246, section 5).

use ring::{digest, hmac};
use rustls::crypto::hash::{Context, Hash, HashAlgorithm, Output};
use rustls::crypto::hmac::{Hmac, Key, Tag};

pub(super) static SHA256: Sha2 =
    Sha2 { name: HashAlgorithm::SHA256, digest: &digest::SHA256, hmac: &hmac::HMAC_SHA256 };
pub(super) static SHA384: Sha2 =
    Sha2 { name: HashAlgorithm::SHA384, digest: &digest::SHA384, hmac: &hmac::HMAC_SHA384 };

/// A hash function, and the HMAC that uses it.
pub(super) struct Sha2 {
    name: HashAlgorithm,
    digest: &'static digest::Algorithm,
    hmac: &'static hmac::Algorithm,
}

impl Hash for Sha2 {
    fn start(&self) -> Box<dyn Context> {
        Box::new(RunningHash { context: digest::Context::new(self.digest) })
    }

    fn hash(&self, data: &[u8]) -> Output {
        Output::new(digest::digest(self.digest, data).as_ref())
    }

    fn output_len(&self) -> usize {
        self.digest.output_len()
    }

    fn algorithm(&self) -> HashAlgorithm {
        self.name
    }
}

impl Hmac for Sha2 {
    fn with_key(&self, key: &[u8]) -> Box<dyn Key> {
        Box::new(HmacKey { key: hmac::Key::new(*self.hmac, key) })
    }

    fn hash_output_len(&self) -> usize {
        self.digest.output_len()
    }
}

/// A hash of the data so far.
#[derive(Clone)]
struct RunningHash {
    context: digest::Context,
}

impl Context for RunningHash {
    fn update(&mut self, data: &[u8]) {
        self.context.update(data);
    }

    fn fork(&self) -> Box<dyn Context> {
        Box::new(self.clone())
    }

    fn fork_finish(&self) -> Output {
        self.fork().finish()
    }

    fn finish(self: Box<Self>) -> Output {
        Output::new(self.context.finish().as_ref())
    }
}

struct HmacKey {
    key: hmac::Key,
}

impl Key for HmacKey {
    fn sign_concat(&self, first: &[u8], middle: &[&[u8]], last: &[u8]) -> Tag {
        let mut context = hmac::Context::with_key(&self.key);

        context.update(first);
        for part in middle {
            context.update(part);
        }
        context.update(last);

        Tag::new(context.sign().as_ref())
    }

    fn tag_len(&self) -> usize {
        self.key.algorithm().digest_algorithm().output_len()
    }
}
