//! The calls under `/admin/v1` that have a method of their own.
//!
//! If a read fails on every node for lack of a quorum, the client retries with `consistency=stale`.
//! [`AdminClient::was_stale`] is true from then on, and the caller must warn that the result may be out of
//! date.

use std::fmt::Write;
use std::sync::atomic::Ordering;

use chronik_admin_types::ErrorCode::RestoreRunning;
use chronik_admin_types::v1::{
    ABORT_TRANSACTION, ALTER_QUOTA, ALTER_TOPIC, ARCHIVED_CLUSTERS, AbortTransactionRequest,
    AbortedTransaction, Acls, AlterQuotaRequest, AlterTopicRequest, ArchivedClusters, BACKUP_STATUS,
    BackupStatus, CAN_STOP_NODE, CREATE_ACLS, CREATE_TOPIC, CREATE_USER, CanStop, ChangedAcls, ConfigView,
    CreateAclsRequest, CreateTopicRequest, CreateUserRequest, DELETE_ACLS, DELETE_GROUP, DELETE_QUOTA,
    DELETE_TOPIC, DELETE_USER, DELETED_TOPICS, DESCRIBE_NODE, DESCRIBE_PARTITION, DESCRIBE_RAFT_GROUP,
    DESCRIBE_TOPIC, DRAIN_NODE, DeleteAclsRequest, DeleteGroupRequest, DeleteQuotaRequest,
    DeleteTopicRequest, DeleteUserRequest, DeletedTopics, DrainAnswer, DrainRequest, Endpoint, GroupAnswer,
    HEALTH_REPORT, HealthReport, KeyView, LIST_ACLS, LIST_NODES, LIST_PARTITIONS, LIST_QUOTAS,
    LIST_RAFT_GROUPS, LIST_TOPICS, LIST_USERS, MOVE_REPLICAS, MoveReplicasAnswer, MoveReplicasRequest,
    NODE_CONFIG, NODE_DEBUG_BUNDLE, NewPassword, NodeView, PROMOTE, PartitionView, Partitions,
    PromoteRequest, Promoted, QuotaView, Quotas, RESTORE, REVOKE_KEY, RaftGroups, RaftView, RestoreRequest,
    RestoreResult, RevokeKeyRequest, SET_PASSWORD, SetPasswordRequest, TOPIC_CLIENTS, TOPIC_CONFIGS,
    TRANSFER_LEADER, TopicAnswer, TopicClients, TopicConfigs, TopicDetail, Topics, TransferLeaderAnswer,
    TransferLeaderRequest, UNDELETE_TOPIC, UNDRAIN_NODE, UndeleteTopicRequest, UserView, Users,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{AdminClient, AdminError};

/// `GET /admin/v1/debug/bundle/{id}`: everything that one node knows about itself, without secrets.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NodeBundle {
    /// The node.
    pub node_id: i32,
    /// All other fields, as that node's version has them.
    #[serde(flatten)]
    pub rest: serde_json::Map<String, serde_json::Value>,
}

/// Query parameters: names and values, in order.
pub type Query<'q> = [(&'q str, String)];

impl AdminClient {
    /// Whether any response so far came from a node without a quorum.
    pub fn was_stale(&self) -> bool {
        self.stale.load(Ordering::Relaxed)
    }

    /// Returns the health of the cluster, and the reasons for it. Needs no quorum. If no node serves, returns the
    /// diagnosis of one that is starting.
    pub async fn health_report(&self) -> Result<HealthReport, AdminError> {
        match self.fetch_current(&HEALTH_REPORT, [], &[]).await {
            Err(error) if error.is_starting() => {
                self.fetch_current(&HEALTH_REPORT, [], &[("consistency", "stale".to_owned())]).await
            }
            response => response,
        }
    }

    /// Lists the nodes as dashboards get them, without forecasts.
    pub async fn node_views(&self) -> Result<Vec<NodeView>, AdminError> {
        Ok(self.fetch(&LIST_NODES, [], &[]).await?.nodes.into_iter().map(|it| it.node).collect())
    }

    /// Returns one node.
    pub async fn node(&self, id: i32) -> Result<NodeView, AdminError> {
        self.fetch(&DESCRIBE_NODE, [&id.to_string()], &[]).await
    }

    /// Whether a node can be stopped now without interrupting clients.
    pub async fn can_stop(&self, id: i32) -> Result<CanStop, AdminError> {
        self.fetch(&CAN_STOP_NODE, [&id.to_string()], &[]).await
    }

    /// Returns the configuration that a node was started with.
    pub async fn node_config(&self, id: i32) -> Result<ConfigView, AdminError> {
        self.fetch(&NODE_CONFIG, [&id.to_string()], &[]).await
    }

    /// Moves leaderships away from a node and keeps them away, so that the node can be stopped.
    pub async fn drain(&self, id: i32, request: &DrainRequest) -> Result<DrainAnswer, AdminError> {
        self.send(&DRAIN_NODE, [&id.to_string()], request).await
    }

