//! Cluster status. Each node reports on itself and on the groups that it leads, and collects such reports
//! from all nodes that are alive: at most once a second, however many callers there are.
//!
//! - [`summary`], [`storage`], [`metrics`]: what a single node answers;
//! - [`traffic`]: the bytes within and between racks; [`clients`]: the vital signs of Kafka clients;
//! - [`measurements`]: the history of the last week; [`health_history`]: the cluster's health, and since when it
//!   has been as it is.
//!
//! Must never: inspect the replication of idle groups unless there is a request; groups that change mark themselves dirty all the
//! same (`raft/storage/dirty`).

mod clients;
mod contacts;
mod finding_events;
mod health_history;
mod limits;
mod measurements;
mod metrics;
mod notices;
mod quorum;
mod storage;
mod summary;
mod tasks;
mod term_changes;
mod traffic;
mod visible_clients;
mod volumes;
mod write_rates;

pub(crate) use health_history::Memory;
pub(crate) use measurements::Measurements;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use prost::Message;
use tokio::time::Instant;

use crate::placement::Placement;
use chronik_admin_types::ErrorCode::Unavailable;
use chronik_backup::Archive;
use chronik_cluster::calls::PeerError;
use chronik_links::Links;
use chronik_maintenance::ScrubStates;
use chronik_metadata::{BrokerId, compaction};
use chronik_node::base::context::Context;
use chronik_node::base::errors::{ServiceError, unavailable};
use chronik_node::base::machine;
use chronik_node::base::ports::Ports;
use chronik_node::base::report_call::NodeReportCall;
use chronik_node::coordinators::groups::{
    ConsumerGroups, TopicLags, USABLE, expiring, share_findings, stuck_groups,
};
use chronik_node::coordinators::transactions::Transactions;
use chronik_node::data::access::Tokens;
use chronik_node::data::records::Records;
use chronik_raft::{Group, GroupId};
use chronik_registry_service::Registry;
use chronik_status::{
    ClusterSnapshot, FollowerReport, GroupObservation, Ledger, MergedReport, NodeReport, NodeReportRequest,
    NodeReports, RaftGroupReport, Rates,
};
use chronik_util::blocking;
use chronik_util::clock::system_ms;

/// Rates are computed from the change since earlier reports, if these are younger than this.
const STALE: Duration = Duration::from_secs(30);
/// The pause between two reports, where no earlier one is young enough to compute rates.
const APART: Duration = Duration::from_millis(300);
/// How long a report waits for the lags of consumer groups. If they take longer, the next report has them.
const LAGS_TIMEOUT: Duration = Duration::from_millis(300);
/// The most warnings about its configuration in a node's report. Its log has all.
const MAX_CONFIGURATION_WARNINGS: usize = 50;
/// How long to wait for another node's report.
const TIMEOUT: Duration = Duration::from_secs(1);

/// What this node last saw of its own groups and of the cluster.
pub(crate) struct LastLook {
    started: Instant,
    own: parking_lot::Mutex<LocalReport>,
    /// Held while the nodes are asked: concurrent callers wait and get the same answers.
    last: tokio::sync::Mutex<Option<CollectedReports>>,
}

/// What this node reports of its own groups.
struct LocalReport {
    ledger: Ledger,
    /// How often each peer had come and gone when all groups were last checked; `None` before the first check.
    passages: Option<HashMap<i32, u64>>,
    /// The size of all logs on this node, in bytes.
    log_bytes: u64,
}

/// The reports of the nodes, when they were collected, and the CPU time that this took here.
struct CollectedReports {
    at: Instant,
    reports: NodeReports,
    rates: Arc<Rates>,
    processor_time: Duration,
}

impl CollectedReports {
    fn add_to(&self, mut snapshot: ClusterSnapshot) -> ClusterSnapshot {
        snapshot.missing.retain(|node| !self.reports.contains_key(node));
        ClusterSnapshot {
            reports: self.reports.clone(),
            rates: self.rates.clone(),
            processor_time: self.processor_time,
            ..snapshot
        }
    }
}

