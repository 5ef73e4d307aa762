//! Deprecated helpers for building a `reqwest` client, kept for backward compatibility.

use std::sync::Arc;
use std::time::Duration;

use reqwest::{Client, ClientBuilder, redirect, retry};
use rustls::{ClientConfig, RootCertStore};

use crate::tcp::LOOPBACK;
use crate::tls::TlsError;

/// Creates a client builder with this TLS configuration. `connect_timeout` covers DNS, the proxy and the handshake.
#[deprecated = "use `Connection`, which needs no `reqwest`"]
pub fn client(tls: ClientConfig, connect_timeout: Duration) -> ClientBuilder {
    Client::builder()
        .connect_timeout(connect_timeout)
        .redirect(redirect::Policy::none())
        .referer(false)
        .retry(retry::never())
        .no_proxy()
        .pool_max_idle_per_host(0)
        .resolve_to_addrs("localhost", &LOOPBACK)
        .tls_backend_preconfigured(tls)
}

/// Creates a TLS configuration that verifies certificates against these roots.
///
/// # Errors
///
/// If the program has no usable crypto provider.
#[deprecated = "use `Tls`"]
pub fn tls(roots: Arc<RootCertStore>) -> Result<ClientConfig, rustls::Error> {
    crate::tls::config(roots).map_err(|error| match error {
        TlsError::Unusable(error) => error,
        other => rustls::Error::General(other.to_string()),
    })
}

#[cfg(test)]
mod tests {
    use telemetry_testkit::{Answer, Collector};

    #[test]
    #[expect(deprecated, reason = "programs written for the first release use them")]
    fn redirects_are_not_followed() {
        let receiver = Collector::start().unwrap();
        let elsewhere = Collector::start().unwrap();
        receiver.answering_with(vec![Answer::status(302).with_header("location", &elsewhere.url())]);

        let tls = super::tls(rustls::RootCertStore::empty().into()).unwrap();
        let client = super::client(tls, std::time::Duration::from_secs(20)).build().unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let response = runtime.block_on(client.post(receiver.url()).send()).unwrap();

        assert_eq!(response.status(), 302);
        assert_eq!(elsewhere.connections(), 0);
    }
}
