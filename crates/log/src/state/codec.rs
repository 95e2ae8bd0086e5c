//! The stored form of a [`PartitionState`]. Each version adds fields; all are read, and the last two are written.

use bytes::{BufMut, Bytes, BytesMut};

use super::{Deleted, PartitionState, Position};
use crate::cleaning::Cleaning;
use crate::epochs::EpochTable;
use crate::prefix::Prefix;
use crate::producers::Producers;
use crate::retention::Retention;
use crate::share::ShareGroups;
use crate::times::TimeIndex;
use crate::transactions::Transactions;
use crate::wire::{DecodeError, Reader, put_i64, put_u64};
use crate::write_times::WriteTimes;

/// Adds the sizes of the time index's intervals.
const WITH_SIZES: u8 = 2;
/// Adds the local log start offset, and the records that can be undeleted.
const WITH_DIFFERENCE: u8 = 3;
/// Adds the order to clean.
const WITH_CLEANING: u8 = 4;
/// Adds the transactions, and makes the order to clean optional.
const WITH_TRANSACTIONS: u8 = 5;
/// Adds the offset from which batches are validated.
const WITH_VALIDATION: u8 = 6;
/// Adds the chunks of the compacted prefix.
const WITH_PREFIX: u8 = 7;
/// Adds the write times and the baseline.
const WITH_EXPIRY: u8 = 8;
/// Adds the end of the records that a link copied.
const WITH_COPIED_END: u8 = 9;
/// Adds the share groups. It is valid only after one of their entries.
const WITH_SHARES: u8 = 10;

impl PartitionState {
    /// Encodes the state for a Raft snapshot or a WAL checkpoint. Equal states give equal bytes. There is no checksum,
    /// since both have their own.
    pub fn encode(&self) -> Bytes {
        let mut out = BytesMut::new();
        let by_retention = self.deleted.is_some_and(|deleted| deleted.by_retention);
        let has_shares = self.shares.sequence() > 0;
        out.put_u8(if has_shares { WITH_SHARES } else { WITH_COPIED_END });
        put_u64(&mut out, self.applied.term);
        put_u64(&mut out, self.applied.leader);
        put_u64(&mut out, self.applied.index);
        put_i64(&mut out, self.log_start);
        put_i64(&mut out, self.local_log_start);
        let nothing = Deleted { from: self.log_start, until: self.log_start, at_ms: 0, by_retention };
        let Deleted { from, until, at_ms, .. } = self.deleted.unwrap_or(nothing);
        for value in [from, until, at_ms] {
            put_i64(&mut out, value);
        }
        out.put_u8(self.cleaning.is_some().into());
        if let Some(cleaning) = self.cleaning {
            cleaning.encode(&mut out);
        }
        put_i64(&mut out, self.end);
        put_u64(&mut out, self.out_of_sequence);
        self.epochs.encode(&mut out);
        self.producers.encode(&mut out);
        self.times.encode(&mut out);
        self.transactions.encode(&mut out);
        put_i64(&mut out, self.validated_from.unwrap_or(-1));
        self.prefix.encode(&mut out);
        self.next_prefix.encode(&mut out);
        out.put_slice(&[by_retention, self.baseline.is_some(), self.write_times.is_some()].map(u8::from));
        for limit in self.baseline.into_iter().flat_map(Retention::to_stored) {
            put_i64(&mut out, limit);
        }
        if let Some(times) = &self.write_times {
            times.encode(&mut out);
        }
        put_i64(&mut out, self.copied_end.unwrap_or(-1));
        if has_shares {
            self.shares.encode(&mut out);
        }
        out.freeze()
    }

    /// Reads the fields that version 8 adds.
    fn decode_expiry(&mut self, reader: &mut Reader<'_>) -> Result<(), DecodeError> {
        let [by_retention, has_baseline, has_times] =
            [reader.u8()?, reader.u8()?, reader.u8()?].map(|flag| flag != 0);
        self.deleted = self.deleted.map(|deleted| Deleted { by_retention, ..deleted });
        if has_baseline {
            self.baseline = Some(Retention::from_stored(reader.i64()?, reader.i64()?));
        }
        self.write_times = has_times.then(|| WriteTimes::decode(reader)).transpose()?;
        Ok(())
    }

    /// Reads what [`PartitionState::encode`] wrote.
    ///
    /// # Errors
    /// [`DecodeError`] for anything else, however malformed.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let version = reader.u8()?;
        let times = match version {
            1 => TimeIndex::decode_v1,
            WITH_SIZES..=WITH_SHARES => TimeIndex::decode,
            _ => return Err(DecodeError::Version(version)),
        };
        let applied = Position { term: reader.u64()?, leader: reader.u64()?, index: reader.u64()? };
        let log_start = reader.i64()?;
        let (mut local_log_start, mut deleted) = (log_start, None);
        if version >= WITH_DIFFERENCE {
            local_log_start = reader.i64()?;
            let kept = Deleted {
                from: reader.i64()?,
                until: reader.i64()?,
                at_ms: reader.i64()?,
                by_retention: false,
            };
            deleted = Some(kept).filter(|kept| kept.from != log_start);
        }
        let is_cleaned = version == WITH_CLEANING || (version >= WITH_TRANSACTIONS && reader.u8()? != 0);
        let cleaning = is_cleaned.then(|| Cleaning::decode(&mut reader)).transpose()?;
        let first = deleted.map_or(log_start, |deleted| deleted.from);
        let end = reader.i64()?;
        reader.ensure(0 <= first && first <= log_start && log_start <= end)?;
        reader.ensure((first..=end).contains(&local_log_start))?;
        let mut state = Self {
            applied,
            log_start,
            deleted,
            local_log_start,
            end,
            out_of_sequence: reader.u64()?,
            cleaning,
            epochs: EpochTable::decode(&mut reader)?,
            producers: Producers::decode(&mut reader)?,
            times: times(&mut reader)?,
            transactions: match version {
                WITH_TRANSACTIONS.. => Transactions::decode(&mut reader, end)?,
                _ => Transactions::default(),
            },
            validated_from: (version >= WITH_VALIDATION)
                .then(|| reader.i64())
                .transpose()?
                .filter(|offset| *offset != -1),
            prefix: (version >= WITH_PREFIX)
                .then(|| Prefix::decode(&mut reader))
                .transpose()?
                .unwrap_or_default(),
            next_prefix: (version >= WITH_PREFIX)
                .then(|| Prefix::decode(&mut reader))
                .transpose()?
                .unwrap_or_default(),
            write_times: None,
            baseline: None,
            copied_end: None,
            shares: ShareGroups::default(),
        };
        if version >= WITH_EXPIRY {
            state.decode_expiry(&mut reader)?;
        }
        if version >= WITH_COPIED_END {
            state.copied_end = Some(reader.i64()?).filter(|offset| *offset != -1);
        }
        if version >= WITH_SHARES {
            state.shares = ShareGroups::decode(&mut reader)?;
        }
        reader.ensure(state.copied_end.is_none_or(|offset| (0..=end).contains(&offset)))?;
        reader.ensure(state.validated_from.is_none_or(|offset| (0..=end).contains(&offset)))?;
        reader.ensure(state.prefix.end().max(state.next_prefix.end()) <= end)?;
        // Lookups by timestamp and by epoch, and retention, rely on this.
        reader.ensure(state.times.starts().is_none_or(|(earliest, last)| earliest >= first && last < end))?;
        reader.ensure(state.epochs.latest().is_none_or(|latest| latest.offset <= end))?;
        reader.finish()?;
        Ok(state)
    }
}
