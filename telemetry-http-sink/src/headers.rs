//! Combines the sink's own request headers with the CloudEvents headers and the header file.

use hyper::header::{ACCEPT, CONTENT_TYPE, HeaderMap, HeaderValue, USER_AGENT};
use telemetry_core::OpenError;

use crate::cloud_event::EVENT_HEADERS;
use crate::endpoint::HttpEndpoint;
use crate::header_file;
use crate::proxy::SINK_USER_AGENT;

/// The headers that the sink sets in addition to [`EVENT_HEADERS`].
const SINK_HEADERS: [&str; 3] = ["content-type", "user-agent", "idempotency-key"];

impl HttpEndpoint {
    /// Returns the lower-case names of the headers sent with each report: first the sink's own, then those from the header
    /// file. Standard HTTP headers, such as `Host`, are omitted.
    ///
    /// # Errors
    ///
    /// If the header file is unreadable or invalid. The error never includes header values.
    pub fn header_names(&self) -> Result<Vec<String>, OpenError> {
        let from_file = self.headers_from_file()?;

        let own_names = SINK_HEADERS.into_iter().chain(EVENT_HEADERS);
        let names_in_file = from_file.keys().map(|name| name.as_str().to_owned());
        Ok(own_names.map(str::to_owned).chain(names_in_file).collect())
    }

    pub(crate) fn headers_from_file(&self) -> Result<HeaderMap, OpenError> {
        match &self.header_file {
            Some(path) => header_file::read(path),
            None => Ok(HeaderMap::new()),
        }
    }
}

/// Returns the headers that every request shares.
pub(crate) fn common_headers(endpoint: &HttpEndpoint) -> Result<HeaderMap, OpenError> {
    let mut headers = endpoint.headers_from_file()?;
    headers.extend([
        (ACCEPT, HeaderValue::from_static("*/*")),
        (USER_AGENT, SINK_USER_AGENT),
        (CONTENT_TYPE, HeaderValue::from_static("application/json")),
    ]);
    Ok(headers)
}
