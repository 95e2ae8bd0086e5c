//! Background work for the writer: preallocates the next file, so that a rotation finds it ready,
//! monitors free disk space, and runs the [audit](super::audit) of the WAL's volume. It also starts the
//! [probes](super::volumes::probe) of the segment volume.
//!
//! The next file is the main part of the reserve ([`disk_pressure`](super::disk_pressure)): its blocks are
//! allocated, so that no other process can take them. It stays on disk when the WAL is closed, and the next
//! start uses it, however full the disk is by then.
//!
//! Must never: leave behind a file whose blocks could not be allocated.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use chronik_util::invariant;

use super::audit::Audit;
use super::disk::Disk;
use super::disk_pressure::{free, is_out_of_space};
use super::file::{WalFile, file_name, parse_name};
use super::volumes::probe::Probes;
use super::{DiskSpaceLevel, Options, Shared, Threads, VolumeKind};

/// How often the free space of the disk is checked, and how often the next file is tried again if there was
/// no space for it.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// While the disk is low on space, the reclaimer is triggered after this many checks, because what blocked it
/// may be gone.
const RECLAIM: u32 = 10;
/// If the disk has little free space, a file may be smaller than configured, by up to this factor.
pub const SMALLEST: u64 = 16;

/// The writer's handle to the background work. Dropping it ends the work; a prepared file stays for the next start.
pub struct Preallocator {
    wanted: Option<Sender<u64>>,
    prepared: Receiver<io::Result<WalFile>>,
    /// Whether there was no space for the file that is wanted.
    lacks_space: Arc<AtomicBool>,
    work: Work,
}

/// Where the work runs.
enum Work {
    /// A thread.
    Thread(Option<JoinHandle<()>>),
    /// The thread that does the writer's work.
    Manual(Box<Worker>),
}

/// Name of a file that is not in use yet.
pub fn prepared_path(dir: &Path, seq: u64) -> PathBuf {
    dir.join(file_name(seq) + ".new")
}

/// Gives a prepared file its final name, durably.
pub fn adopt(disk: &dyn Disk, dir: &Path, mut file: WalFile) -> io::Result<Arc<WalFile>> {
    let path = dir.join(file_name(file.seq));
    invariant!(
        file.path == prepared_path(dir, file.seq),
        "WAL file {} was prepared as {}",
        file.seq,
        file.path.display()
    );
    disk.rename(&file.path, &path)?;
    disk.sync_dir(dir)?;
    file.path = path;
    Ok(Arc::new(file))
}

/// The files in `dir` that were prepared and never used.
fn unused(disk: &dyn Disk, dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut names = disk.list(dir)?;
    names.retain(|name| name.strip_suffix(".new").and_then(parse_name).is_some());
    Ok(names.iter().map(|name| dir.join(name)).collect())
}

/// Creates file `seq` in the configured size, or smaller if the disk has little free space. Reuses the blocks
/// of a file that was prepared and never used.
pub fn make(options: &Options, dir: &Path, seq: u64, version: u32) -> io::Result<WalFile> {
    let (disk, size) = (&options.disk, options.clamped_file_size());
    let path = prepared_path(dir, seq);
    let mut unused = unused(&**disk, dir)?.into_iter();
    if let Some(spare) = unused.next() {
        disk.rename(&spare, &path)?;
    }
    unused.try_for_each(|spare| disk.remove_file(&spare))?;
    let spare = disk.metadata(&path).map_or(0, |spare| spare.size);
    let mut wanted = size;
    loop {
        // Check first: some file systems allocate all that they have before they report that it is too little.
        let free = free(&**disk, dir).unwrap_or(u64::MAX).saturating_add(spare);
        let create = || WalFile::create(disk, &path, seq, version, wanted, (options.salt)());
        match if wanted <= free { create() } else { Err(io::ErrorKind::StorageFull.into()) } {
            Err(error) if is_out_of_space(&error) && wanted > size / SMALLEST => wanted /= 2,
            made => return made,
        }
    }
}

