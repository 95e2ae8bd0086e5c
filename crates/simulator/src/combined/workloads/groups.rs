//! Checks the readers and positions of consumer groups, and the tasks of a Streams group, with
//! [these clients](crate::clients::groups).
//!
//! In each round the groups change, and must then settle. In a round without faults, no member may be fenced. In the
//! others, members crash too.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::{Tasks, Workload};
use crate::clients::groups::Library::{Java, Librdkafka};
use crate::clients::groups::{Group, Library, Phase, consume, operator, streams};
use crate::combined::scenario::Round;
use crate::combined::world::{HEALING_TIMEOUT, World};
use crate::parts::Part;

/// The id of each group, its clients, and whether they use transactions.
const GROUPS: [(&str, &[Library], bool); 4] = [
    ("java", &[Java], false),
    ("librdkafka", &[Librdkafka], false),
    ("both", &[Java, Librdkafka], false),
    ("transactional", &[Java, Librdkafka], true),
];
const MEMBERS: usize = 3;
/// Covers a long batch, the wait for a report, and several heartbeats.
const SETTLES_WITHIN: Duration = Duration::from_mins(1);
/// The default session timeout, which a group takes in addition after failures.
const SESSION: Duration = Duration::from_secs(45);
/// How long a member without partitions may take to learn that its session has expired.
const EXPIRY_NOTICED_WITHIN: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(500);

#[derive(Default)]
pub struct Groups {
    consumers: Vec<Arc<Group>>,
    streams: Option<Arc<Mutex<streams::Model>>>,
    tasks: Tasks,
    /// Whether the last round had faults.
    had_faults: bool,
    /// The longest time that the groups took to settle.
    slowest: Duration,
}

impl Groups {
    pub fn start(world: &mut World) -> Result<Self, String> {
        let (mut this, session) = (Self::default(), world.session("operator"));
        let created = world
            .wait_for(async { tokio::time::timeout(HEALING_TIMEOUT, operator::create_topic(session)).await });
        let topic_id = created.map_err(|_| "The topic of the groups cannot be created and filled.")?;
        // Beside other workloads, the last two groups stand for all.
        let skipped = if world.scenario.is_preset { 0 } else { 2 };
        for (id, libraries, is_transactional) in GROUPS.into_iter().skip(skipped) {
            if !world.has(Part::ConsumerGroups) {
                break;
            }
            let group = Arc::new(Group { id, libraries, is_transactional, model: Mutex::default() });
            for n in 0..MEMBERS {
                this.tasks.start(world, &format!("{id}-{n}"), |it| consume(it, group.clone(), topic_id));
            }
            this.tasks.start(world, &format!("{id}-operator"), |it| operator::steer(it, group.clone()));
            this.tasks.start(world, &format!("{id}-monitor"), |it| operator::monitor(it, group.clone()));
            this.consumers.push(group);
        }
        if world.has(Part::Streams) {
            let model = this.streams.insert(Arc::default());
            this.tasks.start(world, "streams-operator", streams::configure);
            for (n, process) in streams::PROCESSES.into_iter().enumerate() {
                this.tasks
                    .start(world, &format!("streams-{n}"), |it| streams::run(it, model.clone(), process));
            }
        }
        this.settle(world, SETTLES_WITHIN).map(|()| this)
    }

    fn enter(&self, phase: Phase) {
        self.consumers.iter().for_each(|group| group.model.lock().phase = phase);
        self.streams.iter().for_each(|model| model.lock().phase = phase);
    }

    fn settle(&mut self, world: &mut World, within: Duration) -> Result<(), String> {
        let since = world.clients.now();
        loop {
            world.pass(POLL);
            self.check()?;
            let now = world.clients.now();
            self.slowest = self.slowest.max(now.saturating_sub(since));
            let [since_us, now_us] = [since, now].map(|time| time.as_micros() as u64);
            let of_consumers =
                |group: &Arc<Group>| Some((group.id, group.model.lock().unsettled(since_us, now_us)?));
            let of_streams = || Some((streams::GROUP, self.streams.as_ref()?.lock().unsettled(since_us)?));
            let Some((id, state)) = self.consumers.iter().find_map(of_consumers).or_else(of_streams) else {
                return Ok(());
            };
            if now >= since + within {
                return Err(format!("Group {id} has not settled within {within:?}: {state}."));
            }
        }
    }

    /// Returns the first rule that a response has broken.
    fn check(&self) -> Result<(), String> {
        let of_consumers = |group: &Arc<Group>| {
            Some(format!("In group {}, {}.", group.id, group.model.lock().finding.take()?))
        };
        let of_streams =
            || Some(format!("In the Streams group, {}.", self.streams.as_ref()?.lock().finding.take()?));
        self.consumers.iter().find_map(of_consumers).or_else(of_streams).map_or(Ok(()), Err)
    }

    /// The number of resets, and of rejected commits.
    fn counts(&self) -> (u64, u64) {
        self.consumers.iter().fold((0, 0), |(resets, rejected), group| {
            let model = group.model.lock();
            (resets + model.resets, rejected + model.rejected_commits)
        })
    }
}

impl Workload for Groups {
    fn begin_round(&mut self, world: &mut World, round: Round) -> Result<(), String> {
        if std::mem::replace(&mut self.had_faults, round.has_faults) {
            world.pass(EXPIRY_NOTICED_WITHIN);
        }
        self.enter(Phase { has_changes: true, has_failures: round.has_faults });
        Ok(())
    }

    fn end_round(&mut self, world: &mut World, round: Round) -> Result<(), String> {
        self.enter(Phase { has_changes: false, has_failures: round.has_faults });
        if !round.has_faults {
            return self.settle(world, SETTLES_WITHIN);
        }
        // As in Kafka, a new coordinator restarts the session timeouts, so each move would keep the crashed members.
        world.stop_operator();
        self.settle(world, SESSION + SETTLES_WITHIN)?;
        world.start_operator();
        Ok(())
    }

    fn stop(&mut self, world: &mut World) -> Result<(), String> {
        self.tasks.abort();
        let (resets, rejected) = self.counts();
        if world.scenario.is_preset && world.has(Part::ConsumerGroups) && (resets == 0 || rejected == 0) {
            return Err("The run has had no reset, or no late commit.".into());
        }
        self.check()
    }

    fn summary(&self, _: &World) -> String {
        let (resets, rejected) = self.counts();
        format!(
            "{resets} resets and {rejected} rejected commits, settled within {} s",
            self.slowest.as_secs()
        )
    }
}
