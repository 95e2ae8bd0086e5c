//! `mark-restored` and `mark-cloned`: the operator states that a stopped node's disk was restored from a snapshot.
//!
//! Must never: use the network, or change a log.

use std::fmt::Write as _;

use chronik_cluster::identity::{DataDir, Identity};
use chronik_cluster::snapshots::{MetadataCopy, SnapshotMark, SnapshotUse};
use chronik_config::NodeConfig;
use chronik_metadata::{BrokerId, MIN_SERVING_LEVEL, MetadataImage, TRANSACTION_STATE, listed};
use chronik_raft::METADATA_GROUP;

use super::read_metadata;
use super::revocations::own_timeline;
use crate::startup::host::Host;
use crate::startup::member::configured_peers;
use crate::startup::metadata_recovery::{RecoveryError, check_user};
use crate::startup::storage::{damage_warning, read_wal};
use chronik_node::base::errors;

const ROLLBACK_EFFECT: &str =
    "The cluster loses all records, offsets and changes that none of the snapshots has.\n";
const CLONE_EFFECT: &str = "The clone gets a new cluster id. Its links, its archiving and its following as a standby are paused.\n\
     It gets a new admin key, and has no other API keys or credentials of links. Users keep their passwords.\n";
const SPLIT: &str = "Warning: snapshots of different times can split committed transactions, above all with more nodes than\n\
     replicas. Output is then missing or repeated. Before transactional applications start, run chronikctl health:\n\
     it names the transactional ids, and the offsets from which to repeat. `chronikctl restore --all --at TIME`\n\
     on a new cluster keeps transactions whole, if there is an archive.\n";
const UNDONE: &str = "Warning: revocations and erasures since the snapshots are undone. Revoked keys, old passwords and\n\
     deleted ACLs are valid again, and erased records are back. Repeat those changes before clients connect.\n";
const REPEATED: &str = "The cluster reads the later revocations and erasures from its archive, and repeats them before it serves.\n\
     Revoked keys stay revoked, users and ACLs are as last archived, and purged topics are erased again.\n\
     To undo those changes too, or if the archive is lost, add --ignore-archive.\n";

/// What [`mark_snapshot`] does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MarkAction {
    /// Only describes the snapshot and the consequences.
    Preview,
    /// Accepts the loss, and marks the data directory.
    Mark,
    /// Removes the mark.
    Cancel,
}

/// Marks the data directory of a stopped node, so that its next start continues from the snapshots of all nodes but the
/// `lost` ones. With `ignores_archive`, a rollback repeats no revocation or erasure. Returns the text to show to the operator.
///
/// # Errors
/// Nothing was changed.
pub fn mark_snapshot(
    config: &NodeConfig,
    host: &Host,
    purpose: SnapshotUse,
    lost: &[BrokerId],
    ignores_archive: bool,
    action: MarkAction,
) -> Result<String, RecoveryError> {
    let data_dir = DataDir::new(host.wal.disk.clone(), &config.data_dir);
    let identity = data_dir
        .identity(config.node_id)?
        .ok_or_else(|| RecoveryError::NoMetadata(config.data_dir.clone()))?;
    if host.keeps_state_files {
        check_user(&config.data_dir.join("identity.json"))?;
    }
    // The WAL's lock keeps the node from running meanwhile.
    let (wal, recovered) = read_wal(config, host.wal.clone())?;
    let copy = read_metadata(&wal, recovered.app_states.get(&METADATA_GROUP), &identity);
    let mut summary = describe(config, &identity, &copy);
    let image = copy.as_ref().ok().map(|copy| &*copy.image);
    let earlier = identity.snapshot_mark.clone();
    // This node has recovered the metadata, and was stopped before it removed its mark.
    let recovery = image.and_then(MetadataImage::snapshot_recovery).zip(earlier.as_ref());
    if recovery.is_some_and(|(recovery, mark)| recovery.incarnation(&mark.id).is_some()) {
        if action == MarkAction::Cancel || earlier.as_ref().is_some_and(|mark| mark.purpose != purpose) {
            return Err(RecoveryError::Refused(
                "the recovery has begun: start all nodes to finish it".into(),
            ));
        }
    } else if action == MarkAction::Cancel {
        data_dir.store(&Identity { snapshot_mark: None, ..identity })?;
        wal.close()?;
        return Ok(summary + "The data directory is not marked any more.\n");
    }
    check(config, image, purpose, lost).map_err(RecoveryError::Refused)?;
    summary += &consequences(image, purpose, lost);
    let has_archive =
        image.map_or(config.object_store.is_some(), |image| own_timeline(config, image).is_some());
    summary +=
        if purpose == SnapshotUse::Rollback && has_archive && !ignores_archive { REPEATED } else { UNDONE };
    summary += &damage_warning(&recovered.corruptions);
    if action == MarkAction::Mark {
        // The other nodes may have recovered with the earlier mark already.
        let id = earlier.filter(|mark| mark.purpose == purpose).map_or_else(&*host.new_id, |mark| mark.id);
        let snapshot_mark =
            Some(SnapshotMark { id, purpose, lost: lost.iter().copied().collect(), ignores_archive });
        data_dir.store(&Identity { snapshot_mark, ..identity })?;
        summary += "The data directory is marked. Do the same on every other node, and start all nodes.\n";
    } else {
        summary += "Nothing was changed. To continue, add --accept-loss.\n";
    }
    wal.close()?;
    Ok(summary)
}

