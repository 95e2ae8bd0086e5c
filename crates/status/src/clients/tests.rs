use std::time::Duration;

use chronik_acl::{Binding, Operation, Pattern, PatternType, Permission, ResourceType, Settings};
use chronik_admin_types::v1::TransactionPartition;
use chronik_vitals::{CommitWait, GroupActivity, ReportedClient};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::ApiKey;

use super::*;
use crate::consumers::Gravity;
use crate::samples::cluster_snapshot;

/// The clock of the reporting node, which differs from that of the snapshot.
const NOW_MS: i64 = 9_000_000;

/// Diagnoses the client `app` on node 2.
fn diagnose(act: impl FnOnce(&mut Activity)) -> Vec<Diagnosis> {
    diagnose_with(&Authorizer::default(), act)
}

fn diagnose_with(authorizer: &Authorizer, act: impl FnOnce(&mut Activity)) -> Vec<Diagnosis> {
    list(authorizer, vec![client("app", act)]).clients.remove(0).diagnoses
}

fn client(id: &str, act: impl FnOnce(&mut Activity)) -> ReportedClient {
    let key = ClientKey { client_id: id.into(), principal: Some("User:alice".into()) };
    let mut client = ReportedClient { key, span_ms: 60_000, is_selected: true, ..ReportedClient::default() };
    act(&mut client.activity);
    client
}

/// The client `app` has five members in `billing`, and `hung` is stuck. An old transaction is open in `orders-1`, and a new
/// one in `orders-2`.
fn list_named(authorizer: &Authorizer, clients: Vec<ReportedClient>, name: &str) -> ClientActivity {
    let snapshot = cluster_snapshot();
    let member = |_| Member { client_id: "app".into(), assignment: vec![("orders".into(), 0)] };
    let billing = GroupState { members: (0..5).map(member).collect(), ..GroupState::default() };
    let transactions = [(1, 30_000), (2, 100)].map(|(partition, age_ms)| TransactionView {
        started_ms: Some(snapshot.taken_at_ms - age_ms),
        partitions: vec![TransactionPartition { topic: "orders".into(), partition }],
        ..TransactionView::default()
    });
    let stuck = Assessment {
        group: "stuck".into(),
        partition: "orders-0".into(),
        clients: [client("hung", |_| {}).key].into(),
        gravity: Gravity::Stuck,
        diagnosis: Diagnosis { code: "consumer_stuck".into(), ..Diagnosis::default() },
    };
    let evidence = Evidence {
        snapshot: &snapshot,
        authorizer: Some(authorizer),
        role_denies: &|principal, _| principal == "User:key",
        transactions: &transactions,
        groups: &[("billing".into(), billing), ("job".into(), GroupState::default())].into(),
        assessments: &[stuck],
        sees_topic: &|_| true,
        sees_group: &|_| true,
        is_auto_created: |_| false,
    };
    let report = Report { now_ms: NOW_MS, clients, ..Report::default() };
    let mut clients = Clients::merge([(2, report)], snapshot.taken_at_ms);
    clients.narrow_to_group(name);
    clients.list(&evidence, 100)
}

fn list(authorizer: &Authorizer, clients: Vec<ReportedClient>) -> ClientActivity {
    list_named(authorizer, clients, "")
}

fn allowing(operation: Operation, host: &str) -> Authorizer {
    let binding = Binding {
        resource: Pattern { kind: ResourceType::Topic, name: "orders".into(), pattern: PatternType::Literal },
        principal: "User:alice".into(),
        host: host.into(),
        operation,
        permission: Permission::Allow,
    };
    Authorizer::new(Settings::default(), [&binding])
}

fn codes(act: impl FnOnce(&mut Activity)) -> String {
    diagnose(act).iter().map(|it| &*it.code).collect::<Vec<_>>().join(" ")
}

fn denial(operation: Operation, kind: ResourceType, name: &str) -> chronik_vitals::Denial {
    chronik_vitals::Denial { operation, kind, name: name.into(), host: [10, 0, 0, 1].into(), is_named: true }
}

#[test]
fn the_errors_of_an_election_are_a_problem_only_while_they_persist() {
    for (ages, expected) in [(0..3, ""), (30..60, ""), (0..30, "cluster_unavailable")] {
        let fail = |it: &mut Activity| {
            for age in ages.rev().flat_map(|age| [age; 10]) {
                let code = ResponseError::NotLeaderOrFollower.code();
                it.errors.count(Some(ApiKey::Produce), code, "orders", "", NOW_MS - age * 1000);
            }
        };
        assert_eq!(codes(fail), expected);
    }
}

