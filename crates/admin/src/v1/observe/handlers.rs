//! Requests for the present state of the cluster.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use axum::Json;
use axum::http::header::{ETAG, IF_NONE_MATCH};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use chronik_acl::{Operation, ResourceType};
use chronik_admin_types::ErrorCode::{
    self, Leaderless, NoNodes, UnknownGroup, UnknownNode, UnknownPartition, UnknownRack, UnknownTopic,
};
use chronik_admin_types::v1::{
    BACKUP_STATUS, BackupStatus, CAN_STOP_NODE, CAN_STOP_NODES, CanStop, CanStopNodes, DESCRIBE_NODE,
    DESCRIBE_PARTITION, DESCRIBE_RAFT_GROUP, DESCRIBE_TOPIC, FAULT_TOLERANCE, FaultTolerance, GROUP_CONFIGS,
    GroupConfigs, HEALTH_REPORT, HealthReport, LIST_NODES, LIST_PARTITIONS, LIST_RAFT_GROUPS, LIST_TOPICS,
    NodeList, NodeView, PartitionView, Partitions, RaftGroups, RaftView, Scrubbed, TOPIC_CONFIGS,
    TopicConfigs, TopicDefinition, TopicDetail, Topics, partition_named,
};
use chronik_admin_types::{OperationView, Problem};
use chronik_metadata::setting_names;
use chronik_node::base::caller::Caller;
use chronik_util::nearest;

use chronik_status::select::{DEFAULT_LIMIT, matches_partition, select};
use chronik_status::{ClusterSnapshot, views};

use super::bound_dashboard;
use super::query::{Query, bad, check_consistency, cursor_of};
use crate::api_error::ApiError;
use crate::bound::{self, HIDDEN_NAME};
use crate::call::Call;
use crate::parameters::{Name, Names};
use crate::route::Route;

/// Returns the snapshot of the cluster, if it is consistent enough for the request.
async fn look(call: &Call, query: &Query) -> Result<Arc<ClusterSnapshot>, ApiError> {
    let snapshot = call.status.snapshot_for_operator().await?;
    check_consistency(query, &snapshot)?;
    Ok(snapshot)
}

/// Like [`look`], for the views of one topic.
async fn topic_snapshot(call: &Call, query: &Query, topic: &str) -> Result<Arc<ClusterSnapshot>, ApiError> {
    let snapshot = call.status.topic_snapshot(topic).await?;
    check_consistency(query, &snapshot)?;
    Ok(snapshot)
}

/// Like [`look`], but waits once for the reports of new leaders. Without these, their followers appear to lag.
async fn look_at_followers(call: &Call, query: &Query) -> Result<Arc<ClusterSnapshot>, ApiError> {
    let snapshot = look(call, query).await?;
    if !snapshot.has_outdated_reports() {
        return Ok(snapshot);
    }
    tokio::time::sleep(ClusterSnapshot::MAX_REPORT_AGE).await;
    look(call, query).await
}

/// The partitions that the caller may see.
fn visible_partitions(caller: &Caller, snapshot: &ClusterSnapshot) -> Vec<PartitionView> {
    let mut partitions = views::partitions(snapshot);
    partitions.retain(|partition| caller.sees_topic(&partition.topic));
    partitions
}

fn sees_raft_group(caller: &Caller, name: &str) -> bool {
    name == views::METADATA_NAME || caller.is_allowed(|view| view.sees_partition(name))
}

fn sees_settings(caller: &Caller, topic: &str) -> bool {
    caller.is_allowed(|view| view.may(Operation::DescribeConfigs, ResourceType::Topic, topic))
}

/// Returns the running operation, if there is one.
pub(super) fn running(operations: &[OperationView]) -> Option<&OperationView> {
    operations.iter().find(|operation| !operation.state.is_finished())
}

pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::read(&HEALTH_REPORT, health),
        Route::read(&LIST_NODES, nodes),
        Route::read(&DESCRIBE_NODE, node),
        Route::read(&CAN_STOP_NODE, can_stop),
        Route::read(&CAN_STOP_NODES, can_stop_nodes),
        Route::read(&FAULT_TOLERANCE, fault_tolerance),
        Route::read(&LIST_TOPICS, topics),
        Route::read(&TOPIC_CONFIGS, topic_configs),
        Route::read(&GROUP_CONFIGS, group_configs),
        Route::read(&DESCRIBE_TOPIC, topic),
        Route::json(&LIST_PARTITIONS).raw(|call, (), _| partitions(call)),
        Route::read(&DESCRIBE_PARTITION, partition),
        Route::read(&BACKUP_STATUS, backup),
        Route::read(&LIST_RAFT_GROUPS, raft_groups),
        Route::read(&DESCRIBE_RAFT_GROUP, raft_group),
    ]
}

async fn health(call: Call, (): ()) -> Result<HealthReport, ApiError> {
    // The parameter matters only to a node that is starting.
    Query::declared(&call)?.is_stale()?;
    let snapshot = call.status.snapshot_for_operator().await?;
    let operations = call.placement.operations().await.operations;
    let (nodes, partitions) = (views::nodes(&snapshot), views::partitions(&snapshot));
    let report = views::health(&snapshot, &nodes, &partitions, running(&operations));
    let mut report = call.status.remember_health(report, &snapshot);
    if let Some(view) = &call.caller.view {
        report = bound_dashboard::health(view, &report, &snapshot, &partitions);
    }
    let scrubbed = Some(Scrubbed::of(partitions.iter().filter(|it| call.caller.sees_topic(&it.topic))));
    Ok(HealthReport { scrubbed, ..report })
}

async fn backup(call: Call, (): ()) -> Result<BackupStatus, ApiError> {
    let snapshot = look(&call, &Query::declared(&call)?).await?;
    Ok(views::backup(&snapshot))
}

async fn nodes(call: Call, (): ()) -> Result<NodeList, ApiError> {
    let snapshot = look(&call, &Query::declared(&call)?).await?;
    let mut nodes = views::node_infos(&snapshot);
    if !call.caller.is_allowed(|view| view.may_on_cluster(Operation::DescribeConfigs)) {
        for node in &mut nodes {
            node.configuration_warnings.clear();
        }
    }
    Ok(NodeList { nodes })
}

async fn node(call: Call, Name(id): Name) -> Result<NodeView, ApiError> {
    let snapshot = look(&call, &Query::declared(&call)?).await?;
    let nodes = views::nodes(&snapshot);
    let known: Vec<i32> = nodes.iter().map(|node| node.node_id).collect();
    let found = nodes.into_iter().find(|node| id.parse() == Ok(node.node_id));
    found.ok_or_else(|| unknown_node(&id, &known))
}

async fn can_stop(call: Call, Name(id): Name) -> Result<CanStop, ApiError> {
    let snapshot = look_at_followers(&call, &Query::declared(&call)?).await?;
    let response = id.parse().ok().and_then(|node| views::can_stop(&snapshot, node));
    let known = || snapshot.image.brokers().keys().copied().collect::<Vec<_>>();
    response.ok_or_else(|| unknown_node(&id, &known()))
}

async fn can_stop_nodes(call: Call, (): ()) -> Result<CanStopNodes, ApiError> {
    let query = Query::declared(&call)?;
    let snapshot = look_at_followers(&call, &query).await?;
    let brokers = snapshot.image.brokers();
    let unknown = |id: &str| unknown_node(id, &brokers.keys().copied().collect::<Vec<_>>());
    let ids = query.all("nodes").flat_map(|list| list.split(','));
    let mut nodes: BTreeSet<i32> =
        ids.map(|id| id.trim().parse().map_err(|_| unknown(id))).collect::<Result<_, _>>()?;
    for rack in query.all("rack") {
        let mut members = brokers.values().filter(|broker| broker.rack.as_deref() == Some(rack)).peekable();
        members.peek().ok_or_else(|| unknown_rack(&snapshot, rack))?;
        nodes.extend(members.map(|broker| broker.id));
    }
    if nodes.is_empty() {
        let hint = "add nodes=1,2 or rack=NAME";
        return Err(ApiError::new(400, NoNodes, "no node is named", hint));
    }
    views::can_stop_nodes(&snapshot, &nodes).map_err(|id| unknown(&id.to_string()))
}

