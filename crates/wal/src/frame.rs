//! The frame: the unit of everything on disk after a file's header page. Pure encoding.
//!
//! ```text
//!  0  header CRC   u32   CRC32C of the file's seed, the frame's offset, and bytes 4..64
//!  4  body CRC     u32   CRC32C of the body and its zero padding
//!  8  body length  u32
//! 12  type         u8
//! 13  kind         u8    the caller's (entries), or flags
//! 14  reserved     u16   zero
//! 16  count        u32   records
//! 20  batch start  u32   offset / 8 of the first frame of the same flush
//! 24  group        u64
//! 32  term         u64
//! 40  leader       u64
//! 48  index        u64
//! 56  base         u64
//! 64  body, zero padding to 8 bytes
//! ```
//!
//! All integers are little-endian. There are two checksums for three reasons. If only the body of a frame is
//! corrupt, the header still gives the frame's group and where the next frame begins. A search for frames
//! after corrupt bytes reads 64 bytes per candidate, whatever length the candidate claims. And the thread
//! that appends can compute the body's checksum before the position of the frame is known. The header's
//! checksum also covers a random salt of the file and the offset: bytes left over from another file, or a
//! frame hidden in a client's record, never pass for a frame.
//!
//! In a segment of format version 5, a small entry that continues the one before it has a *short* header:
//!
//! ```text
//!  0  CRC      u32   the header CRC that a full header would have here, which covers the body CRC
//!  4  fields   u32   body length (bits 0 to 11), records (12 to 23), kind (24 to 31)
//!  8  body, zero padding to 8 bytes
//! ```
//!
//! A read knows the other fields from the index, and a scan from the entry before.

use super::Body;

/// Length of a frame's header in bytes.
pub const HEADER_LEN: usize = 64;

/// Length of a short header in bytes.
pub const SHORT_HEADER_LEN: usize = 8;

/// A short header has this many bits for the length of the body, and as many for the number of records.
const SHORT_BITS: u32 = 12;

/// Frames begin at multiples of this.
pub const ALIGN: u64 = 8;

/// The type of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::FromRepr)]
#[repr(u8)]
pub enum FrameType {
    /// An entry of a group's log.
    Entry = 1,
    /// A vote; `kind` 1: committed.
    Vote = 2,
    /// The commit point: the id of the newest committed entry.
    Committed = 3,
    /// Entries from `index` on are discarded.
    Truncate = 4,
    /// Entries up to the id are purged; the next entry has base `base`.
    Purge = 5,
    /// The group is removed.
    Tombstone = 6,
    /// Application state of the group.
    AppState = 7,
    /// Opens a checkpoint: lists the groups.
    CheckpointHead = 8,
    /// State of one group.
    CheckpointGroup = 9,
    /// Ends a checkpoint: lists the groups again.
    CheckpointTail = 10,
    /// The index of a sealed file, or the summary of that index.
    Footer = 11,
    /// The last frame of a sealed file: `index` is the footer's offset, and `term` that of its summary, or 0.
    /// In a segment, `base` is its origin.
    Trailer = 12,
    /// A mark: everything before this frame is durable. A mark is the first frame of a flush. It may begin on the page
    /// after the place where the flush began; nothing was ever written in the gap. `mark.rs` has the body; it lists the
    /// groups changed by frames after the offset `index`.
    Synced = 13,
}

impl FrameType {
    /// Whether the frame changes one group.
    pub fn is_log(self) -> bool {
        (self as u8) < Self::CheckpointHead as u8
    }

    /// Whether the frame cuts entries off its group's log, so that others may be written at their indexes.
    pub fn is_cut(self) -> bool {
        matches!(self, Self::Truncate | Self::Tombstone)
    }

    /// Whether the frame is part of a checkpoint.
    pub fn is_checkpoint(self) -> bool {
        matches!(self, Self::CheckpointHead | Self::CheckpointGroup | Self::CheckpointTail)
    }
}

/// The header of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    /// CRC32C of the body and its padding.
    pub body_crc: u32,
    /// Length of the body.
    pub len: u32,
    /// The type of the frame.
    pub frame: FrameType,
    /// The caller's tag of an entry, or flags.
    pub kind: u8,
    /// The number of records in an entry.
    pub count: u32,
    /// Offset in the file of the first frame of the same flush.
    pub batch_start: u64,
    /// The group.
    pub group: u64,
    /// The term.
    pub term: u64,
    /// The leader.
    pub leader: u64,
    /// The index.
    pub index: u64,
    /// The base.
    pub base: u64,
    /// Whether the frame has a short header.
    pub is_short: bool,
}

impl Header {
    /// A header of `frame` about `group` with everything else zero and an empty body.
    pub fn new(frame: FrameType, group: u64) -> Self {
        Self {
            body_crc: 0,
            len: 0,
            frame,
            kind: 0,
            count: 0,
            batch_start: 0,
            group,
            term: 0,
            leader: 0,
            index: 0,
            base: 0,
            is_short: false,
        }
    }

