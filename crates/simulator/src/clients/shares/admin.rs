//! The requests of `kafka-configs` and `kafka-share-groups`. Each returns `None` if it must be sent again.

use kafka_protocol::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use kafka_protocol::messages::describe_share_group_offsets_request::{
    DescribeShareGroupOffsetsRequestGroup, DescribeShareGroupOffsetsRequestTopic,
};
use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::{
    AlterShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequest, GroupId, IncrementalAlterConfigsRequest,
    TopicName,
};
use uuid::Uuid;

use super::super::session::Session;
use super::Group;
use super::ledger::{DELIVERY_LIMIT, LOCK_MS, RETRY_BACKOFF_MS};
use super::wire::Wire;

const GROUP_RESOURCE: i8 = 32;

/// Gives a group its settings.
pub async fn configure(session: &mut Session, group: Group) -> Option<()> {
    let mut settings = vec![
        ("share.record.lock.duration.ms", LOCK_MS.to_string()),
        ("share.delivery.count.limit", DELIVERY_LIMIT.to_string()),
        ("share.partition.max.record.locks", "100".into()),
    ];
    if group == Group::Committed {
        settings.push(("share.auto.offset.reset", "earliest".into()));
        settings.push(("share.isolation.level", "read_committed".into()));
        settings.push(("share.retry.backoff.ms", RETRY_BACKOFF_MS.to_string()));
    }
    set(session, group.id(), settings).await
}

/// Changes these settings of a group.
pub async fn set(
    session: &mut Session,
    group: &'static str,
    settings: Vec<(&'static str, String)>,
) -> Option<()> {
    let configs = settings.into_iter().map(|(name, value)| {
        AlterableConfig::default().with_name(name.into()).with_value(Some(value.into()))
    });
    let resource = AlterConfigsResource::default()
        .with_resource_type(GROUP_RESOURCE)
        .with_resource_name(group.into())
        .with_configs(configs.collect());
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
    let response = Wire::open(&session.connect(None)?.1).await?.call(1, &request).await?;
    (response.responses.first()?.error_code == 0).then_some(())
}

/// The group's start offset in a topic, or -1.
pub async fn start_offset(session: &mut Session, group: Group, name: &'static str, id: Uuid) -> Option<i64> {
    let topic = DescribeShareGroupOffsetsRequestTopic::default()
        .with_topic_name(TopicName(name.into()))
        .with_partitions(vec![0]);
    let described = DescribeShareGroupOffsetsRequestGroup::default()
        .with_group_id(GroupId(group.id().into()))
        .with_topics(Some(vec![topic]));
    let request = DescribeShareGroupOffsetsRequest::default().with_groups(vec![described]);
    let response = Wire::to_coordinator(session, group.id()).await?.call(0, &request).await?;
    let topic = response.groups.first()?.topics.first().filter(|topic| topic.topic_id == id)?;
    topic.partitions.first().filter(|it| it.error_code == 0).map(|it| it.start_offset)
}

/// Sets the start offset of a group without members.
pub async fn reset(session: &mut Session, group: Group, name: &'static str, offset: i64) -> Option<()> {
    let topic = AlterShareGroupOffsetsRequestTopic::default()
        .with_topic_name(TopicName(name.into()))
        .with_partitions(vec![AlterShareGroupOffsetsRequestPartition::default().with_start_offset(offset)]);
    let request = AlterShareGroupOffsetsRequest::default()
        .with_group_id(GroupId(group.id().into()))
        .with_topics(vec![topic]);
    let response = Wire::to_coordinator(session, group.id()).await?.call(0, &request).await?;
    (response.error_code == 0 && response.responses.first()?.partitions.first()?.error_code == 0)
        .then_some(())
}
