//! HTTP proxy settings and `CONNECT` tunnelling. The proxy sees only the tunnel's encrypted bytes.

use std::{fmt, io};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http_body_util::Full;
use hyper::header::{HOST, HeaderMap, HeaderValue, PROXY_AUTHENTICATE, PROXY_AUTHORIZATION, USER_AGENT};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use percent_encoding::percent_decode_str;
use telemetry_http_client::{Connection, Explanation, Stream, text};
use url::{ParseError, Url};

/// An HTTP proxy for sending reports, such as `http://proxy.example.com:3128`.
///
/// The URL can contain a user name and a password. Messages show only its host and port.
///
/// The connection is encrypted all the way to the endpoint. The proxy sees the endpoint's host and port, a `User-Agent`
/// with the name and version of this crate, and the proxy credentials. It sees neither the report nor the endpoint's
/// headers.
///
/// ```
/// use telemetry_http_sink::HttpProxy;
///
/// let proxy = HttpProxy::parse("http://acme:secret@proxy.example.com:3128")?;
/// assert_eq!(proxy.to_string(), "http://proxy.example.com:3128");
/// # Ok::<(), telemetry_http_sink::ParseProxyError>(())
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct HttpProxy(Url);

impl HttpProxy {
    /// Parses a URL. `HOST:PORT` means `http://HOST:PORT`.
    ///
    /// # Errors
    ///
    /// If the text is not a valid proxy URL. The error never includes any part of the URL.
    pub fn parse(text: &str) -> Result<Self, ParseProxyError> {
        let text = text::http_address(text);
        if text.chars().any(|character| character.is_ascii_control() || character == ' ') {
            return Err(ParseProxyError::Blank);
        }

        // A backslash ends the host, so a user such as `corp\ann` would be reported as a path or an invalid port.
        let has_backslash = text.rsplit_once('@').is_some_and(|(credentials, _)| credentials.contains('\\'));
        Self::parse_url(&text).map_err(|error| if has_backslash { ParseProxyError::Backslash } else { error })
    }

    fn parse_url(text: &str) -> Result<Self, ParseProxyError> {
        let url = Url::parse(text).map_err(|error| ParseProxyError::Unreadable(UrlError(error)))?;
        if url.scheme() != "http" {
            return Err(ParseProxyError::Scheme);
        }
        if url.path() != "/" || url.query().is_some() || url.fragment().is_some() {
            return Err(ParseProxyError::Path);
        }

        Ok(Self(url))
    }

    pub(crate) fn url(&self) -> &Url {
        &self.0
    }
}

impl fmt::Display for HttpProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let port = self.0.port_or_known_default().unwrap_or_default();
        write!(f, "http://{}:{port}", self.0.host_str().unwrap_or_default())
    }
}

impl fmt::Debug for HttpProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "HttpProxy({self})")
    }
}

/// The reason why a proxy URL is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ParseProxyError {
    /// The text is not a URL.
    #[error("expected a proxy URL, such as http://proxy.example.com:3128 ({0})")]
    Unreadable(UrlError),
    /// The URL contains a space or a control character.
    #[error("the proxy URL contains a space or a control character. Fix: remove it, or encode a space as %20")]
    Blank,
    /// The scheme is not `http`.
    #[error("expected a proxy URL that starts with http:// (reports are still encrypted end to end)")]
    Scheme,
    /// The URL has a path, query or fragment.
    #[error("expected a proxy URL without a path, query or fragment")]
    Path,
    /// The user name or the password contains a backslash, as in `corp\ann`.
    #[error("the proxy's user name or password contains a backslash. Fix: encode it as %5C")]
    Backslash,
}

/// The `User-Agent` for every request, including `CONNECT` requests to a proxy.
pub(crate) const SINK_USER_AGENT: HeaderValue =
    HeaderValue::from_static(concat!(env!("CARGO_PKG_NAME"), "/", env!("CARGO_PKG_VERSION")));

/// Asks the proxy at the other end of `stream` to connect to the host of `target`.
pub(crate) async fn open_tunnel(
    stream: Box<dyn Stream>,
    proxy: &HttpProxy,
    target: &Url,
) -> io::Result<Box<dyn Stream>> {
    let request = request(proxy, target).map_err(io::Error::other)?;
    let mut connection = Connection::over(stream).await.map_err(io::Error::other)?;
    let response = connection.send(request).await.map_err(io::Error::other)?;

    if !response.status().is_success() {
        return Err(tunnel_error(response.status(), response.headers(), proxy, target));
    }

    let tunnel = hyper::upgrade::on(response).await.map_err(io::Error::other)?;
    Ok(Box::new(TokioIo::new(tunnel)))
}

