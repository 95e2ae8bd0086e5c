//! Records the losses of groups as events.
//!
//! The node that observes a loss records it: the coordinator for evictions and expired offsets, the partition's leader for
//! deleted records, and the node that serves a consumer for its [`jumps`]. [`GroupEvents`] bounds their number.
//!
//! Must never: do any work while no group has lost anything and no record is deleted.

mod jumps;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::{GroupEventKind, IsolationLevel};
use chronik_cluster::calls::Timeouts;
use chronik_cluster::now_ms;
use chronik_coordinator::{Eviction, EvictionCause, GroupReport, Incident, Position, Reader};
use chronik_history::group_events::{GroupEvents, UnreadRange};
use chronik_history::{Entry, Recorder};
use chronik_kafka::Clients;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::backlog::IsolationLevels;
use super::{ConsumerGroups, GroupRange};
use crate::base::tasks::Task;

/// How long occurrences are gathered before an event, and the least time between two lookups for deletions.
const GATHER_INTERVAL: Duration = Duration::from_secs(2);

/// The tasks that record the events of groups.
pub struct GroupWatcher {
    groups: Arc<ConsumerGroups>,
    clients: Arc<Clients>,
    recorder: Arc<Recorder>,
    events: Mutex<GroupEvents>,
    noted: Notify,
}

impl GroupWatcher {
    /// Spawns the tasks that record the events, incidents, unread deletions and offset jumps of groups.
    pub fn start(groups: &Arc<ConsumerGroups>, clients: Arc<Clients>, recorder: Arc<Recorder>) {
        let (events, noted) = (Mutex::default(), Notify::new());
        let watcher = Arc::new(Self { groups: groups.clone(), clients, recorder, events, noted });
        let tasks = &groups.context.tasks;
        tasks.spawn("group events", &watcher, Self::record);
        tasks.spawn("group incidents", &watcher, Self::follow_incidents);
        tasks.spawn("unread deletions", &watcher, Self::follow_deletions);
        tasks.spawn("offset jumps", &watcher, Self::follow_jumps);
    }

    async fn record(self: Arc<Self>, task: Task) {
        loop {
            task.succeed();
            if self.events.lock().is_idle() {
                self.noted.notified().await;
            }
            sleep(GATHER_INTERVAL).await;
            let due = self.events.lock().due(self.groups.context.id(), now_ms(), &self.recorder.ids());
            for event in due {
                self.recorder.record(Entry::Event(event));
            }
        }
    }

    fn note_offsets(&self, kind: GroupEventKind, group: &str, range: UnreadRange) {
        self.events.lock().note_offsets(kind, group, range, now_ms());
        self.noted.notify_one();
    }

    async fn follow_incidents(self: Arc<Self>, task: Task) {
        loop {
            task.succeed();
            let mut expired = Vec::new();
            for (group, incident) in self.groups.coordinator.next_incidents().await {
                match incident {
                    Incident::Evicted(eviction) => self.note_eviction(&group, &eviction),
                    Incident::OffsetsExpired(offsets) => {
                        expired.extend(offsets.into_iter().map(|offset| (group.clone(), offset)));
                    }
                }
            }
            let expired: Vec<_> = expired
                .iter()
                .map(|(group, (topic, at, offset))| (group.as_str(), topic.as_str(), *at, *offset))
                .collect();
            self.note_expired(&expired).await;
        }
    }