    /// Lets a node lead partitions again.
    pub async fn undrain(&self, id: i32, request: &DrainRequest) -> Result<DrainAnswer, AdminError> {
        self.send(&UNDRAIN_NODE, [&id.to_string()], request).await
    }

    /// Returns all topics; with `internal`, the cluster's own too.
    pub async fn topics(&self, internal: bool) -> Result<Topics, AdminError> {
        let query = if internal { vec![("internal", "true".to_owned())] } else { vec![] };
        self.fetch(&LIST_TOPICS, [], &query).await
    }

    /// Returns the definitions of all topics except the internal ones.
    pub async fn topic_configs(&self) -> Result<TopicConfigs, AdminError> {
        self.fetch(&TOPIC_CONFIGS, [], &[]).await
    }

    /// One topic.
    pub async fn topic(&self, topic: &str) -> Result<TopicDetail, AdminError> {
        self.fetch(&DESCRIBE_TOPIC, [topic], &[]).await
    }

    /// Returns the clients that wrote to a topic or read it in the last minutes.
    pub async fn topic_clients(&self, topic: &str) -> Result<TopicClients, AdminError> {
        self.fetch(&TOPIC_CLIENTS, [topic], &[]).await
    }

    /// Creates a topic.
    pub async fn create_topic(&self, request: &CreateTopicRequest) -> Result<TopicAnswer, AdminError> {
        self.send(&CREATE_TOPIC, [], request).await
    }

    /// Changes a topic's partitions or settings.
    pub async fn alter_topic(
        &self,
        topic: &str,
        request: &AlterTopicRequest,
    ) -> Result<TopicAnswer, AdminError> {
        self.send(&ALTER_TOPIC, [topic], request).await
    }

    /// Deletes a topic.
    pub async fn delete_topic(
        &self,
        topic: &str,
        request: &DeleteTopicRequest,
    ) -> Result<TopicAnswer, AdminError> {
        self.send(&DELETE_TOPIC, [topic], request).await
    }

    /// The deleted topics that can be restored.
    pub async fn deleted_topics(&self) -> Result<DeletedTopics, AdminError> {
        self.fetch(&DELETED_TOPICS, [], &[]).await
    }

    /// Brings a deleted topic back.
    pub async fn undelete_topic(
        &self,
        topic: &str,
        request: &UndeleteTopicRequest,
    ) -> Result<TopicAnswer, AdminError> {
        self.send(&UNDELETE_TOPIC, [topic], request).await
    }

    /// How far the cluster is archived.
    pub async fn backup_status(&self) -> Result<BackupStatus, AdminError> {
        self.fetch(&BACKUP_STATUS, [], &[]).await
    }

    /// The clusters in the object store.
    pub async fn archived_clusters(&self) -> Result<ArchivedClusters, AdminError> {
        self.fetch(&ARCHIVED_CLUSTERS, [], &[]).await
    }

    /// Restores topics from the archive. Retries while a node is scanning it. Older nodes return no warnings.
    pub async fn restore_topics(&self, request: &RestoreRequest) -> Result<RestoreResult, AdminError> {
        self.until_complete(&RESTORE, request).await
    }

    /// Promotes a standby. Retries while a node is scanning the archive.
    pub async fn promote(&self, request: &PromoteRequest) -> Result<Promoted, AdminError> {
        self.until_complete(&PROMOTE, request).await
    }

    pub(crate) async fn until_complete<Q: Serialize + Sync, A: DeserializeOwned>(
        &self,
        endpoint: &Endpoint<Q, A, 0>,
        request: &Q,
    ) -> Result<A, AdminError> {
        loop {
            match self.send(endpoint, [], request).await {
                Err(AdminError::Refused { problem, .. }) if problem.code == RestoreRunning => {}
                response => return response,
            }
        }
    }

    /// Partitions; [`Partitions`] documents the query.
    pub async fn partitions(&self, query: &Query<'_>) -> Result<Partitions, AdminError> {
        self.fetch(&LIST_PARTITIONS, [], query).await
    }

    /// One partition.
    pub async fn partition(&self, topic: &str, partition: i32) -> Result<PartitionView, AdminError> {
        self.fetch(&DESCRIBE_PARTITION, [topic, &partition.to_string()], &[]).await
    }

    /// Gives a partition another leader.
    pub async fn transfer_leader(
        &self,
        topic: &str,
        partition: i32,
        request: &TransferLeaderRequest,
    ) -> Result<TransferLeaderAnswer, AdminError> {
        self.send(&TRANSFER_LEADER, [topic, &partition.to_string()], request).await
    }

    /// Starts a move of a partition's replicas, or only plans it.
    pub async fn move_replicas(
        &self,
        topic: &str,
        partition: i32,
        request: &MoveReplicasRequest,
    ) -> Result<MoveReplicasAnswer, AdminError> {
        self.send(&MOVE_REPLICAS, [topic, &partition.to_string()], request).await
    }

    /// Raft groups; [`RaftGroups`] documents the query.
    pub async fn raft_groups(&self, query: &Query<'_>) -> Result<RaftGroups, AdminError> {
        self.fetch(&LIST_RAFT_GROUPS, [], query).await
    }

