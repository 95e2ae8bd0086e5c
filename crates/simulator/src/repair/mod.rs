//! Runs with automatic repair: [`episodes`] of faults without an operator, judged by [`rules`], or a random [`history`]
//! of a cluster in racks, judged by its [`tolerance`].

mod episodes;
mod history;
mod mount_points;
mod rules;
mod tolerance;

use std::sync::Arc;
use std::time::Duration;

use chronik_metadata::MetadataImage;
use chronik_status::ClusterSnapshot;
use rand::SeedableRng;
use rand::rngs::StdRng;
use tokio::task::JoinHandle;

use crate::clients::repair::{self, Shared};
use crate::clients::{Clients, Load};
use crate::cluster::{Cluster, Endpoints, STEP};
use crate::judge::Replicas;
use crate::network::MachineId;
use crate::parts::{Part, Parts};
use crate::run::Plan;
use crate::trace::Trace;
use episodes::EPISODES;
use rules::Rules;

/// The settings `repair_after_ms` and `max_concurrent_moves`.
const AFTER: Duration = Duration::from_secs(30);
const SLOTS: usize = 4;
/// One letter for the rack of each node. The seed selects a layout.
const LAYOUTS: [&str; 3] = ["abcdzz", "abcde", "abcabc"];
const READ_RACK: &str = "z";
const LOAD: Load = Load { topics: 3, clients: 2, transactional: 2, rest: Duration::from_secs(2) };
/// How long a repair may take.
const PATIENCE: Duration = Duration::from_mins(5);
/// How long a write may take with its retries, while each partition has at most one faulty replica.
const WRITE_BOUND: Duration = Duration::from_secs(8);

struct Run {
    cluster: Cluster,
    clients: Clients,
    random: StdRng,
    rules: Rules,
    observations: Shared,
    /// The nodes without a fault.
    sound: Endpoints,
    /// The setting `repair_after_ms`.
    after: Duration,
    /// The newest snapshot, with its metadata and its notices.
    snapshot: Option<Arc<ClusterSnapshot>>,
    image: Arc<MetadataImage>,
    notices: Vec<String>,
    /// From when on writes are bounded.
    serves_since: Duration,
    episodes: usize,
}

/// Runs the cluster. Returns a summary in one line, and what was wrong, in whole sentences.
pub fn run(plan: Plan, trace: &Trace, has_history: bool) -> (String, Vec<String>) {
    let racks = if has_history {
        history::layout(plan.seed)
    } else {
        LAYOUTS[plan.seed as usize % LAYOUTS.len()].into()
    };
    let mut run = Run::start(&racks, plan.seed, trace);
    let result = if has_history { run.play_history(plan.seed) } else { run.play_all(plan) };
    let mut findings = result.unwrap_or_else(|finding| vec![finding]);
    findings.append(&mut run.cluster.findings);
    let line = format!(
        "seed {}: {}, racks {racks}, {} episodes and {} moves in {} virtual minutes, trace {:08x}",
        plan.seed,
        if findings.is_empty() { "good" } else { "BAD" },
        run.episodes,
        run.rules.added.len(),
        run.cluster.now.as_secs() / 60,
        trace.checksum()
    );
    (line, findings)
}

impl Run {
    fn start(racks: &str, seed: u64, trace: &Trace) -> Self {
        let mut cluster = Cluster::new(racks.len() as MachineId, seed, trace.clone(), None);
        for (machine, rack) in cluster.machines.values_mut().zip(racks.chars()) {
            machine.kill();
            machine.upgrade();
            machine.set_rack(rack.into());
            machine.start();
        }
        Self {
            cluster,
            clients: Clients::new(),
            random: StdRng::seed_from_u64(seed),
            rules: Rules::default(),
            observations: Shared::default(),
            sound: Endpoints::default(),
            after: AFTER,
            snapshot: None,
            image: Arc::default(),
            notices: Vec::new(),
            serves_since: Duration::MAX,
            episodes: 0,
        }
    }

    fn play_all(&mut self, plan: Plan) -> Result<Vec<String>, String> {
        self.prepare(plan.seed)
            .and_then(|()| self.recover())
            .map_err(|what| self.finding("the start", &what))?;
        while self.episodes == 0 || self.cluster.now < plan.time {
            let episode = EPISODES[(plan.seed as usize % EPISODES.len() + self.episodes) % EPISODES.len()];
            self.cluster.trace.line(self.cluster.now, format_args!("episode {episode:?}"));
            (self.rules.budget, self.serves_since) = (0, self.cluster.now);
            self.episodes += 1;
            let played = self.play(episode).and_then(|()| self.recover());
            played.map_err(|what| self.finding(&format!("the episode {episode:?}"), &what))?;
        }
        self.audit().map_err(|what| self.finding("the audit", &what))
    }

