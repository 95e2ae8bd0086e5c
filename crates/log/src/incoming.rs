//! What becomes of a producer's batch before it enters the log: it is checked, and changed if the topic asks for that.
//!
//! Of most topics batches enter the log as they came, and nothing is copied. A batch is written anew only if it is to have another
//! codec (`compression.type`) or the leader's timestamp (`message.timestamp.type=LogAppendTime`).
//!
//! Must never: change a record's key, value or headers, or what the batch says about its producer, by which a repetition is
//! recognised.

use bytes::{Bytes, BytesMut};

use super::batch::{BatchHeader, CRC_START, HEADER_LEN, LENGTH_OVERHEAD, LOG_APPEND_TIME};
use super::compressing::{Compression, compress};
use super::compression::{Codec, expand};
use super::error::BatchError;
use super::validate::{BatchSummary, Limits, validate_produce};

/// What a topic asks of a batch that arrives now.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Rules {
    /// What the batch must keep to.
    pub limits: Limits,
    /// How its records are to be compressed; `None`: as they are.
    pub compression: Option<Compression>,
    /// The timestamp that its records get, in ms since the epoch; `None`: they keep theirs.
    pub stamp: Option<i64>,
}

impl Rules {
    /// Whether it takes long to [`prepare`] this batch, because its records are compressed or decompressed.
    pub fn are_costly(&self, batch: &[u8]) -> bool {
        let codec = BatchHeader::parse(batch).and_then(|header| header.codec());
        codec.is_ok_and(|codec| {
            self.recompresses(codec) || (codec != Codec::None && self.limits.look_inside())
        })
    }

    fn recompresses(&self, codec: Codec) -> bool {
        self.compression.is_some_and(|wanted| wanted.codec != codec)
    }
}

/// Checks the batch of a Produce request, and returns it as it enters the log, with its summary.
///
/// # Errors
/// The first violation found; [`BatchError::kafka_code`] is the answer to the client.
pub fn prepare(batch: Bytes, rules: &Rules) -> Result<(Bytes, BatchSummary), BatchError> {
    let summary = validate_produce(&batch, &rules.limits)?;
    let compression = rules.compression.filter(|_| rules.recompresses(summary.codec));
    if compression.is_none() && rules.stamp.is_none() {
        return Ok((batch, summary));
    }
    let payload = batch.get(HEADER_LEN..).unwrap_or_default();
    let written = match compression {
        None => write(&batch, payload, summary.codec, rules.stamp),
        Some(compression) => {
            let records = expand(summary.codec, payload, rules.limits.max_expanded_bytes)?;
            write(&batch, &compress(&records, compression)?, compression.codec, rules.stamp)
        }
    };
    let header = BatchHeader::parse(&written)?;
    let max = rules.limits.max_message_bytes;
    if header.size > max {
        return Err(BatchError::TooLarge { size: header.size, max });
    }
    let BatchHeader { size, base_timestamp, max_timestamp, .. } = header;
    Ok((written, BatchSummary { size, base_timestamp, max_timestamp, codec: header.codec()?, ..summary }))
}

/// Returns the batch with these records in the place of its own.
fn write(batch: &[u8], payload: &[u8], codec: Codec, stamp: Option<i64>) -> Bytes {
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
    if let Some(stamp) = stamp {
        *attributes |= LOG_APPEND_TIME as u8;
        // The base too: clients that do not know the flag add the records' differences to it.
        written[TIMESTAMPS..TIMESTAMPS + 8].copy_from_slice(&stamp.to_be_bytes());
        written[TIMESTAMPS + 8..TIMESTAMPS + 16].copy_from_slice(&stamp.to_be_bytes());
    }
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
    fn a_batch_of_which_the_topic_asks_nothing_is_not_copied() {
        let batch = sent();
        let (stored, _) = prepare(batch.clone(), &Rules::default()).unwrap();
        assert_eq!((stored.as_ptr(), stored.len()), (batch.as_ptr(), batch.len()));
        let (stored, _) = prepare(batch.clone(), &to(Codec::None)).unwrap();
        assert_eq!(stored.as_ptr(), batch.as_ptr(), "it has that codec");
        assert!(!to(Codec::None).are_costly(&batch) && to(Codec::Zstd).are_costly(&batch));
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
    fn what_becomes_too_large_is_refused() {
        let (compressed, _) = prepare(sent(), &to(Codec::Zstd)).unwrap();
        let limits = Limits { max_message_bytes: 200, ..Limits::default() };
        let refused = prepare(compressed, &Rules { limits, ..to(Codec::None) }).unwrap_err();
        assert_eq!(refused.kafka_code(), 10);
    }
}
