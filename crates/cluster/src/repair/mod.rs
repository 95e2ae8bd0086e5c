//! Decides on automatic repairs. Pure: the [controller](crate::controller) supplies the [`Facts`] and the time,
//! and proposes the resulting commands.
//!
//! 1. [`presence`] tracks for how long each node has been missing, or usable.
//! 2. [`tasks`] finds what each node needs, and the guard that forbids it, if any.
//! 3. [`moves`] plans the task, and turns the plan into commands.
//! 4. [`Repairer::decide`] announces the task, waits for its countdown, and advances it; [`wording`] explains it.
//!
//! The metadata stores each node's [`RepairPhase`], so a new controller continues what the last one began.
//!
//! Must never: read a clock, change the members of the cluster, or start a task that it has not announced.

mod facts;
mod moves;
mod presence;
mod tasks;
#[cfg(test)]
mod tests;
mod wording;

use std::collections::BTreeMap;

use chronik_metadata::{BrokerId, Command, RepairPhase};
use chronik_planner::relocation::{Obstacle, Relocations};
use tokio::time::Instant;

use crate::automation::{Notice, Stage};
pub(crate) use facts::{Facts, Policy, Sizes};
pub(crate) use presence::{Contact, Presences};
use tasks::{Guard, Kind};
pub(crate) use tasks::{Task, tasks};

/// What the controller does and shows now.
#[derive(Debug, Default)]
pub(crate) struct Decision {
    pub(crate) notices: Vec<Notice>,
    /// There is one step at a time, so that the next plan counts its moves.
    pub(crate) step: Option<Step>,
}

/// A change of the metadata on behalf of one node.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) node: BrokerId,
    /// To be proposed in this order.
    pub(crate) commands: Vec<Command>,
    /// To be recorded once they are applied.
    pub(crate) record: Option<String>,
    /// Whether the preferred leaders are to be spread evenly afterwards.
    pub(crate) balances_leaders: bool,
}

impl Step {
    fn phase(node: BrokerId, phase: Option<RepairPhase>, record: Option<String>) -> Self {
        Self {
            node,
            commands: vec![Command::SetRepairPhase { id: node, phase }],
            record,
            balances_leaders: false,
        }
    }

    fn cancel(task: &Task, groups: Vec<u64>, cause: &str) -> Option<Self> {
        let record = Some(wording::cancelled(task, groups.len(), cause));
        let commands =
            (!groups.is_empty()).then(|| vec![Command::CancelMoves { groups, by_operator: false }])?;
        Some(Self { node: task.node, commands, record, balances_leaders: false })
    }
}

/// The countdowns of one controller.
#[derive(Debug, Default)]
pub(crate) struct Repairer {
    /// Since when each task has been announced without a break.
    announced: BTreeMap<(BrokerId, Kind), Instant>,
}

/// What is shown of a task, and what is done for it.
type Progress = (Option<Notice>, Option<Step>);

impl Repairer {
    /// Advances the [`tasks()`] of the same facts. `sizes` may be empty if no task [needs them](Task::needs_sizes).
    pub(crate) fn decide(&mut self, tasks: &[Task], facts: &Facts, sizes: &Sizes, now: Instant) -> Decision {
        let announced = std::mem::take(&mut self.announced);
        let mut decision = Decision::default();
        for task in tasks {
            let (notice, step) = match &task.guard {
                Some(guard) => hold(task, guard, facts),
                None if task.is_running => advance(task, &moves::plan(task, facts, sizes), facts),
                None => {
                    let since = announced.get(&(task.node, task.kind)).copied().unwrap_or(now);
                    self.schedule(task, &moves::plan(task, facts, sizes), facts, since, now)
                }
            };
            decision.notices.extend(notice);
            decision.step = decision.step.or(step);
        }
        decision
    }

    fn schedule(
        &mut self,
        task: &Task,
        plan: &Relocations,
        facts: &Facts,
        since: Instant,
        now: Instant,
    ) -> Progress {
        if plan.moves.is_empty() {
            let has_its_share = task.kind == Kind::Refill && task.delay.is_zero() && plan.blocked.is_empty();
            let notice = wording::blocked(task, plan, facts).filter(|_| task.explains_waiting);
            return (notice, has_its_share.then(|| Step::phase(task.node, None, None)));
        }
        self.announced.insert((task.node, task.kind), since);
        let due = (now + task.delay).max(since + facts.policy.notice());
        let start =
            || Step::phase(task.node, Some(task.kind.phase()), Some(wording::started(task, plan, facts)));
        (Some(wording::notice(task, Some(plan.moves.len()), Stage::Scheduled(due))), (due <= now).then(start))
    }
}

/// Starts no move. Only the switch and the node's return also end the moves in flight.
fn hold(task: &Task, guard: &Guard, facts: &Facts) -> Progress {
    let (reason, next) = wording::guard(guard, task.node);
    let end = || Step::phase(task.node, task.kind.next_phase(), Some(wording::stopped(task, &reason)));
    let step = match guard {
        Guard::SwitchedOff if task.is_running => {
            Step::cancel(task, moves::cancellable(task, facts, |_| true), &reason).or_else(|| Some(end()))
        }
        Guard::Returned if facts.presences.is_steady(task.node, &facts.policy) => {
            // Where the node has not caught up, the new replica may be ready sooner.
            let groups = moves::cancellable(task, facts, |p| facts.in_sync(p.group).contains(&task.node));
            Step::cancel(task, groups, &reason)
                .or_else(|| (moves::in_flight(task, facts).count() == 0).then(end))
        }
        _ => None,
    };
    (task.explains_waiting.then(|| wording::notice(task, None, Stage::Waiting { reason, next })), step)
}

fn advance(task: &Task, plan: &Relocations, facts: &Facts) -> Progress {
    let left = plan.moves.len() + moves::in_flight(task, facts).count();
    if left == 0 && plan.blocked.contains_key(&Obstacle::Busy) {
        return (wording::blocked(task, plan, facts), None);
    }
    if left == 0 {
        let is_refill = task.kind == Kind::Refill;
        let is_interrupted = is_refill && plan.blocked.contains_key(&Obstacle::OutOfSync);
        let phase = if is_interrupted { Some(RepairPhase::Rebuilt) } else { task.kind.next_phase() };
        let end = Step::phase(task.node, phase, Some(wording::finished(task, plan, facts)));
        return (None, Some(Step { balances_leaders: is_refill, ..end }));
    }
    let step = Step::cancel(task, moves::stalled(task, facts), "the destination cannot take replicas");
    let step = step.or_else(|| {
        let commands = moves::commands(&plan.moves, facts);
        (!commands.is_empty()).then_some(Step {
            node: task.node,
            commands,
            record: None,
            balances_leaders: false,
        })
    });
    (Some(wording::notice(task, Some(left), Stage::Running)), step)
}
