//! The stream for dashboards: the whole state first, then the changes, once a second or more rarely if that costs too
//! much; and the last week once.
//!
//! While there is any dashboard, the node looks at the cluster and serialises the changes once for all of them. A new
//! dashboard immediately gets the state that the others see. A dashboard that falls behind gets the whole state
//! again.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::response::Response;
use chronik_admin_types::v1::{GroupList, Snapshot, WATCH};
use futures::FutureExt;
use futures::future::FusedFuture;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, broadcast};
use tokio::time::{Instant, sleep_until};

use chronik_status::delta::delta;
use chronik_status::{Board, views};
use chronik_util::blocking;

use super::bound_dashboard::{BoundDashboard, Changes, State};
use super::handlers::running;
use super::query::Query;
use super::stream::{MAX_STREAMS, Sink, message, open};
use crate::api_error::ApiError;
use crate::call::{Call, Server};
use crate::route::Route;

/// Shortest time between two looks at the cluster.
const PERIOD: Duration = Duration::from_secs(1);
/// Longest time between two looks, however expensive they are.
const LONGEST: Duration = Duration::from_secs(5);
/// Looking may use at most one part in `SHARE` of the time of one core. With many partitions, looks therefore
/// become rarer.
const SHARE: u32 = 64;
/// Time between two requests for the consumer groups, which all coordinators have to answer.
const GROUPS_PERIOD: Duration = Duration::from_secs(3);
/// Looks that a dashboard may fall behind before it gets the whole state again.
const BEHIND: usize = 4;

/// All dashboards that this node serves.
pub(crate) struct Dashboards {
    /// The places for streams. The streams of events use them too.
    pub places: Arc<Semaphore>,
    /// `None` while there are no dashboards.
    shown: Mutex<Option<Shown>>,
}

impl Default for Dashboards {
    fn default() -> Self {
        Self { places: Arc::new(Semaphore::new(MAX_STREAMS)), shown: Mutex::default() }
    }
}

/// What all dashboards see, and the channel that delivers the changes to them.
struct Shown {
    state: Option<Arc<State>>,
    looks: broadcast::Sender<Look>,
}

/// One look at the cluster.
#[derive(Clone)]
struct Look {
    state: Arc<State>,
    /// The changes since the previous look, serialised.
    delta: Bytes,
    /// The same changes, for the dashboards of bound callers.
    changes: Arc<Changes>,
}

/// What a new dashboard starts with: the state that the others see, if there are any, and the channel of the
/// following looks.
struct SharedState {
    state: Option<Arc<State>>,
    looks: broadcast::Receiver<Look>,
}

pub(super) fn routes() -> Vec<Route> {
    vec![Route::events(&WATCH).raw(watch)]
}

/// `GET /admin/v1/watch`.
async fn watch(call: Call, (): (), _: Body) -> Result<Response, ApiError> {
    Query::declared(&call)?;
    let (response, sink) = open(&call, &call.dashboards.places)?;
    let Call { server, caller, .. } = call;
    let seen = server.dashboards.subscribe(&server);
    let bound = caller.view.map(|view| Arc::new(Mutex::new(BoundDashboard::new(view))));
    tokio::spawn(show(seen, past(server.clone()), Dashboard { server, bound, sink }));
    Ok(response)
}

impl Dashboards {
    /// Adds a dashboard. The first one starts the task that looks at the cluster; the task ends after the last one
    /// has left.
    fn subscribe(&self, server: &Arc<Server>) -> SharedState {
        let mut shown = self.shown.lock();
        let Shown { state, looks } = shown.get_or_insert_with(|| {
            let (task, server) = (tokio::spawn(keep_looking(server.clone())), server.clone());
            tokio::spawn(async move {
                // After a panic the streams end, and the dashboards connect again.
                if task.await.is_err() {
                    *server.dashboards.shown.lock() = None;
                }
            });
            Shown { state: None, looks: broadcast::Sender::new(BEHIND) }
        });
        SharedState { state: state.clone(), looks: looks.subscribe() }
    }

    /// Delivers a look to all dashboards.
    fn show(&self, look: Look) {
        if let Some(shown) = &mut *self.shown.lock() {
            shown.state = Some(look.state.clone());
            // An error means that there are no receivers, which the next look finds out.
            drop(shown.looks.send(look));
        }
    }

    /// Whether there are no dashboards left. If so, the next one starts from scratch.
    fn is_over(&self) -> bool {
        let mut shown = self.shown.lock();
        let over = shown.as_ref().is_none_or(|shown| shown.looks.receiver_count() == 0);
        if over {
            *shown = None;
        }
        over
    }
}

/// The time until the next refresh, after a refresh that used this much CPU time.
fn pause(processor_time: Duration) -> Duration {
    processor_time.saturating_mul(SHARE).clamp(PERIOD, LONGEST)
}