    /// One Raft group: `__metadata` or `topic-partition`.
    pub async fn raft_group(&self, name: &str) -> Result<RaftView, AdminError> {
        self.fetch(&DESCRIBE_RAFT_GROUP, [name], &[]).await
    }

    /// Deletes a group without members, and its offsets.
    pub async fn delete_group(
        &self,
        group: &str,
        request: &DeleteGroupRequest,
    ) -> Result<GroupAnswer, AdminError> {
        self.send(&DELETE_GROUP, [group], request).await
    }

    /// Aborts an open transaction.
    pub async fn abort_transaction(
        &self,
        request: &AbortTransactionRequest,
    ) -> Result<AbortedTransaction, AdminError> {
        self.send(&ABORT_TRANSACTION, [], request).await
    }

    /// Revokes an API key.
    pub async fn revoke_key(&self, id: &str, request: &RevokeKeyRequest) -> Result<KeyView, AdminError> {
        self.send(&REVOKE_KEY, [id], request).await
    }

    /// Returns the users who may log in at the Kafka listeners.
    pub async fn users(&self) -> Result<Users, AdminError> {
        self.fetch(&LIST_USERS, [], &[]).await
    }

    /// Creates a user. If the cluster generates the password, only this response contains it.
    pub async fn create_user(&self, request: &CreateUserRequest) -> Result<NewPassword, AdminError> {
        self.send(&CREATE_USER, [], request).await
    }

    /// Gives a user a new password. If the cluster generates it, only this response contains it.
    pub async fn set_password(
        &self,
        user: &str,
        request: &SetPasswordRequest,
    ) -> Result<NewPassword, AdminError> {
        self.send(&SET_PASSWORD, [user], request).await
    }

    /// Deletes a user.
    pub async fn delete_user(&self, user: &str, request: &DeleteUserRequest) -> Result<UserView, AdminError> {
        self.send(&DELETE_USER, [user], request).await
    }

    /// Returns the quotas of clients.
    pub async fn quotas(&self) -> Result<Quotas, AdminError> {
        self.fetch(&LIST_QUOTAS, [], &[]).await
    }

    /// Sets or removes limits of a quota. Returns the quota as it is afterwards.
    pub async fn alter_quota(&self, request: &AlterQuotaRequest) -> Result<QuotaView, AdminError> {
        self.send(&ALTER_QUOTA, [], request).await
    }

    /// Deletes a quota with all its limits.
    pub async fn delete_quota(&self, request: &DeleteQuotaRequest) -> Result<QuotaView, AdminError> {
        self.send(&DELETE_QUOTA, [], request).await
    }

    /// Returns the access control entries. Query: the field names of [`AclFilter`](chronik_admin_types::v1::AclFilter).
    pub async fn acls(&self, query: &Query<'_>) -> Result<Acls, AdminError> {
        self.fetch(&LIST_ACLS, [], query).await
    }

    /// Creates all of these access control entries, or none.
    pub async fn create_acls(&self, request: &CreateAclsRequest) -> Result<ChangedAcls, AdminError> {
        self.send(&CREATE_ACLS, [], request).await
    }

    /// Deletes access control entries.
    pub async fn delete_acls(&self, request: &DeleteAclsRequest) -> Result<ChangedAcls, AdminError> {
        self.send(&DELETE_ACLS, [], request).await
    }

    /// Returns everything that a node knows about itself.
    pub async fn debug_bundle(&self, id: i32) -> Result<NodeBundle, AdminError> {
        self.fetch_current(&NODE_DEBUG_BUNDLE.with_types(), [&id.to_string()], &[]).await
    }
}

pub(super) fn with_query(path: &str, query: &Query<'_>) -> String {
    let pairs: Vec<_> = query.iter().map(|(name, value)| format!("{name}={}", escaped(value))).collect();
    let joint = if path.contains('?') { '&' } else { '?' };
    if pairs.is_empty() { path.to_owned() } else { format!("{path}{joint}{}", pairs.join("&")) }
}

/// Escapes a text for one segment of a path or one value of a query. A segment of nothing but dots would be taken for a
/// directory, so its dots are escaped too.
pub(super) fn escaped(text: &str) -> String {
    let dots = text.chars().all(|c| c == '.');
    text.bytes().fold(String::new(), |mut out, byte| {
        if byte.is_ascii_alphanumeric() || b"-_~".contains(&byte) || (byte == b'.' && !dots) {
            out.push(char::from(byte));
        } else {
            // Writing to a String cannot fail.
            let _ = write!(out, "%{byte:02X}");
        }
        out
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_in_their_segment_and_values_in_their_place() {
        assert_eq!(escaped("orders.v1_x-y"), "orders.v1_x-y");
        assert_eq!(escaped("a/b?c#d é"), "a%2Fb%3Fc%23d%20%C3%A9");
        assert_eq!(escaped(".."), "%2E%2E");
        assert_eq!(with_query("p", &[("a", "1&2".into()), ("b", "x".into())]), "p?a=1%262&b=x");
    }
}
