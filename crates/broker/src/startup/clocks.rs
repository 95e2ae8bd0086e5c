//! Reads the clocks of all nodes every second, and sets this node's [time](chronik_util::clock) to the one that
//! a majority [supports](chronik_cluster::agreed_time). Keeps the [lower bound](chronik_cluster::time_bound) of that
//! time on disk.
//!
//! Must never: count a node twice in a round, or agree on readings of different rounds.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::agreed_time::{Reading, agree};
use chronik_cluster::calls::{Handlers, Method, json_call};
use chronik_cluster::identity::DataDir;
use chronik_cluster::time_bound::TimeBound;
use chronik_config::settings;
use chronik_metadata::BrokerId;
use chronik_raft::METADATA_GROUP;
use chronik_status::ClocksBehindReport;
use chronik_util::blocking;
use chronik_util::clock::{self, Bounds, TOLERANCE_MS, monotonic_ms, system_ms};
use chronik_util::retry::Backoff;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::{error, info, warn};

use chronik_node::base::context::Context;
use chronik_node::base::tasks::{RETRY_INTERVAL, Task};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a start waits for an agreed time. It polls more often meanwhile, and gives up on a call sooner.
const START_TIMEOUT: Duration = Duration::from_secs(3);
const START_CALL_TIMEOUT: Duration = Duration::from_secs(1);
const START_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The stored bound is replaced when it is off by this much.
const STORED_BOUND_MAX_AGE_MS: u64 = 10 * 60 * 1000;

/// Requests a node's clock and its agreed time.
#[derive(Serialize, Deserialize)]
struct ClockRequest;

/// Times in ms since the epoch.
#[derive(Serialize, Deserialize)]
struct ClockResponse {
    clock_ms: i64,
    /// The earliest and the latest time.
    agreed_ms: Option<[i64; 2]>,
    #[serde(default)]
    bound: TimeBound,
}

json_call!(Method::Clock, ClockRequest => ClockResponse);

/// How the agreed time relates to this machine's clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Agreement {
    Missing,
    /// The clocks disagree, and too few have responded to show which is wrong.
    Disputed,
    OwnClockIsWrong,
    OwnClockIsCorrect,
}

impl Agreement {
    fn of(agreed: Option<Bounds>) -> Self {
        let Some(Bounds { earliest, latest }) = agreed else { return Self::Missing };
        let is_near = |a: i64, b: i64| a.abs_diff(b) <= TOLERANCE_MS.unsigned_abs();
        if !is_near(earliest, latest) {
            Self::Disputed
        } else if is_near(system_ms() - monotonic_ms(), latest) {
            Self::OwnClockIsCorrect
        } else {
            Self::OwnClockIsWrong
        }
    }

    fn is_reached(self) -> bool {
        matches!(self, Self::OwnClockIsCorrect | Self::OwnClockIsWrong)
    }

    fn log(self) {
        match self {
            Self::Missing => warn!(
                "nothing expires by age on this node until a majority of the nodes has reported its clock: start \
                 or remove the missing nodes"
            ),
            Self::Disputed => warn!(
                "the clocks of the nodes disagree, so this node stores the later time and expires by the earlier \
                 one: synchronise the clocks, or start the missing nodes"
            ),
            Self::OwnClockIsWrong => warn!(
                "this machine's clock differs from the time that the nodes have agreed on, so this node ignores \
                 it: synchronise the clock"
            ),
            Self::OwnClockIsCorrect => info!("this machine's clock agrees with the other nodes again"),
        }
    }
}

struct Clocks {
    context: Arc<Context>,
    /// As offsets from the monotonic clock.
    agreed: watch::Sender<Option<Bounds>>,
    /// Likewise.
    bound: Mutex<TimeBound>,
    /// The last reading of each other node's clock, likewise. It stays while that node is down.
    peer_offsets: Mutex<BTreeMap<BrokerId, i64>>,
    data_dir: DataDir,
}

/// Begins to compare clocks. Returns once there is an agreed time, so that the node stores no time from a wrong
/// clock, or after [`START_TIMEOUT`].
pub(crate) async fn start(context: Arc<Context>, data_dir: DataDir, handlers: &Handlers) {
    let (agreed, mut changes) = watch::channel(None);
    let stored = data_dir.time_bound().unwrap_or_else(|error| {
        error!("starting without a lower bound of time; the file is replaced: {error}");
        TimeBound::default()
    });
    let bound = Mutex::new(stored.shifted(-monotonic_ms()));
    let clocks = Arc::new(Clocks { context, agreed, bound, peer_offsets: Mutex::default(), data_dir });
    handlers.serve(&clocks, |clocks, ClockRequest| ready(Ok(clocks.respond())));
    clocks.context.tasks.spawn("clocks", &clocks, Clocks::run);
    drop(timeout(START_TIMEOUT, changes.wait_for(|agreed| clocks.can_date(Agreement::of(*agreed)))).await);
    clocks.context.tasks.spawn("time bound", &clocks, move |clocks, task| clocks.store_bound(stored, task));
}

