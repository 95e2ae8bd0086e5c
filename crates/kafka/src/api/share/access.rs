//! Checks that a client may use a share group and its partitions.

use std::sync::Arc;

use chronik_acl::{Operation, ResourceType};
use kafka_protocol::error::ResponseError;
use uuid::Uuid;

use crate::{
    api::topic_lookup::{Named, usable_topic},
    backend::{Backend, Failure, TopicInfo},
    rights::{Rights, rejection},
    share_sessions::PartitionId,
};

/// The length of a UUID as text.
const MAX_MEMBER_ID_CHARS: usize = 36;
/// The coordinator's limit, which also has to hold for clients that fetch without joining.
const MAX_GROUP_ID_BYTES: usize = 255;

pub(super) fn check_group(rights: &Rights, operation: Operation, group: &str) -> Result<(), Failure> {
    if !rights.may_group(operation, group) {
        Err(rejection(ResourceType::Group))
    } else if group.len() > MAX_GROUP_ID_BYTES {
        Err(Failure::new(
            ResponseError::InvalidGroupId,
            format!("the id of a share group may have {MAX_GROUP_ID_BYTES} bytes"),
        ))
    } else {
        Ok(())
    }
}

pub(super) fn check_member(rights: &Rights, group: &str, member: &str) -> Result<(), Failure> {
    check_group(rights, Operation::Read, group)?;
    if group.is_empty() || !(1..=MAX_MEMBER_ID_CHARS).contains(&member.chars().count()) {
        let message =
            format!("the request needs a group id, and a member id of 1 to {MAX_MEMBER_ID_CHARS} characters");
        return Err(Failure::new(ResponseError::InvalidRequest, message));
    }
    Ok(())
}

/// Brings the metadata up to date if it lacks one of these partitions, so that they can be reported as unknown.
pub(super) async fn confirm_partitions(
    node: &impl Backend,
    rights: &Rights,
    mut partitions: Vec<(&str, i32)>,
) -> Result<(), Failure> {
    partitions.retain(|(name, _)| rights.could_topic(Operation::Describe, name));
    let exists =
        |(name, index): &(&str, i32)| node.topic(name).is_some_and(|topic| topic.partition(*index).is_some());
    if partitions.iter().all(exists) || node.confirm_metadata().await {
        return Ok(());
    }
    Err(Failure::new(ResponseError::CoordinatorLoadInProgress, "this broker's metadata may be stale: retry"))
}

/// Finds the topics of partitions that the client may read. Consecutive partitions of a topic take one look-up.
#[derive(Default)]
pub(super) struct TopicLookup(Option<(Uuid, Result<Arc<TopicInfo>, ResponseError>)>);

impl TopicLookup {
    pub(super) fn readable(
        &mut self,
        node: &impl Backend,
        rights: &Rights,
        (id, index): PartitionId,
    ) -> Result<Arc<TopicInfo>, ResponseError> {
        self.0.take_if(|(last, _)| *last != id);
        let find = || (id, usable_topic(node, Named::Id(id), |name| rights.may_topic(Operation::Read, name)));
        let topic = self.0.get_or_insert_with(find).1.clone()?;
        if topic.partition(index).is_some() { Ok(topic) } else { Err(ResponseError::UnknownTopicOrPartition) }
    }
}
