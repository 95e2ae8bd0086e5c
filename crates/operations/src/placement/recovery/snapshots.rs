//! Recovers the partitions of a cluster that was restored from snapshots. The operator has accepted the loss when
//! marking the data directories, so the metadata leader does this by itself, also for a topic that is undeleted later.
//!
//! Each partition continues with its newest log. The other replicas keep their logs if these can catch up from that one.
//!
//! Must never: choose before every node has reported its logs, or take records from the archive, which has the
//! history that the operator has abandoned.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, bail};
use chronik_admin_types::v1::LogCondition;
use chronik_metadata::{BrokerId, GroupId, MetadataImage, Partition, RecoverRequest, Replica, brokers_of};
use tracing::info;

use super::{AT_ONCE, candidates, order};
use crate::placement::Placement;
use crate::placement::logs::Log;
use chronik_node::base::errors::TIMEOUT;
use chronik_node::base::tasks::Task;

const RETRY_INTERVAL: Duration = Duration::from_millis(500);

impl Placement {
    /// The background task.
    pub async fn recover_snapshots(self: Arc<Self>, task: Task) {
        let metadata = &self.context.metadata;
        let mut changes = metadata.changes();
        loop {
            changes.mark_unchanged();
            let image = metadata.image();
            let (waiting, mut result) = (waiting(&image), Ok(()));
            if self.context.leads_metadata() {
                for groups in waiting.chunks(AT_ONCE) {
                    result = result.and(task.long_pass(self.recover_from_snapshots(&image, groups)).await);
                }
            }
            drop(image);
            task.record(result);
            tokio::time::sleep(RETRY_INTERVAL).await;
            if waiting.is_empty() && changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// Recovers those of the partitions that can continue. The error names one that cannot.
    async fn recover_from_snapshots(&self, image: &MetadataImage, groups: &[GroupId]) -> anyhow::Result<()> {
        // A replica may have moved between the snapshots, so any node may have the newest log.
        let nodes: BTreeSet<BrokerId> = image.brokers().keys().copied().collect();
        let logs = self.logs_on(&nodes, groups).await;
        if let Some(id) = nodes.iter().find(|id| !logs.contains_key(id)) {
            bail!("node {id} has not reported its restored logs: start it, or remove it");
        }
        let partitions: Vec<_> = groups.iter().filter_map(|group| image.partition(*group)).collect();
        let is_incomplete = |partition: &&Partition| voters(partition).iter().any(|id| !nodes.contains(id));
        let incomplete: BTreeSet<_> =
            partitions.iter().map(|it| it.2).filter(is_incomplete).map(|it| it.group).collect();
        let mut homes = (!incomplete.is_empty()).then(|| self.homes(image, &incomplete));
        let (mut requests, mut result) = (Vec::new(), Ok(()));
        for (topic, index, partition) in partitions {
            let planned = homes.as_mut().and_then(|homes| homes.remove(&partition.group));
            let mut replicas = planned.unwrap_or_else(|| voters(partition));
            replicas.retain(|id| nodes.contains(id));
            match choose(partition.group, replicas, &candidates(image, &[], &logs, partition.group)) {
                Ok(request) => requests.push(request),
                Err(obstacle) => result = Err(anyhow!("partition {}-{index}: {obstacle}", topic.name)),
            }
        }
        if !requests.is_empty() {
            self.drop_divergent(&mut requests).await?;
            let (partitions, reused_logs) =
                (requests.len(), requests.iter().map(|it| it.reused.len()).sum::<usize>());
            self.context.metadata.propose(order(&BTreeSet::new(), requests), TIMEOUT).await?;
            info!(partitions, reused_logs, "partitions continue from their snapshots");
        }
        result
    }

    /// Leaves in `reused` the logs that [can follow](crate::placement::fingerprints) the chosen log.
    async fn drop_divergent(&self, requests: &mut [RecoverRequest]) -> anyhow::Result<()> {
        let followers: Vec<_> = requests
            .iter()
            .flat_map(|it| it.reused.iter().map(|log| (it.group, it.copy.broker, log.broker)))
            .collect();
        let prefixes = followers.iter().map(|&(group, _, follower)| (follower, (group, None))).collect();
        let own = self.fingerprints(prefixes).await?;
        let at_source = |&(group, source, follower): &(GroupId, BrokerId, BrokerId)| {
            Some((source, (group, Some(own.get(&(follower, (group, None)))?.index))))
        };
        let prefixes = followers.iter().filter_map(at_source).collect();
        let chosen = self.fingerprints(prefixes).await?;
        for RecoverRequest { group, copy, reused, .. } in requests {
            reused.retain(|log| {
                let own = own.get(&(log.broker, (*group, None)));
                let source = own.and_then(|own| chosen.get(&(copy.broker, (*group, Some(own.index)))));
                own.zip(source).is_some_and(|(own, source)| own.can_follow(source))
            });
        }
        Ok(())
    }
}

/// The partitions that await their recovery. The coordinators come last, because they adjust their state to the
/// recoveries of the others.
fn waiting(image: &MetadataImage) -> Vec<GroupId> {
    if image.snapshot_recovery().is_none() {
        return Vec::new();
    }
    let (internal, others): (Vec<_>, Vec<_>) = image.topics().partition(|topic| topic.internal);
    let partitions = others.into_iter().chain(internal).flat_map(|topic| &topic.partitions);
    partitions.filter(|partition| image.awaits_snapshot_recovery(partition)).map(|it| it.group).collect()
}

/// The brokers that keep the partition. A move is cancelled, because writes would have to wait for its copy.
fn voters(partition: &Partition) -> Vec<BrokerId> {
    brokers_of(if partition.is_recovering() { partition.target() } else { &partition.replicas })
}

/// Chooses the log that continues, and proposes to reuse all others on the `replicas`. The error is the obstacle.
fn choose(
    group: GroupId,
    mut replicas: Vec<BrokerId>,
    logs: &[&Log],
) -> Result<RecoverRequest, &'static str> {
    let is_corrupt = |log: &Log| log.view.condition == LogCondition::Quarantined;
    let usable = logs.iter().filter(|log| log.last.is_some() && !is_corrupt(log));
    let preference = |log: &Log| replicas.iter().position(|id| *id == log.replica.broker).map(Reverse);
    let (copy, end_offset) = match usable.clone().max_by_key(|log| (log.last, preference(log))) {
        Some(newest) => (newest.replica, newest.view.end_offset),
        None if logs.iter().any(|log| is_corrupt(log)) => {
            return Err("only corrupt logs are left; see `chronikctl recover`");
        }
        // The snapshots of its nodes are older than the partition.
        None => (
            Replica::without_log(
                *replicas.first().ok_or("all its nodes are lost; see `chronikctl recover`")?,
            ),
            0,
        ),
    };
    if replicas.is_empty() {
        replicas.push(copy.broker);
    }
    let reused =
        usable.map(|log| log.replica).filter(|it| *it != copy && replicas.contains(&it.broker)).collect();
    Ok(RecoverRequest { group, copy, end_offset, replicas, damaged: Vec::new(), restoring: None, reused })
}
