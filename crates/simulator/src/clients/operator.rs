//! The operator: creates the topics, and does everything that operators do while the cluster runs.

use std::time::Duration;

use chronik_admin_types::v1::{AlterTopicRequest, DrainRequest, TransferLeaderRequest, UndeleteTopicRequest};
use chronik_admin_types::{RebalanceRequest, RemoveNodeRequest};
use chronik_broker::Node;
use chronik_checker::history::{Action, Name, Outcome};
use chronik_kafka::Backend;
use chronik_kafka::backend::{NewTopic, Reassign, TopicRef};
use kafka_protocol::error::ResponseError;
use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom, SliceRandom};

use super::session::{Session, name_of};
use crate::activity;
use crate::commands::{Commands, Queries};
use crate::parts::{Part, Parts};

const TIMEOUT: Duration = Duration::from_secs(20);
pub const PARTITIONS: i32 = 3;
/// The name of a topic that comes and goes.
const PASSING: &str = "passing";
/// The size beyond which the last of the topics loses its oldest records, in bytes.
const RETENTION: &str = "200000";

/// Creates the topics of the producers and consumers.
pub async fn create_topics(mut session: Session, topics: usize) {
    for n in 0..topics {
        let name = format!("topic-{n}");
        while session.topic(&name).await.is_none() {
            session.rest().await;
            create(&mut session, &name, n + 1 == topics).await;
        }
    }
}

/// Gives the commands of these parts until the run ends, one per `pause` on average. Replicas and leaders are moved in the
/// topics of all workloads, and in the internal ones.
pub async fn run(mut session: Session, parts: Parts, pause: Duration) {
    let weight = |part: &Part| match part {
        Part::Moves | Part::Deletions => 3,
        Part::ReadReplicas => 2,
        other => u8::from(other.is_command()),
    };
    let commands: Vec<Part> = parts.iter().collect();
    loop {
        tokio::time::sleep(pause.mul_f64(session.random.random_range(0.1..1.9))).await;
        let topics = session.call_any(async |node| node.topics()).await.unwrap_or_default();
        let names = topics.iter().map(|topic| topic.name.clone());
        let Some(any) = names.clone().choose(&mut session.random) else { continue };
        let own = names.filter(|name| name.starts_with("topic-")).choose(&mut session.random);
        match (commands.choose_weighted(&mut session.random, weight), own) {
            (Ok(Part::Moves), _) => move_replicas(&mut session, &any).await,
            (Ok(Part::Transfers), _) => transfer_leader(&mut session, &any).await,
            (Ok(Part::Drains), _) => drain(&mut session).await,
            (Ok(Part::Rebalances), _) => rebalance(&mut session).await,
            (Ok(Part::Removals), _) => remove_node(&mut session).await,
            (Ok(Part::ReadReplicas), _) => choose_read_racks(&mut session, any).await,
            (_, Some(own)) if session.random.random() => delete_records(&mut session, &own).await,
            _ if !topics.iter().any(|topic| topic.name == PASSING) && session.random.random_ratio(1, 3) => {
                undelete(&mut session).await;
            }
            _ if session.random.random() => create(&mut session, PASSING, false).await,
            _ => delete(&mut session).await,
        }
    }
}

/// Notes the activity of a command that has succeeded.
fn note<T, E>(part: Part, response: Option<Result<T, E>>) {
    activity::note_if(response.is_some_and(|result| result.is_ok()), part);
}

async fn create(session: &mut Session, name: &str, deletes: bool) {
    let Some((_, endpoint, _)) = session.connect(None) else { return };
    let (by, began) = (session.identity(), session.now());
    let begun = session.begin(Action::CreateTopic { topic: name.into(), id: None });
    let setting = |(key, value): (&str, &str)| (key.to_owned(), Some(value.to_owned()));
    let topic = NewTopic {
        name: name.to_owned(),
        partitions: Some(PARTITIONS),
        replication_factor: None,
        assignments: Vec::new(),
        configs: deletes.then_some(("retention.bytes", RETENTION)).map(setting).into_iter().collect(),
    };
    let created = async move |node: Node| node.create_topics(by, vec![topic], false, TIMEOUT).await;
    let (outcome, id) = match session.call(&endpoint, created).await.and_then(|mut results| results.pop()) {
        Some(Ok(created)) => (Outcome::Done, Some(Name::from(created.id.simple().to_string()))),
        Some(Err(failure)) if failure.error == ResponseError::TopicAlreadyExists => (Outcome::Refused, None),
        _ => (Outcome::Unknown, None),
    };
    session.end(begun, outcome, |action| {
        if let Action::CreateTopic { id: reported, .. } = action {
            *reported = id;
        }
    });
    if deletes && let Some(topic) = session.topic(name).await {
        session.note(began, Outcome::Done, Action::AllowRetention { topic: name_of(&topic) });
    }
}

async fn delete(session: &mut Session) {
    let Some((_, endpoint, _)) = session.connect(None) else { return };
    let (by, topic) = (session.identity(), TopicRef::Name(PASSING.into()));
    let begun = session.begin(Action::DeleteTopic { topic: PASSING.into() });
    let deleted = async move |node: Node| node.delete_topics(by, vec![topic], TIMEOUT).await;
    let outcome = match session.call(&endpoint, deleted).await.and_then(|mut results| results.pop()) {
        Some(Ok(_)) => Outcome::Done,
        Some(Err(failure)) if failure.error == ResponseError::UnknownTopicOrPartition => Outcome::Refused,
        _ => Outcome::Unknown,
    };
    activity::note_if(outcome == Outcome::Done, Part::Deletions);
    session.end(begun, outcome, |_| {});
}

