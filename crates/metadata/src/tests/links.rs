//! Links create read-only topics, and a promotion opens them.

use super::*;
use crate::level::RELINK_LEVEL;
use crate::link::{Connection, Fault, FaultKind, Link, LinkChange, LinkedTopic};

const LINK: Uuid = Uuid::from_u128(100);
const TOPIC: Uuid = Uuid::from_u128(1);

fn link() -> Link {
    let login = Some(("PLAIN".into(), "reader".into(), "hunter2".into()));
    let connection = Connection { login, ..Connection::default() };
    Link { id: LINK, name: "old".into(), connection, ..Link::default() }
}

fn settings(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn add(name: &str, id: u128) -> Command {
    let linked =
        LinkedTopic { link: LINK, settings: settings(&[("retention.ms", "5")]), ..Default::default() };
    let (name, id, unavailable) = (name.to_owned(), Uuid::from_u128(id), BTreeSet::new());
    LinkChange::AddTopic { name, id, partitions: 2, replication_factor: 1, linked, unavailable }.into()
}

/// Applies a change as it comes out of the log.
fn change(image: &mut MetadataImage, change: impl Into<Command>) {
    let json = serde_json::to_vec(&change.into()).unwrap();
    image.apply(serde_json::from_slice(&json).unwrap()).unwrap();
}

fn linked() -> MetadataImage {
    let mut image = cluster(3);
    change(&mut image, Command::RaiseLevel { level: 13 });
    change(&mut image, LinkChange::Create(link()));
    change(&mut image, add("orders", 1));
    image
}

#[test]
fn credentials_principals_and_late_exclusions_wait_for_their_level() {
    let (mut image, mut new) = (linked(), link());
    new.options.exclude = vec!["or*".into()];
    change(&mut image, LinkChange::Alter(LINK, None, Some(new.options.clone())));
    let snapshot = serde_json::to_string(&image).unwrap();
    assert!(!snapshot.contains("credentials") && !snapshot.contains("principals"), "older nodes reject them");
    assert_eq!(image.copied_by(LINK).count(), 1);

    new.connection.credentials = Some(crate::link::CredentialsRef { name: "old".into(), has_sasl: true });
    new.options.principals = settings(&[("User:a", "User:b")]);
    change(&mut image, Command::RaiseLevel { level: 14 });
    for newer in [
        LinkChange::Create(new.clone()),
        LinkChange::Alter(LINK, Some(new.connection.clone()), None),
        LinkChange::Alter(LINK, None, Some(new.options.clone())),
    ] {
        assert_eq!(level_of(&newer.clone().into()), 14);
        change(&mut image, newer);
    }
    assert_eq!(**image.link(&LINK).unwrap(), new);
    assert_eq!((image.copied_by(LINK).count(), image.attached_to(LINK).count()), (0, 1));
}

#[test]
fn a_link_needs_its_level_survives_a_snapshot_and_hides_its_credentials() {
    assert_eq!(level_of(&LinkChange::Create(link()).into()), 13);
    let image = linked();
    assert_eq!(serde_json::from_slice::<MetadataImage>(&serde_json::to_vec(&image).unwrap()).unwrap(), image);
    assert!(!format!("{image:?}").contains("hunter2"));
}

#[test]
fn a_link_takes_over_no_topic_and_only_the_source_adds_partitions() {
    let mut image = linked();
    change(&mut image, create("own", 2, 1, 1));
    assert_eq!(refusal(&mut image, add("own", 3)), "topic_exists");
    assert!(image.linked(&Uuid::from_u128(2)).is_none());
    assert!(text(&mut image, grow(1, 3)).contains("add partitions at the source"));
}

#[test]
fn a_local_setting_stays_until_the_source_changes_it() {
    let mut image = linked();
    change(&mut image, set(1, "retention.ms", Some("7")));
    let update = |pairs| LinkChange::UpdateTopic {
        id: TOPIC,
        partitions: 3,
        settings: settings(pairs),
        unavailable: [].into(),
    };
    change(&mut image, update(&[("retention.ms", "5"), ("segment.ms", "9")]));
    let topic = image.topic("orders").unwrap();
    assert_eq!(
        (topic.partitions.len(), &topic.config),
        (3, &settings(&[("retention.ms", "7"), ("segment.ms", "9")]))
    );
    change(&mut image, update(&[("retention.ms", "6")]));
    assert_eq!(image.topic("orders").unwrap().config, settings(&[("retention.ms", "6")]));
}

#[test]
fn a_topic_is_writable_once_all_partitions_are_sealed_and_is_never_copied_again() {
    let mut image = linked();
    change(&mut image, LinkChange::Sealed(vec![1, 2]));
    assert_eq!(refusal(&mut image, LinkChange::Promote(vec![(TOPIC, vec![4])]).into()), "invalid_request");
    change(&mut image, LinkChange::Promote(vec![(TOPIC, vec![4, 5])]));
    change(&mut image, LinkChange::Sealed(vec![1]));
    change(&mut image, LinkChange::Promote(vec![(TOPIC, vec![9, 9])]));
    assert!(image.is_linked(1) && image.copied_by(LINK).count() == 0);
    change(&mut image, LinkChange::Sealed(vec![2]));
    change(&mut image, add("orders", 1));
    assert!(!image.is_linked(1));
    assert_eq!(image.link(&LINK).unwrap().promoted["orders"].ends, [4, 5]);
    change(&mut image, Command::DeleteTopic { id: TOPIC });
    assert_eq!(refusal(&mut image, add("orders", 2)), "invalid_request");
}

#[test]
fn topics_stay_read_only_without_their_link() {
    let mut image = linked();
    change(&mut image, Command::SetTopicAside { id: TOPIC, now_ms: 1 });
    change(&mut image, add("orders", 2));
    change(&mut image, Command::UndeleteTopic { id: TOPIC, name: "earlier".into() });
    assert_eq!((image.linked_topics().count(), image.copied_by(LINK).count()), (2, 1));
    change(&mut image, LinkChange::Delete(LINK));
    assert_eq!((image.linked_topics().count(), image.links().count()), (2, 0));
    change(&mut image, Command::DeleteTopic { id: TOPIC });
    assert!(image.linked(&TOPIC).is_none());
}

#[test]
fn resuming_clears_all_faults_but_the_one_that_takes_a_verification() {
    let mut image = linked();
    let fault = |kind| (TOPIC, Fault { partition: 0, kind, offset: 10 });
    change(
        &mut image,
        LinkChange::AddFaults(vec![fault(FaultKind::Truncated), fault(FaultKind::Unverified)]),
    );
    assert!(image.linked(&TOPIC).unwrap().is_stopped(0));
    change(&mut image, LinkChange::Resume(LINK));
    change(&mut image, LinkChange::Verified(1, 9));
    assert_eq!(image.linked(&TOPIC).unwrap().faults, [fault(FaultKind::Unverified).1]);
    change(&mut image, LinkChange::Verified(1, 10));
    assert_eq!(image.linked(&TOPIC).unwrap().faults, []);
}

const SOURCE: Uuid = Uuid::from_u128(200);

/// Restores the topic `sales`, which `link` had copied.
fn restore(link: Uuid) -> Command {
    let (cluster, topic) = ("lost".to_owned(), Uuid::from_u128(9));
    let from = Restoring {
        cluster,
        topic,
        partition: 0,
        start: 0,
        end: 5,
        copy_ms: None,
        accepted_below: 0,
        max_end: None,
        is_exposed: false,
        aborted: Vec::new(),
        at_ms: None,
        missing: 0,
        follows: false,
    };
    Command::RestoreTopic {
        name: "sales".into(),
        id: Uuid::from_u128(2),
        replication_factor: 1,
        config: BTreeMap::new(),
        partitions: vec![from],
        origin: LinkedTopic { link, source_id: SOURCE, ..Default::default() }.origin().map(Box::new),
        unavailable: BTreeSet::new(),
    }
}

#[test]
fn a_restored_copy_is_read_only_and_a_link_to_the_same_topic_resumes_it() {
    let (mut image, sales, lost_link) = (linked(), Uuid::from_u128(2), Uuid::from_u128(101));
    assert_eq!(level_of(&restore(lost_link)), 14);
    change(&mut image, Command::RaiseLevel { level: RELINK_LEVEL });
    change(&mut image, restore(lost_link));
    let promote = LinkChange::Promote(vec![(sales, vec![5])]);
    assert!(text(&mut image, promote.clone().into()).contains("wait for the restore"));
    assert_eq!([SOURCE, TOPIC, Uuid::nil()].map(|id| image.can_resume(&sales, id)), [true, false, false]);
    change(&mut image, LinkChange::Adopt(LINK, sales));
    assert_eq!((image.copied_by(LINK).count(), image.can_resume(&sales, SOURCE)), (2, false));

    let group = image.topic("sales").unwrap().partitions[0].group;
    change(&mut image, Command::FinishRestore { group });
    change(&mut image, promote);
    change(&mut image, LinkChange::Sealed(vec![group]));
    change(&mut image, restore(lost_link));
    assert!(image.linked(&sales).is_none(), "a repeated restore leaves the promoted topic writable");
}

#[test]
fn only_a_standby_follows_the_promotion_in_another_cluster() {
    let mut image = linked();
    change(&mut image, Command::RaiseLevel { level: RELINK_LEVEL });
    change(&mut image, LinkChange::FollowOrigin(TOPIC, None));
    assert!(image.linked(&TOPIC).is_some());
    change(&mut image, Command::Follow { cluster: Some("primary".into()) });
    change(&mut image, LinkChange::FollowOrigin(TOPIC, None));
    assert!(image.linked(&TOPIC).is_none());
}

#[test]
fn a_promotion_is_forgotten_only_after_the_deletion_of_its_topic() {
    let (mut image, forget) = (linked(), LinkChange::ForgetPromoted(LINK, vec!["orders".into()]));
    assert_eq!(level_of(&forget.clone().into()), 14);
    change(&mut image, Command::RaiseLevel { level: RELINK_LEVEL });
    change(&mut image, LinkChange::Promote(vec![(TOPIC, vec![0, 0])]));
    change(&mut image, forget.clone());
    change(&mut image, Command::DeleteTopic { id: TOPIC });
    assert!(text(&mut image, add("orders", 2)).contains("was promoted"));
    change(&mut image, forget);
    change(&mut image, add("orders", 2));
    assert_eq!(image.copied_by(LINK).count(), 1);
}

#[test]
fn an_undecided_transaction_waits_for_its_level_and_stops_the_partition_for_good() {
    let mut image = linked();
    let fault =
        LinkChange::AddFaults(vec![(TOPIC, Fault { partition: 0, kind: FaultKind::Undecided, offset: 10 })]);
    assert_eq!(level_of(&fault.clone().into()), crate::level::TIMELINE_LEVEL);
    change(&mut image, Command::RaiseLevel { level: crate::level::TIMELINE_LEVEL });
    change(&mut image, fault);
    change(&mut image, LinkChange::Resume(LINK));
    change(&mut image, LinkChange::Verified(1, 20));
    assert!(image.linked(&TOPIC).unwrap().is_stopped(0));
}

#[test]
fn a_link_revokes_only_the_acls_that_it_alone_has_created() {
    let [copied, repeated, own] = ["User:a", "User:b", "User:c"].map(|principal| chronik_acl::Binding {
        resource: chronik_acl::Pattern {
            kind: chronik_acl::ResourceType::Topic,
            name: "orders".into(),
            pattern: chronik_acl::PatternType::Literal,
        },
        principal: principal.into(),
        host: "*".into(),
        operation: chronik_acl::Operation::Read,
        permission: chronik_acl::Permission::Allow,
    });
    let mut image = linked();
    change(&mut image, LinkChange::CopyAcls(LINK, vec![copied.clone(), repeated.clone()]));
    let create = Command::CreateAcls { bindings: vec![repeated.clone(), own.clone()] };
    change(&mut image, create.clone());
    assert!(!serde_json::to_string(&image).unwrap().contains("kept_acls"), "older nodes reject it");

    let revoke = LinkChange::RevokeAcls(LINK, vec![copied.clone(), repeated.clone(), own.clone()]);
    assert_eq!(level_of(&revoke.clone().into()), crate::SAFEGUARD_LEVEL);
    change(&mut image, Command::RaiseLevel { level: crate::SAFEGUARD_LEVEL });
    change(&mut image, create);
    change(&mut image, revoke.clone());
    change(&mut image, revoke);
    assert_eq!(image.acls().iter().collect::<Vec<_>>(), [&repeated, &own]);
    change(&mut image, LinkChange::CopyAcls(LINK, vec![copied.clone()]));
    assert!(image.acls().contains(&copied), "the source has granted it again");
}

#[test]
fn an_exposed_topic_stays_stopped_when_its_link_is_resumed() {
    let (mut image, mark) = (linked(), |is_exposed| LinkChange::MarkExposed(vec![(TOPIC, is_exposed)]));
    assert_eq!(level_of(&mark(true).into()), crate::SAFEGUARD_LEVEL);
    change(&mut image, Command::RaiseLevel { level: crate::SAFEGUARD_LEVEL });
    change(&mut image, mark(true));
    change(&mut image, LinkChange::Resume(LINK));
    let mut image: MetadataImage = serde_json::from_str(&serde_json::to_string(&image).unwrap()).unwrap();
    assert!(image.linked(&TOPIC).unwrap().is_stopped(1));
    change(&mut image, mark(false));
    assert!(!image.linked(&TOPIC).unwrap().is_stopped(1));
}
