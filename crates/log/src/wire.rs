//! Varint coding for snapshots of the partition state.
//!
//! Reading never panics and never allocates more than the bytes at hand could hold.

use std::ops::Range;

use bytes::{BufMut, BytesMut};
use thiserror::Error;

/// Why bytes are not a partition state. Fetch the state from another replica.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// Written by a newer version.
    #[error("partition state of version {0} is not known; upgrade this node or fetch the state from a peer")]
    Version(u8),
    /// The bytes end too early.
    #[error("partition state is truncated in {0}; fetch it from a peer")]
    CutOff(&'static str),
    /// A value that no partition state has.
    #[error("partition state is corrupt: {0}; fetch it from a peer")]
    Corrupt(&'static str),
}

pub(super) fn put_u64(out: &mut BytesMut, mut value: u64) {
    while value >= 0x80 {
        out.put_u8(value as u8 | 0x80);
        value >>= 7;
    }
    out.put_u8(value as u8);
}

pub(super) fn put_i64(out: &mut BytesMut, value: i64) {
    put_u64(out, ((value << 1) ^ (value >> 63)) as u64);
}

/// Writes a range of offsets that is not empty.
pub(super) fn put_offsets(out: &mut BytesMut, offsets: &Range<i64>) {
    put_u64(out, offsets.start as u64);
    put_u64(out, offsets.end.abs_diff(offsets.start));
}

pub(super) fn put_str(out: &mut BytesMut, text: &str) {
    put_u64(out, text.len() as u64);
    out.put_slice(text.as_bytes());
}

/// Reads what the `put_` functions wrote.
pub(super) struct Reader<'a> {
    rest: &'a [u8],
    /// What is being read, for errors.
    part: &'static str,
}

impl<'a> Reader<'a> {
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes, part: "its header" }
    }

    pub(super) fn part(&mut self, part: &'static str) {
        self.part = part;
    }

    pub(super) fn u8(&mut self) -> Result<u8, DecodeError> {
        let (first, rest) = self.rest.split_first().ok_or(DecodeError::CutOff(self.part))?;
        self.rest = rest;
        Ok(*first)
    }

    pub(super) fn u64(&mut self) -> Result<u64, DecodeError> {
        let mut value = 0;
        for shift in (0..u64::BITS).step_by(7) {
            let byte = self.u8()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(DecodeError::Corrupt(self.part))
    }

    pub(super) fn i64(&mut self) -> Result<i64, DecodeError> {
        let coded = self.u64()?;
        Ok((coded >> 1) as i64 ^ -((coded & 1) as i64))
    }

    /// A number that fits the narrower type.
    pub(super) fn narrow<T: TryFrom<i64>>(&mut self) -> Result<T, DecodeError> {
        T::try_from(self.i64()?).map_err(|_| DecodeError::Corrupt(self.part))
    }

    /// A count of items, of which each takes at least one byte.
    pub(super) fn count(&mut self, max: usize) -> Result<usize, DecodeError> {
        let count = usize::try_from(self.u64()?).unwrap_or(usize::MAX);
        if count > max { Err(DecodeError::Corrupt(self.part)) } else { Ok(count) }
    }

    /// A count, and that many items.
    pub(super) fn list<T, C: FromIterator<T>>(
        &mut self,
        max: usize,
        mut item: impl FnMut(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<C, DecodeError> {
        (0..self.count(max)?).map(|_| item(self)).collect()
    }

    pub(super) fn flag(&mut self) -> Result<bool, DecodeError> {
        Ok(self.count(1)? == 1)
    }

    pub(super) fn offsets(&mut self) -> Result<Range<i64>, DecodeError> {
        let start = self.u64()? as i64;
        let end = start.checked_add_unsigned(self.u64()?).filter(|end| (0..*end).contains(&start));
        Ok(start..end.ok_or(DecodeError::Corrupt(self.part))?)
    }

    pub(super) fn string(&mut self) -> Result<String, DecodeError> {
        let length = self.count(usize::MAX)?;
        let text = self.rest.split_off(..length).ok_or(DecodeError::CutOff(self.part))?;
        String::from_utf8(text.to_vec()).map_err(|_| DecodeError::Corrupt(self.part))
    }

    pub(super) fn ensure(&self, sound: bool) -> Result<(), DecodeError> {
        if sound { Ok(()) } else { Err(DecodeError::Corrupt(self.part)) }
    }

    pub(super) fn finish(self) -> Result<(), DecodeError> {
        if self.rest.is_empty() {
            Ok(())
        } else {
            Err(DecodeError::Corrupt("there are extra bytes after its end"))
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn numbers_come_back(unsigned in any::<u64>(), signed in any::<i64>()) {
            let mut out = BytesMut::new();
            put_u64(&mut out, unsigned);
            put_i64(&mut out, signed);
            let mut reader = Reader::new(&out);
            prop_assert_eq!(reader.u64(), Ok(unsigned));
            prop_assert_eq!(reader.i64(), Ok(signed));
            prop_assert_eq!(reader.finish(), Ok(()));
        }
    }
}
