//! Reads what validation needs to know of each record, and skips keys, values and headers.
//!
//! Compressed records pass through a small window, so memory does not grow with the size of a batch or of a record.

use chronik_util::pool::Pool;

use super::batch::BatchHeader;
use super::compression::{Codec, Decoder};
use super::error::BatchError;
use super::records::{RecordSet, read_varint, read_varlong};

/// How many bytes are decompressed in one step, unless the codec's blocks are larger.
const WINDOW: usize = 64 << 10;
/// The longest number in a record, in bytes.
const MAX_VARLONG: usize = 10;

static WINDOWS: Pool<Vec<u8>> = Pool::new(2 << 20);

/// A record without its contents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Outline {
    /// Its place in the batch, from 0.
    pub index: i32,
    /// Its bytes after decompression.
    pub size: usize,
    pub offset_delta: i32,
    pub timestamp: i64,
    pub has_key: bool,
}

/// Bounds on the decompression of one batch, in bytes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Bounds {
    /// For one block of the codec, which is in memory as a whole.
    pub block: usize,
    /// For all records together, which bounds the time.
    pub total: usize,
}

/// Calls `visit` for each record of an uncompressed batch.
pub(super) fn of_plain(
    batch: &[u8],
    mut visit: impl FnMut(Outline) -> Result<(), BatchError>,
) -> Result<(), BatchError> {
    for (index, record) in (0..).zip(RecordSet::open(batch, 0)?.with_bytes()) {
        let (record, bytes) = record?;
        let (offset_delta, timestamp) = (record.offset_delta, record.timestamp);
        visit(Outline { index, size: bytes.len(), offset_delta, timestamp, has_key: record.key.is_some() })?;
    }
    Ok(())
}

/// Calls `visit` for each record that `decoder` returns. Accepts the same records as [`RecordSet`].
pub(super) fn of_compressed(
    header: &BatchHeader,
    decoder: Decoder<'_>,
    bounds: Bounds,
    mut visit: impl FnMut(Outline) -> Result<(), BatchError>,
) -> Result<(), BatchError> {
    let codec = header.codec()?;
    let window = WINDOWS.take(|_| true).unwrap_or_default();
    let mut stream = Stream { codec, decoder, bounds, window, at: 0, dropped: 0, index: 0 };
    while stream.index < header.count {
        visit(stream.record(header.base_timestamp)?)?;
        stream.index += 1;
    }
    if stream.peek(1)?.is_empty() {
        Ok(())
    } else {
        Err(stream.malformed("there are extra bytes after the last record"))
    }
}

/// The decompressed bytes of a batch.
struct Stream<'a> {
    codec: Codec,
    decoder: Decoder<'a>,
    bounds: Bounds,
    window: Vec<u8>,
    /// The next byte in the window.
    at: usize,
    /// The number of bytes before the window.
    dropped: usize,
    /// The record that is being read.
    index: i32,
}

impl Drop for Stream<'_> {
    fn drop(&mut self) {
        let mut window = std::mem::take(&mut self.window);
        window.clear();
        let bytes = window.capacity();
        WINDOWS.put(window, bytes);
    }
}

