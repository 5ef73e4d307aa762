//! Loads the TLS certificate for both listeners.

use std::path::Path;
use std::sync::Arc;

use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{self, ServerConfig};

use crate::failure::BoxError;
use crate::files::read_text;

/// Reads a certificate and its key from PEM files, and checks that they belong together.
pub(super) fn read_acceptor(certificate_file: &Path, key_file: &Path) -> Result<TlsAcceptor, BoxError> {
    let chain_text = read_text(certificate_file)?;
    let key_text = read_text(key_file)?;
    let certificate_file = certificate_file.display();
    let key_file = key_file.display();

    let chain: Vec<_> =
        CertificateDer::pem_slice_iter(chain_text.as_bytes()).collect::<Result<_, _>>().unwrap_or_default();
    if chain.is_empty() {
        let fix = "use a PEM file that starts with the server certificate";
        return Err(format!("no valid certificate found in {certificate_file}. Fix: {fix}").into());
    }

    let Ok(key) = PrivateKeyDer::from_pem_slice(key_text.as_bytes()) else {
        let fix = "use a PEM file with an unencrypted key";
        return Err(format!("no valid private key found in {key_file}. Fix: {fix}").into());
    };

    #[allow(deprecated, reason = "`ring` has no post-quantum key exchange, which SECURITY.md states as a limit")]
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()
        .and_then(|config| config.with_no_client_auth().with_single_cert(chain, key));
    match config {
        Ok(config) => Ok(TlsAcceptor::from(Arc::new(config))),
        Err(rustls::Error::InconsistentKeys(_)) => {
            Err(format!("the key {key_file} doesn't match the first certificate in {certificate_file}").into())
        }
        Err(cause) => {
            Err(format!("can't use the certificate {certificate_file} with the key {key_file}: {cause}").into())
        }
    }
}
