//! The settings shared by all of this server's HTTP requests.

use reqwest::header::{FROM, HeaderMap, HeaderValue};
use reqwest::{Client, ClientBuilder};

/// Returns a client builder. A real server might also set its proxy or its client certificate here.
pub fn client() -> ClientBuilder {
    // This server chooses its own `rustls` crypto provider. An error only means that one is already installed.
    #[allow(deprecated, reason = "this server accepts that `ring` has no post-quantum key exchange")]
    let _ = rustls::crypto::ring::default_provider().install_default();

    let headers = HeaderMap::from_iter([(FROM, HeaderValue::from_static("support@orbit.example"))]);
    Client::builder().default_headers(headers)
}
