//! The applications and the operator of the schema registry. Each schema is distinct, and has a subject of its own.
//!
//! 1. No node of any history returns an id for two schemas.
//! 2. Within a history, no node reports a schema as missing unless its permanent deletion was requested.
//! 3. Every history has the first schema, which is registered before any copy is made.
//! 4. All nodes list the same schemas, and none whose permanent deletion was acknowledged.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use chronik_admin::RegistryPort;
use chronik_admin_types::v1::{AlterSubjectRequest, DeleteSchemaRequest, RegisterSchemaRequest};
use chronik_broker::Node;
use futures::future::try_join;
use parking_lot::Mutex;
use rand::RngExt;
use rand::seq::IteratorRandom;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::requests::until;
use crate::activity;
use crate::clients::Session;
use crate::commands::Commands;
use crate::network::MachineId;
use crate::parts::Part;

/// The least time before two registrations. After an unmarked rollback, ids are safe at up to one per second.
const PAUSE: Duration = Duration::from_secs(2);
/// How long the clients wait for a node.
const TIMEOUT: Duration = Duration::from_secs(8);
/// The number of the schema that is never deleted.
const FIRST: usize = 1;

type Id = i64;

/// The facts that hold in all histories. Schemas are numbered from [`FIRST`].
#[derive(Default)]
struct Ledger {
    /// The number of schemas after the first.
    sent: usize,
    /// The schema for which each id was first returned.
    meanings: BTreeMap<Id, usize>,
}

/// The furthest step that a history has acknowledged for a schema, or may have taken.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Registered,
    SoftDeleted,
    MayBeRemoved,
    Removed,
}

/// The registry's clients in one history. Clones are the same ones.
#[derive(Clone, Default)]
pub struct Schemas {
    ledger: Arc<Mutex<Ledger>>,
    stages: Arc<Mutex<BTreeMap<Id, Stage>>>,
    /// In an unmarked clone, the timeline of its original.
    pub original: Option<String>,
}

impl Schemas {
    /// The clients of a copy of the cluster, which may lack all schemas but the first.
    pub fn fork(&self) -> Self {
        let ledger = self.ledger.lock();
        let first = ledger.meanings.iter().filter(|(_, number)| **number == FIRST);
        let stages = first.map(|(id, _)| (*id, Stage::Registered)).collect();
        Self { ledger: self.ledger.clone(), stages: Arc::new(Mutex::new(stages)), original: None }
    }

    /// The number of ids that any history has returned.
    pub fn ids(&self) -> usize {
        self.ledger.lock().meanings.len()
    }

    /// Registers the first schema. Repeating that changes nothing.
    pub async fn prepare(self, mut session: Session) -> Result<(), String> {
        until!("the first schema is registered", self.register(&mut session, FIRST).await).map(drop)
    }

    /// Works until it has a finding. It may be cancelled at any time.
    pub async fn work(self, mut session: Session) -> Result<Infallible, String> {
        self.wait_for_fork(&mut session).await?;
        let mut other = session.fork();
        loop {
            sleep(PAUSE.mul_f64(session.random.random_range(1.0..2.0))).await;
            // Simultaneous changes compete for one offset.
            try_join(self.take_turn(&mut session), self.take_turn(&mut other)).await?;
        }
    }

