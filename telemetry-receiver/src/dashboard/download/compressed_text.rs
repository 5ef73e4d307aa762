//! The text of a CSV or JSON file, which stays compressed until the client reads it.
//!
//! Rows repeat so much that this takes a small fraction of their size. Sending them while they are computed would take
//! less still, but a slow client would then hold a permit and a database snapshot, and an error would cut the file short.

use std::io::{self, BufWriter, Cursor, Read, Write};
use std::pin::Pin;
use std::task::{Context, Poll};

use axum::body::{Body, Bytes};
use flate2::Compression;
use flate2::bufread::DeflateDecoder;
use flate2::write::DeflateEncoder;
use hyper::body::{Frame, SizeHint};

/// How much text is compressed or sent at a time.
const CHUNK_BYTES: usize = 64 * 1024;

pub(super) struct CompressedText {
    encoder: BufWriter<DeflateEncoder<Vec<u8>>>,
    /// The length of the text before compression.
    length: usize,
}

impl CompressedText {
    pub(super) fn new() -> Self {
        let encoder = DeflateEncoder::new(Vec::new(), Compression::fast());
        Self { encoder: BufWriter::with_capacity(CHUNK_BYTES, encoder), length: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.length == 0
    }

    pub(super) fn push(&mut self, text: &str) {
        // Writing to memory can't fail.
        let _ = self.encoder.write_all(text.as_bytes());
        self.length += text.len();
    }

    /// Returns a response body with the uncompressed text.
    pub(super) fn into_body(self) -> io::Result<Body> {
        let compressed = self.encoder.into_inner()?.finish()?;
        Ok(Body::new(TextBody { decoder: DeflateDecoder::new(Cursor::new(compressed)), unsent: self.length }))
    }
}

/// Decompresses a chunk whenever the connection has room for one.
struct TextBody {
    decoder: DeflateDecoder<Cursor<Vec<u8>>>,
    /// The bytes of text that remain to be sent.
    unsent: usize,
}

impl hyper::body::Body for TextBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        if self.unsent == 0 {
            return Poll::Ready(None);
        }

        let mut chunk = vec![0; self.unsent.min(CHUNK_BYTES)];
        self.decoder.read_exact(&mut chunk)?;
        self.unsent -= chunk.len();
        Poll::Ready(Some(Ok(Frame::data(chunk.into()))))
    }

    /// Returns the exact size, which becomes the `Content-Length` header.
    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.unsent as u64)
    }
}
