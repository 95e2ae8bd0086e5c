//! The feature level of the cluster: which commands may be written to the metadata log.
//!
//! A node that does not know a command, or that applies it differently from the others, has different metadata from
//! then on. New commands therefore wait until every registered broker knows them. Brokers register the levels that
//! they know, the image has the level in force, and [`level_of`] returns the level that a command needs.
//!
//! Must never: go down, or assign a new feature to a level that older builds already support.

use chronik_sasl::UserChange;
use chronik_util::VersionRange;

use super::broker::Standing;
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

/// The levels that this build knows. It replays the entries of every level, and serves from [`MIN_SERVING_LEVEL`] on.
///
/// Level 20: the metadata records fences, accepted gaps of the archive, held transactional ids, evicted consumers and the
/// ACLs that a link revokes. An erasure can be repeated, and no registration retires a directory that a partition needs.
/// The cluster has one policy ([`Command::ReportPolicy`]), and stops copying exposed topics ([`Command::MarkExposed`]).
/// A member can take the addresses of one that is down ([`Standing::Relocated`]). Restores finish their partitions in
/// batches ([`Command::FinishRestores`]). The policy can enable the schema registry. The metadata records which ACL
/// entries have changed since a topic was deleted, and which changes the audit log may lack ([`Command::ConfirmAclAudit`]).
pub const LEVELS: VersionRange = VersionRange { oldest: FIRST_LEVEL, newest: 20 };

/// The level from which the metadata records fences, accepted gaps, holds and the other safeguards against a loss.
pub const SAFEGUARD_LEVEL: Level = 20;
/// The newest level of the previous release. Below it, a node runs only the metadata group, so no code outside this crate
/// checks for this level or an older one.
pub const MIN_SERVING_LEVEL: Level = 19;

// The older levels at which the effect of a command has changed. Stored logs have entries from before them.

/// The level from which the archive has timelines, and the metadata records rollbacks and clones.
pub(crate) const TIMELINE_LEVEL: Level = 19;
/// The level from which assignments at creation are pins, and the controller corrects all other placements.
pub(crate) const PLACEMENT_LEVEL: Level = 17;
/// The level from which a recovery records the first offset that new records get.
pub(crate) const REUSED_OFFSETS_LEVEL: Level = 16;
/// The level from which the controller can repair the cluster automatically.
pub(crate) const REPAIR_LEVEL: Level = 15;
/// The level from which time limits hold at any write rate, and deleted topics can be erased.
pub(crate) const EXPIRY_LEVEL: Level = 14;
/// The level from which every node can read the records and control entries of share groups.
pub(crate) const SHARE_GROUPS_LEVEL: Level = 15;
/// The level from which links can use credentials on the nodes, map principals and exclude linked topics.
pub(crate) const MANAGED_SOURCE_LEVEL: Level = 14;
/// The level from which a broker can give up replicas and keep its data directory.
pub(crate) const RENEWAL_LEVEL: Level = 16;
/// The level from which on the second replica varies among the new partitions of a leader.
pub(crate) const SUCCESSOR_LEVEL: Level = 13;
/// The level from which links can tier their topics, and these can be restored, resumed and attached again.
pub(crate) const RELINK_LEVEL: Level = 14;
/// The level that introduced [`Command::Recover`].
pub(crate) const RECOVERY_LEVEL: Level = 2;
/// The level from which producer ids begin at a number that depends on the cluster id.
pub(crate) const PRODUCER_IDS_LEVEL: Level = 11;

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
    if is_new { MANAGED_SOURCE_LEVEL } else { 13 }
}

