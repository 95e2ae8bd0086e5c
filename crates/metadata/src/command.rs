//! The commands of the metadata log, and their outcomes.

use std::collections::{BTreeMap, BTreeSet};

use chronik_acl::Binding;
use chronik_quota::QuotaChange;
use chronik_sasl::UserChange;
use chronik_util::{HostPort, VersionRange};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::broker::{BrokerId, Endpoints, Renewal, Standing};
use super::image::{AdminKey, Topic};
use super::key::AccessKey;
use super::level::{Level, first_level, first_level_only};
use super::link::{LinkChange, Origin};
use super::operation::{Operation, OperationKind, OperationResult, Progress};
use super::partition::{GroupId, Partition, Replica, Restoring};
use super::read_replicas::ReadReplicaRequest;
use super::repair::RepairPhase;
use super::revision::Revision;
use super::timelines::TimelineChange;
use super::user::HidingKey;

/// A change of the cluster's metadata, as it is written to the log (JSON).
///
/// Every command may be proposed twice, because a proposer that lost the response tries again. The second
/// application never repeats the work: it gives the same outcome, or an error that says that the work is
/// done. The exception is [`Command::AllocateProducerIds`]: the range of the lost response is never used,
/// which is harmless.
///
/// [`super::level_of`] returns the feature level that a command needs. A command is only written to the log once
/// every registered broker knows that level.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case", deny_unknown_fields)]
pub enum Command {
    /// Gives the cluster its id and its first feature level. Only the first such command has an effect.
    SetClusterId {
        /// The id that the proposer generated.
        cluster_id: String,
        /// The newest level that all initial voters know.
        #[serde(default = "first_level")]
        level: Level,
    },
    /// Raises the cluster to a feature level that all registered brokers know. No effect if the cluster has reached
    /// it already.
    RaiseLevel {
        /// The level.
        level: Level,
    },
    /// Adds a broker, or renews the addresses of a known one.
    RegisterBroker {
        /// The broker's configured `node_id`.
        id: BrokerId,
        /// Generated when the data directory was created: two directories under one broker id are two
        /// different brokers.
        directory_id: Uuid,
        /// Where others reach it.
        endpoints: Endpoints,
        /// The failure domain, if one is configured.
        rack: Option<String>,
        /// The version of the software.
        version: String,
        /// The feature levels that it knows.
        #[serde(default = "first_level_only")]
        levels: VersionRange,
        /// What entitles the broker to register.
        #[serde(default)]
        standing: Standing,
    },
    /// Gives a broker that has lost acknowledged writes a new incarnation. Its data directory stays.
    RenewBroker {
        /// Which one.
        id: BrokerId,
        /// Its data directory.
        directory_id: Uuid,
        /// The incarnation of its metadata replica. With any other the command is rejected, so that a delayed copy
        /// cannot retire the replica that the broker runs by then.
        replaces: u32,
        /// The replicas that it gives up.
        renewal: Renewal,
    },
    /// Sets the addresses at which Kafka clients reach a broker besides `endpoints.kafka`. Replaces the earlier ones.
    SetListeners {
        /// Which one.
        id: BrokerId,
        /// The addresses, by the name of the listener.
        listeners: BTreeMap<String, HostPort>,
    },
    /// Allows a broker that is not an initial voter to register.
    InviteBroker {
        /// Its `node_id`.
        id: BrokerId,
        /// Where it will be reached. The broker may register with other addresses.
        endpoints: Endpoints,
    },
    /// Withdraws an invitation. No effect if there is none.
    CancelInvitation {
        /// The invited broker.
        id: BrokerId,
    },
    /// Removes a broker permanently. It must be decommissioning (`draining`) and hold no replicas.
    RemoveBroker {
        /// Which one.
        id: BrokerId,
    },
    /// Retires the data directory of an initial voter that has never registered, so that it loses its vote.
    RemoveInitialVoter {
        /// Which one.
        id: BrokerId,
        /// The directory with which it took part in the bootstrap.
        directory_id: Uuid,
    },
    /// Keeps leaderships away from a broker, or lets them come back.
    SetDrained {
        /// Which one.
        id: BrokerId,
        /// Whether it should lead nothing.
        drained: bool,
    },
    /// Sets which brokers hold the replicas of partitions. If one of the moves is rejected, none is made.
    MoveReplicas {
        /// At most one per partition. Deleted partitions are skipped.
        moves: Vec<MoveRequest>,
    },
    /// Records that the members of a partition's Raft group are those that its move wanted. Proposed by the
    /// partition's leader.
    FinishMove {
        /// The partition.
        group: GroupId,
        /// The replicas that are the group's voters.
        target: Vec<Replica>,
        /// The replicas that are its learners.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        read_replicas: Vec<Replica>,
    },
    /// Changes the read replicas of partitions. Each change is a move, which [`Command::FinishMove`] ends.
    SetReadReplicas {
        /// The changes; those of partitions that have changed since they were planned are skipped.
        changes: Vec<ReadReplicaRequest>,
    },
    /// Sends moving partitions back to their earlier replicas. The way back is a move too, and
    /// [`Command::FinishMove`] ends it.
    CancelMoves {
        /// The partitions; those that are not moving are skipped.
        groups: Vec<GroupId>,
        /// An operator requests it: the partitions are pinned to their earlier replicas. If false, an operation gives
        /// up its own moves, and pinned partitions continue theirs.
        #[serde(rename = "asked", default, skip_serializing_if = "std::ops::Not::not")]
        by_operator: bool,
    },
    /// Accepts the permanent loss of brokers and of the records that only their disks held. The Raft group of
    /// every partition without a majority is re-bootstrapped from a surviving log. If any part is rejected,
    /// nothing changes.
    Recover {
        /// The data directories that are lost. Their brokers are removed; those that are removed already are skipped.
        lost: BTreeSet<Uuid>,
        /// At most one per partition. Deleted partitions are skipped.
        partitions: Vec<RecoverRequest>,
        /// The broker from whose copy the metadata itself was recovered, if the metadata group has lost a majority.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        metadata_from: Option<BrokerId>,
        /// The proposer's clock, in milliseconds since 1970.
        now_ms: i64,
    },
    /// Starts a change of the cluster's topology. Only one operation runs at a time.
    StartOperation {
        /// What it is to achieve.
        kind: OperationKind,
        /// The proposer's clock, in milliseconds since 1970.
        now_ms: i64,
        /// How many partitions the proposer's plan moves. Ignored for the removal of a node, which moves all replicas
        /// of the node.
        #[serde(default)]
        partitions: u64,
        /// An operator requests it, not the cluster itself. A partition that an operator moves is pinned; a rebalance
        /// that an operator starts unpins its partitions.
        #[serde(rename = "asked", default, skip_serializing_if = "std::ops::Not::not")]
        by_operator: bool,
    },
    /// Ends an operation.
    FinishOperation {
        /// Which one.
        id: u64,
        /// How it ended. The first end wins.
        result: OperationResult,
        /// The proposer's clock, in milliseconds since 1970.
        now_ms: i64,
    },
    /// Records how far a cancelled operation had come. This is a command of its own because measuring the progress
    /// takes a moment, and the cancellation must not wait for it. Only the first such command has an effect.
    NoteProgress {
        /// Which one.
        id: u64,
        /// How far.
        progress: Progress,
    },
    /// Creates a topic with all its partitions.
    CreateTopic {
        /// The topic's name.
        name: String,
        /// Generated by the proposer; it also recognises a repeated proposal.
        id: Uuid,
        /// How many partitions and where.
        assignment: Assignment,
        /// Topic settings that differ from the defaults.
        #[serde(default)]
        config: BTreeMap<String, String>,
        /// Brokers that the proposer believes to be down. They are chosen last.
        #[serde(default)]
        unavailable: BTreeSet<BrokerId>,
    },
    /// Deletes a topic and its partitions permanently.
    DeleteTopic {
        /// By id, so that a repeated proposal cannot delete a namesake that
        /// was created in between.
        id: Uuid,
    },
    /// Soft-deletes a topic: its partitions stop, and their logs stay on disk until the topic is deleted
    /// permanently.
    SetTopicAside {
        /// By id, for the same reason.
        id: Uuid,
        /// The proposer's clock, in milliseconds since 1970.
        now_ms: i64,
    },
    /// Permanently deletes soft-deleted topics. Topics that have been undeleted since are skipped.
    ForgetTopics {
        /// By id, each with the time at which it was soft-deleted.
        topics: BTreeMap<Uuid, i64>,
    },
    /// Starts the erasure of deleted topics. Soft-deleted ones can no longer be undeleted.
    EraseTopics {
        /// Their names by id. The image need not know them any more.
        topics: BTreeMap<Uuid, String>,
    },
    /// Records that a broker's disk, or the archive, no longer has the records of these topics.
    ConfirmErasure {
        /// Their ids.
        topics: BTreeSet<Uuid>,
        /// The broker; `None` for the archive.
        broker: Option<BrokerId>,
        /// What could not be erased there, in words.
        unverified: Option<String>,
    },
    /// Undeletes a soft-deleted topic.
    UndeleteTopic {
        /// Which one.
        id: Uuid,
        /// Its name from now on. Another topic may have got the earlier one.
        name: String,
    },
    /// Grows a topic to a number of partitions.
    CreatePartitions {
        /// Which topic.
        topic: Uuid,
        /// How many partitions it should have afterwards.
        total: i32,
        /// The replicas of each new partition; `None`: placed automatically.
        #[serde(default)]
        replicas: Option<Vec<Vec<BrokerId>>>,
        /// Brokers that the proposer believes to be down. They are chosen last.
        #[serde(default)]
        unavailable: BTreeSet<BrokerId>,
    },
    /// Sets (`Some`) and resets (`None`) settings of a topic.
    AlterTopicConfig {
        /// Which topic.
        topic: Uuid,
        /// Setting by name.
        changes: BTreeMap<String, Option<String>>,
    },
    /// Grows a topic to a number of partitions, unless it has that many, and changes its settings. If one of
    /// the two is rejected, neither happens.
    AlterTopic {
        /// Which topic.
        topic: Uuid,
        /// How many partitions it should have afterwards. The new ones are placed automatically.
        total: i32,
        /// Setting by name, as in [`Command::AlterTopicConfig`].
        changes: BTreeMap<String, Option<String>>,
        /// Brokers that the proposer believes to be down. They are chosen last.
        unavailable: BTreeSet<BrokerId>,
    },
    /// Creates a topic whose partitions get records from an archive before they take any from producers.
    RestoreTopic {
        /// Its name.
        name: String,
        /// Its id, which the proposer generated.
        id: Uuid,
        /// Replicas of each partition, at least 1.
        replication_factor: i16,
        /// Settings that differ from the defaults.
        config: BTreeMap<String, String>,
        /// What each partition gets.
        partitions: Vec<Restoring>,
        /// Makes it a read-only copy, unless its link has promoted a topic of this name.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        origin: Option<Box<Origin>>,
        /// Brokers that the proposer believes to be down. They are chosen last.
        unavailable: BTreeSet<BrokerId>,
    },
    /// Lets a standby copy topics that are more open here than in the cluster that it follows.
    AcceptExposure,
    /// Stops or resumes the copying of a standby's partitions. No effect once the standby is promoted.
    MarkExposed {
        /// The partitions, each with whether its topic is more open here than in the followed cluster.
        partitions: Vec<(GroupId, bool)>,
    },
    /// Lets restored partitions continue beyond gaps in the archive.
    AcceptGaps {
        /// The partitions, each with the end of its last accepted gap. Those that are not being restored are skipped.
        partitions: Vec<(GroupId, i64)>,
    },
    /// Records that a partition has all its records from the archive. Proposed by the partition's leader.
    FinishRestore {
        /// The partition. No effect if it was deleted.
        group: GroupId,
    },
    /// Like [`Command::FinishRestore`], for several partitions. It copies each of their topics once.
    FinishRestores {
        /// The partitions. Deleted ones are skipped.
        groups: Vec<GroupId>,
    },
    /// Records how far the automatic repair of a broker has come. No effect if the broker is not registered.
    SetRepairPhase {
        /// The broker.
        id: BrokerId,
        /// `None`: nothing is left to do.
        phase: Option<RepairPhase>,
    },
    /// Records which object store has the cluster's archive. No effect if one is recorded.
    SetArchiveId {
        /// The last component of the name of the store's marker object.
        id: String,
    },
    /// Stores which transactions the latest recoveries may have split, unless these are checked already.
    RecordTransactionCheck {
        /// The result.
        check: crate::TransactionCheck,
    },
    /// Stores that the leader of a recovered partition aborts a transaction whose outcome is unknown.
    RecordUnknownOutcome {
        /// The partition.
        group: GroupId,
        /// The transaction.
        outcome: crate::UnknownOutcome,
    },
    /// Stores the evictions of consumers for the next coordinator of their groups.
    RecordEvictions {
        /// By group; `None` forgets its eviction.
        changes: BTreeMap<String, Option<crate::ConsumerEviction>>,
    },
    /// Ends the findings and the holds of transaction checks.
    AcknowledgeTransactions {
        /// The checks of later recoveries stay.
        until_ms: i64,
    },
    /// Changes the timelines of the archive.
    ChangeTimelines {
        /// The proposer's timeline. The command has no effect if the cluster has left it.
        current: String,
        /// The change.
        change: TimelineChange,
    },
    /// Lets the cluster follow another one as its standby, or ends that.
    Follow {
        /// The id of the other cluster, from whose archive this one gets everything; `None`: it is promoted.
        cluster: Option<String>,
    },
    /// Keeps a standby from copying while its promotion examines the archive. No effect on another cluster.
    SuspendFollowing {
        /// When the standby continues, unless it has been promoted.
        until_ms: i64,
    },
    /// Promotes a standby whose partitions must abort or leave out some of their last transactions. No effect on another cluster.
    Promote {
        /// The transactions, by partition.
        aborted: Vec<(GroupId, Vec<crate::AbortedAfter>)>,
        /// The partitions' [greatest ends](crate::Restoring::max_end).
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        max_ends: Vec<(GroupId, i64)>,
    },
    /// Changes a cluster link, or one of its topics.
    Link {
        /// The change.
        change: Box<LinkChange>,
    },
    /// Reserves a range of producer ids for one broker to assign.
    AllocateProducerIds {
        /// How many.
        count: u32,
    },
    /// Gives the cluster its admin API key. Only the first such command has an effect.
    SetAdminKey {
        /// The key that the proposer generated or was configured with.
        key: AdminKey,
    },
    /// Adds an API key.
    CreateKey {
        /// With an id that the proposer generated; it also recognises a repeated proposal.
        key: AccessKey,
    },
    /// Changes the credentials of users. If a change is rejected, none is made.
    AlterUsers {
        /// The changes, applied in this order.
        changes: Vec<UserChange>,
        /// Generated by the proposer; the cluster keeps the first one. It yields the salts for logins of
        /// users that do not exist, so that a client cannot tell them from real users.
        hiding_key: HidingKey,
    },
    /// Revokes an API key. No effect if there is none of that id.
    RevokeKey {
        /// Its id.
        id: String,
    },
    /// Adds entries to the access control lists. If one is rejected, none is added. Existing entries stay as
    /// they are.
    CreateAcls {
        /// The entries.
        bindings: Vec<Binding>,
    },
    /// Removes entries from the access control lists. Entries that do not exist are skipped.
    DeleteAcls {
        /// The entries, each as it was created: filters are applied by the proposer.
        bindings: Vec<Binding>,
    },
    /// Records that the cluster's history has the changes of access control entries up to a time.
    ConfirmAclAudit {
        /// The [number of changes](crate::UnauditedAcls::total) at that time.
        total: u64,
        /// The time, in milliseconds since 1970.
        at_ms: i64,
    },
    /// Applies a command that has [subjects](Command::subjects), and reports the values that it replaced. A repeated
    /// proposal reports none.
    Tracked {
        /// The command.
        command: Box<Command>,
    },
    /// Restores the values that a tracked command replaced. Rejected if one of them has changed since.
    Revert {
        /// The values.
        revision: Revision,
    },
    /// Sets and removes quotas of clients. If a change is rejected, none is made.
    AlterQuotas {
        /// The changes, applied in this order.
        changes: Vec<QuotaChange>,
    },
    /// Sets and resets settings of brokers. If a change is rejected, none is made.
    AlterBrokerConfig {
        /// The broker; `None`: all of them.
        broker: Option<BrokerId>,
        /// Values by Kafka's name for the setting of brokers; `None` takes a value away.
        changes: BTreeMap<String, Option<String>>,
    },
    /// Sets and removes settings of a consumer group.
    AlterGroupConfig {
        /// The group id.
        group: String,
        /// Values by the setting's name; `None` removes a value.
        changes: BTreeMap<String, Option<String>>,
    },
    /// Sets and removes settings of a subscription to client metrics.
    AlterClientMetrics {
        /// The subscription's name.
        name: String,
        /// Values by the setting's name; `None` removes a value.
        changes: BTreeMap<String, Option<String>>,
    },
    /// Records what a broker's own configuration contributes to the cluster's policy.
    ReportPolicy {
        /// Which one.
        id: BrokerId,
        /// Its values.
        report: chronik_config::policy::Report,
        /// The settings in force that it cannot follow.
        unmet: BTreeSet<chronik_config::policy::Setting>,
    },
    /// Sets and removes run-time values of node settings. Removing a cluster-wide setting that has no such value
    /// confirms the change that waits for it.
    AlterNodeSettings {
        /// The node; `None`: all nodes.
        node: Option<BrokerId>,
        /// Values by the setting's name in the configuration file; `None` removes a value.
        changes: BTreeMap<String, Option<String>>,
    },
}

