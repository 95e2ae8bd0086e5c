//! Measures what a leader's entries wait for. It times one entry at a time, so entries in a pipeline share a result.

use std::time::Duration;

use tokio::time::Instant;

use crate::core::Completion;

/// How long an entry waited for its commit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CommitTime {
    /// For the leader's own flush. Zero if the followers formed a quorum before that.
    pub flush: Duration,
    /// Then for the broker whose acknowledgement completed the quorum.
    pub follower: Option<(i32, Duration)>,
}

#[derive(Default)]
pub(in crate::replica) struct CommitTimer {
    /// The index of the timed entry, and when it was appended.
    timed: Option<(u64, Instant)>,
    flush: Option<Duration>,
    /// The follower whose response is being handled.
    responder: Option<i32>,
    pub(in crate::replica) last: CommitTime,
}

impl CommitTimer {
    pub(super) fn on_append(&mut self, index: u64, now: Instant) {
        self.timed.get_or_insert((index, now));
    }

    /// Called before the core handles the completion.
    pub(in crate::replica) fn on_completion(&mut self, completion: &Completion) {
        self.responder = None;
        match (completion, self.timed) {
            (Completion::Flushed(flushed), Some((index, appended))) if *flushed >= index => {
                self.flush.get_or_insert_with(|| appended.elapsed());
            }
            (Completion::Response(request, _), _) => self.responder = Some(request.to.broker()),
            _ => {}
        }
    }

    pub(super) fn on_commit(&mut self, committed: u64) {
        if let Some((_, appended)) = self.timed.take_if(|(index, _)| *index <= committed) {
            let flush = self.flush.take().unwrap_or_default();
            let follower = self.responder.map(|broker| (broker, appended.elapsed().saturating_sub(flush)));
            self.last = CommitTime { flush, follower };
        }
    }
}
