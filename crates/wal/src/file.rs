//! One WAL file or segment: its name, its header page, and reads and writes at offsets.
//!
//! The first 4096 bytes are the header page: the same 64 bytes at 0 and at 2048 (a corrupt sector
//! leaves the other), zeros between. Frames follow. The header:
//!
//! ```text
//!  0  magic     8 bytes "CHRONWAL"
//!  8  version   u32     4; 5 in a segment that may have short headers; 6 in a WAL file whose checkpoint may
//!                       refer to earlier states (3 is read as well)
//! 12  reserved  u32     zero
//! 16  sequence  u64     the number in the file's name (of a segment: the last one)
//! 24  salt      16 bytes, random: seeds the checksums of all frames of the file
//! 40  zeros
//! 60  CRC32C    u32     of bytes 0..60
//! ```

use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::RwLock;

use super::WalError;
use super::disk::{Access, Buffer, Disk, DiskFile};
use super::pages::{read_up_to, settle};

/// Length of the header page: frames begin here.
pub const PAGE: u64 = 4096;
/// Numbers from here on are those of segments, below are the sequence numbers of WAL files. (JSON
/// readers that know only doubles can tell them apart, too.)
pub const FIRST_SEGMENT: u64 = 1 << 52;
/// How many of the newest WAL files stay open. Older ones are opened for each read, like segments.
pub const OPEN_FILES: usize = 32;
const MAGIC: &[u8; 8] = b"CHRONWAL";
/// The version of files in which all frames have full headers.
pub const VERSION: u32 = 4;
/// The version of segments in which frames may have short headers.
pub const SHORT_HEADERS_VERSION: u32 = 5;
/// The version of WAL files whose checkpoint may [refer to states](crate::states) in earlier files.
pub const STATE_REFERENCES_VERSION: u32 = 6;
/// The oldest version that is read. It has no gaps before marks.
const OLDEST_VERSION: u32 = 3;
const COPY_AT: usize = 2048;
const RECORD: usize = 64;

/// A file of the WAL.
#[derive(Debug)]
pub struct WalFile {
    /// Its number in the sequence.
    pub seq: u64,
    /// Its path.
    pub path: PathBuf,
    /// Seeds the checksums of its frames.
    pub seed: u32,
    /// The format version that was created or found; 0 if it is not known.
    version: u32,
    /// Its length on disk in bytes.
    len: AtomicU64,
    /// The end of the last page that the disk could not read; 0 if it could read everything requested.
    unreadable_end: AtomicU64,
    /// Whether its file system has no direct I/O, or needs a larger alignment.
    rejects_direct_reads: AtomicBool,
    disk: Arc<dyn Disk>,
    handle: RwLock<Handle>,
}

/// How the bytes are reached.
#[derive(Debug)]
enum Handle {
    /// Through a descriptor that stays open: the file can be read on after it has been deleted.
    Open(Box<dyn DiskFile>),
    /// Through a new descriptor for each read, so that there may be very many such files.
    OnDemand,
    /// The same, at this path until the file has returned to its own.
    Aside(PathBuf),
    /// Through a descriptor that [`WalFile::close`] leaves open, because the file is being deleted.
    Retained(Box<dyn DiskFile>),
}

/// The condition of a file's header page.
#[derive(Debug)]
pub enum Opened {
    /// Both copies are intact.
    Intact(WalFile),
    /// One copy, or the zeros between, is corrupt: the file is usable.
    Corrupt(WalFile),
    /// Neither copy is intact: no frame of the file can be verified.
    Unreadable,
    /// The file is of another format version.
    OtherVersion(u32),
}

/// Name of file `seq` in the WAL directory.
pub fn file_name(seq: u64) -> String {
    format!("{seq:016x}.wal")
}

/// The sequence number in a file name, if it is one of ours.
pub fn parse_name(name: &str) -> Option<u64> {
    let digits = name.strip_suffix(".wal")?;
    let seq = (digits.len() == 16).then(|| u64::from_str_radix(digits, 16).ok())??;
    // Numbers that no WAL reaches are not ours: from there on they are segments'.
    (file_name(seq) == name && (1..FIRST_SEGMENT).contains(&seq)).then_some(seq)
}

