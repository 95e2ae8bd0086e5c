//! The consumer-group coordinator: group membership and committed offsets, kept in
//! `__consumer_offsets` in Kafka's own record formats.
//!
//! There are three layers, the lowest one first; none of them knows those above it:
//!
//! - [`group`] is one group of the classic protocol as a pure state machine, [`consumer`] one of the consumer protocol,
//!   [`share`] a share group, and [`streams`] a Streams group;
//! - `shard` is one partition of `__consumer_offsets`: a task that owns its groups, drives their timers and appends
//!   their records;
//! - [`Coordinator`] routes each request to the shard of its group, and speaks Kafka's request and response structs.
//!
//! A committed offset belongs to a topic, not to the topic's name. It is forgotten when the topic is deleted
//! ([`Coordinator::forget_deleted_topics`]), and is never returned for a later topic of the same name.
//!
//! The coordinator of [`transactions`] stands beside it, and keeps its state in the same way.
//!
//! Must never acknowledge an offset or an assignment before its record is committed on a quorum, must never
//! respond for a partition that this node does not lead, and must never do any work while there is no request
//! and no timer is due.

pub mod consumer;
pub mod group;
mod incidents;
mod memory_budget;
pub mod offsets;
mod recent_fetches;
pub mod records;
mod service;
mod shard;
pub mod share;
pub mod share_snapshot;
mod store;
pub mod streams;
pub mod transactions;
mod wire;

use std::time::Duration;

pub use incidents::{Eviction, EvictionCause, Incident};
pub use service::readers::{Position, PositionMatch, Reader};
pub use service::{
    Client, Coordinator, GroupDeletion, GroupReport, GroupRequest, GroupSelection, MayDescribe, MemberReport,
    StreamsReport, SubtopologyReport, TasksReport, partition_for,
};
pub use shard::{FetchedTopic, LiveOffset, SteeringError, is_copy};
pub use store::{
    Catalog, GroupSettings, KnownTopic, LogRecovery, Logged, OffsetStore, SharePartitions, StateLog,
    StateRecord, StreamsSettings, TransactionStep,
};

/// The coordinator's settings.
#[derive(Debug, Clone)]
pub struct CoordinatorConfig {
    /// `group.initial.rebalance.delay.ms`: how long the first rebalance of an empty group waits for more members.
    pub initial_rebalance_delay: Duration,
    /// `group.min.session.timeout.ms`.
    pub min_session_timeout: Duration,
    /// `group.max.session.timeout.ms`.
    pub max_session_timeout: Duration,
    /// `group.max.size`. Kafka's default is no limit; here a group is always bounded.
    pub group_max_size: usize,
    /// `group.consumer.max.size`: the same for groups of the consumer protocol, and for Streams groups.
    pub consumer_group_max_size: usize,
    /// `group.share.max.size`: the same for share groups.
    pub share_group_max_size: usize,
    /// The most bytes that the members of one group may hold together, and that the group's record may have. Kafka
    /// limits the record to the message size of `__consumer_offsets`, 1 MiB by default.
    pub group_max_bytes: usize,
    /// The most bytes that all groups of this node may hold together: their members, but not their offsets.
    pub members_max_bytes: usize,
    /// The most bytes that the committed offsets of all groups of this node may take.
    pub offsets_max_bytes: usize,
    /// How long the first `JoinGroup` of a member may stay parked. In Kafka this is always five minutes.
    pub new_member_join_timeout: Duration,
    /// `offset.metadata.max.bytes`.
    pub offset_metadata_max_bytes: usize,
    /// `offsets.commit.timeout.ms`: how long clients wait for an append to be committed.
    pub append_timeout: Duration,
    /// `offsets.retention.minutes`: how long unused offsets are kept.
    pub offsets_retention: Duration,
    /// `offsets.retention.check.interval.ms`: how often the coordinator looks for expired offsets.
    pub retention_check_interval: Duration,
    /// How many records of a partition's log may be out of date before the live ones are rewritten and the
    /// others deleted. The next leader of the partition has to read all of these obsolete records.
    pub superseded_records: u64,
    /// How long a request waits for its partition to load before it fails with
    /// `COORDINATOR_LOAD_IN_PROGRESS`.
    pub load_grace: Duration,
    /// The bytes of records that may wait to be appended to one partition. Further commits are rejected.
    pub max_queued_bytes: usize,
}

impl Default for CoordinatorConfig {
    fn default() -> Self {
        Self {
            initial_rebalance_delay: Duration::from_secs(3),
            min_session_timeout: Duration::from_secs(6),
            max_session_timeout: Duration::from_mins(30),
            group_max_size: 10_000,
            consumer_group_max_size: 10_000,
            share_group_max_size: 200,
            group_max_bytes: 32 << 20,
            members_max_bytes: 256 << 20,
            offsets_max_bytes: 256 << 20,
            new_member_join_timeout: Duration::from_mins(5),
            offset_metadata_max_bytes: 4096,
            append_timeout: Duration::from_secs(5),
            offsets_retention: Duration::from_hours(7 * 24),
            retention_check_interval: Duration::from_mins(10),
            superseded_records: 20_000,
            load_grace: Duration::from_millis(500),
            max_queued_bytes: 16 << 20,
        }
    }
}

impl CoordinatorConfig {
    fn limits(&self) -> group::GroupLimits {
        let ms = |d: Duration| u64::try_from(d.as_millis()).unwrap_or(u64::MAX);
        group::GroupLimits {
            initial_rebalance_delay_ms: ms(self.initial_rebalance_delay),
            max_size: self.group_max_size.max(1),
            consumer_max_size: self.consumer_group_max_size.max(1),
            share_max_size: self.share_group_max_size.max(1),
            max_bytes: self.group_max_bytes,
            new_member_join_timeout_ms: ms(self.new_member_join_timeout),
        }
    }
}
