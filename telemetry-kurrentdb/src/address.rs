//! The address of a node: a URL or a Unix socket.

use std::fmt;
use std::path::{Path, PathBuf};

use percent_encoding::percent_decode_str;
use telemetry_http_client::text;
use url::{Host, Position, Url};

use crate::credentials::Credentials;
use crate::metadata_service;

/// The address of a node's HTTP interface.
#[derive(Clone)]
pub struct NodeAddress {
    transport: Transport,
    credentials: Option<Credentials>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Transport {
    /// A URL with its credentials removed.
    Url(Url),
    /// A Unix socket, over which the node grants full access.
    Socket(PathBuf),
}

impl NodeAddress {
    /// Parses a URL such as `http://127.0.0.1:2113`, or a socket address such as
    /// `unix:/var/lib/kurrentdb/kurrent.sock`.
    ///
    /// `HOST:PORT` is short for `http://HOST:PORT`, and an absolute path is treated as a Unix socket.
    ///
    /// # Errors
    ///
    /// Returns an error if `text` isn't a valid node address.
    pub fn parse(text: &str) -> Result<Self, NodeAddressError> {
        let text = text::http_address(text);

        // `Url::parse` silently strips such characters, which could change the address.
        if text.contains(|character: char| character.is_control() || character.is_whitespace()) {
            return Err(NodeAddressError::Unreadable);
        }

        match text.strip_prefix("unix:") {
            Some(path) => Self::from_socket(Path::new(path)),
            None if text.starts_with('/') && !text.starts_with("//") => Self::from_socket(Path::new(&*text)),
            None => Self::from_url(Url::parse(&text).map_err(|_| NodeAddressError::Unreadable)?),
        }
    }

    fn from_socket(path: &Path) -> Result<Self, NodeAddressError> {
        if !cfg!(unix) {
            return Err(NodeAddressError::SocketUnsupported);
        }

        if !path.is_absolute() {
            return Err(NodeAddressError::Relative);
        }

        Ok(Self { transport: Transport::Socket(path.to_owned()), credentials: None })
    }

    fn from_url(mut url: Url) -> Result<Self, NodeAddressError> {
        if !matches!(url.scheme(), "http" | "https") {
            return Err(NodeAddressError::Scheme);
        }
        if url.path() != "/" || url.query().is_some() || url.fragment().is_some() {
            return Err(NodeAddressError::Path);
        }
        if metadata_service::is_service_url(&url) {
            return Err(NodeAddressError::MetadataService);
        }

        let credentials = take_credentials(&mut url)?;
        Ok(Self { transport: Transport::Url(url), credentials })
    }

    pub(crate) fn transport(&self) -> &Transport {
        &self.transport
    }

    /// Returns the credentials embedded in the URL, if any.
    #[must_use]
    pub fn credentials(&self) -> Option<&Credentials> {
        self.credentials.as_ref()
    }

    /// Returns the value of the `Host` header.
    pub(crate) fn authority(&self) -> &str {
        match &self.transport {
            Transport::Url(url) => &url[Position::BeforeHost..Position::AfterPort],
            Transport::Socket(_) => "localhost",
        }
    }

    /// Returns `true` if credentials would cross the network unencrypted, because this is an `http` URL on another
    /// machine.
    #[must_use]
    pub fn shows_what_is_sent(&self) -> bool {
        !self.is_encrypted() && !self.is_on_this_machine()
    }

    pub(crate) fn is_encrypted(&self) -> bool {
        matches!(&self.transport, Transport::Url(url) if url.scheme() == "https")
    }

    pub(crate) fn is_on_this_machine(&self) -> bool {
        let Transport::Url(url) = &self.transport else { return true };
        match url.host() {
            Some(Host::Domain(name)) => name.eq_ignore_ascii_case("localhost"),
            Some(Host::Ipv4(address)) => address.is_loopback(),
            Some(Host::Ipv6(address)) => address.to_canonical().is_loopback(),
            None => false,
        }
    }
}

/// Moves the credentials out of the URL, so that they never appear in messages.
fn take_credentials(url: &mut Url) -> Result<Option<Credentials>, NodeAddressError> {
    let decoded = |text: &str| percent_decode_str(text).decode_utf8().map(String::from);
    let user = decoded(url.username()).map_err(|_| NodeAddressError::Credentials)?;
    let password = url.password().map(decoded).transpose().map_err(|_| NodeAddressError::Credentials)?;

    let credentials = match (user, password) {
        (user, None) if user.is_empty() => None,
        (user, Some(password)) if !user.is_empty() => Some(Credentials::new(user, password)),
        _ => return Err(NodeAddressError::Credentials),
    };

    // These calls fail only for addresses without a host, which can't have credentials.
    let _ = url.set_username("");
    let _ = url.set_password(None);
    Ok(credentials)
}

/// Formats the address without its credentials, such as `http://127.0.0.1:2113`.
impl fmt::Display for NodeAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.transport {
            Transport::Url(url) => f.write_str(url.as_str().trim_end_matches('/')),
            Transport::Socket(path) => write!(f, "unix:{}", path.display()),
        }
    }
}

impl fmt::Debug for NodeAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeAddress({self})")
    }
}

