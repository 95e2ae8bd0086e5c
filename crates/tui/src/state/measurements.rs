//! The queries for the nodes' measurements: the chart of the selection, the usage, and the state at a past moment.

use std::sync::Arc;

use chronik_admin_types::v1::{
    FindingCode, GroupSummary, Object, PartitionState, PastState, Snapshot, TrafficUsage,
};
use chronik_util::majority;
use chronik_util::units::duration;

use super::model::Model;
use super::past::series::STEP_MS;
use super::past::{DAY_MS, HOUR_MS, WEEK_MS};
use super::{Action, State};
use crate::event::{Period, QueryResult, Question, SeriesReport, Subject};
use crate::screen;
use crate::views::View;

/// The lengths of the period, in the order in which `z` selects them.
const PERIODS_MS: [i64; 4] = [HOUR_MS, DAY_MS, WEEK_MS, 300_000];
/// How long to wait before repeating a query about the present, or one without a response, in milliseconds.
const FRESH_MS: i64 = 5_000;

/// The last responses.
#[derive(Debug, Clone, Default)]
pub(super) struct MeasurementCache {
    /// The index of the period's length.
    zoom: usize,
    series: Option<SeriesReport>,
    state: Option<PastState>,
    usage: Option<(Period, Result<TrafficUsage, String>)>,
    /// The queries for what is shown, and when they were sent.
    sent: Vec<(Question, i64)>,
}

impl MeasurementCache {
    /// The state of the step of a moment, or of one next to it.
    fn state_near(&self, at_ms: i64) -> Option<&PastState> {
        self.state.as_ref().filter(|state| (state.at_ms - at_ms).abs() < STEP_MS)
    }

    /// Adds the lags and the findings that the dashboard has not seen itself.
    pub(super) fn complete_snapshot(&self, then: &mut Snapshot) {
        let Some(state) = self.state_near(then.taken_at_ms) else { return };
        if let Some(health) = state
            .health
            .as_ref()
            .filter(|it| then.health.findings.is_empty() && it.verdict == then.health.verdict)
        {
            then.health.findings.clone_from(&health.findings);
        }
        for past in &state.groups {
            let lag = Some(past.lag.cast_signed());
            match then.groups.binary_search_by(|group| group.group.cmp(&past.group)) {
                Ok(at) => then.groups[at].lag = then.groups[at].lag.or(lag),
                Err(at) => {
                    let (group, state) = (past.group.clone(), "-".to_owned());
                    let (coordinator, members, topics, max_lag, first_unread_ms, stuck_on) =
                        Default::default();
                    let summary = GroupSummary {
                        group,
                        state,
                        coordinator,
                        members,
                        topics,
                        lag,
                        max_lag,
                        first_unread_ms,
                        stuck_on,
                    };
                    then.groups.insert(at, summary);
                }
            }
        }
    }

    /// Corrects a snapshot from before the dashboard's start. It was derived from events, which can be missing.
    pub(super) fn correct_snapshot(&self, then: &mut Snapshot) {
        let Some(state) = self.state_near(then.taken_at_ms) else { return };
        let Some(health) = &state.health else { return };
        then.groups
            .retain(|group| state.groups.binary_search_by(|past| past.group.cmp(&group.group)).is_ok());
        let lost =
            health.findings.iter().filter(|it| it.code == FindingCode::NodeDown).flat_map(|it| &it.objects);
        let lost: Vec<_> = lost.map(|it| &it.object).collect();
        for node in &mut then.nodes {
            node.alive = !lost.contains(&&Object::Node(node.node_id));
        }
        for node in then.nodes.iter_mut().filter(|node| !node.alive) {
            node.out_of_sync = node.replicas;
            for view in
                then.partitions.iter_mut().filter(|view| view.isr.contains(&node.node_id)).map(Arc::make_mut)
            {
                view.isr.retain(|id| *id != node.node_id);
                view.state = view.state.max(PartitionState::UnderReplicated);
            }
        }
        for view in &mut then.partitions {
            let alive = view.replicas.iter().filter(|id| !lost.contains(&&Object::Node(**id))).count();
            if alive < majority(view.replicas.len()) {
                let view = Arc::make_mut(view);
                (view.leader, view.state) = (None, PartitionState::Leaderless);
            }
        }
        for node in &mut then.nodes {
            node.leaders =
                then.partitions.iter().filter(|view| view.leader == Some(node.node_id)).count() as u64;
        }
    }

