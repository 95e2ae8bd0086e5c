//! The run that combines [parts](crate::parts): workloads, operator commands, faults and settings.
//!
//! A [`scenario`] names the parts, either by presets or from the seed. The [`workloads`] share one [`world`], and go
//! through its rounds with and without faults, and through its [`episodes`]. Then each checks its results, and the
//! replicas are compared. A [`Sequel`] may finally roll the cluster back, clone it, or let a standby take over.
//! [`observer`] and the clients note which parts had an effect, and [`coverage`] reports that for many runs.

pub mod coverage;
mod deviation;
mod episodes;
mod observer;
mod outsiders;
pub mod scenario;
mod workloads;
mod world;

use std::time::Duration;

use crate::histories::{Fork, Sequel};
use crate::parts::Part;
use crate::run::processor_time;
use crate::system;
use crate::trace::Trace;
use scenario::{LONGEST_ROUND, Round, Scenario};
use workloads::{Topics, Workload};
use world::World;

/// The least length of a round with faults.
const SHORTEST_ROUND: Duration = Duration::from_secs(30);

struct Run {
    world: World,
    /// The workloads that take part in the rounds.
    workloads: Vec<Box<dyn Workload>>,
    /// It has its own pace, and ends last, because it may give up the cluster.
    topics: Option<Topics>,
    /// The snapshots for a rollback.
    fork: Option<Fork>,
}

/// Runs the scenario. Returns a summary in one line, and what was wrong, in whole sentences.
pub fn run(scenario: Scenario, trace: &Trace) -> (String, Vec<String>) {
    let (began, seed) = (processor_time(), scenario.plan.seed);
    let mut run = Run { world: World::new(scenario, trace), workloads: Vec::new(), topics: None, fork: None };
    let result = run.start().and_then(|()| run.play_rounds()).and_then(|()| run.play_episodes());
    let result = result.and_then(|()| run.finish());
    let Run { mut world, workloads, topics, fork } = run;
    world.judge();
    let mut findings: Vec<String> = result.err().into_iter().chain(world.findings.drain(..)).collect();
    let results =
        workloads.iter().map(|it| it.summary(&world)).chain(topics.iter().filter_map(Topics::summary));
    let mut results: Vec<_> = results.collect();
    let faults = format!("{} faults and {}", world.faults(), world.liveness);
    if findings.is_empty() && world.scenario.parts.has_any(&Sequel::PARTS) {
        let World {
            scenario: Scenario { plan, parts, .. }, primary, clients, store, pipeline, schemas, ..
        } = world;
        let (stages, result) =
            Sequel { plan, parts, cluster: primary.cluster, clients, store, pipeline, schemas, fork }.run();
        results.extend(stages);
        findings.extend(result.err());
    }
    let (virtually, really) =
        (system::now().as_secs_f64(), processor_time().saturating_sub(began).as_secs_f64());
    let line = format!(
        "seed {seed}: {}, {}, {faults} in {:.0} virtual minutes, {:.0} times as fast as the clock, trace {:08x}",
        if findings.is_empty() { "good" } else { "BAD" },
        results.join(", "),
        virtually / 60.0,
        virtually / really,
        trace.checksum()
    );
    (line, findings)
}

impl Run {
    fn start(&mut self) -> Result<(), String> {
        let world = &mut self.world;
        self.workloads = workloads::start(world)?;
        self.topics = world.has(Part::Topics).then(|| Topics::start(world, self.workloads.is_empty()));
        world.start_operator();
        if world.scenario.ambush {
            world.ambush()?;
        }
        Ok(())
    }

    fn play_rounds(&mut self) -> Result<(), String> {
        let (rounds, time) = (self.world.scenario.rounds.clone(), self.world.scenario.plan.time);
        if self.workloads.is_empty() || time.is_zero() {
            return Ok(());
        }
        for (number, round) in rounds.iter().cycle().enumerate() {
            let left = time.saturating_sub(self.world.now());
            if left.is_zero() && number >= rounds.len() {
                break;
            }
            let length =
                if round.has_faults { round.length.min(left.max(SHORTEST_ROUND)) } else { round.length };
            self.play(Round { length, ..*round })?;
        }
        Ok(())
    }

    fn play(&mut self, round: Round) -> Result<(), String> {
        let world = &mut self.world;
        world.trace.line(world.now(), format_args!("{round:?}"));
        world.set_clock_wrong();
        self.in_round(round, |world| {
            if round.has_faults {
                world.start_faults();
                world.pass(round.length);
                if round.length == LONGEST_ROUND {
                    world.replace_disk();
                }
                world.end_faults();
            } else {
                world.pass_calmly(round.length);
            }
            Ok(())
        })
    }

    fn play_episodes(&mut self) -> Result<(), String> {
        let round = Round { has_faults: true, length: episodes::FAULTY_FOR };
        if self.world.has(Part::EmptyMounts) {
            self.in_round(round, episodes::start_on_empty_mount_point)?;
        }
        if self.world.has(Part::Rollbacks) {
            self.fork = Some(self.in_round(round, episodes::take_snapshots)?);
        }
        Ok(())
    }

    /// Lets the workloads go through a round, in which `events` happen.
    fn in_round<T>(
        &mut self,
        round: Round,
        events: impl FnOnce(&mut World) -> Result<T, String>,
    ) -> Result<T, String> {
        let world = &mut self.world;
        self.workloads.iter_mut().try_for_each(|workload| workload.begin_round(world, round))?;
        let result = events(world)?;
        if round.has_faults {
            world.wait_for_health()?;
        }
        self.workloads.iter_mut().try_for_each(|workload| workload.end_round(world, round))?;
        self.topics.as_mut().map_or(Ok(()), |topics| topics.check(world))?;
        Ok(result)
    }

    fn finish(&mut self) -> Result<(), String> {
        let world = &mut self.world;
        self.workloads.iter_mut().try_for_each(|workload| workload.stop(world))?;
        // The clients of `records` also work during these rounds.
        if self.topics.is_none() && world.scenario.liveness_rounds + world.scenario.health_rounds > 0 {
            self.workloads.iter_mut().for_each(|workload| workload.expect_faults());
            world.check_liveness()?;
        }
        if world.scenario.beyond {
            world.lose_two_disks();
            world.clients.stop();
            return self.workloads.iter_mut().try_for_each(|workload| workload.finish(world));
        }
        if !self.workloads.is_empty() {
            world.clients.stop();
        }
        self.workloads.iter_mut().try_for_each(|workload| workload.finish(world))?;
        let Some(topics) = &mut self.topics else { return world.wait_for_health() };
        topics.finish(world)?;
        world.wait_for_health()?;
        world.check_liveness()
    }
}
