//! A run of one cluster with [share consumers](crate::clients::shares) and an object store. In every third seed the
//! nodes begin without share groups, and are upgraded one by one. The run of a job queue has neither store nor upgrade.

use std::time::Duration;

use chronik_metadata::{LEVELS, SHARE_GROUPS_LEVEL};

use crate::clients::Clients;
use crate::clients::archive::Workload;
use crate::clients::shares::SharedNotes;
use crate::cluster::{Cluster, STEP};
use crate::judge::Replicas;
use crate::nemesis::Nemesis;
use crate::run::Plan;
use crate::store::SharedStore;
use crate::trace::Trace;

const UPGRADE_INTERVAL: Duration = Duration::from_secs(15);

/// Runs the cluster. Returns a summary in one line, and what was wrong, in whole sentences.
pub fn run(plan: Plan, trace: &Trace, is_job_queue: bool) -> (String, Vec<String>) {
    let store = SharedStore::new(plan.seed);
    let mut cluster =
        Cluster::new(plan.nodes, plan.seed, trace.clone(), (!is_job_queue).then(|| store.clone()));
    if is_job_queue {
        // The run would otherwise be spent waiting for the feature level.
        cluster.machines.values_mut().for_each(|machine| machine.reinstall(LEVELS.newest));
    } else if plan.seed.is_multiple_of(3) {
        cluster.machines.values_mut().for_each(|machine| machine.reinstall(SHARE_GROUPS_LEVEL - 1));
    }
    let mut nemesis = plan.faults_every.map(|pause| Nemesis::new(plan.seed, pause));
    let (mut clients, notes) = (Clients::new(), SharedNotes::default());
    let mut workload = Workload::new(plan.seed, store.objects.clone(), true, plan.time);
    workload.shares = Some(notes.clone());
    let mut session = clients.session_in(&mut cluster, "producer".into());
    let shared = notes.clone();
    let task = clients.spawn(async move {
        if is_job_queue {
            workload.run_jobs(&mut session, &shared).await.map(Some)
        } else {
            workload.run_alone(&mut session).await.map(|()| None)
        }
    });
    while !task.is_finished() {
        clients.run(STEP);
        cluster.step();
        if let Some(nemesis) = &mut nemesis {
            nemesis.act(&mut cluster);
            if !is_job_queue && let Some(conditions) = store.act(cluster.now) {
                trace.line(cluster.now, format_args!("{conditions}"));
            }
        }
        for machine in cluster.machines.values_mut() {
            if cluster.now >= UPGRADE_INTERVAL * machine.id as u32 && machine.is_up() && machine.upgrade() {
                machine.kill();
                machine.start();
            }
        }
    }
    let counts = notes.lock().counts;
    let (jobs, mut findings) = match clients.result(task) {
        // The job queue's runs are short, and its operator may skip all jobs that would reach the limit.
        Ok(Some(jobs)) => (format!(", {jobs}"), Vec::new()),
        result => (String::new(), Vec::from_iter(result.err().or_else(|| counts.missing()))),
    };
    findings.extend(Replicas::read(&cluster).findings);
    findings.append(&mut cluster.findings);
    let line = format!(
        "seed {}: {}, {counts}{jobs}, {} faults in {} virtual minutes, trace {:08x}",
        plan.seed,
        if findings.is_empty() { "good" } else { "BAD" },
        nemesis.iter().flat_map(|nemesis| nemesis.caused().values()).sum::<u64>() + store.faults(),
        cluster.now.as_secs() / 60,
        trace.checksum()
    );
    (line, findings)
}
