//! The HTTP client for one report.
//!
//! It limits the load on a healthy node, but still reads a slow one before the deadline. Requests normally queue for
//! two shared connections. Once a response takes longer than a second, each request gets its own connection instead.
//! The gRPC call joins the same queue, but opens a separate HTTP/2 connection.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, SystemTime};

use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::header::{DATE, RETRY_AFTER, WWW_AUTHENTICATE};
use serde::de::DeserializeOwned;
use telemetry_http_client::Connection;
use telemetry_node_reader::source::Response;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout, timeout_at};

use crate::connect_error::ConnectError;
use crate::connection::Route;
use crate::endpoint::{Endpoint, EndpointError, INFO};

/// The maximum number of concurrent requests, until the node turns out to be slow.
const MAX_CONNECTIONS: usize = 2;

/// The body of an error response is read up to this size, so that its connection can be reused.
const MAX_ERROR_BYTES: usize = 64 * 1024;

pub(crate) struct Client {
    route: Result<Route, ConnectError>,
    timeouts: Timeouts,
    /// The deadline for all requests together.
    end: Instant,
    /// Each request takes a permit. Closing the semaphore lets all of them run at once.
    permits: Semaphore,
    idle: Mutex<Vec<Connection>>,
    /// Whether any request has succeeded.
    has_responded: AtomicBool,
    /// Once set, all further requests fail with this error without being sent.
    fatal_error: OnceLock<EndpointError>,
}

/// The timeouts for querying a node. Only tests override [`Timeouts::DEFAULT`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timeouts {
    /// The limit for one response, including the TLS handshake.
    pub(crate) response: Duration,
    /// The limit for all of a report's requests combined. It must be below the providers' 10 s deadline.
    pub(crate) total: Duration,
    /// If a response takes longer than this, the concurrency limit is lifted.
    pub(crate) slow: Duration,
}

impl Timeouts {
    pub(crate) const DEFAULT: Self =
        Self { response: Duration::from_secs(4), total: Duration::from_secs(9), slow: Duration::from_secs(1) };
}

impl Client {
    pub(crate) fn new(route: Result<Route, ConnectError>, timeouts: Timeouts) -> Self {
        Self {
            route,
            timeouts,
            end: Instant::now() + timeouts.total,
            permits: Semaphore::new(MAX_CONNECTIONS),
            idle: Mutex::default(),
            has_responded: AtomicBool::new(false),
            fatal_error: OnceLock::new(),
        }
    }

    /// Requests an endpoint as soon as a connection is free.
    pub(crate) async fn get(&self, endpoint: &Endpoint) -> Result<Response, EndpointError> {
        let route = self.route.as_ref().map_err(Clone::clone)?;

        // An error means that the semaphore is closed, and the request may go ahead without a permit.
        let _permit = self.permits.acquire().await;
        if let Some(error) = self.fatal_error.get() {
            return Err(error.clone());
        }

        let mut pending = pin!(self.request(endpoint, route));
        let result = match timeout(self.timeouts.slow, pending.as_mut()).await {
            Ok(result) => result,
            Err(_) => {
                self.permits.close();
                pending.await
            }
        };

        match &result {
            Ok(_) => self.has_responded.store(true, Ordering::Relaxed),
            Err(error) if self.is_fatal(endpoint, error) => {
                self.fatal_error.get_or_init(|| error.clone());
            }
            Err(_) => {}
        }
        result
    }

    /// Whether further requests would fail as well. Repeated wrong credentials could even lock the account.
    fn is_fatal(&self, endpoint: &Endpoint, error: &EndpointError) -> bool {
        match error {
            EndpointError::LoginNeeded | EndpointError::WrongCredentials => true,
            EndpointError::Connect(_) => self.is_initial_request(endpoint),
            _ => false,
        }
    }

    /// Whether this is the `/info` request that all others wait for, and not a later one that confirms leadership.
    fn is_initial_request(&self, endpoint: &Endpoint) -> bool {
        endpoint.is(&INFO) && !self.has_responded.load(Ordering::Relaxed)
    }

    /// Requests an endpoint over HTTP/1.1 or gRPC, as appropriate.
    async fn request(&self, endpoint: &Endpoint, route: &Route) -> Result<Response, EndpointError> {
        #[cfg(feature = "database")]
        if endpoint.is(&crate::endpoint::FIRST_EPOCH_BY_GRPC) {
            // Box the large HTTP/2 future, so that it doesn't inflate the future of every other request.
            return Box::pin(crate::grpc::first_epoch(route, self.deadline())).await;
        }

        self.get_with_retry(endpoint, route).await
    }

