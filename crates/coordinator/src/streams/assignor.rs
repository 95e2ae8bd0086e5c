//! The `sticky` assignor. It balances the tasks over the members, and within that keeps each task where its state is.
//!
//! Active tasks come first. Each stays with its member while that has no more than its share, or else goes to a member
//! with a copy of its state, or else to the least loaded member. Standby tasks follow likewise. They go to processes that
//! do not have the task, and that differ from its other holders in as many rack tags as possible. The standbys of
//! one process's tasks go to different processes in turn, so that after its failure these can take the tasks within
//! their shares.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

use super::tasks::{Role, Task, TaskId};

/// The name of the assignor.
pub const ASSIGNOR: &str = "sticky";

/// The value of each rack tag.
type Location<'a> = Vec<Option<&'a str>>;

/// A member, as the assignor sees it.
pub(super) struct Candidate<'a> {
    pub process: &'a str,
    pub location: Location<'a>,
    /// Its previous target.
    pub previous: &'a BTreeSet<Task>,
    /// The tasks of which it has reported local state.
    pub local_state: Vec<TaskId>,
}

/// How recent a member's state of a task is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Affinity {
    Active,
    Standby,
    LocalState,
    /// Another member of its process has any of those.
    SameProcess,
}

/// Returns the target of each member. `tasks` has each task, and whether it has state.
pub(super) fn assign(
    members: &[Candidate<'_>],
    tasks: &[(TaskId, bool)],
    standbys: usize,
) -> Vec<BTreeSet<Task>> {
    let mut plan = Plan::new(members);
    let standbys = standbys.min(plan.processes.len().saturating_sub(1));
    let active: Vec<_> = tasks.iter().map(|(id, _)| Task { role: Role::Active, id: *id }).collect();
    let stateful = tasks.iter().filter(|(_, has_state)| *has_state);
    let standby =
        stateful.flat_map(|(id, _)| std::iter::repeat_n(Task { role: Role::Standby, id: *id }, standbys));
    plan.place(active, &[Affinity::Active, Affinity::LocalState, Affinity::SameProcess]);
    plan.place(standby.collect(), &[Affinity::LocalState, Affinity::SameProcess]);
    plan.targets
}

struct Process {
    location: usize,
    tasks: usize,
    /// The number of placements up to its last one.
    last_placement: usize,
    /// The number of tasks and the index of each member.
    members: BTreeSet<(usize, usize)>,
}

/// Orders processes: by the tasks of their least loaded member, by their average, by their last placement, and by their
/// index.
type Load = (usize, usize, usize, usize);

struct Plan<'a> {
    targets: Vec<BTreeSet<Task>>,
    placements: usize,
    process_of: Vec<usize>,
    processes: Vec<Process>,
    /// Each location, with its processes.
    locations: Vec<(&'a Location<'a>, BTreeSet<Load>)>,
    /// The processes that have each task.
    holders: HashMap<TaskId, Vec<usize>>,
    /// The members that have state of each task.
    affinities: HashMap<TaskId, Vec<(Affinity, usize)>>,
}

