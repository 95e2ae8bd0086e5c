//! Copies live entries out of sealed files into new segments: the one mechanism behind sorting, reclaiming, merging,
//! compaction and erasure. Nothing refers to the segments yet: they have temporary names, and they are synced. On the
//! way, the entries can get shorter bodies.
//!
//! A *pass* reads each file once, from front to back, and distributes the entries to the buffers of many segments.
//! When the buffers together exceed [`Options::relocation_bytes`](super::Options::relocation_bytes), the larger ones
//! are written.
//!
//! A segment begins with the application state that the group had when the entries were written. With it the log can
//! be purged up to these entries, so that the space of everything before them can be freed.
//!
//! Must never: hold more in memory than these buffers, the positions of the entries, and one entry that gets another
//! body.

mod claims;
mod output;
mod queue;
mod selection;
pub mod source;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

pub use self::claims::{Claim, Claims, Rank};
use self::output::Output;
use self::queue::{Cursor, Queue};
pub use self::selection::Selection;
use self::source::Source;
use super::disk::Traffic;
use super::extent::Extent;
use super::file::WalFile;
use super::index::LogIndex;
use super::segment::{Name, Segment};
use super::{EntryHeader, Options, Shared, WalError};

/// The most bytes that are read or written at once.
const BUFFER: usize = 1 << 20;
/// The average buffer of a segment that is written in several steps, at least.
const LEAST_SHARE: u64 = 16 << 10;

/// A pass takes more memory than this only to give each of very many segments [`AMPLE_SHARE`], or because they cannot
/// all have an open file.
const USUAL_BUFFERS: u64 = 32 << 20;
const AMPLE_SHARE: u64 = 48 << 10;

/// Returns the new body of an entry that has this one; `None` if it stays as it is.
pub type Rewrite<'a> = dyn FnMut(&EntryHeader, &Bytes) -> Option<Bytes> + 'a;

/// Is called after each piece of traffic. It may wait, or end the copy with an error.
pub type Pace<'a> = dyn Fn(Traffic) -> Result<(), WalError> + Sync + 'a;

/// A segment that is to be written.
pub struct Job {
    /// Its entries and its number.
    pub claim: Arc<Claim>,
    /// The state at the head of the file in which they begin.
    pub state: Option<Bytes>,
}

impl Job {
    /// The length of its frames, at most.
    fn bytes(&self) -> u64 {
        self.claim.selection.bytes() + self.state.as_ref().map_or(0, Bytes::len) as u64
    }
}

/// The name of the segment of a claim.
fn name_of(Claim { selection, number, .. }: &Claim) -> Name {
    Name { group: selection.group.id, first: selection.first, number: *number }
}

/// Where the segment of a claim is until it gets its name.
fn temporary_path(shared: &Shared, claim: &Claim) -> PathBuf {
    shared.segment_dir.join(name_of(claim).file_name() + ".new")
}

/// Deletes a copy that was not installed, and then ends its claim.
pub fn discard(shared: &Shared, claim: &Claim) -> Result<(), WalError> {
    claim.revoke();
    for path in [temporary_path(shared, claim), shared.segment_dir.join(name_of(claim).file_name())] {
        match shared.options.disk.remove_file(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            deleted => deleted.map_err(WalError::io("delete", &path))?,
        }
    }
    shared.claims.remove(claim);
    Ok(())
}

/// Divides the jobs into passes. Those of one pass either fit into the buffers together, or can all have an open file
/// and a share of the buffers that is worth a request.
pub fn passes(mut jobs: Vec<Job>, options: &Options) -> Vec<Vec<Job>> {
    jobs.sort_by_cached_key(|job| Reverse(job.bytes()));
    let max_open = options.open_segments.min((options.relocation_bytes / LEAST_SHARE).max(2) as usize);
    let (mut passes, mut bytes): (Vec<Vec<Job>>, u64) = (Vec::new(), 0);
    for job in jobs {
        bytes += job.bytes();
        let stays_in_memory = bytes <= options.relocation_bytes && job.bytes() < BUFFER as u64;
        match passes.last_mut() {
            Some(pass) if pass.len() < max_open || stays_in_memory => {
                pass.push(job);
            }
            _ => {
                bytes = job.bytes();
                passes.push(vec![job]);
            }
        }
    }
    passes
}

