//! A port that refuses connections, like that of a server that is down.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Context, Result};
use tokio::net::TcpSocket;

/// A reserved loopback port that refuses connections until a test server listens on it. Without the reservation,
/// another process could claim the port after the server has stopped.
#[derive(Debug)]
pub struct ReservedPort {
    address: SocketAddr,
    /// Keeps the port bound so that the kernel doesn't reassign it. Test servers bind it with `SO_REUSEADDR`.
    ///
    /// This works only on Linux. Other systems would reject the second bind or leave connections hanging, so there the
    /// socket is closed and the port isn't reserved.
    _socket: Option<TcpSocket>,
}

impl ReservedPort {
    /// Reserves a free port until the value is dropped.
    pub fn new() -> Result<Self> {
        let socket = TcpSocket::new_v4().context("socket of a reserved port")?;
        socket.set_reuseaddr(true)?;
        socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;

        Ok(Self { address: socket.local_addr()?, _socket: cfg!(target_os = "linux").then_some(socket) })
    }

    /// Returns `http://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns the port number.
    pub fn number(&self) -> u16 {
        self.address.port()
    }
}
