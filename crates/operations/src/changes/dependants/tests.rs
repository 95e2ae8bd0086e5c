use std::collections::{BTreeMap, BTreeSet};

use chronik_acl::{Operation, Pattern, PatternType, Settings};
use chronik_coordinator::MemberReport;
use chronik_metadata::{Assignment, DynamicDefaults, TopicDefaults};

use super::acls::AclChange;
use super::*;
use crate::placement::samples::{caller_seeing, cluster};

const DEFAULTS: &TopicDefaults = &TopicDefaults {
    min_insync_replicas: 1,
    max_message_bytes: 1_048_588,
    retention_ms: Some(604_800_000),
    retention_bytes: None,
    at_run_time: DynamicDefaults::NOTHING,
};
const CHANGELOG: &str = "counter-store-changelog";

fn client(client_id: &str, user: &str) -> TopicClient {
    clients::without_times(client_id.into(), format!("User:{user}"), "10.0.0.1".into())
}

fn group(name: &str, protocol: &str, client_id: &str) -> GroupReport {
    let member = MemberReport {
        member_id: "m".into(),
        instance_id: None,
        client_id: client_id.into(),
        host: "/10.0.0.1".into(),
        assignment: vec![("orders".into(), 0)],
    };
    GroupReport {
        group: name.into(),
        protocol: protocol.into(),
        members: vec![member],
        ..GroupReport::default()
    }
}

fn entry(
    user: &str,
    permission: Permission,
    operation: Operation,
    kind: ResourceType,
    name: &str,
) -> Binding {
    let resource = Pattern { kind, name: name.into(), pattern: PatternType::Literal };
    Binding { resource, principal: format!("User:{user}"), host: "*".into(), operation, permission }
}

/// The client `till` writes to `orders`. The group `billing` and the classic Streams application `counter` read it.
fn shop(acls: Vec<Binding>) -> Snapshot {
    let mut image = cluster(&[&[1]]);
    image.apply(Command::RaiseLevel { level: chronik_metadata::LEVELS.newest }).unwrap();
    let create = Command::CreateTopic {
        name: CHANGELOG.into(),
        id: Uuid::from_u128(10),
        assignment: Assignment::Explicit(vec![vec![1]]),
        config: BTreeMap::from([("cleanup.policy".into(), "compact".into())]),
        unavailable: BTreeSet::new(),
    };
    image.apply(create).unwrap();
    if !acls.is_empty() {
        image.apply(Command::CreateAcls { bindings: acls }).unwrap();
    }
    let writer = TopicClient { write_age_ms: Some(5), ..client("till", "shop") };
    Snapshot {
        recent: vec![(image.topic("orders").unwrap().id, writer)],
        image: Arc::new(image),
        connected: vec![client("till", "shop"), client("biller", "billing")],
        groups: vec![group("billing", "range", "biller"), group("counter", "stream", "thread")],
        ..Snapshot::default()
    }
}

fn of_topic(snapshot: &Snapshot, change: TopicChange<'_>, caller: &Caller) -> Lookup {
    Lookup::new(snapshot, topics::dependants(DEFAULTS, snapshot, &[change]), caller)
}

fn sentences(lookup: &Lookup) -> Vec<String> {
    lookup.affected().affected.iter().map(ToString::to_string).collect()
}

fn of_acls(snapshot: &Snapshot, is_open: bool, created: Vec<Binding>, deleted: Vec<Binding>) -> Vec<String> {
    let settings = Settings { allow_everyone_if_no_acl_found: is_open, ..Settings::default() };
    let before = Arc::new(chronik_acl::Authorizer::new(settings, snapshot.image.acls().iter()));
    let change = AclChange { created, deleted };
    let (dependants, unknown) = change.of_clients_and_groups(&change.rights(before, snapshot), snapshot);
    assert_eq!(unknown, None);
    sentences(&Lookup::new(snapshot, dependants, &Caller::node()))
}

