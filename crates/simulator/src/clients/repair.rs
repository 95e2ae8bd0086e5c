//! The clients of a [repair run](crate::repair). Their sessions reach only the nodes without a fault.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{AlterSettingsRequest, AlterTopicRequest};
use chronik_metadata::READ_REPLICA_RACKS;
use chronik_status::ClusterSnapshot;
use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use super::operator::PARTITIONS;
use super::producer::prove_writable;
use super::session::Session;
use crate::commands::{Commands, Queries};

const SECOND: Duration = Duration::from_secs(1);

/// What the clients have observed.
#[derive(Default)]
pub struct Observations {
    /// The newest snapshot that has not been checked.
    pub snapshot: Option<Arc<ClusterSnapshot>>,
    /// The partition that is being written to, and since when.
    pub write: (String, Duration),
}

pub type Shared = Arc<Mutex<Observations>>;

/// Takes a snapshot every second, at the metadata leader if possible.
pub async fn observe(mut session: Session, shared: Shared) {
    let mut leader = None;
    loop {
        sleep(SECOND).await;
        let Some((_, endpoint, _)) = session.connect(leader) else { continue };
        let request = endpoint.call(async |node| node.cluster_snapshot().await);
        if let Ok(Some(Ok(snapshot))) = timeout(3 * SECOND, request).await {
            leader = snapshot.leader;
            shared.lock().snapshot = Some(snapshot);
        }
    }
}

/// Writes to each partition in turn, and retries until the record is acknowledged.
pub async fn write(mut session: Session, topics: usize, shared: Shared) {
    let partitions =
        (0..topics).flat_map(|n| (0..PARTITIONS).map(move |index| (format!("topic-{n}"), index)));
    for (topic, index) in partitions.collect::<Vec<_>>().iter().cycle() {
        shared.lock().write = (format!("{topic}-{index}"), session.began.elapsed());
        sleep(SECOND / 5).await;
        write_one(&mut session, topic, *index).await;
    }
}

/// Writes a record, and retries until it is acknowledged.
pub async fn write_one(session: &mut Session, topic: &str, index: i32) {
    while timeout(SECOND, prove_writable(session, topic, index)).await != Ok(true) {
        session.connections.clear();
        sleep(SECOND / 5).await;
    }
}

/// Sets node settings, and gives the first topic read replicas in `read_rack`. Retries until both succeed.
pub async fn configure(mut session: Session, settings: BTreeMap<String, Option<String>>, read_rack: String) {
    let settings = AlterSettingsRequest { settings, ..AlterSettingsRequest::default() };
    let config = [(READ_REPLICA_RACKS.to_owned(), Some(read_rack))].into();
    let topic = AlterTopicRequest { config, ..AlterTopicRequest::default() };
    loop {
        session.rest().await;
        let Some((_, endpoint, _)) = session.connect(None) else { continue };
        let (settings, topic) = (settings.clone(), topic.clone());
        let change = session.call(&endpoint, async move |node| {
            node.alter_settings(settings).await.is_ok()
                && node.alter_topic("topic-0".into(), topic).await.is_ok()
        });
        if change.await == Some(true) {
            return;
        }
    }
}
