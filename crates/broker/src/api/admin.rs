//! The admin adapter: the node as the backend of the admin API, and request forwarding to other nodes.
//!
//! Answers about the cluster come from the replicated metadata and from the nodes' reports, so any surviving
//! node can give them.

use std::sync::Arc;

use bytes::Bytes;
use chronik_admin_types::v1::{
    AbortTransactionRequest, AbortedTransaction, AlterTopicRequest, ArchivedClusters, ChangedTimeline,
    ClientActivity, ClientFilter, ConfigView, CreateTopicRequest, DeleteGroupRequest, DeleteTopicRequest,
    DeletedTopics, DrainAnswer, DrainRequest, EraseTopicRequest, GroupAnswer, GroupInfo, GroupList,
    HealthReport, LogVerification, MetadataVerification, MoveReplicasRequest, NodeReplacement, OffsetsReport,
    PromoteRequest, Promoted, RackTraffic, RecoveryReport, RecoveryRequest, ResetOffsetsRequest,
    RestoreRequest, RestoreResult, TimelineRequest, TopicAnswer, TopicClients, TopicErasures, TrafficFilter,
    TransactionList, TransferLeaderAnswer, TransferLeaderRequest, UndeleteTopicRequest, UndoResult,
};
use chronik_admin_types::v1::{AcknowledgeTransactionsRequest, AcknowledgedTransactions};
use chronik_admin_types::v1::{CopyOffsetsRequest, TrimTopicAnswer, TrimTopicRequest};
use chronik_admin_types::v1::{DeleteOffsetsRequest, DeletedOffsets};
use chronik_admin_types::{
    AddNodeAnswer, AddNodeRequest, Health, Members, OperationView, Operations, RebalanceRequest,
    RemoveNodeRequest, Status, StorageReport,
};
use futures::future::BoxFuture;

use super::problem::{problem, respond};
use crate::Node;
use chronik_admin::ambient::{caller, consequences};
use chronik_admin::{
    AdminBackend, BackupAdmin, FirstKey, GroupAdmin, Neighbours, NodeAdmin, Observe, PartitionAdmin,
    ResponseFuture, TopicAdmin, TransactionAdmin, UndoAdmin,
};
use chronik_cluster::calls::{Call, CodecError, Message, Method, Raw};
use chronik_history::{ExactChange, Page, Recalled, Wanted};
use chronik_maintenance::erasure::request as erasure;
use chronik_node::base::metrics::MetricsSnapshot;
use chronik_status::ClusterSnapshot;

impl TopicAdmin for Node {
    fn create_topic(&self, request: CreateTopicRequest) -> ResponseFuture<TopicAnswer> {
        respond(&self.topic_changes, async move |topics| topics.create_topic(request, &caller()).await)
    }

    fn alter_topic(&self, topic: String, request: AlterTopicRequest) -> ResponseFuture<TopicAnswer> {
        respond(&self.topic_changes, async move |topics| {
            topics.alter_topic(topic, request, &caller(), &consequences()).await
        })
    }

    fn delete_topic(&self, topic: String, request: DeleteTopicRequest) -> ResponseFuture<TopicAnswer> {
        respond(&self.topic_changes, async move |topics| topics.delete_topic(topic, request, &caller()).await)
    }

    fn trim_topic(&self, topic: String, request: TrimTopicRequest) -> ResponseFuture<TrimTopicAnswer> {
        respond(&self.topic_changes, async move |topics| topics.trim_topic(topic, request, &caller()).await)
    }

    fn erase_topic(&self, topic: String, request: EraseTopicRequest) -> ResponseFuture<TopicErasures> {
        let (context, archive) = (self.context.clone(), self.archive.clone());
        Box::pin(
            async move { erasure::erase(&context, &archive, &topic, request.dry_run).await.map_err(problem) },
        )
    }

    fn topic_erasures(&self, topic: String) -> ResponseFuture<TopicErasures> {
        respond(&self.context, async move |context| erasure::progress(&context, &topic).await)
    }

    fn deleted_topics(&self) -> ResponseFuture<DeletedTopics> {
        let topics = self.topic_changes.clone();
        Box::pin(async move { Ok(topics.deleted_topics()) })
    }

    fn undelete_topic(&self, topic: String, request: UndeleteTopicRequest) -> ResponseFuture<TopicAnswer> {
        respond(&self.topic_changes, async move |topics| {
            topics.undelete_topic(topic, request, &caller()).await
        })
    }

    fn topic_clients(&self, topic: String) -> ResponseFuture<TopicClients> {
        respond(&self.topic_changes, async move |topics| topics.topic_clients(topic, &caller()).await)
    }
}

impl PartitionAdmin for Node {
    fn transfer_leader(
        &self,
        topic: String,
        partition: i32,
        request: TransferLeaderRequest,
    ) -> ResponseFuture<TransferLeaderAnswer> {
        respond(&self.placement, async move |placement| {
            placement.transfer_leader(topic, partition, request, &caller()).await
        })
    }