impl LastLook {
    /// `life` distinguishes this run of the node from its earlier ones.
    pub(crate) fn new(life: u64) -> Self {
        // No run of a node has the number 0, so the lowest bit is set.
        let own = LocalReport { ledger: Ledger::new(life | 1), passages: None, log_bytes: 0 };
        Self {
            started: Instant::now(),
            own: parking_lot::Mutex::new(own),
            last: tokio::sync::Mutex::default(),
        }
    }
}

/// The service that reports on this node and on the whole cluster.
pub struct StatusService {
    pub(crate) context: Arc<Context>,
    pub(crate) records: Arc<Records>,
    pub(crate) consumer_groups: Arc<ConsumerGroups>,
    pub(crate) transactions: Arc<Transactions>,
    pub(crate) placement: Arc<Placement>,
    pub(crate) ports: Arc<Ports>,
    pub(crate) scrub_states: ScrubStates,
    pub(crate) archive: Arc<Archive>,
    pub(crate) links: Arc<Links>,
    pub(crate) registry: Arc<Registry>,
    pub(crate) tokens: Option<Arc<Tokens>>,
    pub(crate) last_look: LastLook,
    pub(crate) past: Memory,
    pub(crate) measurements: Measurements,
}

impl StatusService {
    /// The state of the whole cluster. The metadata and the leaderships are those that this node knows now, so that a caller sees
    /// its own changes. The reports of the nodes are at most a second old.
    pub async fn cluster_snapshot(self: &Arc<Self>) -> Arc<ClusterSnapshot> {
        self.with_reports(|collected| Arc::new(self.compose(collected))).await
    }

    /// Like [`Self::cluster_snapshot`], for the fault tolerance: see [`ClusterSnapshot::with_lags`].
    pub(crate) async fn snapshot_with_lags(self: Arc<Self>) -> Arc<ClusterSnapshot> {
        let take = || async { Ok::<_, std::convert::Infallible>(self.cluster_snapshot().await) };
        let Ok(snapshot) = ClusterSnapshot::with_lags(take, tokio::time::sleep).await;
        snapshot
    }

    /// Lets the dry runs of replica moves take such snapshots.
    pub(crate) fn share_snapshots(self: &Arc<Self>) {
        let status = Arc::downgrade(self);
        self.placement.snapshots.get_or_init(|| {
            Box::new(move || Some(futures::FutureExt::boxed(status.upgrade()?.snapshot_with_lags())))
        });
    }

    /// Calls `read` with reports that are at most a second old.
    async fn with_reports<T>(self: &Arc<Self>, read: impl FnOnce(&CollectedReports) -> T) -> T {
        let mut last = self.last_look.last.lock().await;
        if let Some(collected) = last.as_ref().filter(|it| it.at.elapsed() < ClusterSnapshot::MAX_REPORT_AGE)
        {
            return read(collected);
        }
        let before = match &*last {
            Some(collected) if collected.at.elapsed() < STALE => collected.reports.clone(),
            _ => {
                let (before, _) = self.gather(&NodeReports::new(), false).await;
                tokio::time::sleep(APART).await;
                before
            }
        };
        let (reports, collection_time) = self.gather(&before, false).await;
        let after = reports.clone();
        let (rates, comparing) =
            blocking::compute(move || Rates::between(&before, &after)).await.unwrap_or_default();
        let collected = CollectedReports {
            at: Instant::now(),
            reports,
            rates: Arc::new(rates),
            processor_time: collection_time + comparing,
        };
        read(last.insert(collected))
    }

    /// Like [`Self::cluster_snapshot`], but fails on a stopping node, to which all others appear to be down.
    pub async fn snapshot_for_operator(self: &Arc<Self>) -> Result<Arc<ClusterSnapshot>, ServiceError> {
        let snapshot = self.cluster_snapshot().await;
        self.unless_stopping(snapshot)
    }

    /// Like [`Self::snapshot_for_operator`], but only for the views of this topic, its partitions and Raft groups. It lacks the
    /// leaderships of other topics and the elections, which take a visit to every partition.
    pub async fn topic_snapshot(self: &Arc<Self>, topic: &str) -> Result<Arc<ClusterSnapshot>, ServiceError> {
        let snapshot =
            self.with_reports(|collected| collected.add_to(self.context.topic_snapshot(topic))).await;
        self.unless_stopping(Arc::new(snapshot))
    }

