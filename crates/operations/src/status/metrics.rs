//! The measurements of this node, for Prometheus.
//!
//! Must never: take long for a node of many partitions. Only the first [`SHOWN`] have metrics of their own.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::v1::PartitionState;
use chronik_util::blocking;

use super::StatusService;
use chronik_cluster::now_ms;
use chronik_coordinator::GroupReport;
use chronik_metadata::MetadataImage;
use chronik_node::base::machine;
use chronik_node::base::metrics::{
    FollowerLag, GroupMetrics, MetricsSnapshot, PartitionCounts, PartitionMetrics, PeerRpc, ProcessMetrics,
};
use chronik_node::coordinators::groups::TopicLag;
use chronik_partition::LivePartition;
use chronik_raft::{GroupId, METADATA_GROUP};
use chronik_status::{ClusterSnapshot, NodeReports, views};

/// The most partitions, and the most committed offsets, that have metrics. The help texts of the metrics that count the omitted
/// ones name this number too.
const SHOWN: usize = 2000;
/// How long to wait for the coordinator's report on its groups.
const GROUPS_TIMEOUT: Duration = Duration::from_secs(1);
/// How long to wait for the reports of all nodes. That is enough for two polls while one node does not respond.
const REPORTS_TIMEOUT: Duration = Duration::from_secs(4);

impl StatusService {
    /// Everything that is measured.
    pub async fn metrics(self: &Arc<Self>) -> MetricsSnapshot {
        let polled = tokio::time::timeout(REPORTS_TIMEOUT, tokio::spawn(self.clone().snapshot_with_lags()));
        let ((consumer_groups, consumer_groups_omitted), lags, polled, principal_stored_bytes) = tokio::join!(
            self.group_metrics(),
            self.consumer_groups.topic_lags(GROUPS_TIMEOUT),
            polled,
            self.stored_by_principal()
        );
        let polled = polled.ok().and_then(Result::ok);
        let shown: HashSet<&str> = consumer_groups.iter().map(|shown| shown.group.as_str()).collect();
        let is_shown = |lag: &&TopicLag| shown.contains(lag.group.as_str());
        let group_lags = lags.iter().flat_map(|lags| lags.iter()).filter(is_shown);
        let group_lags = group_lags.map(|lag| lag.measured(now_ms())).collect();
        let status = self.clone();
        // This reads the state of the disk and visits every partition: it must not block a thread of the runtime.
        let measured =
            blocking::run(move || status.measure_itself(polled.as_deref())).await.unwrap_or_default();
        MetricsSnapshot {
            consumer_groups,
            consumer_groups_omitted,
            group_lags,
            principal_stored_bytes,
            ..measured
        }
    }

