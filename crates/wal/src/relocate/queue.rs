//! Puts the entries of many selections into the order in which they lie on disk.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::sync::Arc;

use super::{BUFFER, Claim};
use crate::extent::{Extent, Located};
use crate::file::WalFile;
use crate::read::Failed;
use crate::slots::SlotReader;
use crate::{Shared, WalError};

/// Two entries are read at once if at most this many bytes lie between them, which cost less than a request.
const MAX_GAP: u64 = 32 << 10;
/// The bytes and the requests that are in flight at once. The writer's flushes wait for the same disk.
const BATCH_BYTES: u64 = 1 << 20;
const BATCH_REQUESTS: usize = 32;

/// The entries of one selection that are not taken yet.
pub struct Cursor<'a> {
    claim: &'a Claim,
    extents: std::slice::Iter<'a, (Arc<WalFile>, Extent)>,
    /// The reader of the current extent, and the index after that extent.
    slots: Option<(SlotReader<'a>, u64)>,
    index: u64,
}

impl<'a> Cursor<'a> {
    /// Begins with the first entry of the claim, which has these extents.
    pub fn new(claim: &'a Claim, extents: &'a [(Arc<WalFile>, Extent)]) -> Self {
        Self { claim, extents: extents.iter(), slots: None, index: claim.selection.first }
    }

    fn next(&mut self) -> Result<Option<Located>, Failed> {
        if self.claim.is_revoked() {
            return Ok(None);
        }
        loop {
            if let Some((slots, _)) = self.slots.as_mut().filter(|(_, next)| self.index < *next) {
                self.index += 1;
                return slots.get(self.index - 1).map(Some);
            }
            let extent = self.extents.next();
            self.slots = extent.map(|(file, it)| {
                (SlotReader::new(self.claim.selection.group.id, file, it, None), it.next())
            });
            if self.slots.is_none() {
                return Ok(None);
            }
        }
    }
}

/// Entries that are read with one request, each with the number of its cursor.
pub struct Span {
    /// Where they lie in their file.
    pub bytes: Range<u64>,
    /// The entries.
    pub entries: Vec<(usize, Located)>,
}

/// The entries of all cursors. Those of each cursor keep their order.
pub struct Queue<'a> {
    shared: &'a Shared,
    /// Each cursor with its next entry.
    cursors: Vec<(Cursor<'a>, Option<Located>)>,
    /// The file and the offset of each next entry, and the number of its cursor.
    order: BinaryHeap<Reverse<(u64, u64, usize)>>,
}

impl<'a> Queue<'a> {
    /// Reads the first position of each cursor.
    pub fn new(shared: &'a Shared, cursors: impl Iterator<Item = Cursor<'a>>) -> Result<Self, WalError> {
        let cursors = cursors.map(|cursor| (cursor, None)).collect();
        let mut queue = Self { shared, cursors, order: BinaryHeap::new() };
        (0..queue.cursors.len()).try_for_each(|number| queue.advance(number))?;
        Ok(queue)
    }

    /// The file of the next entry.
    pub fn file(&self) -> Option<u64> {
        self.order.peek().map(|Reverse((file, ..))| *file)
    }

    /// Takes the next entries, as long as they are in `file`.
    pub fn take(&mut self, file: u64) -> Result<Vec<Span>, WalError> {
        let (mut spans, mut bytes): (Vec<Span>, u64) = (Vec::new(), 0);
        while let Some(&Reverse((_, _, number))) = self.order.peek()
            && let Some(entry) = self.cursors[number].1.filter(|entry| entry.file == file)
        {
            let is_close = |Span { bytes, .. }: &Span| {
                (bytes.end..=bytes.end + MAX_GAP).contains(&entry.offset)
                    && entry.end() - bytes.start <= BUFFER as u64
            };
            if !spans.last().is_some_and(is_close) {
                if bytes >= BATCH_BYTES / 2 || spans.len() == BATCH_REQUESTS {
                    break;
                }
                spans.push(Span { bytes: entry.offset..entry.offset, entries: Vec::new() });
            }
            if let Some(span) = spans.last_mut() {
                bytes += entry.end() - std::mem::replace(&mut span.bytes.end, entry.end());
                span.entries.push((number, entry));
            }
            self.order.pop();
            self.advance(number)?;
        }
        Ok(spans)
    }

    fn advance(&mut self, number: usize) -> Result<(), WalError> {
        let (cursor, next) = &mut self.cursors[number];
        *next = cursor
            .claim
            .excuse(cursor.next().map_err(Failed::into_error))
            .inspect_err(|error| self.shared.note_corruption(error))?;
        self.order.extend(next.map(|entry| Reverse((entry.file, entry.offset, number))));
        Ok(())
    }
}
