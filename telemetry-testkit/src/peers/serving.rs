//! The thread of a simulated server.

use std::collections::VecDeque;
use std::future::pending;
use std::io;
use std::net::Ipv4Addr;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Error, Result};
use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;
use tokio::time::sleep;

use super::answer::Answer;

/// The address to listen on.
#[derive(Debug, Clone)]
pub(crate) enum BindAddress {
    /// A loopback port, or 0 for a free one.
    Port(u16),
    /// A Unix socket.
    #[cfg(unix)]
    Socket(std::path::PathBuf),
}

/// A connection.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {
    /// Makes the close of the connection a reset. Unix sockets have no resets.
    fn reset_at_end(&self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(unix)]
impl Stream for tokio::net::UnixStream {}

impl Stream for TcpStream {
    fn reset_at_end(&self) -> io::Result<()> {
        self.set_zero_linger()
    }
}

/// A running server. Dropping it closes its connections and ends its thread.
#[derive(Debug)]
pub(crate) struct Serving {
    /// Such as `127.0.0.1:40000`, or `localhost` for a Unix socket.
    pub(crate) host: String,
    /// Dropping it ends the thread.
    stop_signal: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Serving {
    /// Starts a thread that passes each connection to `serve`, with its index.
    pub(crate) fn start<F>(
        address: &BindAddress,
        serve: impl Fn(Box<dyn Stream>, usize) -> F + Send + 'static,
    ) -> Result<Self>
    where
        F: Future<Output = ()> + Send + 'static,
    {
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

impl Drop for Serving {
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
    let _inside = runtime.enter();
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
            // An earlier server may have left it.
            let _ = std::fs::remove_file(path);
            Ok((Socket::Socket(tokio::net::UnixListener::bind(path)?), "localhost".to_owned()))
        }
    }
}

impl Socket {
    /// Frees the port at once. A process that another thread is starting has a copy of the socket for some milliseconds.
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
                // This process has no file descriptor left.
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

/// Repeats until the client closes the connection.
pub const ENDLESS: u64 = u64::MAX;

/// The number of bytes that are kept of each connection.
const FIRST_BYTES: usize = 64 * 1024;

/// The first bytes of each connection.
pub(crate) type FirstBytes = Watched<Vec<Vec<u8>>>;

/// One step. The connection is closed after the last one. If there is unread data then, the client sees a reset.
#[derive(Debug, Clone)]
pub enum Step {
    /// Reads an HTTP request.
    Read,
    /// Reads some bytes, such as the start of a TLS handshake.
    ReadSome,
    /// Reads until the client closes the connection.
    ReadToEnd,
    /// Sends these bytes.
    Send(Vec<u8>),
    /// Waits for this time.
    Pause(Duration),
    /// Waits forever.
    Wait,
    /// Repeats these steps.
    Repeat(u64, Vec<Self>),
    /// Closes the sending direction only.
    HalfClose,
    /// Resets the connection.
    Reset,
}

/// A connection that runs steps.
pub(super) struct Connection {
    pub(super) stream: Box<dyn Stream>,
    /// Its index in `first_bytes`.
    pub(super) number: usize,
    pub(super) first_bytes: Arc<FirstBytes>,
}

impl Connection {
    /// Fails if the client closes the connection too early, and after a reset.
    pub(super) async fn run(&mut self, steps: &[Step]) -> io::Result<()> {
        for step in steps {
            match step {
                Step::Read => self.read_until(is_whole).await?,
                Step::ReadSome => self.read_until(|said| !said.is_empty()).await?,
                Step::ReadToEnd => self.read_until(|_| false).await?,
                Step::Send(bytes) => self.stream.write_all(bytes).await?,
                Step::Pause(time) => sleep(*time).await,
                Step::Wait => pending().await,
                Step::Repeat(times, steps) => {
                    for _ in 0..*times {
                        Box::pin(self.run(steps)).await?;
                    }
                }
                Step::HalfClose => self.stream.shutdown().await?,
                Step::Reset => {
                    self.stream.reset_at_end()?;
                    return Err(io::ErrorKind::ConnectionReset.into());
                }
            }
        }
        Ok(())
    }

