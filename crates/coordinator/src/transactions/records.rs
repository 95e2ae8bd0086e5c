//! The records of `__transaction_state`, in Kafka's format: `TransactionLogKey` 0 and
//! `TransactionLogValue` 1. Additional state is in a tagged field, which Kafka's tools skip. Each record
//! holds the full state of its transactional id.
//!
//! Must never panic on what it reads.

use std::collections::BTreeMap;

use bytes::Bytes;
use chronik_log::{Outcome, ProducerEpoch};
use uuid::Uuid;

use super::transaction::{Ending, Partitions, Phase, Transaction};
use crate::records::RecordError;
use crate::wire::{Reader, WireError, Writer};

/// The tag of the field that Kafka does not have, far from those that it has.
const OWN_TAG: u32 = 10_000;

/// The state of a transactional id by Kafka's names and numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// No transaction has begun.
    Empty = 0,
    /// A transaction is open.
    Ongoing = 1,
    /// It is committed, and markers may be missing.
    PrepareCommit = 2,
    /// It is aborted, and markers may be missing.
    PrepareAbort = 3,
    /// It is committed in all its partitions.
    CompleteCommit = 4,
    /// It is aborted in all its partitions.
    CompleteAbort = 5,
}

impl State {
    fn of(phase: Phase) -> Self {
        match phase {
            Phase::Empty => Self::Empty,
            Phase::Ongoing => Self::Ongoing,
            Phase::Decided(Outcome::Commit) => Self::CompleteCommit,
            Phase::Decided(Outcome::Abort) => Self::CompleteAbort,
        }
    }
}

/// Returns the key of a transactional id.
pub fn encode_key(id: &str) -> Result<Bytes, RecordError> {
    let mut writer = Writer::default();
    writer.i16(0);
    writer.string(id, "transactional id")?;
    Ok(writer.finish())
}

/// Returns the transactional id in a key.
pub fn decode_key(bytes: Bytes) -> Result<String, RecordError> {
    let mut reader = Reader::new(bytes);
    match reader.i16("version")? {
        0 => Ok(reader.string("transactional id")?.to_string()),
        version => Err(RecordError::UnknownKey(version)),
    }
}

impl Transaction {
    /// The state and the partitions that Kafka would show.
    pub fn state(&self) -> (State, &Partitions) {
        match self.ending.as_ref().filter(|_| self.phase != Phase::Ongoing) {
            Some(Ending { outcome: Outcome::Commit, partitions, .. }) => (State::PrepareCommit, partitions),
            Some(Ending { outcome: Outcome::Abort, partitions, .. }) => (State::PrepareAbort, partitions),
            None => (State::of(self.phase), &self.partitions),
        }
    }

    /// Returns the value of its record.
    pub fn encode(&self) -> Result<Bytes, RecordError> {
        let (state, partitions) = self.state();
        let mut writer = Writer::default();
        writer.i16(1);
        writer.set_compact();
        write_producer(&mut writer, self.producer);
        writer.i32(self.timeout_ms);
        writer.i8(state as i8);
        write_partitions(&mut writer, partitions)?;
        writer.i64(self.updated_ms);
        writer.i64(self.started_ms);

        let mut own = Writer::default();
        own.set_compact();
        own.i8(State::of(self.phase) as i8);
        own.i64(self.serial);
        write_producer(&mut own, self.previous.unwrap_or(ProducerEpoch { id: -1, epoch: -1 }));
        own.i8(self.ending.is_some().into());
        if let Some(ending) = &self.ending {
            write_producer(&mut own, ending.producer);
            own.i16(ending.next_epoch);
            own.i8((ending.outcome == Outcome::Commit).into());
            own.i64(ending.serial);
            write_partitions(&mut own, &ending.partitions)?;
            // Earlier versions ignore the rest of the field.
            if let Some(ids) = &ending.topic_ids {
                own.count(ids.len(), "topic ids")?;
                for (name, id) in ids {
                    own.string(name, "topic")?;
                    own.raw(id.as_bytes());
                }
            }
        }
        writer.tags(&[(OWN_TAG, &own.finish())]);
        Ok(writer.finish())
    }