    /// Notes expired offsets: group, topic, partition and offset.
    async fn note_expired(&self, expired: &[(&str, &str, i32, i64)]) {
        let raft_group = |topic: &str, partition| self.groups.context.metadata.group_of(topic, partition);
        let partitions: Vec<_> =
            expired.iter().filter_map(|(_, topic, at, _)| raft_group(topic, *at)).collect();
        // Without its bounds, an offset is reported without the unread ones.
        let (bounds, _unknown) = self.groups.confirmed_bounds(&partitions, Timeouts::ONCE).await.split();
        // No consumer has used these offsets for a long time, so none shows an isolation level.
        let report = &GroupReport::default();
        let ranges = expired.iter().map(|&(_, topic, partition, offset)| {
            let bounds = raft_group(topic, partition).and_then(|it| bounds.get(&it)).filter(|_| offset >= 0);
            let offsets = offset..bounds.map_or(offset, |it| it.high_watermark.max(offset));
            GroupRange { report, topic, partition, offsets }
        });
        let ranges: Vec<_> = ranges.collect();
        let counts = self.groups.count_unread(&ranges).await;
        for (((group, ..), range), count) in expired.iter().zip(ranges).zip(counts) {
            let GroupRange { topic, partition, offsets, .. } = range;
            // An offset before the log start has lost records, even if none remains.
            let has_lost = raft_group(topic, partition)
                .and_then(|it| bounds.get(&it))
                .is_some_and(|it| offsets.start < it.log_start);
            let offsets = if count.records > 0 || has_lost { offsets } else { offsets.start..offsets.start };
            let range = UnreadRange { topic: topic.to_owned(), partition, offsets, kept_from: None };
            self.note_offsets(GroupEventKind::OffsetsExpired, group, range);
        }
    }

    fn note_eviction(&self, group: &str, Eviction { client_id, host, cause }: &Eviction) {
        let cause = match cause {
            EvictionCause::Session => "sent no heartbeat within the session timeout",
            EvictionCause::Absent => "did not return after a restart or a change of the coordinator",
            EvictionCause::Rebalance => "did not complete a rebalance in time",
            EvictionCause::Poll => "exceeded max.poll.interval.ms",
        };
        let client = format!("{} on {}", client_id.as_str(), host.trim_start_matches('/'));
        self.events.lock().note_eviction(group, client.trim_start(), cause, now_ms());
        self.noted.notify_one();
    }

    /// The isolation levels of these groups, as far as they are known.
    async fn levels_of(&self, groups: BTreeSet<String>) -> IsolationLevels {
        if groups.is_empty() {
            return IsolationLevels::new();
        }
        let (reports, _missing_nodes) = self.groups.coordinator_reports().await;
        let selected =
            reports.iter().map(|(_, report)| report).filter(|report| groups.contains(&report.group));
        self.groups.isolation_levels(selected.collect()).await
    }

    async fn follow_deletions(self: Arc<Self>, task: Task) {
        loop {
            task.succeed();
            let deleted = self.groups.context.next_deleted().await;
            let image = self.groups.context.metadata.image();
            let with_position = deleted.into_iter().filter_map(|(group, range)| {
                let (topic, partition, _) = image.partition(group)?;
                Some((
                    Position {
                        topic: topic.name.clone(),
                        partition,
                        offset: range.offsets.end,
                        client: None,
                    },
                    range,
                ))
            });
            let (positions, ranges): (Vec<_>, Vec<_>) = with_position.unzip();
            let readers = self.groups.readers(positions.clone()).await;
            let loses_aborted = |reader: &&Reader| {
                let mut deleted = reader.matches.iter().filter_map(|at| ranges.get(at.index));
                deleted.any(|deleted| deleted.committed_end < deleted.offsets.end)
            };
            let groups = readers.iter().filter(loses_aborted).map(|reader| reader.group.clone()).collect();
            let levels = self.levels_of(groups).await;
            for Reader { group, has_members, matches } in readers {
                let receives_aborted = levels.get(&group) == Some(&IsolationLevel::ReadUncommitted);
                for at in matches {
                    let Some((position, deleted)) = positions.get(at.index).zip(ranges.get(at.index)) else {
                        continue;
                    };
                    let end = if receives_aborted { deleted.offsets.end } else { deleted.committed_end };
                    let offsets = at.committed.max(deleted.offsets.start)..end;
                    // An abandoned group would lose records at every retention check until its offsets expire.
                    if !offsets.is_empty() && (has_members || at.committed >= deleted.earlier_end) {
                        let (topic, partition) = (position.topic.clone(), position.partition);
                        let range = UnreadRange { topic, partition, offsets, kept_from: None };
                        self.note_offsets(GroupEventKind::UnreadDeleted, &group, range);
                    }
                }
            }
            sleep(GATHER_INTERVAL).await;
        }
    }
}
