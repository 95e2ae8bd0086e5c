//! The clients of the cluster. They do what Kafka's clients do, and record the responses.
//!
//! Clients run on a machine of their own that nothing ever happens to. They ask the nodes by the interface that the Kafka
//! listeners use, so all is simulated but the encoding of requests.

pub mod admin;
pub mod archive;
pub mod churn;
pub mod clocks;
mod consumer;
mod coverage;
pub mod expiry;
mod finale;
pub mod groups;
mod member;
mod mixed_group;
mod offsets;
pub mod operator;
pub mod patient;
pub mod pressure;
pub mod probes;
mod producer;
pub mod repair;
mod session;
pub mod shares;
mod table;
pub mod transactions;
pub mod verdicts;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chronik_checker::history::Operation;
use futures::FutureExt;
use futures::future::join_all;
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use tokio::runtime::{Builder, Runtime};
use tokio::task::{AbortHandle, JoinHandle};
use tokio::time::Instant;

use crate::cluster::{Cluster, Endpoints};
use crate::parts::{Part, Parts};
use crate::trace::Trace;
pub use session::Session;

/// The history of a run, which all clients write.
pub type History = Arc<Mutex<Vec<Operation>>>;

/// The machine with the clients.
pub struct Clients {
    runtime: Runtime,
    began: Instant,
    ran_until: Instant,
    pub history: History,
    tasks: Mutex<Vec<JoinHandle<()>>>,
    table: table::Table,
    mixed_group: mixed_group::SharedNotes,
    pub transactions: transactions::SharedNotes,
    pub progress: probes::Progress,
}

/// The number of members of the consumer group.
const MEMBERS: usize = 3;

/// How much the clients do.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// The number of topics.
    pub topics: usize,
    /// The number of producers, and of consumers.
    pub clients: usize,
    /// The number of transactional producers.
    pub transactional: usize,
    /// How long a client rests between two requests, on average.
    pub rest: Duration,
}

impl Clients {
    /// Creates the machine; no client does anything yet.
    pub fn new() -> Self {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
        let runtime = runtime.expect("a runtime without I/O needs nothing of the system");
        let began = runtime.block_on(async { Instant::now() });
        let (history, tasks, table, mixed_group, transactions, progress) = Default::default();
        Self { runtime, began, ran_until: began, history, tasks, table, mixed_group, transactions, progress }
    }

    /// Starts the clients of those parts whose history the checker verifies.
    pub fn start(&self, load: Load, parts: &Parts, endpoints: &Endpoints, trace: &Trace, seed: u64) {
        let mut random = StdRng::seed_from_u64(seed);
        let mut session = |name: String| self.session(name, load, endpoints, trace, random.next_u64());
        if parts.has(Part::Records) {
            self.keep(operator::create_topics(session("operator".into()), load.topics));
            self.keep(offsets::run(session("committer".into()), load.topics));
            for n in 0..load.clients {
                self.keep(producer::run(session(format!("producer-{n}")), load.topics, n));
                self.keep(consumer::run(session(format!("consumer-{n}")), load.topics));
            }
        }
        if parts.has(Part::ClassicGroups) {
            for n in 0..MEMBERS {
                self.keep(member::run(session(format!("member-{n}"))));
            }
            for n in 0..mixed_group::MEMBERS {
                self.keep(mixed_group::run(session(format!("mixed-{n}")), self.mixed_group.clone()));
            }
            self.keep(mixed_group::steer(session("group-operator".into()), self.mixed_group.clone()));
        }
        if parts.has(Part::Table) {
            self.keep(table::run(session("clerk".into()), self.table.clone()));
        }
        if parts.has(Part::Transactions) {
            let notes = &self.transactions;
            notes.lock().commits = vec![0; load.transactional];
            for n in 0..load.transactional {
                self.keep(transactions::producer::run(session(format!("teller-{n}")), notes.clone(), n));
            }
            self.keep(transactions::reader::run(session("accountant".into()), notes.clone()));
        }
    }