    /// All metrics except those of consumer groups. Blocks, because it reads `/proc` and asks the file system.
    /// Without a `polled` snapshot, the fault tolerance is unknown.
    fn measure_itself(&self, polled: Option<&ClusterSnapshot>) -> MetricsSnapshot {
        let image = self.context.metadata.image();
        let groups = self.context.groups.all();
        let led: Vec<GroupId> = groups.iter().filter(|g| g.leads().is_some()).map(|g| g.id()).collect();
        let commits = self.context.partitions.shared.commits.snapshot();
        let disk = self.context.groups.wal().disk_space().ok();
        let (partitions, omitted) = self.partition_metrics(&image);
        let terms = partitions.iter().filter_map(|it| Some(((it.topic.clone(), it.partition), it.term?)));
        let term_changes = self.past.term_changes.lock().record(tokio::time::Instant::now(), terms);
        let cluster = self.cluster_snapshot_from(NodeReports::new());
        let client_totals = self.ports.traffic.update_vitals().totals().clone();
        let tolerance = polled.map_or_default(views::fault_tolerance);
        MetricsSnapshot {
            tolerated_nodes: tolerance.nodes.map(|loss| loss.count),
            tolerated_racks: tolerance.racks.map(|loss| loss.count),
            cluster_nodes: Some(image.brokers().len() as u64),
            leader_count: Some(led.len() as u64),
            follower_count: Some((groups.len() - led.len()) as u64),
            commits: Some(commits.count),
            commit_latency: Some(commits),
            elections: Some(self.context.liveness.elections_won()),
            snapshot_size_bytes: self.context.groups.get(METADATA_GROUP).and_then(|g| g.snapshot_bytes()),
            rpc: self.rpc_metrics(),
            wal: Some(self.context.groups.wal().stats()),
            wal_unsorted_bytes: self.context.groups.wal().sort_backlog().map(|backlog| backlog.bytes),
            disk_activities: self.context.groups.wal().disk_costs().collect(),
            replica_moves: Some(image.moves().count() as u64),
            partition_counts: Some(Self::partition_counts(&cluster)),
            damaged: Some(self.context.partitions.unsound().len() as u64),
            differing: Some(self.scrub_states.differing(led.clone()).len() as u64),
            archive: self.archive.metrics(),
            links: self.links.metrics(),
            held_back: Some(self.transactions.held_back().len() as u64),
            scrub_read_bytes: Some(self.scrub_states.read_bytes()),
            uncompacted_bytes: Some(led.iter().filter_map(|id| self.uncompacted_bytes(*id)).sum()),
            disk_free_bytes: disk.map(|disk| disk.free),
            records_refused: Some(!self.context.has_room()),
            disk_total_bytes: disk.map(|disk| disk.total),
            volumes: self.volume_metrics(),
            appended_bytes: Some(self.context.partitions.appended_bytes()),
            is_impaired: self.context.liveness.conditions().get(&self.context.id()).map(|own| {
                own.impairment.is_some() || !own.bulk_cuts.is_empty() || !own.control_cuts.is_empty()
            }),
            findings: self.finding_labels(),
            limits: self.limit_usage(true),
            tasks: self.task_metrics(),
            panics: Some(chronik_util::panics::so_far().map_or(0, |panics| panics.count)),
            overdue_batches: Some(self.records.batches_older_than(views::OVERDUE) as u64),
            kafka: Some(self.ports.traffic.report()),
            client_figures: Some(self.ports.traffic.client_figures()),
            client_totals,
            rack_traffic: self.traffic_counters(),
            topic_stored_bytes: self.stored_by_topic(&image),
            certificate_expires: self.ports.certificate_expires_ms().map(|at| at / 1000),
            process: process_metrics(),
            partitions_omitted: Some(omitted),
            term_changes: Some(term_changes),
            partitions,
            ..MetricsSnapshot::default()
        }
    }

    fn finding_labels(&self) -> Vec<(String, &'static str)> {
        let since = self.past.since.lock();
        since.findings().into_iter().map(|(code, severity)| (code.to_owned(), severity.name())).collect()
    }

    fn rpc_metrics(&self) -> Vec<PeerRpc> {
        let peers = self.context.groups.peers().meters();
        peers
            .into_iter()
            .map(|(peer, meter)| PeerRpc {
                peer,
                latency: Some(meter.latency()),
                errors: Some(meter.errors()),
                corrupt_messages: meter.corrupt_messages(),
            })
            .collect()
    }

    /// The metrics of the consumer groups that this node coordinates, and how many groups are left out. That number is `None`
    /// while the groups are not known, for example because one of their partitions is loading.
    async fn group_metrics(&self) -> (Vec<GroupMetrics>, Option<u64>) {
        let report = tokio::time::timeout(GROUPS_TIMEOUT, self.consumer_groups.coordinator.report());
        let Ok(Ok(groups)) = report.await else { return (vec![], None) };
        let mut remaining = SHOWN;
        let mut shown = Vec::new();
        let mut omitted = 0;
        for GroupReport { group, members, offsets, share_partitions, .. } in groups {
            match remaining.checked_sub(offsets.len() + share_partitions.len()) {
                Some(left) => {
                    remaining = left;
                    shown.push(GroupMetrics { group, members: members.len() as u64, committed: offsets });
                }
                None => omitted += 1,
            }
        }
        (shown, Some(omitted))
    }

