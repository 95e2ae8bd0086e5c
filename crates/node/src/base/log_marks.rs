//! Reads from the leaders how far retention and compaction have come. An undo compares the logs with the marks from
//! before a change, to find the records that are missing.
//!
//! Must never: take marks from a deposed leader, whose log start offset may be too low; or keep a change from being
//! made because a leader does not respond.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::Hazards;
use chronik_cluster::calls::{LeaderCall, Method, PeerError, Timeouts, json_call};
use chronik_history::exact::{LogMarks, TopicMarks};
use chronik_partition::LivePartition;
use chronik_raft::GroupId;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use uuid::Uuid;

use crate::base::context::Context;

/// How long a partition may take to confirm its leader.
const CONFIRM_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Requests the marks of these partitions from their leader.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LogMarksRequest(Vec<GroupId>);

json_call!(Method::LogMarks, LogMarksRequest => Vec<(GroupId, LogMarks)>);
impl LeaderCall for LogMarksRequest {}

/// The present marks of a replica.
pub fn marks_of(partition: &LivePartition) -> LogMarks {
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
        let all = at_risk.keys().flat_map(groups).map(|group| (group, group)).collect();
        let responses =
            self.caller.call_leaders(&all, Timeouts::DEFAULT, LogMarksRequest, |_, _, marks| marks);
        // A partition without marks is recorded as such.
        let (marks, _unrecorded) = responses.await.split();
        let of_topic = |(id, hazards)| {
            let partitions = groups(&id).iter().map(|group| marks.get(group).copied()).collect();
            (id, TopicMarks { hazards, partitions })
        };
        at_risk.into_iter().map(of_topic).collect()
    }

    /// The marks of those partitions in which this node can confirm that it leads.
    pub async fn report_log_marks(
        self: Arc<Self>,
        LogMarksRequest(groups): LogMarksRequest,
    ) -> Result<Vec<(GroupId, LogMarks)>, PeerError> {
        let confirm = |group| timeout(CONFIRM_TIMEOUT, self.confirmed_leader(group));
        let led = join_all(groups.into_iter().map(confirm)).await.into_iter().flatten().flatten();
        Ok(led.map(|partition| (partition.id(), marks_of(&partition))).collect())
    }
}
