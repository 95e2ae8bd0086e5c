//! Direct I/O, preallocation, control of the page cache and huge pages on Linux.

use std::fs::File;
use std::io::{self, IoSliceMut};
use std::num::NonZeroU64;
use std::path::Path;

use memmap2::MmapMut;
use nix::sys::resource::{UsageWho, getrusage};
use parking_lot::Mutex;
use rustix::fs::{Advice, FallocateFlags, Mode, OFlags, ResolveFlags, SeekFrom};
use rustix::io::{Errno, ReadWriteFlags};

pub fn open_direct(path: &Path, writes: bool) -> io::Result<File> {
    let access = if writes { OFlags::WRONLY } else { OFlags::RDONLY };
    Ok(rustix::fs::open(path, access | OFlags::DIRECT | OFlags::CLOEXEC, Mode::empty())?.into())
}

/// Needs Linux 5.12.
pub fn open_cached(path: &Path) -> Option<File> {
    let flags = OFlags::RDONLY | OFlags::CLOEXEC;
    rustix::fs::openat2(rustix::fs::CWD, path, flags, Mode::empty(), ResolveFlags::CACHED)
        .ok()
        .map(File::from)
}

/// The kernel counts the sectors that it requests for a thread, including its read-ahead.
pub fn bytes_read_by_thread() -> Option<u64> {
    getrusage(UsageWho::RUSAGE_THREAD).ok().map(|usage| 512 * usage.block_reads().unsigned_abs())
}

pub fn allocate(file: &File, size: u64) -> io::Result<()> {
    extend_if_unsupported(file, size, rustix::fs::fallocate(file, FallocateFlags::empty(), 0, size))
}

/// Without `fallocate` in the file system or the kernel, the file gets its length but no space.
fn extend_if_unsupported(file: &File, size: u64, allocated: Result<(), Errno>) -> io::Result<()> {
    match allocated {
        Err(Errno::OPNOTSUPP | Errno::NOSYS) if file.metadata()?.len() < size => file.set_len(size),
        Ok(()) | Err(Errno::OPNOTSUPP | Errno::NOSYS) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// Zeros that a read has brought into the page cache count as written.
pub fn written_end(file: &File, from: u64) -> Option<u64> {
    let mut end = from;
    loop {
        end = match rustix::fs::seek(file, SeekFrom::Data(end)) {
            Ok(data) => rustix::fs::seek(file, SeekFrom::Hole(data)).ok()?,
            Err(error) => return (error == Errno::NXIO).then_some(end),
        };
    }
}

/// Fills `buf` if all of it is in the page cache.
pub fn read_cached(file: &File, buf: &mut [u8], offset: u64) -> bool {
    rustix::io::preadv2(file, &mut [IoSliceMut::new(buf)], offset, ReadWriteFlags::NOWAIT) == Ok(buf.len())
}

pub fn prefetch(file: &File, offset: u64, len: NonZeroU64) -> io::Result<()> {
    Ok(rustix::fs::fadvise(file, offset, Some(len), Advice::WillNeed)?)
}

/// Drops clean pages from the cache and begins to write dirty ones. Without `len`, up to the end of the file.
pub fn drop_pages(file: &File, offset: u64, len: Option<NonZeroU64>) -> io::Result<()> {
    Ok(rustix::fs::fadvise(file, offset, len, Advice::DontNeed)?)
}

/// Keeps the kernel from giving this process huge pages that it has not requested.
pub fn disable_huge_pages() {
    // Only a kernel without huge pages rejects this.
    let _ = rustix::thread::disable_transparent_huge_pages(true);
}

/// Allocates the huge page at `start`, even if the process has disabled them.
pub fn allocate_huge_page(map: &mut MmapMut, start: usize) -> io::Result<()> {
    // The setting is that of the whole process, so another thread would restore the temporary value.
    static SETTING: Mutex<()> = Mutex::new(());
    map.advise(memmap2::Advice::HugePage)?;
    let _setting = SETTING.lock();
    let were_disabled = rustix::thread::transparent_huge_pages_are_disabled()?;
    rustix::thread::disable_transparent_huge_pages(false)?;
    map[start] = 1;
    Ok(rustix::thread::disable_transparent_huge_pages(were_disabled)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_fallocate_a_file_grows_and_never_shrinks() {
        for unsupported in [Errno::OPNOTSUPP, Errno::NOSYS] {
            let file = tempfile::tempfile().unwrap();
            for size in [100, 10] {
                extend_if_unsupported(&file, size, Err(unsupported)).unwrap();
                assert_eq!(file.metadata().unwrap().len(), 100);
            }
            let error = extend_if_unsupported(&file, 200, Err(Errno::NOSPC)).unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::StorageFull);
        }
    }
}
