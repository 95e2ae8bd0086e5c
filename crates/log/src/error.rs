//! Errors in record batches, and the Kafka error code for each.
//!
//! The messages reach operators in logs, and producers in the `error_message` of a Produce response: each says what is
//! wrong with which batch, and what to do. An error has a retriable code only if sending the same records again can
//! help.

use thiserror::Error;

use super::compression::Codec;

/// Why bytes are not a batch that this broker accepts or can read.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum BatchError {
    /// There are no bytes at all.
    #[error("the record set is empty; send exactly one record batch per partition")]
    Empty,
    /// The bytes end before the batch does.
    #[error("the record batch is truncated: {have} bytes of {need}; send it again")]
    Truncated {
        /// Bytes present.
        have: usize,
        /// Bytes that the format or the length field asks for.
        need: usize,
    },
    /// The length field cannot be that of a batch.
    #[error("the record batch claims a length of {0} bytes, less than its own header; send it again")]
    Length(i32),
    /// A message format that does not exist, or an old one where a record batch is expected.
    #[error("message format {0} is not valid here; use a client that writes format 2 (Kafka 0.11 or newer)")]
    Magic(u8),
    /// More bytes than one batch.
    #[error("{0} bytes follow the record batch; send exactly one record batch per partition")]
    Trailing(usize),
    /// Larger than the topic allows.
    #[error("the record batch has {size} bytes, more than max.message.bytes = {max}; send smaller batches")]
    TooLarge {
        /// Bytes of the batch.
        size: usize,
        /// The limit.
        max: usize,
    },
    /// The bytes are not those that the producer wrote.
    #[error(
        "the record batch is corrupt: checksum {computed:#010x}, header says {stored:#010x}; send it again"
    )]
    Crc {
        /// What the header says.
        stored: u32,
        /// What the bytes give.
        computed: u32,
    },
    /// Record count and last offset delta disagree, or one is not positive.
    #[error("the record batch counts {count} records but its last offset delta is {last_offset_delta}")]
    Count {
        /// The record count of the header.
        count: i32,
        /// The last offset delta of the header.
        last_offset_delta: i32,
    },
    /// A control batch from a client.
    #[error("clients may not write control batches; only the transaction coordinator does")]
    Control,
    /// A compression codec that Kafka does not have.
    #[error("compression codec {0} is unknown; use none, gzip, snappy, lz4 or zstd")]
    Codec(u8),
    /// The producer claims the broker's timestamp type.
    #[error("the record batch is marked LogAppendTime; only the broker may set that")]
    LogAppendTime,
    /// A timestamp outside the topic's bounds.
    #[error(
        "timestamp {timestamp} is {}; check the producer's clock, and that its timestamps are in milliseconds",
        if timestamp < min { format!("before {min}, the earliest that the topic accepts") } else { format!("after {max}, the latest that the topic accepts") }
    )]
    Timestamp {
        /// The offending timestamp, in ms since the epoch.
        timestamp: i64,
        /// Lowest allowed, in ms since the epoch.
        min: i64,
        /// Highest allowed, in ms since the epoch.
        max: i64,
    },
    /// Producer id, epoch and sequence do not go together.
    #[error("producer id {id}, epoch {epoch}, sequence {sequence} are inconsistent in a record batch")]
    Producer {
        /// Producer id.
        id: i64,
        /// Producer epoch.
        epoch: i16,
        /// Base sequence.
        sequence: i32,
    },
    /// A record inside the batch is malformed.
    #[error("record {index} of the batch is malformed: {what}")]
    Record {
        /// Its place in the batch, from 0.
        index: i32,
        /// What is wrong with it.
        what: &'static str,
    },
    /// A record without a key for a compacted topic.
    #[error("record {index} has no key; records of a compacted topic need one")]
    MissingKey {
        /// Its place in the batch, from 0.
        index: i32,
        /// The places of later records without a key, up to a limit.
        others: Vec<i32>,
    },
    /// A record larger than the topic allows.
    #[error(
        "record {index} has {size} bytes after decompression, more than max.decompressed.message.bytes = {max}"
    )]
    RecordTooLarge {
        /// Its place in the batch, from 0.
        index: i32,
        /// Its bytes.
        size: usize,
        /// The limit.
        max: usize,
    },
    /// The records cannot be compressed.
    #[error("the records of the batch cannot be compressed with {codec}: {what}")]
    Compress {
        /// The codec that the topic asks for.
        codec: Codec,
        /// What the encoder said.
        what: String,
    },
    /// The compressed records cannot be expanded.
    #[error("the {codec} records of the batch cannot be decompressed: {what}")]
    Decompress {
        /// The codec that the header names.
        codec: Codec,
        /// What the decoder said.
        what: String,
    },
    /// The records expand beyond the bound.
    #[error("the {codec} records of the batch expand to more than {max} bytes; send smaller batches")]
    Expanded {
        /// The codec that the header names.
        codec: Codec,
        /// The bound in bytes.
        max: usize,
    },
}

impl BatchError {
    /// Returns the positions in the batch of the records that are at fault, from 0; none if the error
    /// concerns the whole batch.
    pub fn records(&self) -> Vec<i32> {
        match self {
            Self::Record { index, .. } | Self::RecordTooLarge { index, .. } => vec![*index],
            Self::MissingKey { index, others } => [&[*index], others.as_slice()].concat(),
            _ => Vec::new(),
        }
    }

    /// Returns the error code for the Produce response.
    pub fn kafka_code(&self) -> i16 {
        const CORRUPT_MESSAGE: i16 = 2;
        const MESSAGE_TOO_LARGE: i16 = 10;
        const INVALID_TIMESTAMP: i16 = 32;
        const UNSUPPORTED_FOR_MESSAGE_FORMAT: i16 = 43;
        const UNSUPPORTED_COMPRESSION_TYPE: i16 = 76;
        const INVALID_RECORD: i16 = 87;
        match self {
            Self::Magic(0 | 1) => UNSUPPORTED_FOR_MESSAGE_FORMAT,
            Self::Length(_) | Self::Magic(_) | Self::Crc { .. } => CORRUPT_MESSAGE,
            Self::TooLarge { .. } | Self::Expanded { .. } => MESSAGE_TOO_LARGE,
            Self::LogAppendTime | Self::Timestamp { .. } => INVALID_TIMESTAMP,
            Self::Codec(_) => UNSUPPORTED_COMPRESSION_TYPE,
            // Not CORRUPT_MESSAGE for a batch with a good CRC: clients retry that one forever.
            Self::Empty
            | Self::Truncated { .. }
            | Self::Trailing(_)
            | Self::Count { .. }
            | Self::Control
            | Self::Producer { .. }
            | Self::Record { .. }
            | Self::MissingKey { .. }
            | Self::RecordTooLarge { .. }
            | Self::Compress { .. }
            | Self::Decompress { .. } => INVALID_RECORD,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_exceeded_limit_of_a_timestamp_is_named() {
        let text = BatchError::Timestamp { timestamp: 9, min: i64::MIN, max: 5 }.to_string();
        assert!(text.starts_with("timestamp 9 is after 5,") && !text.contains('-'), "{text}");
    }
}
