//! The coordinator of a node: finds the shard of a group, starts it in the current leader term, and ends it when
//! leadership is lost. The requests are handled in the files beside this one.

mod administration;
mod committing;
mod confirmation;
mod consumers;
mod copied;
mod deletion;
mod group_deletion;
mod membership;
mod pending;
pub(crate) mod readers;
mod reporting;
mod share_state;
mod shares;
mod streams;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use chronik_limits::{self as limits, Usage};
use kafka_protocol::ResponseError;
use kafka_protocol::protocol::{Request, StrBytes};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;
use uuid::Uuid;

pub use self::consumers::MayDescribe;
pub use self::group_deletion::GroupDeletion;
pub use self::reporting::{
    GroupReport, GroupSelection, MemberReport, StreamsReport, SubtopologyReport, TasksReport,
};
use super::group::Ticket;
use super::memory_budget::GroupMemory;
use super::offsets::is_kept;
use super::records::CommittedOffset;
use super::shard::{self, Operation, Responder, Shard};
use super::wire::detached;
use super::{CoordinatorConfig, OffsetStore, SharePartitions};

/// How many operations may wait for one shard. Further senders wait for a free slot.
const OPERATIONS: usize = 256;

#[derive(Clone)]
struct Handle {
    term: u64,
    operations: mpsc::Sender<Operation>,
}

impl Handle {
    async fn call<T: Send + 'static>(
        self,
        operation: impl FnOnce(&mut Shard, Responder<T>) + Send + 'static,
    ) -> Result<T, ResponseError> {
        let (responder, response) = oneshot::channel();
        let operation: Operation = Box::new(move |shard| match shard {
            Ok(shard) => operation(shard, responder),
            Err(error) => {
                let _ = responder.send(Err(error));
            }
        });
        // A task that ended in this very moment drops the operation or its response.
        let gone = ResponseError::NotCoordinator;
        self.operations.send(operation).await.map_err(|_| gone)?;
        // The task must end when the coordinator closes its channel.
        drop(self);
        response.await.unwrap_or(Err(gone))
    }
}

/// The consumer-group coordinator of this node. It serves the groups whose partition of `__consumer_offsets`
/// this node leads, and returns `NOT_COORDINATOR` for all others.
///
/// Every future may be dropped while it waits. The request then completes, as if its client had lost the
/// connection: a member that waited stays in the group until its session ends.
pub struct Coordinator<S> {
    store: Arc<S>,
    config: Arc<CoordinatorConfig>,
    memory: Arc<GroupMemory>,
    shards: Mutex<HashMap<u32, Handle>>,
    /// Before this time no offset expires, so that consumers can return after an outage. A partition that is loaded
    /// later is checked at once; otherwise each change of its leader would postpone the expiry.
    first_expiry_check: Instant,
    tickets: AtomicU64,
    /// Held while a regular expression is evaluated, so that subscriptions occupy one thread at most.
    regex_turn: Arc<tokio::sync::Mutex<()>>,
    share_partitions: Option<Arc<dyn SharePartitions>>,
}

/// The client that sent a request.
#[derive(Debug, Clone, Copy)]
pub struct Client<'a> {
    /// The client id that the client gives itself.
    pub id: &'a str,
    /// The client's address as tools print it. Kafka's form is `/10.0.0.1`.
    pub host: &'a str,
    /// The version of the API that the request has.
    pub api_version: i16,
}

/// A request that may be passed to the coordinator just as the client sent it.
///
/// `DeleteGroups` and `OffsetDelete` are methods of [`Coordinator`] instead, so that a caller cannot forward
/// them by accident without recording who requested the deletion.
pub trait GroupRequest<S>: Request + Send + 'static {
    /// Waits for the coordinator's response.
    fn handled_by(
        self,
        coordinator: &Coordinator<S>,
        client: Client<'_>,
    ) -> impl Future<Output = Self::Response> + Send;
}

impl<S: OffsetStore> Coordinator<S> {
    /// Creates a coordinator over `store`. Each partition is loaded when it is first needed.
    pub fn new(store: Arc<S>, config: CoordinatorConfig) -> Self {
        Self {
            store,
            memory: GroupMemory::new(&config),
            first_expiry_check: Instant::now() + config.retention_check_interval,
            config: Arc::new(config),
            shards: Mutex::new(HashMap::new()),
            tickets: AtomicU64::new(0),
            regex_turn: Arc::default(),
            share_partitions: None,
        }
    }

    /// Returns the partition of `__consumer_offsets` whose leader coordinates the group, as in Kafka; `None` while
    /// the topic does not exist.
    pub fn partition_for(&self, group_id: &str) -> Option<u32> {
        partition_for(group_id, self.store.partitions())
    }

    /// How long ago a commit was last rejected because the node's offsets take all the memory that they may.
    pub fn offsets_rejected_ago(&self) -> Option<std::time::Duration> {
        self.memory.last_rejection.lock().map(|at| at.elapsed())
    }

