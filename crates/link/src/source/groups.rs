//! Reads the committed offsets of the source's consumer groups. Each broker lists the groups that it coordinates.

use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use kafka_protocol::messages::{GroupId, ListGroupsRequest, OffsetFetchRequest};
use kafka_protocol::protocol::StrBytes;

use super::{Source, SourceError, text};

/// The versions of `OffsetFetch` that introduced `require_stable`, and several groups in a request.
const WITH_STABLE: i16 = 7;
const WITH_GROUPS: i16 = 8;

/// Topic, partition, offset and metadata. The source's leader epoch is left out: it means nothing here.
pub type Offset = (String, i32, i64, String);

/// A group of the source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SourceGroup {
    /// The group id.
    pub name: String,
    /// Whether it is known to have members.
    pub is_active: bool,
    /// Whether it is a share group, which has no committed offsets.
    pub is_share_group: bool,
}

/// A partition in a response: topic, partition, offset, metadata and error code.
type Row<'r> = (&'r str, i32, i64, &'r Option<StrBytes>, i16);

impl Source {
    /// Lists the groups that a broker coordinates.
    pub async fn groups(&self, broker: i32) -> Result<Vec<SourceGroup>, SourceError> {
        let response = self.ask(broker, |version| (version, ListGroupsRequest::default())).await?;
        SourceError::check(response.error_code)?;
        let groups = response.groups.iter().map(|group| SourceGroup {
            name: group.group_id.as_str().to_owned(),
            is_active: !matches!(group.group_state.as_str(), "" | "Empty" | "Dead"),
            is_share_group: group.group_type.eq_ignore_ascii_case("share"),
        });
        Ok(groups.collect())
    }

    /// Returns a group's offsets in the `wanted` topics. With `stable`, an offset that an open transaction may change is an
    /// error.
    pub async fn committed(
        &self,
        broker: i32,
        group: &str,
        stable: bool,
        wanted: impl Fn(&str) -> bool,
    ) -> Result<Vec<Offset>, SourceError> {
        let request = |version| {
            let request = OffsetFetchRequest::default().with_require_stable(stable && version >= WITH_STABLE);
            let id = GroupId(text(group));
            if version < WITH_GROUPS {
                return (version, request.with_group_id(id).with_topics(None));
            }
            let group = OffsetFetchRequestGroup::default().with_group_id(id).with_topics(None);
            (version, request.with_groups(vec![group]))
        };
        let response = self.ask(broker, request).await?;
        SourceError::check(response.groups.first().map_or(response.error_code, |group| group.error_code))?;
        let mut rows: Vec<Row<'_>> = Vec::new();
        for topic in &response.topics {
            let (name, all) = (topic.name.as_str(), topic.partitions.iter());
            rows.extend(
                all.map(|it| (name, it.partition_index, it.committed_offset, &it.metadata, it.error_code)),
            );
        }
        for topic in response.groups.iter().flat_map(|group| &group.topics) {
            let (name, all) = (topic.name.as_str(), topic.partitions.iter());
            rows.extend(
                all.map(|it| (name, it.partition_index, it.committed_offset, &it.metadata, it.error_code)),
            );
        }
        let mut offsets = Vec::new();
        for (topic, partition, offset, metadata, code) in rows.into_iter().filter(|(topic, ..)| wanted(topic))
        {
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
}
