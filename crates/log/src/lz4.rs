//! Reads the LZ4 frame format as Kafka does, one block at a time.
//!
//! The frame decoder of `lz4_flex` does not fit: it accepts a frame without its end mark, which consumers reject, and it
//! clears a buffer of the frame's block size for each batch. Go clients declare 4 MiB for the smallest batch.

use lz4_flex::block::{DecompressError, decompress_into, decompress_into_with_dict};
use twox_hash::XxHash32;

use super::compression::{Codec, unreadable};
use super::error::BatchError;

const MAGIC: &[u8] = &[0x04, 0x22, 0x4d, 0x18];
// The bits of the descriptor's first byte.
const VERSION_1: u8 = 0x40;
const INDEPENDENT_BLOCKS: u8 = 0x20;
const BLOCK_CHECKSUMS: u8 = 0x10;
const CONTENT_SIZE: u8 = 0x08;
const CONTENT_CHECKSUM: u8 = 0x04;
/// The bit of a block's length that says that the block is stored without compression.
const STORED: u32 = 1 << 31;
/// How far a linked block may refer back into the blocks before it, in bytes.
const HISTORY: usize = 64 << 10;

/// The part of a frame that has not been read yet.
pub(super) struct Frame<'a> {
    rest: &'a [u8],
    flags: u8,
    max_block: usize,
    /// The end of the output so far; empty if the blocks are independent.
    history: Vec<u8>,
}

impl<'a> Frame<'a> {
    /// Reads the frame's header.
    pub(super) fn open(payload: &'a [u8]) -> Result<Self, BatchError> {
        let descriptor = payload.strip_prefix(MAGIC).ok_or_else(|| invalid("it is not an LZ4 frame"))?;
        let &[flags, sizes] = descriptor.first_chunk().ok_or_else(cut_off)?;
        let options = INDEPENDENT_BLOCKS | BLOCK_CHECKSUMS | CONTENT_SIZE | CONTENT_CHECKSUM;
        if flags & !options != VERSION_1 || !matches!(sizes, 0x40 | 0x50 | 0x60 | 0x70) {
            return Err(invalid("the frame descriptor has an unsupported version or option"));
        }
        let max_block = 1 << (8 + 2 * (sizes >> 4));
        let mut frame = Self { rest: descriptor, flags, max_block, history: Vec::new() };
        let descriptor = frame.take(if frame.has(CONTENT_SIZE) { 10 } else { 2 })?;
        if frame.take(1)? != [descriptor_checksum(descriptor)] {
            return Err(invalid("the checksum of the frame descriptor is wrong"));
        }
        Ok(frame)
    }

    /// Whether blocks refer to the blocks before them. Kafka's Java consumer cannot read such a frame.
    pub(super) fn is_linked(&self) -> bool {
        !self.has(INDEPENDENT_BLOCKS)
    }

    /// Appends the next block to `out`, which may not grow beyond `max` bytes. Returns `false` at the end
    /// mark. As in Kafka, the content checksum and any bytes after it are ignored.
    pub(super) fn read_block(&mut self, out: &mut Vec<u8>, max: usize) -> Result<bool, BatchError> {
        let length = self.number()?;
        let size = (length & !STORED) as usize;
        if size == 0 {
            if self.has(CONTENT_CHECKSUM) {
                self.number()?;
            }
            return Ok(false);
        }
        if size > self.max_block {
            return Err(invalid("a block is larger than the frame allows"));
        }
        let block = self.take(size)?;
        if self.has(BLOCK_CHECKSUMS) && self.number()? != XxHash32::oneshot(0, block) {
            return Err(invalid("the checksum of a block is wrong"));
        }
        let start = out.len();
        if length & STORED == 0 {
            self.decompress(block, out, max)?;
        } else {
            out.extend_from_slice(block);
        }
        if self.is_linked() {
            self.history.extend_from_slice(&out[start..]);
            // Dropping the excess in large steps keeps the time linear for tiny blocks.
            if self.history.len() > 2 * HISTORY {
                self.history.drain(..self.history.len() - HISTORY);
            }
        }
        Ok(true)
    }

