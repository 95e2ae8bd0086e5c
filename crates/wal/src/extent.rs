//! An extent: consecutive entries of one group in one file. Footers and log indexes consist of extents. Pure.
//!
//! Each entry has a [`Slot`] of 16 bytes, which says where it lies. While the file is being written its slots are in
//! memory. Once it is sealed they are in its footer, and memory has only a [`Digest`]: some bytes for thousands of
//! entries. [`slots`](super::slots) reads slots back when they are needed.

use std::ops::Range;

use smallvec::SmallVec;

use super::codec::{Cursor, put_varint};
use super::digest::{BLOCK, Digest};
use super::frame::{ALIGN, entry_len};
use super::{EntryHeader, LogId};

/// An entry in an extent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slot {
    /// Offset of the frame in the file, divided by the frame alignment.
    pub offset: u32,
    /// Base, relative to the extent's.
    pub base: u32,
    /// Length of the body.
    pub len: u32,
    /// The caller's tag of the entry.
    pub kind: u8,
    /// Whether the frame has a short header.
    pub is_short: bool,
}

/// Consecutive entries written by one leader in one term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Run {
    /// Index of the first of them.
    pub first: u64,
    /// The term.
    pub term: u64,
    /// The leader.
    pub leader: u64,
}

/// Consecutive entries in one file. Cheap to clone once the slots are in the footer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Extent {
    /// Sequence number of the file.
    pub file: u64,
    /// Index of the first entry.
    pub first: u64,
    /// Base of the first entry.
    pub base: u64,
    /// Index after the last entry.
    next: u64,
    /// Their terms and leaders; the first run begins at `first`.
    runs: SmallVec<Run, 1>,
    slots: Slots,
    /// The size of the entries in `counted`: those that were live when the extent was last counted.
    size: Size,
    counted: Range<u64>,
}

/// The slots of an extent.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Slots {
    /// In memory, with the base after the last entry.
    InMemory(Vec<Slot>, u64),
    /// In the footer of the file. The footer may have more slots at the end, of entries that are discarded.
    InFooter(Digest),
}

/// The size of some entries, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Size {
    /// Sum of the lengths of their bodies.
    pub bodies: u64,
    /// Sum of the lengths of their frames.
    pub frames: u64,
}

impl Size {
    /// The size of these entries.
    pub fn of(slots: &[Slot]) -> Self {
        slots.iter().map(Slot::size).sum()
    }

    /// The sum of both sizes.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self { bodies: self.bodies + other.bodies, frames: self.frames + other.frames }
    }

    fn minus(self, other: Self) -> Self {
        Self { bodies: self.bodies - other.bodies, frames: self.frames - other.frames }
    }
}

impl std::iter::Sum for Size {
    fn sum<I: Iterator<Item = Self>>(sizes: I) -> Self {
        sizes.fold(Self::default(), Self::plus)
    }
}

impl Slot {
    fn size(&self) -> Size {
        Size { bodies: u64::from(self.len), frames: entry_len(self.len, self.is_short) }
    }
}

/// An entry and its place on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Located {
    /// Sequence number of the file.
    pub file: u64,
    /// Offset of its frame.
    pub offset: u64,
    /// The entry without its body.
    pub header: EntryHeader,
    /// Whether its frame has a short header.
    pub is_short: bool,
}

impl Located {
    /// Where its frame ends.
    pub fn end(&self) -> u64 {
        self.offset + entry_len(self.header.body_len, self.is_short)
    }

    /// Its slot in an extent with this base.
    pub fn slot(&self, base: u64) -> Slot {
        let EntryHeader { base: own, kind, body_len: len, .. } = self.header;
        Slot {
            offset: (self.offset / ALIGN) as u32,
            base: own.wrapping_sub(base) as u32,
            len,
            kind,
            is_short: self.is_short,
        }
    }
}

impl Extent {
    /// An extent to be filled from the entry at index `first` on, which has base `base`.
    pub fn empty(file: u64, first: u64, base: u64) -> Self {
        let (runs, slots, size) = (SmallVec::new(), Slots::InMemory(Vec::new(), base), Size::default());
        Self { file, first, base, next: first, runs, slots, size, counted: first..first }
    }

    /// An extent whose slots are in the footer of its file.
    pub fn filed(file: u64, first: u64, base: u64, runs: SmallVec<Run, 1>, digest: Digest) -> Self {
        let (next, size) = (first + digest.count as u64, digest.size());
        let slots = Slots::InFooter(digest);
        Self { file, first, base, next, runs, slots, size, counted: first..next }
    }

    /// Index after the last entry.
    pub fn next(&self) -> u64 {
        self.next
    }

    /// The terms and leaders of the entries.
    pub fn runs(&self) -> &[Run] {
        &self.runs
    }

    /// The slots, if they are in memory.
    pub fn kept(&self) -> Option<&[Slot]> {
        match &self.slots {
            Slots::InMemory(slots, _) => Some(slots),
            Slots::InFooter(_) => None,
        }
    }

