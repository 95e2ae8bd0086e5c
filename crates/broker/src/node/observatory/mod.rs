//! The view that this node has of the cluster. It reports on itself and on the groups that it leads, and collects such reports,
//! called surveys, from all nodes that are alive: at most once a second, however many callers there are.
//!
//! - [`status`], [`storage`], [`metrics`]: what a single node answers;
//! - [`hour`]: this node's measurements of the last hour; [`past`]: the cluster's health in the last hour, and since when it has
//!   been as it is.
//!
//! Must never: look at its groups while nobody asks; groups that change mark themselves dirty all the same (`raft/dirty`).

mod call;
mod hour;
mod metrics;
mod past;
mod quorum;
mod status;
mod storage;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use prost::Message;
use tokio::time::Instant;

use super::archive::Archive;
use super::consumer_groups::{ConsumerGroups, TopicLags, USABLE, expiring};
use super::core::Core;
use super::machine;
use super::placement::Placement;
use super::ports::Ports;
use super::transactions::Transactions;
use super::upkeep::Courses;
use chronik_cluster::now_ms;
use chronik_common::blocking;
use chronik_metadata::{BrokerId, compaction};
use chronik_raft::{Group, GroupId, METADATA_GROUP};
use chronik_survey::{
    FollowerSurvey, GroupSurvey, Known, Ledger, NodeSurvey, Picture, Rates, Seen, SurveyRequest, Surveys,
};

/// Surveys are used again while they are younger than this.
const FRESH: Duration = Duration::from_millis(900);
/// Rates are computed from the change since earlier surveys, if these are younger than this.
const STALE: Duration = Duration::from_secs(30);
/// The pause between two surveys, where no earlier one is young enough to compute rates.
const APART: Duration = Duration::from_millis(300);
/// How long a survey waits for the lags of consumer groups. If they take longer, the next survey has them.
const LAGS_PATIENCE: Duration = Duration::from_millis(300);
/// How long to wait for another node's survey.
const TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) use call::SurveyCall;
pub(crate) use hour::measure;
pub(crate) use past::judge;

/// What this node last saw of its own groups and of the cluster.
struct LastLook {
    started: Instant,
    own: parking_lot::Mutex<Own>,
    /// Held while the nodes are asked: concurrent callers wait and get the same answers.
    last: tokio::sync::Mutex<Option<Asked>>,
}

/// What this node reports of its own groups.
struct Own {
    ledger: Ledger,
    /// How often each peer had come and gone when all groups were last checked; `None` before the first check.
    passages: Option<HashMap<i32, u64>>,
    /// The size of all logs on this node, in bytes.
    log_bytes: u64,
}

/// The surveys of the nodes, when they were collected, and the processor time that this took here.
struct Asked {
    at: Instant,
    surveys: Surveys,
    rates: Arc<Rates>,
    processor_time: Duration,
}

impl LastLook {
    fn new(life: u64) -> Self {
        // No run of a node has the number 0, so the lowest bit is set.
        let own = Own { ledger: Ledger::new(life | 1), passages: None, log_bytes: 0 };
        Self {
            started: Instant::now(),
            own: parking_lot::Mutex::new(own),
            last: tokio::sync::Mutex::default(),
        }
    }
}

/// The service that reports on this node and on the whole cluster.
pub(crate) struct Observatory {
    core: Arc<Core>,
    consumer_groups: Arc<ConsumerGroups>,
    transactions: Arc<Transactions>,
    placement: Arc<Placement>,
    ports: Arc<Ports>,
    courses: Courses,
    archive: Arc<Archive>,
    last_look: LastLook,
    past: past::Memory,
}

impl Observatory {
    /// `life` distinguishes this run of the node from its earlier ones.
    #[allow(clippy::too_many_arguments, reason = "it reports on each of these services")]
    pub(crate) fn new(
        core: Arc<Core>,
        consumer_groups: Arc<ConsumerGroups>,
        transactions: Arc<Transactions>,
        placement: Arc<Placement>,
        ports: Arc<Ports>,
        courses: Courses,
        archive: Arc<Archive>,
        life: u64,
    ) -> Self {
        let (last_look, past) = (LastLook::new(life), past::Memory::default());
        Self { core, consumer_groups, transactions, placement, ports, courses, archive, last_look, past }
    }

