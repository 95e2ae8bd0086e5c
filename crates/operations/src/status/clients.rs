//! Collects the vital signs of clients from all nodes, and the state of the cluster that their diagnoses need.
//!
//! Must never: wait long for a coordinator, or omit a check without naming it.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use chronik_acl::Authorizer;
use chronik_admin_types::v1::{ClientActivity, ClientFilter};
use chronik_cluster::calls::{CALL_TIMEOUT, Method, PeerError, json_call};
use chronik_coordinator::{GroupReport, MemberReport};
use chronik_status::clients::{Clients, Evidence, GroupState, Member};
use chronik_util::blocking;
use chronik_vitals::{Report, Selection};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::{StatusService, visible_clients};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, stopping};
use chronik_node::base::key_roles::role_denies;
use chronik_node::data::topics::auto_created::is_auto_created;

const DEFAULT_WINDOW_SECS: u64 = 60;
const DEFAULT_LIMIT: usize = 1000;

/// Requests what a node has measured of its clients.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ClientsRequest(Selection);

json_call!(Method::Clients, ClientsRequest => Report);

impl StatusService {
    /// The clients of the nodes that respond in time.
    pub async fn clients(
        self: Arc<Self>,
        filter: ClientFilter,
        authorizer: Option<Arc<Authorizer>>,
        caller: &Caller,
    ) -> Result<ClientActivity, ServiceError> {
        let ClientFilter { name, client_id, principal, software, node, topic, partition, window_secs, limit } =
            filter;
        let image = self.image_with(topic.as_deref(), node, caller).await?;
        let topic = topic.and_then(|name| Some((image.topic(&name)?.id, name)));
        let window_ms = window_secs.unwrap_or(DEFAULT_WINDOW_SECS).max(1).saturating_mul(1000);
        let also_named = BTreeSet::new();
        let mut selection =
            Selection { window_ms, name, also_named, client_id, principal, software, topic, partition };
        let nodes = node.map_or_else(|| self.context.members(), |node| vec![node]);
        let view = caller.view.clone();
        let collect = async |selection: &Selection| {
            let request = ClientsRequest(selection.clone());
            let (snapshot, responses) = tokio::join!(
                self.cluster_snapshot(),
                self.context.caller.call_nodes(nodes.clone(), request, CALL_TIMEOUT)
            );
            let ((mut reports, missing_nodes), now_ms) = (responses.split(), snapshot.taken_at_ms);
            if let Some(view) = &view {
                for report in reports.values_mut() {
                    visible_clients::own_clients(view, report);
                }
            }
            let merged = blocking::compute(move || Clients::merge(reports, now_ms)).await;
            merged.map(|(clients, _)| (snapshot, clients, missing_nodes)).ok_or_else(stopping)
        };
        let mut collected = collect(&selection).await?;
        selection.also_named = selection.name.iter().flat_map(|name| collected.1.of_group(name)).collect();
        if !selection.also_named.is_empty() && nodes.len() > 1 {
            collected = collect(&selection).await?;
        }
        let (snapshot, mut clients, missing_nodes) = collected;
        if let Some(name) = &selection.name {
            clients.narrow_to_group(name);
        }

        let needs_groups = clients.needs_groups(is_auto_created);
        let coordinators = if needs_groups { self.context.members() } else { Vec::new() };
        let (transactions, groups, (assessments, unassessed)) = tokio::join!(
            if_needed(clients.needs_transactions(), self.transactions.list_transactions()),
            if_needed(needs_groups, self.consumer_groups.coordinator_reports()),
            self.consumer_groups.assessments(coordinators, None),
        );
        let mut unchecked = Vec::new();
        if transactions.as_ref().is_none_or(|it| !it.missing_partitions.is_empty()) {
            unchecked.push("open transactions".to_owned());
        }
        let has_all_groups = groups.as_ref().is_some_and(|(_, missing)| missing.is_empty());
        if !has_all_groups {
            unchecked.push("the members of groups".to_owned());
        }
        if unassessed.iter().any(|node| !missing_nodes.contains(node)) {
            unchecked.push("the progress of groups".to_owned());
        }
        let mut transactions = transactions.unwrap_or_default().transactions;
        let mut assessments: Vec<_> = assessments.into_values().flatten().collect();
        if let Some(view) = &view {
            visible_clients::evidence(view, &mut transactions, &mut assessments);
        }
        let diagnose = move || {
            let groups: HashMap<_, _> =
                groups.unwrap_or_default().0.into_iter().map(|(_, it)| state(it)).collect();
            let evidence = Evidence {
                snapshot: &snapshot,
                authorizer: authorizer.as_deref(),
                role_denies: &|principal, it| {
                    role_denies(&snapshot.image, principal, it.operation, it.kind, &it.name)
                },
                transactions: &transactions,
                groups: &groups,
                assessments: &assessments,
                sees_topic: &|name| view.as_ref().is_none_or(|view| view.sees_topic(name)),
                sees_group: &|name| has_all_groups && view.as_ref().is_none_or(|view| view.sees_group(name)),
                // Without all groups, a topic cannot be called unread.
                is_auto_created: if has_all_groups { is_auto_created } else { |_| false },
            };
            clients.list(&evidence, limit.unwrap_or(DEFAULT_LIMIT))
        };
        let (mut list, _) = blocking::compute(diagnose).await.ok_or_else(stopping)?;
        visible_clients::drop_hidden_commands(&mut list);
        list.unchecked.extend(unchecked);
        Ok(ClientActivity { missing_nodes, ..list })
    }

    /// What this node has measured.
    pub async fn report_clients(self: Arc<Self>, request: ClientsRequest) -> Result<Report, PeerError> {
        let report = blocking::compute(move || self.ports.traffic.update_vitals().report(&request.0)).await;
        report.map(|(report, _)| report).ok_or_else(|| "this node is stopping".into())
    }
}

fn state(report: GroupReport) -> (String, GroupState) {
    let member = |MemberReport { client_id, assignment, .. }| Member { client_id, assignment };
    // The offsets are ordered, so the highest partition of a topic remains.
    let committed = report.offsets.into_iter().map(|(topic, partition, _)| (topic, partition));
    let topics = committed.chain(report.share_partitions).collect();
    (report.group, GroupState { members: report.members.into_iter().map(member).collect(), topics })
}

/// `None` if the query is needed and times out.
async fn if_needed<T: Default>(is_needed: bool, query: impl Future<Output = T>) -> Option<T> {
    if is_needed { timeout(CALL_TIMEOUT, query).await.ok() } else { Some(T::default()) }
}
