//! The calls under `/admin/v1`, one method per route.
//!
//! If a read fails on every node for lack of a quorum, the client retries with `consistency=stale`.
//! [`AdminClient::was_stale`] is true from then on, and the caller must warn that the result may be out of
//! date.

use std::fmt::Write;
use std::sync::atomic::Ordering;
use std::time::Duration;

use reqwest::Method;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{AdminClient, AdminError};
use crate::admin::v1::{
    ABORT_TRANSACTION, ALTER_TOPIC, ARCHIVED_CLUSTERS, AbortTransactionRequest, AbortedTransaction, Acls,
    AlterQuotaRequest, AlterTopicRequest, ArchivedClusters, AuditLog, BackupStatus, CREATE_TOPIC, CanStop,
    ChangedAcls, ConfigView, CreateAclsRequest, CreateKeyRequest, CreateTopicRequest, CreateUserRequest,
    DELETE_GROUP, DELETE_TOPIC, DELETED_TOPICS, DRAIN_NODE, DeleteAclsRequest, DeleteGroupRequest,
    DeleteQuotaRequest, DeleteTopicRequest, DeleteUserRequest, DeletedTopics, DrainAnswer, DrainRequest,
    Events, GroupAnswer, GroupDetail, Groups, HealthReport, KeyView, Keys, LIST_TRANSACTIONS, MOVE_REPLICAS,
    MoveReplicasAnswer, MoveReplicasRequest, NewKey, NewPassword, NodeView, Nodes, PartitionView, Partitions,
    PromoteRequest, Promoted, QuotaView, Quotas, RECOVER, RaftGroups, RaftView, RecoveryAnswer,
    RecoveryRequest, ResetOffsetsAnswer, ResetOffsetsRequest, RestoreAnswer, RestoreReport, RestoreRequest,
    RevokeKeyRequest, SetPasswordRequest, TOPIC_CLIENTS, TRANSFER_LEADER, Timeline, TopicAnswer,
    TopicClients, TopicConfigs, TopicDetail, Topics, TransferLeaderAnswer, TransferLeaderRequest,
    UNDELETE_TOPIC, UNDRAIN_NODE, UndeleteTopicRequest, UnfinishedTransactions, UserView, Users,
    VERIFY_BACKUP, VerifiedLog,
};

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
        match self.question("admin/v1/health").await {
            Err(error) if error.is_starting() => self.question("admin/v1/health?consistency=stale").await,
            response => response,
        }
    }

    /// All nodes.
    pub async fn nodes(&self) -> Result<Nodes, AdminError> {
        self.fresh("admin/v1/nodes", &[]).await
    }

    /// Returns one node.
    pub async fn node(&self, id: i32) -> Result<NodeView, AdminError> {
        self.fresh(&format!("admin/v1/nodes/{id}"), &[]).await
    }

    /// Whether a node can be stopped now without interrupting clients.
    pub async fn can_stop(&self, id: i32) -> Result<CanStop, AdminError> {
        self.fresh(&format!("admin/v1/nodes/{id}/can-stop"), &[]).await
    }

    /// Returns the configuration that a node was started with.
    pub async fn node_config(&self, id: i32) -> Result<ConfigView, AdminError> {
        self.fresh(&format!("admin/v1/nodes/{id}/config"), &[]).await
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
        self.fresh("admin/v1/topics", &query).await
    }

    /// Returns the definitions of all topics except the internal ones.
    pub async fn topic_configs(&self) -> Result<TopicConfigs, AdminError> {
        self.fresh("admin/v1/topic-configs", &[]).await
    }

    /// One topic.
    pub async fn topic(&self, topic: &str) -> Result<TopicDetail, AdminError> {
        self.fresh(&format!("admin/v1/topics/{}", escaped(topic)), &[]).await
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
        self.fresh("admin/v1/backup", &[]).await
    }

    /// The clusters in the object store.
    pub async fn archived_clusters(&self) -> Result<ArchivedClusters, AdminError> {
        self.fetch(&ARCHIVED_CLUSTERS, [], &[]).await
    }

    /// Reads back what the archive has of a partition, from an offset on, for a few seconds.
    pub async fn verify(&self, topic: &str, partition: u64, from: i64) -> Result<VerifiedLog, AdminError> {
        self.fetch(&VERIFY_BACKUP, [topic, &partition.to_string(), &from.to_string()], &[]).await
    }

    /// Restores topics from the archive. Retries while a node is scanning it.
    pub async fn restore(&self, request: &RestoreRequest) -> Result<RestoreAnswer, AdminError> {
        Ok(self.restore_with_warnings(request).await?.restored)
    }

    /// Like [`Self::restore`]. Older nodes return no warnings.
    pub async fn restore_with_warnings(&self, request: &RestoreRequest) -> Result<RestoreReport, AdminError> {
        self.until_complete("admin/v1/restore", request).await
    }

    /// Promotes a standby. Retries while a node is scanning the archive.
    pub async fn promote(&self, request: &PromoteRequest) -> Result<Promoted, AdminError> {
        self.until_complete("admin/v1/promote", request).await
    }

    async fn until_complete<Q: Serialize + Sync, A: DeserializeOwned>(
        &self,
        path: &str,
        request: &Q,
    ) -> Result<A, AdminError> {
        const PATIENCE: Duration = Duration::from_secs(30);
        loop {
            match self.change_within(PATIENCE, Method::POST, path, request).await {
                Err(AdminError::Refused { problem, .. }) if problem.code == "restore_running" => {}
                response => return response,
            }
        }
    }

    /// Partitions; [`Partitions`] documents the query.
    pub async fn partitions(&self, query: &Query<'_>) -> Result<Partitions, AdminError> {
        self.fresh("admin/v1/partitions", query).await
    }

    /// One partition.
    pub async fn partition(&self, topic: &str, partition: i32) -> Result<PartitionView, AdminError> {
        self.fresh(&format!("admin/v1/partitions/{}/{partition}", escaped(topic)), &[]).await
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

    /// Recovers partitions that have lost a majority of their replicas; a dry run only reports what survives.
    pub async fn recover(&self, request: &RecoveryRequest) -> Result<RecoveryAnswer, AdminError> {
        self.send(&RECOVER, [], request).await
    }

    /// Raft groups; [`RaftGroups`] documents the query.
    pub async fn raft_groups(&self, query: &Query<'_>) -> Result<RaftGroups, AdminError> {
        self.fresh("admin/v1/raft", query).await
    }

    /// One Raft group: `__metadata` or `topic-partition`.
    pub async fn raft_group(&self, name: &str) -> Result<RaftView, AdminError> {
        self.fresh(&format!("admin/v1/raft/{}", escaped(name)), &[]).await
    }

    /// All consumer groups.
    pub async fn groups(&self) -> Result<Groups, AdminError> {
        self.fresh("admin/v1/groups", &[]).await
    }

    /// One consumer group.
    pub async fn group(&self, group: &str) -> Result<GroupDetail, AdminError> {
        self.fresh(&named("admin/v1/groups", group, ""), &[]).await
    }

    /// Sets the committed offsets of a group without members.
    pub async fn reset_offsets(
        &self,
        group: &str,
        request: &ResetOffsetsRequest,
    ) -> Result<ResetOffsetsAnswer, AdminError> {
        self.change(&named("admin/v1/groups", group, "/reset-offsets"), request).await
    }

    /// Deletes a group without members, and its offsets.
    pub async fn delete_group(
        &self,
        group: &str,
        request: &DeleteGroupRequest,
    ) -> Result<GroupAnswer, AdminError> {
        self.send(&DELETE_GROUP, [group], request).await
    }

    /// The transactions that have not ended.
    pub async fn transactions(&self) -> Result<UnfinishedTransactions, AdminError> {
        self.fetch(&LIST_TRANSACTIONS, [], &[]).await
    }

    /// Aborts an open transaction.
    pub async fn abort_transaction(
        &self,
        request: &AbortTransactionRequest,
    ) -> Result<AbortedTransaction, AdminError> {
        self.send(&ABORT_TRANSACTION, [], request).await
    }

    /// Returns what happened in the cluster. Query: `since_ms`, `limit`, `kind`, `object`. Needs no quorum.
    pub async fn journal(&self, query: &Query<'_>) -> Result<Events, AdminError> {
        self.question(&with_query("admin/v1/journal", query)).await
    }

    /// Returns everything that concerns an object, such as `orders-3` or `node 2`. Query: `since_ms`. Needs no quorum.
    pub async fn why(&self, object: &str, query: &Query<'_>) -> Result<Timeline, AdminError> {
        self.question(&with_query(&format!("admin/v1/why/{}", escaped(object)), query)).await
    }

    /// Returns the changes that were asked for, and who asked. Query: `since_ms`, `limit`, `object`.
    pub async fn audit(&self, query: &Query<'_>) -> Result<AuditLog, AdminError> {
        self.fresh("admin/v1/audit", query).await
    }

    /// All API keys, without their secrets.
    pub async fn keys(&self) -> Result<Keys, AdminError> {
        self.fresh("admin/v1/keys", &[]).await
    }

    /// Creates an API key. Only this response contains the secret.
    pub async fn create_key(&self, request: &CreateKeyRequest) -> Result<NewKey, AdminError> {
        self.change("admin/v1/keys", request).await
    }

    /// Revokes an API key.
    pub async fn revoke_key(&self, id: &str, request: &RevokeKeyRequest) -> Result<KeyView, AdminError> {
        self.change_by(Method::DELETE, &format!("admin/v1/keys/{}", escaped(id)), request).await
    }

    /// Returns the users who may log in at the Kafka listeners.
    pub async fn users(&self) -> Result<Users, AdminError> {
        self.fresh("admin/v1/users", &[]).await
    }

    /// Creates a user. If the cluster generates the password, only this response contains it.
    pub async fn create_user(&self, request: &CreateUserRequest) -> Result<NewPassword, AdminError> {
        self.change("admin/v1/users", request).await
    }

    /// Gives a user a new password. If the cluster generates it, only this response contains it.
    pub async fn set_password(
        &self,
        user: &str,
        request: &SetPasswordRequest,
    ) -> Result<NewPassword, AdminError> {
        self.change_by(Method::PUT, &named("admin/v1/users", user, "/password"), request).await
    }

    /// Deletes a user.
    pub async fn delete_user(&self, user: &str, request: &DeleteUserRequest) -> Result<UserView, AdminError> {
        self.change_by(Method::DELETE, &named("admin/v1/users", user, ""), request).await
    }

    /// Returns the quotas of clients.
    pub async fn quotas(&self) -> Result<Quotas, AdminError> {
        self.fresh("admin/v1/quotas", &[]).await
    }

    /// Sets or removes limits of a quota. Returns the quota as it is afterwards.
    pub async fn alter_quota(&self, request: &AlterQuotaRequest) -> Result<QuotaView, AdminError> {
        self.change_by(Method::PATCH, "admin/v1/quotas", request).await
    }

    /// Deletes a quota with all its limits.
    pub async fn delete_quota(&self, request: &DeleteQuotaRequest) -> Result<QuotaView, AdminError> {
        self.change_by(Method::DELETE, "admin/v1/quotas", request).await
    }

    /// Returns the access control entries. Query: the field names of [`AclFilter`](crate::admin::v1::AclFilter).
    pub async fn acls(&self, query: &Query<'_>) -> Result<Acls, AdminError> {
        self.fresh("admin/v1/acls", query).await
    }

    /// Creates all of these access control entries, or none.
    pub async fn create_acls(&self, request: &CreateAclsRequest) -> Result<ChangedAcls, AdminError> {
        self.change("admin/v1/acls", request).await
    }

    /// Deletes access control entries.
    pub async fn delete_acls(&self, request: &DeleteAclsRequest) -> Result<ChangedAcls, AdminError> {
        self.change_by(Method::DELETE, "admin/v1/acls", request).await
    }

    /// Returns everything that a node knows about itself.
    pub async fn debug_bundle(&self, id: i32) -> Result<NodeBundle, AdminError> {
        self.question(&format!("admin/v1/debug/bundle/{id}")).await
    }

    /// Sends a read that needs a quorum. If no node has one, a node responds from its local state.
    pub(super) async fn fresh<T: DeserializeOwned>(
        &self,
        path: &str,
        query: &Query<'_>,
    ) -> Result<T, AdminError> {
        match self.question(&with_query(path, query)).await {
            Err(AdminError::Refused { problem, .. }) if problem.code == "no_leader" => {
                let stale = [query, &[("consistency", "stale".to_owned())]].concat();
                let response = self.question(&with_query(path, &stale)).await?;
                self.stale.store(true, Ordering::Relaxed);
                Ok(response)
            }
            response => response,
        }
    }
}

/// The path of a group or a user, followed by `action`. A name that cannot be a segment of a path goes into the query.
pub(super) fn named(collection: &str, name: &str, action: &str) -> String {
    match name {
        "" | "." | ".." => format!("{collection}/-{action}?name={name}"),
        _ => format!("{collection}/{}{action}", escaped(name)),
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
