//! What happened in the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::ToSchema;

use super::endpoint::STALE;
use super::{Access, AclRule, Endpoint, EventDetail, EventStream, Object, Resource};

/// Streams events as they occur.
pub const STREAM_EVENTS: Endpoint<(), EventStream<Event>, 0> =
    Endpoint::read("/admin/v1/events", Access::Read, &[Resource::Everything])
        .acl(AclRule::Handler)
        .describe(
            "cluster",
            "Stream events as they occur (event event); resync is sent first if events are missing.",
        )
        .query(&[STALE])
        .headers(&[(
            "Last-Event-ID",
            "resume after this event id or journal position; default: from now on",
        )]);

/// Something that happened. `GET /admin/v1/events` sends each as one server-sent event named `event`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(remote = "Self")]
pub struct Event {
    /// A permanent id, the same on every node.
    pub id: String,
    /// When it was seen, in milliseconds since 1970.
    pub at_ms: i64,
    /// The kind of event.
    pub kind: EventKind,
    /// What it happened to, such as `orders-3`, `node 2`, `topic orders`, `92 partitions`.
    #[schema(value_type = String)]
    pub object: Object,
    /// A human-readable message.
    pub message: String,
    /// All partitions that it touched, by topic, such as `0-4,7`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub partitions: BTreeMap<String, String>,
    /// Changes of leader or ISR in these partitions. Several changes of a partition within seconds are merged
    /// into one event, from the first state to the last; undoing events from the newest backwards gives an
    /// earlier state. Absent if the changes do not fit into an event.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<PartitionChange>,
    /// How many records were deleted, by topic.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub records: BTreeMap<String, u64>,
    /// The id of the event that explains it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// Who requested it, such as `User:alice` or the name of an API key; absent if it was not requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The facts that the API has only in the message.
    #[serde(skip)]
    pub detail: Option<EventDetail>,
}

impl Serialize for Event {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, to)
    }
}

/// Reads the fields as derived, and then the detail from the message.
impl<'de> Deserialize<'de> for Event {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let event = Self::deserialize(from)?;
        Ok(Self { detail: EventDetail::from_message(&event), ..event })
    }
}

/// A change shared by a set of partitions. Leader events carry the leaders, and ISR events carry the ISR.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PartitionChange {
    /// By topic, such as `0-4,7`.
    pub partitions: BTreeMap<String, String>,
    /// The previous leader; absent if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_before: Option<i32>,
    /// The new leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<i32>,
    /// The previous ISR, sorted by id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub isr_before: Vec<i32>,
    /// The new ISR, sorted by id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub isr: Vec<i32>,
}

impl Event {
    /// Whether the event happened to something whose name contains this text, such as `orders`, `orders-3` or `node 2`.
    pub fn concerns(&self, part: &str) -> bool {
        self.object.to_string().contains(part)
            || self.partitions.keys().any(|topic| topic.contains(part))
            || partition_named(part).is_some_and(|(topic, index)| self.touches(topic, Some(index)))
    }

    /// Whether the event touched this partition or, without a number, any partition of the topic.
    pub fn touches(&self, topic: &str, partition: Option<i32>) -> bool {
        let touched = self.partitions.get(topic);
        touched.is_some_and(|ranges| {
            partition.is_none_or(|index| bounds(ranges).any(|range| range.contains(&index)))
        })
    }
}

/// Splits the name of a partition, such as `orders-3`, into its topic and its number.
pub fn partition_named(name: &str) -> Option<(&str, i32)> {
    let (topic, index) = name.rsplit_once('-')?;
    Some((topic, index.parse().ok().filter(|index| *index >= 0)?))
}

