//! Responds to queries from the blocks on this node, after it has fetched the newest ones.

use std::sync::Arc;
use std::time::Duration;

use chronik_admin_types::ErrorCode::Unavailable;
use chronik_admin_types::v1::{
    MeasurementFilter, Measurements, Past, PastState, TrafficUsage, TrafficUsageFilter, UsageGrouping,
};
use chronik_metadata::BrokerId;
use chronik_node::base::acl_view::AclView;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, unavailable};
use chronik_status::measurements::{Audience, Reader};
use chronik_util::now_ms;
use tokio::time::{Instant, timeout};

use super::State;
use crate::status::StatusService;

/// How long a query waits for this node's disk and for other queries.
const TIMEOUT: Duration = Duration::from_secs(8);
/// How long the metrics use the stored bytes of principals again, and how long they wait for new ones.
const STORED_MAX_AGE: Duration = Duration::from_mins(1);
const STORED_TIMEOUT: Duration = Duration::from_secs(2);
/// The most principals whose stored bytes are a metric. The help text of the metric names this number too.
const MAX_PRINCIPALS: usize = 1000;

/// The last result for the metrics, and its time.
pub(super) type StoredByPrincipal = Option<(Instant, Vec<([String; 1], u64)>)>;

impl StatusService {
    pub(super) fn read<T>(
        &self,
        state: &State,
        view: Option<&AclView>,
        silent_nodes: &[BrokerId],
        query: impl FnOnce(&Reader<'_>) -> T,
    ) -> T {
        let sees_topic = |name: &str| view.is_none_or(|view| view.sees_topic(name));
        let sees_group = |name: &str| view.is_none_or(|view| view.sees_group(name));
        query(&Reader {
            catalog: state.store.catalog(),
            read: &|id| state.store.read(id),
            image: &self.context.metadata.image(),
            audience: view.map(|view| Audience {
                principal: view.who().principal,
                sees_topic: &sees_topic,
                sees_group: &sees_group,
            }),
            me: self.context.id(),
            silent_nodes,
            now_ms: now_ms(),
        })
    }

    async fn query<T: Send + 'static>(
        self: &Arc<Self>,
        view: Option<AclView>,
        query: impl FnOnce(&Reader<'_>) -> T + Send + 'static,
    ) -> Result<T, ServiceError> {
        let run = async {
            let silent_nodes = self.fetch_for_query().await;
            let read = self.with_measurements(move |status, state| {
                status.record_present(state)?;
                Ok(status.read(state, view.as_ref(), &silent_nodes, query))
            });
            read.await
        };
        let result = timeout(TIMEOUT, run).await.unwrap_or_else(|timeout| Err(timeout.into()));
        result.map(|(response, _)| response).map_err(|error| {
            let detail = format!("this node cannot read its measurements: {error}");
            unavailable(Unavailable, detail, "send the request to another node")
        })
    }

    /// The series of a topic, group, principal or node.
    pub async fn measurements(
        self: &Arc<Self>,
        filter: MeasurementFilter,
        caller: &Caller,
    ) -> Result<Measurements, ServiceError> {
        self.query(caller.view.clone(), move |reader| reader.measurements(&filter)).await
    }

    /// The health, the topics and the groups at a moment.
    pub async fn past_state(
        self: &Arc<Self>,
        at_ms: Option<i64>,
        caller: &Caller,
    ) -> Result<PastState, ServiceError> {
        self.query(caller.view.clone(), move |reader| reader.state(at_ms)).await
    }

    /// The bytes written, read and stored.
    pub async fn traffic_usage(
        self: &Arc<Self>,
        filter: TrafficUsageFilter,
        caller: &Caller,
    ) -> Result<TrafficUsage, ServiceError> {
        self.query(caller.view.clone(), move |reader| reader.usage(&filter)).await
    }

    /// The load of the nodes and the verdicts in the last hour, the last day, and the rest of the week. They name no
    /// topic or group.
    pub async fn dashboard_history(self: &Arc<Self>) -> Result<[Past; 3], ServiceError> {
        #[expect(
            clippy::redundant_closure_for_method_calls,
            reason = "the method's path fixes the reader's lifetime"
        )]
        self.query(None, |reader| reader.dashboard_history()).await
    }

    /// The stored bytes of principals for the metrics. Those that are unknown are absent.
    pub(in crate::status) async fn stored_by_principal(self: &Arc<Self>) -> Vec<([String; 1], u64)> {
        let last = self.measurements.stored_by_principal.lock().clone();
        if let Some((_, known)) = last.filter(|(at, it)| at.elapsed() < STORED_MAX_AGE && !it.is_empty()) {
            return known;
        }
        let (by, limit) = (UsageGrouping::Principal, Some(MAX_PRINCIPALS));
        let filter =
            TrafficUsageFilter { by, limit, since_ms: Some(i64::MAX), ..TrafficUsageFilter::default() };
        let read = self.with_measurements(move |status, state| {
            Ok(status.read(state, None, &[], |it| it.usage(&filter)))
        });
        let Ok(Ok((usage, _))) = timeout(STORED_TIMEOUT, read).await else { return Vec::new() };
        let stored: Vec<_> =
            usage.rows.into_iter().filter_map(|it| Some(([it.name], it.stored_bytes?))).collect();
        *self.measurements.stored_by_principal.lock() = Some((Instant::now(), stored.clone()));
        stored
    }
}
