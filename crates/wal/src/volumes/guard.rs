//! A disk that passes every operation in the segments' directory through its [`SegmentVolume`].

use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::SegmentVolume;
use super::operations::Direction;
use crate::disk::{Access, Buffer, Disk, DiskFile, DiskLock, DiskSpace, Metadata, ThreadReads};

/// The disk of a WAL whose segments have a volume of their own.
#[derive(Debug)]
pub struct GuardedDisk {
    volume: Arc<SegmentVolume>,
    /// The WAL's directory, if its volume is mounted within that of the segments.
    nested: Option<PathBuf>,
}

#[derive(Debug)]
struct GuardedFile {
    volume: Arc<SegmentVolume>,
    file: Arc<dyn DiskFile>,
}

impl GuardedDisk {
    /// Guards the segment volume of the WAL in `wal_dir`.
    pub fn new(volume: Arc<SegmentVolume>, wal_dir: &Path) -> Self {
        Self { nested: wal_dir.starts_with(&volume.dir).then(|| wal_dir.to_path_buf()), volume }
    }

    fn guards(&self, path: &Path) -> bool {
        path.starts_with(&self.volume.dir) && !self.nested.as_ref().is_some_and(|dir| path.starts_with(dir))
    }

    fn read<T: Send + 'static>(
        &self,
        path: &Path,
        read: fn(&dyn Disk, &Path) -> io::Result<T>,
    ) -> io::Result<T> {
        if !self.guards(path) {
            return read(&*self.volume.disk, path);
        }
        let path = path.to_path_buf();
        self.volume.read(move |disk| read(disk, &path))
    }

    fn change<T>(&self, path: &Path, change: impl FnOnce(&dyn Disk) -> io::Result<T>) -> io::Result<T> {
        if self.guards(path) { self.volume.change(change) } else { change(&*self.volume.disk) }
    }

    fn guard(&self, path: &Path, file: Box<dyn DiskFile>) -> Box<dyn DiskFile> {
        if self.guards(path) {
            Box::new(GuardedFile { volume: self.volume.clone(), file: file.into() })
        } else {
            file
        }
    }
}

impl Disk for GuardedDisk {
    fn open(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        let file = match access {
            Access::Read => self.read(path, |disk, path| disk.open(path, Access::Read)),
            _ => self.change(path, |disk| disk.open(path, access)),
        };
        Ok(self.guard(path, file?))
    }

    fn open_direct(&self, path: &Path, access: Access) -> io::Result<Box<dyn DiskFile>> {
        let file = match access {
            Access::Read => self.read(path, |disk, path| disk.open_direct(path, Access::Read)),
            _ => self.change(path, |disk| disk.open_direct(path, access)),
        };
        Ok(self.guard(path, file?))
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.read(path, |disk, path| disk.metadata(path))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.change(from, |disk| disk.rename(from, to))
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.change(path, |disk| disk.remove_file(path))
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        self.read(dir, |disk, dir| disk.list(dir))
    }

    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        self.change(dir, |disk| disk.create_dir(dir))
    }

    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        self.change(dir, |disk| disk.remove_dir(dir))
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        self.change(dir, |disk| disk.sync_dir(dir))
    }

    fn lock(&self, path: &Path) -> io::Result<DiskLock> {
        self.change(path, |disk| disk.lock(path))
    }

    fn space(&self, dir: &Path) -> io::Result<DiskSpace> {
        self.read(dir, |disk, dir| disk.space(dir))
    }

    fn thread_reads(&self) -> ThreadReads {
        self.volume.thread_reads()
    }

    fn is_same_dir(&self, one: &Path, other: &Path) -> bool {
        self.volume.disk.is_same_dir(one, other)
    }
}

impl GuardedFile {
    fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn DiskFile) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let file = self.file.clone();
        self.volume.read(move |_| read(&*file))
    }

    /// A read may outlive its caller, so it has a buffer of its own. `read` returns how much of that it has filled.
    fn read_into(
        &self,
        buf: &mut [u8],
        read: impl FnOnce(&dyn DiskFile, &mut [u8]) -> io::Result<usize> + Send + 'static,
    ) -> io::Result<usize> {
        let mut own = vec![0; buf.len()];
        let (len, own) = self.read(move |file| Ok((read(file, &mut own)?, own)))?;
        buf[..len].copy_from_slice(&own[..len]);
        Ok(len)
    }

    fn write<T>(&self, write: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        self.volume.run(Direction::Write, |_| write())
    }
}

impl DiskFile for GuardedFile {
    fn size(&self) -> io::Result<u64> {
        self.read(|file| file.size())
    }

    fn has_name(&self) -> io::Result<bool> {
        self.read(|file| file.has_name())
    }

    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        self.read_into(buf, move |file, buf| file.read_at(buf, offset))
    }

    fn read_vec_at(&self, len: usize, offset: u64) -> io::Result<Vec<u8>> {
        self.read(move |file| file.read_vec_at(len, offset))
    }

    fn read_part_at(&self, buf: Buffer, part: Range<usize>, offset: u64) -> io::Result<Buffer> {
        self.read(move |file| file.read_part_at(buf, part, offset))
    }

    fn read_pages_at(&self, buf: Buffer, offset: u64) -> io::Result<(Buffer, usize)> {
        self.read(move |file| file.read_pages_at(buf, offset))
    }

    fn read_once_at(&self, buf: &mut [u8], offset: u64) -> io::Result<()> {
        self.read_into(buf, move |file, buf| file.read_once_at(buf, offset).map(|()| buf.len())).map(drop)
    }

    fn written_end(&self, from: u64) -> io::Result<u64> {
        self.read(move |file| file.written_end(from))
    }

    fn drop_cache(&self) -> io::Result<()> {
        self.read(|file| file.drop_cache())
    }

    fn prefetch(&self, offset: u64, len: u64) {
        drop(self.read(move |file| {
            file.prefetch(offset, len);
            Ok(())
        }));
    }

    fn write_at(&self, slices: &[IoSlice<'_>], offset: u64) -> io::Result<usize> {
        self.write(|| self.file.write_at(slices, offset))
    }

    fn allocate(&self, size: u64) -> io::Result<()> {
        self.write(|| self.file.allocate(size))
    }

    fn set_size(&self, size: u64) -> io::Result<()> {
        self.write(|| self.file.set_size(size))
    }

    fn sync_data(&self) -> io::Result<()> {
        self.write(|| self.file.sync_data())
    }

    fn sync_all(&self) -> io::Result<()> {
        self.write(|| self.file.sync_all())
    }

    fn start_writeback(&self, offset: u64, len: u64) {
        drop(self.write(|| {
            self.file.start_writeback(offset, len);
            Ok(())
        }));
    }
}
