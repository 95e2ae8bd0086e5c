//! Writes dead letters for the share partitions that this node leads. A record is committed as *archiving*, then its
//! [`letter`] is committed in the dead-letter topic, and only then does the [`writer`] finish the record. A new leader
//! repeats the last two steps, so a letter may be written twice.
//! [`verdict`] decides what an operator's redelivery does with a letter.
//!
//! Must never: give up on a dead letter, write to a topic that has not opted in, exceed the rights of the principal that has
//! configured the letters, or poll idle partitions.

pub(crate) mod letter;
pub(crate) mod verdict;
mod writer;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_log::share::ShareState;
use chronik_raft::GroupId;
use chronik_util::retry::Backoff;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tracing::warn;

use crate::base::tasks::Task;
use letter::Origin;
pub use writer::Writer;

/// How many partitions write at a time. Each holds up to one page of records.
const PARALLEL_PARTITIONS: usize = 4;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The cause and remedy of the last failure, by partition and group.
#[derive(Default)]
pub struct DeadLetterErrors(Mutex<BTreeMap<GroupId, BTreeMap<String, String>>>);

impl DeadLetterErrors {
    pub(crate) fn get(&self, partition: GroupId, group: &str) -> Option<String> {
        self.0.lock().get(&partition)?.get(group).cloned()
    }
}

/// Writes the pending dead letters of each marked partition, and keeps the failures in `errors`.
pub async fn run(writer: Writer, errors: Arc<DeadLetterErrors>, task: Task) {
    let marked = &writer.context.partitions.shared.dead_letters;
    let permits = Semaphore::new(PARALLEL_PARTITIONS);
    let mut drains = FuturesUnordered::new();
    let (mut active, mut marked_again) = (BTreeSet::new(), BTreeSet::new());
    // After a restart of this task, the marks of the partitions that it was working on are gone.
    writer.context.partitions.all().iter().for_each(|partition| marked.mark(partition.id()));
    loop {
        task.succeed();
        tokio::select! {
            biased;
            Some(id) = drains.next() => {
                active.remove(&id);
                if marked_again.remove(&id) {
                    marked.mark(id);
                }
            }
            ids = marked.take() => for id in ids {
                if active.insert(id) {
                    drains.push(drain(&writer, &errors, &permits, &task, id));
                } else {
                    marked_again.insert(id);
                }
            },
        }
    }
}

/// Writes the dead letters of a partition until none is left or this node does not lead it. Returns `id`.
async fn drain(
    writer: &Writer,
    errors: &DeadLetterErrors,
    permits: &Semaphore,
    task: &Task,
    id: GroupId,
) -> GroupId {
    let mut backoff = Backoff::fixed(RETRY_INTERVAL);
    loop {
        let permit = permits.acquire().await;
        let Some(Round { has_progress, failures }) = task.long_pass(round(writer, errors, id)).await else {
            break;
        };
        drop(permit);
        errors.0.lock().insert(id, failures);
        if !has_progress {
            backoff.pause().await;
        }
    }
    errors.0.lock().remove(&id);
    id
}

#[derive(Default)]
struct Round {
    has_progress: bool,
    failures: BTreeMap<String, String>,
}

/// Gives each group of a partition one turn. Returns `None` if there is nothing to write.
async fn round(writer: &Writer, errors: &DeadLetterErrors, id: GroupId) -> Option<Round> {
    let source = writer.context.partitions.ready_leader(id)?;
    let mut round = None;
    for (group, _) in source.share_groups() {
        // The cluster that an imported state comes from writes its dead letters, until the group begins here.
        let state = source.share_state(&group).filter(|state| !state.is_imported());
        let list_id = state.as_ref().and_then(ShareState::list_id);
        let ranges: Vec<_> = state.map_or_default(|state| state.archiving().collect());
        if ranges.is_empty() {
            continue;
        }
        let round: &mut Round = round.get_or_insert_default();
        // A deleted topic waits, because it may be undeleted.
        let Some(topic) = writer.context.metadata.image().topic_by_id(&source.topic()).cloned() else {
            continue;
        };
        let partition = topic.partitions.iter().position(|partition| partition.group == id)? as i32;
        let origin = Origin { group: &group, topic: &topic.name, partition, list_id };
        match writer.write(&source, &origin, &ranges).await {
            Ok(has_progress) => round.has_progress |= has_progress,
            Err(error) => {
                let text = format!("{}; {}", error.message, error.remedy);
                if errors.get(id, &group).is_none() {
                    warn!(group, topic = topic.name, partition, "dead letters cannot be written: {text}");
                }
                round.failures.insert(group, text);
            }
        }
    }
    round
}
