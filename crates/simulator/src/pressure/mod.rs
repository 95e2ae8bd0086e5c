//! A run that loads the finite links and disks of three nodes. The cluster may become slower, but must stay
//! available. Each of the [`rounds`] begins with a healthy cluster, and the run reports all that fail.

mod rounds;

use std::time::Duration;

use chronik_broker::Node;
use chronik_kafka::Backend;
use chronik_kafka::backend::PartitionInfo;

use crate::clients::pressure::{self, Change, Writes};
use crate::clients::probes::operator::{self, Leaders};
use crate::clients::{Clients, Session, patient};
use crate::cluster::{Cluster, STEP};
use crate::machine::Machine;
use crate::network::MachineId;
use crate::resources::Resources;
use crate::trace::Trace;

const SECOND: Duration = Duration::from_secs(1);
/// How long the cluster may take to become healthy after a round.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);
/// The node that receives the operator's requests. No round stops it.
const OPERATOR_NODE: MachineId = 2;

/// Returns the summary, and the findings in whole sentences.
pub fn run(seed: u64, trace: &Trace) -> (String, Vec<String>) {
    let (mut cluster, resources) = (Cluster::new(3, seed, trace.clone(), None), Resources::of(seed));
    cluster.upgrade();
    resources.apply(&cluster);
    let (mut check, mut figures) = (Check { cluster, clients: Clients::new(), resources }, Vec::new());
    let mut findings = check.recover();
    for (name, round) in rounds::ALL {
        trace.line(check.cluster.now, format_args!("the round with {name} begins"));
        match round(&mut check) {
            Ok(figure) => figures.push(figure),
            Err(failure) => findings.push(format!("With {name}: at {:?}, {failure}.", check.cluster.now)),
        }
        findings.extend(check.recover().into_iter().map(|failure| format!("After {name}: {failure}")));
    }
    findings.append(&mut check.cluster.findings);
    let line = format!(
        "seed {seed}: {}, {} Mbit/s and a round trip of {:?}: {}; trace {:08x}",
        if findings.is_empty() { "good" } else { "BAD" },
        resources.link.bytes_per_second / 125_000,
        resources.link.delay * 2,
        figures.join("; "),
        trace.checksum()
    );
    (line, findings)
}

struct Check {
    cluster: Cluster,
    clients: Clients,
    resources: Resources,
}

impl Check {
    /// Ends the load and the faults, and waits until the cluster is healthy.
    fn recover(&mut self) -> Vec<String> {
        self.clients.stop();
        self.resources.apply(&self.cluster);
        self.set_flush_time(Duration::ZERO);
        self.cluster.machines.values_mut().for_each(Machine::start);
        let session = self.session();
        self.wait_for(patient::wait_for_nodes(session, RECOVERY_TIMEOUT))
    }

    fn set_flush_time(&self, time: Duration) {
        self.cluster.machines.values().for_each(|machine| machine.drive.set_flush_time(time));
    }

    fn machine(&mut self, id: MachineId) -> &mut Machine {
        self.cluster.machines.get_mut(&id).expect("there are three machines")
    }

    fn session(&mut self) -> Session {
        self.clients.session_in(&mut self.cluster, "client".into())
    }

    fn write(&mut self, topic: &'static str, bytes: usize) -> Result<Duration, String> {
        let session = self.session();
        self.wait_for(pressure::write(session, topic, bytes))
    }

    /// Writes about this many bytes.
    fn fill(&mut self, topic: &'static str, bytes: usize) -> Result<(), String> {
        const RECORD_BYTES: usize = 500_000;
        (0..bytes / RECORD_BYTES).try_for_each(|_| self.write(topic, RECORD_BYTES).map(drop))
    }

    /// Writes until the round ends.
    fn start_writer(&mut self, topic: &'static str, bytes: usize, interval: Duration) -> Writes {
        let (session, writes) = (self.session(), Writes::default());
        self.clients.keep(pressure::write_steadily(session, topic, (bytes, interval), writes.clone()));
        writes
    }

    /// Creates a topic, and waits until its first replica leads.
    fn create(&mut self, topic: &'static str, replicas: &'static [MachineId]) -> Result<(), String> {
        self.change(Change::Create(replicas), &[topic])?;
        self.change(Change::Elect, &[topic])?;
        self.pass(2 * SECOND);
        Ok(())
    }

    /// Returns how long the request took.
    fn change(&mut self, change: Change, topics: &[&str]) -> Result<Duration, String> {
        let (began, topics) = (self.cluster.now, topics.iter().map(ToString::to_string).collect());
        let result = self.request(move |node| pressure::change(node, change, topics))?;
        result.map_err(|failure| format!("{change:?} has failed: {failure:?}"))?;
        Ok(self.cluster.now.saturating_sub(began))
    }

    fn partition(&mut self, topic: &'static str) -> Result<PartitionInfo, String> {
        let known = self.request(async move |node| node.topic(topic))?;
        known.map(|it| it.partitions[0].clone()).ok_or_else(|| format!("{topic} is unknown"))
    }

    fn leaders(&mut self) -> Leaders {
        let session = self.session();
        self.wait_for(operator::leaders(session))
    }

    fn expect_no_election(&mut self, before: &Leaders) -> Result<(), String> {
        let now = self.leaders();
        require(!now.is_empty() && now == *before, format!("the leaders were {before:?}, and are {now:?}"))
    }

    /// Returns the time until the condition holds.
    fn until(
        &mut self,
        expectation: &str,
        timeout: Duration,
        mut holds: impl FnMut(&mut Self) -> bool,
    ) -> Result<Duration, String> {
        let began = self.cluster.now;
        while !holds(self) {
            require(self.cluster.now < began + timeout, format!("not within {timeout:?}: {expectation}"))?;
            self.pass(4 * STEP);
        }
        Ok(self.cluster.now.saturating_sub(began))
    }

    fn request<F>(&mut self, request: impl FnOnce(Node) -> F + Send + 'static) -> Result<F::Output, String>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let endpoint = self.machine(OPERATOR_NODE).endpoint().ok_or("the operator's node is down")?;
        let response = self.wait_for(async move { endpoint.call(request).await });
        response.ok_or_else(|| "the operator's node has ended".into())
    }

    fn wait_for<T: Send + 'static>(&mut self, client: impl Future<Output = T> + Send + 'static) -> T {
        crate::run::wait_for(self.clients.spawn(client), &mut self.clients, &mut self.cluster)
    }

    fn pass(&mut self, time: Duration) {
        self.wait_for(async move { tokio::time::sleep(time).await });
    }
}

fn require(holds: bool, failure: String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(failure) }
}