#[test]
fn a_streams_application_is_affected_according_to_the_role_of_the_topic() {
    let snapshot = shop(Vec::new());
    for (name, partitions, setting, expected) in [
        ("orders", 2, None, Some("can stop until it is reset")),
        ("orders", 1, Some(("retention.ms", "1")), None),
        (CHANGELOG, 2, None, Some("would stop until it is reset")),
        (
            CHANGELOG,
            1,
            Some(("cleanup.policy", "delete")),
            Some("would lose the state that retention deletes"),
        ),
        (CHANGELOG, 1, Some(("cleanup.policy", "compact,delete")), Some("would lose the state")),
        (CHANGELOG, 1, Some(("retention.ms", "1")), None),
    ] {
        let before = snapshot.image.topic(name).unwrap();
        let mut after = Topic::clone(before);
        after.config.extend(setting.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let change = TopicChange { partitions, ..TopicChange::alteration(before, &after) };
        let warning = of_topic(&snapshot, change, &Caller::node()).warning();
        let expected = expected.map(|text| format!(". Warning: Streams application counter {text}"));
        assert!(
            expected.map_or(warning.is_empty(), |text| warning.starts_with(&text)),
            "{name} {setting:?}: {warning}"
        );
        assert_eq!(change.can_affect_streams(DEFAULTS), !warning.is_empty(), "{name} {setting:?}");
    }
}

#[test]
fn dependants_that_the_caller_may_not_see_are_only_counted() {
    let snapshot = shop(Vec::new());
    let orders = snapshot.image.topic("orders").unwrap();
    assert_eq!(sentences(&of_topic(&snapshot, TopicChange::deletion(orders), &Caller::node())).len(), 3);
    let lookup = of_topic(&snapshot, TopicChange::deletion(orders), &caller_seeing(&["orders", "billing"]));
    assert_eq!(sentences(&lookup), ["group billing would lose its position in topic orders"]);
    assert_eq!(lookup.warning(), ". Warning: it affects 2 others that you may not see");
    assert_eq!(lookup.affected().hidden, 2);
}

#[test]
fn a_deleted_entry_affects_only_those_that_no_other_entry_covers() {
    use {Operation::Read, Operation::Write, Permission::Allow, ResourceType::Group, ResourceType::Topic};
    let write = entry("shop", Allow, Write, Topic, "orders");
    let join = entry("billing", Allow, Read, Group, "billing");
    let transact = entry("shop", Allow, Write, ResourceType::TransactionalId, "till-1");
    let snapshot = shop(vec![write.clone(), join.clone(), transact.clone()]);
    assert_eq!(
        of_acls(&snapshot, false, Vec::new(), vec![write.clone(), join, transact]),
        [
            "group billing (User:billing) would lose read on group billing",
            "client biller on 10.0.0.1 (User:billing) is connected, and would lose read, describe on group billing",
            "client till on 10.0.0.1 (User:shop) would lose write on topic orders, which it uses",
            "client till on 10.0.0.1 (User:shop) is connected, and would lose write, describe on transactional id till-1",
        ]
    );
    assert!(of_acls(&snapshot, false, vec![entry("shop", Allow, Write, Topic, "*")], vec![write]).is_empty());
}

#[test]
fn a_denial_or_the_first_entry_of_a_resource_affects_its_users() {
    let snapshot = shop(Vec::new());
    let first = entry("billing", Permission::Allow, Operation::Read, ResourceType::Topic, "orders");
    let lost = "client till on 10.0.0.1 (User:shop) would lose write on topic orders, which it uses";
    assert_eq!(of_acls(&snapshot, true, vec![first.clone()], Vec::new()), [lost]);
    assert!(of_acls(&snapshot, false, vec![first], Vec::new()).is_empty(), "it had no right to lose");
    let snapshot = shop(vec![entry("*", Permission::Allow, Operation::All, ResourceType::Topic, "*")]);
    let denial = entry("*", Permission::Deny, Operation::Describe, ResourceType::Topic, "orders");
    assert_eq!(of_acls(&snapshot, false, vec![denial], Vec::new()), [lost.replace("write", "describe")]);
}

#[test]
fn a_group_whose_principal_is_ambiguous_may_be_affected() {
    let mut snapshot = shop(Vec::new());
    snapshot.connected.push(client("biller", "other"));
    let first = entry("other", Permission::Allow, Operation::Read, ResourceType::Group, "billing");
    assert_eq!(
        of_acls(&snapshot, true, vec![first], Vec::new()),
        ["group billing (User:billing) may lose read on group billing"]
    );
}

#[test]
fn only_groups_with_longer_ids_can_own_the_topics_that_are_named_after_a_group() {
    let mut image = (*shop(Vec::new()).image).clone();
    let create = Command::CreateTopic {
        name: "counter-v2-store-changelog".into(),
        id: Uuid::from_u128(11),
        assignment: Assignment::Explicit(vec![vec![1]]),
        config: BTreeMap::new(),
        unavailable: BTreeSet::new(),
    };
    image.apply(create).unwrap();
    let rivals = |names: &[&str]| {
        let groups: Vec<_> = names.iter().map(|name| group(name, "stream", "app")).collect();
        Vec::from_iter(topics::rival_applications(&image, &groups))
    };
    assert_eq!(rivals(&["billing", "counter"]), ["counter-v2"]);
    assert!(rivals(&["counter", "counter-v2"]).is_empty() && rivals(&["counter-v2"]).is_empty());
}
