//! Opens a WAL in two steps, so that a node can reject a directory and leave it as it was.
//!
//! Must never: change a file before [`Wal::begin`]. The directory may be a copy that the operator has yet to complete.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use parking_lot::{Mutex, RwLock};

use super::budget::Budget;
use super::consume::Consumers;
use super::corrupt_entries::CorruptEntries;
use super::disk_pressure::{self, Gauge, is_out_of_space};
use super::group::Group;
use super::head::Directories;
use super::manifest::loss::{self, Loss};
use super::manifest::summaries::Summaries;
use super::queue::Queue;
use super::read_ahead::ReadAhead;
use super::reclaim::Reclaimer;
use super::recover::{Leftovers, recover};
use super::relocate::Claims;
use super::slots::SlotCache;
use super::states::States;
use super::stats::Counters;
use super::threads::Inner;
use super::trigger::Trigger;
use super::volumes::{self, GuardedDisk, SegmentDir, SegmentVolume};
use super::writer::{FirstFile, Writer};
use super::{Options, Recovered, Shared, Wal, WalError, full_disk, lock, manifest, preallocator, sealing};

/// The changes that precede the first write. Most fields are those of [`Image`](crate::recover::Image).
pub struct Preparation {
    is_unclaimed: bool,
    loss: Option<LossChange>,
    /// Whether files may be deleted before the next checkpoint, which would record damage.
    is_undamaged: bool,
    leftovers: Leftovers,
    tail: Option<(u64, u64)>,
    next_seq: u64,
    summaries: Summaries,
    unreadable: Vec<PathBuf>,
}

/// A change of the file that records [lost writes](loss).
#[derive(Clone, Copy, PartialEq, Eq)]
enum LossChange {
    Record,
    Clear,
}

impl Wal {
    /// [Reads](Self::read) the WAL and [begins](Self::begin) to write it.
    pub fn open(dir: &Path, options: Options) -> Result<(Self, Recovered), WalError> {
        let (wal, recovered) = Self::read(dir, options)?;
        wal.begin().map(|()| (wal, recovered))
    }

    /// Locks and reads the WAL in the directory `dir` of [`Options::disk`], which must be a local disk. Creates only
    /// missing directories and lock files. No change to a log completes before [`Self::begin`].
    ///
    /// Corruption is not an error: [`Recovered::corruptions`] lists it.
    pub fn read(dir: &Path, mut options: Options) -> Result<(Self, Recovered), WalError> {
        let disk = options.disk.clone();
        disk.create_dir(dir).map_err(WalError::io("create", dir))?;
        disk_pressure::require_size(&*disk, dir).map_err(WalError::io("use", dir))?;
        options.file_size = disk_pressure::file_size(&*disk, dir, options.file_size);
        let size = options.clamped_file_size();
        let lock = lock(&*disk, dir)?;
        let SegmentDir { path: segment_dir, is_separate, lock: segment_lock, is_unclaimed } =
            SegmentDir::open(&options, dir)?;
        let segment_volume = is_separate.then(|| Arc::new(SegmentVolume::new(&options, &segment_dir)));
        if let Some(volume) = &segment_volume {
            options.disk = Arc::new(GuardedDisk::new(volume.clone(), dir));
        }
        let disk = options.disk.clone();
        let image = recover(&disk, dir, &segment_dir)?;
        if image.is_end_unverified {
            tracing::warn!(
                "WAL: the file {} is missing or empty, so a loss of the newest writes would go unnoticed; this is \
                 expected at the first start after an upgrade from 2.4",
                manifest::tail::FILE
            );
        }
        let loss = Loss::read(&*disk, dir)?;
        let has_lost_writes = image.has_lost_writes || loss.applies(&image.ends, image.next_seq);
        let recovered = Recovered {
            has_lost_writes,
            app_states: image.groups.iter().filter_map(|(id, it)| Some((*id, it.app.clone()?))).collect(),
            corruptions: image.corruptions,
            torn_tail: image.torn,
        };
        let is_void = !has_lost_writes && loss != Loss::Unrecorded;
        let preparation = Preparation {
            is_unclaimed,
            loss: image
                .has_lost_writes
                .then_some(LossChange::Record)
                .or(is_void.then_some(LossChange::Clear)),
            is_undamaged: !has_lost_writes && recovered.corruptions.is_empty(),
            leftovers: image.leftovers,
            tail: image.tail,
            next_seq: image.next_seq,
            summaries: image.summaries,
            unreadable: image.unreadable,
        };
        let groups: BTreeMap<_, _> =
            image.groups.into_iter().map(|(id, durable)| (id, Arc::new(Group::new(id, durable)))).collect();
        let shared = Shared {
            slots: SlotCache::new(options.index_bytes),
            read_ahead: ReadAhead::new(options.clock.clone()),
            consumers: Consumers::new(&options),
            queue: Queue::new(options.clock.clone()),
            budget: Budget::new(options.clock.clone()),
            options,
            dir: dir.to_path_buf(),
            segment_dir,
            segment_volume,
            device: disk.space(dir).ok().map(|space| space.volume),
            fault: OnceLock::new(),
            first_file: image.first_file,
            damaged_segments: image.damaged_segments,
            next_segment: image.next_segment.into(),
            uses_short_headers: false.into(),
            sorting: Mutex::default(),
            position: Mutex::new(image.ends.get(&(image.next_seq - 1)).copied().unwrap_or_default()),
            sealed: Mutex::new(image.ends),
            faulty_files: Mutex::default(),
            reclaim_error: Mutex::default(),
            counters: Counters::default(),
            gauge: Gauge::new(size),
            groups: RwLock::new(groups.iter().map(|(id, group)| (*id, group.clone())).collect()),
            live: RwLock::new(groups),
            states: States::after(image.files.values().next_back()),
            directories: Directories::default(),
            files: RwLock::new(image.files),
            segments: RwLock::new(image.segments.into_values().collect()),
            claims: Claims::default(),
            sort: Trigger::default(),
            sort_error: Mutex::default(),
            reclaim: Trigger::default(),
            erasure: Mutex::default(),
            deleting: Mutex::default(),
            source: RwLock::default(),
            corrupt_entries: CorruptEntries::default(),
        };
        let inner = Inner::new(shared, preparation, Box::new((lock, segment_lock)));
        Ok((Self { inner: Arc::new(inner) }, recovered))
    }

