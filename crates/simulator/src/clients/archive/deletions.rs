//! A client that deletes keys of a compacted topic and purges topics, around the snapshots of a cluster.

use std::collections::BTreeSet;

use chronik_admin::TopicAdmin;
use chronik_admin_types::v1::{DeleteTopicRequest, EraseTopicRequest, ErasureState};
use chronik_broker::Node;
use chronik_log::BatchBuilder;
use uuid::Uuid;

use super::model::Records;
use super::requests::until;
use crate::clients::{Session, table};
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
    (nodes.len() >= session.endpoints.lock().len()).then_some(all)
}
