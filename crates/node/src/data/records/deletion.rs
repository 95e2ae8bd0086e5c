//! Deleting records that a client does not need any more (`DeleteRecords`), here or at the partition's leader.
//!
//! Must never: touch a topic whose records are not to be deleted: an internal one, a compacted one, or one that is
//! being filled from the archive.

use std::sync::Arc;
use std::time::Duration;

use kafka_protocol::error::ResponseError;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Records;
use crate::base::errors::{call_failure, from_code};
use crate::data::topics::internal::check_registry;
use chronik_cluster::calls::{LeaderCall, Method, PeerError, Timeouts, json_call};
use chronik_cluster::now_ms;
use chronik_kafka::backend::Failure;
use chronik_metadata::{MetadataImage, Topic, deletes_records};
use chronik_partition::DeleteError;
use chronik_raft::GroupId;

/// A deletion that is passed on to the partition's leader.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ForwardedDeletion {
    /// The Raft group of the partition.
    pub group: GroupId,
    /// As in the protocol: -1 is the high watermark.
    pub offset: i64,
    /// How long the leader may take.
    pub timeout_ms: u64,
}

/// The response to a forwarded deletion: the log start offset, or an error code with its message.
type DeletionResponse = Result<i64, (i16, Option<String>)>;

json_call!(Method::DeleteRecords, ForwardedDeletion => DeletionResponse);
impl LeaderCall for ForwardedDeletion {}

impl Records {
    /// Deletes the records of a partition below `offset` (-1: the high watermark), here if this node leads it, else at the
    /// leader. Returns the log start offset once a quorum has stored it.
    pub async fn delete_records(
        &self,
        topic: Uuid,
        partition: i32,
        offset: i64,
        timeout: Duration,
    ) -> Result<i64, Failure> {
        let group = self.context.group_of(&topic, partition).ok_or_else(|| {
            let what = format!("partition {partition} of the topic does not exist");
            Failure::new(ResponseError::UnknownTopicOrPartition, what)
        })?;
        let deletion = ForwardedDeletion { group, offset, timeout_ms: timeout.as_millis() as u64 };
        let timeouts = Timeouts {
            response: timeout + Duration::from_secs(1),
            retry: timeout.min(Timeouts::DEFAULT.retry),
        };
        let response =
            self.context.caller.call_leader(group, deletion, timeouts).await.map_err(call_failure)?;
        response.map_err(|(code, message)| Failure { error: from_code(code), message, records: Vec::new() })
    }

    /// Rejects a partition whose records cannot be deleted.
    pub fn check_deletion(
        &self,
        image: &MetadataImage,
        topic: &Topic,
        group: GroupId,
    ) -> Result<(), Failure> {
        if topic.internal {
            let what = format!("{} is an internal topic: its records cannot be deleted", topic.name);
            return Err(Failure::new(ResponseError::InvalidTopicException, what));
        }
        check_registry(image, &topic.name, "trimmed")
            .map_err(|error| Failure::new(ResponseError::InvalidTopicException, error.to_string()))?;
        if !deletes_records(topic, &self.context.topic_defaults()) {
            let what = format!("{} is compacted: its records cannot be deleted", topic.name);
            return Err(Failure::new(ResponseError::PolicyViolation, what));
        }
        if image.linked(&topic.id).is_some() {
            let what =
                format!("{} is a linked copy: delete its records at the source, or promote it", topic.name);
            return Err(Failure::new(ResponseError::PolicyViolation, what));
        }
        // The archive determines the log start offset of such a partition.
        match image.restoring(group) {
            Some(from) if from.follows && image.following().is_some() => {
                let what = format!(
                    "this cluster is a standby: delete the records of {} in the cluster that it follows",
                    topic.name
                );
                Err(Failure::new(ResponseError::PolicyViolation, what))
            }
            Some(_) => {
                let what = format!("{} is being restored from the archive", topic.name);
                Err(Failure::new(ResponseError::KafkaStorageError, what))
            }
            None => Ok(()),
        }
    }

    async fn delete_here(&self, group: GroupId, offset: i64, timeout: Duration) -> Result<i64, Failure> {
        let image = self.context.metadata.image();
        let topic = image
            .partition_of_group(group)
            .and_then(|p| image.topic_by_id(&p.topic))
            .ok_or_else(|| Failure::new(ResponseError::UnknownTopicOrPartition, "the topic was deleted"))?;
        self.check_deletion(&image, topic, group)?;
        let partition = self.context.partitions.get(group).ok_or_else(|| failure(DeleteError::NotLeader))?;
        let deletion = async {
            if self.context.keeps_deleted_records(group) {
                partition.set_aside(offset, now_ms()).await
            } else {
                partition.propose_log_start(offset).await
            }
        };
        let deleted =
            tokio::time::timeout(timeout, self.context.note_deleted(&partition, offset, deletion)).await;
        let timed_out = |_| {
            let waited = timeout.as_millis();
            let what = format!("no quorum responded within {waited} ms; the records may still be deleted");
            Failure::new(ResponseError::RequestTimedOut, what)
        };
        deleted.map_err(timed_out)?.map_err(failure)
    }

    /// Deletes records, if this node leads the partition.
    pub async fn delete_forwarded(
        self: Arc<Self>,
        request: ForwardedDeletion,
    ) -> Result<DeletionResponse, PeerError> {
        let timeout = Duration::from_millis(request.timeout_ms);
        let result = if self.context.leads(request.group) {
            self.delete_here(request.group, request.offset, timeout).await
        } else {
            Err(failure(DeleteError::NotLeader))
        };
        Ok(result.map_err(|e| (e.error.code(), e.message)))
    }
}

fn failure(e: DeleteError) -> Failure {
    let error = match e {
        DeleteError::NotLeader => ResponseError::NotLeaderOrFollower,
        DeleteError::Unavailable => ResponseError::KafkaStorageError,
        DeleteError::OutOfRange { .. } => ResponseError::OffsetOutOfRange,
    };
    Failure::new(error, e.to_string())
}
