//! Confirms a leadership with a majority of the voters, as Raft's read-only requests do (section 8 of the paper).
//!
//! The request is an `Append` that names no entry. A follower responds from its vote alone, so a confirmation wakes no
//! replica, waits for no disk, and relies on no clock.
//!
//! Must never: count a response to a request that was sent before the caller arrived.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};

use super::group::Group;
use crate::codec::leader_vote;
use crate::transport::Class;
use crate::wire::{self, append_reply::Status, envelope::Body};

/// The rounds of one group. Callers that arrive during a round share the next one.
#[derive(Default)]
pub(crate) struct Confirmations {
    started: AtomicU64,
    /// The number of the last complete round, and the term that it has confirmed. Locked during a round.
    last: tokio::sync::Mutex<(u64, Option<u64>)>,
}

impl Group {
    /// Returns the term that this node leads, if a majority of the voters confirms after this call that it follows. The
    /// log of such a leader has every committed entry. A leader that was cut off may believe for a while that it still
    /// leads, and lack entries that a later leader has committed.
    pub async fn leads_a_majority(self: &Arc<Self>) -> Option<u64> {
        let mut round = self.clone().join_round().boxed();
        match (&mut round).now_or_never() {
            Some(term) => term,
            // In a task, so that a caller which is not polled does not block those that share its rounds.
            None => tokio::spawn(round).await.ok()?,
        }
    }

    async fn join_round(self: Arc<Self>) -> Option<u64> {
        let Confirmations { started, last } = &self.confirmations;
        let earlier = started.load(Ordering::SeqCst);
        let mut last = last.lock().await;
        let term = self.leads()?;
        if last.0 <= earlier {
            let round = started.fetch_add(1, Ordering::SeqCst) + 1;
            *last = (round, self.confirm(term).await);
        }
        last.1.filter(|term| self.leads() == Some(*term))
    }

    async fn confirm(&self, term: u64) -> Option<u64> {
        let (node, me) = (self.node.upgrade()?, self.me());
        let others = self.voters().into_iter().filter(|voter| *voter != me);
        let requests = others.filter_map(|voter| {
            let link = node.common().peers.link(voter.broker(), Class::Control)?;
            let request = Body::Append(confirmation_request(term, me.raw()));
            Some(link.request(self.id(), voter.raw(), request, None).map(move |response| (voter, response)))
        });
        let mut responses: FuturesUnordered<_> = requests.collect();
        let majority = async {
            let mut following = vec![me];
            while !self.is_majority(|voter| following.contains(&voter)) {
                if let (voter, Ok(Ok(Body::AppendReply(reply)))) = responses.next().await?
                    && reply.status == Status::Success as i32
                {
                    following.push(voter);
                }
            }
            Some(term)
        };
        tokio::select! {
            confirmed = majority => confirmed,
            () = self.steps_down(term) => None,
            () = tokio::time::sleep(node.common().timing.progress_timeout()) => None,
        }
    }

    /// Whether the message only asks this replica to confirm the leader that it follows. A later vote is in the log's
    /// state before it is granted.
    pub(crate) fn confirms(&self, append: &wire::Append) -> bool {
        append.prev.is_none()
            && self
                .vote_followed()
                .is_some_and(|vote| *append == confirmation_request(vote.term, vote.leader))
            && !self.has_ended()
    }
}

fn confirmation_request(term: u64, leader: u64) -> wire::Append {
    wire::Append { vote: Some(leader_vote(term, leader)), ..wire::Append::default() }
}
