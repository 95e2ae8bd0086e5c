//! The operator's part in the liveness check.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_admin_types::ErrorCode::LinkExists;
use chronik_admin_types::v1::{
    AlterTopicRequest, DrainRequest, LinkConnection, NewLinkRequest, TransferLeaderRequest,
};
use chronik_broker::Node;
use chronik_kafka::Backend;
use rand::RngExt;
use tokio::time::sleep;

use super::super::session::Session;
use super::{Client, PARTITIONS, Role};
use crate::commands::Commands;
use crate::network::MachineId;

/// How long a node stays drained.
const DRAINED_FOR: Duration = Duration::from_secs(5);

/// The leader and the epoch of each partition, and of the metadata.
pub type Leaders = BTreeMap<String, (MachineId, i32)>;

/// Changes a setting of a topic, and returns whether that was acknowledged.
pub async fn change_setting(mut session: Session, topic: &'static str) -> bool {
    let config = [("max.message.bytes".to_owned(), Some("2000000".to_owned()))].into();
    let request = AlterTopicRequest { config, ..AlterTopicRequest::default() };
    let response = session.call_any(async move |node| node.alter_topic(topic.into(), request).await).await;
    response.is_some_and(|response| response.is_ok())
}

/// In the first seconds of a fault, moves leaderships to or from the faulty node, or does nothing. The
/// cluster may reject the command.
pub async fn intervene(client: Client, faulty: MachineId) {
    let Client { mut session, name, .. } = client;
    sleep(Duration::from_millis(session.random.random_range(0..5_000))).await;
    let Some(healthy) = session.some_nodes(2).into_iter().find(|node| *node != faulty) else { return };
    let Some((_, endpoint, _)) = session.connect(Some(healthy)) else { return };
    let subject = if session.random.random() { faulty } else { healthy };
    match session.random.random_range(0..3) {
        0 => {
            session.trace(format_args!("makes node {subject} the leader of {name}"));
            let transfers = (0..PARTITIONS).map(|partition| {
                let request = TransferLeaderRequest { to: Some(subject), dry_run: false, reason: None };
                session.call(&endpoint, async move |node| {
                    node.transfer_leader(name.into(), partition, request).await
                })
            });
            futures::future::join_all(transfers).await;
        }
        1 => {
            for drained in [true, false] {
                session.trace(format_args!("drains node {subject}: {drained}"));
                session
                    .call(&endpoint, async move |node| {
                        node.drain(subject, drained, DrainRequest::default()).await
                    })
                    .await;
                sleep(DRAINED_FOR).await;
            }
        }
        _ => {}
    }
}

/// Creates a link that copies the client's topic.
pub async fn create_link(mut client: Client, bootstrap: Vec<String>) {
    let request = NewLinkRequest {
        name: client.name.into(),
        connection: LinkConnection { bootstrap, tls: None, sasl: None },
        topics: Some(vec![client.name.into()]),
        ..NewLinkRequest::default()
    };
    let create = move |node: Node, _, _| async move {
        node.create_link(request).await.err().filter(|problem| problem.code != LinkExists).map_or(Ok(()), Err)
    };
    client.retry(Role::MetadataLeader, create).await;
}

/// Returns the leaders that any node knows. A group without a leader is left out.
pub async fn leaders(mut session: Session) -> Leaders {
    let Some((_, endpoint, _)) = session.connect(None) else { return Leaders::new() };
    let request = async |node: Node| {
        let quorum = node.describe_quorum().await;
        let mut leaders = Leaders::from_iter(quorum.map(|it| ("the metadata".into(), (it.leader, it.epoch))));
        for topic in node.topics() {
            leaders.extend(topic.partitions.iter().filter_map(|it| {
                Some((format!("{}-{}", topic.name, it.index), (it.leader?, it.leader_epoch)))
            }));
        }
        leaders
    };
    session.call(&endpoint, request).await.unwrap_or_default()
}
