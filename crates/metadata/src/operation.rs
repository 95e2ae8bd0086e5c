//! Operations: long-running changes to the cluster's topology that can be watched and cancelled.
//!
//! An operation records only the intent and the result. The moves are part of the partitions, and the progress is
//! derived from them. Must never: be needed for a partition's move to be carried on.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::broker::BrokerId;
use super::error::listed;
use super::partition::GroupId;

/// What an operation is to achieve.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OperationKind {
    /// The node leaves the cluster.
    RemoveNode {
        /// Which one.
        node: BrokerId,
        /// The node is permanently gone: it is removed at once, and its replicas are made again from the
        /// others.
        #[serde(default)]
        force: bool,
    },
    /// Replicas and leaders are spread evenly.
    Rebalance {
        /// Only these topics; `None`: all.
        #[serde(default)]
        topics: Option<Vec<String>>,
        /// The replication factor that every partition gets; `None`: it stays as it is.
        #[serde(default)]
        replication_factor: Option<i16>,
        /// Only the preferred leaders change, no data moves.
        #[serde(default)]
        leaders_only: bool,
        /// Why it runs, for display.
        #[serde(default)]
        reason: String,
    },
    /// A partition gets the replicas that were asked for.
    MoveReplicas {
        /// The partition.
        group: GroupId,
        /// Its name, for display.
        partition: String,
        /// The brokers that should hold it, the preferred leader first.
        replicas: Vec<BrokerId>,
    },
}

impl OperationKind {
    /// The rebalance that the controller starts when a node has joined.
    pub fn automatic_rebalance(joined: BrokerId) -> Self {
        let reason = format!("node {joined} joined");
        Self::Rebalance { topics: None, replication_factor: None, leaders_only: false, reason }
    }

    /// Returns the node for which the controller has started this rebalance; `None` for all other operations.
    pub fn joined_node(&self) -> Option<BrokerId> {
        let Self::Rebalance { reason, .. } = self else { return None };
        let node = reason.split(' ').nth(1)?.parse().ok()?;
        (*self == Self::automatic_rebalance(node)).then_some(node)
    }
}

impl fmt::Display for OperationKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::RemoveNode { node, force: false } => write!(f, "the removal of node {node}"),
            Self::RemoveNode { node, force: true } => write!(f, "the forced removal of node {node}"),
            Self::Rebalance { leaders_only: true, .. } => f.write_str("a rebalance of the leaders"),
            Self::Rebalance { .. } => f.write_str("a rebalance"),
            Self::MoveReplicas { partition, replicas, .. } => {
                write!(f, "the move of {partition} to nodes {}", listed(replicas))
            }
        }
    }
}

/// Why an operation has failed. The log and snapshots store only the text, whose beginning is therefore a fixed format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub enum FailureReason {
    /// Another operation has replaced it. The text names that operation.
    Superseded(String),
    /// Any other cause, with its remedy.
    Other(String),
}

const SUPERSEDED: &str = "superseded by ";

impl From<String> for FailureReason {
    fn from(stored: String) -> Self {
        match stored.strip_prefix(SUPERSEDED) {
            Some(successor) => Self::Superseded(successor.to_owned()),
            None => Self::Other(stored),
        }
    }
}

impl From<FailureReason> for String {
    fn from(reason: FailureReason) -> Self {
        reason.to_string()
    }
}

impl fmt::Display for FailureReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Superseded(successor) => write!(f, "{SUPERSEDED}{successor}"),
            Self::Other(text) => f.write_str(text),
        }
    }
}

/// How an operation ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OperationResult {
    /// It achieved what it was for.
    Done,
    /// It cannot be carried out.
    Failed {
        /// Why, and what to do.
        reason: FailureReason,
    },
    /// The operator ended it.
    Cancelled,
}

/// The state of an operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OperationState {
    /// Being carried out.
    Running,
    /// It achieved what it was for.
    Done,
    /// It could not be carried out.
    Failed {
        /// Why, and what to do.
        reason: FailureReason,
    },
    /// The operator ended it.
    Cancelled,
}

impl From<OperationResult> for OperationState {
    fn from(result: OperationResult) -> Self {
        match result {
            OperationResult::Done => Self::Done,
            OperationResult::Failed { reason } => Self::Failed { reason },
            OperationResult::Cancelled => Self::Cancelled,
        }
    }
}

/// How far an operation had come when it was cancelled.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// What was done of what there was to do, in percent.
    pub percent: u8,
    /// Partitions that it had to change.
    pub partitions_total: u64,
    /// Those that it had changed.
    pub partitions_done: u64,
    /// Bytes that it had to copy.
    pub bytes_total: u64,
    /// Those that it had copied.
    pub bytes_done: u64,
}

/// A change of the cluster's topology, running or ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    /// Its number, from 1. Later ones have higher numbers.
    pub id: u64,
    /// What it is to achieve.
    pub kind: OperationKind,
    /// When it was started, in milliseconds since 1970, by the clock of its proposer.
    pub started_ms: i64,
    /// When it ended, likewise.
    pub finished_ms: Option<i64>,
    /// Whether it runs, or how it ended.
    pub state: OperationState,
    /// How many partitions it had to change when it was started.
    pub partitions_total: u64,
    /// How far it had come when it was cancelled, once that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
}

impl Operation {
    /// Whether it is still being carried out.
    pub fn is_running(&self) -> bool {
        self.state == OperationState::Running
    }
}
