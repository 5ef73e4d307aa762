//! An HTTP proxy, and the tunnel through it. The proxy sees only encrypted bytes of what passes.

use std::{fmt, io};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http_body_util::Full;
use hyper::header::{HOST, HeaderValue, PROXY_AUTHORIZATION, USER_AGENT};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use percent_encoding::percent_decode_str;
use telemetry_http_client::{Connection, Stream, text};
use url::{ParseError, Url};

/// An HTTP proxy through which reports leave, such as `http://proxy.example.com:3128`.
///
/// The URL can contain a user name and a password. Messages show only its host and port.
///
/// The connection through the proxy is encrypted up to the endpoint. The proxy sees the endpoint's host and port, a `User-Agent`
/// with the name and version of this crate, and its own user name and password. It sees neither the report nor the endpoint's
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
    /// If it is not the URL of a proxy. The error says how to fix it, and shows nothing of the URL.
    pub fn parse(text: &str) -> Result<Self, ParseProxyError> {
        let text = text::http_address(text);
        if text.chars().any(|character| character.is_ascii_control() || character == ' ') {
            return Err(ParseProxyError::Blank);
        }

        let url = Url::parse(&text).map_err(|error| ParseProxyError::Unreadable(UrlError(error)))?;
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

/// The URL of a proxy is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ParseProxyError {
    /// It is not a URL.
    #[error("not a proxy such as http://proxy.example.com:3128: {0}")]
    Unreadable(UrlError),
    /// It contains a blank or a control character.
    #[error("the proxy's address contains a blank or a control character: remove it, or write %20")]
    Blank,
    /// It begins with another scheme than `http`.
    #[error("a proxy's address begins with http://; reports are encrypted on their way through it")]
    Scheme,
    /// Something follows the port.
    #[error("a proxy's address ends after the port: remove the path")]
    Path,
}

/// The `User-Agent` of each request, also to a proxy.
pub(crate) const AGENT: HeaderValue =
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
        return Err(refusal(response.status(), proxy, target));
    }

    let tunnel = hyper::upgrade::on(response).await.map_err(io::Error::other)?;
    Ok(Box::new(TokioIo::new(tunnel)))
}

/// Says why a proxy opens no tunnel. A retry can help only if the proxy can't reach the endpoint, which it answers with 5xx.
fn refusal(status: StatusCode, proxy: &HttpProxy, target: &Url) -> io::Error {
    let target = host_and_port(target);
    let can_retry = status.is_server_error() || matches!(status.as_u16(), 408 | 429);

    let (reason, fix) = match status.as_u16() {
        // Tinyproxy answers 401.
        401 | 407 if has_credentials(proxy.url()) => {
            ("rejects the user name or the password in its address".to_owned(), "correct them")
        }
        401 | 407 => ("requires a login".to_owned(), "set its address to http://USER:PASSWORD@HOST:PORT"),
        403 => (format!("does not allow connections to {target}"), "allow them there"),
        _ if can_retry => (format!("can't reach {target}"), "look at the proxy's log"),
        _ => (format!("opens no connection to {target}"), "correct its address, because it may not be a proxy"),
    };

    // `Failure::new` takes `InvalidData` to mean that another attempt is useless.
    let kind = if can_retry { io::ErrorKind::Other } else { io::ErrorKind::InvalidData };
    io::Error::new(kind, format!("it {reason} (HTTP {}): {fix}", status.as_u16()))
}

fn request(proxy: &HttpProxy, target: &Url) -> hyper::http::Result<telemetry_http_client::Request> {
    let address = host_and_port(target);
    let mut request = Request::connect(&address).header(HOST, &address).header(USER_AGENT, AGENT);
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

fn credentials(proxy: &Url) -> hyper::http::Result<HeaderValue> {
    let user = percent_decode_str(proxy.username());
    let password = percent_decode_str(proxy.password().unwrap_or_default());
    let credentials: Vec<u8> = user.chain([b':']).chain(password).collect();

    let mut header = HeaderValue::from_str(&format!("Basic {}", STANDARD.encode(credentials)))?;
    header.set_sensitive(true);
    Ok(header)
}

/// Why a text is not a URL. The error shows nothing of the text.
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
    fn a_proxy_is_host_and_port() {
        check("proxy.example.com:3128\r\n", Ok("http://proxy.example.com:3128"));
        check("http://proxy.example.com:3128", Ok("http://proxy.example.com:3128"));
        check("http://proxy.example.com/", Ok("http://proxy.example.com:80"));
        check("http://[::1]:3128", Ok("http://[::1]:3128"));
        check("http://acme:s3cret@192.0.2.7:3128", Ok("http://192.0.2.7:3128"));
    }

    #[test]
    fn other_addresses_are_errors() {
        check("", Err(ParseProxyError::Unreadable(UrlError(ParseError::RelativeUrlWithoutBase))));
        check("https://acme:s3cret@proxy.example.com", Err(ParseProxyError::Scheme));
        check("socks5://proxy.example.com", Err(ParseProxyError::Scheme));
        check("http://acme:s3cret@proxy.example.com:3128/x", Err(ParseProxyError::Path));
        check("http://proxy.example.com:3128?s3cret", Err(ParseProxyError::Path));
        check("http://proxy.exa\nmple.com:3128", Err(ParseProxyError::Blank));
    }
}
