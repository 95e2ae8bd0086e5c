//! Gives disk space back: each node purges the head of its own logs once it can no longer be read.
//!
//! What may be purged is agreed on: nothing below a partition's local log start offset is served from here. How much of that is purged
//! is each node's own affair. A log is purged up to the state that the WAL has recorded at the head of the file that holds that offset. That state becomes the snapshot: a replica that lacks purged entries gets the snapshot, and then the rest of the log.
//! Everything in older files is then dead. Purging further, within that one file, would free no space.
//!
//! On a node with large states, the state at the head of a file may be older than the file, or gone. If it is gone, or the disk
//! is low, the state at the log start is computed from the entries instead.
//!
//! The metadata log has no records. It is purged up to the head of the last file but one, so that a node that is away for a
//! moment still finds the entries that it lacks. A corrupt entry in it is purged at once, which is its repair.
//!
//! Must never: purge what has not been applied here, or what is still served.

use std::collections::{HashMap, HashSet};
use std::hash::BuildHasher;
use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use bytes::Bytes;
use chronik_admin_types::units::count;
use chronik_node::base::partitions::worklist::Worklist;
use chronik_node::base::tasks::Task;
use chronik_util::blocking;
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use tracing::debug;

use super::Maintenance;
use chronik_partition::LivePartition;
use chronik_raft::{Group, GroupId, METADATA_GROUP};
use chronik_wal::{DiskSpaceLevel, WalError};

/// How often the logs are checked. A check costs no I/O.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How many logs are purged at the same time. Each purge waits for the disk, and after a start there may be thousands: concurrent
/// ones share the writes.
const AT_ONCE: usize = 64;
/// How many logs are read at the same time, to compute the states at their starts.
const EXACT_AT_ONCE: usize = 8;

/// The logs for which the state at the head of a file does not suffice, each with that file.
type ExactPurges = Mutex<Vec<(GroupId, u64)>>;

/// A log that could be purged up to the head of a file.
pub struct Due {
    /// The Raft group of the log.
    pub group: Arc<Group>,
    /// The first offset that must stay; `None` if the log has no records.
    pub log_start: Option<u64>,
}

/// A log that was not purged, and the cause.
type PurgeFailure = (GroupId, String);

impl Due {
    async fn purge(self, state: Result<Bytes, String>, failures: &Mutex<Vec<PurgeFailure>>) {
        if let Err(failure) = self.purge_up_to(state).await {
            failures.lock().push(failure);
        }
    }

    /// Purges the entries that `state` includes, as far as the log start allows.
    pub async fn purge_up_to(self, state: Result<Bytes, String>) -> Result<(), PurgeFailure> {
        let id = self.group.id();
        let state = state.map_err(|cause| (id, cause))?;
        let limit = self.limit().await.map_err(|e| (id, format!("cannot find the log start: {e}")))?;
        if let Some(limit) = limit
            && let Some(index) = self.group.purge_up_to(&state, limit).await.map_err(|e| (id, e.why))?
        {
            debug!(group = id, index, "purged");
        }
        Ok(())
    }

    /// The index of the last entry that may be purged. Reads the disk.
    async fn limit(&self) -> Result<Option<u64>, WalError> {
        let Some(log_start) = self.log_start else { return Ok(Some(u64::MAX)) };
        let log = self.group.log().clone();
        let next = log.state().next_index();
        let Some(first) = blocking::run(move || log.locate(log_start)).await else { return Ok(None) };
        // Compaction may have purged the entry with the log start since the check. Its records are then in later entries.
        let is_purged = log_start < self.group.log().state().purged_base;
        Ok(first?.unwrap_or(next).checked_sub(1).filter(|_| !is_purged))
    }
}

/// Lets the next pass repeat the purges that have failed, and returns the outcome of this one.
pub fn conclude(
    failures: &[PurgeFailure],
    tried: &mut HashMap<GroupId, u64, impl BuildHasher>,
) -> anyhow::Result<()> {
    for (group, _) in failures {
        tried.remove(group);
    }
    let Some((group, cause)) = failures.iter().min() else { return Ok(()) };
    let logs = count(failures.len() as u64, "log");
    Err(anyhow!("cannot free the disk space of {logs}; Raft group {group}: {cause}"))
}

