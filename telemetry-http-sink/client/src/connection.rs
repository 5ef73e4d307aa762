//! An HTTP/1.1 connection.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};

use http_body_util::Full;
use hyper::Response;
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::ext::on_informational;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The maximum number of response headers. Proxies can add many, and `hyper`'s default limit is only 100. It allocates
/// 64 bytes per allowed header for every response.
#[doc(hidden)]
pub const MOST_HEADERS: usize = 512;

/// A request whose body is in memory.
pub type Request = hyper::Request<Full<Bytes>>;

/// The byte stream underneath HTTP: TCP, a Unix socket, TLS or a tunnel.
///
/// Functions take it boxed, so that the HTTP and TLS code isn't monomorphized for each stream type.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// An HTTP/1.1 connection, which carries one request at a time. Dropping it closes it.
#[derive(Debug)]
pub struct Connection {
    sender: SendRequest<Full<Bytes>>,
    interim_responses: Arc<AtomicUsize>,
}

impl Connection {
    /// Starts an HTTP connection over this stream. Requires a Tokio runtime.
    ///
    /// # Errors
    ///
    /// If the stream fails immediately.
    pub async fn over(stream: Box<dyn Stream>) -> hyper::Result<Self> {
        let interim_responses = Arc::new(AtomicUsize::new(0));
        let stream = TokioIo::new(LimitedStream { stream, interim_responses: interim_responses.clone() });

        // Tolerate malformed headers as curl does, because nginx sends a multi-line `add_header` as it is written. The
        // three options belong together: the last alone would skip `Content-Length : 2` as invalid.
        let (sender, connection) = http1::Builder::new()
            .max_headers(MOST_HEADERS)
            .allow_obsolete_multiline_headers_in_responses(true)
            .allow_spaces_after_header_name_in_responses(true)
            .ignore_invalid_headers_in_responses(true)
            .handshake(stream)
            .await?;

        // The task's result can be ignored, because `send` returns the same errors.
        tokio::spawn(connection.with_upgrades());
        Ok(Self { sender, interim_responses })
    }

    /// Returns `true` if the connection can carry another request. The previous response must have been read completely.
    pub async fn is_ready(&mut self) -> bool {
        self.sender.ready().await.is_ok()
    }

    /// Sends a request and waits for the head of its response.
    ///
    /// # Errors
    ///
    /// If the connection breaks, or the response is not HTTP.
    pub async fn send(&mut self, mut request: Request) -> hyper::Result<Response<Incoming>> {
        let interim_responses = self.interim_responses.clone();
        interim_responses.store(0, Ordering::Relaxed);
        on_informational(&mut request, move |_| {
            interim_responses.fetch_add(1, Ordering::Relaxed);
        });

        self.sender.send_request(request).await
    }
}

/// The maximum number of interim responses, such as `103 Early Hints`, before the final one.
const MAX_INTERIM_RESPONSES: usize = 50;

/// A stream that fails after too many interim responses, which `hyper` would otherwise keep skipping forever.
struct LimitedStream {
    stream: Box<dyn Stream>,
    interim_responses: Arc<AtomicUsize>,
}

impl AsyncRead for LimitedStream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.interim_responses.load(Ordering::Relaxed) > MAX_INTERIM_RESPONSES {
            let message = "the server sent too many interim responses (HTTP 1xx)";
            return Poll::Ready(Err(io::Error::new(io::ErrorKind::InvalidData, message)));
        }
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for LimitedStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
