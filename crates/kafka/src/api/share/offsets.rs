//! `AlterShareGroupOffsets` and `DeleteShareGroupOffsets`.

use std::{collections::BTreeMap, sync::Arc};

use chronik_acl::Operation;
use kafka_protocol::{
    error::ResponseError,
    messages::{
        AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
        DeleteShareGroupOffsetsResponse,
        alter_share_group_offsets_response::{
            AlterShareGroupOffsetsResponsePartition as AlteredPartition,
            AlterShareGroupOffsetsResponseTopic as AlteredTopic,
        },
        delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic as DeletedTopic,
    },
};

use super::access::{check_group, confirm_partitions};
use crate::{
    api::{
        Call, Pending, each_once, failed,
        topic_lookup::{Named, usable_topic},
    },
    backend::{Backend, Failure, Identity, TopicInfo},
    rights::Rights,
};

pub(in crate::api) fn alter<B: Backend>(call: &Call<B>, request: AlterShareGroupOffsetsRequest) -> Pending {
    let rights = call.rights.clone();
    let (node, by) = (Arc::clone(&call.session.node), call.identity());
    call.respond_later(call.session.between_fetches(async move {
        let response = AlterShareGroupOffsetsResponse::default();
        match try_alter(&*node, &rights, by, request).await.map_err(failed) {
            Ok(topics) => response.with_responses(topics),
            Err((code, message)) => response.with_error_code(code).with_error_message(message),
        }
    }))
}

pub(in crate::api) fn delete<B: Backend>(call: &Call<B>, request: DeleteShareGroupOffsetsRequest) -> Pending {
    let rights = call.rights.clone();
    let (node, by) = (Arc::clone(&call.session.node), call.identity());
    call.respond_later(call.session.between_fetches(async move {
        let response = DeleteShareGroupOffsetsResponse::default();
        match try_delete(&*node, &rights, by, request).await.map_err(failed) {
            Ok(topics) => response.with_responses(topics),
            Err((code, message)) => response.with_error_code(code).with_error_message(message),
        }
    }))
}

fn check_change(rights: &Rights, operation: Operation, group: &str) -> Result<(), Failure> {
    check_group(rights, operation, group)?;
    if group.is_empty() { Err(ResponseError::InvalidGroupId.into()) } else { Ok(()) }
}

fn readable(node: &impl Backend, rights: &Rights, name: &str) -> Result<Arc<TopicInfo>, ResponseError> {
    usable_topic(node, Named::Name(name), |name| rights.may_topic(Operation::Read, name))
}

async fn try_alter(
    node: &impl Backend,
    rights: &Rights,
    by: Identity,
    request: AlterShareGroupOffsetsRequest,
) -> Result<Vec<AlteredTopic>, Failure> {
    check_change(rights, Operation::Read, &request.group_id)?;
    let highest = request.topics.iter().filter_map(|topic| {
        Some((
            topic.topic_name.as_str(),
            topic.partitions.iter().map(|partition| partition.partition_index).max()?,
        ))
    });
    confirm_partitions(node, rights, highest.collect()).await?;
    let (mut offsets, mut topics) = (BTreeMap::new(), Vec::new());
    for named in request.topics {
        let topic = readable(node, rights, &named.topic_name);
        let mut add = |index, offset| -> Result<(), Failure> {
            let topic = topic.as_ref().map_err(|error| *error)?;
            topic.partition(index).ok_or(ResponseError::UnknownTopicOrPartition)?;
            if offset < -1 {
                return Err(Failure::new(
                    ResponseError::InvalidRequest,
                    "a start offset must be at least -1",
                ));
            }
            offsets.insert((topic.id, index), offset);
            Ok(())
        };
        let partitions = named.partitions.iter().map(|partition| {
            let (code, message) =
                add(partition.partition_index, partition.start_offset).err().map_or_default(failed);
            AlteredPartition::default()
                .with_partition_index(partition.partition_index)
                .with_error_code(code)
                .with_error_message(message)
        });
        let altered = AlteredTopic::default().with_partitions(partitions.collect());
        topics.push(
            altered.with_topic_name(named.topic_name).with_topic_id(topic.map_or_default(|topic| topic.id)),
        );
    }
    node.alter_share_offsets(by, request.group_id.to_string(), offsets.into_iter().collect()).await?;
    Ok(topics)
}

async fn try_delete(
    node: &impl Backend,
    rights: &Rights,
    by: Identity,
    request: DeleteShareGroupOffsetsRequest,
) -> Result<Vec<DeletedTopic>, Failure> {
    check_change(rights, Operation::Delete, &request.group_id)?;
    let names = each_once(request.topics.into_iter().map(|topic| topic.topic_name).collect(), Clone::clone);
    confirm_partitions(node, rights, names.iter().map(|name| (name.as_str(), 0)).collect()).await?;
    let ids: Vec<_> = names.iter().map(|name| readable(node, rights, name).map(|topic| topic.id)).collect();
    let existing = ids.iter().flatten().copied().collect();
    let deleted = node.delete_share_offsets(by, request.group_id.to_string(), existing).await?;
    let topics = names.into_iter().zip(ids).map(|(name, id)| {
        let topic = DeletedTopic::default().with_topic_name(name);
        let (code, message) = failed(match id {
            Ok(id) if deleted.contains(&id) => return topic.with_topic_id(id),
            Ok(_) => Failure::new(
                ResponseError::UnknownTopicOrPartition,
                "the group has no offsets for this topic",
            ),
            Err(error) => error.into(),
        });
        topic.with_error_code(code).with_error_message(message)
    });
    Ok(topics.collect())
}
