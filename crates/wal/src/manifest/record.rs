//! The records of the manifest. Pure encoding.
//!
//! ```text
//!  0  CRC32C   u32   of bytes 4..64
//!  4  type     u32   1 tail, 2 sealed WAL file, 3 segment, 4 removed file
//!  8  flag     u32   tail: closed; WAL file: deleted; segment: rewritten
//! 12  seed     u32   of the file's checksums, which distinguishes it from other files with its number
//! 16  file     u64   its number
//! 24  end      u64   WAL file: where its frames end; segment: its length
//! 32  group, first index, index after the last, origin: u64 each, of a segment
//! ```
//!
//! A record lies within one sector, so a crash leaves either all of it or none.

use std::ops::Range;

use bytes::BufMut;

use crate::GroupId;
use crate::codec::Cursor;
use crate::segment::Name;

/// The length of a record in bytes.
pub const LEN: usize = 64;

const TAIL: u32 = 1;
const SEALED: u32 = 2;
const SEGMENT: u32 = 3;
const REMOVED: u32 = 4;

/// A point up to which a WAL was durable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The sequence number of a WAL file.
    pub file: u64,
    /// The file's random seed. A WAL that continues from an older copy gives its new files other seeds.
    pub seed: u32,
    /// An offset in the file.
    pub end: u64,
}

impl Position {
    /// Whether a file that ends here includes `other`, which is in a file with the same number.
    pub fn includes(self, other: Self) -> bool {
        self.seed == other.seed && self.end >= other.end
    }
}

/// What is known of a segment without reading it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentRecord {
    /// Its number.
    pub number: u64,
    /// The seed of its checksums.
    pub seed: u32,
    /// Its length in bytes.
    pub len: u64,
    /// Its group.
    pub group: GroupId,
    /// The indexes of its entries.
    pub entries: Range<u64>,
    /// See [`Segment::origin`](crate::segment::Segment::origin).
    pub origin: u64,
    /// See [`Segment::is_rewritten`](crate::segment::Segment::is_rewritten).
    pub is_rewritten: bool,
}

impl SegmentRecord {
    /// The name of the segment's file.
    pub fn name(&self) -> Name {
        Name { group: self.group, first: self.entries.start, number: self.number }
    }
}

/// A statement about one file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// The WAL file that is being written.
    Tail {
        /// The end of its last flush.
        end: Position,
        /// Whether the WAL was closed, so that the file is sealed.
        is_closed: bool,
    },
    /// A WAL file after which another one was begun.
    Sealed {
        /// The end of its last flush.
        end: Position,
        /// Whether the WAL has deleted it.
        is_deleted: bool,
    },
    /// A segment.
    Segment(SegmentRecord),
    /// Cancels the earlier records of the file with this number.
    Removed(u64),
}

impl Record {
    /// The number of the file.
    pub fn file(&self) -> u64 {
        match self {
            Self::Tail { end, .. } | Self::Sealed { end, .. } => end.file,
            Self::Segment(segment) => segment.number,
            Self::Removed(file) => *file,
        }
    }

    /// The bytes of the record.
    pub fn encode(&self) -> [u8; LEN] {
        let (kind, flag, seed, numbers) = match self {
            Self::Tail { end, is_closed } => (TAIL, *is_closed, end.seed, [end.end, 0, 0, 0, 0]),
            Self::Sealed { end, is_deleted } => (SEALED, *is_deleted, end.seed, [end.end, 0, 0, 0, 0]),
            Self::Segment(it) => {
                let numbers = [it.len, it.group, it.entries.start, it.entries.end, it.origin];
                (SEGMENT, it.is_rewritten, it.seed, numbers)
            }
            Self::Removed(_) => (REMOVED, false, 0, [0; 5]),
        };
        let mut bytes = [0; LEN];
        let mut out = &mut bytes[4..];
        out.put_u32_le(kind);
        out.put_u32_le(flag.into());
        out.put_u32_le(seed);
        std::iter::once(self.file()).chain(numbers).for_each(|field| out.put_u64_le(field));
        let crc = crc32c::crc32c(&bytes[4..]);
        bytes[..4].copy_from_slice(&crc.to_le_bytes());
        bytes
    }

    /// Reads a record; `None` if it is corrupt.
    pub fn decode(bytes: &[u8; LEN]) -> Option<Self> {
        let mut cursor = Cursor::new(bytes);
        let (crc, kind, flag, seed) = (cursor.u32()?, cursor.u32()?, cursor.u32()? != 0, cursor.u32()?);
        let end = Position { file: cursor.u64()?, seed, end: cursor.u64()? };
        let (group, entries, origin) = (cursor.u64()?, cursor.u64()?..cursor.u64()?, cursor.u64()?);
        let (number, len) = (end.file, end.end);
        match kind {
            _ if crc != crc32c::crc32c(&bytes[4..]) => None,
            TAIL => Some(Self::Tail { end, is_closed: flag }),
            SEALED => Some(Self::Sealed { end, is_deleted: flag }),
            SEGMENT => Some(Self::Segment(SegmentRecord {
                number,
                seed,
                len,
                group,
                entries,
                origin,
                is_rewritten: flag,
            })),
            REMOVED => Some(Self::Removed(number)),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_survive_the_round_trip_and_no_flipped_bit() {
        let end = Position { file: 3, seed: 7, end: 5000 };
        let segment = SegmentRecord {
            number: 1 << 52,
            seed: 9,
            len: 8000,
            group: 4,
            entries: 5..8,
            origin: 2,
            is_rewritten: true,
        };
        for record in [
            Record::Tail { end, is_closed: true },
            Record::Sealed { end, is_deleted: false },
            Record::Segment(segment),
            Record::Removed(3),
        ] {
            assert_eq!(Record::decode(&record.encode()).as_ref(), Some(&record));
            for bit in 0..LEN * 8 {
                let mut bytes = record.encode();
                bytes[bit / 8] ^= 1 << (bit % 8);
                assert_eq!(Record::decode(&bytes), None);
            }
        }
    }
}
