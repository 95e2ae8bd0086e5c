//! The digest of slots that are in a footer: some bytes in memory for each block of slots, enough to find, read and
//! verify one block without the others. Pure encoding.

use std::ops::Range;

use bytes::{BufMut, BytesMut};
use smallvec::SmallVec;

use super::codec::{Cursor, put_varint};
use super::extent::{Size, Slot};
use super::frame::{ALIGN, HEADER_LEN};

/// The number of slots in a block. Slots are read back a block at a time.
pub const BLOCK: usize = if cfg!(test) { 3 } else { 2048 };
/// Length of a slot in a footer.
pub const SLOT: usize = 13;
/// The bit in a slot's length that marks a short header. No body is that long.
const SHORT: u32 = 1 << 31;

/// The digest of the slots of one extent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Digest {
    /// The offset of the first slot in the file.
    at: u64,
    /// The number of slots.
    pub count: usize,
    /// Where the first entry's frame begins, as its slot says.
    pub begin: u32,
    /// Base after the last entry.
    pub end: u64,
    /// The blocks; the last may be shorter than [`BLOCK`].
    blocks: SmallVec<Block, 1>,
}

/// The digest of a block.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Block {
    /// Base of the first entry, relative to the extent's.
    base: u32,
    /// CRC32C of the slots as they are in the footer.
    crc: u32,
    /// The size of the entries.
    size: Size,
}

impl Digest {
    /// Returns the digest of the `encoded` slots that lie at offset `at`. They belong to an extent with
    /// `base` at its first entry and `end` after its last one. Returns `None` if the slots are not what the
    /// index relies on: there is at least one, and the bases ascend from 0 and stay within the extent.
    pub fn of(encoded: &[u8], at: u64, base: u64, end: u64) -> Option<Self> {
        Self::of_slots(&decode(encoded).collect::<Vec<_>>(), encoded, at, base, end)
    }

    /// Like [`Self::of`], for a caller that has the slots in both forms.
    pub fn of_slots(slots: &[Slot], encoded: &[u8], at: u64, base: u64, end: u64) -> Option<Self> {
        let (first, last) = (slots.first()?, slots.last()?);
        let sane = first.base == 0
            && u64::from(last.base) <= end.checked_sub(base)?
            && slots.is_sorted_by_key(|slot| slot.base);
        let blocks = slots.chunks(BLOCK).zip(encoded.chunks(BLOCK * SLOT)).map(|(slots, part)| Block {
            base: slots[0].base,
            crc: crc32c::crc32c(part),
            size: Size::of(slots),
        });
        sane.then(|| Self { at, count: slots.len(), begin: first.offset, end, blocks: blocks.collect() })
    }

    /// Encodes the digest of an extent that begins at `base`. Summaries store this encoding.
    pub fn pack(&self, base: u64, out: &mut impl BufMut) {
        for number in [self.at, self.count as u64, self.begin.into(), self.end - base] {
            put_varint(out, number);
        }
        for (number, Block { base, crc, size }) in self.blocks.iter().enumerate() {
            if number > 0 {
                put_varint(out, u64::from(*base));
            }
            out.put_u32_le(*crc);
            put_varint(out, size.bodies);
            // The padding if all headers are full, and otherwise the headers too, which are more than any padding.
            let (overhead, slots) = (size.frames - size.bodies, self.slots_of(number).len() as u64);
            put_varint(out, overhead.checked_sub(slots * HEADER_LEN as u64).unwrap_or(overhead));
        }
    }

    /// Decodes what [`pack`](Self::pack) has written. `None` unless some slots can have this digest.
    pub fn unpack(base: u64, cursor: &mut Cursor<'_>) -> Option<Self> {
        let (at, count) = (cursor.varint()?, u32::try_from(cursor.varint()?).ok()? as usize);
        let (begin, records) = (cursor.varint()?.try_into().ok()?, cursor.varint()?);
        at.checked_add((count * SLOT) as u64)?;
        let mut digest = Self { at, count, begin, end: base.checked_add(records)?, blocks: SmallVec::new() };
        for number in 0..count.div_ceil(BLOCK) {
            let base = if number > 0 { cursor.varint()?.try_into().ok()? } else { 0 };
            let (crc, bodies, overhead) = (cursor.u32()?, cursor.varint()?, cursor.varint()?);
            let slots = digest.slots_of(number).len() as u64;
            if bodies > slots * u64::from(u32::MAX) || overhead >= slots * HEADER_LEN as u64 {
                return None;
            }
            let headers = if overhead < slots * ALIGN { slots * HEADER_LEN as u64 } else { 0 };
            let size = Size { bodies, frames: bodies + overhead + headers };
            digest.blocks.push(Block { base, crc, size });
        }
        let ascends = digest.blocks.is_sorted_by_key(|block| block.base);
        (ascends && u64::from(digest.blocks.last()?.base) <= records).then_some(digest)
    }

    /// The size of all entries.
    pub fn size(&self) -> Size {
        self.blocks.iter().map(|block| block.size).sum()
    }

    /// The numbers of the blocks.
    pub fn blocks(&self) -> Range<usize> {
        0..self.blocks.len()
    }

    /// Which slots are in the block.
    pub fn slots_of(&self, block: usize) -> Range<usize> {
        block * BLOCK..self.count.min((block + 1) * BLOCK)
    }

    /// Where the block lies in the file.
    pub fn place_of(&self, block: usize) -> Range<u64> {
        let Range { start, end } = self.slots_of(block);
        self.at + (start * SLOT) as u64..self.at + (end * SLOT) as u64
    }

