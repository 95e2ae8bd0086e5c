//! The order in which the fetches of one share partition get records: one at a time, the longest waiting first.
//!
//! Available records wake one fetch, however many wait. A member that returns for more cannot overtake it.
//!
//! Must never: let a fetch that does not use its turn block the others for longer than [`OFFER_TIMEOUT`].

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::Waiter;

/// How long a woken fetch has to begin reading.
const OFFER_TIMEOUT: Duration = Duration::from_millis(100);

/// A waiting fetch.
pub(super) struct Candidate {
    pub(super) member: Arc<str>,
    pub(super) waiter: Arc<Waiter>,
    pub(super) point: usize,
}

#[derive(Default)]
enum Turn {
    #[default]
    Free,
    Offered(Arc<str>, Instant),
    Reading,
}

#[derive(Default)]
pub(super) struct Turns {
    waiting: VecDeque<Candidate>,
    turn: Turn,
}

impl Turns {
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty() && matches!(self.turn, Turn::Free)
    }

    pub(super) fn join(&mut self, candidate: Candidate) {
        self.waiting.push_back(candidate);
    }

    pub(super) fn leave(&mut self, waiter: &Arc<Waiter>) {
        if let Some(index) = self.waiting.iter().position(|candidate| Arc::ptr_eq(&candidate.waiter, waiter))
            && let Some(left) = self.waiting.remove(index)
            && self.is_offered_to(&left.member)
        {
            self.turn = Turn::Free;
        }
    }

    /// Wakes the next fetch if the turn is free and there are records. Returns when the open offer ends.
    pub(super) fn offer(&mut self, now: Instant, has_records: impl FnOnce() -> bool) -> Option<Instant> {
        match self.turn {
            Turn::Reading => return None,
            Turn::Offered(_, until) if now < until => return Some(until),
            _ => self.turn = Turn::Free,
        }
        let next = self.waiting.front().filter(|_| has_records())?;
        next.waiter.hit(next.point);
        self.turn = Turn::Offered(next.member.clone(), now + OFFER_TIMEOUT);
        self.waiting.rotate_left(1);
        Some(now + OFFER_TIMEOUT)
    }

    /// Takes the turn, unless another fetch has it.
    pub(super) fn begin(&mut self, member: &str) -> bool {
        let may_read = matches!(self.turn, Turn::Free) || self.is_offered_to(member);
        if may_read {
            self.turn = Turn::Reading;
        }
        may_read
    }

    /// Frees the turn. A member that is `served` gets no further offer for its present fetch.
    pub(super) fn end(&mut self, served: Option<&str>) {
        self.turn = Turn::Free;
        self.waiting.retain(|candidate| Some(&*candidate.member) != served);
    }

    /// Wakes all fetches for the last time.
    pub(super) fn dismiss_all(&mut self) {
        self.waiting.drain(..).for_each(|candidate| candidate.waiter.hit(candidate.point));
    }

    fn is_offered_to(&self, member: &str) -> bool {
        matches!(&self.turn, Turn::Offered(offered, _) if **offered == *member)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn one_fetch_is_woken_at_a_time_and_an_unused_turn_passes_on() {
        let (mut turns, start) = (Turns::default(), Instant::now());
        let waiters = ["a", "b", "c", "d"].map(|member| {
            let waiter = Arc::<Waiter>::default();
            turns.join(Candidate { member: member.into(), waiter: waiter.clone(), point: 0 });
            waiter
        });
        let woken = |turns: &mut Turns, now| {
            turns.offer(now, || true);
            (0..4).filter(|index| waiters[*index].hits().now_or_never().is_some()).collect::<Vec<_>>()
        };
        assert_eq!(turns.offer(start, || false), None);
        assert_eq!(woken(&mut turns, start), [0]);
        assert!(!turns.begin("newcomer") && turns.begin("a") && woken(&mut turns, start).is_empty());
        turns.end(Some("a"));
        assert_eq!(woken(&mut turns, start), [1]);
        turns.leave(&waiters[1]);
        assert_eq!(woken(&mut turns, start), [2]);
        assert_eq!(woken(&mut turns, start + OFFER_TIMEOUT), [3]);
        assert_eq!(woken(&mut turns, start + OFFER_TIMEOUT * 2), [2]);
    }
}
