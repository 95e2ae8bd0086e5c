//! The records of share groups (KIP-932): acquiring and acknowledging them at a partition's leader.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures::future::BoxFuture;
use kafka_protocol::error::ResponseError;
use tokio::time::Instant;
use uuid::Uuid;

use super::{Failure, LeaderHint, TopicInfo, Watch};

/// A member of a share group.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ShareMember {
    /// Group id.
    pub group: Arc<str>,
    /// Member id.
    pub id: Arc<str>,
}

/// Where a share group begins to read a partition for which it has no start offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShareOffsetReset {
    /// At the log start offset.
    Earliest,
    /// At the high watermark.
    Latest,
    /// At the first record that is at most this old.
    ByDuration(Duration),
}

/// The settings of a share group that the leaders of its partitions apply. The defaults are Kafka's.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareSettings {
    /// `share.record.lock.duration.ms`.
    pub lock_duration: Duration,
    /// `share.delivery.count.limit`.
    pub delivery_count_limit: i16,
    /// `share.partition.max.record.locks`.
    pub max_record_locks: u32,
    /// `share.auto.offset.reset`.
    pub offset_reset: ShareOffsetReset,
    /// Whether `share.isolation.level` is `read_committed`.
    pub read_committed: bool,
    /// `share.renew.acknowledge.enable`.
    pub allows_renewal: bool,
    /// `errors.deadletterqueue.topic.name`.
    pub dead_letter_topic: Option<Arc<str>>,
    /// `errors.deadletterqueue.copy.record.enable`.
    pub copies_dead_letters: bool,
    /// `share.retry.backoff.ms`, which Kafka lacks.
    pub retry_backoff: Duration,
    /// `share.retry.backoff.max.ms`.
    pub max_retry_backoff: Duration,
    /// `share.transfer.timeout.ms`, which Kafka lacks.
    pub transfer_timeout: Duration,
}

impl Default for ShareSettings {
    fn default() -> Self {
        Self {
            lock_duration: Duration::from_secs(30),
            delivery_count_limit: 5,
            max_record_locks: 2_000,
            offset_reset: ShareOffsetReset::Latest,
            read_committed: false,
            allows_renewal: true,
            dead_letter_topic: None,
            copies_dead_letters: false,
            retry_backoff: Duration::ZERO,
            max_retry_backoff: Duration::from_mins(15),
            transfer_timeout: Duration::from_secs(5),
        }
    }
}

/// A `ShareFetch` request for one partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AcquireRequest {
    /// Partition index.
    pub partition: i32,
    /// The most records to acquire; at least 1.
    pub max_records: u32,
    /// Whether `max_records` holds even within a batch (KIP-1206). Otherwise the last batch is acquired whole.
    pub is_record_limit: bool,
    /// The number of records that the client prefers in one acquired range; at least 1.
    pub batch_size: u32,
    /// The most record bytes to return.
    pub max_bytes: usize,
    /// Whether the fetch has no records yet. It then gets the first batch even if that is larger than `max_bytes`.
    pub at_least_one_batch: bool,
    /// How long the response may wait for records from the object store, and for the disk budget.
    pub remote_deadline: Instant,
    /// When the request began, before its acknowledgements. Records need a proof of leadership that began later.
    pub received: Instant,
}

/// Consecutive offsets that a member has acquired.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AcquiredRange {
    /// First offset.
    pub first_offset: i64,
    /// Last offset, inclusive.
    pub last_offset: i64,
    /// The number of deliveries, including this one.
    pub delivery_count: i16,
}

/// What a member has acquired in one partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Acquisition {
    /// The whole batches that contain the ranges, in order, as slices that the log shares.
    pub records: Vec<Bytes>,
    /// The ranges, by ascending offset.
    pub ranges: Vec<AcquiredRange>,
    /// Whether this is a record's last delivery, with which the fetch must acquire nothing else.
    pub is_last_attempt: bool,
}

impl Acquisition {
    /// The number of record bytes.
    pub fn size(&self) -> usize {
        self.records.iter().map(Bytes::len).sum()
    }

