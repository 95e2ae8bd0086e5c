//! Nodes start on empty mount points while their volumes have most replicas of a partition.

use rand::RngExt;

use super::Run;
use crate::clients::repair;
use crate::mount_points::{UNMOUNTED_FOR, Volume};
use crate::network::MachineId;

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
        let mut volumes = Vec::new();
        for &node in unmounted {
            self.rules.faulty.insert(node);
            volumes.push(Volume::unmount(&mut self.cluster, &self.image, node));
        }
        self.pass(UNMOUNTED_FOR)?;
        volumes.into_iter().try_for_each(|volume| volume.mount(&mut self.cluster, &self.image, &topic))?;
        let serves = |run: &Self, node: &MachineId| run.cluster.machines[node].endpoint().is_some();
        self.wait_until("a node does not serve from its volume", |run| {
            unmounted.iter().all(|node| serves(run, node))
        })
    }
}
