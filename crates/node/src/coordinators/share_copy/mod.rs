//! Copies the state of the share partitions that this node leads to `__share_group_state`.
//!
//! The state in a partition's own log is authoritative, but the archive stores only records. Restores and standbys read
//! the copy, and so can Kafka's formatter. Leaders repeat all snapshots hourly, so retention removes only those of deleted
//! topics. A state that was imported from an archive or a link is also registered with its group's coordinator.
//!
//! Must never: delay a consumer, or poll partitions whose state does not change.

mod schedule;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_cluster::now_ms;
use chronik_coordinator::share_snapshot::{ShareKey, ShareSnapshot};
use chronik_coordinator::{StateRecord, partition_for};
use chronik_log::BatchBuilder;
use chronik_log::epochs::leader_epoch;
use chronik_metadata::{SHARE_GROUP_STATE, Topic};
use chronik_partition::LivePartition;
use chronik_raft::GroupId;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout_at};
use tracing::debug;

use crate::base::context::Context;
use crate::base::tasks::Task;
use crate::coordinators::groups::ConsumerGroups;
pub use schedule::REFRESH_INTERVAL;
use schedule::{LastCopy, States};

/// The pause between two passes, and after one that has failed.
const PAUSE: Duration = Duration::from_millis(250);
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How long a quorum may take to commit a batch.
const TIMEOUT: Duration = Duration::from_secs(5);
/// How many partitions have their snapshots in memory at a time.
const AT_ONCE: usize = 512;
/// The size from which a batch takes no further snapshot.
const BATCH_BYTES: usize = 512 << 10;
/// Errors are reported once the copy lags by so many milliseconds.
const ERROR_LAG_MS: i64 = 60_000;

/// The service that copies the state of this node's share partitions to `__share_group_state`.
pub struct ShareCopy {
    context: Arc<Context>,
    consumer_groups: Arc<ConsumerGroups>,
    /// The partitions with changes that are not copied, and the time of the first, in milliseconds since 1970.
    pending: Mutex<BTreeMap<GroupId, i64>>,
    error: Mutex<Option<String>>,
}

/// What is to be written for one partition.
struct Update {
    partition: Arc<LivePartition>,
    records: Vec<(ShareKey, StateRecord)>,
    /// The groups that their coordinators may not have.
    imported: Vec<String>,
    copy: LastCopy,
}

impl ShareCopy {
    /// Creates the service, which copies nothing until [`Self::run`] is spawned.
    pub fn new(consumer_groups: Arc<ConsumerGroups>) -> Self {
        let context = consumer_groups.context.clone();
        Self { context, consumer_groups, pending: Mutex::default(), error: Mutex::default() }
    }

    /// The time of the oldest change that is not copied, in milliseconds since 1970.
    pub fn behind_since_ms(&self) -> Option<i64> {
        self.pending.lock().values().copied().min()
    }

    /// Why the copy has been failing for some time.
    pub fn error(&self) -> Option<String> {
        self.behind_since_ms().filter(|since_ms| now_ms() - since_ms >= ERROR_LAG_MS)?;
        let error = self.error.lock().clone()?;
        Some(format!("the state of share groups cannot be copied to {SHARE_GROUP_STATE}: {error}"))
    }

    /// Copies each changed state, and retries after failures. Never returns.
    pub async fn run(self: Arc<Self>, task: Task) {
        let (mut copies, mut refresh_at) = (BTreeMap::new(), Instant::now() + REFRESH_INTERVAL);
        loop {
            let wake_at = if self.pending.lock().is_empty() { refresh_at } else { Instant::now() };
            let changes = timeout_at(wake_at, self.context.partitions.shared.share_changes.take());
            let mut changed = changes.await.unwrap_or_default();
            if Instant::now() >= refresh_at {
                refresh_at = Instant::now() + REFRESH_INTERVAL;
                copies.values_mut().for_each(LastCopy::expire);
                changed.extend(copies.keys());
            }
            for id in changed {
                self.pending.lock().entry(id).or_insert_with(now_ms);
            }
            let (pending, mut error): (Vec<_>, _) = (self.pending.lock().keys().copied().collect(), None);
            for ids in pending.chunks(AT_ONCE) {
                error = task.pass(self.copy(ids, &mut copies)).await.err().or(error);
            }
            let pause = error.as_ref().map_or(PAUSE, |error| {
                debug!("cannot copy the state of share groups yet: {error}");
                RETRY_PAUSE
            });
            task.record_reported(error.as_ref().map_or(Ok(()), Err));
            *self.error.lock() = error;
            sleep(pause).await;
        }
    }