    /// The usage of the memory for members and offsets.
    pub fn limit_usage(&self) -> [Usage; 2] {
        [
            self.memory.members.usage(limits::GROUP_MEMBER_BYTES),
            self.memory.offsets.usage(limits::OFFSET_BYTES),
        ]
    }

    /// Reacts to a possible change of the leader of a partition of `__consumer_offsets`: its groups are loaded, or
    /// dropped with an error for their waiting clients, at once rather than at the next request. Must be called
    /// within a tokio runtime.
    pub fn leadership_changed(&self, partition: u32) {
        let _ = self.shard(partition);
    }

    /// Returns the way to the shard's task of the current term, and starts the task if need be.
    fn shard(&self, partition: u32) -> Result<Handle, ResponseError> {
        let mut shards = self.shards.lock();
        let Some(term) = self.store.elected_term(partition) else {
            // Closing the channel ends the task, which responds to all clients that wait for it.
            shards.remove(&partition);
            return Err(ResponseError::NotCoordinator);
        };
        if let Some(handle) = shards.get(&partition)
            && handle.term == term
            && !handle.operations.is_closed()
        {
            return Ok(handle.clone());
        }
        let (operations, receiver) = mpsc::channel(OPERATIONS);
        let (store, config, memory) = (self.store.clone(), self.config.clone(), self.memory.clone());
        tokio::spawn(shard::run(store, partition, term, config, memory, self.first_expiry_check, receiver));
        let handle = Handle { term, operations };
        shards.insert(partition, handle.clone());
        Ok(handle)
    }

    /// The partitions that this node leads and is ready to serve.
    fn led_partitions(&self) -> Vec<u32> {
        (0..self.store.partitions()).filter(|partition| self.store.leads(*partition).is_some()).collect()
    }

    fn partition_of(&self, group_id: &StrBytes) -> Result<u32, ResponseError> {
        partition_among(group_id, self.store.partitions())
    }

    /// Runs `operation` in the shard of the partition, and waits for its response. Only a confirmed leader
    /// returns a [final](confirmation::is_final) error.
    async fn call_shard<T: Send + 'static>(
        &self,
        partition: u32,
        operation: impl FnOnce(&mut Shard, Responder<T>) + Send + 'static,
    ) -> Result<T, ResponseError> {
        self.call_and_confirm(partition, |_| false, operation).await
    }

    /// Runs `operation` in the shard of the group and returns what it returns.
    async fn in_group<T: Send + 'static>(
        &self,
        group_id: &StrBytes,
        operation: impl FnOnce(&mut Shard, &StrBytes) -> Result<T, ResponseError> + Send + 'static,
    ) -> Result<T, ResponseError> {
        let partition = self.partition_of(group_id)?;
        let group_id = detached(group_id);
        self.call_shard(partition, move |shard, responder| {
            let _ = responder.send(operation(shard, &group_id));
        })
        .await
    }

    /// Returns a function from a topic's name to its id. It uses this node's metadata at the time of the
    /// call.
    fn topics(&self) -> impl Fn(&str) -> Option<Uuid> + Send + Sync + 'static + use<S> {
        let store = self.store.clone();
        move |name: &str| store.topic(name).map(|topic| topic.id)
    }

    /// Returns a function that says whether an offset is kept: see [`IsKept`](crate::offsets::IsKept).
    fn is_kept(&self) -> impl Fn(&str, &CommittedOffset) -> bool + Send + Sync + 'static + use<S> {
        let store = self.store.clone();
        move |name: &str, offset: &CommittedOffset| is_kept(&*store, name, offset)
    }

    fn next_ticket(&self) -> Ticket {
        Ticket(self.tickets.fetch_add(1, Ordering::Relaxed))
    }
}

/// Returns the one of so many partitions whose leader coordinates a group or a transactional id, as in Kafka; `None` if there are none.
pub fn partition_for(key: &str, partitions: u32) -> Option<u32> {
    java_hash(key).checked_rem(partitions)
}

/// Like [`partition_for`], with the errors of a request about the group.
fn partition_among(group_id: &StrBytes, partitions: u32) -> Result<u32, ResponseError> {
    // Group ids are stored with a 16-bit length.
    if group_id.len() > i16::MAX as usize {
        return Err(ResponseError::InvalidGroupId);
    }
    partition_for(group_id, partitions).ok_or(ResponseError::CoordinatorNotAvailable)
}

/// Java's `String.hashCode` over UTF-16 units, made non-negative as Kafka's `Utils.abs` does.
fn java_hash(text: &str) -> u32 {
    let hash =
        text.encode_utf16().fold(0i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)));
    if hash == i32::MIN { 0 } else { hash.unsigned_abs() }
}

fn detached_option(text: Option<&StrBytes>) -> Option<StrBytes> {
    text.map(detached)
}

fn detached_bytes(bytes: &Bytes) -> Bytes {
    Bytes::copy_from_slice(bytes)
}

fn code(result: Result<(), ResponseError>) -> i16 {
    result.err().map_or(0, |error| error.code())
}
