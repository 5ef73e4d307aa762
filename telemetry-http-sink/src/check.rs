//! Checks an endpoint without a report: `reach` connects, and `ask` sends a request that a `telemetry-receiver` answers.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::thread;
use std::time::Duration;

use hyper::header::HeaderValue;
use telemetry_core::{Line, OpenError};
use telemetry_http_client::UNKNOWN_AUTHORITY;
use tokio::io::AsyncWrite;
use tokio::runtime::Builder;
use tokio::time::{timeout, timeout_at};
use url::Url;

use crate::answer::DASHBOARD;
use crate::client::Client;
use crate::cloud_event::{SOURCE, encoded, source};
use crate::connector::Connector;
use crate::endpoint::HttpEndpoint;
use crate::failure::{Failure, Step};
use crate::proxy::HttpProxy;
use crate::transport::Response;

/// The stack of the checking thread, in bytes. The default would depend on the host's `RUST_MIN_STACK`.
const STACK_SIZE: usize = 2 << 20;

/// How the endpoint was reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reached {
    /// It accepts connections, and its certificate is valid.
    Encrypted,
    /// The same, but it asks for a client certificate, which telemetry does not have. If it requires one, it rejects reports.
    WantsCertificate,
    /// Unknown, because only the host's own client connects to it. Nothing was checked.
    HostClient,
    /// It accepts connections without encryption, from this machine.
    Unencrypted,
    /// Its proxy accepts connections. Without a request to the proxy, the endpoint itself stays unknown.
    Proxy,
}

/// Why the endpoint can't be reached.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReachError {
    /// The CA file, the header file or TLS is unusable.
    #[error(transparent)]
    NoClient(#[from] OpenError),
    /// There is no connection through the proxy.
    #[error("through the proxy {proxy}: {reason}")]
    NoProxy {
        /// The configured proxy.
        proxy: HttpProxy,
        /// The cause.
        reason: Box<Self>,
    },
    /// Its name can't be resolved.
    #[error("{0}")]
    Unresolved(Line),
    /// None of its addresses accepts a connection.
    #[error("{0}")]
    Unconnected(Line),
    /// Its certificate is invalid.
    #[error("{0}")]
    Untrusted(Line),
    /// It accepts connections, but the TLS handshake fails.
    #[error("{0}")]
    Unencrypted(Line),
}

impl ReachError {
    /// Whether the certificate is signed by an unknown authority. A [CA file](HttpEndpoint::ca_file) makes it known.
    #[must_use]
    pub fn is_unknown_authority(&self) -> bool {
        matches!(self, Self::Untrusted(reason) if reason.as_str().starts_with(UNKNOWN_AUTHORITY))
    }
}

impl Failure {
    /// Translates the failure into the result of a check.
    fn into_reach_error(self, endpoint: &HttpEndpoint) -> ReachError {
        let error = match self.step {
            Step::Lookup => ReachError::Unresolved(self.text),
            Step::Connect | Step::Tunnel | Step::Request => ReachError::Unconnected(self.text),
            Step::Handshake => ReachError::Unencrypted(self.text),
            Step::Certificate => ReachError::Untrusted(self.text),
        };

        match endpoint.proxy_in_use() {
            Some(proxy) => ReachError::NoProxy { proxy: proxy.clone(), reason: Box::new(error) },
            None => error,
        }
    }
}

impl HttpEndpoint {
    /// Reads the files, connects and checks the certificate as a report does. It sends no request, so an endpoint behind a proxy
    /// is not reached itself.
    ///
    /// This blocks for at most 3 s, as long as a report waits for a connection.
    ///
    /// # Errors
    ///
    /// If a report could not be sent.
    pub fn reach(&self) -> Result<Reached, ReachError> {
        let client = Client::new(self)?;
        if self.http_client.is_of_host() {
            return Ok(Reached::HostClient);
        }

        let result = match on_own_thread(move || async move { client.connector.reach().await }) {
            Ok(result) => result,
            Err(no_thread) => Err(Failure::new(Step::Connect, &no_thread, None)),
        };
        result.map_err(|failure| failure.into_reach_error(self))
    }
}

/// Runs a future on a thread with a runtime. The caller's thread can belong to another runtime, in which this one would panic.
fn on_own_thread<T: Send + 'static, F: Future<Output = T>>(work: impl FnOnce() -> F + Send + 'static) -> io::Result<T> {
    let builder = thread::Builder::new().name("telemetry reach".to_owned()).stack_size(STACK_SIZE);
    let thread = builder.spawn(move || {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let result = runtime.block_on(work());
        // Dropping the runtime would wait for the system's resolver, which may still be busy.
        runtime.shutdown_background();
        Ok(result)
    })?;

    thread.join().unwrap_or_else(|_| Err(io::Error::other("no thread")))
}

