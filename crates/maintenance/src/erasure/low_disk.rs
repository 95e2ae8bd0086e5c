//! Permanently deletes soft-deleted topics while a volume of this node is nearly full, or has less free space than
//! `health.disk_low_percent`.
//!
//! Must never: end the undelete period of a topic whose space would make no difference to that volume, or while
//! reclaiming or offloading can free the space.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use chronik_util::blocking;
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;
use uuid::Uuid;

use super::disk::erase_wal;
use chronik_metadata::{Command, DeletedTopic};
use chronik_node::base::context::Context;
use chronik_node::base::errors::TIMEOUT;
use chronik_node::base::tasks::Task;
use chronik_wal::{DiskSpaceLevel, Volume, VolumeKind, VolumeState};

const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// If a nearly full volume gains no space for so long, the WAL is not going to free its dead bytes.
const RECLAIM_TIMEOUT: Duration = Duration::from_secs(20);
/// An erasure may lack the space for its copies until further topics are given up.
const ERASURE_TIMEOUT: Duration = Duration::from_mins(1);

/// The smallest shortfall of each volume since it became nearly full, and when that was reached.
type Progress = BTreeMap<VolumeKind, (u64, Instant)>;

/// The space that a volume lacks, in bytes.
#[derive(Clone, Copy)]
struct Shortage {
    /// Until it accepts data again.
    urgent: u64,
    /// Until health does not warn of it.
    warned: u64,
    one_percent: u64,
}

pub(super) async fn run(context: Arc<Context>, task: Task) {
    let mut progress = Progress::new();
    loop {
        task.record(task.pass(free_space(&context, &mut progress)).await);
        sleep(CHECK_INTERVAL).await;
    }
}

async fn free_space(context: &Arc<Context>, progress: &mut Progress) -> anyhow::Result<()> {
    let (measured, mut updated) = (context.clone(), std::mem::take(progress));
    if context.metadata.image().deleted_topics().is_empty() {
        return Ok(());
    }
    let check = move || (due(&measured, &mut updated), updated);
    let (topics, updated) = blocking::run(check).await.context("the node is stopping")?;
    if topics.is_empty() {
        *progress = updated;
        return Ok(());
    }
    warn!(topics = ?topics.keys(), "the disk is low: deleted topics can no longer be undeleted");
    context.metadata.propose(Command::ForgetTopics { topics }, TIMEOUT).await?;
    // The next check must see the space that these topics free.
    if context.read_index.clone().confirm().await {
        drop(timeout(ERASURE_TIMEOUT, erase_wal(context)).await);
    }
    Ok(())
}

/// The topics to give up, each with the time of its deletion. Queries the file system.
fn due(context: &Context, progress: &mut Progress) -> BTreeMap<Uuid, i64> {
    let (wal, image, now) = (context.groups.wal(), context.metadata.image(), Instant::now());
    let volumes = relievable(wal.volumes());
    progress.retain(|kind, _| volumes.iter().any(|it| it.kind == *kind && it.shortfall > 0));
    let of_volume = |Volume { kind, space, shortfall: urgent, .. }| {
        let (free, one_percent) = space.map(|space| (space.free, space.total / 100))?;
        let warned = (one_percent * u64::from(context.config.health.disk_low_percent)).saturating_sub(free);
        if urgent == 0 && warned == 0 {
            return None;
        }
        let is_stuck = urgent > 0 && {
            let best = progress.entry(kind).or_insert((urgent, now));
            *best = (urgent, now).min(*best);
            now - best.1 >= RECLAIM_TIMEOUT
        };
        let sized = |deleted: &Arc<DeletedTopic>| {
            let logs = deleted.topic.partitions.iter().filter_map(|it| wal.existing_group(it.group));
            ((deleted.topic.id, deleted.at_ms), logs.map(|log| log.bytes_on(kind)).sum())
        };
        let topics: Vec<_> = image.deleted_topics().values().map(sized).collect();
        let shortage = Shortage { urgent, warned, one_percent };
        // Counting the dead bytes visits all groups.
        let may_reclaim = !is_stuck && !shortage.select(&topics, 0).is_empty();
        let selected = shortage.select(&topics, if may_reclaim { wal.dead_bytes(kind) } else { 0 });
        (!selected.is_empty()).then_some(selected)
    };
    volumes.into_iter().rev().find_map(of_volume).into_iter().flatten().collect()
}

