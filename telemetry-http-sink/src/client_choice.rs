//! The choice of HTTP client for an endpoint. The `transport` module does the actual sending.

#[cfg(feature = "reqwest")]
use crate::reqwest_client::HostClient;

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum ClientChoice {
    /// Plain `hyper`, which needs no `reqwest` features and so can't affect the host's own clients.
    Hyper,
    /// A `reqwest` client that the sink builds, with the same addresses and TLS configuration as for `hyper`.
    #[cfg(feature = "own-reqwest")]
    OwnReqwest,
    #[cfg(feature = "reqwest")]
    HostSupplied(HostClient),
}

impl ClientChoice {
    pub(crate) const DEFAULT: Self = cfg_select! {
        feature = "own-reqwest" => Self::OwnReqwest,
        _ => Self::Hyper,
    };

    /// Whether this is the host's client, which has its own TLS, proxy and resolver.
    pub(crate) fn is_host_supplied(&self) -> bool {
        match self {
            #[cfg(feature = "reqwest")]
            Self::HostSupplied(_) => true,
            _ => false,
        }
    }
}
