//! Which metrics there are, and under which names.

use std::time::Duration;

use chronik_node::base::metrics::{
    ArchiveMetrics, FollowerLag, GroupLag, GroupMetrics, LinkMetrics, MetricsSnapshot, PartitionCounts,
    PartitionMetrics, PeerRpc, ProcessMetrics, ShareMetrics, TaskMetrics, VolumeMetrics,
};
use chronik_util::LatencyHistogram;
use chronik_wal::{Activity, Cost, Stats};

use crate::metrics::{Audience, FAMILIES, Family, Kind, Total, metrics_text, render_metrics};
use chronik_kafka::TrafficReport;
use chronik_kafka::telemetry::{Figure, Figures, FiguresByClient};
use chronik_vitals::{ClientTotals, Counters, Totals};

#[test]
fn nothing_measured_is_nothing_shown() {
    assert_eq!(render_metrics(MetricsSnapshot::default()).unwrap(), "# EOF\n");
}

#[test]
fn control_characters_in_labels_are_escaped_without_repeating_a_series() {
    let client_totals = client_totals(&["a\x1b", "a\\u001b", "b\r"]);
    let text = render_metrics(MetricsSnapshot { client_totals, ..MetricsSnapshot::default() }).unwrap();
    assert!(!text.contains(['\x1b', '\r']));
    assert_eq!(text.matches("chronik_client_requests_total{").count(), 2);
}

fn client_totals(ids: &[&str]) -> Totals {
    let counters = Counters { produces: 1, ..Counters::default() };
    let totals =
        ClientTotals { counters, errors: [("MESSAGE_TOO_LARGE".into(), 1)].into(), ..Default::default() };
    Totals(ids.iter().map(|id| ((*id).to_owned(), totals.clone())).collect())
}

fn client_figures() -> FiguresByClient {
    let mut figures = Figures::default();
    for figure in [
        Figure::ProduceLatency,
        Figure::QueueTime,
        Figure::RecordErrorRate,
        Figure::RecordRetryRate,
        Figure::FetchLatency,
        Figure::CommitLatency,
        Figure::RebalanceLatency,
        Figure::PollIdleRatio,
        Figure::ThrottleTime,
    ] {
        figures.add(figure, 0.5);
    }
    FiguresByClient { clients: [("a\"\nb".to_owned(), figures)].into(), omitted: 2 }
}

