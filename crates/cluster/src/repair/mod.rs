//! Decides on automatic repairs. Pure: the [controller](crate::controller) supplies the [`Facts`] and the time,
//! and proposes the resulting commands.
//!
//! 1. [`presence`] tracks for how long each node has been missing, or usable.
//! 2. [`tasks`] compares the placement with its goal, and [`guards`] finds what postpones each task.
//! 3. [`moves`] plans the task, and turns the plan into commands.
//! 4. [`Repairer::decide`] announces the task, waits for its countdown, and advances it; [`wording`] explains it.
//!
//! The metadata stores each node's [`RepairPhase`], so a new controller continues what the last one began.
//!
//! Must never: read a clock, change the members of the cluster, or start a task that it has not announced.

mod facts;
mod guards;
mod moves;
mod presence;
mod tasks;
#[cfg(test)]
mod tests;
mod wording;

use std::collections::BTreeMap;
use std::time::Duration;

use chronik_metadata::{BrokerId, Command, RepairPhase};
use chronik_planner::relocation::{Obstacle, Relocations};
use tokio::time::Instant;

use crate::automation::{Notice, Stage};
pub(crate) use facts::{Facts, Policy, Sizes};
use guards::{Guard, Guards};
pub(crate) use presence::{Contact, Presences};
use tasks::Kind;
pub(crate) use tasks::Task;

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
    /// Whether it starts or ends its task.
    changes_phase: bool,
}

impl Step {
    fn moves(task: &Task, commands: Vec<Command>, record: Option<String>) -> Self {
        Self { node: task.node, commands, record, balances_leaders: false, changes_phase: false }
    }

    fn phase(task: &Task, phase: Option<RepairPhase>, record: Option<String>) -> Self {
        let command = task.kind.phase().map(|_| Command::SetRepairPhase { id: task.node, phase });
        Self { changes_phase: true, ..Self::moves(task, command.into_iter().collect(), record) }
    }

    fn cancel(task: &Task, groups: Vec<u64>, cause: &str) -> Option<Self> {
        let record = Some(wording::cancelled(task, groups.len(), cause));
        let commands =
            (!groups.is_empty()).then(|| vec![Command::CancelMoves { groups, by_operator: false }])?;
        Some(Self::moves(task, commands, record))
    }
}

/// The countdowns of one controller.
#[derive(Debug, Default)]
pub(crate) struct Repairer {
    timers: BTreeMap<(BrokerId, Kind), Timers>,
    /// The node of the running [`Kind::Spread`]. A new controller announces that task again.
    spreading: Option<BrokerId>,
    /// Until when each node that could not be balanced is left alone.
    balanced_until: BTreeMap<BrokerId, Instant>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Timers {
    /// When the task was announced. Only a guard withdraws that, not a brief absence of a node that the task needs.
    announced: Option<Instant>,
    /// Since when its cause has lasted long enough.
    due: Option<Instant>,
}

impl Timers {
    fn has_been_due_for(self, time: Duration, now: Instant) -> bool {
        self.due.is_some_and(|since| now - since >= time)
    }
}

/// What is shown of a task, and what is done for it.
type Progress = (Option<Notice>, Option<Step>);

impl Repairer {
    /// Returns the tasks with their guards, the most urgent first.
    pub(crate) fn tasks(&self, facts: &Facts, now: Instant) -> Vec<Task> {
        let (mut tasks, guards) = (tasks::tasks(facts, self.spreading), Guards::new(facts));
        // Each plan examines all partitions, so nodes are balanced one at a time.
        let mut is_balancing = false;
        tasks.retain_mut(|task| {
            task.guard =
                guards.check(task, self.timers(task).has_been_due_for(facts.policy.guard_timeout(), now));
            if task.kind != Kind::Balance || task.guard.is_some() {
                return true;
            }
            let is_balanced = self.balanced_until.get(&task.node).is_some_and(|until| now < *until);
            (task.is_running || !is_balanced) && !std::mem::replace(&mut is_balancing, true)
        });
        tasks
    }

