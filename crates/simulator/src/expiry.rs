//! A run that checks the time limits of slow topics, with [these clients](crate::clients::expiry).
//!
//! Faults and calm alternate. In the end the cluster is idle, and the bytes of the expired records must leave
//! all disks and the object store in time. With `--clocks`, one [clock](crate::clocks) is wrong most of the time.

use std::collections::BTreeSet;
use std::time::Duration;

use chronik_archive::schedule::Schedule;
use chronik_wal::disk::Disk;

use crate::clients::clocks::{self as clock_clients, SharedNotes};
use crate::clients::expiry::{self, Due, KINDS, MARK, SharedModel};
use crate::clients::{Clients, patient};
use crate::clocks;
use crate::cluster::{Cluster, ERASE_WITHIN, STEP};
use crate::nemesis::{Fault, Nemesis};
use crate::run::Plan;
use crate::store::{KEEP_DELETED, SharedStore};
use crate::system::date_ms;
use crate::trace::Trace;

const FAULTY: Duration = Duration::from_secs(40);
/// Shorter than the retention time, so that an age that restarts with the node is found.
const CALM: Duration = Duration::from_secs(100);
const PATIENCE: Duration = Duration::from_mins(5);
/// How often a condition is checked.
const POLL: Duration = Duration::from_mins(1);
/// How long the cluster is idle before and after days are skipped: requests end, and the nodes agree on the date.
const IDLE: Duration = Duration::from_secs(5);
/// The bounds assume a majority of true clocks, and exempt the files that are set aside because of corruption.
const SPARED: [Fault; 4] = [Fault::DateJumps, Fault::DiskRots, Fault::DiskFails, Fault::Join];

struct Run {
    cluster: Cluster,
    clients: Clients,
    store: SharedStore,
    model: SharedModel,
    /// Present in a run with wrong clocks.
    clock_notes: Option<SharedNotes>,
}

/// Runs the cluster. Returns a summary in one line, and what was wrong, in whole sentences.
pub fn run(plan: Plan, trace: &Trace, has_wrong_clocks: bool) -> (String, Vec<String>) {
    let store = SharedStore::new(plan.seed);
    // The fourth node has the read replicas.
    let cluster = Cluster::new(plan.nodes.max(4), plan.seed, trace.clone(), Some(store.clone()));
    let clock_notes = has_wrong_clocks.then(SharedNotes::default);
    let mut run = Run { cluster, clients: Clients::new(), store, model: SharedModel::default(), clock_notes };
    if let Some(notes) = run.clock_notes.clone() {
        clocks::configure(&mut run.cluster);
        let session = run.clients.session_in(&mut run.cluster, "deleter".into());
        run.clients.keep(clock_clients::write(session, run.model.clone(), notes));
    }
    for kind in KINDS {
        let mut session = |role| run.clients.session_in(&mut run.cluster, format!("{kind:?}-{role}"));
        run.clients.keep(expiry::write(session("writer"), kind, run.model.clone()));
        run.clients.keep(expiry::watch(session("reader"), kind, run.model.clone()));
    }
    let mut nemesis = plan.faults_every.map(|pause| Nemesis::new(plan.seed, pause));
    if let Some(nemesis) = &mut nemesis {
        nemesis.spared.extend(SPARED);
        // A disk that runs low ends the time in which topics can be undeleted.
        nemesis.spared.extend(has_wrong_clocks.then_some(Fault::DiskIsFull));
    }
    let result = run.alternate(plan.time, nemesis.as_mut()).and_then(|()| run.check_erasure());
    let findings: Vec<String> = result.err().into_iter().chain(run.cluster.findings.drain(..)).collect();
    let line = format!(
        "seed {}: {}, {} expired records and {} faults in {} virtual minutes, trace {:08x}",
        plan.seed,
        if findings.is_empty() { "good" } else { "BAD" },
        run.model.lock().records.values().filter(|record| record.is_gone).count(),
        nemesis.iter().flat_map(|nemesis| nemesis.caused().values()).sum::<u64>(),
        run.cluster.now.as_secs() / 60,
        trace.checksum()
    );
    (line, findings)
}

impl Run {
    fn pass(&mut self, time: Duration, mut nemesis: Option<&mut Nemesis>) -> Result<(), String> {
        let end = self.cluster.now + time;
        while self.cluster.now < end {
            self.clients.run(STEP);
            self.cluster.step();
            if let Some(nemesis) = &mut nemesis {
                nemesis.act(&mut self.cluster);
                clocks::correct_if_undecidable(&mut self.cluster);
            }
        }
        self.model.lock().finding.take().map_or(Ok(()), Err)
    }

    fn complete<T: Send + 'static>(
        &mut self,
        client: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, String> {
        let task = self.clients.spawn(client);
        while !task.is_finished() {
            self.pass(STEP, None)?;
        }
        Ok(self.clients.result(task))
    }

