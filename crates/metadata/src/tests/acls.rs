//! Access control lists: which bindings there are, and what survives in the snapshot.

use chronik_acl::{Binding, Operation as AclOperation, Pattern, PatternType, Permission, ResourceType};

use super::*;

/// Lets alice read a topic.
pub(super) fn binding(topic: &str) -> Binding {
    Binding {
        resource: Pattern { kind: ResourceType::Topic, name: topic.into(), pattern: PatternType::Literal },
        principal: "User:alice".into(),
        host: "*".into(),
        operation: AclOperation::Read,
        permission: Permission::Allow,
    }
}

fn creation(topics: &[&str]) -> Command {
    Command::CreateAcls { bindings: topics.iter().map(|topic| binding(topic)).collect() }
}

fn deletion(topics: &[&str]) -> Command {
    Command::DeleteAcls { bindings: topics.iter().map(|topic| binding(topic)).collect() }
}

/// A cluster at the newest level.
fn image() -> MetadataImage {
    let mut image = cluster(1);
    image.apply(Command::RaiseLevel { level: LEVELS.newest }).unwrap();
    image
}

fn topics(image: &MetadataImage) -> Vec<&str> {
    image.acls().iter().map(|binding| binding.resource.name.as_str()).collect()
}

#[test]
fn bindings_are_created_and_deleted_and_a_repeated_proposal_does_nothing() {
    let mut image = image();
    for _ in 0..2 {
        assert_eq!(image.apply(creation(&["b", "a", "b"])), Ok(Outcome::AclsCreated));
        assert_eq!(topics(&image), ["a", "b"]);
    }
    for _ in 0..2 {
        assert_eq!(image.apply(deletion(&["b", "c"])), Ok(Outcome::AclsDeleted));
        assert_eq!(topics(&image), ["a"]);
    }
    let denial = Binding { permission: Permission::Deny, ..binding("a") };
    image.apply(Command::DeleteAcls { bindings: vec![denial] }).unwrap();
    assert_eq!(topics(&image), ["a"], "another binding for the same topic");
}

#[test]
fn a_holder_of_the_lists_can_detect_whether_they_have_changed() {
    let mut image = image();
    image.apply(creation(&["a"])).unwrap();
    let known = image.acls().clone();
    for nothing_new in [creation(&["a"]), deletion(&["b"]), create("topic", 1, 1, 1)] {
        image.apply(nothing_new).unwrap();
        assert!(Arc::ptr_eq(&known, image.acls()));
    }
    image.apply(creation(&["b"])).unwrap();
    assert!(!Arc::ptr_eq(&known, image.acls()));
    assert_eq!(known.size(), 1, "what is kept does not change");
}

#[test]
fn a_binding_that_kafka_refuses_or_that_is_too_long_is_rejected_with_all_others_of_the_command() {
    let mut image = image();
    let long = "x".repeat(1_001);
    for bad in [
        binding(""),
        binding(&long),
        Binding { principal: "alice".into(), ..binding("a") },
        Binding { principal: format!("User:{long}"), ..binding("a") },
        Binding { host: long.clone(), ..binding("a") },
    ] {
        let command = Command::CreateAcls { bindings: vec![binding("good"), bad] };
        assert_eq!(refusal(&mut image, command), "invalid_request");
    }
}

#[test]
fn there_is_a_limit() {
    let mut image = image();
    let names = |range: std::ops::Range<usize>| range.map(|n| binding(&format!("t{n}"))).collect();
    image.apply(Command::CreateAcls { bindings: names(0..MAX_ACLS) }).unwrap();
    assert_eq!(refusal(&mut image, creation(&["more"])), "limit_reached");
    assert_eq!(image.apply(creation(&["t0"])), Ok(Outcome::AclsCreated), "a repetition is no new binding");
    image.apply(deletion(&["t0"])).unwrap();
    image.apply(creation(&["more"])).unwrap();
}

#[test]
fn a_cluster_with_older_brokers_has_no_lists() {
    let mut image = cluster(1);
    for command in [creation(&["a"]), deletion(&["a"])] {
        assert_eq!(level_of(&command), 3);
        assert_eq!(refusal(&mut image, command), "feature_level_too_low");
    }
}

#[test]
fn bindings_are_in_the_snapshot_if_there_are_any_and_their_commands_are_readable_json() {
    let mut image = image();
    let json = serde_json::to_string(&image).unwrap();
    assert!(!json.contains("acls"), "{json}");
    image.apply(creation(&["a", "b"])).unwrap();
    let json = serde_json::to_string(&image).unwrap();
    assert_eq!(serde_json::from_str::<MetadataImage>(&json).unwrap(), image);
    let json = serde_json::to_string(&deletion(&["a"])).unwrap();
    assert_eq!(
        json,
        r#"{"type":"delete_acls","bindings":[{"resource":{"kind":"topic","name":"a","pattern":"literal"},"principal":"User:alice","host":"*","operation":"read","permission":"allow"}]}"#
    );
    assert_eq!(serde_json::from_str::<Command>(&json).unwrap(), deletion(&["a"]));
}

#[test]
fn a_change_is_unaudited_until_a_confirmation_that_covers_it() {
    let mut image = image();
    image.apply(creation(&["a", "b"])).unwrap();
    let total = image.unaudited_acls().total();
    image.apply(deletion(&["b"])).unwrap();
    let changes = |image: &MetadataImage| Vec::from_iter(image.unaudited_acls().changes().iter().cloned());
    assert_eq!(changes(&image), [(binding("a"), true), (binding("b"), true), (binding("b"), false)]);

    let mut image: MetadataImage = serde_json::from_slice(&serde_json::to_vec(&image).unwrap()).unwrap();
    for at_ms in [7, 9] {
        image.apply(Command::ConfirmAclAudit { total, at_ms }).unwrap();
        assert_eq!((changes(&image), image.unaudited_acls().since_ms()), (vec![(binding("b"), false)], 7));
    }
}

#[test]
fn no_binding_is_created_while_too_many_changes_are_unaudited() {
    let mut image = image();
    let bindings: Vec<_> = (0..crate::MAX_ACLS).map(|n| binding(&n.to_string())).collect();
    image.apply(Command::CreateAcls { bindings: bindings.clone() }).unwrap();
    image.apply(Command::DeleteAcls { bindings }).unwrap();
    assert!(matches!(image.apply(creation(&["a"])), Err(MetadataError::LimitReached { .. })));
    image.apply(Command::ConfirmAclAudit { total: 1, at_ms: 0 }).unwrap();
    assert_eq!(image.apply(creation(&["a"])), Ok(Outcome::AclsCreated));
}
