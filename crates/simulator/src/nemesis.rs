//! Injects faults: one or several at a time, and never more than the cluster promises to survive.
//!
//! The promise: what was acknowledged is on the disks of a majority. So any number of processes may die and all power may fail,
//! but only one disk may lose what was synced to it, as often as it likes. Once that disk is replaced and the cluster says that it is
//! healthy again, it may be another one. Only [`Nemesis::lose_two_disks`] breaks more.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::identity::DataDir;
use chronik_wal::disk::{Access, Disk, MemoryDisk};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::cluster::Cluster;
use crate::damage::{DATA_DIR, Damage, Region, WAL_DIR, add_leftovers, read_wal, segments, wal_files};
use crate::dns::{Dns, RAFT_PORT, WAL_PORT};
use crate::drive::STALLED;
use crate::machine::Machine;
use crate::network::{Delays, Direction, Flow, MachineId, Network};
use crate::parts::{Part, Parts};
use crate::{activity, volumes};

/// The kinds of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub enum Fault {
    /// A process is killed.
    Kill,
    /// All processes are killed at once.
    KillAll,
    /// A machine loses its power.
    PowerCut,
    /// All machines lose their power at once.
    PowerCutEverywhere,
    /// All disks stall, and all machines lose their power before the disks have caught up.
    PowerCutAfterStall,
    /// A process is stopped and started again, as in an upgrade.
    Restart,
    /// A node that ran an older version is stopped and started again with the newest one.
    Upgrade,
    /// A process stands still.
    Freeze,
    /// A machine is cut off from all others.
    Isolate,
    /// Two machines do not reach each other, but both reach the others.
    CutBetweenTwo,
    /// A machine hears the others, and they do not hear it; or the other way around.
    CutOneWay,
    /// The packets of one port are dropped between a machine and all others, in some directions.
    CutPort,
    /// The same between two machines.
    CutPortBetweenTwo,
    /// The machines are in two groups that do not reach each other.
    Split,
    /// The network is slow, and loses packets.
    SlowNetwork,
    /// The date of a machine jumps.
    DateJumps,
    /// The clock of a machine runs too fast or too slowly.
    ClockDrifts,
    /// A disk rejects all writes from some moment on, until the process is started again.
    DiskFails,
    /// Every flush of a disk takes long.
    SlowDisk,
    /// No flush of a disk ends.
    DiskStalls,
    /// Another process fills a disk, or nearly.
    DiskIsFull,
    /// One of two volumes is dead, hung, full, read-only or unmounted.
    VolumeFails,
    /// A sector of a disk is corrupt, or holds what belongs elsewhere.
    DiskRots,
    /// A WAL file or segment is removed, shortened, zeroed or corrupted, while the node runs or after it is killed.
    FileIsDamaged,
    /// A snapshot of a disk is taken, or the machine comes back with the last one.
    DiskIsRestored,
    /// A machine comes back with an empty disk.
    DiskIsLost,
    /// Another node joins the cluster.
    Join,
    /// A machine comes back with its disk at another address.
    AddressChanges,
    /// All machines come back with their disks at other addresses.
    AllAddressesChange,
    /// Two machines come back with their disks, each at the address of the other.
    AddressesSwap,
    /// Name lookups fail on one machine, or on all.
    DnsFails,
    /// The cluster's name keeps some of its records, and gets no new ones.
    DnsIsOutdated,
    /// A process is killed, and starts with files that it had deleted, as after a copy in two passes.
    LeftoverFiles,
    /// Bits flip in the messages between a node and the others.
    CorruptMessages,
}

