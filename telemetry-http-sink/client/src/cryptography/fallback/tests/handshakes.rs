//! Suites, key exchange and randomness.

use rustls::{Error, HandshakeKind, NamedGroup, PeerMisbehaved, SupportedCipherSuite};

use super::super::provider;
use super::{Peers, Setup, reference};

#[test]
fn suites_and_their_record_limits_match_the_reference() {
    let limits = |suites: Vec<SupportedCipherSuite>| {
        let common = suites.into_iter().map(|suite| match suite {
            SupportedCipherSuite::Tls12(suite) => &suite.common,
            SupportedCipherSuite::Tls13(suite) => &suite.common,
        });
        let mut limits: Vec<_> = common.map(|suite| (u16::from(suite.suite), suite.confidentiality_limit)).collect();
        limits.sort_unstable();
        limits
    };

    assert_eq!(limits(provider().cipher_suites), limits(reference().cipher_suites));
}

#[test]
fn every_suite_works_with_every_group() {
    for suite in reference().cipher_suites {
        for group in reference().kx_groups {
            let mut setup = Setup::with_suite(suite);
            setup.server_provider.kx_groups = vec![group];

            let mut peers = setup.connect().unwrap();

            assert_eq!(peers.client.negotiated_cipher_suite().unwrap().suite(), suite.suite());
            assert_eq!(peers.client.negotiated_key_exchange_group().unwrap().name(), group.name());
            peers.assert_exchanges(b"report");
        }
    }
}

#[test]
fn every_suite_resumes_a_session() {
    for suite in reference().cipher_suites {
        let setup = Setup::with_suite(suite);
        let client = setup.client_config();
        let server = setup.server_config();
        Peers::connect(client.clone(), server.clone()).unwrap();

        let mut peers = Peers::connect(client, server).unwrap();

        assert_eq!(peers.client.handshake_kind(), Some(HandshakeKind::Resumed), "{suite:?}");
        peers.assert_exchanges(b"report");
    }
}

#[test]
fn invalid_key_shares_are_refused() {
    for group in provider().kx_groups {
        let valid = group.start().unwrap().pub_key().to_vec();
        let mut shares = vec![Vec::new(), valid[1..].to_vec(), [&valid[..], &[0]].concat(), vec![0; valid.len()]];

        if group.name() != NamedGroup::X25519 {
            let mut off_the_curve = valid.clone();
            *off_the_curve.last_mut().unwrap() ^= 1;
            let compressed = [&[2], &valid[1..=valid.len() / 2]].concat();
            let infinity = vec![0];
            shares.extend([off_the_curve, compressed, infinity]);
        }

        for share in shares {
            let error = group.start().unwrap().complete(&share).err();
            assert_eq!(error, Some(Error::from(PeerMisbehaved::InvalidKeyShare)), "{group:?}: {share:?}");
        }
    }
}

#[test]
fn random_bytes_differ_each_time() {
    let random = || {
        let mut bytes = [0; 32];
        provider().secure_random.fill(&mut bytes).unwrap();
        bytes
    };

    assert_ne!(random(), random());
}

#[test]
fn tls12_suites_accept_only_the_signatures_of_their_key_type() {
    for suite in provider().cipher_suites {
        let SupportedCipherSuite::Tls12(suite) = suite else { continue };
        let is_rsa = |name: Option<&str>| name.unwrap().contains("RSA");

        for scheme in suite.sign {
            assert_eq!(is_rsa(scheme.as_str()), is_rsa(suite.common.suite.as_str()), "{suite:?}: {scheme:?}");
        }
    }
}
