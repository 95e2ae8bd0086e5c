//! A run that checks the verdicts of `link verify` and `link promote`, with [this operator](crate::clients::verdicts).
//! Faults hit the cluster and its [source](crate::kafka_model).

use std::time::Duration;

use crate::clients::Clients;
use crate::clients::verdicts::{self, Tally};
use crate::cluster::{Cluster, STEP};
use crate::kafka_model::{Kafka, SharedKafka, server};
use crate::nemesis::{Fault, Nemesis};
use crate::run::Plan;
use crate::trace::Trace;

/// For how long the cluster has faults in each migration. A verification under a quota takes minutes, and needs
/// the leaders throughout.
const FAULTY: Duration = Duration::from_mins(2);

/// Runs the cluster. Returns a summary in one line, and what was wrong, in whole sentences.
pub fn run(plan: Plan, trace: &Trace) -> (String, Vec<String>) {
    let (mut cluster, mut clients) =
        (Cluster::new(plan.nodes, plan.seed, trace.clone(), None), Clients::new());
    // Some clusters begin with a version that has no links.
    cluster.upgrade();
    cluster.uplink.connect_to(&cluster.network);
    let kafka = SharedKafka::new(Kafka::new(String::new(), plan.seed).into());
    clients.keep(server::serve(kafka.clone(), cluster.network.clone()));
    let operator = clients.spawn(verdicts::run(
        clients.session_in(&mut cluster, "operator".into()),
        kafka.clone(),
        plan.time,
    ));
    let mut nemesis = plan.faults_every.map(|pause| Nemesis::new(plan.seed, pause));
    if let Some(nemesis) = &mut nemesis {
        nemesis.spared.push(Fault::Join);
    }
    let (mut migration, mut faulty_until) = (String::new(), None);
    while !operator.is_finished() {
        clients.run(STEP);
        cluster.step();
        let Some(nemesis) = &mut nemesis else { continue };
        if kafka.lock().prefix != migration {
            (migration, faulty_until) = (kafka.lock().prefix.clone(), Some(cluster.now + FAULTY));
        }
        if faulty_until.take_if(|until| cluster.now >= *until).is_some() {
            nemesis.withdraw(&mut cluster);
        } else if faulty_until.is_some() {
            nemesis.act(&mut cluster);
        }
    }
    let (Tally { equal, not_equal, promoted, refused, source_faults }, result) = clients.result(operator);
    let findings: Vec<String> = result.err().into_iter().chain(cluster.findings.drain(..)).collect();
    let line = format!(
        "seed {}: {}, {equal} of {} verifications equal, {promoted} of {} promotions made, {} faults in {} virtual minutes, trace {:08x}",
        plan.seed,
        if findings.is_empty() { "good" } else { "BAD" },
        equal + not_equal,
        promoted + refused,
        source_faults + nemesis.iter().flat_map(|nemesis| nemesis.caused().values()).sum::<u64>(),
        cluster.now.as_secs() / 60,
        trace.checksum()
    );
    (line, findings)
}
