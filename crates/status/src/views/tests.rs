//! What operators are shown of a cluster that is well, and of one that is not.

use chronik_admin_types::v1::{PartitionState, Severity, Verdict};
use std::sync::Arc;

use chronik_config::HealthLimits;
use chronik_metadata::{Command, MetadataImage, RecoverRequest, Replica};

use super::*;
use crate::ClusterSnapshot;
use crate::messages::{
    CopyReport, DifferenceReport, ExpiringReport, NodeReport, RaftGroupReport, ShareGroupReport,
    StuckGroupReport, TokenKeysReport,
};
use crate::samples::{LAST, change_known, cluster_snapshot, groups, without_node_3};

fn states(snapshot: &ClusterSnapshot) -> Vec<PartitionState> {
    partitions(snapshot).iter().map(|p| p.state).collect()
}

fn report(snapshot: &ClusterSnapshot) -> chronik_admin_types::v1::HealthReport {
    health(snapshot, &nodes(snapshot), &partitions(snapshot), None)
}

fn codes(snapshot: &ClusterSnapshot) -> Vec<String> {
    report(snapshot).findings.into_iter().map(|f| f.code.to_string()).collect()
}

/// Changes a node's report.
fn change_node_report(snapshot: &mut ClusterSnapshot, node: i32, change: impl FnOnce(&mut NodeReport)) {
    change_known(snapshot, node, |known| change(&mut known.node));
}

#[test]
fn a_healthy_cluster_has_no_findings() {
    let snapshot = cluster_snapshot();
    assert_eq!(states(&snapshot), [PartitionState::Healthy; 3]);
    let report = report(&snapshot);
    assert_eq!((report.verdict, report.findings.len()), (Verdict::Healthy, 0));
}

#[test]
fn automatic_actions_are_announced_without_changing_the_verdict() {
    let mut snapshot = cluster_snapshot();
    let notice = |starts_at_ms, reason: &str| crate::NoticeReport {
        is_overdue: false,
        node: 3,
        action: "rebuilding".into(),
        starts_at_ms,
        reason: reason.into(),
        next: "node list".into(),
    };
    change_node_report(&mut snapshot, 2, |node| {
        let due = Some(node.uptime_ms + 124_500);
        node.notices = vec![notice(due, ""), notice(None, ""), notice(None, "it is drained")];
    });
    assert_eq!(codes(&snapshot), ["repair_scheduled", "repair_running", "repair_waiting"]);
    let report = report(&snapshot);
    assert_eq!(report.verdict, Verdict::Healthy);
    assert!(report.findings[0].message.starts_with("rebuilding starts in 2 min 5 s"));
    assert_eq!(report.findings[2].message, "rebuilding waits: it is drained");
}

#[test]
fn a_wrong_peer_at_the_address_of_a_node_is_reported_and_the_cluster_stays_healthy() {
    let mut snapshot = cluster_snapshot();
    snapshot.wrong_responses.insert(4, "permission denied".into());
    let report = report(&snapshot);
    assert_eq!(report.verdict, Verdict::Healthy);
    assert_eq!(report.findings[0].objects, ["node 4: permission denied"]);
}

#[test]
fn a_dead_node_leaves_its_partitions_leaderless_and_the_others_under_replicated() {
    let snapshot = without_node_3();
    assert_eq!(
        states(&snapshot),
        [PartitionState::UnderReplicated, PartitionState::UnderReplicated, PartitionState::Leaderless]
    );
    let report = report(&snapshot);
    assert_eq!(report.verdict, Verdict::Critical);
    let found: Vec<_> = report.findings.iter().map(|f| (f.code.as_str(), f.severity, f.count)).collect();
    assert_eq!(
        found,
        [
            ("node_down", Severity::Critical, 1),
            ("leaderless_partitions", Severity::Critical, 1),
            ("under_replicated_partitions", Severity::Warning, 2),
        ]
    );
    assert_eq!(report.findings[0].objects, ["node 3"]);
    assert!(report.findings[0].message.ends_with(" (3 partitions affected)"), "{:?}", report.findings[0]);
    assert_eq!(report.findings[1].objects, ["orders-2"]);
    let next: Vec<_> = report.findings.iter().filter_map(|f| f.next.as_deref()).collect();
    let one_or_several =
        ["node describe 3", "partition describe orders-2", "partition list --state under_replicated"];
    assert_eq!(next, one_or_several);
}

