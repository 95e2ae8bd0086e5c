//! How far the cluster is archived, and what to do if it is not.

use std::collections::BTreeSet;

use chronik_admin_types::units::duration;
use chronik_admin_types::v1::{
    Affected, BackupStatus, FindingCode, Following, NodeBackup, RestoreProgress, Severity, StoppedRestore,
    partition_named,
};

use super::health::Findings;
use super::partitions::name;
use crate::{ClusterSnapshot, GapReport};
use chronik_metadata::timelines::Fork;
use chronik_metadata::{Partition, Restoring, Topic};

/// Records should be in the archive after this time, in milliseconds. A slow store may take a few rounds.
const LATE_MS: i64 = 60_000;
/// How long health names a timeline that was left and not abandoned, in milliseconds.
const FORK_NOTICE_MS: i64 = 7 * 24 * 60 * 60 * 1000;

/// Returns how far each node has archived what it leads.
pub fn backup(snapshot: &ClusterSnapshot) -> BackupStatus {
    let node = |id: &i32| {
        let archive = snapshot.reports.get(id).and_then(|known| known.node.archive.as_ref());
        let behind_ms = |since: Option<i64>| since.map_or(0, |since| (snapshot.taken_at_ms - since).max(1));
        NodeBackup {
            node_id: *id,
            store: archive.map(|archive| archive.store.clone()),
            behind_ms: archive
                .filter(|archive| !archive.is_paused)
                .map(|archive| (archive.unlisted > 0, behind_ms(archive.behind_since_ms)))
                .and_then(|(is_listing, ms)| (!is_listing || ms > LATE_MS).then_some(ms)),
            trouble: archive.map(|archive| archive.trouble.clone()).filter(|trouble| !trouble.is_empty()),
        }
    };
    let nodes: Vec<NodeBackup> = snapshot.image.brokers().keys().map(node).collect();
    let each: Option<Vec<i64>> = nodes.iter().map(|node| node.behind_ms).collect();
    let is_restored = |topic: &Topic| topic.partitions.iter().any(|it| loading(snapshot, it).is_some());
    let stopped = |(topic, partition, _, gap): (&Topic, _, _, &GapReport)| StoppedRestore {
        topic: topic.name.clone(),
        partition,
        cause: gap.cause.clone(),
        missing: gap.lost,
    };
    BackupStatus {
        restoring_topics: snapshot
            .image
            .topics()
            .filter(|it| is_restored(it))
            .map(|it| it.name.clone())
            .collect(),
        stopped: gaps(snapshot).map(stopped).collect(),
        incomplete: incomplete_archives(snapshot),
        behind_ms: each.and_then(|each| each.into_iter().max()),
        nodes,
        restoring: restoring(snapshot),
        following: following(snapshot),
    }
}

fn following(snapshot: &ClusterSnapshot) -> Option<Following> {
    let cluster = snapshot.image.following()?.to_owned();
    let followed_ms = |id| snapshot.reports.get(id)?.node.archive.as_ref()?.followed_ms;
    let all: Option<Vec<i64>> = snapshot.image.brokers().keys().map(followed_ms).collect();
    let until_ms = all.and_then(|all| all.into_iter().min());
    let trouble = snapshot.reports.iter().filter_map(|(id, known)| {
        let error = &known.node.archive.as_ref()?.follow_trouble;
        (!error.is_empty()).then(|| format!("node {id}: {error}"))
    });
    let behind_ms = until_ms.map(|until| (snapshot.taken_at_ms - until).max(0));
    Some(Following { cluster, behind_ms, trouble: trouble.collect() })
}

/// The source and the end of a partition that waits for its records.
fn loading<'p>(snapshot: &ClusterSnapshot, partition: &'p Partition) -> Option<(&'p Restoring, i64)> {
    let from = partition.restoring.as_ref()?;
    let end = snapshot.led_group(partition.group).map_or(0, |led| led.group.high_watermark);
    // One that follows has what was there at first, and gets what comes.
    (!from.follows || end < from.end).then_some((from, end))
}

/// The gaps at which partitions wait for the operator.
fn gaps(snapshot: &ClusterSnapshot) -> impl Iterator<Item = (&Topic, i32, &Restoring, &GapReport)> {
    let archives = snapshot.reports.values().filter_map(|known| known.node.archive.as_ref());
    archives.flat_map(|archive| &archive.gaps).filter_map(|gap| {
        let (topic, index, partition) = snapshot.image.partition(gap.group)?;
        let from = partition.restoring.as_ref().filter(|from| from.accepted_below == gap.accepted_below)?;
        Some((topic, index, from, gap))
    })
}

