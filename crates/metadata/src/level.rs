//! The feature level of the cluster: which commands may be written to the metadata log.
//!
//! A node that does not know a command, or that applies it differently from the others, has different metadata from
//! then on. New commands therefore wait until every registered broker knows them. Brokers register the levels that
//! they know, the image has the level in force, and [`level_of`] returns the level that a command needs.
//!
//! Must never: go down, or assign a new feature to a level that older builds already support.

use chronik_sasl::UserChange;
use chronik_util::VersionRange;

use super::command::Command;
use super::link::LinkChange;
use super::timelines::TimelineChange;
use super::topic_config::{
    CLEANUP_POLICY, COMPRESSION_TYPE, CREATE_TIME, LEADER_RACKS, LOCAL_RETENTION_BYTES, LOCAL_RETENTION_MS,
    MAX_MESSAGE_BYTES, MAX_MESSAGE_BYTES_LIMIT, MAX_TIMESTAMP_AHEAD, PRODUCER, READ_REPLICA_RACKS,
    REMOTE_STORAGE_ENABLE, RETENTION_BYTES, THROTTLES, TIMESTAMP_TYPE, is_compacted,
};
use super::topic_name::{CLUSTER_HISTORY, SHARE_GROUP_STATE_ID};

/// A feature level.
pub type Level = u32;

/// The level of the first build that had levels. Every command that is older than levels belongs to it.
pub const FIRST_LEVEL: Level = 1;

/// The levels that this build knows.
///
/// 2: topics can have the setting `message.timestamp.after.max.ms`; partitions can be recovered ([`Command::Recover`]).
/// 3: brokers can have further listeners ([`Command::SetListeners`]); there are users ([`Command::AlterUsers`]) and access control
/// lists ([`Command::CreateAcls`]).
/// 4: clients can have quotas ([`Command::AlterQuotas`]).
/// 5: there is a topic of the cluster's history ([`CLUSTER_HISTORY`]); the password that a user had before can count for a while
/// (`previous` in [`chronik_sasl::ScramCredential`]).
/// 6: a cancelled operation says how far it came ([`Command::NoteProgress`]).
/// 7: deleted topics can be undeleted ([`Command::UndeleteTopic`]).
/// 8: topics can be restored from an archive ([`Command::RestoreTopic`]).
/// 9: old records of a topic can be in the object store alone (`remote.storage.enable`); deleted records can be undeleted; a
/// cluster can follow another one ([`Command::Follow`]); partitions are recovered with what the archive has.
/// 10: topics can be compacted (`cleanup.policy`), and have every setting that Kafka knows; their defaults can be changed at run
/// time ([`Command::AlterBrokerConfig`]); partitions know transactions.
/// 11: every leader corrects the timestamp in batch headers, and partitions record from which offset on; offset records have
/// version 3; `max.message.bytes` can be any number; replication throttles can be set on brokers; compacted logs have a
/// rewritten prefix, and a compacted copy in the archive; producer ids differ from those of other clusters.
/// 12: node settings can be changed at run time ([`Command::AlterNodeSettings`]); API keys can have rights to records,
/// and leaders read records for the admin API; changes report the values that they replace ([`Command::Tracked`]), and
/// can be undone ([`Command::Revert`]); `__consumer_offsets` can have groups of the consumer protocol, and groups can have
/// settings ([`Command::AlterGroupConfig`]).
/// 13: topics can have read replicas ([`Command::SetReadReplicas`]), and can be copied from another cluster over a link
/// ([`Command::Link`]); the second replica varies among the new partitions of a leader.
/// 14: there are subscriptions to client metrics ([`Command::AlterClientMetrics`]);
/// links can use credentials on the nodes, map principals, and stop copying excluded topics;
/// time limits hold at any write rate; an undo brings deleted records back; permanently deleted topics are
/// remembered, and can be erased ([`Command::EraseTopics`]); leaders can expire idle producers.
/// Linked topics stay linked in a restore, and promoted ones can be attached again.
/// The store of the archive is recorded ([`Command::SetArchiveId`]).
/// 15: the controller can repair the cluster automatically.
/// Clients can use share groups.
/// Slow nodes are demoted, and topics can prefer racks for their leaders (`leader.preferred.racks`).
/// 16: dead letters are written with a principal's rights; a recovery records the first offset that it uses again.
/// A partition's clock no longer depends on the timestamps of its records.
/// A broker that has lost acknowledged writes gets a new incarnation ([`Command::RenewBroker`]), and a partition can be
/// recovered from the log of a lost replica.
/// 17: each topic is spread over the brokers by itself, an assignment at creation pins its partitions, and a rebalance
/// of leaders keeps the pins. The controller corrects placements, and an initial voter that has never registered can be
/// removed ([`Command::RemoveInitialVoter`]).
/// 18: nodes sort old records by partition, into segments of format version 5.
/// API keys can expire, and every node records the last uses of topics, users and keys.
/// A share partition can list more discarded records, and leaders report the records that wait for a member.
/// `__consumer_offsets` can have Streams groups.
///
/// Level 19: the archive has timelines, and the metadata records rollbacks and clones. A WAL checkpoint can refer to
/// states in earlier files. Batches in dead-letter topics name their author, and lists of discarded records have an id.
/// API keys can be bound to a Kafka principal.
///
/// Level 20: the metadata records fences, accepted gaps of the archive, held transactional ids, evicted consumers and the
/// ACLs that a link revokes. An erasure can be repeated, and no registration retires a directory that a partition needs.
/// The cluster has one policy ([`Command::ReportPolicy`]).
pub const LEVELS: VersionRange = VersionRange { oldest: FIRST_LEVEL, newest: 20 };

