//! The remote sink that delegates the HTTP request to the server's callback.

use std::error::Error;
use std::iter::successors;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::{fmt, mem, thread};

use http::{Request, Response, Uri};
use telemetry_core::{
    DeliverError, Delivery, Destination, Line, OpenError, Receipt, Remote, RemoteSink, Setting, Sink, SinkContext,
    Sinks,
};

use crate::protocol::{self, Attempt};

/// The stack size of the callback's thread, in bytes. The default would depend on the host's `RUST_MIN_STACK`.
const STACK_SIZE: usize = 2 << 20;

type CallResult = Result<Response<()>, Box<dyn Error + Send + Sync>>;

type Call = Arc<dyn Fn(Request<String>) -> CallResult + Send + Sync>;

/// The arguments of `Setup::endpoint`.
#[derive(Clone)]
pub(crate) struct Endpoint {
    parsed: Result<(Uri, Destination), &'static str>,
    call: Call,
}

impl Endpoint {
    pub(crate) fn new(url: &str, call: impl Fn(Request<String>) -> CallResult + Send + Sync + 'static) -> Self {
        Self { parsed: protocol::parse(url), call: Arc::new(call) }
    }
}

impl Setting for Endpoint {
    type Reader = Sinks;
}

/// Omits the URL, which can contain a secret.
impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Endpoint").finish_non_exhaustive()
    }
}

/// The sink for one report to an [`Endpoint`].
pub(crate) struct OwnClientSink {
    url: Uri,
    call: Call,
    attempt: Attempt,
}

impl Sink for OwnClientSink {
    type Channel = Remote;

    fn open(cx: &SinkContext) -> Result<Option<Self>, OpenError> {
        let Some(Endpoint { parsed, call }) = cx.setting().cloned() else { return Ok(None) };
        let (url, _) = parsed.map_err(|error| OpenError::new(format_args!("the endpoint is invalid: {error}")))?;
        Ok(Some(Self { url, call, attempt: Attempt::First }))
    }
}

impl RemoteSink for OwnClientSink {
    fn destination(cx: &SinkContext) -> Option<Destination> {
        let (_, destination) = cx.setting::<Endpoint>()?.parsed.as_ref().ok()?;
        Some(destination.clone())
    }

    fn check(cx: &SinkContext) -> Result<(), OpenError> {
        Self::open(cx).map(drop)
    }

    async fn deliver(&mut self, delivery: Delivery<Remote>) -> Result<Receipt, DeliverError> {
        // Each report opens its own sink, so the next call is a retry.
        let attempt = mem::replace(&mut self.attempt, Attempt::Retry);
        let call = || (self.call)(protocol::request(&self.url, &delivery)?);

        // Use a new thread: connections opened on this one would belong to telemetry's runtime and close with it.
        let response = thread::scope(|scope| {
            let thread = thread::Builder::new().name("telemetry send".to_owned()).stack_size(STACK_SIZE);
            thread.spawn_scoped(scope, call)?.join().unwrap_or_else(|panic| resume_unwind(panic))
        });

        match response {
            Ok(response) => protocol::classify_response(&response, attempt),
            Err(error) => Err(DeliverError::Unreachable(root_cause(&*error, &self.url))),
        }
    }
}

/// Returns the message of the innermost error, such as "connection refused".
///
/// Redacts the endpoint's path and query, which can contain a token, and any URL, which can contain a proxy password.
fn root_cause(error: &dyn Error, endpoint: &Uri) -> Line {
    let cause = successors(Some(error), |&error| error.source()).last().unwrap_or(error).to_string();

    let markers = ["://", endpoint.path().trim_end_matches('/'), endpoint.query().unwrap_or_default()];
    let is_secret = |word: &str| markers.iter().any(|marker| !marker.is_empty() && word.contains(marker));

    let words: Vec<_> = cause.split(' ').map(|word| if is_secret(word) { "[URL]" } else { word }).collect();
    Line::new(words.join(" "))
}
