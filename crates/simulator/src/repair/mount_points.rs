//! Nodes start on empty mount points while their volumes have most replicas of a partition.

use std::time::Duration;

use rand::RngExt;

use super::Run;
use crate::clients::repair;
use crate::network::MachineId;

/// How long the volumes are missing. An empty directory that is admitted registers within a few seconds.
const UNMOUNTED_FOR: Duration = Duration::from_secs(15);

impl Run {
    /// Unmounts the only replica of a new topic or, if the metadata can spare two nodes, two of its three replicas. The
    /// nodes must serve from their volumes afterwards.
    pub(super) fn start_on_empty_mount_points(&mut self) -> Result<(), String> {
        // The audit has stopped all clients.
        let observer = self.operator();
        self.clients.keep(repair::observe(observer, self.observations.clone()));
        let members = self.shuffled_members();
        let is_pair = self.newest().metadata_voters.len() >= 5 && self.random.random();
        let (replicas, unmounted) =
            if is_pair { (&members[..3], &members[..2]) } else { (&members[..1], &members[..1]) };
        let topic = self.create_topic(Some(replicas.to_vec()))?;
        self.wait_until("a healthy cluster has not created a topic", |run| {
            run.image.topic(&topic).is_some()
        })?;
        self.cluster
            .trace
            .line(self.cluster.now, format_args!("nodes {unmounted:?} start on empty mount points"));

        let mut volumes = Vec::new();
        for &node in unmounted {
            self.rules.faulty.insert(node);
            let (directory, back) =
                (self.image.brokers()[&node].directory_id, self.cluster.now + Duration::from_secs(3));
            self.machine(node).kill();
            volumes.push((node, directory, self.machine(node).disk()));
            self.cluster.replace_disk(node, back);
        }
        self.pass(UNMOUNTED_FOR)?;
        for (node, directory, volume) in volumes {
            if self.image.is_retired(&directory) {
                return Err(format!(
                    "an empty directory has replaced that of node {node}, which {topic} needs"
                ));
            }
            self.machine(node).insert_disk(volume);
            self.machine(node).start();
        }
        let serves = |run: &Self, node: &MachineId| run.cluster.machines[node].endpoint().is_some();
        self.wait_until("a node does not serve from its volume", |run| {
            unmounted.iter().all(|node| serves(run, node))
        })
    }
}