fn describe(config: &NodeConfig, identity: &Identity, copy: &std::io::Result<MetadataCopy>) -> String {
    let metadata = match copy {
        Ok(MetadataCopy { last: (term, index), image }) => format!(
            "the metadata up to entry {index} of term {term}: {} topics and {} partitions on nodes {}",
            image.topic_count(),
            image.partition_count(),
            listed(&image.brokers().keys().copied().collect::<Vec<_>>())
        ),
        Err(error) => format!("no usable metadata, so another node must have it: {error}"),
    };
    let Identity { cluster_id, node_id, .. } = identity;
    format!("Cluster: {cluster_id}, in {}\nNode {node_id} has {metadata}.\n", config.data_dir.display())
}

fn consequences(image: Option<&MetadataImage>, purpose: SnapshotUse, lost: &[BrokerId]) -> String {
    let mut text = if purpose == SnapshotUse::Clone { CLONE_EFFECT } else { ROLLBACK_EFFECT }.to_owned();
    if !lost.is_empty() {
        let _ = writeln!(
            text,
            "These nodes are removed, with the records that only they have: {}.",
            listed(lost)
        );
        if let Some(partitions) = image.and_then(|image| errors::listed(only_on(image, lost))) {
            let _ = writeln!(
                text,
                "Warning: in this snapshot, no other node has these partitions, so they begin empty: {partitions}."
            );
        }
    }
    if image.is_some_and(|image| image.level() < MIN_SERVING_LEVEL) {
        let _ = writeln!(
            text,
            "The feature level rises to {MIN_SERVING_LEVEL}, which older versions cannot run."
        );
    }
    if image.is_none_or(|image| image.topic(TRANSACTION_STATE).is_some()) {
        text += SPLIT;
    }
    text
}

/// The partitions that have all their replicas on these nodes.
fn only_on(image: &MetadataImage, nodes: &[BrokerId]) -> Vec<String> {
    let partitions = image.topics().flat_map(|topic| {
        topic.partitions.iter().enumerate().map(move |(index, partition)| (topic, index, partition))
    });
    partitions
        .filter(|(_, _, partition)| partition.members().all(|replica| nodes.contains(&replica.broker)))
        .map(|(topic, index, _)| format!("{}-{index}", topic.name))
        .collect()
}

fn check(
    config: &NodeConfig,
    image: Option<&MetadataImage>,
    purpose: SnapshotUse,
    lost: &[BrokerId],
) -> Result<(), String> {
    let me = config.node_id;
    if lost.contains(&me) {
        return Err(format!("node {me} is this node, so it is not lost"));
    }
    let originals =
        image.filter(|_| purpose == SnapshotUse::Clone).into_iter().flat_map(|it| it.brokers().values());
    let originals: Vec<String> = originals.map(|broker| broker.endpoints.raft.to_string()).collect();
    // A clone that keeps its own address is in a network of its own.
    let has_moved = !originals.contains(&config.advertise.raft.to_string());
    match configured_peers(config).into_iter().find(|(_, peer)| has_moved && originals.contains(&peer.raft)) {
        Some((id, peer)) => Err(format!(
            "the configuration has node {id} at {}, an address of the original: give it the clone's address",
            peer.raft
        )),
        None => Ok(()),
    }
}