    /// The number of acquired offsets.
    pub fn count(&self) -> u32 {
        let count: i64 = self.ranges.iter().map(|range| range.last_offset - range.first_offset + 1).sum();
        u32::try_from(count).unwrap_or(u32::MAX)
    }
}

/// What a member did with a record. The numbers are those of the protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AcknowledgeType {
    /// The offset has no record for applications.
    Gap = 0,
    /// The record was processed.
    Accept = 1,
    /// The record is to be delivered again.
    Release = 2,
    /// The record cannot be processed.
    Reject = 3,
    /// The record is still being processed: its lock starts again (KIP-1222).
    Renew = 4,
}

/// Consecutive offsets that a member acknowledges in the same way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Acknowledgement {
    /// First offset; not negative.
    pub first_offset: i64,
    /// Last offset, inclusive; from `first_offset` to `i64::MAX - 1`.
    pub last_offset: i64,
    /// What the member did with the records.
    pub kind: AcknowledgeType,
}

/// Why an operation on a share partition failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShareFailure {
    /// The error.
    pub failure: Failure,
    /// The current leader, if the error is `NOT_LEADER_OR_FOLLOWER`.
    pub leader: Option<LeaderHint>,
}

impl ShareFailure {
    /// Whether the client reacts by looking for another leader.
    pub fn concerns_leadership(&self) -> bool {
        matches!(self.failure.error, ResponseError::NotLeaderOrFollower | ResponseError::FencedLeaderEpoch)
    }
}

impl<F: Into<Failure>> From<F> for ShareFailure {
    fn from(failure: F) -> Self {
        Self { failure: failure.into(), leader: None }
    }
}

/// Resolves when the node has confirmed its leadership for an [`Acquisition`], which must not be sent before that.
pub type Confirmation = BoxFuture<'static, Result<(), ShareFailure>>;

/// The share partitions that this node leads. The callers have checked ACLs, and that the partitions exist.
pub trait ShareApi {
    /// The registration of a waiting `ShareFetch`; dropping it ends the registration.
    type ShareWatch: Watch;

    /// Commits the group's start offset unless it has one, and holds `permit` during a search by timestamp.
    /// [`ShareApi::acquire`] does so too, and reports the errors. This call lets many partitions share the round trip.
    fn start_share(
        &self,
        member: &ShareMember,
        settings: &ShareSettings,
        topic: &Arc<TopicInfo>,
        partition: i32,
        permit: impl Future<Output: Send> + Send + 'static,
    ) -> impl Future<Output = ()> + Send + 'static;

    /// Acquires records that are available now; never waits for more, or for their confirmation. If the future or the
    /// confirmation is dropped, [`ShareApi::release`] follows.
    fn acquire(
        &self,
        member: &ShareMember,
        settings: &ShareSettings,
        topic: &Arc<TopicInfo>,
        request: AcquireRequest,
    ) -> impl Future<Output = Result<(Acquisition, Option<Confirmation>), ShareFailure>> + Send + 'static;

    /// Applies all acknowledgements or none. They ascend and do not overlap. The call itself applies them, so a later
    /// [`ShareApi::release`] leaves their records alone. Resolves when they are committed.
    fn acknowledge(
        &self,
        member: &ShareMember,
        settings: &ShareSettings,
        topic: &Arc<TopicInfo>,
        partition: i32,
        acknowledgements: Vec<Acknowledgement>,
    ) -> impl Future<Output = Result<(), ShareFailure>> + Send + 'static;

    /// Releases the records that the member holds in these partitions, because its share session has ended. Partitions
    /// that this node does not lead are ignored.
    fn release(&self, member: &ShareMember, partitions: &[(Uuid, i32)]);

    /// Registers a waiting `ShareFetch`. The watch reports the indexes of the partitions in which records may have become
    /// available since this call, or which have lost their leader. The caller tries to acquire once more after the call.
    fn watch_shares(&self, member: &ShareMember, partitions: &[(Uuid, i32)]) -> Self::ShareWatch;
}
