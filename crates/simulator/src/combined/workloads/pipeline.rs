//! The [exactly-once application](crate::clients::archive::pipeline). In the end, every replica must have each output once.

use tokio::task::JoinHandle;

use super::Workload;
use crate::clients::archive::pipeline::Pipeline;
use crate::combined::world::World;

pub struct Application {
    pipeline: Pipeline,
    task: Option<JoinHandle<Result<(), String>>>,
}

impl Application {
    pub fn start(world: &mut World) -> Self {
        let (pipeline, mut session) = (world.pipeline.clone(), world.session("pipeline"));
        let running = pipeline.clone();
        let task = world.clients.spawn(async move {
            Pipeline::create_topics(session.fork()).await?;
            running.run(session).await
        });
        Self { pipeline, task: Some(task) }
    }
}

impl Workload for Application {
    fn stop(&mut self, world: &mut World) -> Result<(), String> {
        self.pipeline.stop();
        self.task.take().map_or(Ok(()), |task| world.wait_for(task).expect("the application does not panic"))
    }

    fn finish(&mut self, world: &mut World) -> Result<(), String> {
        let session = world.session("pipeline-auditor");
        world.wait_for(self.pipeline.clone().audit(session))
    }

    fn summary(&self, _: &World) -> String {
        format!("{} processed inputs", self.pipeline.ledger().inputs.len())
    }
}
