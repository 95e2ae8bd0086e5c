//! What the nodes report of links: to each other, to operators, and as metrics.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use chronik_admin_types::v1::{self, LinkInfo, LinkVerification, Role};
use chronik_cluster::calls::{CALL_TIMEOUT, LeaderCall, Method, PeerError, json_call};
use chronik_cluster::now_ms;
use chronik_link::progress::PartitionReport;
use chronik_link::views::{self, Reports, Round};
use chronik_metadata::link::Link;
use chronik_metadata::{BrokerId, MetadataImage};
use chronik_node::base::metrics::LinkMetrics;
use chronik_raft::GroupId;
use chronik_status::LinkReport;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use uuid::Uuid;

use super::Links;
use super::manage::link_named;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::ServiceError;

/// How long an error must have lasted to be a finding. A change of leader at the source passes sooner.
const FAILING_AFTER_MS: u64 = 5_000;

/// What one node asks of another about links.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum LinkCall {
    /// Report on the partitions of this link that the node leads.
    Report(Uuid),
    /// Compare a partition with its source, continuing this run.
    Verify(GroupId, Option<String>),
}

/// The answer to a [`LinkCall`].
#[derive(Debug, Serialize, Deserialize)]
pub enum LinkReply {
    /// The round comes from the metadata leader.
    Report(Vec<PartitionReport>, Option<Round>),
    /// The progress or the result of a partition's comparison with its source.
    Verified(Result<LinkVerification, PeerError>),
}

json_call!(Method::Link, LinkCall => LinkReply);

impl LeaderCall for LinkCall {
    fn is_retriable(&self, reply: &LinkReply) -> bool {
        matches!(reply, LinkReply::Verified(Err(PeerError::NotLeader)))
    }
}

/// The reports of all nodes on one link.
#[derive(Default)]
pub(super) struct Gathered {
    pub(super) reports: Reports,
    round: Option<Round>,
    missing_nodes: Vec<BrokerId>,
}

impl Links {
    /// Serves another node's call for a report or a verification.
    pub async fn handle_peer(self: Arc<Self>, call: LinkCall) -> Result<LinkReply, PeerError> {
        Ok(match call {
            LinkCall::Report(link) => self.report(link),
            LinkCall::Verify(group, run) => LinkReply::Verified(self.verify_here(group, run).await),
        })
    }

    fn report(&self, link: Uuid) -> LinkReply {
        let round = self.last_round(link).map(|(round, _)| round);
        LinkReply::Report(self.led_partitions(&self.context.metadata.image(), link), round)
    }

    fn last_round(&self, link: Uuid) -> Option<(Round, bool)> {
        let leads = self.context.leads_metadata();
        let is_paused = self.context.metadata.image().link(&link)?.is_paused;
        let (mut round, has_failed_twice) = self.rounds.lock().get(&link).filter(|_| leads)?.clone();
        round.errors.retain(|_| !is_paused);
        Some((round, has_failed_twice))
    }

    fn led_partitions(&self, image: &MetadataImage, link: Uuid) -> Vec<PartitionReport> {
        let is_running = image.link(&link).is_some_and(|link| !link.is_paused);
        let report = |group: GroupId| {
            let partition = self.context.partitions.get(group)?;
            let term = partition.ready_term()?;
            let report = self.track(group, term, |progress| progress.report(Instant::now(), now_ms()));
            let (end, has_open_transaction) =
                (partition.bounds().1, !partition.open_transactions().is_empty());
            let is_stopped =
                image.linked(&partition.topic()).is_some_and(|it| it.is_stopped(partition.index()));
            let (is_checked, error) =
                (report.is_checked && is_running && !is_stopped, report.error.clone().filter(|_| is_running));
            Some(PartitionReport { group, term, end, has_open_transaction, is_checked, error, ..report })
        };
        let partitions = image.copied_by(link).flat_map(|(topic, _)| &topic.partitions);
        partitions.filter_map(|partition| report(partition.group)).collect()
    }

    /// Requests the reports of all nodes.
    pub(super) async fn gather(&self, link: Uuid) -> Gathered {
        let calls =
            self.context.caller.call_nodes(self.context.members(), LinkCall::Report(link), CALL_TIMEOUT);
        let mut gathered = Gathered::default();
        for (node, reply) in calls.await {
            let Ok(LinkReply::Report(reports, round)) = reply else {
                gathered.missing_nodes.push(node);
                continue;
            };
            gathered.round = round.or(gathered.round);
            for report in reports {
                if gathered.reports.get(&report.group).is_none_or(|known| known.term < report.term) {
                    gathered.reports.insert(report.group, report);
                }
            }
        }
        gathered
    }

