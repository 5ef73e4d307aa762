//! Which HTTP client carries the requests to an endpoint. The module `transport` sends with it.

#[cfg(feature = "reqwest")]
use crate::reqwest_client::HostClient;

/// The HTTP client of an endpoint.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum HttpClient {
    /// Needs no Cargo feature of `reqwest`, so it leaves the host's own clients as they are.
    Hyper,
    /// A `reqwest` client that the sink builds, with the same addresses and TLS configuration as for `hyper`.
    #[cfg(feature = "own-reqwest")]
    OwnReqwest,
    #[cfg(feature = "reqwest")]
    OfHost(HostClient),
}

impl HttpClient {
    #[cfg(feature = "own-reqwest")]
    pub(crate) const DEFAULT: Self = Self::OwnReqwest;
    #[cfg(not(feature = "own-reqwest"))]
    pub(crate) const DEFAULT: Self = Self::Hyper;

    /// Whether this is the host's client, which has its own TLS, proxy and resolver.
    pub(crate) fn is_of_host(&self) -> bool {
        match self {
            #[cfg(feature = "reqwest")]
            Self::OfHost(_) => true,
            _ => false,
        }
    }
}
