//! The records of `__consumer_offsets`, in Kafka's own formats: `OffsetCommitKey` 0–1 with `OffsetCommitValue` 0–4,
//! `GroupMetadataKey` 2 with `GroupMetadataValue` 0–4. This broker writes key 1 with value 3
//! (value 1 if the client set a retention time), and key 2 with value 3. A record without a value is a tombstone.
//! The records of the consumer protocol are in [`crate::consumer::records`], those of share groups in
//! [`crate::share::records`], and those of Streams groups in `streams/records`.
//!
//! Must never panic on what it reads, and must never take a record that it does not understand for one that it does.

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use super::consumer::named_partitions;
use super::consumer::records::ConsumerKey;
use super::share::records::ShareKey;
use super::wire::{Reader, WireError, Writer};

/// Why a record cannot be read or written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// A key of a version that this broker does not know; perhaps a newer one wrote it.
    #[error("a record has a key of unknown version {0}; a newer broker may have written it")]
    UnknownKey(i16),
    /// A value of a version that this broker does not know.
    #[error("a record has a value of unknown version {0}; a newer broker may have written it")]
    UnknownValue(i16),
    /// The bytes do not match their version, or a field cannot be written.
    #[error("a record is malformed: {0}")]
    Malformed(#[from] WireError),
}

/// The key of a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Key {
    /// The committed offset of a partition.
    Offset {
        /// Group that committed it.
        group: StrBytes,
        /// Topic.
        topic: StrBytes,
        /// Partition of the topic.
        partition: i32,
    },
    /// The generation of a group.
    Group {
        /// The group.
        group: StrBytes,
    },
    /// A part of a group of the consumer protocol, or of a Streams group.
    Consumer {
        /// The group.
        group: StrBytes,
        /// The part.
        key: ConsumerKey,
    },
    /// A part of a share group.
    Share {
        /// The group.
        group: StrBytes,
        /// The part.
        key: ShareKey,
    },
}

/// A committed offset.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommittedOffset {
    /// The next offset that the group will read.
    pub offset: i64,
    /// Leader epoch of the last record that was read; −1: unknown (KIP-320).
    pub leader_epoch: i32,
    /// Text that the client attached.
    pub metadata: StrBytes,
    /// When it was committed, in milliseconds since 1970.
    pub commit_timestamp_ms: i64,
    /// When it expires, if the client set a retention time (`OffsetCommit` 2–4), in milliseconds since 1970.
    pub expire_timestamp_ms: Option<i64>,
    /// The id of the topic that the offset was committed for: a later topic of the same name has other records. Nil
    /// if the record does not have it.
    pub topic_id: Uuid,
}

/// The tag of the topic's id in `OffsetCommitValue`.
const TOPIC_ID: u32 = 0;

/// A generation of a group, as it is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupMetadata {
    /// Type of the protocol; empty until a member joins.
    pub protocol_type: StrBytes,
    /// The generation.
    pub generation: i32,
    /// Selected protocol.
    pub protocol: Option<StrBytes>,
    /// Member id of the leader.
    pub leader: Option<StrBytes>,
    /// Since when the group is in its state, in milliseconds since 1970; −1: unknown.
    pub state_timestamp_ms: i64,
    /// The members.
    pub members: Vec<MemberMetadata>,
}

/// A member of a stored generation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberMetadata {
    /// Member id.
    pub member_id: StrBytes,
    /// Instance id of a static member.
    pub instance_id: Option<StrBytes>,
    /// `client.id`.
    pub client_id: StrBytes,
    /// Address of the client.
    pub client_host: StrBytes,
    /// Rebalance timeout in milliseconds; −1: the same as the session timeout.
    pub rebalance_timeout_ms: i32,
    /// Session timeout in milliseconds.
    pub session_timeout_ms: i32,
    /// Metadata for the selected protocol.
    pub subscription: Bytes,
    /// The member's assignment.
    pub assignment: Bytes,
}

