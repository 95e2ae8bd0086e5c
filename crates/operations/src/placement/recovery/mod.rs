//! Recovery of partitions that have lost a majority of their replicas permanently.
//!
//! A partition continues with the log whose last entry is the newest, by the rule that also makes a leader
//! (section 5.4.1 of the Raft paper). Of all logs that are left, this one has every entry that any of them
//! knows to be committed. Entries that the lost replicas had acknowledged without it are gone, unless they
//! are in the archive: then the partition gets them before it serves clients. The other replicas that are
//! left follow with their own logs. The metadata gives the broker of the chosen log a new Raft id, under
//! which that broker bootstraps the group again (`raft/storage/bootstrap`). The lost nodes are out of the cluster
//! permanently.
//!
//! Must never: act unasked, while a majority may be left, or before every log that is not lost has been looked at.

mod snapshots;

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::time::Duration;

use chronik_admin_types::ErrorCode::{ArchiveUnavailable, NodeAlive};
use chronik_admin_types::v1::{LogCondition, PartitionRecovery, RecoveryReport, RecoveryRequest};
use tokio::time::Instant;
use uuid::Uuid;

use super::Placement;
use super::logs::{Log, Logs};
use chronik_archive::StoreError;
use chronik_cluster::reports::Reports;
use chronik_cluster::{ProposalError, now_ms, view};
use chronik_coordinator::transactions::Partitions;
use chronik_coordinator::transactions::lookup::InDoubt;
use chronik_metadata::{
    BrokerId, Command, GroupId, MetadataError, MetadataImage, Partition, RecoverRequest, Replica, brokers_of,
};
use chronik_node::base::errors::{ServiceError, TIMEOUT, conflict};
use chronik_node::coordinators::transactions::Transactions;
use chronik_planner::Goal;
use chronik_util::retry::{Backoff, retry};

/// How long the archive may take to report what it has.
const ARCHIVE_TIMEOUT: Duration = Duration::from_secs(15);
/// The most partitions in one command to the metadata.
const AT_ONCE: usize = 500;

impl Placement {
    /// Recovers the partitions that lost nodes have left without a majority, from surviving logs and the archive.
    pub async fn recover(
        &self,
        request: RecoveryRequest,
        transactions: &Transactions,
    ) -> Result<RecoveryReport, ServiceError> {
        let leader = || {
            ready(self.context.metadata.leader().ok_or(ServiceError::from(ProposalError::NoLeader(TIMEOUT))))
        };
        retry(Instant::now() + TIMEOUT, Backoff::POLL, leader).await?;
        let image = self.context.metadata.image();
        let lost = self.directories(&image, &request.lost)?;
        let mut without = MetadataImage::clone(&image);
        without.apply(order(&lost, Vec::new()))?;

        let leaderless = self.leaderless(&without);
        let nodes = without.brokers().keys().copied().collect();
        let logs = self.logs_on(&nodes, &leaderless).await;
        let (mut found, mut requests) = self.judge(&without, &leaderless, &logs, request.give_up_damaged);
        let ends = requests.iter().map(|request| (request.group, request.end_offset)).collect();
        let deadline = Instant::now() + ARCHIVE_TIMEOUT;
        let mut corruption = Vec::new();
        let (archived, archive_trouble) =
            from_archive(deadline, self.archive.records_after(&image, &ends, &mut corruption)).await;
        if let Some(cause) = archive_trouble.as_ref().filter(|_| !request.dry_run && !request.without_archive)
        {
            let detail = format!(
                "the archive may have records that the surviving replicas lack, and cannot be read: {cause}"
            );
            let hint =
                "repeat the command when the object store responds; if it is lost too, add --without-archive";
            return Err(conflict(ArchiveUnavailable, detail, hint));
        }
        for request in &mut requests {
            request.restoring = archived.get(&request.group).cloned();
        }
        for recovery in &mut found {
            let group = self.context.metadata.group_of(&recovery.topic, recovery.partition);
            recovery.archived_end = group.and_then(|group| Some(archived.get(&group)?.end));
        }
        let (partitions, doubts) = open_transactions(&image, &requests, &logs);
        let planning = Box::pin(self.archive.plan_recovered_transactions(&image, &mut requests));
        let (plan, failure) = from_archive(deadline, planning).await;
        let mut warnings =
            transactions.prepare_recovery(&partitions, &doubts, &plan.ids, request.dry_run).await;
        warnings.extend(corruption.into_iter().chain(plan.warnings));
        warnings
            .extend(failure.map(|cause| format!("partly archived transactions are not aborted: {cause}")));
        let (lost_partitions, failure) =
            from_archive(deadline, Box::pin(self.archive.lost_partition_warnings(&image))).await;
        warnings.extend(lost_partitions);
        warnings.extend(
            failure.map(|cause| format!("the archive may have topics that the metadata lacks: {cause}")),
        );
        let (gaps, failure) =
            from_archive(deadline, Box::pin(self.archive.gap_warnings(&image, &requests))).await;
        warnings.extend(gaps);
        warnings.extend(failure.map(|cause| {
            format!("the archived records could not be checked: {cause}; chronikctl events lists the corrupt ones that are skipped")
        }));
        if !request.dry_run {
            self.give_up(&request.lost, &lost, requests).await?;
        }
        let is_down = |id: &BrokerId| !self.context.liveness.is_alive(*id);
        let down = without.brokers().keys().copied().filter(is_down).collect();
        Ok(RecoveryReport { partitions: found, down, archive_trouble, warnings })
    }

