//! The interface that coordinators need from their node: the log of an internal topic, in which they keep
//! their state.

use bytes::Bytes;
use chronik_log::{NewMarker, Outcome, ProducerEpoch};
use futures::future::BoxFuture;
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

use crate::consumer::Partition;
use crate::records::CommittedOffset;
use crate::share::StateChange;

/// A record of an internal topic: its key and its value. `None` in place of the value is a tombstone.
pub type StateRecord = (Bytes, Option<Bytes>);

/// A topic that groups may read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KnownTopic {
    /// The topic id. A topic that is deleted and created again has another one.
    pub id: Uuid,
    /// The number of partitions.
    pub partitions: i32,
}

/// The recovery of a partition that may have lost the end of its log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogRecovery {
    /// The first offset that a new record has got, or will get.
    pub reused_from: i64,
    /// When the partition was recovered, in ms since the epoch.
    pub at_ms: i64,
}

impl LogRecovery {
    /// Returns where a group continues whose offset refers to lost records. It would skip the new ones otherwise.
    pub(crate) fn rewind(all: &[Self], committed: &CommittedOffset) -> Option<i64> {
        let later = all.iter().filter(|recovery| committed.commit_timestamp_ms <= recovery.at_ms);
        later.map(|recovery| recovery.reused_from).min().filter(|from| committed.offset > *from)
    }
}

/// The timing of one group of the consumer protocol, in milliseconds. The defaults are Kafka's. Share groups have the same
/// settings with the prefix `share`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GroupSettings {
    /// `consumer.session.timeout.ms`: how long a member may be silent.
    pub session_timeout_ms: u64,
    /// `consumer.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: u64,
    /// `consumer.assignment.interval.ms`: the least time between two target assignments.
    pub assignment_interval_ms: u64,
}

impl Default for GroupSettings {
    fn default() -> Self {
        Self { session_timeout_ms: 45_000, heartbeat_interval_ms: 5_000, assignment_interval_ms: 1_000 }
    }
}

/// The settings of a Streams group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StreamsSettings {
    /// Its timing.
    pub timing: GroupSettings,
    /// `streams.initial.rebalance.delay.ms`: how long an empty group waits for more members.
    pub initial_delay_ms: u64,
    /// `streams.num.standby.replicas`: the standby tasks of each stateful task.
    pub standby_replicas: usize,
    /// `streams.rack.aware.assignment.tags`: the client tags in which the holders of a task should differ.
    pub rack_tags: Vec<String>,
}

/// The cluster metadata that groups depend on, as far as this node knows it.
pub trait Catalog: Send + Sync + 'static {
    /// Returns the topic that has the name now.
    fn topic(&self, name: &str) -> Option<KnownTopic>;

    /// Returns the name of the topic with this id.
    fn topic_name(&self, id: Uuid) -> Option<StrBytes>;

    /// Returns the recoveries of a partition.
    fn recoveries(&self, _topic: &str, _partition: i32) -> Vec<LogRecovery> {
        Vec::new()
    }

    /// Returns the names of all topics.
    fn topic_names(&self) -> Vec<StrBytes>;

    /// Returns a number that changes when a topic is created, deleted or extended, and maybe at other times. Called at
    /// every heartbeat, so it must be cheap.
    fn version(&self) -> u64;

    /// Returns the settings of a group. Called at every heartbeat too.
    fn group_settings(&self, group: &str) -> GroupSettings;

    /// The same for a share group.
    fn share_group_settings(&self, group: &str) -> GroupSettings {
        self.group_settings(group)
    }

    /// The same for a Streams group.
    fn streams_group_settings(&self, group: &str) -> StreamsSettings {
        StreamsSettings { timing: self.group_settings(group), ..StreamsSettings::default() }
    }
}

/// The leaders of the partitions in which share groups have their state.
pub trait SharePartitions: Send + Sync + 'static {
    /// Changes the state of a group. Resolves within seconds, with a result for each change, in order. A change that has
    /// failed may still take effect, but not after a later change of the same partition.
    fn change<'a>(
        &'a self,
        group: &'a str,
        changes: &'a [(Partition, StateChange)],
    ) -> BoxFuture<'a, Vec<Result<(), ResponseError>>>;
}

