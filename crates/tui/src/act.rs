//! Cluster changes that the dashboard can request, and their execution.

use chronik_admin_types::v1::{
    CANCEL_OPERATION, DESCRIBE_OPERATION, DRAIN_NODE, DrainAnswer, DrainRequest, MOVE_REPLICAS,
    MoveReplicasRequest, REMOVE_NODE, TRANSFER_LEADER, TransferLeaderRequest, UNDRAIN_NODE,
};
use chronik_admin_types::{CancelRequest, OperationView, RemoveNodeRequest};
use chronik_common::admin::{AdminClient, ids, render_plan};
use chronik_util::CommandLine;
use futures::future::LocalBoxFuture;
use serde::{Deserialize, Serialize};

/// Runs the commands of `chronikctl` that change groups, topics and quotas.
pub trait Commands: std::fmt::Debug + Send + Sync {
    /// Runs a command. Before it changes anything, it passes its preview to `confirm`, which blocks until the user has
    /// decided.
    fn run<'a>(
        &'a self,
        client: &AdminClient,
        arguments: Vec<String>,
        confirm: &'a (dyn Fn(String) -> bool + Sync),
    ) -> LocalBoxFuture<'a, Result<CommandOutput, String>>;
}

/// The result of a command that has not failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandOutput {
    /// What it would print.
    pub text: String,
    /// The audit ids that undo its change.
    pub undo_ids: Vec<String>,
}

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
    /// Runs one of the [`Commands`].
    Command {
        /// The title of the change.
        title: String,
        /// The command line, as it is shown.
        line: String,
        /// Its arguments.
        arguments: Vec<String>,
    },
}

impl Act {
    /// Returns the change that a command makes. `line` has its arguments.
    pub fn of_command(title: String, line: CommandLine) -> Self {
        let arguments = line.clone().option("--reason", REASON).arguments();
        Self::Command { title, line: format!("chronikctl {line}"), arguments }
    }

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
            Self::Command { line, .. } => line.clone(),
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
            Self::Command { title, .. } => title.clone(),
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

const REASON: &str = "chronikctl top";

async fn carry_out(client: &AdminClient, act: &Act, dry_run: bool) -> Result<Vec<String>, String> {
    let reason = Some(REASON.to_owned());
    let lines = match act {
        Act::Command { line, .. } => return Err(format!("this dashboard cannot run commands; run {line}")),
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
