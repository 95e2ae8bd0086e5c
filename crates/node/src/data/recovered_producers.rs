//! The transactional producers of recovered partitions, as they were before they wrote again.
//!
//! The check for incomplete transactions needs each producer's last marker from before the recovery. The partition's
//! state has only its latest marker, and retention, compaction or tiering may have removed the earlier one from the log.
//!
//! Must never: keep the state of a partition after its recovery is checked.

use std::collections::HashMap;

use chronik_cluster::now_ms;
use chronik_log::Participant;
use chronik_metadata::MetadataImage;
use chronik_partition::LivePartition;
use chronik_raft::GroupId;
use parking_lot::Mutex;

use crate::base::context::Context;

/// A partition's transactional producers, by id.
type Participants = Vec<(i64, Participant)>;

/// The earliest state that this node has seen as the leader of each partition, with the time of the recovery.
#[derive(Default)]
pub(crate) struct RecoveredProducers(Mutex<HashMap<GroupId, (i64, Participants)>>);

impl RecoveredProducers {
    /// Records the state of a partition whose recovery is unchecked. This must precede each batch or marker that could
    /// be the first of its producer.
    pub(crate) fn record(&self, context: &Context, group: GroupId) {
        if let Some(recovered_ms) = unchecked_since(&context.metadata.image(), group)
            && let Some(partition) = context.partitions.ready_leader(group)
        {
            let mut all = self.0.lock();
            if all.get(&group).is_none_or(|(ms, _)| *ms != recovered_ms) {
                all.insert(group, (recovered_ms, partition.participants()));
            }
        }
    }

    /// The recorded state of a partition, or else its present one.
    pub(crate) fn earliest(&self, image: &MetadataImage, partition: &LivePartition) -> Participants {
        let (all, group) = (self.0.lock(), partition.id());
        let recorded = all.get(&group).filter(|(ms, _)| unchecked_since(image, group) == Some(*ms));
        recorded.map_or_else(|| partition.participants(), |(_, participants)| participants.clone())
    }

    /// Forgets the partitions whose recovery is checked.
    pub(crate) fn forget_checked(&self, context: &Context) {
        let mut all = self.0.lock();
        let image = context.metadata.image();
        all.retain(|group, (ms, _)| unchecked_since(&image, *group) == Some(*ms));
    }
}

/// The time of the unchecked recovery of a partition that has all its records.
fn unchecked_since(image: &MetadataImage, group: GroupId) -> Option<i64> {
    let (_, _, partition) =
        image.partition(group).filter(|(.., it)| it.recovery.is_some() && it.restoring.is_none())?;
    image.unchecked_recovery(partition, now_ms()).map(|recovery| recovery.at_ms)
}
