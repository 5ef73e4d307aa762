//! The HTTP server behind every collector and simulated node. It records requests, and a handler chooses responses.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use http_body_util::Full;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, BufReader};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;

use super::answer::Answer;
use super::certificate::Certificate;
use super::http2;
use super::request::Request;
use super::server_thread::{BindAddress, ServerThread, Stream};
use super::watched::Watched;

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
