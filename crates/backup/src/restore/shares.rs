//! Gives restored partitions the state of their share groups, from the archived log of `__share_group_state`.
//!
//! Each leader does it before its partition serves share consumers. A standby does it in every round, because a
//! promotion may not reach the archive.
//!
//! Must never: leave a state that covers offsets beyond the restored log.

use std::collections::BTreeMap;
use std::sync::Arc;

use chronik_archive::StoreError;
use chronik_archive::search::{ArchivedLog, Copies, Search};
use chronik_coordinator::Logged;
use chronik_coordinator::share_snapshot::ShareSnapshots;
use chronik_log::share::ShareState;
use chronik_metadata::{Restoring, SHARE_GROUP_STATE_ID};
use chronik_partition::{LivePartition, ShareError};
use chronik_raft::GroupId;
use parking_lot::Mutex;
use tokio::time::Instant;
use uuid::Uuid;

use crate::Archive;
use chronik_node::coordinators::share_copy::REFRESH_INTERVAL;
use chronik_node::coordinators::state_topic::visit_batch;

const INCOMPLETE: &str = "the archive lacks a part of __share_group_state, so share groups may have earlier positions or none; \
    check them with chronikctl group describe before their consumers start";

/// The share groups of some topics in an archive.
pub struct ArchivedShares {
    /// The states that have been read so far.
    pub snapshots: ShareSnapshots,
    /// By partition of the state topic.
    cursors: BTreeMap<i32, Cursor>,
    /// What was imported, by partition and group. To repeat an import would keep an idle partition from quiescing.
    imported: Mutex<BTreeMap<(GroupId, String), ShareState>>,
}

#[derive(Clone, Copy, Default)]
struct Cursor {
    /// The offset up to which all records are applied.
    next: i64,
    /// Since when the record there has been missing or unreadable.
    missing_since: Option<Instant>,
}

impl ArchivedShares {
    /// The share groups of these topics, none of which is read yet.
    pub fn of(topics: impl IntoIterator<Item = Uuid>) -> Self {
        Self { snapshots: ShareSnapshots::of(topics), cursors: BTreeMap::new(), imported: Mutex::default() }
    }

    /// Why share groups may not get their positions.
    pub(crate) fn warning(&self) -> Option<String> {
        self.cursors.values().any(|cursor| cursor.missing_since.is_some()).then(|| INCOMPLETE.to_owned())
    }

    /// Applies what is new. The search must include the state topic.
    pub async fn read(&mut self, search: &Search) -> Result<(), StoreError> {
        for partition in search.partitions(SHARE_GROUP_STATE_ID) {
            let Cursor { next, missing_since } = self.cursors.get(&partition).copied().unwrap_or_default();
            let end = search.noted(SHARE_GROUP_STATE_ID, partition);
            if end <= next {
                continue;
            }
            let mut log = search.tail(SHARE_GROUP_STATE_ID, partition);
            if log.reaches(next) < end {
                log = search.log(SHARE_GROUP_STATE_ID, partition, Copies::Best).await?;
            }
            let start = search.bounds(SHARE_GROUP_STATE_ID, partition).start.map_or(0, |start| start.offset);
            let reached = self.apply(search, &log, next.max(start), end).await?;
            // Objects may arrive late. After a refresh, later snapshots have replaced those that they hold.
            let missing_since = missing_since.unwrap_or_else(Instant::now);
            let cursor = if reached < end && missing_since.elapsed() < REFRESH_INTERVAL {
                Cursor { next: reached, missing_since: Some(missing_since) }
            } else {
                Cursor { next: end, missing_since: None }
            };
            self.cursors.insert(partition, cursor);
        }
        Ok(())
    }

    /// Applies the records from `at` to `end`. Returns the first offset that is missing or unreadable.
    async fn apply(
        &mut self,
        search: &Search,
        log: &ArchivedLog,
        mut at: i64,
        end: i64,
    ) -> Result<i64, StoreError> {
        let mut reached = log.reaches(at);
        while at < end {
            let Some(object) = log.read(&search.store, at).await? else { break };
            let mut is_intact = object.is_intact;
            for (_, batch) in object.batches().iter().filter(|(header, _)| header.base_offset < end) {
                visit_batch(batch, &mut |logged| {
                    if let Logged::Record(record) = logged {
                        is_intact &= self.snapshots.apply(record).is_ok();
                    }
                });
            }
            if !is_intact {
                reached = reached.min(at);
            }
            at = object.offsets.end;
        }
        Ok(reached)
    }
}

/// By the time that partitions are restored to.
pub(super) type SharesByTime = BTreeMap<Option<i64>, ArchivedShares>;

/// Reads the share groups of partitions that are restored from one cluster. `latest` is a search without a time.
pub(super) async fn read_by_time(
    latest: &Search,
    partitions: Vec<&Restoring>,
) -> Result<SharesByTime, StoreError> {
    let mut all = BTreeMap::new();
    for Restoring { cluster, at_ms, .. } in &partitions {
        if all.contains_key(at_ms) {
            continue;
        }
        let mut shares = ArchivedShares::of(partitions.iter().map(|from| from.topic));
        if at_ms.is_some() {
            let topics = [SHARE_GROUP_STATE_ID].into();
            shares.read(&Search::begin(latest.store.clone(), cluster, &topics, *at_ms).await?).await?;
        } else {
            shares.read(latest).await?;
        }
        all.insert(*at_ms, shares);
    }
    Ok(all)
}

impl Archive {
    /// Stores the states of a partition that this node leads. A group that has begun here keeps its own.
    pub(crate) async fn import_shares(
        &self,
        shares: &ArchivedShares,
        partition: &Arc<LivePartition>,
        from: &Restoring,
    ) -> Result<(), ShareError> {
        let (start, end) = partition.bounds();
        let states = shares.snapshots.restored(from.topic, from.partition, &(start..end));
        for (group, _) in partition.share_groups() {
            if from.follows && shares.snapshots.is_deleted(from.topic, &group) {
                shares.imported.lock().remove(&(partition.id(), group.clone()));
                partition.import_share(&group, None).await?;
            }
        }
        for (group, state) in states {
            let key = (partition.id(), group.to_owned());
            if shares.imported.lock().remove(&key).as_ref() != Some(&state) {
                partition.import_share(group, Some(state.clone())).await?;
            }
            shares.imported.lock().insert(key, state);
        }
        Ok(())
    }
}
