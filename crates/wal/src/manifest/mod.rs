//! The manifest: what the WAL once had, kept apart from the files that it describes.
//!
//! The files of a WAL cannot show that the newest of them is gone, or that a segment with smaller bodies once
//! replaced some of their entries. Start-up therefore compares them with these:
//!
//! | File | Content | Written |
//! |---|---|---|
//! | `MANIFEST` | A [`Record`] for each sealed file and each segment | By the reclaimer, which appends the changes |
//! | `SUMMARIES` | The positions of each segment's entries ([`summaries`]) | By the reclaimer, which appends new segments |
//! | `TAIL` | The end of the last flush, and whether the WAL was closed ([`tail`]) | By the writer, in place |
//! | `LOST_WRITES` | The WAL file that follows a loss. It exists while that is not dealt with ([`loss`]) | When the loss is found |
//!
//! A record is written after the fact that it states is durable. So every version of these files that a crash can
//! leave is true, as is one that an older release has not kept up to date. A listed file may have been deleted
//! since, which matters only if a log needs it.
//!
//! Must never: claim more than is durable, or keep the WAL from working if it cannot be written.

pub mod loss;
mod record;
pub mod summaries;
pub mod tail;

use std::collections::BTreeMap;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};

use super::disk::{Access, Disk};
use super::pages::read_up_to;
use super::{Shared, WalError};

pub use record::{Position, Record, SegmentRecord};

/// The name of the list of files.
pub const FILE: &str = "MANIFEST";
/// How many of the newest WAL files stay listed after their deletion: see [`Wal::lacks`](super::Wal::lacks).
const REMEMBERED_FILES: u64 = 256;
/// The list is replaced when it has this many records more than twice the current ones.
const SLACK: usize = 1024;

/// The list of files as it was read.
#[derive(Debug, Default)]
pub struct Listing {
    /// The newest record of each file, by the file's number.
    pub records: BTreeMap<u64, Record>,
    /// The offset of the first corrupt record.
    pub corrupt_at: Option<u64>,
}

impl Listing {
    /// Reads the list in `dir`. A missing one is empty.
    pub fn read(disk: &dyn Disk, dir: &Path) -> Result<Self, WalError> {
        let (bytes, mut listing) = (read(disk, &dir.join(FILE))?.unwrap_or_default(), Self::default());
        for (number, encoded) in bytes.as_chunks().0.iter().enumerate() {
            match Record::decode(encoded) {
                Some(Record::Removed(file)) => drop(listing.records.remove(&file)),
                Some(record) => drop(listing.records.insert(record.file(), record)),
                // An append that a crash has interrupted.
                None if *encoded == [0; record::LEN] => {}
                None => drop(listing.corrupt_at.get_or_insert((number * record::LEN) as u64)),
            }
        }
        Ok(listing)
    }

    /// The number below which the WAL has deleted all its files; 0 if it is not known.
    pub fn first_file(&self) -> u64 {
        let mut first = 0;
        for record in self.records.values().filter(|_| self.corrupt_at.is_none()) {
            match record {
                Record::Sealed { end, is_deleted: false } => return end.file,
                Record::Sealed { end, .. } => first = end.file.saturating_add(1),
                _ => {}
            }
        }
        first
    }
}

/// Reads a whole file, with filler bytes where the disk cannot read it. `None` if it does not exist.
fn read(disk: &dyn Disk, path: &Path) -> Result<Option<Vec<u8>>, WalError> {
    let read = || {
        let file = disk.open(path, Access::Read)?;
        let mut bytes = vec![0; usize::try_from(file.size()?).map_err(io::Error::other)?];
        read_up_to(&*file, &mut bytes, 0).map(|_| bytes)
    };
    match read() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        bytes => bytes.map(Some).map_err(WalError::io("read", path)),
    }
}

/// Keeps the list of files up to date.
#[derive(Debug)]
pub struct Manifest {
    path: PathBuf,
    /// What the file says, apart from the intact segments.
    records: BTreeMap<u64, Record>,
    /// The number of records in the file; `None` if its content is not known.
    written: Option<usize>,
}

