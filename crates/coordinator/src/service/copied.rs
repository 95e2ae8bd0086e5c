//! Stores the offsets that a cluster link has read from its source.

use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;

use super::Coordinator;
use crate::OffsetStore;
use crate::records::CommittedOffset;
use crate::shard::{COPIED_AT_PROMOTION, COPIED_EARLIER};

impl<S: OffsetStore> Coordinator<S> {
    /// Copies offsets (topic, partition, offset, metadata) into a group, and returns when they are stored. `is_last` marks
    /// the copy for a promotion.
    ///
    /// # Errors
    /// `NON_EMPTY_GROUP` if the group has members or offsets of its own, or why the offsets cannot be stored now.
    pub async fn copy_offsets(
        &self,
        group: String,
        offsets: Vec<(String, i32, i64, String)>,
        is_last: bool,
    ) -> Result<(), ResponseError> {
        let (group, topics) = (StrBytes::from_string(group), self.topics());
        let leader_epoch = if is_last { COPIED_AT_PROMOTION } else { COPIED_EARLIER };
        let copy = |(topic, partition, offset, metadata): (String, i32, i64, String)| {
            let topic_id = topics(&topic).ok_or(ResponseError::UnknownTopicOrPartition)?;
            let committed = CommittedOffset::new(topic_id, offset, StrBytes::from_string(metadata));
            Ok(((StrBytes::from_string(topic), partition), CommittedOffset { leader_epoch, ..committed }))
        };
        let offsets = offsets.into_iter().map(copy).collect::<Result<_, ResponseError>>()?;
        let partition = self.partition_of(&group)?;
        self.call_shard(partition, move |shard, responder| {
            shard.copy_offsets(&group, offsets, &topics, responder);
        })
        .await
    }
}
