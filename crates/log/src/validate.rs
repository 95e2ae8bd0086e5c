//! Decides whether the batch of a Produce request may be appended to a partition.
//!
//! The check covers everything that the broker relies on later, and changes nothing. It must reject whatever
//! could make a replica, a consumer or the time index fail once the bytes are in the log.

use std::ops::RangeInclusive;

use super::batch::{BatchHeader, HEADER_LEN};
use super::compression::{Codec, Decoder};
use super::error::BatchError;
use super::outline::{self, Bounds, Outline};
use super::producers::Sequenced;

/// "No timestamp"; exempt from timestamp bounds, as in Kafka.
const NO_TIMESTAMP: i64 = -1;
/// The maximum number of records without a key that an error names: as many as librdkafka puts into a batch
/// by default.
const MAX_NAMED: usize = 10_000;
/// A batch may expand to this many times its size, which keeps the time linear in the size of the request. Only zstd
/// can exceed this ratio.
const MAX_RATIO: usize = 1_100;

/// What the topic allows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limits {
    /// `max.message.bytes`: the greatest batch, as it is sent, in bytes.
    pub max_message_bytes: usize,
    /// The most decompressed bytes of a batch that are held in memory. This limits a batch only if it must be
    /// recompressed, if its topic is compacted, or if it is one raw Snappy block.
    pub max_expanded_bytes: usize,
    /// Allowed timestamps in ms since the epoch: the broker's clock less `message.timestamp.before.max.ms` to
    /// the clock plus `message.timestamp.after.max.ms` (1 h by default).
    pub timestamps: RangeInclusive<i64>,
    /// The same range by the machine's clock, if that differs from the cluster's time. Either range suffices.
    pub local_timestamps: Option<RangeInclusive<i64>>,
    /// Whether records need a key (`cleanup.policy=compact`).
    pub require_keys: bool,
    /// `max.decompressed.message.bytes`: the largest record of a compressed batch, in bytes; `None`: no limit.
    pub max_record_bytes: Option<usize>,
}

impl Limits {
    /// Returns the bounds on the decompression of a batch of this size.
    pub(super) fn bounds(&self, size: usize) -> Bounds {
        let block = self.max_expanded_bytes;
        // Compaction has to open the batch as a whole.
        Bounds {
            block,
            total: if self.require_keys { block } else { block.max(size.saturating_mul(MAX_RATIO)) },
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            max_message_bytes: 1_048_588, // Kafka's default
            max_expanded_bytes: 64 << 20,
            timestamps: i64::MIN..=i64::MAX,
            local_timestamps: None,
            require_keys: false,
            max_record_bytes: None,
        }
    }
}

/// A batch that may be appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchSummary {
    /// Bytes of the batch.
    pub size: usize,
    /// Number of records, at least 1.
    pub count: u32,
    /// Timestamp of the first record, in ms since the epoch; −1: none.
    pub base_timestamp: i64,
    /// Greatest timestamp of its records, in ms since the epoch; −1: none.
    pub max_timestamp: i64,
    /// The compression codec. Reject [`Codec::Zstd`] below Produce 7 (KIP-110).
    pub codec: Codec,
    /// Whether the batch belongs to a transaction.
    pub transactional: bool,
    /// Producer id, or −1.
    pub producer_id: i64,
    /// Producer epoch, or −1.
    pub producer_epoch: i16,
    /// Sequence number of the first record, or −1.
    pub base_sequence: i32,
    /// Sequence number of the last record, or −1.
    pub last_sequence: i32,
}

impl BatchSummary {
    /// Sums up a batch whose header is known to be right, such as one that the broker has built itself.
    ///
    /// # Errors
    /// [`BatchError::Count`] and [`BatchError::Codec`].
    pub fn of(header: &BatchHeader) -> Result<Self, BatchError> {
        Ok(Self {
            size: header.size,
            count: header.offsets()?,
            base_timestamp: header.base_timestamp,
            max_timestamp: header.max_timestamp,
            codec: header.codec()?,
            transactional: header.is_transactional(),
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            base_sequence: header.base_sequence,
            last_sequence: header.sequenced().map_or(-1, |batch| batch.last),
        })
    }

