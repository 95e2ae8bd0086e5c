//! Deleted topics that can be undeleted.

use super::*;

fn id(id: u128) -> Uuid {
    Uuid::from_u128(id)
}

fn set_aside(topic: u128, now_ms: i64) -> Command {
    Command::SetTopicAside { id: id(topic), now_ms }
}

fn undelete(topic: u128, name: &str) -> Command {
    Command::UndeleteTopic { id: id(topic), name: name.into() }
}

fn forget(topic: u128, at_ms: i64) -> Command {
    Command::ForgetTopics { topics: BTreeMap::from([(id(topic), at_ms)]) }
}

/// A cluster at the newest level, with topic "a".
fn with_topic() -> MetadataImage {
    let mut image = cluster(3);
    image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
    image.apply(create("a", 1, 2, 3)).unwrap();
    image
}

#[test]
fn a_topic_comes_back_as_it_was_with_its_groups() {
    let (before, mut image) = (with_topic(), with_topic());
    image.apply(set_aside(1, 5)).unwrap();
    assert_eq!((image.topic("a"), image.partition(1), image.load(1).replicas), (None, None, 0));
    assert!(image.is_kept(1) && !image.was_deleted(1), "its logs stay on the disks");
    assert_eq!(image.deleted_topic("a").map(|deleted| deleted.at_ms), Some(5));
    let snapshot: MetadataImage = serde_json::from_slice(&serde_json::to_vec(&image).unwrap()).unwrap();
    assert!(snapshot == image && snapshot.is_kept(1));

    image.apply(undelete(1, "a")).unwrap();
    assert_eq!(image, before);
    assert!(!image.is_kept(1));
}

#[test]
fn a_repeated_proposal_does_nothing_more() {
    let mut image = with_topic();
    for _ in 0..2 {
        image.apply(set_aside(1, 5)).unwrap();
    }
    for _ in 0..2 {
        assert!(matches!(image.apply(undelete(1, "b")), Ok(Outcome::TopicUndeleted(_))));
    }
    assert_eq!(image.topic("b").map(|topic| topic.id), Some(id(1)));
}

#[test]
fn a_name_that_another_topic_has_by_now_is_rejected() {
    let mut image = with_topic();
    image.apply(set_aside(1, 5)).unwrap();
    image.apply(create("a", 2, 1, 1)).unwrap();
    assert_eq!(refusal(&mut image, undelete(1, "a")), "topic_exists");
    assert_eq!(refusal(&mut image, undelete(1, CONSUMER_OFFSETS)), "invalid_topic_name");
    assert_eq!(refusal(&mut image, undelete(3, "c")), "unknown_topic");
    image.apply(undelete(1, "b")).unwrap();
    assert_eq!(image.topics().map(|topic| topic.name.as_str()).collect::<Vec<_>>(), ["a", "b"]);
}

#[test]
fn what_is_deleted_permanently_does_not_come_back() {
    let mut image = with_topic();
    image.apply(set_aside(1, 5)).unwrap();
    image.apply(forget(1, 5)).unwrap();
    assert!(image.was_deleted(1) && image.deleted_topics().is_empty());
    assert_eq!(refusal(&mut image, undelete(1, "a")), "unknown_topic");
}

#[test]
fn who_forgets_a_topic_too_late_does_it_no_harm() {
    let mut image = with_topic();
    image.apply(set_aside(1, 5)).unwrap();
    image.apply(undelete(1, "a")).unwrap();
    image.apply(forget(1, 5)).unwrap();
    assert!(image.topic("a").is_some(), "it is in use again");
    image.apply(set_aside(1, 8)).unwrap();
    image.apply(forget(1, 5)).unwrap();
    assert!(image.is_kept(1), "it was deleted once more, later");
}

#[test]
fn a_creation_that_is_repeated_after_the_deletion_creates_nothing() {
    let mut image = with_topic();
    image.apply(set_aside(1, 5)).unwrap();
    assert_eq!(refusal(&mut image, create("a", 1, 2, 3)), "topic_id_taken");
}

