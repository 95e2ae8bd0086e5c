//! Merges the ledgers of the other nodes: all for a report, and one at a time so that uses outlive a node.
//!
//! Must never: report complete records while a node has not responded.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use chronik_admin_types::v1::UsageList;
use chronik_cluster::calls::{Method, PeerError, json_call};
use chronik_history::usage::{UsageKind, UsageLedger};
use chronik_metadata::BrokerId;
use chronik_util::retry::Backoff;
use chronik_util::{blocking, now_ms};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use super::{RECORD_INTERVAL, Usage, directory, ids_by_name};
use crate::base::errors::{ServiceError, stopping};
use crate::base::tasks::Task;

const CALL_TIMEOUT: Duration = Duration::from_secs(2);
/// How often a node copies the ledger of the next one.
const COPY_INTERVAL: Duration = Duration::from_mins(1);
const STOPPING: &str = "the node is stopping";

/// Requests a node's ledger, or its part about one kind or one object.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct UsageRequest {
    kind: Option<UsageKind>,
    id: Option<String>,
}

json_call!(Method::Usage, UsageRequest => UsageLedger);

impl Usage {
    /// Returns this node's updated ledger to a peer, or the excerpt that the request selects.
    pub async fn report_ledger(self: Arc<Self>, request: UsageRequest) -> Result<UsageLedger, PeerError> {
        let copy = move || {
            let ledger = self.updated_ledger(true);
            request.kind.map_or_else(|| ledger.clone(), |kind| ledger.excerpt(kind, request.id.as_deref()))
        };
        blocking::run(copy).await.ok_or_else(|| STOPPING.into())
    }

    /// Reports the last uses of all objects of a kind, or those of one object and its clients.
    pub async fn report(
        self: Arc<Self>,
        kind: UsageKind,
        only: Option<String>,
    ) -> Result<UsageList, ServiceError> {
        let image = self.context.metadata.image();
        let id = only.as_ref().map(|name| match image.topic(name) {
            Some(topic) if kind == UsageKind::Topic => topic.id.to_string(),
            _ => name.clone(),
        });
        let missing_nodes =
            self.merge_from(self.context.members(), UsageRequest { kind: Some(kind), id }).await;
        let build = move || {
            let (state, mut ids) = (self.state.lock(), ids_by_name(&image, kind));
            ids.retain(|name, _| only.as_deref().is_none_or(|only| only == *name));
            let objects = ids.into_iter().filter_map(|(name, id)| {
                let credentials = image.users().get(name).filter(|_| kind == UsageKind::User);
                let is_old =
                    |secret| credentials.is_some_and(|all| all.values().all(|it| it.password_id() != secret));
                let mut usage = state.ledger.usage(kind, &id, is_old)?;
                usage.recorded_since_ms.take_if(|_| !missing_nodes.is_empty());
                if only.is_none() {
                    (usage.clients, usage.has_more_clients) = (Vec::new(), false);
                }
                Some((name.to_owned(), usage))
            });
            let (objects, now_ms) = (objects.collect(), now_ms());
            let rejected = only.as_deref().filter(|_| kind == UsageKind::User).and_then(|name| {
                let credentials = image.users().get(name)?;
                let is_rejected = |secret| !credentials.values().any(|it| it.accepts(secret, now_ms));
                state.ledger.usage(kind, name, is_rejected)
            });
            let rejected_clients =
                rejected.into_iter().flat_map(|it| it.clients).filter(|it| it.old_password).collect();
            let unclean_restart_ms = state.ledger.unclean_restart_ms();
            UsageList { objects, now_ms, missing_nodes, unclean_restart_ms, rejected_clients }
        };
        blocking::run(build).await.ok_or_else(stopping)
    }

    /// Waits until the metadata has caught up, and then copies the ledgers in turn. Those of new nodes come first.
    pub(super) async fn copy_from_peers(self: Arc<Self>, task: Task) {
        let mut backoff = Backoff::fixed(RECORD_INTERVAL);
        while self.context.current_image().await.is_err() {
            backoff.pause().await;
        }
        self.is_current.store(true, Ordering::Release);
        let mut turn = self.context.id();
        loop {
            task.succeed();
            sleep(COPY_INTERVAL).await;
            let image = self.context.metadata.image();
            let ids = || image.brokers().keys().copied();
            turn = ids().find(|id| *id > turn).or_else(|| ids().next()).unwrap_or(turn);
            let due = image
                .brokers()
                .values()
                .filter(|it| it.id == turn || !self.state.lock().ledger.has_merged(&directory(it)));
            let due = due.map(|broker| broker.id).collect();
            self.merge_from(due, UsageRequest::default()).await;
        }
    }

    /// Merges the ledgers of these nodes, and returns the nodes whose ledger is missing.
    async fn merge_from(self: &Arc<Self>, mut nodes: Vec<BrokerId>, request: UsageRequest) -> Vec<BrokerId> {
        nodes.retain(|id| *id != self.context.id());
        let (ledgers, missing) =
            self.context.caller.call_nodes(nodes.clone(), request, CALL_TIMEOUT).await.split();
        let usage = self.clone();
        let merge = move || {
            let mut own = usage.updated_ledger(true);
            for ledger in ledgers.into_values() {
                own.merge(ledger);
            }
            missing
        };
        blocking::run(merge).await.unwrap_or(nodes)
    }
}
