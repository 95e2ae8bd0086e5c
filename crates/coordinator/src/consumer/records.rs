//! The records of a consumer group in `__consumer_offsets`, in the formats of Kafka 4.3: keys 3, 5 to 8 and 16, each with
//! value version 0. What operators have changed is in tagged fields of key 3, which other readers skip.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;

use super::member::distinct;
use super::{
    Assignor, ClassicMetadata, Member, MemberState, Partition, Paused, Profile, Resolution, Subscription,
    by_topic,
};
use crate::group::Protocol;
use crate::records::RecordError;
use crate::streams::StreamsKey;
use crate::wire::{Reader, WireError, Writer};

/// The tag of Chronik's own field in `ConsumerGroupMetadataValue`, far from those that Kafka assigns.
const STEERING_TAG: u32 = 10_000;
/// The tag of the fenced partitions: first those whose holder has yet to fetch the offset, then the others.
const FENCES_TAG: u32 = 10_001;

/// The key of a record, without its group id.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConsumerKey {
    /// `ConsumerGroupMetadataKey`: the group epoch.
    Epoch,
    /// `ConsumerGroupMemberMetadataKey`: a member's profile.
    Profile(StrBytes),
    /// `ConsumerGroupRegularExpressionKey`: the topics that match an expression.
    Regex(StrBytes),
    /// `ConsumerGroupTargetAssignmentMemberKey`: a member's target.
    Target(StrBytes),
    /// `ConsumerGroupTargetAssignmentMetadataKey`: the assignment epoch.
    AssignmentEpoch,
    /// `ConsumerGroupCurrentMemberAssignmentKey`: a member's epoch and partitions.
    Assignment(StrBytes),
    /// A record of a Streams group. One append replaces the records of one kind of group by those of another.
    Streams(StreamsKey),
}

impl ConsumerKey {
    pub(crate) fn write(&self, group: &str, writer: &mut Writer) -> Result<(), WireError> {
        let (version, name) = match self {
            Self::Epoch => (3, None),
            Self::Profile(member) => (5, Some(member)),
            Self::AssignmentEpoch => (6, None),
            Self::Target(member) => (7, Some(member)),
            Self::Assignment(member) => (8, Some(member)),
            Self::Regex(regex) => (16, Some(regex)),
            Self::Streams(key) => key.fields(),
        };
        writer.i16(version);
        writer.string(group, "groupId")?;
        name.map_or(Ok(()), |name| writer.string(name, "memberId"))
    }

    /// Reads the group id and the rest of a key with this version.
    pub(crate) fn read(version: i16, reader: &mut Reader) -> Result<(StrBytes, Self), RecordError> {
        let named = match version {
            3 => return Ok((reader.string("groupId")?, Self::Epoch)),
            6 => return Ok((reader.string("groupId")?, Self::AssignmentEpoch)),
            5 => Self::Profile,
            7 => Self::Target,
            8 => Self::Assignment,
            16 => Self::Regex,
            _ => return StreamsKey::read(version, reader).map(|(group, key)| (group, Self::Streams(key))),
        };
        Ok((reader.string("groupId")?, named(reader.string("memberId")?)))
    }
}

/// The value of [`ConsumerKey::Epoch`].
#[derive(Debug, PartialEq, Eq)]
pub(super) struct EpochRecord {
    pub epoch: i32,
    pub topics_hash: i64,
    pub paused: Paused,
    pub repositioned: BTreeSet<Partition>,
    pub fences: BTreeMap<Partition, bool>,
}

/// Begins a nested, flexible struct.
pub(crate) fn compact() -> Writer {
    let mut writer = Writer::default();
    writer.set_compact();
    writer
}

/// Begins a value of version 0.
pub(crate) fn value() -> Writer {
    let mut writer = compact();
    writer.i16(0);
    writer
}

/// Ends a value that has no tagged fields.
pub(crate) fn finish(mut writer: Writer) -> Bytes {
    writer.tags(&[]);
    writer.finish()
}

pub(crate) fn nested(bytes: Bytes) -> Reader {
    let mut reader = Reader::new(bytes);
    reader.set_compact(true);
    reader
}

