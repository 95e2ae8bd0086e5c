//! Cluster changes that the dashboard can request, their execution, and queries about the selection.

use chronik_admin_types::v1::{
    CAN_STOP_NODE, CANCEL_OPERATION, ClientActivity, DESCRIBE_GROUP, DESCRIBE_OPERATION, DESCRIBE_TOPIC,
    DRAIN_NODE, DrainAnswer, DrainRequest, LIST_ACLS, LIST_CLIENTS, LIST_QUOTAS, LIST_USERS, MOVE_REPLICAS,
    MoveReplicasRequest, REMOVE_NODE, TRANSFER_LEADER, TransferLeaderRequest, UNDRAIN_NODE, USER_USAGE,
};
use chronik_admin_types::{CancelRequest, OperationView, RemoveNodeRequest};
use chronik_common::admin::{AdminClient, AdminError, ids, render_plan};
use chronik_util::CommandLine;
use serde::{Deserialize, Serialize};

use crate::event::{QueryResult, Question, TopicReport, Unlisted, UserReport};

/// A change of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Act {
    /// Transfers the leadership of a partition.
    TransferLeader {
        /// The topic.
        topic: String,
        /// The partition's number.
        partition: i32,
        /// The node that becomes the leader.
        to: i32,
    },
    /// Moves the replicas of a partition.
    MoveReplicas {
        /// The topic.
        topic: String,
        /// The partition's number.
        partition: i32,
        /// The nodes that will hold the partition, the preferred leader first.
        replicas: Vec<i32>,
    },
    /// Moves the leaderships off a node, and keeps them away.
    Drain(i32),
    /// Lets a node lead partitions again.
    Undrain(i32),
    /// Removes a node from the cluster, after everything has moved off it.
    RemoveNode(i32),
    /// Cancels an operation. What it has moved stays moved.
    CancelOperation(u64),
}

impl Act {
    /// Returns the command line that makes the same change.
    pub fn command(&self) -> String {
        match self {
            Self::TransferLeader { topic, partition, to } => {
                CommandLine::new("chronikctl partition transfer-leader")
                    .operand(format_args!("{topic}-{partition}"))
                    .option("--to", to)
                    .to_string()
            }
            Self::MoveReplicas { topic, partition, replicas } => {
                CommandLine::new("chronikctl partition move")
                    .operand(format_args!("{topic}-{partition}"))
                    .option("--replicas", ids(replicas))
                    .to_string()
            }
            Self::Drain(node) => format!("chronikctl node drain {node}"),
            Self::Undrain(node) => format!("chronikctl node undrain {node}"),
            Self::RemoveNode(node) => format!("chronikctl remove-node {node}"),
            Self::CancelOperation(id) => format!("chronikctl operation cancel {id}"),
        }
    }

    /// Returns the title of the change.
    pub fn title(&self) -> String {
        match self {
            Self::TransferLeader { topic, partition, to } => {
                format!("Transfer leadership of {topic}-{partition} to node {to}")
            }
            Self::MoveReplicas { topic, partition, replicas } => {
                format!("Move {topic}-{partition} to the nodes {}", ids(replicas))
            }
            Self::Drain(node) => format!("Drain node {node}"),
            Self::Undrain(node) => format!("Undrain node {node}"),
            Self::RemoveNode(node) => format!("Remove node {node}"),
            Self::CancelOperation(id) => format!("Cancel operation {id}"),
        }
    }

    /// Returns what the change would do, one line each. Changes nothing.
    pub async fn plan(&self, client: &AdminClient) -> Result<Vec<String>, String> {
        if let Self::CancelOperation(id) = self {
            // A cancellation has no dry run: what it would stop is the plan.
            let operation = client.fetch_current(&DESCRIBE_OPERATION, [&id.to_string()], &[]).await;
            return Ok(stopped(&operation.map_err(|error| error.to_string())?));
        }
        carry_out(client, self, true).await
    }

    /// Makes the change, and returns its outcome.
    pub async fn perform(&self, client: &AdminClient) -> Result<String, String> {
        let lines = carry_out(client, self, false).await?;
        Ok(lines.into_iter().next().unwrap_or_else(|| self.title()))
    }
}

/// Runs a query about the selection; `None` if no result is available now.
pub(crate) async fn query(client: &AdminClient, question: Question) -> Option<QueryResult> {
    Some(match question {
        Question::Group(name) => {
            QueryResult::Group(Box::new(client.fetch(&DESCRIBE_GROUP, [&name], &[]).await.ok()?))
        }
        Question::CanStop(node) => {
            QueryResult::CanStop(client.fetch(&CAN_STOP_NODE, [&node.to_string()], &[]).await.ok()?)
        }
        Question::Clients => QueryResult::Clients(list_clients(client, None).await),
        Question::Users => QueryResult::Users(Box::new(list_users(client).await)),
        Question::Topic(topic) => {
            let (detail, clients, schemas) = tokio::join!(
                client.fetch(&DESCRIBE_TOPIC, [&topic], &[]),
                list_clients(client, Some(&topic)),
                client.topic_schemas(&topic)
            );
            let settings = detail.map(|detail| detail.config).map_err(|error| error.to_string());
            QueryResult::Topic(Box::new(TopicReport { topic, settings, clients, schemas }))
        }
    })
}

