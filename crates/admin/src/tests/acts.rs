//! Routes that change topics, partitions, nodes, consumer groups and transactions, and the fake node's answers to them.

use chronik_admin_types::v1::{
    AbortTransactionRequest, AbortedTransaction, AlterTopicRequest, ArchivedClusters, ChangedTimeline,
    CreateTopicRequest, DeleteGroupRequest, DeleteTopicRequest, DeletedTopics, DrainAnswer, DrainRequest,
    EraseTopicRequest, GroupAnswer, GroupInfo, GroupList, GroupSummary, LeadershipMove, LogVerification,
    MetadataVerification, MoveReplicasRequest, NodeReplacement, OffsetsReport, PromoteRequest, Promoted,
    RecoveryReport, RecoveryRequest, ResetOffsetsRequest, ResetTo, RestoreRequest, RestoreResult,
    TimelineRequest, TopicAnswer, TopicClients, TopicErasures, TransactionList, TransferLeaderAnswer,
    TransferLeaderRequest, UndeleteTopicRequest, UndoResult,
};
use chronik_admin_types::v1::{AcknowledgeTransactionsRequest, AcknowledgedTransactions};
use chronik_admin_types::v1::{CopyOffsetsRequest, TrimTopicAnswer, TrimTopicRequest};
use chronik_admin_types::v1::{DeleteOffsetsRequest, DeletedOffsets};
use chronik_history::ExactChange;

use super::*;

fn topic(topic: String) -> TopicAnswer {
    TopicAnswer { topic, partitions: 6, message: "as asked for".into(), changes: vec![], effect: None }
}

fn group(group: &str) -> GroupSummary {
    GroupSummary {
        group: group.into(),
        state: "Empty".into(),
        coordinator: 2,
        members: 0,
        topics: vec!["orders".into()],
        lag: Some(1 << 60),
        max_lag: None,
        first_unread_ms: None,
        stuck_on: None,
    }
}

impl crate::DryRun for FakeNode {
    fn validate(&self, _: crate::Proposal) -> ResponseFuture<()> {
        Box::pin(async { Ok(()) })
    }
}

impl TopicAdmin for FakeNode {
    fn create_topic(&self, request: CreateTopicRequest) -> ResponseFuture<TopicAnswer> {
        let response = topic(request.topic.clone());
        self.changes(request, true, response)
    }

    fn alter_topic(&self, name: String, request: AlterTopicRequest) -> ResponseFuture<TopicAnswer> {
        self.changes(request, name != "9", topic(name))
    }

    fn delete_topic(&self, name: String, request: DeleteTopicRequest) -> ResponseFuture<TopicAnswer> {
        self.changes(request, name != "9", topic(name))
    }

    fn trim_topic(&self, name: String, request: TrimTopicRequest) -> ResponseFuture<TrimTopicAnswer> {
        self.changes(request, name != "9", TrimTopicAnswer::default())
    }

    fn erase_topic(&self, topic: String, request: EraseTopicRequest) -> ResponseFuture<TopicErasures> {
        self.changes(request, topic != "9", TopicErasures::default())
    }

    fn topic_erasures(&self, topic: String) -> ResponseFuture<TopicErasures> {
        self.changes((), topic != "9", TopicErasures::default())
    }

    fn deleted_topics(&self) -> ResponseFuture<DeletedTopics> {
        Box::pin(std::future::ready(Ok(DeletedTopics::default())))
    }

    fn undelete_topic(&self, name: String, request: UndeleteTopicRequest) -> ResponseFuture<TopicAnswer> {
        self.changes(request, name != "9", topic(name))
    }

    fn topic_clients(&self, topic: String) -> ResponseFuture<TopicClients> {
        let known = topic != "9";
        let response = TopicClients { topic, clients: vec![], missing_nodes: vec![] };
        self.changes("clients", known, response)
    }
}

impl PartitionAdmin for FakeNode {
    fn transfer_leader(
        &self,
        topic: String,
        partition: i32,
        request: TransferLeaderRequest,
    ) -> ResponseFuture<TransferLeaderAnswer> {
        let change = LeadershipMove { topic, partition, from: Some(1), to: request.to.unwrap_or(3) };
        let response = TransferLeaderAnswer { change, message: "it leads".into() };
        self.changes(request, partition != 9, response)
    }