pub(crate) fn open(bytes: &Bytes) -> Result<Reader, RecordError> {
    let mut reader = nested(bytes.clone());
    match reader.i16("version")? {
        0 => Ok(reader),
        version => Err(RecordError::UnknownValue(version)),
    }
}

/// Reads the tagged fields at the end of a value, and returns the 64-bit integer with tag 0, or 0.
fn tagged_i64(reader: &mut Reader, field: &'static str) -> Result<i64, WireError> {
    reader.tagged(Some(0), field)?.map_or(Ok(0), |bytes| nested(bytes).i64(field))
}

pub(crate) fn milliseconds(reader: &mut Reader, field: &'static str) -> Result<u64, WireError> {
    Ok(u64::try_from(reader.i32(field)?).unwrap_or(0))
}

pub(crate) fn write_milliseconds(writer: &mut Writer, milliseconds: u64) {
    writer.i32(i32::try_from(milliseconds).unwrap_or(i32::MAX));
}

/// Writes sorted partitions by topic. `epochs` has the assignment epoch of each partition, if they are to be stored.
pub(crate) fn write_partitions<'a>(
    writer: &mut Writer,
    partitions: impl IntoIterator<Item = &'a Partition>,
    epochs: Option<&BTreeMap<Partition, i32>>,
) -> Result<(), WireError> {
    let topics = by_topic(partitions);
    writer.count(topics.len(), "topicPartitions")?;
    for (topic, partitions) in topics {
        writer.raw(topic.as_bytes());
        let epochs = epochs
            .map(|all| all.range((topic, i32::MIN)..=(topic, i32::MAX)).map(|(_, epoch)| *epoch).collect());
        write_indexes(writer, &partitions, epochs)?;
    }
    Ok(())
}

/// Ends the struct of a topic or a subtopology with its partitions, and with their assignment epochs if there are any.
pub(crate) fn write_indexes(
    writer: &mut Writer,
    partitions: &[i32],
    epochs: Option<Vec<i32>>,
) -> Result<(), WireError> {
    writer.i32s(partitions, "partitions")?;
    let Some(epochs) = epochs else {
        writer.tags(&[]);
        return Ok(());
    };
    let mut field = compact();
    field.i32s(&epochs, "assignmentEpochs")?;
    writer.tags(&[(0, &field.finish())]);
    Ok(())
}

/// Reads what [`write_indexes`] wrote: each partition with its assignment epoch, or with `epoch` where none is stored.
pub(crate) fn read_indexes(reader: &mut Reader, epoch: i32) -> Result<Vec<(i32, i32)>, WireError> {
    let integers = |reader: &mut Reader, field| reader.array(field, |reader| reader.i32(field));
    let partitions = integers(reader, "partitions")?;
    let epochs = reader.tagged(Some(0), "assignmentEpochs")?;
    let epochs = epochs.and_then(|bytes| integers(&mut nested(bytes), "assignmentEpochs").ok());
    Ok(partitions.into_iter().zip(epochs.into_iter().flatten().chain(std::iter::repeat(epoch))).collect())
}

/// Reads partitions with their assignment epochs; `epoch` where none is stored.
fn read_partitions(reader: &mut Reader, epoch: i32) -> Result<BTreeMap<Partition, i32>, WireError> {
    let mut all = BTreeMap::new();
    for _ in 0..reader.count("topicPartitions")? {
        let topic = reader.uuid("topicId")?;
        all.extend(
            read_indexes(reader, epoch)?.into_iter().map(|(partition, since)| ((topic, partition), since)),
        );
    }
    Ok(all)
}

pub(crate) fn read_set(reader: &mut Reader) -> Result<BTreeSet<Partition>, WireError> {
    Ok(read_partitions(reader, 0)?.into_keys().collect())
}

