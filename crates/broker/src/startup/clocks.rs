//! Reads the clocks of all nodes every second, and sets this node's [time](chronik_common::clock) to the one that
//! a majority [supports](chronik_cluster::agreed_time).
//!
//! Must never: count a node twice in a round, or combine readings of different rounds.

use std::collections::BTreeSet;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use chronik_cluster::agreed_time::{Reading, agree};
use chronik_cluster::calls::{Handlers, JsonCall, Method};
use chronik_common::clock::{self, Bounds, TOLERANCE_MS, monotonic_ms, system_ms};
use chronik_metadata::{AGREED_TIME_LEVEL, BrokerId};
use chronik_raft::METADATA_GROUP;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use crate::base::context::Context;
use crate::base::tasks::Task;
use crate::status::reported_clock_ms;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a start waits for an agreed time. It polls more often meanwhile, and gives up on a call sooner.
const START_TIMEOUT: Duration = Duration::from_secs(3);
const START_CALL_TIMEOUT: Duration = Duration::from_secs(1);
const START_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Requests a node's clock and its agreed time.
#[derive(Serialize, Deserialize)]
struct ClockRequest;

/// Times in ms since the epoch.
#[derive(Serialize, Deserialize)]
struct ClockResponse {
    clock_ms: i64,
    /// The earliest and the latest time.
    agreed_ms: Option<[i64; 2]>,
}

impl JsonCall for ClockRequest {
    const METHOD: Method = Method::Clock;
    type Reply = ClockResponse;
}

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
}

/// Begins to compare clocks. Returns once there is an agreed time, so that the node stores no time from a wrong
/// clock, or after [`START_TIMEOUT`].
pub(crate) async fn start(context: Arc<Context>, handlers: &Handlers) {
    let (agreed, mut changes) = watch::channel(None);
    let clocks = Arc::new(Clocks { context, agreed });
    handlers.serve(&clocks, |clocks, ClockRequest| ready(Ok(clocks.respond())));
    clocks.context.tasks.spawn("clocks", &clocks, Clocks::run);
    drop(timeout(START_TIMEOUT, changes.wait_for(|agreed| Agreement::of(*agreed).is_reached())).await);
}

impl Clocks {
    async fn run(self: Arc<Self>, task: Task) {
        let (started, mut logged) = (Instant::now(), Agreement::OwnClockIsCorrect);
        loop {
            let is_starting = started.elapsed() < START_TIMEOUT;
            drop(timeout(if is_starting { START_CALL_TIMEOUT } else { CALL_TIMEOUT }, self.poll()).await);
            let agreement = Agreement::of(*self.agreed.borrow());
            if is_starting && !agreement.is_reached() {
                sleep(START_POLL_INTERVAL).await;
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

    /// Reads all clocks. Each response counts at once, so that a slow node delays nothing.
    async fn poll(&self) {
        let (nodes, me) = (self.nodes(), self.context.id());
        let others = nodes.iter().filter(|node| **node != me && self.context.liveness.is_alive(**node));
        let mut responses: FuturesUnordered<_> = others.map(|node| self.read(*node)).collect();
        let (earliest, clock_ms, latest) = (monotonic_ms(), system_ms(), monotonic_ms());
        let mut readings = vec![Reading::new(clock_ms, None, Bounds { earliest, latest })];
        loop {
            let agreed = agree(*self.agreed.borrow(), &readings, nodes.len());
            if let Some(agreed) = agreed {
                clock::set_agreed(agreed);
            }
            self.agreed.send_replace(agreed);
            let Some(response) = responses.next().await else { return };
            readings.extend(response);
        }
    }

    /// The nodes of the cluster. The metadata alone may name too few while the cluster forms or the node catches up.
    fn nodes(&self) -> BTreeSet<BrokerId> {
        let Context { metadata, groups, liveness, .. } = &*self.context;
        let voters = groups.get(METADATA_GROUP).map(|group| group.voters()).unwrap_or_default();
        let mut nodes: BTreeSet<BrokerId> = metadata.image().brokers().keys().copied().collect();
        nodes.extend(voters.iter().map(|voter| voter.broker()).chain(liveness.alive()));
        nodes
    }

    async fn read(&self, node: BrokerId) -> Option<Reading> {
        let (caller, earliest) = (&self.context.caller, monotonic_ms());
        let ClockResponse { clock_ms, agreed_ms } = match caller.call(node, ClockRequest).await {
            Ok(response) => response,
            // An older version has its clock only in its status report.
            Err(_) if self.context.metadata.image().level() < AGREED_TIME_LEVEL => {
                ClockResponse { clock_ms: reported_clock_ms(caller, node).await?, agreed_ms: None }
            }
            Err(_) => return None,
        };
        let agreed = agreed_ms.map(|[earliest, latest]| Bounds { earliest, latest });
        Some(Reading::new(clock_ms, agreed, Bounds { earliest, latest: monotonic_ms() }))
    }

    fn respond(&self) -> ClockResponse {
        let (agreed, now) = (*self.agreed.borrow(), monotonic_ms());
        let agreed_ms = agreed.map(|it| [it.earliest, it.latest].map(|offset| now.saturating_add(offset)));
        ClockResponse { clock_ms: system_ms(), agreed_ms }
    }
}
