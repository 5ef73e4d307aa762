//! The HTTP protocol: which URLs are valid, what a request contains, and what a response means.
//!
//! `telemetry-http-sink` implements the same rules, and `usage-telemetry/tests/library/light.rs` checks that they agree.
//! Neither crate can use the other's code. That sink always brings `hyper` and `rustls`. And if it depended on this crate,
//! Cargo's feature unification could register this crate's sections and sinks in a program that didn't ask for them.

use std::time::{Duration, SystemTime};

use http::{HeaderMap, HeaderValue, Request, Response, Uri};
use telemetry_core::{DeliverError, Delivery, Destination, Line, Receipt, ReceiverFault, Remote, hex};

/// Whether a request is the first with its idempotency key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Attempt {
    First,
    Retry,
}

/// Parses an endpoint URL, which must use HTTPS unless it is loopback. Errors never include any part of the URL.
pub(crate) fn parse(text: &str) -> Result<(Uri, Destination), &'static str> {
    const EXPECTED: &str = "expected a URL such as https://telemetry.example.com/v1 (or http:// for this machine)";
    const BYTE_ORDER_MARK: char = '\u{feff}';

    let text = text.trim_matches(|character: char| character.is_whitespace() || character == BYTE_ORDER_MARK);
    let url: Uri = text.parse().map_err(|_| EXPECTED)?;
    let (scheme, default_port) = match url.scheme_str() {
        Some("https") => ("https", 443),
        Some("http") => ("http", 80),
        _ => return Err(EXPECTED),
    };

    let authority = url.authority().filter(|authority| !authority.host().is_empty()).ok_or(EXPECTED)?;
    if authority.as_str().contains('@') {
        return Err("expected a URL without a user name or password");
    }

    // `Uri` treats an invalid port as a missing one, and ignores text between `[::1]` and the port.
    let port = match authority.as_str().strip_prefix(authority.host()).ok_or(EXPECTED)? {
        "" => default_port,
        after_host => after_host.strip_prefix(':').and_then(|port| port.parse().ok()).ok_or(EXPECTED)?,
    };

    let destination = Destination::new(scheme, authority.host(), port);
    if scheme == "http" && !destination.is_loopback() {
        return Err("http:// is allowed only for this machine. Fix: use https://");
    }
    Ok((url, destination))
}

/// Builds the request for a report, which is also a CloudEvents event in binary mode.
pub(crate) fn request(url: &Uri, delivery: &Delivery<Remote>) -> http::Result<Request<String>> {
    let key = delivery.idempotency_key().to_string();
    let product: String = delivery.product().bytes().map(percent_encode_twice).collect();

    Request::post(url)
        .header("content-type", "application/json")
        .header("content-length", delivery.body().len())
        .header("user-agent", concat!(env!("CARGO_PKG_NAME"), "/", env!("CARGO_PKG_VERSION")))
        .header("idempotency-key", &key)
        .header("ce-specversion", "1.0")
        .header("ce-type", "telemetry.report")
        .header("ce-source", format!("urn:telemetry-product:{product}"))
        .header("ce-id", key)
        .header("ce-dataschema", delivery.schema_id())
        .body(delivery.body().to_owned())
}

/// Percent-encodes a byte twice: for the URN, and for the header.
fn percent_encode_twice(byte: u8) -> String {
    let is_plain = byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    if is_plain { char::from(byte).to_string() } else { format!("%25{byte:02X}") }
}

/// Classifies a response. Of these errors, the core retries only [`DeliverError::Busy`].
pub(crate) fn classify_response(response: &Response<()>, attempt: Attempt) -> Result<Receipt, DeliverError> {
    let status = response.status().as_u16();
    let reason = Line::new(format_args!("HTTP {status}"));
    let retry_after = response.headers().get_all("retry-after").iter().filter_map(parse_retry_after).max();

    let result = match status {
        200..=299 => Ok(receipt(reason.as_str(), response.headers())),
        410 => Err(DeliverError::Gone(reason)),
        413 => Err(DeliverError::TooLarge(reason)),
        408 | 429 | 500..=599 => Err(DeliverError::Busy { reason, retry_after }),
        // The receiver is still processing the first request.
        409 if attempt == Attempt::Retry => Err(DeliverError::Busy { reason, retry_after }),
        _ => Err(DeliverError::Refused(reason)),
    };
    result.map_err(|error| error.with_receiver_fault(ReceiverFault::Status(status)))
}

/// Builds a receipt with the hash from the `Telemetry-Receipt` header, unless that header is invalid or repeated.
fn receipt(text: &str, headers: &HeaderMap) -> Receipt {
    let receipt = Receipt::new(text);
    let [value] = Vec::from_iter(headers.get_all("telemetry-receipt"))[..] else { return receipt };

    match value.to_str().ok().and_then(|value| hex::decode(value.strip_prefix("sha256=")?)) {
        Some(hash) => receipt.with_sha256(hash),
        None => receipt,
    }
}

/// Parses a `Retry-After` value: a number of seconds or a future date. Returns `None` for anything else.
fn parse_retry_after(value: &HeaderValue) -> Option<Duration> {
    let text = value.to_str().ok()?.trim();

    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Some(Duration::from_secs(text.parse().unwrap_or(u64::MAX)));
    }
    httpdate::parse_http_date(text).ok()?.duration_since(SystemTime::now()).ok()
}
