//! Keeps partitions, connections and the coordinators up to date when the metadata or leaderships have changed.

use std::collections::{BTreeMap, BTreeSet};

use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::Node;
use chronik_cluster::MetadataLog;
use chronik_cluster::address_book::{AddressBook, peer_address};
use chronik_metadata::{BrokerId, MetadataImage};
use chronik_node::base::tasks::Task;
use chronik_raft::transport::Peers;

/// Keeps partitions, cached topics and consumer groups up to date with the metadata. Also starts failed replicas again.
pub(super) async fn follow_metadata(node: Node, task: Task, stop: CancellationToken) {
    let mut changes = node.context.metadata.changes();
    let mut before = node.context.metadata.image();
    // How many more passes may look only at what has changed. A full pass also finds logs that belong to no topic. It
    // comes so rarely that it costs each change a fixed amount.
    let mut partial_passes = 0;
    loop {
        changes.mark_unchanged();
        let (image, partitions) = (node.context.metadata.image(), &node.context.partitions);
        let changed =
            image.topics_changed_since(&before).filter(|_| partial_passes > 0 && !partitions.has_failures());
        let is_gone = |id: &Uuid| image.topic_by_id(id).is_none() && !image.deleted_topics().contains_key(id);
        let has_forgotten_topics = if let Some(changed) = &changed {
            partial_passes -= 1;
            partitions.reconcile_changes(&before, &image, changed).await;
            changed.iter().any(is_gone)
        } else {
            partial_passes = 16 + image.partition_count() / 8;
            partitions.reconcile(&image).await;
            before.topics().map(|topic| &topic.id).chain(before.deleted_topics().keys()).any(is_gone)
        };
        node.topics.forget_deleted(changed.as_ref());
        node.consumer_groups.leadership_changed();
        if has_forgotten_topics {
            tokio::spawn(node.consumer_groups.clone().forget_deleted_topics());
        }
        before = image;
        task.succeed();
        tokio::select! {
            () = stop.cancelled() => return,
            changed = changes.changed() => if changed.is_err() { return },
            () = partitions.failing() => partial_passes = 0,
        }
    }
}

/// Keeps the connections to other nodes up to date with the metadata and with announced addresses. This begins before the node is registered: after a restart,
/// the node may know the others only from its own metadata log.
pub(super) async fn follow_members(
    (peers, metadata, addresses): (Peers, MetadataLog, AddressBook),
    task: Task,
) {
    let (mut changes, mut announcements) = (metadata.changes(), addresses.changes());
    let mut expected = BTreeSet::new();
    loop {
        changes.mark_unchanged();
        let image = metadata.image();
        reconcile_peers(&peers, &image, &addresses, &expected);
        expected = image.invited().keys().copied().collect();
        task.succeed();
        tokio::select! {
            changed = changes.changed() => if changed.is_err() { return },
            _ = announcements.changed() => {}
        }
    }
}

/// Connects to all members and to all invited nodes. Disconnects nodes that were removed, and nodes whose invitation was
/// cancelled; the latter were `expected` according to the previous image. The image may be behind: other peers that it does not
/// know are left alone.
fn reconcile_peers(
    peers: &Peers,
    image: &MetadataImage,
    addresses: &AddressBook,
    expected: &BTreeSet<BrokerId>,
) {
    let invited = image.invited().iter().map(|(id, endpoints)| (*id, peer_address(endpoints)));
    let known: BTreeMap<_, _> = invited.chain(addresses.members(image)).collect();
    for (id, address) in &known {
        peers.connect(*id, address);
    }
    let is_known = |id: &BrokerId| known.contains_key(id);
    let is_out = |id: &BrokerId| !is_known(id) && (image.was_removed(*id) || expected.contains(id));
    peers.ids().into_iter().filter(is_out).for_each(|id| peers.disconnect(id));
}

pub(super) async fn follow_leadership(node: Node, task: Task, stop: CancellationToken) {
    while stop.run_until_cancelled(node.context.liveness.changed()).await.is_some() {
        node.consumer_groups.leadership_changed();
        node.transactions.coordinator.follow_leadership();
        task.succeed();
    }
}