/// The level from which the metadata records fences, accepted gaps, holds and the other safeguards against a loss.
pub const SAFEGUARD_LEVEL: Level = 20;
/// The level from which a WAL checkpoint can refer to states in earlier files.
pub const STATE_REFERENCE_LEVEL: Level = 19;
/// The level from which the archive has timelines, and the metadata records rollbacks and clones.
pub const TIMELINE_LEVEL: Level = 19;
/// The level from which every coordinator knows an operator's request to delete the offsets of one topic.
pub const OFFSET_DELETION_LEVEL: Level = 19;
/// The level from which dead letters have an identity, and leaders export and import whole share states.
pub const LETTER_IDENTITY_LEVEL: Level = 19;
/// The level from which every node records the last uses of topics, users and keys.
pub const USAGE_LEVEL: Level = 18;
/// The level from which every node reads long lists of discarded records, and knows the requests about single offsets
/// and waiting records of share partitions.
pub const JOB_QUEUE_LEVEL: Level = 18;
/// The level from which every coordinator can load Streams groups.
pub const STREAMS_GROUPS_LEVEL: Level = 18;
/// The level from which every node limits a bound caller of the admin API to the ACLs of its principal.
pub const BOUND_KEY_LEVEL: Level = 19;
/// The level from which every node rejects an expired API key.
const KEY_EXPIRY_LEVEL: Level = 18;
/// The level from which nodes write segments that older versions cannot read.
pub const SORTING_LEVEL: Level = 18;
/// The level from which assignments at creation are pins, and the controller corrects all other placements.
pub const PLACEMENT_LEVEL: Level = 17;
/// The level from which every node reports its agreed time, and only leaders expire producers.
pub const AGREED_TIME_LEVEL: Level = 16;
/// The level from which the settings of a group name the principal that has configured its dead letters.
pub(super) const DEAD_LETTER_OWNER_LEVEL: Level = 16;
/// The level from which a recovery records the first offset that new records get.
pub(super) const REUSED_OFFSETS_LEVEL: Level = 16;
/// The level from which the controller can repair the cluster automatically.
pub const REPAIR_LEVEL: Level = 15;
/// The level from which the metadata records which store has the archive.
pub const ARCHIVE_ID_LEVEL: Level = 14;
/// The level from which time limits hold at any write rate, and deleted topics can be erased.
pub const EXPIRY_LEVEL: Level = 14;
/// The level from which every node can read the records and control entries of share groups.
pub const SHARE_GROUPS_LEVEL: Level = 15;
/// The level from which a leader can expire idle producers.
pub const PRODUCER_EXPIRY_LEVEL: Level = 14;
/// The level that introduced subscriptions to client metrics.
const CLIENT_METRICS_LEVEL: Level = 14;
/// The level from which links can use credentials on the nodes, map principals and exclude linked topics.
pub(crate) const MANAGED_SOURCE_LEVEL: Level = 14;
/// The level from which every node keeps leaderships away from a demoted node.
pub const DEMOTION_LEVEL: Level = 15;
/// The level from which topics can prefer racks for their leaders.
const LEADER_RACKS_LEVEL: Level = 15;
/// The level from which a broker can give up replicas and keep its data directory.
pub const RENEWAL_LEVEL: Level = 16;
/// The level that introduced read replicas.
const READ_REPLICA_LEVEL: Level = 13;
/// The level from which on the second replica varies among the new partitions of a leader.
pub(crate) const SUCCESSOR_LEVEL: Level = 13;
/// The level from which links can tier their topics, and these can be restored, resumed and attached again.
pub const RELINK_LEVEL: Level = 14;
/// The level that introduced cluster links.
pub const LINK_LEVEL: Level = 13;
/// The level that introduced the rights of API keys, and the calls that read records for the admin API.
pub const RECORD_ACCESS_LEVEL: Level = 12;
/// The level that introduced [`Command::Recover`].
pub(super) const RECOVERY_LEVEL: Level = 2;
/// The level that introduced listeners, users and access control lists.
pub const ACCESS_LEVEL: Level = 3;
/// The level that introduced quotas.
pub(super) const QUOTA_LEVEL: Level = 4;
/// The level that introduced users with two passwords.
pub(super) const TWO_PASSWORDS_LEVEL: Level = 5;
/// The level that introduced the topic of the cluster's history.
pub const HISTORY_LEVEL: Level = 5;
/// The level that introduced the progress of cancelled operations.
pub const PROGRESS_LEVEL: Level = 6;
/// The level that introduced deleted topics that can be undeleted.
pub const UNDELETE_LEVEL: Level = 7;
/// The level that introduced topics that are restored from an archive.
pub(super) const RESTORE_LEVEL: Level = 8;
/// The level that introduced tiered topics.
pub(super) const TIERING_LEVEL: Level = 9;
/// The level that introduced deleted records that can be undeleted.
pub const UNDELETE_RECORDS_LEVEL: Level = 9;
/// The level that introduced recoveries with what the archive has.
pub const RECOVER_FROM_ARCHIVE_LEVEL: Level = 9;
/// The level that introduced compacted topics.
pub const COMPACTION_LEVEL: Level = 10;
/// The level that introduced all of Kafka's topic settings, and settings of brokers at run time.
const SETTINGS_LEVEL: Level = 10;
/// The level that introduced transactions.
pub const TRANSACTION_LEVEL: Level = 10;
/// The level from which the metadata and the group coordinators report the values that a change replaces.
pub const REVISION_LEVEL: Level = 12;
/// The level that introduced standby clusters.
pub(super) const STANDBY_LEVEL: Level = 9;
/// The level from which every leader corrects the timestamp in batch headers.
pub const VALIDATION_LEVEL: Level = 11;
/// The level from which every coordinator finds the topic id in offset records of version 3.
pub const OFFSET_RECORD_LEVEL: Level = 11;
/// The level from which every coordinator can load groups of the consumer protocol.
pub const CONSUMER_PROTOCOL_LEVEL: Level = 12;
/// The level that introduced the compacted prefix of a log.
pub const PREFIX_LEVEL: Level = 11;
/// The level that introduced compacted copies in the archive.
pub const COMPACTED_COPY_LEVEL: Level = 11;
/// The level from which producer ids begin at a number that depends on the cluster id.
pub(super) const PRODUCER_IDS_LEVEL: Level = 11;
/// The level that introduced `max.message.bytes` above [`MAX_MESSAGE_BYTES_LIMIT`], and replication throttles
/// on brokers.
const WIDER_SETTINGS_LEVEL: Level = 11;
/// The level that introduced node settings at run time.
const NODE_SETTINGS_LEVEL: Level = 12;