    /// What an idempotence check needs (KIP-98); `None` if the producer is not idempotent.
    pub fn sequenced(&self) -> Option<Sequenced> {
        (self.producer_id >= 0 && self.base_sequence >= 0).then_some(Sequenced {
            producer_id: self.producer_id,
            epoch: self.producer_epoch,
            first: self.base_sequence,
            last: self.last_sequence,
        })
    }
}

/// Validates the record set that a Produce request (version 3 or newer) carries for one partition.
///
/// The cheap checks come first, and the CRC is checked before any record is read. As in Kafka, all records are checked,
/// compressed or not, and the greatest timestamp is computed from them: some clients put another one into the header.
///
/// # Errors
/// The first violation found; [`BatchError::kafka_code`] is the error code for the client.
pub fn validate_produce(bytes: &[u8], limits: &Limits) -> Result<BatchSummary, BatchError> {
    validate_within(bytes, limits, limits.bounds(bytes.len()))
}

/// Like [`validate_produce`], with other bounds on decompression.
pub(super) fn validate_within(
    bytes: &[u8],
    limits: &Limits,
    bounds: Bounds,
) -> Result<BatchSummary, BatchError> {
    if bytes.is_empty() {
        return Err(BatchError::Empty);
    }
    let header = BatchHeader::parse(bytes)?;
    if header.size > limits.max_message_bytes {
        return Err(BatchError::TooLarge { size: header.size, max: limits.max_message_bytes });
    }
    if bytes.len() > header.size {
        return Err(BatchError::Trailing(bytes.len() - header.size));
    }
    header.check_crc(bytes)?;

    let count = header.offsets()?;
    if i64::from(header.count) != i64::from(count) {
        return Err(BatchError::Count { count: header.count, last_offset_delta: header.last_offset_delta });
    }
    if header.is_control() {
        return Err(BatchError::Control);
    }
    let summary = BatchSummary::of(&header)?;
    check_producer(&header)?;
    if header.is_log_append_time() {
        return Err(BatchError::LogAppendTime);
    }
    Ok(BatchSummary { max_timestamp: check_records(bytes, &header, limits, bounds)?, ..summary })
}

/// Returns the greatest timestamp of a stored batch whose header may be wrong: that of the header, or that of a record if it
/// is greater. Records that cannot be read are left out.
pub fn greatest_timestamp(header: &BatchHeader, batch: &[u8]) -> i64 {
    let mut greatest = header.max_timestamp;
    let visit = |record: Outline| {
        greatest = greatest.max(record.timestamp);
        Ok(())
    };
    let payload = batch.get(HEADER_LEN..).unwrap_or_default();
    let _ = match header.codec() {
        _ if header.is_log_append_time() => Ok(()),
        Ok(Codec::None) => outline::of_plain(batch, visit),
        codec => codec.and_then(|codec| Decoder::new(codec, payload)).and_then(|decoder| {
            outline::of_compressed(header, decoder, Limits::default().bounds(batch.len()), visit)
        }),
    };
    greatest
}

fn check_producer(header: &BatchHeader) -> Result<(), BatchError> {
    let (id, epoch, sequence) = (header.producer_id, header.producer_epoch, header.base_sequence);
    let coherent = if header.has_producer() {
        epoch >= 0 && sequence >= 0
    } else {
        id == -1 && !header.is_transactional()
    };
    if coherent { Ok(()) } else { Err(BatchError::Producer { id, epoch, sequence }) }
}

fn check_timestamp(timestamp: i64, limits: &Limits) -> Result<(), BatchError> {
    let allows = |range: &RangeInclusive<i64>| range.contains(&timestamp);
    if timestamp == NO_TIMESTAMP || allows(&limits.timestamps) || limits.local_timestamps.iter().any(allows) {
        return Ok(());
    }
    let (min, max) = limits.timestamps.clone().into_inner();
    Err(BatchError::Timestamp { timestamp, min, max })
}

