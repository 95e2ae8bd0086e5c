//! Reads the slots of sealed files from their footers, a block at a time, when an entry is looked up.
//!
//! Every block is verified before it is used. If a block is corrupt, the file is scanned for the entries
//! themselves, as at start-up. So a corrupt footer costs time, but no entry.
//!
//! Must never: read the disk while a group's lock is held, or keep more in memory than the limit says.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use chronik_util::invariant;
use parking_lot::Mutex;

use super::contents::scan;
use super::digest::{self, BLOCK, Digest};
use super::extent::{Extent, Located, Size, Slot};
use super::file::WalFile;
use super::index::LogIndex;
use super::read::{Failed, is_lost};
use super::{GroupId, WalError};

/// A block of slots.
type Slots = Arc<[Slot]>;
/// Where a block lies: number of the file, offset.
type Place = (u64, u64);

/// The offset in the slot of an entry that a scan has not found. It lies past the end of any file, so that a
/// read of the entry reports it as corrupt.
const LOST: u32 = u32::MAX;
/// The approximate memory for a block beside its slots, in bytes.
const OVERHEAD: u64 = 200;

/// The blocks that were used last, of all groups together.
#[derive(Debug)]
pub struct SlotCache {
    /// The maximum memory for them, in bytes.
    limit: u64,
    blocks: Mutex<Blocks>,
}

#[derive(Debug, Default)]
struct Blocks {
    /// Each block with the time of its last use. Time is a counter.
    by_place: BTreeMap<Place, (u64, Slots)>,
    by_time: BTreeMap<u64, Place>,
    now: u64,
    bytes: u64,
}

impl SlotCache {
    /// Returns an empty cache that takes at most `limit` bytes.
    pub fn new(limit: u64) -> Self {
        Self { limit, blocks: Mutex::default() }
    }

    fn get(&self, place: Place) -> Option<Slots> {
        let mut blocks = self.blocks.lock();
        let slots = blocks.remove(place)?;
        blocks.add(place, slots.clone());
        Some(slots)
    }

    fn keep(&self, place: Place, slots: &Slots) {
        let mut blocks = self.blocks.lock();
        blocks.remove(place);
        blocks.add(place, slots.clone());
        while blocks.bytes > self.limit
            && let Some((_, &oldest)) = blocks.by_time.first_key_value()
        {
            blocks.remove(oldest);
        }
        invariant!(
            blocks.bytes <= self.limit,
            "the slot cache counts {} bytes after an eviction to {}",
            blocks.bytes,
            self.limit
        );
    }

    /// Drops the blocks of a file that is being deleted.
    pub fn forget(&self, file: u64) {
        let mut blocks = self.blocks.lock();
        while let Some((&place, _)) = blocks.by_place.range((file, 0)..=(file, u64::MAX)).next() {
            blocks.remove(place);
        }
    }

    /// How many slots it holds.
    #[cfg(test)]
    pub fn len(&self) -> usize {
        self.blocks.lock().by_place.values().map(|(_, slots)| slots.len()).sum()
    }
}

impl Blocks {
    fn add(&mut self, place: Place, slots: Slots) {
        self.now += 1;
        self.bytes += size(&slots);
        self.by_time.insert(self.now, place);
        self.by_place.insert(place, (self.now, slots));
    }

    fn remove(&mut self, place: Place) -> Option<Slots> {
        let (time, slots) = self.by_place.remove(&place)?;
        self.by_time.remove(&time);
        self.bytes -= size(&slots);
        Some(slots)
    }
}

fn size(slots: &Slots) -> u64 {
    OVERHEAD + size_of_val(&**slots) as u64
}

/// Looks up entries of one extent, wherever their slots are.
pub struct SlotReader<'a> {
    group: GroupId,
    file: &'a Arc<WalFile>,
    extent: &'a Extent,
    /// The cache for blocks. `None` if each block is needed only once.
    cache: Option<&'a SlotCache>,
    /// The block that was used last, and its number.
    block: Option<(usize, Slots)>,
}