impl WalFile {
    /// Creates a file at `path`: allocates `size` bytes, writes the header page, and syncs both. If an unused file is
    /// there, its blocks are used. On an error a file that was not there before is removed.
    pub fn create(
        disk: &Arc<dyn Disk>,
        path: &Path,
        seq: u64,
        version: u32,
        size: u64,
        salt: [u8; 16],
    ) -> io::Result<Self> {
        let file = disk.open(path, Access::Create)?;
        let blocks = file.size()?;
        let file = Self { version, ..Self::new(disk, path, seq, seed_of(&salt), blocks, Handle::Open(file)) };
        let created =
            file.prepare(version, size.max(PAGE), &salt).and_then(|()| file.with(|file| file.sync_all()));
        if created.is_err() && blocks == 0 {
            disk.remove_file(path)?;
        }
        created.map(|()| file)
    }

    /// Begins a segment at `path`, replacing what is there. Nothing is synced yet.
    pub fn begin(
        disk: &Arc<dyn Disk>,
        path: &Path,
        seq: u64,
        version: u32,
        salt: [u8; 16],
    ) -> io::Result<Self> {
        let file = Handle::Open(disk.open(path, Access::Replace)?);
        let file = Self::new(disk, path, seq, seed_of(&salt), 0, file);
        file.prepare(version, 0, &salt)?;
        Ok(file)
    }

    /// Allocates `size` bytes and writes the header page.
    fn prepare(&self, version: u32, size: u64, salt: &[u8; 16]) -> io::Result<()> {
        self.reserve(size)?;
        self.write_all(&mut [IoSlice::new(&header_page(version, self.seq, salt))], 0)
    }

    fn new(disk: &Arc<dyn Disk>, path: &Path, seq: u64, seed: u32, len: u64, handle: Handle) -> Self {
        let (disk, path) = (disk.clone(), path.to_path_buf());
        let (len, unreadable_end) = (AtomicU64::new(len), AtomicU64::new(0));
        let (rejects_direct_reads, handle) = (AtomicBool::new(false), handle.into());
        Self { seq, path, seed, version: 0, len, unreadable_end, rejects_direct_reads, disk, handle }
    }

    /// A file whose seed and length are known without reading it.
    pub fn listed(disk: &Arc<dyn Disk>, path: &Path, seq: u64, seed: u32, len: u64) -> Self {
        Self::new(disk, path, seq, seed, len, Handle::OnDemand)
    }

    /// A file of which no frame can be verified.
    pub fn unreadable(disk: &Arc<dyn Disk>, path: &Path, seq: u64) -> io::Result<Self> {
        Ok(Self::new(disk, path, seq, 0, disk.metadata(path)?.size, Handle::OnDemand))
    }

    /// Returns the same file, which is at `path`, without a descriptor that stays open.
    #[must_use]
    pub fn on_demand(self, path: PathBuf) -> Self {
        Self { path, handle: Handle::OnDemand.into(), ..self }
    }

    /// Like [`Self::on_demand`], for a file that has yet to be moved to `path`.
    #[must_use]
    pub fn returning_to(self, path: PathBuf) -> Self {
        Self { path, handle: Handle::Aside(self.path).into(), ..self }
    }

    /// Closes the descriptor of a sealed file, unless a read is using it or the file has lost its name.
    pub fn close(&self) {
        if let Some(mut handle) = self.handle.try_write()
            && matches!(&*handle, Handle::Open(file) if file.has_name().unwrap_or(true))
        {
            *handle = Handle::OnDemand;
        }
    }

    /// Opens the file for the rest of its life, if possible, so that planned reads survive its deletion.
    pub fn retain(&self) {
        let mut handle = self.handle.write();
        *handle = match std::mem::replace(&mut *handle, Handle::OnDemand) {
            Handle::Open(file) | Handle::Retained(file) => Handle::Retained(file),
            closed => self.disk.open(&self.path, Access::Write).map_or(closed, Handle::Retained),
        };
    }

    /// Whether the file has a descriptor that stays open.
    pub fn is_open(&self) -> bool {
        matches!(*self.handle.read(), Handle::Open(_) | Handle::Retained(_))
    }

    /// Returns the same file with the descriptor of a copy.
    #[must_use]
    pub fn with_descriptor(&self, copy: Box<dyn DiskFile>) -> Self {
        let file = Self::new(&self.disk, &self.path, self.seq, self.seed, self.len(), Handle::Open(copy));
        Self { version: self.version, ..file }
    }

    /// Whether the file exists only because its descriptor is open.
    pub fn is_unlinked(&self) -> bool {
        matches!(&*self.handle.read(), Handle::Open(file) if file.has_name().is_ok_and(|has_name| !has_name))
    }