/// A node that measured everything there is.
fn everything() -> MetricsSnapshot {
    let latency = LatencyHistogram::default();
    latency.record(Duration::from_millis(3));
    MetricsSnapshot {
        archive: Some(ArchiveMetrics {
            requests: [("put", 4), ("get", 3), ("list", 2), ("delete", 1)],
            standby_lag_seconds: Some(7),
            is_standby_failing: Some(false),
            ..ArchiveMetrics::default()
        }),
        links: vec![LinkMetrics {
            link: "old".into(),
            lag_records: Some(5),
            lag_seconds: Some(1),
            ..LinkMetrics::default()
        }],
        cluster_nodes: Some(3),
        leader_count: Some(1),
        follower_count: Some(2),
        commits: Some(7),
        elections: Some(4),
        commit_latency: Some(latency.snapshot()),
        snapshot_size_bytes: Some(99),
        rpc: vec![PeerRpc {
            peer: 2,
            latency: Some(latency.snapshot()),
            errors: Some(5),
            corrupt_messages: 6,
        }],
        wal: Some(Stats {
            flushes: 1,
            frames: 2,
            bytes: 3,
            disk_bytes: 6,
            segment_bytes: 4,
            relocated_bytes: 12,
            cache_bytes: 64,
            // Up to 50 µs, up to 400 µs, and beyond the last bound.
            fsync_buckets: std::array::from_fn(|bucket| match bucket {
                0 => 1,
                6 => 2,
                24 => 3,
                _ => 0,
            }),
            fsync_total: Duration::from_millis(1500),
            ..Stats::default()
        }),
        wal_unsorted_bytes: Some(13),
        disk_activities: vec![(Activity::Scrub, {
            let mut cost = Cost { pause: Duration::from_secs(1), ..Cost::default() };
            (cost.traffic.requests, cost.traffic.bytes) = (2, 8192);
            cost
        })],
        replica_moves: Some(13),
        partition_counts: Some(PartitionCounts { leaderless: 21, under_replicated: 22, under_min_isr: 23 }),
        damaged: Some(24),
        differing: Some(62),
        scrub_read_bytes: Some(63),
        uncompacted_bytes: Some(64),
        tolerated_nodes: Some(2),
        tolerated_racks: Some(1),
        held_back: Some(3),
        disk_free_bytes: Some(25),
        records_refused: Some(true),
        disk_total_bytes: Some(26),
        volumes: vec![VolumeMetrics {
            name: "segments",
            state: "read_only",
            space_level: 1,
            free_bytes: Some(25),
            total_bytes: Some(26),
        }],
        appended_bytes: Some(45),
        is_impaired: Some(true),
        findings: vec![("stuck_groups".into(), "warning")],
        limits: vec![chronik_limits::CONNECTIONS.usage(7, 100)],
        tasks: vec![TaskMetrics {
            name: "retention".into(),
            success_age: Some(Duration::from_secs(8)),
            failures: 9,
        }],
        panics: Some(1),
        overdue_batches: Some(7),
        kafka: Some(TrafficReport {
            connections: 31,
            received_bytes: 32,
            sent_bytes: 33,
            records_bytes: 44,
            throttled_ms: 38,
            requests: vec![("Fetch".into(), latency.snapshot())],
            unsupported: vec![chronik_kafka::UnsupportedCount {
                request: chronik_kafka::Unsupported::new(1, 2, "old \"one\""),
                count: 3,
                age: std::time::Duration::ZERO,
            }],
        }),
        client_totals: client_totals(&["shop"]),
        client_figures: Some(client_figures()),
        rack_traffic: chronik_status::traffic::Counters {
            pairs: vec![(["fetch", "a", "b"].map(Into::into), 7)],
            topics: vec![(["fetch", "orders"].map(Into::into), 7)],
            clients: vec![(["fetch", "shop"].map(Into::into), 7)],
            topic_usage: [7, 9].map(|bytes| vec![(["orders".into()], bytes)]),
            principal_usage: [7, 9].map(|bytes| vec![(["User:shop".into()], bytes)]),
        },
        topic_stored_bytes: vec![(["orders".into()], 7)],
        principal_stored_bytes: vec![(["User:shop".into()], 7)],
        consumer_groups: vec![GroupMetrics {
            group: "billing".into(),
            members: 34,
            committed: vec![("orders".into(), 2, 35)],
        }],
        group_lags: vec![GroupLag {
            share: Some(ShareMetrics {
                acquired: 4,
                archiving: 1,
                full_windows: 1,
                discarded: [("rejected".into(), 2)].into(),
            }),
            group: "billing".into(),
            topic: "orders".into(),
            records: Some(41),
            age: Some(Duration::from_millis(42_500)),
            expiring: Some(43),
        }],
        consumer_groups_omitted: Some(36),
        certificate_expires: Some(37),
        admin_refused: vec![(401, 38)],
        process: Some(ProcessMetrics {
            cpu: Duration::from_millis(1250),
            resident_bytes: 27,
            open_fds: Some(28),
            cores: Some(46),
            memory_total_bytes: Some(47),
        }),
        partitions_omitted: Some(29),
        term_changes: Some(6),
        partitions: vec![PartitionMetrics {
            topic: "a\"b".into(),
            partition: 0,
            term: Some(6),
            high_watermark: Some(1 << 60),
            log_start_offset: Some(15),
            isr_size: Some(3),
            followers: vec![FollowerLag { node_id: 2, entries: Some(8), ms: Some(9) }],
        }],
    }
}

