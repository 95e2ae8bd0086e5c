//! A run of a cluster with an object store, and of its standby. Faults hit both clusters and the store.
//!
//! From time to time the first cluster is lost. The standby is then promoted, and a new cluster becomes its standby. The
//! [workload](crate::clients::archive) checks what restores, standbys and promoted clusters have.
//!
//! With a link, the second cluster copies the first over the Kafka protocol, and is promoted before the first is lost.

use std::sync::atomic::Ordering::Relaxed;

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use crate::clients::Clients;
use crate::clients::archive::Workload;
use crate::cluster::{Cluster, STEP};
use crate::judge::Replicas;
use crate::link::Cuts;
use crate::liveness::{Check, Summary};
use crate::nemesis::{Fault, Nemesis};
use crate::run::{Plan, processor_time};
use crate::store::SharedStore;
use crate::trace::Trace;

/// A cluster with what breaks it.
struct Region {
    cluster: Cluster,
    nemesis: Option<Nemesis>,
}

impl Region {
    fn step(&mut self) {
        self.cluster.step();
        if let Some(nemesis) = &mut self.nemesis {
            // More machines would make the run slower, and the workload moves replicas among four as well.
            if self.cluster.machines.len() > 3 && !nemesis.spared.contains(&Fault::Join) {
                nemesis.spared.push(Fault::Join);
            }
            nemesis.act(&mut self.cluster);
        }
    }

    /// Ends the random faults.
    fn repaired(&mut self) -> &mut Cluster {
        if let Some(nemesis) = &mut self.nemesis {
            nemesis.withdraw(&mut self.cluster);
        }
        self.cluster.network.heal();
        &mut self.cluster
    }

    fn has_had(&self, fault: Fault) -> bool {
        self.nemesis.as_ref().is_some_and(|nemesis| nemesis.caused().contains_key(&fault))
    }

    fn faults(&self) -> u64 {
        self.nemesis.iter().flat_map(|nemesis| nemesis.caused().values()).sum()
    }
}

/// Runs the clusters. Returns a summary in one line, and what was wrong, in whole sentences.
pub fn run(
    plan: Plan,
    trace: &Trace,
    has_link: bool,
    restores_copies: bool,
    has_shares: bool,
) -> (String, Vec<String>) {
    let (began, mut random) = (processor_time(), StdRng::seed_from_u64(plan.seed));
    let store = SharedStore::new(random.next_u64());
    // A restore to a time goes by the clocks of the nodes. So runs in which dates jump restore only the latest state.
    let has_true_clocks = !plan.seed.is_multiple_of(3);
    let mut found = |now| {
        let mut cluster = Cluster::new(plan.nodes, random.next_u64(), trace.clone(), Some(store.clone()));
        cluster.now = now;
        let mut nemesis = plan.faults_every.map(|pause| Nemesis::new(random.next_u64(), pause));
        if let Some(nemesis) = &mut nemesis {
            nemesis.spared.extend(has_true_clocks.then_some(Fault::DateJumps));
            nemesis.begin_at(now);
        }
        Region { cluster, nemesis }
    };
    let mut clients = Clients::new();
    let (mut primary, mut standby) = (found(std::time::Duration::ZERO), found(std::time::Duration::ZERO));
    let mut workload = Workload::new(plan.seed, store.objects.clone(), has_true_clocks, plan.time);
    workload.restores_copies = restores_copies;
    workload.shares = has_shares.then(Default::default);
    let standby_was_full = workload.standby_was_full.clone();
    let (mut findings, mut faults) = (Vec::new(), 0);
    let mut cuts = Cuts::new(StdRng::seed_from_u64(plan.seed));
    loop {
        if has_link {
            primary.cluster.uplink.connect_to(&primary.cluster.network);
            standby.cluster.uplink.connect_to(&primary.cluster.network);
        }
        let source = has_link.then(|| primary.cluster.network.dns());
        let task = clients.archive(
            workload,
            [&primary.cluster.endpoints, &standby.cluster.endpoints],
            source,
            trace,
        );
        while !task.is_finished() {
            clients.run(STEP);
            if let Some(conditions) = plan.faults_every.and_then(|_| store.act(primary.cluster.now)) {
                trace.line(primary.cluster.now, format_args!("{conditions}"));
            }
            if has_link && plan.faults_every.is_some() {
                cuts.act(&primary.cluster, &standby.cluster);
            }
            primary.step();
            standby.step();
            standby_was_full.store(standby.has_had(Fault::DiskIsFull), Relaxed);
        }
        let result;
        (workload, result) = clients.result(task);
        let now = primary.cluster.now;
        let replicas = Replicas::read(&primary.cluster);
        findings.extend(result.err().into_iter().chain(replicas.overgrown_tables()).chain(replicas.findings));
        findings.append(&mut primary.cluster.findings);
        faults += primary.faults();
        if !findings.is_empty() || now >= plan.time {
            break;
        }
        trace.line(now, format_args!("the cluster is lost"));
        primary.cluster.destroy();
        primary = std::mem::replace(&mut standby, found(now));
    }
    let mut liveness = Summary::default();
    if findings.is_empty() {
        // A standby accepts no writes, so only the target of a link takes part.
        let clusters = std::iter::once(primary.repaired()).chain(has_link.then(|| standby.repaired()));
        let mut check = Check::new(&mut clients, clusters.collect(), plan.seed);
        findings.extend(check.run(plan.liveness_rounds).err());
        liveness = check.summary;
        findings.append(&mut primary.cluster.findings);
        let (kind, count) = if has_link && !restores_copies {
            ("comparison", workload.comparisons)
        } else {
            ("restore", workload.restores)
        };
        findings.extend((count == 0).then(|| format!("The run has completed no {kind}.")));
        findings.extend(workload.shares.as_ref().and_then(|notes| notes.lock().counts.missing()));
    }
    findings.append(&mut standby.cluster.findings);
    let (virtually, really) =
        (primary.cluster.now.as_secs_f64(), processor_time().saturating_sub(began).as_secs_f64());
    let checks = completed_checks(&workload, has_link);
    let line = format!(
        "seed {}: {}, {checks}, {} promotions, {} faults and {liveness} in {:.0} virtual minutes, {:.0} times as fast as the clock, trace {:08x}",
        plan.seed,
        if findings.is_empty() { "good" } else { "BAD" },
        workload.promotions,
        faults + standby.faults() + store.faults() + workload.lost_objects + cuts.caused,
        virtually / 60.0,
        virtually / really,
        trace.checksum()
    );
    (line, findings)
}

fn completed_checks(workload: &Workload, has_link: bool) -> String {
    let checks = if workload.restores_copies {
        let Workload { comparisons, restores, resumed_copies, tiered_copies, .. } = workload;
        format!(
            "{comparisons} comparisons, {tiered_copies} tiered and {resumed_copies} resumed copies, {restores} restores"
        )
    } else if has_link {
        format!("{} comparisons, {} topics copied again", workload.comparisons, workload.copied_again)
    } else {
        format!("{} restores", workload.restores)
    };
    match &workload.shares {
        Some(notes) => format!("{}, {checks}", notes.lock().counts),
        None => checks,
    }
}
