use proptest::{prelude::*, sample::select};

use super::*;
use crate::{
    binding::{CLUSTER_NAME, Pattern},
    codes::PatternType,
};

const ALICE: Who<'static> = Who { principal: "User:alice", host: "10.0.0.1" };
const BOB: Who<'static> = Who { principal: "User:bob", host: "10.0.0.2" };

/// Reads "allow User:alice READ literal orders", with " from 10.0.0.1" if it is not for all hosts.
fn binding(text: &str) -> Binding {
    let (text, host) = text.split_once(" from ").unwrap_or((text, WILDCARD));
    let [permission, principal, operation, pattern, name] =
        text.split(' ').collect::<Vec<_>>().try_into().unwrap();
    Binding {
        resource: Pattern {
            kind: ResourceType::Topic,
            name: name.to_owned(),
            pattern: pattern.parse().unwrap(),
        },
        principal: principal.to_owned(),
        host: host.to_owned(),
        operation: operation.parse().unwrap(),
        permission: permission.parse().unwrap(),
    }
}

fn authorizer(bindings: &[&str]) -> Authorizer {
    Authorizer::new(Settings::default(), &bindings.iter().map(|text| binding(text)).collect::<Vec<_>>())
}

fn open_authorizer(bindings: &[&str]) -> Authorizer {
    let settings = Settings { allow_everyone_if_no_acl_found: true, ..Settings::default() };
    Authorizer::new(settings, &bindings.iter().map(|text| binding(text)).collect::<Vec<_>>())
}

#[test]
fn alice_may_read_orders_if_a_binding_allows_it_and_none_denies_it() {
    let cases: [(&[&str], bool); 16] = [
        (&[], false),
        (&["allow User:alice read literal orders"], true),
        (&["allow User:alice all literal orders"], true),
        (&["allow User:* read literal orders"], true),
        (&["allow User:alice read literal *"], true),
        (&["allow User:alice read prefixed ord"], true),
        (&["allow User:alice read literal orders from 10.0.0.1"], true),
        (&["allow User:bob read literal orders"], false),
        (&["allow User:alice write literal orders"], false),
        (&["allow User:alice read literal ord"], false),
        (&["allow User:alice read prefixed orders-"], false),
        (&["allow User:alice read literal orders from 10.0.0.2"], false),
        (&["allow User:alice read literal orders", "deny User:* all prefixed o"], false),
        (&["allow User:alice read literal orders", "deny User:alice read literal * from 10.0.0.1"], false),
        (
            &["allow User:alice read literal orders", "deny User:alice read literal orders from 10.0.0.2"],
            true,
        ),
        (&["allow User:alice read literal orders", "deny User:alice describe literal orders"], true),
    ];
    for (bindings, allowed) in cases {
        let decided = authorizer(bindings).may(&ALICE, Operation::Read, ResourceType::Topic, "orders");
        assert_eq!(decided, allowed, "{bindings:?}");
    }
}

#[test]
fn a_binding_for_topics_says_nothing_about_groups() {
    let authorizer = authorizer(&["allow User:alice all literal *"]);
    assert!(!authorizer.may(&ALICE, Operation::Read, ResourceType::Group, "orders"));
}

#[test]
fn every_principal_means_those_of_other_types_as_well() {
    let service = Who { principal: "Service:billing", host: "10.0.0.1" };
    let authorizer = authorizer(&["allow User:* read literal orders"]);
    assert!(authorizer.may(&service, Operation::Read, ResourceType::Topic, "orders"));
}

#[test]
fn a_super_user_may_do_what_is_denied_to_everybody() {
    let settings = Settings { super_users: HashSet::from(["User:alice".to_owned()]), ..Settings::default() };
    let authorizer = Authorizer::new(settings, &[binding("deny User:* all literal *")]);
    assert!(authorizer.may(&ALICE, Operation::Delete, ResourceType::Topic, "orders"));
    assert!(authorizer.may_on_any(&ALICE, Operation::Write, ResourceType::Topic));
    assert!(!authorizer.may(&BOB, Operation::Delete, ResourceType::Topic, "orders"));
}

