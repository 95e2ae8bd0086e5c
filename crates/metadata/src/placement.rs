//! Placement: the choice of brokers for the replicas of new partitions.
//!
//! The planner's [rule](chronik_planner::destination) chooses one replica after the other. A broker's load is its share
//! of the topic, and then its share of the cluster: in leaders for the leader, and in replicas for a follower. Ties
//! fall to the next broker in id order after the leader, so that three brokers get `[1, 2, 3]`, `[2, 3, 1]`, `[3, 1, 2]`.
//!
//! The second replica takes over when the leader fails. [`vary_successors`]
//! reorders the followers, so that this is not always the same broker.

use std::collections::BTreeMap;

use chronik_planner::destination::{Destination, RackCost, choose};

use super::broker::BrokerId;

/// How much a broker carries.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Load {
    /// Partitions whose preferred leader it is.
    pub leaders: u64,
    /// Replicas, the preferred leaders among them.
    pub replicas: u64,
}

/// A broker that can be chosen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate<'a> {
    /// The broker's id.
    pub id: BrokerId,
    /// Its failure domain. All brokers without one count as one domain.
    pub rack: Option<&'a str>,
    /// The broker is believed to be down: it is chosen only if no other broker is left.
    pub unavailable: bool,
    /// Whether the topic prefers its rack for leaders.
    pub is_preferred: bool,
    /// What it carries before this placement.
    pub load: Load,
    /// Its share of the topic; `None` below `PLACEMENT_LEVEL`, which ignores that.
    pub topic_load: Option<Load>,
}

/// Returns the replicas of `partitions` new partitions, the preferred leader of each first.
///
/// `brokers` is in ascending order of id. Returns `None` if there are fewer
/// brokers than `replication_factor`, or if that is zero.
pub fn place(
    mut brokers: Vec<Candidate<'_>>,
    partitions: usize,
    replication_factor: usize,
) -> Option<Vec<Vec<BrokerId>>> {
    if replication_factor == 0 || brokers.len() < replication_factor {
        return None;
    }
    (0..partitions).map(|_| place_one(&mut brokers, replication_factor)).collect()
}

