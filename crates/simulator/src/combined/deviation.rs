//! Restarts a member, or adds a node, with other cluster-wide settings than the others have, or without any.
//!
//! One node deviates at a time, so the members never agree on its values. Every node must keep the cluster's values in
//! force, and the workloads find the records that it would delete otherwise.

use std::time::Duration;

use chronik_config::NodeConfig;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use crate::activity;
use crate::cluster::Cluster;
use crate::machine::Machine;
use crate::network::MachineId;
use crate::parts::{Part, Parts};

pub const RETENTION_VARIABLE: &str = "CHRONIK_LOG_RETENTION_MS";
/// The default retention that the members set. It differs from that of a node that sets none.
pub const RETENTION_MS: u64 = 8 * 24 * 60 * 60 * 1000;

pub struct Deviation {
    is_enabled: bool,
    /// The size up to which nodes are added.
    most_nodes: usize,
    /// Whether all members have served at once, and so have reported their settings.
    has_policy: bool,
    /// The deviating node, and its usual configuration.
    current: Option<(MachineId, NodeConfig)>,
    next: Duration,
    random: StdRng,
}

impl Deviation {
    pub fn new(parts: &Parts, most_nodes: usize, seed: u64) -> Self {
        Self {
            is_enabled: parts.has(Part::DifferentSettings),
            most_nodes: if parts.has(Part::Joins) { most_nodes } else { 0 },
            has_policy: false,
            current: None,
            next: Duration::ZERO,
            random: StdRng::seed_from_u64(seed),
        }
    }

    /// Begins or ends a deviation if it is time to.
    pub fn act(&mut self, cluster: &mut Cluster) {
        if !self.is_enabled {
            return;
        }
        self.has_policy =
            self.has_policy || cluster.machines.values().all(|it| it.is_retired || it.endpoint().is_some());
        if !self.has_policy || cluster.now < self.next {
            return;
        }
        // Retention runs at least once in most periods.
        self.next = cluster.now + Duration::from_secs(self.random.random_range(10..45));
        if self.current.is_some() { self.withdraw(cluster) } else { self.begin(cluster) }
    }

    /// Checks the values in force, and restarts the deviating node with its usual configuration.
    pub fn withdraw(&mut self, cluster: &mut Cluster) {
        let Some((id, usual)) = self.current.take() else { return };
        for machine in cluster.machines.values() {
            let Some(config) = machine.config_in_force() else { continue };
            activity::note_if(machine.id == id, Part::DifferentSettings);
            let values = (config.upkeep.log_retention_ms, config.replication_factor);
            if values != (Some(RETENTION_MS), usual.replication_factor) {
                cluster.findings.push(format!(
                    "Node {} has the default retention and replication factor {values:?} while node {id} deviates.",
                    machine.id
                ));
            }
        }
        cluster.trace.line(cluster.now, format_args!("node {id} gets its usual settings back"));
        if let Some(machine) = cluster.machines.get_mut(&id) {
            reconfigure(machine, &usual);
        }
    }

    fn begin(&mut self, cluster: &mut Cluster) {
        let members = cluster.members();
        let Some(mut id) = members.choose(&mut self.random).copied() else { return };
        if members.len() < self.most_nodes && self.random.random() {
            id = cluster.machines.keys().last().map_or(1, |last| last + 1);
            cluster.join(id);
        }
        let usual = cluster.machines[&id].config().clone();
        let mut settings = cluster.settings.clone();
        settings.variables.retain(|(name, _)| *name != RETENTION_VARIABLE);
        let is_shorter = self.random.random();
        if is_shorter {
            settings.variables.push((RETENTION_VARIABLE, "1000".into()));
        }
        let config = cluster.configuration(&settings, id, usual.formation.clone());
        let what = if is_shorter { "a shorter" } else { "no" };
        cluster.trace.line(cluster.now, format_args!("node {id} sets {what} default retention"));
        if let Some(machine) = cluster.machines.get_mut(&id) {
            reconfigure(machine, &NodeConfig { replication_factor: 1, min_insync_replicas: 1, ..config });
        }
        self.current = Some((id, usual));
    }
}

/// Gives a machine the cluster-wide settings of `source`, and restarts it if it runs. Its addresses stay.
fn reconfigure(machine: &mut Machine, source: &NodeConfig) {
    let config = machine.config_mut();
    config.origins.clone_from(&source.origins);
    config.upkeep.log_retention_ms = source.upkeep.log_retention_ms;
    config.replication_factor = source.replication_factor;
    config.min_insync_replicas = source.min_insync_replicas;
    if machine.is_up() {
        machine.kill();
        machine.start();
    }
}
