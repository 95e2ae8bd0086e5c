//! Brings the marker of a transaction to all its partitions, with one call to each node that leads some.
//!
//! Must never: give up on a partition that exists.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Transactions;
use crate::base::context::Context;
use crate::coordinators::groups::ConsumerGroups;
use crate::data::topics::Topics;
use chronik_cluster::calls::{LeaderCall, Method, PeerError, Timeouts, json_call};
use chronik_coordinator::transactions::{Cluster, Partitions};
use chronik_log::NewMarker;
use chronik_metadata::{CONSUMER_OFFSETS, MetadataImage};
use chronik_partition::AppendError;
use chronik_raft::GroupId;
use chronik_util::retry::Backoff;

/// How long a leader may take before the marker is sent again, perhaps to the next one.
const TIMEOUT: Duration = Duration::from_secs(2);
const TIMEOUTS: Timeouts = Timeouts::once(Duration::from_millis(2_500));

/// Asks a node to append a marker to partitions that it leads.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WriteMarkers {
    marker: NewMarker,
    groups: Vec<GroupId>,
}

// The reply shows for each partition whether the transaction has ended there, on the disks of a quorum.
json_call!(Method::WriteMarkers, WriteMarkers => Vec<bool>);
impl LeaderCall for WriteMarkers {}

/// The cluster as this node's coordinator sees it.
pub struct Markers {
    pub(super) context: Arc<Context>,
    pub(super) topics: Arc<Topics>,
    pub(super) groups: Arc<ConsumerGroups>,
}

impl Cluster for Markers {
    async fn unused_producer_id(&self) -> Result<i64, ResponseError> {
        Ok(self.topics.next_producer_id().await?.id)
    }

    async fn write_markers(&self, marker: NewMarker, mut missing: Partitions) {
        let mut backoff = Backoff::GROWING;
        loop {
            // This node knew each topic when it was added, so an unknown one has been deleted since.
            let with_group =
                |at: (String, i32)| self.context.metadata.group_of(&at.0, at.1).map(|group| (at, group));
            let groups: BTreeMap<_, _> = missing.into_iter().filter_map(with_group).collect();
            let request =
                |led: Vec<_>| WriteMarkers { marker, groups: led.iter().map(|at| groups[at]).collect() };
            let written = |_, led: Vec<_>, reply: Vec<bool>| {
                led.into_iter().zip(reply).filter(|(_, done)| *done).collect()
            };
            let (_, unwritten) =
                self.context.caller.call_leaders(&groups, TIMEOUTS, request, written).await.split();
            if unwritten.is_empty() {
                return;
            }
            missing = unwritten.into_iter().collect();
            backoff.pause().await;
        }
    }

    fn topic_id(&self, name: &str) -> Option<Uuid> {
        let image = self.context.metadata.image();
        image.topic(name).map(|topic| topic.id).filter(|id| !rejects_transactions(&image, id))
    }

    fn is_held(&self, id: &str) -> bool {
        self.context.metadata.image().holds_transactional_id(id)
    }
}

/// A linked topic has rejected a transaction's records, and its offsets are the source's.
fn rejects_transactions(image: &MetadataImage, topic: &Uuid) -> bool {
    image.linked(topic).is_some_and(|linked| linked.unsealed.is_none())
}

impl Markers {
    /// Appends a marker to a partition that this node leads. Returns whether nothing is left to do there.
    pub(super) async fn append(&self, group: GroupId, marker: NewMarker) -> bool {
        let image = self.context.metadata.image();
        let append = async {
            let (topic, index, _) = image.partition(group)?;
            if rejects_transactions(&image, &topic.id) {
                return Some(());
            }
            // What comes from an archive has to keep its offsets.
            let partition = self.context.partitions.get(group).filter(|_| image.is_written_here(group))?;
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
    pub async fn write_markers_here(self: Arc<Self>, call: WriteMarkers) -> Result<Vec<bool>, PeerError> {
        let (service, WriteMarkers { marker, groups }) = (&*self, call);
        let append = |group| async move {
            if service.registrar.is_in_doubt(group, marker.producer_id()) {
                // The coordinator can abort the transaction in doubt only after the markers of the previous one.
                return service.context.partitions.get(group).is_some_and(|it| it.has_ended(marker));
            }
            service.registrar.recovered_producers.record(&service.context, group);
            service.markers.append(group, marker).await
        };
        Ok(join_all(groups.into_iter().map(append)).await)
    }
}