#[test]
fn no_acl_is_found_only_if_no_binding_covers_the_resource() {
    let cases: [(&[&str], bool); 5] = [
        (&[], true),
        (&["allow User:bob read literal payments"], true),
        (&["allow User:bob write literal orders from 10.0.0.9"], false),
        (&["deny User:bob write prefixed ord"], false),
        (&["allow User:bob write literal *"], false),
    ];
    for (bindings, allowed) in cases {
        let decided = open_authorizer(bindings).may(&ALICE, Operation::Read, ResourceType::Topic, "orders");
        assert_eq!(decided, allowed, "{bindings:?}");
    }
}

#[test]
fn alice_may_write_to_some_topic_unless_all_that_is_allowed_is_denied_as_well() {
    let cases: [(&[&str], bool); 12] = [
        (&[], false),
        (&["allow User:alice write literal orders"], true),
        (&["allow User:alice read literal *"], false),
        (&["allow User:alice write literal orders from 10.0.0.2"], false),
        (&["allow User:alice write literal orders", "deny User:alice write literal orders"], false),
        (&["allow User:alice write literal orders", "deny User:* all prefixed ord"], false),
        (&["allow User:alice write literal orders", "deny User:alice write literal *"], false),
        (&["allow User:alice write literal *", "deny User:alice write prefixed ord"], true),
        (&["allow User:alice write prefixed ord", "deny User:alice write literal ord"], true),
        (&["allow User:alice write prefixed ord", "deny User:alice write prefixed orders"], true),
        (&["allow User:alice write prefixed ord", "deny User:alice write prefixed ord"], false),
        (&["allow User:alice write prefixed ord", "deny User:alice write prefixed o"], false),
    ];
    for (bindings, allowed) in cases {
        let decided = authorizer(bindings).may_on_any(&ALICE, Operation::Write, ResourceType::Topic);
        assert_eq!(decided, allowed, "{bindings:?}");
    }
}

#[test]
fn without_an_authorizer_all_operations_of_the_type_are_authorized() {
    let cases = [
        (ResourceType::Topic, "orders", 3576),
        (ResourceType::Group, "billing", 3400),
        (ResourceType::Cluster, CLUSTER_NAME, 8096),
        (ResourceType::TransactionalId, "billing-1", 272),
        (ResourceType::DelegationToken, "token", 256),
        (ResourceType::User, "User:alice", 24_576),
    ];
    for (resource_type, name, bits) in cases {
        let authorized = open_authorizer(&[]).authorized_operations(&ALICE, resource_type, name);
        assert_eq!(authorized, bits, "{resource_type}");
    }
}

#[test]
fn authorized_operations_are_those_that_are_allowed_or_implied() {
    let authorizer = authorizer(&["allow User:alice write literal orders", "allow User:* read literal *"]);
    let bits =
        |operations: [Operation; 3]| operations.iter().map(|operation| 1 << operation.code()).sum::<i32>();
    let authorized = authorizer.authorized_operations(&ALICE, ResourceType::Topic, "orders");
    assert_eq!(authorized, bits([Operation::Read, Operation::Write, Operation::Describe]));
}

#[test]
fn few_of_100_000_bindings_are_looked_at() {
    let texts = (0..25_000).flat_map(|number| {
        [
            format!("allow User:alice read literal topic-{number}"),
            format!("allow User:alice read prefixed team-{number:05}-"),
            format!("allow User:{number} read literal orders"),
            format!("deny User:* write literal payments from host-{number}"),
        ]
    });
    let bindings: Vec<_> = texts.map(|text| binding(&text)).collect();
    let authorizer = Authorizer::new(Settings::default(), &bindings);
    for (name, expected) in [("topic-7", 1), ("team-00007-orders", 1), ("orders", 0), ("payments", 1)] {
        let looked_at = authorizer.covering(&ALICE, ResourceType::Topic, Names::One(name)).count();
        assert_eq!(looked_at, expected, "{name}");
    }
}

