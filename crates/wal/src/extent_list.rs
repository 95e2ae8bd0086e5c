//! The extents of a log, in little memory. Pure.
//!
//! A busy group has an extent in every WAL file, so a terabyte of a thousand groups has millions. All but the
//! newest are therefore encoded in *packs*, at about 20 bytes each, and decoded when they are needed. A pack has either
//! extents in WAL files or extents in segments, so that work on one kind skips the other. The [totals](super::usage) share
//! the packs.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use super::codec::Cursor;
use super::extent::{DeltaCodec, Extent, Size};
use super::segment::is_segment;

/// The most extents in a pack.
const PACK: usize = if cfg!(test) { 2 } else { 64 };

/// Extents in the order of their entries.
#[derive(Clone, Debug, Default)]
pub struct ExtentList {
    packs: VecDeque<Arc<Pack>>,
    /// The extents after those in the packs: the last one, and all from the first whose slots are in memory.
    tail: VecDeque<Extent>,
}

/// Consecutive extents, encoded.
#[derive(Clone, Debug)]
pub struct Pack {
    /// Index and base of the first entry.
    first: u64,
    base: u64,
    len: usize,
    has_segments: bool,
    /// The size of all entries; `None` if only the disk knows it.
    size: Option<Size>,
    encoder: DeltaCodec,
    bytes: Vec<u8>,
}

impl Pack {
    fn starting_at(&Extent { file, first, base, .. }: &Extent) -> Self {
        Self {
            first,
            base,
            len: 0,
            has_segments: is_segment(file),
            size: Some(Size::default()),
            encoder: DeltaCodec::default(),
            bytes: Vec::new(),
        }
    }

    /// The index of the first entry.
    pub fn first(&self) -> u64 {
        self.first
    }

    fn next(&self) -> u64 {
        self.encoder.next()
    }

    /// Decodes the extents.
    pub fn extents(&self) -> impl Iterator<Item = Extent> {
        let (mut decoder, mut cursor) = (DeltaCodec::default(), Cursor::new(&self.bytes));
        std::iter::from_fn(move || decoder.decode(&mut cursor))
    }
}