    /// The data directories of the nodes that are declared lost; nodes that were removed before have none.
    /// Rejects nodes that are alive or not known.
    fn directories(&self, image: &MetadataImage, lost: &[BrokerId]) -> Result<BTreeSet<Uuid>, ServiceError> {
        let mut directories = BTreeSet::new();
        for id in lost {
            if self.context.liveness.is_alive(*id) {
                let detail = format!("node {id} is up, so it is not lost");
                let hint = format!("to remove it from the cluster: chronikctl remove-node {id}");
                return Err(conflict(NodeAlive, detail, hint));
            }
            match image.broker(*id) {
                Some(broker) => drop(directories.insert(broker.directory_id)),
                None if image.was_removed(*id) => {}
                None => {
                    let known = image.brokers().keys().copied().collect();
                    return Err(MetadataError::UnknownBroker { id: *id, known }.into());
                }
            }
        }
        Ok(directories)
    }

    fn leaderless(&self, image: &MetadataImage) -> Vec<GroupId> {
        image
            .partitions()
            .map(|p| p.group)
            .filter(|group| self.context.leadership(*group).is_none())
            .collect()
    }

    /// Removes the lost nodes, and lets the partitions continue. Ends with an error if one of these nodes has come back
    /// meanwhile. A partition that has a leader again is left alone.
    async fn give_up(
        &self,
        nodes: &[BrokerId],
        lost: &BTreeSet<Uuid>,
        requests: Vec<RecoverRequest>,
    ) -> Result<(), ServiceError> {
        let mut parts: Vec<_> = requests.chunks(AT_ONCE).map(<[_]>::to_vec).collect();
        if parts.is_empty() && !lost.is_empty() {
            parts.push(Vec::new());
        }
        for mut part in parts {
            self.directories(&self.context.metadata.image(), nodes)?;
            part.retain(|request| self.context.leadership(request.group).is_none());
            self.context.metadata.propose(order(lost, part), TIMEOUT).await?;
        }
        Ok(())
    }

