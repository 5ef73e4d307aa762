//! Valid and invalid certificates, issued by a throwaway CA.

use std::path::Path;
use std::sync::Arc;
use std::{fmt, fs};

use anyhow::Result;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, DnValue, IsCa, KeyPair,
    date_time_ymd,
};
use tempfile::NamedTempFile;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use tokio_rustls::rustls::server::{ClientCertVerifierBuilder, WebPkiClientVerifier};
use tokio_rustls::rustls::{RootCertStore, ServerConfig};

/// The subject alternative names of all simulated servers. The manual's examples use the last one.
const SERVER_NAMES: [&str; 3] = ["127.0.0.1", "localhost", "db.example.com"];
/// `rustls` accepts at most six intermediate certificates.
const TOO_MANY_INTERMEDIATES: usize = 8;

type Issuer = CertifiedIssuer<'static, KeyPair>;

/// A certificate authority. Clients trust it if they read its [file](Self::file).
pub struct Authority {
    params: CertificateParams,
    issuer: Issuer,
    file: NamedTempFile,
}

impl Authority {
    /// Creates a CA with a new name and key.
    pub fn new() -> Result<Self> {
        let key = KeyPair::generate()?;
        Self::from_params(ca_params(&key), key)
    }

    /// Creates a CA with a new key, but the same name as one of Mozilla's root CAs.
    pub fn named_like_a_public_one() -> Result<Self> {
        let name = [
            (DnType::CountryName, "US"),
            (DnType::OrganizationName, "Internet Security Research Group"),
            (DnType::CommonName, "ISRG Root X2"),
        ];

        let key = KeyPair::generate()?;
        let mut params = ca_params(&key);
        params.distinguished_name = DistinguishedName::new();
        for (kind, text) in name {
            // Names are compared byte for byte, so the ASN.1 string type must match too.
            params.distinguished_name.push(kind, DnValue::PrintableString(text.try_into()?));
        }
        Self::from_params(params, key)
    }

    /// Creates a CA with the same name and a new key.
    pub fn again(&self) -> Result<Self> {
        Self::from_params(self.params.clone(), KeyPair::generate()?)
    }

    fn from_params(params: CertificateParams, key: KeyPair) -> Result<Self> {
        let issuer = CertifiedIssuer::self_signed(params.clone(), key)?;
        let file = NamedTempFile::new()?;
        fs::write(&file, issuer.pem())?;
        Ok(Self { params, issuer, file })
    }

    /// Returns the path of the CA certificate's PEM file, which is deleted on drop.
    pub fn file(&self) -> &Path {
        self.file.path()
    }

    /// Creates a certificate for a server.
    pub fn certificate(&self, flaw: Flaw) -> Result<Certificate> {
        let key = KeyPair::generate()?;
        let params = flaw.params()?;
        let intermediates = self.intermediates(match flaw {
            Flaw::TooLongChain => TOO_MANY_INTERMEDIATES,
            Flaw::MissingIntermediate => 1,
            _ => 0,
        })?;

        let leaf = match flaw {
            Flaw::SelfSigned => params.self_signed(&key)?,
            _ => params.signed_by(&key, intermediates.last().unwrap_or(&self.issuer))?,
        };

        // A server sends its own certificate first, and then each issuer towards the root.
        let mut chain = vec![leaf.der().clone()];
        if flaw != Flaw::MissingIntermediate {
            chain.extend(intermediates.iter().rev().map(|issuer| issuer.der().clone()));
        }
        Certificate::new(chain, &key, leaf.pem() + &key.serialize_pem())
    }

    /// Creates a chain of intermediate CAs. This CA signs the first, and each one signs the next.
    fn intermediates(&self, count: usize) -> Result<Vec<Issuer>> {
        let mut chain: Vec<Issuer> = Vec::new();
        for _ in 0..count {
            let key = KeyPair::generate()?;
            let next = CertifiedIssuer::signed_by(ca_params(&key), key, chain.last().unwrap_or(&self.issuer))?;
            chain.push(next);
        }
        Ok(chain)
    }
}

impl fmt::Debug for Authority {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("Authority").field(&self.file()).finish()
    }
}

/// A defect in a certificate. To test an untrusted issuer, use a second [`Authority`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flaw {
    /// The certificate is valid.
    None,
    /// It has expired.
    Expired,
    /// It is not valid yet.
    NotYetValid,
    /// It is for another host.
    WrongName,
    /// It has no subject alternative name.
    NoName,
    /// It is self-signed.
    SelfSigned,
    /// The server does not send its intermediate certificate.
    MissingIntermediate,
    /// It has more intermediate certificates than `rustls` accepts.
    TooLongChain,
    /// It is a CA certificate, like those that `openssl req -x509` creates.
    OfAuthority,
}

impl Flaw {
    fn params(self) -> Result<CertificateParams> {
        let names = match self {
            Self::WrongName => vec!["elsewhere.example"],
            Self::NoName => Vec::new(),
            _ => SERVER_NAMES.to_vec(),
        };
        let mut params = CertificateParams::new(names.into_iter().map(str::to_owned).collect::<Vec<_>>())?;
        match self {
            Self::Expired => params.not_after = date_time_ymd(2001, 1, 1),
            Self::NotYetValid => params.not_before = date_time_ymd(4000, 1, 1),
            Self::OfAuthority => params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained),
            _ => {}
        }
        Ok(params)
    }
}

/// A certificate with its key.
#[derive(Debug, Clone)]
pub struct Certificate {
    pub(crate) config: Arc<ServerConfig>,
    pem: String,
}

#[allow(deprecated, reason = "tests need no post-quantum key exchange, which `ring` lacks")]
impl Certificate {
    /// Makes the server require a client certificate issued by `ca`.
    pub fn requiring_client_certificates(self, ca: &Authority) -> Result<Self> {
        self.verifying_clients(ca, |verifier| verifier)
    }

    /// Makes the server ask for a client certificate issued by `ca`, but also serve clients that have none.
    pub fn with_optional_client_certificates(self, ca: &Authority) -> Result<Self> {
        self.verifying_clients(ca, ClientCertVerifierBuilder::allow_unauthenticated)
    }

    /// Returns the leaf certificate and its key as PEM, for use by external servers. Intermediates are omitted.
    pub fn pem(&self) -> &str {
        &self.pem
    }

    fn verifying_clients(
        mut self,
        ca: &Authority,
        configure: fn(ClientCertVerifierBuilder) -> ClientCertVerifierBuilder,
    ) -> Result<Self> {
        let mut roots = RootCertStore::empty();
        roots.add(ca.issuer.der().clone())?;
        let provider = Arc::new(ring::default_provider());
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider.clone());
        let verifier = configure(verifier).build()?;

        let config = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
        let config = config.with_client_cert_verifier(verifier).with_cert_resolver(self.config.cert_resolver.clone());
        self.config = Arc::new(config);
        Ok(self)
    }

    fn new(chain: Vec<CertificateDer<'static>>, key: &KeyPair, pem: String) -> Result<Self> {
        let key = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(key.serialize_der()));
        let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()));
        let config = config.with_safe_default_protocol_versions()?.with_no_client_auth();
        Ok(Self { config: Arc::new(config.with_single_cert(chain, key)?), pem })
    }
}

/// Returns the parameters for a CA certificate. Its name includes the key identifier to make it unique.
fn ca_params(key: &KeyPair) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(DnType::CommonName, format!("authority {:x?}", params.key_identifier(key)));
    params
}
