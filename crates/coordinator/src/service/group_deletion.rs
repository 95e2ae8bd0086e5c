//! Deletes groups, for `DeleteGroups` and for operators.

use std::collections::BTreeMap;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::GroupId;
use kafka_protocol::protocol::StrBytes;
use tokio::sync::oneshot;

use super::{Coordinator, detached, partition_among};
use crate::OffsetStore;
use crate::shard::{FetchedTopic, Shard};

/// The most groups that a shard looks up between two other operations.
const MAX_LOOKUPS: usize = 1_024;

/// The result of the deletion of a group.
#[derive(Debug, PartialEq, Eq)]
pub enum GroupDeletion {
    /// The committed offsets of a deleted group. An error may also concern a group of unknown type.
    Offsets(Result<Vec<FetchedTopic>, ResponseError>),
    /// A share group. After an error, a part of its state may be deleted.
    ShareGroup(Result<(), ResponseError>),
}

impl<S: OffsetStore> Coordinator<S> {
    /// Returns for each group whether it certainly does not exist. Confirms the leadership once per partition.
    pub async fn are_absent(&self, ids: &[GroupId]) -> Vec<bool> {
        let partitions = self.store.partitions();
        let mut by_partition: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
        for (index, id) in ids.iter().enumerate() {
            if let Ok(partition) = partition_among(id, partitions) {
                by_partition.entry(partition).or_default().push(index);
            }
        }
        let confirmed = self.confirm_partitions(by_partition.keys().copied().collect()).await;
        by_partition.retain(|partition, _| confirmed.contains(*partition));
        let mut absent = vec![false; ids.len()];
        for (partition, indexes) in by_partition {
            for indexes in indexes.chunks(MAX_LOOKUPS) {
                let mut groups: Vec<_> =
                    indexes.iter().map(|index| (*index, ids[*index].0.clone())).collect();
                let missing = self.call_shard(partition, move |shard, responder| {
                    groups.retain(|(_, id)| shard.group(id).is_none());
                    let _ = responder.send(Ok(groups));
                });
                for (index, _) in missing.await.unwrap_or_default() {
                    absent[index] = true;
                }
            }
        }
        absent
    }

    /// Whether this node knows the current topics. Otherwise the offsets of a [`GroupDeletion`] may be incomplete.
    pub async fn confirm_topics(&self) -> bool {
        self.store.confirm_topics().await
    }

    /// Deletes one group, and returns when the tombstones are stored. The shard reads the offsets in the operation
    /// that queues their tombstones. The commit of these proves the leadership, so the read needs no confirmation.
    pub async fn delete_group(&self, id: &StrBytes) -> GroupDeletion {
        let partition = match self.partition_of(id) {
            Ok(partition) => partition,
            Err(error) => return GroupDeletion::Offsets(Err(error)),
        };
        let (group, topics, (sender, mut offsets)) = (detached(id), self.topics(), oneshot::channel());
        let result = self.call_shard(partition, move |shard, responder| {
            if shard.share_group(&group).is_some() {
                let _ = responder.send(Ok(()));
            } else {
                let _ = sender.send(shard.fetch(&group, None, false, &topics));
                shard.delete_group(&group, responder);
            }
        });
        match result.await.map(|()| offsets.try_recv().ok()).transpose() {
            Some(result) => GroupDeletion::Offsets(result),
            None => {
                GroupDeletion::ShareGroup(Box::pin(self.delete_share_group(partition, detached(id))).await)
            }
        }
    }

    /// Like [`Self::delete_group`], without the offsets.
    ///
    /// # Errors
    /// `GROUP_ID_NOT_FOUND`, `NON_EMPTY_GROUP`, or why it cannot be stored now.
    pub async fn delete_group_named(&self, id: String) -> Result<(), ResponseError> {
        match self.delete_group(&StrBytes::from_string(id)).await {
            GroupDeletion::Offsets(result) => result.map(drop),
            GroupDeletion::ShareGroup(result) => result,
        }
    }

    async fn delete_share_group(&self, partition: u32, id: StrBytes) -> Result<(), ResponseError> {
        let begin = |shard: &mut Shard, id: &StrBytes| shard.begin_share_deletion(id, None);
        // Keeps members out until the group is deleted.
        let _operation = self.run_state_operation(&id, begin).await?;
        self.call_shard(partition, move |shard, responder| shard.delete_group(&id, responder)).await
    }
}
