//! Placement and pins, before and after `PLACEMENT_LEVEL`.

use super::*;
use crate::level::PLACEMENT_LEVEL;

/// Three brokers. The first two hold a topic of six partitions that an operator has assigned.
fn assigned(level: Level) -> MetadataImage {
    let mut image = MetadataImage::new();
    let (id, config, unavailable) = (Uuid::from_u128(1), BTreeMap::new(), BTreeSet::new());
    let assignment = Assignment::Explicit((0..6).map(|n| vec![1 + n % 2, 2 - n % 2]).collect());
    let create = Command::CreateTopic { name: "a".into(), id, assignment, config, unavailable };
    for command in [register(1), register(2), register(3), Command::RaiseLevel { level }, create] {
        image.apply(command).unwrap();
    }
    image
}

fn request_rebalance(image: &MetadataImage, leaders_only: bool) -> MetadataImage {
    let kind = OperationKind::Rebalance {
        topics: None,
        replication_factor: None,
        leaders_only,
        reason: String::new(),
    };
    let mut image = image.clone();
    image.apply(Command::StartOperation { kind, now_ms: 0, partitions: 0, by_operator: true }).unwrap();
    image
}

/// Stored logs are replayed, so neither result may ever change.
#[test]
fn an_empty_broker_gets_only_its_share_of_a_new_topic() {
    let placed = |level| {
        let mut image = assigned(level);
        image.apply(create("b", 2, 3, 2)).unwrap();
        [7, 8, 9].map(|group| brokers_of(&partition(&image, group).replicas))
    };
    assert_eq!(placed(PLACEMENT_LEVEL - 1), [[3, 1], [3, 2], [3, 1]]);
    assert_eq!(placed(PLACEMENT_LEVEL), [[3, 1], [2, 3], [1, 2]]);
}

#[test]
fn an_assignment_is_a_pin_until_the_replicas_are_rebalanced() {
    assert!(!partition(&assigned(PLACEMENT_LEVEL - 1), 1).pinned);
    let mut image = assigned(PLACEMENT_LEVEL);
    for (total, replicas) in [(7, Some(vec![vec![1, 2]])), (8, None)] {
        let (topic, unavailable) = (Uuid::from_u128(1), BTreeSet::new());
        image.apply(Command::CreatePartitions { topic, total, replicas, unavailable }).unwrap();
    }
    assert_eq!([1, 7, 8].map(|group| partition(&image, group).pinned), [true, true, false]);
    image.apply(moves(&[MoveRequest::by_operator(7, vec![1, 2])])).unwrap();
    assert_eq!([1, 7].map(|group| partition(&image, group).has_pinned_leader()), [false, true]);
    assert!(partition(&request_rebalance(&image, true), 1).pinned);
    assert!(!partition(&request_rebalance(&image, false), 1).pinned);
}

#[test]
fn a_placement_is_inherited_until_it_changes_or_all_topics_are_rebalanced() {
    let mut image = assigned(PLACEMENT_LEVEL - 1);
    for command in
        [Command::RaiseLevel { level: PLACEMENT_LEVEL }, create("b", 2, 1, 2), moves(&[move_to(2, &[2, 3])])]
    {
        image.apply(command).unwrap();
    }
    let image: MetadataImage = serde_json::from_slice(&serde_json::to_vec(&image).unwrap()).unwrap();
    let inherited =
        |image: &MetadataImage| [1, 2, 7].map(|group| image.has_inherited_placement(partition(image, group)));
    assert_eq!(inherited(&image), [true, false, false]);
    assert_eq!(inherited(&request_rebalance(&image, false)), [false; 3]);
}

#[test]
fn a_removed_initial_voter_cannot_register_with_its_directory() {
    let mut image = assigned(PLACEMENT_LEVEL);
    let remove = |id| Command::RemoveInitialVoter { id, directory_id: directory(id, 1) };
    assert_eq!(refusal(&mut image, remove(3)), "invalid_request");
    for _ in 0..2 {
        assert_eq!(image.apply(remove(4)), Ok(Outcome::BrokerRemoved));
    }
    assert!(matches!(image.apply(register(4)), Err(MetadataError::DirectoryRetired { .. })));
}
