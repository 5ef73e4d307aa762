//! Runs the fallback as a client against `rustls`' own provider as the server, in memory.
//!
//! The tests select the fallback directly, because every other provider takes precedence over it.

mod certificates;
mod handshakes;
mod records;

use std::io::{Read, Write};
use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, SignatureAlgorithm};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};
use rustls::{
    ClientConfig, ClientConnection, Connection, Error, RootCertStore, ServerConfig, ServerConnection,
    SupportedCipherSuite,
};

const SERVER_NAME: &str = "telemetry.example.com";

/// Returns `rustls`' own provider, which shares `ring` and the signature verifiers with the fallback, but none of our code.
#[allow(deprecated, reason = "tests need no post-quantum key exchange, which `ring` lacks")]
fn reference() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// A server, and the CA that its client trusts. A test changes the fields, and then connects.
struct Setup {
    trusted_ca: CertificateDer<'static>,
    certificate: CertificateDer<'static>,
    signing_key: Arc<dyn SigningKey>,
    server_provider: CryptoProvider,
}

impl Setup {
    /// Creates a valid setup in which the CA and the server have keys of this type.
    fn new(algorithm: &'static SignatureAlgorithm) -> Self {
        let keys = Keys::new(algorithm);
        let ca = ca(keys.ca);

        Self {
            trusted_ca: ca.der().clone(),
            certificate: certificate(SERVER_NAME, &keys.server, &ca),
            signing_key: signing_key(&keys.server),
            server_provider: reference(),
        }
    }

    /// Creates a valid setup whose server supports only this suite.
    fn with_suite(suite: SupportedCipherSuite) -> Self {
        let needs_rsa = suite.suite().as_str().unwrap().contains("RSA");
        let mut setup = Self::new(if needs_rsa { &rcgen::PKCS_RSA_SHA256 } else { &rcgen::PKCS_ECDSA_P256_SHA256 });
        setup.server_provider.cipher_suites = vec![suite];
        setup
    }

    fn connect(&self) -> Result<Peers, Error> {
        Peers::connect(self.client_config(), self.server_config())
    }

    fn client_config(&self) -> Arc<ClientConfig> {
        let mut roots = RootCertStore::empty();
        roots.add(self.trusted_ca.clone()).unwrap();

        let config = ClientConfig::builder_with_provider(Arc::new(super::provider()));
        let config = config.with_safe_default_protocol_versions().unwrap();
        Arc::new(config.with_root_certificates(roots).with_no_client_auth())
    }

    fn server_config(&self) -> Arc<ServerConfig> {
        let identity = CertifiedKey::new(vec![self.certificate.clone()], Arc::clone(&self.signing_key));

        let config = ServerConfig::builder_with_provider(Arc::new(self.server_provider.clone()));
        let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
        let mut config = config.with_cert_resolver(Arc::new(SingleCertAndKey::from(identity)));
        config.enable_secret_extraction = true;
        Arc::new(config)
    }
}

/// Two different keys of one type.
struct Keys {
    ca: KeyPair,
    server: KeyPair,
}

impl Keys {
    fn new(algorithm: &'static SignatureAlgorithm) -> Self {
        let is_rsa = [&rcgen::PKCS_RSA_SHA256, &rcgen::PKCS_RSA_SHA384, &rcgen::PKCS_RSA_SHA512].contains(&algorithm);
        let key = |rsa_key| {
            if is_rsa { KeyPair::from_pem_and_sign_algo(rsa_key, algorithm) } else { KeyPair::generate_for(algorithm) }
        };

        Self { ca: key(include_str!("rsa-ca.pem")).unwrap(), server: key(include_str!("rsa-server.pem")).unwrap() }
    }
}

/// Creates a CA. All have the same name, so only their signatures tell them apart.
fn ca(key: KeyPair) -> CertifiedIssuer<'static, KeyPair> {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(DnType::CommonName, "Test CA");
    CertifiedIssuer::self_signed(params, key).unwrap()
}

fn certificate(name: &str, key: &KeyPair, ca: &CertifiedIssuer<'_, KeyPair>) -> CertificateDer<'static> {
    CertificateParams::new([name.to_owned()]).unwrap().signed_by(key, ca).unwrap().der().clone()
}

fn signing_key(key: &KeyPair) -> Arc<dyn SigningKey> {
    reference().key_provider.load_private_key(PrivateKeyDer::Pkcs8(key.serialize_der().into())).unwrap()
}

/// Both ends of a connection whose handshake is complete.
#[derive(Debug)]
struct Peers {
    client: Connection,
    server: Connection,
}

impl Peers {
    /// Performs the handshake. Only the client may refuse it, so that no test passes for the server's reasons.
    fn connect(client: Arc<ClientConfig>, server: Arc<ServerConfig>) -> Result<Self, Error> {
        let mut client = Connection::from(ClientConnection::new(client, SERVER_NAME.try_into().unwrap())?);
        let mut server = Connection::from(ServerConnection::new(server).unwrap());

        while client.wants_write() {
            receive(&mut server, &pending_records(&mut client)).unwrap();
            receive(&mut client, &pending_records(&mut server))?;
        }

        assert!(!client.is_handshaking() && !server.is_handshaking());
        Ok(Self { client, server })
    }

    /// Asserts that the content arrives unchanged in both directions.
    fn assert_exchanges(&mut self, content: &[u8]) {
        let suite = self.client.negotiated_cipher_suite();

        let request = send(&mut self.client, content);
        assert!(receive(&mut self.server, &request).unwrap() == content, "{suite:?}");

        let response = send(&mut self.server, content);
        assert!(receive(&mut self.client, &response).unwrap() == content, "{suite:?}");
    }
}

/// Returns the records that carry this content.
fn send(sender: &mut Connection, content: &[u8]) -> Vec<u8> {
    sender.writer().write_all(content).unwrap();
    pending_records(sender)
}

fn pending_records(sender: &mut Connection) -> Vec<u8> {
    let mut records = Vec::new();
    while sender.wants_write() {
        sender.write_tls(&mut records).unwrap();
    }
    records
}

/// Returns the content of these records.
fn receive(receiver: &mut Connection, mut records: &[u8]) -> Result<Vec<u8>, Error> {
    let mut content = Vec::new();

    while !records.is_empty() {
        receiver.read_tls(&mut records).unwrap();
        let available = receiver.process_new_packets()?.plaintext_bytes_to_read();
        receiver.reader().take(available as u64).read_to_end(&mut content).unwrap();
    }
    Ok(content)
}
