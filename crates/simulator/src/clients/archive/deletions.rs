//! A client that deletes keys and topics around the snapshots of a cluster, and keeps a record on a volume that goes missing.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_admin_types::v1::{DeleteTopicRequest, EraseTopicRequest, ErasureState};
use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_kafka::backend::{InTransaction, NewTopic, TransactionApi};
use chronik_log::BatchBuilder;
use rand::seq::IteratorRandom;
use uuid::Uuid;

use super::checks::STEADILY;
use super::model::{Record, Records};
use super::requests::{batch, until};
use crate::clients::{Session, table};
use crate::commands::{Commands, Queries};
use crate::network::MachineId;
use crate::system::date_ms;

const DELETED_KEYS: [u8; 3] = [1, 2, 3];
/// They are written last, so that compaction leaves the end of an older log as it is.
const KEPT_KEYS: [u8; 6] = [4, 5, 6, 7, 8, 9];
/// Compaction keeps the last record of a log, which therefore must not be a tombstone.
const LAST_KEY: u8 = 10;
const TABLE_SETTINGS: [(&str, &str); 5] = [
    ("cleanup.policy", "compact"),
    ("segment.ms", "1000"),
    ("max.compaction.lag.ms", "2000"),
    ("min.cleanable.dirty.ratio", "0"),
    ("delete.retention.ms", "1000"),
];

/// The value of the record of a topic that is purged, by which it is found in files and objects.
pub fn secret(topic: &str) -> Vec<u8> {
    format!("#secret of {topic}#").into_bytes()
}

/// Creates a compacted topic with all keys.
pub async fn write_table(mut session: Session, name: String) -> Result<(), String> {
    let id = create(&mut session, &name, &TABLE_SETTINGS).await?;
    for key in DELETED_KEYS.into_iter().chain(KEPT_KEYS) {
        write(&mut session, (&name, id), key, Some(&[key; 8])).await?;
    }
    Ok(())
}

/// Creates a topic with its [`secret`].
pub async fn write_secret(mut session: Session, name: String) -> Result<(), String> {
    let id = create(&mut session, &name, &[]).await?;
    write(&mut session, (&name, id), 0, Some(&secret(&name))).await
}

/// The id of the producer in [`commit_and_replace`].
pub fn transactional_id(topic: &str) -> String {
    format!("producer-of-{topic}")
}

/// Commits a transaction in a new topic, and then replaces the topic by another one of its name.
pub async fn commit_and_replace(mut session: Session, name: String) -> Result<(), String> {
    let (id, producer) = (create(&mut session, &name, &[]).await?, transactional_id(&name));
    let transaction = InTransaction { id: producer.as_str().into(), is_version_2: true };
    let init =
        |producer: String| async move |node: Node| node.init_transactions(producer, None, 600_000).await;
    until!(format!("{producer} commits"), {
        let identity = session.call_coordinator_of(&producer, init(producer.clone())).await?.ok()?;
        let records = batch(&[Record { key: 0, value: Some(0) }], identity, 0, true);
        session.append(&name, id, records, Some(transaction.clone())).await?.ok()?;
        let transaction = transaction.clone();
        let commit = async move |node: Node| node.end_transaction(transaction, identity, true).await;
        session.call_coordinator_of(&producer, commit).await?.ok()
    });
    // The next producer starts once the coordinator has written the marker.
    until!(
        format!("{producer} starts again"),
        session.call_coordinator_of(&producer, init(producer.clone())).await?.ok()
    );
    // Of a topic that the archive has never listed, a restore cannot tell whether it is deleted or new.
    tokio::time::sleep(STEADILY).await;
    until!(format!("{name} is deleted"), {
        let topic = name.clone();
        let delete = async move |node: Node| node.delete_topic(topic, DeleteTopicRequest::default()).await;
        session.call_any(delete).await?.err().is_none_or(|problem| problem.status == 404).then_some(())
    });
    until!(
        format!("{name} is replaced"),
        create(&mut session, &name, &[]).await.ok().filter(|new| *new != id)
    );
    Ok(())
}

/// Creates a topic with one replica and one record. Returns the node of the replica.
pub async fn write_only_copy(mut session: Session, name: &'static str) -> Result<MachineId, String> {
    let topic = until!(format!("{name} is created"), {
        let image = session.call_any(async |node| node.image()).await?;
        let node = image.brokers().values().filter(|it| !it.draining).choose(&mut session.random)?.id;
        let topic = NewTopic {
            name: name.to_owned(),
            partitions: None,
            replication_factor: None,
            assignments: [(0, vec![node])].into_iter().collect(),
            configs: vec![("min.insync.replicas".to_owned(), Some("1".to_owned()))],
        };
        let (by, timeout) = (session.identity(), Duration::from_secs(20));
        session.call_any(async move |node| node.create_topics(by, vec![topic], false, timeout).await).await;
        session.topic(name).await
    });
    write(&mut session, (name, topic.id), 0, Some(&secret(name))).await?;
    Ok(topic.partitions[0].replicas[0])
}

