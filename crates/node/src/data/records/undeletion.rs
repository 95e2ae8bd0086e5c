//! Brings back the records that were deleted last from a partition, at its leader.
//!
//! Must never: bring back what retention would delete again at once.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Records;
use chronik_cluster::calls::{LeaderCall, Method, PeerError, Timeouts, json_call};
use chronik_cluster::now_ms;
use chronik_raft::GroupId;

const TIMEOUTS: Timeouts = Timeouts { response: Duration::from_secs(30), ..Timeouts::DEFAULT };

/// Asks the leader of a partition to undelete records.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Undeletion {
    /// The Raft group of the partition.
    pub group: GroupId,
    /// Only report how many there are.
    pub dry_run: bool,
}

/// How many records are back, or why they are not.
type Undeleted = Result<i64, PeerError>;

json_call!(Method::UndeleteRecords, Undeletion => Undeleted);

impl LeaderCall for Undeletion {
    fn is_retriable(&self, reply: &Undeleted) -> bool {
        *reply == Err(PeerError::LeaderMoved)
    }
}

impl Records {
    /// Undeletes records at the partition's leader.
    pub async fn undelete_records(&self, request: Undeletion) -> anyhow::Result<i64> {
        Ok(self.context.caller.call_leader(request.group, request, TIMEOUTS).await??)
    }

    async fn undelete_as_leader(&self, Undeletion { group, dry_run }: Undeletion) -> Undeleted {
        let image = self.context.metadata.image();
        let (Some(partition), Some((topic, ..))) =
            (self.context.partitions.get(group), image.partition(group))
        else {
            return Err("a partition has moved: try again".into());
        };
        let _lock = partition.lock_log_start().await;
        let Some(deleted) = partition.deleted() else { return Ok(0) };
        if self.context.first_unexpired(&partition, topic, &self.context.topic_defaults(), now_ms()).await
            >= deleted.until
        {
            let what = "retention.ms or retention.bytes of the topic would delete the records again at once: change it first";
            return Err(what.into());
        }
        let records = partition.bounds().0 - deleted.from;
        if !dry_run {
            partition.undelete().await.map_err(PeerError::other)?;
        }
        Ok(records)
    }

    /// Undeletes records, if this node leads the partition.
    pub async fn undelete_here(self: Arc<Self>, request: Undeletion) -> Result<Undeleted, PeerError> {
        let leads = self.context.leads(request.group);
        Ok(if leads { self.undelete_as_leader(request).await } else { Err(PeerError::LeaderMoved) })
    }
}
