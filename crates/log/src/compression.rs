//! Decompresses the records of a batch: step by step to validate a Produce request, or as a whole for the callers
//! that read keys and values.
//!
//! The output is always bounded, since a few bytes of input can claim gigabytes.

use std::borrow::Cow;
use std::fmt;
use std::io::Read;

use super::error::BatchError;
use super::{gzip, lz4, zstd_frames};

/// A compression codec, by its number in the attributes of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display, strum::EnumString, strum::FromRepr)]
#[strum(serialize_all = "lowercase")]
pub enum Codec {
    /// Records lie in the batch as they are.
    #[strum(serialize = "uncompressed")]
    None = 0,
    /// RFC 1952.
    Gzip = 1,
    /// Raw Snappy, or the block framing of snappy-java ("xerial").
    Snappy = 2,
    /// The LZ4 frame format.
    Lz4 = 3,
    /// Zstandard (KIP-110); allowed from Produce 7 and Fetch 10 on.
    Zstd = 4,
}

impl Codec {
    /// The codec with this number, if Kafka has assigned it.
    pub fn from_id(id: u8) -> Option<Self> {
        Self::from_repr(id.into())
    }

    /// Returns the codec that has this name in `compression.type`.
    pub fn from_name(name: &str) -> Option<Self> {
        name.parse().ok()
    }
}

/// Returns the records of a batch after decompression, at most `max` bytes. They are borrowed if they are not
/// compressed.
///
/// # Errors
/// [`BatchError::Expanded`] beyond `max`, [`BatchError::Decompress`] if the bytes are not of that codec.
pub fn expand(codec: Codec, payload: &[u8], max: usize) -> Result<Cow<'_, [u8]>, BatchError> {
    if codec == Codec::None {
        return Ok(Cow::Borrowed(payload));
    }
    let mut expanded = Vec::new();
    Decoder::new(codec, payload)?.fill(&mut expanded, max.saturating_add(1), max)?;
    Ok(Cow::Owned(expanded))
}

/// snappy-java's stream header: its magic, then two 4-byte versions, then blocks of (4-byte length, raw
/// Snappy).
pub(super) const XERIAL_MAGIC: &[u8] = b"\x82SNAPPY\0";
const XERIAL_VERSIONS: usize = 8;