#[test]
fn a_leaderless_partition_whose_nodes_are_up_points_to_their_damage() {
    let message = |mut snapshot: ClusterSnapshot| {
        snapshot.leaderships.remove(&groups(&snapshot.image)[2]);
        change_node_report(&mut snapshot, 2, |node| node.damaged = 1);
        let findings = report(&snapshot).findings;
        findings.into_iter().find(|it| it.code.as_str() == "leaderless_partitions").unwrap().message
    };
    assert!(message(cluster_snapshot()).ends_with("see damaged_replicas"));
    assert!(message(without_node_3()).ends_with("until a majority of the replicas is up"));
}

#[test]
fn below_min_insync_replicas_is_worse_than_under_replicated() {
    let mut snapshot = cluster_snapshot();
    let group = groups(&snapshot.image)[0];
    snapshot.leaderships.get_mut(&group).unwrap().isr = vec![1];
    assert_eq!(states(&snapshot)[0], PartitionState::UnderMinIsr);
    assert_eq!(codes(&snapshot), ["under_min_isr_partitions"]);
}

#[test]
fn a_partition_s_numbers_are_its_leader_s() {
    let view = partitions(&cluster_snapshot()).remove(1);
    assert_eq!((view.leader, view.leader_epoch, view.isr), (Some(2), Some(3), vec![2, 3, 1]));
    assert_eq!(
        (view.high_watermark, view.log_start_offset, view.bytes),
        (Some(1_000), Some(100), Some(90_000))
    );
    assert_eq!((view.max_lag_bytes, view.max_lag_ms), (Some(0), Some(0)));
}

#[test]
fn a_follower_that_trails_is_seen_with_entries_bytes_and_time() {
    let mut snapshot = cluster_snapshot();
    let group = groups(&snapshot.image)[0];
    change_known(&mut snapshot, 1, |known| {
        let mut group_report = RaftGroupReport::clone(&known.groups[&group]);
        let follower = &mut group_report.followers[1];
        (follower.matched, follower.lacks_bytes) = (Some(LAST - 9), 700);
        follower.caught_up_at_ms = Some(known.node.uptime_ms - 4_000);
        known.groups.insert(group, group_report.into());
    });
    let view = partitions(&snapshot).remove(0);
    assert_eq!((view.max_lag_bytes, view.max_lag_ms), (Some(700), Some(4_000)));
    let raft = view.raft.unwrap();
    let trails: Vec<_> = raft.followers.iter().map(|f| (f.node_id, f.trails_by)).collect();
    assert_eq!(trails, [(2, 0), (3, 9)]);
}

#[test]
fn a_new_leader_that_has_not_heard_from_a_voter_does_not_know_its_lag() {
    let mut snapshot = cluster_snapshot();
    let group = groups(&snapshot.image)[0];
    change_known(&mut snapshot, 1, |known| {
        let mut group_report = RaftGroupReport::clone(&known.groups[&group]);
        (group_report.followers[1].matched, group_report.followers[1].lacks_bytes) = (None, 90_000);
        known.groups.insert(group, group_report.into());
    });
    let view = partitions(&snapshot).remove(0);
    assert_eq!(view.max_lag_bytes, None);
    let known: Vec<_> = view.raft.unwrap().followers.iter().map(|f| (f.node_id, f.is_known())).collect();
    assert_eq!(known, [(2, true), (3, false)]);
}

#[test]
fn the_report_of_a_deposed_leader_is_ignored() {
    let mut snapshot = cluster_snapshot();
    let group = groups(&snapshot.image)[0];
    let leadership = snapshot.leaderships.get_mut(&group).unwrap();
    (leadership.leader, leadership.term) = (2, 4);
    let view = partitions(&snapshot).remove(0);
    assert_eq!((view.leader, view.high_watermark), (Some(2), None));
    assert!(view.raft.is_none());
}

