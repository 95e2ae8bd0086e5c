//! The faults of a repair run. Each episode begins with a cluster at rest.

use std::time::Duration;

use rand::RngExt;
use rand::seq::SliceRandom;

use super::rules::partitions;
use super::{AFTER, Run, SLOTS};
use crate::machine::Machine;
use crate::nemesis::{Fault, Nemesis};
use crate::network::MachineId;

/// A simulated disk is vast, so this is far beyond `repair_disk_percent`. The node still accepts records.
const LITTLE_SPACE: u64 = 256 << 20;
const SLOW_FLUSH: Duration = Duration::from_secs(2);
/// The faults that make the controller move replicas for another reason.
const SPARED: [Fault; 4] = [Fault::DiskRots, Fault::DiskFails, Fault::DiskIsLost, Fault::Join];

#[derive(Debug, Clone, Copy)]
pub enum Episode {
    /// A node fails, and another one as soon as the first is rebuilt.
    Failures,
    /// A node fails repeatedly, and is never up for the repair time.
    Flapping,
    /// Two nodes fail together. Nothing moves if they are a whole rack, or over a third of the nodes.
    Outage,
    /// Every node is cut off from another, so the metadata leader cannot hand over to one that reaches all.
    CutLink,
    /// A node fails while the disk of another is slow.
    SlowDisk,
    /// A disk fills up, and then another node fails.
    FillingDisk,
    /// A node returns at about the start of its rebuild.
    EarlyReturn,
    /// Random faults hit a rebuild in progress.
    Turmoil,
}

pub const EPISODES: [Episode; 8] = [
    Episode::Failures,
    Episode::Flapping,
    Episode::Outage,
    Episode::CutLink,
    Episode::SlowDisk,
    Episode::FillingDisk,
    Episode::EarlyReturn,
    Episode::Turmoil,
];

impl Run {
    pub(super) fn play(&mut self, episode: Episode) -> Result<(), String> {
        let mut nodes = self.cluster.members();
        nodes.shuffle(&mut self.random);
        nodes.retain(|node| {
            partitions(&self.image).any(|(_, p)| p.replicas.iter().any(|r| r.broker == *node))
        });
        let (one, other) = (nodes[0], nodes[1]);
        self.keep_quiet(AFTER);
        match episode {
            Episode::Failures => {
                self.fail(one);
                self.wait_for_rebuild(one)?;
                if self.image.replicas_on(one).next().is_none() {
                    // A read rack that has lost its voter now gets a read replica.
                    self.pass(AFTER / 10)?;
                    self.keep_quiet(AFTER);
                    self.fail(other);
                    self.pass(2 * AFTER)?;
                    if self.image.repair_phase(other).is_none() && !self.is_rebuilt(other) {
                        return Err(format!("the rebuild of node {other} has not begun"));
                    }
                    self.wait_for_rebuild(other)?;
                }
                Ok(())
            }
            Episode::Flapping => (0..4).try_for_each(|_| {
                self.fail(one);
                self.pass_part(0.5, 1.5)?;
                self.end_faults();
                self.pass_part(0.1, 0.7)
            }),
            Episode::Outage => {
                self.serves_since = Duration::MAX;
                if self.cluster.members().len() < 6 || self.image.rack_of(one) == self.image.rack_of(other) {
                    self.rules.quiet_until = Duration::MAX;
                }
                self.fail(one);
                self.fail(other);
                self.pass(2 * AFTER)
            }
            Episode::CutLink => {
                (self.rules.quiet_until, self.serves_since) = (Duration::MAX, Duration::MAX);
                for pair in nodes.chunks(2) {
                    self.cut(pair[0], pair.get(1).copied().unwrap_or(one));
                }
                self.pass(2 * AFTER)
            }
            Episode::SlowDisk => {
                self.mark(other, "has a slow disk").drive.set_flush_time(SLOW_FLUSH);
                self.pass(AFTER / 2)?;
                self.keep_quiet(AFTER);
                self.serves_since = Duration::MAX;
                self.fail(one);
                self.wait_for_rebuild(one)
            }
            Episode::FillingDisk => {
                self.keep_quiet(AFTER / 4);
                self.mark(other, "has little disk space").set_free_space(Some(LITTLE_SPACE));
                self.wait_for_rebuild(other)?;
                self.fail(one);
                self.wait_for_rebuild(one)
            }
            Episode::EarlyReturn => {
                self.fail(one);
                self.pass_part(0.9, 1.2)
            }
            Episode::Turmoil => {
                self.fail(one);
                self.pass_part(1.0, 1.1)?;
                self.cause_random_faults()
            }
        }
    }