    /// Adds the rates and the sizes of the topics.
    pub(super) fn complete_topics(&self, model: &mut Model, at_ms: i64) {
        let Some(state) = self.state_near(at_ms) else { return };
        for topic in &mut model.topics {
            if let Ok(at) = state.topics.binary_search_by(|past| past.topic.cmp(&topic.name)) {
                topic.bytes = state.topics[at].stored_bytes;
                topic.bytes_per_second =
                    state.topics[at].bytes_in_per_second.map(|rate| rate as f64).or(topic.bytes_per_second);
            }
        }
    }
}

impl State {
    /// The period of charts and of the usage. It ends at the moment that is shown.
    pub(crate) fn period(&self) -> Period {
        let until_ms = self.held.as_ref().map(|held| held.at_ms - held.at_ms.rem_euclid(STEP_MS) + STEP_MS);
        Period { length_ms: PERIODS_MS[self.measurements.zoom], until_ms }
    }

    /// The length of the period in words.
    pub(crate) fn period_name(&self) -> String {
        duration(self.period().length_ms.unsigned_abs() / 1000)
    }

    pub(super) fn zoom(&mut self) {
        self.measurements.zoom = (self.measurements.zoom + 1) % PERIODS_MS.len();
        self.notice = format!("charts and usage cover {}", self.period_name());
        self.refresh();
    }

    pub(crate) fn usage(&self) -> Option<&Result<TrafficUsage, String>> {
        self.measurements
            .usage
            .as_ref()
            .filter(|(period, _)| *period == self.period())
            .map(|(_, usage)| usage)
    }

    /// The measurements of the selection, if they have arrived.
    pub(crate) fn series(&self) -> Option<&SeriesReport> {
        let report = self.measurements.series.as_ref().filter(|it| it.period == self.period());
        report.filter(|it| Some(&it.subject) == self.subject().as_ref())
    }

    fn subject(&self) -> Option<Subject> {
        let (data, index) = (self.data(), self.selected_index()?);
        Some(match self.view {
            View::Topics => Subject::Topic(data.model.topics.get(index)?.name.clone()),
            View::Groups => {
                let group = data.groups().get(index)?;
                let partitions = data.queries.group(&group.group).into_iter().flat_map(|it| &it.partitions);
                let topic = partitions.max_by_key(|it| it.lag).map(|it| &it.topic).or(group.topics.first());
                Subject::Group(group.group.clone(), topic.cloned())
            }
            View::Traffic => Subject::Principal(data.usage?.rows.get(index)?.name.clone()),
            _ => return None,
        })
    }

    /// Keeps a response about measurements, and returns any other.
    pub(super) fn take_measurements(&mut self, result: QueryResult) -> Option<QueryResult> {
        match result {
            QueryResult::Series(report) => self.measurements.series = Some(*report),
            // A late response must not replace the rows under the cursor.
            QueryResult::Usage(period, _) if period != self.period() => {}
            QueryResult::Usage(period, usage) => self.measurements.usage = Some((period, usage)),
            QueryResult::PastState(state) => {
                self.measurements.state = Some(*state);
                self.play_again();
            }
            other => return Some(other),
        }
        None
    }

    /// Returns the queries to send now. The past does not change, so a query about it is repeated only without a response.
    pub(super) fn measurement_queries(&mut self) -> Vec<Action> {
        if self.record.is_some() || self.stale() || self.model.cluster.is_none() {
            return Vec::new();
        }
        let (period, cache) = (self.period(), &self.measurements);
        let is_live = period.until_ms.is_none();
        let moment = self.past().map(|_| self.shown_ms());
        let wanted = [
            moment
                .filter(|at_ms| cache.state.as_ref().is_none_or(|it| it.at_ms != *at_ms))
                .map(Question::PastState),
            (self.view == View::Traffic && (is_live || self.usage().is_none_or(Result::is_err)))
                .then_some(Question::Usage(period)),
            (self.subject().filter(|_| screen::shows_details(self) && (is_live || self.series().is_none())))
                .map(|subject| Question::Series(subject, period)),
        ];
        let (now_ms, sent) = (self.now_ms, &mut self.measurements.sent);
        sent.retain(|(question, at_ms)| {
            wanted.iter().flatten().any(|it| it == question) && (0..FRESH_MS).contains(&(now_ms - at_ms))
        });
        let due: Vec<_> = wanted
            .into_iter()
            .flatten()
            .filter(|question| sent.iter().all(|(it, _)| it != question))
            .collect();
        sent.extend(due.iter().map(|question| (question.clone(), now_ms)));
        due.into_iter().map(Action::Query).collect()
    }
}
