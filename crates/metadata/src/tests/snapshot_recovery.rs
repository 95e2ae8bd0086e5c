//! Rollbacks and clones: all brokers are renewed, and every partition awaits its recovery.

use super::*;
use crate::link::{Connection, Link, LinkChange};
use crate::timelines::Fork;

/// Four brokers, and a partition on the first three.
fn original() -> MetadataImage {
    let mut image = cluster(4);
    image.apply(Command::SetClusterId { cluster_id: "original".into(), level: 13 }).unwrap();
    image.apply(explicit("a", 1, &[&[1, 2, 3]])).unwrap();
    image
}

/// Continues with these brokers at new addresses. Their marks are `attempt` plus their ids.
fn restored(
    image: &MetadataImage,
    brokers: &[BrokerId],
    attempt: u128,
    clone: Option<&str>,
) -> MetadataImage {
    let broker = |&id: &BrokerId| RestoredBroker {
        id,
        directory_id: directory(id, 1),
        mark: Uuid::from_u128(attempt + id as u128),
        endpoints: endpoints(&format!("new{id}")),
        levels: LEVELS,
        ignores_archive: false,
    };
    let brokers: Vec<_> = brokers.iter().map(broker).collect();
    let image = image.recover_snapshots(&brokers[0], &brokers, clone.map(Into::into), 5).unwrap();
    serde_json::from_str(&serde_json::to_string(&image).unwrap()).unwrap()
}

fn recover(image: &mut MetadataImage, copy: Replica, reused: Vec<Replica>) -> Partition {
    assert!(image.awaits_snapshot_recovery(partition(image, 1)));
    let (replicas, damaged) = (vec![1, 2, 3], Vec::new());
    let partitions =
        vec![RecoverRequest { group: 1, copy, end_offset: 0, replicas, damaged, reused, restoring: None }];
    image
        .apply(Command::Recover { lost: BTreeSet::new(), partitions, metadata_from: None, now_ms: 6 })
        .unwrap();
    assert!(!image.awaits_snapshot_recovery(partition(image, 1)));
    partition(image, 1).clone()
}

#[test]
fn a_rollback_renews_the_restored_brokers_and_removes_the_others() {
    let mut image = restored(&original(), &[1, 2, 3], 0, None);
    assert_eq!((image.cluster_id(), image.timelines().fork()), (Some("original"), Some(Fork::Rollback)));
    assert!(
        image.is_retired(&directory(4, 1)) && partition(&image, 1).members().all(|it| image.is_lost(&it))
    );
    let incarnation = image.snapshot_recovery().unwrap().incarnation(&Uuid::from_u128(2));
    assert_eq!(incarnation, Some(image.broker(2).unwrap().incarnation));
    image.apply(explicit("b", 2, &[&[1]])).unwrap();
    assert!(!image.awaits_snapshot_recovery(&image.topic("b").unwrap().partitions[0]));
}

#[test]
fn every_restored_broker_repeats_the_erasures() {
    let (mut image, topic) = (original(), Uuid::from_u128(9));
    image.apply(Command::RaiseLevel { level: crate::level::EXPIRY_LEVEL }).unwrap();
    image.apply(Command::EraseTopics { topics: [(topic, "b".into())].into() }).unwrap();
    for broker in [Some(1), Some(2), Some(3), Some(4), None] {
        image.apply(Command::ConfirmErasure { topics: [topic].into(), broker, unverified: None }).unwrap();
    }
    assert_eq!(image.unfinished_erasures().count(), 0);
    let image = restored(&image, &[1, 2, 3], 0, None);
    let pending = image.unfinished_erasures().map(|(id, erasure)| (id, erasure.brokers.clone()));
    assert_eq!(pending.collect::<Vec<_>>(), [(topic, [1, 2, 3].into())]);
}

#[test]
fn two_rollbacks_to_the_same_snapshots_allocate_different_producer_ids() {
    let first_id = |mut image: MetadataImage| image.apply(Command::AllocateProducerIds { count: 1 }).unwrap();
    let [once, twice] = [0, 1000].map(|attempt| first_id(restored(&original(), &[1], attempt, None)));
    assert!(once != twice && once != first_id(original()));
}

#[test]
fn the_newest_log_may_be_on_a_broker_that_the_partition_has_left() {
    let [copy, follower] = [4, 2].map(|broker| Replica { broker, incarnation: 1 });
    let recovered = recover(&mut restored(&original(), &[1, 2, 3, 4], 0, None), copy, vec![follower]);
    assert_eq!((brokers_of(&recovered.founders), brokers_of(recovered.target())), (vec![4], vec![1, 2, 3]));
    assert_eq!(recovered.predecessor(recovered.founders[0]), Some(copy));
    assert_eq!((recovered.reused_log(2), recovered.reused_log(3)), (Some(follower), None));
}

#[test]
fn a_partition_without_a_log_begins_empty_after_each_rollback() {
    let mut image = original();
    for attempt in [0, 10] {
        image = restored(&image, &[1, 2, 3], attempt, None);
        let recovered = recover(&mut image, Replica::without_log(1), Vec::new());
        assert_eq!(recovered.predecessor(recovered.founders[0]), None);
    }
}

#[test]
fn a_clone_has_no_key_and_no_link_credentials_of_its_original() {
    let mut image = original();
    image.apply(Command::SetAdminKey { key: crate::AdminKey::new("first") }).unwrap();
    let key = serde_json::json!({
        "id": "k", "name": "", "role": "admin", "hash": "0".repeat(64), "created_at_ms": 1, "created_by": "",
    });
    image.apply(Command::CreateKey { key: serde_json::from_value(key).unwrap() }).unwrap();
    let public = Connection { tls: true, ca: Some("ca".into()), ..Connection::default() };
    let (identity, login) =
        (Some(Default::default()), Some(("PLAIN".into(), "user".into(), "secret".into())));
    let connection = Connection { identity, login, ..public.clone() };
    image
        .apply(LinkChange::Create(Link { name: "old".into(), connection, ..Link::default() }).into())
        .unwrap();
    let (rollback, clone) = (restored(&image, &[1], 0, None), restored(&image, &[1], 0, Some("clone")));
    assert!(rollback.admin_key().is_some() && rollback.keys.len() == 1 && rollback.links().eq(image.links()));
    assert!(clone.admin_key().is_none() && clone.keys.is_empty());
    assert!(clone.links().map(|link| &link.connection).eq([&public]));
}

#[test]
fn a_clone_has_no_address_of_its_original_and_copies_nothing() {
    let mut image = original();
    image.apply(invite(5)).unwrap();
    image.apply(listen(1, "outside", 9)).unwrap();
    image.apply(LinkChange::Create(Link { name: "old".into(), ..Link::default() }).into()).unwrap();
    image.apply(Command::Follow { cluster: Some("primary".into()) }).unwrap();
    let clone = restored(&image, &[1], 0, Some("clone"));
    let broker = clone.broker(1).unwrap();
    assert!(
        broker.endpoints == endpoints("new1") && broker.listeners.is_empty() && clone.invited().is_empty()
    );
    assert_eq!((clone.cluster_id(), clone.timelines().fork()), (Some("clone"), Some(Fork::Clone)));
    assert_eq!(clone.links().map(|link| link.is_paused).collect::<Vec<_>>(), [true]);
    assert_eq!((clone.following(), clone.actively_following()), (Some("primary"), None));
}