    /// Advances the tasks. `sizes` may be empty if no task [needs them](Task::needs_sizes).
    pub(crate) fn decide(&mut self, facts: &Facts, sizes: &Sizes, now: Instant) -> Decision {
        let (mut decision, mut all_timers) = (Decision::default(), BTreeMap::new());
        for task in &self.tasks(facts, now) {
            let mut timers = self.timers(task);
            timers.due = timers.due.or((task.is_running || task.delay.is_zero()).then_some(now));
            timers.announced = timers.announced.filter(|_| task.guard.is_none());
            let (mut notice, step) = match &task.guard {
                Some(guard) => hold(task, guard, facts),
                None if task.is_running => advance(task, &moves::plan(task, facts, sizes), facts),
                None => self.schedule(task, &moves::plan(task, facts, sizes), facts, &mut timers, now),
            };
            if let Some(Notice { stage: Stage::Waiting { is_overdue, .. }, .. }) = &mut notice {
                let is_at_risk = !task.kind.is_inbound() && task.guard != Some(Guard::Returned);
                *is_overdue = is_at_risk && timers.has_been_due_for(facts.policy.notice(), now);
            }
            all_timers.insert((task.node, task.kind), timers);
            decision.notices.extend(notice);
            if let Some(step) = step.filter(|_| decision.step.is_none()) {
                if task.kind == Kind::Spread && step.changes_phase {
                    self.spreading = (!task.is_running).then_some(task.node);
                }
                decision.step = Some(step);
            }
        }
        self.timers = all_timers;
        decision
    }

    fn timers(&self, task: &Task) -> Timers {
        self.timers.get(&(task.node, task.kind)).copied().unwrap_or_default()
    }

    fn schedule(
        &mut self,
        task: &Task,
        plan: &Relocations,
        facts: &Facts,
        timers: &mut Timers,
        now: Instant,
    ) -> Progress {
        let policy = &facts.policy;
        if plan.moves.is_empty() {
            if task.kind == Kind::Balance {
                self.balanced_until.insert(task.node, now + policy.after);
            }
            // A refill that stays blocked is left to later balancing.
            let timeout = if plan.blocked.is_empty() { Duration::ZERO } else { policy.guard_timeout() };
            let is_over =
                task.kind == Kind::Refill && task.delay.is_zero() && timers.has_been_due_for(timeout, now);
            let notice = wording::blocked(task, plan, facts).filter(|_| task.explains_waiting);
            return (notice, is_over.then(|| Step::phase(task, None, None)));
        }
        let due = (now + task.delay).max(*timers.announced.get_or_insert(now) + policy.notice());
        // Spreading gives the same nodes replicas, and a partition should not move twice.
        let starts = due <= now && (task.kind <= Kind::Spread || self.spreading.is_none());
        let start = || Step::phase(task, task.kind.phase(), Some(wording::started(task, plan, facts)));
        (Some(wording::notice(task, Some(plan.moves.len()), Stage::Scheduled(due))), starts.then(start))
    }
}

/// Starts no move. Only a switch and the node's return also end the moves in flight.
fn hold(task: &Task, guard: &Guard, facts: &Facts) -> Progress {
    let (reason, next) = wording::guard(guard, task);
    let end = || Step::phase(task, task.kind.next_phase(), Some(wording::stopped(task, &reason)));
    let step = match guard {
        Guard::SwitchedOff(_) if task.is_running => {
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
    (
        task.explains_waiting
            .then(|| wording::notice(task, None, Stage::Waiting { reason, next, is_overdue: false })),
        step,
    )
}

fn advance(task: &Task, plan: &Relocations, facts: &Facts) -> Progress {
    let left = plan.moves.len() + moves::in_flight(task, facts).count();
    if left == 0
        && !matches!(task.kind, Kind::Spread | Kind::Balance)
        && plan.blocked.contains_key(&Obstacle::Busy)
    {
        return (wording::blocked(task, plan, facts), None);
    }
    if left == 0 {
        let is_interrupted = task.kind == Kind::Refill && plan.blocked.contains_key(&Obstacle::OutOfSync);
        let phase = if is_interrupted { Some(RepairPhase::Rebuilt) } else { task.kind.next_phase() };
        let end = Step::phase(task, phase, Some(wording::finished(task, plan, facts)));
        return (None, Some(Step { balances_leaders: task.kind.is_inbound(), ..end }));
    }
    let step = Step::cancel(task, moves::stalled(task, facts), "the destination cannot take replicas");
    let step = step.or_else(|| {
        let commands = moves::commands(task, &plan.moves, facts);
        (!commands.is_empty()).then(|| Step::moves(task, commands, None))
    });
    (Some(wording::notice(task, Some(left), Stage::Running)), step)
}
