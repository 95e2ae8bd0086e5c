//! A majority is permanently lost: what continues, from which log, and what is rejected.

use super::*;
use crate::level::RENEWAL_LEVEL;

const NOW: i64 = 1_000;

/// Gives these brokers up, and continues with the first log that is left of each partition without a
/// majority.
pub(super) fn planned(image: &MetadataImage, lost: &[BrokerId]) -> Command {
    let directories = lost.iter().filter_map(|id| Some(image.broker(*id)?.directory_id)).collect();
    let is_lost = |r: &Replica| lost.contains(&r.broker) || image.is_lost(r);
    let request = |p: &Partition| {
        let left = |set: &[Replica]| 2 * set.iter().filter(|r| !is_lost(r)).count() > set.len();
        let copy = p.members().find(|r| !is_lost(r) && p.replica_on(r.broker) == Some(*r))?;
        let is_dead = !left(&p.replicas) || !left(p.target());
        is_dead.then(|| RecoverRequest {
            group: p.group,
            ..from((copy.broker, copy.incarnation), &[copy.broker])
        })
    };
    let partitions = image.topics().flat_map(|t| &t.partitions).filter_map(request).collect();
    Command::Recover { lost: directories, partitions, metadata_from: None, now_ms: NOW }
}

fn recover(lost: &[BrokerId], partitions: Vec<RecoverRequest>) -> Command {
    let lost = lost.iter().map(|id| directory(*id, 1)).collect();
    Command::Recover { lost, partitions, metadata_from: None, now_ms: NOW }
}

fn from(copy: (BrokerId, u32), replicas: &[BrokerId]) -> RecoverRequest {
    let copy = Replica { broker: copy.0, incarnation: copy.1 };
    RecoverRequest {
        group: 1,
        copy,
        end_offset: 7,
        replicas: replicas.to_vec(),
        damaged: Vec::new(),
        reused: Vec::new(),
        restoring: None,
    }
}

/// Four brokers, and a partition on the first three.
fn before() -> MetadataImage {
    let mut image = cluster(4);
    image.apply(explicit("a", 1, &[&[1, 2, 3]])).unwrap();
    image
}

#[test]
fn the_partition_goes_on_with_the_log_that_is_left_under_a_new_raft_id() {
    let mut image = before();
    let command = recover(&[1, 2], vec![from((3, 1), &[4, 3])]);
    assert_eq!(level_of(&command), 2);
    assert_eq!(image.apply(command.clone()), Ok(Outcome::Recovered));
    assert_eq!(image.level(), 2, "the cluster has gone up with it");

    let updated = partition(&image, 1).clone();
    let founder = Replica { broker: 3, incarnation: 3 };
    assert_eq!((ids(&updated.replicas), ids(&updated.founders)), (vec![(3, 3)], vec![(3, 3)]));
    assert_eq!(ids(updated.target()), [(4, 2), (3, 3)]);
    assert_eq!(updated.predecessor(founder), Some(Replica { broker: 3, incarnation: 1 }));
    assert_eq!(updated.recovery.as_ref().map(|r| (r.end_offset, r.at_ms)), Some((7, NOW)));
    assert_eq!(image.brokers().keys().copied().collect::<Vec<_>>(), [3, 4]);
    assert!([1, 2].iter().all(|id| image.is_retired(&directory(*id, 1))), "they must never serve again");

    let once = image.clone();
    assert_eq!(image.apply(command), Ok(Outcome::Recovered));
    for by_operator in [false, true] {
        let nothing = Ok(Outcome::MovesCancelled { groups: vec![] });
        assert_eq!(image.apply(Command::CancelMoves { groups: vec![1], by_operator }), nothing);
    }
    assert_eq!(image, once, "there is no way back to one replica");
    image.apply(finish(&image, 1)).unwrap();
    assert!(!partition(&image, 1).is_recovering());
    image.apply(moves(&[MoveRequest { renew: vec![3], ..move_to(1, &[4, 3]) }])).unwrap();
    let renewed = partition(&image, 1).replica_on(3).unwrap();
    assert_eq!(partition(&image, 1).predecessor(renewed), None, "a replica made again begins empty");
}

