//! The table of all routes, grouped by the kind of object that they concern.

use chronik_common::admin::v1::{
    AbortTransactionRequest, AbortedTransaction, Acls, AlterQuotaRequest, AlterTopicRequest,
    ArchivedClusters, AuditLog, BackupStatus, CanStop, ChangedAcls, ConfigView, CreateAclsRequest,
    CreateKeyRequest, CreateTopicRequest, CreateUserRequest, DebugBundle, DeleteAclsRequest,
    DeleteGroupRequest, DeleteQuotaRequest, DeleteTopicRequest, DeleteUserRequest, DeletedTopics,
    DrainAnswer, DrainRequest, Event, Events, GroupAnswer, GroupDetail, Groups, HealthReport, KeyView, Keys,
    MoveReplicasRequest, NewKey, NewPassword, NodeView, Nodes, PartitionView, Partitions, PromoteRequest,
    Promoted, QuotaView, Quotas, RaftGroups, RaftView, RecoveryAnswer, RecoveryRequest, ResetOffsetsAnswer,
    ResetOffsetsRequest, RestoreAnswer, RestoreRequest, RevokeKeyRequest, SetPasswordRequest, Snapshot,
    Timeline, TopicAnswer, TopicClients, TopicDetail, Topics, TransferLeaderAnswer, TransferLeaderRequest,
    UndeleteTopicRequest, UnfinishedTransactions, UserView, Users, VerifiedLog,
};
use chronik_common::admin::{
    AddNodeAnswer, AddNodeRequest, CancelRequest, Health, Members, OperationView, Operations,
    RebalanceRequest, RemoveNodeRequest, Status, StorageReport,
};

use super::route::{Route, events, json, text};

const STALE: (&str, &str) =
    ("consistency", "stale: answer even without a metadata leader, with what this node knows");
const LIMIT: (&str, &str) = ("limit", "1 to 10,000; 1,000 unless said otherwise");
const CURSOR: (&str, &str) = ("cursor", "next_cursor of the answer before");
const NAME: (&str, &str) = ("name", "replaces the name - in the path; for names that are empty, . or ..");
const DRY: &[u16] = &[200, 202];

