//! Test servers: an HTTP collector that records its requests, and TCP listeners that follow a script.

use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use http_body_util::Full;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, BufReader};
use tokio::net::TcpSocket;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;

use super::answer::Answer;
use super::certificate::Certificate;
use super::http2;
use super::request::Request;
use super::script::Script;
use super::server_thread::{BindAddress, ServerThread, Stream};
use super::steps::{Connection, FirstBytes, Step};
use super::watched::Watched;

/// A running collector on a free loopback port. It responds with status 200 by default. Dropping it stops it.
#[derive(Debug)]
pub struct Collector {
    script: Arc<Script<Answer>>,
    server: HttpServer,
}

impl Collector {
    /// Starts a collector.
    pub fn start() -> Result<Self> {
        Self::open(None)
    }

    /// Starts a collector with TLS.
    pub fn encrypted(certificate: Certificate) -> Result<Self> {
        Self::open(Some(certificate))
    }

    fn open(certificate: Option<Certificate>) -> Result<Self> {
        let script = Arc::new(Script::default());
        let responses = Arc::clone(&script);
        let handler = move |_: &Request| responses.next().unwrap_or_else(|| Answer::status(200));

        Ok(Self { script, server: HttpServer::start(&BindAddress::Port(0), certificate, Protocols::Http1, handler)? })
    }

    /// Sends these responses in turn, and then repeats the last one.
    pub fn answering_with(&self, responses: Vec<Answer>) {
        self.script.replace(responses);
    }

    /// Returns all requests received so far.
    pub fn received(&self) -> Vec<Request> {
        self.requests()
    }
}

impl Deref for Collector {
    type Target = HttpServer;

    fn deref(&self) -> &HttpServer {
        &self.server
    }
}

/// A running server. Dropping it stops it.
#[derive(Debug)]
pub struct HttpServer {
    state: Arc<State>,
    server_thread: ServerThread,
}

/// The HTTP versions that a server supports.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Protocols {
    Http1,
    #[default]
    Http1And2,
}

#[derive(Debug)]
struct State {
    protocols: Protocols,
    /// The certificate for new connections, or `None` for plain HTTP.
    certificate: Watched<Option<Certificate>>,
    traffic: Watched<Traffic>,
}

#[derive(Debug, Default)]
struct Traffic {
    requests: Vec<Request>,
    connections: usize,
    open_connections: usize,
}

impl HttpServer {
    pub(crate) fn start(
        address: &BindAddress,
        certificate: Option<Certificate>,
        protocols: Protocols,
        handler: impl Fn(&Request) -> Answer + Send + Sync + 'static,
    ) -> Result<Self> {
        let state = Arc::new(State { protocols, certificate: Watched::new(certificate), traffic: Watched::default() });
        let handler = Arc::new(handler);

        let server_state = Arc::clone(&state);
        let server_thread = ServerThread::start(address, move |stream, connection| {
            let state = Arc::clone(&server_state);
            let handler = Arc::clone(&handler);
            async move { state.serve(stream, connection, handler.as_ref()).await }
        })?;
        Ok(Self { state, server_thread })
    }

    /// Returns `http(s)://127.0.0.1:PORT`, or `http://localhost` for a Unix socket.
    pub fn url(&self) -> String {
        let scheme = if self.state.certificate.read(Option::is_some) { "https" } else { "http" };
        format!("{scheme}://{}", self.server_thread.host)
    }

    /// Changes the certificate for new connections.
    pub fn use_certificate(&self, certificate: Certificate) {
        self.state.certificate.change(|current| *current = Some(certificate));
    }

    /// Returns all requests received so far, including those still awaiting a response.
    pub fn requests(&self) -> Vec<Request> {
        self.state.traffic.read(|traffic| traffic.requests.clone())
    }

    /// Returns the number of connections accepted so far, including those that sent no request.
    pub fn connections(&self) -> usize {
        self.state.traffic.read(|traffic| traffic.connections)
    }

    /// Waits until at least `count` requests have arrived, and returns all of them.
    pub fn wait_for(&self, count: usize, limit: Duration) -> Result<Vec<Request>> {
        let enough = |traffic: &Traffic| (traffic.requests.len() >= count).then(|| traffic.requests.clone());
        let found = self.state.traffic.wait(limit, enough);
        found.with_context(|| format!("{} of {count} requests came within {limit:?}", self.requests().len()))
    }

    /// Waits until each of these paths has been requested.
    pub fn wait_for_paths(&self, paths: &[&str], limit: Duration) -> Result<()> {
        let has_all =
            |traffic: &Traffic| paths.iter().all(|path| traffic.requests.iter().any(|request| request.path == *path));
        let found = self.state.traffic.wait(limit, |traffic| has_all(traffic).then_some(()));
        found.with_context(|| format!("not all of {paths:?} were requested within {limit:?}"))
    }

