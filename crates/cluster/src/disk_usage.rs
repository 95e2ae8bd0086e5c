//! How full the nodes' disks are. Unlike a [report](super::reports), this costs nothing per partition.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_metadata::{BrokerId, METADATA_GROUP, MetadataImage};
use chronik_raft::Groups;
use chronik_raft::liveness::Liveness;
use chronik_util::blocking;
use serde::{Deserialize, Serialize};

use super::calls::{Caller, Method, json_call};

const TIMEOUT: Duration = Duration::from_secs(1);

/// Requests a node's [`DiskUsage`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DiskUsageRequest;

json_call!(Method::DiskUsage, DiskUsageRequest => DiskUsage);

/// The volume that keeps a node's old records, in bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskUsage {
    /// The usage at which the node rejects records.
    pub capacity: u64,
    /// The present usage, including dead entries that the WAL has not freed yet.
    pub used: u64,
    /// What no move can free: other files, the metadata log, and topics that can be undeleted.
    pub fixed: u64,
}

impl DiskUsage {
    /// The bytes that are this percentage of the capacity.
    pub fn share(&self, percent: u64) -> u64 {
        (u128::from(self.capacity) * u128::from(percent) / 100) as u64
    }

    /// The usage as a percentage of the capacity.
    pub fn percent(&self) -> u64 {
        (u128::from(self.used) * 100 / u128::from(self.capacity.max(1))).min(100) as u64
    }
}

/// Measures this node's disk. `None` if the file system fails or stalls.
pub async fn local(groups: &Groups, image: &MetadataImage) -> Option<DiskUsage> {
    let (wal, deleted) = (groups.wal().clone(), image.kept_groups().clone());
    let measure = move || {
        let (used, capacity) = wal.disk_usage().ok()?;
        let stats = wal.stats();
        let mut immovable = if deleted.is_empty() { vec![METADATA_GROUP] } else { wal.groups() };
        immovable.retain(|group| *group == METADATA_GROUP || deleted.contains(group));
        let logs: u64 = immovable.into_iter().map(|group| wal.group(group).bytes(0..u64::MAX)).sum();
        let files = if wal.segment_volume().is_some() { 0 } else { stats.disk_bytes };
        let fixed = used.saturating_sub(files + stats.segment_bytes).saturating_add(logs);
        Some(DiskUsage { capacity, used, fixed })
    };
    tokio::time::timeout(TIMEOUT, blocking::run(measure)).await.ok()?.flatten()
}

/// Returns the usage of the members that respond in time.
pub(crate) async fn collect(
    caller: &Caller,
    image: &MetadataImage,
    liveness: &Liveness,
) -> BTreeMap<BrokerId, DiskUsage> {
    let nodes: Vec<_> = image.brokers().keys().copied().filter(|id| liveness.is_reachable(*id)).collect();
    let (usage, _unknown) = caller.call_nodes(nodes, DiskUsageRequest, TIMEOUT).await.split();
    usage
}