#[test]
fn nodes_are_counted_what_they_lead_hold_and_lack() {
    let snapshot = without_node_3();
    let counts: Vec<_> = nodes(&snapshot)
        .iter()
        .map(|n| {
            (n.node_id, n.alive, n.leaders, n.replicas, n.preferred, n.out_of_sync, n.wal_bytes.is_some())
        })
        .collect();
    assert_eq!(
        counts,
        [(1, true, 1, 3, 1, 1, true), (2, true, 1, 3, 1, 1, true), (3, false, 0, 3, 1, 3, false)]
    );
}

#[test]
fn values_that_a_node_does_not_report_are_unknown() {
    let mut snapshot = cluster_snapshot();
    Arc::make_mut(&mut snapshot.rates).bytes_out.insert(1, 7.0);
    change_node_report(&mut snapshot, 2, |s| *s = NodeReport { node: 2, ..NodeReport::default() });
    let numbers = |n: &chronik_admin_types::v1::NodeView| {
        let latencies = (n.produce_p50_us, n.produce_p99_us, n.commit_p99_us, n.fsync_p99_us);
        (latencies, n.cores, n.memory_total_bytes, n.bytes_out_per_second)
    };
    let nodes = nodes(&snapshot);
    let known = ((Some(1_100), Some(4_000), Some(3_000), Some(2_000)), Some(4), Some(8 << 30), Some(7.0));
    assert_eq!(numbers(&nodes[0]), known);
    assert_eq!(numbers(&nodes[1]), ((None, None, None, None), None, None, None));
}

#[test]
fn a_topic_is_as_bad_as_its_worst_partition() {
    let snapshot = without_node_3();
    let topic = topics(&snapshot, &partitions(&snapshot)).remove(0);
    assert_eq!((topic.state, topic.unhealthy_partitions), (PartitionState::Leaderless, 3));
    assert_eq!((topic.records, topic.bytes), (1_800, 180_000), "of those whose leaders answer");
    assert!(topic.records_per_second.is_sign_positive(), "nobody reads -0 records a second");
}

#[test]
fn settings_say_whether_they_are_the_topic_s_own() {
    let snapshot = cluster_snapshot();
    let config = topic_config(snapshot.image.topic("orders").unwrap(), &snapshot.defaults);
    let origin =
        |name: &str| config.iter().find(|e| e.name == name).map(|e| (e.value.as_str(), e.origin.as_str()));
    assert_eq!(origin("retention.ms"), Some(("3600000", "topic")));
    assert_eq!(origin("min.insync.replicas"), Some(("2", "default")));
}

#[test]
fn ages_are_as_of_the_report_of_the_leader() {
    let raft = metadata_raft(&cluster_snapshot()).unwrap();
    assert_eq!((raft.snapshot_at_ms, raft.snapshot_age_ms), (Some(940_000), Some(60_000)));
    assert_eq!(raft.followers.iter().map(|f| f.acked_ms).collect::<Vec<_>>(), [Some(10); 2]);
}

#[test]
fn raft_groups_begin_with_the_metadata() {
    let names: Vec<String> = raft_groups(&cluster_snapshot()).into_iter().map(|g| g.name).collect();
    assert_eq!(names, ["__metadata", "orders-0", "orders-1", "orders-2"]);
}

#[test]
fn disks_clocks_corruption_and_the_metadata_are_checked() {
    let with = |change: &dyn Fn(&mut ClusterSnapshot)| {
        let mut snapshot = cluster_snapshot();
        change(&mut snapshot);
        codes(&snapshot)
    };
    assert_eq!(with(&|p| change_node_report(p, 2, |s| s.disk_free = Some(10 << 30))), ["disk_low"]);
    assert_eq!(with(&|p| change_node_report(p, 2, |s| s.disk_free = Some(1 << 30))), ["disk_full"]);
    assert_eq!(with(&|p| change_node_report(p, 2, |s| s.damaged = 3)), ["damaged_replicas"]);
    assert_eq!(with(&|p| change_node_report(p, 2, |s| s.refuses_records = true)), ["records_refused"]);
    assert_eq!(with(&|p| change_node_report(p, 2, |s| s.overdue_batches = 9)), ["node_overloaded"]);
    assert_eq!(
        with(&|p| change_node_report(p, 2, |s| s.open_ports = vec!["Kafka at 0.0.0.0:9092".into()])),
        ["open_ports"]
    );
    let at = |days: i64| Some(cluster_snapshot().taken_at_ms + days * 86_400_000);
    assert_eq!(with(&|p| change_node_report(p, 2, |s| s.certificate_expires_ms = at(15))), [""; 0]);
    assert_eq!(
        with(&|p| change_node_report(p, 2, |s| s.certificate_expires_ms = at(13))),
        ["certificate_expiring"]
    );
    assert_eq!(
        with(&|p| change_node_report(p, 2, |s| s.certificate_expires_ms = at(-1))),
        ["certificate_expired"]
    );
    assert_eq!(
        with(&|p| change_node_report(p, 2, |s| s.certificate_problems = vec!["not valid yet".into()])),
        ["certificate_unusable"]
    );
    let never = HealthLimits { disk_low_percent: 0, disk_full_percent: 0 };
    let full_and_not_minded = |p: &mut ClusterSnapshot| {
        change_node_report(p, 2, |s| s.disk_free = Some(0));
        p.limits = never;
    };
    assert_eq!(with(&full_and_not_minded), [""; 0]);
    assert_eq!(with(&|p| change_known(p, 2, |known| known.clock_offset_ms = -5_000)), ["clock_skew"]);
    assert_eq!(with(&|p| p.leader = None), ["no_metadata_leader"]);
}

