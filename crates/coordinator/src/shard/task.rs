//! The task of one partition in one leader term. It runs operations one by one, keeps one append in flight,
//! fires timers, and ends when this node no longer leads the partition.
//!
//! Must never wake up while it has no operation, append, timer or waiting request, except to look for expired
//! offsets if it holds any offsets.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use chronik_util::retry::Backoff;
use kafka_protocol::ResponseError;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::{Shard, as_coordinator_error};
use crate::memory_budget::GroupMemory;
use crate::{CoordinatorConfig, OffsetStore};

/// A request to the shard. It gets the shard, or the reason why the shard is not available.
pub type Operation = Box<dyn FnOnce(Result<&mut Shard, ResponseError>) + Send>;

type Append = Pin<Box<dyn Future<Output = Appended> + Send>>;

/// How an append has ended.
enum Appended {
    Records(Result<i64, ResponseError>),
    Steps(Vec<Result<Option<i64>, ResponseError>>),
}

/// How often the task checks that it still leads while clients wait for it.
const LEADERSHIP_CHECK: Duration = Duration::from_millis(500);
/// How long requests wait for an elected leader to commit the first entry of its term, and how often that is checked.
const READINESS_TIMEOUT: Duration = Duration::from_secs(2);
const READINESS_POLL: Duration = Duration::from_millis(10);

/// Runs the partition until leadership under `term` is lost or `operations` is closed. It first looks for expired
/// offsets at `expire_at`.
pub async fn run<S: OffsetStore>(
    store: Arc<S>,
    partition: u32,
    term: u64,
    config: Arc<CoordinatorConfig>,
    memory: Arc<GroupMemory>,
    mut expire_at: Instant,
    mut operations: mpsc::Receiver<Operation>,
) {
    let leads = || store.leads(partition) == Some(term);
    // Requests wait in the channel, which keeps a client's commits in order.
    let (deadline, mut backoff) = (Instant::now() + READINESS_TIMEOUT, Backoff::fixed(READINESS_POLL));
    while !leads() {
        if store.elected_term(partition) != Some(term) || !backoff.pause_before(deadline).await {
            return reject_all(&mut operations, ResponseError::NotCoordinator);
        }
    }
    let mut shard = match load_while_rejecting(&store, partition, &config, &memory, &mut operations).await {
        Ok(shard) => shard,
        Err(error) => {
            tracing::warn!(partition, %error, "could not load consumer groups; the next request tries again");
            reject_all(&mut operations, error);
            return;
        }
    };
    let mut append: Option<Append> = None;
    let mut late_at = Instant::now();
    loop {
        if append.is_none() {
            append = start_append(store.clone(), partition, term, &mut shard);
            late_at = Instant::now() + config.append_timeout;
        }
        let wake_at = wake_at(&shard);
        let late = append.is_some().then_some(late_at);
        tokio::select! {
            operation = operations.recv() => match operation {
                Some(operation) if leads() => operation(Ok(&mut shard)),
                Some(operation) => {
                    operation(Err(ResponseError::NotCoordinator));
                    break;
                }
                None => break,
            },
            result = ended(&mut append) => {
                append = None;
                let unknown = ResponseError::NotCoordinator;
                match result {
                    Appended::Records(result) if leads() && result != Err(unknown) => shard.append_ended(result),
                    Appended::Steps(results) if leads() && !results.contains(&Err(unknown)) => shard.steps_ended(results),
                    // Only the next leader can tell whether the records are stored.
                    _ => break,
                }
                if let Some(start) = shard.rewriting.take_start() {
                    tokio::spawn(let_begin(store.clone(), partition, start));
                }
            }
            () = sleep_until(late) => {
                if !leads() {
                    break;
                }
                shard.append_is_late();
                late_at = Instant::now() + config.append_timeout;
            }
            () = sleep_until(shard.has_groups().then_some(expire_at)) => {
                if !leads() {
                    break;
                }
                let retention = store.offsets_retention().unwrap_or(config.offsets_retention);
                shard.forget_expired(i64::try_from(retention.as_millis()).unwrap_or(i64::MAX));
                expire_at = Instant::now() + config.retention_check_interval;
            }
            () = sleep_until(wake_at) => {
                if !leads() {
                    break;
                }
                shard.tick();
            }
        }
    }
    tracing::info!(partition, term, "no longer coordinator of this partition");
    shard.abandon();
    reject_all(&mut operations, ResponseError::NotCoordinator);
}

/// Loads the partition. Requests that would have to wait too long fail with `COORDINATOR_LOAD_IN_PROGRESS`.
async fn load_while_rejecting<S: OffsetStore>(
    store: &Arc<S>,
    partition: u32,
    config: &CoordinatorConfig,
    memory: &Arc<GroupMemory>,
    operations: &mut mpsc::Receiver<Operation>,
) -> Result<Shard, ResponseError> {
    let mut loading = std::pin::pin!(super::load::load(store, partition, config, memory));
    if let Ok(result) = tokio::time::timeout(config.load_grace, &mut loading).await {
        return result;
    }
    loop {
        tokio::select! {
            result = &mut loading => return result,
            operation = operations.recv() => match operation {
                Some(operation) => operation(Err(ResponseError::CoordinatorLoadInProgress)),
                None => return Err(ResponseError::NotCoordinator),
            },
        }
    }
}

fn reject_all(operations: &mut mpsc::Receiver<Operation>, error: ResponseError) {
    operations.close();
    while let Ok(operation) = operations.try_recv() {
        operation(Err(error));
    }
}

fn wake_at(shard: &Shard) -> Option<Instant> {
    let check = shard.has_parked_requests().then(|| Instant::now() + LEADERSHIP_CHECK);
    shard.next_wakeup().into_iter().chain(check).min()
}

fn start_append<S: OffsetStore>(
    store: Arc<S>,
    partition: u32,
    term: u64,
    shard: &mut Shard,
) -> Option<Append> {
    let error = |code| ResponseError::try_from_code(code).unwrap_or(ResponseError::UnknownServerError);
    if let Some(records) = shard.next_batch() {
        return Some(Box::pin(async move {
            Appended::Records(store.append(partition, term, records).await.map_err(error))
        }));
    }
    let steps = shard.next_steps()?;
    Some(Box::pin(async move {
        let results = store.append_steps(partition, term, steps).await;
        Appended::Steps(results.into_iter().map(|result| result.map_err(error)).collect())
    }))
}

/// Translates an error code of the store for a client of the coordinator.
pub fn coordinator_error(code: i16) -> ResponseError {
    as_coordinator_error(ResponseError::try_from_code(code).unwrap_or(ResponseError::UnknownServerError))
}

/// Moves the log start offset to the start of the rewritten live records. This is correct even if the leader
/// has changed meanwhile.
async fn let_begin<S: OffsetStore>(store: Arc<S>, partition: u32, start: i64) {
    if let Err(code) = store.let_begin(partition, start).await {
        tracing::debug!(partition, start, code, "could not truncate the consumer group log");
    }
}

async fn ended(append: &mut Option<Append>) -> Appended {
    match append {
        Some(append) => append.await,
        None => std::future::pending().await,
    }
}

async fn sleep_until(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}