    /// Retries once if the connection drops, which happens when the node has just closed an idle connection.
    async fn get_with_retry(&self, endpoint: &Endpoint, route: &Route) -> Result<Response, EndpointError> {
        let mut result = self.send(endpoint, route, self.take_idle().await).await;
        if matches!(result, Err(EndpointError::Connect(ConnectError::BrokenOff))) {
            // A proxy in front of a stopped node accepts connections too. Another of the name's addresses may work.
            if self.is_initial_request(endpoint) {
                route.unpin();
            }
            result = self.send(endpoint, route, None).await;
        }

        match result {
            Err(error) if endpoint.is(&INFO) => Err(self.diagnose(route, error).await),
            result => result,
        }
    }

    /// Sends a request over `idle` or a new connection, and returns the connection to the pool afterwards.
    async fn send(
        &self,
        endpoint: &Endpoint,
        route: &Route,
        idle: Option<Connection>,
    ) -> Result<Response, EndpointError> {
        let deadline = self.deadline();

        let exchange = async {
            let mut connection = match idle {
                Some(connection) => connection,
                None => route.connect(deadline).await?,
            };
            let response = connection.send(route.request(endpoint.path)).await;
            let mut response = response.map_err(|error| error_before_status(&error))?;

            let status = check_status(&response, route);
            let limit = if status.is_ok() { endpoint.max_bytes() } else { MAX_ERROR_BYTES };
            let body = read_body(response.body_mut(), limit).await;
            if body.is_ok() {
                self.idle().push(connection);
            }

            // Check the status first, because it is more informative than an oversized error body.
            status?;
            Ok(Response { body: body?, date: date(&response) })
        };
        timeout_at(deadline, exchange).await.unwrap_or(Err(EndpointError::TimedOut))
    }

    /// Refines the error from a failed `/info` request, which may come from a proxy in front of the node.
    async fn diagnose(&self, route: &Route, error: EndpointError) -> EndpointError {
        match error {
            // `/info` needs no authentication, so a 401 must come from a proxy.
            EndpointError::Status(401) => EndpointError::LoginNeeded,
            // These are the symptoms of sending plain HTTP to a TLS port. Web servers respond with 400.
            EndpointError::Status(400) | EndpointError::Connect(ConnectError::BrokenOff | ConnectError::NotHttp)
                if route.probe_for_unexpected_tls(self.deadline()).await =>
            {
                ConnectError::Encrypted.into()
            }
            error => error,
        }
    }

    /// Returns the deadline for a request that starts now.
    fn deadline(&self) -> Instant {
        self.end.min(Instant::now() + self.timeouts.response)
    }

    /// Returns an idle connection, unless the node has closed it.
    async fn take_idle(&self) -> Option<Connection> {
        let mut connection = self.idle().pop()?;
        connection.is_ready().await.then_some(connection)
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Connection>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Parses a response. The parser's own error is dropped, because it quotes the response.
pub(crate) fn parse<T: DeserializeOwned>(response: &Response) -> Result<T, EndpointError> {
    serde_json::from_slice(&response.body).map_err(|_| EndpointError::Unexpected)
}

fn error_before_status(error: &hyper::Error) -> ConnectError {
    if error.is_parse() { ConnectError::NotHttp } else { ConnectError::BrokenOff }
}

fn check_status(response: &hyper::Response<Incoming>, route: &Route) -> Result<(), EndpointError> {
    let has_header = |name| response.headers().contains_key(name);

    match response.status().as_u16() {
        200..=299 => Ok(()),
        // A node sends `WWW-Authenticate` for wrong credentials, but not for insufficient permissions.
        401 if route.has_credentials() && has_header(WWW_AUTHENTICATE) => Err(EndpointError::WrongCredentials),
        503 if has_header(RETRY_AFTER) => Err(EndpointError::Starting),
        status => Err(EndpointError::Status(status)),
    }
}

fn date(response: &hyper::Response<Incoming>) -> Option<SystemTime> {
    let text = response.headers().get(DATE)?.to_str().ok()?;
    httpdate::parse_http_date(text).ok()
}

async fn read_body(body: &mut Incoming, limit: usize) -> Result<Vec<u8>, EndpointError> {
    let mut bytes = Vec::new();

    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|_| ConnectError::BrokenOff)?;
        if let Some(data) = frame.data_ref() {
            bytes.extend_from_slice(data);
        }
        if bytes.len() > limit {
            return Err(EndpointError::TooLarge);
        }
    }
    Ok(bytes)
}
