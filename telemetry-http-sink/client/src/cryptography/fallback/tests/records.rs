//! Valid, damaged, truncated and oversized records, for every suite.

use std::collections::HashSet;

use rustls::crypto::cipher::OutboundPlainMessage;
use rustls::{Connection, ConnectionTrafficSecrets, ContentType, Error, ProtocolVersion, SupportedCipherSuite};

use super::{Peers, Setup, receive, reference, send};

const HEADER_LEN: usize = 5;
const TAG_LEN: usize = 16;
const MAX_CONTENT_LEN: usize = 16_384;

#[test]
fn records_of_the_maximum_size_pass_in_both_directions() {
    for suite in reference().cipher_suites {
        let mut peers = Setup::with_suite(suite).connect().unwrap();

        // The longest content fills three records, and begins a fourth.
        for len in [1, MAX_CONTENT_LEN - 1, MAX_CONTENT_LEN, 3 * MAX_CONTENT_LEN + 1] {
            let content: Vec<u8> = (0..=250).cycle().take(len).collect();
            peers.assert_exchanges(&content);
        }
    }
}

#[test]
fn empty_record_is_accepted() {
    for suite in reference().cipher_suites {
        assert_eq!(receive_authentic(suite, ContentType::ApplicationData, b""), Ok(Vec::new()), "{suite:?}");
    }
}

/// A server would decrypt records with a repeated explicit nonce, so no other test notices one.
#[test]
fn equal_content_is_never_encrypted_alike() {
    let content = [0; 32];
    let ciphertext = |record: Vec<u8>| record[..record.len() - TAG_LEN].last_chunk::<16>().copied().unwrap();

    for suite in reference().cipher_suites {
        let mut client = Setup::with_suite(suite).connect().unwrap().client;

        // This many records need a second byte of the sequence number.
        let distinct: HashSet<_> = (0..300).map(|_| ciphertext(send(&mut client, &content))).collect();

        assert_eq!(distinct.len(), 300, "{suite:?}");
    }
}

#[test]
fn damaged_record_is_refused() {
    const CONTENT_TYPE: usize = 0;
    const MINOR_VERSION: usize = 2;

    for suite in reference().cipher_suites {
        let setup = Setup::with_suite(suite);
        let record_len = connect_and_respond(&setup).1.len();

        // The header's other bytes are for `rustls` to check, because they decide where a record ends.
        for position in [CONTENT_TYPE, MINOR_VERSION].into_iter().chain(HEADER_LEN..record_len) {
            let (mut client, mut record) = connect_and_respond(&setup);
            record[position] ^= 1;

            assert_eq!(receive(&mut client, &record), Err(Error::DecryptError), "{suite:?}, byte {position}");
        }
    }
}

#[test]
fn truncated_record_is_refused() {
    for suite in reference().cipher_suites {
        let setup = Setup::with_suite(suite);
        let payload_len = connect_and_respond(&setup).1.len() - HEADER_LEN;

        for len in 0..payload_len {
            let (mut client, record) = connect_and_respond(&setup);

            assert_eq!(receive(&mut client, &resized(record, len)), Err(Error::DecryptError), "{suite:?}, {len} bytes");
        }
    }
}

#[test]
fn replayed_record_is_refused() {
    for suite in reference().cipher_suites {
        let (mut client, record) = connect_and_respond(&Setup::with_suite(suite));
        receive(&mut client, &record).unwrap();

        assert_eq!(receive(&mut client, &record), Err(Error::DecryptError), "{suite:?}");
    }
}

#[test]
fn authentic_record_with_too_much_content_is_refused() {
    for suite in reference().cipher_suites {
        let received_len = |len| receive_authentic(suite, ContentType::ApplicationData, &vec![7; len]).map(|c| c.len());

        assert_eq!(received_len(MAX_CONTENT_LEN), Ok(MAX_CONTENT_LEN), "{suite:?}");
        assert_eq!(received_len(MAX_CONTENT_LEN + 1), Err(Error::PeerSentOversizedRecord), "{suite:?}");
    }
}

#[test]
fn oversized_record_is_refused_before_it_is_decrypted() {
    for suite in reference().cipher_suites {
        let (mut client, record) = connect_and_respond(&Setup::with_suite(suite));
        let oversized = resized(record, MAX_CONTENT_LEN + 257);

        assert_eq!(receive(&mut client, &oversized), Err(Error::PeerSentOversizedRecord), "{suite:?}");
    }
}

#[test]
fn tls13_padding_is_removed() {
    // The encrypter appends the type, so a type of zero becomes the last byte of padding.
    let zero = ContentType::Unknown(0);
    let padded = [b"ok".as_slice(), &[ContentType::ApplicationData.into()], &[0; 100]].concat();

    for suite in tls13_suites() {
        assert_eq!(receive_authentic(suite, zero, &padded), Ok(b"ok".to_vec()), "{suite:?}");
    }
}

#[test]
fn tls13_records_pass_after_a_key_update() {
    for suite in tls13_suites() {
        let mut peers = Setup::with_suite(suite).connect().unwrap();

        peers.client.refresh_traffic_keys().unwrap();

        peers.assert_exchanges(b"report");
    }
}

fn tls13_suites() -> impl Iterator<Item = SupportedCipherSuite> {
    reference().cipher_suites.into_iter().filter(|suite| suite.tls13().is_some())
}

/// Returns a connected client, and a valid record from the server that the client hasn't received yet.
fn connect_and_respond(setup: &Setup) -> (Connection, Vec<u8>) {
    let Peers { client, mut server } = setup.connect().unwrap();
    (client, send(&mut server, b"ok"))
}

/// Cuts or extends a record's payload, and corrects the length in its header.
fn resized(mut record: Vec<u8>, payload_len: usize) -> Vec<u8> {
    record.resize(HEADER_LEN + payload_len, 0);
    record[3..HEADER_LEN].copy_from_slice(&u16::try_from(payload_len).unwrap().to_be_bytes());
    record
}

/// Encrypts one record with the server's key, even one that `rustls` would never send, and passes it to the client.
fn receive_authentic(suite: SupportedCipherSuite, typ: ContentType, content: &[u8]) -> Result<Vec<u8>, Error> {
    use ConnectionTrafficSecrets::{Aes128Gcm, Aes256Gcm, Chacha20Poly1305};

    let Peers { mut client, server } = Setup::with_suite(suite).connect().unwrap();
    let (sequence, secrets) = server.dangerous_extract_secrets().unwrap().tx;
    let (Aes128Gcm { key, iv } | Aes256Gcm { key, iv } | Chacha20Poly1305 { key, iv }) = secrets else {
        panic!("{suite:?} has an unknown cipher");
    };

    let mut encrypter = match suite {
        SupportedCipherSuite::Tls13(suite) => suite.aead_alg.encrypter(key, iv),
        SupportedCipherSuite::Tls12(suite) => {
            let (iv, extra) = iv.as_ref().split_at(suite.aead_alg.key_block_shape().fixed_iv_len);
            suite.aead_alg.encrypter(key, iv, extra)
        }
    };

    let message = OutboundPlainMessage { typ, version: ProtocolVersion::TLSv1_2, payload: content.into() };
    receive(&mut client, &encrypter.encrypt(message, sequence).unwrap().encode())
}
