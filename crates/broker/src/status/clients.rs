//! Collects the vital signs of clients from all nodes, and the state of the cluster that their diagnoses need.
//!
//! Must never: wait long for a coordinator, or omit a check without naming it.

use std::collections::HashMap;
use std::sync::Arc;

use chronik_acl::Authorizer;
use chronik_admin::AclView;
use chronik_admin_types::v1::{ClientFilter, ClientList};
use chronik_cluster::calls::{CALL_TIMEOUT, JsonCall, Method};
use chronik_common::blocking;
use chronik_coordinator::MemberReport;
use chronik_status::clients::{Clients, Evidence, Member};
use chronik_vitals::{Report, Selection};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::{StatusService, visible_clients};
use crate::base::errors::{ServiceError, stopping};

const DEFAULT_WINDOW_SECS: u64 = 60;
const DEFAULT_LIMIT: usize = 1000;

/// Requests what a node has measured of its clients.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ClientsRequest(Selection);

impl JsonCall for ClientsRequest {
    const METHOD: Method = Method::Clients;
    type Reply = Report;
}

impl StatusService {
    /// The clients of the nodes that respond in time.
    pub(crate) async fn clients(
        self: Arc<Self>,
        filter: ClientFilter,
        authorizer: Option<Arc<Authorizer>>,
    ) -> Result<ClientList, ServiceError> {
        let ClientFilter { name, client_id, principal, software, node, topic, partition, window_secs, limit } =
            filter;
        let image = self.image_with(topic.as_deref(), node).await?;
        let topic = topic.and_then(|name| Some((image.topic(&name)?.id, name)));
        let window_ms = window_secs.unwrap_or(DEFAULT_WINDOW_SECS).max(1).saturating_mul(1000);
        let request =
            ClientsRequest(Selection { window_ms, name, client_id, principal, software, topic, partition });
        let nodes = node.map_or_else(|| self.context.members(), |node| vec![node]);
        let (snapshot, responses) = tokio::join!(
            self.cluster_snapshot(),
            self.context.caller.call_nodes(nodes, request, CALL_TIMEOUT)
        );
        let ((mut reports, missing_nodes), now_ms) = (responses.split(), snapshot.taken_at_ms);
        let view = AclView::current();
        if let Some(view) = &view {
            for report in reports.values_mut() {
                visible_clients::own_clients(view, report);
            }
        }
        let (clients, _) =
            blocking::compute(move || Clients::merge(reports, now_ms)).await.ok_or_else(stopping)?;

        let (mut transactions, mut groups) = tokio::join!(
            if_needed(clients.needs_transactions(), self.transactions.list_transactions()),
            if_needed(clients.needs_members(&snapshot), self.consumer_groups.coordinator_reports()),
        );
        let mut unchecked = Vec::new();
        if transactions.as_ref().is_none_or(|it| !it.missing_partitions.is_empty()) {
            unchecked.push("open transactions".to_owned());
        }
        if groups.as_ref().is_none_or(|(_, missing)| !missing.is_empty()) {
            unchecked.push("the members of groups".to_owned());
        }
        if let Some(view) = &view {
            let transactions = &mut transactions.get_or_insert_default().transactions;
            visible_clients::evidence(view, transactions, &mut groups.get_or_insert_default().0);
        }
        let diagnose = move || {
            let member = |MemberReport { client_id, assignment, .. }| Member { client_id, assignment };
            let groups = groups.unwrap_or_default().0.into_iter();
            let members: HashMap<_, _> =
                groups.map(|(_, it)| (it.group, it.members.into_iter().map(member).collect())).collect();
            let evidence = Evidence {
                snapshot: &snapshot,
                authorizer: authorizer.as_deref(),
                transactions: &transactions.unwrap_or_default().transactions,
                members: &members,
            };
            clients.list(&evidence, limit.unwrap_or(DEFAULT_LIMIT))
        };
        let (mut list, _) = blocking::compute(diagnose).await.ok_or_else(stopping)?;
        if view.is_some() {
            visible_clients::diagnoses(&mut list);
        }
        Ok(ClientList { missing_nodes, unchecked, ..list })
    }

    /// What this node has measured.
    pub(crate) async fn report_clients(self: Arc<Self>, request: ClientsRequest) -> Result<Report, String> {
        let report = blocking::compute(move || self.ports.traffic.update_vitals().report(&request.0)).await;
        report.map(|(report, _)| report).ok_or_else(|| "this node is stopping".to_owned())
    }
}

/// `None` if the query is needed and times out.
async fn if_needed<T: Default>(is_needed: bool, query: impl Future<Output = T>) -> Option<T> {
    if is_needed { timeout(CALL_TIMEOUT, query).await.ok() } else { Some(T::default()) }
}
