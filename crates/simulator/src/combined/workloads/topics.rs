//! Runs the [client that knows every record](crate::clients::archive), with its share groups, restores, standby or link.
//!
//! Once the other workloads have ended, the second cluster is promoted and the first is destroyed. If the run has time
//! left, a new cluster then becomes the second.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use tokio::task::JoinHandle;

use crate::clients::archive::{Signals, Workload};
use crate::combined::world::{Site, World};
use crate::nemesis::Fault;
use crate::parts::Part;

/// How long the faults continue after the run's time, while the workload makes its last checks.
const OVERTIME: Duration = Duration::from_secs(30);
/// The average time between two requests.
const REST: Duration = Duration::from_millis(300);

pub struct Topics {
    /// The workload while it does not run.
    workload: Option<Workload>,
    task: Option<JoinHandle<(Workload, Result<(), String>)>>,
    signals: Arc<Signals>,
}

impl Topics {
    pub fn start(world: &mut World, is_alone: bool) -> Self {
        let (plan, parts) = (world.scenario.plan, world.scenario.parts.clone());
        let workload = Workload::new(plan.seed, world.store.objects.clone(), parts, plan.time);
        workload.signals.is_alone.store(is_alone, Relaxed);
        let mut this = Self { signals: workload.signals.clone(), workload: Some(workload), task: None };
        this.work(world);
        this
    }

    /// Starts the work on the current clusters.
    fn work(&mut self, world: &mut World) {
        let (mut primary, dns) = (world.session("primary"), world.primary.cluster.network.dns());
        primary.rest = REST;
        let secondary = world
            .secondary
            .as_mut()
            .map(|site| world.clients.session_in(&mut site.cluster, "secondary".into()));
        self.spawn(world, async move |mut workload| {
            let result = workload.run(&mut primary, secondary, &dns).await;
            (workload, result)
        });
    }

    fn spawn<F: Future<Output = (Workload, Result<(), String>)> + Send + 'static>(
        &mut self,
        world: &World,
        work: impl FnOnce(Workload) -> F,
    ) {
        self.task = Some(world.clients.spawn(work(self.workload.take().expect("the workload does not run"))));
    }

    /// Returns the finding with which the workload has ended, if it has.
    pub fn check(&mut self, world: &World) -> Result<(), String> {
        let has_been_full = |site: &Site| site.nemesis.caused().contains_key(&Fault::DiskIsFull);
        self.signals.standby_was_full.store(world.secondary.as_ref().is_some_and(has_been_full), Relaxed);
        let Some(task) = self.task.take_if(|task| task.is_finished()) else { return Ok(()) };
        let (workload, result) = world.clients.result(task);
        self.workload = Some(workload);
        result
    }

    fn wait(&mut self, world: &mut World) -> Result<(), String> {
        while self.task.is_some() {
            if world.has_faults() && world.now() >= world.scenario.plan.time + OVERTIME {
                world.end_faults();
            }
            world.step();
            self.check(world)?;
        }
        Ok(())
    }

    /// Lets the workload use the remaining time of the run, and make its last checks.
    pub fn finish(&mut self, world: &mut World) -> Result<(), String> {
        let time = world.scenario.plan.time;
        if self.signals.is_alone.swap(true, Relaxed) {
            world.set_clock_wrong();
            world.start_faults();
        }
        loop {
            self.wait(world)?;
            let is_over = world.now() >= time;
            if world.has(Part::Standby) {
                world.fail_over();
                let mut session = world.session("promoted");
                self.spawn(world, async move |mut workload| {
                    let result = workload.promote(&mut session).await;
                    (workload, result)
                });
                self.wait(world)?;
            } else if world.has(Part::Link) && !is_over {
                world.fail_over();
            }
            if world.scenario.parts.has_any(&[Part::Standby, Part::Link]) {
                world.audit_promoted_registry()?;
            }
            if is_over || !world.scenario.parts.has_any(&[Part::Standby, Part::Link]) {
                break;
            }
            world.add_secondary();
            world.start_operator();
            self.work(world);
        }
        world.clients.stop();
        world.end_faults();
        let missing =
            self.workload.as_ref().filter(|_| world.scenario.is_preset).and_then(Workload::missing_check);
        missing.map_or(Ok(()), Err)
    }

    pub fn summary(&self) -> Option<String> {
        self.workload.as_ref().map(Workload::summary)
    }
}