    async fn detail(&self, image: &MetadataImage, link: &Link, role: Role) -> LinkInfo {
        let Gathered { reports, mut round, missing_nodes } = self.gather(link.id).await;
        if let Some(round) = &mut round {
            round.not_copied.retain(|it| it.resource.is_visible_to(role));
        }
        LinkInfo { missing_nodes, ..views::detail(image, link, &reports, round) }
    }

    /// Collects a link's status from the nodes, in as much detail as the caller's role allows.
    pub async fn describe(&self, name: &str, caller: &Caller) -> Result<LinkInfo, ServiceError> {
        let image = self.context.metadata.image();
        Ok(self.detail(&image, &*link_named(&image, name)?, caller.role).await)
    }

    /// Lists the links by name, and the copied topics whose link no longer exists.
    pub async fn list(&self) -> v1::Links {
        let image = self.context.metadata.image();
        let details: Vec<_> = image.links().map(|link| self.detail(&image, link, Role::Read)).collect();
        let mut all = v1::Links::default();
        for detail in join_all(details).await {
            all.links.push(detail.link);
            all.missing_nodes.extend(detail.missing_nodes);
        }
        all.missing_nodes.sort_unstable();
        all.missing_nodes.dedup();
        all.links.sort_by(|one, other| one.name.cmp(&other.name));
        let unlinked = image.linked_topics().filter(|(_, linked)| image.link(&linked.link).is_none());
        all.unlinked_topics = unlinked.map(|(topic, _)| topic.name.clone()).collect();
        all.unlinked_topics.sort_unstable();
        all
    }

    /// What this node adds to the cluster's health.
    pub fn node_report(&self) -> Vec<LinkReport> {
        let image = self.context.metadata.image();
        image.links().map(|link| self.summary(&image, link).0).collect()
    }

    /// Also returns how many of the partitions that this node leads are stopped.
    fn summary(&self, image: &MetadataImage, link: &Link) -> (LinkReport, u64) {
        let led = self.led_partitions(image, link.id);
        let (lag_records, lag_ms) =
            views::lags(led.iter().map(|report| (report.lag_records(), report.lag_ms)));
        let is_stopped = |report: &&PartitionReport| {
            let at = image.partition_of_group(report.group);
            at.is_some_and(|at| image.linked(&at.topic).is_some_and(|linked| linked.is_stopped(at.index)))
        };
        let (stopped, running): (Vec<_>, Vec<_>) = led.iter().partition(is_stopped);
        let failing = running.iter().filter_map(|report| {
            let (error, _) = report.error.as_ref().filter(|(_, ms)| *ms >= FAILING_AFTER_MS)?;
            Some((report.group, error))
        });
        let (failing, errors): (Vec<_>, Vec<_>) = failing.unzip();
        let (round, has_failed_twice) = self.last_round(link.id).unwrap_or_default();
        let error = errors.first().copied().or(round.errors.first().filter(|_| has_failed_twice));
        let report = LinkReport {
            name: link.name.clone(),
            partitions: led.len() as u64,
            lag_records,
            lag_ms,
            failing,
            readiness: self.last_readiness(link.id),
            error: error.cloned().unwrap_or_default(),
            written: round
                .written
                .iter()
                .map(|(topic, partition, _)| format!("{topic}-{partition}"))
                .collect(),
        };
        (report, stopped.len() as u64)
    }

    /// Returns each link's lag, failures and fetched bytes as this node knows them, without calling another.
    pub fn metrics(&self) -> Vec<LinkMetrics> {
        let image = self.context.metadata.image();
        let measure = |link: &Arc<Link>| {
            let (report, stopped) = self.summary(&image, link);
            LinkMetrics {
                link: report.name,
                lag_records: report.lag_records.map(i64::unsigned_abs),
                lag_seconds: report.lag_ms.map(|ms| ms.unsigned_abs() / 1000),
                failing_partitions: report.failing.len() as u64 + stopped,
                written_partitions: report.written.len() as u64,
                fetched_bytes: self
                    .remotes
                    .lock()
                    .get(&link.id)
                    .map_or(0, |it| it.fetched_bytes.load(Ordering::Relaxed)),
            }
        };
        image.links().map(measure).collect()
    }
}