    /// Starts a client that has a result.
    pub fn spawn<T: Send + 'static>(
        &self,
        client: impl Future<Output = T> + Send + 'static,
    ) -> JoinHandle<T> {
        self.runtime.spawn(client)
    }

    /// Starts a client that runs until [`Self::stop`] at most.
    pub fn keep(&self, client: impl Future<Output = ()> + Send + 'static) {
        self.keep_abortable(client);
    }

    /// Like [`Self::keep`], for a client that may be ended on its own.
    pub fn keep_abortable(&self, client: impl Future<Output = ()> + Send + 'static) -> AbortHandle {
        let task = self.spawn(client);
        let handle = task.abort_handle();
        self.tasks.lock().push(task);
        handle
    }

    /// Ends all clients. What they have asked for may still happen.
    pub fn stop(&self) {
        self.tasks.lock().drain(..).for_each(|task| task.abort());
    }

    /// Starts the last client, which writes to all partitions and reads them. Its result is there once it has ended.
    pub fn finish(
        &self,
        load: Load,
        endpoints: &Endpoints,
        trace: &Trace,
        patience: Duration,
    ) -> JoinHandle<Vec<String>> {
        let session = self.session("finale".into(), load, endpoints, trace, 0);
        self.runtime.spawn(finale::run(session, load.topics, patience))
    }

    /// Starts the client that reads the compacted topic and that of the transactions as a whole, and checks the mixed group.
    /// It returns what is wrong there.
    pub fn audit(
        &self,
        load: Load,
        parts: &Parts,
        endpoints: &Endpoints,
        trace: &Trace,
        patience: Duration,
    ) -> JoinHandle<Vec<String>> {
        let session = || self.session("auditor".into(), load, endpoints, trace, 0);
        let table = table::audit(session(), self.table.clone(), patience);
        let transactions = transactions::reader::audit(session(), self.transactions.clone(), patience);
        let member = |n: usize| self.session(format!("last-member-{n}"), load, endpoints, trace, n as u64);
        let members = (0..mixed_group::MEMBERS).map(member).collect();
        let group = mixed_group::audit(session(), members, self.mixed_group.clone(), patience);
        let audits = [
            (Part::Table, table.boxed()),
            (Part::Transactions, transactions.boxed()),
            (Part::ClassicGroups, group.boxed()),
        ];
        let audits: Vec<_> =
            audits.into_iter().filter(|(part, _)| parts.has(*part)).map(|(_, it)| it).collect();
        self.runtime.spawn(async { join_all(audits).await.concat() })
    }

    /// Starts the client that waits until the cluster is healthy. It returns what is still wrong when its patience is over.
    pub fn wait_for_health(
        &self,
        load: Load,
        endpoints: &Endpoints,
        trace: &Trace,
        patience: Duration,
    ) -> JoinHandle<Vec<String>> {
        let session = self.session("patient".into(), load, endpoints, trace, 0);
        self.runtime.spawn(patient::run(session, patience))
    }

    /// Returns the result of a client that has ended.
    pub fn result<T>(&self, client: JoinHandle<T>) -> T {
        self.runtime.block_on(client).expect("the last client does not panic")
    }

    /// A session for a client that joins during the run.
    pub fn session_in(&self, cluster: &mut Cluster, name: String) -> Session {
        let load = Load { topics: 0, clients: 1, transactional: 0, rest: Duration::from_millis(500) };
        let seed = cluster.draw(usize::MAX) as u64;
        self.session(name, load, &cluster.endpoints, &cluster.trace, seed)
    }

    fn session(&self, name: String, load: Load, endpoints: &Endpoints, trace: &Trace, seed: u64) -> Session {
        Session {
            name: name.into(),
            endpoints: endpoints.clone(),
            history: self.history.clone(),
            trace: trace.clone(),
            began: self.began,
            random: StdRng::seed_from_u64(seed),
            connections: BTreeMap::default(),
            rest: load.rest,
            last_node: 0,
        }
    }

    /// For how long the clients have run.
    pub fn now(&self) -> Duration {
        self.ran_until - self.began
    }

    /// Runs the clients for `time`.
    pub fn run(&mut self, time: Duration) {
        self.ran_until += time;
        let until = self.ran_until;
        self.runtime.block_on(async move { tokio::time::sleep_until(until).await });
    }
}
