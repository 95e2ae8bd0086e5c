//! Marks the batches of a dead-letter topic with their author. The marks lie within the CRC, so links, the archive and
//! restores keep them. Consumers ignore both.
//!
//! Must never: accept the mark of a broker from a client.

use bytes::{Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use super::batch::{BatchHeader, CRC_START};

/// The producer id of a broker's dead letters. Like -1 it means "no producer", but validation rejects it.
const BROKER_PRODUCER_ID: i64 = -2;
const PRODUCER_ID_AT: usize = 43;
/// The attribute of a client's batch. Kafka assigns attributes from the lowest bit on.
const FROM_CLIENT: i16 = 1 << 14;

/// The writer of a batch in a dead-letter topic. The more trustworthy one is the lesser.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Author {
    /// A broker has written these dead letters.
    Broker,
    /// The batch has no mark: it is from Kafka, or older than the marks or than the topic's use for dead letters.
    #[default]
    Unknown,
    /// A producer or an operator has written it.
    Client,
}

impl Author {
    /// Reads the mark of a batch.
    pub fn of(header: &BatchHeader) -> Self {
        if header.producer_id == BROKER_PRODUCER_ID {
            Self::Broker
        } else if header.attributes & FROM_CLIENT != 0 {
            Self::Client
        } else {
            Self::Unknown
        }
    }

    /// Returns a valid batch with this mark. A broker's batch must have no producer.
    pub(super) fn mark(self, batch: Bytes) -> Bytes {
        if self == Self::Unknown {
            return batch;
        }
        let mut marked = BytesMut::from(batch);
        if self == Self::Broker {
            marked[PRODUCER_ID_AT..PRODUCER_ID_AT + 8].copy_from_slice(&BROKER_PRODUCER_ID.to_be_bytes());
        } else {
            marked[CRC_START] |= FROM_CLIENT.to_be_bytes()[0];
        }
        let crc = crc32c::crc32c(&marked[CRC_START..]);
        marked[CRC_START - 4..CRC_START].copy_from_slice(&crc.to_be_bytes());
        marked.freeze()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BatchBuilder, BatchError, Codec, Compression, Rules, prepare, trim_start};

    fn stored(author: Author, compression: Option<Compression>) -> Bytes {
        let mut builder = BatchBuilder::new();
        builder.push(1, None, Some(b"first"));
        builder.push(2, None, Some(b"second"));
        prepare(builder.finish().unwrap(), &Rules { compression, author, ..Rules::default() }).unwrap().0
    }

    #[test]
    fn a_mark_is_within_the_checksum_and_outlasts_compression_and_trimming() {
        for author in [Author::Broker, Author::Unknown, Author::Client] {
            for compression in [None, Some(Compression::usual(Codec::Lz4))] {
                let whole = stored(author, compression);
                for batch in [trim_start(&whole, 1).unwrap().unwrap(), whole] {
                    let header = BatchHeader::parse(&batch).unwrap();
                    assert_eq!((Author::of(&header), header.check_crc(&batch)), (author, Ok(())));
                    assert!(!header.has_producer());
                }
            }
        }
    }

    #[test]
    fn no_topic_accepts_a_batch_with_the_mark_of_a_broker() {
        for author in [Author::Unknown, Author::Client] {
            let rejected = prepare(stored(Author::Broker, None), &Rules { author, ..Rules::default() });
            assert!(matches!(rejected, Err(BatchError::Producer { id: BROKER_PRODUCER_ID, .. })));
        }
    }
}
