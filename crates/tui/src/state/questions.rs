//! Queries for data that is not in the stream, sent while it is shown: a consumer group's partitions, whether a
//! node can be stopped, a topic's settings, the clients and the users.

use chronik_admin_types::v1::{CanStop, ClientActivity, GroupInfo};
use chronik_util::units::{duration, seconds_between};

use super::State;
use super::users::UserList;
use crate::event::{QueryResult, Question, TopicReport};
use crate::screen;
use crate::views::{View, clients};

/// How long to wait before repeating a query, in milliseconds.
const FRESH_MS: i64 = 5_000;
/// The same for the users, after the key was denied one of their lists.
const DENIED_FRESH_MS: i64 = 60_000;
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
    /// The rows of the clients view, and when they came. They do not expire, because the cursor refers to them.
    clients: Option<(Result<ClientActivity, String>, i64)>,
    /// The same for the users view.
    users: Option<(UserList, i64)>,
    /// Stands in for the users until they have come.
    pub(super) no_users: UserList,
}

impl QueryCache {
    pub(super) fn take(&mut self, result: QueryResult, now_ms: i64) {
        match result {
            QueryResult::Clients(list) => self.clients = Some((list, now_ms)),
            QueryResult::Users(report) => self.users = Some((UserList::of(*report), now_ms)),
            result => (self.received, self.received_ms) = (Some(result), now_ms),
        }
    }

    /// Returns the settings and clients of a topic, if the last response was about that topic.
    pub fn topic(&self, name: &str) -> Option<&TopicReport> {
        match &self.received {
            Some(QueryResult::Topic(report)) if report.topic == name => Some(report),
            _ => None,
        }
    }

    /// Returns the partitions and members of a group, if the last response was about that group.
    pub fn group(&self, name: &str) -> Option<&GroupInfo> {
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
    /// Returns the last list of clients, unless the past is shown.
    pub(crate) fn client_list(&self) -> Option<&ClientActivity> {
        self.queries.clients.as_ref().filter(|_| self.past().is_none())?.0.as_ref().ok()
    }

    /// Returns the last list of users, unless the past is shown.
    pub(crate) fn user_list(&self) -> Option<&UserList> {
        self.queries.users.as_ref().filter(|_| self.past().is_none()).map(|(list, _)| list)
    }

    /// Returns how long the response to the view's query is used before the query is repeated.
    fn fresh_ms(&self) -> i64 {
        let was_denied = self.view == View::Users && self.user_list().is_some_and(|list| list.was_denied);
        if was_denied { DENIED_FRESH_MS } else { FRESH_MS }
    }

    /// Returns the reasons why the rows of the view are missing, incomplete or old.
    pub(crate) fn gaps(&self) -> Vec<String> {
        if let Some(usage) = self.usage().filter(|_| self.view == View::Traffic) {
            return usage.as_ref().map_or_else(|error| vec![error.clone()], crate::texts::usage_gaps);
        }
        if let Some((list, at_ms)) =
            self.queries.users.as_ref().filter(|_| self.view == View::Users && self.past().is_none())
        {
            let is_old = self.now_ms - at_ms >= self.fresh_ms() + OLD_MS;
            let age = is_old
                .then(|| format!("This list is {} old.", duration(seconds_between(*at_ms, self.now_ms))));
            return list.gaps.iter().cloned().chain(age).collect();
        }
        match self.queries.clients.as_ref().filter(|_| self.view == View::Clients && self.past().is_none()) {
            None => Vec::new(),
            Some((Err(error), _)) => vec![error.clone()],
            Some((Ok(list), at_ms)) => {
                let mut gaps = clients::gaps(list);
                if self.now_ms - at_ms >= OLD_MS {
                    gaps.push(format!(
                        "These figures are {} old.",
                        duration(seconds_between(*at_ms, self.now_ms))
                    ));
                }
                gaps
            }
        }
    }

    /// Returns the query to send now for the view, or for the details that are visible. The past cannot be
    /// queried.
    pub(super) fn question(&mut self) -> Option<super::Action> {
        if !(0..OLD_MS).contains(&(self.now_ms - self.queries.received_ms)) {
            self.queries.received = None;
        }
        if self.record.is_some() || !self.is_present() || self.stale() {
            return None;
        }
        let index = self.selected_index().filter(|_| screen::shows_details(self));
        let question = match self.view {
            View::Nodes => Question::CanStop(self.data().nodes().get(index?)?.node_id),
            View::Groups => Question::Group(self.data().groups().get(index?)?.group.clone()),
            View::Topics => Question::Topic(self.data().model.topics.get(index?)?.name.clone()),
            View::Clients => Question::Clients,
            View::Users => Question::Users,
            _ => return None,
        };
        let is_fresh = |(last, at): &(Question, i64)| {
            *last == question && (0..self.fresh_ms()).contains(&(self.now_ms - at))
        };
        if self.queries.last_query.as_ref().is_some_and(is_fresh) {
            return None;
        }
        self.queries.last_query = Some((question.clone(), self.now_ms));
        Some(super::Action::Query(question))
    }
}
