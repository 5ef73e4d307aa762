//! Reads the first event of the stream `$epoch-information` over gRPC, for nodes without AtomPub.
//!
//! This is one call with a fixed request, so it needs no generated client. It uses `h2` directly, because enabling
//! `hyper`'s `http2` feature would affect the whole program.
//!
//! A node rejects a call with a headers-only response. Otherwise, it sends its messages, followed by the status in
//! trailers. Each message has a five-byte prefix: a compression flag and a four-byte length.
//!
//! A restarting node or proxy can interrupt the call, so it is retried once.

mod messages;

use std::pin::pin;

use h2::client::SendRequest;
use h2::{Reason, RecvStream};
use hyper::StatusCode;
use hyper::body::Bytes;
use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderValue, TE};
use prost::Message;
use telemetry_core::CollectError::{self, Invalid, NotThere, Unauthenticated, Unavailable};
use telemetry_http_client::Stream;
use telemetry_node_reader::Object;
use telemetry_node_reader::source::{Response, intern};
use tokio::time::{Instant, timeout_at};

use self::messages::{ReadRequest, ReadResponse};
use crate::connect_error::ConnectError;
use crate::connection::Route;
use crate::endpoint::{EndpointError, FIRST_EPOCH_BY_GRPC};

const STREAM: &str = "$epoch-information";

/// The size limit for the response headers, and for the body. The event itself is under 400 bytes.
const MAX_BYTES: u32 = 64 * 1024;

/// A sentinel stream limit that no server uses. If it changes, the server's `SETTINGS` frame has arrived.
const BEFORE_SETTINGS: usize = usize::MAX - 1;

const NOT_COMPRESSED: u8 = 0;

/// The status codes in the `grpc-status` header.
const OK: u8 = 0;
const PERMISSION_DENIED: u8 = 7;
const UNIMPLEMENTED: u8 = 12;
const UNAVAILABLE: u8 = 14;
const UNAUTHENTICATED: u8 = 16;

const NO_GRPC: CollectError =
    NotThere("can't reach the node over gRPC; configure its proxy to pass HTTP/2, or connect to the node directly");
const WRONG_CREDENTIALS: CollectError = Unauthenticated("the node or its proxy rejected the credentials for gRPC");
const NOT_READY: CollectError = Unavailable("the node is not ready for gRPC calls yet");
const TIMED_OUT: CollectError = Unavailable("the gRPC call timed out; check the node and proxy logs");
const INTERRUPTED: CollectError = Unavailable("the gRPC call was interrupted twice; check the node and proxy logs");
const TRUNCATED: CollectError = Unavailable("the gRPC response was truncated; check the node and proxy logs");
const TOO_LARGE: CollectError = Invalid("the gRPC response is larger than 64 KiB; connect to the node directly");
const UNEXPECTED: CollectError = Invalid("the gRPC response doesn't contain an epoch; connect to the node directly");

/// Returns the event's data, which is the same JSON that AtomPub returns. The call opens its own connection.
pub(crate) async fn first_epoch(route: &Route, deadline: Instant) -> Result<Response, EndpointError> {
    let body = timeout_at(deadline, call_with_retry(route, deadline)).await.map_err(|_| TIMED_OUT)??;

    // An empty body means that all of the stream's events were deleted.
    if body.is_empty() {
        return Err(EndpointError::NoEpoch);
    }

    let response = ReadResponse::decode(first_message(&body)?).map_err(|_| UNEXPECTED)?;
    if response.stream_not_found.is_some() {
        return Err(EndpointError::NoEpoch);
    }

    let data = response.into_data().ok_or(UNEXPECTED)?;
    serde_json::from_slice::<Object>(&data).map_err(|_| UNEXPECTED)?;
    Ok(Response { body: data, date: None })
}

/// Returns the body of a successful response.
async fn call_with_retry(route: &Route, deadline: Instant) -> Result<Vec<u8>, EndpointError> {
    // Shared by both attempts, so that a node restarting behind a TCP proxy isn't misreported as lacking HTTP/2.
    let mut speaks_http2 = false;

    let mut result = connect_and_call(route, deadline, &mut speaks_http2).await;
    if result.as_ref().is_err_and(|failure| failure.is_transient) {
        result = connect_and_call(route, deadline, &mut speaks_http2).await;
    }
    result.map_err(|failure| failure.error)
}

