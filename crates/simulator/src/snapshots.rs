//! Snapshots of all disks of a running cluster, and the clusters that start from them.
//!
//! A rollback and a clone differ only in the fate of the original: a rollback destroys it first.

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_broker::{Host, MarkAction, SnapshotUse, mark_snapshot};
use chronik_config::NodeConfig;
use chronik_wal::disk::MemoryDisk;
use tokio::runtime::Builder;

use crate::cluster::Cluster;
use crate::damage::add_leftovers;
use crate::dns::Dns;
use crate::network::MachineId;
use crate::settings::Settings;

/// One snapshot of each member's disk.
pub struct Snapshots {
    /// The times of the snapshots that are not taken yet.
    pending: BTreeMap<MachineId, Duration>,
    machines: Vec<(NodeConfig, MemoryDisk)>,
    /// The host names and the settings of the cluster.
    dns: Dns,
    settings: Settings,
}

impl Snapshots {
    /// Schedules each snapshot at a random time within `spread`. With zero, they are simultaneous.
    pub fn schedule(cluster: &mut Cluster, spread: Duration) -> Self {
        let (dns, settings) = (Dns::default(), cluster.settings.clone());
        dns.copy_names(&cluster.network.dns());
        let members = cluster.members().into_iter();
        let schedule = |id| (id, cluster.now + spread * cluster.draw(1000) as u32 / 1000);
        Self { pending: members.map(schedule).collect(), machines: Vec::new(), dns, settings }
    }

    /// Takes the snapshots that are due, and returns whether all are taken.
    pub fn take_due(&mut self, cluster: &mut Cluster) -> bool {
        while self.pending.values().any(|at| *at <= cluster.now) {
            self.take_next(cluster);
        }
        self.pending.is_empty()
    }

    /// Takes the earliest pending snapshot now. Like a power failure, it keeps any part of the unsynced writes.
    pub fn take_next(&mut self, cluster: &mut Cluster) {
        let Some((&id, _)) = self.pending.iter().min_by_key(|(_, at)| **at) else { return };
        self.pending.remove(&id);
        let (disk, odds) = (cluster.machines[&id].disk(), cluster.draw(3));
        let disk = disk.crash(|| cluster.draw(2) < odds);
        // A fault of a volume is no part of its snapshot.
        if let Some((dir, _)) = cluster.machines[&id].faulty_volume() {
            disk.set_volume(dir.as_ref(), None);
        }
        self.machines.push((cluster.machines[&id].config().clone(), disk));
        cluster.trace.line(cluster.now, format_args!("a snapshot of node {id} is taken"));
    }

    /// Delays the pending snapshots.
    pub fn postpone(&mut self, delay: Duration) {
        self.pending.values_mut().for_each(|at| *at += delay);
    }

    /// Adds the files that the nodes have deleted since the [`first_pass`] of a copy.
    pub fn add_leftovers(&self, first_pass: &BTreeMap<MachineId, MemoryDisk>) -> Result<(), String> {
        for (NodeConfig { node_id, .. }, disk) in &self.machines {
            add_leftovers(disk, &first_pass[node_id]).map_err(|reports| {
                format!("Leftover files have changed the logs of node {node_id}: {reports}.")
            })?;
        }
        Ok(())
    }

    /// Gives an [empty](Cluster::empty) cluster a machine for each snapshot. The machines are off.
    pub fn restore(&self, cluster: &mut Cluster) {
        cluster.network.dns().copy_names(&self.dns);
        cluster.settings = self.settings.clone();
        for (config, disk) in &self.machines {
            cluster.install(config.clone()).insert_disk(disk.kill());
        }
    }
}

/// Copies the durable files of every machine.
pub fn first_pass(cluster: &Cluster) -> BTreeMap<MachineId, MemoryDisk> {
    cluster.machines.iter().map(|(id, machine)| (*id, machine.disk().crash(|| false))).collect()
}

/// Runs `mark-restored` or `mark-cloned` on every machine of a cluster that is off.
pub fn mark(cluster: &mut Cluster, purpose: SnapshotUse) -> Result<(), String> {
    let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
    let runtime = runtime.expect("a runtime without I/O needs nothing of the system");
    let _context = runtime.enter();
    for id in cluster.members() {
        let seed = cluster.draw(usize::MAX) as u64;
        let Some(machine) = cluster.machines.get_mut(&id) else { continue };
        let disk = machine.disk();
        mark_snapshot(
            machine.config(),
            &Host::simulated(disk.clone(), seed),
            purpose,
            &[],
            false,
            MarkAction::Mark,
        )
        .map_err(|error| format!("The snapshot of node {id} cannot be marked: {error}."))?;
        machine.insert_disk(disk.kill());
    }
    Ok(())
}