    fn cause_random_faults(&mut self) -> Result<(), String> {
        let mut nemesis = Nemesis::new(self.random.random(), AFTER / 8);
        nemesis.spared.extend(SPARED);
        // The rules cannot know which nodes these faults hit. The budget allows for two.
        self.rules.faulty.clear();
        self.rules.budget += 2 * self.moves_per_fault();
        self.serves_since = Duration::MAX;
        let end = self.cluster.now + 2 * AFTER;
        while self.cluster.now < end {
            self.step()?;
            nemesis.act(&mut self.cluster);
        }
        nemesis.withdraw(&mut self.cluster);
        Ok(())
    }

    /// Lets a random multiple of the repair time pass.
    pub(super) fn pass_part(&mut self, least: f64, most: f64) -> Result<(), String> {
        let time = self.after.mul_f64(self.random.random_range(least..most));
        self.pass(time)
    }

    /// The margin is for clocks that drift.
    fn keep_quiet(&mut self, time: Duration) {
        self.rules.quiet_until = self.cluster.now + time.mul_f64(0.9);
    }

    /// Each replica of the fullest node moves away once, and back once.
    fn moves_per_fault(&self) -> usize {
        2 * self.image.brokers().keys().map(|id| self.image.replicas_on(*id).count()).max().unwrap_or(0)
    }

    /// Notes a fault. One that recurs may only repeat the moves that were cancelled.
    fn mark(&mut self, node: MachineId, what: &str) -> &mut Machine {
        self.cluster.trace.line(self.cluster.now, format_args!("node {node} {what}"));
        let moves = if self.rules.faulty.insert(node) { self.moves_per_fault() } else { SLOTS };
        self.rules.budget = self.rules.budget.saturating_add(moves);
        self.cluster.machines.get_mut(&node).expect("it is a member")
    }

    pub(super) fn fail(&mut self, node: MachineId) {
        let now = self.cluster.now;
        match self.random.random_range(0..4) {
            0 => self.mark(node, "is killed").kill(),
            1 => self.mark(node, "loses power").cut_power(),
            2 => self.mark(node, "is paused").freeze(now),
            _ => {
                self.mark(node, "is isolated");
                self.cluster.members().into_iter().filter(|id| *id != node).for_each(|id| self.cut(node, id));
            }
        }
    }

    fn cut(&self, one: MachineId, other: MachineId) {
        self.cluster.network.cut(one, other);
        self.cluster.network.cut(other, one);
    }

    pub(super) fn end_faults(&mut self) {
        self.cluster.trace.line(self.cluster.now, format_args!("the faults end"));
        self.cluster.network.heal();
        for machine in self.cluster.machines.values_mut() {
            machine.drive.set_flush_time(Duration::ZERO);
            machine.set_free_space(None);
            machine.thaw(self.cluster.now);
            machine.start();
        }
    }

    pub(super) fn wait_for_rebuild(&mut self, node: MachineId) -> Result<(), String> {
        self.wait_until(&format!("node {node} still has replicas that other nodes could take"), |run| {
            run.is_rebuilt(node)
        })
    }

    fn is_rebuilt(&self, node: MachineId) -> bool {
        !partitions(&self.image).any(|(topic, p)| self.rules.is_repairable(&self.image, node, topic, p))
    }
}
