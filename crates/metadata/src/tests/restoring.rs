//! Topics that get their records from an archive.

use super::*;
use crate::Restoring;

fn restore(name: &str, id: u128, bounds: &[(i64, i64)]) -> Command {
    let from = |(partition, &(start, end))| {
        let (cluster, topic) = ("lost".to_owned(), Uuid::from_u128(99));
        Restoring {
            cluster,
            topic,
            partition,
            start,
            end,
            copy_ms: None,
            accepted_below: 0,
            max_end: None,
            is_exposed: false,
            aborted: Vec::new(),
            at_ms: None,
            missing: 0,
            follows: false,
        }
    };
    Command::RestoreTopic {
        origin: None,
        name: name.into(),
        id: Uuid::from_u128(id),
        replication_factor: 2,
        config: BTreeMap::new(),
        partitions: (0..).zip(bounds).map(from).collect(),
        unavailable: BTreeSet::new(),
    }
}

fn restoring(image: &MetadataImage, topic: &str) -> Vec<Option<i64>> {
    let partitions = &image.topic(topic).unwrap().partitions;
    partitions.iter().map(|partition| partition.restoring.as_ref().map(|from| from.end)).collect()
}

fn newest() -> MetadataImage {
    let mut image = cluster(3);
    image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
    image
}

#[test]
fn each_partition_knows_what_it_gets_until_it_has_it() {
    let mut image = newest();
    image.apply(restore("a", 1, &[(5, 9), (0, 0)])).unwrap();
    assert_eq!(restoring(&image, "a"), [Some(9), Some(0)]);
    let snapshot: MetadataImage = serde_json::from_slice(&serde_json::to_vec(&image).unwrap()).unwrap();
    assert_eq!(snapshot, image);

    let first = image.topic("a").unwrap().partitions[0].group;
    for _ in 0..2 {
        image.apply(Command::FinishRestore { group: first }).unwrap();
    }
    image.apply(restore("a", 1, &[(5, 9), (0, 0)])).expect("a repeated proposal does nothing more");
    assert_eq!(restoring(&image, "a"), [None, Some(0)]);
    assert_eq!(image.restores().collect::<Vec<_>>(), [image.topic("a").unwrap().partitions[1].group]);
    image.apply(Command::FinishRestore { group: 1000 }).expect("it was deleted");
}

#[test]
fn a_batch_finishes_partitions_like_single_commands() {
    let mut single = newest();
    single.apply(restore("a", 1, &[(0, 9); 3])).unwrap();
    single.apply(restore("b", 2, &[(0, 9)])).unwrap();
    let mut groups: Vec<_> = single.restores().skip(1).collect();
    groups.extend([groups[0], 1000]);
    let (mut batched, batch) = (single.clone(), Command::FinishRestores { groups: groups.clone() });
    for group in groups {
        single.apply(Command::FinishRestore { group }).unwrap();
    }
    for _ in 0..2 {
        batched.apply(batch.clone()).unwrap();
        assert_eq!(batched, single);
    }
    assert_eq!((restoring(&batched, "a"), restoring(&batched, "b")), (vec![Some(9), None, None], vec![None]));
    assert_eq!(level_of(&batch), SAFEGUARD_LEVEL);
}

#[test]
fn accepted_gaps_only_grow_and_concern_only_partitions_that_are_being_restored() {
    let mut image = newest();
    image.apply(restore("a", 1, &[(0, 9), (0, 9)])).unwrap();
    let [first, second] = [0, 1].map(|index| image.topic("a").unwrap().partitions[index].group);
    image.apply(Command::FinishRestore { group: second }).unwrap();
    for below in [7, 3] {
        let partitions = vec![(first, below), (second, below), (1000, below)];
        image.apply(Command::AcceptGaps { partitions }).unwrap();
    }
    let accepted = |group| Some(image.partition(group)?.2.restoring.as_ref()?.accepted_below);
    assert_eq!([first, second].map(accepted), [Some(7), None]);
    let accept = Command::AcceptGaps { partitions: vec![(first, 7)] };
    assert_eq!(refusal(&mut cluster(3), accept), "feature_level_too_low");
}

