//! The records of a Streams group in `__consumer_offsets`, in the formats of Kafka 4.4: keys 17 and 19 to 23, each with value
//! version 0.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;

use super::assignment::AssignorSettings;
use super::{Role, StreamsMember, StreamsProfile, Task, Topology};
use crate::consumer::MemberState;
use crate::consumer::records::{
    compact, finish, milliseconds, nested, open, read_indexes, value, write_indexes, write_milliseconds,
};
use crate::records::RecordError;
use crate::wire::{Reader, WireError, Writer};

/// The tag of the assignor's settings in `StreamsGroupMetadataValue`, and their names there.
const SETTINGS_TAG: u32 = 1;
const STANDBY_REPLICAS: &str = "num.standby.replicas";
const RACK_TAGS: &str = "rack.aware.assignment.tags";

/// The key of a record, without its group id.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum StreamsKey {
    /// `StreamsGroupMetadataKey`: the group epoch.
    Epoch,
    /// `StreamsGroupTopologyKey`.
    Topology,
    /// `StreamsGroupMemberMetadataKey`: a member's profile.
    Profile(StrBytes),
    /// `StreamsGroupTargetAssignmentMemberKey`: a member's target.
    Target(StrBytes),
    /// `StreamsGroupTargetAssignmentMetadataKey`: the assignment epoch.
    AssignmentEpoch,
    /// `StreamsGroupCurrentMemberAssignmentKey`: a member's epoch and tasks.
    Assignment(StrBytes),
}

impl StreamsKey {
    /// The version and the member id.
    pub(crate) fn fields(&self) -> (i16, Option<&StrBytes>) {
        match self {
            Self::Epoch => (17, None),
            Self::Profile(member) => (19, Some(member)),
            Self::AssignmentEpoch => (20, None),
            Self::Target(member) => (21, Some(member)),
            Self::Assignment(member) => (22, Some(member)),
            Self::Topology => (23, None),
        }
    }

    /// Reads the group id and the rest of a key with this version.
    pub(crate) fn read(version: i16, reader: &mut Reader) -> Result<(StrBytes, Self), RecordError> {
        Ok(match version {
            17 => (reader.string("groupId")?, Self::Epoch),
            19 => (reader.string("groupId")?, Self::Profile(reader.string("memberId")?)),
            20 => (reader.string("groupId")?, Self::AssignmentEpoch),
            21 => (reader.string("groupId")?, Self::Target(reader.string("memberId")?)),
            22 => (reader.string("groupId")?, Self::Assignment(reader.string("memberId")?)),
            23 => (reader.string("groupId")?, Self::Topology),
            _ => return Err(RecordError::UnknownKey(version)),
        })
    }
}

fn write_pairs<'a>(
    writer: &mut Writer,
    pairs: impl ExactSizeIterator<Item = (&'a str, &'a str)>,
) -> Result<(), WireError> {
    writer.count(pairs.len(), "pairs")?;
    for (key, value) in pairs {
        writer.string(key, "key")?;
        writer.string(value, "value")?;
        writer.tags(&[]);
    }
    Ok(())
}

fn read_pairs(reader: &mut Reader) -> Result<Vec<(StrBytes, StrBytes)>, WireError> {
    reader.array("pairs", |reader| {
        let pair = (reader.string("key")?, reader.string("value")?);
        reader.skip_tags("pairs").map(|()| pair)
    })
}

pub(super) fn encode_epoch(
    epoch: i32,
    topics_hash: i64,
    settings: &AssignorSettings,
) -> Result<Bytes, RecordError> {
    let (mut writer, mut tagged) = (value(), compact());
    writer.i32(epoch);
    writer.i64(topics_hash);
    let (standbys, tags) = (settings.standby_replicas.to_string(), settings.rack_tags.join(","));
    write_pairs(&mut tagged, [(STANDBY_REPLICAS, &*standbys), (RACK_TAGS, &*tags)].into_iter())?;
    writer.tags(&[(SETTINGS_TAG, &tagged.finish())]);
    Ok(writer.finish())
}

pub(super) fn decode_epoch(bytes: &Bytes) -> Result<(i32, i64, AssignorSettings), RecordError> {
    let (mut reader, mut settings) = (open(bytes)?, AssignorSettings::default());
    let (epoch, topics_hash) = (reader.i32("epoch")?, reader.i64("metadataHash")?);
    let tagged = reader.tagged(Some(SETTINGS_TAG), "lastAssignmentConfigs")?;
    for (key, value) in tagged.and_then(|bytes| read_pairs(&mut nested(bytes)).ok()).unwrap_or_default() {
        match key.as_str() {
            STANDBY_REPLICAS => settings.standby_replicas = value.parse().unwrap_or(0),
            RACK_TAGS => settings.rack_tags = value.split_terminator(',').map(Into::into).collect(),
            _ => {}
        }
    }
    Ok((epoch, topics_hash, settings))
}