#[test]
fn a_topic_whose_majority_has_left_meanwhile_stays_deleted() {
    let mut image = with_topic();
    image.apply(set_aside(1, 5)).unwrap();
    for node in [1, 2] {
        image.apply(start(removal(node, false))).unwrap();
        image.apply(Command::RemoveBroker { id: node }).unwrap();
        let operation = image.running_operation().unwrap().id;
        image.apply(end(operation, OperationResult::Done)).unwrap();
    }
    assert_eq!(refusal(&mut image, undelete(1, "a")), "invalid_request");
}

#[test]
fn the_oldest_make_room_when_there_are_too_many() {
    let mut image = with_topic();
    for topic in 2..5 {
        image.apply(create(&format!("large-{topic}"), topic, 4_000, 1)).unwrap();
        image.apply(set_aside(topic, 100 - topic as i64)).unwrap();
    }
    assert_eq!(image.deleted_topics().keys().copied().collect::<Vec<_>>(), [id(2), id(3)]);
}

#[test]
fn a_displaced_topic_is_reported_also_without_the_change_log() {
    let mut image = with_topic();
    for topic in 2..4 {
        image.apply(create(&format!("large-{topic}"), topic, 6_000, 1)).unwrap();
    }
    image.apply(set_aside(2, 5)).unwrap();
    let mut earlier = image.clone();
    image.apply(set_aside(3, 6)).unwrap();
    let displaced = |earlier: &MetadataImage| -> Vec<_> {
        image.displaced_since(earlier).iter().map(|topic| topic.id).collect()
    };
    assert_eq!((displaced(&earlier), displaced(&image)), (vec![id(2)], vec![]));
    earlier.change_log = MetadataImage::new().change_log;
    assert_eq!(displaced(&earlier), [id(2)]);
    assert_eq!(image.kept_groups().size(), 6_000);
}

fn erase(topic: u128) -> Command {
    Command::EraseTopics { topics: BTreeMap::from([(id(topic), "a".into())]) }
}

/// Confirms the erasure of topic 1, and returns its state.
fn confirm(image: &mut MetadataImage, broker: Option<BrokerId>) -> crate::Erasure {
    image.apply(Command::ConfirmErasure { topics: [id(1)].into(), broker, unverified: None }).unwrap();
    image.tombstones()[0].erasure.clone().unwrap()
}

#[test]
fn an_erasure_is_finished_when_every_broker_and_then_the_archive_is_confirmed() {
    let mut image = with_topic();
    assert!(image.apply(erase(1)).is_err(), "the topic exists");
    image.apply(set_aside(1, 5)).unwrap();
    image.apply(erase(1)).unwrap();
    assert!(image.was_deleted(1) && image.apply(undelete(1, "a")).is_err());
    assert!(image.apply(create("a", 1, 2, 3)).is_err(), "a late proposal must not reuse the id");

    confirm(&mut image, Some(1));
    image.apply(erase(1)).unwrap();
    assert_eq!(confirm(&mut image, Some(2)).brokers, [3].into());
    assert!(!confirm(&mut image, None).is_finished);
    let snapshot: MetadataImage = serde_json::from_slice(&serde_json::to_vec(&image).unwrap()).unwrap();
    assert_eq!(snapshot.tombstones(), image.tombstones());
    assert!(!confirm(&mut image, Some(3)).is_finished);
    assert_eq!(confirm(&mut image, None), crate::Erasure { is_finished: true, ..Default::default() });
}