impl Fault {
    /// The part of a combined run that has this fault.
    pub fn part(self) -> Part {
        match self {
            Self::Kill | Self::KillAll => Part::Crashes,
            Self::PowerCut | Self::PowerCutEverywhere | Self::PowerCutAfterStall => Part::PowerCuts,
            Self::Restart => Part::Restarts,
            Self::Upgrade => Part::Upgrade,
            Self::Freeze => Part::Pauses,
            Self::Isolate
            | Self::CutBetweenTwo
            | Self::CutOneWay
            | Self::CutPort
            | Self::CutPortBetweenTwo
            | Self::Split => Part::NetworkCuts,
            Self::SlowNetwork => Part::SlowNetwork,
            Self::DateJumps => Part::DateJumps,
            Self::ClockDrifts => Part::ClockDrift,
            Self::DiskFails | Self::VolumeFails => Part::FailingDisks,
            Self::SlowDisk | Self::DiskStalls => Part::SlowDisks,
            Self::DiskIsFull => Part::FullDisks,
            Self::DiskRots | Self::FileIsDamaged | Self::DiskIsRestored => Part::DamagedDisks,
            Self::DiskIsLost => Part::LostDisks,
            Self::Join => Part::Joins,
            Self::AddressChanges | Self::AllAddressesChange | Self::AddressesSwap => Part::AddressChanges,
            Self::DnsFails | Self::DnsIsOutdated => Part::DnsFaults,
            Self::LeftoverFiles => Part::LeftoverFiles,
            Self::CorruptMessages => Part::CorruptMessages,
        }
    }

    /// Whether something that was synced is lost.
    fn loses_synced_data(self) -> bool {
        self.damages_disk() || self == Self::DiskIsLost
    }

    /// Whether the node continues with a disk that has lost something. Sparing [`Self::DiskRots`] spares all of these.
    fn damages_disk(self) -> bool {
        matches!(self, Self::DiskRots | Self::FileIsDamaged | Self::DiskIsRestored)
    }
}

const FAULTS: [(Fault, u32); 33] = [
    (Fault::Kill, 10),
    (Fault::KillAll, 1),
    (Fault::PowerCut, 10),
    (Fault::PowerCutEverywhere, 6),
    (Fault::PowerCutAfterStall, 4),
    (Fault::Restart, 5),
    (Fault::Upgrade, 5),
    (Fault::Freeze, 8),
    (Fault::Isolate, 6),
    (Fault::CutBetweenTwo, 6),
    (Fault::CutOneWay, 6),
    (Fault::CutPort, 6),
    (Fault::CutPortBetweenTwo, 4),
    (Fault::Split, 4),
    (Fault::SlowNetwork, 4),
    (Fault::DateJumps, 2),
    (Fault::ClockDrifts, 2),
    (Fault::DiskFails, 5),
    (Fault::SlowDisk, 4),
    (Fault::DiskStalls, 5),
    (Fault::DiskIsFull, 3),
    (Fault::DiskRots, 4),
    (Fault::FileIsDamaged, 6),
    (Fault::DiskIsRestored, 8),
    (Fault::DiskIsLost, 3),
    (Fault::Join, 2),
    (Fault::AddressChanges, 4),
    (Fault::AllAddressesChange, 2),
    (Fault::AddressesSwap, 2),
    (Fault::DnsFails, 3),
    (Fault::DnsIsOutdated, 2),
    (Fault::LeftoverFiles, 6),
    (Fault::CorruptMessages, 6),
];

/// The bytes that a full disk has left: none, part of the WAL's reserve, or too few for producers.
const FREE_BYTES: [u64; 3] = [0, 256 << 10, 8 << 20];

/// The largest cluster, unless [`Nemesis::limit_to`] sets another.
const MOST_NODES: usize = 6;

/// The fault injector.
pub struct Nemesis {
    random: StdRng,
    /// The average time between two faults.
    pause: Duration,
    next: Duration,
    /// What ends by itself, and when.
    ends: Vec<(Duration, End)>,
    /// The machine with the bad disk: no other loses what was synced.
    unlucky: MachineId,
    /// An earlier state of the bad disk.
    snapshot: Option<MemoryDisk>,
    /// The first pass of a copy of each disk.
    first_passes: BTreeMap<MachineId, MemoryDisk>,
    /// How often each fault was caused.
    caused: BTreeMap<Fault, u64>,
    /// The faults that are drawn, with their weights.
    faults: Vec<(Fault, u32)>,
    most_nodes: usize,
    /// The faults that are not caused if they are drawn.
    pub spared: Vec<Fault>,
    /// The fault that replaces most random ones.
    favoured: Option<Fault>,
}

