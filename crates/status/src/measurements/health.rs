//! The health of the cluster over time. Each node records its own view, and one of them counts at each moment.

use std::collections::BTreeSet;
use std::ops::Range;

use chronik_admin_types::v1::{Finding, FindingCode, HealthReport, Verdict, VerdictFrom};
use chronik_metadata::BrokerId;
use serde::{Deserialize, Serialize};

use super::{COARSE_STEP_MS, Reader, STEP_MS, round_down};
use crate::views::past_finding;

/// During this time after its start, a node has not heard of everything.
const STARTING_MS: i64 = 60_000;

/// A node's view of the cluster's health, from a moment until its next change. It is stored as JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthState {
    /// The moment.
    pub at_ms: i64,
    /// The verdict.
    pub verdict: Verdict,
    /// When that verdict began.
    pub since_ms: i64,
    /// The findings, with the messages of that moment.
    pub findings: Vec<Finding>,
}

impl HealthState {
    /// Whether it differs at most in the messages and objects of its findings, which may change all the time.
    pub fn is_like(&self, other: &Self) -> bool {
        let outline = |it: &'_ Finding| (it.code.clone(), it.severity, it.count);
        self.verdict == other.verdict
            && self.findings.iter().map(outline).eq(other.findings.iter().map(outline))
    }
}

/// The time for which a state held on one node.
struct Span {
    period: Range<i64>,
    node: BrokerId,
    started_ms: i64,
    state: HealthState,
}

impl Span {
    /// The lowest rank counts. A node that is cut off or has just started knows less than the others.
    fn rank(&self, me: BrokerId, at_ms: i64) -> impl Ord + use<> {
        let is_cut_off = self.state.findings.iter().any(|it| it.code == FindingCode::NoMetadataLeader);
        (is_cut_off, at_ms < self.started_ms + STARTING_MS, self.node != me, self.started_ms)
    }
}

impl Reader<'_> {
    /// The spans of all nodes in the blocks that overlap a period, by their start.
    fn spans(&self, period: &Range<i64>) -> Vec<Span> {
        let mut spans = Vec::new();
        for (id, _, block) in self.blocks(&(round_down(period.start, COARSE_STEP_MS)..period.end)) {
            // The next sample of a running node may not have been taken yet.
            let is_open = self.now_ms - block.until_ms < 2 * STEP_MS && block.until_ms < id.period().end;
            let until_ms = if is_open && id.node == self.me { self.now_ms + 1 } else { block.until_ms };
            let mut states = block.health().into_iter().flatten().peekable();
            while let Some(state) = states.next() {
                let end_ms = states.peek().map_or(until_ms, |next| next.at_ms.min(until_ms));
                let period = state.at_ms.max(id.start_ms)..end_ms;
                if !period.is_empty() {
                    spans.push(Span { period, node: id.node, started_ms: block.started_ms, state });
                }
            }
        }
        spans.sort_by_key(|span| span.period.start);
        spans
    }

    /// The verdicts from a time on, oldest first. The first is the one that held at that time.
    pub fn verdicts(&self, since_ms: i64) -> Vec<VerdictFrom> {
        let spans = self.spans(&(since_ms..self.now_ms + 1));
        let bounds =
            spans.iter().flat_map(|it| [it.period.start, it.period.end, it.started_ms + STARTING_MS]);
        let (mut later, mut active) = (spans.iter().peekable(), Vec::new());
        let mut verdicts: Vec<VerdictFrom> = Vec::new();
        for at_ms in bounds.filter(|at_ms| *at_ms <= self.now_ms).collect::<BTreeSet<_>>() {
            active.extend(std::iter::from_fn(|| later.next_if(|span| span.period.start <= at_ms)));
            active.retain(|span| span.period.contains(&at_ms));
            let verdict =
                active.iter().min_by_key(|span| span.rank(self.me, at_ms)).map(|it| it.state.verdict);
            match (verdicts.last_mut().filter(|last| last.until_ms.is_none()), verdict) {
                (Some(last), None) => last.until_ms = Some(at_ms),
                (Some(last), Some(verdict)) if last.verdict == verdict => {}
                (_, verdict) => {
                    verdicts.extend(verdict.map(|verdict| VerdictFrom { at_ms, verdict, until_ms: None }));
                }
            }
        }
        verdicts.drain(..verdicts.partition_point(|from| from.at_ms <= since_ms).saturating_sub(1));
        verdicts
    }

    /// The health at a moment, if a node has recorded it.
    pub(super) fn health_at(&self, at_ms: i64) -> Option<HealthReport> {
        let spans = self.spans(&(at_ms..at_ms + 1)).into_iter().filter(|span| span.period.contains(&at_ms));
        let Span { node, state, .. } = spans.min_by_key(|span| span.rank(self.me, at_ms))?;
        let findings = match self.audience {
            Some(_) => state.findings.iter().filter_map(past_finding).collect(),
            None => state.findings,
        };
        Some(HealthReport {
            verdict: state.verdict,
            since_ms: Some(state.since_ms),
            node_id: node,
            findings,
            scrubbed: None,
        })
    }

    /// The present state of the other node that has run longest.
    pub fn health_of_peer(&self) -> Option<HealthState> {
        let at_ms = self.now_ms - 2 * STEP_MS;
        let spans = self.spans(&(at_ms..self.now_ms + 1)).into_iter();
        let recent = spans.filter(|span| span.node != self.me && span.period.end > at_ms);
        recent.min_by_key(|span| (span.started_ms, -span.period.end)).map(|span| span.state)
    }
}