#[test]
fn groups_whose_unread_records_expire_are_reported_with_the_time() {
    let mut snapshot = cluster_snapshot();
    let in_minutes = |minutes: i64| snapshot.taken_at_ms + minutes * 60_000;
    let expiring = |group: &str, records, at_ms| ExpiringReport {
        group: group.into(),
        topic: "orders".into(),
        partitions: vec![0, 2],
        records,
        at_ms,
    };
    let (billing, audit) = (expiring("billing", 6005, in_minutes(40)), expiring("audit", 5, in_minutes(-1)));
    change_node_report(&mut snapshot, 2, |s| s.expiring = vec![billing]);
    let finding = report(&snapshot).findings.remove(0);
    assert_eq!((finding.code.as_str(), finding.severity), ("unread_records_expire", Severity::Warning));
    assert_eq!(
        finding.message,
        "retention will delete 6005 records that group billing has not read, the first in 40 min"
    );
    assert_eq!(finding.objects, ["group billing: 6005 records of orders-0 and orders-2 (in 40 min)"]);
    change_node_report(&mut snapshot, 3, |s| s.expiring = vec![audit]);
    let finding = report(&snapshot).findings.remove(0);
    assert_eq!(
        finding.message,
        "retention will delete 6010 records that groups have not read, the first now"
    );
    assert_eq!((finding.count, finding.next.as_deref()), (2, Some("group describe audit")));
}

#[test]
fn partitions_that_recover_from_snapshots_are_a_warning_and_need_no_move() {
    use chronik_admin_types::v1::Verdict::{Critical, Degraded};

    let mut snapshot = cluster_snapshot();
    let restored = |broker: &chronik_metadata::Broker| chronik_metadata::RestoredBroker {
        id: broker.id,
        directory_id: broker.directory_id,
        mark: broker.directory_id,
        endpoints: broker.endpoints.clone(),
        levels: chronik_metadata::LEVELS,
        ignores_archive: false,
    };
    let brokers: Vec<_> = snapshot.image.brokers().values().map(restored).collect();
    let mut image = snapshot.image.recover_snapshots(&brokers[0], &brokers, None, 0).unwrap();
    let verdicts = |snapshot: &ClusterSnapshot| {
        let without_a_node = ClusterSnapshot { alive: [1, 2].into(), ..snapshot.clone() };
        (report(snapshot).verdict, report(&without_a_node).verdict)
    };
    let (all, led) = (groups(&image), snapshot.leaderships.clone());
    snapshot.leaderships.retain(|group, _| !all.contains(group));
    snapshot.image = Arc::new(image.clone());
    assert_eq!(verdicts(&snapshot), (Degraded, Critical));

    let request = |&group| RecoverRequest {
        group,
        copy: Replica { broker: 1, incarnation: 1 },
        end_offset: 0,
        replicas: vec![1, 2, 3],
        reused: vec![],
        damaged: vec![],
        restoring: None,
    };
    let (lost, partitions) = ([].into(), all.iter().map(request).collect());
    image.apply(Command::Recover { lost, partitions, metadata_from: None, now_ms: 0 }).unwrap();
    (snapshot.image, snapshot.leaderships) = (Arc::new(image), led);
    assert_eq!(verdicts(&snapshot), (Degraded, Critical));
    let codes = codes(&snapshot);
    assert!(
        codes.contains(&"under_min_isr_partitions".into()) && !codes.contains(&"no_fault_tolerance".into())
    );
}