/// Returns the level that a command needs: that of the command itself, or of the newest feature that it uses.
///
/// The result for a released level must never change, because it is checked again when an entry is applied. For example,
/// an old release logged a topic with a setting of a later level, and then rejected it. A replay must do the same.
///
/// Every field is named, so that the compiler demands a decision when a field is added. It cannot do so for the
/// fields of nested types (a move, an operation, a key), nor when an old command gets a new effect: these need an
/// entry here as well.
pub fn level_of(command: &Command) -> Level {
    match command {
        // Builds before this level take it for an ordinary topic.
        Command::CreateTopic { name, .. } if name == CLUSTER_HISTORY => 5,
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
                9
            } else {
                RECOVERY_LEVEL
            }
        }
        Command::AlterUsers { changes, hiding_key: _ } => {
            changes.iter().map(level_of_user_change).max().unwrap_or(3)
        }
        Command::SetListeners { id: _, listeners: _ }
        | Command::CreateAcls { bindings: _ }
        | Command::DeleteAcls { bindings: _ } => 3,
        Command::CreateKey { key } if key.principal.is_some() => 19,
        Command::CreateKey { key } if key.expires_at_ms.is_some() => 18,
        Command::CreateKey { key } if !key.allow.is_empty() => 12,
        Command::Tracked { command } => level_of(command).max(12),
        Command::Revert { revision } => revision.inverse().map_or(12, |inverse| level_of(&inverse).max(12)),
        Command::AlterQuotas { changes: _ } => 4,
        Command::AlterBrokerConfig { changes, broker: _ } => {
            let is_new = |(name, value): (&String, &Option<String>)| {
                THROTTLES.contains(&name.as_str())
                    || (name == "message.max.bytes" && value.as_deref().is_some_and(is_above_limit))
            };
            if changes.iter().any(is_new) { 11 } else { 10 }
        }
        Command::AlterGroupConfig { group: _, changes: _ }
        | Command::AlterNodeSettings { node: _, changes: _ } => 12,
        Command::NoteProgress { id: _, progress: _ } => 6,
        Command::SetTopicAside { id: _, now_ms: _ }
        | Command::ForgetTopics { topics: _ }
        | Command::UndeleteTopic { id: _, name: _ } => 7,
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
                    11
                } else if follows {
                    9
                } else {
                    8
                },
            )
        }
        Command::FinishMove { read_replicas, .. } if !read_replicas.is_empty() => 13,
        Command::SetReadReplicas { changes: _ } => 13,
        Command::EraseTopics { topics: _ }
        | Command::ConfirmErasure { topics: _, broker: _, unverified: _ } => EXPIRY_LEVEL,
        Command::Link { change } => level_of_link_change(change),
        Command::SetRepairPhase { id: _, phase: _ } => REPAIR_LEVEL,
        Command::RenewBroker { id: _, directory_id: _, replaces: _, renewal: _ } => RENEWAL_LEVEL,
        Command::RemoveInitialVoter { id: _, directory_id: _ } => PLACEMENT_LEVEL,
        Command::SetArchiveId { id: _ } | Command::AlterClientMetrics { name: _, changes: _ } => 14,
        Command::RecordTransactionCheck { check } if check.needs_acknowledgement => SAFEGUARD_LEVEL,
        Command::Promote { max_ends, .. } if !max_ends.is_empty() => SAFEGUARD_LEVEL,
        Command::RecordUnknownOutcome { group: _, outcome: _ }
        | Command::RecordEvictions { changes: _ }
        | Command::ReportPolicy { id: _, report: _, unmet: _ }
        | Command::RegisterBroker { standing: Standing::Relocated, .. }
        | Command::AcceptExposure
        | Command::ConfirmAclAudit { total: _, at_ms: _ }
        | Command::MarkExposed { partitions: _ }
        | Command::AcceptGaps { partitions: _ }
        | Command::FinishRestores { groups: _ }
        | Command::SuspendFollowing { until_ms: _ }
        | Command::ChangeTimelines { change: TimelineChange::Fence(_) | TimelineChange::Lift(_), .. }
        | Command::AcknowledgeTransactions { until_ms: _ } => SAFEGUARD_LEVEL,
        Command::ChangeTimelines { current: _, change: _ }
        | Command::Promote { aborted: _, max_ends: _ }
        | Command::RecordTransactionCheck { check: _ } => TIMELINE_LEVEL,
        Command::Follow { cluster: _ } => 9,
        Command::FinishRestore { group: _ } => 8,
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

/// Builds before level 5 would ignore the previous password that a credential keeps.
fn level_of_user_change(change: &UserChange) -> Level {
    match change {
        UserChange::Set { credential, user: _ } if credential.has_previous() => 5,
        UserChange::Set { credential: _, user: _ } | UserChange::Remove { user: _, mechanism: _ } => 3,
    }
}

/// The topic settings that level 10 brought.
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
        CLEANUP_POLICY if is_compacted(value) => 10,
        CLEANUP_POLICY if value.is_empty() => 10,
        COMPRESSION_TYPE if value != PRODUCER => 10,
        TIMESTAMP_TYPE if value != CREATE_TIME => 10,
        RETENTION_BYTES if value.parse::<i64>().is_ok_and(|bytes| bytes < -1) => 10,
        MAX_MESSAGE_BYTES if is_above_limit(value) => 11,
        LEADER_RACKS => 15,
        MAX_TIMESTAMP_AHEAD => 2,
        READ_REPLICA_RACKS => 13,
        REMOTE_STORAGE_ENABLE | LOCAL_RETENTION_MS | LOCAL_RETENTION_BYTES => 9,
        name if NEW_SETTINGS.contains(&name) => 10,
        _ => FIRST_LEVEL,
    };
    settings.map(level).max().unwrap_or(FIRST_LEVEL)
}
