//! An *instance* of openraft: the tasks and queues that a group has while it is awake, for elections, membership changes
//! and whatever else the [steady state](super::steady) does not cover.
//!
//! An instance keeps nothing that matters. Vote and log are in the WAL and the state is in the state machine, so a group can end one
//! instance and start another, as often as it likes ([`phases`](super::phases)).
//!
//! Must never: resume a leadership from before the group was started. A crash may have cost that leader entries which its followers
//! have, and it would write others in their place under the same term.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};

use openraft::RaftMetrics;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::OwnedSemaphorePermit;
use tokio_util::sync::CancellationToken;

use super::group::{Group, Voted, deposed};
use super::network::Factory;
use super::node::{Cluster, Common};
use crate::core::View;
use crate::storage::log::{LogStore, VoteHook};
use crate::storage::machine::Machine;
use crate::storage::placeholders::Placeholders;
use crate::storage::reader::LogReader;
use crate::types::{TypeConfig, Vote};

pub(super) type Raft = openraft::Raft<TypeConfig, Machine>;

/// A running openraft. Callers hold it while they wait for it, which keeps the group awake.
pub(crate) struct Instance {
    pub(crate) raft: Raft,
    /// Cancelled when its core ends, for whatever reason.
    pub(crate) end: CancellationToken,
    /// Cancelled when the task that applies its entries has ended, which may be after the core.
    pub(crate) applied_last: CancellationToken,
    /// The index before which it was instructed to purge the log. It puts that off while it sends these
    /// entries to a follower.
    pub(crate) purges_before: AtomicU64,
    /// The highest [`Use`] since the last check; 0 if there was none.
    used: AtomicU8,
    /// The vote in the log when it started.
    pub(crate) first_vote: Option<chronik_wal::Vote>,
    /// See [`Factory::vote_requests`].
    vote_requests: Arc<()>,
    _address_space: Option<OwnedSemaphorePermit>,
}

/// What an instance is used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Use {
    /// A proposal or an `Append`.
    Replication = 1,
    /// Anything that the steady state cannot do.
    Control = 2,
}

impl Instance {
    /// Starts openraft on the current runtime. Everything in the group's log must be durable, because openraft assumes so.
    pub(crate) async fn start(group: &Group, common: &Common) -> io::Result<Self> {
        let address_space = common.starts.reserve().await;
        let _slot = common.starts.slot().await;
        let (end, applied_last) = (CancellationToken::new(), CancellationToken::new());
        let followers = group.replication().unwrap_or_default().followers;
        let available = followers.iter().filter(|follower| group.is_available(follower.node));
        let matched = available.map(|follower| follower.matched).min().flatten();
        let placeholders = Arc::new(Placeholders::up_to(group.machine.applied(), matched));
        let store = LogStore::new(
            LogReader::new(group.log().clone(), placeholders.clone()),
            group.flushes.clone(),
            vote_hook(group, common.liveness.clone()),
            group.machine.clone(),
            end.clone().drop_guard(),
        );
        let (first_vote, vote_requests) = (group.log().state().vote, Arc::new(()));
        let factory = Factory {
            group: group.id(),
            peers: common.peers.clone(),
            learners: group.machine.learners(),
            throttle: common.throttle.clone(),
            sent_bytes: common.sent_bytes.clone(),
            liveness: common.liveness.clone(),
            placeholders,
            vote_requests: Arc::downgrade(&vote_requests),
        };
        // Only an election since the group was started counts here, not the vote in the log.
        let resumes = group.elected().is_some();
        let config = if resumes { &common.resuming } else { &common.following };
        let machine = group.machine.with_guard(applied_last.clone().drop_guard());
        let raft = Raft::new(group.me().raw(), config.clone(), factory, store, machine);
        let raft = raft.await.map_err(io::Error::other)?;
        if group.log().state().last.is_some() {
            // The start includes the first run of openraft's task. Until then a leader says that it does not lead.
            let has_begun =
                |m: &RaftMetrics<TypeConfig>| m.last_log_index.is_some() || m.running_state.is_err();
            raft.wait(None).metrics(has_begun, "it has begun").await.map_err(io::Error::other)?;
        }
        let (purges_before, used) = (AtomicU64::new(0), AtomicU8::new(Use::Control as u8));
        Ok(Self {
            raft,
            end,
            applied_last,
            purges_before,
            used,
            first_vote,
            vote_requests,
            _address_space: address_space,
        })
    }

    /// Marks the instance as used.
    pub(crate) fn note_use(&self, purpose: Use) {
        self.used.fetch_max(purpose as u8, Ordering::Relaxed);
    }

    /// The highest use of the instance since the last call.
    pub(crate) fn take_use(&self) -> Option<Use> {
        let used = self.used.swap(0, Ordering::Relaxed);
        [Use::Replication, Use::Control].into_iter().find(|purpose| *purpose as u8 == used)
    }

    /// Whether a request for a vote has no response yet.
    pub(crate) fn awaits_votes(&self) -> bool {
        Arc::strong_count(&self.vote_requests) > 1
    }

    /// Whether a caller waits for the instance. The group and the task that would stop the instance hold it too.
    pub(crate) fn is_held(self: &Arc<Self>) -> bool {
        Arc::strong_count(self) > 2
    }

    /// Reads openraft's latest metrics.
    pub(crate) fn metrics<T>(&self, look: impl FnOnce(&RaftMetrics<TypeConfig>) -> T) -> T {
        look(&self.raft.metrics().borrow_watched())
    }

    /// Why the core has ended.
    pub(crate) fn why_ended(&self) -> String {
        self.metrics(|metrics| match &metrics.running_state {
            Err(why) => why.to_string(),
            Ok(()) => "its task has panicked".into(),
        })
    }
}

/// Notifies the group and the liveness driver of each vote that has become durable.
fn vote_hook(group: &Group, liveness: Arc<dyn Cluster>) -> VoteHook {
    let (id, me, election_timeout) = (group.id(), group.me(), group.election_timeout);
    let (voted, stepped_down, runtime) =
        (group.voted.clone(), group.stepped_down.clone(), group.runtime.clone());
    Arc::new(move |vote: &Vote| {
        let now = Voted::now(vote);
        let before = voted.lock().replace(now);
        if now.leads && now.node == me {
            liveness.leads(id, now.term);
        } else if let Some(led) = before.filter(|before| before.leads && before.node == me) {
            liveness.renounces(id, led.term);
            // Mostly the next leader commits what is outstanding, and says so within this time.
            let stepped_down = stepped_down.clone();
            runtime.spawn(async move {
                tokio::time::sleep(election_timeout).await;
                deposed(&stepped_down, led.term);
            });
        }
    })
}
