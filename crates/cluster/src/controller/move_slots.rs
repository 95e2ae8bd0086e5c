//! Move slots: how many moves may start, and which moves to cancel.
//!
//! A move cannot advance if a target broker is down or the partition has no leader. Such a move copies
//! nothing and takes no slot. Moves that replace lost replicas never wait for other moves. Those without which a
//! partition rejects writes are *urgent*, and wait only for each other.
//!
//! A move to a node that remains down is cancelled and replanned to a live node. Only a move requested by an
//! operator waits for the node.
//!
//! A node registers an empty disk before the others hear it. Its lost replicas wait for it as long as a move would.
//!
//! Must never: read a clock. The caller passes in the time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chronik_metadata::{
    BrokerId, MetadataImage, MoveRequest, Partition, RepairPhase, Replica, TopicDefaults, min_insync_replicas,
};
use chronik_raft::GroupId;
use chronik_raft::liveness::Leadership;
use tokio::time::Instant;

/// How many stalled moves are cancelled at a time.
const MAX_CANCELLED: usize = 64;
/// How long a move waits for a node that is down. If this were shorter than a restart, records would be copied twice.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// How many moves may be started now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MoveSlots {
    /// Urgent moves.
    pub(super) urgent: usize,
    /// Moves that replace lost replicas.
    pub(super) repairs: usize,
    /// Moves of any other kind.
    pub(super) others: usize,
}

impl MoveSlots {
    /// Returns the free slots, given the moves in progress and the `limit` for each kind. Only moves for which
    /// `can_advance` holds take a slot.
    pub(super) fn beside(
        image: &MetadataImage,
        limit: usize,
        can_advance: impl Fn(&Partition) -> bool,
        is_urgent: impl Fn(GroupId) -> bool,
    ) -> Self {
        let moving = image.moves().filter_map(|group| image.partition(group).map(|(_, _, p)| p));
        let at_work: Vec<&Partition> = moving.filter(|p| can_advance(p)).collect();
        let repairs = at_work.iter().filter(|p| is_repair(image, p)).count();
        let urgent = at_work.iter().filter(|p| is_urgent(p.group)).count();
        let [urgent, repairs, others] =
            [urgent, repairs, at_work.len()].map(|used| limit.saturating_sub(used));
        Self { urgent, repairs, others }
    }
}

/// Whether a partition's leader rejects writes because its ISR is smaller than `min.insync.replicas`. Without a leader,
/// no copy can help.
pub(crate) fn rejects_writes(
    image: &MetadataImage,
    defaults: &TopicDefaults,
    group: GroupId,
    leadership: Option<Leadership>,
) -> bool {
    image.partition(group).zip(leadership).is_some_and(|((topic, _, partition), led)| {
        (led.isr.len() as i32) < min_insync_replicas(topic, partition, defaults)
    })
}

/// Whether a move replaces a lost replica, or belongs to an automatic repair.
pub(crate) fn is_repair(image: &MetadataImage, partition: &Partition) -> bool {
    let phase = |r: &Replica| image.repair_phase(r.broker);
    let is_given_up = |r: &Replica| {
        matches!(phase(r), Some(RepairPhase::Rebuilding | RepairPhase::Relieving))
            && !partition.target().contains(r)
    };
    partition.replicas.iter().any(|r| image.is_lost(r) || is_given_up(r))
        || newcomers(partition)
            .any(|r| matches!(phase(r), Some(RepairPhase::Refilling | RepairPhase::Balancing)))
}

/// Returns the replicas that a partition gets by its move.
pub(crate) fn newcomers(partition: &Partition) -> impl Iterator<Item = &Replica> {
    partition.target().iter().filter(|r| !partition.replicas.contains(r))
}

/// Whether a move can be cancelled. A move that only gives brokers a new replica in place of a lost one cannot be:
/// the old replicas are gone. Nor can one that gives a recovered partition its other replicas.
fn can_go_back(partition: &Partition) -> bool {
    let newest = |r: &Replica| partition.replica_on(r.broker).unwrap_or(*r);
    !partition.is_recovering()
        && !partition.replicas.iter().map(newest).eq(partition.target().iter().copied())
}

/// Since when brokers have been down, as far as this controller has seen, each with its incarnation. A broker that has
/// registered a new incarnation was running then, so its time starts again.
#[derive(Debug, Default)]
pub(super) struct DownBrokers(BTreeMap<BrokerId, (u32, Instant)>);

