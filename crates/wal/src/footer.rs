//! The footer of a sealed file: which entries of which groups lie where. Pure encoding.
//!
//! The footer lists the entries that were live when the file was sealed. With the footers of the older files
//! and the checkpoint of the newest, start-up knows where every entry is without reading one.
//!
//! A footer has a slot for each entry, which start-up needs only to compute the [`Digest`]. A large footer is
//! therefore followed by its *summary*: a second footer frame, with the digests in place of the slots. The summary
//! is optional. Without an intact one, start-up reads the footer.

use bytes::{BufMut, Bytes, BytesMut};
use smallvec::SmallVec;

use super::codec::Cursor;
use super::digest::{self, Digest, SLOT};
use super::extent::{Extent, Run};
use super::frame::HEADER_LEN;
use super::{Body, GroupId};

const RUN: usize = 8 * 3;
/// The bytes before the slots of an extent with one run.
const USUAL_HEAD: usize = 8 * 4 + 4 + RUN + 4;
/// A smaller footer gets no summary, because reading it takes no longer.
const MIN_SUMMARISED: usize = 16 << 10;

/// How a footer frame describes the entries of an extent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// By their slots.
    Full,
    /// By the digest of the slots.
    Summary,
}

/// The body of the footer frame.
#[derive(Debug)]
pub struct FooterBuilder {
    out: BytesMut,
    summary: BytesMut,
    /// Where the body begins in the file.
    at: u64,
}

impl FooterBuilder {
    /// The footer of a file whose frames end at `end`.
    pub fn new(end: u64) -> Self {
        Self { out: BytesMut::new(), summary: BytesMut::new(), at: end + HEADER_LEN as u64 }
    }

    /// Allocates memory for about this many extents and entries. Growing a large footer takes longer than writing it.
    pub fn reserve(&mut self, extents: usize, entries: usize) {
        self.out.reserve(extents * USUAL_HEAD + entries * SLOT);
    }

    /// Adds an extent of `group`. Returns the digest that replaces the slots in memory once the footer is
    /// durable. If the slots are not in memory, returns `None` and adds nothing.
    pub fn add(&mut self, group: GroupId, extent: &Extent) -> Option<Digest> {
        let slots = extent.kept()?;
        let out = &mut self.out;
        put_head(group, extent, out);
        out.put_u32_le(slots.len() as u32);
        let at = out.len();
        digest::encode(slots, out);
        let digest = Digest::of_slots(slots, &out[at..], self.at + at as u64, extent.base, extent.end())?;
        put_summary(group, extent, &digest, &mut self.summary);
        Some(digest)
    }

    /// The body of the summary, if it spares start-up enough reading.
    pub fn summary(&self) -> Option<Body> {
        let pays = self.out.len() >= MIN_SUMMARISED.max(2 * self.summary.len());
        pays.then(|| self.summary.clone().freeze().into())
    }

    /// The finished body.
    pub fn finish(self) -> Body {
        self.out.freeze().into()
    }
}

/// Writes an extent as a summary has it.
pub fn put_summary(group: GroupId, extent: &Extent, digest: &Digest, out: &mut impl BufMut) {
    put_head(group, extent, out);
    digest.pack(extent.base, out);
}

/// Writes the fields that both forms have.
fn put_head(group: GroupId, extent: &Extent, out: &mut impl BufMut) {
    out.put_slice([group, extent.first, extent.base, extent.end()].map(u64::to_le_bytes).as_flattened());
    out.put_u32_le(extent.runs().len() as u32);
    for run in extent.runs() {
        out.put_slice([run.first, run.term, run.leader].map(u64::to_le_bytes).as_flattened());
    }
}

/// Reads the body of the footer of `file`, which begins at `at`. `None` if it is malformed.
pub fn decode(body: &Bytes, at: u64, file: u64, form: Form) -> Option<Vec<(GroupId, Extent)>> {
    let end = at + body.len() as u64;
    let mut cursor = Cursor::new(body);
    let mut extents = Vec::new();
    while let Some(group) = cursor.u64() {
        extents.push((group, decode_extent(&mut cursor, end, file, form)?));
    }
    cursor.rest().is_empty().then_some(extents)
}

