//! The archive in an object store, and what is restored from it.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `GET /admin/v1/backup`: how far the cluster is archived.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct BackupStatus {
    /// For how long the oldest record has been waiting that is not in the archive yet, in ms; 0: all are there. Absent if a
    /// node does not archive or does not answer.
    pub behind_ms: Option<i64>,
    /// Each node archives the partitions that it leads.
    pub nodes: Vec<NodeBackup>,
    /// What is being restored now; absent if nothing is.
    #[serde(default)]
    pub restoring: Option<RestoreProgress>,
    /// The cluster whose standby this one is; absent if it is none.
    #[serde(default)]
    pub following: Option<Following>,
}

/// A standby and the cluster that it follows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Following {
    /// The id of the other cluster.
    pub cluster: String,
    /// All that it had archived so long ago is here, in ms. Absent if a node does not know yet or does not answer.
    pub behind_ms: Option<i64>,
    /// What cannot follow, and why, by node.
    pub trouble: Vec<String>,
}

/// How far partitions are that get their records from the archive.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestoreProgress {
    /// How many partitions wait for records.
    pub partitions: u64,
    /// How many records they will have.
    pub records: i64,
    /// How many of them are there, as far as the leaders are known.
    pub restored: i64,
}

/// The archive as one node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeBackup {
    /// The node.
    pub node_id: i32,
    /// Where it archives, such as `s3 backups`; absent if it does not, or if it does not answer.
    pub store: Option<String>,
    /// For how long its oldest record has been waiting that is not archived yet, in ms; 0: all are.
    pub behind_ms: Option<i64>,
    /// What went wrong last.
    pub trouble: Option<String>,
}

/// `GET /admin/v1/backup/clusters`: the clusters in the object store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ArchivedClusters {
    /// By id.
    pub clusters: Vec<ArchivedCluster>,
}

/// A cluster in the object store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ArchivedCluster {
    /// Its id.
    pub cluster: String,
    /// Whether it is the one that answers.
    pub own: bool,
    /// How many topics it had last.
    pub topics: u64,
    /// Since when it has been archived, in ms since 1970; absent if that cannot be told.
    pub first_ms: Option<i64>,
    /// When something was archived last, in ms since 1970.
    pub last_ms: Option<i64>,
}

/// `GET /admin/v1/backup/verify/{topic}/{partition}/{offset}`: what was read back of a partition, from an offset on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VerifiedLog {
    /// How many records are as they were written.
    pub records: i64,
    /// The size of their batches in bytes.
    pub bytes: u64,
    /// How many records are missing, although they had not been deleted.
    pub missing: i64,
    /// The objects that are damaged.
    pub damaged: Vec<String>,
    /// Where to go on; absent if this was the end.
    pub next_offset: Option<i64>,
}

/// `POST /admin/v1/restore`: creates topics, which then get their records from the archive.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RestoreRequest {
    /// The id of the cluster that archived them; absent: this one for a single topic, else the only other one in the store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// The topic; absent: all topics, and users, access control lists and quotas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// The name that the topic gets; absent: the one that it had.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_name: Option<String>,
    /// As everything was at this time, in ms since 1970; absent: as it was last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_ms: Option<i64>,
    /// With all topics as they were last: go on getting what the other cluster archives, as its standby, until this one is promoted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follow: bool,
    /// Only tell what would be restored.
    #[serde(default)]
    pub dry_run: bool,
    /// Why, for the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// What is restored. The records arrive in the background: until a partition has them, its clients wait.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestoreAnswer {
    /// The id of the cluster that archived it.
    pub cluster: String,
    /// The topics.
    pub topics: Vec<RestoredTopic>,
    /// How many consumer groups get the offsets that they had committed.
    pub groups: u64,
    /// How many users can log in again. 0 if a single topic is restored, as are the next two.
    pub users: u64,
    /// How many entries the access control lists get.
    pub acls: u64,
    /// How many clients get quotas.
    pub quotas: u64,
}

/// A topic that is restored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestoredTopic {
    /// The name that it gets.
    pub topic: String,
    /// How many partitions it has.
    pub partitions: u64,
    /// How many records it gets.
    pub records: i64,
    /// How many records are missing in the archive, between others that are there.
    pub missing: i64,
    /// Why it is not restored; absent if it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<String>,
}

/// `POST /admin/v1/promote`: lets a standby go on by itself. The body may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PromoteRequest {
    /// Do not ask the archive for what came last: the object store is lost too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_archive: bool,
    /// Why, for the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A standby that was promoted.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Promoted {
    /// The id of the cluster that it followed.
    pub cluster: String,
    /// How many consumer groups have offsets from there.
    pub groups: u64,
    /// How many partitions do not take records yet.
    pub waiting: u64,
    /// What could not follow to the last, and why.
    pub obstacles: Vec<String>,
}
