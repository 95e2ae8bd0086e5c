//! The use of the disk: how many live bytes each group has in each file.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

use super::file::WalFile;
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

/// The groups with live entries in a file. Its size does not depend on their number.
#[derive(Default)]
struct Holders {
    live: u64,
    /// See [`FileSpace::pinned_by`].
    largest: Vec<(GroupId, u64)>,
}

impl Holders {
    fn add_group(&mut self, group: GroupId, live: u64) {
        self.live += live;
        let rank =
            self.largest.partition_point(|&(other, bytes)| (Reverse(bytes), other) < (Reverse(live), group));
        if rank < NAMED {
            self.largest.truncate(NAMED - 1);
            self.largest.insert(rank, (group, live));
        }
    }
}

/// Returns the holders of each file that has any, by the file's number. Does not read the disk.
fn holders(shared: &Shared) -> HashMap<u64, Holders> {
    let mut holders = HashMap::<_, Holders>::new();
    for group in shared.live_groups() {
        let log = group.lock();
        let entries = log.durable.state.first_index()..u64::MAX;
        let (mut extents, mut live) = (log.durable.index.extents().peekable(), 0);
        while let Some(extent) = extents.next() {
            live += extent.live_size(&entries).frames;
            if extents.peek().is_none_or(|next| next.file != extent.file) {
                holders.entry(extent.file).or_default().add_group(group.id, std::mem::take(&mut live));
            }
        }
    }
    holders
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

    fn add(&mut self, kind: FileKind, group: Option<GroupId>, file: &Arc<WalFile>, holders: Option<Holders>) {
        let Holders { live: live_bytes, largest: pinned_by } = holders.unwrap_or_default();
        let (seq, path, bytes_on_disk) = (file.seq, file.path.clone(), file.len());
        self.disk_bytes += bytes_on_disk;
        self.live_bytes += live_bytes;
        self.files.push(FileSpace { seq, kind, group, path, bytes_on_disk, live_bytes, pinned_by });
    }
}