/// Brings the last one back that was deleted.
async fn undelete(session: &mut Session) {
    let Some((_, endpoint, _)) = session.connect(None) else { return };
    let deleted = session.call(&endpoint, async move |node| node.deleted_topics().await).await;
    let Some(last) =
        deleted.and_then(Result::ok).and_then(|all| all.topics.into_iter().find(|it| it.topic == PASSING))
    else {
        return;
    };
    let Ok(id) = last.topic_id.parse::<uuid::Uuid>() else { return };
    let id = Some(Name::from(id.simple().to_string()));
    let begun = session.begin(Action::CreateTopic { topic: PASSING.into(), id });
    let request = UndeleteTopicRequest::default();
    let outcome = match session
        .call(&endpoint, async move |node| node.undelete_topic(last.topic_id, request).await)
        .await
    {
        Some(Ok(_)) => Outcome::Done,
        Some(Err(problem)) if problem.status < 500 => Outcome::Refused,
        _ => Outcome::Unknown,
    };
    activity::note_if(outcome == Outcome::Done, Part::Deletions);
    session.end(begun, outcome, |_| {});
}

async fn delete_records(session: &mut Session, name: &str) {
    let Some(topic) = session.topic(name).await else { return };
    let partition = session.random.random_range(0..topic.partitions.len()) as i32;
    let Some((_, endpoint, _)) = session.connect(topic.partitions[partition as usize].leader) else { return };
    let by = session.identity();
    let offset = session.random.random_range(0..session.now() as i64 / 1_000_000 + 1);
    let (id, before) = (name_of(&topic), offset as u64);
    let begun = session.begin(Action::DeleteRecords { topic: id, partition: partition as u32, before });
    let deleted = async move |node: Node| node.delete_records(by, topic, partition, offset, TIMEOUT).await;
    let outcome = match session.call(&endpoint, deleted).await {
        Some(Ok(_)) => Outcome::Done,
        Some(Err(ResponseError::OffsetOutOfRange)) => Outcome::Refused,
        _ => Outcome::Unknown,
    };
    activity::note_if(outcome == Outcome::Done, Part::Deletions);
    session.end(begun, outcome, |_| {});
}

pub async fn move_replicas(session: &mut Session, name: &str) {
    let Some(topic) = session.topic(name).await else { return };
    let brokers = session.some_nodes(3);
    if brokers.len() < 3 {
        return;
    }
    let partition = session.random.random_range(0..topic.partitions.len()) as i32;
    session.trace(format_args!("moves {name}-{partition} to {brokers:?}"));
    let (by, change) = (session.identity(), Reassign { topic, partition, replicas: Some(brokers) });
    let moved = session
        .call_any(async move |node| node.alter_reassignments(by, vec![change], true, TIMEOUT).await)
        .await;
    note(Part::Moves, moved.and_then(|mut results| results.pop()));
}

/// Asks for read replicas in the racks of some nodes, or in none. Each node has a rack of its own.
async fn choose_read_racks(session: &mut Session, name: String) {
    let count = session.random.random_range(0..5);
    let racks: Vec<String> = session.some_nodes(count).iter().map(|id| format!("rack-{id}")).collect();
    session.trace(format_args!("gives {name} read replicas in {racks:?}"));
    let config = [("read.replica.racks".to_owned(), Some(racks.join(",")))].into();
    let request = AlterTopicRequest { config, ..AlterTopicRequest::default() };
    note(Part::ReadReplicas, session.call_any(async move |node| node.alter_topic(name, request).await).await);
}

pub async fn transfer_leader(session: &mut Session, name: &str) {
    let Some(topic) = session.topic(name).await else { return };
    let partition = session.random.random_range(0..topic.partitions.len()) as i32;
    let to = session.some_nodes(1).pop();
    session.trace(format_args!("makes {to:?} the leader of {name}-{partition}"));
    let request = TransferLeaderRequest { to, dry_run: false, reason: None };
    let name = name.to_owned();
    note(
        Part::Transfers,
        session.call_any(async move |node| node.transfer_leader(name, partition, request).await).await,
    );
}

/// Drains a node, or lets it lead again.
async fn drain(session: &mut Session) {
    let Some(node) = session.some_nodes(1).pop() else { return };
    let drained = session.random.random_bool(0.4);
    session.trace(format_args!("drains node {node}: {drained}"));
    let drain = async move |endpoint: Node| endpoint.drain(node, drained, DrainRequest::default()).await;
    note(Part::Drains, session.call_any(drain).await.filter(|_| drained));
}

async fn rebalance(session: &mut Session) {
    session.trace(format_args!("rebalances"));
    note(
        Part::Rebalances,
        session.call_any(async move |node| node.rebalance(RebalanceRequest::default()).await).await,
    );
}

/// Removes a node, if enough others are left.
async fn remove_node(session: &mut Session) {
    let nodes = session.some_nodes(usize::MAX);
    if nodes.len() <= 3 {
        return;
    }
    session.trace(format_args!("removes node {}", nodes[0]));
    let request = RemoveNodeRequest { node_id: nodes[0], force: false, dry_run: false, reason: None };
    note(Part::Removals, session.call_any(async move |node| node.remove_node(request).await).await);
}

impl Session {
    /// So many of the nodes that serve, in any order.
    pub(super) fn some_nodes(&mut self, count: usize) -> Vec<i32> {
        let mut nodes: Vec<i32> = self.endpoints.lock().keys().copied().collect();
        nodes.shuffle(&mut self.random);
        nodes.truncate(count);
        nodes
    }
}
