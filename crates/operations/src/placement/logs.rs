//! The logs that this node and others have of groups without a leader. They are what is left of a partition
//! that has lost a majority of its replicas permanently.
//!
//! Must never: change anything.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{LogCondition, ReplicaLog};
use futures::future::{Ready, ready};
use serde::{Deserialize, Serialize};

use super::Placement;
use chronik_cluster::calls::{Method, PeerError, json_call};
use chronik_cluster::view::{raft_id, replica};
use chronik_log::ProducerEpoch;
use chronik_metadata::{BrokerId, Replica};
use chronik_raft::GroupId;

/// How long to wait for another node's answer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The log of one replica.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Log {
    /// The Raft group to which the replica belongs.
    pub group: GroupId,
    /// The replica that owns the log.
    pub(crate) replica: Replica,
    /// Term and index of the last entry; `None` if the log is empty.
    pub last: Option<(u64, u64)>,
    /// The voters according to the newest entry about them in this log: one set, or two during a change of members.
    pub(crate) voters: Vec<Vec<Replica>>,
    /// The log as the admin API shows it.
    pub(crate) view: ReplicaLog,
    /// The producers with an open transaction in the applied entries, each with the serial of its last marker.
    pub(crate) open: Vec<(ProducerEpoch, i64)>,
}

/// Asks a node for its logs of these groups.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LogsRequest(Vec<GroupId>);

json_call!(Method::Logs, LogsRequest => Vec<Log>);

/// The logs of the nodes that have answered, by group.
pub(crate) type Logs = BTreeMap<BrokerId, HashMap<GroupId, Log>>;

impl Placement {
    /// Asks these nodes for their logs of the groups. Nodes that do not answer are left out.
    pub async fn logs_on(&self, nodes: &BTreeSet<BrokerId>, groups: &[GroupId]) -> Logs {
        let (nodes, request) = (nodes.iter().copied().collect(), LogsRequest(groups.to_vec()));
        let (responses, _silent) = self.context.caller.call_nodes(nodes, request, TIMEOUT).await.split();
        let by_group = |logs: Vec<Log>| logs.into_iter().map(|log| (log.group, log)).collect();
        responses.into_iter().map(|(node, logs)| (node, by_group(logs))).collect()
    }

    /// Reports this node's logs.
    pub fn report_logs(
        self: Arc<Self>,
        LogsRequest(groups): LogsRequest,
    ) -> Ready<Result<Vec<Log>, PeerError>> {
        let known: HashSet<GroupId> = self.context.groups.wal().groups().into_iter().collect();
        ready(Ok(groups
            .into_iter()
            .filter(|group| known.contains(group))
            .filter_map(|group| self.log(group))
            .collect()))
    }

    fn log(&self, id: GroupId) -> Option<Log> {
        let groups = &self.context.groups;
        let log = groups.wal().group(id);
        // A corrupt log may have lost its owner's id as well. Then the owner is the replica that the metadata
        // names.
        let lost = self.context.partitions.lost_log(id).map(raft_id);
        let owner = lost.or_else(|| groups.owner(id)).or_else(|| {
            let image = self.context.metadata.image();
            image.partition(id)?.2.replica_on(self.context.id()).map(raft_id)
        })?;
        let state = log.state();
        let running = self.context.partitions.get(id).filter(|p| p.broken().is_none());
        let group = running.as_ref().and_then(|partition| partition.group()).filter(|g| !g.has_ended());
        let condition = match group {
            None if log.is_quarantined() => LogCondition::Quarantined,
            None if lost.is_some() => LogCondition::Damaged,
            None => LogCondition::Stopped,
            Some(_) if log.damaged_entry().is_some() => LogCondition::Damaged,
            Some(_) => LogCondition::Whole,
        };
        // Without a running replica, only the offset up to which the log is purged is known.
        let purged = if lost.is_some() { i64::try_from(state.purged_base).unwrap_or(i64::MAX) } else { 0 };
        let (log_start_offset, high_watermark) = running.as_ref().map_or((purged, purged), |p| p.bounds());
        let sets = group.map_or_default(|group| group.members().voter_sets);
        let end_offset = i64::try_from(state.end).unwrap_or(i64::MAX);
        let open = running.iter().flat_map(|partition| {
            let producers = partition.open_transactions().into_iter().map(|open| open.producer);
            producers.map(|producer| (producer, partition.last_serial(producer.id)))
        });
        Some(Log {
            open: open.collect(),
            group: id,
            replica: replica(owner),
            last: state.last.map(|last| (last.term, last.index)),
            voters: sets.into_iter().map(|set| set.into_iter().map(replica).collect()).collect(),
            view: ReplicaLog {
                node_id: self.context.id(),
                condition,
                log_start_offset,
                high_watermark,
                end_offset,
            },
        })
    }
}