    /// Decides for each partition that has lost a majority which log it continues with, or why it cannot continue. Also returns
    /// the requests to the metadata.
    fn judge(
        &self,
        image: &MetadataImage,
        leaderless: &[GroupId],
        logs: &Logs,
        gives_up_damaged: bool,
    ) -> (Vec<PartitionRecovery>, Vec<RecoverRequest>) {
        let damaged = |group: GroupId| -> Vec<BrokerId> {
            let is_damaged = |log: &&Log| log.view.condition == LogCondition::Quarantined;
            let of_group = logs.values().filter_map(|logs| logs.get(&group));
            of_group.filter(is_damaged).map(|log| log.replica.broker).collect()
        };
        let partitions = leaderless.iter().filter_map(|group| image.partition(*group));
        let dead: Vec<_> = partitions.filter(|(_, _, p)| !image.has_majority(p, &damaged(p.group))).collect();
        let homes = self.homes(image, &dead.iter().map(|(_, _, p)| p.group).collect());
        let (mut found, mut requests) = (Vec::new(), Vec::new());
        for (topic, index, partition) in dead {
            let (group, left) = (partition.group, left(image, partition));
            let of_group = candidates(image, &left, logs, group).into_iter();
            let mut recovery = PartitionRecovery {
                topic: topic.name.clone(),
                partition: index,
                replicas: brokers_of(&partition.replicas),
                logs: of_group.map(|log| log.view.clone()).collect(),
                from: None,
                archived_end: None,
                to: Vec::new(),
                obstacle: None,
            };
            match choose(image, &left, logs, group, gives_up_damaged) {
                Err(obstacle) => recovery.obstacle = Some(obstacle),
                Ok(log) => {
                    let (copy, end_offset, damaged) = (log.replica, log.view.end_offset, damaged(group));
                    let mut replicas = homes.get(&group).cloned().unwrap_or_default();
                    // Voters that are left stay, whatever is planned. A read replica becomes a voter if its log is used.
                    let staying = left.iter().filter(|r| **r == copy || !partition.read_replicas.contains(r));
                    for id in staying.map(|r| r.broker).chain([copy.broker]) {
                        if !replicas.contains(&id) {
                            replicas.push(id);
                        }
                    }
                    (recovery.from, recovery.to) = (Some(copy.broker), replicas.clone());
                    let (restoring, reused) = (None, Vec::new());
                    requests.push(RecoverRequest {
                        group,
                        copy,
                        end_offset,
                        replicas,
                        damaged,
                        reused,
                        restoring,
                    });
                }
            }
            found.push(recovery);
        }
        found.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
        (found, requests)
    }

    /// Plans where the replicas of these partitions are to be.
    fn homes(&self, image: &MetadataImage, dead: &BTreeSet<GroupId>) -> BTreeMap<GroupId, Vec<BrokerId>> {
        let condition = view::condition(&self.context.liveness);
        let mut view = view::view(image, condition, None, &Reports::default());
        for partition in view.partitions.iter_mut().filter(|p| dead.contains(&p.group)) {
            (partition.is_recovered, partition.fixed) = (true, false);
            if image.partition(partition.group).is_some_and(|(_, _, it)| image.awaits_snapshot_recovery(it)) {
                // The replicas on restored nodes stay where they are.
                for replica in &mut partition.replicas {
                    replica.lost = !image.registered(replica.broker);
                }
            }
        }
        let moves = chronik_planner::plan(&view, Goal::Repair).moves.into_iter();
        moves.filter(|m| dead.contains(&m.group)).map(|m| (m.group, m.to)).collect()
    }
}

/// The result of a query, or an empty one with the cause of its failure.
async fn from_archive<T: Default>(
    deadline: Instant,
    query: impl Future<Output = Result<T, StoreError>>,
) -> (T, Option<String>) {
    match tokio::time::timeout_at(deadline, query).await {
        Ok(Ok(result)) => (result, None),
        Ok(Err(error)) => (T::default(), Some(error.to_string())),
        Err(_) => (T::default(), Some("the object store is not responding".to_owned())),
    }
}

fn order(lost: &BTreeSet<Uuid>, partitions: Vec<RecoverRequest>) -> Command {
    Command::Recover { lost: lost.clone(), partitions, metadata_from: None, now_ms: now_ms() }
}

