//! A disk in memory, for simulations: it knows what is durable and what a crash may lose.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::content::Content;
use super::mounts::{Mounts, VolumeFault};
use super::{Access, Disk, DiskFile, DiskLock, DiskSpace, Metadata, ThreadReads, unreadable};
use crate::file::PAGE;

/// A disk in memory. Clones are the same disk.
///
/// A [crash](Self::crash) loses any part of what was not synced: sectors and lengths of files, and changes of
/// names. The simulation is more forgiving than some disks: a sector is written whole or not at all, written
/// bytes stay intact unless they [rot](Self::rot), and only the lengths of files take space. Directories are
/// durable at once.
#[derive(Clone, Default)]
pub struct MemoryDisk {
    names: Arc<Mutex<Names>>,
    /// The number of changes until the disk fails; `None` if it does not fail.
    changes_left: Arc<Mutex<Option<u64>>>,
    /// Whether the next sync fails.
    fails_to_sync: Arc<AtomicBool>,
    direct_alignment: Arc<Mutex<DirectAlignment>>,
    direct_read_bytes: Arc<AtomicU64>,
    mounts: Arc<Mutex<Mounts>>,
    /// Whether its size and its free space are reported as 0.
    pub(crate) reports_no_size: Arc<AtomicBool>,
    /// Whether [`DiskFile::drop_cache`] fails.
    pub(crate) keeps_cache: Arc<AtomicBool>,
}

/// See [`MemoryDisk::set_direct_alignment`].
struct DirectAlignment(Option<u64>);

impl Default for DirectAlignment {
    fn default() -> Self {
        Self(Some(PAGE))
    }
}

type Inode = Arc<Mutex<Content>>;
type Files = BTreeMap<PathBuf, Inode>;
/// Changes of names that happen together. `None` removes a name.
type Change = Vec<(PathBuf, Option<Inode>)>;

#[derive(Default)]
struct Names {
    directories: BTreeSet<PathBuf>,
    files: Files,
    /// The files by their durable names.
    durable: Files,
    /// What was changed since the directory was synced, oldest first.
    unsynced: Vec<Change>,
    locks: BTreeMap<PathBuf, Weak<()>>,
    /// The most bytes that all files may have together; `None`: there is no limit.
    capacity: Option<u64>,
}

#[derive(Debug)]
struct MemoryFile {
    disk: MemoryDisk,
    /// Where it was opened.
    path: PathBuf,
    content: Inode,
    /// The alignment of reads and writes, if the file is open for direct I/O.
    alignment: Option<u64>,
}

impl MemoryDisk {
    /// The alignments that simulations draw from. With half of them, the WAL falls back to the page cache.
    pub const DIRECT_ALIGNMENTS: [Option<u64>; 4] = [Some(PAGE), Some(PAGE), Some(4 * PAGE), None];

    /// Sets the alignment that direct I/O needs until the next crash or kill; `None`: the disk has no direct I/O.
    pub fn set_direct_alignment(&self, alignment: Option<u64>) {
        self.direct_alignment.lock().0 = alignment;
    }

    /// The bytes that were read with direct I/O since the last crash or kill.
    pub fn direct_read_bytes(&self) -> u64 {
        self.direct_read_bytes.load(Ordering::Relaxed)
    }

    /// No file opens for direct I/O until the result is dropped.
    #[cfg(test)]
    pub(crate) fn stall_direct_io(&self) -> impl Sized {
        self.direct_alignment.lock()
    }

    /// Returns the disk as it is after a crash of the machine at this moment. `keeps` decides about each part of what
    /// was not synced.
    ///
    /// The disk itself is unchanged, and later changes to it do not affect the result.
    #[must_use]
    pub fn crash(&self, mut keeps: impl FnMut() -> bool) -> Self {
        let names = self.names.lock();
        let mut left = names.durable.clone();
        names.unsynced.iter().filter(|_| keeps()).for_each(|change| apply(&mut left, change));
        let crash = |(path, file): (PathBuf, Inode)| {
            let file = file.lock().crash(&mut keeps);
            (path, Arc::new(Mutex::new(file)))
        };
        let files: Files = left.into_iter().map(crash).collect();
        let above = files.keys().flat_map(|path| path.ancestors().skip(1)).map(Path::to_path_buf);
        let directories = names.directories.iter().cloned().chain(above).collect();
        Self::with(Names {
            directories,
            durable: files.clone(),
            files,
            capacity: names.capacity,
            ..Names::default()
        })
    }