    /// Waits until all connections are closed.
    pub fn wait_until_left(&self, limit: Duration) -> Result<()> {
        let closed = self.state.traffic.wait(limit, |traffic| (traffic.open_connections == 0).then_some(()));
        closed.with_context(|| format!("a connection was still open after {limit:?}"))
    }
}

impl State {
    /// Serves a connection until the client closes it.
    async fn serve(&self, stream: Box<dyn Stream>, connection: usize, handler: &(impl Fn(&Request) -> Answer + Sync)) {
        self.traffic.change(|traffic| {
            traffic.connections += 1;
            traffic.open_connections += 1;
        });

        let handler = |request: Request| {
            let answer = handler(&request);
            self.traffic.change(|traffic| traffic.requests.push(request));
            answer
        };
        // An error closes the connection.
        let _ = match self.certificate.read(Clone::clone) {
            None => self.serve_plain(stream, connection, &handler).await,
            Some(certificate) => self.serve_tls(stream, &certificate, connection, &handler).await,
        };

        self.traffic.change(|traffic| traffic.open_connections -= 1);
    }

    /// Serves a plaintext connection, detecting HTTP/2 by its connection preface.
    async fn serve_plain(
        &self,
        stream: Box<dyn Stream>,
        connection: usize,
        handler: &impl Fn(Request) -> Answer,
    ) -> Result<()> {
        let mut stream = BufReader::new(stream);

        if self.protocols == Protocols::Http1And2 && stream.fill_buf().await?.starts_with(b"PRI ") {
            http2::serve(stream, connection, handler).await
        } else {
            serve_http1(stream, connection, handler).await
        }
    }

    /// Serves a TLS connection, negotiating the protocol with ALPN.
    async fn serve_tls(
        &self,
        stream: Box<dyn Stream>,
        certificate: &Certificate,
        connection: usize,
        handler: &impl Fn(Request) -> Answer,
    ) -> Result<()> {
        let mut config = ServerConfig::clone(&certificate.config);
        config.alpn_protocols = match self.protocols {
            Protocols::Http1 => vec![b"http/1.1".to_vec()],
            Protocols::Http1And2 => vec![b"h2".to_vec(), b"http/1.1".to_vec()],
        };
        let stream = TlsAcceptor::from(Arc::new(config)).accept(stream).await?;

        if stream.get_ref().1.alpn_protocol() == Some(b"h2") {
            http2::serve(stream, connection, handler).await
        } else {
            serve_http1(stream, connection, handler).await
        }
    }
}

async fn serve_http1(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    connection: usize,
    handler: &impl Fn(Request) -> Answer,
) -> Result<()> {
    let service = service_fn(|request| async move {
        let request = Request::read(request, connection).await?;
        anyhow::Ok(handler(request).into_response().await?.map(Full::new))
    });
    Ok(http1::Builder::new().serve_connection(TokioIo::new(stream), service).await?)
}

/// A TCP server that runs scripted steps and records each connection's first bytes. It stops when dropped.
#[derive(Debug)]
pub struct Listener {
    first_bytes: Arc<FirstBytes>,
    server_thread: ServerThread,
}

impl Listener {
    /// Reads everything and sends nothing.
    pub fn start() -> Result<Self> {
        Self::scripted(vec![Step::ReadToEnd])
    }

    /// Runs these [`Step`]s on each connection. With several lists, each connection gets the next one. The last list repeats.
    pub fn scripted(script: impl Into<Script<Vec<Step>>>) -> Result<Self> {
        let script = script.into();
        let first_bytes = Arc::new(FirstBytes::default());

        let shared = Arc::clone(&first_bytes);
        let server_thread = ServerThread::start(&BindAddress::Port(0), move |stream, number| {
            shared.change(|first_bytes| first_bytes.push(Vec::new()));
            let mut connection = Connection { stream, number, first_bytes: Arc::clone(&shared) };
            let steps = script.next().unwrap_or_default();
            // The client may close the connection too early.
            async move { drop(connection.run(&steps).await) }
        })?;
        Ok(Self { first_bytes, server_thread })
    }

    /// Returns `http://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("http://{}", self.server_thread.host)
    }

    /// Returns the number of connections accepted so far.
    pub fn connections(&self) -> usize {
        self.first_bytes.read(Vec::len)
    }

    /// Returns the first 64 KiB read from each connection, oldest connection first.
    pub fn first_bytes(&self) -> Vec<Vec<u8>> {
        self.first_bytes.read(Clone::clone)
    }

    /// Waits until at least `count` connections have been accepted.
    pub fn wait_for(&self, count: usize, limit: Duration) -> Result<()> {
        let enough = self.first_bytes.wait(limit, |first_bytes| (first_bytes.len() >= count).then_some(()));
        enough.with_context(|| format!("{} of {count} connections came within {limit:?}", self.connections()))
    }
}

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
