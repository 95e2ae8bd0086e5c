//! The task that runs the rounds of a partition: it makes entries of what is queued, proposes them, and answers.
//!
//! Several rounds may be under way, so that distant followers do not limit a partition to one entry per round trip. What is on whose disk:
//! a round under way is in this node's log, perhaps on some disks, and may still be lost. Its producers are answered when it is on the disks
//! of a quorum and applied. Rounds are answered in their order, and Raft commits none without those before it.
//!
//! Each round is judged as if those before it were committed. It is therefore proposed only when they are in the log, and in their term.
//! After a round has failed, all others are waited for, and the next begins from the applied state.
//!
//! A leader that no longer hears a majority answers all producers with an error, also those whose batches are under way. The producers turn
//! to the next leader, which recognises batches of idempotent producers that it already has. The rounds may still be committed, by either
//! leader, so no other follows here until their outcome is known.
//!
//! Must never: answer before the entry is committed and applied, or let a round get into the log without one that was judged before it.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::future::{BoxFuture, Fuse, FusedFuture};
use futures::stream::FuturesOrdered;
use futures::{FutureExt, StreamExt};
use tokio::time::Instant;

use super::accumulator::{Queued, reply, wait_for_disk};
use super::beat::Turn;
use super::round::{Answers, Round, Uncommitted};
use super::{AppendError, AppendedAt, LivePartition};
use chronik_raft::{Command, Group, ProposeError, Reply};
use chronik_wal::Room;

/// The most rounds of a partition that are under way. With full entries and 80 ms to the followers, that is 200 MB a second.
const MAX_UNDER_WAY: usize = 16;

/// The rounds of one term that follow one another without a pause.
struct Rounds<'a> {
    partition: &'a LivePartition,
    group: Arc<Group>,
    term: u64,
    uncommitted: Uncommitted,
    /// The proposals, oldest first.
    proposals: FuturesOrdered<BoxFuture<'static, Result<Reply, ProposeError>>>,
    /// One for each proposal.
    under_way: VecDeque<UnderWay>,
    /// Whether the next round has to wait until one has ended.
    is_held_up: bool,
    has_failed: bool,
}

struct UnderWay {
    answers: Answers,
    bytes: usize,
    proposed: Instant,
    _turn: Option<Turn>,
}

/// Runs rounds until nothing is queued.
pub(super) async fn run(partition: Arc<LivePartition>) {
    while partition.goes_on() {
        let turn = next_turn(&partition).await;
        match partition.ready().await {
            Ok((group, term)) => Rounds::new(&partition, group, term).run(turn).await,
            Err(e) => refuse(partition.take_queued(), e),
        }
    }
}

async fn next_turn(partition: &LivePartition) -> Option<Turn> {
    // Batches count against the limit until they are taken: behind a slow disk the queues fill, and producers get an error.
    wait_for_disk(partition).await;
    partition.node.beat.next().await
}

fn refuse(batches: Vec<Queued>, why: AppendError) {
    for queued in batches {
        reply(queued.answer, Err(why));
    }
}

impl<'a> Rounds<'a> {
    fn new(partition: &'a LivePartition, group: Arc<Group>, term: u64) -> Self {
        let (uncommitted, proposals, under_way) = Default::default();
        Self {
            partition,
            group,
            term,
            uncommitted,
            proposals,
            under_way,
            is_held_up: false,
            has_failed: false,
        }
    }

    /// Begins a round, and further ones as long as any is under way.
    async fn run(mut self, turn: Option<Turn>) {
        let (partition, group) = (self.partition, self.group.clone());
        let mut steps_aside = pin!(group.steps_aside(self.term));
        // Kept from one pass to the next, so that it does not lose its place in the beat.
        let mut next = pin!(Fuse::terminated());
        self.begin(turn);
        while !self.under_way.is_empty() {
            if next.is_terminated() && self.has_room() {
                next.set(partition.has_queued().then(|()| next_turn(partition)).fuse());
            }
            tokio::select! {
                biased;
                Some(result) = self.proposals.next() => self.end(result),
                () = &mut steps_aside => return self.send_away().await,
                turn = &mut next => if self.may_follow() { self.begin(turn) } else { self.is_held_up = true },
            }
        }
    }

    fn has_room(&self) -> bool {
        !self.is_held_up && !self.has_failed && self.under_way.len() < MAX_UNDER_WAY
    }

    /// Whether all rounds under way are in the log. One that Raft has turned down for the moment is proposed again, and must not be overtaken.
    fn may_follow(&self) -> bool {
        !self.has_failed
            && self.uncommitted.end() == Some(self.group.log().state().end as i64)
            && self.partition.ready_term() == Some(self.term)
    }

    fn begin(&mut self, turn: Option<Turn>) {
        let batches = self.partition.take_queued();
        if self.group.log().room() == Room::Full {
            return refuse(batches, AppendError::NoRoom);
        }
        let mut round = Round::behind(&mut self.uncommitted);
        for Queued { item, answer } in batches {
            round.admit(&self.partition.state.lock(), self.term, item, answer);
        }
        let (entry, answers) = round.finish();
        let Some((count, body)) = entry else {
            // What these wait for is in earlier rounds.
            if let Some(last) = self.under_way.back_mut() {
                last.answers.append(answers);
            }
            return;
        };
        self.under_way.push_back(UnderWay {
            answers,
            bytes: body.len(),
            proposed: Instant::now(),
            _turn: turn,
        });
        let (group, term) = (self.group.clone(), self.term);
        self.proposals
            .push_back(async move { group.propose(term, Command { count, base: 0, body }).await }.boxed());
    }

    /// Answers the oldest round.
    fn end(&mut self, result: Result<Reply, ProposeError>) {
        let Some(UnderWay { answers, bytes, proposed, .. }) = self.under_way.pop_front() else { return };
        let partition = self.partition;
        let result = match result {
            Ok(Reply::BaseOffset(base)) => {
                partition.node.commits.record(proposed.elapsed());
                partition.node.appended.fetch_add(bytes as u64, Ordering::Relaxed);
                partition.count_traffic(bytes);
                let log_start_offset = partition.bounds().0;
                Ok(AppendedAt { base_offset: base as i64, log_start_offset, original_timestamp: None })
            }
            Ok(_) => Err(AppendError::Unavailable),
            // A group also stops when its replica has moved away. Then another node leads it.
            Err(ProposeError::Stopped { .. }) if partition.broken().is_some() => {
                Err(AppendError::Unavailable)
            }
            Err(ProposeError::NotLeader { .. } | ProposeError::Stopped { .. }) => Err(AppendError::NotLeader),
        };
        self.is_held_up = false;
        self.has_failed |= result.is_err();
        answers.give(result);
    }

    /// Tells all producers to find another leader. Their records may still be committed, so even if this node leads again, it must not serve
    /// the partition before the outcome is known.
    async fn send_away(self) {
        self.partition.unsettled.store(true, Ordering::Release);
        for round in self.under_way {
            round.answers.give(Err(AppendError::NotLeader));
        }
        self.partition.send_away_queued();
        self.proposals.count().await;
        self.partition.unsettled.store(false, Ordering::Release);
    }
}