    fn unless_stopping(&self, snapshot: Arc<ClusterSnapshot>) -> Result<Arc<ClusterSnapshot>, ServiceError> {
        if self.ports.is_closing.load(Ordering::Acquire) {
            return Err(unavailable(
                Unavailable,
                "this node is stopping",
                "send the request to another node",
            ));
        }
        Ok(snapshot)
    }

    /// The state of the cluster according to these reports.
    pub(crate) fn cluster_snapshot_from(&self, reports: NodeReports) -> ClusterSnapshot {
        let (rates, processor_time) = (Arc::default(), Duration::ZERO);
        self.compose(&CollectedReports { at: Instant::now(), reports, rates, processor_time })
    }

    /// Polls all nodes that are alive for a report without their Raft groups. Coordinators query the lags of their consumer
    /// groups to respond, so this costs more if many partitions are read. The reports include the Raft groups while a finding
    /// depends on them.
    pub(crate) async fn poll_nodes(self: &Arc<Self>) -> NodeReports {
        let without_groups = !self.past.since.lock().awaits_raft_reports();
        self.gather(&NodeReports::new(), without_groups).await.0
    }

    fn compose(&self, collected: &CollectedReports) -> ClusterSnapshot {
        let snapshot = collected.add_to(self.context.cluster_snapshot());
        let electing = self.past.elections.lock().observe(&snapshot, self.last_look.started.elapsed());
        ClusterSnapshot { electing, ..snapshot }
    }

    /// Asks all nodes that are alive, including this one, for what has changed since `before`. Nodes that do
    /// not answer in time are left out. Also returns the CPU time that this took here.
    async fn gather(self: &Arc<Self>, before: &NodeReports, without_groups: bool) -> (NodeReports, Duration) {
        let image = self.context.metadata.image();
        let me = self.context.id();
        let known = |node: BrokerId| before.get(&node).cloned();
        let request = |known: Option<&MergedReport>| NodeReportRequest {
            without_groups,
            ..MergedReport::request(known)
        };
        let others =
            image.brokers().keys().copied().filter(|b| *b != me && self.context.liveness.is_reachable(*b));
        let calls = others.map(|node| async move {
            let known = known(node);
            let (report, here_ms) = self.request_report(node, request(known.as_deref())).await?;
            Some((node, known, report, here_ms))
        });
        let own = known(me);
        let local = async {
            let (status, request) = (self.clone(), request(own.as_deref()));
            let lags = self.lags_for(&request).await;
            blocking::compute(move || status.report_now(&request, lags)).await
        };
        let (local, responses) = tokio::join!(local, join_all(calls));
        let (report, looking) = local.unzip();
        let read = move || {
            let others = responses.into_iter().flatten().filter_map(|(node, known, report, here_ms)| {
                let report = NodeReport::decode(report).ok()?;
                Some((node, MergedReport::after(known.as_deref(), report, here_ms)?))
            });
            let own = report.and_then(|report| {
                let here_ms = report.now_ms;
                Some((me, MergedReport::after(own.as_deref(), report, here_ms)?))
            });
            others.chain(own).map(|(node, known)| (node, Arc::new(known))).collect()
        };
        let (reports, reading) = blocking::compute(read).await.unwrap_or_default();
        (reports, looking.unwrap_or_default() + reading)
    }

    /// Returns the node's encoded report, and what this node's clock showed half way between request and response.
    async fn request_report(&self, node: BrokerId, request: NodeReportRequest) -> Option<(Bytes, i64)> {
        let sent_ms = system_ms();
        let response = self.context.caller.call_node(node, NodeReportCall(request), TIMEOUT).await.ok()?;
        Some((response, i64::midpoint(sent_ms, system_ms())))
    }

    /// Answers another node's request for a report.
    pub async fn report_status(
        self: Arc<Self>,
        NodeReportCall(request): NodeReportCall,
    ) -> Result<Bytes, PeerError> {
        let lags = self.lags_for(&request).await;
        let encoded = blocking::compute(move || self.report_now(&request, lags).encode_to_vec()).await;
        encoded.map(|(report, _)| report.into()).ok_or_else(|| "this node is stopping".into())
    }