    fn alternate(&mut self, until: Duration, mut nemesis: Option<&mut Nemesis>) -> Result<(), String> {
        for round in 0.. {
            self.model.lock().calm_since_ms.get_or_insert_with(date_ms);
            match self.clock_notes.clone() {
                Some(notes) => self.pass_with_wrong_clock(round, notes)?,
                None => self.pass(CALM, None)?,
            }
            if self.cluster.now >= until {
                break;
            }
            let Some(nemesis) = nemesis.as_deref_mut() else { continue };
            clocks::restart_wrong_node(&mut self.cluster);
            self.model.lock().calm_since_ms = None;
            self.pass(FAULTY, Some(nemesis))?;
            nemesis.withdraw(&mut self.cluster);
            let session = self.clients.session_in(&mut self.cluster, "patient".into());
            if let Some(finding) = self.complete(patient::run(session, PATIENCE))?.pop() {
                return Err(finding);
            }
        }
        match &self.clock_notes {
            Some(notes) if notes.lock().expired.contains(&0) => {
                Err("No deleted topic or no committed offset has expired. The run may be too short.".into())
            }
            _ => Ok(()),
        }
    }

    /// A time without faults, in which a clock becomes wrong. Every other round begins with idle days.
    fn pass_with_wrong_clock(&mut self, round: u64, notes: SharedNotes) -> Result<(), String> {
        clocks::correct(&mut self.cluster);
        self.pass(IDLE, None)?;
        clocks::set_one_wrong(&mut self.cluster);
        if round % 2 == 1 {
            self.model.lock().is_idle = true;
            self.pass(IDLE, None)?;
            clocks::skip_days(&mut self.cluster);
            self.model.lock().calm_since_ms = Some(date_ms());
            self.pass(IDLE, None)?;
            self.model.lock().is_idle = false;
        }
        self.pass(CALM, None)?;
        let mut session = |name: &str| self.clients.session_in(&mut self.cluster, name.into());
        let (auditor, payer) = (session("auditor"), session("payer"));
        self.complete(clock_clients::audit(auditor, notes))??;
        self.complete(clock_clients::check_retry(payer))?
    }

    fn check_erasure(&mut self) -> Result<(), String> {
        let session = self.clients.session_in(&mut self.cluster, "filler".into());
        self.clients.keep(expiry::fill(session, self.model.clone()));
        self.pass(CALM, None)?;
        self.model.lock().stops_writing = true;
        self.wait_until_gone("the log", self.cluster.now + PATIENCE, |run| {
            Ok(run
                .model
                .lock()
                .records
                .iter()
                .filter(|(_, record)| !record.is_gone)
                .map(|(id, _)| *id)
                .collect())
        })?;
        self.clients.stop();
        let has_expired = |kind| self.model.lock().records.values().any(|it| it.kind == kind && it.is_gone);
        if let Some(kind) = KINDS.into_iter().find(|kind| !has_expired(*kind)) {
            return Err(format!("No record of the topic {kind:?} has expired."));
        }
        let deleted = self.cluster.now;
        self.wait_until_gone("a WAL", deleted + ERASE_WITHIN, |run| Ok(run.ids_on_disks()))?;
        let in_archive = KEEP_DELETED + 2 * Schedule::of(KEEP_DELETED).daily;
        self.wait_until_gone("the archive", deleted + in_archive, Self::ids_in_store)
    }

    /// Waits until `find` returns no record that is due.
    fn wait_until_gone(
        &mut self,
        place: &str,
        deadline: Duration,
        find: impl Fn(&mut Self) -> Result<BTreeSet<u64>, String>,
    ) -> Result<(), String> {
        loop {
            self.pass(POLL, None)?;
            let (ids, model) = (find(self)?, self.model.lock());
            match ids.iter().filter_map(|id| model.records.get(id)).find(|record| record.due != Due::Never) {
                None if ids.is_empty() => {
                    return Err(format!("The records that stay are not found in {place}."));
                }
                None => return Ok(()),
                Some(record) if self.cluster.now >= deadline => {
                    return Err(format!("{record:?} is still in {place}."));
                }
                Some(_) => {}
            }
        }
    }

    fn ids_on_disks(&self) -> BTreeSet<u64> {
        let mut ids = BTreeSet::new();
        for machine in self.cluster.machines.values() {
            let (disk, mut paths) = (machine.disk(), vec![machine.config().data_dir.clone()]);
            while let Some(path) = paths.pop() {
                if disk.metadata(&path).is_ok_and(|found| found.is_dir) {
                    paths.extend(
                        disk.list(&path).expect("the disk is sound").iter().map(|name| path.join(name)),
                    );
                } else {
                    ids.extend(ids_in(
                        &disk.read_file(&path).expect("the disk is sound").unwrap_or_default(),
                    ));
                }
            }
        }
        ids
    }

    fn ids_in_store(&mut self) -> Result<BTreeSet<u64>, String> {
        let store = self.store.objects.clone();
        self.complete(async move {
            let mut ids = BTreeSet::new();
            for object in store.list("").await.expect("the store is in memory") {
                ids.extend(ids_in(&store.read_all(&object.name).await.unwrap_or_default()));
            }
            ids
        })
    }
}

fn ids_in(bytes: &[u8]) -> impl Iterator<Item = u64> {
    let marked = bytes.windows(2 * MARK.len()).filter(|window| window.ends_with(MARK));
    marked.filter_map(|window| window.first_chunk().copied().map(u64::from_be_bytes))
}
