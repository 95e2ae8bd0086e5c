//! A run that sends each operation of the admin API while leaders change, and while a node is down. Each must
//! return its complete result, fail, or name the missing part.
//!
//! - `operations.txt`: the operations and the rules for their responses. [`table`] reads it, [`judge`]
//!   applies the rules, and [`report`] collects the verdicts.
//! - `content.txt`: the content of the cluster, which [`world`] creates again for each round.
//! - [`situation`]: the faults.

mod judge;
mod report;
mod situation;
mod table;
mod world;

use std::time::Duration;

use rand::rngs::StdRng;
use rand::{Rng, RngExt, SeedableRng};

use crate::clients::admin::Response;
use crate::run::Plan;
use crate::trace::Trace;
use judge::{Mismatch, Verdict, judge, judge_exactly, judge_reference};
use report::Report;
use situation::{Fault, METADATA, ROLES, Role, SITUATIONS, Situation};
use table::{Entry, section};
use world::World;

const CONTENT: &str = include_str!("content.txt");
const OPERATIONS: &str = include_str!("operations.txt");

/// How long a node may reuse the reports of others. A fault begins this long after the last read.
const CACHE_MAX_AGE: Duration = Duration::from_secs(6);
/// The pause after a recovery, in which the nodes discard the snapshots that they took during the fault.
const SETTLING_TIME: Duration = Duration::from_secs(2);
/// How long a change may take to have its whole effect: in a healthy cluster, and after a fault.
const HEALTHY_EFFECT_TIMEOUT: Duration = Duration::from_secs(10);
const EFFECT_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest pauses after which the reads are repeated, while new leaders take over and load their state.
const PAUSES_MS: [u64; 3] = [200, 400, 1_500];
const HEALTHY: &str = "Healthy";

/// The operations, and the results so far.
struct Run {
    reads: Vec<Entry>,
    changes: Vec<Entry>,
    /// The responses to each change and to its checks in a healthy cluster.
    effects: Vec<(Response, Vec<Response>)>,
    /// The number of routes that the operations cover.
    routes: usize,
    /// The number of bursts of requests that were sent while their role had no leader.
    gaps: u64,
    report: Report,
    findings: Vec<String>,
    random: StdRng,
    now: Duration,
    trace: Trace,
}

/// Runs a healthy round, and then rounds with faults until the time is over. Returns a summary in one line,
/// and what was wrong.
pub fn run(plan: Plan, trace: &Trace) -> (String, Vec<String>) {
    let mut run = Run {
        reads: section(OPERATIONS, "reads"),
        changes: section(OPERATIONS, "changes"),
        effects: Vec::new(),
        routes: 0,
        gaps: 0,
        report: Report::default(),
        findings: Vec::new(),
        random: StdRng::seed_from_u64(plan.seed),
        now: Duration::ZERO,
        trace: trace.clone(),
    };
    run.round(|run, world| {
        run.without_faults(world);
        Ok(())
    });
    let mut rounds = 0;
    while !run.effects.is_empty() && run.now < plan.time {
        run.round(|run, world| run.with_faults(world, plan.seed as u32 as usize + rounds));
        rounds += 1;
    }
    if rounds > 1 && run.gaps == 0 {
        run.findings.push("No request was sent during a change of leader.".into());
    }
    run.findings.extend(run.report.findings());
    let line = format!(
        "seed {}: {}, {} routes in {rounds} rounds with {} gaps, {} in {} virtual minutes, trace {:08x}",
        plan.seed,
        if run.findings.is_empty() { "good" } else { "BAD" },
        run.routes,
        run.gaps,
        run.report,
        run.now.as_secs() / 60,
        trace.checksum()
    );
    (line, run.findings)
}

impl Run {
    /// Runs a round in a new cluster.
    fn round(&mut self, steps: impl FnOnce(&mut Self, &mut World) -> Result<(), String>) {
        let mut world = World::new(self.random.next_u64(), self.now, &self.trace);
        let result = world
            .prepare(&section(CONTENT, "source"), true)
            .and_then(|()| world.prepare(&section(CONTENT, "cluster"), false))
            .and_then(|()| steps(self, &mut world));
        self.now = world.cluster.now;
        self.findings.extend(result.err().into_iter().chain(world.end()));
    }

    /// Checks that the table is complete and that its reads are stable, and records the effects of the
    /// changes.
    fn without_faults(&mut self, world: &mut World) {
        let document = world.call(&section("[reads]\nGET openapi.json", "reads")).remove(0).body;
        let (reads, changes) = (self.reads.clone(), self.changes.clone());
        let operations: Vec<&Entry> = reads.iter().chain(&changes).collect();
        (self.routes, self.findings) =
            table::coverage(&document, &operations, &section(OPERATIONS, "exceptions"));
        let references = self.references(world, &reads);
        world.pass(CACHE_MAX_AGE);
        for ((read, reference), response) in reads.iter().zip(&references).zip(world.call(&reads)) {
            self.note(world, read, HEALTHY, &response, judge_exactly(read, reference, &response));
        }
        let responses: Vec<_> = changes.chunks(1).flat_map(|change| self.references(world, change)).collect();
        world.pass(HEALTHY_EFFECT_TIMEOUT);
        for (change, response) in changes.iter().zip(responses) {
            let checks = self.references(world, &change.checks);
            self.effects.push((response, checks));
        }
    }