/// All routes.
pub(super) fn routes() -> Vec<Route> {
    [
        cluster(),
        nodes(),
        topics(),
        partitions(),
        groups(),
        transactions(),
        operations(),
        keys(),
        users(),
        quotas(),
        acls(),
        description(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

fn cluster() -> Vec<Route> {
    vec![
        json::<Health>("cluster", "get", "/admin/health")
            .says("May this node be used? 503 with the same body if not.")
            .open()
            .statuses(&[200, 503]),
        json::<HealthReport>("cluster", "get", "/admin/v1/health")
            .says("Whether the cluster is healthy, and if not, what is wrong and what to do.")
            .query(&[STALE]),
        json::<Status>("cluster", "get", "/admin/status")
            .says("Nodes and partitions as this node knows them."),
        json::<Members>("cluster", "get", "/admin/cluster/members").says("Members of the metadata group."),
        events::<Snapshot>("cluster", "/admin/v1/watch")
            .says("Everything once (event snapshot), then what changed, every second or, with many partitions, at least every five (event delta, a Delta); once, what was in the hour before (event past, a Past).")
            .query(&[STALE]),
        events::<Event>("cluster", "/admin/v1/events")
            .says("What happens, as it happens (event event); resync comes first where events are missing.")
            .query(&[STALE])
            .headers(&[("Last-Event-ID", "go on behind the event with this id, or the position of a journal; absent: from now on")]),
        json::<Events>("cluster", "get", "/admin/v1/journal")
            .says("What happened in the cluster, oldest first.")
            .query(&[
                STALE,
                LIMIT,
                ("since_ms", "not before this time, in milliseconds since 1970"),
                ("kind", "only events of this EventKind"),
                ("object", "a part of the object's name"),
            ]),
        json::<Timeline>("cluster", "get", "/admin/v1/why/{object}")
            .says("All that concerns an object (orders, orders-3, node 2, group billing), each moment beneath what explains it.")
            .query(&[
                STALE,
                ("since_ms", "not before this time, in milliseconds since 1970; a week ago unless said otherwise"),
            ]),
        text("cluster", "/metrics", "application/openmetrics-text").says("Metrics of this node.").open(),
    ]
}

fn nodes() -> Vec<Route> {
    vec![
        json::<Nodes>("nodes", "get", "/admin/v1/nodes").says("All nodes.").query(&[STALE]),
        json::<NodeView>("nodes", "get", "/admin/v1/nodes/{id}").says("One node.").query(&[STALE]),
        json::<CanStop>("nodes", "get", "/admin/v1/nodes/{id}/can-stop")
            .says("Whether this node can be stopped now without interrupting clients, and if not, why.")
            .query(&[STALE]),
        json::<ConfigView>("nodes", "get", "/admin/v1/nodes/{id}/config")
            .says("What a node was told before it started, secrets left out."),
        json::<DrainAnswer>("nodes", "post", "/admin/v1/nodes/{id}/drain")
            .says("Move leaderships away from a node and keep them away, so that it can be stopped.")
            .takes::<DrainRequest>(),
        json::<DrainAnswer>("nodes", "post", "/admin/v1/nodes/{id}/undrain")
            .says("Let a drained node lead partitions again.")
            .takes::<DrainRequest>(),
        json::<AddNodeAnswer>("nodes", "post", "/admin/add-node")
            .says("Let a node join that has not started yet.")
            .takes::<AddNodeRequest>(),
        json::<OperationView>("nodes", "post", "/admin/remove-node")
            .says("Move everything off a node and remove it. 200 for a dry run.")
            .takes::<RemoveNodeRequest>()
            .statuses(DRY),
        json::<StorageReport>("nodes", "get", "/admin/v1/storage")
            .says("What this node's WAL holds, and why."),
        json::<DebugBundle>("nodes", "get", "/admin/v1/debug/bundle")
            .says("All that this node knows of itself, without secrets."),
        json::<DebugBundle>("nodes", "get", "/admin/v1/debug/bundle/{id}")
            .says("All that a node knows of itself, without secrets: any node asks it."),
    ]
}

fn topics() -> Vec<Route> {
    vec![
        json::<Topics>("topics", "get", "/admin/v1/topics")
            .says("All topics.")
            .query(&[STALE, ("internal", "true: the cluster's own as well")]),
        json::<TopicAnswer>("topics", "post", "/admin/v1/topics")
            .says("Create a topic. 200 for a dry run.")
            .takes::<CreateTopicRequest>()
            .statuses(&[200, 201]),
        json::<TopicDetail>("topics", "get", "/admin/v1/topics/{topic}").says("One topic.").query(&[STALE]),
        json::<TopicAnswer>("topics", "patch", "/admin/v1/topics/{topic}")
            .says("Give a topic more partitions and other settings: all that is asked for, or nothing.")
            .takes::<AlterTopicRequest>(),
        json::<TopicAnswer>("topics", "delete", "/admin/v1/topics/{topic}")
            .says("Delete a topic.")
            .takes::<DeleteTopicRequest>(),
        json::<DeletedTopics>("topics", "get", "/admin/v1/deleted-topics")
            .says("Deleted topics that can be brought back."),
        json::<TopicAnswer>("topics", "post", "/admin/v1/topics/{topic}/undelete")
            .says("Bring a deleted topic back.")
            .takes::<UndeleteTopicRequest>(),
        json::<TopicClients>("topics", "get", "/admin/v1/topics/{topic}/clients")
            .says("Who wrote to a topic or read it in the last five minutes, at any node."),
    ]
}

fn partitions() -> Vec<Route> {
    vec![
        json::<Partitions>("partitions", "get", "/admin/v1/partitions")
            .says("Partitions, filtered, sorted, a page at a time.")
            .query(&[
                STALE,
                ("topic", "only of this topic"),
                ("node", "only with a replica on this node"),
                ("leader", "only led by this node"),
                ("state", "only in these states, separated by commas"),
                ("sort", "name, lag, bytes or rate; - in front turns it round"),
                LIMIT,
                CURSOR,
            ])
            .headers(&[("If-None-Match", "the ETag of an earlier answer: 304 if nothing changed")]),
        json::<PartitionView>("partitions", "get", "/admin/v1/partitions/{topic}/{partition}")
            .says("One partition.")
            .query(&[STALE]),
        json::<TransferLeaderAnswer>("partitions", "post", "/admin/v1/partitions/{topic}/{partition}/leader")
            .says("Give a partition another leader; answered once it leads.")
            .takes::<TransferLeaderRequest>(),
        json::<OperationView>("partitions", "post", "/admin/v1/partitions/{topic}/{partition}/replicas")
            .says("Give a partition other replicas. 200 for a dry run.")
            .takes::<MoveReplicasRequest>()
            .headers(&[("If-Match", "the leader epoch in quotes: 412 if the partition has another one")])
            .statuses(DRY),
        json::<RecoveryAnswer>("partitions", "post", "/admin/v1/recovery")
            .says("Let partitions that have lost a majority of their replicas for good go on with what is left of them.")
            .takes::<RecoveryRequest>(),
        json::<BackupStatus>("partitions", "get", "/admin/v1/backup")
            .says("How far the cluster is archived in the object store.")
            .query(&[STALE]),
        json::<ArchivedClusters>("partitions", "get", "/admin/v1/backup/clusters")
            .says("The clusters in the object store."),
        json::<VerifiedLog>("partitions", "get", "/admin/v1/backup/verify/{topic}/{partition}/{offset}")
            .says("Read back what the archive has of a partition, for a few seconds, from an offset on."),
        json::<RestoreAnswer>("partitions", "post", "/admin/v1/restore")
            .says("Create topics that get their records from the archive. Users and ACLs are restored only for the role admin, which follow requires.")
            .takes::<RestoreRequest>(),
        json::<Promoted>("partitions", "post", "/admin/v1/promote")
            .says("Let a standby go on by itself: it then takes records.")
            .takes::<PromoteRequest>(),
        json::<RaftGroups>("partitions", "get", "/admin/v1/raft")
            .says("Raft groups with every follower.")
            .query(&[STALE, ("topic", "only of this topic"), LIMIT, CURSOR]),
        json::<RaftView>("partitions", "get", "/admin/v1/raft/{name}")
            .says("One Raft group.")
            .query(&[STALE]),
    ]
}

fn groups() -> Vec<Route> {
    vec![
        json::<Groups>("consumer groups", "get", "/admin/v1/groups")
            .says("All consumer groups, with their lag."),
        json::<GroupDetail>("consumer groups", "get", "/admin/v1/groups/{group}")
            .says("One consumer group.")
            .query(&[NAME]),
        json::<GroupAnswer>("consumer groups", "delete", "/admin/v1/groups/{group}")
            .says("Delete a consumer group that has no members.")
            .query(&[NAME])
            .takes::<DeleteGroupRequest>(),
        json::<ResetOffsetsAnswer>("consumer groups", "post", "/admin/v1/groups/{group}/reset-offsets")
            .says("Set the committed offsets of a consumer group that has no members.")
            .query(&[NAME])
            .takes::<ResetOffsetsRequest>(),
    ]
}

fn transactions() -> Vec<Route> {
    vec![
        json::<UnfinishedTransactions>("transactions", "get", "/admin/v1/transactions")
            .says("The transactions that have not ended, the oldest first."),
        json::<AbortedTransaction>("transactions", "post", "/admin/v1/transactions/abort")
            .says("Abort the open transaction of a transactional id, in all its partitions.")
            .takes::<AbortTransactionRequest>(),
    ]
}

fn operations() -> Vec<Route> {
    vec![
        json::<Operations>("operations", "get", "/admin/v1/operations")
            .says("The running one, then finished ones."),
        json::<OperationView>("operations", "get", "/admin/v1/operations/{id}").says("One operation."),
        json::<OperationView>("operations", "post", "/admin/v1/operations/{id}/cancel")
            .says("End an operation where it is.")
            .takes::<CancelRequest>(),
        json::<OperationView>("operations", "post", "/admin/rebalance")
            .says("Spread replicas and leaders evenly. 200 for a dry run.")
            .takes::<RebalanceRequest>()
            .statuses(DRY),
    ]
}

fn keys() -> Vec<Route> {
    vec![
        json::<Keys>("keys", "get", "/admin/v1/keys").says("API keys, without their secrets."),
        json::<NewKey>("keys", "post", "/admin/v1/keys")
            .says("Create an API key; its secret is shown this once.")
            .takes::<CreateKeyRequest>()
            .statuses(&[201]),
        json::<KeyView>("keys", "delete", "/admin/v1/keys/{id}")
            .says("Revoke an API key.")
            .takes::<RevokeKeyRequest>(),
        json::<AuditLog>("keys", "get", "/admin/v1/audit")
            .says("Who asked for which change, and what came of it.")
            .query(&[
                ("limit", "at most 1,000; 100 unless said otherwise"),
                ("since_ms", "not before this time, in milliseconds since 1970"),
                ("object", "a part of the object's text"),
            ]),
    ]
}

fn users() -> Vec<Route> {
    vec![
        json::<Users>("users", "get", "/admin/v1/users").says("Who may log in at Kafka's port."),
        json::<NewPassword>("users", "post", "/admin/v1/users")
            .says("Create a user; a password that the cluster draws is shown this once.")
            .takes::<CreateUserRequest>()
            .statuses(&[201]),
        json::<NewPassword>("users", "put", "/admin/v1/users/{user}/password")
            .says("Give a user a new password; connections that are open stay.")
            .query(&[NAME])
            .takes::<SetPasswordRequest>(),
        json::<UserView>("users", "delete", "/admin/v1/users/{user}")
            .says("Delete a user; open connections stay.")
            .query(&[NAME])
            .takes::<DeleteUserRequest>(),
    ]
}

fn quotas() -> Vec<Route> {
    vec![
        json::<Quotas>("quotas", "get", "/admin/v1/quotas").says("What clients may use of each node."),
        json::<QuotaView>("quotas", "patch", "/admin/v1/quotas")
            .says("Set limits of a user, a client id, both together, or an address, or take them away.")
            .takes::<AlterQuotaRequest>(),
        json::<QuotaView>("quotas", "delete", "/admin/v1/quotas")
            .says("Take away all limits of a user, a client id, both together, or an address.")
            .takes::<DeleteQuotaRequest>(),
    ]
}

fn acls() -> Vec<Route> {
    vec![
        json::<Acls>("acls", "get", "/admin/v1/acls")
            .says("What Kafka clients may do, and whether that is applied.")
            .query(&[
                ("principal", "only entries about this one, such as User:alice"),
                ("host", "only entries with this host"),
                ("permission", "allow or deny"),
                ("operation", "only entries with this one, such as read"),
                ("resource_type", "topic, group, cluster, transactional_id, delegation_token or user"),
                ("name", "the name of a resource, compared as pattern_type says"),
                ("pattern_type", "any, literal, prefixed, or match: all that decide about the resource"),
            ]),
        json::<ChangedAcls>("acls", "post", "/admin/v1/acls")
            .says("Create access control entries, which allow or deny something.")
            .takes::<CreateAclsRequest>()
            .statuses(&[201]),
        json::<ChangedAcls>("acls", "delete", "/admin/v1/acls")
            .says("Delete entries, or tell which ones would be.")
            .takes::<DeleteAclsRequest>(),
    ]
}

fn description() -> Vec<Route> {
    vec![
        text("description", "/admin/v1/openapi.json", "application/json").says("This API for programs."),
        text("description", "/admin/docs", "text/html").says("This API for people.").open(),
    ]
}
