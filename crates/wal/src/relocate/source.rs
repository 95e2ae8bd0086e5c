//! Reads the entries that are copied, and checks them.
//!
//! Must never: return a body for a new checksum without verifying it against the old one.

use bytes::Bytes;

use super::BUFFER;
use crate::extent::Located;
use crate::file::WalFile;
use crate::frame::{HEADER_LEN, Header};
use crate::slots::SlotReader;
use crate::{GroupId, WalError};

/// Two entries are read at once if at most this many bytes lie between them.
const MAX_GAP: u64 = 4096;

/// A file of which parts are read, from front to back.
pub struct Source<'a> {
    file: &'a WalFile,
    window: Vec<u8>,
    window_at: u64,
}

/// What is where an entry should be.
pub enum Checked {
    /// The entry.
    Sound {
        /// CRC32C of its body and padding.
        body_crc: u32,
    },
    /// Something else.
    Corrupt {
        /// CRC32C of the bytes that are in the place of body and padding.
        body_crc: u32,
    },
}

impl<'a> Source<'a> {
    /// Reads nothing yet.
    pub fn new(file: &'a WalFile) -> Self {
        Self { file, window: Vec::new(), window_at: 0 }
    }

    /// Reads the entry, and compares it with its checksum.
    pub fn check(&mut self, group: GroupId, entry: &Located) -> Result<Checked, WalError> {
        let seed = self.file.seed;
        let header = self.bytes(entry.offset, HEADER_LEN)?.first_chunk();
        let header = header.and_then(|bytes| Header::decode(bytes, seed, entry.offset));
        let mut body_crc = 0;
        self.body(entry, |part| {
            body_crc = crc32c::crc32c_append(body_crc, part);
            Ok(())
        })?;
        let sound =
            header.is_some_and(|header| entry.is_expected(&header, group) && header.body_crc == body_crc);
        Ok(if sound { Checked::Sound { body_crc } } else { Checked::Corrupt { body_crc } })
    }

    /// Calls `show` with the bytes in the place of the entry's body and padding, part by part. Past the end
    /// of the file they are zeros.
    pub fn body(
        &mut self,
        entry: &Located,
        mut show: impl FnMut(&[u8]) -> Result<(), WalError>,
    ) -> Result<(), WalError> {
        let (mut from, end) = (entry.offset + HEADER_LEN as u64, entry.end());
        while from < end {
            let len = (end - from).min(BUFFER as u64) as usize;
            let part = self.bytes(from, len)?;
            let missing = if part.is_empty() { vec![0; len] } else { Vec::new() };
            from += (part.len() + missing.len()) as u64;
            show(if part.is_empty() { &missing } else { part })?;
        }
        Ok(())
    }

    /// The body of an entry that was found sound with this checksum. One that is longer than a buffer is read a second time for
    /// this, and a failing disk may give other bytes then.
    pub fn whole(&mut self, group: GroupId, entry: &Located, body_crc: u32) -> Result<Bytes, WalError> {
        let mut body = Vec::with_capacity((entry.end() - entry.offset) as usize);
        self.body(entry, |part| {
            body.extend_from_slice(part);
            Ok(())
        })?;
        if crc32c::crc32c(&body) != body_crc {
            return Err(entry.corrupt(group, self.file));
        }
        body.truncate(entry.header.body_len as usize);
        Ok(body.into())
    }

    /// Makes the next read come from the disk, not from the page cache.
    pub fn forget(&mut self) -> Result<(), WalError> {
        self.window.clear();
        self.file.settle().map_err(WalError::io("sync", &self.file.path))
    }

    /// `len` bytes (at most a buffer) at `offset`; fewer, or none, at the end of the file.
    fn bytes(&mut self, offset: u64, len: usize) -> Result<&[u8], WalError> {
        if !self.holds(offset, len as u64) {
            self.fill(offset, len)?;
        }
        let start = (offset - self.window_at) as usize;
        let end = (start + len).min(self.window.len());
        Ok(self.window.get(start..end).unwrap_or_default())
    }

    /// Reads `entry` into the window, unless it is longer than a buffer, and with it the close entries after
    /// it that `slots` has in memory.
    pub fn ahead(&mut self, slots: &SlotReader<'_>, entry: &Located) -> Result<(), WalError> {
        let (start, mut end) = (entry.offset, entry.end());
        if self.holds(start, end - start) || end - start > BUFFER as u64 {
            return Ok(());
        }
        let following = (entry.header.id.index + 1..).map_while(|index| slots.get_cached(index));
        for next in following {
            let close = (end..=end + MAX_GAP).contains(&next.offset);
            if !close || next.end() - start > BUFFER as u64 {
                break;
            }
            end = next.end();
        }
        self.fill(start, (end - start) as usize)
    }

    fn holds(&self, offset: u64, len: u64) -> bool {
        offset >= self.window_at && offset + len <= self.window_at + self.window.len() as u64
    }

    fn fill(&mut self, offset: u64, len: usize) -> Result<(), WalError> {
        self.window.resize(len, 0);
        let got = self.file.read_up_to(&mut self.window, offset);
        self.window.truncate(got.map_err(WalError::io("read", &self.file.path))?);
        self.window_at = offset;
        Ok(())
    }
}