    /// Returns the descriptor that stays open, if the file has one.
    pub fn into_descriptor(self) -> Option<Box<dyn DiskFile>> {
        match self.handle.into_inner() {
            Handle::Open(file) | Handle::Retained(file) => Some(file),
            Handle::OnDemand | Handle::Aside(_) => None,
        }
    }

    fn with<T>(&self, act: impl FnOnce(&dyn DiskFile) -> io::Result<T>) -> io::Result<T> {
        let open = |path: &Path| self.disk.open(path, Access::Read);
        match &*self.handle.read() {
            Handle::Open(file) | Handle::Retained(file) => act(&**file),
            Handle::OnDemand => act(&*open(&self.path)?),
            Handle::Aside(aside) => act(&*open(aside).or_else(|_| open(&self.path))?),
        }
    }

    /// Opens file `seq` at `path` and checks its header page.
    pub fn open(disk: &Arc<dyn Disk>, path: &Path, seq: u64) -> io::Result<Opened> {
        let file = disk.open(path, Access::Write)?;
        let len = file.size()?;
        let mut page = [0; PAGE as usize];
        let (got, _) = read_up_to(&*file, &mut page, 0)?;
        let (first, second) = (parse_record(&page, 0, seq), parse_record(&page, COPY_AT, seq));
        let Some((version, salt)) = first.or(second) else {
            return Ok(Opened::Unreadable);
        };
        if !(OLDEST_VERSION..=STATE_REFERENCES_VERSION).contains(&version) {
            return Ok(Opened::OtherVersion(version));
        }
        let intact = got == page.len() && page == header_page(version, seq, &salt);
        let file = Self { version, ..Self::new(disk, path, seq, seed_of(&salt), len, Handle::Open(file)) };
        Ok(if intact { Opened::Intact(file) } else { Opened::Corrupt(file) })
    }

    /// Opens the file again: see [`Disk::open_direct`].
    pub fn open_direct(&self) -> io::Result<Box<dyn DiskFile>> {
        self.disk.open_direct(&self.path, Access::Write)
    }

    /// Whether a direct read has shown that none can succeed.
    pub fn rejects_direct_reads(&self) -> bool {
        self.rejects_direct_reads.load(Ordering::Relaxed)
    }

    /// Opens the file again for reads that bypass the page cache, if that is possible.
    pub fn open_for_direct_reads(&self) -> Option<Box<dyn DiskFile>> {
        self.disk
            .open_direct(&self.path, Access::Read)
            .inspect_err(|error| self.note_failed_direct_read(error))
            .ok()
    }

    /// Ends the direct reads of this file, if the error shows that none can succeed.
    pub fn note_failed_direct_read(&self, error: &io::Error) {
        if matches!(error.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported) {
            self.rejects_direct_reads.store(true, Ordering::Relaxed);
        }
    }

    /// Whether its checkpoint may refer to states in earlier files.
    pub fn allows_references(&self) -> bool {
        self.version >= STATE_REFERENCES_VERSION
    }

    /// Length on disk in bytes.
    pub fn len(&self) -> u64 {
        self.len.load(Ordering::Relaxed)
    }

    /// Allocates the first `size` bytes of the file. On an error no more are allocated than before.
    pub fn reserve(&self, size: u64) -> io::Result<()> {
        if size <= self.len() {
            return Ok(());
        }
        self.with(|file| {
            file.allocate(size).or_else(|error| {
                // A part may have been allocated before the disk was full.
                file.set_size(self.len())?;
                Err(error)
            })
        })?;
        self.len.store(size, Ordering::Relaxed);
        Ok(())
    }

    /// Cuts the file to `size` bytes, which frees the rest.
    pub fn cut(&self, size: u64) -> io::Result<()> {
        // Stored first, so that the audit never finds the file shorter than its length.
        let before = self.len.swap(size, Ordering::Relaxed);
        self.with(|file| file.set_size(size)).inspect_err(|_| self.len.store(before, Ordering::Relaxed))
    }

