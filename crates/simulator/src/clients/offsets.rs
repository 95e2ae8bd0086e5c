//! A consumer that assigns itself its partitions, and commits how far it has come.

use std::sync::Arc;

use chronik_checker::history::{Action, Name, Outcome};
use chronik_kafka::Backend;
use chronik_kafka::backend::{Client, Coordinated, GroupApi};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::{GroupId, OffsetCommitRequest, OffsetFetchRequest, TopicName};
use kafka_protocol::protocol::StrBytes;
use rand::RngExt;

use super::session::{Session, name_of};
use crate::network::MachineId;

const GROUP: &str = "readers";

/// Commits and asks until the run ends.
pub async fn run(mut session: Session, topics: usize) {
    let mut next = 0;
    loop {
        session.rest().await;
        let topic = format!("topic-{}", session.random.random_range(0..topics));
        let Some(info) = session.topic(&topic).await else { continue };
        let partition = session.random.random_range(0..info.partitions.len()) as i32;
        let Some(coordinator) = coordinator(&mut session, GROUP).await else { continue };
        if session.random.random_bool(0.5) {
            next += 1;
            commit(&mut session, coordinator, &topic, name_of(&info), partition, next).await;
        } else {
            fetch(&mut session, coordinator, &topic, name_of(&info), partition).await;
        }
    }
}

/// The node that coordinates a group.
pub async fn coordinator(session: &mut Session, group: &str) -> Option<MachineId> {
    coordinator_of(session, Coordinated::Group, group).await
}

/// The node that coordinates a group or a transactional id.
pub async fn coordinator_of(session: &mut Session, kind: Coordinated, key: &str) -> Option<MachineId> {
    let (_, endpoint, _) = session.connect(None)?;
    let listener: Arc<str> = chronik_config::DEFAULT_LISTENER.into();
    let keys = vec![key.to_owned()];
    let found = async move |node: chronik_broker::Node| node.find_coordinators(listener, kind, keys).await;
    session.call(&endpoint, found).await?.into_iter().next()?.ok().map(|broker| broker.id)
}

/// Sends a request to the coordinator of a group. `None`: there was no response.
pub async fn call_coordinator<R>(
    session: &mut Session,
    group: &str,
    version: i16,
    request: R,
) -> Option<R::Response>
where
    R: kafka_protocol::protocol::Request<Response: Send + 'static> + Send + 'static,
    chronik_broker::Node: GroupApi<R>,
{
    let node = coordinator(session, group).await?;
    let (_, endpoint, _) = session.connect(Some(node))?;
    let client = client(session, version);
    session.call(&endpoint, async move |node| node.call_coordinator(client, request).await).await
}

/// The client of a coordinator.
pub fn client(session: &Session, api_version: i16) -> Client {
    Client {
        id: session.name.to_string(),
        host: "/10.0.0.1".into(),
        identity: session.identity(),
        api_version,
    }
}

/// A text as Kafka's messages have it.
pub fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

/// A request to commit one offset.
pub fn commit_request(group: &str, topic: &str, partition: i32, offset: i64) -> OffsetCommitRequest {
    let one = OffsetCommitRequestPartition::default()
        .with_partition_index(partition)
        .with_committed_offset(offset)
        .with_committed_leader_epoch(-1);
    let topic =
        OffsetCommitRequestTopic::default().with_name(TopicName(text(topic))).with_partitions(vec![one]);
    OffsetCommitRequest::default().with_group_id(GroupId(text(group))).with_topics(vec![topic])
}

/// A request for one committed offset.
pub fn fetch_request(group: &str, topic: &str, partition: i32) -> OffsetFetchRequest {
    let topic = OffsetFetchRequestTopic::default()
        .with_name(TopicName(text(topic)))
        .with_partition_indexes(vec![partition]);

    OffsetFetchRequest::default().with_group_id(GroupId(text(group))).with_topics(Some(vec![topic]))
}

async fn commit(
    session: &mut Session,
    coordinator: MachineId,
    topic: &str,
    id: Name,
    partition: i32,
    offset: i64,
) {
    let Some((node, endpoint, _)) = session.connect(Some(coordinator)) else { return };
    let request = commit_request(GROUP, topic, partition, offset).with_generation_id_or_member_epoch(-1);
    let (group, partition, offset) = (GROUP.into(), partition as u32, offset as u64);
    let begun = session.begin(Action::CommitOffset { group, generation: None, topic: id, partition, offset });
    let client = client(session, 8);
    let response =
        session.call(&endpoint, async move |node| node.call_coordinator(client, request).await).await;
    let code = response.as_ref().map(|response| response.topics[0].partitions[0].error_code);
    let outcome = match code.map(ResponseError::try_from_code) {
        Some(None) => Outcome::Done,
        // Also "not coordinator": the node may have lost its office while the commit was on its way to the others.
        Some(Some(_)) => Outcome::Unknown,
        None => {
            session.disconnect(node);
            Outcome::Unknown
        }
    };
    session.end(begun, outcome, |_| {});
}

async fn fetch(session: &mut Session, coordinator: MachineId, topic: &str, id: Name, partition: i32) {
    let Some((node, endpoint, _)) = session.connect(Some(coordinator)) else { return };
    let request = fetch_request(GROUP, topic, partition);
    let (began, client) = (session.now(), client(session, 7));
    let response =
        session.call(&endpoint, async move |node| node.call_coordinator(client, request).await).await;
    let Some(response) = response else { return session.disconnect(node) };
    let Some(found) = response.topics.first().and_then(|topic| topic.partitions.first()) else { return };
    if response.error_code == 0 && found.error_code == 0 {
        let (group, partition) = (GROUP.into(), partition as u32);
        let offset = u64::try_from(found.committed_offset).ok();
        session.note(began, Outcome::Done, Action::FetchOffset { group, topic: id, partition, offset });
    }
}