#[test]
fn a_recovery_with_data_loss_is_reported_for_a_week() {
    let mut snapshot = cluster_snapshot();
    let mut image = MetadataImage::clone(&snapshot.image);
    let group = groups(&image)[0];
    let (copy, end_offset) = (Replica { broker: 1, incarnation: 1 }, 1_204);
    let left = vec![RecoverRequest {
        group,
        copy,
        end_offset,
        replicas: vec![1],
        reused: vec![],
        damaged: vec![],
        restoring: None,
    }];
    let lost = [2, 3].map(|id| image.broker(id).unwrap().directory_id).into();
    let (metadata_from, now_ms) = (Some(1), snapshot.taken_at_ms);
    image.apply(Command::Recover { lost, partitions: left, metadata_from, now_ms }).unwrap();
    snapshot.image = Arc::new(image);

    let recovered = partitions(&snapshot)[0].recovered.clone().unwrap();
    assert_eq!((recovered.from, recovered.end_offset), (1, 1_204));
    let finding = report(&snapshot).findings.into_iter().find(|f| f.code == "recovered_partitions").unwrap();
    assert_eq!(
        (finding.object_texts(), finding.next.as_deref()),
        (vec!["orders-0".to_owned()], Some("partition describe orders-0"))
    );
    assert!(codes(&snapshot).contains(&"recovered_metadata".to_owned()));
    snapshot.taken_at_ms += 8 * 24 * 60 * 60 * 1000;
    assert!(!codes(&snapshot).iter().any(|code| code.contains("recovered")));
}

#[test]
fn replicas_that_differ_are_an_alarm_until_a_majority_or_an_operator_decides() {
    let differing = |copies: &[&[i32]], is_decided| {
        let mut snapshot = cluster_snapshot();
        let group = groups(&snapshot.image)[0];
        change_known(&mut snapshot, 1, |known| {
            let copies = copies.iter().map(|nodes| CopyReport { nodes: nodes.to_vec() }).collect();
            let difference = DifferenceReport { from_offset: 7, end_offset: 9, copies, is_decided };
            let group_report = RaftGroupReport::clone(&known.groups[&group]);
            known
                .groups
                .insert(group, RaftGroupReport { difference: Some(difference), ..group_report }.into());
        });
        let finding = report(&snapshot).findings.remove(0);
        assert_eq!(
            (finding.code.as_str(), finding.next.as_deref()),
            ("replicas_differ", Some("partition describe orders-0"))
        );
        (finding.severity, finding.object_texts())
    };
    let all = ["orders-0: node 1, node 2, node 3 all differ".to_owned()];
    assert_eq!(differing(&[&[1], &[2], &[3]], false), (Severity::Critical, all.to_vec()));
    let one = ["orders-0: node 2 differs from nodes 1 and 3".to_owned()];
    assert_eq!(differing(&[&[1, 3], &[2]], true), (Severity::Warning, one.to_vec()));
}

#[test]
fn a_partition_that_a_transaction_holds_back_is_named_once_unless_it_is_deleted() {
    let mut snapshot = cluster_snapshot();
    let group = snapshot.image.topic("orders").unwrap().partitions[0].group;
    for node in [1, 2] {
        change_known(&mut snapshot, node, |known| known.node.held_back = vec![group, u64::MAX]);
    }
    let report = health(&snapshot, &nodes(&snapshot), &partitions(&snapshot), None);
    let finding = &report.findings[0];
    assert_eq!((finding.code.as_str(), finding.severity), ("long_transactions", Severity::Warning));
    assert_eq!(finding.objects, ["orders-0"]);
    assert_eq!(finding.next.as_deref(), Some("transaction list"));
}

/// The verdict, and each finding's code with its objects.
fn outline(snapshot: &ClusterSnapshot) -> String {
    let report = report(snapshot);
    let findings = report.findings.iter().map(|f| format!("{} {}", f.code, f.object_texts().join(", ")));
    [format!("{:?}", report.verdict)].into_iter().chain(findings).collect::<Vec<_>>().join("; ")
}

