//! `DescribeShareGroupOffsets`: start offsets, and from version 1 on the lag (KIP-1226).
//!
//! As in Kafka, a group, topic or partition that does not exist has the start offset -1 and no error.
//! A link also requests the whole states, with [`SHARE_STATE_TAG`].
//!
//! Must never: report -1 without an error for a partition whose leader did not respond.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::BufMut;
use chronik_acl::Operation;
use futures::{FutureExt, StreamExt, stream};
use kafka_protocol::{
    error::ResponseError,
    messages::{
        DescribeShareGroupOffsetsRequest,
        describe_share_group_offsets_request::{
            DescribeShareGroupOffsetsRequestGroup as NamedGroup,
            DescribeShareGroupOffsetsRequestTopic as NamedTopic,
        },
    },
};
use uuid::Uuid;

use super::access::{check_group, confirm_partitions};
use crate::{
    api::{
        Call, Pending, each_once,
        topic_lookup::{Named, usable_topic},
        writer::Writer,
    },
    backend::{Backend, Failure, SharePosition, TopicInfo},
    response::Hold,
    rights::Rights,
    share_messages::SHARE_STATE_TAG,
};

/// The response has the lag from this version on.
const LAG: i16 = 1;
/// How many groups of a request are read at a time.
const CONCURRENT_GROUPS: usize = 16;
const NO_POSITION: SharePosition = SharePosition { start_offset: -1, leader_epoch: 0, lag: -1, state: None };

/// A topic of the response.
struct Topic {
    name: String,
    info: Result<Arc<TopicInfo>, ResponseError>,
    partitions: Vec<i32>,
}

#[derive(Default)]
struct Description {
    topics: Vec<Topic>,
    positions: BTreeMap<(Uuid, i32), Result<SharePosition, ResponseError>>,
}

pub(in crate::api) fn describe<B: Backend>(
    call: &Call<B>,
    request: DescribeShareGroupOffsetsRequest,
) -> Pending {
    let rights = call.rights.clone();
    let (node, envelope) = (Arc::clone(&call.session.node), call.envelope());
    async move {
        let groups = each_once(request.groups, |group| group.group_id.clone());
        let with_states = groups.len() == 1 && request.unknown_tagged_fields.contains_key(&SHARE_STATE_TAG);
        let mut frame = Writer::new(envelope);
        frame.throttle_time();
        frame.array(groups.len());
        let (node, rights) = (&*node, &rights);
        let read = |group: NamedGroup| async move {
            (group.group_id.clone(), read(node, rights, group, with_states).await)
        };
        let mut groups = stream::iter(groups).map(read).buffered(CONCURRENT_GROUPS);
        while let Some((id, result)) = groups.next().await {
            frame.string(Some(&id));
            result.as_ref().unwrap_or(&Description::default()).write(&mut frame);
            frame.error(result.as_ref().err());
            frame.tags(0);
        }
        frame.tags(0);
        frame.finish().into_response(0, Hold::default(), false)
    }
    .boxed()
}

async fn read(
    node: &impl Backend,
    rights: &Rights,
    group: NamedGroup,
    with_states: bool,
) -> Result<Description, Failure> {
    check_group(rights, Operation::Describe, &group.group_id)?;
    let id = group.group_id.to_string();
    let topics = match group.topics {
        Some(topics) => named_topics(node, rights, topics).await?,
        None => visible_topics(node, rights, &node.share_group_partitions(id.clone()).await?),
    };
    let mut existing = BTreeSet::new();
    for topic in &topics {
        let Ok(info) = &topic.info else { continue };
        existing.extend(
            topic
                .partitions
                .iter()
                .filter(|index| info.partition(**index).is_some())
                .map(|index| (info.id, *index)),
        );
    }
    let positions = node.share_positions(id, existing.iter().copied().collect(), with_states).await;
    Ok(Description { topics, positions: existing.into_iter().zip(positions).collect() })
}

async fn named_topics(
    node: &impl Backend,
    rights: &Rights,
    topics: Vec<NamedTopic>,
) -> Result<Vec<Topic>, Failure> {
    let highest =
        topics.iter().filter_map(|topic| Some((topic.topic_name.as_str(), *topic.partitions.iter().max()?)));
    confirm_partitions(node, rights, highest.collect()).await?;
    let topic = |NamedTopic { topic_name: name, partitions, .. }| {
        let info = usable_topic(node, Named::Name(&name), |name| rights.may_topic(Operation::Describe, name));
        Topic { name: name.to_string(), info, partitions }
    };
    Ok(topics.into_iter().map(topic).collect())
}

fn visible_topics(node: &impl Backend, rights: &Rights, partitions: &[(Uuid, i32)]) -> Vec<Topic> {
    let topic = |ids: &[(Uuid, i32)]| {
        let info =
            node.topic_by_id(ids[0].0).filter(|info| rights.could_topic(Operation::Describe, &info.name))?;
        Some(Topic {
            name: info.name.clone(),
            info: Ok(info),
            partitions: ids.iter().map(|id| id.1).collect(),
        })
    };
    partitions.chunk_by(|one, next| one.0 == next.0).filter_map(topic).collect()
}

impl Description {
    fn write(&self, frame: &mut Writer) {
        frame.array(self.topics.len());
        for topic in &self.topics {
            let id = topic.info.as_ref().map_or_default(|info| info.id);
            frame.string(Some(&topic.name));
            frame.current.put_slice(id.as_bytes());
            frame.array(topic.partitions.len());
            for index in &topic.partitions {
                let result = match topic.info {
                    Err(error @ ResponseError::TopicAuthorizationFailed) => Err(error),
                    _ => self.positions.get(&(id, *index)).cloned().unwrap_or(Ok(NO_POSITION)),
                };
                let (error, position) = (result.as_ref().err().copied(), result.unwrap_or(NO_POSITION));
                frame.current.put_i32(*index);
                frame.current.put_i64(position.start_offset);
                frame.current.put_i32(position.leader_epoch);
                if frame.envelope.version >= LAG {
                    frame.current.put_i64(position.lag);
                }
                frame.error(error.map(Failure::from).as_ref());
                frame.tags(position.state.iter().len());
                if let Some(state) = &position.state {
                    frame.varint(SHARE_STATE_TAG as usize);
                    frame.varint(state.len());
                    frame.current.put_slice(state);
                }
            }
            frame.tags(0);
        }
    }
}