    fn move_replicas(
        &self,
        topic: String,
        partition: i32,
        expected_epoch: Option<i32>,
        request: MoveReplicasRequest,
    ) -> ResponseFuture<OperationView> {
        let call = (topic, partition, expected_epoch, request);
        self.changes(call, partition != 9, operation(OperationKind::MoveReplicas))
    }

    fn recover(&self, request: RecoveryRequest) -> ResponseFuture<RecoveryReport> {
        let known = !request.lost.contains(&9);
        self.changes(request, known, RecoveryReport::default())
    }
}

impl BackupAdmin for FakeNode {
    fn archived_clusters(&self) -> ResponseFuture<ArchivedClusters> {
        Box::pin(std::future::ready(Ok(ArchivedClusters::default())))
    }

    fn resume_archiving(&self, request: TimelineRequest) -> ResponseFuture<ChangedTimeline> {
        self.changes(request, true, ChangedTimeline::default())
    }

    fn lift_fence(&self, request: TimelineRequest) -> ResponseFuture<ChangedTimeline> {
        self.changes(request, true, ChangedTimeline::default())
    }

    fn abandon_timeline(&self, name: String, request: TimelineRequest) -> ResponseFuture<ChangedTimeline> {
        self.changes((name, request), true, ChangedTimeline::default())
    }

    fn verify_backup(&self, topic: String, partition: i32, from: i64) -> ResponseFuture<LogVerification> {
        self.changes((topic, from), partition != 9, LogVerification::default())
    }

    fn verify_backup_metadata(&self, _: String) -> ResponseFuture<MetadataVerification> {
        Box::pin(std::future::ready(Ok(MetadataVerification::default())))
    }

    fn restore(&self, request: RestoreRequest, _: crate::Caller) -> ResponseFuture<RestoreResult> {
        let known = request.topic.as_deref() != Some("9");
        self.changes(request, known, RestoreResult::default())
    }

    fn promote(&self, request: PromoteRequest) -> ResponseFuture<Promoted> {
        self.changes(request, true, Promoted::default())
    }
}

impl NodeAdmin for FakeNode {
    fn drain(&self, node: i32, drained: bool, request: DrainRequest) -> ResponseFuture<DrainAnswer> {
        let response =
            DrainAnswer { node_id: node, drained, moves: vec![], moves_total: 0, blocked_on: vec![] };
        self.changes((drained, request), node != 9, response)
    }

    fn node_replacement(&self, node: i32, successor: Option<i32>) -> ResponseFuture<NodeReplacement> {
        self.changes(successor, node != 9, NodeReplacement::default())
    }
}

impl GroupAdmin for FakeNode {
    fn list_groups(&self) -> ResponseFuture<GroupList> {
        let groups =
            GroupList { groups: vec![group("billing")], missing_nodes: vec![3], ..GroupList::default() };
        Box::pin(std::future::ready(Ok(groups)))
    }

    fn describe_group(&self, name: String) -> ResponseFuture<GroupInfo> {
        let detail = GroupInfo { protocol: "range".into(), ..GroupInfo::new(group(&name)) };
        self.changes(&name, name != "9", detail)
    }

    fn reset_offsets(&self, name: String, request: ResetOffsetsRequest) -> ResponseFuture<OffsetsReport> {
        let known = name != "9";
        self.changes(request, known, OffsetsReport { group: name, ..OffsetsReport::default() })
    }

    fn copy_offsets(&self, name: String, request: CopyOffsetsRequest) -> ResponseFuture<OffsetsReport> {
        self.changes(request, name != "9", OffsetsReport::default())
    }

    fn delete_offsets(&self, name: String, request: DeleteOffsetsRequest) -> ResponseFuture<DeletedOffsets> {
        self.changes(request, name != "9", DeletedOffsets::default())
    }

    fn delete_group(&self, name: String, request: DeleteGroupRequest) -> ResponseFuture<GroupAnswer> {
        let known = name != "9";
        self.changes(request, known, GroupAnswer { group: name, message: "it was deleted".into() })
    }
}

impl crate::DependantLookup for FakeNode {
    fn dependants(
        &self,
        _request: chronik_admin_types::v1::DependantsRequest,
    ) -> ResponseFuture<chronik_admin_types::v1::DependantList> {
        Box::pin(std::future::ready(Ok(chronik_admin_types::v1::DependantList::default())))
    }
}

impl UndoAdmin for FakeNode {
    fn undo(&self, object: String, change: Arc<ExactChange>, dry_run: bool) -> ResponseFuture<UndoResult> {
        self.changes((object, change, dry_run), true, UndoResult::default())
    }
}