async fn connect_and_call(route: &Route, deadline: Instant, speaks_http2: &mut bool) -> Result<Vec<u8>, CallFailure> {
    let stream = route.connect_for_http2(deadline).await.map_err(|error| match error {
        // A server without HTTP/2 may abort the TLS handshake, because ALPN offers only `h2`.
        ConnectError::HandshakeRefused(_) if !*speaks_http2 => CallFailure::permanent(NO_GRPC),
        ConnectError::BrokenOff => CallFailure::transient(error),
        error => CallFailure::permanent(error),
    })?;

    call_over(stream, route, speaks_http2).await
}

/// Makes one call, and sets `speaks_http2` if the server sends its HTTP/2 settings.
async fn call_over(stream: Box<dyn Stream>, route: &Route, speaks_http2: &mut bool) -> Result<Vec<u8>, CallFailure> {
    let mut builder = h2::client::Builder::new();
    builder.enable_push(false).max_header_list_size(MAX_BYTES).initial_max_send_streams(BEFORE_SETTINGS);
    let (sender, mut connection) = builder.handshake(stream).await.map_err(|_| CallFailure::transient(INTERRUPTED))?;

    // Poll the connection here instead of spawning it, so that dropping this future always closes it.
    let mut calling = pin!(call(route, sender));
    let early_result = tokio::select! {
        result = &mut calling => Some(result),
        _ = &mut connection => None,
    };

    // An HTTP/1.1-only server never sends `SETTINGS`: it responds in HTTP/1.1 or closes the connection.
    *speaks_http2 |= connection.max_concurrent_send_streams() != BEFORE_SETTINGS;

    // If the connection ended first, let the call read the buffered data and then the error. Drop the connection before
    // that, because `h2` doesn't propagate a write error until then.
    drop(connection);
    let result = match early_result {
        Some(result) => result,
        None => calling.await,
    };
    result.map_err(|failure| if *speaks_http2 { failure } else { CallFailure { error: NO_GRPC.into(), ..failure } })
}

async fn call(route: &Route, sender: SendRequest<Bytes>) -> Result<Vec<u8>, CallFailure> {
    let mut request = route.http2_post(FIRST_EPOCH_BY_GRPC.path).map_err(|_| CallFailure::permanent(NO_GRPC))?;
    request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    request.headers_mut().insert(TE, HeaderValue::from_static("trailers"));

    let response = send(sender, request).await.map_err(|error| CallFailure::before_response(&error))?;
    check_http_status(response.status())?;
    if let Some(status) = grpc_status(response.headers()) {
        check_grpc_status(status).map_err(CallFailure::permanent)?;
        return Ok(Vec::new());
    }

    let mut stream = response.into_body();
    let body = read_body(&mut stream).await?;

    let trailers = stream.trailers().await.map_err(|_| CallFailure::transient(TRUNCATED))?;
    let status = trailers.as_ref().and_then(grpc_status).ok_or(CallFailure::permanent(TRUNCATED))?;
    check_grpc_status(status).map_err(CallFailure::permanent)?;
    Ok(body)
}

/// Sends the request with its single message, and waits for the response headers.
async fn send(
    sender: SendRequest<Bytes>,
    request: hyper::Request<()>,
) -> Result<hyper::Response<RecvStream>, h2::Error> {
    let message = ReadRequest::first_event_of(STREAM).encode_to_vec();
    let length = (message.len() as u32).to_be_bytes();
    let body = [&[NOT_COMPRESSED], length.as_slice(), &message].concat();

    let (response, mut stream) = sender.ready().await?.send_request(request, false)?;
    stream.send_data(body.into(), true)?;
    response.await
}

/// Checks the HTTP status. A node always responds to gRPC calls with 200, so any other status is from a proxy.
fn check_http_status(status: StatusCode) -> Result<(), CallFailure> {
    let status = status.as_u16();
    let proxy_error = || {
        Unavailable(intern(format!("a proxy returned HTTP {status} for the gRPC call; check the node and proxy logs")))
    };

    match status {
        200 => Ok(()),
        401 | 403 => Err(CallFailure::permanent(EndpointError::Status(status))),
        // The proxy has no route for the call, or speaks HTTP/1.1 to the node.
        404 | 426 | 505 => Err(CallFailure::permanent(NO_GRPC)),
        429 | 502 | 504 => Err(CallFailure::transient(proxy_error())),
        503 => Err(CallFailure::permanent(NOT_READY)),
        _ => Err(CallFailure::permanent(proxy_error())),
    }
}