/// Builds the error for a failed `CONNECT`. Only 408, 429 and 5xx (the proxy can't reach the endpoint) are retryable.
fn tunnel_error(status: StatusCode, headers: &HeaderMap, proxy: &HttpProxy, target: &Url) -> io::Error {
    let target = host_and_port(target);
    let can_retry = status.is_server_error() || matches!(status.as_u16(), 408 | 429);

    let (cause, fix) = match status.as_u16() {
        407 if offers_only_other_schemes(headers) => (
            "doesn't offer Basic authentication, the only kind that telemetry supports".to_owned(),
            "enable Basic authentication on the proxy, or let it allow the endpoint without a login",
        ),
        // Tinyproxy responds with 401 instead of 407.
        401 | 407 if has_credentials(proxy.url()) => {
            ("rejected the credentials".to_owned(), "correct the user name and password in the proxy URL")
        }
        401 | 407 => ("requires authentication".to_owned(), "set the proxy URL to http://USER:PASSWORD@HOST:PORT"),
        403 => (format!("doesn't allow connections to {target}"), "add the endpoint to the proxy's allowlist"),
        _ if can_retry => (format!("can't reach {target}"), "check the proxy's log"),
        _ => (format!("refused to open a tunnel to {target}"), "check that the proxy URL points to an HTTP proxy"),
    };

    // `SendFailure::new` treats `InvalidData` as a permanent error.
    let kind = if can_retry { io::ErrorKind::Other } else { io::ErrorKind::InvalidData };
    io::Error::new(kind, Explanation::new(format_args!("the proxy {cause} (HTTP {})", status.as_u16()), fix))
}

/// Returns `true` if the proxy lists its authentication schemes, such as NTLM, and Basic isn't among them.
fn offers_only_other_schemes(headers: &HeaderMap) -> bool {
    let offers_basic = |header: &HeaderValue| {
        let challenges = String::from_utf8_lossy(header.as_bytes());
        let mut schemes = challenges.split(',').filter_map(|challenge| challenge.split_whitespace().next());
        schemes.any(|scheme| scheme.eq_ignore_ascii_case("basic"))
    };

    headers.contains_key(PROXY_AUTHENTICATE) && !headers.get_all(PROXY_AUTHENTICATE).iter().any(offers_basic)
}

fn request(proxy: &HttpProxy, target: &Url) -> hyper::http::Result<telemetry_http_client::Request> {
    let address = host_and_port(target);
    let mut request = Request::connect(&address).header(HOST, &address).header(USER_AGENT, SINK_USER_AGENT);
    if has_credentials(proxy.url()) {
        request = request.header(PROXY_AUTHORIZATION, credentials(proxy.url())?);
    }
    request.body(Full::default())
}

fn host_and_port(target: &Url) -> String {
    format!("{}:{}", target.host_str().unwrap_or_default(), target.port_or_known_default().unwrap_or_default())
}

pub(crate) fn has_credentials(url: &Url) -> bool {
    !url.username().is_empty() || url.password().is_some()
}

/// Returns the value of the `Proxy-Authorization` header.
pub(crate) fn credentials(proxy: &Url) -> hyper::http::Result<HeaderValue> {
    let user = percent_decode_str(proxy.username());
    let password = percent_decode_str(proxy.password().unwrap_or_default());
    let credentials: Vec<u8> = user.chain(*b":").chain(password).collect();

    let mut header = HeaderValue::from_str(&format!("Basic {}", STANDARD.encode(credentials)))?;
    header.set_sensitive(true);
    Ok(header)
}

/// The reason why a URL can't be parsed. The error never includes any part of the URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct UrlError(pub(crate) ParseError);

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, expected: Result<&str, ParseProxyError>) {
        let proxy = HttpProxy::parse(text);
        assert_eq!(proxy.as_ref().map(ToString::to_string), expected.as_ref().map(|text| (*text).to_owned()), "{text}");
        assert!(!format!("{proxy:?}").contains("s3cret"), "{proxy:?}");
    }

    #[test]
    fn proxy_url_is_displayed_without_credentials() {
        check("proxy.example.com:3128\r\n", Ok("http://proxy.example.com:3128"));
        check("http://proxy.example.com:3128", Ok("http://proxy.example.com:3128"));
        check("http://proxy.example.com/", Ok("http://proxy.example.com:80"));
        check("http://[::1]:3128", Ok("http://[::1]:3128"));
        check("http://acme:s3cret@192.0.2.7:3128", Ok("http://192.0.2.7:3128"));
    }

    #[test]
    fn backslash_in_the_credentials_must_be_encoded() {
        check(r"http://corp\ann:s3cret@proxy.example.com:3128", Err(ParseProxyError::Backslash));
        check(r"ann:s3cret\x@proxy.example.com:3128", Err(ParseProxyError::Backslash));
        check("http://corp%5Cann:s3cret@proxy.example.com:3128", Ok("http://proxy.example.com:3128"));
    }

    #[test]
    fn invalid_proxy_urls_are_rejected() {
        check("", Err(ParseProxyError::Unreadable(UrlError(ParseError::RelativeUrlWithoutBase))));
        check("https://acme:s3cret@proxy.example.com", Err(ParseProxyError::Scheme));
        check("socks5://proxy.example.com", Err(ParseProxyError::Scheme));
        check("http://acme:s3cret@proxy.example.com:3128/x", Err(ParseProxyError::Path));
        check("http://proxy.example.com:3128?s3cret", Err(ParseProxyError::Path));
        check("http://proxy.exa\nmple.com:3128", Err(ParseProxyError::Blank));
    }
}