async fn keep_looking(server: Arc<Server>) {
    let mut before: Option<Arc<State>> = None;
    let board = Arc::new(Mutex::new(Board::default()));
    let mut groups = GroupList::default();
    let mut next = Instant::now();
    let mut groups_due = next;
    loop {
        sleep_until(next).await;
        if server.dashboards.is_over() {
            return;
        }
        let begun = Instant::now();
        next = begun + PERIOD;
        if begun >= groups_due {
            groups_due = begun + GROUPS_PERIOD;
            groups = server.consumer_groups.list_groups().await;
        }
        let Some((state, looking)) = dashboard_state(&server, groups.clone(), board.clone()).await else {
            continue;
        };
        let state = Arc::new(state);
        let known = before.replace(state.clone()).unwrap_or_else(|| state.clone());
        let new = state.clone();
        let written = blocking::compute(move || {
            let changes = delta(&known.shown, &new.shown);
            (message("delta", None, &changes), Arc::new(Changes::new(changes)))
        });
        let Some(((delta, changes), writing)) = written.await else { continue };
        server.dashboards.show(Look { state, delta, changes });
        next = begun + pause(looking + writing);
    }
}

/// Returns everything that a dashboard shows, and the CPU time that this took.
async fn dashboard_state(
    server: &Arc<Server>,
    groups: GroupList,
    board: Arc<Mutex<Board>>,
) -> Option<(State, Duration)> {
    let (snapshot, operations) =
        tokio::join!(server.status.snapshot_for_operator(), server.placement.operations());
    let snapshot = snapshot.ok()?;
    let operations = operations.operations;
    let collection_time = snapshot.processor_time;
    let server = server.clone();
    let composed = blocking::compute(move || {
        let (nodes, partitions) = (views::nodes(&snapshot), board.lock().show(&snapshot));
        let health = views::health(&snapshot, &nodes, &partitions, running(&operations));
        let missing: BTreeSet<i32> = snapshot.missing.iter().chain(&groups.missing_nodes).copied().collect();
        let shown = Snapshot {
            taken_at_ms: snapshot.taken_at_ms,
            node_id: snapshot.me,
            cluster_id: snapshot.image.cluster_id().map(str::to_owned),
            leader_id: snapshot.leader,
            health: server.status.remember_health(health, &snapshot),
            nodes,
            partitions,
            metadata_raft: views::metadata_raft(&snapshot),
            groups: groups.groups,
            operations,
            missing_nodes: missing.into_iter().collect(),
        };
        State { shown, cluster: snapshot }
    });
    composed.await.map(|(state, composing)| (state, collection_time + composing))
}

/// The history of the last week, serialised. Without it, the dashboard shows the past as unknown.
async fn past(server: Arc<Server>) -> Bytes {
    let Ok(history) = server.status.dashboard_history().await else { return Bytes::new() };
    let events =
        ["past", "day", "week"].into_iter().zip(&history).map(|(name, past)| message(name, None, past));
    events.collect::<Vec<_>>().concat().into()
}

/// Sends the whole state first, and again after missed looks; otherwise only the changes. The history is requested
/// after the whole state has been sent, and is sent when it is available.
async fn show(mut seen: SharedState, past: impl Future<Output = Bytes>, dashboard: Dashboard) {
    let sink = &dashboard.sink;
    let mut is_up_to_date = false;
    let mut past = pin!(past.fuse());
    if let Some(state) = seen.state.take() {
        is_up_to_date = true;
        if !dashboard.put_everything(state).await {
            return;
        }
    }
    loop {
        let look = tokio::select! {
            look = seen.looks.recv() => look,
            past = &mut past, if is_up_to_date && !past.is_terminated() => {
                if !sink.put(past).await {
                    return;
                }
                continue;
            }
            () = sink.closed() => return,
        };
        let sent = match look {
            Ok(look) if is_up_to_date => dashboard.put_changes(look).await,
            Ok(look) => {
                is_up_to_date = true;
                dashboard.put_everything(look.state).await
            }
            Err(broadcast::error::RecvError::Lagged(_)) => {
                is_up_to_date = false;
                true
            }
            Err(broadcast::error::RecvError::Closed) => false,
        };
        if !sent {
            return;
        }
    }
}

/// The stream of one caller.
struct Dashboard {
    server: Arc<Server>,
    /// `None` if the caller sees the whole cluster.
    bound: Option<Arc<Mutex<BoundDashboard>>>,
    sink: Sink,
}

impl Dashboard {
    async fn put_everything(&self, state: Arc<State>) -> bool {
        let (server, bound) = (self.server.clone(), self.bound.clone());
        self.put(move || match bound {
            Some(bound) => bound.lock().next(server.access.acl_authorizer(), &state, None),
            None => message("snapshot", None, &state.shown),
        })
        .await
    }

    async fn put_changes(&self, Look { state, delta, changes }: Look) -> bool {
        let Some(bound) = self.bound.clone() else { return self.sink.put(delta).await };
        let server = self.server.clone();
        self.put(move || bound.lock().next(server.access.acl_authorizer(), &state, Some(&changes))).await
    }

    async fn put(&self, write: impl FnOnce() -> Bytes + Send + 'static) -> bool {
        match blocking::compute(write).await {
            Some((message, _)) => self.sink.put(message).await,
            None => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn looks_become_rarer_where_they_cost_more() {
        let pauses = [0, 15, 30, 1000].map(|ms| pause(Duration::from_millis(ms)).as_millis());
        assert_eq!(pauses, [1000, 1000, 1920, 5000]);
    }
}