    /// A block does not declare its decompressed size, so the buffer grows until the block fits.
    fn decompress(&self, block: &[u8], out: &mut Vec<u8>, max: usize) -> Result<(), BatchError> {
        let start = out.len();
        let limit = self.max_block.min(max.saturating_sub(start));
        let mut capacity = limit.min(8 * block.len());
        loop {
            out.resize(start + capacity, 0);
            // Even an empty dictionary adds half to the time.
            let decompressed = if self.history.is_empty() {
                decompress_into(block, &mut out[start..])
            } else {
                decompress_into_with_dict(block, &mut out[start..], &self.history)
            };
            match decompressed {
                Ok(size) => {
                    out.truncate(start + size);
                    return Ok(());
                }
                Err(DecompressError::OutputTooSmall { .. }) if capacity < limit => {
                    capacity = limit.min(4 * capacity);
                }
                Err(DecompressError::OutputTooSmall { .. }) if limit < self.max_block => {
                    return Err(BatchError::Expanded { codec: Codec::Lz4, max });
                }
                Err(error) => return Err(unreadable(Codec::Lz4, error)),
            }
        }
    }

    fn has(&self, flag: u8) -> bool {
        self.flags & flag != 0
    }

    fn take(&mut self, size: usize) -> Result<&'a [u8], BatchError> {
        self.rest.split_off(..size).ok_or_else(cut_off)
    }

    fn number(&mut self) -> Result<u32, BatchError> {
        self.take(4)?.try_into().map(u32::from_le_bytes).map_err(|_| cut_off())
    }
}

/// Overwrites the checksum of the frame descriptor with the right one. Does nothing if the frame is too short.
pub(super) fn correct_descriptor_checksum(frame: &mut [u8]) {
    let has_size = frame.get(MAGIC.len()).is_some_and(|flags| flags & CONTENT_SIZE != 0);
    let end = MAGIC.len() + if has_size { 10 } else { 2 };
    if end < frame.len() {
        frame[end] = descriptor_checksum(&frame[MAGIC.len()..end]);
    }
}

fn descriptor_checksum(descriptor: &[u8]) -> u8 {
    (XxHash32::oneshot(0, descriptor) >> 8) as u8
}

fn invalid(what: &str) -> BatchError {
    unreadable(Codec::Lz4, what)
}

fn cut_off() -> BatchError {
    invalid("the frame is truncated")
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};
    use proptest::prelude::*;

    use crate::compression::{Codec, expand};

    fn frame(info: FrameInfo, content: &[u8]) -> Vec<u8> {
        let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
        encoder.write_all(content).unwrap();
        encoder.finish().unwrap()
    }

    #[test]
    fn a_frame_that_is_cut_off_anywhere_is_rejected() {
        let frame = frame(FrameInfo::new().content_checksum(true), &[7; 1_000]);
        for length in 0..frame.len() {
            assert!(expand(Codec::Lz4, &frame[..length], 1_000).is_err(), "{length}");
        }
    }

    #[test]
    fn a_small_frame_with_large_blocks_takes_little_memory() {
        let frame = frame(FrameInfo::new().block_size(BlockSize::Max4MB), &[7; 1_000]);
        assert!(expand(Codec::Lz4, &frame, usize::MAX).unwrap().into_owned().capacity() < 16_000);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        fn frames_with_any_options_give_back_their_content(
            pattern in proptest::collection::vec(any::<u8>(), 1..3_000),
            repeats in 1usize..150,
            [linked, large, block_checksums, content_checksum, sized] in any::<[bool; 5]>(),
        ) {
            let content = pattern.repeat(repeats);
            let info = FrameInfo::new()
                .block_mode(if linked { BlockMode::Linked } else { BlockMode::Independent })
                .block_size(if large { BlockSize::Max4MB } else { BlockSize::Max64KB })
                .block_checksums(block_checksums)
                .content_checksum(content_checksum)
                .content_size(sized.then_some(content.len() as u64));
            prop_assert!(expand(Codec::Lz4, &frame(info, &content), content.len()).unwrap() == content);
        }
    }
}
