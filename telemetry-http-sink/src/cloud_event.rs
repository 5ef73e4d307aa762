//! Encodes a report in the CloudEvents binary mode, with its attributes in HTTP headers.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use telemetry_core::{Delivery, Identifier, Remote};

/// The characters to percent-encode in a URN: everything except letters, digits and `-._~`.
const URN_ESCAPE_SET: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(crate) const SOURCE: &str = "ce-source";

/// The CloudEvents headers, apart from `Content-Type`.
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
        EVENT_HEADERS.into_iter().zip(values.map(|value| escape_percent(&value)))
    }
}

/// Returns the `ce-source` value, not yet escaped for use in a header.
pub(crate) fn source(product: &str) -> String {
    format!("urn:telemetry-product:{}", utf8_percent_encode(product, URN_ESCAPE_SET))
}

/// Escapes percent signs, because CloudEvents receivers percent-decode header values.
pub(crate) fn escape_percent(value: &str) -> String {
    value.replace('%', "%25")
}

#[cfg(test)]
mod tests {
    use hyper::header::HeaderValue;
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
    fn product_name_is_percent_encoded_in_ce_source() {
        check_source("KurrentDB", "KurrentDB");
        check_source("acme-server_2.0~beta", "acme-server_2.0~beta");
        check_source("Acme Server", "Acme%20Server");
        check_source("\u{c4}rzte\r\nce-id: 1", "%C3%84rzte%0D%0Ace-id%3A%201");
        check_source("a/b?c#d%e:f", "a%2Fb%3Fc%23d%25e%3Af");
        check_source("", "");
    }
}
