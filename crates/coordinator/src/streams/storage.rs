//! Finds the records that bring the log up to date with a group, and restores a group from its records.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;

use super::{StreamsGroup, StreamsKey, StreamsMember, Topology, records};
use crate::consumer::records::{ConsumerKey, decode_assignment_epoch, encode_assignment_epoch};
use crate::consumer::{Delivery, Environment, RecordChanges, StoredRecords};
use crate::group::GroupLimits;
use crate::records::RecordError;
use crate::wire::WireError;

fn keys_of(member: &StrBytes) -> [StreamsKey; 3] {
    [StreamsKey::Profile, StreamsKey::Target, StreamsKey::Assignment].map(|key| key(member.clone()))
}

impl StreamsGroup {
    pub(super) fn mark(&mut self, key: StreamsKey) {
        if let Some(outdated) = &mut self.outdated {
            outdated.insert(key);
        }
    }

    pub(super) fn mark_member(&mut self, id: &StrBytes) {
        for key in keys_of(id) {
            self.mark(key);
        }
    }

    /// Whether the group has changed since the last call of [`StreamsGroup::take_changes`].
    pub fn has_changes(&self) -> bool {
        self.outdated.as_ref().is_none_or(|keys| !keys.is_empty())
    }

    /// Notes that changes were taken and not stored. They are found again.
    pub fn changes_failed(&mut self) {
        self.outdated = None;
    }

    /// Returns the records that turn `stored` into the present state.
    ///
    /// # Errors
    /// A string is too long for its record.
    pub fn take_changes(&mut self, stored: &StoredRecords) -> Result<RecordChanges, RecordError> {
        let mut changes = RecordChanges::new();
        let outdated =
            self.outdated.replace(BTreeSet::new()).filter(|_| !stored.is_empty()).unwrap_or_else(|| {
                changes.extend(stored.keys().map(|key| (key.clone(), None)));
                let of_group = [StreamsKey::Epoch, StreamsKey::Topology, StreamsKey::AssignmentEpoch];
                self.members.keys().flat_map(keys_of).chain(of_group).collect()
            });
        for key in outdated {
            let value = self.encode(&key)?;
            changes.insert(ConsumerKey::Streams(key), value);
        }
        changes.retain(|key, value| stored.get(key) != value.as_ref());
        Ok(changes)
    }

    fn encode(&self, key: &StreamsKey) -> Result<Option<Bytes>, RecordError> {
        let (member, topology) = (key.fields().1.and_then(|id| self.members.get(id)), &self.topology);
        match key {
            StreamsKey::Epoch => {
                records::encode_epoch(self.epoch, self.topics_hash, &self.assignor_settings).map(Some)
            }
            StreamsKey::Topology => Ok(Some(topology.record().clone())),
            StreamsKey::AssignmentEpoch => {
                Ok(Some(encode_assignment_epoch(self.assignment_epoch, self.assigned_at_ms)))
            }
            StreamsKey::Profile(_) => {
                member.map(|member| records::encode_profile(&member.profile)).transpose()
            }
            StreamsKey::Target(_) => {
                member.map(|member| records::encode_target(member, topology)).transpose()
            }
            StreamsKey::Assignment(_) => {
                member.map(|member| records::encode_assignment(member, topology)).transpose()
            }
        }
    }

    /// Restores a group. Every member has a full session timeout from now on.
    ///
    /// # Errors
    /// A record cannot be read, or the topology is missing.
    pub fn restore(
        id: StrBytes,
        limits: GroupLimits,
        stored: &StoredRecords,
        env: &Environment<'_>,
    ) -> Result<Self, RecordError> {
        let value = |key| stored.get(&ConsumerKey::Streams(key));
        let topology = value(StreamsKey::Topology).ok_or(WireError::Truncated("topology"))?;
        let mut group = Self::new(id, limits, Arc::new(Topology::decode(topology.clone())?));
        if let Some(value) = value(StreamsKey::Epoch) {
            (group.epoch, group.topics_hash, group.assignor_settings) = records::decode_epoch(value)?;
        }
        if let Some(value) = value(StreamsKey::AssignmentEpoch) {
            (group.assignment_epoch, group.assigned_at_ms) = decode_assignment_epoch(value)?;
        }
        for (key, profile) in stored {
            let ConsumerKey::Streams(StreamsKey::Profile(id)) = key else { continue };
            let mut member = StreamsMember::default();
            (member.id, member.profile) = (id.clone(), records::decode_profile(profile)?);
            member.delivery = Delivery::unknown();
            if let Some(target) = value(StreamsKey::Target(id.clone())) {
                member.target = records::decode_target(target, &group.topology)?;
            }
            if let Some(assignment) = value(StreamsKey::Assignment(id.clone())) {
                records::decode_assignment(assignment, &group.topology, &mut member)?;
            }
            group.target_tasks += member.target.len();
            group.insert(member);
            group.restart_session(id, env);
            group.members.entry(id.clone()).and_modify(|member| member.is_loaded = true);
        }
        // Members must not mistake it for an epoch of the previous coordinator.
        group.endpoint_epoch = (env.now.unix_ms & i64::from(i32::MAX)) as i32;
        group.has_topic_changes(env.catalog);
        group.outdated = Some(BTreeSet::new());
        Ok(group)
    }
}
