//! Tracks brokers that have joined and are waiting for their share of the replicas.
//!
//! A broker is waiting if this node saw it join, even if a new topic has been placed on it since. Every node keeps
//! track, so that a new controller knows too. For a broker that joined before this node started, the only sign that
//! it is waiting is that it is empty.
//!
//! Must never: let a broker wait a second time. If it is empty later, an operator emptied it on purpose.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_metadata::BrokerId;
use tokio::time::Instant;

/// How long a node that is not the controller remembers a join. It does not learn of a plan without moves.
const REMEMBERED_FOR: Duration = Duration::from_mins(10);

/// A registered broker, as the controller sees it on one tick.
#[derive(Clone, Copy, Debug)]
pub(super) struct BrokerObservation {
    pub(super) id: BrokerId,
    pub(super) incarnation: u32,
    pub(super) is_empty: bool,
}

impl BrokerObservation {
    fn key(&self) -> (BrokerId, u32) {
        (self.id, self.incarnation)
    }
}

/// What the controller remembers of the brokers that have joined.
#[derive(Debug, Default)]
pub(super) struct JoinedBrokers {
    /// The brokers at the last check; `None` before the first check.
    known: Option<BTreeSet<BrokerId>>,
    /// Brokers, with their incarnation, that were seen to join, and for which no plan has been made since.
    arrived: BTreeSet<(BrokerId, u32)>,
    /// Brokers, with their incarnation, that have their share or were found to need none.
    balanced: BTreeSet<(BrokerId, u32)>,
    /// The newest automatic rebalance at the last check.
    rebalance: Option<u64>,
    /// Since when `arrived` has not been empty.
    waiting_since: Option<Instant>,
}

impl JoinedBrokers {
    /// Notes the registered brokers. To be called at every check. While an operation runs, the replicas on a
    /// broker do not show that it has its share, since their moves may still be cancelled.
    pub(super) fn note(&mut self, brokers: &[BrokerObservation], operation_runs: bool) {
        let is_new = |broker: &&BrokerObservation| {
            self.known.as_ref().is_some_and(|known| !known.contains(&broker.id))
        };
        self.arrived.extend(brokers.iter().filter(is_new).map(BrokerObservation::key));
        self.known = Some(brokers.iter().map(|broker| broker.id).collect());
        let mut busy =
            brokers.iter().filter(|broker| !broker.is_empty).map(BrokerObservation::key).peekable();
        if busy.peek().is_none() {
            // There is nothing to share, and the topics to come are placed on all brokers.
            self.arrived.clear();
        } else if !operation_runs {
            self.balanced.extend(busy.filter(|broker| !self.arrived.contains(broker)));
        }
    }

    /// Whether no plan has been made for the broker yet.
    pub(super) fn waits(&self, id: BrokerId, incarnation: u32) -> bool {
        !self.balanced.contains(&(id, incarnation))
    }

    /// Notes that a rebalance was planned because of this broker. The plan has a share for all brokers that are `alive`.
    pub(super) fn mark_balanced(&mut self, id: BrokerId, incarnation: u32, alive: &BTreeSet<BrokerId>) {
        self.balanced.insert((id, incarnation));
        self.arrived.retain(|(other, _)| !alive.contains(other));
    }

    /// Notes the newest automatic rebalance. To be called after [`Self::note`].
    pub(super) fn note_progress(&mut self, rebalance: Option<u64>, now: Instant) {
        self.rebalance = rebalance;
        self.waiting_since = (!self.arrived.is_empty()).then(|| self.waiting_since.unwrap_or(now));
    }