    /// Registers a further schema, and compares the lists of all nodes. [`Self::work`] must not be running.
    pub async fn audit(self, mut session: Session) -> Result<(), String> {
        self.wait_for_fork(&mut session).await?;
        until!("a new schema is registered", {
            sleep(PAUSE).await;
            self.register(&mut session, self.next_number()).await
        })?;
        let lists = until!("all nodes list their schemas", {
            let nodes: Vec<MachineId> = session.endpoints.lock().keys().copied().collect();
            let mut lists = Vec::new();
            for node in nodes.iter().chain(nodes.first()) {
                let response = send(&mut session, Some(*node), "GET", "/schemas?deleted=true".into(), None);
                lists.push((*node, response.await.filter(|(status, _)| *status == 200)?.1));
            }
            // A change whose client has given up may have taken effect meanwhile.
            (lists.first()? == lists.last()?).then_some(lists)
        });
        let (node, list) = &lists[0];
        if let Some((other, theirs)) = lists.iter().find(|(_, theirs)| theirs != list) {
            return Err(format!("Node {node} lists the schemas {list}, but node {other} lists {theirs}."));
        }
        let listed = list.as_array().into_iter().flatten().map(|it| (it["id"].as_i64().unwrap_or(0), it));
        let listed: Vec<_> = listed.collect();
        listed.iter().try_for_each(|(id, version)| self.record_meaning(*id, number_of(version)?))?;
        for (id, stage) in self.stages.lock().iter().filter(|(_, stage)| **stage != Stage::MayBeRemoved) {
            match (listed.iter().any(|(other, _)| other == id), *stage == Stage::Removed) {
                (false, false) => return Err(format!("The nodes have lost the schema with the id {id}.")),
                (true, true) => {
                    return Err(format!("The nodes list the id {id}, which was deleted permanently."));
                }
                _ => {}
            }
        }
        session.trace(format_args!("has {} schemas on all nodes", listed.len()));
        Ok(())
    }

    /// Waits until an unmarked clone has learnt from the archive that it is a copy. Before that, it equals its original.
    async fn wait_for_fork(&self, session: &mut Session) -> Result<(), String> {
        let Some(original) = self.original.as_deref() else { return Ok(()) };
        until!("the clone notices its original", {
            let image = session.call_any(async |node| node.image()).await?;
            (image.timelines().fork().is_some() || image.timeline()? != original).then_some(())
        });
        Ok(())
    }

    async fn take_turn(&self, session: &mut Session) -> Result<(), String> {
        if let Some(id) = self.register(session, self.next_number()).await.transpose()? {
            self.look_up(session, id).await?;
        }
        let of_any_history = self.ledger.lock().meanings.keys().copied().choose(&mut session.random);
        if let Some(id) = of_any_history {
            self.look_up(session, id).await?;
        }
        self.change(session).await;
        Ok(())
    }

    fn next_number(&self) -> usize {
        let mut ledger = self.ledger.lock();
        ledger.sent += 1;
        FIRST + ledger.sent
    }

    /// Registers a schema at any node, as an application or as an operator. `None`: it is not acknowledged.
    async fn register(&self, session: &mut Session, number: usize) -> Option<Result<Id, String>> {
        let subject = subject(number);
        let schema = json!({"type": "fixed", "name": "Digest", "size": number}).to_string();
        let id = if session.random.random_ratio(1, 4) {
            let request = RegisterSchemaRequest { subject, schema, ..RegisterSchemaRequest::default() };
            let response = session.call_any(move |node| node.register_schema(request));
            timeout(TIMEOUT, response).await.ok()??.ok()?.id?.into()
        } else {
            let path = format!("/subjects/{subject}/versions");
            send(session, None, "POST", path, Some(json!({"schema": schema}))).await?.1["id"].as_i64()?
        };
        session.trace(format_args!("registers schema {number} at node {}: id {id}", session.last_node));
        activity::note(Part::Registry);
        self.advance(id, Stage::Registered);
        Some(self.record_meaning(id, number).map(|()| id))
    }

    /// Looks an id up at any node.
    async fn look_up(&self, session: &mut Session, id: Id) -> Result<(), String> {
        let must_exist = || self.stages.lock().get(&id).is_some_and(|stage| *stage < Stage::MayBeRemoved);
        let was_acknowledged = must_exist();
        match send(session, None, "GET", format!("/schemas/ids/{id}"), None).await {
            Some((200, body)) => self.record_meaning(id, number_of(&body)?),
            Some((404, _)) if was_acknowledged && must_exist() => {
                Err(format!("Node {} reports the acknowledged schema id {id} as missing.", session.last_node))
            }
            _ => Ok(()),
        }
    }