    /// The state of the whole cluster. The metadata and the leaderships are those that this node knows now, so that a caller sees
    /// its own changes. The surveys of the nodes are at most a second old.
    pub(crate) async fn picture(self: &Arc<Self>) -> Arc<Picture> {
        let mut last = self.last_look.last.lock().await;
        if let Some(asked) = last.as_ref().filter(|asked| asked.at.elapsed() < FRESH) {
            return Arc::new(self.compose(asked));
        }
        let before = match &*last {
            Some(asked) if asked.at.elapsed() < STALE => asked.surveys.clone(),
            _ => {
                let (before, _) = self.gather(&Surveys::new(), false).await;
                tokio::time::sleep(APART).await;
                before
            }
        };
        let (surveys, asking) = self.gather(&before, false).await;
        let after = surveys.clone();
        let (rates, comparing) =
            blocking::compute(move || Rates::between(&before, &after)).await.unwrap_or_default();
        let asked =
            Asked { at: Instant::now(), surveys, rates: Arc::new(rates), processor_time: asking + comparing };
        Arc::new(self.compose(last.insert(asked)))
    }

    /// The cluster as this node knows it without asking anybody.
    pub(crate) fn own_picture(&self) -> Picture {
        self.picture_by(Surveys::new())
    }

    /// The state of the cluster according to these surveys.
    pub(crate) fn picture_by(&self, surveys: Surveys) -> Picture {
        let (rates, processor_time) = (Arc::default(), Duration::ZERO);
        self.compose(&Asked { at: Instant::now(), surveys, rates, processor_time })
    }

    /// Asks all nodes that are alive for a survey without their Raft groups. Coordinators ask for the lags of their consumer
    /// groups to answer, so this costs more if many partitions are read.
    pub(crate) async fn ask_how_they_are(self: &Arc<Self>) -> Surveys {
        self.gather(&Surveys::new(), true).await.0
    }

    fn compose(&self, asked: &Asked) -> Picture {
        let image = self.core.metadata.image();
        let metadata = self.core.groups.get(METADATA_GROUP).map(|g| g.members()).unwrap_or_default();
        Picture {
            taken_at_ms: now_ms(),
            me: self.core.id(),
            leader: self.core.metadata.leader(),
            metadata_voters: metadata.voters().iter().map(|v| v.broker()).collect(),
            defaults: self.core.topic_defaults(),
            limits: self.core.config.health,
            alive: self.core.liveness.alive().into_iter().collect(),
            wrong_answers: self.core.caller.wrong_answers(),
            leaderships: self.core.liveness.leaderships(),
            missing: image.brokers().keys().copied().filter(|b| !asked.surveys.contains_key(b)).collect(),
            surveys: asked.surveys.clone(),
            rates: asked.rates.clone(),
            processor_time: asked.processor_time,
            image,
        }
    }

    /// Asks all nodes that are alive, including this one, for what has changed since `before`. Nodes that do not answer in time
    /// are left out. Also returns the processor time that this took here.
    async fn gather(self: &Arc<Self>, before: &Surveys, without_groups: bool) -> (Surveys, Duration) {
        let image = self.core.metadata.image();
        let me = self.core.id();
        let known = |node: BrokerId| before.get(&node).cloned();
        let request = |known: Option<&Known>| SurveyRequest { without_groups, ..Known::request(known) };
        let others =
            image.brokers().keys().copied().filter(|b| *b != me && self.core.liveness.is_reachable(*b));
        let asked = others.map(|node| async move {
            let known = known(node);
            let (told, here_ms) = self.ask(node, request(known.as_deref())).await?;
            Some((node, known, told, here_ms))
        });
        let own = known(me);
        let local = self.local_survey(request(own.as_deref()));
        let ((told, looking), answers) = tokio::join!(local, join_all(asked));
        let read = move || {
            let others = answers.into_iter().flatten().filter_map(|(node, known, told, here_ms)| {
                let told = NodeSurvey::decode(told).ok()?;
                Some((node, Known::after(known.as_deref(), told, here_ms)?))
            });
            let here_ms = told.now_ms;
            let own = Known::after(own.as_deref(), told, here_ms).map(|known| (me, known));
            others.chain(own).map(|(node, known)| (node, Arc::new(known))).collect()
        };
        let (surveys, reading) = blocking::compute(read).await.unwrap_or_default();
        (surveys, looking + reading)
    }

