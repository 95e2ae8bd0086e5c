//! The data that views and panels can use.

use chronik_admin_types::OperationView;
use chronik_admin_types::v1::{ClientVitals, Finding, GroupSummary, NodeView, TrafficUsage};

use super::journal::Journal;
use super::model::Model;
use super::past::Past;
use super::questions::QueryCache;
use super::users::UserList;

/// The data that views and panels can use.
#[derive(Debug, Clone, Copy)]
pub struct Data<'a> {
    /// The cluster.
    pub model: &'a Model,
    /// What happened in it.
    pub journal: &'a Journal,
    /// The last week.
    pub past: &'a Past,
    /// The moment that is shown, in milliseconds since 1970 by the cluster's clock.
    pub now_ms: i64,
    /// The last query result for the selection.
    pub queries: &'a QueryCache,
    /// The Kafka clients, as far as they have been polled.
    pub clients: &'a [ClientVitals],
    /// The users, as far as they have been polled.
    pub users: &'a UserList,
    /// The usage by principal, if it has been polled for the period that is shown.
    pub usage: Option<&'a TrafficUsage>,
}

impl<'a> Data<'a> {
    /// The nodes, by id.
    pub fn nodes(self) -> &'a [NodeView] {
        self.model.cluster.as_ref().map_or(&[], |cluster| &cluster.nodes)
    }

    /// Whether a node is known to be up.
    pub fn is_up(self, id: i32) -> bool {
        self.nodes().iter().any(|node| node.node_id == id && node.alive)
    }

    /// Whether a node is known to be down.
    pub fn is_down(self, id: i32) -> bool {
        self.nodes().iter().any(|node| node.node_id == id && !node.alive)
    }

    /// The consumer groups, by name.
    pub fn groups(self) -> &'a [GroupSummary] {
        self.model.cluster.as_ref().map_or(&[], |cluster| &cluster.groups)
    }

    /// The operations, the running one first.
    pub fn operations(self) -> &'a [OperationView] {
        self.model.cluster.as_ref().map_or(&[], |cluster| &cluster.operations)
    }

    /// The reasons for the verdict, worst first.
    pub fn findings(self) -> &'a [Finding] {
        self.model.cluster.as_ref().map_or(&[], |cluster| &cluster.health.findings)
    }
}
