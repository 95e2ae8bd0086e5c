//! Recognises consumers that commit regularly and still fall behind.
//!
//! The lag alone also grows between the commits of a sink, and the age of the records alone also grows while a consumer
//! works through a burst. So both must grow, from one commit to the next.

use std::collections::{HashMap, VecDeque};

use chronik_admin_types::v1::GroupPartition;

use super::commits::Habits;
use super::{Group, STALLED_MS, STUCK_MS};

const SAMPLES: usize = 3;
/// The least time between the commits of two samples.
const SAMPLE_INTERVAL_MS: i64 = 15_000;
/// The least growth of the delay between two samples.
const MIN_GROWTH_MS: i64 = 1_000;
pub(super) const MAX_PARTITIONS: usize = 10_000;

/// A group, a topic and the index of a partition.
pub(super) type Key = (String, String, i32);

#[derive(Debug, Clone, Copy)]
struct Sample {
    committed_ms: i64,
    /// The age of the first unread record at the commit.
    delay_ms: i64,
    lag: i64,
    /// The end offset of the partition, and the sum of those in which the group has an offset in its topic.
    ends: (i64, i64),
}

/// The results of a coordinator's earlier assessments.
#[derive(Debug, Default)]
pub struct Trends {
    /// The latest samples of the partitions that lag.
    lagging: HashMap<Key, VecDeque<Sample>>,
    pub(super) habits: Habits,
}

fn sample(partition: &GroupPartition, topic_end: i64) -> Option<Sample> {
    partition.member_id.as_ref()?;
    let committed_ms = partition.committed_since_ms?;
    let delay_ms = committed_ms.saturating_sub(partition.first_unread_ms?);
    let ends = (partition.high_watermark?, topic_end);
    (delay_ms >= STALLED_MS).then_some(Sample { committed_ms, delay_ms, lag: partition.lag?, ends })
}

pub(super) fn key(group: &str, partition: &GroupPartition) -> Key {
    (group.to_owned(), partition.topic.clone(), partition.partition)
}

impl Trends {
    /// Samples the partitions that lag, and forgets the others.
    pub(super) fn update<'a>(&mut self, groups: impl Iterator<Item = &'a Group<'a>>) {
        let mut before = std::mem::take(&mut self.lagging);
        let topics = groups.flat_map(|group| {
            group.partitions.chunk_by(|a, b| a.topic == b.topic).map(|it| (group.name, it))
        });
        let lagging = topics.flat_map(|(group, partitions)| {
            let end = partitions.iter().map(|it| it.high_watermark).sum::<Option<i64>>();
            partitions.iter().filter_map(move |it| sample(it, end?).map(|new| (key(group, it), new)))
        });
        for (key, new) in lagging.take(MAX_PARTITIONS) {
            let mut samples = before.remove(&key).unwrap_or_default();
            if samples.back().is_none_or(|last| new.committed_ms - last.committed_ms >= SAMPLE_INTERVAL_MS) {
                samples.push_back(new);
            }
            if samples.len() > SAMPLES {
                samples.pop_front();
            }
            self.lagging.insert(key, samples);
        }
    }

    /// Whether the partition's oldest unread record was old at its last commit.
    pub(super) fn lags(&self, group: &str, partition: &GroupPartition) -> bool {
        self.lagging.contains_key(&key(group, partition))
    }

    /// The percentage of its topic's new records that a lagging partition has got during its samples.
    pub(super) fn percent_of_topic(&self, group: &str, partition: &GroupPartition) -> Option<u64> {
        let samples = self.lagging.get(&key(group, partition))?;
        let ((own, all), (own_before, all_before)) = (samples.back()?.ends, samples.front()?.ends);
        u64::try_from(((own - own_before) * 100).checked_div(all - all_before)?).ok()
    }

    /// Whether the partition's consumer advances, is a minute behind, and keeps falling further behind.
    pub(super) fn falls_behind(&self, group: &str, partition: &GroupPartition, now_ms: i64) -> bool {
        let is_behind = |it: Sample| now_ms - it.committed_ms < STUCK_MS && it.delay_ms >= STUCK_MS;
        let grows = |(one, next): (&Sample, &Sample)| {
            next.lag > one.lag && next.delay_ms.saturating_sub(one.delay_ms) >= MIN_GROWTH_MS
        };
        sample(partition, 0).is_some_and(is_behind)
            && self
                .lagging
                .get(&key(group, partition))
                .is_some_and(|all| all.len() == SAMPLES && all.iter().zip(all.iter().skip(1)).all(grows))
    }
}
