//! Permanently deletes soft-deleted topics while this node has less free space than `health.disk_low_percent`.
//!
//! Must never: end the undelete period of a topic whose space would make no difference.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_common::blocking;
use tracing::warn;
use uuid::Uuid;

use super::disk::erase_wal;
use crate::base::context::Context;
use crate::base::errors::TIMEOUT;
use chronik_metadata::{Command, DeletedTopic, Partition};

pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(5);

pub(super) async fn free_space(context: Arc<Context>) -> Result<(), String> {
    if context.metadata.image().deleted_topics().is_empty() {
        return Ok(());
    }
    let measured = context.clone();
    let topics = blocking::run(move || due(&measured)).await.ok_or("the node is stopping")??;
    if topics.is_empty() {
        return Ok(());
    }
    warn!(topics = ?topics.keys(), "the disk is low: deleted topics can no longer be undeleted");
    context
        .metadata
        .propose(Command::ForgetTopics { topics }, TIMEOUT)
        .await
        .map_err(|error| error.to_string())?;
    // The next check must see the space that these topics free.
    if context.read_index.clone().confirm().await {
        erase_wal(&context).await;
    }
    Ok(())
}

/// The topics to give up, each with the time of its deletion. Reads the disk.
fn due(context: &Context) -> Result<BTreeMap<Uuid, i64>, String> {
    let disk =
        context.groups.wal().disk_space().map_err(|error| format!("cannot measure the disk: {error}"))?;
    let one_percent = disk.total / 100;
    let wanted = one_percent * u64::from(context.config.health.disk_low_percent);
    let shortfall = wanted.saturating_sub(disk.free);
    if shortfall == 0 {
        return Ok(BTreeMap::new());
    }
    let log_bytes = |partition: &Partition| {
        let log = context.groups.wal().existing_group(partition.group)?;
        let state = log.state();
        Some(log.bytes(state.first_index()..state.next_index()))
    };
    let sized = |deleted: &Arc<DeletedTopic>| {
        ((deleted.topic.id, deleted.at_ms), deleted.topic.partitions.iter().filter_map(log_bytes).sum())
    };
    let topics = context.metadata.image().deleted_topics().values().map(sized).collect();
    Ok(select(topics, shortfall, one_percent).into_iter().collect())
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
    use super::*;

    #[test]
    fn only_topics_whose_space_is_needed_and_significant_are_given_up() {
        let topics = || vec![("small", 2), ("large", 50), ("medium", 20), ("elsewhere", 0)];
        assert_eq!(select(topics(), 50, 10), ["large"]);
        assert_eq!(select(topics(), 1000, 10), ["large", "medium"]);
        assert!(select(topics(), 0, 10).is_empty() && select(topics(), 1000, 100).is_empty());
    }
}
