//! Offsets that a cluster link copies from another cluster.
//!
//! The source's leader epochs mean nothing here, and Java ignores metadata with a lower epoch than the committed one. So
//! clients get −1. In the log, that field marks an offset as a copy, which tells a group that has begun here from one
//! that has not, on every coordinator.
//!
//! Must never: change the offsets of a group that has members, or that has an offset that is not a copy.

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::{Commit, Responder, Shard};
use crate::offsets::{TopicPartition, Topics};
use crate::records::CommittedOffset;

/// The stored leader epoch of a periodic copy.
pub const COPIED_EARLIER: i32 = i32::MIN;
/// The stored leader epoch of the last copy. A periodic one that was read before it may arrive after it.
pub const COPIED_AT_PROMOTION: i32 = i32::MIN + 1;
/// For how long the last copy is protected from periodic ones. If they still arrive then, the promotion was refused. A
/// late copy is most likely a lower offset, so those wait longer.
const PROTECTED_MS: u64 = 60_000;
const PROTECTED_FROM_LOWER_MS: u64 = 600_000;

/// Whether a link has copied the offset.
pub fn is_copy(offset: &CommittedOffset) -> bool {
    offset.leader_epoch <= COPIED_AT_PROMOTION
}

/// The leader epoch that clients get.
pub fn visible_epoch(offset: &CommittedOffset) -> i32 {
    if is_copy(offset) { -1 } else { offset.leader_epoch }
}

fn replaces(new: &CommittedOffset, old: &CommittedOffset, now_ms: i64) -> bool {
    if new.topic_id != old.topic_id || new.leader_epoch == COPIED_AT_PROMOTION {
        true
    } else if old.leader_epoch == COPIED_AT_PROMOTION {
        let protected_ms = if new.offset > old.offset { PROTECTED_MS } else { PROTECTED_FROM_LOWER_MS };
        now_ms.abs_diff(old.commit_timestamp_ms) >= protected_ms
    } else {
        (new.offset, new.leader_epoch, &new.metadata) != (old.offset, old.leader_epoch, &old.metadata)
    }
}

impl Shard {
    /// Stores the copies that differ from the group's offsets. Responds with `NON_EMPTY_GROUP` if the group has begun here.
    /// Without offsets it only checks that.
    pub fn copy_offsets(
        &mut self,
        group: &StrBytes,
        mut offsets: Vec<(TopicPartition, CommittedOffset)>,
        topics: Topics<'_>,
        responder: Responder<()>,
    ) {
        let (checked, now_ms) = (self.check_not_begun(group, topics), self.now().unix_ms);
        if checked.is_err() || offsets.is_empty() {
            let _ = responder.send(checked);
            return;
        }
        if let Some(entry) = self.groups.get(group) {
            let old = |(topic, partition): &TopicPartition| entry.offsets.get(topic, *partition);
            offsets.retain(|(at, new)| old(at).is_none_or(|old| replaces(new, old, now_ms)));
        }
        self.commit(group, Commit::without_member(offsets), responder);
    }

    fn check_not_begun(&self, group: &StrBytes, topics: Topics<'_>) -> Result<(), ResponseError> {
        let has_begun = self.groups.get(group).is_some_and(|entry| {
            let mut offsets = entry.offsets.topics().flat_map(|topic| entry.offsets.of_topic(topic, topics));
            entry.has_members() || offsets.any(|(_, offset)| !is_copy(offset))
        });
        if has_begun || !self.unstable(group).is_empty() {
            Err(ResponseError::NonEmptyGroup)
        } else if self.queue.partitions_of(group).is_empty() {
            Ok(())
        } else {
            // A commit is in flight, and may be the group's first.
            Err(ResponseError::CoordinatorLoadInProgress)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periodic_copies_resume_after_a_promotion_that_was_refused() {
        let copy = |offset, leader_epoch| {
            let (metadata, commit_timestamp_ms, expire_timestamp_ms, topic_id) = Default::default();
            CommittedOffset {
                offset,
                leader_epoch,
                metadata,
                commit_timestamp_ms,
                expire_timestamp_ms,
                topic_id,
            }
        };
        let replaced = |now_ms| {
            [4, 6].map(|it| replaces(&copy(it, COPIED_EARLIER), &copy(5, COPIED_AT_PROMOTION), now_ms))
        };
        assert_eq!([0, 60_000, 600_000].map(replaced), [[false, false], [false, true], [true, true]]);
    }
}