    /// Counts the partitions of the whole cluster by state, as far as this node knows without polling others.
    fn partition_counts(cluster: &ClusterSnapshot) -> PartitionCounts {
        let mut counts = PartitionCounts::default();
        for partition in views::partitions(cluster) {
            match views::replication_state(&partition) {
                PartitionState::Leaderless => counts.leaderless += 1,
                PartitionState::UnderReplicated => counts.under_replicated += 1,
                PartitionState::UnderMinIsr => {
                    counts.under_replicated += 1;
                    counts.under_min_isr += 1;
                }
                PartitionState::Moving | PartitionState::Healthy => {}
            }
        }
        counts
    }

    /// The metrics of the partitions on this node, sorted by topic and number, and how many partitions are left out.
    fn partition_metrics(&self, image: &MetadataImage) -> (Vec<PartitionMetrics>, u64) {
        let mut named: Vec<(Arc<str>, Arc<LivePartition>)> = self
            .context
            .partitions
            .all()
            .into_iter()
            .filter_map(|partition| {
                Some((image.topic_by_id(&partition.topic())?.name.as_str().into(), partition))
            })
            .collect();
        named.sort_by(|(a, p), (b, q)| (a, p.index()).cmp(&(b, q.index())));
        let omitted = named.len().saturating_sub(SHOWN) as u64;
        named.truncate(SHOWN);
        let metrics = named.into_iter().filter_map(|(topic, partition)| self.metrics_of(topic, &partition));
        (metrics.collect(), omitted)
    }

    /// The metrics of one partition. ISR and followers are included only where this node leads: only the leader knows them first
    /// hand.
    fn metrics_of(&self, topic: Arc<str>, partition: &LivePartition) -> Option<PartitionMetrics> {
        let group = partition.group()?;
        let leads = group.leads().is_some();
        let isr = self.context.leadership(partition.id()).filter(|_| leads).map(|l| l.isr.len() as u64);
        let replication = group.replication().filter(|_| leads).unwrap_or_default();
        let end = replication.last.map_or(0, |i| i + 1);
        let lag = |broker: i32, matched: Option<u64>, votes: bool| {
            // A new leader does not know yet how much of the log a voter has.
            let next = matched.map_or((!votes).then_some(0), |i| Some(i + 1));
            let entries = next.map(|next| end.saturating_sub(next));
            let caught_up = || self.context.liveness.caught_up(partition.id(), broker);
            FollowerLag {
                node_id: broker,
                entries,
                // A quiet group is checked seldom, so the time of the last check says nothing about a follower that has
                // everything.
                ms: if entries == Some(0) {
                    Some(0)
                } else {
                    caught_up().map(|at| at.elapsed().as_millis() as u64)
                },
            }
        };
        let (log_start_offset, high_watermark) = partition.bounds();
        Some(PartitionMetrics {
            topic,
            partition: partition.index(),
            term: group.leader().map(|(term, _)| term),
            high_watermark: Some(high_watermark),
            log_start_offset: Some(log_start_offset),
            isr_size: isr,
            followers: replication
                .followers
                .iter()
                .map(|f| lag(f.node.broker(), f.matched, f.votes))
                .collect(),
        })
    }
}

/// From `/proc`; `None` where there is none.
fn process_metrics() -> Option<ProcessMetrics> {
    let usage = machine::usage()?;
    // The directory itself is open while it is read.
    let open_fds = std::fs::read_dir("/proc/self/fd").ok().map(|fds| fds.count().saturating_sub(1) as u64);
    Some(ProcessMetrics {
        cpu: std::time::Duration::from_micros(usage.cpu_us),
        resident_bytes: usage.memory,
        open_fds,
        cores: machine::cores(),
        memory_total_bytes: machine::memory_total(),
    })
}
