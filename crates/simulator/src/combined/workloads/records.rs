//! The clients whose histories the checker verifies: producers, consumers, classic groups, a compacted topic and
//! transactions.

use std::time::Duration;

use chronik_checker::transactions;

use super::Workload;
use crate::cluster::STEP;
use crate::combined::world::{HEALING_TIMEOUT, World};
use crate::parts::Part;

/// How much longer a run continues for clients that have completed nothing, as in a cluster just upgraded.
const COVERAGE_TIMEOUT: Duration = Duration::from_mins(1);

pub struct Records;

impl Records {
    pub fn start(world: &mut World) -> Result<Self, String> {
        let World { scenario, clients, primary, trace, .. } = &*world;
        clients.start(scenario.load, &scenario.parts, &primary.cluster.endpoints, trace, scenario.plan.seed);
        if scenario.is_preset && scenario.liveness_rounds > 0 && world.secondary.is_none() {
            world.stall_all_disks()?;
        }
        Ok(Self)
    }
}

impl Workload for Records {
    /// Waits until the clients have completed an operation of each kind.
    fn stop(&mut self, world: &mut World) -> Result<(), String> {
        world.primary.cluster.upgrade();
        let deadline = world.now() + COVERAGE_TIMEOUT;
        while let Some(kind) = world.clients.missing_operations(&world.scenario.parts).pop() {
            if world.now() >= deadline {
                return Err(format!("The run has completed no {kind}."));
            }
            world.pass(100 * STEP);
        }
        Ok(())
    }

    fn finish(&mut self, world: &mut World) -> Result<(), String> {
        let (load, parts) = (world.scenario.load, world.scenario.parts.clone());
        let (endpoints, trace) = (world.primary.cluster.endpoints.clone(), world.trace.clone());
        let mut findings = Vec::new();
        if parts.has(Part::Records) {
            let finale = world.clients.finish(load, &endpoints, &trace, HEALING_TIMEOUT);
            findings = world.wait_for(finale).expect("the client does not panic");
        }
        if world.scenario.beyond {
            return Ok(());
        }
        let audit = world.clients.audit(load, &parts, &endpoints, &trace, HEALING_TIMEOUT);
        findings.extend(world.wait_for(audit).expect("the client does not panic"));
        let report = transactions::check(&world.clients.transactions.lock().history);
        findings.extend((!report.is_clean()).then(|| report.to_string()));
        if findings.is_empty() { Ok(()) } else { Err(findings.join("\n")) }
    }

    fn summary(&self, world: &World) -> String {
        let commits: u64 = world.clients.transactions.lock().commits.iter().sum();
        format!("{} operations, {commits} committed transactions", world.operations)
    }
}
