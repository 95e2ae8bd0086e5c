//! Advances a rebalance operation.
//!
//! A plan runs to completion before the next one is made, because a
//! half-finished exchange of replicas could look like a reason to undo it. If the metadata rejects part of
//! the plan because a partition was reassigned in the meantime, the rest is dropped: the newer request wins.

use std::time::Duration;

use tokio::time::Instant;
use tracing::info;

use super::{Controller, is_stale_move};
use crate::ProposalError;
use crate::leaders::may_lead;
use crate::view::{requests, spares_pinned};
use chronik_metadata::{BrokerId, FailureReason, MetadataImage, MoveRequest, Operation, OperationResult};
use chronik_planner::{Goal, Plan};

/// How many plans a rebalance may have. Each one begins where the last one ended, and nearly always one is enough.
const MAX_PLANS: u32 = 5;
/// How long a rebalance with nothing left to move waits for the preferred leaders to lead.
const PREFERRED_LEADER_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a rebalance waits for the reports of nodes that do not respond.
const MISSING_REPORT_TIMEOUT: Duration = Duration::from_secs(10);

impl Controller {
    pub(super) async fn rebalance(
        &mut self,
        image: &MetadataImage,
        operation: &Operation,
        goal: Goal,
    ) -> Result<(), ProposalError> {
        if !self.pending_moves.is_empty() {
            // A partition that an operator has moved since the plan was made stays where the operator wants it.
            let spares_pinned = spares_pinned(image, &operation.kind);
            let is_wanted = |m: &MoveRequest| {
                image.partition(m.group).is_some_and(|(_, _, p)| !(p.pinned && spares_pinned))
            };
            let room = self.move_slots(image).others;
            let next =
                std::iter::from_fn(|| self.pending_moves.pop_front()).filter(is_wanted).take(room).collect();
            let started = self.start_for(operation, next, room).await;
            if let Err(e) = &started {
                // The cluster has changed: what is left is replanned.
                self.pending_moves.clear();
                self.plans = self.plans.saturating_sub(u32::from(is_stale_move(e)));
            }
            return started;
        }
        if image.moves().next().is_some() || self.awaits_reports(image).await {
            return Ok(());
        }
        let plan = self.plan(image, goal, Some(&operation.kind)).await;
        if !plan.moves.is_empty() && self.plans < MAX_PLANS {
            (self.plans, self.settled, self.reports_awaited_since) = (self.plans + 1, None, None);
            self.pending_moves = requests(image, plan.moves).into();
            return Ok(());
        }
        let since = *self.settled.get_or_insert_with(Instant::now);
        if self.non_preferred_leaders(image) > 0 && since.elapsed() < PREFERRED_LEADER_TIMEOUT {
            return Ok(());
        }
        let silent = self.reports.as_ref().and_then(|(_, reports)| reports.silent.first().copied());
        self.finish(operation, outcome(&plan, silent)).await
    }

    /// Whether planning waits for a node that has only just stopped responding. A plan without its report leaves out
    /// that node, or all loads, so the rebalance would end with the cluster unbalanced.
    async fn awaits_reports(&mut self, image: &MetadataImage) -> bool {
        self.refresh_reports(image).await;
        let missing = self.reports.as_ref().map_or_default(|(_, reports)| reports.missing());
        let now = Instant::now();
        let is_awaited = |id: &&BrokerId| {
            (missing.contains(id) || !self.liveness.is_alive(**id))
                && self.down_brokers.down_for(**id, now) < MISSING_REPORT_TIMEOUT
        };
        let Some(node) = image.brokers().keys().find(is_awaited) else {
            self.reports_awaited_since = None;
            return false;
        };
        let since = *self.reports_awaited_since.get_or_insert_with(|| {
            info!("the rebalance waits for the report of node {node}");
            now
        });
        if now - since >= MISSING_REPORT_TIMEOUT {
            return false;
        }
        if missing.iter().any(|id| self.liveness.is_reachable(*id)) {
            self.reports = None;
        }
        true
    }

    /// Counts the partitions that are not led by their preferred leader although it could lead.
    fn non_preferred_leaders(&self, image: &MetadataImage) -> usize {
        let partitions = image.topics().flat_map(|t| &t.partitions);
        let is_non_preferred = |p: &&chronik_metadata::Partition| {
            let preferred = p.replicas.first().map(|r| r.broker);
            self.liveness.leadership(p.group).is_some_and(|l| {
                preferred.is_some_and(|p| {
                    let can_lead = self.liveness.is_alive(p) && may_lead(image, &self.liveness, p);
                    p != l.leader && l.isr.contains(&p) && can_lead
                })
            })
        };
        partitions.filter(is_non_preferred).count()
    }
}

/// Returns the result of a rebalance that has nothing left to move. `silent` is a running node that sent no report;
/// the plan then knows no loads.
fn outcome(plan: &Plan, silent: Option<BrokerId>) -> OperationResult {
    let reason = match (plan.blockers.first(), silent) {
        (None, None) => return OperationResult::Done,
        (Some(blocker), _) => {
            format!("{} partitions could not be moved; first reason: {}", plan.blockers.len(), blocker.reason)
        }
        (None, Some(node)) => format!(
            "node {node} did not report its load, so leaders are balanced by count only; rebalance again when it responds"
        ),
    };
    OperationResult::Failed { reason: FailureReason::Other(reason) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rebalance_is_not_done_while_the_loads_are_unknown() {
        assert_eq!(outcome(&Plan::default(), None), OperationResult::Done);
        let result = outcome(&Plan::default(), Some(3));
        assert!(
            matches!(result, OperationResult::Failed { reason } if reason.to_string().starts_with("node 3 "))
        );
    }
}
