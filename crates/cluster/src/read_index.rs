//! Confirms that this node's metadata is current, without a write to the log (Raft's `ReadIndex`).
//!
//! The metadata leader confirms its leadership and returns its commit index, and this node waits until it has
//! applied that entry. One round is in flight at a time; all callers that arrive meanwhile share the next.
//!
//! Must never: give a caller the result of a round that began before its call.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use chronik_util::invariant;
use chronik_util::retry::Backoff;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::MetadataLog;
use super::calls::{CallError, Caller, Method, PeerError, json_call};
use chronik_raft::{Groups, METADATA_GROUP};

/// How long a caller waits, and how long a round may take. That is enough for an election.
const TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Requests the commit index of the metadata leader.
#[derive(Debug, Serialize, Deserialize)]
pub struct ReadIndexRequest;

// The reply is `None` if the node cannot confirm that it leads.
json_call!(Method::ReadIndex, ReadIndexRequest => Option<u64>);

/// Confirms this node's metadata.
pub struct ReadIndex {
    metadata: MetadataLog,
    groups: Groups,
    caller: Caller,
    rounds: Arc<Rounds>,
    /// The last commit index that a round has failed to reach in time.
    overdue: AtomicU64,
}

impl ReadIndex {
    /// Creates the service for the metadata group that `groups` runs.
    pub fn new(metadata: MetadataLog, groups: Groups, caller: Caller) -> Arc<Self> {
        Arc::new(Self { metadata, groups, caller, rounds: Arc::default(), overdue: AtomicU64::new(0) })
    }

    /// Waits until this node has applied all metadata that was committed before the call. Returns `false` if
    /// that cannot be confirmed now.
    pub async fn confirm(self: Arc<Self>) -> bool {
        !self.is_cut_off() && timeout(TIMEOUT, self.rounds.clone().join(|| self.round())).await == Ok(true)
    }

    /// Whether this node is known to miss changes of the metadata: it hears no majority of the voters, is
    /// stalled, or has not received a committed entry in time.
    pub fn is_cut_off(&self) -> bool {
        !self.metadata.hears_a_majority()
            || self.metadata.is_left_behind()
            || self.applied() < self.overdue.load(Ordering::Relaxed)
    }

    /// Returns the commit index, if this node can confirm that it leads.
    ///
    /// # Errors
    /// None.
    pub async fn respond(self: Arc<Self>, _: ReadIndexRequest) -> Result<Option<u64>, PeerError> {
        Ok(self.commit_index_here().await)
    }

    async fn round(self: Arc<Self>) -> bool {
        let Ok(Some(index)) = timeout(TIMEOUT, self.commit_index()).await else { return false };
        let mut changes = self.metadata.changes();
        let applied = async {
            while self.applied() < index {
                // Not every entry changes the image.
                drop(timeout(POLL_INTERVAL, changes.changed()).await);
            }
        };
        timeout(TIMEOUT, applied).await.inspect_err(|_| self.overdue.store(index, Ordering::Relaxed)).is_ok()
    }

    /// Requests the commit index from one leader after another, while this node hears a majority.
    async fn commit_index(&self) -> Option<u64> {
        let mut backoff = Backoff::fixed(POLL_INTERVAL);
        while !self.is_cut_off() {
            if let Some(leader) = self.metadata.leader() {
                let replaced = Backoff::fixed(POLL_INTERVAL).until(|| self.metadata.leader() != Some(leader));
                tokio::select! {
                    biased;
                    index = self.commit_index_at(leader) => if index.is_some() { return index },
                    () = replaced => {}
                }
            }
            backoff.pause().await;
        }
        None
    }

    async fn commit_index_at(&self, leader: i32) -> Option<u64> {
        match self.caller.call_node(leader, ReadIndexRequest, TIMEOUT).await {
            // The leader is starting. A write proves the same.
            Err(CallError::Peer(..)) if leader != self.caller.me() => {
                self.metadata.catch_up(TIMEOUT).await.ok().map(|()| self.applied())
            }
            response => response.ok()?,
        }
    }

    async fn commit_index_here(&self) -> Option<u64> {
        let group = self.groups.get(METADATA_GROUP)?;
        let term = group.leads_a_majority().await?;
        // A new leader knows what is committed only after the first entry of its term.
        let (_, applied) = group.applied().filter(|(applied_term, _)| *applied_term == term)?;
        group.replication().and_then(|replication| replication.committed).max(Some(applied))
    }

    fn applied(&self) -> u64 {
        self.groups.get(METADATA_GROUP).and_then(|group| group.applied()).map_or(0, |(_, index)| index)
    }
}

type Round = Shared<BoxFuture<'static, bool>>;

/// Runs one round at a time.
#[derive(Default)]
struct Rounds {
    /// The round that has not begun yet.
    next: Mutex<Option<Round>>,
    in_flight: tokio::sync::Mutex<()>,
}

impl Rounds {
    /// Returns the next round, which `create` supplies if there is none yet.
    fn join<F: Future<Output = bool> + Send + 'static>(self: Arc<Self>, create: impl FnOnce() -> F) -> Round {
        let spawn = || {
            let (rounds, round) = (self.clone(), create());
            // A task, so that the round does not depend on any caller being polled.
            let task = tokio::spawn(async move {
                let _in_flight = rounds.in_flight.lock().await;
                let was_next = rounds.next.lock().take().is_some();
                invariant!(was_next, "a ReadIndex round begins out of turn");
                round.await
            });
            task.map(|result| result.unwrap_or(false)).boxed().shared()
        };
        self.next.lock().get_or_insert_with(spawn).clone()
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn callers_that_arrive_during_a_round_share_the_next_one() {
        let rounds = Arc::new(Rounds::default());
        let ((begin, begun), (end, ended)) = (oneshot::channel(), oneshot::channel());
        let first = rounds.clone().join(|| async { begin.send(()).is_ok() && ended.await.is_ok() });
        begun.await.unwrap();
        let second = rounds.clone().join(|| async { false });
        let third = rounds.join(|| async { true });
        end.send(()).unwrap();
        assert_eq!([first.await, second.await, third.await], [true, false, false]);
    }
}
