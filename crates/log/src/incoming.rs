//! Prepares a producer's batch for the log: validates it, and rewrites it if the topic's settings require
//! that.
//!
//! Most batches enter the log as they came, and nothing is copied. A batch is rewritten only if it is to have another codec
//! (`compression.type`) or the leader's timestamp (`message.timestamp.type=LogAppendTime`), if the greatest
//! timestamp in its header is not that of its records, if it has an old message format, or if it is to name its [`Author`].
//!
//! Must never: change a record's key, value or headers, or what the batch says about its producer, by which a
//! duplicate is recognised.

use bytes::{Bytes, BytesMut};

use super::author::Author;
use super::batch::{BatchHeader, CRC_START, HEADER_LEN, LENGTH_OVERHEAD, LOG_APPEND_TIME};
use super::compressing::{Compression, compress};
use super::compression::{Codec, expand};
use super::error::BatchError;
use super::message_set;
use super::outline::Bounds;
use super::validate::{BatchSummary, Limits, validate_produce, validate_within};

/// Up to this many decompressed bytes, checking a batch takes about as long as handing it to another thread.
const CHEAP_BYTES: usize = 128 << 10;
/// A cheap batch expands to at most this many times its size, so that a request with many batches is cheap too.
const CHEAP_RATIO: usize = 16;

/// The topic's rules for an incoming batch.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Rules {
    /// The limits for the batch.
    pub limits: Limits,
    /// How its records are to be compressed; `None`: as they are.
    pub compression: Option<Compression>,
    /// The timestamp that its records get, in ms since the epoch; `None`: they keep theirs.
    pub stamp: Option<i64>,
    /// The leader's clock, in ms since the epoch.
    pub now_ms: i64,
    /// The mark that the batch gets after its validation.
    pub author: Author,
}

impl Rules {
    fn recompresses(&self, codec: Codec) -> bool {
        self.compression.is_some_and(|wanted| wanted.codec != codec)
    }

    fn timestamps(&self, greatest: i64) -> Timestamps {
        self.stamp.map_or(Timestamps::Greatest(greatest), Timestamps::LogAppendTime)
    }
}

/// Checks the batch of a Produce request, and returns it as it enters the log, with its summary.
///
/// # Errors
/// The first violation found; [`BatchError::kafka_code`] is the error code for the client.
pub fn prepare(batch: Bytes, rules: &Rules) -> Result<(Bytes, BatchSummary), BatchError> {
    if let Some(codec) = message_set::codec(&batch) {
        return convert(&batch, codec?, rules);
    }
    let summary = validate_produce(&batch, &rules.limits)?;
    normalize(batch, summary, rules)
}

/// Prepares messages of the formats 0 and 1.
fn convert(set: &[u8], codec: Codec, rules: &Rules) -> Result<(Bytes, BatchSummary), BatchError> {
    let plain = message_set::convert(set, &rules.limits)?;
    let summary =
        validate_produce(&plain, &Limits { max_message_bytes: usize::MAX, ..rules.limits.clone() })?;
    // Format 0 has no timestamps. Retention by time then uses the header's, as Kafka uses the time of the segment file.
    let greatest = if summary.max_timestamp < 0 { rules.now_ms } else { summary.max_timestamp };
    let compression = rules.compression.unwrap_or(Compression::usual(codec));
    let payload = compress(&plain[HEADER_LEN..], compression)?;
    within_limit(write(&plain, &payload, compression.codec, rules.timestamps(greatest)), rules)
}

/// Like [`prepare`], for the thread that serves requests. Returns `None` if the batch has to be compressed, or takes
/// long to decompress.
pub fn prepare_if_cheap(batch: &Bytes, rules: &Rules) -> Option<Result<(Bytes, BatchSummary), BatchError>> {
    let old_codec = message_set::codec(batch);
    let is_old = old_codec.is_some();
    let codec = old_codec.unwrap_or_else(|| BatchHeader::parse(batch)?.codec());
    if codec.as_ref().is_ok_and(|codec| rules.recompresses(*codec)) {
        return None;
    }
    if matches!(codec, Ok(Codec::None) | Err(_)) {
        return Some(prepare(batch.clone(), rules));
    }
    // The time of gzip and zstd is not bounded by their output: a few bytes can make them build a table of codes. And
    // most records compress to a quarter or less, so the attempt would be wasted on a larger batch.
    if is_old || matches!(codec, Ok(Codec::Gzip | Codec::Zstd)) || batch.len() > CHEAP_BYTES / 4 {
        return None;
    }
    let bytes = CHEAP_BYTES.min(CHEAP_RATIO * batch.len()).min(rules.limits.max_expanded_bytes);
    match validate_within(batch, &rules.limits, Bounds { block: bytes, total: bytes }) {
        Err(BatchError::Expanded { .. }) => None,
        summary => Some(summary.and_then(|summary| normalize(batch.clone(), summary, rules))),
    }
}