impl DownBrokers {
    /// Notes which brokers are up.
    pub(super) fn note(&mut self, image: &MetadataImage, alive: &BTreeSet<BrokerId>, now: Instant) {
        self.0.retain(|id, (incarnation, _)| {
            !alive.contains(id) && image.broker(*id).is_some_and(|b| b.incarnation == *incarnation)
        });
        for broker in image.brokers().values().filter(|b| !alive.contains(&b.id)) {
            self.0.entry(broker.id).or_insert((broker.incarnation, now));
        }
    }

    /// Returns how long the broker has been down; zero if it is up.
    pub(super) fn down_for(&self, broker: BrokerId, now: Instant) -> Duration {
        self.0.get(&broker).map_or(Duration::ZERO, |(_, since)| now - *since)
    }

    /// Removes the moves that take a lost replica away from a broker that is probably starting, and returns such
    /// brokers. The replica could otherwise leave its rack, and would be copied twice.
    pub(super) fn postpone(
        &self,
        image: &MetadataImage,
        moves: &mut Vec<MoveRequest>,
        now: Instant,
    ) -> BTreeSet<BrokerId> {
        let is_starting = |id: BrokerId| {
            image.broker(id).is_some_and(|b| !b.draining) && self.down_for(id, now) < STALL_TIMEOUT
        };
        let mut awaited = BTreeSet::new();
        moves.retain(|request| {
            let Some((_, _, partition)) = image.partition(request.group) else { return true };
            let mut lost = partition.target().iter().filter(|r| image.is_lost(r)).map(|r| r.broker);
            let starting = lost.find(|id| !request.replicas.contains(id) && is_starting(*id));
            awaited.extend(starting);
            starting.is_none()
        });
        awaited
    }

    /// Returns the moves to cancel: those that have waited long enough for a node that is down, and those whose
    /// target has lost every replica. At most [`MAX_CANCELLED`].
    pub(super) fn moves_to_cancel(&self, image: &MetadataImage, now: Instant) -> Vec<GroupId> {
        let stays_away = |r: &Replica| self.down_for(r.broker, now) >= STALL_TIMEOUT;
        let is_stalled = |group: &GroupId| {
            image.partition(*group).is_some_and(|(_, _, p)| {
                let all_lost = || p.target().iter().all(|r| image.is_lost(r));
                !p.pinned && can_go_back(p) && (newcomers(p).any(stays_away) || all_lost())
            })
        };
        image.moves().filter(is_stalled).take(MAX_CANCELLED).collect()
    }
}

#[cfg(test)]
mod tests {
    use chronik_metadata::{Assignment, Command, Endpoints, LEVELS, Standing};
    use chronik_util::HostPort;
    use uuid::Uuid;

    use super::*;

    fn register(id: BrokerId, disk: u128, standing: Standing) -> Command {
        let at = |port| HostPort::new(format!("host{id}"), port);
        let endpoints = Endpoints { kafka: at(9092), wal: at(9291), raft: at(5001), admin: at(10_000) };
        let (directory_id, rack, version, levels) = (Uuid::from_u128(disk), None, String::new(), LEVELS);
        Command::RegisterBroker { id, directory_id, endpoints, rack, version, levels, standing }
    }

    /// Four nodes; 200 partitions, groups 1 to 200, on the first two.
    fn cluster() -> MetadataImage {
        let mut image = MetadataImage::new();
        for id in 1..=4 {
            image.apply(register(id, id as u128, Standing::InitialVoter)).unwrap();
        }
        let (id, config, unavailable) = (Uuid::from_u128(9), BTreeMap::new(), BTreeSet::new());
        let assignment = Assignment::Explicit(vec![vec![1, 2]; 200]);
        image.apply(Command::CreateTopic { name: "a".into(), id, assignment, config, unavailable }).unwrap();
        image
    }

    fn to(image: &mut MetadataImage, groups: std::ops::RangeInclusive<u64>, brokers: &[BrokerId]) {
        let planned = |group| {
            let (_, _, partition) = image.partition(group).unwrap();
            MoveRequest::planned(partition, brokers.to_vec())
        };
        let moves = groups.map(planned).collect();
        image.apply(Command::MoveReplicas { moves }).unwrap();
    }

    fn move_slots(image: &MetadataImage, dead: BrokerId) -> (usize, usize) {
        let can_advance = |p: &Partition| newcomers(p).all(|r| r.broker != dead);
        let MoveSlots { repairs, others, .. } = MoveSlots::beside(image, 64, can_advance, |_| false);
        (repairs, others)
    }

    #[test]
    fn moves_towards_a_dead_node_take_no_place() {
        let mut image = cluster();
        to(&mut image, 1..=64, &[1, 3]);
        assert_eq!(move_slots(&image, 0), (64, 0), "a repair does not wait for them even while they advance");
        assert_eq!(move_slots(&image, 3), (64, 64));
        to(&mut image, 65..=74, &[1, 4]);
        assert_eq!(move_slots(&image, 3), (64, 54));
    }

