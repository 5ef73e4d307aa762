//! The headers of a report: those of the sink, of CloudEvents, and of the header file.

use hyper::header::{ACCEPT, CONTENT_TYPE, HOST, HeaderMap, HeaderValue, USER_AGENT};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use telemetry_core::{Delivery, Identifier, OpenError, Remote};
use url::Position;

use crate::endpoint::HttpEndpoint;
use crate::header_file;
use crate::proxy::AGENT;

/// The headers of the sink. CloudEvents adds [`EVENT_HEADERS`].
const SINK_HEADERS: [&str; 3] = ["content-type", "user-agent", "idempotency-key"];

impl HttpEndpoint {
    /// Lists the headers of each report in lower case. Headers of the sink come before headers of the file. Headers of HTTP
    /// itself, such as `Host`, are omitted.
    ///
    /// # Errors
    ///
    /// If the header file is unreadable or invalid. The error shows no values.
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

/// Returns the headers that are the same in all attempts.
pub(crate) fn common_headers(endpoint: &HttpEndpoint) -> Result<HeaderMap, OpenError> {
    let host = HeaderValue::from_str(&endpoint.url[Position::BeforeHost..Position::AfterPort]);

    let mut headers = endpoint.headers_from_file()?;
    headers.extend([
        (HOST, host.map_err(OpenError::new)?),
        (ACCEPT, HeaderValue::from_static("*/*")),
        (USER_AGENT, AGENT),
        (CONTENT_TYPE, HeaderValue::from_static("application/json")),
    ]);
    Ok(headers)
}

/// Other characters than these are percent-encoded in a URN.
const IN_URN: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(crate) const SOURCE: &str = "ce-source";

/// The headers of an event, except `Content-Type`.
pub(crate) const EVENT_HEADERS: [&str; 5] = ["ce-specversion", "ce-type", SOURCE, "ce-id", "ce-dataschema"];

/// One report as an event. Only `data` and `id` differ between machines with the same product and schema.
pub(crate) struct CloudEvent<'a> {
    pub(crate) data: &'a str,
    pub(crate) id: Identifier,
    pub(crate) product: &'a str,
    pub(crate) data_schema: &'a str,
}

impl<'a> CloudEvent<'a> {
    pub(crate) fn new(delivery: &'a Delivery<Remote>) -> Self {
        Self {
            data: delivery.body(),
            id: delivery.idempotency_key(),
            product: delivery.product(),
            data_schema: delivery.schema_id(),
        }
    }

    /// Returns the headers in the order of [`EVENT_HEADERS`].
    pub(crate) fn attributes(&self) -> impl Iterator<Item = (&'static str, String)> {
        let values = [
            "1.0".to_owned(),
            "telemetry.report".to_owned(),
            source(self.product),
            self.id.to_string(),
            self.data_schema.to_owned(),
        ];
        EVENT_HEADERS.into_iter().zip(values.map(|value| encoded(&value)))
    }
}

/// The value of `ce-source`, before [`encoded`].
pub(crate) fn source(product: &str) -> String {
    format!("urn:telemetry-product:{}", utf8_percent_encode(product, IN_URN))
}

/// Escapes percent signs, because receivers of CloudEvents decode header values once.
pub(crate) fn encoded(value: &str) -> String {
    value.replace('%', "%25")
}

#[cfg(test)]
mod tests {
    use url::Url;

    use super::*;

    #[track_caller]
    fn check_source(product: &str, expected: &str) {
        let source = source(product);
        assert_eq!(source, format!("urn:telemetry-product:{expected}"));
        assert!(HeaderValue::from_str(&source).is_ok(), "{source}");
        assert!(Url::parse(&source).is_ok(), "{source}");
    }

    #[test]
    fn a_source_can_contain_any_product_name() {
        check_source("KurrentDB", "KurrentDB");
        check_source("acme-server_2.0~beta", "acme-server_2.0~beta");
        check_source("Acme Server", "Acme%20Server");
        check_source("\u{c4}rzte\r\nce-id: 1", "%C3%84rzte%0D%0Ace-id%3A%201");
        check_source("a/b?c#d%e:f", "a%2Fb%3Fc%23d%25e%3Af");
        check_source("", "");
    }
}