impl Preallocator {
    /// Starts the background work for the WAL in `dir`.
    pub fn start(dir: &Path, shared: Arc<Shared>) -> io::Result<Self> {
        // One file at a time: the channels hold no more.
        let (wanted, orders) = mpsc::channel();
        let (results, prepared) = mpsc::channel();
        let lacks_space = Arc::new(AtomicBool::new(false));
        let manual_steps = shared.options.threads == Threads::None;
        let (dir, allocation_failed) = (dir.to_path_buf(), lacks_space.clone());
        let mut worker = Worker {
            probes: Probes::start(&shared)?,
            dir,
            shared,
            orders,
            results,
            lacks_space: allocation_failed,
            wanted: None,
            next: 0,
            looks: 0,
            audit: Audit::new(VolumeKind::Wal),
        };
        let work = if manual_steps {
            Work::Manual(Box::new(worker))
        } else {
            let work = move || while worker.step(CHECK_INTERVAL) {};
            Work::Thread(Some(thread::Builder::new().name("wal-janitor".into()).spawn(work)?))
        };
        Ok(Self { wanted: Some(wanted), prepared, lacks_space, work })
    }

    /// Requests file `seq`, to be taken later.
    pub fn prepare(&self, seq: u64) {
        if let Some(wanted) = &self.wanted {
            let _ = wanted.send(seq);
        }
    }

    /// Does a step of the work, unless it has a thread. Returns how long to wait for the result.
    pub fn step(&mut self) -> Duration {
        match &mut self.work {
            Work::Thread(_) => CHECK_INTERVAL,
            Work::Manual(worker) => {
                worker.step(Duration::ZERO);
                Duration::ZERO
            }
        }
    }

    /// Returns the file that [`prepare`](Self::prepare) has requested. Waits until it exists, and so until
    /// the disk has space for it. `None` if the WAL is closed before that.
    pub fn take(&mut self, shared: &Shared) -> io::Result<Option<WalFile>> {
        loop {
            let time = self.step();
            match self.prepared.recv_timeout(time) {
                Ok(made) => return made.map(Some),
                Err(RecvTimeoutError::Timeout) => {
                    if self.lacks_space.load(Relaxed) && shared.queue.is_closing() {
                        return Ok(None);
                    }
                    if time.is_zero() {
                        shared.options.clock.sleep(CHECK_INTERVAL);
                    }
                }
                Err(RecvTimeoutError::Disconnected) => {
                    return Err(io::Error::other("the WAL's background thread has ended"));
                }
            }
        }
    }
}

/// The state of the background work.
struct Worker {
    dir: PathBuf,
    shared: Arc<Shared>,
    orders: Receiver<u64>,
    results: Sender<io::Result<WalFile>>,
    lacks_space: Arc<AtomicBool>,
    /// The file that is to be made.
    wanted: Option<u64>,
    /// The number of bytes that are allocated for the next file.
    next: u64,
    /// The number of checks since the reclaimer was last asked to run.
    looks: u32,
    audit: Audit,
    probes: Option<Probes>,
}

impl Worker {
    /// Waits for a request, at most for `time`. Creates the file that is wanted if there is space for it, and
    /// checks the free space. Returns false when the [`Preallocator`] is gone.
    fn step(&mut self, time: Duration) -> bool {
        match self.orders.recv_timeout(time) {
            Ok(seq) => (self.wanted, self.next) = (Some(seq), 0),
            Err(RecvTimeoutError::Timeout) => self.looks += 1,
            Err(RecvTimeoutError::Disconnected) => return false,
        }
        let made = self.wanted.and_then(|seq| self.make(seq));
        // Update the gauge before the writer can take the file: from then on it is no longer the next file.
        let gauge = &self.shared.gauge;
        gauge.look(&*self.shared.options.disk, &self.dir, self.next, self.lacks_space.load(Relaxed));
        if let Some(made) = made {
            self.wanted = None;
            let _ = self.results.send(made);
        }
        if self.looks >= RECLAIM && gauge.room() != DiskSpaceLevel::Ample {
            self.looks = 0;
            self.shared.reclaim.want();
        }
        self.audit.step(&self.shared);
        if let Some(probes) = &mut self.probes {
            probes.step();
        }
        true
    }

    /// Creates file `seq`; `None` if there is no space for it.
    fn make(&mut self, seq: u64) -> Option<io::Result<WalFile>> {
        if self.shared.fail_if_unmounted() {
            return Some(Err(io::ErrorKind::NotFound.into()));
        }
        let made = make(&self.shared.options, &self.dir, seq, self.shared.states.file_version());
        let lacks_space = made.as_ref().is_err_and(is_out_of_space);
        self.lacks_space.store(lacks_space, Relaxed);
        self.next = made.as_ref().map_or(0, WalFile::len);
        (!lacks_space).then_some(made)
    }
}

impl Drop for Preallocator {
    fn drop(&mut self) {
        self.wanted = None;
        if let Work::Thread(thread) = &mut self.work
            && let Some(thread) = thread.take()
        {
            let _ = thread.join();
        }
    }
}