/// Rotates the followers of each placed partition by the number of partitions that its leader had before it. The
/// leaderships of a failed broker then go to all its followers in equal shares. Unavailable brokers stay last.
pub fn vary_successors(brokers: &[Candidate<'_>], placed: &mut [Vec<BrokerId>]) {
    let mut led: BTreeMap<_, _> = brokers.iter().map(|broker| (broker.id, broker.load.leaders)).collect();
    let is_available = |id: &&BrokerId| brokers.iter().any(|broker| broker.id == **id && !broker.unavailable);
    for (leader, followers) in placed.iter_mut().filter_map(|replicas| replicas.split_first_mut()) {
        let (led, available) =
            (led.entry(*leader).or_default(), followers.iter().take_while(is_available).count());
        if available > 1 {
            // The order of `place` depends on the loads, and might undo the rotation.
            followers[..available].sort_by_key(|id| (id < leader, *id));
            followers[..available].rotate_left((*led % available as u64) as usize);
        }
        *led += 1;
    }
}

/// Chooses the replicas of one partition and adds them to the loads.
fn place_one(brokers: &mut [Candidate<'_>], replication_factor: usize) -> Option<Vec<BrokerId>> {
    let mut chosen = Vec::with_capacity(replication_factor);
    while chosen.len() < replication_factor {
        chosen.push(
            [false, true].into_iter().find_map(|unavailable| next_replica(brokers, &chosen, unavailable))?,
        );
    }
    for &i in &chosen {
        let Candidate { load, topic_load, .. } = &mut brokers[i];
        for load in topic_load.iter_mut().chain([load]) {
            load.leaders += u64::from(i == chosen[0]);
            load.replicas += 1;
        }
    }
    Some(chosen.into_iter().map(|i| brokers[i].id).collect())
}

/// The best of the available brokers, or of the `unavailable` ones, that is not among `chosen` yet.
fn next_replica(brokers: &[Candidate<'_>], chosen: &[usize], unavailable: bool) -> Option<usize> {
    let others =
        brokers.iter().enumerate().filter(|(i, b)| b.unavailable == unavailable && !chosen.contains(i));
    let candidates = others.map(|(i, b)| {
        let of_topic = b.topic_load.unwrap_or_default();
        let load = match chosen.first() {
            None => (of_topic.leaders, b.load.leaders, of_topic.replicas, b.load.replicas, i),
            Some(leader) => {
                (0, 0, of_topic.replicas, b.load.replicas, (i + brokers.len() - leader) % brokers.len())
            }
        };
        let voters = chosen.iter().filter(|c| brokers[**c].rack == b.rack).count();
        let (rack, adds_leader_rack) =
            (RackCost { is_avoided: false, voters }, chosen.is_empty() && b.is_preferred);
        Destination { broker: i, rack, has_space: true, adds_leader_rack, load }
    });
    choose(candidates, |_| true).ok()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn brokers(racks: &[Option<&'static str>]) -> Vec<Candidate<'static>> {
        (1..)
            .zip(racks)
            .map(|(id, rack)| Candidate {
                id,
                rack: *rack,
                unavailable: false,
                is_preferred: false,
                load: Load::default(),
                topic_load: Some(Load::default()),
            })
            .collect()
    }

    #[test]
    fn three_brokers_take_turns_as_in_the_manual() {
        let placed = place(brokers(&[None; 3]), 3, 3).unwrap();
        assert_eq!(placed, [[1, 2, 3], [2, 3, 1], [3, 1, 2]]);
    }

    /// How many partitions each broker takes over from broker 1, with one call for every `at_once` partitions.
    fn successors(count: usize, partitions: usize, at_once: usize) -> Vec<usize> {
        let (mut candidates, mut taken) = (brokers(&vec![None; count]), vec![0; count]);
        for _ in 0..partitions / at_once {
            let mut placed = place(candidates.clone(), at_once, 3).unwrap();
            vary_successors(&candidates, &mut placed);
            for replicas in placed {
                candidates[replicas[0] as usize - 1].load.leaders += 1;
                for id in &replicas {
                    candidates[*id as usize - 1].load.replicas += 1;
                }
                taken[replicas[1] as usize - 1] += usize::from(replicas[0] == 1);
            }
        }
        taken
    }

    #[test]
    fn the_leaderships_of_a_failed_broker_go_to_several_others() {
        for at_once in [1, 3, 120] {
            assert_eq!(successors(3, 120, at_once), [0, 20, 20]);
            for count in 4..=10 {
                let taken = successors(count, 120, at_once);
                let (most, all) = (taken.iter().max().unwrap(), taken.iter().sum::<usize>());
                assert!(*most <= all.div_ceil(2), "{taken:?}");
            }
        }
    }

    #[test]
    fn a_broker_that_is_down_is_no_successor() {
        let mut candidates = brokers(&[None; 4]);
        candidates[1].unavailable = true;
        let mut placed = place(candidates.clone(), 12, 4).unwrap();
        vary_successors(&candidates, &mut placed);
        assert!(placed.iter().all(|replicas| replicas.last() == Some(&2)), "{placed:?}");
    }

    #[test]
    fn existing_leaders_count() {
        let mut candidates = brokers(&[None; 3]);
        candidates[0].load = Load { leaders: 2, replicas: 2 };
        let leaders: Vec<_> = place(candidates, 4, 1).unwrap().into_iter().flatten().collect();
        assert_eq!(leaders, [2, 3, 1, 2]);
    }

    #[test]
    fn racks_are_used_before_a_second_broker_of_one_rack() {
        let racks = [Some("a"), Some("a"), Some("b"), Some("b"), Some("c"), Some("c")];
        for replicas in place(brokers(&racks), 60, 3).unwrap() {
            let used: BTreeSet<_> = replicas.iter().map(|id| racks[*id as usize - 1]).collect();
            assert_eq!(used.len(), 3, "{replicas:?}");
        }
    }

    #[test]
    fn a_broker_that_is_down_is_taken_last() {
        let mut candidates = brokers(&[None; 4]);
        candidates[1].unavailable = true;
        assert!(place(candidates.clone(), 9, 3).unwrap().iter().flatten().all(|id| *id != 2));
        for replicas in place(candidates, 9, 4).unwrap() {
            assert_eq!(replicas.last(), Some(&2));
        }
    }

    #[test]
    fn more_replicas_than_brokers_cannot_be_placed() {
        assert_eq!(place(brokers(&[None; 2]), 1, 3), None);
        assert_eq!(place(brokers(&[None; 2]), 1, 0), None);
    }

    proptest! {
        #[test]
        fn replicas_are_distinct_and_leaders_even(count in 1usize..12, partitions in 0usize..80, rf in 1usize..6) {
            prop_assume!(rf <= count);
            let placed = place(brokers(&vec![None; count]), partitions, rf).unwrap();
            let mut leaders = vec![0u64; count + 1];
            let mut held = vec![0u64; count + 1];
            for replicas in &placed {
                prop_assert_eq!(replicas.iter().collect::<BTreeSet<_>>().len(), rf);
                leaders[replicas[0] as usize] += 1;
                for id in replicas {
                    held[*id as usize] += 1;
                }
            }
            let spread = |n: &[u64]| n[1..].iter().max().unwrap() - n[1..].iter().min().unwrap();
            prop_assert!(spread(&leaders) <= 1, "leaders {:?}", leaders);
            prop_assert!(spread(&held) <= 2, "replicas {:?}", held);
        }
    }
}