impl Connector {
    async fn reach(&self) -> Result<Reached, Failure> {
        let deadline = self.deadline();
        if self.endpoint.proxy_in_use().is_some() {
            return self.tcp(deadline).await.map(|_| Reached::Proxy);
        }

        let mut stream = self.stream(deadline).await?;
        // An error while closing the connection changes nothing.
        let _ = timeout_at(deadline, poll_fn(|cx| Pin::new(&mut stream).poll_shutdown(cx))).await;

        Ok(match &self.tls {
            Some(tls) if tls.wants_client_certificate() => Reached::WantsCertificate,
            Some(_) => Reached::Encrypted,
            None => Reached::Unencrypted,
        })
    }
}

/// A `telemetry-receiver` has this header in every response.
const RECEIVER: &str = "telemetry-receiver";

/// How long [`HttpEndpoint::ask`] waits for each response, including its connection.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// How a receiver would answer a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReceiverAnswer {
    /// It is a `telemetry-receiver`, and takes reports.
    Ready,
    /// It is a `telemetry-receiver`, and would refuse a report with this status.
    Refuses(u16),
    /// It is the dashboard of a `telemetry-receiver`, which takes no reports.
    Dashboard,
    /// It speaks TLS, but the URL begins with `http`.
    Encrypted,
    /// It is another server, or does not answer in time.
    Unknown,
}

impl HttpEndpoint {
    /// Like [`ask_as`](Self::ask_as), but does not find out whether the receiver takes reports of this product.
    ///
    /// # Errors
    ///
    /// If a report could not be sent.
    pub fn ask(&self) -> Result<ReceiverAnswer, ReachError> {
        self.ask_with(Client::new(self)?)
    }

    /// Sends a `GET` request with the headers of a report, which a `telemetry-receiver` answers as it would answer the report.
    /// `product` is the name of the host's product.
    ///
    /// This blocks for at most 20 s.
    ///
    /// # Errors
    ///
    /// If a report could not be sent.
    pub fn ask_as(&self, product: &str) -> Result<ReceiverAnswer, ReachError> {
        let mut client = Client::new(self)?;
        let source = HeaderValue::from_str(&encoded(&source(product))).map_err(OpenError::new)?;
        client.headers.insert(SOURCE, source);
        self.ask_with(client)
    }

    fn ask_with(&self, client: Client) -> Result<ReceiverAnswer, ReachError> {
        if self.http_client.is_of_host() {
            return Ok(ReceiverAnswer::Unknown);
        }

        match on_own_thread(move || async move { client.ask().await }) {
            Ok(result) => result.map_err(|failure| failure.into_reach_error(self)),
            Err(_no_thread) => Ok(ReceiverAnswer::Unknown),
        }
    }
}

impl Client {
    async fn ask(&self) -> Result<ReceiverAnswer, Failure> {
        let answer = self.ask_at(self.endpoint().url.clone()).await?;
        if answer != ReceiverAnswer::Refuses(404) {
            return Ok(answer);
        }

        // A receiver takes reports at any path, but answers this question only at its own.
        let mut own_url = self.endpoint().url.clone();
        own_url.set_path("/v1/reports");
        own_url.set_query(None);

        match self.ask_at(own_url).await? {
            // A proxy in front of it sends this path to the dashboard, which says nothing about the endpoint's path.
            ReceiverAnswer::Dashboard => Ok(ReceiverAnswer::Unknown),
            answer => Ok(answer),
        }
    }

    async fn ask_at(&self, url: Url) -> Result<ReceiverAnswer, Failure> {
        let answer = match timeout(RESPONSE_TIMEOUT, self.get(url)).await {
            Ok(Ok(response)) => receiver_answer(&response),
            Ok(Err(failure)) if failure.step != Step::Request => return Err(failure),
            // It accepts connections, and may take reports although it does not answer this request.
            Ok(Err(_)) | Err(_) => ReceiverAnswer::Unknown,
        };

        if answer == ReceiverAnswer::Unknown && self.connector.speaks_tls().await {
            return Ok(ReceiverAnswer::Encrypted);
        }
        Ok(answer)
    }
}

fn receiver_answer(response: &Response) -> ReceiverAnswer {
    if response.headers().contains_key(DASHBOARD) {
        ReceiverAnswer::Dashboard
    } else if !response.headers().contains_key(RECEIVER) {
        ReceiverAnswer::Unknown
    } else if response.status().is_success() {
        ReceiverAnswer::Ready
    } else {
        ReceiverAnswer::Refuses(response.status().as_u16())
    }
}