impl EpochRecord {
    pub(super) fn encode(&self) -> Result<Bytes, RecordError> {
        let (mut writer, hash) = (value(), self.topics_hash.to_be_bytes());
        writer.i32(self.epoch);
        if self.paused.is_empty() && self.repositioned.is_empty() && self.fences.is_empty() {
            writer.tags(&[(0, &hash)]);
            return Ok(writer.finish());
        }
        let mut steering = compact();
        match &self.paused {
            Paused::All => steering.i8(1),
            Paused::Partitions(partitions) => {
                steering.i8(0);
                write_partitions(&mut steering, partitions, None)?;
            }
        }
        write_partitions(&mut steering, &self.repositioned, None)?;
        let mut fences = compact();
        for has_fetched in [false, true] {
            let partitions = self.fences.iter().filter(|(_, fetched)| **fetched == has_fetched);
            write_partitions(&mut fences, partitions.map(|(partition, _)| partition), None)?;
        }
        writer.tags(&[(0, &hash), (STEERING_TAG, &steering.finish()), (FENCES_TAG, &fences.finish())]);
        Ok(writer.finish())
    }

    pub(super) fn decode(bytes: &Bytes) -> Result<Self, RecordError> {
        let mut reader = open(bytes)?;
        let epoch = reader.i32("epoch")?;
        let topics_hash = tagged_i64(&mut reader.clone(), "metadataHash")?;
        let mut record = Self {
            epoch,
            topics_hash,
            paused: Paused::default(),
            repositioned: BTreeSet::new(),
            fences: BTreeMap::new(),
        };
        if let Some(mut fences) = reader.clone().tagged(Some(FENCES_TAG), "fences")?.map(nested) {
            for has_fetched in [false, true] {
                record
                    .fences
                    .extend(read_set(&mut fences)?.into_iter().map(|partition| (partition, has_fetched)));
            }
        }
        if let Some(mut steering) = reader.tagged(Some(STEERING_TAG), "steering")?.map(nested) {
            let is_all = steering.i8("allPaused")? != 0;
            record.paused = if is_all { Paused::All } else { Paused::Partitions(read_set(&mut steering)?) };
            record.repositioned = read_set(&mut steering)?;
        }
        Ok(record)
    }
}

pub(crate) fn encode_assignment_epoch(epoch: i32, assigned_at_ms: i64) -> Bytes {
    let mut writer = value();
    writer.i32(epoch);
    writer.tags(&[(0, &assigned_at_ms.to_be_bytes())]);
    writer.finish()
}

pub(crate) fn decode_assignment_epoch(bytes: &Bytes) -> Result<(i32, i64), RecordError> {
    let mut reader = open(bytes)?;
    Ok((reader.i32("assignmentEpoch")?, tagged_i64(&mut reader, "assignmentTimestamp")?))
}

pub(super) fn encode_profile(profile: &Profile) -> Result<Bytes, RecordError> {
    let mut writer = value();
    writer.nullable_string(profile.instance_id.as_deref(), "instanceId")?;
    writer.nullable_string(profile.rack_id.as_deref(), "rackId")?;
    writer.string(&profile.client_id, "clientId")?;
    writer.string(&profile.client_host, "clientHost")?;
    writer.strings(&profile.subscription.topics, "subscribedTopicNames")?;
    writer.string(profile.subscription.regex.as_deref().unwrap_or_default(), "subscribedTopicRegex")?;
    write_milliseconds(&mut writer, profile.rebalance_timeout_ms);
    writer.nullable_string(profile.assignor.map(Assignor::name), "serverAssignor")?;
    let Some(classic) = &profile.classic else {
        return Ok(finish(writer));
    };
    // A nullable struct begins with a byte that says whether it is present.
    let mut field = compact();
    field.i8(1);
    write_milliseconds(&mut field, classic.session_timeout_ms);
    field.count(classic.protocols.len(), "supportedProtocols")?;
    for protocol in &classic.protocols {
        field.string(&protocol.name, "name")?;
        field.bytes(&protocol.metadata, "metadata")?;
        field.tags(&[]);
    }
    writer.tags(&[(0, &finish(field))]);
    Ok(writer.finish())
}

pub(super) fn decode_profile(bytes: &Bytes) -> Result<Profile, RecordError> {
    let mut reader = open(bytes)?;
    Ok(Profile {
        instance_id: reader.nullable_string("instanceId")?,
        rack_id: reader.nullable_string("rackId")?,
        client_id: reader.string("clientId")?,
        client_host: reader.string("clientHost")?,
        subscription: Subscription {
            topics: distinct(reader.array("subscribedTopicNames", |reader| reader.string("topic"))?),
            regex: reader.nullable_string("subscribedTopicRegex")?.filter(|regex| !regex.is_empty()),
        },
        rebalance_timeout_ms: milliseconds(&mut reader, "rebalanceTimeoutMs")?,
        assignor: reader.nullable_string("serverAssignor")?.and_then(|name| Assignor::named(&name)),
        classic: reader.tagged(Some(0), "classicMemberMetadata")?.map(read_classic).transpose()?.flatten(),
    })
}