impl TransactionAdmin for FakeNode {
    fn list_transactions(&self) -> ResponseFuture<TransactionList> {
        Box::pin(std::future::ready(Ok(TransactionList::default())))
    }

    fn abort_transaction(&self, request: AbortTransactionRequest) -> ResponseFuture<AbortedTransaction> {
        let known = request.transactional_id != "9";
        self.changes(request, known, AbortedTransaction::default())
    }

    fn acknowledge_transactions(
        &self,
        request: AcknowledgeTransactionsRequest,
    ) -> ResponseFuture<AcknowledgedTransactions> {
        self.changes(request, true, AcknowledgedTransactions::default())
    }
}

impl Served {
    async fn act(&self, method: &str, path: &str, headers: &str, body: &str) -> HttpResponse {
        let length = body.len();
        let head = format!(
            "{method} {path} HTTP/1.1\r\nhost: x\r\nx-api-key: {KEY}\r\n{headers}content-length: {length}\r\n\r\n"
        );
        self.raw((head + body).as_bytes()).await
    }

    fn last_call(&self) -> String {
        self.node.calls.lock().unwrap().pop().unwrap_or_default()
    }
}

#[tokio::test]
async fn each_change_returns_the_status_of_its_outcome() {
    let served = served().await;
    let leader = "/admin/v1/partitions/orders/2/leader";
    let replicas = "/admin/v1/partitions/orders/2/replicas";
    for (method, path, body, status) in [
        ("POST", "/admin/v1/topics", r#"{"topic": "orders"}"#, 201),
        ("POST", "/admin/v1/topics", r#"{"topic": "orders", "dry_run": true}"#, 200),
        ("PATCH", "/admin/v1/topics/orders", r#"{"partitions": 12}"#, 200),
        ("DELETE", "/admin/v1/topics/orders", "", 200),
        ("GET", "/admin/v1/deleted-topics", "", 200),
        ("POST", "/admin/v1/topics/orders/undelete", "", 200),
        ("GET", "/admin/v1/topics/orders/clients", "", 200),
        ("POST", leader, "", 200),
        ("POST", leader, r#"{"to": 2}"#, 200),
        ("POST", replicas, r#"{"replicas": [2, 3]}"#, 202),
        ("POST", replicas, r#"{"replicas": [2, 3], "dry_run": true}"#, 200),
        ("POST", "/admin/v1/recovery", r#"{"lost": [2], "dry_run": true}"#, 200),
        ("POST", "/admin/v1/nodes/2/drain", "", 200),
        ("POST", "/admin/v1/nodes/2/undrain", "", 200),
        ("GET", "/admin/v1/groups", "", 200),
        ("GET", "/admin/v1/groups/billing", "", 200),
        ("POST", "/admin/v1/groups/billing/reset-offsets", r#"{"to": "earliest"}"#, 200),
        ("DELETE", "/admin/v1/groups/billing", "", 200),
        ("GET", "/admin/v1/transactions", "", 200),
        ("POST", "/admin/v1/transactions/abort", r#"{"transactional_id": "../ ?\n", "serial": 7}"#, 200),
        ("POST", "/admin/v1/transactions/acknowledge", r#"{"until_ms": 7}"#, 200),
    ] {
        let response = served.act(method, path, "", body).await;
        assert_eq!(response.status, status, "{method} {path} {body}: {}", response.body);
    }
}

#[tokio::test]
async fn missing_objects_are_reported_and_malformed_requests_are_not_run() {
    let served = served().await;
    for (method, path, body) in [
        ("PATCH", "/admin/v1/topics/9", "{}"),
        ("DELETE", "/admin/v1/topics/9", ""),
        ("POST", "/admin/v1/topics/9/undelete", ""),
        ("GET", "/admin/v1/topics/9/clients", ""),
        ("POST", "/admin/v1/partitions/orders/9/leader", ""),
        ("POST", "/admin/v1/partitions/orders/9/replicas", r#"{"replicas": [1]}"#),
        ("POST", "/admin/v1/recovery", r#"{"lost": [9]}"#),
        ("POST", "/admin/v1/nodes/9/drain", ""),
        ("GET", "/admin/v1/groups/9", ""),
        ("POST", "/admin/v1/groups/9/reset-offsets", r#"{"to": "latest"}"#),
        ("DELETE", "/admin/v1/groups/9", ""),
        ("POST", "/admin/v1/transactions/abort", r#"{"transactional_id": "9"}"#),
    ] {
        assert_eq!(served.act(method, path, "", body).await.status, 404, "{method} {path}");
        served.last_call();
    }
    for (method, path, body, status) in [
        ("POST", "/admin/v1/topics", "", 422),
        ("POST", "/admin/v1/topics", r#"{"topic": "orders", "dry-run": true}"#, 422),
        ("PATCH", "/admin/v1/topics/orders", r#"{"partitions": "6"}"#, 422),
        ("POST", "/admin/v1/partitions/orders/x/leader", "", 400),
        ("POST", "/admin/v1/partitions/orders/-1/leader", "", 400),
        ("POST", "/admin/v1/nodes/two/drain", "", 400),
        ("POST", "/admin/v1/groups/billing/reset-offsets", r#"{"to": "somewhere"}"#, 422),
        ("POST", "/admin/v1/groups/billing/reset-offsets", r#"{"to": {"offset": 5.5}}"#, 422),
        ("POST", "/admin/v1/transactions/abort", "", 422),
        ("POST", "/admin/v1/transactions/abort", r#"{"transactional_id": "a", "dry-run": true}"#, 422),
    ] {
        let response = served.act(method, path, "", body).await;
        assert_eq!(
            (response.status, response.problem().code.as_str()),
            (status, "invalid_request"),
            "{path} {body}"
        );
        assert_eq!(served.last_call(), "", "{path} {body}");
    }
}

#[tokio::test]
async fn a_move_may_be_bound_to_the_leader_epoch_that_it_was_decided_by() {
    let served = served().await;
    let path = "/admin/v1/partitions/orders/2/replicas";
    let body = r#"{"replicas": [2, 3]}"#;
    for (header, epoch) in [("", "None"), ("if-match: \"5\"\r\n", "Some(5)"), ("if-match: 5\r\n", "Some(5)")]
    {
        assert_eq!(served.act("POST", path, header, body).await.status, 202);
        let call = served.last_call();
        assert!(call.starts_with(&format!("(\"orders\", 2, {epoch}, ")), "{call}");
    }
    let response = served.act("POST", path, "if-match: \"five\"\r\n", body).await;
    assert_eq!((response.status, served.last_call().as_str()), (400, ""));
}

#[tokio::test]
async fn drain_and_undrain_are_two_routes_of_one_change() {
    let served = served().await;
    for (path, drained) in [("/admin/v1/nodes/2/drain", true), ("/admin/v1/nodes/2/undrain", false)] {
        let response: DrainAnswer = served.act("POST", path, "", r#"{"dry_run": true}"#).await.json();
        assert_eq!((response.node_id, response.drained), (2, drained));
        assert!(served.last_call().contains("dry_run: true"));
    }
}

#[tokio::test]
async fn offsets_are_reset_to_a_place_whose_number_may_be_text() {
    let served = served().await;
    for (json, to) in [
        (r#""latest""#, ResetTo::Latest),
        (r#"{"offset": "1152921504606846976"}"#, ResetTo::Offset(1 << 60)),
        (r#"{"shift_by": -5}"#, ResetTo::ShiftBy(-5)),
        (r#"{"timestamp_ms": "1700000000000"}"#, ResetTo::TimestampMs(1_700_000_000_000)),
    ] {
        let body = format!("{{\"to\": {json}}}");
        let response = served.act("POST", "/admin/v1/groups/billing/reset-offsets", "", &body).await;
        assert_eq!(response.status, 200, "{body}: {}", response.body);
        let call = served.last_call();
        assert!(call.contains(&format!("{to:?}")), "{call}");
    }
    let groups: serde_json::Value = served.get("/admin/v1/groups").await.json();
    assert_eq!(groups["groups"][0]["lag"], 1_i64 << 60);
    assert_eq!(groups["missing_nodes"], serde_json::json!([3]));
}

#[tokio::test]
async fn actions_need_the_key_and_other_methods_are_named() {
    let served = served().await;
    let response = served.request("DELETE", "/admin/v1/topics/orders", &[("X-API-Key", "wrong")]).await;
    assert_eq!((response.status, served.last_call().as_str()), (401, ""));
    let response = served.act("PUT", "/admin/v1/topics/orders", "", "").await;
    assert_eq!((response.status, response.problem().code.as_str()), (405, "method_not_allowed"));
    assert!(response.head.contains("allow: get, head, patch, delete"), "{}", response.head);
}