/// The partitions of these requests, and the transactions that are open at the ends of their chosen logs.
fn open_transactions(
    image: &MetadataImage,
    requests: &[RecoverRequest],
    logs: &Logs,
) -> (Partitions, Vec<InDoubt>) {
    let (mut partitions, mut doubts, recovered_ms) = (Partitions::new(), Vec::new(), now_ms());
    for request in requests.iter().filter(|request| !image.is_linked(request.group)) {
        let Some((topic, index, _)) = image.partition(request.group) else { continue };
        let log = logs.get(&request.copy.broker).and_then(|logs| logs.get(&request.group));
        // A log that continues from the archive ends with other transactions, which the archive's plan names.
        let log = log.filter(|_| request.restoring.is_none());
        for &(producer, last_serial) in log.iter().flat_map(|log| &log.open) {
            doubts.push(InDoubt {
                producer,
                partition: (topic.name.clone(), index),
                last_serial,
                recovered_ms,
            });
        }
        partitions.insert((topic.name.clone(), index));
    }
    (partitions, doubts)
}

/// The replicas whose disks are not lost.
fn left(image: &MetadataImage, partition: &Partition) -> Vec<Replica> {
    let newest = |r: &Replica| partition.replica_on(r.broker) == Some(*r);
    partition.members().filter(|r| newest(r) && !image.is_lost(r)).collect()
}

/// The logs of the replicas that are `left`, and the lost logs that renewed nodes have kept.
fn candidates<'l>(image: &MetadataImage, left: &[Replica], logs: &'l Logs, group: GroupId) -> Vec<&'l Log> {
    let of_left =
        left.iter().filter_map(|r| logs.get(&r.broker)?.get(&group).filter(|log| log.replica == *r));
    let of_group = logs.values().filter_map(|logs| logs.get(&group));
    let is_kept = |log: &&Log| image.registered(log.replica.broker) && image.is_lost(&log.replica);
    of_left.chain(of_group.filter(is_kept)).collect()
}

/// Chooses the log that the partition continues with. The error says why the partition cannot continue.
fn choose<'l>(
    image: &MetadataImage,
    left: &[Replica],
    logs: &'l Logs,
    group: GroupId,
    gives_up_damaged: bool,
) -> Result<&'l Log, String> {
    const NOTHING: &str = "no replica is left: if the cluster has a backup, restore the topic under another name; otherwise copy its other \
         partitions, and then delete the topic and create it again";
    // The node of a lost replica may have kept its log.
    let members = image.partition(group).into_iter().flat_map(|(_, _, partition)| partition.members());
    let mut holders = members.map(|r| r.broker).filter(|id| image.registered(*id));
    if let Some(id) = holders.find(|id| !logs.contains_key(id)) {
        return Err(format!(
            "node {id} has a replica and is not responding: start that node, or declare it lost as well"
        ));
    }
    let held = candidates(image, left, logs, group);
    let in_state = |condition| held.iter().find(|log| log.view.condition == condition);
    if let Some(log) = in_state(LogCondition::Stopped) {
        return Err(format!(
            "its replica on node {} is not running yet: try again, and if this persists, see that node's log",
            log.replica.broker
        ));
    }
    let runs = |log: &&&Log| log.view.condition != LogCondition::Quarantined && log.last.is_some();
    // Of two logs with the same last entry, the intact one is better.
    let best =
        held.iter().filter(runs).max_by_key(|log| (log.last, log.view.condition == LogCondition::Whole));
    match (best, in_state(LogCondition::Quarantined)) {
        (None, None) => Err(NOTHING.into()),
        (None, Some(log)) => Err(format!(
            "only the log on node {} is left, and it is corrupt: it is kept, but the partition is not recovered from it",
            log.replica.broker
        )),
        (Some(best), Some(log)) if !gives_up_damaged => Err(format!(
            "the corrupt log on node {} may have more records than the log on node {}: to discard it, add --give-up-damaged",
            log.replica.broker, best.replica.broker
        )),
        (Some(best), _) => {
            let damaged = held.iter().filter(|log| log.view.condition == LogCondition::Quarantined);
            let damaged: Vec<BrokerId> = damaged.map(|log| log.replica.broker).collect();
            let has_majority = |set: &Vec<Replica>| image.is_majority_left(set, &damaged);
            if !best.voters.is_empty() && best.voters.iter().all(has_majority) {
                return Err(
                    "a majority of its voters is left: it will elect a leader without recovery".into()
                );
            }
            Ok(best)
        }
    }
}

#[cfg(test)]
mod tests;