/// The part of a machine in a connection.
#[derive(Clone, Copy, Debug)]
enum Side {
    Client,
    Server,
}

enum End {
    Thaw(MachineId),
    HealNetwork,
    RepairDns,
    SpeedUpNetwork,
    SpeedUpDisk(MachineId),
    FreeDisk(MachineId),
    RepairVolume(MachineId),
    /// All machines lose their power, for this long.
    CutPower(Duration),
}

impl Nemesis {
    pub fn new(seed: u64, pause: Duration) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let (next, unlucky) = (Duration::from_secs(20), random.random_range(1..=3));
        let caused = BTreeMap::new();
        Self {
            random,
            pause,
            next,
            ends: Vec::new(),
            unlucky,
            snapshot: None,
            first_passes: BTreeMap::new(),
            caused,
            faults: FAULTS.into(),
            most_nodes: MOST_NODES,
            spared: Vec::new(),
            favoured: None,
        }
    }

    /// Draws only the faults of these parts. The `favoured` one replaces three of four.
    pub fn limit_to(&mut self, parts: &Parts, favoured: Option<Fault>, most_nodes: usize) {
        self.faults.extend(parts.has(Part::SecondVolume).then_some((Fault::VolumeFails, 10)));
        self.faults.retain(|(fault, _)| parts.has(fault.part()));
        (self.favoured, self.most_nodes) = (favoured, most_nodes);
    }

    /// Sets the time of the next fault.
    pub fn set_next_fault(&mut self, at: Duration) {
        self.next = at;
    }

    /// Breaks something if it is time to, and repairs what was broken for long enough.
    pub fn act(&mut self, cluster: &mut Cluster) {
        let now = cluster.now;
        for (_, end) in self.ends.extract_if(.., |(at, _)| *at <= now) {
            repair(cluster, end);
        }
        if now >= self.next {
            self.next = now + self.pause.mul_f64(self.random.random_range(0.0..2.0));
            self.break_something(cluster);
        }
    }

    /// Repairs everything, and replaces the bad disk by an empty one.
    pub fn replace_disk(&mut self, cluster: &mut Cluster) {
        cluster.trace.line(cluster.now, format_args!("node {} gets another disk", self.unlucky));
        self.repair_everything(cluster);
        self.snapshot = None;
        if let Some(machine) = cluster.machines.get_mut(&self.unlucky) {
            machine.cut_power();
            cluster.replace_disk(self.unlucky, cluster.now + self.pause);
        }
    }

    /// Repairs everything, and leaves no damage that would show later.
    pub fn withdraw(&mut self, cluster: &mut Cluster) {
        cluster.machines.values().for_each(|machine| machine.fail_disk_after(u64::MAX));
        if cluster.machines.values().all(Machine::has_sound_disk) {
            self.repair_everything(cluster);
        } else {
            self.replace_disk(cluster);
        }
    }

    /// Replaces the disks of two machines at once: whatever had two of its three replicas there has lost its majority.
    pub fn lose_two_disks(&mut self, cluster: &mut Cluster) {
        let lost: Vec<MachineId> = cluster.members().sample(&mut self.random, 2).copied().collect();
        cluster.trace.line(cluster.now, format_args!("nodes {lost:?} lose their disks"));
        for id in &lost {
            cluster.machines.get_mut(id).into_iter().for_each(Machine::cut_power);
        }
        for id in lost {
            *self.caused.entry(Fault::DiskIsLost).or_default() += 1;
            cluster.replace_disk(id, cluster.now + self.pause);
        }
    }

    /// Chooses the machine whose disk may be damaged from now on. The cluster must be healthy.
    pub fn choose_disk(&mut self, cluster: &Cluster) {
        self.unlucky = cluster.members().choose(&mut self.random).copied().unwrap_or(self.unlucky);
        self.snapshot = None;
    }

    /// How often each fault was caused.
    pub fn caused(&self) -> &BTreeMap<Fault, u64> {
        &self.caused
    }

    /// Repairs everything that can be repaired.
    pub fn repair_everything(&mut self, cluster: &mut Cluster) {
        for (_, end) in self.ends.drain(..) {
            repair(cluster, end);
        }
        let now = cluster.now;
        for machine in cluster.machines.values_mut() {
            (machine.drift, machine.date_is_off_by) = (0, 0);
            machine.thaw(now);
            machine.start();
        }
    }

    /// A short time most often, and a long one now and then.
    fn while_(&mut self) -> Duration {
        let longest = [500, 5_000, 60_000][self.random.random_range(0..3)];
        Duration::from_millis(self.random.random_range(0..longest))
    }

    fn break_something(&mut self, cluster: &mut Cluster) {
        let Ok((fault, _)) = self.faults.choose_weighted(&mut self.random, |(_, weight)| *weight) else {
            return;
        };
        let fault = self.favoured.filter(|_| self.random.random_ratio(3, 4)).unwrap_or(*fault);
        let ids: Vec<MachineId> = cluster.machines.keys().copied().collect();
        let (one, other) = (ids[cluster.draw(ids.len())], ids[cluster.draw(ids.len())]);
        let time = self.while_();
        let one = if fault.loses_synced_data() { self.unlucky } else { one };
        let kind = if fault.damages_disk() { Fault::DiskRots } else { fault };
        if self.spared.contains(&kind) || (fault == Fault::Join && cluster.members().len() >= self.most_nodes)
        {
            return;
        }
        let was_old = cluster.machines[&one].config().newest_feature_level.is_some();
        let what = self.cause(cluster, fault, [one, other], time);
        let has_had_effect = match fault {
            // These name what they have changed.
            Fault::FileIsDamaged | Fault::LeftoverFiles => what.contains('[') && !what.contains("[0 files]"),
            Fault::DiskIsRestored => what.contains("[restored]"),
            Fault::Upgrade => was_old,
            _ => true,
        };
        activity::note_if(has_had_effect, fault.part());
    }

    /// Causes a fault of the machine `one` that lasts for `time`. Some faults are between it and the `other`.
    /// Returns the fault in words.
    pub fn cause(
        &mut self,
        cluster: &mut Cluster,
        fault: Fault,
        [one, other]: [MachineId; 2],
        time: Duration,
    ) -> String {
        let (now, ids): (_, Vec<MachineId>) = (cluster.now, cluster.machines.keys().copied().collect());
        let mut details = String::new();
        *self.caused.entry(fault).or_default() += 1;
        let back = now + time;
        let mut on = |ids: &[MachineId], act: &mut dyn FnMut(&mut Machine)| {
            for id in ids {
                if let Some(machine) = cluster.machines.get_mut(id) {
                    act(machine);
                }
            }
        };
        match fault {
            Fault::Kill | Fault::KillAll => {
                let hit = if fault == Fault::Kill { vec![one] } else { ids };
                on(&hit, &mut |machine| {
                    machine.kill();
                    machine.start_at(back);
                });
            }
            Fault::PowerCut | Fault::PowerCutEverywhere => {
                let hit = if fault == Fault::PowerCut { vec![one] } else { ids };
                on(&hit, &mut |machine| {
                    machine.cut_power();
                    machine.start_at(back);
                });
            }
            Fault::PowerCutAfterStall => {
                let millis = self.random.random_range(100..1_000);
                on(&ids, &mut |machine| machine.drive.set_flush_time(STALLED));
                self.ends.push((now + Duration::from_millis(millis), End::CutPower(time)));
            }
            Fault::Restart => on(&[one], &mut |machine| {
                if machine.is_up() {
                    machine.stop();
                    machine.start_at(back);
                }
            }),
            Fault::Upgrade => on(&[one], &mut |machine| {
                if machine.is_up() && machine.upgrade() {
                    machine.stop();
                    machine.start_at(back);
                }
            }),
            Fault::Freeze => {
                on(&[one], &mut |machine| machine.freeze(now));
                self.ends.push((back, End::Thaw(one)));
            }
            Fault::Isolate => {
                for other in ids.iter().filter(|id| **id != one) {
                    cluster.network.cut(one, *other);
                    cluster.network.cut(*other, one);
                }
                self.ends.push((back, End::HealNetwork));
            }
            Fault::CutBetweenTwo => {
                cluster.network.cut(one, other);
                cluster.network.cut(other, one);
                self.ends.push((back, End::HealNetwork));
            }
            Fault::CutOneWay => {
                let inward = self.random.random();
                for other in ids.iter().filter(|id| **id != one) {
                    let (from, to) = if inward { (*other, one) } else { (one, *other) };
                    cluster.network.cut(from, to);
                }
                self.ends.push((back, End::HealNetwork));
            }
            Fault::CutPort | Fault::CutPortBetweenTwo => {
                let peers = if fault == Fault::CutPort { ids } else { vec![other] };
                details = self.cut_port(&cluster.network, one, &peers);
                self.ends.push((back, End::HealNetwork));
            }
            Fault::Split => {
                let (here, there): (Vec<MachineId>, Vec<MachineId>) =
                    ids.into_iter().partition(|_| self.random.random::<bool>());
                for one in here {
                    for other in &there {
                        cluster.network.cut(one, *other);
                        cluster.network.cut(*other, one);
                    }
                }
                self.ends.push((back, End::HealNetwork));
            }
            Fault::SlowNetwork => {
                let millis = |random: &mut StdRng| Duration::from_millis(random.random_range(0..400));
                let (least, jitter) = (millis(&mut self.random), millis(&mut self.random));
                cluster.network.set_delays(Delays { least, jitter, lost: self.random.random_range(0..200) });
                self.ends.push((back, End::SpeedUpNetwork));
            }
            Fault::DateJumps => {
                let by = self.random.random_range(-3_600_000..3_600_000);
                on(&[one], &mut |machine| machine.date_is_off_by = by);
            }
            Fault::ClockDrifts => {
                let by = self.random.random_range(-20_000..20_000);
                on(&[one], &mut |machine| machine.drift = by);
            }
            Fault::SlowDisk => {
                let flush_time = Duration::from_millis(self.random.random_range(20..3_000));
                details = format!(" [{flush_time:?} per flush]");
                on(&[one], &mut |machine| machine.drive.set_flush_time(flush_time));
                self.ends.push((back, End::SpeedUpDisk(one)));
            }
            Fault::DiskStalls => {
                on(&[one], &mut |machine| machine.drive.set_flush_time(STALLED));
                self.ends.push((back, End::SpeedUpDisk(one)));
            }
            Fault::DiskIsFull => {
                let free = FREE_BYTES[self.random.random_range(0..FREE_BYTES.len())];
                details = format!(" [{free} bytes free]");
                on(&[one], &mut |machine| machine.set_free_space(Some(free)));
                self.ends.push((back, End::FreeDisk(one)));
            }
            Fault::VolumeFails => {
                let (dir, fault) = volumes::FAULTS[self.random.random_range(0..volumes::FAULTS.len())];
                details = format!(" [{dir} {fault:?}]");
                on(&[one], &mut |machine| machine.set_faulty_volume(Some((dir, fault))));
                self.ends.push((back, End::RepairVolume(one)));
            }
            Fault::DiskRots => on(&[one], &mut |machine| drop(machine.rot())),
            Fault::FileIsDamaged => details = self.damage_file(cluster, one, back).unwrap_or_default(),
            Fault::DiskIsRestored => {
                details.push_str(self.restore_disk(cluster, one, back).unwrap_or_default());
            }
            Fault::DiskIsLost => {
                on(&[one], &mut Machine::cut_power);
                cluster.replace_disk(one, back);
            }
            Fault::Join => cluster.join(ids.last().map_or(1, |last| last + 1)),
            Fault::AddressChanges => relocate(cluster, &[one], back, |dns| dns.rename(one)),
            Fault::AllAddressesChange => {
                relocate(cluster, &ids, back, |dns| ids.iter().for_each(|id| dns.rename(*id)));
            }
            Fault::AddressesSwap => relocate(cluster, &[one, other], back, |dns| dns.swap(one, other)),
            Fault::DnsFails => {
                cluster.network.dns().fail_on(&if self.random.random() { vec![one] } else { ids });
                self.ends.push((back, End::RepairDns));
            }
            Fault::DnsIsOutdated => {
                cluster.network.dns().freeze_records(|| self.random.random());
                self.ends.push((back, End::RepairDns));
            }
            Fault::LeftoverFiles => details = self.leave_files(cluster, one, back).unwrap_or_default(),
            Fault::CorruptMessages => {
                let bytes = 1 << self.random.random_range(11..17);
                details = format!(" [one bit in {bytes} bytes]");
                cluster.network.corrupt(one, bytes);
                self.ends.push((back, End::HealNetwork));
            }
            Fault::DiskFails => {
                let after = self.random.random_range(0..200);
                on(&[one], &mut |machine| machine.fail_disk_after(after));
            }
        }
        let what = format!("{fault:?}{details} node {one} ({other}) for {time:?}");
        cluster.trace.line(now, format_args!("{what}"));
        what
    }

    /// Makes the first pass of a copy of each disk that has none, and the second pass of this machine's. Returns the
    /// result in words.
    fn leave_files(&mut self, cluster: &mut Cluster, id: MachineId, back: Duration) -> Option<String> {
        for (id, machine) in &cluster.machines {
            self.first_passes.entry(*id).or_insert_with(|| machine.disk().crash(|| false));
        }
        let machine =
            cluster.machines.get_mut(&id).filter(|it| it.endpoint().is_some() && it.has_sound_disk())?;
        let (disk, earlier) = (machine.disk_to_change(), self.first_passes.remove(&id)?);
        machine.start_at(back);
        // The disk may have been replaced or restored since.
        if read_wal(&disk).ok()?.0.lacks(read_wal(&earlier).ok()?.0.position())
            || directory_of(&disk, id) != directory_of(&earlier, id)
        {
            return None;
        }
        let added = add_leftovers(&disk, &earlier).map_err(|reports| {
            cluster.findings.push(format!("Leftover files have changed the logs of node {id}: {reports}."));
        });
        if self.random.random_ratio(2, 3) {
            self.first_passes.insert(id, earlier);
        }
        Some(format!(" [{} files]", added.ok()?))
    }

    /// Damages a file of a node that serves, most often the newest WAL file. Returns the choice in words.
    fn damage_file(&mut self, cluster: &mut Cluster, id: MachineId, back: Duration) -> Option<String> {
        let machine = cluster.machines.get_mut(&id).filter(|machine| machine.endpoint().is_some())?;
        if self.random.random_ratio(2, 3) {
            machine.kill();
            machine.start_at(back);
        }
        let disk = machine.disk_to_damage();
        // After a later power failure the record could be too old to show the loss.
        disk.open(&Path::new(WAL_DIR).join("TAIL"), Access::Write).and_then(|file| file.sync_all()).ok()?;
        let mut files = [segments(&disk), wal_files(&disk)].concat();
        let path = if self.random.random() { files.pop()? } else { files.choose(&mut self.random)?.clone() };
        let damage = *Damage::all(&Region::ALL).choose(&mut self.random)?;
        damage.apply(&disk, &path, self.snapshot.as_slice())?;
        Some(format!(" [{} {damage:?}]", path.display()))
    }

    /// Restores the snapshot if every other member has stored a later position of the node. A majority that knows of
    /// nothing later cannot detect the loss.
    fn restore_disk(&mut self, cluster: &mut Cluster, id: MachineId, back: Duration) -> Option<&'static str> {
        let machine = cluster.machines.get(&id).filter(|machine| machine.endpoint().is_some())?;
        let Some(snapshot) =
            self.snapshot.take().filter(|it| directory_of(it, id) == directory_of(&machine.disk(), id))
        else {
            self.snapshot = Some(machine.disk().crash(|| false));
            return Some(" [snapshot taken]");
        };
        if !is_known_to_be_outdated(cluster, id, &snapshot) {
            self.snapshot = Some(snapshot);
            return None;
        }
        let machine = cluster.machines.get_mut(&id)?;
        machine.cut_power();
        machine.insert_disk(snapshot);
        machine.disk_to_damage();
        machine.start_at(back);
        Some(" [restored]")
    }

    /// Cuts the connections to one port that a machine opens to these peers, or accepts from them, or both.
    /// Returns the choice in words.
    fn cut_port(&mut self, network: &Network, machine: MachineId, peers: &[MachineId]) -> String {
        let port = if self.random.random_ratio(2, 3) { WAL_PORT } else { RAFT_PORT };
        let sides = self.one_or_both([Side::Client, Side::Server]);
        let directions = self.one_or_both([Direction::ToServer, Direction::ToClient]);
        for &peer in peers.iter().filter(|peer| **peer != machine) {
            for side in &sides {
                let (client, server) = match side {
                    Side::Client => (machine, peer),
                    Side::Server => (peer, machine),
                };
                for &direction in &directions {
                    network.cut_flow(Flow { client, server, port, direction });
                }
            }
        }
        format!(" [{port} as {sides:?}, {directions:?}]")
    }

    fn one_or_both<T: Copy>(&mut self, both: [T; 2]) -> Vec<T> {
        both.get(self.random.random_range(0..3)).map_or(both.to_vec(), |one| vec![*one])
    }
}