/// The replicas that one partition should have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MoveRequest {
    /// The partition.
    pub group: GroupId,
    /// The brokers, the preferred leader first. A broker that holds a replica keeps it, unless the replica is lost.
    pub replicas: Vec<BrokerId>,
    /// Those of `replicas` whose replica is damaged and must be made again under a new Raft node id. No effect while
    /// such a new replica is already being made, so that a repeated proposal does not make another.
    #[serde(default)]
    pub renew: Vec<BrokerId>,
    /// The replicas that the partition had, or was moving to, when this request was planned. If they have
    /// changed since, the request is rejected and must be replanned. `None`: the request holds in any case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Vec<Replica>>,
    /// An operator requests the move: the partition is pinned.
    #[serde(rename = "asked", default, skip_serializing_if = "std::ops::Not::not")]
    pub by_operator: bool,
}

/// The log that a partition continues with after a majority of its replicas was permanently lost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecoverRequest {
    /// The partition.
    pub group: GroupId,
    /// The replica that has the log.
    pub copy: Replica,
    /// The end of that log.
    pub end_offset: i64,
    /// The brokers that should hold the partition afterwards, that of `copy` among them unless the logs are from
    /// snapshots.
    pub replicas: Vec<BrokerId>,
    /// The brokers whose logs are damaged, and given up like lost ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub damaged: Vec<BrokerId>,
    /// The lost replicas whose committed entries are a prefix of that log. Their successors begin with those entries.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reused: Vec<Replica>,
    /// The archived records after the end of that log. The partition restores them before it serves clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restoring: Option<Restoring>,
}

