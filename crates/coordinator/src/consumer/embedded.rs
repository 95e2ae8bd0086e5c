//! The subscriptions and assignments that classic consumers embed in `JoinGroup` and `SyncGroup`. Newer versions of
//! both formats only append fields.

use bytes::Bytes;
use kafka_protocol::protocol::StrBytes;

use crate::wire::{Reader, WireError, Writer};

/// The protocol type of consumers, and the type of groups that use the consumer protocol.
pub const CONSUMER: &str = "consumer";
/// The newest version of the assignment that is known here.
const NEWEST_VERSION: i16 = 3;

/// Partitions by topic name.
pub(crate) type NamedPartitions = Vec<(StrBytes, Vec<i32>)>;

/// `ConsumerProtocolSubscription`.
pub(super) struct ClassicSubscription {
    pub topics: Vec<StrBytes>,
    /// The partitions that the member still holds. Members that rebalance eagerly hold none.
    pub owned: NamedPartitions,
    pub rack_id: Option<StrBytes>,
}

pub(super) fn decode_subscription(bytes: &Bytes) -> Result<ClassicSubscription, WireError> {
    let mut reader = Reader::new(bytes.clone());
    let version = reader.i16("version")?;
    let topics = reader.array("topics", |reader| reader.string("topic"))?;
    reader.nullable_bytes("userData")?;
    let owned = if version >= 1 { named_partitions(&mut reader)? } else { Vec::new() };
    if version >= 2 {
        reader.i32("generationId")?;
    }
    let rack_id = if version >= 3 { reader.nullable_string("rackId")? } else { None };
    Ok(ClassicSubscription { topics, owned, rack_id: rack_id.filter(|rack| !rack.is_empty()) })
}

/// Returns the partitions of a `ConsumerProtocolAssignment`, and whether an assignor has attached data of its own.
pub(super) fn decode_assignment(bytes: &Bytes) -> Result<(NamedPartitions, bool), WireError> {
    if bytes.is_empty() {
        return Ok((Vec::new(), false));
    }
    let mut reader = Reader::new(bytes.clone());
    reader.i16("version")?;
    let partitions = named_partitions(&mut reader)?;
    Ok((partitions, reader.nullable_bytes("userData")?.is_some_and(|data| !data.is_empty())))
}

pub(crate) fn named_partitions(reader: &mut Reader) -> Result<NamedPartitions, WireError> {
    reader.array("topics", |reader| {
        Ok((reader.string("topic")?, reader.array("partitions", |reader| reader.i32("partition"))?))
    })
}

/// Encodes an assignment in the version of the member's subscription.
pub(super) fn encode_assignment(
    subscription: &Bytes,
    partitions: &NamedPartitions,
) -> Result<Bytes, WireError> {
    let mut writer = Writer::default();
    writer.i16(Reader::new(subscription.clone()).i16("version").unwrap_or(0).clamp(0, NEWEST_VERSION));
    writer.count(partitions.len(), "topics")?;
    for (topic, partitions) in partitions {
        writer.string(topic, "topic")?;
        writer.i32s(partitions, "partitions")?;
    }
    // No user data.
    writer.i32(-1);
    Ok(writer.finish())
}
