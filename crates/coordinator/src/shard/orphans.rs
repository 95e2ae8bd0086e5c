//! Committed offsets whose topic has been deleted.
//!
//! The shard looks for them whenever topics have been deleted, and when the partition is loaded: the previous leader
//! may have died before it forgot them. Until they are forgotten, no client gets them
//! ([`is_of`](crate::records::CommittedOffset::is_of)).
//!
//! Must never forget an offset because this node is behind and has not heard of the topic yet: the caller makes sure
//! of that.

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::protocol::StrBytes;
use tokio::sync::oneshot;

use super::Shard;
use super::queue::OffsetChange;
use crate::offsets::{IsKept, TopicPartition};

impl Shard {
    /// Whether there are offsets that are not kept.
    pub fn has_orphans(&self, is_kept: IsKept<'_>) -> bool {
        !self.orphans(is_kept).is_empty()
    }

    /// Forgets the offsets that are not kept. If their tombstones cannot be stored now, the
    /// offsets are found again the next time.
    pub fn forget_orphans(&mut self, is_kept: IsKept<'_>) {
        let mut forgotten: BTreeMap<StrBytes, Vec<OffsetChange>> = BTreeMap::new();
        for (group, partition) in self.orphans(is_kept) {
            forgotten.entry(group).or_default().push((partition, None));
        }
        for (group, changes) in forgotten {
            tracing::info!(%group, offsets = changes.len(), "deleting offsets of deleted topics");
            self.change_offsets(&group, changes, oneshot::channel().0);
        }
    }

    /// Returns the groups and partitions of such offsets, as they will be once everything in the queue is stored.
    fn orphans(&self, is_kept: IsKept<'_>) -> BTreeSet<(StrBytes, TopicPartition)> {
        let stored = self.groups.iter().flat_map(|(group, entry)| {
            entry.offsets.orphans(is_kept).into_iter().map(move |partition| (group.clone(), partition))
        });
        let mut orphans: BTreeSet<_> = stored.collect();
        for (group, (partition, offset)) in self.queue.changes() {
            let place = (group.clone(), partition.clone());
            if offset.as_ref().is_none_or(|offset| is_kept(&partition.0, offset)) {
                orphans.remove(&place);
            } else {
                orphans.insert(place);
            }
        }
        for (group, partition) in self.unstable_places() {
            orphans.remove(&(group.clone(), partition.clone()));
        }
        orphans
    }
}
