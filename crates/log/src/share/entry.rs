//! The control entry of share groups, and the state that follows from these entries.
//!
//! Must never: apply an entry twice. A leader proposes an entry again if it has not learnt the outcome.

use std::collections::BTreeMap;

use bytes::{BufMut, Bytes, BytesMut};

use super::discarded::Discarded;
use super::state::{Change, ShareState, Unfinished};
use crate::wire::{DecodeError, Reader, put_offsets, put_str, put_u64};

/// The tag of the control entry.
pub(crate) const SHARE: u8 = 30;

const REPLACE: u8 = 1;
const FINISH: u8 = 2;
const UPDATE: u8 = 3;
const DISCARD: u8 = 4;
const REDELIVER: u8 = 5;

/// The changes of all share groups of a partition since the previous entry.
#[derive(Debug)]
pub(crate) struct ShareEntry {
    /// Counts the share entries of the partition, from 1.
    pub(super) sequence: u64,
    /// The groups whose state is deleted before the changes are applied.
    pub(super) deleted: Vec<String>,
    pub(super) changes: Vec<(String, Vec<Change>)>,
}

impl ShareEntry {
    pub(super) fn encode(&self) -> Bytes {
        let mut out = BytesMut::with_capacity(64);
        out.put_u8(SHARE);
        put_u64(&mut out, self.sequence);
        put_u64(&mut out, self.deleted.len() as u64);
        self.deleted.iter().for_each(|group| put_str(&mut out, group));
        put_u64(&mut out, self.changes.len() as u64);
        for (group, changes) in &self.changes {
            put_str(&mut out, group);
            put_u64(&mut out, changes.len() as u64);
            for change in changes {
                encode_change(change, &mut out);
            }
        }
        out.freeze()
    }

    /// Reads what follows the tag.
    pub(crate) fn decode(value: &[u8]) -> Result<Self, DecodeError> {
        let (mut reader, max) = (Reader::new(value), value.len());
        let entry = Self {
            sequence: reader.u64()?,
            deleted: reader.list(max, Reader::string)?,
            changes: reader.list(max, |reader| Ok((reader.string()?, reader.list(max, decode_change)?)))?,
        };
        reader.finish().map(|()| entry)
    }
}

fn encode_change(change: &Change, out: &mut BytesMut) {
    match change {
        Change::Replace(state) => {
            out.put_u8(REPLACE);
            state.encode(out);
        }
        Change::Finish(offsets) => {
            out.put_u8(FINISH);
            put_offsets(out, offsets);
        }
        Change::Update(offsets, record) => {
            out.put_u8(UPDATE);
            put_offsets(out, offsets);
            record.encode(out);
        }
        Change::Discard(discarded) => {
            out.put_u8(DISCARD);
            discarded.encode(out);
        }
        Change::Redeliver(offsets) => {
            out.put_u8(REDELIVER);
            put_offsets(out, offsets);
        }
    }
}

fn decode_change(reader: &mut Reader<'_>) -> Result<Change, DecodeError> {
    Ok(match reader.u8()? {
        REPLACE => Change::Replace(Box::new(ShareState::decode(reader)?)),
        FINISH => Change::Finish(reader.offsets()?),
        UPDATE => Change::Update(reader.offsets()?, Unfinished::decode(reader)?),
        DISCARD => Change::Discard(Discarded::decode(reader)?),
        REDELIVER => Change::Redeliver(reader.offsets()?),
        _ => return Err(DecodeError::Corrupt("a change of a share group")),
    })
}

/// The durable state of all share groups in a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShareGroups {
    sequence: u64,
    groups: BTreeMap<String, ShareState>,
}

impl ShareGroups {
    /// The number of applied share entries.
    pub fn sequence(&self) -> u64 {
        self.sequence
    }

    /// The state of a group.
    pub fn get(&self, group: &str) -> Option<&ShareState> {
        self.groups.get(group)
    }

    /// The ids and states of all groups.
    pub fn all(&self) -> impl Iterator<Item = (&String, &ShareState)> {
        self.groups.iter()
    }

    pub(crate) fn apply(&mut self, entry: ShareEntry) {
        if entry.sequence <= self.sequence {
            return;
        }
        self.sequence = entry.sequence;
        for group in entry.deleted {
            self.groups.remove(&group);
        }
        for (group, changes) in entry.changes {
            let state = self.groups.entry(group).or_default();
            for change in &changes {
                state.apply(change);
            }
            state.revision = entry.sequence;
        }
    }

    pub(crate) fn encode(&self, out: &mut BytesMut) {
        put_u64(out, self.sequence);
        put_u64(out, self.groups.len() as u64);
        for (group, state) in &self.groups {
            put_str(out, group);
            state.encode(out);
        }
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.part("the share groups");
        let sequence = reader.u64()?;
        reader.ensure(sequence > 0)?;
        let groups = reader.list(usize::MAX, |reader| Ok((reader.string()?, ShareState::decode(reader)?)))?;
        Ok(Self { sequence, groups })
    }
}
