//! Scripted operations on a raw connection, which let a simulated server violate HTTP in any way.

use std::future::pending;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::sleep;

use super::server_thread::Stream;
use super::watched::Watched;

/// A count for [`Step::Repeat`] that loops until the client closes the connection.
pub const ENDLESS: u64 = u64::MAX;

/// The maximum number of bytes recorded per connection.
const MAX_RECORDED_BYTES: usize = 64 * 1024;

/// The first bytes of each connection.
pub(crate) type FirstBytes = Watched<Vec<Vec<u8>>>;

/// One step. The connection is closed after the last one. If there is unread data then, the client sees a reset.
#[derive(Debug, Clone)]
pub enum Step {
    /// Reads an HTTP request.
    Read,
    /// Reads some bytes, such as the start of a TLS handshake.
    ReadSome,
    /// Reads until the client closes the connection.
    ReadToEnd,
    /// Sends these bytes.
    Send(Vec<u8>),
    /// Sleeps for the given duration.
    Pause(Duration),
    /// Waits forever.
    Wait,
    /// Repeats these steps.
    Repeat(u64, Vec<Self>),
    /// Shuts down the write half of the connection.
    HalfClose,
    /// Resets the connection.
    Reset,
}

pub(super) struct Connection {
    pub(super) stream: Box<dyn Stream>,
    /// The connection's index in `first_bytes`.
    pub(super) number: usize,
    pub(super) first_bytes: Arc<FirstBytes>,
}

impl Connection {
    /// Runs the steps in order. Returns an error if the client disconnects early, or after `Step::Reset`.
    pub(super) async fn run(&mut self, steps: &[Step]) -> io::Result<()> {
        for step in steps {
            match step {
                Step::Read => self.read_until(is_complete).await?,
                Step::ReadSome => self.read_until(|received| !received.is_empty()).await?,
                Step::ReadToEnd => self.read_until(|_| false).await?,
                Step::Send(bytes) => self.stream.write_all(bytes).await?,
                Step::Pause(time) => sleep(*time).await,
                Step::Wait => pending().await,
                Step::Repeat(times, steps) => {
                    for _ in 0..*times {
                        Box::pin(self.run(steps)).await?;
                    }
                }
                Step::HalfClose => self.stream.shutdown().await?,
                Step::Reset => {
                    self.stream.reset_on_close()?;
                    return Err(io::ErrorKind::ConnectionReset.into());
                }
            }
        }
        Ok(())
    }

    async fn read_until(&mut self, enough: impl Fn(&[u8]) -> bool) -> io::Result<()> {
        let mut received = Vec::new();
        let mut buffer = [0; 4096];

        while !enough(&received) {
            let bytes = match self.stream.read(&mut buffer).await? {
                0 => return Ok(()),
                length => &buffer[..length],
            };

            received.extend_from_slice(bytes);
            self.first_bytes.change(|first_bytes| {
                let recorded = &mut first_bytes[self.number];
                recorded.extend(bytes.iter().take(MAX_RECORDED_BYTES - recorded.len()));
            });
        }
        Ok(())
    }
}

/// Whether the request is complete, according to its `Content-Length`.
fn is_complete(request: &[u8]) -> bool {
    let Some(end) = request.windows(4).position(|bytes| bytes == b"\r\n\r\n") else { return false };
    let head = String::from_utf8_lossy(&request[..end]).to_lowercase();
    let length = head.lines().find_map(|line| line.strip_prefix("content-length:")?.trim().parse().ok());
    request.len() - end - 4 >= length.unwrap_or(0)
}
