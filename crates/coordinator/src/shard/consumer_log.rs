//! Stores the changes of consumer groups, Streams groups and share groups.
//!
//! The records are made when an append begins, from the difference between the group and what the log holds. Every
//! append that concerns a group carries all of that difference, including the tombstones of the other protocol's
//! records. So the log never holds a group of both kinds, and a failed append needs no rollback: the next one includes
//! its changes.
//!
//! A consumer group that only classic members are left in is stored as a classic group, and becomes one once that append
//! has succeeded.

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;

use super::queue::OnStored;
use super::{Entry, Shard};
use crate::StateRecord;
use crate::consumer::{Environment, RecordChanges};
use crate::group::{Group, State};
use crate::records::{GroupMetadata, Key, RecordError};

/// What the append in flight changes of one group.
#[derive(Default)]
pub(super) struct GroupWrite {
    records: RecordChanges,
    classic: ClassicWrite,
}

/// What it changes of the group's classic record.
#[derive(Default)]
enum ClassicWrite {
    #[default]
    Nothing,
    Tombstone,
    Downgrade(GroupMetadata, Bytes),
}

impl Entry {
    fn has_consumer_changes(&self) -> bool {
        let has_changes = match (&self.consumer, &self.streams) {
            (Some(consumer), _) => consumer.has_changes(),
            (None, Some(streams)) => streams.has_changes(),
            (None, None) => !self.consumer_records.is_empty(),
        };
        has_changes || self.share_group.as_ref().is_some_and(|share| share.has_changes())
    }

    /// Notes that changes were taken and not stored.
    fn changes_failed(&mut self) {
        self.consumer.iter_mut().for_each(|consumer| consumer.changes_failed());
        self.streams.iter_mut().for_each(|streams| streams.changes_failed());
    }

    /// Returns what brings the log up to date; `None` if it is.
    fn take_write(&mut self, env: &Environment<'_>) -> Result<Option<GroupWrite>, RecordError> {
        let is_deleted = self.group.state() == State::Dead && !self.consumer_records.is_empty();
        if !is_deleted && !self.has_consumer_changes() {
            return Ok(None);
        }
        let tombstones = || self.consumer_records.keys().map(|key| (key.clone(), None)).collect();
        let is_alive = self.group.state() != State::Dead;
        let classic = if self.stored.is_some() { ClassicWrite::Tombstone } else { ClassicWrite::Nothing };
        if let Some(streams) = self.streams.as_mut().filter(|_| is_alive) {
            return Ok(Some(GroupWrite { records: streams.take_changes(&self.consumer_records)?, classic }));
        }
        let Some(consumer) = self.consumer.as_mut().filter(|_| is_alive) else {
            let records = tombstones();
            // If the deletion fails, the group has to be stored again.
            self.changes_failed();
            return Ok(Some(GroupWrite { records, classic: ClassicWrite::Nothing }));
        };
        let records = consumer.take_changes(&self.consumer_records)?;
        Ok(Some(match consumer.downgraded(env) {
            Some(metadata) => {
                let value = metadata.encode()?;
                GroupWrite { records: tombstones(), classic: ClassicWrite::Downgrade(metadata, value) }
            }
            None => GroupWrite { records, classic },
        }))
    }
}

impl GroupWrite {
    fn encode(&self, group: &StrBytes) -> Result<Vec<StateRecord>, RecordError> {
        let classic = match &self.classic {
            ClassicWrite::Nothing => None,
            ClassicWrite::Tombstone => Some(None),
            ClassicWrite::Downgrade(_, value) => Some(Some(value.clone())),
        };
        let classic = classic.map(|value| (Key::Group { group: group.clone() }, value));
        let own = self
            .records
            .iter()
            .map(|(key, value)| (Key::Consumer { group: group.clone(), key: key.clone() }, value.clone()));
        let mut all: Vec<_> = own.chain(classic).collect();
        // Tombstones first, so that other readers never see the group under both protocols.
        all.sort_by_key(|(_, value)| value.is_some());
        all.into_iter().map(|(key, value)| Ok((key.encode()?, value))).collect()
    }
}

impl Shard {
    /// Queues an append for the changes of a consumer group, if it has any.
    pub(super) fn store_changes(&mut self, group: &StrBytes) {
        if !self.is_congested() && self.groups.get(group).is_some_and(Entry::has_consumer_changes) {
            self.queue.push_waiting(0, OnStored::Consumer { group: group.clone(), waiter: None });
        }
        self.reschedule(group);
    }

    /// Returns the records of the queue's next append, with the changes of the groups that it concerns. They are empty
    /// if all of it is stored already.
    pub(super) fn next_queued(&mut self) -> Option<Vec<StateRecord>> {
        let now = self.now();
        let Self { queue, groups, writes, catalog, .. } = self;
        queue.next_batch(|group| {
            let Some(entry) = groups.get_mut(group).filter(|_| !writes.contains_key(group)) else {
                return Ok(Vec::new());
            };
            if let Some(share) = &mut entry.share_group {
                writes.insert(group.clone(), GroupWrite::default());
                return share.begin_append(group, entry.group.state() == State::Dead, &**catalog).map_err(
                    |error| {
                        tracing::error!(?group, %error, "the share group cannot be stored");
                        kafka_protocol::ResponseError::UnknownServerError
                    },
                );
            }
            if entry.is_classic() && entry.consumer_records.is_empty() {
                return Ok(Vec::new());
            }
            let env = Environment { now, catalog: &**catalog, settings: catalog.group_settings(group) };
            let encoded = entry.take_write(&env).and_then(|write| {
                let Some(write) = write else { return Ok(Vec::new()) };
                let records = write.encode(group)?;
                writes.insert(group.clone(), write);
                Ok(records)
            });
            encoded.map_err(|error| {
                tracing::error!(?group, %error, "the group cannot be stored");
                entry.changes_failed();
                kafka_protocol::ResponseError::UnknownServerError
            })
        })
    }

    /// Applies the end of the append in flight to the groups whose changes it had.
    pub(super) fn writes_ended(&mut self, is_stored: bool) {
        for (group, write) in std::mem::take(&mut self.writes) {
            let (limits, now) = (self.limits, self.now());
            let entry = self.entry(&group);
            entry.share_group.iter_mut().for_each(|share| share.append_ended(is_stored));
            if !is_stored {
                entry.changes_failed();
                self.reschedule(&group);
                continue;
            }
            for (key, value) in write.records {
                match value {
                    Some(value) => entry.consumer_records.insert(key, value),
                    None => entry.consumer_records.remove(&key),
                };
            }
            match write.classic {
                ClassicWrite::Nothing => {}
                ClassicWrite::Tombstone => entry.stored = None,
                ClassicWrite::Downgrade(metadata, value) => {
                    entry.stored = Some(value);
                    // A group that has changed meanwhile is stored again by the request that changed it.
                    if entry.consumer.take_if(|consumer| !consumer.has_changes()).is_some() {
                        tracing::info!(
                            ?group,
                            members = metadata.members.len(),
                            "converted the group to the classic protocol"
                        );
                        let (classic, effects) = Group::downgraded(group.clone(), limits, metadata, now);
                        entry.group = classic;
                        self.carry_out(&group, effects);
                    }
                }
            }
            self.reschedule(&group);
        }
    }
}
