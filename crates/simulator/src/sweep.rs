//! Damages each kind of file of one node in each way, while that node and one other have the only copies of some records.
//!
//! Every case begins with the same three disks:
//!
//! 1. The *lagging* node stays down. The *victim* and the *witness* start, and acknowledge more records.
//! 2. A file of the victim is damaged, while it is stopped or while it runs.
//! 3. The witness is killed. The victim starts again with the lagging node: together they are a majority.
//! 4. The witness returns. Every replica must then serve exactly the acknowledged records, the share groups must have
//!    kept their progress, and the cluster must become healthy. Only a node that refuses to start gets an empty disk.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use chronik_wal::disk::{Disk, MemoryDisk};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;

use crate::clients::archive::{SweepData, Workload};
use crate::clients::{Clients, Session, patient};
use crate::cluster::{Cluster, STEP};
use crate::damage::{DATA_DIR, Damage, Region, WAL_DIR, files, read_wal, segments, wal_files};
use crate::machine::Machine;
use crate::network::MachineId;
use crate::run::Plan;
use crate::trace::Trace;

const WITNESS: MachineId = 1;
const VICTIM: MachineId = 2;
const LAGGING: MachineId = 3;
/// How long a running node has to notice the damage, and how long two nodes have to elect leaders.
const PAUSE: Duration = Duration::from_secs(6);
const HEALS_WITHIN: Duration = Duration::from_mins(5);
/// The number of writes within which a node begins a new WAL file.
const MAX_WRITES_PER_FILE: usize = 500;

/// A kind of file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    /// The largest sealed WAL file. It has live records, and compacted ones.
    SealedFile,
    /// A replica's state in a sealed WAL file, to which the newest checkpoint refers.
    State,
    NewestFile,
    PreparedFile,
    PlainSegment,
    CompactedSegment,
    /// A file of the data directory.
    Named(&'static str),
    /// The data directory, which is restored from a snapshot.
    Snapshot,
}

#[derive(Clone, Copy, Debug)]
struct Case {
    target: Target,
    damage: Damage,
    is_running: bool,
}

fn cases() -> Vec<Case> {
    use Target::{CompactedSegment, Named, NewestFile, PlainSegment, PreparedFile, SealedFile, Snapshot};
    let logs =
        [SealedFile, NewestFile, PlainSegment, CompactedSegment].map(|it| (it, Damage::all(&Region::ALL)));
    let names = [
        "wal/MANIFEST",
        "wal/TAIL",
        "wal/SUMMARIES",
        "identity.json",
        "directory.json",
        "peers.json",
        "cleaning.json",
        "scrub.json",
        "admin.key",
    ];
    let others = names
        .map(Named)
        .into_iter()
        .chain([PreparedFile, Target::State])
        .map(|it| (it, Damage::all(&[Region::Middle])));
    let mut cases = Vec::new();
    for (target, damages) in logs.into_iter().chain(others).chain([(Snapshot, vec![Damage::OlderCopy])]) {
        for damage in damages {
            cases.extend([false, true].map(|is_running| Case { target, damage, is_running }));
        }
    }
    cases
}

impl Case {
    /// Whether the damage must be reported. The other files, and other parts of these, are replaced or never read again.
    fn must_be_reported(self) -> bool {
        let is_cut = matches!(self.damage, Damage::Removed | Damage::Shortened(_));
        match self.target {
            Target::Snapshot => true,
            Target::SealedFile | Target::NewestFile | Target::PlainSegment | Target::CompactedSegment => {
                let is_last_frame = self.damage == Damage::Shortened(Region::Trailer);
                is_cut && !(self.target == Target::NewestFile && is_last_frame)
            }
            Target::Named("identity.json") => self.damage != Damage::OlderCopy,
            // A running node may store the state again before it needs the damaged one.
            Target::State => !self.is_running && self.damage != Damage::OlderCopy,
            Target::Named(_) | Target::PreparedFile => false,
        }
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:?}, {:?}, {}",
            self.target,
            self.damage,
            if self.is_running { "running" } else { "stopped" }
        )
    }
}

/// The warnings and errors of all nodes.
#[derive(Default)]
struct Log(Mutex<Vec<u8>>);

impl std::io::Write for &Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// What all cases begin with.
struct Base {
    data: SweepData,
    disks: [MemoryDisk; 3],
    /// The victim's disk before the lagging node stopped.
    snapshot: MemoryDisk,
}

struct Sweep {
    cluster: Cluster,
    clients: Clients,
    log: Arc<Log>,
    random: StdRng,
}