async fn fault_tolerance(call: Call, (): ()) -> Result<FaultTolerance, ApiError> {
    // Without a quorum the figures are unknown, so there is always a response.
    Query::declared(&call)?.is_stale()?;
    let snapshot =
        ClusterSnapshot::with_lags(|| call.status.snapshot_for_operator(), tokio::time::sleep).await?;
    let mut tolerance = views::fault_tolerance(&snapshot);
    let losses = [&mut tolerance.nodes, &mut tolerance.racks].into_iter().flatten();
    for topic in losses.flat_map(|loss| &mut loss.limiting_topics).filter(|it| !call.caller.sees_topic(it)) {
        HIDDEN_NAME.clone_into(topic);
    }
    Ok(tolerance)
}

async fn topics(call: Call, (): ()) -> Result<Topics, ApiError> {
    let query = Query::declared(&call)?;
    let snapshot = look(&call, &query).await?;
    let mut topics = views::topics(&snapshot, &visible_partitions(&call.caller, &snapshot));
    if query.get("internal") != Some("true") {
        topics.retain(|topic| !topic.internal);
    }
    Ok(Topics { topics, missing_nodes: snapshot.missing.clone() })
}

async fn group_configs(call: Call, (): ()) -> Result<GroupConfigs, ApiError> {
    let snapshot = look(&call, &Query::declared(&call)?).await?;
    let mut groups = snapshot.image.all_group_overrides();
    if let Some(view) = &call.caller.view {
        bound::groups::settings(view, &mut groups);
    }
    Ok(GroupConfigs { groups })
}

async fn topic_configs(call: Call, (): ()) -> Result<TopicConfigs, ApiError> {
    let snapshot = look(&call, &Query::declared(&call)?).await?;
    let topics = snapshot.image.topics().filter(|topic| {
        let is_managed = topic.internal || snapshot.image.is_registry_topic(&topic.name);
        !is_managed && call.caller.sees_topic(&topic.name) && sees_settings(&call.caller, &topic.name)
    });
    let topics = topics.map(|topic| {
        let overrides = topic.config.iter().filter(|(name, _)| setting_names().any(|it| it == name.as_str()));
        let definition = TopicDefinition {
            partitions: topic.partitions.len() as u64,
            replication_factor: topic.partitions.first().map_or(0, |first| first.target().len() as u64),
            config: overrides.map(|(name, value)| (name.clone(), value.clone())).collect(),
        };
        (topic.name.clone(), definition)
    });
    Ok(TopicConfigs { topics: topics.collect(), is_development: call.context.config.is_development() })
}

async fn topic(call: Call, Name(name): Name) -> Result<TopicDetail, ApiError> {
    let snapshot = topic_snapshot(&call, &Query::declared(&call)?, &name).await?;
    let Some(topic) = snapshot.image.topic(&name) else {
        return Err(unknown_topic(&call.caller, &snapshot, &name));
    };
    let partition_views = views::partitions_of(&snapshot, topic);
    let summary = views::topics(&snapshot, &partition_views).pop();
    let summary = summary.ok_or_else(|| unknown_topic(&call.caller, &snapshot, &name))?;
    let config = if sees_settings(&call.caller, &name) {
        views::topic_config(topic, &snapshot.defaults)
    } else {
        Vec::new()
    };
    Ok(TopicDetail { summary, config, partition_views })
}

