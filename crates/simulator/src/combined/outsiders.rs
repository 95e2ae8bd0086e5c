//! Starts nodes that the cluster must keep out: stray ones with an empty disk, and outdated ones with an old disk.
//!
//! One runs at a time, on a machine of its own. None may serve, and a stray node may get no identity, without which
//! it opens no stream. The workloads find anything that they destroy.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::identity::DataDir;
use chronik_config::{Formation, NodeConfig, Seed};
use chronik_wal::disk::MemoryDisk;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::activity;
use crate::cluster::{Cluster, STEP};
use crate::damage::DATA_DIR;
use crate::dns::RAFT_PORT;
use crate::machine::Machine;
use crate::nemesis::{directory_of, is_known_to_be_outdated};
use crate::network::MachineId;
use crate::parts::{Part, Parts};
use crate::settings::Settings;

/// The number of the first outsider's machine. No member has such an address.
const FIRST_MACHINE: MachineId = 100_000;
/// An id that no member gets.
const UNINVITED_ID: MachineId = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// It has a new id, and the members as its seeds.
    Uninvited,
    /// It has the id of a member that is down, at another address.
    OtherAddress,
    /// It has a copy of the configuration of a member that is down, and so advertises that member's addresses.
    CopiedFile,
    /// It has the disk of a removed node.
    Removed,
    /// It has an old copy of a member's disk.
    OldCopy,
}

impl Kind {
    const ALL: [Self; 5] =
        [Self::Uninvited, Self::OtherAddress, Self::CopiedFile, Self::Removed, Self::OldCopy];

    fn part(self) -> Part {
        match self {
            Self::Uninvited | Self::OtherAddress | Self::CopiedFile => Part::StrayNodes,
            Self::Removed | Self::OldCopy => Part::OutdatedNodes,
        }
    }
}

pub struct Outsiders {
    kinds: Vec<Kind>,
    /// Whether a member may forget what it knew of the others' disks. It could then form a majority with an old copy.
    loses_disks: bool,
    running: Option<(Kind, Machine)>,
    /// When the current outsider ends, or the next one starts.
    next: Duration,
    /// An earlier state of a member's disk.
    copy: Option<(MachineId, MemoryDisk)>,
    started: MachineId,
    random: StdRng,
}

impl Outsiders {
    pub fn new(parts: &Parts, seed: u64) -> Self {
        Self {
            kinds: Kind::ALL.into_iter().filter(|kind| parts.has(kind.part())).collect(),
            loses_disks: parts.has_any(&[Part::DamagedDisks, Part::LostDisks]),
            running: None,
            next: Duration::ZERO,
            copy: None,
            started: 0,
            random: StdRng::seed_from_u64(seed),
        }
    }

    /// Runs the current outsider for a step, and replaces it from time to time.
    pub fn act(&mut self, cluster: &mut Cluster) {
        if let Some((_, machine)) = &mut self.running {
            machine.run(cluster.now, STEP);
            if machine.endpoint().is_some() {
                self.end(cluster);
            }
        }
        if self.kinds.is_empty() || cluster.now < self.next {
            return;
        }
        self.next = cluster.now + Duration::from_millis(self.random.random_range(2_000..12_000));
        if self.running.is_some() {
            self.end(cluster);
        } else if let Some(&kind) = self.kinds.choose(&mut self.random) {
            self.running = self.start(cluster, kind).map(|machine| (kind, machine));
        }
    }

    /// Ends the current outsider, and forgets the copy. A rollback could make that valid again.
    pub fn withdraw(&mut self, cluster: &mut Cluster) {
        self.end(cluster);
        self.copy = None;
    }

    fn end(&mut self, cluster: &mut Cluster) {
        let Some((kind, mut machine)) = self.running.take() else { return };
        let id = machine.config().node_id;
        let identity = DataDir::new(Arc::new(machine.disk()), Path::new(DATA_DIR)).identity(id);
        if machine.endpoint().is_some() {
            cluster.findings.push(format!("An outsider ({kind:?}) serves as node {id}."));
        } else if kind.part() == Part::StrayNodes && !matches!(identity, Ok(None)) {
            cluster.findings.push(format!("An outsider ({kind:?}) was admitted as node {id}."));
        }
        cluster.trace.line(cluster.now, format_args!("the outsider with the id {id} is switched off"));
        machine.cut_power();
    }