#[test]
fn other_logs_that_are_left_are_kept() {
    let mut image = cluster(5);
    image.apply(explicit("a", 1, &[&[1, 2, 3, 4, 5]])).unwrap();
    image.apply(recover(&[1, 2, 3], vec![from((4, 1), &[4, 5])])).unwrap();
    assert_eq!(ids(partition(&image, 1).target()), [(4, 2), (5, 1)]);
}

#[test]
fn nothing_is_given_up_beside_a_majority_or_without_a_log() {
    let mut image = before();
    for (lost, request, code) in [
        (&[1][..], from((2, 1), &[2]), "majority_left"),
        (&[1, 2], from((2, 1), &[2]), "invalid_replica_assignment"),
        (&[1, 2], from((3, 5), &[3]), "invalid_replica_assignment"),
        (&[1, 2], from((4, 1), &[4]), "invalid_replica_assignment"),
        (&[1, 2], from((3, 1), &[4]), "invalid_replica_assignment"),
        (&[1, 2], from((3, 1), &[3, 1]), "invalid_replica_assignment"),
        (&[1, 2, 3, 4], from((3, 1), &[3]), "too_few_nodes"),
    ] {
        assert_eq!(refusal(&mut image, recover(lost, vec![request.clone()])), code, "{lost:?} {request:?}");
    }
    let twice = vec![from((3, 1), &[3]); 2];
    assert_eq!(refusal(&mut image, recover(&[1, 2], twice)), "invalid_replica_assignment");
}

#[test]
fn a_broker_that_has_come_back_with_another_disk_is_not_given_up_by_an_old_order() {
    let mut image = before();
    let order = recover(&[1, 2], vec![from((3, 1), &[3])]);
    image.apply(register_as(1, 2, Standing::Member)).unwrap();
    image.apply(order).unwrap();
    assert!(image.registered(1) && !image.registered(2));
}

#[test]
fn a_damaged_log_is_given_up_on_request_and_made_again() {
    let mut image = before();
    let request = RecoverRequest { damaged: vec![1], ..from((2, 1), &[1, 2, 4]) };
    let left = RecoverRequest { damaged: vec![], ..request.clone() };
    assert_eq!(refusal(&mut image, recover(&[3], vec![left])), "majority_left");
    image.apply(recover(&[3], vec![request])).unwrap();
    assert_eq!(ids(partition(&image, 1).target()), [(1, 2), (2, 3), (4, 4)]);
}

#[test]
fn a_level_that_only_lost_brokers_do_not_know_is_no_obstacle() {
    let mut image = before();
    image.apply(knowing(1, VersionRange { oldest: 1, newest: 1 })).unwrap();
    assert_eq!(refusal(&mut image, recover(&[2], vec![])), "feature_level_too_low");
    image.apply(recover(&[1], vec![])).unwrap();
    assert_eq!(image.level(), 2);
}

#[test]
fn metadata_that_has_lost_its_end_gives_out_no_number_from_there() {
    let mut image = before();
    let command = Command::Recover {
        lost: [directory(1, 1), directory(2, 1)].into(),
        partitions: vec![],
        metadata_from: Some(3),
        now_ms: NOW,
    };
    image.apply(command.clone()).unwrap();
    assert_eq!(image.recovered_from(), Some((3, NOW)));
    let once = image.clone();
    image.apply(command).unwrap();
    assert_eq!(image, once);
    let Ok(Outcome::TopicCreated(topic)) = image.apply(create("b", 2, 1, 1)) else { panic!("not created") };
    assert!(topic.partitions[0].group > 1_000_000);
    let Ok(Outcome::ProducerIds { first, .. }) = image.apply(Command::AllocateProducerIds { count: 1 })
    else {
        panic!("none given out")
    };
    assert!(first > 1 << 39);
}