impl<'a> SlotReader<'a> {
    /// Returns a reader for an extent of `group` in `file`.
    pub fn new(
        group: GroupId,
        file: &'a Arc<WalFile>,
        extent: &'a Extent,
        cache: Option<&'a SlotCache>,
    ) -> Self {
        Self { group, file, extent, cache, block: None }
    }

    /// The entry at `index`, which the extent has.
    pub fn get(&mut self, index: u64) -> Result<Located, Failed> {
        self.load(self.extent.place_of(index) / BLOCK)?;
        self.get_cached(index).ok_or_else(|| self.corrupt(index))
    }

    /// The entry at `index`, if the disk need not be read for it.
    pub fn get_cached(&self, index: u64) -> Option<Located> {
        let Some(digest) = self.extent.digest() else { return self.extent.get(index) };
        let at = self.extent.place_of(index);
        let (number, slots) = self.block.as_ref().filter(|(number, _)| *number == at / BLOCK)?;
        let next = slots.get(at % BLOCK + 1).map(|slot| slot.base).or_else(|| digest.base_of(number + 1));
        let after = next.map_or(digest.end, |relative| self.extent.base + u64::from(relative));
        self.extent.located(index, slots.get(at % BLOCK)?, after)
    }

    /// The base of the entry at `index`, or after the last one.
    pub fn base_at(&mut self, index: u64) -> Result<u64, Failed> {
        if let Some(base) = self.extent.base_at(index) {
            return Ok(base);
        }
        let at = self.extent.place_of(index);
        let (slots, at) = (self.load(at / BLOCK)?, at % BLOCK);
        // Of several lost entries in a row only the first has a known base: the end of the entry before it.
        let is_known = |slot: &&Slot| slot.offset != LOST || at == 0 || slots[at - 1].offset != LOST;
        let slot = slots.get(at).filter(is_known).copied();
        slot.map(|slot| self.extent.base + u64::from(slot.base)).ok_or_else(|| self.corrupt(index))
    }

    /// The last entry whose base is at most `offset`, which is not less than the first one's.
    pub fn locate(&mut self, offset: u64) -> Result<u64, Failed> {
        let Some(digest) = self.extent.digest() else {
            return Ok(self.extent.locate(offset).unwrap_or(self.extent.first));
        };
        let relative = offset.saturating_sub(self.extent.base);
        let block = digest.block_with(relative);
        let slots = self.load(block)?;
        let within = slots.partition_point(|slot| u64::from(slot.base) <= relative);
        let is_lost = within.checked_sub(1).is_some_and(|at| slots[at].offset == LOST);
        let after = self.extent.first + (block * BLOCK + within) as u64;
        let index = after.min(self.extent.next()).saturating_sub(1);
        if is_lost { Err(self.corrupt(index)) } else { Ok(index) }
    }

    /// How much the entries in `range` hold.
    pub fn size_of(&mut self, range: &Range<u64>) -> Result<Size, Failed> {
        let known = self.extent.size_of(range);
        let (None, Some(digest)) = (known, self.extent.digest()) else {
            return Ok(known.unwrap_or_default());
        };
        let range = self.extent.clamp(range);
        let slots = self.extent.place_of(range.start)..self.extent.place_of(range.end);
        let (mut size, rest) = digest.size_within(slots);
        for Range { mut start, end } in rest {
            while start < end {
                let upto = end.min((start / BLOCK + 1) * BLOCK);
                let part = start % BLOCK..start % BLOCK + (upto - start);
                size = size.plus(Size::of(self.load(start / BLOCK)?.get(part).unwrap_or_default()));
                start = upto;
            }
        }
        Ok(size)
    }