#[test]
fn everything_measured_has_the_name_that_dashboards_know() {
    let text = render_metrics(everything()).unwrap();
    for line in [
        "chronik_cluster_nodes 3",
        "chronik_raft_leader_count 1",
        "chronik_raft_follower_count 2",
        "chronik_raft_commits_total 7",
        "chronik_raft_election_count 4",
        "chronik_raft_commit_latency_ms_sum 3.0",
        "chronik_raft_commit_latency_ms_count 1",
        "chronik_raft_commit_latency_ms_bucket{le=\"2.5\"} 0",
        "chronik_raft_commit_latency_ms_bucket{le=\"5.0\"} 1",
        "chronik_raft_commit_latency_ms_bucket{le=\"+Inf\"} 1",
        "chronik_raft_snapshot_size_bytes 99",
        "chronik_raft_rpc_latency_ms_bucket{le=\"5.0\",peer=\"2\"} 1",
        "chronik_raft_corrupt_messages_total{peer=\"2\"} 6",
        "chronik_raft_rpc_errors_total{peer=\"2\"} 5",
        "chronik_wal_flushes_total 1",
        "chronik_wal_frames_total 2",
        "chronik_wal_written_bytes_total 3",
        "chronik_wal_disk_bytes 10",
        "chronik_wal_relocated_bytes_total 12",
        "chronik_wal_unsorted_bytes 13",
        "chronik_disk_background_bytes_total{activity=\"scrub\"} 8192",
        "chronik_disk_background_requests_total{activity=\"scrub\"} 2",
        "chronik_disk_background_pause_ms_total{activity=\"scrub\"} 1000",
        "chronik_wal_cache_bytes 64",
        "chronik_wal_fsync_seconds_sum 1.5",
        "chronik_wal_fsync_seconds_count 6",
        "chronik_wal_fsync_seconds_bucket{le=\"0.00005\"} 1",
        "chronik_wal_fsync_seconds_bucket{le=\"0.0004\"} 3",
        "chronik_wal_fsync_seconds_bucket{le=\"+Inf\"} 6",
        "chronik_replica_moves 13",
        "chronik_log_start_offset{topic=\"a\\\"b\",partition=\"0\"} 15",
        "chronik_raft_current_term{topic=\"a\\\"b\",partition=\"0\"} 6",
        "chronik_high_watermark{topic=\"a\\\"b\",partition=\"0\"} 1152921504606846976",
        "chronik_raft_isr_size{topic=\"a\\\"b\",partition=\"0\"} 3",
        "chronik_raft_follower_lag_entries{topic=\"a\\\"b\",partition=\"0\",follower=\"2\"} 8",
        "chronik_raft_follower_lag_ms{topic=\"a\\\"b\",partition=\"0\",follower=\"2\"} 9",
        "chronik_partitions_leaderless 21",
        "chronik_partitions_under_replicated 22",
        "chronik_partitions_under_min_isr 23",
        "chronik_replicas_damaged 24",
        "chronik_partitions_differing 62",
        "chronik_scrub_read_bytes_total 63",
        "chronik_fault_tolerance_nodes 2",
        "chronik_fault_tolerance_racks 1",
        "chronik_partitions_held_back 3",
        "chronik_uncompacted_bytes 64",
        "chronik_disk_free_bytes 25",
        "chronik_records_refused 1",
        "chronik_disk_total_bytes 26",
        "chronik_volume_free_bytes{volume=\"segments\"} 25",
        "chronik_volume_total_bytes{volume=\"segments\"} 26",
        "chronik_volume_space_level{volume=\"segments\"} 1",
        "chronik_volume_state{volume=\"segments\",state=\"read_only\"} 1",
        "chronik_process_cpu_seconds_total 1.25",
        "chronik_process_resident_bytes 27",
        "chronik_process_open_fds 28",
        "chronik_process_cores 46",
        "chronik_process_memory_limit_bytes 47",
        "chronik_partition_metrics_omitted 29",
        "chronik_kafka_connections 31",
        "chronik_kafka_received_bytes_total 32",
        "chronik_kafka_sent_bytes_total 33",
        "chronik_records_appended_bytes_total 45",
        "chronik_node_impaired 1",
        r#"chronik_health_finding{code="stuck_groups",severity="warning"} 1"#,
        r#"chronik_task_success_age_seconds{task="retention"} 8"#,
        r#"chronik_limit_used{limit="connections"} 7"#,
        r#"chronik_limit_max{limit="connections"} 100"#,
        r#"chronik_task_failures_total{task="retention"} 9"#,
        "chronik_panics_total 1",
        "chronik_produce_overdue_batches 7",
        "chronik_records_consumed_bytes_total 44",
        r#"chronik_client_produce_latency_ms{client_id="a\"\nb"} 0.5"#,
        "chronik_kafka_throttled_ms_total 38",
        r#"chronik_kafka_unsupported_requests_total{api="Fetch",version="2",client_id="old \"one\""} 3"#,
        "chronik_kafka_request_latency_ms_count{api=\"Fetch\"} 1",
        "chronik_consumer_group_members{group=\"billing\"} 34",
        "chronik_consumer_group_committed_offset{group=\"billing\",topic=\"orders\",partition=\"2\"} 35",
        "chronik_consumer_group_lag_records{group=\"billing\",topic=\"orders\"} 41",
        "chronik_consumer_group_lag_seconds{group=\"billing\",topic=\"orders\"} 42.5",
        "chronik_consumer_group_expiring_records{group=\"billing\",topic=\"orders\"} 43",
        "chronik_consumer_group_metrics_omitted 36",
        "chronik_admin_certificate_expiry_timestamp_seconds 37",
        "chronik_admin_requests_refused_total{status=\"401\"} 38",
    ] {
        assert!(text.lines().any(|l| l == line), "{line} is not in\n{text}");
    }
}