/// The compressed bytes that have not been read yet.
pub(super) enum Decoder<'a> {
    Gzip(gzip::Members<'a>),
    RawSnappy(&'a [u8]),
    Xerial(&'a [u8]),
    Lz4(lz4::Frame<'a>),
    Zstd(zstd_frames::Frames<'a>),
    Ended,
}

impl<'a> Decoder<'a> {
    pub(super) fn new(codec: Codec, payload: &'a [u8]) -> Result<Self, BatchError> {
        Ok(match codec {
            Codec::None => return Err(unreadable(codec, "they are not compressed")),
            Codec::Gzip => Self::Gzip(gzip::Members::open(payload)),
            Codec::Snappy if payload.starts_with(XERIAL_MAGIC) => Self::Xerial(payload),
            Codec::Snappy => Self::RawSnappy(payload),
            Codec::Lz4 => Self::Lz4(lz4::Frame::open(payload)?),
            Codec::Zstd => {
                Self::Zstd(zstd_frames::Frames::open(payload).map_err(|error| unreadable(codec, error))?)
            }
        })
    }

    /// Returns a decoder for the payload of a Produce request, which every consumer must be able to read.
    pub(super) fn for_producer(codec: Codec, payload: &'a [u8]) -> Result<Self, BatchError> {
        match Self::new(codec, payload)? {
            Self::Lz4(frame) if frame.is_linked() => {
                Err(unreadable(codec, "its blocks are linked; compress with independent blocks"))
            }
            decoder => Ok(decoder),
        }
    }

    /// Appends to `out` until it has at least `wanted` bytes or the stream ends. Fails if `out` would exceed `max` bytes.
    pub(super) fn fill(&mut self, out: &mut Vec<u8>, wanted: usize, max: usize) -> Result<(), BatchError> {
        while out.len() < wanted {
            let missing = (wanted - out.len()) as u64;
            let (codec, has_more) = match self {
                Self::Ended => break,
                Self::Gzip(members) => (Codec::Gzip, read_up_to(Codec::Gzip, members, missing, out)?),
                Self::RawSnappy(block) => {
                    (Codec::Snappy, append_snappy_block(block, max, out).map(|()| false)?)
                }
                Self::Xerial(rest) => (Codec::Snappy, read_xerial(rest, max, out)?),
                Self::Lz4(frame) => (Codec::Lz4, frame.read_block(out, max)?),
                Self::Zstd(frames) => (Codec::Zstd, read_up_to(Codec::Zstd, frames, missing, out)?),
            };
            if out.len() > max {
                return Err(BatchError::Expanded { codec, max });
            }
            if !has_more {
                *self = Self::Ended;
            }
        }
        Ok(())
    }
}

/// Appends at most `size` bytes to `out`. Returns `false` if the decoder ended first.
fn read_up_to(codec: Codec, decoder: impl Read, size: u64, out: &mut Vec<u8>) -> Result<bool, BatchError> {
    let read = decoder.take(size).read_to_end(out).map_err(|error| unreadable(codec, error))?;
    Ok(read as u64 == size)
}

/// Reads the next header or block of snappy-java's format, in which streams may be concatenated. Returns whether
/// more follows.
fn read_xerial(rest: &mut &[u8], max: usize, out: &mut Vec<u8>) -> Result<bool, BatchError> {
    let cut_off = || unreadable(Codec::Snappy, "the stream is truncated");
    if let Some(stream) = rest.strip_prefix(XERIAL_MAGIC) {
        *rest = stream.get(XERIAL_VERSIONS..).ok_or_else(cut_off)?;
    } else {
        let (length, after) = rest.split_first_chunk::<4>().ok_or_else(cut_off)?;
        let (block, after) =
            after.split_at_checked(u32::from_be_bytes(*length) as usize).ok_or_else(cut_off)?;
        append_snappy_block(block, max, out)?;
        *rest = after;
    }
    Ok(!rest.is_empty())
}

fn append_snappy_block(block: &[u8], max: usize, expanded: &mut Vec<u8>) -> Result<(), BatchError> {
    let codec = Codec::Snappy;
    let length = snap::raw::decompress_len(block).map_err(|error| unreadable(codec, error))?;
    let start = expanded.len();
    let end = start.saturating_add(length);
    if end > max {
        return Err(BatchError::Expanded { codec, max });
    }
    // No Snappy block expands by more than 64 bytes for 3 (its longest copy): reject a claim before
    // allocating it.
    if length > block.len().saturating_mul(32) {
        return Err(unreadable(codec, "the length is more than the block can expand to"));
    }
    expanded.resize(end, 0);
    let target = &mut expanded[start..];
    snap::raw::Decoder::new().decompress(block, target).map_err(|error| unreadable(codec, error))?;
    Ok(())
}

pub(super) fn unreadable(codec: Codec, error: impl fmt::Display) -> BatchError {
    BatchError::Decompress { codec, what: error.to_string() }
}

#[cfg(test)]
pub(super) mod tests {
    use std::io::Write;

    use proptest::prelude::*;

    use super::*;

    pub(crate) const COMPRESSED: [Codec; 4] = [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

    /// Compresses as a client does.
    pub(crate) fn compress(codec: Codec, payload: &[u8]) -> Vec<u8> {
        match codec {
            Codec::None => payload.to_vec(),
            Codec::Gzip => {
                let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
                encoder.write_all(payload).unwrap();
                encoder.finish().unwrap()
            }
            Codec::Snappy => snap::raw::Encoder::new().compress_vec(payload).unwrap(),
            Codec::Lz4 => {
                let mut encoder = lz4_flex::frame::FrameEncoder::new(Vec::new());
                encoder.write_all(payload).unwrap();
                encoder.finish().unwrap()
            }
            Codec::Zstd => zstd::stream::encode_all(payload, 3).unwrap(),
        }
    }

    fn xerial(payload: &[u8], block: usize) -> Vec<u8> {
        let mut stream = [XERIAL_MAGIC, &1u32.to_be_bytes(), &1u32.to_be_bytes()].concat();
        for part in payload.chunks(block) {
            let compressed = compress(Codec::Snappy, part);
            stream.extend((compressed.len() as u32).to_be_bytes());
            stream.extend(compressed);
        }
        stream
    }

    #[test]
    fn every_codec_stops_at_the_bound() {
        let zeroes = vec![0; 1 << 20];
        for codec in COMPRESSED {
            let compressed = compress(codec, &zeroes);
            assert!(compressed.len() < zeroes.len() / 10, "{codec} did not compress");
            assert_eq!(expand(codec, &compressed, zeroes.len()).unwrap(), zeroes, "{codec}");
            let rejected = expand(codec, &compressed, zeroes.len() - 1);
            assert_eq!(rejected, Err(BatchError::Expanded { codec, max: zeroes.len() - 1 }));
        }
    }

    #[test]
    fn the_stream_format_of_snappy_java_is_read() {
        let text = b"one two three four five six".repeat(100);
        assert_eq!(expand(Codec::Snappy, &xerial(&text, 512), text.len()).unwrap(), text);
        let stream = xerial(&text, 512);
        let bounded = expand(Codec::Snappy, &stream, text.len() - 1);
        assert!(matches!(bounded, Err(BatchError::Expanded { .. })));
        let mut cut = xerial(&text, 512);
        cut.pop();
        assert!(matches!(expand(Codec::Snappy, &cut, text.len()), Err(BatchError::Decompress { .. })));
    }

    #[test]
    fn concatenated_streams_are_read_to_the_end() {
        let parts = [b"first ".as_slice(), b"", b"second"];
        for (codec, streams) in [
            (Codec::Gzip, parts.map(|part| compress(Codec::Gzip, part))),
            (Codec::Snappy, parts.map(|part| xerial(part, 4))),
            (Codec::Zstd, parts.map(|part| compress(Codec::Zstd, part))),
        ] {
            assert_eq!(expand(codec, &streams.concat(), 100).unwrap(), parts.concat(), "{codec}");
        }
    }

    #[test]
    fn a_snappy_block_that_claims_gigabytes_is_rejected_unallocated() {
        let claim = [0xff, 0xff, 0xff, 0xff, 0x07, 0x00];
        assert!(expand(Codec::Snappy, &claim, usize::MAX).is_err());
    }

    /// A zstd frame of run-length blocks: 4 bytes for 128 KiB of output each. `window` is the window descriptor.
    fn zstd_bomb(window: u8, blocks: usize) -> Vec<u8> {
        let mut frame = vec![0x28, 0xb5, 0x2f, 0xfd, 0x00, window];
        (0..blocks).for_each(|_| frame.extend([0x02, 0x00, 0x10, 7]));
        frame.extend([0x03, 0x00, 0x00, 7]);
        frame
    }

    #[test]
    fn a_zstd_frame_cannot_demand_a_window_of_terabytes() {
        let max = 1 << 20;
        let eight_mebibytes = expand(Codec::Zstd, &zstd_bomb(13 << 3, 100), max).unwrap_err();
        assert_eq!(eight_mebibytes, BatchError::Expanded { codec: Codec::Zstd, max });
        let two_tebibytes = expand(Codec::Zstd, &zstd_bomb(31 << 3, 100), max).unwrap_err();
        assert!(matches!(two_tebibytes, BatchError::Decompress { .. }), "{two_tebibytes}");
    }

    proptest! {
        #[test]
        fn every_codec_gives_back_what_was_compressed(
            payload in proptest::collection::vec(any::<u8>(), 0..2_000),
            block in 1usize..500,
        ) {
            for codec in COMPRESSED {
                let compressed = compress(codec, &payload);
                prop_assert_eq!(&*expand(codec, &compressed, payload.len()).unwrap(), &payload[..]);
            }
            let stream = xerial(&payload, block);
            prop_assert_eq!(&*expand(Codec::Snappy, &stream, payload.len()).unwrap(), &payload[..]);
        }

        #[test]
        fn corrupt_input_never_panics_and_stays_bounded(
            payload in proptest::collection::vec(any::<u8>(), 0..500),
            hits in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        ) {
            for codec in COMPRESSED {
                let mut compressed = compress(codec, &payload);
                for (at, byte) in &hits {
                    let at = at.index(compressed.len());
                    compressed[at] = *byte;
                }
                if let Ok(expanded) = expand(codec, &compressed, 4_096) {
                    prop_assert!(expanded.len() <= 4_096);
                }
            }
        }
    }
}
