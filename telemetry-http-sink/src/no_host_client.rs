//! Stands in for `host_client.rs` without the feature `reqwest`. The type has no values, so its callers need no `cfg`.

use hyper::Response;
use hyper::body::Incoming;
use hyper::header::HeaderMap;
use telemetry_core::OpenError;
use url::Url;

use crate::failure::Failure;

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum HostClient {}

impl HostClient {
    pub(crate) fn check(&self) -> Result<(), OpenError> {
        match *self {}
    }

    pub(crate) async fn send(&self, _: &Url, _: HeaderMap, _: String) -> Result<Response<Incoming>, Failure> {
        match *self {}
    }
}