impl Key {
    /// The key's bytes.
    ///
    /// # Errors
    /// A name that is longer than 32,767 bytes.
    pub fn encode(&self) -> Result<Bytes, RecordError> {
        let mut writer = Writer::with_capacity(match self {
            Self::Offset { group, topic, .. } => 10 + group.len() + topic.len(),
            Self::Group { group } => 4 + group.len(),
            Self::Consumer { .. } | Self::Share { .. } => 0,
        });
        match self {
            Self::Offset { group, topic, partition } => {
                writer.i16(1);
                writer.string(group, "group")?;
                writer.string(topic, "topic")?;
                writer.i32(*partition);
            }
            Self::Group { group } => {
                writer.i16(2);
                writer.string(group, "group")?;
            }
            Self::Consumer { group, key } => key.write(group, &mut writer)?,
            Self::Share { group, key } => key.write(group, &mut writer)?,
        }
        Ok(writer.finish())
    }

    /// Reads a key.
    ///
    /// # Errors
    /// Unknown versions and malformed bytes.
    pub fn decode(bytes: Bytes) -> Result<Self, RecordError> {
        let mut reader = Reader::new(bytes);
        match reader.i16("version")? {
            0 | 1 => Ok(Self::Offset {
                group: reader.string("group")?,
                topic: reader.string("topic")?,
                partition: reader.i32("partition")?,
            }),
            2 => Ok(Self::Group { group: reader.string("group")? }),
            version @ 10..=15 => {
                ShareKey::read(version, &mut reader).map(|(group, key)| Self::Share { group, key })
            }
            version => {
                ConsumerKey::read(version, &mut reader).map(|(group, key)| Self::Consumer { group, key })
            }
        }
    }
}

impl CommittedOffset {
    /// Creates an offset without a leader epoch. Its timestamps are set when it is committed.
    pub(crate) fn new(topic_id: Uuid, offset: i64, metadata: StrBytes) -> Self {
        Self {
            offset,
            leader_epoch: -1,
            metadata,
            commit_timestamp_ms: 0,
            expire_timestamp_ms: None,
            topic_id,
        }
    }

    /// The value's bytes, in version 3 as in Kafka 3.9, which lag monitors such as Burrow can read. That version has no
    /// field for the topic id, so the id follows the last field, where other readers ignore it.
    ///
    /// # Errors
    /// Metadata that is longer than 32,767 bytes.
    pub fn encode(&self) -> Result<Bytes, RecordError> {
        let version = if self.expire_timestamp_ms.is_some() { 1 } else { 3 };
        let mut writer = Writer::default();
        writer.i16(version);
        writer.i64(self.offset);
        if version >= 3 {
            writer.i32(self.leader_epoch);
        }
        writer.string(&self.metadata, "metadata")?;
        writer.i64(self.commit_timestamp_ms);
        if let Some(expire) = self.expire_timestamp_ms {
            writer.i64(expire);
        }
        if !self.topic_id.is_nil() {
            writer.raw(self.topic_id.as_bytes());
        }
        Ok(writer.finish())
    }

    /// Reads a value.
    ///
    /// # Errors
    /// Unknown versions and malformed bytes.
    pub fn decode(bytes: Bytes) -> Result<Self, RecordError> {
        let mut reader = Reader::new(bytes);
        let version = reader.i16("version")?;
        if !(0..=4).contains(&version) {
            return Err(RecordError::UnknownValue(version));
        }
        reader.set_compact(version >= 4);
        let offset = reader.i64("offset")?;
        let leader_epoch = if version >= 3 { reader.i32("leaderEpoch")? } else { -1 };
        let metadata = reader.string("metadata")?;
        let commit_timestamp_ms = reader.i64("commitTimestamp")?;
        let expire = if version == 1 { reader.i64("expireTimestamp")? } else { -1 };
        let topic_id = match reader.tagged(Some(TOPIC_ID), "topicId")? {
            Some(id) => Uuid::from_slice(&id).map_err(|_| WireError::Truncated("topicId"))?,
            None => Uuid::from_slice(reader.rest()).unwrap_or_default(),
        };
        Ok(Self {
            offset,
            leader_epoch,
            metadata,
            commit_timestamp_ms,
            expire_timestamp_ms: Some(expire).filter(|at| *at >= 0),
            topic_id,
        })
    }

