//! Which brokers have joined and wait for their share of the replicas.
//!
//! A broker waits if this controller has seen it join, even if a new topic has been placed on it since. Of a broker
//! that joined under an earlier controller, nothing tells whether it got its share, except that it is empty.
//!
//! Must never: let a broker wait a second time. If it is empty later, somebody has emptied it on purpose.

use std::collections::BTreeSet;

use chronik_metadata::BrokerId;

/// A registered broker, as the controller sees it at one look.
#[derive(Clone, Copy, Debug)]
pub(super) struct Seen {
    pub(super) id: BrokerId,
    pub(super) incarnation: u32,
    pub(super) is_empty: bool,
}

impl Seen {
    fn key(&self) -> (BrokerId, u32) {
        (self.id, self.incarnation)
    }
}

/// What the controller remembers of the brokers that have joined.
#[derive(Debug, Default)]
pub(super) struct Arrivals {
    /// The brokers at the last look; `None` before the first look of this controller.
    known: Option<BTreeSet<BrokerId>>,
    /// Brokers, with their incarnation, that were seen to join, and for which no plan has been made since.
    arrived: BTreeSet<(BrokerId, u32)>,
    /// Brokers, with their incarnation, that have their share or were found to need none.
    welcomed: BTreeSet<(BrokerId, u32)>,
}

impl Arrivals {
    /// Notes the registered brokers. To be called at every look. While an operation runs, the replicas on a broker do not
    /// show that it has its share, since their moves may still be cancelled.
    pub(super) fn note(&mut self, brokers: &[Seen], operation_runs: bool) {
        let is_new = |broker: &&Seen| self.known.as_ref().is_some_and(|known| !known.contains(&broker.id));
        self.arrived.extend(brokers.iter().filter(is_new).map(Seen::key));
        self.known = Some(brokers.iter().map(|broker| broker.id).collect());
        let mut busy = brokers.iter().filter(|broker| !broker.is_empty).map(Seen::key).peekable();
        if busy.peek().is_none() {
            // There is nothing to share, and the topics to come are placed on all brokers.
            self.arrived.clear();
        } else if !operation_runs {
            self.welcomed.extend(busy.filter(|broker| !self.arrived.contains(broker)));
        }
    }

    /// Whether no plan has been made for the broker yet.
    pub(super) fn waits(&self, id: BrokerId, incarnation: u32) -> bool {
        !self.welcomed.contains(&(id, incarnation))
    }

    /// Notes that a rebalance was planned because of this broker. The plan has a share for all brokers that are `alive`.
    pub(super) fn welcome(&mut self, id: BrokerId, incarnation: u32, alive: &BTreeSet<BrokerId>) {
        self.welcomed.insert((id, incarnation));
        self.arrived.retain(|(other, _)| !alive.contains(other));
    }

    /// Begins anew, because this node no longer leads the metadata group: who joins now is another controller's matter.
    pub(super) fn forget(&mut self) {
        self.known = None;
        self.arrived.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INCARNATION: u32 = 2;

    fn busy(id: BrokerId) -> Seen {
        Seen { id, incarnation: INCARNATION, is_empty: false }
    }

    fn empty(id: BrokerId) -> Seen {
        Seen { is_empty: true, ..busy(id) }
    }

    /// Takes a look, and returns the brokers that wait.
    fn look(arrivals: &mut Arrivals, brokers: &[Seen]) -> Vec<BrokerId> {
        arrivals.note(brokers, false);
        brokers.iter().filter(|seen| arrivals.waits(seen.id, seen.incarnation)).map(|seen| seen.id).collect()
    }

    fn after(brokers: &[Seen]) -> Arrivals {
        let mut arrivals = Arrivals::default();
        arrivals.note(brokers, false);
        arrivals
    }

    #[test]
    fn a_broker_that_gets_a_new_topic_as_it_joins_still_waits_for_its_share() {
        let mut arrivals = after(&[busy(1)]);
        assert_eq!(look(&mut arrivals, &[busy(1), busy(2), empty(3)]), [2, 3]);
        assert_eq!(look(&mut arrivals, &[busy(1), busy(2), busy(3)]), [2, 3]);
    }

    #[test]
    fn one_plan_serves_all_who_are_alive() {
        let mut arrivals = after(&[busy(1)]);
        arrivals.note(&[busy(1), empty(2), empty(3), empty(4)], false);
        arrivals.welcome(2, INCARNATION, &BTreeSet::from([1, 2, 3]));
        assert_eq!(look(&mut arrivals, &[busy(1), busy(2), busy(3), busy(4)]), [4]);
    }

    #[test]
    fn a_broker_whose_moves_were_cancelled_still_waits() {
        let mut arrivals = after(&[busy(1)]);
        arrivals.note(&[busy(1), empty(2), empty(3)], false);
        arrivals.welcome(2, INCARNATION, &BTreeSet::from([1, 2, 3]));
        arrivals.note(&[busy(1), busy(2), busy(3)], true);
        assert_eq!(look(&mut arrivals, &[busy(1), busy(2), empty(3)]), [3]);
    }

    #[test]
    fn a_broker_that_was_emptied_on_purpose_stays_empty() {
        let mut arrivals = after(&[busy(1), busy(2)]);
        assert_eq!(look(&mut arrivals, &[busy(1), empty(2)]), [0; 0]);
    }

    #[test]
    fn a_new_controller_takes_only_empty_brokers_for_newcomers() {
        let mut arrivals = after(&[busy(1)]);
        arrivals.note(&[busy(1), empty(2)], false);
        arrivals.forget();
        assert_eq!(look(&mut arrivals, &[busy(1), busy(2), busy(3), empty(4)]), [4]);
    }

    #[test]
    fn a_broker_with_a_new_disk_has_not_joined() {
        let mut arrivals = after(&[busy(1)]);
        arrivals.note(&[busy(1), busy(2)], false);
        assert_eq!(look(&mut arrivals, &[busy(1), Seen { incarnation: INCARNATION + 1, ..busy(2) }]), [0; 0]);
    }

    #[test]
    fn a_broker_that_joins_a_cluster_without_replicas_has_its_share_with_the_first_topic() {
        let mut arrivals = after(&[empty(1)]);
        arrivals.note(&[empty(1), empty(2)], false);
        assert_eq!(look(&mut arrivals, &[busy(1), busy(2)]), [0; 0]);
    }
}
