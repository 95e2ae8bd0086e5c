//! The stages of a history on the cluster that a [combined run](crate::combined) leaves behind. It keeps its data, its
//! settings and its kinds of faults.

use rand::RngExt;

use super::world::SiteId::Production;
use super::world::World;
use super::{Fork, Method, Scenario};
use crate::clients::Clients;
use crate::clients::archive::pipeline::Pipeline;
use crate::clients::archive::schemas::Schemas;
use crate::cluster::Cluster;
use crate::parts::{Part, Parts};
use crate::run::Plan;
use crate::store::SharedStore;

/// The end of a combined run. Its cluster is healthy, and its workloads have stopped.
pub struct Sequel {
    pub plan: Plan,
    pub parts: Parts,
    pub cluster: Cluster,
    pub clients: Clients,
    pub store: SharedStore,
    pub pipeline: Pipeline,
    pub schemas: Option<Schemas>,
    /// The staggered snapshots to which the cluster is rolled back.
    pub fork: Option<Fork>,
}

impl Sequel {
    /// The parts that need a sequel.
    pub const PARTS: [Part; 3] = [Part::Rollbacks, Part::Clones, Part::Takeovers];

    /// Returns the stages that have begun, and the first finding.
    pub fn run(self) -> (Vec<String>, Result<(), String>) {
        let Self { plan, parts, cluster, clients, store, pipeline, schemas, fork } = self;
        // Those of the liveness rounds still write.
        clients.stop();
        let mut world = World::new(plan, &cluster.trace);
        (world.clients, world.store, world.parts) = (clients, store, Some(parts.clone()));
        world.schemas.clone_from(&schemas);
        world.add(Production, cluster);
        world.site(Production).schemas = schemas;
        world.site(Production).pipeline = pipeline;
        let mut scenario = Scenario::new(world);
        let result = scenario.continue_with(&parts, fork);
        (scenario.stages, result)
    }
}

impl Scenario {
    fn continue_with(&mut self, parts: &Parts, fork: Option<Fork>) -> Result<(), String> {
        self.checkpoint()?;
        if fork.is_some() {
            self.roll_back(Method::Staggered, fork, !parts.has_any(&[Part::Clones, Part::Takeovers]))?;
        }
        if parts.has(Part::Clones) {
            self.clone_production(Method::Unmarked)?;
        }
        if parts.has(Part::Takeovers) {
            let fences = self.world.random.random();
            self.lose_production(3, fences)?;
        }
        Ok(())
    }
}
