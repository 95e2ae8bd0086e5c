//! The use of the disk: how many live bytes each group has in each file.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

use super::extent::Extent;
use super::file::WalFile;
use super::group::Log;
use super::slots::SlotReader;
use super::{GroupId, Shared};

/// How many groups [`FileSpace::pinned_by`] names.
const NAMED: usize = 5;

/// The space that a WAL takes on disk, and which groups need it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Space {
    /// WAL files, oldest first, then segments.
    pub files: Vec<FileSpace>,
    /// Their size in bytes, preallocated space included.
    pub disk_bytes: u64,
    /// Size of the entries in the files that the logs still hold, in bytes.
    pub live_bytes: u64,
}

/// One file of a [`Space`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileSpace {
    /// Sequence number of a WAL file, number of a segment: what
    /// [`GroupLog::file_of`](super::GroupLog::file_of) says.
    pub seq: u64,
    /// What sort of file it is.
    pub kind: FileKind,
    /// The group that a segment belongs to.
    pub group: Option<GroupId>,
    /// Where it is.
    pub path: PathBuf,
    /// Its size in bytes.
    pub bytes_on_disk: u64,
    /// Size of the entries in the file that the logs still hold, in bytes.
    pub live_bytes: u64,
    /// The groups with the most live bytes in the file, at most five, and their bytes.
    pub pinned_by: Vec<(GroupId, u64)>,
}

/// A sort of file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// Entries of all groups in the order in which they were written.
    Wal,
    /// Entries of one group that were moved out of WAL files.
    Segment,
}

/// A group's share of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Holder {
    /// The group.
    pub group: GroupId,
    /// Length of its live frames there.
    pub live: u64,
    /// Offset of its first entry there.
    pub begin: u64,
    /// Whether all its entries there are committed.
    pub committed: bool,
    /// Whether the group is quarantined: its index may be incomplete.
    pub quarantined: bool,
}

/// The shares of the groups in each file, by the file's number, according to what is durable.
pub type Holders = HashMap<u64, Vec<Holder>>;

/// Updates the size of the live entries in the groups' indexes. If a part of an extent has been purged, the
/// size of the rest must be read from the disk. Must be called without any lock. An extent that cannot be
/// read keeps the size that was counted last.
pub fn count_live(shared: &Shared) {
    for group in shared.live_groups() {
        let (live, unknown) = {
            let log = group.lock();
            let live = log.durable.state.first_index()..u64::MAX;
            let unknown = log.durable.index.size_of(&live).1.into_iter().cloned().collect::<Vec<_>>();
            (live, unknown)
        };
        for extent in unknown {
            let Some(file) = shared.file(extent.file) else { continue };
            match SlotReader::new(group.id, &file, &extent, None).size_of(&live) {
                Ok(size) => group.lock().durable.index.count(&extent, extent.clamp(&live), size),
                Err(failed) => tracing::debug!("WAL: live bytes not counted: {}", failed.into_error()),
            }
        }
    }
}

/// Returns the shares of all groups in all files. Does not read the disk.
pub fn holders(shared: &Shared) -> Holders {
    let mut holders = Holders::new();
    for group in shared.live_groups() {
        let log = group.lock();
        for extent in log.durable.index.extents() {
            let share = share(group.id, &log, extent);
            let of_file = holders.entry(extent.file).or_default();
            match of_file.last_mut().filter(|last| last.group == group.id) {
                Some(last) => {
                    last.live += share.live;
                    last.begin = last.begin.min(share.begin);
                    last.committed &= share.committed;
                }
                None => of_file.push(share),
            }
        }
    }
    holders
}

fn share(group: GroupId, log: &Log, extent: &Extent) -> Holder {
    let live = extent.live_size(&(log.durable.state.first_index()..u64::MAX)).frames;
    let committed = log.state.committed.map_or(0, |id| id.index.saturating_add(1));
    let (committed, quarantined) = (extent.next() <= committed, log.durable.quarantined);
    Holder { group, live, begin: extent.begin(), committed, quarantined }
}

impl Space {
    /// Collects the use of all files.
    pub(super) fn of(shared: &Shared) -> Self {
        let files: Vec<_> = shared.files.read().values().cloned().collect();
        let segments: Vec<_> = shared.segments.read().values().cloned().collect();
        let mut holders = holders(shared);
        let mut space = Self::default();
        for file in files {
            space.add(FileKind::Wal, None, &file, holders.remove(&file.seq));
        }
        for segment in segments {
            let holders = holders.remove(&segment.name.number);
            space.add(FileKind::Segment, Some(segment.name.group), &segment.file, holders);
        }
        space
    }

    fn add(
        &mut self,
        kind: FileKind,
        group: Option<GroupId>,
        file: &Arc<WalFile>,
        holders: Option<Vec<Holder>>,
    ) {
        let mut pinned_by: Vec<_> =
            holders.unwrap_or_default().iter().map(|holder| (holder.group, holder.live)).collect();
        let live_bytes = pinned_by.iter().map(|(_, live)| live).sum();
        pinned_by.sort_by_key(|(group, live)| (u64::MAX - live, *group));
        pinned_by.truncate(NAMED);
        let (seq, path, bytes_on_disk) = (file.seq, file.path.clone(), file.len());
        self.disk_bytes += bytes_on_disk;
        self.live_bytes += live_bytes;
        self.files.push(FileSpace { seq, kind, group, path, bytes_on_disk, live_bytes, pinned_by });
    }
}
