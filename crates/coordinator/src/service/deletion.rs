//! Deletes the committed offsets and the pauses of deleted topics, and removes these topics from share groups.

use kafka_protocol::ResponseError;

use super::Coordinator;
use crate::OffsetStore;
use crate::shard::coordinator_error;

impl<S: OffsetStore> Coordinator<S> {
    /// Forgets the offsets of deleted topics, in the partitions that this node leads. To be called when topics have
    /// been deleted.
    ///
    /// # Errors
    /// This node may be behind, and cannot find out now which topics exist. The offsets are found again by the next
    /// call, or when the partition is loaded; until then no client gets them.
    pub async fn forget_deleted_topics(&self) -> Result<(), ResponseError> {
        let mut affected = Vec::new();
        for partition in self.led_partitions() {
            let (is_kept, store) = (self.is_kept(), self.store.clone());
            let has_orphans = self.call_shard(partition, move |shard, responder| {
                let pauses = shard.orphaned_pauses(&|topic| store.keeps_topic(topic));
                let shares = shard.orphaned_share_topics(&|topic| store.keeps_topic(topic));
                let _ = responder
                    .send(Ok(shard.has_orphans(&is_kept) || !pauses.is_empty() || !shares.is_empty()));
            });
            // A partition that is being loaded looks for such offsets itself.
            if has_orphans.await == Ok(true) {
                affected.push(partition);
            }
        }
        if affected.is_empty() {
            return Ok(());
        }
        self.store.know_all_topics().await.map_err(coordinator_error)?;
        for partition in affected {
            let (is_kept, store) = (self.is_kept(), self.store.clone());
            let forgotten = self.call_shard(partition, move |shard, responder| {
                shard.forget_orphans(&is_kept);
                shard.forget_orphaned_pauses(&|topic| store.keeps_topic(topic));
                shard.forget_orphaned_share_topics(&|topic| store.keeps_topic(topic));
                let _ = responder.send(Ok(()));
            });
            // If another node leads the partition by now, it looks for such offsets when it loads the partition.
            let _ = forgotten.await;
        }
        Ok(())
    }
}
