//! The workload of the [memory run](crate::memory). Each day has new tenants, whose topics, groups, producers,
//! client ids and addresses never occur again. They also use three topics and four groups that stay.
//!
//! Must never: keep anything from one day to the next. It would count as the nodes' memory.

mod client;
mod groups;
mod operator;
mod records;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_broker::Node;
use chronik_kafka::{Limits, Server};
use chronik_metadata::{CLUSTER_HISTORY, CONSUMER_OFFSETS, TRANSACTION_STATE};
use futures::future::join_all;
use serde_json::json;
use tokio::time::{Instant, sleep, sleep_until};

use super::session::Session;
use crate::network::MachineId;
pub use client::Servers;
use client::{BACKOFF, Client};
use groups::Member;
use operator::Operator;

/// The number of tenants in a day: each kind of topic with each way to end a transaction, and one more in the
/// groups that stay.
const TENANTS: usize = 10;
/// How long a tenant's topic exists. Its records are archived and tiered in that time.
const TOPIC_LIFETIME: Duration = Duration::from_secs(18);
const HOUR_MS: &str = "3600000";

/// The topics that stay. The topic of a tenant has the settings of one of them.
const TOPICS: [(&str, &[(&str, &str)]); 3] = [
    ("plain", &[("retention.ms", HOUR_MS)]),
    ("compacted", &[("cleanup.policy", "compact"), ("delete.retention.ms", HOUR_MS)]),
    (
        "tiered",
        &[("remote.storage.enable", "true"), ("local.retention.ms", "1"), ("retention.ms", "129600000")],
    ),
];
const GROUP_TYPES: [&str; 4] = ["classic", "consumer", "streams", "share"];

/// Waits for the nodes, and creates their Kafka servers and the topics that stay.
pub async fn prepare(mut session: Session, nodes: MachineId) -> Result<Servers, String> {
    let deadline = Instant::now() + Duration::from_mins(1);
    while session.endpoints.lock().len() < nodes as usize && Instant::now() < deadline {
        sleep(BACKOFF).await;
    }
    let mut servers = BTreeMap::new();
    for id in 1..=nodes {
        let endpoint = session.endpoints.lock().get(&id).cloned().ok_or("a node has not started")?;
        let server = endpoint.call(async |node: Node| {
            Server::new(Arc::new(node.clone()), Limits::default(), node.kafka_traffic())
        });
        servers.insert(id, server.await.ok_or("a node has ended")?);
    }
    let servers = Arc::new(servers);
    let mut client = Client::new(session.fork(), servers.clone(), "operator".into());
    for (topic, settings) in TOPICS {
        records::create_topic(&mut client, topic, settings).await?;
    }
    // The shortest that the audit log allows.
    let retention = json!({"config": {"retention.ms": "604800000"}});
    Operator::new(&session, 1).send("PATCH", &format!("topics/{CLUSTER_HISTORY}"), retention).await?;
    Ok(servers)
}

/// Does the work of one day.
pub async fn run(mut session: Session, servers: Servers, day: usize) -> Result<(), String> {
    let clients = (0..TENANTS).map(|tenant| Client::new(session.fork(), servers.clone(), name(day, tenant)));
    let tenants = clients.enumerate().map(|(tenant, client)| run_tenant(client, day, tenant));
    let outcomes = join_all(tenants.collect::<Vec<_>>()).await;
    for node in 1..=servers.len() {
        Operator::new(&session, node as MachineId).read_reports().await?;
    }
    for topic in TOPICS.map(|(topic, _)| topic).into_iter().chain([CONSUMER_OFFSETS, TRANSACTION_STATE]) {
        let info = session.topic(topic).await.ok_or("a topic is missing")?;
        let replicas = &info.partitions[0].replicas;
        let to = replicas[day % replicas.len()];
        Operator::new(&session, to)
            .send("POST", &format!("partitions/{topic}/0/leader"), json!({"to": to}))
            .await?;
    }
    outcomes.into_iter().collect()
}

/// All names have the same length, so that they take the same memory.
fn name(day: usize, tenant: usize) -> String {
    format!("day-{day:04}-{tenant}")
}

/// Even tenants leave their groups, which are deleted the next day. The members and groups of odd ones expire.
async fn run_tenant(mut client: Client, day: usize, tenant: usize) -> Result<(), String> {
    let (end, own) = (Instant::now() + TOPIC_LIFETIME, client.id.clone());
    let (shared, settings) = TOPICS[tenant % TOPICS.len()];
    let (leaves, has_own_groups) = (tenant.is_multiple_of(2), tenant < TENANTS - 1);
    let mut outcomes: Vec<Result<(), String>> = Vec::new();
    if let Some(yesterday) = day.checked_sub(1).filter(|_| has_own_groups) {
        // A share group never expires.
        for kind in if leaves { &GROUP_TYPES[..] } else { &["share"] } {
            outcomes.push(groups::delete(&mut client, &format!("{}-{kind}", name(yesterday, tenant))).await);
        }
    }
    records::create_topic(&mut client, &own, settings).await?;
    let commits = [Some(true), Some(false), None][tenant / TOPICS.len() % 3];
    for (topic, suffix) in [(own.as_str(), "own"), (shared, "shared")] {
        records::produce(client.fork(&format!("idempotent-{suffix}")), topic).await?;
        records::transact(client.fork(&format!("transactional-{suffix}")), topic, commits).await?;
    }

    let topic = if tenant % 4 < 2 { own.as_str() } else { shared };
    let [classic, consumer, streams, share] = GROUP_TYPES.map(|kind| {
        let client = client.fork(kind);
        if has_own_groups {
            Member { group: client.id.clone(), client, topic, leaves }
        } else {
            Member { group: kind.to_owned(), client, topic: shared, leaves: day.is_multiple_of(2) }
        }
    });
    let members = tokio::join!(
        classic.run_classic(),
        consumer.run_consumer(),
        streams.run_streams(),
        share.run_share()
    );
    outcomes.extend(<[_; 4]>::from(members));
    if tenant < 3 {
        outcomes.push(Operator::new(&client.session, tenant as MachineId + 1).grant_and_revoke(&own).await);
    }

    sleep_until(end).await;
    outcomes.push(records::fetch(client.fork("reader-own"), &own).await);
    outcomes.push(records::fetch(client.fork("reader-shared"), shared).await);
    records::delete_topic(&mut client, &own).await?;
    outcomes.into_iter().collect()
}
