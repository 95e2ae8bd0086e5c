//! The frames of one flush. Each gets its offset when it is added; one gathering write then writes them all.

use std::io::{self, IoSlice};
use std::ops::Range;

use super::Body;
use super::appender::Appender;
use super::file::WalFile;
use super::frame::{HEADER_LEN, Header, padding};

/// Frames that will be written one after the other.
#[derive(Debug)]
pub struct Batch {
    /// Where the flush began, which may be before this batch: a mark may have been written already.
    flush_start: u64,
    /// Where this batch begins.
    start: u64,
    /// Where it ends.
    end: u64,
    frames: Vec<(u64, Header, Body)>,
}

impl Batch {
    /// An empty batch at `start`, of a flush that began at `flush_start`.
    pub fn new(flush_start: u64, start: u64) -> Self {
        Self { flush_start, start, end: start, frames: Vec::new() }
    }

    /// Adds a frame.
    pub fn add(&mut self, mut header: Header, body: Body) {
        header.batch_start = self.flush_start;
        self.frames.push((self.end, header, body));
        self.end += header.frame_len();
    }

    /// Where the batch ends.
    pub fn end(&self) -> u64 {
        self.end
    }

    /// Length in bytes.
    pub fn len(&self) -> u64 {
        self.end - self.start
    }

    /// How many frames it has.
    pub fn count(&self) -> usize {
        self.frames.len()
    }

    /// Frames with their offsets.
    pub fn frames(&self, range: Range<usize>) -> &[(u64, Header, Body)] {
        self.frames.get(range).unwrap_or_default()
    }

    /// Writes all frames to `file`, through the page cache.
    pub fn write(&self, file: &WalFile) -> io::Result<()> {
        self.encode(file.seed, |slices| file.write_all(slices, self.start))
    }

    /// Appends all frames to `file`, which `appender` has begun.
    pub fn append(&self, file: &WalFile, appender: &mut Appender) -> io::Result<()> {
        self.encode(file.seed, |slices| appender.append(file, slices, self.start))
    }

    fn encode(&self, seed: u32, write: impl FnOnce(&mut [IoSlice<'_>]) -> io::Result<()>) -> io::Result<()> {
        let headers: Vec<[u8; HEADER_LEN]> =
            self.frames.iter().map(|(offset, header, _)| header.encode(seed, *offset)).collect();
        let mut slices = Vec::with_capacity(self.frames.len() * 3);
        for (header, (_, _, body)) in headers.iter().zip(&self.frames) {
            slices.push(IoSlice::new(header));
            slices.extend(
                body.chunks().iter().filter(|chunk| !chunk.is_empty()).map(|chunk| IoSlice::new(chunk)),
            );
            match padding(body.len()) {
                [] => {}
                zeros => slices.push(IoSlice::new(zeros)),
            }
        }
        write(&mut slices)
    }
}