#[test]
fn nothing_is_restored_over_a_topic_or_with_impossible_offsets() {
    let mut image = newest();
    image.apply(create("a", 1, 1, 1)).unwrap();
    assert_eq!(refusal(&mut image, restore("a", 2, &[(0, 1)])), "topic_exists");
    assert_eq!(refusal(&mut image, restore(CONSUMER_OFFSETS, 2, &[(0, 1)])), "invalid_topic_name");
    assert_eq!(refusal(&mut image, restore("b", 2, &[(0, 1), (3, 2)])), "invalid_request");
    assert_eq!(refusal(&mut image, restore("b", 2, &[])), "invalid_partitions");
    assert_eq!(refusal(&mut cluster(3), restore("b", 2, &[(0, 1)])), "feature_level_too_low");
}

#[test]
fn the_topics_of_a_standby_follow_with_all_partitions_that_they_ever_get() {
    let mut image = newest();
    image.apply(Command::Follow { cluster: Some("lost".into()) }).unwrap();
    let Command::RestoreTopic { name, id, replication_factor, config, mut partitions, origin, unavailable } =
        restore("a", 1, &[(5, 9)])
    else {
        panic!("not a restored topic")
    };
    partitions[0].follows = true;
    let command =
        Command::RestoreTopic { name, id, replication_factor, config, partitions, origin, unavailable };
    assert_eq!(level_of(&command), 9);
    image.apply(command).unwrap();
    image.apply(alter(1, 2, "retention.ms", Some("5"))).unwrap();
    let second = image.topic("a").unwrap().partitions[1].restoring.clone().unwrap();
    assert_eq!(
        (second.follows, second.partition, second.end, second.topic),
        (true, 1, 0, Uuid::from_u128(99))
    );
    let snapshot: MetadataImage = serde_json::from_slice(&serde_json::to_vec(&image).unwrap()).unwrap();
    assert_eq!((snapshot.following(), &snapshot), (Some("lost"), &image));
    image.apply(Command::Follow { cluster: None }).unwrap();
    assert_eq!(image.following(), None);
}

#[test]
fn the_first_archive_id_stays() {
    let mut image = newest();
    for id in ["first", "second"] {
        image.apply(Command::SetArchiveId { id: id.into() }).unwrap();
    }
    let snapshot: MetadataImage = serde_json::from_slice(&serde_json::to_vec(&image).unwrap()).unwrap();
    assert_eq!(snapshot.archive_id(), Some("first"));
}

#[test]
fn a_promotion_suspends_a_standby_and_limits_its_partitions() {
    let (mut image, suspend) = (newest(), Command::SuspendFollowing { until_ms: 5 });
    image.apply(Command::Follow { cluster: Some("lost".into()) }).unwrap();
    image.apply(restore("a", 1, &[(0, 3)])).unwrap();
    image.apply(suspend.clone()).unwrap();
    let snapshot: MetadataImage = serde_json::from_slice(&serde_json::to_vec(&image).unwrap()).unwrap();
    assert_eq!([4, 5].map(|now_ms| snapshot.is_following_suspended(now_ms)), [true, false]);

    let group = image.topic("a").unwrap().partitions[0].group;
    let promote = |end| Command::Promote { aborted: Vec::new(), max_ends: vec![(group, end)] };
    assert_eq!([level_of(&suspend), level_of(&promote(7))], [crate::SAFEGUARD_LEVEL; 2]);
    for command in [promote(7), suspend, promote(9)] {
        image.apply(command).unwrap();
        assert_eq!(image.partition(group).unwrap().2.restoring.as_ref().unwrap().max_end, Some(7));
        assert!(!image.is_following_suspended(0));
    }
}

#[test]
fn an_accepted_exposure_lasts_while_the_same_cluster_is_followed() {
    let mut image = cluster(1);
    assert_eq!(refusal(&mut image, Command::AcceptExposure), "feature_level_too_low");
    image.apply(Command::RaiseLevel { level: crate::SAFEGUARD_LEVEL }).unwrap();
    image.apply(Command::Follow { cluster: Some("first".into()) }).unwrap();
    image.apply(Command::AcceptExposure).unwrap();
    let mut image: MetadataImage = serde_json::from_str(&serde_json::to_string(&image).unwrap()).unwrap();
    assert!(image.accepts_exposure());
    image.apply(Command::Follow { cluster: Some("second".into()) }).unwrap();
    assert!(!image.accepts_exposure());
}