#[test]
fn the_first_reused_offset_is_recorded_once_all_nodes_can_store_it() {
    let reused_from = |level, archived_end: Option<i64>| {
        let (mut image, mut request) = (before(), from((3, 1), &[4, 3]));
        image.level = level;
        request.restoring = archived_end.map(|end| crate::Restoring {
            cluster: "own".to_owned(),
            topic: uuid::Uuid::nil(),
            partition: 0,
            start: 0,
            end,
            missing: 0,
            follows: false,
            copy_ms: None,
            accepted_below: 0,
            max_end: None,
            is_exposed: false,
            aborted: Vec::new(),
            at_ms: None,
        });
        image.apply(recover(&[1, 2], vec![request])).unwrap();
        partition(&image, 1).recovery.as_ref().unwrap().reused_from
    };
    assert_eq!(
        [reused_from(15, None), reused_from(16, None), reused_from(16, Some(9))],
        [None, Some(7), Some(9)]
    );
}

#[test]
fn a_second_recovery_keeps_the_lower_reused_offset_of_the_first() {
    let reuses = |level, end_offset| {
        let mut image = before();
        image.level = level;
        image.apply(recover(&[1, 2], vec![from((3, 1), &[4, 3])])).unwrap();
        let copy = partition(&image, 1).replica_on(4).unwrap();
        image
            .apply(recover(&[3], vec![RecoverRequest { end_offset, ..from((4, copy.incarnation), &[4]) }]))
            .unwrap();
        let recovery = partition(&image, 1).recovery.clone().unwrap();
        recovery.reuses().map(|(from, _)| from).collect::<Vec<_>>()
    };
    assert_eq!([reuses(19, 20), reuses(19, 5), reuses(18, 20)], [vec![7, 20], vec![5], vec![20]]);
}

fn renew(id: BrokerId, replaces: u32, renewal: Renewal) -> Command {
    Command::RenewBroker { id, directory_id: directory(id, 1), replaces, renewal }
}

#[test]
fn a_renewal_gives_up_the_named_replicas_once() {
    let old = Replica { broker: 1, incarnation: 1 };
    for (renewal, lost) in [
        (Renewal::All, (true, true)),
        (Renewal::Metadata, (false, true)),
        (Renewal::Partitions, (true, false)),
    ] {
        let mut image = before();
        image.apply(Command::RaiseLevel { level: RENEWAL_LEVEL }).unwrap();
        assert_eq!(image.apply(renew(1, 1, renewal)), Ok(Outcome::BrokerRegistered { incarnation: 2 }));
        assert_eq!((image.is_lost(&old), image.is_lost_metadata_replica(&old)), lost, "{renewal:?}");
        assert!(!image.is_retired(&directory(1, 1)));
        if renewal != Renewal::Partitions {
            let stale = MetadataError::StaleRenewal { id: 1, incarnation: 2 };
            assert_eq!(image.apply(renew(1, 1, renewal)), Err(stale));
        }
    }
}

#[test]
fn a_partition_continues_with_the_log_that_a_renewed_broker_has_kept() {
    let mut image = cluster(3);
    image.apply(Command::RaiseLevel { level: RENEWAL_LEVEL }).unwrap();
    image.apply(explicit("a", 1, &[&[2]])).unwrap();
    image.apply(renew(2, 1, Renewal::All)).unwrap();
    assert_eq!(image.apply(recover(&[], vec![from((2, 1), &[2])])), Ok(Outcome::Recovered));
    let updated = partition(&image, 1);
    let founder = updated.replica_on(2).unwrap();
    assert!(!image.is_lost(&founder));
    assert_eq!(updated.predecessor(founder), Some(Replica { broker: 2, incarnation: 1 }));
}