    /// Takes a schema a step towards its permanent deletion, or changes the settings of its subject.
    async fn change(&self, session: &mut Session) -> Option<()> {
        let stages = self.stages.lock().clone().into_iter();
        let (id, stage) = stages.filter(|(_, stage)| *stage < Stage::Removed).choose(&mut session.random)?;
        let number = self.ledger.lock().meanings.get(&id).copied().filter(|number| *number != FIRST)?;
        let (subject, permanent) = (subject(number), stage > Stage::Registered);
        if session.random.random_ratio(1, 8) {
            let (subject, compatibility) = (Some(subject), Some("FULL".into()));
            let request = AlterSubjectRequest { subject, compatibility, ..AlterSubjectRequest::default() };
            let response = session.call_any(move |node| node.alter_subject(request));
            return timeout(TIMEOUT, response).await.ok()?.map(drop);
        }
        if permanent {
            self.advance(id, Stage::MayBeRemoved);
        }
        // Without it, the leaders of all topics scan their records.
        let force = session.random.random_ratio(3, 4);
        if session.random.random() {
            let request = DeleteSchemaRequest { subject, permanent, force, ..DeleteSchemaRequest::default() };
            timeout(TIMEOUT, session.call_any(move |node| node.delete_schema(request))).await.ok()??.ok()?;
        } else {
            let path = format!("/subjects/{subject}?permanent={permanent}&force={force}");
            send(session, None, "DELETE", path, None).await.filter(|(status, _)| *status == 200)?;
        }
        self.advance(id, if permanent { Stage::Removed } else { Stage::SoftDeleted });
        Some(())
    }

    fn advance(&self, id: Id, stage: Stage) {
        self.stages.lock().entry(id).and_modify(|known| *known = stage.max(*known)).or_insert(stage);
    }

    fn record_meaning(&self, id: Id, number: usize) -> Result<(), String> {
        match *self.ledger.lock().meanings.entry(id).or_insert(number) {
            known if known == number => Ok(()),
            known => {
                Err(format!("The id {id} is reused: it meant schema {known}, and now means schema {number}."))
            }
        }
    }
}

fn subject(number: usize) -> String {
    format!("digests-{number}-value")
}

/// The number of the schema in a response.
fn number_of(response: &Value) -> Result<usize, String> {
    let schema = response["schema"].as_str().and_then(|text| serde_json::from_str::<Value>(text).ok());
    let number = schema.and_then(|schema| usize::try_from(schema["size"].as_u64()?).ok());
    number.ok_or_else(|| format!("The registry returns a schema that no client has sent: {response}."))
}

/// Sends a request of Confluent's API to this node, or to any. Returns the status and the body of the response.
async fn send(
    session: &mut Session,
    node: Option<MachineId>,
    method: &str,
    path: String,
    body: Option<Value>,
) -> Option<(u16, Value)> {
    let (node, endpoint, _) = session.connect(node)?;
    let request = Request::builder().method(method).uri(&path).header("content-type", "application/json");
    let request = request.body(body.map_or_else(Body::empty, |body| body.to_string().into()));
    let respond = async move |node: Node| {
        let listener = node.context.config.registry_listener().expect("the run enables the registry");
        let port = RegistryPort::new((*node).clone(), &listener);
        let response = port.respond(request.expect("the request is valid"), [10, 0, 0, 1].into()).await;
        let status = response.status().as_u16();
        let body = to_bytes(response.into_body(), usize::MAX).await.expect("the body is in memory");
        (status, serde_json::from_slice::<Value>(&body).expect("the body is JSON"))
    };
    let (status, body) = timeout(TIMEOUT, endpoint.call(respond)).await.ok()??;
    session.trace(format_args!("{method} {path} at node {node}: {status} {}", body["message"]));
    Some((status, body))
}