    /// The lags of consumer groups for a report. Reports without Raft groups are asked for all the time, so recent lags are good
    /// enough for them, and the leaders are not asked each time.
    async fn lags_for(&self, request: &NodeReportRequest) -> Option<TopicLags> {
        match self.consumer_groups.last_lags(USABLE).filter(|_| request.without_groups) {
            Some(known) => Some(known),
            None => self.consumer_groups.topic_lags(LAGS_TIMEOUT).await,
        }
    }

    fn report_now(&self, request: &NodeReportRequest, lags: Option<TopicLags>) -> NodeReport {
        let wal = self.context.groups.wal().stats();
        let disk = self.context.groups.wal().disk_space().ok();
        let (usage, backlog) =
            (machine::usage(), self.context.groups.wal().sort_backlog().unwrap_or_default());
        let latencies = self.past.load.lock().last_minute(&self.latencies());
        let mut of_groups = NodeReport::default();
        if !request.without_groups {
            self.report_groups(request, &mut of_groups);
            of_groups.flows = self.past.bursts.lock().report(self.uptime_ms(Instant::now()));
        }
        let warnings = self.context.config.warnings().take(MAX_CONFIGURATION_WARNINGS);
        NodeReport {
            node: self.context.id(),
            now_ms: system_ms(),
            uptime_ms: self.uptime_ms(Instant::now()),
            memory: usage.map(|u| u.memory),
            cpu_us: usage.map(|u| u.cpu_us),
            wal_bytes: wal.disk_bytes + wal.segment_bytes,
            unsorted_bytes: backlog.bytes,
            sorting_overdue_ms: backlog.overdue.as_millis() as u64,
            disk_free: disk.map(|disk| disk.free),
            disk_total: disk.map(|disk| disk.total),
            volumes: self.volume_reports(),
            forecast: self.past.forecast.lock().clone(),
            bytes_out: Some(self.ports.traffic.records_bytes()),
            produce_p50_us: latencies.produce_p50,
            produce_p99_us: latencies.produce_p99,
            commit_p99_us: latencies.commit_p99,
            fsync_p99_us: latencies.fsync_p99,
            cores: machine::cores(),
            memory_total: machine::memory_total(),
            damaged: self.context.partitions.unsound().len() as u64,
            refuses_records: !self.context.has_room(),
            overdue_batches: self.records.batches_older_than(chronik_status::views::OVERDUE) as u64,
            is_starting: !self.ports.is_serving.load(Ordering::Acquire),
            archive: self.archive.report(),
            links: self.links.node_report(),
            clocks_behind: *self.context.clocks_behind.lock(),
            rejected_nodes: self.rejected_nodes(),
            foreign_callers: self.foreign_callers(),
            notices: self.notices(),
            failing_tasks: self.failing_tasks(),
            hung_tasks: self.hung_tasks(),
            is_optimised: Some(chronik_node::base::resources::IS_OPTIMISED),
            configuration_warnings: warnings.map(str::to_owned).collect(),
            recent_panic: tasks::recent_panic(),
            violated_invariants: tasks::violated_invariants(),
            is_development: self.context.config.is_development(),
            open_ports: self.context.config.open_ports().iter().map(ToString::to_string).collect(),
            certificate_expires_ms: self.ports.certificate_expires_ms(),
            certificate_problems: self.ports.certificate_problems(system_ms()),
            token_keys: self.tokens.as_ref().and_then(|tokens| tokens.failure()),
            lacks_lags: lags.is_none(),
            share_groups: lags.as_ref().map_or_default(|lags| share_findings(lags)),
            stuck_groups: lags.as_ref().map_or_default(|lags| stuck_groups(lags)),
            expiring: lags.map_or_default(|lags| expiring(&lags)),
            held_back: self.transactions.held_back(),
            unsupported_requests: self.ports.recent_unsupported_requests(),
            limits: self.limit_reports(),
            rejects_offsets: (self.consumer_groups.coordinator.offsets_rejected_ago())
                .is_some_and(|ago| ago < chronik_status::views::UNSUPPORTED_REPORTED),
            ..of_groups
        }
    }

    fn report_groups(&self, request: &NodeReportRequest, response: &mut NodeReport) {
        let mut own = self.last_look.own.lock();
        self.look_at_groups(&mut own);
        response.log_bytes = own.log_bytes;
        own.ledger.fill_report(request, response);
    }

