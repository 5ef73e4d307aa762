//! An HTTP proxy that records the requests it receives.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Result;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::TcpStream;

use super::server_thread::{BindAddress, ServerThread, Stream};
use super::watched::Watched;

/// A running `CONNECT` proxy that rejects all but loopback targets. It stops when dropped.
#[derive(Debug)]
pub struct Proxy {
    request_lines: Arc<Requests>,
    server_thread: ServerThread,
}

/// The first line of the first request of each connection.
type Requests = Watched<Vec<String>>;

impl Proxy {
    /// Starts a proxy on a free loopback port.
    pub fn start() -> Result<Self> {
        let request_lines = Arc::new(Requests::default());
        let shared = Arc::clone(&request_lines);
        let server_thread = ServerThread::start(&BindAddress::Port(0), move |stream, _| {
            let shared = Arc::clone(&shared);
            // Errors can be ignored here, because the client and the server both see the broken connection.
            async move { drop(forward(stream, &shared).await) }
        })?;
        Ok(Self { request_lines, server_thread })
    }

    /// Returns `http://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("http://{}", self.server_thread.host)
    }

    /// The first request line of each connection, such as `CONNECT 127.0.0.1:443 HTTP/1.1`.
    pub fn asked(&self) -> Vec<String> {
        self.request_lines.read(Clone::clone)
    }
}

async fn forward(mut stream: Box<dyn Stream>, request_lines: &Requests) -> io::Result<()> {
    // Read byte by byte to avoid consuming the tunnelled data after the headers.
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await?);
    }

    let line = String::from_utf8_lossy(&head).lines().next().unwrap_or_default().to_owned();
    let target = parse_target(&line);
    request_lines.change(|request_lines| request_lines.push(line));

    let Some(target) = target else {
        return stream.write_all(b"HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n").await;
    };
    let mut target = TcpStream::connect(target).await?;
    stream.write_all(b"HTTP/1.1 200 Connected\r\n\r\n").await?;
    copy_bidirectional(&mut stream, &mut target).await.map(drop)
}

/// Parses the target of a `CONNECT` request. Returns `None` for other methods and for non-loopback addresses.
fn parse_target(line: &str) -> Option<SocketAddr> {
    let address: SocketAddr = line.strip_prefix("CONNECT ")?.split(' ').next()?.parse().ok()?;
    address.ip().is_loopback().then_some(address)
}

#[cfg(test)]
mod tests {
    #[test]
    fn proxy_rejects_non_loopback_targets() {
        assert!(super::parse_target("CONNECT 127.0.0.1:443 HTTP/1.1").is_some());
        assert_eq!(super::parse_target("CONNECT 203.0.113.1:443 HTTP/1.1"), None);
    }
}