/// Runs the cases in random order until the time of the plan is over. Returns a summary, and what was wrong.
pub fn run(plan: Plan, trace: &Trace) -> (String, Vec<String>) {
    let log = Arc::new(Log::default());
    let warnings = tracing_subscriber::fmt::layer().with_ansi(false).with_writer(log.clone());
    let warnings = warnings.with_filter(Targets::new().with_target("chronik", tracing::Level::WARN));
    let subscriber = tracing_subscriber::registry().with(warnings).with(crate::errors::layer());
    let _capture = tracing::subscriber::set_default(subscriber);
    let mut cluster = Cluster::new(3, plan.seed, trace.clone(), None);
    cluster.machines.values_mut().for_each(|machine| machine.reinstall(chronik_metadata::LEVELS.newest));
    let mut sweep = Sweep { cluster, clients: Clients::new(), log, random: StdRng::seed_from_u64(plan.seed) };
    let base = match sweep.prepare(plan.seed) {
        Ok(base) => base,
        Err(wrong) => return (format!("seed {}: BAD", plan.seed), vec![wrong]),
    };
    let mut cases = cases();
    cases.shuffle(&mut sweep.random);
    let (total, end) = (cases.len(), sweep.cluster.now + plan.time);
    let (mut findings, mut reported, mut unnoticed, mut unchanged) = (Vec::new(), 0, Vec::new(), 0);
    for case in cases {
        if sweep.cluster.now >= end {
            break;
        }
        trace.line(sweep.cluster.now, format_args!("case: {case}"));
        match sweep.run(&base, case) {
            Ok(None) => unchanged += 1,
            Ok(Some(true)) => reported += 1,
            Ok(Some(false)) if case.must_be_reported() => {
                findings.push(format!("{case}: Nothing was reported."));
            }
            Ok(Some(false)) => unnoticed.push(format!("\n  {case}")),
            Err(wrong) => findings.push(format!("{case}: {wrong}")),
        }
        sweep.take_log();
    }
    findings.append(&mut sweep.cluster.findings);
    unnoticed.sort();
    let summary = format!(
        "seed {}: {}, of {total} cases {reported} were reported, {} were harmless and unnoticed, and {unchanged} changed no \
         byte; trace {:08x}{}",
        plan.seed,
        if findings.is_empty() { "good" } else { "BAD" },
        unnoticed.len(),
        trace.checksum(),
        unnoticed.concat()
    );
    (summary, findings)
}

impl Sweep {
    fn prepare(&mut self, seed: u64) -> Result<Base, String> {
        let data = self.with_client(Workload::for_sweep(seed), Workload::fill)?;
        let snapshot = self.machine(VICTIM).disk();
        let data = self.with_client(data, Workload::write_each_kind)?;
        self.stop(LAGGING, true);
        let data = self.with_client(data, Workload::write_each_kind)?;
        self.stop(VICTIM, true);
        self.stop(WITNESS, true);
        Ok(Base {
            data: data.into(),
            disks: [WITNESS, VICTIM, LAGGING].map(|id| self.machine(id).disk()),
            snapshot,
        })
    }

    /// Returns whether the damage was reported; `None` if it would change no byte.
    fn run(&mut self, base: &Base, case: Case) -> Result<Option<bool>, String> {
        for (id, disk) in [WITNESS, VICTIM, LAGGING].into_iter().zip(&base.disks) {
            self.machine(id).insert_disk(disk.kill());
        }
        self.machine(VICTIM).checkpoint_state_bytes = (case.target == Target::State).then_some(0);
        self.machine(WITNESS).start();
        self.machine(VICTIM).start();
        let data = self.with_client(base.data.workload(), Workload::write_each_kind)?;
        let earlier = [self.machine(VICTIM).disk(), base.snapshot.kill()];
        let mut data = self.with_client(data, Workload::write_each_kind)?;
        for _ in 0..MAX_WRITES_PER_FILE {
            if case.target != Target::State || referenced_state(&self.machine(VICTIM).disk()).is_some() {
                break;
            }
            data = self.with_client(data, Workload::write_plain)?;
        }
        // A graceful stop stores the outdated states in the newest file.
        let is_graceful = self.random.random::<bool>() && case.target != Target::State;
        if !case.is_running {
            self.stop(VICTIM, is_graceful);
        }
        self.take_log();
        let Some(evidence) = self.damage(base, case, &earlier)? else { return Ok(None) };
        if case.is_running && case.target != Target::Snapshot {
            data = self.with_client(data, Workload::write_plain)?;
            self.wait(PAUSE);
            self.stop(VICTIM, is_graceful);
        }
        // The witness alone knows that a recent snapshot is outdated.
        let is_witnessed = case.is_running && case.target == Target::Snapshot;
        if !is_witnessed {
            self.stop(WITNESS, false);
            self.machine(LAGGING).start();
        }
        self.machine(VICTIM).start();
        self.wait(PAUSE);
        self.machine(WITNESS).start();
        self.machine(LAGGING).start();
        self.with_client(data, Workload::verify_every_replica)?;
        let session = self.clients.session_in(&mut self.cluster, "operator".into());
        let findings = self.complete(patient::run(session, HEALS_WITHIN));
        if !findings.is_empty() {
            return Err(findings.join(" "));
        }
        let has_refused_to_start = self.machine(VICTIM).has_sound_disk();
        Ok(Some(has_refused_to_start || self.take_log().contains(&evidence)))
    }