    fn move_replicas(
        &self,
        topic: String,
        partition: i32,
        expected_epoch: Option<i32>,
        request: MoveReplicasRequest,
    ) -> ResponseFuture<OperationView> {
        respond(&self.placement, async move |placement| {
            placement
                .move_replicas(&topic, partition, expected_epoch, request, &caller(), &consequences())
                .await
        })
    }

    fn recover(&self, request: RecoveryRequest) -> ResponseFuture<RecoveryReport> {
        let transactions = self.transactions.clone();
        respond(&self.placement, async move |placement| placement.recover(request, &transactions).await)
    }
}

impl BackupAdmin for Node {
    fn archived_clusters(&self) -> ResponseFuture<ArchivedClusters> {
        respond(&self.archive, async move |archive| archive.clusters().await)
    }

    fn resume_archiving(&self, request: TimelineRequest) -> ResponseFuture<ChangedTimeline> {
        respond(&self.archive, async move |archive| archive.resume(request).await)
    }

    fn lift_fence(&self, request: TimelineRequest) -> ResponseFuture<ChangedTimeline> {
        respond(&self.archive, async move |archive| archive.lift_fences(request).await)
    }

    fn abandon_timeline(&self, name: String, request: TimelineRequest) -> ResponseFuture<ChangedTimeline> {
        let status = self.status.clone();
        respond(&self.archive, async move |archive| {
            let snapshot = status.snapshot_for_operator().await?;
            archive.abandon(&name, chronik_status::views::incomplete_archives(&snapshot), request).await
        })
    }

    fn verify_backup(&self, topic: String, partition: i32, from: i64) -> ResponseFuture<LogVerification> {
        respond(&self.archive, async move |archive| {
            archive.verify_step(topic, partition, from, &caller()).await
        })
    }

    fn verify_backup_metadata(&self, after: String) -> ResponseFuture<MetadataVerification> {
        respond(&self.archive, async move |archive| archive.verify_metadata(&after).await)
    }

    fn restore(
        &self,
        request: RestoreRequest,
        by: chronik_node::base::caller::Caller,
    ) -> ResponseFuture<RestoreResult> {
        respond(&self.archive, async move |archive| archive.restore(request, &by, &consequences()).await)
    }

    fn promote(&self, request: PromoteRequest) -> ResponseFuture<Promoted> {
        respond(&self.archive, async move |archive| archive.promote(request).await)
    }
}

impl NodeAdmin for Node {
    fn drain(&self, node: i32, drained: bool, request: DrainRequest) -> ResponseFuture<DrainAnswer> {
        respond(&self.placement, async move |placement| placement.drain(node, drained, request.dry_run).await)
    }

    fn node_replacement(&self, node: i32, successor: Option<i32>) -> ResponseFuture<NodeReplacement> {
        respond(&self.placement, async move |placement| placement.replacement(node, successor).await)
    }
}

impl GroupAdmin for Node {
    fn list_groups(&self) -> ResponseFuture<GroupList> {
        let groups = self.consumer_groups.clone();
        Box::pin(async move { Ok(groups.list_groups().await) })
    }

    fn describe_group(&self, group: String) -> ResponseFuture<GroupInfo> {
        respond(&self.consumer_groups, async move |groups| groups.describe_group(&group, &caller()).await)
    }

    fn reset_offsets(&self, group: String, request: ResetOffsetsRequest) -> ResponseFuture<OffsetsReport> {
        respond(&self.consumer_groups, async move |groups| {
            groups.reset_offsets(group, request, &caller(), &consequences()).await
        })
    }

    fn copy_offsets(&self, group: String, request: CopyOffsetsRequest) -> ResponseFuture<OffsetsReport> {
        respond(&self.consumer_groups, async move |groups| {
            groups.copy_offsets(group, request, &caller(), &consequences()).await
        })
    }

    fn delete_offsets(&self, group: String, request: DeleteOffsetsRequest) -> ResponseFuture<DeletedOffsets> {
        respond(&self.consumer_groups, async move |groups| {
            groups.delete_topic_offsets(group, request, &caller(), &consequences()).await
        })
    }

    fn delete_group(&self, group: String, request: DeleteGroupRequest) -> ResponseFuture<GroupAnswer> {
        respond(&self.consumer_groups, async move |groups| {
            groups.delete_group(group, request.dry_run, &caller(), &consequences()).await
        })
    }
}

impl UndoAdmin for Node {
    fn undo(
        &self,
        object: chronik_admin_types::v1::Object,
        change: Arc<ExactChange>,
        dry_run: bool,
    ) -> ResponseFuture<UndoResult> {
        respond(&self.undo, async move |undo| {
            undo.undo(&object, &change, dry_run, &caller(), &consequences()).await
        })
    }
}

impl TransactionAdmin for Node {
    fn list_transactions(&self) -> ResponseFuture<TransactionList> {
        let transactions = self.transactions.clone();
        Box::pin(async move { Ok(transactions.list_transactions().await) })
    }

    fn abort_transaction(&self, request: AbortTransactionRequest) -> ResponseFuture<AbortedTransaction> {
        respond(&self.transactions, async move |transactions| transactions.abort_transaction(request).await)
    }