    /// Returns the disk as it is after only the process has crashed: nothing is lost yet. The disk itself is unchanged.
    #[must_use]
    pub fn kill(&self) -> Self {
        let names = self.names.lock();
        // A file that has had several names is still one.
        let mut copies = BTreeMap::new();
        let mut copy = |file: &Inode| -> Inode {
            let copy = || Arc::new(Mutex::new(file.lock().clone()));
            copies.entry(Arc::as_ptr(file)).or_insert_with(copy).clone()
        };
        let files = names.files.iter().map(|(path, file)| (path.clone(), copy(file))).collect();
        let durable = names.durable.iter().map(|(path, file)| (path.clone(), copy(file))).collect();
        let copy_of_change = |change: &Change| -> Change {
            change.iter().map(|(path, file)| (path.clone(), file.as_ref().map(&mut copy))).collect()
        };
        let unsynced = names.unsynced.iter().map(copy_of_change).collect();
        let directories = names.directories.clone();
        Self::with(Names {
            directories,
            files,
            durable,
            unsynced,
            capacity: names.capacity,
            ..Names::default()
        })
    }

    fn with(names: Names) -> Self {
        Self { names: Arc::new(Mutex::new(names)), ..Self::default() }
    }

    /// Lets the disk fail after `changes` more changes, syncs included. Every later change fails, until this is called
    /// again.
    pub fn fail_after(&self, changes: u64) {
        *self.changes_left.lock() = Some(changes);
    }

    /// Fills the disk, as another process would, until `free` bytes are left. `None` removes the limit.
    pub fn set_free_space(&self, free: Option<u64>) {
        let mut names = self.names.lock();
        names.capacity = free.map(|free| names.used() + free);
    }

    /// The number of bytes that are left; `None` if there is no limit.
    pub fn free_space(&self) -> Option<u64> {
        let names = self.names.lock();
        names.capacity.map(|capacity| capacity.saturating_sub(names.used()))
    }

    /// Makes `dir` a volume of its own with this fault, until the next crash or kill. All volumes share the free space.
    pub fn set_volume(&self, dir: &Path, fault: Option<VolumeFault>) {
        self.mounts.lock().0.insert(dir.to_path_buf(), fault);
    }

    fn space_at(&self, path: &Path) -> DiskSpace {
        let (volume, fault) = self.mounts.lock().volume_of(path);
        if self.reports_no_size.load(Ordering::Relaxed) {
            return DiskSpace { free: 0, total: 0, volume };
        }
        let free = if fault == Some(VolumeFault::Full) { 0 } else { self.free_space().unwrap_or(u64::MAX) };
        DiskSpace { free, total: u64::MAX, volume }
    }

    /// Lets the next sync of a file fail, and nothing else.
    pub fn fail_next_sync(&self) {
        self.fails_to_sync.store(true, Ordering::Relaxed);
    }

    /// Corrupts one sector of some file, in a place that `draw` chooses: it returns a number below the one
    /// that it is given. Returns the file and the offset in it; `None` if nothing is durable.
    pub fn rot(&self, mut draw: impl FnMut(usize) -> usize) -> Option<(PathBuf, u64)> {
        let names = self.names.lock();
        let (path, file) = names.files.iter().nth(draw(names.files.len().max(1)))?;
        let offset = file.lock().rot(&mut draw)?;
        Some((path.clone(), offset))
    }

    /// Whether the disk fails every change.
    pub fn has_failed(&self) -> bool {
        *self.changes_left.lock() == Some(0)
    }

    /// Counts a change, or rejects it if the disk has failed. Must be called before each change.
    fn take_change(&self) -> io::Result<()> {
        match self.changes_left.lock().as_mut() {
            Some(0) => return Err(io::Error::other("the disk has failed")),
            Some(left) => *left -= 1,
            None => {}
        }
        Ok(())
    }

    /// Counts a sync as a change, or rejects it.
    fn take_sync(&self) -> io::Result<()> {
        self.take_change()?;
        let fails = self.fails_to_sync.swap(false, Ordering::Relaxed);
        if fails { Err(io::Error::other("the sync has failed")) } else { Ok(()) }
    }
}

impl fmt::Debug for MemoryDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MemoryDisk").finish_non_exhaustive()
    }
}

fn apply(files: &mut Files, change: &Change) {
    for (path, file) in change {
        match file {
            Some(file) => drop(files.insert(path.clone(), file.clone())),
            None => drop(files.remove(path)),
        }
    }
}

impl Names {
    fn used(&self) -> u64 {
        self.files.values().map(|file| file.lock().size()).sum()
    }

    fn change(&mut self, change: Change) {
        apply(&mut self.files, &change);
        self.unsynced.push(change);
    }