pub(super) fn encode_profile(profile: &StreamsProfile) -> Result<Bytes, RecordError> {
    let mut writer = value();
    writer.nullable_string(profile.instance_id.as_deref(), "instanceId")?;
    writer.nullable_string(profile.rack_id.as_deref(), "rackId")?;
    writer.string(&profile.client_id, "clientId")?;
    writer.string(&profile.client_host, "clientHost")?;
    write_milliseconds(&mut writer, profile.rebalance_timeout_ms);
    writer.i32(profile.topology_epoch);
    writer.string(&profile.process_id, "processId")?;
    writer.i8(if profile.endpoint.is_some() { 1 } else { -1 });
    if let Some((host, port)) = &profile.endpoint {
        writer.string(host, "host")?;
        writer.i16(port.cast_signed());
        writer.tags(&[]);
    }
    write_pairs(&mut writer, profile.tags.iter().map(|(key, value)| (key.as_str(), value.as_str())))?;
    Ok(finish(writer))
}

pub(super) fn decode_profile(bytes: &Bytes) -> Result<StreamsProfile, RecordError> {
    let mut reader = open(bytes)?;
    let endpoint = |reader: &mut Reader| {
        let endpoint = (reader.string("host")?, reader.i16("port")?.cast_unsigned());
        reader.skip_tags("userEndpoint").map(|()| endpoint)
    };
    Ok(StreamsProfile {
        instance_id: reader.nullable_string("instanceId")?,
        rack_id: reader.nullable_string("rackId")?,
        client_id: reader.string("clientId")?,
        client_host: reader.string("clientHost")?,
        rebalance_timeout_ms: milliseconds(&mut reader, "rebalanceTimeoutMs")?,
        topology_epoch: reader.i32("topologyEpoch")?,
        process_id: reader.string("processId")?,
        endpoint: (reader.i8("userEndpoint")? >= 0).then(|| endpoint(&mut reader)).transpose()?,
        tags: read_pairs(&mut reader)?.into_iter().collect(),
    })
}

/// Writes the lists of active, standby and warm-up tasks. Tasks with an epoch get it stored.
fn write_tasks<'a>(
    writer: &mut Writer,
    topology: &Topology,
    tasks: &(impl Iterator<Item = &'a Task> + Clone),
    epochs: Option<&BTreeMap<Task, i32>>,
) -> Result<(), WireError> {
    // In the order of the tasks, in which the active ones come first.
    let mut epochs = epochs.map(BTreeMap::values);
    for role in [Role::Active, Role::Standby] {
        let subtopologies = topology.task_ids(tasks.clone(), role);
        writer.count(subtopologies.len(), "tasks")?;
        for (id, partitions) in subtopologies {
            writer.string(&id, "subtopologyId")?;
            let epochs = epochs.as_mut().filter(|_| role == Role::Active);
            let epochs = epochs.map(|all| all.by_ref().take(partitions.len()).copied().collect());
            write_indexes(writer, &partitions, epochs)?;
        }
    }
    writer.count(0, "warmupTasks")
}

/// Reads the three lists, with `epoch` for the tasks that have none. Warm-up tasks count as standby tasks.
fn read_tasks(
    reader: &mut Reader,
    topology: &Topology,
    epoch: i32,
) -> Result<BTreeMap<Task, i32>, WireError> {
    let mut all = BTreeMap::new();
    for role in [Role::Active, Role::Standby, Role::Standby] {
        for _ in 0..reader.count("tasks")? {
            let (id, partitions) = (reader.string("subtopologyId")?, read_indexes(reader, epoch)?);
            let Some(at) = topology.position(&id) else { continue };
            all.extend(
                partitions.into_iter().map(|(partition, since)| (Task { role, id: (at, partition) }, since)),
            );
        }
    }
    Ok(all)
}

pub(super) fn encode_target(member: &StreamsMember, topology: &Topology) -> Result<Bytes, RecordError> {
    let mut writer = value();
    write_tasks(&mut writer, topology, &member.target.iter(), None)?;
    Ok(finish(writer))
}

pub(super) fn decode_target(bytes: &Bytes, topology: &Topology) -> Result<BTreeSet<Task>, RecordError> {
    Ok(read_tasks(&mut open(bytes)?, topology, 0)?.into_keys().collect())
}

pub(super) fn encode_assignment(member: &StreamsMember, topology: &Topology) -> Result<Bytes, RecordError> {
    let mut writer = value();
    writer.i32(member.epoch);
    writer.i32(member.previous_epoch);
    // Streams groups number the states from 1.
    writer.i8(member.state as i8 + 1);
    for tasks in [&member.assigned, &member.revoking] {
        write_tasks(&mut writer, topology, &tasks.keys(), Some(tasks))?;
    }
    Ok(finish(writer))
}

pub(super) fn decode_assignment(
    bytes: &Bytes,
    topology: &Topology,
    member: &mut StreamsMember,
) -> Result<(), RecordError> {
    let mut reader = open(bytes)?;
    (member.epoch, member.previous_epoch) = (reader.i32("memberEpoch")?, reader.i32("previousMemberEpoch")?);
    member.state = match reader.i8("state")? {
        1 => MemberState::Stable,
        2 => MemberState::Revoking,
        _ => MemberState::Waiting,
    };
    member.assigned = read_tasks(&mut reader, topology, member.epoch)?;
    member.revoking = read_tasks(&mut reader, topology, member.epoch)?;
    Ok(())
}