/// Returns the greatest timestamp of the records.
fn check_records(
    batch: &[u8],
    header: &BatchHeader,
    limits: &Limits,
    bounds: Bounds,
) -> Result<i64, BatchError> {
    let is_compressed = header.codec()? != Codec::None;
    // As in Kafka, uncompressed records are limited by the size of their batch alone.
    let max = limits.max_record_bytes.filter(|_| is_compressed).unwrap_or(usize::MAX);
    let (mut greatest, mut keyless) = (NO_TIMESTAMP, Vec::new());
    let visit = |Outline { index, size, offset_delta, timestamp, has_key }| {
        if size > max {
            return Err(BatchError::RecordTooLarge { index, size, max });
        }
        if offset_delta != index {
            return Err(BatchError::Record {
                index,
                what: "its offset delta does not match its position in the batch",
            });
        }
        // Records without keys compress to next to nothing, and the response must not outgrow the request by far.
        if limits.require_keys && !has_key && keyless.len() < MAX_NAMED.min(batch.len()) {
            keyless.push(index);
        }
        greatest = greatest.max(timestamp);
        if keyless.is_empty() { check_timestamp(timestamp, limits) } else { Ok(()) }
    };
    let checked = if is_compressed {
        let decoder = Decoder::for_producer(header.codec()?, batch.get(HEADER_LEN..).unwrap_or_default())?;
        outline::of_compressed(header, decoder, bounds, visit)
    } else {
        outline::of_plain(batch, visit)
    };
    match (checked, keyless.split_first()) {
        (Ok(()), Some((&index, others))) => Err(BatchError::MissingKey { index, others: others.to_vec() }),
        (checked, _) => checked.map(|()| greatest),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::batch::CRC_START;
    use crate::{BatchBuilder, Compression, Rules, prepare};

    fn valid() -> Vec<u8> {
        let mut builder = BatchBuilder::new();
        builder.push(1_000, Some(b"key"), Some(b"value"));
        builder.push(1_005, None, Some(b"value"));
        builder.finish().unwrap().to_vec()
    }

    /// A batch that a producer (and not the network) made different: the CRC fits.
    fn with(at: usize, bytes: &[u8]) -> Vec<u8> {
        let mut batch = valid();
        batch[at..at + bytes.len()].copy_from_slice(bytes);
        seal(&mut batch);
        batch
    }

    fn seal(batch: &mut [u8]) {
        let crc = crc32c::crc32c(&batch[CRC_START..]);
        batch[CRC_START - 4..CRC_START].copy_from_slice(&crc.to_be_bytes());
    }

    fn code(bytes: &[u8], limits: &Limits) -> i16 {
        validate_produce(bytes, limits).map_or_else(|error| error.kafka_code(), |_| 0)
    }

    fn default_code(bytes: &[u8]) -> i16 {
        code(bytes, &Limits::default())
    }

    #[test]
    fn a_sound_batch_is_summarised() {
        let summary = validate_produce(&valid(), &Limits::default()).unwrap();
        assert_eq!((summary.count, summary.base_timestamp, summary.max_timestamp), (2, 1_000, 1_005));
        assert_eq!((summary.codec, summary.transactional), (Codec::None, false));
        assert_eq!(summary.sequenced(), None);
        assert_eq!(summary.last_sequence, -1);
    }

    #[test]
    fn an_idempotent_batch_says_its_sequences() {
        let mut producer = [0; 14];
        producer[..8].copy_from_slice(&42i64.to_be_bytes());
        producer[8..10].copy_from_slice(&3i16.to_be_bytes());
        producer[10..].copy_from_slice(&i32::MAX.to_be_bytes());
        let summary = validate_produce(&with(43, &producer), &Limits::default()).unwrap();
        let sequenced = Sequenced { producer_id: 42, epoch: 3, first: i32::MAX, last: 0 };
        assert_eq!(summary.sequenced(), Some(sequenced));
    }

    #[test]
    fn exactly_one_batch_is_taken() {
        assert_eq!(validate_produce(&[], &Limits::default()), Err(BatchError::Empty));
        assert_eq!(default_code(&[valid(), valid()].concat()), 87);
        assert_eq!(default_code(&valid()[..70]), 87);
    }

    #[test]
    fn old_formats_have_their_own_error() {
        assert_eq!(default_code(&with(16, &[1])), 43);
        assert_eq!(default_code(&with(16, &[0])[..30]), 43);
        assert_eq!(default_code(&with(16, &[3])), 2);
    }

    #[test]
    fn a_batch_may_be_as_large_as_the_topic_says_and_no_larger() {
        let size = valid().len();
        assert_eq!(code(&valid(), &Limits { max_message_bytes: size, ..Limits::default() }), 0);
        assert_eq!(code(&valid(), &Limits { max_message_bytes: size - 1, ..Limits::default() }), 10);
    }

    #[test]
    fn headers_that_contradict_themselves_are_rejected() {
        assert_eq!(default_code(&with(23, &5i32.to_be_bytes())), 87, "last offset delta");
        assert_eq!(default_code(&with(57, &0i32.to_be_bytes())), 87, "no records");
        assert_eq!(default_code(&with(21, &0x20i16.to_be_bytes())), 87, "control");
        assert_eq!(default_code(&with(21, &0x10i16.to_be_bytes())), 87, "transactional without a producer");
        assert_eq!(default_code(&with(21, &0x08i16.to_be_bytes())), 32, "log append time");
        assert_eq!(default_code(&with(21, &0x05i16.to_be_bytes())), 76, "codec");
        assert_eq!(default_code(&with(43, &7i64.to_be_bytes())), 87, "producer without epoch");
    }

    #[test]
    fn timestamps_are_bounded_and_none_is_allowed() {
        let limits = |timestamps| Limits { timestamps, ..Limits::default() };
        assert_eq!(code(&valid(), &limits(1_000..=1_005)), 0);
        assert_eq!(code(&valid(), &limits(1_000..=1_004)), 32);
        assert_eq!(code(&valid(), &limits(1_001..=1_005)), 32);
        let mut none = BatchBuilder::new();
        none.push(-1, None, None);
        assert_eq!(code(&none.finish().unwrap(), &limits(1_000..=1_005)), 0);
    }

    #[test]
    fn a_timestamp_must_be_valid_by_one_of_two_clocks() {
        let limits =
            |timestamps, local| Limits { timestamps, local_timestamps: Some(local), ..Limits::default() };
        assert_eq!(code(&valid(), &limits(0..=5, 1_000..=1_005)), 0);
        assert_eq!(code(&valid(), &limits(1_000..=1_005, 0..=5)), 0);
        assert_eq!(code(&valid(), &limits(0..=5, 2_000..=2_005)), 32, "it is between them");
    }

    #[test]
    fn compacted_topics_need_keys() {
        let limits = Limits { require_keys: true, ..Limits::default() };
        let named = |count: usize| {
            let mut batch = BatchBuilder::new();
            (0..count).for_each(|at| batch.push(1, (at % 2 == 0).then_some(b"key".as_slice()), None));
            validate_produce(&batch.finish().unwrap(), &limits).unwrap_err().records()
        };
        assert_eq!(named(7), [1, 3, 5]);
        assert_eq!(named(3 * MAX_NAMED).len(), MAX_NAMED);
    }

    #[test]
    fn records_of_compressed_batches_can_have_a_limit() {
        let compression = Some(Compression { codec: Codec::Gzip, level: 6 });
        let (batch, _) = prepare(valid().into(), &Rules { compression, ..Rules::default() }).unwrap();
        let limits = |bytes| Limits { max_record_bytes: Some(bytes), ..Limits::default() };
        assert_eq!(code(&batch, &limits(20)), 0);
        assert_eq!(validate_produce(&batch, &limits(10)).unwrap_err().records(), [0]);
        assert_eq!(code(&valid(), &limits(10)), 0, "not compressed");
    }

    #[test]
    fn uncompressed_records_are_looked_at() {
        // The first record starts after the header: length, attributes, timestamp delta, offset delta.
        assert_eq!(default_code(&with(64, &[2])), 87, "offset delta");
        assert_eq!(default_code(&with(61, &[0x7f])), 87, "length");
    }

    proptest! {
        #[test]
        fn any_flipped_bit_after_the_crc_is_noticed(at in any::<prop::sample::Index>(), bit in 0u8..8) {
            let mut batch = valid();
            let at = CRC_START - 4 + at.index(batch.len() - CRC_START + 4);
            batch[at] ^= 1 << bit;
            let error = validate_produce(&batch, &Limits::default()).unwrap_err();
            prop_assert!(matches!(error, BatchError::Crc { .. }), "{}", error);
        }

        #[test]
        fn hostile_batches_with_a_good_crc_never_panic(
            hits in proptest::collection::vec((21usize..80, any::<u8>()), 0..12),
            require_keys in any::<bool>(),
        ) {
            let mut batch = valid();
            for (at, byte) in hits {
                if let Some(hit) = batch.get_mut(at) {
                    *hit = byte;
                }
            }
            seal(&mut batch);
            let limits = Limits { require_keys, ..Limits::default() };
            if let Ok(summary) = validate_produce(&batch, &limits) {
                prop_assert!(summary.count >= 1);
            }
        }
    }
}
