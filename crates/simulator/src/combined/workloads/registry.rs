//! The [clients of the schema registry](crate::clients::archive::schemas).

use std::time::Duration;

use chronik_metadata::LEVELS;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::Workload;
use crate::clients::archive::schemas::Schemas;
use crate::combined::scenario::Round;
use crate::combined::world::World;
use crate::parts::Part;

pub struct Registry {
    schemas: Schemas,
    /// It ends only with a finding.
    task: Option<JoinHandle<Result<(), String>>>,
}

impl Registry {
    pub fn start(world: &mut World, schemas: Schemas) -> Self {
        let (running, mut session) = (schemas.clone(), world.session("registrar"));
        let task = world.clients.spawn(async move {
            // In a run with an upgrade, the faults decide when the cluster reaches a level with a registry.
            while session
                .call_any(async |node| node.image())
                .await
                .is_none_or(|it| it.level() < LEVELS.newest)
            {
                sleep(Duration::from_secs(1)).await;
            }
            running.clone().prepare(session.fork()).await?;
            running.work(session).await.map(drop)
        });
        Self { schemas, task: Some(task) }
    }
}

impl Workload for Registry {
    /// Snapshots may follow, which must have the first schema.
    fn end_round(&mut self, world: &mut World, round: Round) -> Result<(), String> {
        if let Some(task) = self.task.take_if(|task| task.is_finished()) {
            return world.clients.result(task);
        }
        // The nodes are upgraded in the first round with faults.
        if world.has(Part::Upgrade) && !round.has_faults {
            return Ok(());
        }
        let session = world.session("registrar");
        world.wait_for(self.schemas.clone().prepare(session))
    }

    fn finish(&mut self, world: &mut World) -> Result<(), String> {
        if let Some(task) = self.task.take() {
            task.abort();
            world.wait_for(task).unwrap_or(Ok(()))?;
        }
        let session = world.session("registry-auditor");
        world.wait_for(self.schemas.clone().audit(session))
    }

    fn summary(&self, _: &World) -> String {
        format!("{} schema ids", self.schemas.ids())
    }
}
