//! HTTP/2 for the gRPC call of a simulated node.
//!
//! It uses `h2` directly, because enabling `hyper`'s `http2` feature would also affect the clients under test.

use anyhow::Result;
use h2::server::SendResponse;
use h2::{Reason, RecvStream};
use hyper::HeaderMap;
use hyper::body::Bytes;
use hyper::header::HeaderName;
use tokio::io::{AsyncRead, AsyncWrite};

use super::answer::{Answer, Interruption};
use super::request::Request;

/// Responds to one request, and then waits until the client closes the connection.
pub(super) async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    connection: usize,
    handler: &impl Fn(Request) -> Answer,
) -> Result<()> {
    let mut server = h2::server::handshake(stream).await?;
    let Some((request, mut sender)) = server.accept().await.transpose()? else { return Ok(()) };

    // `h2` drives the connection's I/O only while `accept` is being polled.
    let answer = tokio::select! {
        request = read(request, connection) => handler(request?),
        _ = server.accept() => return Ok(()),
    };

    match answer.interruption {
        Some(Interruption::GoAway) => server.abrupt_shutdown(Reason::NO_ERROR),
        Some(Interruption::RefusedStream) => sender.send_reset(Reason::REFUSED_STREAM),
        Some(Interruption::Close) => return Ok(()),
        None => {}
    }

    let exchange = async {
        respond(answer, sender).await?;
        std::future::pending().await
    };
    tokio::select! {
        failed = exchange => failed,
        _ = server.accept() => Ok(()),
    }
}

async fn read(request: hyper::Request<RecvStream>, connection: usize) -> Result<Request> {
    let (head, mut stream) = request.into_parts();

    let mut body = Vec::new();
    while let Some(data) = stream.data().await {
        body.extend_from_slice(&data?);
    }
    Ok(Request::new(&head, body, connection))
}

async fn respond(answer: Answer, mut sender: SendResponse<Bytes>) -> Result<()> {
    let mut trailers = HeaderMap::new();
    for (name, value) in &answer.trailers {
        trailers.append(name.parse::<HeaderName>()?, value.parse()?);
    }
    let (head, body) = answer.into_response().await?.into_parts();

    let has_only_headers = body.is_empty() && trailers.is_empty();
    let mut stream = sender.send_response(hyper::Response::from_parts(head, ()), has_only_headers)?;
    if !body.is_empty() {
        stream.send_data(body, trailers.is_empty())?;
    }
    if !trailers.is_empty() {
        stream.send_trailers(trailers)?;
    }
    Ok(())
}
