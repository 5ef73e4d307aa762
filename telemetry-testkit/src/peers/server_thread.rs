//! Runs a simulated server on its own thread.

use std::io;
use std::net::Ipv4Addr;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;
use tokio::time::sleep;

use crate::open_files::allow_many_open_files;

#[derive(Debug, Clone)]
pub(crate) enum BindAddress {
    /// A loopback port, or 0 for a free one.
    Port(u16),
    #[cfg(unix)]
    Socket(std::path::PathBuf),
}

/// A TCP or Unix socket connection.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {
    /// Makes closing the connection send a TCP reset. A no-op for Unix sockets.
    fn reset_on_close(&self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(unix)]
impl Stream for tokio::net::UnixStream {}

impl Stream for TcpStream {
    fn reset_on_close(&self) -> io::Result<()> {
        self.set_zero_linger()
    }
}

/// A running server. Dropping it closes its connections and ends its thread.
#[derive(Debug)]
pub(crate) struct ServerThread {
    /// The server's address, such as `127.0.0.1:40000`, or `localhost` for a Unix socket.
    pub(crate) host: String,
    /// Dropping this sender stops the thread.
    stop_signal: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl ServerThread {
    /// Starts a thread that passes each connection to `serve`, with its index.
    pub(crate) fn start<F>(
        address: &BindAddress,
        serve: impl Fn(Box<dyn Stream>, usize) -> F + Send + 'static,
    ) -> Result<Self>
    where
        F: Future<Output = ()> + Send + 'static,
    {
        allow_many_open_files();

        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (listener, host) = bind(&runtime, address).with_context(|| format!("can't listen on {address:?}"))?;

        let (stop_signal, ended) = oneshot::channel();
        let thread = thread::Builder::new().spawn(move || {
            runtime.block_on(async {
                tokio::select! { _ = ended => {}, () = listener.accept_all(serve) => {} }
            });
            listener.close();
        })?;
        Ok(Self { host, stop_signal: Some(stop_signal), thread: Some(thread) })
    }
}

impl Drop for ServerThread {
    fn drop(&mut self) {
        drop(self.stop_signal.take());
        // If the thread panicked, the test has failed already.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

enum Socket {
    Port(TcpListener),
    #[cfg(unix)]
    Socket(tokio::net::UnixListener),
}

fn bind(runtime: &Runtime, address: &BindAddress) -> io::Result<(Socket, String)> {
    let _runtime_guard = runtime.enter();
    match address {
        BindAddress::Port(number) => {
            // The standard library sets `SO_REUSEADDR`, which a reserved port needs.
            let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, *number))?;
            listener.set_nonblocking(true)?;
            let host = listener.local_addr()?.to_string();
            Ok((Socket::Port(TcpListener::from_std(listener)?), host))
        }
        #[cfg(unix)]
        BindAddress::Socket(path) => {
            // Remove any stale socket file from an earlier server.
            let _ = std::fs::remove_file(path);
            Ok((Socket::Socket(tokio::net::UnixListener::bind(path)?), "localhost".to_owned()))
        }
    }
}

impl Socket {
    /// Releases the port immediately. Dropping isn't enough, because a child process that another thread is spawning
    /// holds a copy of the socket for a few milliseconds.
    fn close(self) {
        #[cfg(unix)]
        if let Self::Port(listener) = self
            && let Ok(listener) = listener.into_std()
        {
            let _ = std::net::TcpStream::from(std::os::fd::OwnedFd::from(listener)).shutdown(std::net::Shutdown::Read);
        }
    }

    async fn accept_all<F>(&self, serve: impl Fn(Box<dyn Stream>, usize) -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let mut count = 0;
        loop {
            match self.accept().await {
                Ok(stream) => {
                    tokio::spawn(serve(stream, count));
                    count += 1;
                }
                // Out of file descriptors, so back off and retry.
                Err(_) => sleep(Duration::from_millis(10)).await,
            }
        }
    }

    async fn accept(&self) -> io::Result<Box<dyn Stream>> {
        match self {
            Self::Port(listener) => {
                let (stream, _) = listener.accept().await?;
                stream.set_nodelay(true)?;
                Ok(Box::new(stream))
            }
            #[cfg(unix)]
            Self::Socket(listener) => Ok(Box::new(listener.accept().await?.0)),
        }
    }
}
