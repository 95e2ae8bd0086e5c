//! `TxnOffsetCommit` 0–6, and the markers that decide what becomes of its offsets.

use chronik_log::{NewMarker, ProducerEpoch};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::offset_commit_response::OffsetCommitResponseTopic;
use kafka_protocol::messages::txn_offset_commit_request::TxnOffsetCommitRequestTopic;
use kafka_protocol::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use kafka_protocol::messages::{TxnOffsetCommitRequest, TxnOffsetCommitResponse};

use super::committing::{are_all_unknown, commit_response};
use super::{Coordinator, detached, detached_option};
use crate::OffsetStore;
use crate::shard::{Commit, FencedOffsets};

impl<S: OffsetStore> Coordinator<S> {
    /// Handles `TxnOffsetCommit`, and responds when the offsets are stored. `register` makes sure that the
    /// group's partition of `__consumer_offsets` is a part of the transaction, and returns the serial of
    /// that.
    pub async fn commit_pending<F: Future<Output = Result<i64, ResponseError>>>(
        &self,
        api_version: i16,
        request: &TxnOffsetCommitRequest,
        register: impl FnOnce(u32, ProducerEpoch) -> F,
    ) -> TxnOffsetCommitResponse {
        let topics: Vec<_> = request.topics.iter().map(as_ordinary).collect();
        let (results, offsets) = self.check_offsets(&topics);
        let commit = Commit {
            member_id: detached(&request.member_id),
            instance_id: detached_option(request.group_instance_id.as_ref()),
            generation: request.generation_id_or_member_epoch,
            knows_group_id_not_found: api_version >= 6,
            offsets,
            retention_ms: -1,
            is_limited: true,
        };
        let store = async {
            if request.group_id.is_empty() {
                return Err(ResponseError::InvalidGroupId);
            }
            let (partition, group) = (self.partition_of(&request.group_id)?, detached(&request.group_id));
            self.store.elected_term(partition).ok_or(ResponseError::NotCoordinator)?;
            let producer = ProducerEpoch { id: request.producer_id.0, epoch: request.producer_epoch };
            let registered = register(partition, producer).await?;
            self.call_shard(partition, move |shard, responder| {
                shard.commit_pending(&group, commit, producer, registered, responder);
            })
            .await
        };
        let result = if are_all_unknown(&results) { Ok(()) } else { store.await };
        let topics = commit_response(results, result.map(|()| FencedOffsets::new())).topics;
        TxnOffsetCommitResponse::default().with_topics(topics.into_iter().map(as_transactional).collect())
    }

    /// Appends a marker to a partition of `__consumer_offsets`. On return its transaction has ended there, on the disks of a quorum.
    ///
    /// # Errors
    /// Why that cannot be done here and now. The marker may be appended all the same.
    pub async fn append_marker(&self, partition: u32, marker: NewMarker) -> Result<(), ResponseError> {
        self.call_shard(partition, move |shard, responder| shard.append_marker(marker, responder)).await
    }
}

fn as_ordinary(topic: &TxnOffsetCommitRequestTopic) -> OffsetCommitRequestTopic {
    let partitions = topic.partitions.iter().map(|requested| {
        OffsetCommitRequestPartition::default()
            .with_partition_index(requested.partition_index)
            .with_committed_offset(requested.committed_offset)
            .with_committed_leader_epoch(requested.committed_leader_epoch)
            .with_committed_metadata(requested.committed_metadata.clone())
    });
    OffsetCommitRequestTopic::default().with_name(topic.name.clone()).with_partitions(partitions.collect())
}

fn as_transactional(topic: OffsetCommitResponseTopic) -> TxnOffsetCommitResponseTopic {
    let partitions = topic.partitions.iter().map(|response| {
        TxnOffsetCommitResponsePartition::default()
            .with_partition_index(response.partition_index)
            .with_error_code(response.error_code)
    });
    TxnOffsetCommitResponseTopic::default().with_partitions(partitions.collect()).with_name(topic.name)
}