    /// Whether the offset can belong to this topic. An offset without a topic id can belong to any topic.
    pub fn is_of(&self, topic: Uuid) -> bool {
        self.topic_id.is_nil() || self.topic_id == topic
    }
}

impl GroupMetadata {
    /// The value's bytes.
    ///
    /// # Errors
    /// A string that is longer than 32,767 bytes.
    pub fn encode(&self) -> Result<Bytes, RecordError> {
        let mut writer = Writer::default();
        writer.i16(3);
        writer.string(&self.protocol_type, "protocolType")?;
        writer.i32(self.generation);
        writer.nullable_string(self.protocol.as_deref(), "protocol")?;
        writer.nullable_string(self.leader.as_deref(), "leader")?;
        writer.i64(self.state_timestamp_ms);
        writer.count(self.members.len(), "members")?;
        for member in &self.members {
            writer.string(&member.member_id, "memberId")?;
            writer.nullable_string(member.instance_id.as_deref(), "groupInstanceId")?;
            writer.string(&member.client_id, "clientId")?;
            writer.string(&member.client_host, "clientHost")?;
            writer.i32(member.rebalance_timeout_ms);
            writer.i32(member.session_timeout_ms);
            writer.bytes(&member.subscription, "subscription")?;
            writer.bytes(&member.assignment, "assignment")?;
        }
        Ok(writer.finish())
    }

    /// Reads a value.
    ///
    /// # Errors
    /// Unknown versions and malformed bytes.
    pub fn decode(bytes: Bytes) -> Result<Self, RecordError> {
        let mut reader = Reader::new(bytes);
        let version = reader.i16("version")?;
        if !(0..=4).contains(&version) {
            return Err(RecordError::UnknownValue(version));
        }
        reader.set_compact(version >= 4);
        let protocol_type = reader.string("protocolType")?;
        let generation = reader.i32("generation")?;
        let protocol = reader.nullable_string("protocol")?;
        let leader = reader.nullable_string("leader")?;
        let state_timestamp_ms = if version >= 2 { reader.i64("currentStateTimestamp")? } else { -1 };
        let members = reader.array("members", |reader| MemberMetadata::decode(reader, version))?;
        reader.skip_tags("GroupMetadataValue")?;
        Ok(Self { protocol_type, generation, protocol, leader, state_timestamp_ms, members })
    }
}

impl MemberMetadata {
    fn decode(reader: &mut Reader, version: i16) -> Result<Self, WireError> {
        let member_id = reader.string("memberId")?;
        let instance_id = if version >= 3 { reader.nullable_string("groupInstanceId")? } else { None };
        let client_id = reader.string("clientId")?;
        let client_host = reader.string("clientHost")?;
        let rebalance_timeout_ms = if version >= 1 { reader.i32("rebalanceTimeout")? } else { -1 };
        let session_timeout_ms = reader.i32("sessionTimeout")?;
        let subscription = reader.bytes("subscription")?;
        let assignment = reader.bytes("assignment")?;
        reader.skip_tags("MemberMetadata")?;
        Ok(Self {
            member_id,
            instance_id,
            client_id,
            client_host,
            rebalance_timeout_ms,
            session_timeout_ms,
            subscription,
            assignment,
        })
    }
}

/// Returns the topics of a `consumer` subscription. Every version of the format begins with a version number and the
/// array of topics. `None` if the bytes are something else.
pub fn subscribed_topics(subscription: &Bytes) -> Option<Vec<StrBytes>> {
    let mut reader = Reader::new(subscription.clone());
    reader.i16("version").ok()?;
    reader.array("topics", |reader| reader.string("topic")).ok()
}

