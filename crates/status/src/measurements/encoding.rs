//! The format of a block in its file and between nodes.
//!
//! | Bytes | Content |
//! |---|---|
//! | 4 | The CRC-32C of the rest, big-endian |
//! | 8 | The revision, big-endian |
//! | Any | A Protobuf message with the health and a table for each measure |
//!
//! Each table is compressed by itself, so that a query reads only its measures. Readers skip unknown fields and measures.

use bytes::{Buf, BufMut, Bytes};
use prost::Message;
use prost::encoding::{decode_varint, encode_varint};

use super::block::{Block, Values};
use super::{BlockId, HealthState, Measure};

/// The length of the part that [`revision`] reads.
pub const HEADER_BYTES: usize = 12;
const CHECKSUM_BYTES: usize = 4;
const COMPRESSION_LEVEL: i32 = 1;

/// A block cannot be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the block of measurements is damaged")]
pub struct DamagedBlock;

/// A block in its stored form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EncodedBlock {
    /// Its id.
    pub id: BlockId,
    /// Its revision.
    pub revision: u64,
    /// The content of its file.
    pub bytes: Bytes,
}

#[derive(Message)]
pub(super) struct StoredBlock {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(int64, tag = "2")]
    pub(super) started_ms: i64,
    #[prost(int64, tag = "3")]
    pub(super) until_ms: i64,
    #[prost(message, repeated, tag = "4")]
    tables: Vec<CompressedTable>,
    /// Compressed JSON.
    #[prost(bytes = "bytes", tag = "5")]
    health: Bytes,
}

#[derive(Message)]
struct CompressedTable {
    #[prost(uint32, tag = "1")]
    measure: u32,
    #[prost(bytes = "bytes", tag = "2")]
    table: Bytes,
}

#[derive(Message)]
struct StoredTable {
    #[prost(message, repeated, tag = "1")]
    series: Vec<StoredSeries>,
}

#[derive(Message)]
pub(super) struct StoredSeries {
    #[prost(string, tag = "1")]
    pub(super) owner: String,
    #[prost(string, tag = "2")]
    pub(super) topic: String,
    #[prost(fixed32, tag = "3")]
    pub(super) topic_tag: u32,
    /// The differences between the [`Values`], as zigzag varints.
    #[prost(bytes = "bytes", tag = "4")]
    values: Bytes,
}

/// Reads the revision from the start of a file, without verifying it.
pub fn revision(header: &[u8]) -> Option<u64> {
    header.get(CHECKSUM_BYTES..)?.try_get_u64().ok()
}

fn compress(bytes: &[u8]) -> std::io::Result<Bytes> {
    zstd::bulk::compress(bytes, COMPRESSION_LEVEL).map(Bytes::from)
}

fn decompress(bytes: &[u8]) -> Result<Bytes, DamagedBlock> {
    zstd::decode_all(bytes).map(Bytes::from).map_err(|_| DamagedBlock)
}

fn differences(values: &Values) -> Bytes {
    let (mut bytes, mut before) = (Vec::with_capacity(3 * values.0.len()), 0_u64);
    for value in &values.0 {
        let difference = value.wrapping_sub(std::mem::replace(&mut before, *value)).cast_signed();
        encode_varint(((difference << 1) ^ (difference >> 63)).cast_unsigned(), &mut bytes);
    }
    bytes.into()
}

impl Block {
    pub(super) fn encode(&self) -> std::io::Result<EncodedBlock> {
        let mut tables = Vec::new();
        for (measure, table) in &self.tables {
            let series = table.series.iter().map(|(key, values)| StoredSeries {
                owner: key.owner.clone(),
                topic: key.topic.clone(),
                topic_tag: key.topic_tag,
                values: differences(values),
            });
            let table = compress(&StoredTable { series: series.collect() }.encode_to_vec())?;
            tables.push(CompressedTable { measure: *measure as u32, table });
        }
        let Self { id, revision, started_ms, until_ms, .. } = *self;
        let health = compress(&serde_json::to_vec(&self.health)?)?;
        let mut bytes = vec![0; CHECKSUM_BYTES];
        bytes.put_u64(revision);
        StoredBlock { name: id.to_string(), started_ms, until_ms, tables, health }.encode(&mut bytes)?;
        let (checksum, rest) = bytes.split_at_mut(CHECKSUM_BYTES);
        checksum.copy_from_slice(&crc32c::crc32c(rest).to_be_bytes());
        Ok(EncodedBlock { id, revision, bytes: bytes.into() })
    }
}

impl EncodedBlock {
    /// Verifies the content of a file, or a block from another node.
    pub fn verify(bytes: Bytes) -> Result<Self, DamagedBlock> {
        let (checksum, rest) = bytes.split_first_chunk().ok_or(DamagedBlock)?;
        let revision = revision(&bytes).filter(|_| *checksum == crc32c::crc32c(rest).to_be_bytes());
        let revision = revision.ok_or(DamagedBlock)?;
        let id = BlockId::parse(&StoredBlock::of(&bytes)?.name).ok_or(DamagedBlock)?;
        Ok(Self { id, revision, bytes })
    }
}

impl StoredBlock {
    pub(super) fn of(bytes: &Bytes) -> Result<Self, DamagedBlock> {
        Self::decode(bytes.slice(HEADER_BYTES..)).map_err(|_| DamagedBlock)
    }

    pub(super) fn series(&self, measure: Measure) -> Result<Vec<StoredSeries>, DamagedBlock> {
        let Some(found) = self.tables.iter().find(|it| it.measure == measure as u32) else {
            return Ok(Vec::new());
        };
        StoredTable::decode(decompress(&found.table)?).map(|table| table.series).map_err(|_| DamagedBlock)
    }

    pub(super) fn health(&self) -> Result<Vec<HealthState>, DamagedBlock> {
        serde_json::from_slice(&decompress(&self.health)?).map_err(|_| DamagedBlock)
    }
}

impl StoredSeries {
    /// The value of each step.
    pub(super) fn values(&self) -> impl Iterator<Item = Option<u64>> {
        let (mut rest, mut stored) = (&self.values[..], 0_u64);
        std::iter::from_fn(move || {
            let zigzag = Some(&mut rest).filter(|it| !it.is_empty()).and_then(|it| decode_varint(it).ok())?;
            stored = stored.wrapping_add((zigzag >> 1) ^ (zigzag & 1).wrapping_neg());
            Some(stored.checked_sub(1))
        })
    }
}