    /// The slots of a block; all of the extent, if they are in memory.
    fn load(&mut self, number: usize) -> Result<&[Slot], Failed> {
        let Some(digest) = self.extent.digest() else {
            return Ok(self.extent.kept().unwrap_or_default());
        };
        if self.block.as_ref().is_none_or(|(loaded, _)| *loaded != number) {
            let place = (self.file.seq, digest.place_of(number).start);
            let cached = self.cache.and_then(|cache| cache.get(place));
            self.block = Some((number, cached.map_or_else(|| self.read(digest, number), Ok)?));
        }
        Ok(self.block.as_ref().map_or_default(|(_, slots)| &**slots))
    }

    fn read(&self, digest: &Digest, number: usize) -> Result<Slots, Failed> {
        let place = digest.place_of(number);
        let mut encoded = vec![0; (place.end - place.start) as usize];
        match self.file.read_exact(&mut encoded, place.start) {
            Ok(()) if digest.is_intact(number, &encoded, self.extent.base) => {
                let slots = digest::decode(&encoded).collect();
                self.keep(digest, number, &slots);
                Ok(slots)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Err(Failed::NotFound(self.file.clone())),
            Err(error) if !is_lost(&error) => {
                Err(Failed::Error(WalError::io("read", &self.file.path)(error)))
            }
            _ => self.scan(digest, number),
        }
    }

    /// Rebuilds the slots from the entries themselves, because the footer is corrupt. Also rebuilds the
    /// blocks after the wanted one, which the caller will probably need next.
    fn scan(&self, digest: &Digest, wanted: usize) -> Result<Slots, Failed> {
        let found = scan(self.file).map_err(Failed::Error)?.groups.remove(&self.group).unwrap_or_default();
        let mut slots = Slots::default();
        for number in digest.blocks().skip(wanted).rev() {
            slots = self.found_in(&found, digest, number);
            // The disk may be able to read these pages later, so do not keep what is missing now.
            if !self.file.is_unreadable_in_part() {
                self.keep(digest, number, &slots);
            }
        }
        Ok(slots)
    }

    /// Returns the slots of a block according to the entries that a scan has `found`. An entry that is itself
    /// corrupt is [`LOST`].
    fn found_in(&self, found: &LogIndex, digest: &Digest, number: usize) -> Slots {
        let Extent { first, base, .. } = *self.extent;
        let mut after = digest.base_of(number).unwrap_or_default();
        let slot = |at: usize| {
            let index = first + at as u64;
            let entry = found.at(index).and_then(|extent| extent.get(index));
            // The scan may have found an older entry at this index.
            let entry = entry.filter(|entry| Some(entry.header.id) == self.extent.id(index));
            let slot = entry.map(|entry| (entry.slot(base), entry.header.count));
            let lost = (Slot { offset: LOST, base: after, len: 0, kind: 0, is_short: false }, 0);
            let (slot, count) = slot.filter(|(slot, _)| slot.base >= after).unwrap_or(lost);
            after = slot.base.saturating_add(count);
            slot
        };
        digest.slots_of(number).map(slot).collect()
    }

    fn keep(&self, digest: &Digest, number: usize, slots: &Slots) {
        if let Some(cache) = self.cache {
            cache.keep((self.file.seq, digest.place_of(number).start), slots);
        }
    }

    fn corrupt(&self, index: u64) -> Failed {
        let (group, file, offset) = (self.group, self.file.path.clone(), self.extent.begin());
        Failed::Error(WalError::Corrupt { group, index, file, offset })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_blocks_of_a_deleted_file_take_no_memory() {
        let (cache, slots) = (SlotCache::new(1 << 20), Slots::default());
        for place in [(1, 9), (2, 0), (2, 9), (3, 0)] {
            cache.keep(place, &slots);
        }
        cache.forget(2);
        assert_eq!(cache.blocks.lock().bytes, 2 * OVERHEAD);
        assert!(cache.get((1, 9)).is_some() && cache.get((3, 0)).is_some());
    }
}