/// Reads an extent of a footer whose body ends at `end`. Returns `None` unless the extent is what the index
/// relies on: it has entries and a run that begins with the first of them, runs and bases ascend, and nothing
/// overflows.
fn decode_extent(cursor: &mut Cursor<'_>, end: u64, file: u64, form: Form) -> Option<Extent> {
    let (first, base, end_base) = (cursor.u64()?, cursor.u64()?, cursor.u64()?);
    let count = cursor.count(RUN)?;
    let mut runs = SmallVec::<Run, 1>::with_capacity(count);
    for _ in 0..count {
        runs.push(Run { first: cursor.u64()?, term: cursor.u64()?, leader: cursor.u64()? });
    }
    let digest = match form {
        Form::Full => {
            let count = cursor.count(SLOT)?;
            let at = end - cursor.left() as u64;
            Digest::of(cursor.bytes(count * SLOT)?, at, base, end_base)?
        }
        Form::Summary => {
            Digest::unpack(base, cursor).filter(|digest| digest.end == end_base && digest.lies_before(end))?
        }
    };
    let sane = runs.first()?.first == first
        && runs.is_sorted_by(|a, b| a.first < b.first)
        && first.checked_add(digest.count as u64).is_some();
    sane.then(|| Extent::filed(file, first, base, runs, digest))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::extent::Located;
    use crate::{EntryHeader, LogId};
    use proptest::prelude::*;

    /// Two entries, written in two terms.
    fn extent() -> Extent {
        let mut extent = Extent::empty(4, 10, 100);
        for (index, term, base, count) in [(10, 1, 100, 4), (11, 2, 104, 6)] {
            let id = LogId { term, leader: 2, index };
            let header = EntryHeader { id, kind: term as u8, base, count, body_len: 9 };
            extent.push(&Located { file: 4, offset: 4096 + 80 * index, header, is_short: false });
        }
        extent
    }

    #[test]
    fn extents_survive_the_round_trip_and_their_slots_stay_in_the_footer() {
        let mut footer = FooterBuilder::new(5000);
        let filed = [7, 8].map(|group| {
            let mut extent = extent();
            extent.move_slots_to_footer(footer.add(group, &extent).unwrap());
            (group, extent)
        });
        assert!(footer.add(9, &filed[0].1).is_none(), "its slots are not in memory");
        assert_eq!(decode(&footer.summary.clone().freeze(), 9000, 4, Form::Summary).unwrap(), filed);
        let body = footer.finish().to_bytes();
        let found = decode(&body, 5064, 4, Form::Full).unwrap();
        assert_eq!(found, filed);
        assert!(found.iter().all(|(_, found)| found.is_like(&extent())));
        let place = found[1].1.digest().unwrap().place_of(0);
        let slots = &body[(place.start - 5064) as usize..(place.end - 5064) as usize];
        assert!(digest::decode(slots).eq(extent().kept().unwrap().iter().copied()));
    }

    proptest! {
        #[test]
        fn hostile_bytes_never_panic(
            patches in proptest::collection::vec((any::<usize>(), any::<u8>()), 0..8), cut: usize,
            form in proptest::sample::select(&[Form::Full, Form::Summary][..]),
        ) {
            let mut footer = FooterBuilder::new(0);
            footer.add(7, &extent());
            let mut bytes = if form == Form::Full { footer.out } else { footer.summary }.to_vec();
            for (at, byte) in patches {
                let at = at % bytes.len();
                bytes[at] = byte;
            }
            bytes.truncate(cut % (bytes.len() + 1));
            for (_, extent) in decode(&Bytes::from(bytes), 64, 4, form).unwrap_or_default() {
                prop_assert!(extent.next() > extent.first && extent.id(extent.first).is_some());
            }
        }
    }
}