    /// A header of `frame` about `group` with this body and everything else zero.
    pub fn with_body(frame: FrameType, group: u64, body: &Body) -> Self {
        Self { len: body.len() as u32, body_crc: body_crc(body), ..Self::new(frame, group) }
    }

    /// Length of the whole frame in the file.
    pub fn frame_len(&self) -> u64 {
        entry_len(self.len, self.is_short)
    }

    /// The end of the frame before this one, which begins at `offset`.
    pub fn end_of_previous(&self, offset: u64) -> u64 {
        if self.frame == FrameType::Synced { self.batch_start } else { offset }
    }

    /// Whether the frame, beginning at `offset`, lies within a file of `file_len` bytes, and its flush did
    /// not begin after it.
    pub fn fits(&self, offset: u64, file_len: u64) -> bool {
        self.batch_start <= offset
            && file_len.checked_sub(offset).is_some_and(|remaining| self.frame_len() <= remaining)
    }

    /// The bytes of the header in a file with `seed`, at `offset`.
    pub fn encode(&self, seed: u32, offset: u64) -> [u8; HEADER_LEN] {
        let mut out = [0; HEADER_LEN];
        out[4..8].copy_from_slice(&self.body_crc.to_le_bytes());
        out[8..12].copy_from_slice(&self.len.to_le_bytes());
        out[12] = self.frame as u8;
        out[13] = self.kind;
        out[16..20].copy_from_slice(&self.count.to_le_bytes());
        out[20..24].copy_from_slice(&((self.batch_start / ALIGN) as u32).to_le_bytes());
        out[24..32].copy_from_slice(&self.group.to_le_bytes());
        out[32..40].copy_from_slice(&self.term.to_le_bytes());
        out[40..48].copy_from_slice(&self.leader.to_le_bytes());
        out[48..56].copy_from_slice(&self.index.to_le_bytes());
        out[56..64].copy_from_slice(&self.base.to_le_bytes());
        let crc = header_crc(&out, seed, offset);
        out[0..4].copy_from_slice(&crc.to_le_bytes());
        out
    }

    /// The header that `bytes` hold, or `None` if they are not a header written at `offset` of a
    /// file with `seed`.
    pub fn decode(bytes: &[u8; HEADER_LEN], seed: u32, offset: u64) -> Option<Self> {
        let frame = FrameType::from_repr(bytes[12])?;
        if bytes[14..16] != [0, 0] || u32_at(bytes, 0) != header_crc(bytes, seed, offset) {
            return None;
        }
        Some(Self {
            body_crc: u32_at(bytes, 4),
            len: u32_at(bytes, 8),
            frame,
            kind: bytes[13],
            count: u32_at(bytes, 16),
            batch_start: u64::from(u32_at(bytes, 20)) * ALIGN,
            group: u64_at(bytes, 24),
            term: u64_at(bytes, 32),
            leader: u64_at(bytes, 40),
            index: u64_at(bytes, 48),
            base: u64_at(bytes, 56),
            is_short: false,
        })
    }

    /// Whether this entry can have a short header if it follows the entry `previous`.
    pub fn can_be_short_after(&self, previous: &Self) -> bool {
        let implied = previous.successor();
        implied.is_some_and(|it| {
            (it.term, it.leader, it.index, it.base) == (self.term, self.leader, self.index, self.base)
        }) && (self.len | self.count) >> SHORT_BITS == 0
    }

    /// The bytes of the short header in a file with `seed`, at `offset`.
    pub fn encode_short(&self, seed: u32, offset: u64) -> [u8; SHORT_HEADER_LEN] {
        let crc = u32_at(&Self { batch_start: offset, ..*self }.encode(seed, offset), 0);
        let fields = self.len | self.count << SHORT_BITS | u32::from(self.kind) << (2 * SHORT_BITS);
        (u64::from(fields) << 32 | u64::from(crc)).to_le_bytes()
    }

    /// The header that `bytes` stand for if they are a short header after the entry `previous`. It is unverified and
    /// lacks the body's checksum: the caller computes that, and compares `bytes` with [`Self::encode_short`].
    pub fn decode_short(bytes: [u8; SHORT_HEADER_LEN], previous: &Self, offset: u64) -> Option<Self> {
        let (fields, mask) = ((u64::from_le_bytes(bytes) >> 32) as u32, (1 << SHORT_BITS) - 1);
        let (len, count, kind) =
            (fields & mask, fields >> SHORT_BITS & mask, (fields >> (2 * SHORT_BITS)) as u8);
        Some(Self { len, count, kind, batch_start: offset, is_short: true, ..previous.successor()? })
    }

