//! The cluster of one round with the source of its links, and the content of both.

use std::time::Duration;

use serde_json::json;
use tokio::task::JoinHandle;

use super::table::{Entry, Variables, split};
use crate::clients::admin::{self, Request, Response, Route, kafka};
use crate::clients::{Clients, Session};
use crate::cluster::{Cluster, STEP};
use crate::network::MachineId;
use crate::settings::REGISTRY;
use crate::store::SharedStore;
use crate::trace::Trace;

/// With three replicas, each node lacks some partitions, and topics can be created while one is down.
const NODES: MachineId = 4;
const PARTITIONS: u8 = 4;
/// The timestamp of all records: a day before the simulation begins.
const WRITTEN_MS: i64 = 1_767_139_200_000;
/// How long a step of `content.txt` may take.
const STEP_TIMEOUT: Duration = Duration::from_mins(2);
const RETENTION_CHECK_INTERVAL: Duration = Duration::from_secs(3);
const RETRY_BACKOFF: Duration = Duration::from_millis(500);

/// Both clusters, and their clients.
pub struct World {
    pub cluster: Cluster,
    source: Cluster,
    clients: Clients,
    variables: Variables,
    /// The way of the operator's requests to `cluster`.
    pub route: Route,
}

impl World {
    /// Starts both clusters at this virtual time.
    pub fn new(seed: u64, now: Duration, trace: &Trace) -> Self {
        let mut cluster = Cluster::empty(seed, trace.clone(), Some(SharedStore::new(seed)));
        cluster.settings.variables.push((REGISTRY, true.to_string()));
        let mut cluster = cluster.bootstrap(NODES, seed);
        let mut source = Cluster::new(3, !seed, trace.clone(), None);
        source.upgrade();
        for machine in cluster.machines.values_mut() {
            machine.set_retention_check_interval(RETENTION_CHECK_INTERVAL);
            machine.kill();
            machine.start();
        }
        (cluster.now, source.now) = (now, now);
        source.uplink.connect_to(&source.network);
        cluster.uplink.connect_to(&source.network);
        let route = Route { server: 1, forwarder: 2 };
        Self { cluster, source, clients: Clients::new(), variables: Variables::new(), route }
    }

    /// Stops both clusters, and returns their findings.
    pub fn end(mut self) -> Vec<String> {
        for machine in self.cluster.machines.values_mut().chain(self.source.machines.values_mut()) {
            machine.kill();
            machine.lose_disk();
        }
        [self.cluster.findings, self.source.findings].concat()
    }

    pub fn pass(&mut self, time: Duration) {
        let end = self.cluster.now + time;
        while self.cluster.now < end {
            self.clients.run(STEP);
            self.cluster.step();
            self.source.step();
        }
    }

    /// Starts a client of the cluster.
    pub fn spawn<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &mut self,
        client: impl FnOnce(Session) -> F,
    ) -> JoinHandle<T> {
        let session = self.clients.session_in(&mut self.cluster, "operator".into());
        self.clients.spawn(client(session))
    }

    /// Lets time pass until a client has its result.
    pub fn wait<T>(&mut self, client: JoinHandle<T>) -> T {
        while !client.is_finished() {
            self.pass(STEP);
        }
        self.clients.result(client)
    }

    /// Sends these requests in the next step.
    pub fn send(&mut self, entries: &[Entry]) -> JoinHandle<Vec<Response>> {
        self.variables.insert("$server", self.route.server.to_string());
        let requests = entries.iter().map(|entry| entry.request(&self.variables)).collect();
        self.send_all(requests, false)
    }

    pub fn send_all(&mut self, requests: Vec<Request>, to_source: bool) -> JoinHandle<Vec<Response>> {
        let (cluster, route) = if to_source {
            (&mut self.source, Route { server: 1, forwarder: 2 })
        } else {
            (&mut self.cluster, self.route)
        };
        let session = self.clients.session_in(cluster, "operator".into());
        self.clients.spawn(async move {
            futures::future::join_all(requests.iter().map(|request| admin::send(&session, route, request)))
                .await
        })
    }

    /// Sends these requests, and waits for the responses.
    pub fn call(&mut self, entries: &[Entry]) -> Vec<Response> {
        let responses = self.send(entries);
        self.wait(responses)
    }

    /// Repeats an attempt until it succeeds. Returns its last error if that takes too long.
    pub fn retry<T>(
        &mut self,
        timeout: Duration,
        mut attempt: impl FnMut(&mut Self) -> Result<T, String>,
    ) -> Result<T, String> {
        let deadline = self.cluster.now + timeout;
        loop {
            match attempt(self) {
                Err(_) if self.cluster.now < deadline => self.pass(RETRY_BACKOFF),
                result => return result,
            }
        }
    }

    /// Executes the entries of `content.txt`.
    pub fn prepare(&mut self, entries: &[Entry], in_source: bool) -> Result<(), String> {
        for entry in entries {
            self.execute(entry, in_source)
                .map_err(|why| format!("This step has failed: {}: {why}.", entry.line))?;
        }
        Ok(())
    }

    fn execute(&mut self, entry: &Entry, in_source: bool) -> Result<(), String> {
        let (verb, rest) = split(entry.line);
        let (name, argument) = split(rest);
        let post = |path: String, body| Request { method: "POST", path: format!("/admin/v1/{path}"), body };
        let requests = match verb {
            "TOPIC" => {
                let body =
                    format!(r#"{{"topic": "{name}", "partitions": {PARTITIONS}, "config": {{{argument}}}}}"#);
                let write = |partition| post(format!("topics/{name}/records/write"), records(partition));
                std::iter::once(post("topics".into(), body)).chain((0..PARTITIONS).map(write)).collect()
            }
            "MEMBER" => {
                self.spawn(|session| kafka::stay_in_group(session, name, argument));
                Vec::new()
            }
            "SHARE" | "TRANSACTION" => {
                return self.retry(STEP_TIMEOUT, |world| {
                    let client = world.spawn(async move |mut session| match verb {
                        "SHARE" => kafka::share(&mut session, name, argument).await,
                        _ => kafka::open_transaction(&mut session, name, argument).await,
                    });
                    world.wait(client).ok_or_else(|| "a Kafka request has failed".to_owned())
                });
            }
            _ => vec![entry.request(&self.variables)],
        };
        for request in requests {
            let response = self.retry(STEP_TIMEOUT, |world| {
                let responses = world.send_all(vec![request.clone()], in_source);
                let response = world.wait(responses).remove(0);
                if response.is_success() && entry.unmet_expectation(&response.body).is_none() {
                    return Ok(response);
                }
                Err(format!("{} {}", response.status, response.body))
            })?;
            self.cluster.trace.line(self.cluster.now, format_args!("{} {}", request.method, request.path));
            for (variable, field) in entry.option("save").map(split) {
                let value = match &response.body[field] {
                    serde_json::Value::Null => response.undo.clone().ok_or("there is nothing to save")?,
                    value => value.to_string().replace('"', ""),
                };
                self.variables.insert(variable, value);
            }
        }
        Ok(())
    }
}

/// The body that writes a partition's records. Each partition has another number of them: 10, 11, 12 or 13.
fn records(partition: u8) -> String {
    let record =
        |n: u8| json!({"key": format!("key-{n}"), "value": format!("value-{n}"), "timestamp_ms": WRITTEN_MS});
    json!({"partition": partition, "records": (0..10 + partition).map(record).collect::<Vec<_>>()})
        .to_string()
}