    /// Causes a situation for the reads, and again for the changes. The numbers of situations and of roles
    /// have no common divisor, so successive turns reach every pair.
    fn with_faults(&mut self, world: &mut World, turn: usize) -> Result<(), String> {
        let situation = SITUATIONS[turn % SITUATIONS.len()];
        let role = |turn: usize| match ROLES[turn % ROLES.len()] {
            // Only a node that stops hands over the metadata.
            METADATA if situation.is_transfer() => ROLES[0],
            role => role,
        };
        if situation == Situation::Transfer {
            // With one partition in transfer, no other missing part can hide a silent one.
            for role in ROLES.into_iter().filter(|role| *role != METADATA) {
                self.read_during(world, situation, role)?;
            }
        } else {
            self.read_during(world, situation, role(turn))?;
        }
        self.change_during(world, situation, role(turn + 1))
    }

    /// Sends requests to a healthy cluster.
    fn references(&mut self, world: &mut World, entries: &[Entry]) -> Vec<Response> {
        let responses = world.call(entries);
        for (entry, response) in entries.iter().zip(&responses) {
            self.note(world, entry, HEALTHY, response, judge_reference(entry, response));
        }
        responses
    }

    fn read_during(&mut self, world: &mut World, situation: Situation, role: Role) -> Result<(), String> {
        let (fault, reads) = (Fault::aim(world, situation, role, &mut self.random)?, self.reads.clone());
        let references = self.references(world, &reads);
        world.pass(CACHE_MAX_AGE);
        fault.begin(world, &mut self.random)?;
        let mut bursts = vec![world.send(&reads)];
        self.gaps += u64::from(fault.is_in_gap(world));
        let has_leaders = situation == Situation::LongDown;
        if !has_leaders && situation != Situation::Transfer {
            for longest in PAUSES_MS {
                world.pass(Duration::from_millis(self.random.random_range(0..longest)));
                bursts.push(world.send(&reads));
            }
        }
        for burst in bursts {
            for ((read, reference), response) in reads.iter().zip(&references).zip(world.wait(burst)) {
                let verdict = judge(read, reference, &response, has_leaders);
                self.note(world, read, &fault.to_string(), &response, verdict);
            }
        }
        fault.end(world)?;
        world.pass(SETTLING_TIME);
        Ok(())
    }

    fn change_during(&mut self, world: &mut World, situation: Situation, role: Role) -> Result<(), String> {
        let fault = Fault::aim(world, situation, role, &mut self.random)?;
        let (changes, effects, name) = (self.changes.clone(), self.effects.clone(), fault.to_string());
        fault.begin(world, &mut self.random)?;
        let burst = world.send(&changes);
        self.gaps += u64::from(fault.is_in_gap(world));
        let responses = world.wait(burst);
        fault.end(world)?;
        for ((change, (reference, effects)), response) in changes.iter().zip(&effects).zip(responses) {
            let verdict = judge(change, reference, &response, false);
            let is_partial =
                change.has("divisible") && matches!(verdict, Ok(Verdict::Partial | Verdict::Cautious));
            self.note(world, change, &name, &response, verdict);
            let has_ended =
                !situation.is_transfer() && change.words("ends-with").contains(&&*fault.victim.to_string());
            if !response.is_success() || is_partial || has_ended {
                continue;
            }
            for (check, effect) in change.checks.iter().zip(effects) {
                let verdict = world.retry(EFFECT_TIMEOUT, |world| {
                    let response = world.call(std::slice::from_ref(check)).remove(0);
                    judge_exactly(check, effect, &response).map_err(|mismatch| mismatch.detail)
                });
                let verdict = verdict.map_err(|detail| Mismatch {
                    field: check.line.into(),
                    detail: format!("after its success, {} shows: {detail}", check.line),
                });
                self.report.add(change.line, &name, verdict);
            }
        }
        Ok(())
    }

    fn note(
        &mut self,
        world: &World,
        operation: &Entry,
        situation: &str,
        response: &Response,
        verdict: Result<Verdict, Mismatch>,
    ) {
        let Response { status, body, .. } = response;
        // The other fields can hold measurements of the real machine, which would change the trace.
        let body = if operation.has("only") { &body["code"] } else { body };
        let (line, server) = (operation.line, world.route.server);
        let outcome = verdict.as_ref().map_err(|mismatch| &mismatch.field);
        self.trace.line(
            world.cluster.now,
            format_args!("{situation}: {line}: {outcome:?} at node {server}: {status} {body}"),
        );
        self.report.add(line, situation, verdict);
    }
}