    /// Copies those of these partitions that are due. One that fails stays pending.
    async fn copy(&self, ids: &[GroupId], copies: &mut BTreeMap<GroupId, LastCopy>) -> Result<(), String> {
        let updates: Vec<_> = ids.iter().filter_map(|id| self.due_update(*id, copies)).collect();
        if updates.is_empty() {
            return Ok(());
        }
        let topics = &self.consumer_groups.topics;
        let topic = topics.ensure_state_topic(SHARE_GROUP_STATE).await.map_err(|e| e.to_string())?;
        if !topic.internal {
            return Err("an ordinary topic has that name; delete it".to_owned());
        }
        let (unwritten, unregistered) = tokio::join!(self.write(&topic, &updates), self.register(&updates));
        let mut result = Ok(());
        for Update { partition, records, imported, copy } in updates {
            let error = records.iter().find_map(|(key, _)| unwritten.get(&place(&topic, key)));
            if let Some(error) = error.or_else(|| imported.iter().find_map(|group| unregistered.get(group))) {
                result = Err(error.clone());
            } else {
                self.pending.lock().remove(&partition.id());
                copies.insert(partition.id(), copy);
            }
        }
        result
    }

    /// Also ends the pending state of a partition that has nothing to copy here.
    fn due_update(&self, id: GroupId, copies: &mut BTreeMap<GroupId, LastCopy>) -> Option<Update> {
        let led =
            self.context.partitions.get(id).and_then(|partition| Some((partition.ready_term()?, partition)));
        let Some((term, partition)) = led else {
            copies.remove(&id);
            self.pending.lock().remove(&id);
            return None;
        };
        let state = |(group, _): (String, u64)| partition.share_state(&group).map(|state| (group, state));
        let states: States = partition.share_groups().into_iter().filter_map(state).collect();
        let none = LastCopy::default();
        let last = copies.get(&id).unwrap_or(&none);
        let changed = last.due(term, &states, Instant::now())?;
        if changed.is_empty() {
            self.pending.lock().remove(&id);
            return None;
        }
        // A group id always fits into a key, because its coordinator stores it in the same form.
        let record = |group: &String| {
            let key =
                ShareKey { group: group.clone(), topic: partition.topic(), partition: partition.index() };
            let encode = |state| ShareSnapshot { leader_epoch: leader_epoch(term), state }.encode(now_ms());
            let record = (key.encode().ok()?, states.get(group).cloned().map(encode).transpose().ok()?);
            Some((key, record))
        };
        let records: Vec<_> = changed.iter().filter_map(record).collect();
        let largest = records.iter().filter_map(|(_, (_, value))| value.as_ref().map(Bytes::len)).max();
        let copy = LastCopy::new(term, &states, largest.unwrap_or(0), Instant::now());
        Some(Update { partition, records, imported: last.newly_imported(&states), copy })
    }

    /// Returns the errors by partition of the state topic.
    async fn write(&self, topic: &Topic, updates: &[Update]) -> BTreeMap<usize, String> {
        let mut batches: BTreeMap<usize, Vec<BatchBuilder>> = BTreeMap::new();
        for (share, (key, value)) in updates.iter().flat_map(|update| &update.records) {
            let batches = batches.entry(place(topic, share)).or_default();
            let mut batch = batches.pop_if(|last| last.size() < BATCH_BYTES).unwrap_or_default();
            batch.push(now_ms(), Some(key), value.as_deref());
            batches.push(batch);
        }
        let records = &self.consumer_groups.records;
        let writes = batches.into_iter().map(|(index, batches)| async move {
            for batch in batches {
                let appended = records.append_own(topic.partitions[index].group, batch.finish()?, TIMEOUT);
                if let Err(failure) = appended.await {
                    return Some((index, format!("its partition {index} responds with {:?}", failure.error)));
                }
            }
            None
        });
        join_all(writes).await.into_iter().flatten().collect()
    }

    /// Returns the errors by group.
    async fn register(&self, updates: &[Update]) -> BTreeMap<String, String> {
        let mut groups: BTreeMap<String, BTreeSet<_>> = BTreeMap::new();
        for Update { partition, imported, .. } in updates {
            for group in imported {
                groups.entry(group.clone()).or_default().insert((partition.topic(), partition.index()));
            }
        }
        let calls = groups.into_iter().map(|(group, partitions)| async move {
            let registered =
                self.consumer_groups.register_share_partitions(&group, Vec::from_iter(partitions)).await;
            registered.err().map(|error| (group, format!("an imported group is not registered: {error}")))
        });
        join_all(calls).await.into_iter().flatten().collect()
    }
}

/// The partition of the state topic that has a share partition's snapshots.
fn place(topic: &Topic, key: &ShareKey) -> usize {
    let key = format!("{}:{}:{}", key.group, key.topic, key.partition);
    partition_for(&key, topic.partitions.len() as u32).unwrap_or(0) as usize
}