impl MoveRequest {
    /// A move that was planned from the partition's present state, and is rejected if that has changed.
    pub fn planned(partition: &Partition, replicas: Vec<BrokerId>) -> Self {
        let from = Some(partition.target().to_vec());
        Self { group: partition.group, replicas, renew: Vec::new(), from, by_operator: false }
    }

    /// A move that an operator requests, valid whatever state the partition is in.
    pub fn by_operator(group: GroupId, replicas: Vec<BrokerId>) -> Self {
        Self { group, replicas, renew: Vec::new(), from: None, by_operator: true }
    }
}

/// Where the partitions of a new topic go.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Assignment {
    /// Spread over the brokers by [`super::place`].
    Automatic {
        /// Number of partitions, at least 1.
        partitions: i32,
        /// Replicas of each partition, at least 1.
        replication_factor: i16,
    },
    /// The replicas of each partition, its preferred leader first.
    Explicit(Vec<Vec<BrokerId>>),
}

/// What an applied [`Command`] did.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Outcome {
    /// The cluster's id: the proposed one, or the one that was there first.
    ClusterId {
        /// The id in force.
        cluster_id: String,
    },
    /// The cluster is at the feature level that was asked for, or at a newer one.
    LevelRaised {
        /// The level in force.
        level: Level,
    },
    /// The broker is registered.
    BrokerRegistered {
        /// The incarnation of its metadata replica; after a renewal, the one that was allocated.
        incarnation: u32,
    },
    /// The broker's listeners are as described.
    ListenersSet,
    /// The broker's report is part of the policy.
    PolicyReported,
    /// The broker may register, or has already.
    BrokerInvited,
    /// The broker has no invitation (any more).
    InvitationCancelled,
    /// The broker is not a member (any more).
    BrokerRemoved,
    /// The broker is drained, or not, as asked.
    DrainedSet,
    /// The replicas are assigned.
    MovesStarted {
        /// The requested partitions that have to move. In the others only the order of the replicas changed.
        groups: Vec<GroupId>,
    },
    /// The partition's replicas are those of the target.
    MoveFinished,
    /// The moves have been turned back.
    MovesCancelled {
        /// The requested partitions whose moves have been turned back.
        groups: Vec<GroupId>,
    },
    /// What is lost is given up.
    Recovered,
    /// The operation, running.
    OperationStarted(Operation),
    /// The operation, which has ended now or before.
    OperationFinished(Operation),
    /// The topic exists as described.
    TopicCreated(Topic),
    /// The topic is gone; its groups are to be destroyed, or stopped if it was soft-deleted.
    TopicDeleted(Topic),
    /// The topics cannot be undeleted any more; their groups are to be destroyed.
    TopicsForgotten,
    /// Erasures have started or advanced.
    ErasureChanged,
    /// The partition takes records from producers (again).
    PartitionRestored,
    /// The standby's source cluster has changed.
    FollowingChanged,
    /// The phase of the repair is recorded.
    RepairPhaseSet,
    /// The cluster has an archive id.
    ArchiveIdSet,
    /// The evictions of consumers are stored.
    EvictionsRecorded,
    /// The node may upload to the timeline.
    ArchiveClaimed {
        /// The number of its claim.
        number: u64,
    },
    /// The timelines have changed, unless the command was out of date.
    TimelinesChanged,
    /// The link or its topic is as described.
    LinkChanged,
    /// The topic is back; its groups are to be started.
    TopicUndeleted(Topic),
    /// The topic has this many partitions now.
    PartitionsCreated(Topic),
    /// The topic's settings are as described.
    TopicConfigAltered(Topic),
    /// The topic's partitions and settings are as described.
    TopicAltered(Topic),
    /// Producer ids `first .. first + count` belong to the proposer.
    ProducerIds {
        /// The first id of the range.
        first: i64,
        /// How many.
        count: u32,
    },
    /// The admin key in force: the proposed one, or the one there first.
    AdminKey {
        /// The key in force.
        key: AdminKey,
    },
    /// The users log in as described.
    UsersAltered,
    /// The API key is valid.
    KeyCreated,
    /// The API key is not valid (any more).
    KeyRevoked,
    /// The entries are in the access control lists.
    AclsCreated,
    /// The entries are not in the access control lists (any more).
    AclsDeleted,
    /// The changes count as audited.
    AclAuditConfirmed,
    /// The tracked command was applied.
    Tracked {
        /// Its own outcome.
        outcome: Box<Outcome>,
        /// The subjects that it changed.
        revisions: Vec<Revision>,
    },
    /// The quotas are as described.
    QuotasAltered,
    /// The settings of a broker, or of all, were changed.
    BrokerConfigAltered {
        /// What is set there now.
        values: BTreeMap<String, String>,
    },
    /// A subscription to client metrics was changed.
    ClientMetricsAltered,
    /// The settings of a consumer group were changed.
    GroupConfigAltered {
        /// All its values after the change.
        values: BTreeMap<String, String>,
    },
    /// The run-time values of a node's settings, or those for all nodes, were changed.
    NodeSettingsAltered {
        /// All values that were set there before.
        previous: BTreeMap<String, String>,
    },
}