/// Checks all bindings, as the documentation of `StandardAuthorizer` describes.
fn decide_naively(
    settings: &Settings,
    bindings: &[Binding],
    who: &Who<'_>,
    operation: Operation,
    name: &str,
) -> bool {
    if settings.super_users.contains(who.principal) {
        return true;
    }
    let covering: Vec<_> = bindings.iter().filter(|binding| binding.resource.covers(name)).collect();
    if covering.is_empty() {
        return settings.allow_everyone_if_no_acl_found;
    }
    let mut allowed = false;
    for binding in covering {
        let is_for_principal = binding.principal == who.principal || binding.principal == "User:*";
        let is_for_host = binding.host == who.host || binding.host == "*";
        if !is_for_principal || !is_for_host {
            continue;
        }
        let is_same = binding.operation == operation || binding.operation == Operation::All;
        match binding.permission {
            Permission::Deny if is_same => return false,
            Permission::Allow if is_same || implies(binding.operation, operation) => allowed = true,
            _ => {}
        }
    }
    allowed
}

fn implies(allowed: Operation, operation: Operation) -> bool {
    use Operation::{Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
    matches!(
        (allowed, operation),
        (Read | Write | Delete | Alter, Describe) | (AlterConfigs, DescribeConfigs)
    )
}

fn any_binding() -> impl Strategy<Value = Binding> {
    (
        ("[ab]{1,3}|\\*", select(PatternType::VALUES)),
        select(vec!["User:alice", "User:bob", "User:*"]),
        select(vec!["10.0.0.1", "10.0.0.2", "*"]),
        select(Operation::VALUES),
        select(Permission::VALUES),
    )
        .prop_map(|((name, pattern), principal, host, operation, permission)| Binding {
            resource: Pattern { kind: ResourceType::Topic, name, pattern },
            principal: principal.to_owned(),
            host: host.to_owned(),
            operation,
            permission,
        })
}

fn any_settings() -> impl Strategy<Value = Settings> {
    (any::<bool>(), proptest::bool::weighted(0.1)).prop_map(
        |(allow_everyone_if_no_acl_found, alice_is_super)| {
            let super_users = alice_is_super.then(|| ALICE.principal.to_owned()).into_iter().collect();
            Settings { super_users, allow_everyone_if_no_acl_found, guarded_topic: None }
        },
    )
}

proptest! {
    #[test]
    fn it_decides_as_if_it_went_over_all_bindings(
        settings in any_settings(),
        bindings in proptest::collection::vec(any_binding(), 0..12),
        name in "[ab]{1,4}",
    ) {
        let authorizer = Authorizer::new(settings.clone(), &bindings);
        for who in [ALICE, BOB] {
            for operation in Operation::VALUES.iter().copied() {
                prop_assert_eq!(
                    authorizer.may(&who, operation, ResourceType::Topic, &name),
                    decide_naively(&settings, &bindings, &who, operation, &name),
                    "{:?} {}", who, operation
                );
            }
        }
    }

    #[test]
    fn a_changed_clone_decides_like_a_new_authorizer_and_leaves_the_original_as_it_was(
        settings in any_settings(),
        bindings in proptest::collection::vec(any_binding(), 1..12),
        changes in proptest::collection::vec((any::<proptest::sample::Index>(), any::<bool>()), 0..24),
        name in "[ab]{1,4}",
    ) {
        let decisions = |authorizer: &Authorizer| {
            [ALICE, BOB].map(|who| {
                let (read, topic) = (Operation::Read, ResourceType::Topic);
                let host = authorizer.allowed_host(&who, read, topic, &name).map(str::to_owned);
                (authorizer.authorized_operations(&who, topic, &name), authorizer.may_on_any(&who, read, topic), host)
            })
        };
        let original = Authorizer::new(settings.clone(), &bindings);
        let (expected, mut changed) = (decisions(&original), original.clone());
        let mut present: HashSet<&Binding> = bindings.iter().collect();
        for (index, is_present) in changes {
            let binding = index.get(&bindings);
            changed.set(binding, is_present);
            present.retain(|other| *other != binding);
            present.extend(is_present.then_some(binding));
            let new = Authorizer::new(settings.clone(), present.iter().copied());
            prop_assert_eq!(decisions(&changed), decisions(&new));
        }
        prop_assert_eq!(decisions(&original), expected);
        for binding in &bindings {
            changed.set(binding, false);
        }
        prop_assert!(changed.resources.values().all(|it| it.rules.is_empty() && it.named.is_empty()));
    }

    /// No binding has a "c" in its name, so the names that end with it stand for all that bindings do not
    /// single out.
    #[test]
    fn somebody_may_on_any_resource_exactly_if_there_is_a_name_for_which_they_may(
        settings in any_settings(),
        bindings in proptest::collection::vec(any_binding(), 0..12),
    ) {
        let authorizer = Authorizer::new(settings, &bindings);
        let names = bindings.iter().map(|binding| binding.resource.name.as_str()).chain([""]);
        let names: Vec<_> = names.flat_map(|name| [name.to_owned(), format!("{name}c")]).collect();
        for who in [ALICE, BOB] {
            for operation in Operation::VALUES.iter().copied() {
                let may = |name: &&String| authorizer.may(&who, operation, ResourceType::Topic, name);
                let witness = names.iter().find(may);
                let decided = authorizer.may_on_any(&who, operation, ResourceType::Topic);
                prop_assert_eq!(decided, witness.is_some(), "{:?} {} {:?}", who, operation, witness);
            }
        }
    }
}

proptest! {
    #[test]
    fn an_explanation_agrees_with_the_authorizer_and_names_exactly_the_deciding_bindings(
        settings in any_settings(),
        guarded_topic in proptest::option::of("[ab]"),
        bindings in proptest::collection::vec((any_binding(), proptest::bool::weighted(0.2)), 0..24),
        name in "[ab]{1,3}",
        host in select(vec!["10.0.0.1", "*"]),
    ) {
        let settings = Settings { guarded_topic, ..settings };
        let of_its_type = |(mut binding, is_of_group): (Binding, bool)| {
            binding.resource.kind = if is_of_group { ResourceType::Group } else { ResourceType::Topic };
            binding
        };
        let bindings: Vec<_> = bindings.into_iter().map(of_its_type).collect();
        let (who, authorizer) = (Who { host, ..ALICE }, Authorizer::new(settings.clone(), &bindings));
        for operation in Operation::VALUES.iter().copied() {
            let may = |authorizer: &Authorizer, host| {
                authorizer.may(&Who { host, ..who }, operation, ResourceType::Topic, &name)
            };
            let found = explain(&settings, &bindings, &who, operation, ResourceType::Topic, &name);
            prop_assert_eq!(found.is_allowed, may(&authorizer, host));
            for other in ["10.0.0.1", "10.0.0.2"].into_iter().filter(|_| host == "*") {
                prop_assert_eq!(found.other_hosts.contains(&other), may(&authorizer, other) != found.is_allowed);
            }

            let strict = Settings { allow_everyone_if_no_acl_found: false, ..settings.clone() };
            let may_without = |removed: &[&Binding]| {
                let rest = bindings.iter().filter(|binding| !removed.contains(binding));
                may(&Authorizer::new(strict.clone(), rest), host)
            };
            let is_explained = match found.reason {
                Reason::SuperUser => may(&Authorizer::new(strict.clone(), []), host),
                Reason::NoAclFound => found.is_allowed && !may_without(&[]),
                Reason::Allow => found.is_allowed && !may_without(&found.allowing),
                Reason::Deny => !found.is_allowed && may_without(&found.denying) != found.allowing.is_empty(),
                Reason::NoAllow => !found.is_allowed && found.allowing.is_empty(),
                Reason::Guarded => !found.is_allowed && authorizer.is_guarded(&name),
            };
            prop_assert!(is_explained, "{} {:?}", operation, found);
        }
    }
}