    /// The digest of the slots, if they are in the footer.
    pub fn digest(&self) -> Option<&Digest> {
        match &self.slots {
            Slots::InMemory(..) => None,
            Slots::InFooter(digest) => Some(digest),
        }
    }

    /// Drops the slots from memory. They must be durable in the footer.
    pub fn move_slots_to_footer(&mut self, digest: Digest) {
        self.slots = Slots::InFooter(digest);
    }

    /// Whether `other` has the same entries, wherever the slots are.
    pub fn is_like(&self, other: &Self) -> bool {
        let key = |one: &Self| (one.file, one.first, one.base, one.next, one.end(), one.size);
        key(self) == key(other) && self.runs == other.runs
    }

    /// Base after the last slot.
    pub fn end(&self) -> u64 {
        match &self.slots {
            Slots::InMemory(_, end) => *end,
            Slots::InFooter(digest) => digest.end,
        }
    }

    /// Offset of the first entry's frame.
    pub fn begin(&self) -> u64 {
        let first = match &self.slots {
            Slots::InMemory(slots, _) => slots.first().map_or(0, |slot| slot.offset),
            Slots::InFooter(digest) => digest.begin,
        };
        u64::from(first) * ALIGN
    }

    /// The id of the entry at `index`.
    pub fn id(&self, index: u64) -> Option<LogId> {
        let run = self.runs[..self.runs.partition_point(|run| run.first <= index)].last()?;
        (index < self.next).then_some(LogId { term: run.term, leader: run.leader, index })
    }

    /// The place of the slot of the entry at `index`, which is not before the first.
    pub fn place_of(&self, index: u64) -> usize {
        index.saturating_sub(self.first) as usize
    }

    /// The base of the entry at `index`, or the base after the last entry. `None` if only the disk knows it.
    pub fn base_at(&self, index: u64) -> Option<u64> {
        let at = self.place_of(index);
        let relative = match &self.slots {
            Slots::InMemory(slots, _) => slots.get(at).map(|slot| slot.base),
            Slots::InFooter(digest) if at < digest.count => {
                Some(digest.base_of(at / BLOCK).filter(|_| at.is_multiple_of(BLOCK))?)
            }
            Slots::InFooter(_) => None,
        };
        Some(relative.map_or(self.end(), |relative| self.base + u64::from(relative)))
    }

    /// The entry at `index`, if its slot is in memory.
    pub fn get(&self, index: u64) -> Option<Located> {
        let slot = self.kept()?.get(self.place_of(index))?;
        self.located(index, slot, self.base_at(index + 1)?)
    }

    /// The entry at `index`, which has this slot, with `after` as the base after it.
    pub fn located(&self, index: u64, slot: &Slot, after: u64) -> Option<Located> {
        let base = self.base + u64::from(slot.base);
        let (id, count) = (self.id(index)?, (after - base) as u32);
        let header = EntryHeader { id, kind: slot.kind, base, count, body_len: slot.len };
        Some(Located {
            file: self.file,
            offset: u64::from(slot.offset) * ALIGN,
            header,
            is_short: slot.is_short,
        })
    }

    /// The index of the last entry whose base is at most `offset`, which must not be less than the first base. `None`
    /// if only the disk knows it.
    pub fn locate(&self, offset: u64) -> Option<u64> {
        let relative = offset.saturating_sub(self.base);
        let after = self.kept()?.partition_point(|slot| u64::from(slot.base) <= relative);
        Some(self.first + after.saturating_sub(1) as u64)
    }

    /// Cuts `range` to the entries of the extent.
    pub fn clamp(&self, range: &Range<u64>) -> Range<u64> {
        let start = range.start.clamp(self.first, self.next);
        start..range.end.clamp(start, self.next)
    }

    /// The size of the entries with an index in `range`. `None` if only the disk knows it.
    pub fn size_of(&self, range: &Range<u64>) -> Option<Size> {
        let range = self.clamp(range);
        if range == self.counted {
            return Some(self.size);
        }
        if range.is_empty() {
            return Some(Size::default());
        }
        self.kept()?.get(self.place_of(range.start)..self.place_of(range.end)).map(Size::of)
    }

    /// The size of the entries in `range`, or less: the part of it that memory knows.
    pub fn size_at_least(&self, range: &Range<u64>) -> Size {
        let range = self.clamp(range);
        let slots = self.place_of(range.start)..self.place_of(range.end);
        let known = || self.digest().map(|digest| digest.size_within(slots).0);
        self.size_of(&range).or_else(known).unwrap_or_default()
    }

    /// The size of the live entries, which are those in `range`. If only the disk knows it, the size that was counted
    /// last.
    pub fn live_size(&self, range: &Range<u64>) -> Size {
        self.size_of(range).unwrap_or(self.size)
    }

    /// The size of all entries that were written, including those that are purged or truncated by now.
    pub fn written_size(&self) -> Size {
        match &self.slots {
            Slots::InMemory(slots, _) => Size::of(slots),
            Slots::InFooter(digest) => digest.size(),
        }
    }

    /// Sets the size of the live entries, which are those in `range`.
    pub fn count(&mut self, range: Range<u64>, size: Size) {
        (self.counted, self.size) = (range, size);
    }