    fn prepare(&mut self, seed: u64) -> Result<(), String> {
        let [mut observer, mut writer] =
            ["observer", "writer"].map(|name| self.clients.session_in(&mut self.cluster, name.into()));
        (observer.endpoints, writer.endpoints) = (self.sound.clone(), self.sound.clone());
        self.rules.budget = usize::MAX;
        self.clients.keep(repair::observe(observer, self.observations.clone()));
        self.wait_until("the cluster has not formed", |run| {
            run.image.brokers().len() == run.cluster.machines.len()
        })?;
        let parts = Parts::of([Part::ClassicGroups, Part::Table, Part::Transactions]);
        self.clients.start(LOAD, &parts, &self.cluster.endpoints, &self.cluster.trace, seed);
        self.clients.keep(repair::write(writer, LOAD.topics, self.observations.clone()));
        Ok(())
    }

    /// Ends the faults, and waits until every node has its share and nothing is left to do.
    fn recover(&mut self) -> Result<(), String> {
        self.end_faults();
        self.rules.faulty.clear();
        self.configure()?;
        self.pass(AFTER)?;
        self.serves_since = self.serves_since.min(self.cluster.now + AFTER);
        self.wait_until("the cluster has not come to rest", |Run { image, notices, .. }| {
            let is_done = |id: &MachineId| image.repair_phase(*id).is_none() && image.load(*id).replicas > 0;
            notices.is_empty() && image.moves().next().is_none() && image.brokers().keys().all(is_done)
        })?;
        let health =
            self.clients.wait_for_health(LOAD, &self.cluster.endpoints, &self.cluster.trace, PATIENCE);
        self.complete(health)?.pop().map_or(Ok(()), Err)
    }

    /// The rate grows with the partitions, so that a move always takes some seconds.
    fn configure(&mut self) -> Result<(), String> {
        let settings = [
            ("auto_repair", "true".to_owned()),
            ("repair_after_ms", self.after.as_millis().to_string()),
            ("max_concurrent_moves", SLOTS.to_string()),
            ("replica_move_rate", (20_000 + 150 * self.cluster.now.as_secs()).to_string()),
        ];
        let settings = settings.map(|(name, value)| (name.to_owned(), Some(value))).into();
        let session = self.clients.session_in(&mut self.cluster, "operator".into());
        self.complete(self.clients.spawn(repair::configure(session, settings, READ_RACK.into())))
    }

    /// Checks every response that the clients have received, and compares the replicas.
    fn audit(&mut self) -> Result<Vec<String>, String> {
        self.clients.stop();
        self.serves_since = Duration::MAX;
        let finale = self.clients.finish(LOAD, &self.cluster.endpoints, &self.cluster.trace, PATIENCE);
        let mut findings = self.complete(finale)?;
        let replicas = Replicas::read(&self.cluster);
        let mut history = std::mem::take(&mut *self.clients.history.lock());
        history.extend(replicas.readings(self.cluster.now));
        let report = chronik_checker::check(&history);
        findings.extend((!report.is_clean()).then(|| report.display(&history).to_string()));
        findings.extend(replicas.differing_tables().into_iter().chain(replicas.findings));
        Ok(findings)
    }

    fn complete<T>(&mut self, client: JoinHandle<T>) -> Result<T, String> {
        self.wait_until("the cluster is not healthy, or does not respond", |_| client.is_finished())?;
        Ok(self.clients.result(client))
    }

    fn wait_until(&mut self, failure: &str, condition: impl Fn(&Self) -> bool) -> Result<(), String> {
        let deadline = self.cluster.now + PATIENCE;
        while !condition(self) {
            if self.cluster.now > deadline {
                return Err(format!("{failure} after {PATIENCE:?}"));
            }
            self.pass(50 * STEP)?;
        }
        Ok(())
    }

    fn pass(&mut self, time: Duration) -> Result<(), String> {
        (0..time.as_millis() / STEP.as_millis()).try_for_each(|_| self.step())
    }

    fn step(&mut self) -> Result<(), String> {
        let mut sound = self.cluster.endpoints.lock().clone();
        sound.retain(|id, _| !self.rules.faulty.contains(id));
        *self.sound.lock() = sound;
        self.clients.run(STEP);
        self.cluster.step();
        let mut observations = self.observations.lock();
        let (partition, began) = &observations.write;
        if self.cluster.now.saturating_sub(self.serves_since.max(*began)) > WRITE_BOUND {
            return Err(format!("{partition} has accepted no write for {WRITE_BOUND:?}"));
        }
        let Some(snapshot) = observations.snapshot.take() else { return Ok(()) };
        let notices = snapshot.reports.values().flat_map(|report| &report.node.notices);
        let notices: Vec<_> =
            notices.map(|notice| format!("{} ({})", notice.action, notice.reason)).collect();
        if notices != self.notices {
            self.cluster.trace.line(self.cluster.now, format_args!("notices: {notices:?}"));
        }
        (self.image, self.notices) = (snapshot.image.clone(), notices);
        self.rules.check(self.snapshot.insert(snapshot), self.cluster.now)
    }

    fn finding(&self, during: &str, what: &str) -> String {
        format!("During {during}, at {:?}: {what}. Notices: {:?}.", self.cluster.now, self.notices)
    }
}