    /// Whether the slots end at or before this offset of the file.
    pub fn lies_before(&self, offset: u64) -> bool {
        self.at + (self.count * SLOT) as u64 <= offset
    }

    /// Whether these are the bytes of the block, in an extent that begins at `base`. The order of the slots is
    /// checked too, because start-up has not read those of a summary.
    pub fn is_intact(&self, block: usize, encoded: &[u8], base: u64) -> bool {
        let after = self.base_of(block + 1).map_or(self.end - base, u64::from);
        self.blocks.get(block).is_some_and(|known| known.crc == crc32c::crc32c(encoded))
            && decode(encoded).next().map(|slot| slot.base) == self.base_of(block)
            && decode(encoded).map(|slot| u64::from(slot.base)).chain([after]).is_sorted()
    }

    /// The relative base of the first entry in the block.
    pub fn base_of(&self, block: usize) -> Option<u32> {
        self.blocks.get(block).map(|block| block.base)
    }

    /// The last block whose first entry has at most this relative base.
    pub fn block_with(&self, base: u64) -> usize {
        self.blocks.partition_point(|block| u64::from(block.base) <= base).saturating_sub(1)
    }

    /// Returns the size of the blocks that lie entirely within `slots`, and the slots that are left over
    /// before and after them.
    pub fn size_within(&self, slots: Range<usize>) -> (Size, [Range<usize>; 2]) {
        let start = slots.start.div_ceil(BLOCK);
        let end = if slots.end == self.count { self.blocks.len() } else { slots.end / BLOCK };
        let Some(whole) = self.blocks.get(start..end).filter(|whole| !whole.is_empty()) else {
            return (Size::default(), [slots, 0..0]);
        };
        let size = whole.iter().map(|block| block.size).sum();
        (size, [slots.start..start * BLOCK, self.count.min(end * BLOCK)..slots.end])
    }
}

/// Writes slots as they are in a footer.
pub fn encode(slots: &[Slot], out: &mut BytesMut) {
    let start = out.len();
    out.resize(start + slots.len() * SLOT, 0);
    for (bytes, slot) in out[start..].as_chunks_mut::<SLOT>().0.iter_mut().zip(slots) {
        let len = slot.len | if slot.is_short { SHORT } else { 0 };
        [bytes[0], bytes[1], bytes[2], bytes[3]] = slot.offset.to_le_bytes();
        [bytes[4], bytes[5], bytes[6], bytes[7]] = slot.base.to_le_bytes();
        [bytes[8], bytes[9], bytes[10], bytes[11]] = len.to_le_bytes();
        bytes[12] = slot.kind;
    }
}

/// Reads slots as they are in a footer.
pub fn decode(encoded: &[u8]) -> impl Iterator<Item = Slot> {
    encoded.as_chunks::<SLOT>().0.iter().map(|slot| {
        let number = |at: usize| u32::from_le_bytes(std::array::from_fn(|i| slot[at + i]));
        let (len, is_short) = (number(8) & !SHORT, number(8) & SHORT != 0);
        Slot { offset: number(0), base: number(4), len, kind: slot[12], is_short }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Slots of one record each, with bodies of 0, 1, 2, … bytes. From the second block on, some have short headers.
    fn slots(count: u32) -> Vec<Slot> {
        (0..count).map(|n| Slot { offset: 512 + 9 * n, base: n, len: n, kind: 1, is_short: n >= 5 }).collect()
    }

    fn digest(slots: &[Slot], end: u64) -> Option<Digest> {
        let mut encoded = BytesMut::new();
        encode(slots, &mut encoded);
        assert_eq!(decode(&encoded).collect::<Vec<_>>(), slots);
        Digest::of(&encoded, 1000, 50, end)
    }

    #[test]
    fn sizes_are_known_of_whole_blocks() {
        let slots = slots(3 * BLOCK as u32 + 1);
        let digest = digest(&slots, 100).unwrap();
        for start in 0..slots.len() {
            for end in start..=slots.len() {
                let (size, rest) = digest.size_within(start..end);
                assert!(rest.iter().all(|rest| rest.len() < 2 * BLOCK));
                let rest = rest.map(|rest| Size::of(&slots[rest]));
                let sum: Size = [size].into_iter().chain(rest).sum();
                assert_eq!(sum, Size::of(&slots[start..end]), "{start}..{end}");
            }
        }
    }

    #[test]
    fn a_digest_survives_the_round_trip_with_full_and_short_headers() {
        let (digest, mut packed) = (digest(&slots(3 * BLOCK as u32 + 1), 100).unwrap(), Vec::new());
        digest.pack(50, &mut packed);
        assert_eq!(Digest::unpack(50, &mut Cursor::new(&packed)), Some(digest));
    }

    #[test]
    fn slots_that_make_no_sense_have_no_digest() {
        let swapped = |one: usize, other: usize| {
            let mut slots = slots(3 * BLOCK as u32);
            slots.swap(one, other);
            slots
        };
        assert!(digest(&slots(5), 54).is_some());
        assert!(digest(&slots(5), 53).is_none(), "the last begins behind the end");
        assert!(digest(&[], 100).is_none());
        assert!(digest(&slots(5)[1..], 100).is_none(), "the first has a relative base");
        assert!(digest(&swapped(BLOCK - 1, BLOCK), 100).is_none());
        assert!(digest(&swapped(BLOCK, BLOCK + 1), 100).is_none());
    }
}