/// The levels of a broker that registered without naming any.
pub(super) fn first_level_only() -> VersionRange {
    VersionRange::only(FIRST_LEVEL)
}

pub(super) fn first_level() -> Level {
    FIRST_LEVEL
}

fn level_of_link_change(change: &LinkChange) -> Level {
    let (connection, options) = match change {
        LinkChange::Create(link) => (Some(&link.connection), Some(&link.options)),
        LinkChange::Alter(_, connection, options) => (connection.as_ref(), options.as_ref()),
        _ => (None, None),
    };
    let is_new = connection.is_some_and(|it| it.credentials.is_some())
        || options.is_some_and(|it| !it.principals.is_empty());
    if is_new { MANAGED_SOURCE_LEVEL } else { LINK_LEVEL }
}

/// Returns the level that a command needs: that of the command itself, or of the newest feature that it uses.
///
/// Every field is named, so that the compiler demands a decision when a field is added. It cannot do so for the
/// fields of nested types (a move, an operation, a key), nor when an old command gets a new effect: these need an
/// entry here as well.
pub fn level_of(command: &Command) -> Level {
    match command {
        // Builds before this level take it for an ordinary topic.
        Command::CreateTopic { name, .. } if name == CLUSTER_HISTORY => HISTORY_LEVEL,
        Command::CreateTopic { id, .. } if *id == SHARE_GROUP_STATE_ID => SHARE_GROUPS_LEVEL,
        Command::CreateTopic { config, name: _, id: _, assignment: _, unavailable: _ } => {
            level_of_settings(config.iter().map(|(name, value)| (name, value.as_str())))
        }
        Command::AlterTopicConfig { changes, topic: _ }
        | Command::AlterTopic { changes, topic: _, total: _, unavailable: _ } => {
            // Every build takes settings away that it does not know.
            level_of_settings(changes.iter().filter_map(|(name, value)| Some((name, value.as_deref()?))))
        }
        Command::Recover { partitions, lost: _, metadata_from: _, now_ms: _ } => {
            let is_restored = partitions.iter().any(|request| request.restoring.is_some());
            let aborts = partitions.iter().flat_map(|it| &it.restoring).any(|it| !it.aborted.is_empty());
            if aborts || partitions.iter().any(|request| !request.reused.is_empty()) {
                TIMELINE_LEVEL
            } else if is_restored {
                RECOVER_FROM_ARCHIVE_LEVEL
            } else {
                RECOVERY_LEVEL
            }
        }
        Command::AlterUsers { changes, hiding_key: _ } => {
            changes.iter().map(level_of_user_change).max().unwrap_or(ACCESS_LEVEL)
        }
        Command::SetListeners { id: _, listeners: _ }
        | Command::CreateAcls { bindings: _ }
        | Command::DeleteAcls { bindings: _ } => ACCESS_LEVEL,
        Command::CreateKey { key } if key.principal.is_some() => BOUND_KEY_LEVEL,
        Command::CreateKey { key } if key.expires_at_ms.is_some() => KEY_EXPIRY_LEVEL,
        Command::CreateKey { key } if !key.allow.is_empty() => RECORD_ACCESS_LEVEL,
        Command::Tracked { command } => level_of(command).max(REVISION_LEVEL),
        Command::Revert { revision } => {
            revision.inverse().map_or(REVISION_LEVEL, |inverse| level_of(&inverse).max(REVISION_LEVEL))
        }
        Command::AlterQuotas { changes: _ } => QUOTA_LEVEL,
        Command::AlterBrokerConfig { changes, broker: _ } => {
            let is_new = |(name, value): (&String, &Option<String>)| {
                THROTTLES.contains(&name.as_str())
                    || (name == "message.max.bytes" && value.as_deref().is_some_and(is_above_limit))
            };
            if changes.iter().any(is_new) { WIDER_SETTINGS_LEVEL } else { SETTINGS_LEVEL }
        }
        Command::AlterClientMetrics { name: _, changes: _ } => CLIENT_METRICS_LEVEL,
        Command::AlterGroupConfig { group: _, changes: _ } => CONSUMER_PROTOCOL_LEVEL,
        Command::AlterNodeSettings { node: _, changes: _ } => NODE_SETTINGS_LEVEL,
        Command::NoteProgress { id: _, progress: _ } => PROGRESS_LEVEL,
        Command::SetTopicAside { id: _, now_ms: _ }
        | Command::ForgetTopics { topics: _ }
        | Command::UndeleteTopic { id: _, name: _ } => UNDELETE_LEVEL,
        Command::RestoreTopic { partitions, .. }
            if partitions.iter().any(|from| !from.aborted.is_empty()) =>
        {
            TIMELINE_LEVEL
        }
        Command::RestoreTopic { partitions, .. } if partitions.iter().any(|from| from.at_ms.is_some()) => {
            SHARE_GROUPS_LEVEL
        }
        Command::RestoreTopic { origin: Some(_), .. } => RELINK_LEVEL,
        Command::Link { change } if change.needs_safeguard_level() => SAFEGUARD_LEVEL,
        Command::Link { change } if change.needs_timeline_level() => TIMELINE_LEVEL,
        Command::Link { change } if change.needs_relink_level() => RELINK_LEVEL,
        Command::RestoreTopic {
            config,
            origin: None,
            partitions,
            name: _,
            id: _,
            replication_factor: _,
            unavailable: _,
        } => {
            let follows = partitions.iter().any(|from| from.follows);
            level_of_settings(config.iter().map(|(name, value)| (name, value.as_str()))).max(
                if partitions.iter().any(|from| from.copy_ms.is_some()) {
                    COMPACTED_COPY_LEVEL
                } else if follows {
                    STANDBY_LEVEL
                } else {
                    RESTORE_LEVEL
                },
            )
        }
        Command::FinishMove { read_replicas, .. } if !read_replicas.is_empty() => READ_REPLICA_LEVEL,
        Command::SetReadReplicas { changes: _ } => READ_REPLICA_LEVEL,
        Command::EraseTopics { topics: _ }
        | Command::ConfirmErasure { topics: _, broker: _, unverified: _ } => EXPIRY_LEVEL,
        Command::Link { change } => level_of_link_change(change),
        Command::SetRepairPhase { id: _, phase: _ } => REPAIR_LEVEL,
        Command::RenewBroker { id: _, directory_id: _, replaces: _, renewal: _ } => RENEWAL_LEVEL,
        Command::RemoveInitialVoter { id: _, directory_id: _ } => PLACEMENT_LEVEL,
        Command::SetArchiveId { id: _ } => ARCHIVE_ID_LEVEL,
        Command::RecordTransactionCheck { check } if check.needs_acknowledgement => SAFEGUARD_LEVEL,
        Command::Promote { max_ends, .. } if !max_ends.is_empty() => SAFEGUARD_LEVEL,
        Command::RecordUnknownOutcome { group: _, outcome: _ }
        | Command::RecordEvictions { changes: _ }
        | Command::ReportPolicy { id: _, report: _, unmet: _ }
        | Command::AcceptExposure
        | Command::AcceptGaps { partitions: _ }
        | Command::SuspendFollowing { until_ms: _ }
        | Command::ChangeTimelines { change: TimelineChange::Fence(_) | TimelineChange::Lift(_), .. }
        | Command::AcknowledgeTransactions { until_ms: _ } => SAFEGUARD_LEVEL,
        Command::ChangeTimelines { current: _, change: _ }
        | Command::Promote { aborted: _, max_ends: _ }
        | Command::RecordTransactionCheck { check: _ } => TIMELINE_LEVEL,
        Command::Follow { cluster: _ } => STANDBY_LEVEL,
        Command::FinishRestore { group: _ } => RESTORE_LEVEL,
        Command::SetClusterId { cluster_id: _, level: _ }
        | Command::RaiseLevel { level: _ }
        | Command::RegisterBroker {
            id: _,
            directory_id: _,
            endpoints: _,
            rack: _,
            version: _,
            levels: _,
            standing: _,
        }
        | Command::InviteBroker { id: _, endpoints: _ }
        | Command::CancelInvitation { id: _ }
        | Command::RemoveBroker { id: _ }
        | Command::SetDrained { id: _, drained: _ }
        | Command::MoveReplicas { moves: _ }
        | Command::FinishMove { group: _, target: _, read_replicas: _ }
        | Command::CancelMoves { groups: _, by_operator: _ }
        | Command::StartOperation { kind: _, now_ms: _, partitions: _, by_operator: _ }
        | Command::FinishOperation { id: _, result: _, now_ms: _ }
        | Command::DeleteTopic { id: _ }
        | Command::CreatePartitions { topic: _, total: _, replicas: _, unavailable: _ }
        | Command::AllocateProducerIds { count: _ }
        | Command::SetAdminKey { key: _ }
        | Command::CreateKey { key: _ }
        | Command::RevokeKey { id: _ } => FIRST_LEVEL,
    }
}

