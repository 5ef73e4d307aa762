//! A stand-in for your server's client library. Each request and each response is one line.
//!
//! Like `tokio-postgres` and other multiplexing clients, it has two halves: a `Client` that queues requests, and a future
//! that owns the socket. That future waits for a pending response even after the `Client` has been dropped.

use std::io;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};

/// The limit in bytes that keeps a faulty server from filling the program's memory.
const MAX_RESPONSE_LENGTH: u64 = 200;

pub struct Client(mpsc::UnboundedSender<Request>);

pub enum Error {
    WrongPassword,
    Query,
    Closed,
}

/// Returns a client and its connection. Queries make progress only while the connection is polled.
pub async fn connect(address: &str) -> io::Result<(Client, impl Future<Output = io::Result<()>> + use<>)> {
    let stream = TcpStream::connect(address).await?;
    let (sender, requests) = mpsc::unbounded_channel();
    Ok((Client(sender), drive(stream, requests)))
}

impl Client {
    pub async fn log_in(&self, password: &str) -> Result<(), Error> {
        self.query(&format!("AUTH {password}")).await?;
        Ok(())
    }

    pub async fn query(&self, query: &str) -> Result<String, Error> {
        let (reply, response) = oneshot::channel();
        self.0.send(Request { line: format!("{query}\n"), reply }).map_err(|_| Error::Closed)?;

        match response.await.map_err(|_| Error::Closed)?.trim_end() {
            "DENIED" => Err(Error::WrongPassword),
            "ERROR" => Err(Error::Query),
            value => Ok(value.to_owned()),
        }
    }
}

struct Request {
    line: String,
    reply: oneshot::Sender<String>,
}

async fn drive(stream: TcpStream, mut requests: mpsc::UnboundedReceiver<Request>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    while let Some(Request { line, reply }) = requests.recv().await {
        stream.write_all(line.as_bytes()).await?;

        let mut response = String::new();
        (&mut stream).take(MAX_RESPONSE_LENGTH).read_line(&mut response).await?;
        if !response.ends_with('\n') {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }

        // The caller may have abandoned its query.
        let _ = reply.send(response);
    }
    Ok(())
}
