//! The settings of all HTTP requests that this server makes.

use reqwest::{Client, ClientBuilder};

/// Returns the builder for a client. A real server would add its proxy or its client certificate here.
pub fn client() -> ClientBuilder {
    // This server chooses the cryptography of `rustls`. An error only means that an earlier call has done so.
    let _ = rustls::crypto::ring::default_provider().install_default();

    Client::builder().tls_version_min(reqwest::tls::Version::TLS_1_3)
}