/// Checks that the topic of [`write_only_copy`] has its record, and deletes it.
pub async fn read_only_copy(mut session: Session, name: &'static str) -> Result<(), String> {
    let (_, records) = until!(format!("{name} is served"), {
        let id = session.topic(name).await?.id;
        session.read_all(name, id).await
    });
    if records.is_empty() {
        return Err(format!("{name} has lost its record."));
    }
    session.delete(name, true).await
}

/// Deletes some keys, and waits until no replica has their records or their tombstones.
pub async fn delete_keys(mut session: Session, name: String) -> Result<(), String> {
    let id = until!(format!("{name} exists"), session.topic(&name).await).id;
    for key in DELETED_KEYS {
        write(&mut session, (&name, id), key, None).await?;
    }
    write(&mut session, (&name, id), LAST_KEY, Some(&[0; 8])).await?;
    until!(format!("the tombstones of {name} are removed"), {
        let replicas = read_replicas(&mut session, &name).await?;
        // A request that timed out may have been appended late.
        if replicas.iter().any(|(_, all)| all.values().next_back().is_some_and(|last| last.key != LAST_KEY)) {
            write(&mut session, (&name, id), LAST_KEY, Some(&[0; 8])).await.ok()?;
        }
        let mut records = replicas.iter().flat_map(|(_, records)| records.values());
        records.all(|record| !DELETED_KEYS.contains(&record.key)).then_some(())
    });
    session.trace(format_args!("has deleted keys of {name}, and their tombstones are gone"));
    Ok(())
}

/// Checks that every replica has exactly the keys that were not deleted.
pub async fn audit_table(mut session: Session, name: String) -> Result<(), String> {
    let expected: BTreeSet<u8> = KEPT_KEYS.into_iter().chain([LAST_KEY]).collect();
    for (node, records) in
        until!(format!("all replicas serve {name}"), read_replicas(&mut session, &name).await)
    {
        // The last record of a key decides, and a replica may not have cleaned yet.
        let mut keys = BTreeSet::new();
        for record in records.values() {
            keys.remove(&record.key);
            keys.extend(record.value.map(|_| record.key));
        }
        if keys != expected {
            return Err(format!(
                "{name} on node {node} has the keys {keys:?}; {DELETED_KEYS:?} were deleted."
            ));
        }
    }
    Ok(())
}

/// Deletes a topic if it exists, and requests its erasure.
pub async fn purge(mut session: Session, name: String) -> Result<(), String> {
    until!(format!("the erasure of {name} begins"), {
        let topic = name.clone();
        let purge = async move |node: Node| {
            drop(node.delete_topic(topic.clone(), DeleteTopicRequest::default()).await);
            node.erase_topic(topic, EraseTopicRequest::default()).await
        };
        session.call_any(purge).await?.ok()
    });
    Ok(())
}

/// Waits until the cluster reports a topic as erased.
pub async fn wait_erased(mut session: Session, name: String) -> Result<(), String> {
    let mut response = None;
    until!(format!("{name} is erased: {response:?}"), {
        let topic = name.clone();
        response = session.call_any(async move |node| node.topic_erasures(topic).await).await;
        let erasures = response.as_ref()?.as_ref().ok()?;
        erasures.topics.iter().all(|topic| topic.state == ErasureState::Erased).then_some(())
    });
    session.trace(format_args!("sees that {name} is erased"));
    Ok(())
}

async fn create(session: &mut Session, name: &str, settings: &[(&str, &str)]) -> Result<Uuid, String> {
    let topic = until!(format!("{name} is created"), {
        table::create(session, name, 1, settings).await;
        session.topic(name).await
    });
    Ok(topic.id)
}

async fn write(
    session: &mut Session,
    (name, id): (&str, Uuid),
    key: u8,
    value: Option<&[u8]>,
) -> Result<(), String> {
    let mut builder = BatchBuilder::new();
    builder.push(date_ms(), Some(&[key]), value);
    let batch = builder.finish().unwrap_or_default();
    until!(format!("{name} accepts a record"), session.append(name, id, batch.clone(), None).await?.ok());
    Ok(())
}

/// The records on each replica; `None` while a node that serves has no replica yet.
async fn read_replicas(session: &mut Session, name: &str) -> Option<Vec<(MachineId, Records)>> {
    let (topic, mut all) = (session.topic(name).await?, Vec::new());
    let nodes = &topic.partition(0)?.replicas;
    for node in nodes {
        all.push((*node, session.read_replica(Some(*node), name, topic.id).await?.1));
    }
    (nodes.len() >= session.endpoints.lock().len().min(3)).then_some(all)
}
