//! Tasks, and the record of who holds them.

use std::collections::{HashMap, HashSet};

use kafka_protocol::protocol::StrBytes;

use crate::consumer::Holders;
use crate::group::count_down;

/// The position of a subtopology in its [`Topology`](super::Topology), and a partition of its input topics.
pub type TaskId = (usize, i32);

/// What a member does with a task. The assignor makes no warm-up tasks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// It processes the records.
    #[default]
    Active,
    /// It keeps a copy of the state.
    Standby,
}

/// A task in a role.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Task {
    /// The role.
    pub role: Role,
    /// The task.
    pub id: TaskId,
}

/// The tasks that are assigned, or are being revoked.
#[derive(Debug, Default)]
pub(super) struct TaskHolders {
    active: HashSet<TaskId>,
    /// How often each process holds a task. The threads of a process share its state directory. More than once only
    /// while a member changes the task's role, or if it has changed its process id.
    by_process: HashMap<(StrBytes, TaskId), usize>,
}

impl TaskHolders {
    pub(super) fn len(&self) -> usize {
        self.by_process.len()
    }

    pub(super) fn add(&mut self, process: &StrBytes, task: Task) {
        if task.role == Role::Active {
            self.active.insert(task.id);
        }
        *self.by_process.entry((process.clone(), task.id)).or_default() += 1;
    }

    pub(super) fn remove(&mut self, process: &StrBytes, task: Task) {
        if task.role == Role::Active {
            self.active.remove(&task.id);
        }
        count_down(&mut self.by_process, &(process.clone(), task.id));
    }
}

/// The holders, as the members of one process see them.
pub(super) struct OfProcess<'a>(pub &'a mut TaskHolders, pub StrBytes);

impl Holders<Task> for OfProcess<'_> {
    fn acquire(&mut self, task: &Task, _: bool) -> bool {
        let Self(holders, process) = self;
        let has_owner = task.role == Role::Active && holders.active.contains(&task.id);
        let is_free = !has_owner && !holders.by_process.contains_key(&(process.clone(), task.id));
        if is_free {
            holders.add(process, *task);
        }
        is_free
    }

    fn release(&mut self, task: &Task) {
        self.0.remove(&self.1, *task);
    }

    fn standby_of(&self, task: &Task) -> Option<Task> {
        (task.role == Role::Active).then_some(Task { role: Role::Standby, id: task.id })
    }

    fn acquire_other_role(&mut self, task: &Task) -> bool {
        let is_free = task.role == Role::Standby || !self.0.active.contains(&task.id);
        if is_free {
            self.0.add(&self.1, *task);
        }
        is_free
    }
}