fn restoring(snapshot: &ClusterSnapshot) -> Option<RestoreProgress> {
    let mut all = RestoreProgress::default();
    for partition in snapshot.image.topics().flat_map(|topic| &topic.partitions) {
        let Some((from, end)) = loading(snapshot, partition) else { continue };
        all.partitions += 1;
        all.records += from.end - from.start;
        all.restored += end.clamp(from.start, from.end) - from.start;
    }
    (all.partitions > 0).then_some(all)
}

/// Adds what keeps records out of the archive, and partitions that wait for records from there.
pub(super) fn about_the_archive(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    about_losses(findings, snapshot);
    about_timelines(findings, snapshot);
    about_fences(findings, snapshot);
    let versioned =
        snapshot.reports.values().filter_map(|known| known.node.archive.as_ref()).find(|it| it.is_versioned);
    findings.add(
        FindingCode::ArchiveVersioned,
        versioned.map(|archive| Affected::other(&archive.store)).into_iter().collect(),
        |store| format!("versioning is enabled in {store}: deleted data stays there unless a lifecycle rule expires noncurrent versions"),
        "backup status",
    );
    let nodes = backup(snapshot).nodes;
    let is_archived = nodes.iter().any(|node| node.store.is_some());
    let problem = |node: &NodeBackup| match (&node.store, node.behind_ms, &node.trouble) {
        (None, ..) if is_archived && snapshot.reports.contains_key(&node.node_id) => {
            Some("it has no object store, but other nodes do".to_owned())
        }
        (_, Some(behind), Some(trouble)) if behind == 0 || behind > LATE_MS => Some(trouble.clone()),
        (_, Some(behind), None) if behind > LATE_MS => {
            Some(format!("backup lag is {}", duration(behind.unsigned_abs() / 1000)))
        }
        _ => None,
    };
    let behind = nodes.iter().filter_map(|node| Some(Affected::node(node.node_id).with(problem(node)?)));
    findings.add(
        FindingCode::ArchiveBehind,
        behind.collect(),
        |n| format!("{n} behind with archiving: retention is paused there until the archive catches up"),
        "backup status",
    );
    let partitions = snapshot.image.topics().filter(|topic| findings.sees(&topic.name)).flat_map(|topic| {
        let waits = |from: &Restoring| !from.follows || snapshot.image.following().is_none();
        let restoring = (0..)
            .zip(&topic.partitions)
            .filter(move |(_, partition)| partition.restoring.as_ref().is_some_and(&waits));
        restoring.map(|(index, _)| Affected::partition(&topic.name, index))
    });
    let partitions = partitions.collect();
    findings.add(
        FindingCode::Restoring,
        partitions,
        |n| format!("{n} being restored from the archive: clients wait until the restore completes"),
        "backup status",
    );
    // The later gaps of a standby may be late objects. They count once its lag has grown.
    let stopped =
        gaps(snapshot).filter(|(topic, _, from, gap)| gap.end < from.end && findings.sees(&topic.name));
    let stopped = stopped.map(|(topic, index, ..)| Affected::partition(&topic.name, index)).collect();
    findings.add(
        FindingCode::RestoreStopped,
        stopped,
        |n| format!("the restore of {n} has stopped at a gap in the archive: repair it, or repeat the restore with --accept-loss"),
        "backup status",
    );
    about_the_standby(findings, snapshot);
}

/// Adds that this is a standby, as a warning if an error has stopped it.
fn about_the_standby(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let Some(cluster) = snapshot.image.following() else { return };
    let mut archives = snapshot.reports.values().filter_map(|known| known.node.archive.as_ref());
    let stopped = archives.find(|archive| {
        !archive.follow_trouble.is_empty()
            && (archive.has_exposure
                || archive.followed_ms.is_none_or(|ms| snapshot.taken_at_ms - ms > LATE_MS))
    });
    let is_restricted = findings.is_restricted();
    findings.add(
        (FindingCode::Standby, if stopped.is_some() { Severity::Warning } else { Severity::Info }),
        vec![Affected::other(format!("cluster {cluster}"))],
        |other| match stopped {
            Some(_) if is_restricted => {
                format!("this standby of {other} has a problem: ask an administrator")
            }
            Some(archive) => format!("this standby of {other} has a problem: {}", archive.follow_trouble),
            None => format!("this is the standby of {other}: writes are rejected until it is promoted"),
        },
        "backup status",
    );
}

