//! A Streams application with two subtopologies, whose members restart, lose responses and give up tasks late.
//!
//! Without failures no session expires, so no two members may have an active task at once, and no process may have a task
//! twice. With failures, a removed member keeps its tasks for a while. It must not be able to commit for them once another
//! member has received them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chronik_checker::history::Name;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::streams_group_heartbeat_request::{Subtopology, TaskIds, TopicInfo, Topology};
use kafka_protocol::messages::{
    GroupId, IncrementalAlterConfigsRequest, StreamsGroupHeartbeatRequest, TopicName,
};
use kafka_protocol::protocol::{Request, StrBytes};
use parking_lot::Mutex;
use rand::RngExt;
use rand::seq::IteratorRandom;
use tokio::time::{Instant, sleep, timeout};

use super::{BACKOFF, PARTITIONS, Phase, TOPIC};
use crate::activity;
use crate::clients::offsets::{call_coordinator, commit_request, text};
use crate::clients::session::{PATIENCE, Session};
use crate::clients::shares::wire::Wire;
use crate::parts::Part;

/// The id of the group.
pub const GROUP: &str = "streams";
/// The process of each member.
pub const PROCESSES: [usize; 5] = [0, 0, 1, 1, 2];
/// The topic that each subtopology reads. The second has state.
const INPUTS: [&str; 2] = [TOPIC, "streams-repartition"];
const STEP: Duration = Duration::from_secs(1);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(5);

/// Whether the role is active, the subtopology, and the partition.
type Task = (bool, usize, i32);

/// What the members have seen.
#[derive(Default)]
pub struct Model {
    pub phase: Phase,
    pub finding: Option<String>,
    /// The process and the tasks of each member.
    members: BTreeMap<Name, (usize, BTreeSet<Task>)>,
    /// The highest epoch in which each active task was received, by which member id, and when.
    receipts: BTreeMap<Task, (i32, StrBytes, u64)>,
    /// When the last successful commit of each member was sent.
    commits: BTreeMap<Name, u64>,
}

impl Model {
    /// Returns what is missing, unless every task has its owner and its standby, and every member has committed `since`.
    pub fn unsettled(&self, since: u64) -> Option<String> {
        let mut tasks: Vec<_> = self.members.values().flat_map(|(_, tasks)| tasks.iter().copied()).collect();
        tasks.sort_unstable();
        let kinds = [(false, 1), (true, 0), (true, 1)].into_iter();
        let all = kinds
            .flat_map(|(is_active, at)| (0..PARTITIONS).map(move |partition| (is_active, at, partition)));
        let committing = self.commits.values().filter(|at| **at > since).count();
        (!all.eq(tasks) || committing < PROCESSES.len())
            .then(|| format!("{committing} members commit, and their tasks are {:?}", self.members))
    }

    fn set_tasks(&mut self, name: &Name, process: usize, tasks: &BTreeSet<Task>) {
        self.members.insert(name.clone(), (process, tasks.clone()));
        let others = self.members.iter().filter(|(other, _)| *other != name && !self.phase.has_failures);
        for (other, (other_process, theirs)) in others {
            let conflicts = |task: &&Task| {
                let is_in_process = theirs.contains(task) || theirs.contains(&(!task.0, task.1, task.2));
                (task.0 && theirs.contains(task)) || (*other_process == process && is_in_process)
            };
            if let Some(task) = tasks.iter().find(conflicts) {
                self.finding.get_or_insert(format!("{name} and {other} both have task {task:?}"));
            }
        }
    }
}

struct Member {
    session: Session,
    model: Arc<Mutex<Model>>,
    process: usize,
    id: StrBytes,
    epoch: i32,
    received: BTreeSet<Task>,
    /// Each task, with the epoch in which the member took it.
    owned: BTreeMap<Task, i32>,
    must_report: bool,
    wire: Option<Wire>,
}