/// Returns the volumes on which only a deletion frees the space of live entries.
fn relievable(mut volumes: Vec<Volume>) -> Vec<Volume> {
    let Some(segments) = volumes.iter().find(|it| it.kind == VolumeKind::Segments).map(|it| it.health) else {
        return volumes;
    };
    // A WAL file is freed by copying its live entries to the segment volume. With ample space there, that needs no
    // deletion; with none, no deletion helps.
    volumes.retain(|it| it.kind == VolumeKind::Segments || segments.level == DiskSpaceLevel::Low);
    volumes.retain(|_| segments.state == VolumeState::Healthy);
    volumes
}

impl Shortage {
    /// Selects among the topics, by their bytes on the volume, if the WAL can free `reclaimable` bytes by itself.
    fn select<T: Clone>(self, topics: &[(T, u64)], reclaimable: u64) -> Vec<T> {
        let [urgent, warned] = [self.urgent, self.warned].map(|bytes| bytes.saturating_sub(reclaimable));
        let for_writes = select(topics.to_vec(), urgent, urgent.min(self.one_percent));
        std::cmp::max_by_key(for_writes, select(topics.to_vec(), warned, self.one_percent), Vec::len)
    }
}

/// Selects the largest topics, until they cover the shortfall or the others together have less than `significant` bytes.
fn select<T>(mut topics: Vec<(T, u64)>, mut shortfall: u64, significant: u64) -> Vec<T> {
    topics.sort_by_key(|(_, bytes)| Reverse(*bytes));
    let mut remaining: u64 = topics.iter().map(|(_, bytes)| bytes).sum();
    let mut selected = Vec::new();
    for (topic, bytes) in topics {
        if shortfall == 0 || remaining < significant {
            break;
        }
        (shortfall, remaining) = (shortfall.saturating_sub(bytes), remaining - bytes);
        selected.push(topic);
    }
    selected
}

#[cfg(test)]
mod tests {
    use chronik_wal::VolumeHealth;

    use super::*;

    #[test]
    fn dead_bytes_go_first_and_a_small_topic_only_if_that_lets_writes_resume() {
        let shortage = Shortage { urgent: 5, warned: 100, one_percent: 10 };
        assert_eq!(shortage.select(&[("large", 50), ("medium", 20)], 60), ["large"]);
        assert!(shortage.select(&[("large", 50)], 100).is_empty());
        assert_eq!(shortage.select(&[("small", 5), ("tiny", 1)], 0), ["small"]);
        assert!(shortage.select(&[("tiny", 1), ("elsewhere", 0)], 0).is_empty());
    }

    #[test]
    fn a_wal_volume_of_its_own_is_relieved_by_offloading() {
        let kinds = |state, level| {
            let health = VolumeHealth { state, level };
            let volume = |kind| Volume { kind, path: "/".into(), health, space: None, shortfall: 1 };
            let volumes = relievable([VolumeKind::Wal, VolumeKind::Segments].map(volume).into());
            volumes.iter().map(|it| it.kind.name()).collect::<Vec<_>>()
        };
        assert_eq!(kinds(VolumeState::Healthy, DiskSpaceLevel::Ample), ["segments"]);
        assert_eq!(kinds(VolumeState::Healthy, DiskSpaceLevel::Low), ["wal", "segments"]);
        assert!(kinds(VolumeState::ReadOnly, DiskSpaceLevel::Low).is_empty());
    }

    #[test]
    fn only_topics_whose_space_is_needed_and_significant_are_given_up() {
        let topics = || vec![("small", 2), ("large", 50), ("medium", 20), ("elsewhere", 0)];
        assert_eq!(select(topics(), 50, 10), ["large"]);
        assert_eq!(select(topics(), 1000, 10), ["large", "medium"]);
        assert!(select(topics(), 0, 10).is_empty() && select(topics(), 1000, 100).is_empty());
    }
}