    fn acknowledge_transactions(
        &self,
        request: AcknowledgeTransactionsRequest,
    ) -> ResponseFuture<AcknowledgedTransactions> {
        respond(&self.transactions, async move |transactions| transactions.acknowledge(request).await)
    }
}

impl Observe for Node {
    fn cluster_snapshot(&self) -> ResponseFuture<Arc<ClusterSnapshot>> {
        respond(&self.status, async move |status| status.snapshot_for_operator().await)
    }

    fn remember(&self, report: HealthReport, cluster_snapshot: &ClusterSnapshot) -> HealthReport {
        self.status.remember_health(report, cluster_snapshot)
    }

    fn past(&self) -> BoxFuture<'static, chronik_status::hour::DashboardHistory> {
        let status = self.status.clone();
        Box::pin(async move { status.recall_past().await })
    }

    fn recall(&self, wanted: Wanted) -> BoxFuture<'static, Recalled> {
        let history = self.history.clone();
        Box::pin(async move { history.recall(wanted).await })
    }

    fn follow(&self, from: Option<i64>) -> BoxFuture<'static, Page> {
        let history = self.history.clone();
        Box::pin(async move { history.follow(from).await })
    }
}

impl AdminBackend for Node {
    fn readiness(&self) -> chronik_admin::Probe {
        self.ports.readiness.get()
    }

    fn confirm_metadata(&self) -> BoxFuture<'static, bool> {
        Box::pin(self.context.read_index.clone().confirm())
    }

    fn health(&self) -> Health {
        self.status.health()
    }

    fn status(&self) -> Status {
        self.status.status()
    }

    fn members(&self) -> Members {
        self.status.members()
    }

    fn first_key(&self) -> FirstKey {
        super::first_key(
            self.context.config.admin_api_key.as_ref(),
            self.context.metadata.image().admin_key(),
        )
    }

    fn metrics(&self) -> BoxFuture<'static, MetricsSnapshot> {
        let status = self.status.clone();
        Box::pin(async move { status.metrics().await })
    }

    fn add_node(&self, request: AddNodeRequest) -> ResponseFuture<AddNodeAnswer> {
        respond(&self.placement, async move |placement| placement.add_node(request).await)
    }

    fn remove_node(&self, request: RemoveNodeRequest) -> ResponseFuture<OperationView> {
        respond(&self.placement, async move |placement| placement.remove_node(request).await)
    }

    fn rebalance(&self, request: RebalanceRequest) -> ResponseFuture<OperationView> {
        respond(&self.placement, async move |placement| placement.rebalance(request, &consequences()).await)
    }

    fn operations(&self) -> ResponseFuture<Operations> {
        let placement = self.placement.clone();
        Box::pin(async move { Ok(placement.operations().await) })
    }

    fn operation(&self, id: u64) -> ResponseFuture<OperationView> {
        respond(&self.placement, async move |placement| placement.operation(id).await)
    }

    fn cancel_operation(&self, id: u64) -> ResponseFuture<OperationView> {
        respond(&self.placement, async move |placement| placement.cancel_operation(id).await)
    }

    fn config(&self) -> ConfigView {
        self.context.live_config.get().view()
    }

    fn clients(&self, filter: ClientFilter) -> ResponseFuture<ClientActivity> {
        let authorizer = self.access.acl_authorizer();
        respond(&self.status, async move |status| status.clients(filter, authorizer, &caller()).await)
    }

    fn traffic(&self, filter: TrafficFilter) -> ResponseFuture<RackTraffic> {
        respond(&self.status, async move |status| status.traffic(filter, &caller()).await)
    }

    fn connections(&self) -> Vec<Arc<chronik_kafka::ConnectionStats>> {
        self.ports.traffic.connections()
    }

    fn last_lines(&self) -> Vec<String> {
        self.last_lines.all()
    }

    fn storage(&self) -> ResponseFuture<StorageReport> {
        let status = self.status.clone();
        Box::pin(async move { status.storage().await.map_err(problem) })
    }
}

/// A request of the admin API that another node has authenticated and passes on. Only the admin API knows what the bytes mean.
pub(crate) struct AdminRequest {
    pub(crate) head: Bytes,
    pub(crate) body: Bytes,
}

impl Call for AdminRequest {
    const METHOD: Method = Method::Admin;
    type Reply = Bytes;
    type ReplyCodec = Raw;

    fn encode(self) -> Result<Message, CodecError> {
        Ok(Message { header: self.head, body: vec![self.body] })
    }

    fn decode(message: Message) -> Result<Self, CodecError> {
        Ok(Self { head: message.header, body: message.body.into_iter().next().unwrap_or_default() })
    }
}

impl Neighbours for Node {
    fn node_id(&self) -> i32 {
        self.context.id()
    }

    fn members_alive(&self) -> Vec<(i32, bool)> {
        let image = self.context.metadata.image();
        image
            .brokers()
            .keys()
            .map(|id| (*id, *id == self.context.id() || self.context.liveness.is_alive(*id)))
            .collect()
    }

    fn pass_on(&self, node: i32, head: Bytes, body: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        let call = self.context.caller.call(node, AdminRequest { head, body });
        Box::pin(async move { call.await.map_err(|error| error.to_string()) })
    }
}