    /// Returns the text by which a report of the damage is recognised.
    fn damage(
        &mut self,
        base: &Base,
        case: Case,
        earlier: &[MemoryDisk; 2],
    ) -> Result<Option<String>, String> {
        let victim = self.machine(VICTIM);
        if case.target == Target::Snapshot {
            victim.insert_disk(earlier[usize::from(!case.is_running)].kill());
            victim.disk_to_damage();
            return Ok(Some("has lost acknowledged writes".to_owned()));
        }
        let disk = victim.disk_to_damage();
        let path = locate(&disk, case.target, &base.data).ok_or("The node has no such file.")?;
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let state = (case.target == Target::State).then(|| referenced_state(&disk)).flatten();
        let damage = state.map_or(case.damage, |(_, offset)| case.damage.at(offset));
        Ok(damage.apply(&disk, &path, earlier).map(|()| name))
    }

    fn machine(&mut self, id: MachineId) -> &mut Machine {
        self.cluster.machines.get_mut(&id).expect("the cluster has three machines")
    }

    fn stop(&mut self, id: MachineId, is_graceful: bool) {
        if is_graceful && self.machine(id).endpoint().is_some() {
            self.machine(id).stop();
            while self.machine(id).is_up() {
                self.wait(STEP);
            }
        }
        self.machine(id).kill();
        self.wait(STEP);
    }

    fn wait(&mut self, time: Duration) {
        let end = self.cluster.now + time;
        while self.cluster.now < end {
            self.clients.run(STEP);
            self.cluster.step();
        }
    }

    fn complete<T: Send + 'static>(&mut self, client: impl Future<Output = T> + Send + 'static) -> T {
        let task = self.clients.spawn(client);
        while !task.is_finished() {
            self.wait(STEP);
        }
        self.clients.result(task)
    }

    fn with_client<F>(
        &mut self,
        workload: Workload,
        work: fn(Workload, Session) -> F,
    ) -> Result<Workload, String>
    where
        F: Future<Output = Result<Workload, String>> + Send + 'static,
    {
        let session = self.clients.session_in(&mut self.cluster, "client".into());
        self.complete(work(workload, session))
    }

    /// Returns what was logged since the last call, and copies it to the trace.
    fn take_log(&mut self) -> String {
        let text = String::from_utf8_lossy(&std::mem::take(&mut *self.log.0.lock())).into_owned();
        self.cluster.trace.line(self.cluster.now, format_args!("{text}"));
        text
    }
}

/// The file and the offset of the newest state that a start would read from a sealed file.
fn referenced_state(disk: &MemoryDisk) -> Option<(PathBuf, u64)> {
    let (wal, newest) = (read_wal(disk).ok()?.0, wal_files(disk).pop()?);
    let states = wal.groups().into_iter().filter_map(|id| wal.group(id).state_location());
    states.filter(|(file, _)| *file != newest).max()
}

fn locate(disk: &MemoryDisk, target: Target, data: &SweepData) -> Option<PathBuf> {
    let size = |path: &PathBuf| disk.metadata(path).map_or(0, |file| file.size);
    let segment = |group: u64| {
        let is_of_group = |path: &PathBuf| path.to_string_lossy().contains(&format!("/{group:016x}-"));
        segments(disk).into_iter().rfind(is_of_group)
    };
    let mut wal = wal_files(disk);
    match target {
        Target::SealedFile => wal.pop().and_then(|_| wal.into_iter().max_by_key(size)),
        Target::State => referenced_state(disk).map(|(file, _)| file),
        Target::NewestFile => wal.pop(),
        Target::PreparedFile => files(disk, Path::new(WAL_DIR), ".wal.new").pop(),
        Target::PlainSegment => segment(data.plain_group),
        Target::CompactedSegment => segment(data.compacted_group),
        Target::Named(name) => Some(Path::new(DATA_DIR).join(name)).filter(|path| size(path) > 0),
        Target::Snapshot => None,
    }
}