#[test]
fn the_table_has_every_family_in_the_order_of_the_text() {
    let text = render_metrics(everything()).unwrap();
    let shown: Vec<_> = text.lines().filter_map(|l| l.strip_prefix("# TYPE ")?.split(' ').next()).collect();
    let stem = |f: &'static Family| {
        if f.kind == Kind::Counter { f.name.strip_suffix("_total") } else { Some(f.name) }
    };
    let defined: Vec<_> =
        FAMILIES.iter().map(|f| stem(f).expect("a counter's name ends in _total")).collect();
    assert_eq!(shown, defined);
}

#[test]
fn every_family_has_the_labels_of_the_table() {
    let text = render_metrics(everything()).unwrap();
    for family in FAMILIES {
        for series in family.series() {
            let found = text
                .lines()
                .find(|l| l.split(['{', ' ']).next() == Some(&series))
                .unwrap_or_else(|| panic!("{series}"));
            let count = found.matches("=\"").count() - usize::from(series.ends_with("_bucket"));
            assert_eq!(count, family.labels.len(), "{found}");
            assert!(family.labels.iter().all(|label| found.contains(&format!("{label}=\""))), "{found}");
        }
    }
}

/// Everything, with a second group that belongs to `User:a`.
async fn text_for(audience: Audience) -> String {
    let mut snapshot = everything();
    snapshot.tasks[0].name = "link old records".into();
    snapshot.client_totals = client_totals(&["shop", "till"]);
    snapshot.group_lags.push(GroupLag {
        share: None,
        group: "a.group".into(),
        topic: "a.topic".into(),
        records: Some(50),
        age: Some(Duration::from_secs(1)),
        expiring: Some(0),
    });
    metrics_text(snapshot, audience).await.unwrap()
}

fn values_of<'t>(text: &'t str, label: &str) -> std::collections::BTreeSet<&'t str> {
    let key = format!("{label}=\"");
    text.match_indices(&key).filter_map(|(at, _)| text[at + key.len()..].split('"').next()).collect()
}

#[tokio::test]
async fn a_reader_without_a_key_gets_totals_and_no_names() {
    let text = text_for(Audience::Anonymous).await;
    for label in ["topic", "partition", "group", "client_id", "link", "task"] {
        assert_eq!(values_of(&text, label), ["(hidden)"].into(), "{label}");
    }
    for line in [
        r#"chronik_consumer_group_lag_seconds{group="(hidden)",topic="(hidden)"} 42.5"#,
        r#"chronik_consumer_group_lag_records{group="(hidden)",topic="(hidden)"} 50"#,
        r#"chronik_client_errors_total{client_id="(hidden)",error="MESSAGE_TOO_LARGE"} 2"#,
        "chronik_cluster_nodes 3",
    ] {
        assert!(text.lines().any(|l| l == line), "{line} is not in\n{text}");
    }
}

#[tokio::test]
async fn a_bound_reader_gets_only_its_own_names() {
    let text = text_for(Audience::Bound(crate::bound::testing::view())).await;
    assert_eq!(values_of(&text, "group"), ["a.group"].into());
    assert_eq!(values_of(&text, "topic"), ["a.topic"].into());
    assert!(["client_id", "link", "task"].iter().all(|label| values_of(&text, label).is_empty()));
}

/// An alert fires if a series exceeds a threshold. The largest value does that with it, and so does the sum if the
/// threshold is 0.
#[tokio::test]
async fn every_alert_fires_from_the_totals() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/prometheus/alerts.yml");
    let (alerts, text) = (std::fs::read_to_string(path).unwrap(), text_for(Audience::Anonymous).await);
    let is_served = |condition: &str| {
        let words: Vec<_> = condition.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').collect();
        let mut families =
            FAMILIES.iter().filter(|it| it.series().iter().any(|name| words.contains(&&**name)));
        let threshold = condition.rsplit_once(" > ").map(|(_, threshold)| threshold);
        families.all(|family| {
            let is_equivalent = match family.total() {
                Some(Total::Max) => threshold.is_some() && !condition.contains("changes("),
                Some(Total::Sum) => threshold == Some("0"),
                Some(Total::Min) => condition.contains(" < "),
                None => !family.has_names(),
            };
            is_equivalent && text.lines().any(|line| line.starts_with(family.name))
        })
    };
    let expressions: Vec<_> = alerts.lines().filter_map(|line| line.trim().strip_prefix("expr: ")).collect();
    assert_eq!(expressions.len(), alerts.matches("- alert: ").count());
    for expression in expressions {
        // The part after `or on ()` stands in for the part before it.
        let needed = expression.rsplit(" or on () ").next().unwrap();
        assert!(needed.split(" or ").all(is_served), "{expression}");
    }
    assert!(!is_served("max(changes(chronik_raft_current_term[15m])) > 5"));
    assert!(!is_served("chronik_link_lag_records > 1000"));
}
