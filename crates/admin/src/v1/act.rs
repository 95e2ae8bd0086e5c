//! The trait that the routes for changes need of the node.

use std::sync::Arc;

use chronik_admin_types::OperationView;
use chronik_admin_types::v1::{
    AbortTransactionRequest, AbortedTransaction, AlterTopicRequest, ArchivedClusters, CreateTopicRequest,
    DeleteGroupRequest, DeleteTopicRequest, DeletedTopics, DrainAnswer, DrainRequest, EraseTopicRequest,
    GroupAnswer, GroupDescription, GroupListing, MoveReplicasRequest, NodeReplacement, PromoteRequest,
    Promoted, RecoveryAnswer, RecoveryRequest, ResetOffsetsRequest, RestoreReport, RestoreRequest,
    TopicAnswer, TopicClients, TopicErasures, TransferLeaderAnswer, TransferLeaderRequest,
    UndeleteTopicRequest, UnfinishedTransactions, VerifiedLog,
};
use chronik_admin_types::v1::{
    CopyOffsetsRequest, OffsetsAnswer, TrimTopicAnswer, TrimTopicRequest, UndoReport,
};
use chronik_history::ExactChange;

use crate::{Answer, Requester};

/// Changes of topics, partitions, nodes, consumer groups and transactions. Every node accepts them, and each is safe to repeat.
///
/// Each of them can fail with `no_leader` (503) if the metadata cannot be written at the moment. Unknown names lead
/// to `unknown_topic`, `unknown_partition`, `unknown_node` and `unknown_group` (404).
pub trait Act {
    /// Creates a topic. Problems: `topic_exists` (409), `invalid_…` (422), `limit_reached`, `feature_level_too_low` (409).
    fn create_topic(&self, request: CreateTopicRequest) -> Answer<TopicAnswer>;
    /// Adds partitions to a topic and changes its settings; if one of the two is rejected, neither happens.
    /// Problems: `invalid_…` (422), `internal_topic` (409) for another number of partitions.
    fn alter_topic(&self, topic: String, request: AlterTopicRequest) -> Answer<TopicAnswer>;
    /// Deletes a topic. Problems: `internal_topic` (409).
    fn delete_topic(&self, topic: String, request: DeleteTopicRequest) -> Answer<TopicAnswer>;
    /// Deletes the oldest records of a topic. Problems: `invalid_request`, `offset_out_of_range` (422), `internal_topic`,
    /// `policy_violation`, `restoring` (409), `leaderless` (503).
    fn trim_topic(&self, topic: String, request: TrimTopicRequest) -> Answer<TrimTopicAnswer>;
    /// Starts to erase deleted topics. Problems: `topic_exists`, `feature_level_too_low` (409), `archive_unavailable` (503).
    fn erase_topic(&self, topic: String, request: EraseTopicRequest) -> Answer<TopicErasures>;
    /// The progress of [`Act::erase_topic`].
    fn topic_erasures(&self, topic: String) -> Answer<TopicErasures>;
    /// The state of a node's replacement. Problems: `node_running` (409) if it has a successor.
    fn node_replacement(&self, node: i32, successor: Option<i32>) -> Answer<NodeReplacement>;
    /// The deleted topics that can be brought back.
    fn deleted_topics(&self) -> Answer<DeletedTopics>;
    /// Brings a deleted topic back. Problems: `topic_exists` (409) if another one has the name.
    fn undelete_topic(&self, topic: String, request: UndeleteTopicRequest) -> Answer<TopicAnswer>;
    /// The clients that wrote to or read from a topic on any node in the last minutes.
    fn topic_clients(&self, topic: String) -> Answer<TopicClients>;
    /// Transfers the leadership of a partition. Problems: `not_a_replica` (422), `not_in_sync`, `node_down`,
    /// `node_drained`, `node_demoted` (409), `leaderless`, `transfer_failed` (503).
    fn transfer_leader(
        &self,
        topic: String,
        partition: i32,
        request: TransferLeaderRequest,
    ) -> Answer<TransferLeaderAnswer>;
    /// Starts to move a partition to other replicas, or plans the move. Problems: `epoch_mismatch` (412) if the
    /// partition's leader epoch is not `expected_epoch`, `operation_running` (409), `invalid_replica_assignment`
    /// (422).
    fn move_replicas(
        &self,
        topic: String,
        partition: i32,
        expected_epoch: Option<i32>,
        request: MoveReplicasRequest,
    ) -> Answer<OperationView>;
    /// Recovers partitions that have permanently lost a majority of their replicas, each from a surviving
    /// log. Problems: `unknown_node` (404), `node_alive`, `too_few_nodes`, `feature_level_too_low` (409).
    fn recover(&self, request: RecoveryRequest) -> Answer<RecoveryAnswer>;
    /// The clusters in the object store. Problems: `no_archive` (409), `archive_unavailable` (503), as in the next two.
    fn archived_clusters(&self) -> Answer<ArchivedClusters>;
    /// Reads back what the archive has of a partition, from an offset on.
    fn verify_backup(&self, topic: String, partition: i32, from: i64) -> Answer<VerifiedLog>;
    /// Restores topics from the archive. Problems: `unknown_cluster`, `unknown_topic` (404), `no_archive`, `feature_level_too_low`
    /// (409), `archive_unavailable` (503).
    ///
    /// Users and ACLs are restored only for an admin.
    fn restore(&self, request: RestoreRequest, by: Requester) -> Answer<RestoreReport>;
    /// Promotes a standby. Problem: `not_a_standby` (409).
    fn promote(&self, request: PromoteRequest) -> Answer<Promoted>;
    /// Moves the leaderships of a node away and keeps them away (`drained`), or allows them to return.
    fn drain(&self, node: i32, drained: bool, request: DrainRequest) -> Answer<DrainAnswer>;
    /// The consumer groups of all coordinators.
    fn list_groups(&self) -> Answer<GroupListing>;
    /// Describes one group. Problems: `coordinator_unavailable` (503).
    fn describe_group(&self, group: String) -> Answer<GroupDescription>;
    /// Sets committed offsets of a group without members. Problems: `group_not_empty`, `nothing_committed` (409),
    /// `leaderless`, `coordinator_unavailable` (503).
    fn reset_offsets(&self, group: String, request: ResetOffsetsRequest) -> Answer<OffsetsAnswer>;
    /// Gives a group without members the offsets of another. Problems: as for a reset, and `feature_level_too_low` (409).
    fn copy_offsets(&self, group: String, request: CopyOffsetsRequest) -> Answer<OffsetsAnswer>;
    /// Restores the values that a change of `object` replaced. Problems: `changed_since`, `already_undone` (409), and those
    /// of the equivalent change.
    fn undo(&self, object: String, change: Arc<ExactChange>, dry_run: bool) -> Answer<UndoReport>;
    /// Deletes a group without members, and its offsets. Problems: `group_not_empty` (409), `coordinator_unavailable`
    /// (503).
    fn delete_group(&self, group: String, request: DeleteGroupRequest) -> Answer<GroupAnswer>;
    /// The transactions that have not ended, of all coordinators that answer.
    fn list_transactions(&self) -> Answer<UnfinishedTransactions>;
    /// Aborts the open transaction of a transactional id; safe to repeat only if the request has a serial. Problems:
    /// `unknown_transaction` (404), `transaction_decided` (409), `coordinator_unavailable` (503), `timed_out` (504).
    fn abort_transaction(&self, request: AbortTransactionRequest) -> Answer<AbortedTransaction>;
}