impl<'a> Plan<'a> {
    fn new(members: &'a [Candidate<'a>]) -> Self {
        let (process_of, processes, locations, holders, affinities) = Default::default();
        let targets = vec![BTreeSet::new(); members.len()];
        let mut plan = Self { targets, placements: 0, process_of, processes, locations, holders, affinities };
        let (mut process_indexes, mut location_indexes) = (HashMap::new(), HashMap::new());
        for (index, member) in members.iter().enumerate() {
            let process = *process_indexes.entry(member.process).or_insert_with(|| {
                let location = *location_indexes.entry(&member.location).or_insert_with(|| {
                    plan.locations.push((&member.location, BTreeSet::new()));
                    plan.locations.len() - 1
                });
                plan.processes.push(Process {
                    location,
                    tasks: 0,
                    last_placement: 0,
                    members: BTreeSet::new(),
                });
                plan.processes.len() - 1
            });
            plan.process_of.push(process);
            plan.processes[process].members.insert((0, index));
            let previous = member.previous.iter().map(|task| match task.role {
                Role::Active => (task.id, Affinity::Active),
                Role::Standby => (task.id, Affinity::Standby),
            });
            for (id, affinity) in
                previous.chain(member.local_state.iter().map(|id| (*id, Affinity::LocalState)))
            {
                plan.affinities.entry(id).or_default().push((affinity, index));
            }
        }
        for (index, process) in plan.processes.iter().enumerate() {
            plan.locations[process.location].1.insert((0, 0, 0, index));
        }
        plan
    }

    /// Places the tasks. Each of the `passes` places those for which a member within its share has at least that affinity.
    fn place(&mut self, mut tasks: Vec<Task>, passes: &[Affinity]) {
        let total = tasks.len() + self.targets.iter().map(BTreeSet::len).sum::<usize>();
        let Some(share) = total.checked_div(self.targets.len()) else { return };
        let above = self.targets.iter().filter(|target| target.len() > share).count();
        // So many members may have one task more than the share.
        let mut spare = (total % self.targets.len()).saturating_sub(above);
        // By partition, so that a member that must give up tasks keeps some of each subtopology.
        tasks.sort_by_key(|task| (task.id.1, task.id.0));
        for least in passes {
            tasks.retain(|task| {
                let limit = share + usize::from(spare > 0);
                let Some(member) = self.with_state(task.id, *least, limit) else { return true };
                spare -= usize::from(self.targets[member].len() == share);
                self.add(member, *task);
                false
            });
        }
        // By active process and by subtopology, so that the tasks of each are spread over the members.
        tasks.sort_by_cached_key(|task| (self.holders_of(task.id).first().copied(), *task));
        for task in tasks {
            if let Some((_, member)) = self.least_loaded(task.id) {
                self.add(member, task);
            }
        }
    }

    /// Returns the member with the most recent state of a task, of those that may take it and have fewer than `limit`.
    /// The members of a process share its state directory, so another one can take the place of a full one.
    fn with_state(&self, id: TaskId, least: Affinity, limit: usize) -> Option<usize> {
        let members = self.affinities.get(&id)?;
        let (best_diversity, _) = self.least_loaded(id)?;
        let in_same_process = members.iter().filter_map(|(_, member)| {
            Some((Affinity::SameProcess, self.processes[self.process_of[*member]].members.first()?.1))
        });
        let suitable = members.iter().copied().chain(in_same_process).filter(|(affinity, member)| {
            let process = self.process_of[*member];
            *affinity <= least
                && self.targets[*member].len() < limit
                && !self.holders_of(id).contains(&process)
                && self.diversity(self.processes[process].location, id) == best_diversity
        });
        let best = suitable.min_by_key(|(affinity, member)| (*affinity, self.targets[*member].len()));
        best.map(|(_, member)| member)
    }

    /// Returns the best diversity that a further holder of the task can have, and the least loaded member with it.
    fn least_loaded(&self, id: TaskId) -> Option<(usize, usize)> {
        let options = self.locations.iter().enumerate().filter_map(|(location, (_, processes))| {
            let load = processes.iter().find(|(.., process)| !self.holders_of(id).contains(process))?;
            Some((self.diversity(location, id), Reverse(*load)))
        });
        let (diversity, Reverse((.., process))) = options.max()?;
        Some((diversity, self.processes[process].members.first()?.1))
    }

    fn holders_of(&self, id: TaskId) -> &[usize] {
        self.holders.get(&id).map_or(&[], Vec::as_slice)
    }

    /// Returns the number of tags in which a location differs from all holders of the task.
    fn diversity(&self, location: usize, id: TaskId) -> usize {
        let tags = |location: usize| self.locations[location].0;
        let is_new = |(tag, value): &(usize, Option<&str>)| {
            self.holders_of(id).iter().all(|holder| {
                value.is_some() && tags(self.processes[*holder].location).get(*tag) != Some(value)
            })
        };
        tags(location).iter().copied().enumerate().filter(is_new).count()
    }

    fn add(&mut self, member: usize, task: Task) {
        let index = self.process_of[member];
        let process = &mut self.processes[index];
        let load = |process: &Process| {
            let least = process.members.first().map_or(0, |(tasks, _)| *tasks);
            (least, process.tasks * 1_000 / process.members.len(), process.last_placement, index)
        };
        let (by_load, target) = (&mut self.locations[process.location].1, &mut self.targets[member]);
        by_load.remove(&load(process));
        process.members.remove(&(target.len(), member));
        target.insert(task);
        process.members.insert((target.len(), member));
        process.tasks += 1;
        self.placements += 1;
        process.last_placement = self.placements;
        by_load.insert(load(process));
        self.holders.entry(task.id).or_default().push(index);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    static NOTHING: BTreeSet<Task> = BTreeSet::new();
    const NAMES: [&str; 6] = ["a", "b", "c", "d", "e", "f"];

    /// A member in each of these processes. Two processes share a rack.
    fn members<'a>(processes: &[usize], previous: &'a [BTreeSet<Task>]) -> Vec<Candidate<'a>> {
        let member = |(index, process): (usize, &usize)| Candidate {
            process: NAMES[*process],
            location: vec![Some(NAMES[process / 2])],
            previous: previous.get(index).unwrap_or(&NOTHING),
            local_state: Vec::new(),
        };
        processes.iter().enumerate().map(member).collect()
    }

    /// Subtopology 1 has state.
    fn tasks(partitions: i32) -> Vec<(TaskId, bool)> {
        (0..2).flat_map(|at| (0..partitions).map(move |partition| ((at, partition), at == 1))).collect()
    }

    fn active(target: &BTreeSet<Task>) -> BTreeSet<TaskId> {
        target.iter().filter(|task| task.role == Role::Active).map(|task| task.id).collect()
    }

    #[test]
    fn the_task_of_a_lost_member_goes_to_its_standby() {
        let stateful: Vec<_> = (0..3).map(|partition| ((0, partition), true)).collect();
        let before = assign(&members(&[0, 2, 4], &[]), &stateful, 1);
        let lost = *active(&before[2]).first().unwrap();
        let standby =
            before.iter().position(|it| it.contains(&Task { role: Role::Standby, id: lost })).unwrap();
        assert!(active(&assign(&members(&[0, 2], &before), &stateful, 1)[standby]).contains(&lost));
    }

    /// Counts the tasks that start in a process without their state, over the failures of each of six processes.
    fn cold_starts(threads: usize, partitions: i32) -> usize {
        let stateful: Vec<_> = (0..partitions).map(|partition| ((0, partition), true)).collect();
        let assign_to = |processes: &[usize], previous: &[BTreeSet<Task>]| {
            let mut members = members(processes, previous);
            for member in &mut members {
                member.location.clear();
            }
            assign(&members, &stateful, 1)
        };
        let all: Vec<_> = (0..6 * threads).map(|member| member / threads).collect();
        let before = assign_to(&all, &[]);
        let after_failure_of = |failed: usize| {
            let survivors = all.iter().copied().zip(before.clone()).filter(|(process, _)| *process != failed);
            let (processes, previous): (Vec<_>, Vec<_>) = survivors.unzip();
            let held = processes.iter().zip(&previous);
            let held: BTreeSet<_> =
                held.flat_map(|(process, tasks)| tasks.iter().map(move |task| (*process, task.id))).collect();
            let after = assign_to(&processes, &previous);
            let owned = processes.iter().zip(&after);
            let owned =
                owned.flat_map(|(process, tasks)| active(tasks).into_iter().map(move |id| (*process, id)));
            owned.filter(|task| !held.contains(task)).count()
        };
        (0..6).map(after_failure_of).sum()
    }

    #[test]
    fn the_tasks_of_a_failed_process_continue_on_their_standbys() {
        // Kafka 4.4 starts 9 of the first 24 tasks without their state.
        let cold = [(1, 24), (1, 120), (4, 96)].map(|(threads, partitions)| cold_starts(threads, partitions));
        assert!(cold[0] <= 2 && cold[1] <= 10 && cold[2] <= 8, "{cold:?}");
    }

    #[test]
    fn a_restarted_member_gets_the_tasks_whose_state_it_reports() {
        let mut restarted = members(&[0, 1], &[]);
        restarted[0].local_state = vec![(1, 1)];
        restarted[1].local_state = vec![(1, 0)];
        let targets = assign(&restarted, &tasks(2), 0);
        assert!(active(&targets[0]).contains(&(1, 1)) && active(&targets[1]).contains(&(1, 0)));
    }

    proptest! {
        #[test]
        fn targets_are_complete_balanced_sticky_and_spread(
            processes in prop::collection::vec(0..6usize, 2..12), partitions in 1..20, standbys in 0..3usize,
        ) {
            let all = tasks(partitions);
            let before = assign(&members(&processes[..processes.len() - 1], &[]), &all, standbys);
            let after = assign(&members(&processes, &before), &all, standbys);
            let counts: Vec<_> = after.iter().map(|target| active(target).len()).collect();
            prop_assert!(counts.iter().max().unwrap() - counts.iter().min().unwrap() <= 1, "{counts:?}");
            for (old, new) in before.iter().zip(&after) {
                prop_assert!(active(new).is_subset(&active(old)), "only the new member gains active tasks");
            }
            let racks: BTreeSet<_> = processes.iter().map(|process| process / 2).collect();
            for (id, has_state) in all {
                prop_assert_eq!(after.iter().filter(|target| active(target).contains(&id)).count(), 1);
                let copies = after.iter().zip(&processes).flat_map(|(target, process)| {
                    target.iter().filter(|task| task.id == id).map(move |_| *process)
                });
                let copies: Vec<_> = copies.collect();
                let wanted = if has_state { (1 + standbys).min(BTreeSet::from_iter(&processes).len()) } else { 1 };
                prop_assert_eq!((copies.len(), BTreeSet::from_iter(&copies).len()), (wanted, wanted));
                let used: BTreeSet<_> = copies.iter().map(|process| process / 2).collect();
                prop_assert_eq!(used.len(), wanted.min(racks.len()));
            }
        }
    }
}
