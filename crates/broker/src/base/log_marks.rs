//! Reads from the leaders how far retention and compaction have come. An undo compares the logs with the marks from
//! before a change, to find the records that are missing.
//!
//! Must never: take marks from a deposed leader, whose log start offset may be too low; or keep a change from being
//! made because a leader does not respond.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::calls::{JsonCall, Method};
use chronik_common::admin::v1::Hazards;
use chronik_history::exact::{LogMarks, TopicMarks};
use chronik_metadata::BrokerId;
use chronik_partition::LivePartition;
use chronik_raft::GroupId;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use uuid::Uuid;

use crate::base::context::Context;

/// How long a partition may take to confirm its leader.
const CONFIRM_TIMEOUT: Duration = Duration::from_millis(1_500);
/// How long another node may take for all its partitions.
const CALL_TIMEOUT: Duration = Duration::from_secs(2);

/// Requests the marks of these partitions from their leader.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct LogMarksRequest(Vec<GroupId>);

impl JsonCall for LogMarksRequest {
    const METHOD: Method = Method::LogMarks;
    type Reply = Vec<(GroupId, LogMarks)>;
}

/// The present marks of a replica.
pub(crate) fn marks_of(partition: &LivePartition) -> LogMarks {
    let order = partition.cleaning();
    LogMarks {
        start: partition.bounds().0,
        cleaning: order.map(|order| (order.below, order.tombstones)),
        is_cleaning: order.is_some_and(|order| !partition.cleaned().fulfils(&order)),
    }
}

impl Context {
    /// The marks of all partitions of the topics that a change puts at risk.
    pub(crate) async fn log_marks(&self, at_risk: BTreeMap<Uuid, Hazards>) -> BTreeMap<Uuid, TopicMarks> {
        let image = self.metadata.image();
        let groups = |id: &Uuid| -> Vec<GroupId> {
            image.topic_by_id(id).iter().flat_map(|topic| &topic.partitions).map(|it| it.group).collect()
        };
        let by_leader = self.by_leader(at_risk.keys().flat_map(groups), |group| *group);
        let calls = by_leader.into_iter().map(|(node, groups)| async move {
            if node == self.id() {
                return self.local_marks(groups).await;
            }
            self.caller.call_within(CALL_TIMEOUT, node, LogMarksRequest(groups)).await.unwrap_or_default()
        });
        let marks: BTreeMap<_, _> = join_all(calls).await.into_iter().flatten().collect();
        let of_topic = |(id, hazards)| {
            let partitions = groups(&id).iter().map(|group| marks.get(group).copied()).collect();
            (id, TopicMarks { hazards, partitions })
        };
        at_risk.into_iter().map(of_topic).collect()
    }

    /// Sorts items by the leader of their partition, and drops those without one.
    pub(crate) fn by_leader<T>(
        &self,
        items: impl IntoIterator<Item = T>,
        group: impl Fn(&T) -> GroupId,
    ) -> BTreeMap<BrokerId, Vec<T>> {
        let mut by_leader: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for item in items {
            if let Some(leadership) = self.leadership(group(&item)) {
                by_leader.entry(leadership.leader).or_default().push(item);
            }
        }
        by_leader
    }

    /// Responds to another node.
    pub(crate) async fn report_log_marks(
        self: Arc<Self>,
        LogMarksRequest(groups): LogMarksRequest,
    ) -> Result<Vec<(GroupId, LogMarks)>, String> {
        Ok(self.local_marks(groups).await)
    }

    async fn local_marks(&self, groups: Vec<GroupId>) -> Vec<(GroupId, LogMarks)> {
        let confirm = |group| timeout(CONFIRM_TIMEOUT, self.confirmed_leader(group));
        let led = join_all(groups.into_iter().map(confirm)).await.into_iter().flatten().flatten();
        led.map(|partition| (partition.id(), marks_of(&partition))).collect()
    }
}
