//! An HTTP proxy that records the requests it receives.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::Result;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::TcpStream;

use super::serving::{BindAddress, Serving, Stream};
use super::watched::Watched;

/// A running `CONNECT` proxy that rejects all but loopback targets. It stops when dropped.
#[derive(Debug)]
pub struct Proxy {
    asked: Arc<Requests>,
    serving: Serving,
}

/// The first line of the first request of each connection.
type Requests = Watched<Vec<String>>;

impl Proxy {
    /// Starts a proxy on a free loopback port.
    pub fn start() -> Result<Self> {
        let asked = Arc::new(Requests::default());
        let kept = Arc::clone(&asked);
        let serving = Serving::start(&BindAddress::Port(0), move |stream, _| {
            let kept = Arc::clone(&kept);
            // Errors can be ignored here, because the client and the server both see the broken connection.
            async move { drop(forward(stream, &kept).await) }
        })?;
        Ok(Self { asked, serving })
    }

    /// Returns `http://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("http://{}", self.serving.host)
    }

    /// The first request line of each connection, such as `CONNECT 127.0.0.1:443 HTTP/1.1`.
    pub fn asked(&self) -> Vec<String> {
        self.asked.read(Clone::clone)
    }
}

async fn forward(mut stream: Box<dyn Stream>, asked: &Requests) -> io::Result<()> {
    // Read byte by byte to avoid consuming the tunnelled data after the headers.
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await?);
    }

    let line = String::from_utf8_lossy(&head).lines().next().unwrap_or_default().to_owned();
    let target = target(&line);
    asked.change(|asked| asked.push(line));

    let Some(target) = target else {
        return stream.write_all(b"HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n").await;
    };
    let mut target = TcpStream::connect(target).await?;
    stream.write_all(b"HTTP/1.1 200 Connected\r\n\r\n").await?;
    copy_bidirectional(&mut stream, &mut target).await.map(drop)
}

/// Parses the target of a `CONNECT` request. Returns `None` for other methods and for non-loopback addresses.
fn target(line: &str) -> Option<SocketAddr> {
    let address: SocketAddr = line.strip_prefix("CONNECT ")?.split(' ').next()?.parse().ok()?;
    address.ip().is_loopback().then_some(address)
}

#[cfg(test)]
mod tests {
    #[test]
    fn proxy_rejects_non_loopback_targets() {
        assert!(super::target("CONNECT 127.0.0.1:443 HTTP/1.1").is_some());
        assert_eq!(super::target("CONNECT 203.0.113.1:443 HTTP/1.1"), None);
    }
}
