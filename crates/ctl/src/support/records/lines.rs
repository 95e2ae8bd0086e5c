//! The lines of a file or of standard input, read ahead by a thread, with bounded memory.

use std::io::{self, BufRead, Read};

use chronik_admin_types::v1::MAX_WRITE_BODY;
use chronik_util::text_file;
use tokio::sync::mpsc::{self, error::TryRecvError};

/// The bytes that are read at a time, and how many such blocks are read ahead.
const BLOCK: usize = 64 << 10;
const BLOCKS_AHEAD: usize = 32;

/// What [`Lines::next`] found.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Next {
    /// A line, without its line end.
    Line(Vec<u8>),
    /// No whole line has arrived yet.
    Pending,
    End,
}

pub(crate) struct Lines {
    blocks: mpsc::Receiver<io::Result<Vec<u8>>>,
    block: Vec<u8>,
    /// The first byte of `block` that is not in a line yet.
    position: usize,
    line: Vec<u8>,
    /// The number of the line that was returned last, from 1.
    number: u64,
}

impl Lines {
    pub(crate) fn new(input: impl Read + Send + 'static) -> Self {
        let (sender, blocks) = mpsc::channel(BLOCKS_AHEAD);
        // The thread is not joined, because a read of standard input cannot be cancelled.
        std::thread::spawn(move || {
            let mut input = text_file::stream(input);
            let mut buffer = vec![0; BLOCK];
            loop {
                let block = match input.read(&mut buffer) {
                    Ok(0) => return,
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                    read => read.map(|length| buffer[..length].to_vec()),
                };
                let has_failed = block.is_err();
                if sender.blocking_send(block).is_err() || has_failed {
                    return;
                }
            }
        });
        Self { blocks, block: Vec::new(), position: 0, line: Vec::new(), number: 0 }
    }

    /// The number of the line that was returned last.
    pub(crate) fn number(&self) -> u64 {
        self.number
    }

    /// Returns the next line. Unless `wait` is set, it does not wait for input. It is safe to cancel.
    pub(crate) async fn next(&mut self, wait: bool) -> Result<Next, String> {
        loop {
            let mut rest = &self.block[self.position..];
            self.position += rest.read_until(b'\n', &mut self.line).map_err(|error| error.to_string())?;
            let has_end = self.line.pop_if(|last| *last == b'\n').is_some();
            if self.line.len() > MAX_WRITE_BODY {
                return Err(format!("it is longer than {} MiB", MAX_WRITE_BODY >> 20));
            }
            if has_end {
                self.line.pop_if(|last| *last == b'\r');
                return Ok(self.take_line());
            }
            let block = match self.blocks.try_recv() {
                Err(TryRecvError::Empty) if wait => self.blocks.recv().await,
                Err(TryRecvError::Empty) => return Ok(Next::Pending),
                block => block.ok(),
            };
            match block {
                Some(block) => (self.block, self.position) = (block.map_err(|error| error.to_string())?, 0),
                None if self.line.is_empty() => return Ok(Next::End),
                None => return Ok(self.take_line()),
            }
        }
    }

    fn take_line(&mut self) -> Next {
        self.number += 1;
        Next::Line(std::mem::take(&mut self.line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn lines_span_blocks_and_lose_only_their_ends_and_the_byte_order_mark() {
        let long = "x".repeat(3 * BLOCK);
        let mut lines = Lines::new(io::Cursor::new(format!("\u{feff}a\r\n\n{long}\n b")));
        for expected in ["a", "", &long, " b"] {
            assert_eq!(lines.next(true).await, Ok(Next::Line(expected.into())));
        }
        assert_eq!((lines.next(true).await, lines.number()), (Ok(Next::End), 4));
    }

    #[tokio::test]
    async fn lines_that_end_in_a_carriage_return_alone_are_one_line() {
        let mut lines = Lines::new(io::Cursor::new("a\rb\r"));
        assert_eq!(lines.next(true).await, Ok(Next::Line("a\rb\r".into())));
    }
}