    /// On a node that is not the controller, forgets the joins that the controller has dealt with. To be called before
    /// [`Self::note`].
    pub(super) fn follow(&mut self, rebalance: Option<u64>, now: Instant) {
        if rebalance > self.rebalance {
            // The join and its rebalance may both be new since the last check.
            self.known = None;
        } else if self.waiting_since.is_none_or(|since| now - since < REMEMBERED_FOR) {
            return;
        }
        self.arrived.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INCARNATION: u32 = 2;

    fn busy(id: BrokerId) -> BrokerObservation {
        BrokerObservation { id, incarnation: INCARNATION, is_empty: false }
    }

    fn empty(id: BrokerId) -> BrokerObservation {
        BrokerObservation { is_empty: true, ..busy(id) }
    }

    /// Takes a look, and returns the brokers that wait.
    fn look(joined_brokers: &mut JoinedBrokers, brokers: &[BrokerObservation]) -> Vec<BrokerId> {
        joined_brokers.note(brokers, false);
        brokers
            .iter()
            .filter(|seen| joined_brokers.waits(seen.id, seen.incarnation))
            .map(|seen| seen.id)
            .collect()
    }

    fn after(brokers: &[BrokerObservation]) -> JoinedBrokers {
        let mut joined_brokers = JoinedBrokers::default();
        joined_brokers.note(brokers, false);
        joined_brokers
    }

    #[test]
    fn a_broker_that_gets_a_new_topic_as_it_joins_still_waits_for_its_share() {
        let mut joined_brokers = after(&[busy(1)]);
        assert_eq!(look(&mut joined_brokers, &[busy(1), busy(2), empty(3)]), [2, 3]);
        assert_eq!(look(&mut joined_brokers, &[busy(1), busy(2), busy(3)]), [2, 3]);
    }

    #[test]
    fn one_plan_serves_all_who_are_alive() {
        let mut joined_brokers = after(&[busy(1)]);
        joined_brokers.note(&[busy(1), empty(2), empty(3), empty(4)], false);
        joined_brokers.mark_balanced(2, INCARNATION, &BTreeSet::from([1, 2, 3]));
        assert_eq!(look(&mut joined_brokers, &[busy(1), busy(2), busy(3), busy(4)]), [4]);
    }

    #[test]
    fn a_broker_whose_moves_were_cancelled_still_waits() {
        let mut joined_brokers = after(&[busy(1)]);
        joined_brokers.note(&[busy(1), empty(2), empty(3)], false);
        joined_brokers.mark_balanced(2, INCARNATION, &BTreeSet::from([1, 2, 3]));
        joined_brokers.note(&[busy(1), busy(2), busy(3)], true);
        assert_eq!(look(&mut joined_brokers, &[busy(1), busy(2), empty(3)]), [3]);
    }

    #[test]
    fn a_broker_that_was_emptied_on_purpose_stays_empty() {
        let mut joined_brokers = after(&[busy(1), busy(2)]);
        assert_eq!(look(&mut joined_brokers, &[busy(1), empty(2)]), [0; 0]);
    }

    #[test]
    fn a_new_controller_knows_of_a_recent_join_that_has_had_no_rebalance() {
        let (now, joined) = (Instant::now(), [busy(1), busy(2)]);
        let waiting_after = |rebalance, time| {
            let mut follower = after(&[busy(1)]);
            follower.note(&joined, false);
            follower.note_progress(Some(1), now);
            follower.follow(Some(rebalance), now + time);
            look(&mut follower, &joined)
        };
        assert_eq!(waiting_after(1, Duration::from_secs(5)), [2]);
        assert_eq!(waiting_after(2, Duration::from_secs(5)), [0; 0]);
        assert_eq!(waiting_after(1, REMEMBERED_FOR), [0; 0]);
    }

    #[test]
    fn after_a_restart_only_empty_brokers_wait() {
        assert_eq!(look(&mut JoinedBrokers::default(), &[busy(1), busy(2), empty(3)]), [3]);
    }

    #[test]
    fn a_broker_with_a_new_disk_has_not_joined() {
        let mut joined_brokers = after(&[busy(1)]);
        joined_brokers.note(&[busy(1), busy(2)], false);
        assert_eq!(
            look(
                &mut joined_brokers,
                &[busy(1), BrokerObservation { incarnation: INCARNATION + 1, ..busy(2) }]
            ),
            [0; 0]
        );
    }

    #[test]
    fn a_broker_that_joins_a_cluster_without_replicas_has_its_share_with_the_first_topic() {
        let mut joined_brokers = after(&[empty(1)]);
        joined_brokers.note(&[empty(1), empty(2)], false);
        assert_eq!(look(&mut joined_brokers, &[busy(1), busy(2)]), [0; 0]);
    }
}
