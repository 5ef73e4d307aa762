//! A port that silently drops connection attempts, like a firewall.

use std::iter;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

use anyhow::Result;
use tokio::net::TcpSocket;
use tokio::runtime::Builder;

/// The listen backlog. macOS treats 0 as 128, and filling that would use half of the open file limit.
const BACKLOG: u32 = 1;

/// If connecting over loopback takes longer than this, the backlog is full.
const QUEUE_IS_FULL: Duration = Duration::from_millis(300);

/// A loopback port with a full backlog, so the OS drops new connections. Windows refuses them after two seconds.
#[derive(Debug)]
pub struct SilentPort {
    address: SocketAddr,
    _listener: TcpListener,
    _queued: Vec<TcpStream>,
}

impl SilentPort {
    /// Listens on a free port and fills its backlog.
    pub fn new() -> Result<Self> {
        // Use Tokio, because the standard library can't set the backlog.
        let runtime = Builder::new_current_thread().enable_io().build()?;
        let _runtime_guard = runtime.enter();
        let socket = TcpSocket::new_v4()?;
        socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
        let listener = socket.listen(BACKLOG)?.into_std()?;

        let address = listener.local_addr()?;
        let queued = iter::from_fn(|| TcpStream::connect_timeout(&address, QUEUE_IS_FULL).ok()).collect();
        Ok(Self { address, _listener: listener, _queued: queued })
    }

    /// Returns `http://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }
}