    fn file(&self, path: &Path) -> io::Result<Inode> {
        self.files.get(path).cloned().ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn is_dir(&self, path: &Path) -> bool {
        path.parent().is_none() || self.directories.contains(path)
    }

    fn check_dir(&self, path: Option<&Path>) -> io::Result<()> {
        let found = path.is_some_and(|path| self.is_dir(path));
        if found { Ok(()) } else { Err(io::ErrorKind::NotFound.into()) }
    }
}

impl Disk for MemoryDisk {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        self.mounts.lock().check_name(path, access > Access::Read)?;
        let mut names = self.names.lock();
        let content = match names.file(path) {
            Err(_) if access >= Access::Create => {
                names.check_dir(path.parent())?;
                self.take_change()?;
                let content = Inode::default();
                names.change(vec![(path.to_path_buf(), Some(content.clone()))]);
                content
            }
            found => found?,
        };
        if access == Access::Replace {
            self.take_change()?;
            content.lock().set_size(0);
        }
        Ok(Box::new(MemoryFile { disk: self.clone(), path: path.into(), content, alignment: None }))
    }

    fn open_direct(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        self.mounts.lock().check_name(path, access > Access::Read)?;
        let alignment = Some(self.direct_alignment.lock().0.ok_or(io::ErrorKind::InvalidInput)?);
        Ok(Box::new(MemoryFile {
            disk: self.clone(),
            path: path.into(),
            content: self.names.lock().file(path)?,
            alignment,
        }))
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.mounts.lock().check_name(path, false)?;
        let names = self.names.lock();
        if names.is_dir(path) {
            return Ok(Metadata { is_dir: true, size: 0 });
        }
        let size = names.file(path)?.lock().size();
        Ok(Metadata { is_dir: false, size })
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.mounts.lock().check_name(from, true)?;
        let mut names = self.names.lock();
        let file = names.file(from)?;
        names.check_dir(to.parent())?;
        self.take_change()?;
        names.change(vec![(from.to_path_buf(), None), (to.to_path_buf(), Some(file))]);
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.mounts.lock().check_name(path, true)?;
        let mut names = self.names.lock();
        names.file(path)?;
        self.take_change()?;
        names.change(vec![(path.to_path_buf(), None)]);
        Ok(())
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        self.mounts.lock().check_name(dir, false)?;
        let names = self.names.lock();
        names.check_dir(Some(dir))?;
        let within =
            names.directories.iter().chain(names.files.keys()).filter(|path| path.parent() == Some(dir));
        Ok(within.filter_map(|path| Some(path.file_name()?.to_str()?.to_owned())).collect())
    }

    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        self.mounts.lock().check_name(dir, true)?;
        self.take_change()?;
        self.names.lock().directories.extend(dir.ancestors().map(Path::to_path_buf));
        Ok(())
    }

    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        self.mounts.lock().check_name(dir, true)?;
        let mut names = self.names.lock();
        names.check_dir(Some(dir))?;
        self.take_change()?;
        names.directories.retain(|path| !path.starts_with(dir));
        let within = names.files.keys().filter(|path| path.starts_with(dir));
        let change = within.map(|path| (path.clone(), None)).collect();
        names.change(change);
        Ok(())
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        self.mounts.lock().check_name(dir, true)?;
        let mut names = self.names.lock();
        names.check_dir(Some(dir))?;
        self.take_change()?;
        let is_within = |change: &Change| change.iter().any(|(path, _)| path.parent() == Some(dir));
        let unsynced = std::mem::take(&mut names.unsynced);
        let (synced, unsynced) = unsynced.into_iter().partition::<Vec<_>, _>(is_within);
        names.unsynced = unsynced;
        for change in synced {
            apply(&mut names.durable, &change);
        }
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<DiskLock> {
        self.mounts.lock().check_name(path, true)?;
        let mut names = self.names.lock();
        if names.locks.get(path).is_some_and(|lock| lock.strong_count() > 0) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        let lock = Arc::new(());
        names.locks.insert(path.to_path_buf(), Arc::downgrade(&lock));
        Ok(Box::new(lock))
    }

    fn space(&self, dir: &Path) -> io::Result<DiskSpace> {
        self.mounts.lock().check_name(dir, false)?;
        Ok(self.space_at(dir))
    }

    /// There is no cache, so every read counts.
    fn thread_reads(&self) -> ThreadReads {
        ThreadReads::counted()
    }
}

impl MemoryFile {
    fn check_alignment(&self, slice: &[u8], offset: u64) -> io::Result<()> {
        let Some(alignment) = self.alignment else { return Ok(()) };
        let place = offset | slice.len() as u64;
        // No error, because the caller's fallback would hide the mistake.
        assert!((place | slice.as_ptr().addr() as u64).is_multiple_of(PAGE), "direct I/O is not aligned");
        if place.is_multiple_of(alignment) { Ok(()) } else { Err(io::ErrorKind::InvalidInput.into()) }
    }

