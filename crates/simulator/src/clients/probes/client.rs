//! How a probe finds its node. It knows nothing of the faults, and has the habits of Kafka's clients that
//! make failovers slow:
//!
//! - It keeps a leader or coordinator until that node returns an error.
//! - It waits 30 s for a response, so a faulty node must return that error by itself.
//! - It looks for the successor at the node that it used last, until that node closes the connection.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use chronik_broker::Node;
use chronik_config::DEFAULT_LISTENER;
use chronik_kafka::Backend;
use chronik_kafka::backend::Coordinated;
use tokio::time::sleep;

use super::super::session::{Connection, Session};
use super::progress::Progress;
use crate::network::MachineId;

/// `retry.backoff.ms`.
pub const BACKOFF: Duration = Duration::from_millis(100);
/// The request timeout towards a paused process. Only the client can end that wait.
const FROZEN_TIMEOUT: Duration = Duration::from_millis(500);
/// The number of look-ups after which the listener of a node that is cut off closes a connection.
const LOOKUPS_WHILE_CUT_OFF: u32 = 3;

/// The recipient of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    PartitionLeader(i32),
    GroupCoordinator,
    TransactionCoordinator,
    MetadataLeader,
}

/// A node in a role, and its epoch if it leads a partition.
type Route = (MachineId, Option<i32>);

/// The client of one probe.
pub struct Client {
    pub session: Session,
    /// The name of the topic, the group and the transactional id.
    pub name: &'static str,
    pub progress: Progress,
    routes: BTreeMap<Role, Route>,
    last_used: Option<MachineId>,
    lookups_while_cut_off: u32,
}

impl Client {
    pub fn new(session: Session, name: &'static str, progress: Progress) -> Self {
        Self { session, name, progress, routes: BTreeMap::new(), last_used: None, lookups_while_cut_off: 0 }
    }

    /// Sends a request until it succeeds. The request gets the leader epoch that the client knows.
    pub async fn retry<T: Send + 'static, E: Debug + Send + 'static, F>(
        &mut self,
        role: Role,
        request: impl FnOnce(Node, Connection, Option<i32>) -> F + Clone + Send + 'static,
    ) -> T
    where
        F: Future<Output = Result<T, E>> + Send + 'static,
    {
        loop {
            let ((node, epoch), request) = (self.find(role).await, request.clone());
            self.progress.set_status(&self.session, format!("last sent to node {node} as {role:?}"));
            match self.send(Some(node), move |node, connection| request(node, connection, epoch)).await {
                Some(Ok(response)) => return response,
                Some(Err(error)) => self.report(format!("got {error:?} from node {node} as {role:?}")),
                None => self.report(format!("got no response from node {node} as {role:?}")),
            }
            self.routes.remove(&role);
            sleep(BACKOFF).await;
        }
    }

    /// Returns the node that is known in a role, or looks it up until there is one.
    pub async fn find(&mut self, role: Role) -> Route {
        loop {
            if let Some(route) = self.routes.get(&role) {
                return *route;
            }
            let name = self.name;
            let request = async move |node: Node, _| (look_up(&node, role, name).await, node.is_cut_off());
            let (route, is_cut_off) = self.send(self.last_used, request).await.unwrap_or_default();
            self.lookups_while_cut_off = if is_cut_off { self.lookups_while_cut_off + 1 } else { 0 };
            if self.lookups_while_cut_off >= LOOKUPS_WHILE_CUT_OFF {
                self.turn_away_from(self.session.last_node);
            }
            if let Some(route) = route {
                self.routes.insert(role, route);
            } else {
                self.report(format!("found no {role:?} at node {}", self.session.last_node));
                sleep(BACKOFF).await;
            }
        }
    }

    /// Sends a request to this node, or to any. `None`: there was no response.
    async fn send<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &mut self,
        to: Option<MachineId>,
        request: impl FnOnce(Node, Connection) -> F + Send + 'static,
    ) -> Option<T> {
        let (node, endpoint, connection) = self.session.connect(to)?;
        self.last_used = Some(node);
        if to.is_some_and(|wanted| wanted != node) {
            return None;
        }
        let times_out = async {
            sleep(FROZEN_TIMEOUT).await;
            while !endpoint.is_frozen() {
                sleep(FROZEN_TIMEOUT).await;
            }
        };
        let response = tokio::select! {
            biased;
            response = self.session.call(&endpoint, move |node| request(node, connection)) => response,
            () = times_out => None,
        };
        if response.is_none() {
            self.turn_away_from(node);
        }
        response
    }

    fn turn_away_from(&mut self, node: MachineId) {
        self.session.disconnect(node);
        self.lookups_while_cut_off = 0;
        self.last_used = self.session.some_nodes(2).into_iter().find(|other| *other != node);
    }

    fn report(&self, status: String) {
        self.session.trace(format_args!("{status}"));
        self.progress.set_status(&self.session, status);
    }
}

async fn look_up(node: &Node, role: Role, name: &str) -> Option<Route> {
    let kind = match role {
        Role::PartitionLeader(index) => {
            // As for a Metadata request.
            if node.topic(name).is_none() {
                node.confirm_metadata().await;
            }
            let topic = node.topic(name)?;
            let partition = topic.partition(index)?;
            return Some((partition.leader?, Some(partition.leader_epoch)));
        }
        Role::MetadataLeader => return Some((node.cluster(DEFAULT_LISTENER).controller?, None)),
        Role::GroupCoordinator => Coordinated::Group,
        Role::TransactionCoordinator => Coordinated::Transaction,
    };
    let mut found = node.find_coordinators(DEFAULT_LISTENER.into(), kind, vec![name.to_owned()]).await;
    Some((found.pop()?.ok()?.id, None))
}
