//! Reads the start offsets and the settings of the source's share groups. Only a Chronik source also reports
//! which records after a start offset are finished or discarded.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use chronik_client::SHARE_STATE_TAG;
use chronik_log::share::ShareState;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use kafka_protocol::messages::{DescribeConfigsRequest, DescribeShareGroupOffsetsRequest, GroupId};

use super::{Offset, Source, SourceError, SourceFuture, SourceGroup, text};

/// The resource type of groups in `DescribeConfigs`, and the source of a setting that is made on the group.
const GROUP: i8 = 32;
const SET_ON_GROUP: i8 = 8;
/// How the names of a share group's settings begin, and those of a Streams group.
const SHARE_PREFIXES: &[&str] = &["share.", "errors."];
const STREAMS_PREFIXES: &[&str] = &["streams."];
/// The most bytes of a group's states. Further partitions get only their start offsets.
const MAX_STATE_BYTES: usize = 16 << 20;

/// Whether this version can read a state, and it has this start offset.
fn is_usable(state: &[u8], start_offset: i64) -> bool {
    ShareState::from_bytes(state).is_ok_and(|state| state.start_offset() == Some(start_offset))
}

fn left_out() -> SourceError {
    SourceError::new("the source left out the group")
}

impl Source {
    /// Returns a share group's start offsets in these topics. Where it has not begun, the offset is -1. Adds the
    /// backlogs to the group, and the states.
    pub fn start_offsets<'a>(
        &'a self,
        group: &'a mut SourceGroup,
        topics: &'a BTreeSet<String>,
    ) -> SourceFuture<'a, Vec<Offset>> {
        Box::pin(async move {
            let all = DescribeShareGroupOffsetsRequestGroup::default()
                .with_group_id(GroupId(text(&group.name)))
                .with_topics(None);
            let mut request = DescribeShareGroupOffsetsRequest::default().with_groups(vec![all]);
            request.unknown_tagged_fields.insert(SHARE_STATE_TAG, Bytes::new());
            let request = |version| (version, request.clone());
            let response =
                self.call_throttled(group.coordinator, request, |response| response.throttle_time_ms).await?;
            let described = response.groups.first().ok_or_else(left_out)?;
            SourceError::check(described.error_code)?;
            let (mut offsets, mut state_bytes) = (Vec::new(), 0);
            for topic in described.topics.iter().filter(|topic| topics.contains(topic.topic_name.as_str())) {
                for partition in &topic.partitions {
                    SourceError::check(partition.error_code)?;
                    let name = topic.topic_name.to_string();
                    if partition.lag >= 0 {
                        group.backlogs.insert((name.clone(), partition.partition_index), partition.lag);
                    }
                    if let Some(state) = partition.unknown_tagged_fields.get(&SHARE_STATE_TAG)
                        && state_bytes + state.len() <= MAX_STATE_BYTES
                        && is_usable(state, partition.start_offset)
                    {
                        state_bytes += state.len();
                        // A slice would keep the whole response in memory.
                        let state = Bytes::copy_from_slice(state);
                        group.states.insert((name.clone(), partition.partition_index), state);
                    }
                    offsets.push((name, partition.partition_index, partition.start_offset, String::new()));
                }
            }
            Ok(offsets)
        })
    }

    /// Returns the settings that are made on a share group or a Streams group.
    pub fn group_settings<'a>(
        &'a self,
        group: &'a SourceGroup,
    ) -> SourceFuture<'a, BTreeMap<String, String>> {
        Box::pin(async move {
            let resource = DescribeConfigsResource::default()
                .with_resource_type(GROUP)
                .with_resource_name(text(&group.name))
                .with_configuration_keys(None);
            let request =
                |version| (version, DescribeConfigsRequest::default().with_resources(vec![resource.clone()]));
            let response =
                self.call_throttled(group.coordinator, request, |response| response.throttle_time_ms).await?;
            let described = response.results.first().ok_or_else(left_out)?;
            SourceError::check(described.error_code)
                .map_err(|error| SourceError { message: format!("DescribeConfigs: {error}"), ..error })?;
            let prefixes = if group.is_streams_group { STREAMS_PREFIXES } else { SHARE_PREFIXES };
            let own = described.configs.iter().filter(|config| {
                config.config_source == SET_ON_GROUP
                    && prefixes.iter().any(|prefix| config.name.starts_with(prefix))
            });
            Ok(own
                .filter_map(|config| Some((config.name.to_string(), config.value.as_ref()?.to_string())))
                .collect())
        })
    }
}