    /// How long this node had been up then, in milliseconds.
    pub(crate) fn uptime_ms(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.last_look.started).as_millis() as u64
    }

    /// Checks the groups in which something may have changed. These are all groups at the first call, and after a peer has come
    /// or gone, because that does not mark groups at rest as dirty.
    fn look_at_groups(&self, own: &mut LocalReport) {
        let dirty = self.context.groups.take_dirty();
        let passages = self.context.liveness.reachability_changes();
        let all = dirty.is_none() || own.passages.as_ref() != Some(&passages);
        let dirty = dirty.unwrap_or_default();
        if all || !dirty.is_empty() {
            own.log_bytes = self.context.partitions.all().iter().map(|p| p.log_bytes()).sum();
        }
        let mut due = own.ledger.due(dirty);
        if all {
            due.extend(own.ledger.groups());
            due.extend(self.context.groups.all().iter().map(|group| group.id()));
            own.passages = Some(passages);
        }
        for id in due {
            let led = self.context.groups.get(id).and_then(|group| Some((group.leads()?, group)));
            match led.map(|(term, group)| self.look_at(&group, term)) {
                Some(Some(seen)) => own.ledger.note(id, Some(seen)),
                // This node has only just become the leader, and Raft does not know the state of the followers yet.
                Some(None) => own.ledger.look_again(id),
                None => {
                    own.ledger.note(id, None);
                    // A leader that has lost its majority can resume its term, which does not mark the group as dirty.
                    let is_elected =
                        |group: Arc<Group>| group.leader().is_some_and(|(_, node)| node == group.me());
                    if self.context.groups.get(id).is_some_and(is_elected) {
                        own.ledger.look_again(id);
                    }
                }
            }
        }
    }

    /// How much of a partition was never compacted; `None` if its topic is not.
    fn uncompacted_bytes(&self, group: GroupId) -> Option<u64> {
        let partition = self.context.partitions.get(group)?;
        compaction(
            self.context.metadata.image().topic_by_id(&partition.topic())?,
            &self.context.topic_defaults(),
        )?;
        Some(partition.uncompacted_bytes())
    }

    /// The state of a group that this node leads in `term`.
    fn look_at(&self, group: &Group, term: u64) -> Option<GroupObservation> {
        let replication = group.replication()?;
        let log = group.log();
        let state = log.state();
        let (first, next) = (state.first_index(), state.next_index());
        let partition = self.context.partitions.get(group.id());
        let (log_start, high_watermark) = partition.as_ref().map_or_default(|p| p.bounds());
        let last = next.saturating_sub(1);
        let mut is_at_rest = replication.committed == Some(last) && replication.applied == Some(last);
        let uptime_ms = |at| self.uptime_ms(at);
        let followers = replication.followers.iter().map(|follower| {
            let from = follower.matched.map_or(first, |m| (m + 1).max(first));
            let node = follower.node.broker();
            let has_all = follower.matched == Some(last);
            // A reachable follower may still catch up, and that does not mark the group as dirty.
            is_at_rest &= has_all || !self.context.liveness.is_reachable(node);
            let caught_up = || self.context.liveness.caught_up(group.id(), node).map(uptime_ms);
            FollowerReport {
                node,
                votes: follower.votes,
                matched: follower.matched,
                lacks_bytes: if from < next { log.bytes(from..next) } else { 0 },
                acked_at_ms: follower.acked.map(uptime_ms),
                caught_up_at_ms: if has_all { None } else { caught_up() },
            }
        });
        let scrub_state = self.scrub_states.of(group.id());
        let report = RaftGroupReport {
            group: group.id(),
            term,
            first,
            last,
            committed: replication.committed,
            applied: replication.applied.unwrap_or(0),
            high_watermark,
            log_start,
            has_unused_offsets: partition.as_ref().is_some_and(|p| p.has_unused_offsets()),
            bytes: partition.map_or(0, |p| p.log_bytes()),
            snapshot_at_ms: group.snapshot_at_ms(),
            followers: followers.collect(),
            scrubbed_at_ms: scrub_state.scrubbed_at_ms(),
            difference: scrub_state.difference(),
            uncompacted_bytes: self.uncompacted_bytes(group.id()),
        };
        Some(GroupObservation { report, is_at_rest })
    }
}
