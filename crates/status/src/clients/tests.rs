use std::time::Duration;

use chronik_acl::{Binding, Operation, Pattern, PatternType, Permission, ResourceType, Settings};
use chronik_admin_types::v1::TransactionPartition;
use chronik_vitals::{CommitWait, GroupActivity, ReportedClient};
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::ApiKey;

use super::*;
use crate::StuckGroupReport;
use crate::samples::{change_known, cluster_snapshot};

/// The clock of the reporting node, which differs from that of the snapshot.
const NOW_MS: i64 = 9_000_000;

/// Diagnoses the client `app` on node 2. It has five members in `billing` and one in `stuck`, which is stuck on its
/// partition. An old transaction is open in `orders-1`, and a new one in `orders-2`.
fn diagnose(act: impl FnOnce(&mut Activity)) -> Vec<Diagnosis> {
    diagnose_with(&Authorizer::default(), act)
}

fn diagnose_with(authorizer: &Authorizer, act: impl FnOnce(&mut Activity)) -> Vec<Diagnosis> {
    let mut snapshot = cluster_snapshot();
    let stuck = |group: &str, partition: &str| StuckGroupReport {
        group: group.into(),
        partition: partition.into(),
        has_consumer: true,
    };
    change_known(&mut snapshot, 1, |report| {
        report.node.stuck_groups = vec![stuck("stuck", "orders-0"), stuck("billing", "orders-1")];
    });
    let key = ClientKey { client_id: "app".into(), principal: Some("User:alice".into()) };
    let mut client = ReportedClient { key, span_ms: 60_000, is_selected: true, ..ReportedClient::default() };
    act(&mut client.activity);
    let member = |_| Member { client_id: "app".into(), assignment: vec![("orders".into(), 0)] };
    let members =
        [("billing", 5), ("stuck", 1)].map(|(group, size)| (group.into(), (0..size).map(member).collect()));
    let transactions = [(1, 30_000), (2, 100)].map(|(partition, age_ms)| TransactionView {
        started_ms: Some(snapshot.taken_at_ms - age_ms),
        partitions: vec![TransactionPartition { topic: "orders".into(), partition }],
        ..TransactionView::default()
    });
    let evidence = Evidence {
        snapshot: &snapshot,
        authorizer: Some(authorizer),
        transactions: &transactions,
        members: &members.into(),
    };
    let report = Report { now_ms: NOW_MS, clients: vec![client], ..Report::default() };
    Clients::merge([(2, report)], snapshot.taken_at_ms).list(&evidence, 1).clients.remove(0).diagnoses
}

fn codes(act: impl FnOnce(&mut Activity)) -> String {
    diagnose(act).iter().map(|it| &*it.code).collect::<Vec<_>>().join(" ")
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
        let group = GroupActivity { joins, leaves, evictions: 0, first_leave_ms, last_join_ms: Some(2) };
        assert_eq!(codes(|it| it.count_group("billing", &group)), expected, "{case}");
    }
}

#[test]
fn only_the_reader_of_the_affected_partition_is_stuck_or_held_back() {
    assert_eq!(["stuck", "billing"].map(|group| codes(|it| it.count_commit(group))), ["consumer_stuck", ""]);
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
            it.count_denial(Operation::Describe, ResourceType::Group, group, [10, 0, 0, 1].into());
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
    let binding = Binding {
        resource: Pattern { kind: ResourceType::Topic, name: "orders".into(), pattern: PatternType::Literal },
        principal: "User:alice".into(),
        host: "10.0.0.50".into(),
        operation: Operation::Write,
        permission: Permission::Allow,
    };
    let deny = |it: &mut Activity| {
        it.count_denial(Operation::Write, ResourceType::Topic, "orders", [10, 0, 0, 1].into());
    };
    let found = diagnose_with(&Authorizer::new(Settings::default(), [&binding]), deny).remove(0);
    assert!(found.cause.ends_with("such as 10.0.0.50."), "{}", found.cause);
    assert!(found.command.unwrap().ends_with("--topic orders --ip 10.0.0.1"));
}