/// Gives a valid batch the codec and the timestamps that it is stored with.
fn normalize(
    batch: Bytes,
    summary: BatchSummary,
    rules: &Rules,
) -> Result<(Bytes, BatchSummary), BatchError> {
    let compression = rules.compression.filter(|_| rules.recompresses(summary.codec));
    let is_header_right = BatchHeader::parse(&batch)?.max_timestamp == summary.max_timestamp;
    if compression.is_none() && rules.stamp.is_none() && is_header_right {
        return Ok((rules.author.mark(batch), summary));
    }
    let payload = batch.get(HEADER_LEN..).unwrap_or_default();
    let timestamps = rules.timestamps(summary.max_timestamp);
    let written = match compression {
        None => write(&batch, payload, summary.codec, timestamps),
        Some(compression) => {
            let records = expand(summary.codec, payload, rules.limits.max_expanded_bytes)?;
            write(&batch, &compress(&records, compression)?, compression.codec, timestamps)
        }
    };
    within_limit(written, rules)
}

/// Checks the size of a rewritten batch.
fn within_limit(written: Bytes, rules: &Rules) -> Result<(Bytes, BatchSummary), BatchError> {
    let header = BatchHeader::parse(&written)?;
    let max = rules.limits.max_message_bytes;
    if header.size > max {
        return Err(BatchError::TooLarge { size: header.size, max });
    }
    Ok((rules.author.mark(written), BatchSummary::of(&header)?))
}

/// What the header of a rewritten batch says about time, in ms since the epoch.
enum Timestamps {
    /// The records keep their timestamps, and this is the greatest.
    Greatest(i64),
    /// All records get this one.
    LogAppendTime(i64),
}

