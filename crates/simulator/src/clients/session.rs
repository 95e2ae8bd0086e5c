//! What all clients have in common: their connections, and the history that they write.

use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chronik_broker::Node;
use chronik_checker::history::{Action, Name, Operation, Outcome};
use chronik_kafka::Backend;
use chronik_kafka::backend::{Identity, ProduceBatch, ProduceOptions, ProduceOutcome, TopicInfo};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::time::Instant;

use super::History;
use crate::cluster::Endpoints;
use crate::machine::Endpoint;
use crate::network::MachineId;
use crate::trace::Trace;

/// The most time that a client waits for an answer.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// The state that a node keeps for a connection.
pub type Connection = Arc<<Node as Backend>::Connection>;

/// Sends a Produce request with one batch.
pub async fn produce_batch(
    node: &Node,
    connection: &Connection,
    topic: Arc<TopicInfo>,
    partition: i32,
    records: Bytes,
    options: ProduceOptions,
) -> ProduceOutcome {
    node.produce(connection, vec![ProduceBatch { topic, partition, records }], options).await.remove(0)
}

/// A change that was asked for: its place in the history.
pub struct PendingChange(usize);

/// A client.
pub struct Session {
    pub name: Name,
    pub endpoints: Endpoints,
    pub history: History,
    pub trace: Trace,
    pub began: Instant,
    pub random: StdRng,
    pub connections: BTreeMap<MachineId, (Endpoint, Connection)>,
    pub rest: Duration,
    /// The node that was called last.
    pub last_node: MachineId,
}

impl Session {
    /// Rests between two requests.
    pub async fn rest(&mut self) {
        let rest = self.rest.mul_f64(self.random.random_range(0.0..2.0));
        tokio::time::sleep(rest).await;
    }

    /// The same client with connections of its own, for a concurrent request.
    pub fn fork(&mut self) -> Self {
        Self {
            name: self.name.clone(),
            endpoints: self.endpoints.clone(),
            history: self.history.clone(),
            trace: self.trace.clone(),
            random: StdRng::from_rng(&mut self.random),
            connections: BTreeMap::new(),
            ..*self
        }
    }

    /// Microseconds since the run began.
    pub fn now(&self) -> u64 {
        self.began.elapsed().as_micros() as u64
    }

    /// A connection to that node, or to any if it does not serve.
    pub fn connect(&mut self, wanted: Option<MachineId>) -> Option<(MachineId, Endpoint, Connection)> {
        let endpoints = self.endpoints.lock();
        let id = wanted.filter(|id| endpoints.contains_key(id)).or_else(|| {
            let nth = self.random.random_range(0..endpoints.len().max(1));
            endpoints.keys().nth(nth).copied()
        })?;
        let endpoint = endpoints.get(&id)?;
        let known = self.connections.get(&id).filter(|(known, _)| known.is_same(endpoint));
        let connection = known.map_or_else(Connection::default, |(_, connection)| connection.clone());
        let endpoint = endpoint.clone();
        drop(endpoints);
        self.last_node = id;
        self.connections.insert(id, (endpoint.clone(), connection.clone()));
        Some((id, endpoint, connection))
    }

    /// Forgets a connection on which an answer did not come.
    pub fn disconnect(&mut self, node: MachineId) {
        self.connections.remove(&node);
    }

    /// Calls a node. `None`: there was no response.
    pub async fn call<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &self,
        endpoint: &Endpoint,
        question: impl FnOnce(Node) -> F + Send + 'static,
    ) -> Option<T> {
        tokio::time::timeout(PATIENCE, endpoint.call(question)).await.ok().flatten()
    }

    /// Asks any node for a topic.
    pub async fn topic(&mut self, name: &str) -> Option<Arc<TopicInfo>> {
        let (_, endpoint, _) = self.connect(None)?;
        let name = name.to_owned();
        self.call(&endpoint, async move |node| node.topic(&name)).await?
    }

    /// Writes down that a change is asked for. If the client is stopped before the answer, its outcome is
    /// unknown.
    pub fn begin(&self, action: Action) -> PendingChange {
        let (client, began, outcome) = (self.name.clone(), self.now(), Outcome::Unknown);
        let mut history = self.history.lock();
        history.push(Operation { client, began, ended: None, outcome, action });
        PendingChange(history.len() - 1)
    }

    /// Records the response to a change. `update` adds the response's values to the action.
    pub fn end(
        &self,
        PendingChange(index): PendingChange,
        outcome: Outcome,
        update: impl FnOnce(&mut Action),
    ) {
        let (now, mut history) = (self.now(), self.history.lock());
        let operation = &mut history[index];
        (operation.ended, operation.outcome) = (Some(now), outcome);
        update(&mut operation.action);
        self.trace.line(
            self.began.elapsed(),
            format_args!("{}@{} {outcome:?} {:?}", self.name, self.last_node, operation.action),
        );
    }

    /// Writes down an operation that ends at this moment.
    pub fn note(&self, began: u64, outcome: Outcome, action: Action) {
        let ended = Some(self.now());
        self.trace.line(
            self.began.elapsed(),
            format_args!("{}@{} {outcome:?} {action:?}", self.name, self.last_node),
        );
        let operation = Operation { client: self.name.clone(), began, ended, outcome, action };
        self.history.lock().push(operation);
    }

    /// Writes into the trace what the client is about to do.
    pub fn trace(&self, what: Arguments<'_>) {
        self.trace.line(self.began.elapsed(), format_args!("{} {what}", self.name));
    }

    /// The requester, for the audit log.
    pub fn identity(&self) -> Identity {
        Identity { principal: format!("User:{}", self.name).into(), host: "10.0.0.1".into() }
    }
}

/// The name of a topic in the history: its id, because another topic may have had its name.
pub fn name_of(topic: &TopicInfo) -> Name {
    topic.id.simple().to_string().into()
}
