//! Heartbeats between quiesced replicas.
//!
//! A node that comes back must answer in every group before it is in sync again. In most groups nothing has
//! happened meanwhile, and neither side is woken to find that out. The messages are Raft's own `Append`
//! without entries and its response, so neither side has to know whether the other one is quiesced.
//!
//! Must never: respond, while quiesced, to a message that would change the replica.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::join_all;
use tokio::time::{Instant, timeout};

use crate::codec::{id_from_wal, id_to_wire, leader_vote};
use crate::replica::group::Group;
use crate::replica::node::Node;
use crate::transport::Class;
use crate::types::RaftNodeId;
use crate::wire::{self, append_reply::Status, envelope::Body};

/// For how many election timeouts a quiesced group waits for a response. The follower may have to wake for
/// it, on a busy node.
const TIMEOUT: u32 = 8;

impl Group {
    /// Whether this replica is quiesced, and would accept the message without any change: it follows that
    /// leader already, and has the entry that the message names. What the leader has committed is no news,
    /// because a quiesced group has applied all that it has.
    pub(crate) fn accepts_while_quiesced(&self, append: &wire::Append) -> bool {
        if !append.entries.is_empty() || !self.is_quiesced() || self.has_ended() {
            return false;
        }
        let has = |prev| self.has_entry(prev);
        let followed = self.vote_followed().map(|vote| leader_vote(vote.term, vote.leader));
        // Checked again, because entries of a group that has woken meanwhile may not be durable.
        followed.is_some() && append.vote == followed && append.prev.is_none_or(has) && self.is_quiesced()
    }

    /// Sends a heartbeat of this quiesced leader, unless too many quiesced groups wait for responses already.
    /// A node that is busy answers late, and so sets the pace at which groups are woken for it. Returns
    /// whether the heartbeat is sent.
    pub(crate) fn try_heartbeat_while_quiesced(self: &Arc<Self>, groups: &Arc<dyn Node>) -> bool {
        let Ok(permit) = groups.common().heartbeats.clone().try_acquire_owned() else { return false };
        let heartbeat = self.clone().heartbeat_while_quiesced(groups.clone());
        self.runtime.spawn(heartbeat.map(|()| drop(permit)));
        true
    }

    /// Asks the followers within reach whether they have the whole log of this quiesced leader. Any other
    /// response wakes the group.
    pub(crate) async fn heartbeat_while_quiesced(self: Arc<Self>, groups: Arc<dyn Node>) {
        let led = self.quiesce_state.lock().led.clone();
        let Some((term, replication)) = led.filter(|(term, _)| self.elected() == Some(*term)) else { return };
        let last = replication.last.and_then(|index| self.log().id_at(index).ok()?);
        let Some(last) = last.map(|id| id_to_wire(&id_from_wal(id))) else { return };
        let vote = Some(leader_vote(term, self.me().raw()));
        let heartbeat = wire::Append { vote, prev: Some(last), commit: Some(last), entries: Vec::new() };
        let ask = async |follower: RaftNodeId| {
            let in_reach = groups.common().liveness.is_reachable(follower.broker());
            let link = groups.common().peers.link(follower.broker(), Class::Control);
            let Some(link) = link.filter(|_| in_reach) else { return };
            let sent = Instant::now();
            // Without a response nothing is known, and the liveness driver asks again.
            let answer = link.request(self.id(), follower.raw(), Body::Append(heartbeat.clone()), None);
            let Ok(Ok(Ok(Body::AppendReply(reply)))) = timeout(self.election_timeout * TIMEOUT, answer).await
            else {
                return;
            };
            if reply.status() == Status::Success {
                self.note_answer(term, follower, last.index, sent);
            } else {
                drop(self.awake().await);
            }
        };
        join_all(replication.followers.iter().map(|follower| ask(follower.node))).await;
    }

    /// Notes that the follower has the log up to `index`, by its response to a heartbeat of that term.
    fn note_answer(&self, term: u64, follower: RaftNodeId, index: u64, sent: Instant) {
        let mut quiesce_state = self.quiesce_state.lock();
        let Some((_, replication)) = quiesce_state.led.as_mut().filter(|(led, _)| *led == term) else {
            return;
        };
        if let Some(known) = replication.followers.iter_mut().find(|known| known.node == follower) {
            known.advance(Some(index), Some(sent));
        }
        drop(quiesce_state);
        self.machine.dirty().raise();
    }
}