impl Clocks {
    async fn run(self: Arc<Self>, task: Task) {
        let (started, mut logged) = (Instant::now(), Agreement::OwnClockIsCorrect);
        let mut backoff = Backoff::fixed(START_POLL_INTERVAL);
        loop {
            let is_starting = started.elapsed() < START_TIMEOUT;
            drop(timeout(if is_starting { START_CALL_TIMEOUT } else { CALL_TIMEOUT }, self.poll()).await);
            let agreement = Agreement::of(*self.agreed.borrow());
            if is_starting && !self.can_date(agreement) {
                backoff.pause().await;
                continue;
            }
            if std::mem::replace(&mut logged, agreement) != agreement {
                agreement.log();
            }
            task.record(if agreement.is_reached() {
                Ok(())
            } else {
                Err("no majority of the nodes agrees on the time")
            });
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Whether a start has read enough clocks. If most are far behind, the last one may be the only correct one.
    fn can_date(&self, agreement: Agreement) -> bool {
        let is_behind = self.context.clocks_behind.lock().is_some();
        let peers_read = self.peer_offsets.lock().len();
        agreement.is_reached() && (!is_behind || peers_read + 1 >= self.nodes().len())
    }

    /// Reads all clocks. Each response counts at once, so that a slow node delays nothing.
    async fn poll(&self) {
        let (nodes, me) = (self.nodes(), self.context.id());
        self.peer_offsets.lock().retain(|node, _| nodes.contains(node));
        let others = nodes.iter().filter(|node| **node != me && self.context.liveness.is_alive(**node));
        let mut responses: FuturesUnordered<_> =
            others.map(|&node| async move { (node, self.read(node).await) }).collect();
        let (earliest, clock_ms, latest) = (monotonic_ms(), system_ms(), monotonic_ms());
        let mut readings = vec![Reading::new(clock_ms, None, Bounds { earliest, latest })];
        loop {
            let agreed = agree(*self.agreed.borrow(), &readings, nodes.len());
            self.set_time(agreed, clock_ms.saturating_sub(latest));
            self.agreed.send_replace(agreed);
            let Some((node, response)) = responses.next().await else { return };
            if let Some((reading, reported)) = response {
                readings.push(reading);
                self.peer_offsets.lock().insert(node, reading.clock.earliest);
                let mut bound = self.bound.lock();
                *bound = reported.max(*bound);
            }
        }
    }

    /// Updates the bound, and sets this node's time. Without an agreed time, nothing expires, and the node dates by
    /// `own_clock`, which is an offset too.
    fn set_time(&self, agreed: Option<Bounds>, own_clock: i64) {
        let epoch = self.context.live_config.get().get(&settings::CLOCK_EPOCH);
        let mut bound = self.bound.lock();
        let current = TimeBound { epoch, time_ms: None }.max(*bound);
        *bound = agreed.map_or(current, |agreed| current.follow(agreed));
        let time = agreed.unwrap_or(Bounds { earliest: clock::NodeClock::UNKNOWN, latest: own_clock });
        let latest = bound.date(time.latest, self.peer_offsets.lock().values().copied().chain([own_clock]));
        clock::set_agreed(Bounds { latest, ..time });

        let by_ms = bound.far_ahead_of(time.latest).map_or(0, |bound| bound.abs_diff(time.latest));
        let behind = (agreed.is_some() && by_ms > 0 && bound.far_ahead_of(own_clock).is_some())
            .then_some(ClocksBehindReport { by_ms, epoch: bound.epoch.into() });
        if std::mem::replace(&mut *self.context.clocks_behind.lock(), behind).is_none() && behind.is_some() {
            warn!(
                by_ms,
                "most clocks, including this machine's, are far behind a time that the cluster has reached: \
                 see chronikctl health"
            );
        }
    }

    /// A task of its own, so that a stalled disk does not keep the node from reading the clocks.
    async fn store_bound(self: Arc<Self>, mut stored: TimeBound, task: Task) {
        let mut backoff = Backoff::fixed(RETRY_INTERVAL);
        loop {
            let (bound, data_dir) = (self.bound.lock().shifted(monotonic_ms()), self.data_dir.clone());
            let age_ms = bound.time_ms.unwrap_or(0).abs_diff(stored.time_ms.unwrap_or(0));
            if bound.epoch == stored.epoch && age_ms < STORED_BOUND_MAX_AGE_MS {
                task.succeed();
            } else if blocking::run(move || data_dir.store_time_bound(bound))
                .await
                .is_some_and(|it| task.record(it))
            {
                stored = bound;
            } else {
                backoff.pause().await;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// The nodes of the cluster. The metadata alone may name too few while the cluster forms or the node catches up.
    fn nodes(&self) -> BTreeSet<BrokerId> {
        let Context { metadata, groups, liveness, .. } = &*self.context;
        let voters = groups.get(METADATA_GROUP).map_or_default(|group| group.voters());
        let mut nodes: BTreeSet<BrokerId> = metadata.image().brokers().keys().copied().collect();
        nodes.extend(voters.iter().map(|voter| voter.broker()).chain(liveness.alive()));
        nodes
    }

    async fn read(&self, node: BrokerId) -> Option<(Reading, TimeBound)> {
        let (caller, earliest) = (&self.context.caller, monotonic_ms());
        let ClockResponse { clock_ms, agreed_ms, bound } = caller.call(node, ClockRequest).await.ok()?;
        let agreed = agreed_ms.map(|[earliest, latest]| Bounds { earliest, latest });
        let latest = monotonic_ms();
        Some((Reading::new(clock_ms, agreed, Bounds { earliest, latest }), bound.shifted(-latest)))
    }

    fn respond(&self) -> ClockResponse {
        let (agreed, now) = (*self.agreed.borrow(), monotonic_ms());
        let agreed_ms = agreed.map(|it| [it.earliest, it.latest].map(|offset| now.saturating_add(offset)));
        ClockResponse { clock_ms: system_ms(), agreed_ms, bound: self.bound.lock().shifted(now) }
    }
}
