//! Operations: their start, their end, and which of them are remembered.

use std::sync::Arc;

use super::Applied;
use crate::broker::BrokerId;
use crate::command::{Command, MoveRequest, Outcome};
use crate::error::MetadataError;
use crate::image::{MetadataImage, Topic};
use crate::level::PLACEMENT_LEVEL;
use crate::operation::{FailureReason, Operation, OperationKind, OperationResult, OperationState, Progress};
use crate::partition::GroupId;
use crate::topic_config::readable;
use crate::topic_name::CLUSTER_HISTORY;

/// How many operations are remembered after their end.
const MAX_FINISHED_OPERATIONS: usize = 20;

fn superseded_by(kind: &OperationKind) -> OperationResult {
    OperationResult::Failed {
        reason: FailureReason::Superseded(format!("{kind}; moves in progress continue")),
    }
}

impl MetadataImage {
    /// Returns the command that must precede the start of a removal while an automatic rebalance is running. It is a
    /// command of its own so that nodes of every version apply both alike.
    pub fn supersede_for(&self, kind: &OperationKind, now_ms: i64) -> Option<Command> {
        let running = self.running_operation().filter(|running| running.kind.joined_node().is_some())?;
        let is_removal = matches!(kind, OperationKind::RemoveNode { force: false, .. });
        is_removal.then(|| Command::FinishOperation { id: running.id, result: superseded_by(kind), now_ms })
    }

    /// Returns the automatic rebalance that was superseded, if only removals have followed it.
    pub fn superseded_rebalance(&self) -> Option<&Operation> {
        let is_removal = |operation: &&Operation| matches!(operation.kind, OperationKind::RemoveNode { .. });
        let mut newest_first = self.operations().rev();
        newest_first.next().filter(is_removal)?;
        newest_first.find(|operation| !is_removal(operation)).filter(|operation| {
            operation.kind.joined_node().is_some()
                && matches!(&operation.state, OperationState::Failed { reason: FailureReason::Superseded(_) })
        })
    }

    pub(super) fn start_operation(
        &mut self,
        kind: OperationKind,
        now_ms: i64,
        planned: u64,
        by_operator: bool,
    ) -> Applied {
        let id = self.next_operation;
        let next_operation = id.checked_add(1).ok_or_else(|| MetadataError::LimitReached {
            reason: "operation numbers are exhausted".into(),
        })?;
        let before = self.running_operation().cloned();
        if let Some(running) = &before {
            if running.kind == kind {
                return Ok(Outcome::OperationStarted(running.clone()));
            }
            if !is_superseded_by(&running.kind, &kind) {
                let (operation, what) = (running.id, running.kind.to_string());
                return Err(MetadataError::OperationRunning { operation, what });
            }
        }
        let partitions_total = match &kind {
            OperationKind::RemoveNode { node, force } => {
                self.check_removal(*node, *force)?;
                self.replicas_on(*node).count() as u64
            }
            OperationKind::Rebalance { topics, replication_factor, leaders_only, .. } => {
                if *leaders_only && replication_factor.is_some() {
                    return Err(MetadataError::InvalidRequest {
                        reason: "a leaders-only rebalance cannot change the replication factor".into(),
                    });
                }
                self.check_rebalance(topics.as_deref(), *replication_factor)?;
                planned
            }
            OperationKind::MoveReplicas { group, replicas, .. } => {
                self.start_move(*group, replicas, by_operator)?;
                1
            }
        };
        if let Some(before) = before {
            self.finish_operation(before.id, superseded_by(&kind), now_ms)?;
        }
        match &kind {
            OperationKind::RemoveNode { node, force: true } => self.retire(*node),
            OperationKind::RemoveNode { node, force: false } => self.set_draining(*node, true),
            // Without their pins, the controller could move the replicas of these partitions.
            OperationKind::Rebalance { leaders_only: true, .. } if self.level() >= PLACEMENT_LEVEL => {}
            OperationKind::Rebalance { topics, .. } if by_operator => self.unpin(topics.as_deref()),
            OperationKind::Rebalance { .. } | OperationKind::MoveReplicas { .. } => {}
        }
        let operation = Operation {
            id,
            kind,
            started_ms: now_ms,
            finished_ms: None,
            state: OperationState::Running,
            partitions_total,
            progress: None,
        };
        self.next_operation = next_operation;
        Arc::make_mut(&mut self.operations).insert(operation.id, operation.clone());
        Ok(Outcome::OperationStarted(operation))
    }