    /// Writes the slices one after the other, beginning at `offset`.
    pub fn write_all(&self, slices: &mut [IoSlice<'_>], offset: u64) -> io::Result<()> {
        let written = self.with(|file| file.write_all_at(slices, offset));
        let end = match &written {
            Ok(end) => *end,
            // A part may have been written.
            Err(_) => self.with(|file| file.size())?,
        };
        self.len.fetch_max(end, Ordering::Relaxed);
        written.map(drop)
    }

    /// Makes what was written durable.
    pub fn sync(&self) -> io::Result<()> {
        self.with(|file| file.sync_data())
    }

    /// Begins to write these bytes to the disk: see [`DiskFile::start_writeback`].
    pub fn start_writeback(&self, bytes: Range<u64>) {
        if let Handle::Open(file) = &*self.handle.read() {
            file.start_writeback(bytes.start, bytes.end - bytes.start);
        }
    }

    /// The end of what was written at or after `from`: see [`DiskFile::written_end`].
    pub fn written_end(&self, from: u64) -> io::Result<u64> {
        self.with(|file| file.written_end(from))
    }

    /// Makes the next read come from the disk, not from the page cache: see [`settle`].
    pub fn settle(&self) -> Result<(), WalError> {
        settle(&*self.disk, &self.path)
    }

    /// Fills `buf` from `offset`.
    pub fn read_exact(&self, buf: &mut [u8], offset: u64) -> io::Result<()> {
        self.with(|file| file.read_exact_at(buf, offset))
    }

    /// Reads `len` bytes from `offset`.
    pub fn read_vec(&self, len: usize, offset: u64) -> io::Result<Vec<u8>> {
        self.with(|file| file.read_vec_at(len, offset))
    }

    /// Fills a part of `buf` from `offset` on: see [`DiskFile::read_part_at`].
    pub fn read_part(&self, buf: Buffer, part: Range<usize>, offset: u64) -> io::Result<Buffer> {
        self.with(|file| file.read_part_at(buf, part, offset))
    }

    /// Fills `buf` from `offset` on, unless that would wait: see [`DiskFile::read_cached_at`].
    pub fn read_cached(&self, buf: &mut [u8], offset: u64) -> bool {
        match self.handle.try_read().as_deref() {
            Some(Handle::Open(file) | Handle::Retained(file)) => file.read_cached_at(buf, offset),
            Some(Handle::OnDemand) => {
                self.disk.open_cached(&self.path).is_some_and(|file| file.read_cached_at(buf, offset))
            }
            Some(Handle::Aside(_)) | None => false,
        }
    }

    /// Begins to load these bytes: see [`DiskFile::prefetch`].
    pub fn prefetch(&self, bytes: Range<u64>) {
        // The read that follows reports what is wrong.
        drop(self.with(|file| {
            file.prefetch(bytes.start, bytes.end - bytes.start);
            Ok(())
        }));
    }

    /// Reads `len` bytes from `offset` that no other reader needs soon: see [`DiskFile::read_once_at`].
    pub fn read_once(&self, len: usize, offset: u64) -> io::Result<Vec<u8>> {
        let mut buf = chronik_util::buffers::for_overwriting(len);
        self.with(|file| file.read_once_at(&mut buf, offset)).map(|()| buf)
    }

    /// Reads at most `buf.len()` bytes from `offset`, fewer only at the end of the file. What the disk cannot read is no
    /// error, but corruption ([`pages`](super::pages)).
    pub fn read_up_to(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        let (got, unreadable) = self.with(|file| read_up_to(file, buf, offset))?;
        if let Some(end) = unreadable
            && self.unreadable_end.fetch_max(end, Ordering::Relaxed) < end
        {
            tracing::error!(file = %self.path.display(), before = end, "WAL: the disk cannot read a page");
        }
        Ok(got)
    }

    /// Whether a read has found a page of the file that the disk cannot read.
    pub fn is_unreadable_in_part(&self) -> bool {
        self.is_unreadable_after(0)
    }

    /// Whether a read has found a page that the disk cannot read and that ends after `offset`.
    pub fn is_unreadable_after(&self, offset: u64) -> bool {
        self.unreadable_end.load(Ordering::Relaxed) > offset
    }

    /// Acts as if a read had found an unreadable page that ends at `end`.
    #[cfg(test)]
    pub fn cannot_be_read_before(&self, end: u64) {
        self.unreadable_end.fetch_max(end, Ordering::Relaxed);
    }
}

/// Whether there is nothing but zeros after the header page of the file at `path`.
pub fn is_blank(disk: &dyn Disk, path: &Path) -> io::Result<bool> {
    let file = disk.open(path, Access::Read)?;
    let mut part = vec![0; 64 << 10];
    let mut at = PAGE;
    loop {
        let (got, _) = read_up_to(&*file, &mut part, at)?;
        if part[..got].iter().any(|byte| *byte != 0) {
            return Ok(false);
        }
        if got < part.len() {
            return Ok(true);
        }
        at += got as u64;
    }
}

/// The seed of the checksums in a file with this salt.
pub fn seed_of(salt: &[u8; 16]) -> u32 {
    crc32c::crc32c(salt)
}

fn header_page(version: u32, seq: u64, salt: &[u8; 16]) -> [u8; PAGE as usize] {
    let mut record = [0; RECORD];
    record[0..8].copy_from_slice(MAGIC);
    record[8..12].copy_from_slice(&version.to_le_bytes());
    record[16..24].copy_from_slice(&seq.to_le_bytes());
    record[24..40].copy_from_slice(salt);
    let crc = crc32c::crc32c(&record[..60]);
    record[60..].copy_from_slice(&crc.to_le_bytes());
    let mut page = [0; PAGE as usize];
    page[..RECORD].copy_from_slice(&record);
    page[COPY_AT..COPY_AT + RECORD].copy_from_slice(&record);
    page
}

/// Version and salt of the header record at `at`, if it is intact and of file `seq`.
fn parse_record(page: &[u8; PAGE as usize], at: usize, seq: u64) -> Option<(u32, [u8; 16])> {
    let record = &page[at..at + RECORD];
    let u32_at = |i: usize| u32::from_le_bytes(std::array::from_fn(|k| record[i + k]));
    let found_seq = u64::from_le_bytes(std::array::from_fn(|k| record[16 + k]));
    let intact = record.starts_with(MAGIC) && u32_at(60) == crc32c::crc32c(&record[..60]) && found_seq == seq;
    intact.then(|| (u32_at(8), std::array::from_fn(|k| record[24 + k])))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::LocalDisk;
    use crate::disk_pressure::is_out_of_space;

    #[test]
    fn names_encode_the_sequence_number() {
        assert_eq!(parse_name(&file_name(0xabc)), Some(0xabc));
        for foreign in [
            "1.wal",
            "0000000000000ABC.wal",
            "LOCK",
            "0000000000000abc.wal.new",
            "0000000000000000.wal",
            "ffffffffffffffff.wal",
            "0010000000000000.wal",
            "+000000000000abc.wal",
        ] {
            assert_eq!(parse_name(foreign), None, "{foreign}");
        }
    }

    fn create(path: &Path, seq: u64, size: u64) -> io::Result<WalFile> {
        let disk: Arc<dyn Disk> = Arc::new(LocalDisk);
        WalFile::create(&disk, path, seq, VERSION, size, [7; 16])
    }

    fn open(path: &Path, seq: u64) -> Opened {
        let disk: Arc<dyn Disk> = Arc::new(LocalDisk);
        WalFile::open(&disk, path, seq).unwrap()
    }

    #[test]
    fn one_corrupt_copy_of_the_header_is_reported_and_survived_two_are_not() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(file_name(1));
        let file = create(&path, 1, 8192).unwrap();
        assert!(matches!(open(&path, 1), Opened::Intact(_)));
        assert!(matches!(open(&path, 2), Opened::Unreadable));
        let corrupt = |offset| file.write_all(&mut [IoSlice::new(b"x")], offset).unwrap();
        corrupt(30);
        assert!(matches!(open(&path, 1), Opened::Corrupt(_)));
        corrupt(2048 + 30);
        assert!(matches!(open(&path, 1), Opened::Unreadable));
    }

    #[test]
    fn a_file_of_the_version_before_is_intact() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(file_name(1));
        let file = create(&path, 1, 8192).unwrap();
        let write =
            |version| file.write_all(&mut [IoSlice::new(&header_page(version, 1, &[7; 16]))], 0).unwrap();
        write(OLDEST_VERSION);
        assert!(matches!(open(&path, 1), Opened::Intact(_)));
        write(STATE_REFERENCES_VERSION + 1);
        assert!(matches!(open(&path, 1), Opened::OtherVersion(_)));
    }

    #[test]
    fn a_file_that_cannot_be_allocated_leaves_only_what_was_there() {
        // In memory: other file systems fill the disk before they say that it is too small.
        let Ok(dir) = tempfile::tempdir_in("/dev/shm") else { return };
        let path = dir.path().join(file_name(1));
        let too_large = || create(&path, 1, 8 << 40).unwrap_err();
        assert!(is_out_of_space(&too_large()));
        assert!(!path.exists());
        create(&path, 1, 8192).unwrap();
        assert!(is_out_of_space(&too_large()));
        assert_eq!(create(&path, 2, PAGE).unwrap().len(), 8192, "its blocks are taken over");
        assert!(matches!(open(&path, 2), Opened::Intact(_)));
    }
}