#[test]
fn a_listener_is_missing_until_every_node_has_it() {
    let mut snapshot = cluster_snapshot();
    for (id, expected) in [
        (1, "Degraded; listener_missing node 2: outside, node 3: outside"),
        (2, "Degraded; listener_missing node 3: outside"),
        (3, "Healthy"),
    ] {
        let listeners = [("outside".into(), chronik_util::HostPort::new(format!("public{id}"), 9094))].into();
        let image = Arc::make_mut(&mut snapshot.image);
        image.apply(Command::RaiseLevel { level: chronik_metadata::MIN_SERVING_LEVEL }).unwrap();
        image.apply(Command::SetListeners { id, listeners }).unwrap();
        assert_eq!(outline(&snapshot), expected);
    }
}

#[test]
fn unreadable_token_keys_are_critical_unless_earlier_ones_are_known() {
    for (has_keys, expected) in
        [(false, "Critical; token_keys_missing"), (true, "Degraded; token_keys_stale")]
    {
        let mut snapshot = cluster_snapshot();
        let failure = TokenKeysReport { error: "timed out".into(), has_keys };
        change_node_report(&mut snapshot, 2, |report| report.token_keys = Some(failure));
        assert_eq!(outline(&snapshot), format!("{expected} node 2: timed out"));
    }
}

#[test]
fn a_hung_task_degrades_the_cluster() {
    let mut snapshot = cluster_snapshot();
    change_node_report(&mut snapshot, 2, |report| report.hung_tasks = vec!["retention for 15 min".into()]);
    assert_eq!(outline(&snapshot), "Degraded; task_hung node 2: retention for 15 min");
}

#[test]
fn a_failing_task_and_a_panic_degrade_the_cluster() {
    let mut snapshot = cluster_snapshot();
    change_node_report(&mut snapshot, 2, |report| report.failing_tasks = vec!["retention: no space".into()]);
    assert_eq!(outline(&snapshot), "Degraded; task_failing node 2: retention: no space");
    let mut snapshot = cluster_snapshot();
    change_node_report(&mut snapshot, 3, |report| report.recent_panic = Some("src/lib.rs:1:2".into()));
    assert_eq!(outline(&snapshot), "Degraded; node_panicked node 3: at src/lib.rs:1:2");
}

#[test]
fn a_violated_invariant_degrades_the_cluster() {
    let mut snapshot = cluster_snapshot();
    change_node_report(&mut snapshot, 3, |report| report.violated_invariants = vec!["src/lib.rs:1:2".into()]);
    assert_eq!(outline(&snapshot), "Degraded; invariant_violated node 3: at src/lib.rs:1:2");
}

#[test]
fn sorting_is_reported_after_half_an_hour_of_lag() {
    for (minutes, expected) in [(29, "Healthy"), (30, "Healthy; sorting_lags node 2: 3072 MiB")] {
        let mut snapshot = cluster_snapshot();
        change_node_report(&mut snapshot, 2, |report| {
            (report.unsorted_bytes, report.sorting_overdue_ms) = (3 << 30, minutes * 60_000);
        });
        assert_eq!(outline(&snapshot), expected);
    }
}

#[test]
fn a_stuck_group_degrades_the_cluster_if_it_has_a_consumer() {
    for (has_consumer, expected) in [(true, "Degraded; stuck_groups"), (false, "Healthy; inactive_groups")] {
        let mut snapshot = cluster_snapshot();
        let stuck = StuckGroupReport { group: "a: b".into(), partition: "orders-1".into(), has_consumer };
        for coordinator in [1, 2] {
            change_node_report(&mut snapshot, coordinator, |report| {
                report.stuck_groups = vec![stuck.clone()];
            });
        }
        assert_eq!(outline(&snapshot), format!("{expected} group a: b: orders-1"));
        let finding = report(&snapshot).findings.remove(0);
        assert!(finding.message.starts_with("group a: b "), "{finding:?}");
        assert_eq!(finding.next.unwrap(), "group describe 'a: b'");
    }
}