#[test]
fn instances_that_share_a_client_id_do_not_count_as_one_that_rejoins() {
    for (case, joins, leaves, first_leave_ms, expected) in [
        ("five start", 5, 0, None, ""),
        ("five are replaced", 5, 5, Some(1), ""),
        ("nine start, and then four stop", 9, 4, Some(3), ""),
        ("one keeps leaving", 9, 4, Some(1), "forces_rebalances"),
        ("one keeps crashing", 9, 0, None, "forces_rebalances"),
    ] {
        let group = GroupActivity {
            joins,
            leaves,
            first_leave_ms,
            last_join_ms: Some(2),
            ..GroupActivity::default()
        };
        assert_eq!(codes(|it| it.count_group("billing", &group)), expected, "{case}");
        assert_eq!(codes(|it| it.count_group("job", &group)), "", "{case}, without other members");
    }
}

#[test]
fn only_the_reader_of_the_affected_partition_is_stuck_or_held_back() {
    let readers = ["app", "hung"].map(|id| client(id, |it| it.count_commit("stuck")));
    let found = list(&Authorizer::default(), readers.into()).clients;
    assert_eq!(
        found.iter().map(|it| (&*it.client_id, it.diagnoses.len())).collect::<Vec<_>>(),
        [("hung", 1), ("app", 0)]
    );
    let topic = cluster_snapshot().image.topic("orders").unwrap().id;
    assert_eq!([0, 1, 2].map(|index| codes(|it| it.note_held((topic, index)))), ["", "open_transaction", ""]);
}

#[test]
fn the_longest_part_of_a_slow_request_names_the_node() {
    let ms = Duration::from_millis;
    for (flush, follower, code, node) in
        [(5, 280, "slow_follower", 3), (280, 5, "slow_flush", 2), (5, 5, "slow_node", 2)]
    {
        let wait = CommitWait { flush: ms(flush), follower: Some((3, ms(follower))) };
        let found = diagnose(|it| (0..10).for_each(|_| it.count_produce(ms(300), wait))).remove(0);
        assert_eq!((&*found.code, found.is_cluster_fault), (code, true));
        assert_eq!(found.command, Some(format!("node describe {node}")));
    }
}

#[test]
fn a_client_cannot_widen_the_suggested_grant_by_its_choice_of_names() {
    let command = |group| {
        let deny = |it: &mut Activity| {
            it.count_denial(denial(Operation::Describe, ResourceType::Group, group));
        };
        diagnose(deny).remove(0).command
    };
    assert_eq!(command("*"), None);
    let quoted = "acl create --principal User:alice --operation read --group 'a --cluster; id'";
    assert_eq!(command("a --cluster; id").unwrap(), quoted);
}

#[test]
fn the_operator_is_not_advised_to_create_an_internal_topic_of_streams() {
    let command = |topics: &[&str]| {
        let fail = |it: &mut Activity| {
            for topic in topics {
                let code = ResponseError::UnknownTopicOrPartition.code();
                it.errors.count(Some(ApiKey::Metadata), code, topic, "", NOW_MS);
            }
        };
        diagnose(fail).remove(0).command
    };
    assert_eq!(command(&["totals-by-key-repartition"]), None);
    assert_eq!(command(&["totals-by-key-repartition", "words"]).unwrap(), "topic create words");
}

#[test]
fn a_principal_that_is_limited_to_addresses_gets_a_grant_for_one_address() {
    let deny = |it: &mut Activity| {
        it.count_denial(denial(Operation::Write, ResourceType::Topic, "orders"));
    };
    let found = diagnose_with(&allowing(Operation::Write, "10.0.0.50"), deny).remove(0);
    assert!(found.cause.ends_with("such as 10.0.0.50."), "{}", found.cause);
    assert!(found.command.unwrap().ends_with("--topic orders --ip 10.0.0.1"));
}

#[test]
fn a_denial_by_the_role_of_a_key_suggests_no_acl() {
    let mut client = client("app", |it| {
        it.count_denial(denial(Operation::Write, ResourceType::Topic, "orders"));
    });
    client.key.principal = Some("User:key".into());
    let found = list(&Authorizer::default(), vec![client]).clients.remove(0).diagnoses.remove(0);
    assert_eq!((found.code.as_str(), found.command), ("denied_by_role", None));
}

#[test]
fn numbered_ids_form_one_application_for_each_group() {
    let per_record = |number| {
        client(&format!("producer-{number}"), |it| {
            (it.counters.connections, it.counters.short_connections, it.counters.records) = (2, 2, 1);
        })
    };
    let mut clients: Vec<_> = (2..42).map(per_record).collect();
    clients.push(client("producer-1", |it| it.counters.connections = 2));
    clients.extend(
        [("worker-1", "a"), ("worker-2", "a"), ("worker-3", "b")]
            .map(|(id, group)| client(id, |it| it.count_commit(group))),
    );
    let found = list(&Authorizer::default(), clients);
    let applications = found
        .applications
        .iter()
        .map(|it| (&*it.vitals.client_id, it.client_count, it.vitals.diagnoses.len()));
    assert_eq!(applications.collect::<Vec<_>>(), [("producer", 41, 1), ("worker", 2, 0), ("worker-3", 1, 0)]);
    assert!(found.applications[0].vitals.diagnoses[0].cause.contains("a producer for each record"));
    let diagnosed = found.clients.iter().filter(|it| !it.diagnoses.is_empty());
    assert_eq!((found.total, diagnosed.count()), (44, 40), "the lasting producer is not blamed");
}

