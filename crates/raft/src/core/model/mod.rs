//! Checks the production [`Core`](super::Core) exhaustively for three replicas, with `stateright`.
//!
//! A scenario is a list of [`Input`]s. Each occurs at most once, at any node and at any moment, and messages,
//! flushes and timers interleave in every way. The crate's README lists what the model leaves out.
//!
//! A state has a *way forward* if the cluster can converge from it without a further input. `stateright`'s
//! `eventually` misses counterexamples when paths join, so that property is computed on the explored graph.

mod cluster;
mod network;
mod node;
mod raft;
mod shared;
mod steps;
mod tests;

use std::collections::{HashMap, HashSet};

use parking_lot::Mutex;
use stateright::{Checker, HasDiscoveries, Model, Property};

use self::cluster::Cluster;
use self::shared::Shared;
use self::steps::Step;

const NOTHING_LOST: &str = "no committed entry is lost";
const ONE_LEADER: &str = "no term has two leaders";
const CONSISTENT_PHASES: &str = "every replica is in the phase that its core reports";
const WAY_FORWARD: &str = "no state lacks a way forward";

/// Something that happens to the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Input {
    /// A node that believes that it leads gets a command.
    Proposal,
    /// The same, while its stream to one follower is congested.
    CongestedProposal,
    /// A request or a response is lost.
    Loss,
    /// A node restarts without what it has not flushed.
    Crash,
    /// A node campaigns, whether or not there is a leader.
    Election,
    /// Something needs openraft.
    Wake,
    /// A replica quiesces, if its core agrees.
    Idleness,
    /// The steady state replaces an instance, if the core agrees.
    HandBack,
    /// A leader takes a follower for dead for a while.
    Suspicion,
    /// A leader takes a follower's disk or bulk stream for faulty for a while.
    Obstruction,
    /// A backlog cannot be read.
    ReadError,
}

/// A deliberate violation of the protocol, which the model must find.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Defect {
    AcknowledgesBeforeFlush,
    CountsRejections,
    WakesBeforeFlush,
    ResumesAfterRestart,
    AbandonsBacklog,
    OmitsNotification,
}

struct Scenario {
    start: Cluster,
    only: Option<&'static str>,
    graph: Mutex<Graph>,
    /// The states that an earlier pass has found to lack a way forward.
    stuck: HashSet<u64>,
}

/// The explored states by their fingerprints, and the steps between them that are not inputs.
#[derive(Default)]
struct Graph {
    converged: Vec<u64>,
    unconverged: HashSet<u64>,
    predecessors: HashMap<u64, Vec<u64>>,
}

impl Graph {
    /// The states from which no converged one can be reached.
    fn stuck(mut self) -> HashSet<u64> {
        while let Some(state) = self.converged.pop() {
            let predecessors = self.predecessors.remove(&state).unwrap_or_default();
            self.converged.extend(predecessors.into_iter().filter(|before| self.unconverged.remove(before)));
        }
        self.unconverged
    }
}

impl Model for Scenario {
    type State = Shared<Cluster>;
    type Action = Step;

    fn init_states(&self) -> Vec<Self::State> {
        vec![Shared::new(self.start.clone())]
    }

    fn actions(&self, state: &Self::State, steps: &mut Vec<Step>) {
        if state.has_converged() {
            self.graph.lock().converged.push(state.fingerprint());
        } else {
            self.graph.lock().unconverged.insert(state.fingerprint());
        }
        state.work(steps);
        for same in state.inputs.chunk_by(Input::eq) {
            state.occurrences(same[0], steps);
        }
    }

    fn next_state(&self, state: &Self::State, step: Step) -> Option<Self::State> {
        let mut next = state.clone();
        next.take(step);
        if !matches!(step, Step::Input { .. }) {
            self.graph.lock().predecessors.entry(next.fingerprint()).or_default().push(state.fingerprint());
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut all = vec![
            Property::<Self>::always(NOTHING_LOST, |_, state| state.keeps_committed_entries()),
            Property::<Self>::always(ONE_LEADER, |_, state| state.has_one_leader_per_term()),
            Property::<Self>::always(CONSISTENT_PHASES, |_, state| state.has_consistent_phases()),
            Property::<Self>::always(WAY_FORWARD, |model, state| !model.stuck.contains(&state.fingerprint())),
        ];
        all.retain(|property| self.only.is_none_or(|name| name == property.name));
        all
    }
}

/// Checks all properties in a scenario, or `only` one. Returns the number of its states, or a violated property
/// with a shortest path.
fn check(
    inputs: &[Input],
    defect: Option<Defect>,
    only: Option<&'static str>,
) -> Result<usize, (&'static str, Vec<Step>)> {
    let mut stuck = HashSet::new();
    loop {
        let scenario = Scenario { start: Cluster::new(inputs, defect), only, graph: Mutex::default(), stuck };
        let checker = scenario.checker().finish_when(HasDiscoveries::AnyFailures).spawn_bfs().join();
        let violations = checker.discoveries().into_iter().map(|(name, path)| (name, path.into_actions()));
        if let Some(violation) = violations.min_by_key(|(name, steps)| (steps.len(), *name)) {
            return Err(violation);
        }
        // If a state is stuck, a second pass finds the path to it.
        stuck = std::mem::take(&mut *checker.model().graph.lock()).stuck();
        if stuck.is_empty() || only.is_some_and(|name| name != WAY_FORWARD) {
            return Ok(checker.unique_state_count());
        }
    }
}