    /// Checks that the disk has the space for the file to grow to `size` bytes.
    fn check_space(&self, size: u64) -> io::Result<()> {
        let growth = size.saturating_sub(self.size()?);
        let fits = growth <= self.disk.space_at(&self.path).free;
        if fits { Ok(()) } else { Err(io::ErrorKind::StorageFull.into()) }
    }
}

impl DiskFile for MemoryFile {
    fn size(&self) -> io::Result<u64> {
        Ok(self.content.lock().size())
    }

    fn has_name(&self) -> io::Result<bool> {
        Ok(self.disk.names.lock().files.values().any(|file| Arc::ptr_eq(file, &self.content)))
    }

    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        self.disk.mounts.lock().check_file(&self.path, false)?;
        self.check_alignment(buf, offset)?;
        let len = self.content.lock().read(buf, offset).ok_or_else(unreadable)?;
        ThreadReads::count_read(len);
        if self.alignment.is_some() {
            self.disk.direct_read_bytes.fetch_add(len as u64, Ordering::Relaxed);
        }
        Ok(len)
    }

    fn write_at(&self, slices: &[IoSlice<'_>], offset: u64) -> io::Result<usize> {
        self.disk.mounts.lock().check_file(&self.path, true)?;
        slices.iter().try_for_each(|slice| self.check_alignment(slice, offset))?;
        self.disk.take_change()?;
        let bytes = slices.iter().fold(Vec::new(), |mut bytes, slice| {
            bytes.extend_from_slice(slice);
            bytes
        });
        self.check_space(offset + bytes.len() as u64)?;
        self.content.lock().write(&bytes, offset);
        Ok(bytes.len())
    }

    fn allocate(&self, size: u64) -> io::Result<()> {
        self.check_space(size)?;
        self.set_size(size.max(self.size()?))
    }

    fn set_size(&self, size: u64) -> io::Result<()> {
        self.disk.mounts.lock().check_file(&self.path, true)?;
        self.disk.take_change()?;
        self.content.lock().set_size(size);
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.disk.mounts.lock().check_file(&self.path, true)?;
        let mut content = self.content.lock();
        self.disk.take_sync().inspect_err(|_| content.fail_to_sync())?;
        content.sync();
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        self.sync_data()
    }

    fn written_end(&self, from: u64) -> io::Result<u64> {
        Ok(self.content.lock().written_end(from))
    }

    fn drop_cache(&self) -> io::Result<()> {
        if self.disk.keeps_cache.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::Unsupported.into());
        }
        self.content.lock().drop_cache();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_durable_once_their_directory_is_synced() {
        let disk = MemoryDisk::default();
        let [dir, old, new] = ["/dir", "/dir/old", "/dir/new"].map(Path::new);
        disk.create_dir(dir).unwrap();
        disk.open(old, Access::Create).unwrap().sync_all().unwrap();
        assert_eq!(disk.crash(|| false).list(dir).unwrap(), [""; 0]);
        disk.sync_dir(dir).unwrap();
        disk.rename(old, new).unwrap();
        assert_eq!(disk.crash(|| false).list(dir).unwrap(), ["old"]);
        assert_eq!(disk.crash(|| true).list(dir).unwrap(), ["new"]);
        disk.sync_dir(dir).unwrap();
        assert_eq!(disk.crash(|| false).list(dir).unwrap(), ["new"]);
        disk.remove_file(new).unwrap();
        assert!(disk.open(new, Access::Write).is_err());
        assert!(disk.crash(|| false).exists(new).unwrap());
    }

    #[test]
    fn a_full_disk_accepts_only_writes_to_allocated_space() {
        let (disk, path) = (MemoryDisk::default(), Path::new("/file"));
        let file = disk.open(path, Access::Create).unwrap();
        file.allocate(100).unwrap();
        disk.set_free_space(Some(0));
        let write = |offset| file.write_at(&[IoSlice::new(b"ab")], offset).map_err(|error| error.kind());
        assert_eq!([write(98), write(99)], [Ok(2), Err(io::ErrorKind::StorageFull)]);
        assert!(file.allocate(101).is_err());
        assert_eq!([disk.kill(), disk.crash(|| true)].map(|disk| disk.free_space()), [Some(0); 2]);
        disk.remove_file(path).unwrap();
        assert_eq!(disk.space(path).unwrap().free, 100);
    }

    #[test]
    fn a_lock_is_held_until_it_is_dropped_or_the_process_crashes() {
        let disk = MemoryDisk::default();
        let lock = disk.lock(Path::new("/LOCK")).unwrap();
        let is_locked = |disk: &MemoryDisk| disk.lock(Path::new("/LOCK")).is_err();
        assert!(is_locked(&disk) && !is_locked(&disk.crash(|| true)));
        drop(lock);
        assert!(!is_locked(&disk));
        let _lock = disk.lock(Path::new("/LOCK")).unwrap();
        assert!(!is_locked(&disk.kill()));
    }
}