    pub(super) fn finish_operation(&mut self, id: u64, result: OperationResult, now_ms: i64) -> Applied {
        let mut operation = self.operation(id).ok_or(MetadataError::UnknownOperation { id })?.clone();
        if !operation.is_running() {
            return Ok(Outcome::OperationFinished(operation));
        }
        if let OperationKind::RemoveNode { node, .. } = operation.kind {
            let still_there = self.broker(node).is_some_and(|b| b.draining);
            if still_there && result == OperationResult::Done {
                return Err(MetadataError::InvalidRequest {
                    reason: format!("operation {id} is not done: node {node} is still a member"),
                });
            }
            self.set_draining(node, false);
        }
        operation.state = result.into();
        operation.finished_ms = Some(now_ms);
        let operations = Arc::make_mut(&mut self.operations);
        operations.insert(id, operation.clone());
        // No operation runs at this point, so only ended ones are forgotten.
        while operations.len() > MAX_FINISHED_OPERATIONS {
            operations.pop_first();
        }
        Ok(Outcome::OperationFinished(operation))
    }

    pub(super) fn note_progress(&mut self, id: u64, progress: Progress) -> Applied {
        let operation = Arc::make_mut(&mut self.operations);
        let operation = operation.get_mut(&id).ok_or(MetadataError::UnknownOperation { id })?;
        if operation.state == OperationState::Cancelled {
            operation.progress.get_or_insert(progress);
        }
        Ok(Outcome::OperationFinished(operation.clone()))
    }

    fn start_move(
        &mut self,
        group: GroupId,
        replicas: &[BrokerId],
        by_operator: bool,
    ) -> Result<(), MetadataError> {
        if self.partition(group).is_none() {
            let reason = "the partition has been deleted".into();
            return Err(MetadataError::InvalidRequest { reason });
        }
        let request = MoveRequest { by_operator, ..MoveRequest::by_operator(group, replicas.to_vec()) };
        self.move_replicas(&[request]).map(drop)
    }

    /// Checks that the other brokers can hold every topic at its replication factor. Which brokers are alive is not
    /// known here.
    fn check_removal(&self, node: BrokerId, force: bool) -> Result<(), MetadataError> {
        if !self.registered(node) {
            return Err(self.unknown_broker(node));
        }
        if self.brokers.len() == 1 {
            return Err(MetadataError::LastBroker { id: node });
        }
        let remaining = self.brokers.values().filter(|b| b.id != node && !b.draining).count();
        // A forced removal cannot wait: the internal topics continue with fewer replicas. The topic of the
        // cluster's history never prevents a removal, because no user has asked for it.
        let must_fit = self.topics().filter(|t| !(force && t.internal) && t.name != CLUSTER_HISTORY);
        let widest = |topic: &Topic| topic.partitions.iter().map(|p| p.target().len()).max().unwrap_or(0);
        let too_wide = must_fit.map(|t| (widest(t), t)).filter(|(factor, _)| *factor > remaining);
        // `max_by_key` would give the last of equals.
        match too_wide.reduce(|most, next| if next.0 > most.0 { next } else { most }) {
            None => Ok(()),
            Some((factor, topic)) => Err(MetadataError::TooFewBrokers {
                id: node,
                remaining: remaining as u64,
                topic: topic.name.clone(),
                replication_factor: factor as u64,
            }),
        }
    }

    fn check_rebalance(
        &self,
        topics: Option<&[String]>,
        replication_factor: Option<i16>,
    ) -> Result<(), MetadataError> {
        if let Some(name) = topics.unwrap_or_default().iter().find(|name| self.topic(name).is_none()) {
            return Err(MetadataError::UnknownTopicName { name: readable(name) });
        }
        let Some(factor) = replication_factor else { return Ok(()) };
        let available = self.brokers.values().filter(|b| !b.draining).count();
        if usize::try_from(factor).is_ok_and(|f| (1..=available).contains(&f)) {
            return Ok(());
        }
        Err(MetadataError::InvalidReplicationFactor {
            reason: format!(
                "replication factor {factor} is not between 1 and the number of brokers, {available}"
            ),
        })
    }
}

/// Whether starting the operation `started` ends the operation `running`. The forced removal of a dead node waits
/// neither for a rebalance nor for the orderly removal of the same node.
fn is_superseded_by(running: &OperationKind, started: &OperationKind) -> bool {
    let OperationKind::RemoveNode { node: dead, force: true } = started else { return false };
    match running {
        OperationKind::Rebalance { .. } => true,
        OperationKind::RemoveNode { node, force: false } => node == dead,
        OperationKind::RemoveNode { force: true, .. } | OperationKind::MoveReplicas { .. } => false,
    }
}
