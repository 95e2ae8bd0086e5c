//! Counts what reaches the disk. A read from the page cache costs the disk nothing.

use std::cell::Cell;

use crate::file::PAGE;

/// Cloud disks count a longer transfer as several requests.
const MAX_REQUEST_BYTES: u64 = 256 << 10;

/// Requests to a disk, and their bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// The number of requests.
    pub requests: u64,
    /// The bytes that they transfer.
    pub bytes: u64,
}

impl Traffic {
    /// The traffic for so many bytes in so many separate pieces.
    pub fn in_pieces(bytes: u64, pieces: u64) -> Self {
        Self { requests: pieces.max(bytes.div_ceil(MAX_REQUEST_BYTES)), bytes }
    }
}

/// The reads of one thread since it began.
#[derive(Clone, Copy, Debug, Default)]
pub struct ThreadReads {
    /// The bytes that came from the disk.
    pub(super) bytes: u64,
    pub(super) reads: u64,
    pub(super) prefetches: u64,
}

thread_local! {
    static COUNTED: Cell<ThreadReads> = const { Cell::new(ThreadReads { bytes: 0, reads: 0, prefetches: 0 }) };
}

impl ThreadReads {
    /// The calls of this thread, as if nothing had been cached.
    pub(super) fn counted() -> Self {
        COUNTED.get()
    }

    pub(super) fn count_read(len: usize) {
        let before = COUNTED.get();
        COUNTED.set(Self { bytes: before.bytes + len as u64, reads: before.reads + 1, ..before });
    }

    pub(super) fn count_prefetch() {
        let before = COUNTED.get();
        COUNTED.set(Self { prefetches: before.prefetches + 1, ..before });
    }

    /// Adds the reads that another thread has made between two of its counts.
    #[must_use]
    pub fn plus(self, from: Self, to: Self) -> Self {
        Self {
            bytes: self.bytes + to.bytes.saturating_sub(from.bytes),
            reads: self.reads + (to.reads - from.reads),
            prefetches: self.prefetches + (to.prefetches - from.prefetches),
        }
    }

    /// The traffic since `earlier`. The bytes are exact. The requests are an estimate, because the kernel does not
    /// report which of the calls missed its cache.
    pub fn since(self, earlier: Self) -> Traffic {
        let bytes = self.bytes.saturating_sub(earlier.bytes);
        // A piece that was prefetched is also read.
        let calls = (self.reads - earlier.reads).max(self.prefetches - earlier.prefetches);
        Traffic::in_pieces(bytes, calls.min(bytes.div_ceil(PAGE)))
    }
}