pub(super) async fn run(maintenance: Arc<Maintenance>, task: Task) {
    let worklist = maintenance.context.partitions.worklist();
    // The file whose head each log was last purged to.
    let mut tried: HashMap<GroupId, u64> = HashMap::new();
    let mut corrupt = None;
    loop {
        let wal = maintenance.context.groups.wal();
        let found = wal.group(METADATA_GROUP).damaged_entry();
        if std::mem::replace(&mut corrupt, found) != found && found.is_some() {
            // The head of the next file has a state that includes the entry.
            wal.end_file(wal.tail_file());
        }
        let exact = Mutex::new(Vec::new());
        let due = maintenance.due_for_purge(&worklist, &mut tried, &exact);
        let failures = Mutex::new(Vec::new());
        // A log that begins in a segment has that file to itself, so the purges of different files are concurrent too.
        task.long_pass(async {
            stream::iter(due)
                .then(|(file, logs)| maintenance.with_states_at_head(file, logs, &exact))
                .flat_map(stream::iter)
                .for_each_concurrent(AT_ONCE, |(due, state)| due.purge(state, &failures))
                .await;
            stream::iter(exact.into_inner())
                .for_each_concurrent(EXACT_AT_ONCE, |(group, file)| maintenance.purge_exactly(group, file))
                .await;
        })
        .await;
        task.record(conclude(&failures.into_inner(), &mut tried));
        tokio::time::sleep(maintenance.context.partitions.pace(CHECK_INTERVAL)).await;
    }
}

impl Maintenance {
    /// The logs that can be purged up to the head of a file, by file, unless that has been `tried`.
    fn due_for_purge(
        &self,
        worklist: &Worklist,
        tried: &mut HashMap<GroupId, u64>,
        exact: &ExactPurges,
    ) -> HashMap<u64, Vec<Due>> {
        let tail = self.context.groups.wal().tail_file();
        let mut due: HashMap<u64, Vec<Due>> = HashMap::new();
        let is_due = |it: &LivePartition| {
            it.group().is_some_and(|group| self.beginning(it.id(), &group, tail).is_some())
        };
        let partitions = worklist.due(is_due).into_iter().filter_map(|partition| partition.group());
        tried.retain(|group, _| self.context.groups.get(*group).is_some());
        for group in partitions.chain(self.context.groups.get(METADATA_GROUP)) {
            // A purge reads the log, and an error would stop the replica.
            if !self.context.liveness.can_read_segments(self.context.id())
                && group.log().bytes_on(chronik_wal::VolumeKind::Segments) > 0
            {
                continue;
            }
            let beginning = match group.id() {
                METADATA_GROUP if group.log().damaged_entry().is_some() => Some((tail, None)),
                METADATA_GROUP => tail.checked_sub(1).map(|file| (file, None)),
                id => self.beginning(id, &group, tail),
            };
            let Some((file, log_start)) = beginning else { continue };
            if tried.get(&group.id()) == Some(&file) {
                if group.log().room() != DiskSpaceLevel::Ample {
                    exact.lock().push((group.id(), file));
                }
            } else if log_start.is_none() || group.log().is_worth_purging(file) {
                tried.insert(group.id(), file);
                due.entry(file).or_default().push(Due { group, log_start });
            }
        }
        due
    }

    /// Purges a partition right up to its start, if it has entries before `file`. After a failure they wait for the next
    /// state at the head of a file.
    async fn purge_exactly(&self, id: GroupId, file: u64) {
        let begins_earlier = |group: Arc<Group>| {
            group.log().file_of(group.log().state().first_index()).is_some_and(|first| first != file)
        };
        if self.context.groups.wal().has_state_references()
            && let Some(partition) = self.context.partitions.get(id)
            && partition.group().is_some_and(begins_earlier)
            && let Err(error) = partition.purge_deleted().await
        {
            debug!(group = id, %error, "cannot purge up to the log start");
        }
    }

    /// The file that holds the local log start offset, and that offset.
    fn beginning(&self, id: GroupId, group: &Group, tail: u64) -> Option<(u64, Option<u64>)> {
        let log_start = self.context.partitions.get(id)?.local_log_start_offset();
        let (log, log_start) = (group.log(), log_start as u64);
        let is_due = log_start > log.state().purged_base;
        is_due.then(|| (log.file_with(log_start).unwrap_or(tail), Some(log_start)))
    }

    /// Pairs the logs with their states at the head of the file, or with the error of the read. A log
    /// without a state is added to `exact` instead.
    async fn with_states_at_head(
        &self,
        file: u64,
        logs: Vec<Due>,
        exact: &ExactPurges,
    ) -> Vec<(Due, Result<Bytes, String>)> {
        let wal = self.context.groups.wal().clone();
        let ids: HashSet<GroupId> = logs.iter().map(|due| due.group.id()).collect();
        let mut states = match blocking::run(move || wal.checkpointed_states(file, &ids)).await {
            Some(Ok(states)) => states,
            // The file was deleted meanwhile: the next check finds another one.
            Some(Err(WalError::NoSuchFile { .. })) | None => return Vec::new(),
            Some(Err(e)) => {
                let cause = format!("cannot read the states at the head of WAL file {file}: {e}");
                return logs.into_iter().map(|due| (due, Err(cause.clone()))).collect();
            }
        };
        let stateless = logs.iter().map(|due| due.group.id()).filter(|id| !states.contains_key(id));
        exact.lock().extend(stateless.map(|id| (id, file)));
        logs.into_iter()
            .filter_map(|due| states.remove(&due.group.id()).map(|state| (due, Ok(state))))
            .collect()
    }
}