    async fn read_until(&mut self, enough: impl Fn(&[u8]) -> bool) -> io::Result<()> {
        let (mut said, mut buffer) = (Vec::new(), [0; 4096]);
        while !enough(&said) {
            let bytes = match self.stream.read(&mut buffer).await? {
                0 => return Ok(()),
                length => &buffer[..length],
            };
            said.extend_from_slice(bytes);
            self.first_bytes.change(|first_bytes| {
                let kept = &mut first_bytes[self.number];
                kept.extend(bytes.iter().take(FIRST_BYTES - kept.len()));
            });
        }
        Ok(())
    }
}

/// Whether the request is complete, according to its `Content-Length`.
fn is_whole(request: &[u8]) -> bool {
    let Some(end) = request.windows(4).position(|bytes| bytes == b"\r\n\r\n") else { return false };
    let head = String::from_utf8_lossy(&request[..end]).to_lowercase();
    let length = head.lines().find_map(|line| line.strip_prefix("content-length:")?.trim().parse().ok());
    request.len() - end - 4 >= length.unwrap_or(0)
}

/// An [`Answer`] for each request, or [`Step`]s for each connection. The last entry repeats.
#[derive(Debug)]
pub struct Script<T>(Watched<VecDeque<T>>);

impl<T: Clone> Script<T> {
    /// `None` if the script is empty.
    pub(crate) fn next(&self) -> Option<T> {
        self.0.change(|left| if left.len() > 1 { left.pop_front() } else { left.front().cloned() })
    }

    pub(crate) fn replace(&self, entries: Vec<T>) {
        self.0.change(|left| *left = entries.into());
    }
}

impl<T> From<Vec<T>> for Script<T> {
    fn from(entries: Vec<T>) -> Self {
        Self(Watched::new(entries.into()))
    }
}

/// The same response for each request.
impl From<Answer> for Script<Answer> {
    fn from(answer: Answer) -> Self {
        vec![answer].into()
    }
}

/// The same steps for each connection.
impl From<Vec<Step>> for Script<Vec<Step>> {
    fn from(steps: Vec<Step>) -> Self {
        vec![steps].into()
    }
}

impl<T> Default for Script<T> {
    fn default() -> Self {
        Vec::new().into()
    }
}

/// In bytes. Reports are much smaller.
const LARGEST_BODY: usize = 64 * 1024 * 1024;

/// A received request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// `GET`, `POST`, …
    pub method: String,
    /// The path with its query.
    pub path: String,
    /// In their original order, with lowercase names. Invalid UTF-8 is replaced.
    pub headers: Vec<(String, String)>,
    /// The whole body.
    pub body: Vec<u8>,
    /// The index of the connection, starting at 0.
    pub connection: usize,
}

impl Request {
    /// The first header with this lowercase name.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Whether the request has credentials, valid or not.
    pub fn has_credentials(&self) -> bool {
        self.header("authorization").is_some()
    }

    pub(crate) async fn read(request: hyper::Request<Incoming>, connection: usize) -> Result<Self> {
        let (head, body) = request.into_parts();
        let text = |value: &[u8]| String::from_utf8_lossy(value).into_owned();
        let headers = head.headers.iter().map(|(name, value)| (name.to_string(), text(value.as_bytes()))).collect();
        let path = head.uri.path_and_query().map_or_else(|| head.uri.to_string(), ToString::to_string);
        let body = Limited::new(body, LARGEST_BODY).collect().await.map_err(Error::from_boxed)?.to_bytes().to_vec();
        Ok(Self { method: head.method.to_string(), path, headers, body, connection })
    }
}

#[derive(Debug, Default)]
pub(crate) struct Watched<T> {
    value: Mutex<T>,
    changed: Condvar,
}

impl<T> Watched<T> {
    pub(crate) fn new(value: T) -> Self {
        Self { value: Mutex::new(value), changed: Condvar::new() }
    }

    pub(crate) fn read<R>(&self, look: impl FnOnce(&T) -> R) -> R {
        look(&self.lock())
    }

    pub(crate) fn change<R>(&self, change: impl FnOnce(&mut T) -> R) -> R {
        let result = change(&mut self.lock());
        self.changed.notify_all();
        result
    }

    /// Waits until `find` returns something. Returns `None` after the time limit.
    pub(crate) fn wait<R>(&self, limit: Duration, mut find: impl FnMut(&T) -> Option<R>) -> Option<R> {
        let waited = self.changed.wait_timeout_while(self.lock(), limit, |value| find(value).is_none());
        let (value, _) = waited.unwrap_or_else(PoisonError::into_inner);
        find(&value)
    }

    fn lock(&self) -> MutexGuard<'_, T> {
        self.value.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
