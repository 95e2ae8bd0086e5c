//! The workloads of a combined run. Each starts its [clients](crate::clients), and checks their results.

mod expiry;
mod groups;
mod pipeline;
mod records;
mod registry;
mod topics;

use tokio::task::JoinHandle;

use super::scenario::Round;
use super::world::World;
use crate::clients::Session;
use crate::parts::Part;
pub use topics::Topics;

/// A workload that takes part in the rounds. Errors are whole sentences.
pub trait Workload {
    fn begin_round(&mut self, _: &mut World, _: Round) -> Result<(), String> {
        Ok(())
    }

    /// Called when the round's time is over, and the cluster is healthy.
    fn end_round(&mut self, _: &mut World, _: Round) -> Result<(), String> {
        Ok(())
    }

    /// Called after the last round, while the other workloads and the operator continue.
    fn stop(&mut self, _: &mut World) -> Result<(), String> {
        Ok(())
    }

    /// Called before the faults of the liveness and health rounds, which last until [`Self::finish`].
    fn expect_faults(&mut self) {}

    /// Makes the final checks.
    fn finish(&mut self, _: &mut World) -> Result<(), String> {
        Ok(())
    }

    /// How much the workload has done, in a few words.
    fn summary(&self, world: &World) -> String;
}

/// Starts the workloads of the scenario, except [`Topics`].
pub fn start(world: &mut World) -> Result<Vec<Box<dyn Workload>>, String> {
    let mut all: Vec<Box<dyn Workload>> = Vec::new();
    if world.scenario.parts.has_any(&[Part::Records, Part::Table, Part::Transactions]) {
        all.push(Box::new(records::Records::start(world)?));
    }
    if world.scenario.parts.has_any(&[Part::ConsumerGroups, Part::Streams]) {
        all.push(Box::new(groups::Groups::start(world)?));
    }
    if world.has(Part::Pipeline) {
        all.push(Box::new(pipeline::Application::start(world)));
    }
    if world.has(Part::Expiry) {
        all.push(Box::new(expiry::Expiry::start(world)));
    }
    if let Some(schemas) = world.schemas.clone() {
        all.push(Box::new(registry::Registry::start(world, schemas)));
    }
    Ok(all)
}

/// Clients that run until their workload ends them.
#[derive(Default)]
struct Tasks(Vec<JoinHandle<()>>);

impl Tasks {
    /// Starts a client of the first cluster.
    fn start<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        world: &mut World,
        name: &str,
        client: impl FnOnce(Session) -> F,
    ) {
        let session = world.session(name);
        self.0.push(world.clients.spawn(client(session)));
    }

    fn abort(&mut self) {
        self.0.drain(..).for_each(|task| task.abort());
    }
}