#[test]
fn a_share_group_degrades_the_cluster_unless_it_only_discards_records() {
    let group = || ShareGroupReport { group: "a b".into(), ..ShareGroupReport::default() };
    let detail = || Some("x".to_owned());
    for (share, expected, command) in [
        (
            ShareGroupReport { blocking_record: detail(), ..group() },
            "Degraded; share_window_blocked",
            "describe",
        ),
        (
            ShareGroupReport { dead_letter_error: detail(), ..group() },
            "Degraded; dead_letters_failing",
            "describe",
        ),
        (
            ShareGroupReport { discarded: detail(), ..group() },
            "Healthy; share_records_discarded",
            "discarded",
        ),
    ] {
        let mut snapshot = cluster_snapshot();
        for coordinator in [1, 2] {
            change_node_report(&mut snapshot, coordinator, |report| {
                report.share_groups = vec![share.clone()];
            });
        }
        assert_eq!(outline(&snapshot), format!("{expected} group a b: x"));
        assert_eq!(report(&snapshot).findings.remove(0).next.unwrap(), format!("group {command} 'a b'"));
    }
}

#[test]
fn a_live_node_is_not_healthy_until_it_reports_that_it_serves() {
    let mut snapshot = cluster_snapshot();
    change_node_report(&mut snapshot, 2, |report| report.is_starting = true);
    assert_eq!(outline(&snapshot), "Degraded; node_starting node 2");
    snapshot.reports.remove(&2);
    snapshot.missing = vec![2];
    assert_eq!(outline(&snapshot), "Degraded; node_not_reporting node 2");
}

#[test]
fn a_standby_that_an_error_has_stopped_is_not_healthy() {
    let mut snapshot = cluster_snapshot();
    let now = snapshot.taken_at_ms;
    let image = Arc::make_mut(&mut snapshot.image);
    image.apply(Command::RaiseLevel { level: chronik_metadata::LEVELS.newest }).unwrap();
    image.apply(Command::Follow { cluster: Some("primary".into()) }).unwrap();
    for (error, followed_ms, expected) in [
        ("", None, Severity::Info),
        ("timed out", Some(now), Severity::Info),
        ("timed out", Some(now - 61_000), Severity::Warning),
        ("its timeline has ended", None, Severity::Warning),
        ("open here", Some(now), Severity::Warning),
    ] {
        change_known(&mut snapshot, 1, |known| {
            let archive = known.node.archive.get_or_insert_default();
            (archive.follow_trouble, archive.followed_ms) = (error.into(), followed_ms);
            archive.has_exposure = error == "open here";
        });
        let finding = report(&snapshot).findings.into_iter().find(|it| it.code == "standby").unwrap();
        assert_eq!(finding.severity, expected, "{error}");
    }
}

#[test]
fn a_partition_that_is_being_restored_is_shown_as_unavailable_unless_it_follows() {
    use PartitionState::{Healthy, Leaderless};
    for (follows, expected) in [(false, Leaderless), (true, Healthy)] {
        let mut snapshot = cluster_snapshot();
        let image = Arc::make_mut(&mut snapshot.image);
        image.apply(Command::RaiseLevel { level: chronik_metadata::LEVELS.newest }).unwrap();
        image.apply(Command::Follow { cluster: follows.then(|| "lost".into()) }).unwrap();
        let mut orders = chronik_metadata::Topic::clone(image.topic("orders").unwrap());
        orders.partitions[0].restoring = Some(chronik_metadata::Restoring {
            cluster: "lost".into(),
            topic: orders.id,
            partition: 0,
            start: 0,
            end: 5,
            missing: 0,
            follows,
            copy_ms: None,
            at_ms: None,
            aborted: Vec::new(),
            accepted_below: 0,
            max_end: None,
            is_exposed: false,
        });
        let mut all = partitions(&snapshot);
        all[0] = view(&snapshot, &orders, 0, &orders.partitions[0]);
        assert_eq!((all[0].state, replication_state(&all[0])), (expected, Healthy));
        let topic = topics(&snapshot, &all).remove(0);
        assert_eq!((topic.state, topic.unhealthy_partitions), (expected, u64::from(!follows)));
        let findings = health(&snapshot, &nodes(&snapshot), &all, None).findings;
        assert!(findings.iter().all(|it| it.code != "leaderless_partitions"), "no replica is missing");
    }
}