/// What a transaction writes to `__consumer_offsets`.
#[derive(Debug, Clone)]
pub enum TransactionStep {
    /// Offsets that count if the transaction commits.
    Offsets {
        /// The producer of the transaction.
        producer: ProducerEpoch,
        /// The serial of the transaction, to which its coordinator has added this partition.
        registered: i64,
        /// The records of the offsets.
        records: Vec<StateRecord>,
    },
    /// Its end.
    Marker(NewMarker),
}

/// What a log holds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Logged {
    /// A record that counts at once.
    Record(StateRecord),
    /// A record that counts if the transaction of this producer id commits.
    Pending(i64, StateRecord),
    /// The end of the transaction of this producer id.
    Marker(i64, Outcome),
}

/// The log of `__consumer_offsets` or of `__transaction_state`.
pub trait StateLog: Send + Sync + 'static {
    /// Returns the number of partitions; 0 while the topic does not exist.
    fn partitions(&self) -> u32;

    /// Appends the records atomically, as one batch, if the leader term of the partition is still `term`. Returns the
    /// offset of the first record once all of them are committed on a quorum.
    ///
    /// The coordinator makes one append to a partition at a time, and waits until it ends. It must end at the latest
    /// when this node no longer leads the partition.
    ///
    /// # Errors
    /// A Kafka error code. `NOT_COORDINATOR` means that the leader term has changed, or that it is unknown whether
    /// the records are committed; [`StateLog::leads`] then returns no term before that is known. After any other
    /// code, the records will never be committed.
    fn append(
        &self,
        partition: u32,
        term: u64,
        records: Vec<StateRecord>,
    ) -> impl Future<Output = Result<i64, i16>> + Send;

    /// Moves the log start offset of the partition to `offset`, because all records before it are out of date.
    ///
    /// # Errors
    /// A Kafka error code. The old records then stay in the log, which does no harm.
    fn let_begin(&self, partition: u32, offset: i64) -> impl Future<Output = Result<(), i16>> + Send;

    /// Passes every committed record of the partition to `visit`, in log order, from the log start offset on.
    ///
    /// # Errors
    /// A Kafka error code. The coordinator then reloads the partition at the next request.
    fn replay(
        &self,
        partition: u32,
        visit: &mut (dyn FnMut(Logged) + Send),
    ) -> impl Future<Output = Result<(), i16>> + Send;

    /// Waits until this node knows every topic that any node knew at the time of the call. A topic that is still
    /// unknown after that has been deleted.
    ///
    /// # Errors
    /// A Kafka error code, if this cannot be found out now.
    fn know_all_topics(&self) -> impl Future<Output = Result<(), i16>> + Send;

    /// Returns the term in which this node leads the partition, if it has applied everything that was committed
    /// before that term; `None` otherwise. Called at every request, so it must be cheap.
    fn leads(&self, partition: u32) -> Option<u64>;

    /// Like [`StateLog::leads`], but a majority of the replicas has confirmed the term since the call.
    fn confirm_leadership(&self, partition: u32) -> impl Future<Output = Option<u64>> + Send;
}

/// What the coordinator of groups needs beside the log of `__consumer_offsets`: its part in transactions, and the topics that
/// offsets are committed for.
pub trait OffsetStore: StateLog + Catalog {
    /// Whether the topic was deleted and can be brought back. Offsets that were committed for it are kept.
    fn can_return(&self, _topic: Uuid) -> bool {
        false
    }

    /// Whether the topic exists or can be brought back.
    fn keeps_topic(&self, topic: Uuid) -> bool {
        // Checked twice, because the topic may be brought back between the first two calls.
        self.topic_name(topic).is_some() || self.can_return(topic) || self.topic_name(topic).is_some()
    }

    /// Like [`StateLog::leads`], but from the election on, when other nodes begin to name this one as the coordinator.
    fn elected_term(&self, partition: u32) -> Option<u64> {
        self.leads(partition)
    }

    /// Brings the topics up to date. Returns `false` if this node may have missed a change.
    fn confirm_topics(&self) -> impl Future<Output = bool> + Send;

    /// How long unused offsets are kept now, if that can differ from the coordinator's configuration.
    fn offsets_retention(&self) -> Option<std::time::Duration> {
        None
    }

    /// Appends each step as a batch of its own, in order. Returns, once all have ended, the offset of each; `None` for a marker that
    /// was not needed. Terms and errors are those of [`StateLog::append`].
    fn append_steps(
        &self,
        partition: u32,
        term: u64,
        steps: Vec<TransactionStep>,
    ) -> impl Future<Output = Vec<Result<Option<i64>, i16>>> + Send;
}
