//! Reads the committed offsets of the source's consumer groups. Each broker lists the groups that it coordinates.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use kafka_protocol::messages::{GroupId, ListGroupsRequest, OffsetFetchRequest};
use kafka_protocol::protocol::StrBytes;

use super::{Source, SourceError, SourceFuture, text};

/// The versions of `OffsetFetch` that introduced `require_stable`, and several groups in a request.
const WITH_STABLE: i16 = 7;
const WITH_GROUPS: i16 = 8;
/// How many requests are in flight to a broker that takes one group in each.
const SINGLES_AT_ONCE: usize = 16;

/// Topic, partition, offset and metadata. The source's leader epoch is left out: it means nothing here.
pub type Offset = (String, i32, i64, String);

/// A group of the source.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SourceGroup {
    /// The group id.
    pub name: String,
    /// The broker that listed it.
    pub coordinator: i32,
    /// Whether it is known to have members.
    pub is_active: bool,
    /// Whether it is a share group, which has start offsets in place of committed ones.
    pub is_share_group: bool,
    /// Whether it is a Streams group.
    pub is_streams_group: bool,
    /// The settings of a share group, once they are read.
    pub settings: BTreeMap<String, String>,
    /// The unfinished records of a share group by topic and partition, once they are read, where the source reports them.
    pub backlogs: BTreeMap<(String, i32), i64>,
    /// Likewise its whole states, in the encoding of [`ShareState`](chronik_log::share::ShareState).
    pub states: BTreeMap<(String, i32), Bytes>,
}

type Offsets = Result<Vec<Offset>, SourceError>;

/// A partition in a response: topic, partition, offset, metadata and error code.
type Row<'r> = (&'r str, i32, i64, &'r Option<StrBytes>, i16);

impl Source {
    /// Lists the groups that a broker coordinates.
    pub fn groups(&self, broker: i32) -> SourceFuture<'_, Vec<SourceGroup>> {
        Box::pin(async move {
            let response = self.call(broker, |version| (version, ListGroupsRequest::default())).await?;
            SourceError::check(response.error_code)?;
            let groups = response.groups.iter().map(|group| SourceGroup {
                name: group.group_id.as_str().to_owned(),
                coordinator: broker,
                is_active: !matches!(group.group_state.as_str(), "" | "Empty" | "Dead"),
                is_share_group: group.group_type.eq_ignore_ascii_case("share"),
                is_streams_group: group.group_type.eq_ignore_ascii_case("streams"),
                settings: BTreeMap::new(),
                backlogs: BTreeMap::new(),
                states: BTreeMap::new(),
            });
            Ok(groups.collect())
        })
    }

    /// Returns each group's offsets in these topics. With `stable`, an offset that an open transaction may change is
    /// an error of its group.
    pub fn committed<'a>(
        &'a self,
        broker: i32,
        groups: &'a [String],
        topics: &'a BTreeSet<String>,
        stable: bool,
    ) -> SourceFuture<'a, Vec<Offsets>> {
        Box::pin(async move {
            let mut all = self.fetch_offsets(broker, groups, topics, stable).await?;
            let mut singles = stream::iter(all.len()..groups.len())
                .map(|at| self.fetch_offsets(broker, &groups[at..=at], topics, stable))
                .buffered(SINGLES_AT_ONCE);
            while let Some(one) = singles.try_next().await? {
                all.extend(one);
            }
            Ok(all)
        })
    }

    /// Sends one request. Before Kafka 3.0, it covers only the first group.
    async fn fetch_offsets(
        &self,
        broker: i32,
        groups: &[String],
        topics: &BTreeSet<String>,
        stable: bool,
    ) -> Result<Vec<Offsets>, SourceError> {
        let Some(first) = groups.first() else { return Ok(Vec::new()) };
        let is_single = AtomicBool::new(false);
        let request = |version| {
            let request = OffsetFetchRequest::default().with_require_stable(stable && version >= WITH_STABLE);
            is_single.store(version < WITH_GROUPS, Ordering::Relaxed);
            if version < WITH_GROUPS {
                return (version, request.with_group_id(GroupId(text(first))).with_topics(None));
            }
            let group = |name: &String| {
                OffsetFetchRequestGroup::default().with_group_id(GroupId(text(name))).with_topics(None)
            };
            (version, request.with_groups(groups.iter().map(group).collect()))
        };
        let response = self.call_throttled(broker, request, |response| response.throttle_time_ms).await?;
        if is_single.into_inner() {
            let rows = response.topics.iter().flat_map(|topic| {
                let (name, all) = (topic.name.as_str(), topic.partitions.iter());
                all.map(move |it| {
                    (name, it.partition_index, it.committed_offset, &it.metadata, it.error_code)
                })
            });
            return Ok(vec![offsets(response.error_code, rows, topics)]);
        }
        let by_name: BTreeMap<_, _> = response.groups.iter().map(|it| (it.group_id.as_str(), it)).collect();
        let result = |name: &String| {
            let group = by_name
                .get(name.as_str())
                .ok_or_else(|| SourceError::new("the source left out the group"))?;
            let rows = group.topics.iter().flat_map(|topic| {
                let (name, all) = (topic.name.as_str(), topic.partitions.iter());
                all.map(move |it| {
                    (name, it.partition_index, it.committed_offset, &it.metadata, it.error_code)
                })
            });
            offsets(group.error_code, rows, topics)
        };
        Ok(groups.iter().map(result).collect())
    }
}

fn offsets<'r>(code: i16, rows: impl Iterator<Item = Row<'r>>, topics: &BTreeSet<String>) -> Offsets {
    SourceError::check(code)?;
    let mut offsets = Vec::new();
    for (topic, partition, offset, metadata, code) in rows.filter(|(topic, ..)| topics.contains(*topic)) {
        SourceError::check(code)?;
        if offset >= 0 {
            offsets.push((
                topic.to_owned(),
                partition,
                offset,
                metadata.as_deref().unwrap_or_default().to_owned(),
            ));
        }
    }
    Ok(offsets)
}