/// Writes numbers as ranges, such as `0-4,7`.
pub fn ranges(numbers: &BTreeSet<i32>) -> String {
    let mut found: Vec<(i32, i32)> = Vec::new();
    for number in numbers {
        match found.last_mut() {
            Some((_, last)) if *last + 1 == *number => *last = *number,
            _ => found.push((*number, *number)),
        }
    }
    let text = |(first, last): &(i32, i32)| {
        if first == last { first.to_string() } else { format!("{first}-{last}") }
    };
    found.iter().map(text).collect::<Vec<_>>().join(",")
}

/// Returns the numbers that are written as [`ranges`].
pub fn numbers(ranges: &str) -> impl Iterator<Item = i32> {
    bounds(ranges).flatten()
}

fn bounds(ranges: &str) -> impl Iterator<Item = RangeInclusive<i32>> {
    ranges.split(',').filter_map(|range| {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        Some(first.parse().ok()?..=last.parse().ok()?)
    })
}

/// The kind of an event.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize, ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    /// A partition has another leader.
    LeaderChanged,
    /// A partition has no leader any more.
    LeaderLost,
    /// Replicas have fallen out of sync.
    IsrShrank,
    /// Replicas are in sync again.
    IsrExpanded,
    /// A partition's replicas started moving.
    MoveStarted,
    /// A partition has its new replicas.
    MoveFinished,
    /// The metadata has another leader.
    ControllerChanged,
    /// A node became reachable, again or for the first time.
    NodeUp,
    /// A node became unreachable.
    NodeDown,
    /// A node was invited or has joined.
    NodeAdded,
    /// A node has left the cluster.
    NodeRemoved,
    /// A node was drained: leaderships are kept away from it.
    NodeDrained,
    /// A node was undrained and may lead again.
    NodeUndrained,
    /// A topic was created or undeleted.
    TopicCreated,
    /// A topic was deleted.
    TopicDeleted,
    /// A topic's partitions or settings changed.
    TopicAltered,
    /// An operation has started.
    OperationStarted,
    /// An operation has ended.
    OperationFinished,
    /// An API key was created.
    KeyCreated,
    /// An API key was revoked.
    KeyRevoked,
    /// Users, quotas or access control lists changed.
    AccessChanged,
    /// The offsets of a consumer group were changed, or it was deleted.
    GroupAltered,
    /// Records were deleted by time-based or size-based retention.
    RecordsDeleted,
    /// A replica is corrupt, or has stopped after an error.
    ReplicaDamaged,
    /// Replicas differ, although all their checksums are valid.
    ReplicasDiffer,
    /// Replicas that differed are the same again.
    ReplicasAgree,
    /// An event kind that this version does not know.
    #[default]
    #[serde(other)]
    Other,
}

/// A moment of a [`TimelinePage`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Moment {
    /// The id of the event or change.
    pub id: String,
    /// When, in milliseconds since 1970.
    pub at_ms: i64,
    /// What happened.
    pub message: String,
    /// Who requested it; absent if it was not requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
    /// The reason that the caller gave.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The id of the moment that explains it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The number of partitions in the cluster that it affected.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub explains: u64,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks so")]
fn is_zero(number: &u64) -> bool {
    *number == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_partitions_are_few_characters_and_each_is_found() {
        let touched = BTreeSet::from([0, 1, 2, 3, 4, 7, 9, 10]);
        assert_eq!(ranges(&touched), "0-4,7,9-10");
        let event = Event {
            object: "8 partitions".into(),
            partitions: BTreeMap::from([("my-orders".to_owned(), ranges(&touched))]),
            ..Event::default()
        };
        for index in 0..12 {
            assert_eq!(event.concerns(&format!("my-orders-{index}")), touched.contains(&index), "{index}");
        }
        assert!(event.concerns("my-ord") && event.concerns("8 part"));
        assert!(!event.concerns("orders-3") && !event.concerns("node 2"));
    }

    #[test]
    fn a_kind_of_a_later_version_is_another_kind() {
        assert_eq!(serde_json::from_str::<EventKind>("\"party\"").unwrap(), EventKind::Other);
    }
}