    /// The header of an entry that continues this one. `None` if this is no entry.
    fn successor(&self) -> Option<Self> {
        let (index, base) = (self.index.checked_add(1)?, self.base.checked_add(self.count.into())?);
        (self.frame == FrameType::Entry).then_some(Self { index, base, ..*self })
    }
}

fn header_crc(bytes: &[u8; HEADER_LEN], seed: u32, offset: u64) -> u32 {
    let place = crc32c::crc32c_append(seed, &offset.to_le_bytes());
    crc32c::crc32c_append(place, &bytes[4..])
}

fn u32_at(bytes: &[u8; HEADER_LEN], at: usize) -> u32 {
    u32::from_le_bytes(std::array::from_fn(|i| bytes[at + i]))
}

fn u64_at(bytes: &[u8; HEADER_LEN], at: usize) -> u64 {
    u64::from_le_bytes(std::array::from_fn(|i| bytes[at + i]))
}

/// Length of a frame with a body of `body_len` bytes.
pub fn frame_len(body_len: usize) -> u64 {
    (HEADER_LEN as u64 + body_len as u64).next_multiple_of(ALIGN)
}

/// Length of a full or a short header.
pub fn header_len(is_short: bool) -> usize {
    if is_short { SHORT_HEADER_LEN } else { HEADER_LEN }
}

/// Length of a frame with a body of `body_len` bytes, and a full or a short header.
pub fn entry_len(body_len: u32, is_short: bool) -> u64 {
    header_len(is_short) as u64 + u64::from(body_len).next_multiple_of(ALIGN)
}

/// The zero bytes after a body of `body_len` bytes.
pub fn padding(body_len: usize) -> &'static [u8] {
    const ZEROS: [u8; ALIGN as usize] = [0; ALIGN as usize];
    &ZEROS[..(frame_len(body_len) - HEADER_LEN as u64) as usize - body_len]
}

/// CRC32C of a body and its padding, without gathering it.
pub fn body_crc(body: &Body) -> u32 {
    crc32c::crc32c_append(body.checksum(), padding(body.len()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use proptest::prelude::*;

    fn header() -> Header {
        Header {
            body_crc: 7,
            len: 13,
            frame: FrameType::Purge,
            kind: 3,
            count: 99,
            batch_start: 4096,
            group: 1,
            term: 2,
            leader: 3,
            index: u64::MAX,
            base: 5,
            is_short: false,
        }
    }

    #[test]
    fn a_header_survives_the_round_trip() {
        assert_eq!(Header::decode(&header().encode(9, 4160), 9, 4160), Some(header()));
    }

    #[test]
    fn a_header_is_bound_to_its_file_and_its_place() {
        let bytes = header().encode(9, 4160);
        assert_eq!(Header::decode(&bytes, 8, 4160), None);
        assert_eq!(Header::decode(&bytes, 9, 4168), None);
    }

    #[test]
    fn a_short_header_is_implied_by_the_entry_before_and_bound_to_all_its_fields() {
        let previous = Header { frame: FrameType::Entry, index: 9, ..header() };
        let next =
            Header { index: 10, base: 104, len: 4095, count: 4095, kind: 255, is_short: true, ..previous };
        assert!(next.can_be_short_after(&previous));
        let bytes = next.encode_short(9, 4096);
        assert_eq!(Header::decode_short(bytes, &previous, 4096), Some(next));
        for other in [
            Header { term: 7, ..next },
            Header { leader: 7, ..next },
            Header { index: 7, ..next },
            Header { base: 7, ..next },
            Header { len: 4096, ..next },
            Header { count: 4096, ..next },
        ] {
            assert!(!other.can_be_short_after(&previous));
            assert_ne!(other.encode_short(9, 4096), bytes);
        }
        assert_ne!(Header { body_crc: 8, ..next }.encode_short(9, 4096), bytes);
        assert!(next.encode_short(8, 4096) != bytes && next.encode_short(9, 4104) != bytes);
    }

    #[test]
    fn zeros_are_no_header() {
        assert_eq!(Header::decode(&[0; HEADER_LEN], 0, 0), None);
    }

    proptest! {
        #[test]
        fn a_flipped_bit_spoils_a_header(bit in 0..HEADER_LEN * 8, seed: u32) {
            let mut bytes = header().encode(seed, 4160);
            bytes[bit / 8] ^= 1 << (bit % 8);
            prop_assert_eq!(Header::decode(&bytes, seed, 4160), None);
        }

        #[test]
        fn the_crc_of_a_rope_is_that_of_its_bytes(
            chunks in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..20), 0..5),
        ) {
            let rope = Body::from(chunks.into_iter().map(Bytes::from).collect::<Vec<_>>());
            prop_assert_eq!(body_crc(&rope), body_crc(&Body::from(rope.to_bytes())));
            prop_assert_eq!(body_crc(&rope), body_crc(&rope.clone().with_checksum()));
            prop_assert_eq!(frame_len(rope.len()) % ALIGN, 0);
        }
    }
}