/// An error from parsing a [`NodeAddress`]. It never includes the address, which may contain a password.
#[derive(Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum NodeAddressError {
    /// The address isn't a valid URL.
    #[error("expected a URL, such as http://127.0.0.1:2113")]
    Unreadable,
    /// The URL scheme isn't supported.
    #[error("expected a URL that starts with http://, https:// or unix:/, such as http://127.0.0.1:2113")]
    Scheme,
    /// The URL contains only a user name or only a password, or they aren't valid UTF-8.
    #[error("expected a URL with both a user name and a password, or neither")]
    Credentials,
    /// The URL continues after the port, for example with a path or a query.
    #[error("expected a URL without a path, query or fragment")]
    Path,
    /// The socket path is relative.
    #[error("expected an absolute socket path, such as unix:/var/lib/kurrentdb/kurrent.sock")]
    Relative,
    /// The URL points to a cloud metadata service, which hands out the machine's credentials.
    #[error("the URL points to a cloud metadata service, not a node")]
    MetadataService,
    /// Unix sockets aren't supported on this platform.
    #[error("Unix sockets are not supported on Windows. Fix: use the node's URL, such as http://127.0.0.1:2113")]
    SocketUnsupported,
}

/// Matches `Display`, because `main` and `unwrap` print errors with `Debug`.
impl fmt::Debug for NodeAddressError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, expected: Result<&str, NodeAddressError>) {
        let at = NodeAddress::parse(text).map(|address| address.to_string());
        assert_eq!(at, expected.map(str::to_owned), "{text}");
    }

    #[test]
    fn node_urls_are_normalized_and_validated() {
        check("http://127.0.0.1:2113", Ok("http://127.0.0.1:2113"));
        check("https://node.example.com:2113/ \r\n", Ok("https://node.example.com:2113"));
        check("localhost:2113", Ok("http://localhost:2113"));

        for (error, texts) in [
            (NodeAddressError::Unreadable, ["localhost", "http://exa\nmple.com", "https://１６９.254.169.254"]),
            (NodeAddressError::Path, ["http://127.0.0.1/web", "http://127.0.0.1/?a", "http://127.0.0.1/#a"]),
            (NodeAddressError::Scheme, ["esdb://127.0.0.1:2113", "file:///etc/passwd", "data:,x"]),
        ] {
            for text in texts {
                check(text, Err(error));
            }
        }
    }

    #[test]
    #[cfg(unix)]
    fn socket_addresses_must_be_absolute_and_are_local() {
        check("unix:/var/lib/kurrentdb/kurrent.sock", Ok("unix:/var/lib/kurrentdb/kurrent.sock"));
        check("unix:///var/lib/kurrentdb/kurrent.sock", Ok("unix:///var/lib/kurrentdb/kurrent.sock"));
        check("/var/lib/kurrentdb/kurrent.sock", Ok("unix:/var/lib/kurrentdb/kurrent.sock"));
        for text in ["unix:kurrent.sock", "unix:./kurrent.sock", "unix:"] {
            check(text, Err(NodeAddressError::Relative));
        }

        assert!(NodeAddress::parse("unix:/a.sock").unwrap().is_on_this_machine());
    }

    #[test]
    #[cfg(windows)]
    fn unix_sockets_are_rejected_on_windows() {
        check("unix:/var/lib/kurrentdb/kurrent.sock", Err(NodeAddressError::SocketUnsupported));
        check(r"unix:C:\kurrent.sock", Err(NodeAddressError::SocketUnsupported));
    }

    #[test]
    fn metadata_service_urls_are_rejected_in_any_notation() {
        let addresses = ["169.254.169.254", "0xa9fea9fe", "2852039166", "169.254.43518", "169.254.169.254."];
        let others =
            ["%31%36%39.254.169.254", "user:x@169.254.169.254", "[::ffff:a9fe:a9fe]", "METADATA.google.internal."];

        for host in addresses.iter().chain(&others) {
            check(&format!("http://{host}"), Err(NodeAddressError::MetadataService));
        }
    }

    #[track_caller]
    fn check_credentials(text: &str, expected: Result<Option<(&str, &str)>, NodeAddressError>) {
        let address = NodeAddress::parse(text);
        let found = address.as_ref().map(|address| address.credentials().cloned());
        let expected = expected.map(|own| own.map(|(user, password)| Credentials::new(user, password)));
        assert_eq!(found.map_err(|error| *error), expected);

        let shown =
            format!("{address:?} {:?}", address.as_ref().map(|address| (address.to_string(), address.credentials())));
        assert!(!shown.contains("canary"), "{shown}");
    }

    #[test]
    fn url_credentials_are_extracted_and_never_displayed() {
        check_credentials("http://127.0.0.1:2113", Ok(None));
        check_credentials("http://ops:canary@127.0.0.1:2113", Ok(Some(("ops", "canary"))));
        check_credentials("http://o%40ps:canary%2F%3A%C3%A9@127.0.0.1", Ok(Some(("o@ps", "canary/:é"))));

        for text in ["ops:", "canary", ":canary", "ops:canary%ff"] {
            check_credentials(&format!("http://{text}@127.0.0.1"), Err(NodeAddressError::Credentials));
        }
    }

    #[test]
    fn loopback_addresses_are_local() {
        let check =
            |text, expected| assert_eq!(NodeAddress::parse(text).unwrap().is_on_this_machine(), expected, "{text}");

        for text in ["http://127.0.0.1", "http://0x7f.1", "http://LOCALHOST", "http://[::ffff:127.0.0.1]"] {
            check(text, true);
        }
        for text in ["http://10.0.0.1", "http://node.example.com"] {
            check(text, false);
        }
    }
}