async fn partitions(call: Call) -> Result<Response, ApiError> {
    let query = Query::declared(&call)?;
    let selection = query.selection()?;
    bound::require_visible(&call.caller, selection.topic.as_deref())?;
    let (partitions, snapshot) = if let Some(name) = &selection.topic {
        let snapshot = topic_snapshot(&call, &query, name).await?;
        let topic = snapshot.image.topic(name).ok_or_else(|| unknown_topic(&call.caller, &snapshot, name))?;
        (views::partitions_of(&snapshot, topic), snapshot)
    } else {
        let snapshot = look(&call, &query).await?;
        (visible_partitions(&call.caller, &snapshot), snapshot)
    };
    let page = select(partitions, &selection).ok_or_else(cursor_gone)?;
    tagged(
        &call.head.headers,
        &Partitions {
            partitions: page.partitions,
            total: page.total as u64,
            next_cursor: page.last.map(cursor_of),
            missing_nodes: snapshot.missing.clone(),
        },
    )
}

/// Adds an `ETag`, and returns 304 if the client has the same response already. Ages that grow although
/// nothing happens do not count as a difference.
fn tagged(headers: &HeaderMap, partitions: &Partitions) -> Result<Response, ApiError> {
    let mut ageless = partitions.clone();
    ageless.partitions.iter_mut().for_each(views::forget_ages);
    let body = serde_json::to_vec(&ageless).map_err(ApiError::internal)?;
    let mut hasher = DefaultHasher::new();
    body.hash(&mut hasher);
    let tag = format!("\"{:016x}\"", hasher.finish());
    let is_known = headers.get(IF_NONE_MATCH).is_some_and(|known| known.as_bytes() == tag.as_bytes());
    let mut response =
        if is_known { StatusCode::NOT_MODIFIED.into_response() } else { Json(partitions).into_response() };
    if let Ok(tag) = HeaderValue::from_str(&tag) {
        response.headers_mut().insert(ETAG, tag);
    }
    Ok(response)
}

async fn partition(call: Call, Names([topic, number]): Names<2>) -> Result<PartitionView, ApiError> {
    let snapshot = topic_snapshot(&call, &Query::declared(&call)?, &topic).await?;
    let Some(known) = snapshot.image.topic(&topic) else {
        return Err(unknown_topic(&call.caller, &snapshot, &topic));
    };
    let count = known.partitions.len();
    let found = number.parse::<i32>().ok().and_then(|index| {
        let partition = known.partitions.get(usize::try_from(index).ok()?)?;
        Some(views::view(&snapshot, known, index, partition))
    });
    found.ok_or_else(|| {
        let detail = format!("topic {topic} has no partition {}", shown(&number));
        not_found(UnknownPartition, detail, format!("its partitions are 0 to {}", count.saturating_sub(1)))
    })
}

async fn raft_groups(call: Call, (): ()) -> Result<RaftGroups, ApiError> {
    let query = Query::declared(&call)?;
    let (limit, after) = (query.limit(DEFAULT_LIMIT)?, query.get("cursor").map(str::to_owned));
    let snapshot = look(&call, &query).await?;
    let (mut groups, mut unknown_groups) =
        (views::raft_groups(&snapshot), views::unreported_groups(&snapshot));
    bound::require_visible(&call.caller, query.get("topic"))?;
    groups.retain(|group| sees_raft_group(&call.caller, &group.name));
    unknown_groups.retain(|name| sees_raft_group(&call.caller, name));
    if let Some(topic) = query.get("topic") {
        let is_of_topic = |name: &str| name.rsplit_once('-').is_some_and(|(of, _)| of == topic);
        groups.retain(|group| is_of_topic(&group.name));
        unknown_groups.retain(|name| is_of_topic(name));
    }
    let patterns = query.patterns()?;
    groups.retain(|group| matches_partition(&patterns, &group.name));
    unknown_groups.retain(|name| matches_partition(&patterns, name));
    let lag =
        |group: &RaftView| group.followers.iter().filter(|it| it.is_known()).map(|it| it.trails_by).max();
    match query.get("sort") {
        None | Some("name") => {}
        Some("lag") => groups.sort_by_key(|group| Reverse(lag(group))),
        Some("term") => groups.sort_by_key(|group| Reverse(group.term)),
        Some(other) => return Err(bad("sort", other, "name, lag or term")),
    }
    unknown_groups.truncate(limit);
    let total = groups.len();
    let start = match &after {
        Some(name) => groups.iter().position(|g| g.name == *name).ok_or_else(cursor_gone)? + 1,
        None => 0,
    };
    let more = total - start > limit;
    let groups: Vec<RaftView> = groups.into_iter().skip(start).take(limit).collect();
    let next_cursor = groups.last().filter(|_| more).map(|group| group.name.clone());
    let missing_nodes = snapshot.missing.clone();
    Ok(RaftGroups { groups, total: total as u64, next_cursor, missing_nodes, unknown_groups })
}