    fn start(&mut self, cluster: &mut Cluster, kind: Kind) -> Option<Machine> {
        let serving = cluster.machines.values().filter(|it| it.endpoint().is_some() && it.has_sound_disk());
        let member = *serving.map(|it| it.id).collect::<Vec<_>>().choose(&mut self.random)?;
        let (id, disk) = match kind {
            Kind::Uninvited => (UNINVITED_ID, None),
            Kind::OtherAddress | Kind::CopiedFile => {
                let original = cluster.machines.get_mut(&member)?;
                original.kill();
                original.start_at(self.next);
                (member, None)
            }
            Kind::Removed => {
                let removed = cluster.machines.values().filter(|it| has_retired_directory(it));
                let removed = *removed.collect::<Vec<_>>().choose(&mut self.random)?;
                (removed.id, Some(removed.disk()))
            }
            Kind::OldCopy => self.old_copy(cluster, member).map(|(id, disk)| (id, Some(disk)))?,
        };
        let config = configuration(cluster, id, kind);
        self.started += 1;
        let mut machine =
            Machine::new(FIRST_MACHINE + self.started, config, cluster.network.clone(), self.random.random());
        machine.store.clone_from(&cluster.machines[&member].store);
        machine.update_addresses();
        if kind == Kind::CopiedFile {
            machine.config_mut().advertise = cluster.machines[&member].config().advertise.clone();
        }
        if let Some(disk) = disk {
            machine.insert_disk(disk);
        }
        machine.start();
        cluster.trace.line(cluster.now, format_args!("an outsider ({kind:?}) starts with the id {id}"));
        activity::note(kind.part());
        Some(machine)
    }

    /// Returns the copy once the members can recognise it as outdated. Without one, copies the disk of `member`.
    fn old_copy(&mut self, cluster: &Cluster, member: MachineId) -> Option<(MachineId, MemoryDisk)> {
        let (id, disk) =
            self.copy.get_or_insert_with(|| (member, cluster.machines[&member].disk().crash(|| false)));
        let original =
            cluster.machines.get(&*id).filter(|it| it.endpoint().is_some() && it.has_sound_disk())?;
        let is_replaced = directory_of(disk, *id) != directory_of(&original.disk(), *id);
        let is_outdated = is_replaced || (!self.loses_disks && is_known_to_be_outdated(cluster, *id, disk));
        self.copy.take_if(|_| is_outdated)
    }
}

/// Whether the machine still has the data directory that the cluster has retired. Faults also hit retired machines, and
/// with an empty disk and the join secret, a removed node may join again.
fn has_retired_directory(machine: &Machine) -> bool {
    machine.is_retired && machine.has_sound_disk() && directory_of(&machine.disk(), machine.id).is_some()
}

/// An outdated node has the members' join secret, and a stray one has none.
fn configuration(cluster: &Cluster, id: MachineId, kind: Kind) -> NodeConfig {
    let mut settings: Settings = cluster.settings.clone();
    settings.admits_new_nodes &= kind.part() == Part::OutdatedNodes;
    settings.variables.insert(0, ("CHRONIK_REBUILD_AT_NEW_ADDRESS", "false".into()));
    let others = cluster.members().into_iter().filter(|member| *member != id);
    let seeds = others.map(|id| Seed { id, address: cluster.network.dns().address(id, RAFT_PORT) });
    cluster.configuration(&settings, id, Formation::Seeds(seeds.collect()))
}

#[cfg(test)]
mod tests {
    use chronik_cluster::identity::Identity;
    use chronik_metadata::LEVELS;
    use chronik_wal::disk::Disk;
    use uuid::Uuid;

    use super::*;
    use crate::network::Network;

    #[test]
    fn a_removed_node_that_has_lost_its_disk_is_no_outsider() {
        let identity = Identity {
            cluster_id: "cluster".into(),
            node_id: 3,
            incarnation: 1,
            metadata_incarnation: None,
            directory_id: Uuid::from_u128(3),
            registered: true,
            founders: Vec::new(),
            founding_level: LEVELS.newest,
            snapshot_mark: None,
        };
        let disk = MemoryDisk::default();
        disk.create_dir(Path::new(DATA_DIR)).unwrap();
        DataDir::new(Arc::new(disk.clone()), Path::new(DATA_DIR)).store(&identity).unwrap();
        let config = Settings::default().configuration(3, Formation::Standalone, None, false);
        let mut machine = Machine::new(3, config, Network::new(1), 1);
        machine.insert_disk(disk);
        assert!(!has_retired_directory(&machine));
        machine.is_retired = true;
        assert!(has_retired_directory(&machine));
        machine.lose_disk();
        assert!(!has_retired_directory(&machine));
    }
}
