//! The host names of the machines, and the name server that resolves them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::anyhow;
use chronik_cluster::discovery::Resolver;
use chronik_util::HostPort;
use parking_lot::Mutex;

use crate::network::MachineId;

/// The port for Raft's control traffic.
pub const RAFT_PORT: u16 = 9094;
/// The port for log entries and calls.
pub const WAL_PORT: u16 = 9093;

/// Host names. Clones share them.
#[derive(Clone, Default)]
pub struct Dns(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// The number in each machine's host name, if that is not the machine's own.
    moved: BTreeMap<MachineId, i32>,
    moves: i32,
    /// The machines in the records of the cluster's name.
    listed: BTreeSet<MachineId>,
    /// The records that are returned instead of the current ones.
    outdated: Option<Vec<HostPort>>,
    /// The machines on which every lookup fails.
    failing: BTreeSet<MachineId>,
}

impl State {
    fn address(&self, machine: MachineId, port: u16) -> HostPort {
        HostPort::new(format!("node-{}", self.moved.get(&machine).unwrap_or(&machine)), port)
    }

    fn records(&self) -> Vec<HostPort> {
        self.listed.iter().map(|machine| self.address(*machine, RAFT_PORT)).collect()
    }
}

impl Dns {
    /// Returns the current address of a port of a machine.
    pub fn address(&self, machine: MachineId, port: u16) -> HostPort {
        self.0.lock().address(machine, port)
    }

    /// Returns the machine at `host:port`, if there is one.
    pub fn machine_at(&self, address: &str) -> Option<MachineId> {
        let number = address.strip_prefix("node-")?.split(':').next()?.parse().ok()?;
        let moved = &self.0.lock().moved;
        let owner = moved.iter().find(|(_, at)| **at == number).map(|(machine, _)| *machine);
        owner.or((!moved.contains_key(&number)).then_some(number))
    }

    /// Adds a machine to the records of the cluster's name.
    pub fn list(&self, machine: MachineId) {
        self.0.lock().listed.insert(machine);
    }

    /// Gives a machine a host name that was never used.
    pub fn rename(&self, machine: MachineId) {
        let state = &mut *self.0.lock();
        state.moves += 1;
        state.moved.insert(machine, 1000 + state.moves);
    }

    /// Gives each of two machines the host name of the other.
    pub fn swap(&self, one: MachineId, other: MachineId) {
        let moved = &mut self.0.lock().moved;
        let [first, second] = [one, other].map(|machine| *moved.get(&machine).unwrap_or(&machine));
        moved.extend([(one, second), (other, first)]);
    }

    /// Gives the machines the host names that they have in another network.
    pub fn copy_names(&self, from: &Self) {
        let (state, from) = (&mut *self.0.lock(), from.0.lock());
        (state.moved, state.moves) = (from.moved.clone(), from.moves);
    }

    /// Makes all lookups on these machines fail.
    pub fn fail_on(&self, machines: &[MachineId]) {
        self.0.lock().failing.extend(machines);
    }

    /// Whether lookups on the machine fail.
    pub fn fails_on(&self, machine: MachineId) -> bool {
        self.0.lock().failing.contains(&machine)
    }

    /// Keeps returning the records of this moment that `keep` selects, whatever changes.
    pub fn freeze_records(&self, mut keep: impl FnMut() -> bool) {
        let mut state = self.0.lock();
        state.outdated = Some(state.records().into_iter().filter(|_| keep()).collect());
    }

    /// Ends all failures.
    pub fn repair(&self) {
        let mut state = self.0.lock();
        state.failing.clear();
        state.outdated = None;
    }

    /// Returns what resolves the cluster's name on a machine.
    pub fn resolver(&self, machine: MachineId) -> Resolver {
        let dns = self.clone();
        Arc::new(move |_| {
            let state = dns.0.lock();
            let records = state.outdated.clone().unwrap_or_else(|| state.records());
            let found = if state.failing.contains(&machine) {
                Err(anyhow!("the lookup failed"))
            } else {
                Ok(records)
            };
            Box::pin(std::future::ready(found))
        })
    }
}
