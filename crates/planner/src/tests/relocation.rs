//! The moves of automatic repair.

use std::collections::BTreeMap;

use crate::relocation::{Aim, Host, Obstacle, Placement, Relocations, relocate, spread_over_racks};

/// Brokers 1, 2, 3 … with one letter for the rack of each.
fn hosts(racks: &str) -> BTreeMap<i32, Host> {
    let host = |rack: char| Host {
        rack: Some(rack.into()),
        is_eligible: true,
        is_drained: false,
        used: 0,
        limit: 1000,
    };
    (1..).zip(racks.chars().map(host)).collect()
}

fn placed(group: u64, bytes: u64, voters: &[i32]) -> Placement {
    let (voters, in_sync) = (voters.to_vec(), voters.to_vec());
    Placement { group, bytes: Some(bytes), voters, in_sync, ..Placement::default() }
}

fn groups(plan: &Relocations) -> Vec<u64> {
    plan.moves.iter().map(|m| m.group).collect()
}

/// Where the replica of broker 1 goes.
fn destination(racks: &str, partition: Placement, aim: Aim) -> Result<i32, Obstacle> {
    let plan = relocate(hosts(racks), &[partition], 1, aim);
    plan.moves.first().map(|m| m.to).ok_or_else(|| *plan.blocked.keys().next().unwrap())
}

#[test]
fn the_least_protected_partitions_are_rebuilt_first() {
    let partitions = [
        Placement { readers: vec![1], ..placed(1, 1, &[2, 3, 4]) },
        placed(2, 1, &[1, 2, 3, 4, 5]),
        placed(3, 50, &[1, 2, 3]),
        Placement { in_sync: vec![2, 3, 4], ..placed(4, 9, &[1, 2, 3, 4, 5]) },
        placed(5, 1, &[2, 3, 4]),
    ];
    assert_eq!(groups(&relocate(hosts("aaaaaa"), &partitions, 1, Aim::Rebuild)), [4, 3, 2, 1]);
}

#[test]
fn no_move_spreads_a_partition_over_fewer_racks() {
    let three = || placed(1, 1, &[1, 2, 3]);
    let reader = || Placement { readers: vec![1], ..placed(1, 1, &[2]) };
    for aim in [Aim::Rebuild, Aim::Relieve(1)] {
        assert_eq!(destination("abcbca", three(), aim), Ok(6));
        assert_eq!(destination("abcbd", three(), aim), Ok(5));
        assert_eq!(destination("abcbc", three(), aim), Err(Obstacle::Racks));
        assert_eq!(destination("abc", three(), aim), Err(Obstacle::NoBroker));
        assert_eq!(destination("abcd", Placement { avoided: vec![4], ..three() }, aim), Err(Obstacle::Racks));
        assert_eq!(destination("abca", reader(), aim), Ok(4));
        assert_eq!(destination("abc", reader(), aim), Err(Obstacle::Racks));
    }
}

#[test]
fn planned_moves_count_against_the_disk() {
    let partitions = [1, 2, 3].map(|group| placed(group, 400, &[1, 2, 3]));
    let plan = relocate(hosts("aaaa"), &partitions, 1, Aim::Rebuild);
    assert_eq!((groups(&plan), plan.blocked), (vec![1, 2], [(Obstacle::DiskSpace, 1)].into()));
    let unknown = Placement { bytes: None, ..placed(1, 0, &[1, 2, 3]) };
    assert_eq!(destination("aaaa", unknown, Aim::Rebuild), Err(Obstacle::Busy));
}

#[test]
fn only_a_rebuild_moves_a_pinned_or_degraded_partition() {
    let pinned = Placement { is_pinned: true, ..placed(1, 1, &[1, 2, 3, 4, 5]) };
    let degraded = Placement { in_sync: vec![1, 2, 3, 4], ..placed(1, 1, &[1, 2, 3, 4, 5]) };
    for (partition, obstacle) in [(pinned, Obstacle::Pinned), (degraded, Obstacle::OutOfSync)] {
        assert_eq!(destination("aaaaaa", partition.clone(), Aim::Rebuild), Ok(6));
        assert_eq!(destination("aaaaaa", partition, Aim::Relieve(1)), Err(obstacle));
    }
    assert_eq!(destination("aaa", placed(1, 1, &[1, 2]), Aim::Rebuild), Err(Obstacle::OutOfSync));
}

#[test]
fn a_relief_gives_away_little_more_than_it_must() {
    let partitions = [1, 100, 200, 300].map(|bytes| placed(bytes, bytes, &[1]));
    let relieve = |excess| groups(&relocate(hosts("aa"), &partitions, 1, Aim::Relieve(excess)));
    assert_eq!(relieve(0), [0u64; 0]);
    assert_eq!(relieve(150), [200]);
    assert_eq!(relieve(350), [300, 100]);
    assert_eq!(relieve(9999), [300, 200, 100]);
}

#[test]
fn a_refill_evens_out_the_brokers_that_the_racks_allow() {
    let donors = |racks, avoided: &[i32]| -> Vec<i32> {
        let partition =
            |group| Placement { readers: vec![4], avoided: avoided.to_vec(), ..placed(group, 1, &[1, 2, 3]) };
        let partitions: Vec<_> = (1..=8).map(partition).collect();
        relocate(hosts(racks), &partitions, 5, Aim::Refill).moves.iter().map(|m| m.from).collect()
    };
    assert_eq!(donors("aaaza", &[4]), [1, 2, 3, 1, 2, 3]);
    assert_eq!(donors("abczb", &[4]), [2; 4]);
    assert_eq!(donors("abczz", &[4, 5]), [4; 4]);
}

#[test]
fn repairs_keep_a_replica_in_the_rack_of_the_leaders() {
    let partition = |group| Placement { leader_candidates: vec![1, 5], ..placed(group, 1, &[1, 2, 3]) };
    assert_eq!(destination("abcda", partition(1), Aim::Rebuild), Ok(5));
    let plan = relocate(hosts("abcda"), &[1, 2, 3, 4].map(partition), 4, Aim::Refill);
    assert!(!plan.moves.is_empty() && plan.moves.iter().all(|m| m.from != 1), "{plan:?}");
}

#[test]
fn partitions_are_spread_as_far_as_the_racks_allow() {
    let partitions = [1, 2].map(|group| placed(group, 1, &[1, 2, 3]));
    let plan = |hosts| spread_over_racks(hosts, &partitions);
    let moves: Vec<_> = plan(hosts("abacc")).moves.iter().map(|m| (m.from, m.to)).collect();
    assert_eq!(moves, [(3, 4), (1, 5)]);
    assert_eq!(plan(hosts("abab")), Relocations::default());
    let mut outage = hosts("abacb");
    outage.get_mut(&4).unwrap().is_eligible = false;
    assert_eq!(plan(outage).blocked, [(Obstacle::Racks, 2)].into());
}