/// The most clients that are polled. The nodes return those with a diagnosis first.
const MAX_CLIENTS: usize = 1_000;

async fn list_clients(client: &AdminClient, topic: Option<&str>) -> Result<ClientActivity, String> {
    let mut query = vec![("limit", MAX_CLIENTS.to_string())];
    query.extend(topic.map(|topic| ("topic", topic.to_owned())));
    let list = client.fetch(&LIST_CLIENTS, [], &query).await;
    list.map(ClientActivity::by_application).map_err(|error| error.to_string())
}

async fn list_users(client: &AdminClient) -> UserReport {
    let unlisted = |error| match error {
        AdminError::Refused { problem, .. } | AdminError::Unauthorized { problem, .. }
            if problem.status == 403 =>
        {
            Unlisted::Denied
        }
        error => Unlisted::Failed(error.to_string()),
    };
    let (users, acls, quotas, usage) = tokio::join!(
        client.fetch(&LIST_USERS, [], &[]),
        client.fetch(&LIST_ACLS, [], &[]),
        client.fetch(&LIST_QUOTAS, [], &[]),
        client.fetch(&USER_USAGE, [], &[])
    );
    UserReport {
        users: users.map_err(unlisted),
        acls: acls.map_err(unlisted),
        quotas: quotas.map_err(unlisted),
        usage: usage.map_err(unlisted),
    }
}

const REASON: &str = "chronikctl top";

async fn carry_out(client: &AdminClient, act: &Act, dry_run: bool) -> Result<Vec<String>, String> {
    let reason = Some(REASON.to_owned());
    let lines = match act {
        Act::TransferLeader { topic, partition, to } => {
            let request = TransferLeaderRequest { to: Some(*to), dry_run, reason };
            client.send(&TRANSFER_LEADER, [topic, &partition.to_string()], &request).await.map(|response| {
                let from = response.change.from.map_or("none".into(), |from| format!("node {from}"));
                vec![format!("leader: {from} -> node {}", response.change.to), response.message]
            })
        }
        Act::Drain(node) => client
            .send(&DRAIN_NODE, [&node.to_string()], &DrainRequest { dry_run, reason })
            .await
            .map(|response| drained(&response)),
        Act::Undrain(node) => client
            .send(&UNDRAIN_NODE, [&node.to_string()], &DrainRequest { dry_run, reason })
            .await
            .map(|response| drained(&response)),
        Act::RemoveNode(node) => {
            let request = RemoveNodeRequest { node_id: *node, force: false, dry_run, reason };
            client.send(&REMOVE_NODE, [], &request).await.map(|view| planned_or_started(&view, dry_run))
        }
        Act::MoveReplicas { topic, partition, replicas } => {
            let request = MoveReplicasRequest { replicas: replicas.clone(), dry_run, reason };
            let response = client.send(&MOVE_REPLICAS, [topic, &partition.to_string()], &request).await;
            response.map(|view| planned_or_started(&view, dry_run))
        }
        Act::CancelOperation(id) => client
            .send(&CANCEL_OPERATION, [&id.to_string()], &CancelRequest { dry_run: false, reason })
            .await
            .map(|view| vec![started(&view)]),
    };
    lines.map_err(|error| error.to_string())
}

fn drained(response: &DrainAnswer) -> Vec<String> {
    let mut lines =
        vec![format!("node {}: {} leaderships will move", response.node_id, response.moves_total)];
    lines.extend(
        response.blocked_on.iter().map(|block| format!("! {} stays: {}", block.object, block.reason)),
    );
    lines.extend(response.moves.iter().map(|change| {
        let from = change.from.map_or("-".into(), |from| from.to_string());
        format!("{}-{}: {from} -> {}", change.topic, change.partition, change.to)
    }));
    lines
}

fn planned_or_started(view: &OperationView, dry_run: bool) -> Vec<String> {
    if dry_run { render_plan(view, None).lines().map(str::to_owned).collect() } else { vec![started(view)] }
}

fn started(view: &OperationView) -> String {
    let id = view.operation_id.map_or_else(String::new, |id| format!("operation {id}: "));
    format!("{id}{}", view.message)
}

fn stopped(view: &OperationView) -> Vec<String> {
    vec![
        format!("It will stop with {} of {} partitions done.", view.partitions_done, view.partitions_total),
        view.message.clone(),
    ]
}
