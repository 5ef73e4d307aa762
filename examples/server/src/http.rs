//! The settings of all HTTP requests that this server makes.

use reqwest::header::{FROM, HeaderMap, HeaderValue};
use reqwest::{Client, ClientBuilder};

/// Returns the builder for a client. A real server might also set its proxy or its client certificate here.
pub fn client() -> ClientBuilder {
    // This server chooses the cryptography of `rustls`. An error only means that an earlier call has done so.
    let _ = rustls::crypto::ring::default_provider().install_default();

    let headers = HeaderMap::from_iter([(FROM, HeaderValue::from_static("support@orbit.example"))]);
    Client::builder().default_headers(headers)
}
