//! Brings back the records that were deleted last from a partition, at its leader.
//!
//! Must never: bring back what retention would delete again at once.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Records;
use chronik_cluster::calls::{JsonCall, Method};
use chronik_cluster::now_ms;
use chronik_raft::GroupId;

/// Asks the leader of a partition to undelete records.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Undeletion {
    pub(crate) group: GroupId,
    /// Only report how many there are.
    pub(crate) dry_run: bool,
}

/// How many records are back, or why they are not.
type Undeleted = Result<i64, String>;

impl JsonCall for Undeletion {
    const METHOD: Method = Method::UndeleteRecords;
    type Reply = Undeleted;
}

impl Records {
    /// Undeletes records here if this node leads the partition, else at the leader.
    pub(crate) async fn undelete_records(&self, request: Undeletion) -> Undeleted {
        if self.context.leads(request.group) {
            return self.undelete_here(request).await;
        }
        let leader = self.context.leadership(request.group).filter(|known| known.leader != self.context.id());
        let leader = leader.ok_or("a partition has no leader now")?.leader;
        self.context.caller.call(leader, request).await.map_err(|e| format!("node {leader}: {e}"))?
    }

    async fn undelete_here(&self, Undeletion { group, dry_run }: Undeletion) -> Undeleted {
        let image = self.context.metadata.image();
        let (Some(partition), Some((topic, ..))) =
            (self.context.partitions.get(group), image.partition(group))
        else {
            return Err("a partition has moved: try again".to_owned());
        };
        let _lock = partition.lock_log_start().await;
        let Some(deleted) = partition.deleted() else { return Ok(0) };
        if self.context.first_unexpired(&partition, topic, &self.context.topic_defaults(), now_ms()).await
            >= deleted.until
        {
            let what = "retention.ms or retention.bytes of the topic would delete the records again at once: change it first";
            return Err(what.to_owned());
        }
        let records = partition.bounds().0 - deleted.from;
        if !dry_run {
            partition.undelete().await.map_err(|e| e.to_string())?;
        }
        Ok(records)
    }

    /// Undeletes records for another node.
    pub(crate) async fn undelete_forwarded(
        self: Arc<Self>,
        request: Undeletion,
    ) -> Result<Undeleted, String> {
        Ok(if self.context.leads(request.group) {
            self.undelete_here(request).await
        } else {
            Err("a partition has just changed its leader: try again".to_owned())
        })
    }
}