/// Builds before `TWO_PASSWORDS_LEVEL` would ignore the previous password that a credential keeps.
fn level_of_user_change(change: &UserChange) -> Level {
    match change {
        UserChange::Set { credential, user: _ } if credential.has_previous() => TWO_PASSWORDS_LEVEL,
        UserChange::Set { credential: _, user: _ } | UserChange::Remove { user: _, mechanism: _ } => {
            ACCESS_LEVEL
        }
    }
}

/// The topic settings that [`SETTINGS_LEVEL`] brought.
const NEW_SETTINGS: [&str; 12] = [
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.zstd.level",
    "errors.deadletterqueue.group.enable",
    "follower.replication.throttled.replicas",
    "leader.replication.throttled.replicas",
    "max.decompressed.message.bytes",
    "message.timestamp.before.max.ms",
    "remote.copy.lag.bytes",
    "remote.copy.lag.ms",
    "remote.log.copy.disable",
    "remote.log.delete.on.disable",
];

fn is_above_limit(max_message_bytes: &str) -> bool {
    max_message_bytes.trim().parse::<i32>().is_ok_and(|bytes| bytes > MAX_MESSAGE_BYTES_LIMIT)
}

/// Returns the level that introduced the newest of these topic settings, or of their values. Older builds
/// reject them.
fn level_of_settings<'a>(settings: impl Iterator<Item = (&'a String, &'a str)>) -> Level {
    let level = |(name, value): (&String, &str)| match name.as_str() {
        CLEANUP_POLICY if is_compacted(value) => COMPACTION_LEVEL,
        CLEANUP_POLICY if value.is_empty() => SETTINGS_LEVEL,
        COMPRESSION_TYPE if value != PRODUCER => SETTINGS_LEVEL,
        TIMESTAMP_TYPE if value != CREATE_TIME => SETTINGS_LEVEL,
        RETENTION_BYTES if value.parse::<i64>().is_ok_and(|bytes| bytes < -1) => SETTINGS_LEVEL,
        MAX_MESSAGE_BYTES if is_above_limit(value) => WIDER_SETTINGS_LEVEL,
        LEADER_RACKS => LEADER_RACKS_LEVEL,
        MAX_TIMESTAMP_AHEAD => 2,
        READ_REPLICA_RACKS => READ_REPLICA_LEVEL,
        REMOTE_STORAGE_ENABLE | LOCAL_RETENTION_MS | LOCAL_RETENTION_BYTES => TIERING_LEVEL,
        name if NEW_SETTINGS.contains(&name) => SETTINGS_LEVEL,
        _ => FIRST_LEVEL,
    };
    settings.map(level).max().unwrap_or(FIRST_LEVEL)
}