#[test]
fn a_denied_description_suggests_the_operation_that_the_client_needs() {
    let suggested = |id: &str, topic: &str, act: fn(&mut Activity)| {
        let mut client = client(id, act);
        client.activity.hosts.insert([10, 0, 0, 1].into());
        client.activity.count_denial(denial(Operation::Describe, ResourceType::Topic, topic));
        let found =
            list(&allowing(Operation::Write, "*"), vec![client]).clients.remove(0).diagnoses.remove(0);
        found
            .command
            .map_or(found.remedy, |command| command.replace("acl create --principal User:alice ", ""))
    };
    assert_eq!(
        suggested("app", "bills", |it| it.counters.producer_starts = 1),
        "--operation write --topic bills"
    );
    assert_eq!(suggested("producer-1", "bills", |_| {}), "--operation write --topic bills");
    assert_eq!(
        suggested("app", "bills", |it| it.counters.group_lookups = 1),
        "--operation read --topic bills"
    );
    assert_eq!(suggested("app", "bills", |_| {}), "--operation describe --topic bills");
    assert!(suggested("producer-1", "ordres", |_| {}).contains("did it mean orders?"));
    assert_eq!(
        suggested("totals-StreamThread-1-consumer", "totals-counts-changelog", |_| {}),
        "--operation all --topic totals- --pattern-type prefixed"
    );
}

#[test]
fn a_group_is_not_blamed_for_the_other_groups_of_its_client_id() {
    let shared = client("hung", |it| {
        it.count_commit("stuck");
        it.count_commit("billing");
        it.errors.count(
            Some(ApiKey::Metadata),
            ResponseError::UnknownTopicOrPartition.code(),
            "x",
            "",
            NOW_MS,
        );
    });
    for (name, expected) in [
        ("billing", vec![]),
        ("stuck", vec!["consumer_stuck"]),
        ("hung", vec!["unknown_topic", "consumer_stuck"]),
    ] {
        let found = list_named(&Authorizer::default(), vec![shared.clone()], name).applications.remove(0);
        assert_eq!(found.vitals.diagnoses.iter().map(|it| &*it.code).collect::<Vec<_>>(), expected);
        assert_eq!(found.observations.len(), usize::from(name != "hung"));
    }
}

#[test]
fn a_skipped_search_gives_no_advice_to_create_a_misspelt_topic() {
    let misspelt = |n| {
        client(&format!("app{n}"), |it| {
            let code = ResponseError::UnknownTopicOrPartition.code();
            it.errors.count(Some(ApiKey::Metadata), code, "ordres", "", NOW_MS);
        })
    };
    let list = list(
        &allowing(Operation::Describe, "*"),
        (0..45)
            .map(misspelt)
            .map(|mut it| {
                it.activity.hosts.insert([10, 0, 0, 1].into());
                it
            })
            .collect(),
    );
    let diagnoses = list.clients.iter().flat_map(|it| &it.diagnoses);
    assert!(
        diagnoses.clone().all(|it| it.command.as_ref().is_none_or(|command| !command.contains("create")))
    );
    assert_eq!(diagnoses.filter(|it| it.remedy.contains("not checked")).count(), 5);
    assert_eq!(list.unchecked, ["the spelling of topics"]);
}

#[test]
fn timestamps_in_another_unit_are_named() {
    let cause =
        |value| diagnose(|it| it.note_timestamp(Uuid::from_u128(100), value)).pop().map(|it| it.cause);
    assert!(cause(1_800_000_000).unwrap().contains("in seconds"));
    assert!(cause(1_800_000_000_000_000).unwrap().contains("in microseconds"));
    assert_eq!([-1, 1000, 1_800_000_000_000, i64::MAX].map(cause), [None, None, None, None]);
}

#[test]
fn group_ids_that_differ_only_in_a_generated_part_are_mentioned() {
    let observed = |groups: [&str; 3]| {
        let member = |group: &str| client(&format!("consumer-{group}-1"), |it| it.count_commit(group));
        let applications = list(&Authorizer::default(), groups.map(member).into()).applications;
        applications[0].observations.iter().any(|it| it.code == "changing_group_id")
    };
    assert!(observed(["sync-1800000001", "sync-1800000002", "sync-1800000003"]));
    assert!(observed(["sync-0a1b2c3d", "sync-ffe4c3d2", "sync-77aa88bb"]));
    assert!(!observed(["sync-1", "sync-2", "sync-3"]) && !observed(["sync-v1", "sync-v2", "sync-v3"]));
}