async fn raft_group(call: Call, Name(name): Name) -> Result<RaftView, ApiError> {
    let topic = partition_named(&name).map(|(topic, _)| topic);
    let snapshot = topic_snapshot(&call, &Query::declared(&call)?, topic.unwrap_or_default()).await?;
    bound::require_visible(&call.caller, topic)?;
    if let Some(group) = views::raft_group(&snapshot, &name) {
        return Ok(group);
    }
    if views::is_group(&snapshot, &name) && sees_raft_group(&call.caller, &name) {
        let detail = format!("no leader of the Raft group {name} is responding");
        let hint = "see chronikctl health";
        return Err(Problem::new(503, Leaderless, "No leader", detail, hint).into());
    }
    let mut groups = views::raft_groups(&snapshot);
    groups.retain(|group| sees_raft_group(&call.caller, &group.name));
    let known: Vec<&str> = groups.iter().map(|group| group.name.as_str()).collect();
    let suggestion = nearest(&name, &known).map_or_default(|name| format!("did you mean {name}? "));
    let hint = format!("{suggestion}see chronikctl raft list");
    Err(not_found(UnknownGroup, format!("there is no Raft group {}", shown(&name)), hint))
}

fn cursor_gone() -> ApiError {
    let detail = "the item that the cursor refers to is no longer in the list";
    ApiError::bad_request(detail, "request the first page again, without a cursor")
}

fn unknown_node(id: &str, known: &[i32]) -> ApiError {
    let known: Vec<String> = known.iter().map(ToString::to_string).collect();
    let hint = format!("the nodes are {}", known.join(", "));
    not_found(UnknownNode, format!("there is no node {}", shown(id)), hint)
}

fn unknown_rack(snapshot: &ClusterSnapshot, name: &str) -> ApiError {
    let racks = snapshot.image.brokers().values().filter_map(|broker| broker.rack.as_ref());
    let known: BTreeSet<String> = racks.map(|rack| format!("{rack:?}")).collect();
    let hint = if known.is_empty() {
        "no node has a rack; set broker.rack".to_owned()
    } else {
        format!("the racks are {}", Vec::from_iter(known).join(", "))
    };
    not_found(UnknownRack, format!("there is no rack {:?}", shown(name)), hint)
}

fn unknown_topic(caller: &Caller, snapshot: &ClusterSnapshot, name: &str) -> ApiError {
    let known: Vec<&str> =
        snapshot.image.topics().map(|topic| topic.name.as_str()).filter(|it| caller.sees_topic(it)).collect();
    let hint = match nearest(name, &known) {
        Some(name) => format!("did you mean {name}?"),
        None => "see chronikctl topic list".to_owned(),
    };
    not_found(UnknownTopic, format!("there is no topic {}", shown(name)), hint)
}

/// Shortens text from the caller for an error message.
fn shown(text: &str) -> String {
    text.chars().take(100).collect()
}

fn not_found(code: ErrorCode, detail: String, hint: String) -> ApiError {
    ApiError::new(404, code, detail, hint)
}