/// Returns the partitions of a `consumer` assignment. Every version of the format begins with a version number and
/// the array of topics with their partitions. `None` if the bytes are something else.
pub fn assigned_partitions(assignment: &Bytes) -> Option<Vec<(StrBytes, i32)>> {
    let mut reader = Reader::new(assignment.clone());
    reader.i16("version").ok()?;
    let topics = named_partitions(&mut reader).ok()?.into_iter();
    Some(topics.flat_map(|(topic, all)| all.into_iter().map(move |index| (topic.clone(), index))).collect())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn text() -> impl Strategy<Value = StrBytes> {
        ".{0,12}".prop_map(StrBytes::from_string)
    }

    fn blob() -> impl Strategy<Value = Bytes> {
        proptest::collection::vec(any::<u8>(), 0..20).prop_map(Bytes::from)
    }

    prop_compose! {
        fn member()(
            member_id in text(), instance_id in proptest::option::of(text()), client_id in text(),
            client_host in text(), rebalance_timeout_ms in any::<i32>(), session_timeout_ms in any::<i32>(),
            subscription in blob(), assignment in blob(),
        ) -> MemberMetadata {
            MemberMetadata {
                member_id, instance_id, client_id, client_host, rebalance_timeout_ms, session_timeout_ms,
                subscription, assignment,
            }
        }
    }

    proptest! {
        #[test]
        fn offset_records_round_trip(
            group in text(), topic in text(), partition in any::<i32>(), offset in any::<i64>(),
            leader_epoch in any::<i32>(), metadata in text(), commit_timestamp_ms in any::<i64>(),
            topic_id in any::<u128>(),
        ) {
            let key = Key::Offset { group, topic, partition };
            prop_assert_eq!(Key::decode(key.encode().unwrap()).unwrap(), key);
            let topic_id = Uuid::from_u128(topic_id);
            let value = CommittedOffset {
                offset, leader_epoch, metadata, commit_timestamp_ms, expire_timestamp_ms: None, topic_id,
            };
            prop_assert_eq!(CommittedOffset::decode(value.encode().unwrap()).unwrap(), value);
        }

        #[test]
        fn group_records_round_trip(
            group in text(), protocol_type in text(), generation in any::<i32>(),
            protocol in proptest::option::of(text()), leader in proptest::option::of(text()),
            state_timestamp_ms in any::<i64>(), members in proptest::collection::vec(member(), 0..4),
        ) {
            let key = Key::Group { group };
            prop_assert_eq!(Key::decode(key.encode().unwrap()).unwrap(), key);
            let value =
                GroupMetadata { protocol_type, generation, protocol, leader, state_timestamp_ms, members };
            prop_assert_eq!(GroupMetadata::decode(value.encode().unwrap()).unwrap(), value);
        }

        #[test]
        fn any_bytes_are_read_or_rejected_but_never_panic(version in -1i16..6, rest in blob()) {
            let bytes = Bytes::from([&version.to_be_bytes()[..], &rest[..]].concat());
            let _ = Key::decode(bytes.clone());
            let _ = CommittedOffset::decode(bytes.clone());
            let _ = GroupMetadata::decode(bytes.clone());
            let _ = subscribed_topics(&bytes);
        }
    }

    #[test]
    fn an_expiry_is_kept_in_the_version_that_has_one() {
        let value = CommittedOffset {
            offset: 7,
            leader_epoch: -1,
            metadata: StrBytes::from_static_str("m"),
            commit_timestamp_ms: 5,
            expire_timestamp_ms: Some(9),
            topic_id: Uuid::from_u128(3),
        };
        let bytes = value.encode().unwrap();
        assert_eq!(&bytes[..2], [0, 1]);
        assert_eq!(CommittedOffset::decode(bytes).unwrap(), value);
    }

    #[test]
    fn the_bytes_are_those_of_kafka() {
        let key = Key::Offset {
            group: StrBytes::from_static_str("g"),
            topic: StrBytes::from_static_str("tt"),
            partition: 3,
        };
        assert_eq!(&key.encode().unwrap()[..], b"\0\x01\0\x01g\0\x02tt\0\0\0\x03");
        assert_eq!(
            &Key::Group { group: StrBytes::from_static_str("g") }.encode().unwrap()[..],
            b"\0\x02\0\x01g"
        );
        let value = CommittedOffset {
            offset: 1,
            leader_epoch: 2,
            metadata: StrBytes::new(),
            commit_timestamp_ms: 3,
            expire_timestamp_ms: None,
            topic_id: Uuid::from_bytes([7; 16]),
        };
        let (offset, epoch, time) = (1i64.to_be_bytes(), 2i32.to_be_bytes(), 3i64.to_be_bytes());
        let parts: [&[u8]; 7] = [&[0, 4], &offset, &epoch, &[1], &time, &[1, 0, 16], &[7; 16]];
        assert_eq!(CommittedOffset::decode(parts.concat().into()).unwrap(), value);
        let parts: [&[u8]; 6] = [&[0, 3], &offset, &epoch, &[0, 0], &time, &[7; 16]];
        assert_eq!(&value.encode().unwrap()[..], parts.concat());
    }

    #[test]
    fn a_value_of_an_earlier_version_is_read_and_has_no_topic_id() {
        let (offset, epoch, time) = (42i64.to_be_bytes(), 6i32.to_be_bytes(), 99i64.to_be_bytes());
        let parts: [&[u8]; 5] = [&[0, 3], &offset, &epoch, &[0, 1, b'x'], &time];
        let value = CommittedOffset::decode(Bytes::from(parts.concat())).unwrap();
        assert_eq!((value.offset, value.leader_epoch, value.commit_timestamp_ms), (42, 6, 99));
        assert_eq!((value.metadata, value.topic_id), (StrBytes::from_static_str("x"), Uuid::nil()));
    }

    #[test]
    fn a_tag_that_a_newer_version_wrote_is_skipped() {
        let (offset, epoch, time) = (42i64.to_be_bytes(), 6i32.to_be_bytes(), 99i64.to_be_bytes());
        let tags: [&[u8]; 4] = [&[2, 0, 16], &[7; 16], &[1, 2], &[8, 8]];
        let parts: [&[u8]; 6] = [&[0, 4], &offset, &epoch, &[2, b'x'], &time, &tags.concat()];
        let value = CommittedOffset::decode(Bytes::from(parts.concat())).unwrap();
        assert_eq!((value.offset, value.topic_id), (42, Uuid::from_bytes([7; 16])));
    }

    #[test]
    fn a_count_beyond_the_bytes_is_an_error_not_an_allocation() {
        let mut writer = Writer::default();
        writer.i16(3);
        writer.string("consumer", "").unwrap();
        writer.i32(1);
        writer.nullable_string(None, "").unwrap();
        writer.nullable_string(None, "").unwrap();
        writer.i64(0);
        writer.i32(i32::MAX);
        assert_eq!(
            GroupMetadata::decode(writer.finish()),
            Err(RecordError::Malformed(WireError::Truncated("memberId")))
        );
    }

    #[test]
    fn an_assignment_yields_its_partitions_whatever_follows_them() {
        let mut writer = Writer::default();
        writer.i16(3);
        writer.count(2, "topics").unwrap();
        for (topic, partitions) in [("a", &[0, 2][..]), ("b", &[1])] {
            writer.string(topic, "topic").unwrap();
            writer.count(partitions.len(), "partitions").unwrap();
            for partition in partitions {
                writer.i32(*partition);
            }
        }
        writer.bytes(b"user data", "user data").unwrap();
        let assignment = writer.finish();
        let assigned = assigned_partitions(&assignment).unwrap();
        let assigned: Vec<(&str, i32)> = assigned.iter().map(|(topic, p)| (topic.as_str(), *p)).collect();
        assert_eq!(assigned, [("a", 0), ("a", 2), ("b", 1)]);
        assert_eq!(assigned_partitions(&assignment.slice(..12)), None);
        assert_eq!(assigned_partitions(&Bytes::new()), None);
    }
}