/// Gives each stateful task a standby.
pub async fn configure(mut session: Session) {
    let config = AlterableConfig::default()
        .with_name(text("streams.num.standby.replicas"))
        .with_value(Some(text("1")));
    let group = AlterConfigsResource::default().with_resource_type(32).with_resource_name(text(GROUP));
    let request =
        IncrementalAlterConfigsRequest::default().with_resources(vec![group.with_configs(vec![config])]);
    while call(&mut session, &mut None, &request).await.is_none_or(|it| it.responses[0].error_code != 0) {
        sleep(STEP).await;
    }
}

/// Sends a frame of version 1, so that the node's handler creates the internal topics.
async fn call<R: Request>(
    session: &mut Session,
    wire: &mut Option<Wire>,
    request: &R,
) -> Option<R::Response> {
    let exchange = async {
        let mut open = match wire.take() {
            Some(open) => open,
            None => Wire::to_coordinator(session, GROUP).await?,
        };
        Some((open.call(1, request).await?, open))
    };
    let (response, open) = timeout(PATIENCE, exchange).await.ok()??;
    *wire = Some(open);
    Some(response)
}

/// Runs one thread of a process after the other until the run ends.
pub async fn run(session: Session, model: Arc<Mutex<Model>>, process: usize) {
    let (id, epoch, received, owned, must_report, wire) = Default::default();
    let mut member = Member { session, model, process, id, epoch, received, owned, must_report, wire };
    loop {
        member.id = text(&format!("{:x}", member.session.random.random::<u64>()));
        let mut due = Instant::now();
        while !member.chance(40) {
            if member.must_report || due <= Instant::now() {
                due = Instant::now() + HEARTBEAT_INTERVAL;
                member.must_report = member.heartbeat().await.is_none();
            }
            if !member.chance(2) {
                member.reconcile();
            }
            if member.phase().has_failures && member.chance(100) {
                // The member stalls for longer than its session.
                sleep(Duration::from_secs(50)).await;
            }
            member.commit().await;
            sleep(STEP).await;
        }
        member.lose_tasks();
        if !(member.phase().has_failures && member.chance(4)) {
            member.leave().await;
        }
        sleep(Duration::from_millis(member.session.random.random_range(0..8_000))).await;
    }
}

fn topology() -> Topology {
    let [source, repartitioned] = INPUTS.map(|name| TopicName(text(name)));
    let internal = |name| vec![TopicInfo::default().with_name(name)];
    let first = Subtopology::default().with_subtopology_id(text("0")).with_source_topics(vec![source]);
    let second = Subtopology::default()
        .with_subtopology_id(text("1"))
        .with_repartition_source_topics(internal(repartitioned.clone()))
        .with_state_changelog_topics(internal(TopicName(text("streams-changelog"))));
    Topology::default()
        .with_subtopologies(vec![first.with_repartition_sink_topics(vec![repartitioned]), second])
}

impl Member {
    fn phase(&self) -> Phase {
        self.model.lock().phase
    }

    /// True in one of so many cases, while the groups change.
    fn chance(&mut self, cases: u32) -> bool {
        self.phase().has_changes && self.session.random.random_ratio(1, cases)
    }

    fn request(&self, epoch: i32) -> StreamsGroupHeartbeatRequest {
        let request = StreamsGroupHeartbeatRequest::default().with_group_id(GroupId(text(GROUP)));
        request.with_member_id(self.id.clone()).with_member_epoch(epoch)
    }

