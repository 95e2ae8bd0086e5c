//! Queries for data that is not in the stream, sent while it is shown: a consumer group's partitions, and
//! whether a node can be stopped.

use chronik_common::admin::v1::{CanStop, GroupDescription};

use super::State;
use crate::event::{QueryResult, Question};
use crate::screen;
use crate::views::View;

/// How long to wait before repeating a query, in milliseconds.
const FRESH_MS: i64 = 5_000;
/// How long a response is shown, in milliseconds. After that things may have changed.
const OLD_MS: i64 = 15_000;

/// The last query and its result.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct QueryCache {
    received: Option<QueryResult>,
    /// When the response came, by the terminal's clock.
    received_ms: i64,
    /// The last query, and when it was sent.
    last_query: Option<(Question, i64)>,
}

impl QueryCache {
    pub(super) fn take(&mut self, result: QueryResult, now_ms: i64) {
        (self.received, self.received_ms) = (Some(result), now_ms);
    }

    /// Returns the partitions and members of a group, if the last response was about that group.
    pub fn group(&self, name: &str) -> Option<&GroupDescription> {
        match &self.received {
            Some(QueryResult::Group(group)) if group.summary.group == name => Some(group),
            _ => None,
        }
    }

    /// Returns what would happen if a node stopped, if the last response was about that node.
    pub fn can_stop(&self, node: i32) -> Option<&CanStop> {
        match &self.received {
            Some(QueryResult::CanStop(result)) if result.node_id == node => Some(result),
            _ => None,
        }
    }
}

impl State {
    /// Returns the query to send now about the selection, if its details are visible. The past cannot be
    /// queried.
    pub(super) fn question(&mut self) -> Option<super::Action> {
        if !(0..OLD_MS).contains(&(self.now_ms - self.queries.received_ms)) {
            self.queries.received = None;
        }
        if !screen::shows_details(self) || self.record.is_some() || !self.is_present() || self.stale() {
            return None;
        }
        let index = self.selected_index()?;
        let question = match self.view {
            View::Nodes => Question::CanStop(self.data().nodes().get(index)?.node_id),
            View::Groups => Question::Group(self.data().groups().get(index)?.group.clone()),
            _ => return None,
        };
        let is_fresh =
            |(last, at): &(Question, i64)| *last == question && (0..FRESH_MS).contains(&(self.now_ms - at));
        if self.queries.last_query.as_ref().is_some_and(is_fresh) {
            return None;
        }
        self.queries.last_query = Some((question.clone(), self.now_ms));
        Some(super::Action::Query(question))
    }
}
