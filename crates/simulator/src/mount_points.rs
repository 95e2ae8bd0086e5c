//! A node starts on an empty mount point, while its volume has replicas that a partition needs.

use std::time::Duration;

use chronik_metadata::MetadataImage;
use chronik_wal::disk::MemoryDisk;
use uuid::Uuid;

use crate::cluster::Cluster;
use crate::network::MachineId;

/// How long a volume is missing. An empty directory that is admitted registers within a few seconds.
pub const UNMOUNTED_FOR: Duration = Duration::from_secs(15);
const RESTART_DELAY: Duration = Duration::from_secs(3);

/// A volume that is not mounted.
pub struct Volume {
    node: MachineId,
    directory: Uuid,
    disk: MemoryDisk,
}

impl Volume {
    /// Kills a node, and starts it again without its volume.
    pub fn unmount(cluster: &mut Cluster, image: &MetadataImage, node: MachineId) -> Self {
        cluster.trace.line(cluster.now, format_args!("node {node} starts on an empty mount point"));
        let machine = cluster.machines.get_mut(&node).expect("the node has a machine");
        machine.kill();
        let disk = machine.disk();
        cluster.replace_disk(node, cluster.now + RESTART_DELAY);
        Self { node, directory: image.brokers()[&node].directory_id, disk }
    }

    /// Starts the node with its volume. Fails if the cluster has retired it, although `topic` needs it.
    pub fn mount(self, cluster: &mut Cluster, image: &MetadataImage, topic: &str) -> Result<(), String> {
        let Self { node, directory, disk } = self;
        if image.is_retired(&directory) {
            return Err(format!("an empty directory has replaced that of node {node}, which {topic} needs"));
        }
        let machine = cluster.machines.get_mut(&node).expect("the node has a machine");
        machine.insert_disk(disk);
        machine.start();
        Ok(())
    }
}
