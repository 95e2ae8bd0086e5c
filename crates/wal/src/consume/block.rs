//! A long run of entries, which is read with one system call and verified by the first thread that needs it.
//!
//! Must never: return an entry that it has not verified, or keep its file open after the read.

use std::ops::Range;
use std::sync::LazyLock;

use bytes::Bytes;

use crate::disk::Buffer;
use crate::extent::Located;
use crate::file::PAGE;
use crate::read::Run;
use crate::segment::is_segment;
use crate::{Entry, GroupId};

type Load = Box<dyn FnOnce() -> Option<Bytes> + Send>;

/// Consecutive entries of a group in a sealed file.
pub struct Block {
    file: u64,
    /// The indexes of the entries.
    pub indexes: Range<u64>,
    /// From the first byte of the first entry to the last byte of the last one.
    bytes: Range<u64>,
    /// These bytes; `None` if they cannot be read, or any entry is corrupt.
    content: LazyLock<Option<Bytes>, Load>,
}

impl Block {
    /// The length of the buffer for a run: that of its pages.
    pub fn buffer_len(run: &Run) -> usize {
        (run.bytes.end.next_multiple_of(PAGE) - run.bytes.start / PAGE * PAGE) as usize
    }

    /// Prepares to read the run into the buffer: through the page cache if the group `is_shared`, and otherwise past it.
    pub fn new(group: GroupId, run: Run, buffer: Buffer, is_shared: bool) -> Self {
        let first = run.entries[0].header.id.index;
        Self {
            file: run.file.seq,
            indexes: first..first + run.entries.len() as u64,
            bytes: run.bytes.clone(),
            content: LazyLock::new(Box::new(move || read(group, &run, buffer, is_shared))),
        }
    }

    /// Whether it has this entry of its group. It does not if the entry has been moved or rewritten since.
    pub fn contains(&self, entry: &Located) -> bool {
        entry.file == self.file
            && self.indexes.contains(&entry.header.id.index)
            && self.bytes.start <= entry.offset
            && entry.end() <= self.bytes.end
    }

    /// Reads the block, or waits for the thread that does.
    pub fn load(&self) -> Option<&Bytes> {
        self.content.as_ref()
    }

    /// Loads the block, and returns an entry that it [contains](Self::contains).
    pub fn entry(&self, located: &Located) -> Option<Entry> {
        Some(located.entry_in(self.load()?, (located.offset - self.bytes.start) as usize))
    }
}

fn read(group: GroupId, run: &Run, buffer: Buffer, is_shared: bool) -> Option<Bytes> {
    let (file, skipped) = (&run.file, run.bytes.start % PAGE);
    let part = skipped as usize..skipped as usize + run.len();
    let direct = if is_shared { None } else { file.open_for_direct_reads() };
    let buffer = if let Some(direct) = direct {
        let read = direct.read_pages_at(buffer, run.bytes.start - skipped);
        let (buffer, len) = read.inspect_err(|error| file.note_failed_direct_read(error)).ok()?;
        (len >= part.end).then_some(buffer)?
    } else {
        // The kernel's own read-ahead costs less and caches larger pages, but in a WAL file it would load other groups.
        if !is_segment(file.seq) {
            file.prefetch(run.bytes.clone());
        }
        file.read_part(buffer, part.clone(), run.bytes.start).ok()?
    };
    let content = buffer.share().slice(part);
    let is_intact = |located: &Located| {
        let frame = (located.offset - run.bytes.start) as usize..(located.end() - run.bytes.start) as usize;
        located.is_intact(&content[frame], group, file.seed)
    };
    run.entries.iter().all(is_intact).then_some(content)
}
