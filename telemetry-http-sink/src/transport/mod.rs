//! The two HTTP clients that can carry a request: `reqwest`, and plain `hyper`.
//!
//! Both send the same request once, follow no redirect, and keep no connection open. Everything else, such as the headers and
//! the meaning of a response, is outside this module.

mod with_hyper;
#[cfg(feature = "reqwest")]
mod with_reqwest;

use std::error::Error;

use http_body_util::BodyExt;
use http_body_util::combinators::UnsyncBoxBody;
use hyper::Method;
use hyper::body::{Body, Bytes};
use hyper::header::HeaderMap;
use url::Url;

#[cfg(feature = "reqwest")]
pub(crate) use self::with_reqwest::{HostClient, ReqwestClient};
use crate::connector::Connector;
use crate::failure::Failure;

/// The HTTP client of an endpoint.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Transport {
    /// Needs no Cargo feature of `reqwest`, so it leaves the host's own clients as they are.
    Hyper,
    #[cfg(feature = "reqwest")]
    Reqwest(ReqwestClient),
}

/// A request to the endpoint's server.
pub(crate) struct Request {
    pub(crate) method: Method,
    pub(crate) url: Url,
    /// The transport adds `Host` and `Content-Length`.
    pub(crate) headers: HeaderMap,
    pub(crate) body: String,
}

/// A response whose body has not been read yet.
pub(crate) type Response = hyper::Response<UnsyncBoxBody<Bytes, Box<dyn Error + Send + Sync>>>;

impl Transport {
    #[cfg(feature = "own-reqwest")]
    pub(crate) const DEFAULT: Self = Self::Reqwest(ReqwestClient::Own);
    #[cfg(not(feature = "own-reqwest"))]
    pub(crate) const DEFAULT: Self = Self::Hyper;

    /// Sends a request over a new connection, and waits for the head of its response.
    pub(crate) async fn send(&self, connector: &Connector, request: Request) -> Result<Response, Failure> {
        match self {
            Self::Hyper => with_hyper::send(connector, request).await.map(with_boxed_body),
            #[cfg(feature = "reqwest")]
            Self::Reqwest(client) => client.send(connector, request).await.map(with_boxed_body),
        }
    }

    /// Whether this is the host's client, which has its own TLS, proxy and resolver.
    pub(crate) fn is_of_host(&self) -> bool {
        match self {
            #[cfg(feature = "reqwest")]
            Self::Reqwest(ReqwestClient::OfHost(_)) => true,
            _ => false,
        }
    }
}

fn with_boxed_body<B>(response: hyper::Response<B>) -> Response
where
    B: Body<Data = Bytes, Error: Error + Send + Sync> + Send + 'static,
{
    response.map(|body| body.map_err(Box::from).boxed_unsync())
}