    /// Returns the node's encoded survey, and what this node's clock showed half way between request and answer.
    async fn ask(&self, node: BrokerId, request: SurveyRequest) -> Option<(Bytes, i64)> {
        let asked = now_ms();
        let answer = self.core.caller.call_within(TIMEOUT, node, SurveyCall(request)).await?;
        Some((answer, i64::midpoint(asked, now_ms())))
    }

    /// Answers another node's request for a survey.
    pub(crate) async fn tell_survey(self: Arc<Self>, SurveyCall(asked): SurveyCall) -> Result<Bytes, String> {
        let lags = self.lags_for(&asked).await;
        let told = blocking::compute(move || self.survey_now(&asked, lags).encode_to_vec()).await;
        told.map(|(survey, _)| survey.into()).ok_or_else(|| "this node is stopping".to_owned())
    }

    /// This node's own survey, and the processor time that it took.
    async fn local_survey(self: &Arc<Self>, asked: SurveyRequest) -> (NodeSurvey, Duration) {
        let (observatory, lags) = (self.clone(), self.lags_for(&asked).await);
        blocking::compute(move || observatory.survey_now(&asked, lags)).await.unwrap_or_default()
    }

    /// The lags of consumer groups for a survey. Surveys without Raft groups are asked for all the time, so recent lags are good
    /// enough for them, and the leaders are not asked each time.
    async fn lags_for(&self, asked: &SurveyRequest) -> Option<TopicLags> {
        match self.consumer_groups.last_lags(USABLE).filter(|_| asked.without_groups) {
            Some(known) => Some(known),
            None => self.consumer_groups.topic_lags(LAGS_PATIENCE).await,
        }
    }

    fn survey_now(&self, asked: &SurveyRequest, lags: Option<TopicLags>) -> NodeSurvey {
        let wal = self.core.groups.wal().stats();
        let disk = rustix::fs::statvfs(&self.core.config.wal_dir).ok();
        let usage = machine::usage();
        let latencies = self.latencies_of_last_minute();
        let mut of_groups = NodeSurvey::default();
        if !asked.without_groups {
            self.tell_of_groups(asked, &mut of_groups);
        }
        NodeSurvey {
            node: self.core.id(),
            now_ms: now_ms(),
            uptime_ms: self.uptime_ms(Instant::now()),
            memory: usage.map(|u| u.memory),
            cpu_us: usage.map(|u| u.cpu_us),
            wal_bytes: wal.disk_bytes,
            disk_free: disk.as_ref().map(|d| d.f_bavail.saturating_mul(d.f_frsize)),
            disk_total: disk.as_ref().map(|d| d.f_blocks.saturating_mul(d.f_frsize)),
            bytes_out: Some(self.ports.traffic.records_bytes()),
            produce_p50_us: latencies.produce_p50,
            produce_p99_us: latencies.produce_p99,
            commit_p99_us: latencies.commit_p99,
            fsync_p99_us: latencies.fsync_p99,
            cores: machine::cores(),
            memory_total: machine::memory_total(),
            damaged: self.core.partitions.unsound().len() as u64,
            refuses_records: !self.core.has_room(),
            is_starting: !self.ports.is_serving.load(Ordering::Acquire),
            archive: self.archive.survey(),
            open_ports: self.core.config.open_ports().iter().map(ToString::to_string).collect(),
            certificate_expires_ms: self.ports.certificate_expires_ms(),
            expiring: lags.map(|lags| expiring(&lags)).unwrap_or_default(),
            held_back: self.transactions.held_back(),
            unsupported_requests: self.ports.recent_unsupported_requests(),
            rejects_offsets: (self.consumer_groups.coordinator.offsets_rejected_ago())
                .is_some_and(|ago| ago < chronik_survey::views::UNSUPPORTED_REPORTED),
            ..of_groups
        }
    }