    async fn heartbeat(&mut self) -> Option<()> {
        // In Kafka too, a task that a member takes after it has reported without it can have two owners for a moment.
        if self.must_report && self.received.iter().any(|task| !self.owned.contains_key(task)) {
            self.reconcile();
        }
        let mut request = self.request(self.epoch);
        if self.epoch == 0 {
            (request.topology, request.rebalance_timeout_ms) = (Some(topology()), 300_000);
            request.process_id = Some(text(&self.process.to_string()));
        }
        if self.epoch == 0 || self.must_report {
            let ids = |(_, at, partition): &Task| {
                TaskIds::default()
                    .with_subtopology_id(text(&at.to_string()))
                    .with_partitions(vec![*partition])
            };
            [request.active_tasks, request.standby_tasks] = [true, false]
                .map(|role| Some(self.owned.keys().filter(|task| task.0 == role).map(ids).collect()));
            request.warmup_tasks = Some(Vec::new());
        }
        let response =
            call(&mut self.session, &mut self.wire, &request).await.filter(|_| !self.chance(10))?;
        if let Some(error) = ResponseError::try_from_code(response.error_code) {
            self.session.trace(format_args!("gets {error:?} for a heartbeat"));
            self.wire = None;
            if !error.is_retriable() {
                let is_removal =
                    matches!(error, ResponseError::UnknownMemberId | ResponseError::FencedMemberEpoch);
                if !(is_removal && self.phase().has_failures) {
                    self.model.lock().finding.get_or_insert(format!("{} got {error:?}", self.session.name));
                }
                self.lose_tasks();
            }
            return None;
        }
        if let Some(status) =
            response.status.iter().flatten().find(|status| matches!(status.status_code, 1 | 2))
        {
            self.model.lock().finding.get_or_insert(format!("{} got {status:?}", self.session.name));
        }
        self.epoch = response.member_epoch;
        if let (Some(active), Some(standby)) = (response.active_tasks, response.standby_tasks) {
            self.received.clear();
            for (role, ids) in
                active.into_iter().map(|it| (true, it)).chain(standby.into_iter().map(|it| (false, it)))
            {
                let at = usize::from(ids.subtopology_id.as_str() == "1");
                self.received.extend(ids.partitions.into_iter().map(|partition| (role, at, partition)));
            }
        }
        Some(())
    }

    fn reconcile(&mut self) {
        if self.owned.keys().eq(&self.received) {
            return;
        }
        let mut model = self.model.lock();
        self.owned.retain(|task, _| self.received.contains(task));
        for task in &self.received {
            self.owned.entry(*task).or_insert(self.epoch);
            if task.0 && model.receipts.get(task).is_none_or(|(epoch, ..)| *epoch < self.epoch) {
                model.receipts.insert(*task, (self.epoch, self.id.clone(), self.session.now()));
            }
        }
        model.set_tasks(&self.session.name, self.process, &self.received);
        self.session.trace(format_args!("has {:?} in epoch {}", self.received, self.epoch));
        self.must_report = true;
    }

    /// Commits for one of the active tasks.
    async fn commit(&mut self) {
        let active = self.owned.iter().filter(|(task, _)| task.0).map(|(task, since)| (*task, *since));
        let Some((task, since)) = active.choose(&mut self.session.random) else { return };
        let request = commit_request(GROUP, INPUTS[task.1], task.2, 0).with_member_id(self.id.clone());
        let (request, sent) = (request.with_generation_id_or_member_epoch(self.epoch), self.session.now());
        let response = call_coordinator(&mut self.session, GROUP, 9, request).await;
        if response.is_none_or(|response| response.topics[0].partitions[0].error_code != 0) {
            return;
        }
        let mut model = self.model.lock();
        activity::note(Part::Streams);
        model.commits.insert(self.session.name.clone(), sent);
        if model
            .receipts
            .get(&task)
            .is_some_and(|(epoch, id, at)| *epoch > since && *id != self.id && *at < sent)
        {
            let finding = format!(
                "{} committed at {sent} for task {task:?}, which another member had",
                self.session.name
            );
            model.finding.get_or_insert(finding);
        }
    }

    fn lose_tasks(&mut self) {
        self.received.clear();
        self.reconcile();
        self.epoch = 0;
    }

    async fn leave(&mut self) {
        let request = self.request(-1);
        loop {
            let response = call(&mut self.session, &mut self.wire, &request).await;
            if response.is_some_and(|it| {
                ResponseError::try_from_code(it.error_code).is_none_or(|error| !error.is_retriable())
            }) {
                return;
            }
            self.wire = None;
            sleep(BACKOFF).await;
        }
    }
}