    /// Discards the entries from `index` on. At least the first entry must remain: the caller drops empty
    /// extents.
    pub fn truncate(&mut self, index: u64) {
        if index >= self.next {
            return;
        }
        self.next = index;
        if let Slots::InMemory(slots, end) = &mut self.slots {
            let void = slots.split_off((index - self.first) as usize);
            *end = void.first().map_or(*end, |slot| self.base + u64::from(slot.base));
            self.size = self.size.minus(Size::of(&void));
            self.counted.end = index;
            self.runs.retain(|run| run.first < index);
        }
    }

    /// Whether an entry can be added after the others.
    pub fn takes(&self, entry: &Located) -> bool {
        self.kept().is_some()
            && self.file == entry.file
            && self.next == entry.header.id.index
            && self.end() == entry.header.base
            && u32::try_from(self.end() - self.base).is_ok()
    }

    /// Adds an entry for which [`takes`](Self::takes) returns true.
    pub fn push(&mut self, entry: &Located) {
        let Slots::InMemory(slots, end) = &mut self.slots else { return };
        let EntryHeader { id, base, count, .. } = entry.header;
        if self.runs.last().is_none_or(|run| (run.term, run.leader) != (id.term, id.leader)) {
            self.runs.push(Run { first: id.index, term: id.term, leader: id.leader });
        }
        let slot = entry.slot(self.base);
        slots.push(slot);
        *end = base + u64::from(count);
        self.next += 1;
        self.size = self.size.plus(slot.size());
        self.counted.end = self.next;
    }
}

/// Encodes or decodes the extents of a log, each by its difference from the one before. The encoding is used in
/// memory only.
#[derive(Clone, Copy, Debug, Default)]
pub struct DeltaCodec {
    file: u64,
    next: u64,
    end: u64,
    term: u64,
    leader: u64,
}

impl DeltaCodec {
    /// The extent does not begin where the one before ends.
    const GAP: u64 = 1;
    /// It has entries of another term or leader.
    const NEW_RUNS: u64 = 2;
    /// Some of its entries are purged or truncated.
    const PARTIAL: u64 = 4;

    /// Index after the last extent.
    pub fn next(&self) -> u64 {
        self.next
    }

    /// Encodes an extent that has this digest.
    pub fn encode(&mut self, extent: &Extent, digest: &Digest, out: &mut Vec<u8>) {
        let Extent { file, first, base, next, ref runs, size, ref counted, .. } = *extent;
        let has_gap = (first, base) != (self.next, self.end);
        let has_new_runs = runs[..] != [Run { first, term: self.term, leader: self.leader }];
        let is_partial =
            next - first != digest.count as u64 || *counted != (first..next) || size != digest.size();
        let flags = u64::from(has_gap) * Self::GAP
            + u64::from(has_new_runs) * Self::NEW_RUNS
            + u64::from(is_partial) * Self::PARTIAL;
        let put = |out: &mut Vec<u8>, numbers: &[u64]| {
            for number in numbers {
                put_varint(out, *number);
            }
        };
        put(out, &[flags, file.wrapping_sub(self.file)]);
        if has_gap {
            put(out, &[first, base]);
        }
        if has_new_runs {
            put(out, &[runs.len() as u64]);
            for run in runs {
                put(out, &[run.first, run.term, run.leader]);
            }
        }
        digest.pack(base, out);
        if is_partial {
            put(out, &[next, counted.start, counted.end, size.bodies, size.frames]);
        }
        self.advance(extent);
    }

    /// Decodes the next extent; `None` at the end of the bytes.
    pub fn decode(&mut self, cursor: &mut Cursor<'_>) -> Option<Extent> {
        let (flags, file) = (cursor.varint()?, self.file.wrapping_add(cursor.varint()?));
        let has = |flag| flags & flag != 0;
        let (first, base) =
            if has(Self::GAP) { (cursor.varint()?, cursor.varint()?) } else { (self.next, self.end) };
        let runs = if has(Self::NEW_RUNS) {
            (0..cursor.varint()?)
                .map(|_| {
                    Some(Run { first: cursor.varint()?, term: cursor.varint()?, leader: cursor.varint()? })
                })
                .collect::<Option<_>>()?
        } else {
            SmallVec::from([Run { first, term: self.term, leader: self.leader }])
        };
        let mut extent = Extent::filed(file, first, base, runs, Digest::unpack(base, cursor)?);
        if has(Self::PARTIAL) {
            extent.next = cursor.varint()?;
            extent.counted = cursor.varint()?..cursor.varint()?;
            extent.size = Size { bodies: cursor.varint()?, frames: cursor.varint()? };
        }
        self.advance(&extent);
        Some(extent)
    }

    fn advance(&mut self, extent: &Extent) {
        let (term, leader) = extent.runs.last().map_or((0, 0), |run| (run.term, run.leader));
        *self = Self { file: extent.file, next: extent.next, end: extent.end(), term, leader };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slot_takes_16_bytes() {
        assert_eq!(size_of::<Slot>(), 16);
    }
}