fn grpc_status(headers: &HeaderMap) -> Option<u8> {
    headers.get("grpc-status")?.to_str().ok()?.parse().ok()
}

/// Maps a gRPC status to an error. `grpc-message` is ignored, because text from the node must never be logged.
fn check_grpc_status(status: u8) -> Result<(), EndpointError> {
    let cause = match status {
        OK => return Ok(()),
        PERMISSION_DENIED => return Err(EndpointError::Status(403)),
        UNAUTHENTICATED => WRONG_CREDENTIALS,
        UNIMPLEMENTED => NO_GRPC,
        UNAVAILABLE => NOT_READY,
        _ => Unavailable(intern(format!("the call failed with gRPC status {status}; check the node's log"))),
    };
    Err(cause.into())
}

async fn read_body(stream: &mut RecvStream) -> Result<Vec<u8>, CallFailure> {
    let mut body = Vec::new();

    while let Some(data) = stream.data().await {
        let data = data.map_err(|_| CallFailure::transient(TRUNCATED))?;
        body.extend_from_slice(&data);
        if body.len() > MAX_BYTES as usize {
            return Err(CallFailure::permanent(TOO_LARGE));
        }

        // Reopen the flow-control window, or an oversized response would stall instead of hitting the limit.
        stream.flow_control().release_capacity(data.len()).map_err(|_| CallFailure::transient(TRUNCATED))?;
    }
    Ok(body)
}

/// Returns the first message of a body, without its prefix.
fn first_message(body: &[u8]) -> Result<&[u8], CollectError> {
    let (&[compression, length @ ..], rest) = body.split_first_chunk::<5>().ok_or(TRUNCATED)?;
    if compression != NOT_COMPRESSED {
        return Err(UNEXPECTED);
    }
    rest.get(..u32::from_be_bytes(length) as usize).ok_or(TRUNCATED)
}

struct CallFailure {
    error: EndpointError,
    /// Whether a retry may succeed.
    is_transient: bool,
}

impl CallFailure {
    fn transient(error: impl Into<EndpointError>) -> Self {
        Self { error: error.into(), is_transient: true }
    }

    fn permanent(error: impl Into<EndpointError>) -> Self {
        Self { error: error.into(), is_transient: false }
    }

    fn before_response(error: &h2::Error) -> Self {
        if error.reason() == Some(Reason::HTTP_1_1_REQUIRED) {
            Self::permanent(NO_GRPC)
        } else if error.is_library() {
            // `h2` aborted the call because the server violated the protocol or exceeded a limit.
            Self::permanent(UNEXPECTED)
        } else {
            // The server sent `GOAWAY`, reset the stream, or closed the connection.
            Self::transient(INTERRUPTED)
        }
    }
}

impl From<CollectError> for EndpointError {
    fn from(cause: CollectError) -> Self {
        Self::Grpc(cause)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::io::{AsyncReadExt, duplex, join};
    use tokio::time::timeout;

    use super::*;
    use crate::address::NodeAddress;

    /// The length of the HTTP/2 client connection preface.
    const PREFACE_LENGTH: usize = 24;

    /// On a real socket, either a read or a write may see the reset first. In-memory pipes force it to be the write.
    #[tokio::test]
    async fn write_error_fails_the_call_instead_of_hanging() {
        let route = Route::new(&NodeAddress::parse("http://127.0.0.1:2113").unwrap(), None, None).unwrap();
        let (reader, _never_writes) = duplex(1);
        let (writer, mut server) = duplex(PREFACE_LENGTH);
        let close_after_preface = async move { server.read_exact(&mut [0; PREFACE_LENGTH]).await.unwrap() };

        let mut speaks_http2 = true;
        let call = call_over(Box::new(join(reader, writer)), &route, &mut speaks_http2);
        let (result, _) = tokio::join!(timeout(Duration::from_secs(20), call), close_after_preface);

        let failure = result.expect("the call hangs").unwrap_err();
        assert_eq!(failure.error, INTERRUPTED.into());
        assert!(failure.is_transient);
    }
}