impl Stream<'_> {
    fn record(&mut self, base_timestamp: i64) -> Result<Outline, BatchError> {
        let start = self.position();
        let length = self.number(read_varint)?;
        let length = usize::try_from(length).map_err(|_| self.malformed("its length is negative"))?;
        let end = self.position() + length;
        self.skip(1, end)?; // attributes
        let timestamp = base_timestamp.saturating_add(self.number(read_varlong)?);
        let offset_delta = self.number(read_varint)?;
        let has_key = self.skip_nullable(end)?;
        self.skip_nullable(end)?;
        let headers = self.number(read_varint)?;
        if headers < 0 {
            return Err(self.malformed("its header count is negative"));
        }
        for _ in 0..headers {
            let key_length = self.number(read_varint)?;
            self.skip(key_length, end)?;
            self.skip_nullable(end)?;
        }
        if self.position() != end {
            return Err(self.malformed("its length does not match its fields"));
        }
        Ok(Outline { index: self.index, size: end - start, offset_delta, timestamp, has_key })
    }

    fn position(&self) -> usize {
        self.dropped + self.at
    }

    fn malformed(&self, what: &'static str) -> BatchError {
        BatchError::Record { index: self.index, what }
    }

    /// Returns the next bytes: at least `wanted`, unless the stream ends first.
    #[inline]
    fn peek(&mut self, wanted: usize) -> Result<&[u8], BatchError> {
        if self.window.len() - self.at < wanted {
            self.refill()?;
        }
        Ok(&self.window[self.at..])
    }

    #[cold]
    fn refill(&mut self) -> Result<(), BatchError> {
        self.window.drain(..self.at);
        self.dropped += std::mem::take(&mut self.at);
        self.decoder.fill(&mut self.window, WINDOW, self.bounds.block)?;
        if self.dropped + self.window.len() > self.bounds.total {
            return Err(BatchError::Expanded { codec: self.codec, max: self.bounds.total });
        }
        Ok(())
    }

    #[inline]
    fn number<T>(&mut self, read: impl Fn(&mut &[u8]) -> Result<T, &'static str>) -> Result<T, BatchError> {
        let mut bytes = self.peek(MAX_VARLONG)?;
        let (number, rest) = (read(&mut bytes), bytes.len());
        self.at = self.window.len() - rest;
        number.map_err(|what| self.malformed(what))
    }

    /// Skips a key or a value, and returns whether there is one.
    fn skip_nullable(&mut self, end: usize) -> Result<bool, BatchError> {
        match self.number(read_varint)? {
            -1 => Ok(false),
            length => self.skip(length, end).map(|()| true),
        }
    }

    /// Skips bytes of the record that ends at the position `end`.
    fn skip(&mut self, length: i32, end: usize) -> Result<(), BatchError> {
        let mut left = usize::try_from(length).map_err(|_| self.malformed("a length in it is negative"))?;
        if self.position() + left > end {
            return Err(self.malformed("a length in it is beyond its end"));
        }
        while left > 0 {
            let step = self.peek(1)?.len().min(left);
            if step == 0 {
                return Err(self.malformed("it is longer than the batch"));
            }
            (self.at, left) = (self.at + step, left - step);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::BatchBuilder;
    use crate::batch::HEADER_LEN;
    use crate::compression::tests::{COMPRESSED, compress};

    const UNBOUNDED: Bounds = Bounds { block: usize::MAX, total: usize::MAX };

    /// The outlines of a batch if it is compressed with this codec; `None` if the batch is rejected.
    fn outlines(batch: &[u8], codec: Codec, bounds: Bounds) -> Option<Vec<Outline>> {
        let mut found = Vec::new();
        let visit = |outline| {
            found.push(outline);
            Ok(())
        };
        if codec == Codec::None {
            return of_plain(batch, visit).ok().map(|()| found);
        }
        let mut header = batch[..HEADER_LEN].to_vec();
        header[22] |= codec as u8;
        let header = BatchHeader::parse(&[&header, &batch[HEADER_LEN..]].concat()).unwrap();
        let payload = compress(codec, &batch[HEADER_LEN..]);
        of_compressed(&header, Decoder::new(codec, &payload).ok()?, bounds, visit).ok().map(|()| found)
    }

    fn batch(sizes: &[usize]) -> Vec<u8> {
        let mut builder = BatchBuilder::new();
        for (n, size) in (0..).zip(sizes) {
            builder.push(1_000 - n * n, (n % 2 == 0).then_some(b"key".as_slice()), Some(&vec![7; *size]));
        }
        builder.finish().unwrap().to_vec()
    }

    #[test]
    fn each_field_may_straddle_the_end_of_the_window() {
        for first in WINDOW - 30..WINDOW {
            let batch = batch(&[first, 200, 0]);
            let plain = outlines(&batch, Codec::None, UNBOUNDED).unwrap();
            assert_eq!(outlines(&batch, Codec::Zstd, UNBOUNDED), Some(plain));
        }
    }

    #[test]
    fn a_record_may_be_larger_than_a_block_but_not_than_the_total() {
        let batch = batch(&[1 << 20]);
        let total = batch.len() - HEADER_LEN;
        for codec in [Codec::Gzip, Codec::Zstd] {
            assert!(outlines(&batch, codec, Bounds { block: 2 * WINDOW, total }).is_some(), "{codec}");
            assert!(
                outlines(&batch, codec, Bounds { block: 2 * WINDOW, total: total - 1 }).is_none(),
                "{codec}"
            );
        }
    }

    proptest! {
        #[test]
        fn compressed_records_are_judged_like_plain_ones(
            sizes in proptest::collection::vec(0usize..6, 1..5),
            hits in proptest::collection::vec((any::<prop::sample::Index>(), prop_oneof![0u8..8, any::<u8>()]), 0..3),
            count in proptest::option::weighted(0.2, 1u8..6),
        ) {
            let mut batch = batch(&sizes);
            for (at, byte) in hits {
                let at = HEADER_LEN + at.index(batch.len() - HEADER_LEN);
                batch[at] = byte;
            }
            if let Some(count) = count {
                batch[HEADER_LEN - 1] = count;
            }
            let plain = outlines(&batch, Codec::None, UNBOUNDED);
            for codec in COMPRESSED {
                prop_assert_eq!(&outlines(&batch, codec, UNBOUNDED), &plain, "{}", codec);
            }
        }
    }
}