fn read_classic(bytes: Bytes) -> Result<Option<ClassicMetadata>, WireError> {
    let mut reader = nested(bytes);
    if reader.i8("classicMemberMetadata")? <= 0 {
        return Ok(None);
    }
    let session_timeout_ms = milliseconds(&mut reader, "sessionTimeoutMs")?;
    let protocols = reader.array("supportedProtocols", |reader| {
        let protocol = Protocol { name: reader.string("name")?, metadata: reader.bytes("metadata")? };
        reader.skip_tags("supportedProtocols").map(|()| protocol)
    })?;
    Ok(Some(ClassicMetadata { session_timeout_ms, protocols }))
}

pub(super) fn encode_target(target: &BTreeSet<Partition>) -> Result<Bytes, RecordError> {
    let mut writer = value();
    write_partitions(&mut writer, target, None)?;
    Ok(finish(writer))
}

pub(super) fn decode_target(bytes: &Bytes) -> Result<BTreeSet<Partition>, RecordError> {
    Ok(read_set(&mut open(bytes)?)?)
}

pub(super) fn encode_assignment(member: &Member) -> Result<Bytes, RecordError> {
    let mut writer = value();
    writer.i32(member.epoch);
    writer.i32(member.previous_epoch);
    writer.i8(member.state as i8);
    for partitions in [&member.assigned, &member.revoking] {
        write_partitions(&mut writer, partitions.keys(), Some(partitions))?;
    }
    Ok(finish(writer))
}

/// Reads a member's epochs, state and partitions into `member`.
pub(super) fn decode_assignment(bytes: &Bytes, member: &mut Member) -> Result<(), RecordError> {
    let mut reader = open(bytes)?;
    member.epoch = reader.i32("memberEpoch")?;
    member.previous_epoch = reader.i32("previousMemberEpoch")?;
    member.state = match reader.i8("state")? {
        0 => MemberState::Stable,
        1 => MemberState::Revoking,
        _ => MemberState::Waiting,
    };
    member.assigned = read_partitions(&mut reader, member.epoch)?;
    member.revoking = read_partitions(&mut reader, member.epoch)?;
    Ok(())
}

pub(super) fn encode_resolution(resolution: &Resolution) -> Result<Bytes, RecordError> {
    let mut writer = value();
    writer.strings(&resolution.topics, "topics")?;
    writer.i64(resolution.version as i64);
    writer.i64(resolution.resolved_at_ms);
    Ok(finish(writer))
}

pub(super) fn decode_resolution(bytes: &Bytes) -> Result<Resolution, RecordError> {
    let mut reader = open(bytes)?;
    Ok(Resolution {
        topics: distinct(reader.array("topics", |reader| reader.string("topic"))?),
        version: reader.i64("version")? as u64,
        resolved_at_ms: reader.i64("timestamp")?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consumer::tests::A;

    #[test]
    fn fences_extend_the_record_of_feature_level_13() {
        let steering = [b"\x90\x4e\x19\0\x01\x02", &A.as_bytes()[..], b"\x02\0\0\0\x01\0"].concat();
        let old = Bytes::from([b"\0\0\0\0\0\x07\x02\0\x08\0\0\0\0\0\0\0\x09", &steering[..]].concat());
        let mut record = EpochRecord {
            epoch: 7,
            topics_hash: 9,
            paused: Paused::default(),
            repositioned: [(A, 1)].into(),
            fences: BTreeMap::new(),
        };
        assert_eq!(EpochRecord::decode(&old).unwrap(), record);

        record.fences = [((A, 0), true), ((A, 2), false)].into();
        let new = record.encode().unwrap();
        assert!(new[7..].starts_with(&old[7..]), "an old node finds its fields unchanged");
        assert_eq!(EpochRecord::decode(&new).unwrap(), record);
    }
}
