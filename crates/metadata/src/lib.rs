//! The metadata group's state machine: which brokers, topics, partitions and
//! settings the cluster has agreed on.
//!
//! Everything here is pure. A [`Command`] is applied to a [`MetadataImage`] in log order on every broker, and
//! must give the same image and [`Outcome`] everywhere: no clock, randomness, I/O or liveness. The proposer
//! puts random values (topic ids, keys) and current state (which brokers are down) into the command.
//!
//! Partition leaders and ISRs are not stored here. They belong to each partition's own Raft group.

mod apply;
mod broker;
mod change_log;
mod client_metrics;
mod command;
mod deleted;
mod erasure;
mod error;
mod evictions;
mod group_config;
mod image;
mod key;
mod leader_racks;
mod level;
mod limits;
pub mod link;
pub mod name_pattern;
mod node_settings;
mod operation;
mod partition;
mod placement;
mod policy;
mod producer_ids;
mod racks;
mod read_replicas;
mod repair;
mod revision;
mod snapshot;
mod snapshot_recovery;
pub mod timelines;
mod topic_config;
mod topic_name;
mod topic_selection;
mod transaction_checks;
mod unaudited_acls;
mod user;

#[cfg(test)]
mod tests;

pub use apply::{MAX_ACLS, MAX_PARTITIONS_PER_TOPIC, MAX_QUOTAS, check_acl};
pub use broker::{Broker, BrokerId, Endpoints, FIRST_INCARNATION, Renewal, Standing};
pub use command::{Assignment, Command, MoveRequest, Outcome, RecoverRequest};
pub use deleted::{DeletedTopic, KeptGroups};
pub use erasure::{Erasure, TopicTombstone};
pub use error::{MetadataError, listed, named_nodes};
pub use evictions::ConsumerEviction;
pub use group_config::group_overrides;
pub use image::{AclEntries, AclVersion, AdminKey, MetadataImage, PartitionRef, Topic};
pub use key::{AccessKey, FIRST_KEY, MAX_KEYS};
pub use level::{FIRST_LEVEL, LEVELS, Level, MIN_SERVING_LEVEL, SAFEGUARD_LEVEL, level_of};
pub use node_settings::NodeSettings;
pub use operation::{FailureReason, Operation, OperationKind, OperationResult, OperationState, Progress};
pub use partition::{
    AbortedAfter, FIRST_PARTITION_GROUP, GroupId, METADATA_GROUP, Move, Partition, Recovery, Replica,
    Restoring, brokers_of,
};
pub use placement::{Candidate, Load, place};
pub use policy::{Divergence, Policy};
pub use producer_ids::ProducerIdRange;
pub use racks::RackLayout;
pub use read_replicas::ReadReplicaRequest;
pub use repair::RepairPhase;
pub use revision::{Revision, Subject};
pub use snapshot::level_of_snapshot;
pub use snapshot_recovery::{RestoredBroker, SnapshotRecovery};
pub use topic_config::{
    BrokerSettings, Compaction, ConfigEntry, ConfigError, ConfigSource, DEAD_LETTERS_ENABLE, DynamicDefaults,
    Effect, Incoming, LEADER_RACKS, MAX_MESSAGE_BYTES_LIMIT, READ_REPLICA_RACKS, REMOTE_STORAGE_ENABLE,
    Synonym, THROTTLES, TopicDefaults, built_in, check_compaction_lags, compaction, default_names,
    defaulted_by, deletes_records, describe, describe_defaults, effect, incoming, is_tiered, leader_racks,
    local_retention_bytes, local_retention_ms, max_message_bytes, min_insync_among, min_insync_replicas,
    read_racks, retention_bytes, retention_ms, segment_ms, setting_names, tidy, validate_config,
};
pub use topic_name::{
    CLUSTER_HISTORY, CONSUMER_OFFSETS, SCHEMAS, SHARE_GROUP_STATE, SHARE_GROUP_STATE_ID, TRANSACTION_STATE,
    is_internal,
};
pub use topic_selection::TopicSelection;
pub use transaction_checks::{LOSS_REPORTED_MS, Rewind, TransactionCheck, UnknownOutcome};
pub use unaudited_acls::UnauditedAcls;
pub use user::{HidingKey, MAX_USERS};