    /// Removes leftover files, cuts off a torn tail and begins a new file; on a full disk that is the file that was
    /// allocated beforehand. If that is too small, the reclaimer frees space first, and the call fails if it cannot.
    /// Waits for the disk. A further call does nothing, and after an error the WAL must be dropped.
    pub fn begin(&self) -> Result<(), WalError> {
        let Some(mut preparation) = self.inner.preparation.lock().take() else { return Ok(()) };
        let shared = &self.inner.shared;
        let (disk, dir) = (&*shared.options.disk, &shared.dir);
        if preparation.is_unclaimed {
            volumes::claim(&shared.options, dir, &shared.segment_dir)?;
        }
        match preparation.loss {
            Some(LossChange::Record) => loss::record(disk, dir)?,
            Some(LossChange::Clear) => self.clear_lost_writes()?,
            None => {}
        }
        preparation.leftovers.clean_up(disk, dir)?;
        let mut early_reclaimer = None;
        let first = loop {
            match preparation.first_file(shared) {
                Err(WalError::Io { source, .. })
                    if is_out_of_space(&source)
                        && preparation.is_undamaged
                        && early_reclaimer
                            .get_or_insert_with(|| preparation.reclaimer(shared))
                            .free_space_for_start() => {}
                first => break first?,
            }
        };
        let writer = Writer::start(shared.clone(), first).map_err(WalError::io("begin a file in", dir))?;
        if preparation.loss == Some(LossChange::Record) {
            loss::name_file(disk, dir, self.position());
        }
        let reclaimer = early_reclaimer.unwrap_or_else(|| preparation.reclaimer(shared));
        reclaimer.set_aside_unused(&preparation.unreadable, &preparation.leftovers.retained);
        self.inner.start(writer, reclaimer).map_err(WalError::io("start the threads of", dir))
    }
}

impl Preparation {
    /// Seals the tail, and returns the file that is to follow it. Can be repeated after an error.
    fn first_file(&mut self, shared: &Shared) -> Result<FirstFile, WalError> {
        let make =
            || preallocator::make(&shared.options, &shared.dir, self.next_seq, shared.states.file_version());
        let mut next = make();
        if let Some((seq, end)) = self.tail
            && let Some(tail) = shared.file(seq)
        {
            // A killed process may have written frames without syncing them. They must be durable before the footer
            // says that they are there.
            let (groups, size) = (shared.live_groups(), shared.options.clamped_file_size());
            let seal = || sealing::seal(&tail, end, end, &groups, 0);
            tail.sync()
                .and_then(|()| full_disk::borrowing(next.as_ref().ok(), size, seal))
                .map_err(WalError::io("seal", &tail.path))?;
            self.tail = None;
        }
        if next.as_ref().is_err_and(is_out_of_space) {
            // Sealing the tail has freed the space after its frames.
            next = make();
        }
        next.and_then(|file| FirstFile::new(shared, file))
            .map_err(WalError::io("begin a file in", &shared.dir))
    }

    fn reclaimer(&mut self, shared: &Arc<Shared>) -> Reclaimer {
        Reclaimer::new(shared.clone(), std::mem::take(&mut self.summaries), self.next_seq)
    }
}