/// Adds the nodes that wait for a new timeline, and the timelines that the cluster has left without the operator.
fn about_timelines(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let timelines = snapshot.image.timelines();
    let archives = snapshot.reports.iter().filter_map(|(id, known)| Some((id, known.node.archive.as_ref()?)));
    let paused: Vec<_> = archives.filter(|(_, archive)| archive.is_paused).collect();
    findings.add(
        (
            FindingCode::ArchivePaused,
            if timelines.fork() == Some(Fork::Clone) { Severity::Info } else { Severity::Warning },
        ),
        paused.iter().map(|(id, _)| Affected::node(**id)).collect(),
        |_| paused.first().map_or_default(|(_, archive)| archive.trouble.clone()),
        "backup status",
    );
    let left = timelines.earlier().iter().rfind(|earlier| {
        earlier.ended_ms.is_none()
            && snapshot.image.owns_timeline(&earlier.name)
            && snapshot.taken_at_ms < earlier.at_ms + FORK_NOTICE_MS
    });
    findings.add(
        FindingCode::ArchiveForked,
        left.map(|earlier| Affected::other(&earlier.name)).into_iter().collect(),
        |name| {
            format!(
                "the archive continues in a new timeline, and the earlier one is kept: if no cluster needs it, \
                 run chronikctl backup abandon {name}"
            )
        },
        "backup list",
    );
}

/// Adds the promoted standbys because of which the cluster rejects records.
fn about_fences(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let recorded = snapshot.image.timelines().fences().iter().map(|fence| &fence.standby);
    let archives = snapshot.reports.values().filter_map(|known| known.node.archive.as_ref());
    let standbys: BTreeSet<_> = recorded.chain(archives.flat_map(|archive| &archive.fenced_by)).collect();
    findings.add(
        FindingCode::Fenced,
        standbys.into_iter().map(|standby| Affected::other(format!("cluster {standby}"))).collect(),
        |_| {
            "this cluster rejects records, because its standby was promoted: send the clients there, or run \
             chronikctl backup unfence if this cluster is to continue"
                .to_owned()
        },
        "backup list",
    );
}

/// The partitions of which the store has lost the only copy of some records.
pub fn incomplete_archives(snapshot: &ClusterSnapshot) -> Vec<String> {
    let archives = snapshot.reports.values().filter_map(|known| known.node.archive.as_ref());
    let groups = archives.flat_map(|archive| &archive.incomplete);
    let partitions = groups.filter_map(|group| snapshot.image.partition(*group));
    partitions.map(|(topic, index, _)| name(&topic.name, index)).collect()
}

/// Adds the partitions of which the store has lost records, and the nodes that use another store.
fn about_losses(findings: &mut Findings, snapshot: &ClusterSnapshot) {
    let archives =
        || snapshot.reports.iter().filter_map(|(id, known)| Some((*id, known.node.archive.as_ref()?)));
    let mut incomplete = incomplete_archives(snapshot);
    incomplete.retain(|name| partition_named(name).is_some_and(|(topic, _)| findings.sees(topic)));
    findings.add(
        FindingCode::ArchiveIncomplete,
        incomplete.into_iter().map(Affected::other).collect(),
        |n| format!("records of {n} are missing from the object store, which had the only copy: consumers stop at the gap"),
        "backup verify",
    );
    let foreign: Vec<_> =
        archives().filter(|(_, archive)| archive.is_foreign).map(|(id, _)| Affected::node(id)).collect();
    if !foreign.is_empty() {
        findings.add(
            FindingCode::ArchiveSplit,
            foreign,
            |n| format!("the object store of {n} is not this cluster's archive: backup and retention are paused there"),
            "backup status",
        );
        return;
    }
    let stores: Vec<_> =
        archives().map(|(id, archive)| (id, &archive.store_ids)).filter(|(_, ids)| !ids.is_empty()).collect();
    let is_same = |one: &[String], other: &[String]| one.iter().any(|id| other.contains(id));
    let usual = stores
        .iter()
        .rev()
        .max_by_key(|(_, one)| stores.iter().filter(|(_, other)| is_same(one, other)).count());
    let apart = stores.iter().filter(|(_, ids)| usual.is_some_and(|(_, usual)| !is_same(ids, usual)));
    findings.add(
        FindingCode::ArchiveSplit,
        apart.map(|(id, _)| Affected::node(*id)).collect(),
        |n| {
            format!(
                "the object store of {n} differs from that of the other nodes: no store has a complete backup"
            )
        },
        "backup status",
    );
}