    fn tell_of_groups(&self, asked: &SurveyRequest, answer: &mut NodeSurvey) {
        let mut own = self.last_look.own.lock();
        self.look_at_groups(&mut own);
        answer.log_bytes = own.log_bytes;
        own.ledger.tell(asked, answer);
    }

    /// How long this node had been up then, in milliseconds.
    pub(crate) fn uptime_ms(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.last_look.started).as_millis() as u64
    }

    /// Checks the groups in which something may have changed. These are all groups at the first call, and after a peer has come
    /// or gone, because that does not mark groups at rest as dirty.
    fn look_at_groups(&self, own: &mut Own) {
        let dirty = self.core.groups.take_dirty();
        let passages = self.core.liveness.passages();
        let all = dirty.is_none() || own.passages.as_ref() != Some(&passages);
        let dirty = dirty.unwrap_or_default();
        if all || !dirty.is_empty() {
            own.log_bytes = self.core.partitions.all().iter().map(|p| p.log_bytes()).sum();
        }
        let mut due = own.ledger.due(dirty);
        if all {
            due.extend(own.ledger.groups());
            due.extend(self.core.groups.all().iter().map(|group| group.id()));
            own.passages = Some(passages);
        }
        for id in due {
            let led = self.core.groups.get(id).and_then(|group| Some((group.leads()?, group)));
            match led.map(|(term, group)| self.look_at(&group, term)) {
                Some(Some(seen)) => own.ledger.note(id, Some(seen)),
                // This node has only just become the leader, and Raft does not know the state of the followers yet.
                Some(None) => own.ledger.look_again(id),
                None => own.ledger.note(id, None),
            }
        }
    }

    /// How much of a partition was never compacted; `None` if its topic is not.
    fn uncompacted_bytes(&self, group: GroupId) -> Option<u64> {
        let partition = self.core.partitions.get(group)?;
        compaction(self.core.metadata.image().topic_by_id(&partition.topic())?, &self.core.topic_defaults())?;
        Some(partition.uncompacted_bytes())
    }

    /// The state of a group that this node leads in `term`.
    fn look_at(&self, group: &Group, term: u64) -> Option<Seen> {
        let replication = group.replication()?;
        let log = group.log();
        let state = log.state();
        let (first, next) = (state.first_index(), state.next_index());
        let partition = self.core.partitions.get(group.id());
        let (log_start, high_watermark) = partition.as_ref().map(|p| p.bounds()).unwrap_or_default();
        let last = next.saturating_sub(1);
        let mut is_at_rest = replication.committed == Some(last) && replication.applied == Some(last);
        let uptime_ms = |at| self.uptime_ms(at);
        let followers = replication.followers.iter().map(|follower| {
            let from = follower.matched.map_or(first, |m| (m + 1).max(first));
            let node = follower.node.broker();
            let has_all = follower.matched == Some(last);
            // A reachable follower may still catch up, and that does not mark the group as dirty.
            is_at_rest &= has_all || !self.core.liveness.is_reachable(node);
            let caught_up = || self.core.liveness.caught_up(group.id(), node).map(uptime_ms);
            FollowerSurvey {
                node,
                votes: follower.votes,
                matched: follower.matched,
                lacks_bytes: if from < next { log.bytes(from..next) } else { 0 },
                acked_at_ms: follower.acked.map(uptime_ms),
                caught_up_at_ms: if has_all { None } else { caught_up() },
            }
        });
        let course = self.courses.of(group.id());
        let told = GroupSurvey {
            group: group.id(),
            term,
            first,
            last,
            committed: replication.committed,
            applied: replication.applied.unwrap_or(0),
            high_watermark,
            log_start,
            bytes: partition.map_or(0, |p| p.log_bytes()),
            snapshot_at_ms: group.snapshot_at_ms(),
            followers: followers.collect(),
            scrubbed_at_ms: course.scrubbed_at_ms(),
            difference: course.difference(),
            uncompacted_bytes: self.uncompacted_bytes(group.id()),
        };
        Some(Seen { told, is_at_rest })
    }
}
