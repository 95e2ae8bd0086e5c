//! Brings the marker of a transaction to all its partitions, with one call to each node that leads some.
//!
//! Must never: give up on a partition that exists.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};

use super::Transactions;
use crate::base::context::{Context, LEADERSHIP_POLL};
use crate::coordinators::groups::ConsumerGroups;
use crate::data::topics::Topics;
use chronik_cluster::calls::{JsonCall, Method};
use chronik_coordinator::transactions::{Cluster, Partitions};
use chronik_log::NewMarker;
use chronik_metadata::{BrokerId, CONSUMER_OFFSETS, TRANSACTION_LEVEL};
use chronik_partition::AppendError;
use chronik_raft::GroupId;

/// How long a leader may take before the marker is sent again, perhaps to the next one.
const TIMEOUT: Duration = Duration::from_secs(2);
/// The longest pause between two attempts.
const LONGEST_PAUSE: Duration = Duration::from_millis(500);

/// Asks a node to append a marker to partitions that it leads.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct WriteMarkers {
    marker: NewMarker,
    groups: Vec<GroupId>,
}

impl JsonCall for WriteMarkers {
    const METHOD: Method = Method::WriteMarkers;
    /// For each partition, whether the transaction has ended there, on the disks of a quorum.
    type Reply = Vec<bool>;
}

/// The cluster as this node's coordinator sees it.
pub(crate) struct Markers {
    pub(super) context: Arc<Context>,
    pub(super) topics: Arc<Topics>,
    pub(super) groups: Arc<ConsumerGroups>,
}

impl Cluster for Markers {
    async fn unused_producer_id(&self) -> Result<i64, ResponseError> {
        // No transactional id comes to be, even for a client that has not asked for its coordinator.
        if self.context.metadata.image().level() < TRANSACTION_LEVEL {
            return Err(ResponseError::CoordinatorNotAvailable);
        }
        Ok(self.topics.next_producer_id().await?.id)
    }

    async fn write_markers(&self, marker: NewMarker, mut missing: Partitions) {
        let mut pause = LEADERSHIP_POLL;
        loop {
            let mut by_leader: BTreeMap<Option<BrokerId>, (Vec<GroupId>, Vec<_>)> = BTreeMap::new();
            for (topic, index) in missing {
                // This node knew the topic when it was added, so it has been deleted since.
                let Some(group) = self.context.metadata.group_of(&topic, index) else { continue };
                let leader = self.context.leadership(group).map(|known| known.leader);
                by_leader.entry(leader).or_default().extend([(group, (topic, index))]);
            }
            let attempts = by_leader.into_iter().map(async |(leader, (groups, mut partitions))| {
                let mut written =
                    self.send(leader, WriteMarkers { marker, groups }).await.into_iter().flatten();
                partitions.retain(|_| written.next() != Some(true));
                partitions
            });
            missing = join_all(attempts).await.into_iter().flatten().collect();
            if missing.is_empty() {
                return;
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }
    }
}

impl Markers {
    async fn send(&self, leader: Option<BrokerId>, call: WriteMarkers) -> Option<Vec<bool>> {
        match leader? {
            node if node == self.context.id() => Some(self.append_all(call).await),
            node => self.context.caller.call_within(TIMEOUT + LONGEST_PAUSE, node, call).await,
        }
    }

    async fn append_all(&self, WriteMarkers { marker, groups }: WriteMarkers) -> Vec<bool> {
        join_all(groups.into_iter().map(|group| self.append(group, marker))).await
    }

    /// Appends a marker to a partition that this node leads. Returns whether nothing is left to do there.
    pub(super) async fn append(&self, group: GroupId, marker: NewMarker) -> bool {
        let image = self.context.metadata.image();
        let append = async {
            let (topic, index, assigned) = image.partition(group)?;
            // A linked topic has rejected the transaction's records, and its offsets are the source's.
            if image.linked(&topic.id).is_some_and(|linked| linked.unsealed.is_none()) {
                return Some(());
            }
            // What comes from an archive has to keep its offsets.
            let partition = self
                .context
                .partitions
                .get(group)
                .filter(|_| assigned.restoring.is_none() && !image.is_linked(group))?;
            if topic.name == CONSUMER_OFFSETS {
                return self.groups.coordinator.append_marker(index as u32, marker).await.ok();
            }
            let appended = partition.append_marker(marker, None).await.ok()?;
            matches!(appended, Ok(_) | Err(AppendError::Ended)).then_some(())
        };
        tokio::time::timeout(TIMEOUT, append).await == Ok(Some(()))
    }
}

impl Transactions {
    /// Answers a coordinator.
    pub(crate) async fn write_markers_here(self: Arc<Self>, call: WriteMarkers) -> Result<Vec<bool>, String> {
        Ok(self.markers.append_all(call).await)
    }
}
