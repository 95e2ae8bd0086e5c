//! What a watcher of the metadata has to visit after a change.

use std::cell::Cell;

use chronik_acl::{Binding, Pattern, PatternType, Permission, ResourceType};

use super::*;

fn with_topics(count: u128) -> MetadataImage {
    let mut image = cluster(3);
    image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
    for id in 1..=count {
        image.apply(create(&format!("t{id}"), id, 1, 1)).unwrap();
    }
    image
}

#[test]
fn a_move_changes_only_its_topic() {
    let before = with_topics(3);
    let (mut image, group) = (before.clone(), before.group_of("t1", 0).unwrap());
    image.apply(moves(&[move_to(group, &[2, 3])])).unwrap();
    assert_eq!(image.topics_changed_since(&before), Some([Uuid::from_u128(1)].into()));
}

#[test]
fn a_recovery_of_the_metadata_may_affect_any_topic() {
    let before = with_topics(1);
    let mut image = before.clone();
    let (lost, partitions) = (BTreeSet::new(), Vec::new());
    image.apply(Command::Recover { lost, partitions, metadata_from: Some(1), now_ms: 1 }).unwrap();
    assert_eq!(image.topics_changed_since(&before), None);
}

#[test]
fn a_selection_visits_only_the_changed_topics_while_the_brokers_stay() {
    let (mut image, mut selection) = (with_topics(100), TopicSelection::default());
    let mut update = |image: &MetadataImage| {
        let visits = Cell::new(0);
        let selected = selection.update(image, |topic| {
            visits.set(visits.get() + 1);
            !topic.config.is_empty()
        });
        (selected.iter().map(|topic| topic.id.as_u128()).collect::<Vec<_>>(), visits.get())
    };
    assert_eq!(update(&image), (vec![], 100));
    for (command, selected, visits) in [
        (set(7, "retention.ms", Some("1")), vec![7], 1),
        (set(8, "retention.ms", Some("1")), vec![7, 8], 1),
        (Command::AllocateProducerIds { count: 1 }, vec![7, 8], 0),
        (Command::SetDrained { id: 2, drained: true }, vec![7, 8], 100),
        (Command::DeleteTopic { id: Uuid::from_u128(7) }, vec![8], 0),
        (set(8, "retention.ms", None), vec![], 1),
        (set(9, "retention.ms", Some("1")), vec![9], 1),
    ] {
        image.apply(command).unwrap();
        assert_eq!(update(&image), (selected, visits));
    }
    assert_eq!(update(&with_topics(10)), (vec![], 10), "as after a snapshot");
}

#[test]
fn the_changed_acls_are_known_until_there_are_too_many() {
    let binding = |number: u32| Binding {
        resource: Pattern {
            kind: ResourceType::Topic,
            name: number.to_string(),
            pattern: PatternType::Literal,
        },
        principal: "User:alice".into(),
        host: "*".into(),
        operation: chronik_acl::Operation::Read,
        permission: Permission::Allow,
    };
    let mut image = with_topics(0);
    let empty = image.acl_version();
    image.apply(Command::CreateAcls { bindings: (0..1_025).map(binding).collect() }).unwrap();
    assert_eq!(image.acls_changed_since(&empty), None);
    let before = image.acl_version();
    image.apply(Command::CreateAcls { bindings: vec![binding(1), binding(2_000)] }).unwrap();
    image.apply(Command::DeleteAcls { bindings: vec![binding(2), binding(3_000)] }).unwrap();
    assert_eq!(image.acls_changed_since(&before), Some([binding(2), binding(2_000)].into()));
}