    /// Reads what [`Transaction::encode`] wrote.
    pub fn decode(bytes: Bytes) -> Result<Self, RecordError> {
        let mut reader = Reader::new(bytes);
        let version = reader.i16("version")?;
        let unknown = RecordError::UnknownValue(version);
        if version != 1 {
            return Err(unknown);
        }
        reader.set_compact(true);
        let (producer, timeout_ms) = (read_producer(&mut reader)?, reader.i32("timeout")?);
        let is_open = reader.i8("state")? == State::Ongoing as i8;
        let stored = read_partitions(&mut reader)?;
        let partitions = if is_open { stored } else { Partitions::default() };
        let (updated_ms, started_ms) = (reader.i64("last update")?, reader.i64("start")?);

        let mut own = Reader::new(reader.tagged(Some(OWN_TAG), "tags")?.ok_or(unknown)?);
        own.set_compact(true);
        let (code, serial) = (own.i8("phase")?, own.i64("serial")?);
        let phases =
            [Phase::Empty, Phase::Ongoing, Phase::Decided(Outcome::Commit), Phase::Decided(Outcome::Abort)];
        let phase = phases.into_iter().find(|phase| State::of(*phase) as i8 == code).ok_or(unknown)?;
        let previous = Some(read_producer(&mut own)?).filter(|previous| previous.id >= 0);
        let ending = (own.i8("ending")? != 0).then(|| read_ending(&mut own)).transpose()?;
        Ok(Self { producer, previous, timeout_ms, phase, partitions, serial, started_ms, updated_ms, ending })
    }
}

fn read_ending(reader: &mut Reader) -> Result<Ending, WireError> {
    Ok(Ending {
        producer: read_producer(reader)?,
        next_epoch: reader.i16("next epoch")?,
        outcome: if reader.i8("outcome")? == 0 { Outcome::Abort } else { Outcome::Commit },
        serial: reader.i64("serial")?,
        partitions: read_partitions(reader)?,
        topic_ids: if reader.rest().is_empty() { None } else { Some(read_topic_ids(reader)?) },
    })
}

fn read_topic_ids(reader: &mut Reader) -> Result<BTreeMap<String, Uuid>, WireError> {
    let count = reader.count("topic ids")?;
    (0..count).map(|_| Ok((reader.string("topic")?.to_string(), reader.uuid("topic id")?))).collect()
}

fn write_producer(writer: &mut Writer, producer: ProducerEpoch) {
    writer.i64(producer.id);
    writer.i16(producer.epoch);
}

fn read_producer(reader: &mut Reader) -> Result<ProducerEpoch, WireError> {
    Ok(ProducerEpoch { id: reader.i64("producer id")?, epoch: reader.i16("producer epoch")? })
}

fn write_partitions(writer: &mut Writer, partitions: &Partitions) -> Result<(), WireError> {
    let all: Vec<_> = partitions.iter().collect();
    let topics = all.chunk_by(|one, next| one.0 == next.0);
    writer.count(topics.clone().count(), "topics")?;
    for of_topic in topics {
        writer.string(&of_topic[0].0, "topic")?;
        writer.count(of_topic.len(), "partitions")?;
        for (_, index) in of_topic {
            writer.i32(*index);
        }
        writer.tags(&[]);
    }
    Ok(())
}

fn read_partitions(reader: &mut Reader) -> Result<Partitions, WireError> {
    let mut partitions = Partitions::new();
    for _ in 0..reader.count("topics")? {
        let topic = reader.string("topic")?;
        for _ in 0..reader.count("partitions")? {
            partitions.insert((topic.to_string(), reader.i32("partition")?));
        }
        reader.skip_tags("topic")?;
    }
    Ok(partitions)
}
