//! Reads the metrics of the nodes, and notes the [activity](crate::activity) of the parts that no client sees.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_broker::Node;
use chronik_node::base::metrics::MetricsSnapshot;
use futures::future::join_all;

use crate::activity::{note, note_if};
use crate::clients::Session;
use crate::commands::Queries;
use crate::errors;
use crate::network::MachineId;
use crate::parts::{Part, Parts};

const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// The size of the smallest WAL files.
const SMALL_FILE_BYTES: u64 = 256 << 10;
/// In a poll interval, a cluster that copies nothing writes less than this to a WAL.
const IDLE_BYTES: u64 = 16 << 10;

/// Watches the cluster that the workloads use.
pub async fn watch_primary(mut session: Session, parts: Parts) {
    let mut earlier = BTreeMap::new();
    loop {
        for (id, now) in poll(&session).await {
            let before = earlier.remove(&id).unwrap_or_default();
            parts.iter().filter(|part| has_had_effect(*part, &before, &now)).for_each(note);
            if !parts.has(Part::CorruptMessages) && corrupt_messages(&now) > corrupt_messages(&before) {
                errors::report(format!("Node {id} has rejected an intact message as corrupt."));
            }
            earlier.insert(id, now);
        }
        if parts.has(Part::SelfRepair) {
            note_if(is_repairing(&mut session).await == Some(true), Part::SelfRepair);
        }
    }
}

/// Watches a standby or the target of a link.
pub async fn watch_secondary(session: Session, role: Part) {
    let mut earlier = BTreeMap::new();
    loop {
        for (id, now) in poll(&session).await {
            let written = written_bytes(&now);
            note_if(earlier.insert(id, written).is_some_and(|before| written > before + IDLE_BYTES), role);
        }
    }
}

async fn poll(session: &Session) -> Vec<(MachineId, MetricsSnapshot)> {
    tokio::time::sleep(POLL_INTERVAL).await;
    let endpoints = session.endpoints.lock().clone();
    let calls = endpoints.iter().filter(|(_, endpoint)| !endpoint.is_frozen()).map(async |(id, endpoint)| {
        Some((*id, session.call(endpoint, async |node: Node| node.metrics().await).await?))
    });
    join_all(calls).await.into_iter().flatten().collect()
}

async fn is_repairing(session: &mut Session) -> Option<bool> {
    let image = session.call_any(async |node| node.cluster_snapshot().await).await?.ok()?.image.clone();
    Some(image.brokers().keys().any(|id| image.repair_phase(*id).is_some()))
}

fn corrupt_messages(metrics: &MetricsSnapshot) -> u64 {
    metrics.rpc.iter().map(|peer| peer.corrupt_messages).sum()
}

fn written_bytes(metrics: &MetricsSnapshot) -> u64 {
    metrics.wal.as_ref().map_or(0, |wal| wal.bytes)
}

fn has_had_effect(part: Part, before: &MetricsSnapshot, now: &MetricsSnapshot) -> bool {
    let counter = |metrics: &MetricsSnapshot| {
        let activities = metrics.disk_activities.iter();
        let bytes_of = |name| {
            activities
                .clone()
                .filter(|(it, _)| it.name() == name)
                .map(|(_, cost)| cost.traffic.bytes)
                .sum::<u64>()
        };
        match part {
            Part::Archive => metrics.archive.as_ref().map_or(0, |archive| archive.uploaded_bytes),
            Part::Sorting => bytes_of("sorting"),
            Part::Erasure => bytes_of("reclaim"),
            Part::SmallFiles => written_bytes(metrics) / SMALL_FILE_BYTES,
            Part::SmallBuffers => activities.map(|(_, cost)| cost.traffic.bytes).sum(),
            Part::DiskBudget => activities.map(|(_, cost)| cost.pause.as_millis() as u64).sum(),
            Part::SecondVolume => metrics.wal.map_or(0, |wal| wal.relocated_bytes),
            Part::Scrub => metrics.scrub_read_bytes.unwrap_or(0),
            Part::FiniteResources => written_bytes(metrics),
            _ => 0,
        }
    };
    counter(now) > counter(before) || part == Part::SlowMoves && now.replica_moves > Some(0)
}
