//! The clients of a [pressure run](crate::pressure). Each topic has one partition.

use std::sync::Arc;
use std::time::Duration;

use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_kafka::backend::{
    AlterConfig, ConfigChange, ConfigResource, Failure, Identity, MorePartitions, NewTopic, ProduceOptions,
    Reassign, TopicRef,
};
use chronik_log::BatchBuilder;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::session::{Session, produce_batch};
use crate::network::MachineId;
use crate::system::date_ms;

const TIMEOUT: Duration = Duration::from_secs(30);

/// The latency or the error of each write that has ended.
pub type Writes = Arc<Mutex<Vec<Result<Duration, String>>>>;

/// Writes one record of this size, without a retry.
pub async fn write(mut session: Session, name: &'static str, bytes: usize) -> Result<Duration, String> {
    let topic = session.topic(name).await.ok_or_else(|| format!("{name} is unknown"))?;
    let (_, endpoint, connection) = session.connect(topic.partitions[0].leader).ok_or("no node serves")?;
    let mut batch = BatchBuilder::new();
    batch.push(date_ms(), None, Some(&vec![b'x'; bytes]));
    let (batch, began) = (batch.finish().expect("it has a record"), Instant::now());
    let options = ProduceOptions { acks: -1, timeout: TIMEOUT, transaction: None };
    let produce = async move |node: Node| produce_batch(&node, &connection, topic, 0, batch, options).await;
    let result = match session.call(&endpoint, produce).await.map(|outcome| outcome.result) {
        Some(Ok(_)) => Ok(began.elapsed()),
        Some(Err(failure)) => Err(format!("a write to {name} has failed: {failure:?}")),
        None => Err(format!("a write to {name} has got no response")),
    };
    session.trace(format_args!("writes {bytes} bytes to {name}: {result:?}"));
    result
}

/// Begins a write in each interval, whether or not the earlier ones have ended.
pub async fn write_steadily(
    mut session: Session,
    name: &'static str,
    (bytes, interval): (usize, Duration),
    writes: Writes,
) {
    loop {
        let (writing, writes) = (write(session.fork(), name, bytes), writes.clone());
        tokio::spawn(async move {
            let result = writing.await;
            writes.lock().push(result);
        });
        sleep(interval).await;
    }
}

/// A request that can name many topics.
#[derive(Clone, Copy, Debug)]
pub enum Change {
    Create(&'static [MachineId]),
    Configure,
    Grow,
    Reassign(&'static [MachineId]),
    Elect,
    Delete,
}

/// Makes the change to all these topics in one request.
pub async fn change(node: Node, change: Change, names: Vec<String>) -> Result<(), Failure> {
    let by = Identity { principal: "User:operator".into(), host: "10.0.0.1".into() };
    let known: Vec<_> = names.iter().filter_map(|name| node.topic(name)).collect();
    let (names, known) = (names.into_iter(), known.into_iter());
    match change {
        Change::Create(replicas) => {
            let new = |name| NewTopic {
                name,
                partitions: None,
                replication_factor: None,
                assignments: vec![(0, replicas.to_vec())],
                configs: vec![("max.message.bytes".into(), Some("60000000".into()))],
            };
            first_error(node.create_topics(by, names.map(new).collect(), false, TIMEOUT).await)
        }
        Change::Configure => {
            let alter = |name| AlterConfig {
                resource: ConfigResource::Topic(name),
                change: ConfigChange::Replace(vec![("retention.ms".into(), "86400000".into())]),
            };
            first_error(node.alter_configs(by, names.map(alter).collect(), false).await)
        }
        Change::Grow => {
            let more = names.map(|topic| MorePartitions { topic, count: 2, assignments: None });
            first_error(node.create_partitions(by, more.collect(), false, TIMEOUT).await)
        }
        Change::Reassign(replicas) => {
            let moves =
                known.map(|topic| Reassign { topic, partition: 0, replicas: Some(replicas.to_vec()) });
            first_error(node.alter_reassignments(by, moves.collect(), true, TIMEOUT).await)
        }
        Change::Elect => {
            first_error(node.elect_leaders(by, known.map(|topic| (topic, 0)).collect(), TIMEOUT).await)
        }
        Change::Delete => {
            first_error(node.delete_topics(by, names.map(TopicRef::Name).collect(), TIMEOUT).await)
        }
    }
}

fn first_error<T>(results: Vec<Result<T, Failure>>) -> Result<(), Failure> {
    results.into_iter().try_for_each(|result| result.map(drop))
}