    #[test]
    fn repairs_are_bounded_too() {
        let mut image = cluster();
        // Node 2 comes back with an empty disk.
        image.apply(register(2, 22, Standing::Member)).unwrap();
        to(&mut image, 1..=60, &[1, 3]);
        assert_eq!(move_slots(&image, 0), (4, 4));
    }

    #[test]
    fn only_urgent_moves_take_the_slots_of_urgent_moves() {
        let mut image = cluster();
        image.apply(register(2, 22, Standing::Member)).unwrap();
        to(&mut image, 1..=64, &[1, 3]);
        let slots = MoveSlots::beside(&image, 64, |_| true, |group| group <= 4);
        assert_eq!(slots, MoveSlots { urgent: 60, repairs: 0, others: 0 });
    }

    #[test]
    fn a_move_towards_a_node_that_stays_away_is_given_up_and_replanned() {
        let mut image = cluster();
        to(&mut image, 1..=2, &[1, 3]);
        to(&mut image, 3..=3, &[1, 4]);
        let requested = MoveRequest::by_operator(4, vec![1, 3]);
        image.apply(Command::MoveReplicas { moves: vec![requested] }).unwrap();

        let (mut down_brokers, start) = (DownBrokers::default(), Instant::now());
        let (all, without_3) = (BTreeSet::from([1, 2, 3, 4]), BTreeSet::from([1, 2, 4]));
        down_brokers.note(&image, &without_3, start);
        assert!(down_brokers.moves_to_cancel(&image, start + STALL_TIMEOUT / 2).is_empty());
        // It was there for a moment: a restart, and another one.
        down_brokers.note(&image, &all, start + STALL_TIMEOUT / 2);
        down_brokers.note(&image, &without_3, start + STALL_TIMEOUT);
        assert!(down_brokers.moves_to_cancel(&image, start + STALL_TIMEOUT).is_empty());
        let groups = down_brokers.moves_to_cancel(&image, start + 2 * STALL_TIMEOUT);
        assert_eq!(groups, [1, 2], "an operator wants group 4 there");

        image.apply(Command::CancelMoves { groups, by_operator: false }).unwrap();
        assert!(down_brokers.moves_to_cancel(&image, start + 2 * STALL_TIMEOUT).is_empty());
        assert_eq!(move_slots(&image, 3), (64, 61), "on their way back they advance");
    }

    #[test]
    fn a_replica_that_is_made_again_where_it_was_is_waited_for() {
        let mut image = cluster();
        image.apply(register(2, 22, Standing::Member)).unwrap();
        to(&mut image, 1..=1, &[1, 2]);
        let (mut down_brokers, start) = (DownBrokers::default(), Instant::now());
        down_brokers.note(&image, &BTreeSet::from([1, 3, 4]), start);
        assert!(
            down_brokers.moves_to_cancel(&image, start + 2 * STALL_TIMEOUT).is_empty(),
            "there is nothing to go back to"
        );
    }

    #[test]
    fn a_lost_replica_waits_for_a_broker_that_has_just_registered_an_empty_disk() {
        let (mut image, mut down_brokers, start) = (cluster(), DownBrokers::default(), Instant::now());
        let (without_2, returned) = (BTreeSet::from([1, 3, 4]), start + 2 * STALL_TIMEOUT);
        down_brokers.note(&image, &without_2, start);
        image.apply(register(2, 22, Standing::Member)).unwrap();
        down_brokers.note(&image, &without_2, returned);

        let awaited = |brokers: [BrokerId; 2], now| {
            let mut moves = vec![MoveRequest::planned(image.partition(1).unwrap().2, brokers.to_vec())];
            let awaited = down_brokers.postpone(&image, &mut moves, now);
            assert_eq!(moves.len() + awaited.len(), 1);
            awaited
        };
        assert_eq!(awaited([1, 3], returned), BTreeSet::from([2]));
        assert_eq!(awaited([1, 2], returned), BTreeSet::new(), "it gets its replica again");
        assert_eq!(awaited([3, 2], returned), BTreeSet::new(), "the replica of broker 1 is not lost");
        assert_eq!(awaited([1, 3], returned + STALL_TIMEOUT), BTreeSet::new(), "it has not started");
    }

    #[test]
    fn what_was_to_have_its_only_replica_on_a_lost_disk_stays_where_it_is() {
        let mut image = cluster();
        to(&mut image, 1..=1, &[3]);
        image.apply(register(3, 33, Standing::Member)).unwrap();
        assert_eq!(DownBrokers::default().moves_to_cancel(&image, Instant::now()), [1]);
    }
}
