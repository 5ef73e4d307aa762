//! TCP connections to the host of a URL.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::{io, thread};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::oneshot;
use tokio::time::Instant;
use url::{Host, Url};

use crate::race::race;
use crate::{Explanation, Stream};

/// The addresses of `localhost`. They are hard-coded, because a wrong DNS response could send local traffic to another
/// machine. Port 0 is a placeholder for the URL's port.
pub const LOOPBACK: [SocketAddr; 2] =
    [SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0), SocketAddr::new(IpAddr::V6(Ipv6Addr::LOCALHOST), 0)];

/// The stack size of the lookup's thread, in bytes. The default would depend on the host's `RUST_MIN_STACK`.
const STACK_SIZE: usize = 2 << 20;

/// Resolves the host of a URL. `lookup` is called only for names other than `localhost`.
///
/// # Errors
///
/// If the lookup fails or finds no address.
pub async fn resolve<F>(url: &Url, lookup: impl FnOnce(String) -> F) -> io::Result<Vec<SocketAddr>>
where
    F: Future<Output = io::Result<Vec<IpAddr>>>,
{
    let addresses = match url.host() {
        Some(Host::Ipv4(address)) => vec![address.into()],
        Some(Host::Ipv6(address)) => vec![address.into()],
        Some(Host::Domain(name)) if name.eq_ignore_ascii_case("localhost") => {
            LOOPBACK.map(|address| address.ip()).into()
        }
        Some(Host::Domain(name)) => lookup(name.to_owned()).await?,
        None => Vec::new(),
    };
    if addresses.is_empty() {
        return Err(io::Error::other("the host name has no IP address"));
    }

    let port = url.port_or_known_default().unwrap_or_default();
    Ok(addresses.into_iter().map(|address| SocketAddr::new(address, port)).collect())
}

/// Looks up a name with the system's resolver.
///
/// # Errors
///
/// If the resolver knows no such name or fails, or if no thread can be started for it.
pub async fn lookup(name: String) -> io::Result<Vec<IpAddr>> {
    let (sender, receiver) = oneshot::channel();

    // Tokio's own lookup panics if it can't start a thread.
    let builder = thread::Builder::new().name("telemetry dns".to_owned()).stack_size(STACK_SIZE);
    if let Err(error) = builder.spawn(move || drop(sender.send(blocking_lookup(&name)))) {
        let cause = format!("can't start a thread for the DNS lookup: {error}");
        return Err(io::Error::other(Explanation::without_fix(cause)));
    }

    receiver.await.map_err(io::Error::other)?
}

/// Connects to the address that accepts first. The attempts start in this order, and overlap.
///
/// # Errors
///
/// If no address accepts before `deadline`. The error is that of the first one.
pub async fn connect(addresses: &[SocketAddr], deadline: Instant) -> io::Result<TcpStream> {
    race(addresses, deadline, open).await
}

/// Wraps a stream, so that writing to it after a connection reset is only an error.
///
/// The standard library suppresses SIGPIPE for plain writes to a socket, but not for vectored ones, which TLS and HTTP/2
/// prefer. The signal would kill a host that leaves it at its default, as C programs do.
#[doc(hidden)]
#[must_use]
pub fn without_sigpipe(stream: Box<dyn Stream>) -> Box<dyn Stream> {
    Box::new(Unvectored(stream))
}

/// A stream wrapper that doesn't forward `poll_write_vectored`, so vectored writes fall back to plain ones.
struct Unvectored(Box<dyn Stream>);

impl AsyncRead for Unvectored {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Unvectored {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

fn blocking_lookup(name: &str) -> io::Result<Vec<IpAddr>> {
    match (name, 0).to_socket_addrs() {
        Ok(found) => Ok(found.map(|address| address.ip()).collect()),
        // Strip the standard library's prefix, because callers already say that the lookup failed.
        Err(error) => {
            Err(io::Error::other(error.to_string().trim_start_matches("failed to lookup address information: ")))
        }
    }
}

async fn open(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address).await?;
    // Disable Nagle's algorithm, which would delay a small request.
    stream.set_nodelay(true)?;
    Ok(stream)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use telemetry_testkit::{Listener, ReservedPort, SilentPort};

    use super::*;

    /// The connect timeout per address. Windows retries a refused connection for two seconds before it fails.
    const TIMEOUT_PER_ADDRESS: Duration = Duration::from_secs(if cfg!(windows) { 5 } else { 1 });

    /// Returns the first URL that accepts a connection, or the first URL's error.
    fn try_connect(urls: &[String]) -> Result<String, io::ErrorKind> {
        let addresses: Vec<_> = urls.iter().map(|url| url.trim_start_matches("http://").parse().unwrap()).collect();
        let deadline = Instant::now() + TIMEOUT_PER_ADDRESS * u32::try_from(urls.len()).unwrap();

        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let stream = runtime.block_on(connect(&addresses, deadline)).map_err(|error| error.kind())?;
        Ok(format!("http://{}", stream.peer_addr().unwrap()))
    }

    #[test]
    fn connect_tries_the_next_address_after_a_refusal_or_timeout() {
        let silent = SilentPort::new().unwrap();
        let open = Listener::start().unwrap();
        let closed = ReservedPort::new().unwrap();

        assert_eq!(try_connect(&[closed.url(), open.url()]), Ok(open.url()));
        assert_eq!(try_connect(&[silent.url(), open.url()]), Ok(open.url()));
    }

    #[test]
    fn connect_returns_the_first_error_if_all_addresses_fail() {
        let silent = SilentPort::new().unwrap();
        let closed = ReservedPort::new().unwrap();

        assert_eq!(try_connect(&[closed.url(), silent.url()]), Err(io::ErrorKind::ConnectionRefused));
        assert_eq!(try_connect(&[]), Err(io::ErrorKind::Other));
    }

    #[tokio::test]
    #[cfg(target_os = "linux")]
    async fn lookup_fails_without_a_panic_at_the_thread_limit() {
        use rustix::process::{Resource, Rlimit, Uid, setrlimit};
        use telemetry_testkit::Rerun;

        if !Rerun::is_child() {
            return drop(Rerun::this_test().run());
        }

        // The limit doesn't apply to root. Other users can't change their ID, and don't need to.
        let _ = rustix::thread::set_thread_uid(Uid::from_raw(65_534));
        setrlimit(Resource::Nproc, Rlimit { current: Some(0), maximum: Some(0) }).unwrap();

        let error = lookup("localhost".to_owned()).await.unwrap_err().to_string();

        assert!(error.starts_with("can't start a thread for the DNS lookup: "), "{error}");
    }
}