/// Returns the batch with these records in the place of its own.
fn write(batch: &[u8], payload: &[u8], codec: Codec, timestamps: Timestamps) -> Bytes {
    const ATTRIBUTES: usize = 21;
    const TIMESTAMPS: usize = 27;
    const CODEC_MASK: u8 = 0x07;
    let mut written = BytesMut::with_capacity(HEADER_LEN + payload.len());
    written.extend_from_slice(&batch[..HEADER_LEN]);
    written.extend_from_slice(payload);
    let length = (written.len() - LENGTH_OVERHEAD) as u32;
    written[8..12].copy_from_slice(&length.to_be_bytes());
    // All flags that producers may set are in the low byte.
    let attributes = &mut written[ATTRIBUTES + 1];
    *attributes = *attributes & !CODEC_MASK | codec as u8;
    let greatest = match timestamps {
        Timestamps::Greatest(greatest) => greatest,
        Timestamps::LogAppendTime(now) => {
            *attributes |= LOG_APPEND_TIME as u8;
            // The base too: clients that do not know the flag add the records' differences to it.
            written[TIMESTAMPS..TIMESTAMPS + 8].copy_from_slice(&now.to_be_bytes());
            now
        }
    };
    written[TIMESTAMPS + 8..TIMESTAMPS + 16].copy_from_slice(&greatest.to_be_bytes());
    let crc = crc32c::crc32c(&written[CRC_START..]);
    written[CRC_START - 4..CRC_START].copy_from_slice(&crc.to_be_bytes());
    written.freeze()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compression::tests::COMPRESSED;
    use crate::{BatchBuilder, RecordSet};

    const NOW: i64 = 5_000;

    /// Two records of an idempotent producer.
    fn sent() -> Bytes {
        let mut builder = BatchBuilder::new();
        builder.push(1_000, Some(b"key"), Some(&[7; 1_000]));
        builder.push(1_005, Some(b"other"), None);
        let mut batch = builder.finish().unwrap().to_vec();
        batch[43..51].copy_from_slice(&42i64.to_be_bytes());
        batch[51..53].copy_from_slice(&3i16.to_be_bytes());
        batch[53..57].copy_from_slice(&9i32.to_be_bytes());
        let crc = crc32c::crc32c(&batch[CRC_START..]);
        batch[CRC_START - 4..CRC_START].copy_from_slice(&crc.to_be_bytes());
        batch.into()
    }

    fn to(codec: Codec) -> Rules {
        Rules { compression: Some(Compression { codec, level: 3 }), ..Rules::default() }
    }

    /// Timestamps, keys and values.
    type Read = Vec<(i64, Option<Vec<u8>>, Option<Vec<u8>>)>;

    fn records(batch: &[u8]) -> Read {
        let set = RecordSet::open(batch, 1 << 20).unwrap();
        let owned = |bytes: Option<&[u8]>| bytes.map(<[u8]>::to_vec);
        set.iter().map(|r| r.map(|r| (r.timestamp, owned(r.key), owned(r.value))).unwrap()).collect()
    }

    #[test]
    fn a_batch_of_which_the_topic_requires_nothing_is_not_copied() {
        let batch = sent();
        let (stored, _) = prepare(batch.clone(), &Rules::default()).unwrap();
        assert_eq!((stored.as_ptr(), stored.len()), (batch.as_ptr(), batch.len()));
        let (stored, _) = prepare(batch.clone(), &to(Codec::None)).unwrap();
        assert_eq!(stored.as_ptr(), batch.as_ptr(), "it has that codec");
        assert!(prepare_if_cheap(&batch, &to(Codec::None)).is_some());
        assert!(prepare_if_cheap(&batch, &to(Codec::Zstd)).is_none());
    }

    /// The batch as a client with this codec sends it, with this greatest timestamp in the header.
    fn as_sent(plain: &[u8], codec: Codec, greatest: i64) -> Bytes {
        let payload = compress(&plain[HEADER_LEN..], Compression::usual(codec)).unwrap();
        write(plain, &payload, codec, Timestamps::Greatest(greatest))
    }

    #[test]
    fn the_greatest_timestamp_is_that_of_the_records_whatever_the_header_says() {
        let limits = Limits { timestamps: 0..=2_000, ..Limits::default() };
        let rules = Rules { limits, ..Rules::default() };
        for codec in [Codec::None].into_iter().chain(COMPRESSED) {
            let right = as_sent(&sent(), codec, 1_005);
            for claimed in [-1, 1_000, i64::MAX] {
                let (stored, summary) = prepare(as_sent(&sent(), codec, claimed), &rules).unwrap();
                assert_eq!((&stored, summary.max_timestamp), (&right, 1_005), "{codec} {claimed}");
            }
            assert_eq!(
                prepare(right.clone(), &rules).unwrap().0.as_ptr(),
                right.as_ptr(),
                "{codec} is not copied"
            );
        }
    }

    #[test]
    fn compressed_records_must_be_as_many_as_the_header_says() {
        for (codec, count) in COMPRESSED.into_iter().flat_map(|codec| [(codec, 1), (codec, 3)]) {
            let mut plain = sent().to_vec();
            (plain[26], plain[60]) = (count - 1, count);
            let rejected = prepare(as_sent(&plain, codec, 1_005), &Rules::default()).unwrap_err();
            assert!(matches!(rejected, BatchError::Record { .. }), "{codec} {count}: {rejected}");
        }
    }

    #[test]
    fn compressed_records_must_be_numbered_from_zero() {
        let mut plain = sent().to_vec();
        plain[HEADER_LEN + 4] = 2; // after the first record's length, attributes and timestamp delta
        for codec in COMPRESSED {
            let rejected = prepare(as_sent(&plain, codec, 1_005), &Rules::default()).unwrap_err();
            assert!(rejected.to_string().contains("offset delta"), "{codec}: {rejected}");
        }
    }

    #[test]
    fn only_snappy_and_lz4_batches_that_expand_to_little_are_cheap() {
        for codec in COMPRESSED {
            for (size, is_cheap) in [(500, matches!(codec, Codec::Snappy | Codec::Lz4)), (100_000, false)] {
                let mut builder = BatchBuilder::new();
                builder.push(1_000, None, Some(&vec![7; size]));
                let batch = as_sent(&builder.finish().unwrap(), codec, -1);
                let prepared = prepare(batch.clone(), &Rules::default());
                assert!(prepared.is_ok(), "{codec} {size}");
                assert_eq!(
                    prepare_if_cheap(&batch, &Rules::default()),
                    is_cheap.then_some(prepared),
                    "{codec} {size}"
                );
            }
        }
    }

    #[test]
    fn each_codec_becomes_each_other_and_the_producer_stays_known() {
        for first in COMPRESSED {
            let (compressed, summary) = prepare(sent(), &to(first)).unwrap();
            assert!(compressed.len() < sent().len() / 2 && summary.size == compressed.len(), "{first}");
            for codec in [Codec::None].into_iter().chain(COMPRESSED) {
                let (stored, summary) = prepare(compressed.clone(), &to(codec)).unwrap();
                assert_eq!(validate_produce(&stored, &Limits::default()), Ok(summary));
                assert_eq!(summary.codec, codec);
                assert_eq!(records(&stored), records(&sent()));
                let before = BatchHeader::parse(&sent()).unwrap();
                assert_eq!(summary.sequenced(), before.sequenced());
            }
        }
    }

    #[test]
    fn the_leaders_clock_stamps_all_records_alike() {
        let rules = Rules { stamp: Some(NOW), ..to(Codec::Lz4) };
        let (stored, summary) = prepare(sent(), &rules).unwrap();
        assert!(records(&stored).iter().all(|(timestamp, ..)| *timestamp == NOW));
        assert_eq!((summary.base_timestamp, summary.max_timestamp), (NOW, NOW));
        let header = BatchHeader::parse(&stored).unwrap();
        assert!(header.is_log_append_time());
        assert_eq!(header.check_crc(&stored), Ok(()));
    }

    #[test]
    fn what_becomes_too_large_is_rejected() {
        let (compressed, _) = prepare(sent(), &to(Codec::Zstd)).unwrap();
        let limits = Limits { max_message_bytes: 200, ..Limits::default() };
        let rejected = prepare(compressed, &Rules { limits, ..to(Codec::None) }).unwrap_err();
        assert_eq!(rejected.kafka_code(), 10);
    }
}
