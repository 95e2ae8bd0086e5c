//! Reads the entries that are copied, and checks them.
//!
//! Must never: return a body for a new checksum without verifying it against the old one.

use std::ops::Range;

use bytes::Bytes;

use super::BUFFER;
use crate::extent::Located;
use crate::file::WalFile;
use crate::frame::{HEADER_LEN, header_len};
use crate::{GroupId, WalError};

/// A file of which parts are read, from front to back.
pub struct Source<'a> {
    /// The file.
    pub file: &'a WalFile,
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
        let (mut header, found) = ([0; HEADER_LEN], self.bytes(entry.offset, header_len(entry.is_short))?);
        header[..found.len()].copy_from_slice(found);
        let mut body_crc = 0;
        self.body(entry, |part| {
            body_crc = crc32c::crc32c_append(body_crc, part);
            Ok(())
        })?;
        let sound = entry.has_header(&header, group, self.file.seed, body_crc);
        Ok(if sound { Checked::Sound { body_crc } } else { Checked::Corrupt { body_crc } })
    }

    /// Calls `show` with the bytes in the place of the entry's body and padding, part by part. Past the end
    /// of the file they are zeros.
    pub fn body(
        &mut self,
        entry: &Located,
        mut show: impl FnMut(&[u8]) -> Result<(), WalError>,
    ) -> Result<(), WalError> {
        let (mut from, end) = (entry.body_offset(), entry.end());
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
        self.file.settle()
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

    /// Begins to load the first buffer of these bytes.
    pub fn prefetch(&self, bytes: Range<u64>) {
        self.file.prefetch(bytes.start..bytes.end.min(bytes.start + BUFFER as u64));
    }

    /// Reads these bytes into the window, unless they are longer than a buffer.
    pub fn load(&mut self, bytes: Range<u64>) -> Result<(), WalError> {
        let len = bytes.end - bytes.start;
        if len > BUFFER as u64 { Ok(()) } else { self.fill(bytes.start, len as usize) }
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