/// Copies the entries of one pass, and returns the segments, which are yet to be [finished](Output::finish). Before
/// each file but the first, `continues` can end the pass. `rewrite` sees each entry that is sound. The copy of a
/// revoked claim stops, and is left to the caller to delete.
pub fn copy<'a>(
    shared: &'a Shared,
    jobs: &[Job],
    pace: &'a Pace<'a>,
    continues: &dyn Fn() -> bool,
    mut rewrite: Option<&mut Rewrite<'_>>,
) -> Result<Vec<Output<'a>>, WalError> {
    let file = |number| shared.file(number).ok_or(WalError::NoSuchFile { file: number });
    let with_file = |extent: &Extent| Ok((file(extent.file)?, extent.clone()));
    let extents =
        jobs.iter().map(|job| job.claim.excuse(job.claim.selection.extents.iter().map(with_file).collect()));
    let extents: Vec<Vec<_>> = extents.collect::<Result<_, WalError>>()?;
    let cursors = jobs.iter().zip(&extents).map(|(job, extents)| Cursor::new(&job.claim, extents));
    let disk = &shared.options.disk;
    let mut reads = disk.thread_reads();
    let mut pace_reads = || {
        let earlier = std::mem::replace(&mut reads, disk.thread_reads());
        pace(reads.since(earlier))
    };
    let max_buffered = max_buffered(jobs.len(), &shared.options);
    let mut queue = Queue::new(shared, cursors)?;
    let mut outputs: Vec<_> = jobs.iter().map(|job| Output::new(shared, job, pace)).collect();
    let mut buffered: usize = outputs.iter().map(Output::buffered).sum();
    let files: BTreeMap<u64, &WalFile> =
        extents.iter().flatten().map(|(file, it)| (it.file, &**file)).collect();
    while let Some(number) = queue.file() {
        let mut source = Source::new(files.get(&number).ok_or(WalError::NoSuchFile { file: number })?);
        while queue.file() == Some(number) {
            let spans = queue.take(number)?;
            // Most reads of positions hit the page cache. Counted with the entries, each would look like a request.
            pace_reads()?;
            for span in &spans {
                source.prefetch(span.bytes.clone());
            }
            for span in spans {
                let loaded = source.load(span.bytes);
                let mut entries =
                    span.entries.into_iter().filter(|(job, _)| !jobs[*job].claim.is_revoked()).peekable();
                if entries.peek().is_some() {
                    loaded?;
                }
                for (job, entry) in entries {
                    buffered -= outputs[job].buffered();
                    jobs[job].claim.excuse(outputs[job].copy(&mut source, &entry, rewrite.as_deref_mut()))?;
                    buffered += outputs[job].buffered();
                }
            }
            pace_reads()?;
            if buffered as u64 > max_buffered {
                buffered = spill_larger(&mut outputs)?;
            }
        }
        if !continues() {
            break;
        }
    }
    outputs.retain(|output| !output.is_empty() && !output.claim.is_revoked());
    Ok(outputs)
}

/// The bytes in the buffers of a pass above which some are written, which opens their files.
fn max_buffered(jobs: usize, options: &Options) -> u64 {
    if jobs > options.open_segments {
        return options.relocation_bytes;
    }
    options.relocation_bytes.min(USUAL_BUFFERS.max(jobs as u64 * AMPLE_SHARE))
}

/// Writes the buffers that have at least the average size, and returns the bytes in the others.
fn spill_larger(outputs: &mut [Output<'_>]) -> Result<usize, WalError> {
    let mut begun: Vec<_> = outputs.iter_mut().filter(|it| !it.is_empty() && it.buffered() > 0).collect();
    let average = begun.iter().map(|it| it.buffered()).sum::<usize>() / begun.len().max(1);
    begun.iter_mut().filter(|it| it.buffered() >= average).try_for_each(|it| it.spill())?;
    Ok(outputs.iter().map(Output::buffered).sum())
}

/// A finished segment that does not have its final name yet.
pub struct Copied {
    /// Its claim.
    pub claim: Arc<Claim>,
    /// Its final name.
    pub name: Name,
    /// The file, under its temporary name.
    pub file: WalFile,
    /// Where the entries lie in it.
    pub index: LogIndex,
    /// The files that they come from.
    from: BTreeSet<u64>,
    /// The newest WAL file from which they come.
    origin: u64,
    /// Whether some may have another body than before.
    has_new_bodies: bool,
}

impl Copied {
    /// Points the group's index to the segment, which has its final name in `directory` by now. Returns false
    /// if none of its entries is live any more.
    pub fn install(self, shared: &Shared, directory: &Path) -> bool {
        let path = directory.join(self.name.file_name());
        let was_rewritten = |file| shared.segments.read().get(file).is_some_and(|it| it.is_rewritten);
        let segment = Segment {
            name: self.name,
            file: Arc::new(self.file.on_demand(path)),
            origin: self.origin,
            next: self.index.range().map_or(self.name.first, |range| range.end),
            is_rewritten: self.has_new_bodies || self.from.iter().any(was_rewritten),
            is_missing: false.into(),
        };
        shared.segments.write().insert(Arc::new(segment));
        let mut log = self.claim.selection.group.lock();
        if log.durable.quarantined {
            return false;
        }
        if let Some(range) = self.index.range().filter(|_| self.has_new_bodies) {
            log.evict(range.end - 1);
        }
        log.durable.index.relocate(&self.from, self.index)
    }
}
