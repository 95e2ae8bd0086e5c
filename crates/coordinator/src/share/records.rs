//! The records of a share group in `__consumer_offsets`, in the formats of Kafka 4.4: keys 10, 11, 14 and 15, each with value
//! version 0. The target assignment is not stored: a new coordinator computes it from the members' assignments.

use std::collections::BTreeSet;

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::partitions::StatePartitions;
use super::{ShareMember, ShareProfile};
use crate::Catalog;
use crate::consumer::records::{finish, open, read_set, value, write_partitions};
use crate::consumer::{by_topic, distinct};
use crate::records::RecordError;
use crate::wire::{Reader, WireError, Writer};

/// The only state of a share group's member.
const STABLE: i8 = 0;

/// The key of a record, without its group id.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ShareKey {
    /// `ShareGroupMetadataKey`: the group epoch.
    Epoch,
    /// `ShareGroupMemberMetadataKey`: a member's profile.
    Profile(StrBytes),
    /// `ShareGroupCurrentMemberAssignmentKey`: a member's epoch and partitions.
    Assignment(StrBytes),
    /// `ShareGroupStatePartitionMetadataKey`: the partitions that have state.
    Partitions,
}

impl ShareKey {
    pub(crate) fn write(&self, group: &str, writer: &mut Writer) -> Result<(), WireError> {
        let (version, member) = match self {
            Self::Profile(member) => (10, Some(member)),
            Self::Epoch => (11, None),
            Self::Assignment(member) => (14, Some(member)),
            Self::Partitions => (15, None),
        };
        writer.i16(version);
        writer.string(group, "groupId")?;
        member.map_or(Ok(()), |member| writer.string(member, "memberId"))
    }

    /// Reads the group id and the rest of a key with this version.
    pub(crate) fn read(version: i16, reader: &mut Reader) -> Result<(StrBytes, Self), RecordError> {
        Ok(match version {
            10 => (reader.string("groupId")?, Self::Profile(reader.string("memberId")?)),
            11 => (reader.string("groupId")?, Self::Epoch),
            14 => (reader.string("groupId")?, Self::Assignment(reader.string("memberId")?)),
            15 => (reader.string("groupId")?, Self::Partitions),
            _ => return Err(RecordError::UnknownKey(version)),
        })
    }
}

pub(super) fn encode_epoch(epoch: i32) -> Bytes {
    let mut writer = value();
    writer.i32(epoch);
    // The hash of the topics, which only a stored target assignment needs.
    writer.i64(0);
    finish(writer)
}

pub(super) fn decode_epoch(bytes: &Bytes) -> Result<i32, RecordError> {
    Ok(open(bytes)?.i32("epoch")?)
}

pub(super) fn encode_profile(member: &ShareMember) -> Result<Bytes, RecordError> {
    let (mut writer, profile) = (value(), &member.profile);
    writer.nullable_string(profile.rack_id.as_deref(), "rackId")?;
    writer.string(&profile.client_id, "clientId")?;
    writer.string(&profile.client_host, "clientHost")?;
    writer.strings(&profile.topics, "subscribedTopicNames")?;
    Ok(finish(writer))
}

pub(super) fn decode_profile(bytes: &Bytes) -> Result<ShareProfile, RecordError> {
    let mut reader = open(bytes)?;
    Ok(ShareProfile {
        rack_id: reader.nullable_string("rackId")?,
        client_id: reader.string("clientId")?,
        client_host: reader.string("clientHost")?,
        topics: distinct(reader.array("subscribedTopicNames", |reader| reader.string("topic"))?),
    })
}

pub(super) fn encode_assignment(member: &ShareMember) -> Result<Bytes, RecordError> {
    let mut writer = value();
    writer.i32(member.epoch);
    writer.i32(member.previous_epoch);
    writer.i8(STABLE);
    write_partitions(&mut writer, &member.assigned, None)?;
    Ok(finish(writer))
}

pub(super) fn decode_assignment(bytes: &Bytes, member: &mut ShareMember) -> Result<(), RecordError> {
    let mut reader = open(bytes)?;
    (member.epoch, member.previous_epoch) = (reader.i32("memberEpoch")?, reader.i32("previousMemberEpoch")?);
    reader.i8("state")?;
    member.assigned = read_set(&mut reader)?;
    Ok(())
}

pub(super) fn encode_partitions(
    partitions: &StatePartitions,
    catalog: &dyn Catalog,
) -> Result<Bytes, RecordError> {
    let write_topic = |writer: &mut Writer, id: Uuid| {
        writer.raw(id.as_bytes());
        writer.string(&catalog.topic_name(id).unwrap_or_default(), "topicName")
    };
    let mut writer = value();
    for topics in [&partitions.initializing, &partitions.initialized].map(by_topic) {
        writer.count(topics.len(), "topics")?;
        for (id, indexes) in topics {
            write_topic(&mut writer, id)?;
            writer.i32s(&indexes, "partitions")?;
            writer.tags(&[]);
        }
    }
    writer.count(partitions.deleting.len(), "deletingTopics")?;
    for id in &partitions.deleting {
        write_topic(&mut writer, *id)?;
        writer.tags(&[]);
    }
    Ok(finish(writer))
}

pub(super) fn decode_partitions(bytes: &Bytes) -> Result<StatePartitions, RecordError> {
    let read_topic = |reader: &mut Reader| {
        let id = reader.uuid("topicId")?;
        reader.string("topicName").map(|_| id)
    };
    let mut reader = open(bytes)?;
    let [mut initializing, mut initialized] = [BTreeSet::new(), BTreeSet::new()];
    for partitions in [&mut initializing, &mut initialized] {
        for _ in 0..reader.count("topics")? {
            let id = read_topic(&mut reader)?;
            partitions.extend(reader.array("partitions", |reader| Ok((id, reader.i32("partition")?)))?);
            reader.skip_tags("topics")?;
        }
    }
    let mut deleting = BTreeSet::new();
    for _ in 0..reader.count("deletingTopics")? {
        deleting.insert(read_topic(&mut reader)?);
        reader.skip_tags("deletingTopics")?;
    }
    Ok(StatePartitions { initializing, initialized, deleting, is_incomplete: false })
}