impl Manifest {
    /// The first update replaces the list in `dir`.
    pub fn new(dir: &Path) -> Self {
        Self { path: dir.join(FILE), records: BTreeMap::new(), written: None }
    }

    /// Lists the files that the WAL has now. New ones are durably listed on return.
    pub fn update(&mut self, shared: &Shared) -> Result<(), WalError> {
        if shared.fail_if_unmounted() {
            return Err(WalError::Closed);
        }
        let (disk, current) = (&*shared.options.disk, current_records(shared));
        let removed = self.records.keys().filter(|file| !current.contains_key(file)).copied();
        let changed = current.values().filter(|record| self.records.get(&record.file()) != Some(record));
        // A damaged segment may still be in use, and its record then replaces the ordinary one.
        let mut numbers = shared.segments.write().take_changed();
        numbers.retain(|number| !current.contains_key(number));
        let segments = shared.segments.read();
        let record =
            |file| segments.get(&file).map_or(Record::Removed(file), |it| Record::Segment(it.record()));
        let has_new_files = numbers.iter().any(|number| segments.contains_key(number))
            || current.keys().any(|file| !self.records.contains_key(file));
        let changes: Vec<Record> = removed.chain(numbers).map(record).chain(changed.cloned()).collect();
        let listed = current.len() + segments.len();
        drop(segments);
        let is_intact = |written: &usize| {
            disk.metadata(&self.path).is_ok_and(|file| file.size == (written * record::LEN) as u64)
        };
        let written = match self.written.take().filter(is_intact) {
            Some(written) if changes.is_empty() => Ok(written),
            Some(written) if written + changes.len() <= 2 * listed + SLACK => {
                self.append(disk, written, &changes, has_new_files).map(|()| written + changes.len())
            }
            _ => {
                let mut all = current.clone();
                for (number, segment) in shared.segments.read().iter() {
                    all.entry(*number).or_insert_with(|| Record::Segment(segment.record()));
                }
                disk.replace_file(&self.path, &encode(all.values())).map(|()| all.len())
            }
        };
        self.written = Some(written.map_err(WalError::io("write", &self.path))?);
        self.records = current;
        Ok(())
    }

    fn append(&self, disk: &dyn Disk, after: usize, records: &[Record], syncs: bool) -> io::Result<()> {
        let file = disk.open(&self.path, Access::Write)?;
        file.write_all_at(&mut [IoSlice::new(&encode(records))], (after * record::LEN) as u64)?;
        if syncs { file.sync_data() } else { Ok(()) }
    }
}

fn encode<'a>(records: impl IntoIterator<Item = &'a Record>) -> Vec<u8> {
    records.into_iter().flat_map(Record::encode).collect()
}

/// The records of the WAL files and of the damaged segments.
fn current_records(shared: &Shared) -> BTreeMap<u64, Record> {
    let mut sealed = shared.sealed.lock();
    let files = shared.files.read();
    let newest = sealed.last_key_value().map_or(0, |(seq, _)| *seq);
    sealed.retain(|seq, _| files.contains_key(seq) || seq + REMEMBERED_FILES > newest);
    let of_file = |end: &Position| Record::Sealed {
        end: *end,
        is_deleted: end.file < shared.first_file || !files.contains_key(&end.file),
    };
    // To a start, a sealed file means that a later one exists.
    let tail = files.last_key_value().map_or(0, |(seq, _)| *seq);
    let mut records: Vec<Record> = sealed.range(..tail).map(|(_, end)| of_file(end)).collect();
    drop((sealed, files));
    let is_awaited = |segment: &&SegmentRecord| {
        let group = shared.live.read().get(&segment.group).cloned();
        group.is_some_and(|group| group.lock().durable.lacks_entries)
    };
    // No file has this length, so start-up opens the segment instead of trusting its summary.
    let unverified = |segment: &SegmentRecord| Record::Segment(SegmentRecord { len: 0, ..segment.clone() });
    records.extend(shared.damaged_segments.iter().filter(is_awaited).map(unverified));
    records.into_iter().map(|record| (record.file(), record)).collect()
}
