//! Connections of HTTP/1.1, with TLS or without it.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Once};
use std::time::Duration;

use axum::Router;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, watch};
use tokio::time;
use tokio_rustls::TlsAcceptor;

use crate::failure::{Failure, Transient};
use crate::files::live::Live;
use crate::system;

/// Time for a TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(15);

/// The most time from one request until the headers of the next one are complete.
///
/// It is longer than load balancers keep idle connections: most do for 60 seconds, and Google's for 600. If the receiver
/// closed first, their next request could meet a closed connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(620);

/// The open files that the receiver asks for. systemd allows this many, and each address then takes 448 connections.
const OPEN_FILES: u32 = 1024;

/// The open files that are kept for the database and for everything else than connections.
const OTHER_FILES: u32 = 128;

/// An address takes this many connections even if the system allows hardly any open files.
const MIN_CONNECTIONS: u32 = 8;

/// The largest headers, and how much of a body is read at once.
const BUFFER_BYTES: usize = 16 * 1024;

/// Time for requests that are under way when the receiver stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause after a connection could not be accepted.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// An address that accepts connections.
pub(crate) struct Server {
    listener: TcpListener,
    address: SocketAddr,
    tls: Option<Arc<Live<TlsAcceptor>>>,
    /// The most connections at the same time. Others wait in the system's queue.
    most_connections: u32,
    /// Each open connection has one permit.
    permits: Arc<Semaphore>,
    /// Tells the connection that has waited longest that another one needs its permit.
    permit_needed: Arc<Notify>,
}

impl Server {
    pub(crate) async fn bind(address: SocketAddr, tls: Option<Arc<Live<TlsAcceptor>>>) -> Result<Self, Failure> {
        // It is transient: the port may belong to a receiver that is stopping, and this machine may get the address later.
        let failure =
            |cause| Transient(format!("can't listen on {address}: {cause}. Fix: use a different address or port"));
        let listener = TcpListener::bind(address).await.map_err(failure)?;
        let address = listener.local_addr().map_err(failure)?;

        let most_connections = most_connections(address);
        let permits = Arc::new(Semaphore::new(most_connections as usize));
        Ok(Self { listener, address, tls, most_connections, permits, permit_needed: Arc::default() })
    }

    /// The URL at which it listens, such as `http://127.0.0.1:8480`.
    pub(crate) fn url(&self) -> String {
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        format!("{scheme}://{}", self.address)
    }

    /// Responds until told to stop, then finishes the requests that are under way.
    pub(crate) async fn serve(self, router: Router, mut stopped: watch::Receiver<bool>) {
        tokio::select! {
            () = self.accept_connections(router, stopped.clone()) => {}
            _ = stopped.wait_for(|stopped| *stopped) => {}
        }
        drop(self.listener);

        // All permits are free when the last connection has closed.
        let _ = time::timeout(STOP_TIMEOUT, self.permits.acquire_many(self.most_connections)).await;
    }

    /// Starts a task for each new connection. When the future is dropped, these tasks go on, and the address stays open.
    pub(super) async fn accept_connections(&self, router: Router, stopped: watch::Receiver<bool>) {
        loop {
            if self.permits.available_permits() == 0 {
                // This makes the oldest connection close.
                self.permit_needed.notify_one();
            }
            let Ok(permit) = Arc::clone(&self.permits).acquire_owned().await else { return };

            let connection = Connection {
                router: router.clone(),
                has_request: AtomicBool::new(false),
                permit_needed: Arc::clone(&self.permit_needed),
                stopped: stopped.clone(),
                _permit: permit,
            };
            let stream = accept(&self.listener).await;
            tokio::spawn(connection.open(stream, self.tls.clone()));
        }
    }
}

/// Returns how many connections fit into the open files of this process. Each of the two addresses gets half.
///
/// With more, idle connections could take all files. A new connection would then wait for them instead of closing one.
fn most_connections(address: SocketAddr) -> u32 {
    let files = system::allow_open_files(OPEN_FILES);
    let connections = (files.saturating_sub(OTHER_FILES) / 2).max(MIN_CONNECTIONS);

    if files < OPEN_FILES {
        tracing::warn!(
            "Limiting {address} to {connections} concurrent connections: the open file limit is {files}. \
            Fix: raise the hard limit to {OPEN_FILES}"
        );
    }
    connections
}

/// Waits for the next connection, whatever errors come before it.
async fn accept(listener: &TcpListener) -> TcpStream {
    // The error can come back ten times a second.
    static FIRST_ERROR: Once = Once::new();

    loop {
        match listener.accept().await {
            Ok((stream, _)) => return stream,
            Err(cause) if cause.kind() == io::ErrorKind::ConnectionAborted => {}
            // An error such as too many open files is gone when other connections close.
            Err(cause) => {
                FIRST_ERROR.call_once(|| tracing::warn!("Can't accept a connection, will keep retrying: {cause}"));
                time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

struct Connection {
    router: Router,
    /// Whether its client has ever sent a request.
    has_request: AtomicBool,
    permit_needed: Arc<Notify>,
    stopped: watch::Receiver<bool>,
    _permit: OwnedSemaphorePermit,
}

impl Connection {
    /// Makes the TLS handshake if there is a certificate, and then serves the connection. Errors are ignored, because clients
    /// cause them when they close a connection or speak another protocol.
    async fn open(self, stream: TcpStream, tls: Option<Arc<Live<TlsAcceptor>>>) {
        let _ = stream.set_nodelay(true);
        let Some(tls) = tls else { return self.serve(stream).await };

        let accepted = tokio::select! {
            accepted = time::timeout(HANDSHAKE_TIMEOUT, tls.current().accept(stream)) => accepted,
            () = self.permit_needed.notified() => return,
        };
        if let Ok(Ok(stream)) = accepted {
            self.serve(stream).await;
        }
    }

    /// Responds to requests until the client closes the connection, another one needs its permit, or the receiver stops.
    async fn serve(mut self, stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static) {
        let router = TowerToHyperService::new(self.router);
        let has_request = &self.has_request;
        let service = service_fn(move |request| {
            has_request.store(true, Relaxed);
            router.call(request)
        });

        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT).max_buf_size(BUFFER_BYTES);
        let mut connection = pin!(http.serve_connection(TokioIo::new(stream), service));

        tokio::select! {
            biased;
            _ = connection.as_mut() => return,
            // Without any request, there is no response to finish.
            () = self.permit_needed.notified() => if !has_request.load(Relaxed) { return },
            _ = self.stopped.wait_for(|stopped| *stopped) => {}
        }

        // This closes an idle connection at once, and lets a busy one finish its response.
        connection.as_mut().graceful_shutdown();
        let _ = time::timeout(STOP_TIMEOUT, connection).await;
    }
}