/// Whether every other member has stored a later position of the node than this snapshot of its disk has.
pub fn is_known_to_be_outdated(cluster: &Cluster, id: MachineId, snapshot: &MemoryDisk) -> bool {
    let number = |path: PathBuf| u64::from_str_radix(&path.file_stem()?.to_string_lossy(), 16).ok();
    let Some(newest) = wal_files(snapshot).pop().and_then(number) else { return false };
    let knows_more = |other: &Machine| {
        let stored = DataDir::new(Arc::new(other.disk().crash(|| false)), Path::new(DATA_DIR));
        let positions = stored.peer_positions().unwrap_or_default();
        positions.get(&id).is_some_and(|position| position.file() > newest)
    };
    cluster.machines.values().filter(|it| it.id != id && !it.is_retired).all(knows_more)
}

/// The id of the node's data directory on this disk.
pub fn directory_of(disk: &MemoryDisk, id: MachineId) -> Option<u128> {
    let identity = DataDir::new(Arc::new(disk.clone()), Path::new(DATA_DIR)).identity(id).ok()??;
    Some(identity.directory_id.as_u128())
}

/// Kills the processes of these machines, changes their addresses, and starts them at `back`.
fn relocate(cluster: &mut Cluster, machines: &[MachineId], back: Duration, change: impl FnOnce(&Dns)) {
    for machine in cluster.machines.values_mut().filter(|machine| machines.contains(&machine.id)) {
        machine.kill();
        machine.start_at(back);
    }
    change(&cluster.network.dns());
    cluster.update_addresses();
}

fn repair(cluster: &mut Cluster, end: End) {
    match end {
        End::Thaw(id) => {
            if let Some(machine) = cluster.machines.get_mut(&id) {
                machine.thaw(cluster.now);
            }
        }
        End::SpeedUpDisk(id) => {
            if let Some(machine) = cluster.machines.get(&id) {
                machine.drive.set_flush_time(Duration::ZERO);
            }
        }
        End::FreeDisk(id) => cluster.machines[&id].set_free_space(None),
        End::RepairVolume(id) => {
            if let Some(machine) = cluster.machines.get_mut(&id) {
                machine.set_faulty_volume(None);
            }
        }
        End::CutPower(time) => {
            for machine in cluster.machines.values_mut() {
                machine.cut_power();
                machine.drive.set_flush_time(Duration::ZERO);
                machine.start_at(cluster.now + time);
            }
        }
        End::RepairDns => cluster.network.dns().repair(),
        End::HealNetwork => cluster.network.heal(),
        End::SpeedUpNetwork => cluster.network.set_delays(Delays::SHORT),
    }
}