#[test]
fn a_finished_erasure_is_repeated_on_request_and_on_a_disk_that_has_lost_writes() {
    let pending_after = |level, command: &Command| {
        let mut image = cluster(3);
        image.apply(Command::RaiseLevel { level }).unwrap();
        image.apply(erase(1)).unwrap();
        let [.., erasure] = [Some(1), Some(2), Some(3), None].map(|broker| confirm(&mut image, broker));
        assert!(erasure.is_finished);
        image.apply(command.clone()).unwrap();
        image.unfinished_erasures().flat_map(|(_, erasure)| erasure.brokers.clone()).collect::<Vec<_>>()
    };
    let renewal = crate::Renewal::All;
    let renew = Command::RenewBroker { id: 2, directory_id: directory(2, 1), replaces: 1, renewal };
    assert_eq!(pending_after(crate::SAFEGUARD_LEVEL, &erase(1)), [1, 2, 3]);
    assert_eq!(pending_after(crate::SAFEGUARD_LEVEL, &renew), [2]);
    for command in [erase(1), renew] {
        assert!(
            pending_after(crate::SAFEGUARD_LEVEL - 1, &command).is_empty(),
            "old entries keep their effect"
        );
    }
}

#[test]
fn the_disk_of_a_broker_that_is_removed_meanwhile_is_not_called_erased() {
    let mut image = with_topic();
    image.apply(set_aside(1, 5)).unwrap();
    image.apply(erase(1)).unwrap();
    let kind = crate::OperationKind::RemoveNode { node: 3, force: true };
    image.apply(Command::StartOperation { kind, now_ms: 0, partitions: 0, by_operator: true }).unwrap();
    let [.., erasure] = [Some(1), Some(2), None].map(|broker| confirm(&mut image, broker));
    assert!(erasure.is_finished && erasure.unverified.first().unwrap().starts_with("node 3 left"));
}

#[test]
fn tombstones_are_bounded_and_displace_no_unfinished_erasure() {
    let mut image = with_topic();
    image.apply(set_aside(1, 5)).unwrap();
    image.apply(forget(1, 5)).unwrap();
    assert_eq!(image.tombstones()[0].name, "a");
    image.apply(erase(1)).unwrap();
    for topic in (2..).take(crate::erasure::MAX_TOMBSTONES) {
        image.apply(create("a", topic, 1, 1)).unwrap();
        image.apply(Command::DeleteTopic { id: id(topic) }).unwrap();
    }
    assert_eq!([image.tombstones()[0].id, image.tombstones()[1].id], [id(1), id(3)]);
}

#[test]
fn below_the_level_of_erasure_the_snapshot_has_no_tombstones() {
    let mut image = cluster(3);
    image.apply(Command::RaiseLevel { level: crate::level::EXPIRY_LEVEL - 1 }).unwrap();
    image.apply(create("a", 1, 1, 1)).unwrap();
    image.apply(Command::DeleteTopic { id: id(1) }).unwrap();
    assert!(image.apply(erase(1)).is_err());
    let snapshot = serde_json::to_string(&image).unwrap();
    assert!(!snapshot.contains("tombstones"));
    assert_eq!(serde_json::from_str::<MetadataImage>(&snapshot).unwrap(), image);
}

#[test]
fn only_a_right_that_has_lasted_since_the_deletion_counts_also_after_a_snapshot() {
    use chronik_acl::{Authorizer, Operation, ResourceType, Settings, Who};
    let bindings = || vec![super::acls::binding("a")];
    let (grant, revoke) =
        (Command::CreateAcls { bindings: bindings() }, Command::DeleteAcls { bindings: bindings() });
    let (delete, other) = (set_aside(1, 5), set_aside(2, 5));
    for (commands, has_lasted) in [
        (vec![&grant, &delete, &other], true),
        (vec![&other, &grant, &delete], true),
        (vec![&delete, &grant, &other], false),
        (vec![&grant, &delete, &revoke, &grant], false),
    ] {
        let mut image = with_topic();
        image.apply(create("b", 2, 1, 3)).unwrap();
        for command in &commands {
            image.apply((*command).clone()).unwrap();
        }
        let image: MetadataImage = serde_json::from_slice(&serde_json::to_vec(&image).unwrap()).unwrap();
        let current = Authorizer::new(Settings::default(), image.acls().iter());
        let acls = image.acls_since_deletion(image.deleted_topic("a").unwrap(), &current);
        let who = Who { principal: "User:alice", host: "h" };
        assert_eq!(acls.may(&who, Operation::Read, ResourceType::Topic, "a"), has_lasted, "{commands:?}");
    }
}