impl ExtentList {
    /// The extents, in order.
    pub fn iter(&self) -> impl Iterator<Item = Cow<'_, Extent>> {
        self.packs
            .iter()
            .flat_map(|pack| pack.extents())
            .map(Cow::Owned)
            .chain(self.tail.iter().map(Cow::Borrowed))
    }

    /// The extents, the last one first.
    pub fn newest_first(&self) -> impl Iterator<Item = Cow<'_, Extent>> {
        let packed = self.packs.iter().flat_map(|pack| pack.extents().collect::<Vec<_>>());
        packed.map(Cow::Owned).chain(self.tail.iter().map(Cow::Borrowed)).rev()
    }

    /// The extents in WAL files that have entries from index `from` on, in order.
    pub fn in_wal_files(&self, from: u64) -> impl Iterator<Item = Cow<'_, Extent>> {
        self.of_kind(false, from)
    }

    /// The extents in segments, in order.
    pub fn in_segments(&self) -> impl Iterator<Item = Cow<'_, Extent>> {
        self.of_kind(true, 0)
    }

    fn of_kind(&self, segments: bool, from: u64) -> impl Iterator<Item = Cow<'_, Extent>> {
        let packs = self
            .packs
            .range(self.packs_with(&(from..u64::MAX)))
            .filter(move |pack| pack.has_segments == segments);
        let all =
            packs.flat_map(|pack| pack.extents()).map(Cow::Owned).chain(self.tail.iter().map(Cow::Borrowed));
        all.filter(move |extent| is_segment(extent.file) == segments && extent.next() > from)
    }

    /// The packs, in order. One that is shared never changes.
    pub fn packs(&self) -> impl Iterator<Item = &Arc<Pack>> {
        self.packs.iter()
    }

    /// The extents that are not packed. They include all whose slots are in memory.
    pub fn unpacked(&self) -> impl Iterator<Item = &Extent> {
        self.tail.iter()
    }

    /// The range from the first entry to the last.
    pub fn range(&self) -> Option<Range<u64>> {
        Some(self.packs.front().map_or(self.tail.front()?.first, |pack| pack.first)..self.tail.back()?.next())
    }

    /// The last extent.
    pub fn last_mut(&mut self) -> Option<&mut Extent> {
        self.tail.back_mut()
    }

    /// Adds an extent after the others.
    pub fn push(&mut self, extent: Extent) {
        // Most lists never have more than two extents here, and a node may have a hundred thousand lists.
        if self.tail.len() < 2 {
            self.tail.reserve_exact(1);
        }
        self.tail.push_back(extent);
        self.pack(1);
    }

    /// The last extent for whose first index and base `is_reached` holds. It must hold for all before it.
    pub fn last_where(&self, is_reached: impl Fn(u64, u64) -> bool) -> Option<Cow<'_, Extent>> {
        let holds = |extent: &Extent| is_reached(extent.first, extent.base);
        if let Some(at) = self.tail.partition_point(holds).checked_sub(1) {
            return Some(Cow::Borrowed(&self.tail[at]));
        }
        let at = self.packs.partition_point(|pack| is_reached(pack.first, pack.base)).checked_sub(1)?;
        self.packs[at].extents().take_while(holds).last().map(Cow::Owned)
    }

    /// See [`LogIndex::size_of`](super::index::LogIndex::size_of).
    pub fn size_of(&self, range: &Range<u64>) -> (Size, Vec<Extent>) {
        let (mut size, mut unknown) = (Size::default(), Vec::new());
        let mut size_of = |extent: &Extent| {
            extent.size_of(range).unwrap_or_else(|| {
                unknown.push(extent.clone());
                Size::default()
            })
        };
        for pack in self.packs.range(self.packs_with(range)) {
            let whole = pack.size.filter(|_| range.start <= pack.first && pack.next() <= range.end);
            size = size.plus(whole.unwrap_or_else(|| pack.extents().map(|extent| size_of(&extent)).sum()));
        }
        (size.plus(self.tail.iter().map(size_of).sum()), unknown)
    }

    /// Lets `change` replace consecutive extents, among which are all that have entries in `range`.
    pub fn edit<T>(&mut self, range: &Range<u64>, change: impl FnOnce(&mut VecDeque<Extent>) -> T) -> T {
        let Range { start, end } = self.packs_with(range);
        let mut later = Self::default();
        if end < self.packs.len() {
            later = Self { packs: self.packs.split_off(end), tail: std::mem::take(&mut self.tail) };
        }
        self.unpack_from(start);
        let result = change(&mut self.tail);
        if !later.packs.is_empty() {
            self.pack(0);
            if !self.tail.is_empty() {
                later.unpack_from(0);
            }
            self.packs.append(&mut later.packs);
            self.tail.append(&mut later.tail);
        } else if self.tail.is_empty() {
            self.unpack_from(self.packs.len().saturating_sub(1));
        }
        self.pack(1);
        self.tail.shrink_to(2);
        result
    }

    /// The positions of the packs with entries in `range`.
    fn packs_with(&self, range: &Range<u64>) -> Range<usize> {
        let start = self.packs.partition_point(|pack| pack.next() <= range.start);
        start..self.packs.partition_point(|pack| pack.first < range.end).max(start)
    }

    fn unpack_from(&mut self, position: usize) {
        if position < self.packs.len() {
            self.tail = self
                .packs
                .range(position..)
                .flat_map(|pack| pack.extents())
                .chain(self.tail.drain(..))
                .collect();
            self.packs.truncate(position);
        }
    }

    /// Moves extents from the tail to the packs, but not the last `spared` ones.
    fn pack(&mut self, spared: usize) {
        while self.tail.len() > spared
            && let Some(extent) = self.tail.front()
            && let Some(digest) = extent.digest()
        {
            let open = self
                .packs
                .pop_back_if(|pack| pack.len < PACK && pack.has_segments == is_segment(extent.file));
            let mut open = open.unwrap_or_else(|| Arc::new(Pack::starting_at(extent)));
            let pack = Arc::make_mut(&mut open);
            pack.encoder.encode(extent, digest, &mut pack.bytes);
            pack.size = pack.size.zip(extent.size_of(&(0..u64::MAX))).map(|(sum, size)| sum.plus(size));
            pack.len += 1;
            if pack.len == PACK {
                // A copy, because allocators keep the whole block of a vector that shrinks by less than half.
                pack.bytes = Vec::from(&pack.bytes[..]);
            }
            self.packs.reserve_exact(1);
            self.packs.push_back(open);
            self.tail.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::extent::Located;
    use crate::footer::FooterBuilder;
    use crate::{EntryHeader, LogId};

    /// An extent of entries with 16 records of 1 KB each, whose slots are in memory.
    fn extent(file: u64, entries: Range<u64>, term: impl Fn(u64) -> u64) -> Extent {
        let mut extent = Extent::empty(file, entries.start, 16 * entries.start);
        for index in entries {
            let id = LogId { term: term(index), leader: 3, index };
            let header = EntryHeader { id, kind: 1, base: 16 * index, count: 16, body_len: 16_003 };
            extent.push(&Located { file, offset: 1 << 20, header, is_short: false });
        }
        extent
    }

    fn sealed(mut extent: Extent) -> Extent {
        extent.move_slots_to_footer(FooterBuilder::new(250 << 20).add(1, &extent).unwrap());
        extent
    }

    #[test]
    fn an_extent_that_continues_the_one_before_takes_at_most_20_bytes() {
        let (mut codec, mut bytes, first) = (DeltaCodec::default(), Vec::new(), 1 << 40);
        for file in 9000..9002 {
            let extent = sealed(extent(file, first + 3 * file..first + 3 * file + 3, |_| 7));
            bytes.clear();
            codec.encode(&extent, extent.digest().unwrap(), &mut bytes);
        }
        assert!(bytes.len() <= 20, "{}", bytes.len());
    }

    proptest! {
        #[test]
        fn the_list_behaves_like_a_plain_one(
            shapes in prop::collection::vec((any::<u64>(), 0..2_u64, 1..8_u64), 0..14),
            edits in prop::collection::vec((0..70_u64, 1..20_u64, 0..5), 1..8),
        ) {
            let (mut list, mut plain, mut next) = (ExtentList::default(), VecDeque::new(), 0);
            for (file, gap, len) in shapes {
                let extent = sealed(extent(file, next + gap..next + gap + len, |index| index / 9));
                next = extent.next();
                list.push(extent.clone());
                plain.push_back(extent);
            }
            for (start, len, action) in edits {
                let range = start..start + len;
                let change = |all: &mut VecDeque<Extent>| all.retain_mut(|one| {
                    let fresh = extent(1, one.first..one.next(), |_| 1);
                    match action {
                        _ if one.clamp(&range).is_empty() => {}
                        0 => return false,
                        1 => one.truncate(one.first + 1),
                        2 if one.digest().is_some() => one.count(one.clamp(&range), Size { bodies: 1, frames: 72 }),
                        3 => *one = fresh,
                        _ => *one = sealed(fresh),
                    }
                    true
                });
                list.edit(&range, change);
                change(&mut plain);
                prop_assert!(list.iter().eq(plain.iter().map(Cow::Borrowed)));
                prop_assert!(list.newest_first().eq(plain.iter().rev().map(Cow::Borrowed)));
                prop_assert_eq!(list.range(), plain.front().zip(plain.back()).map(|(a, z)| a.first..z.next()));
                prop_assert!(list.tail.len() <= 1 || list.tail[0].digest().is_none());
                let found = list.last_where(|first, _| first <= start);
                prop_assert_eq!(found.as_deref(), plain.iter().rfind(|one| one.first <= start));
                for range in [range.clone(), 0..u64::MAX] {
                    let size = plain.iter().filter_map(|one| one.size_of(&range)).sum();
                    let unknown = plain.iter().filter(|one| one.size_of(&range).is_none()).cloned().collect();
                    prop_assert_eq!(list.size_of(&range), (size, unknown));
                }
            }
        }
    }
}
