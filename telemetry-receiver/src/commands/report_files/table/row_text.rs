//! Keeps the original text of the current row, because the CSV parser silently accepts unclosed quotes.

use std::io::{self, Read};

/// A reader that keeps a copy of its input, from the start of the current row.
pub(super) struct RowText<R> {
    source: R,
    buffer: Vec<u8>,
    /// Where the current row starts in the buffer.
    start: usize,
}

impl<R> RowText<R> {
    pub(super) fn new(source: R) -> Self {
        Self { source, buffer: Vec::new(), start: 0 }
    }

    /// Returns the current row, for which the parser has consumed `length` bytes, and advances to the next one.
    pub(super) fn finish_row(&mut self, length: usize) -> &[u8] {
        let row = &self.buffer[self.start..self.start + length];
        self.start += length;
        row
    }
}

impl<R: Read> Read for RowText<R> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        self.buffer.drain(..self.start);
        self.start = 0;

        let length = self.source.read(bytes)?;
        self.buffer.extend_from_slice(&bytes[..length]);
        Ok(length)
    }
}
