//! Appends to the newest file with direct I/O, so that a flush neither allocates nor writes back pages of the page
//! cache. On a file system without direct I/O, it appends through the page cache.
//!
//! Direct I/O writes whole pages from aligned memory. The frames are therefore gathered in a buffer, after the
//! bytes that their first page already has, and followed by zeros. The disk gets the same pages that the kernel would
//! write, and they are durable only after a sync of the file.
//!
//! Must never: change a byte of an earlier append, or make the file longer than the appended bytes do.

use std::io::{self, IoSlice};

use memmap2::MmapMut;

use super::disk::{DiskFile, system};
use super::disk_pressure::is_out_of_space;
use super::file::{self, WalFile};

const PAGE: usize = file::PAGE as usize;
const HUGE_PAGE: usize = 2 << 20;
/// The most bytes in one direct write.
const BUFFER: usize = if cfg!(test) { 3 * PAGE } else { HUGE_PAGE };

/// Writes the frames of one file after the other.
#[derive(Default)]
pub struct Appender {
    /// The file, as long as it is written with direct I/O.
    direct: Option<Box<dyn DiskFile>>,
    /// Whether the fallback has been logged.
    is_logged: bool,
    buffer: Option<MmapMut>,
    /// Where the last append ended, and the bytes of that page up to there.
    end: u64,
    last_page: Vec<u8>,
}

impl Appender {
    /// Begins a file that has only its header page.
    pub fn begin(&mut self, file: &WalFile) {
        self.direct = file.open_direct().inspect_err(|error| self.log_fallback(error)).ok();
        self.last_page.clear();
    }

    /// Writes at `offset`, which is the end of the last append or the start of a later page. After an error,
    /// the append may be repeated.
    pub fn append(&mut self, file: &WalFile, slices: &mut [IoSlice<'_>], offset: u64) -> io::Result<()> {
        let end = offset + slices.iter().map(|slice| slice.len() as u64).sum::<u64>();
        let head = if offset == self.end { &self.last_page[..] } else { &[] };
        if let Some(direct) = &self.direct
            && end.next_multiple_of(file::PAGE) <= file.len()
        {
            let parts = std::iter::once(head).chain(slices.iter().map(|slice| &**slice));
            match write_pages(&**direct, aligned(&mut self.buffer)?, parts, offset - head.len() as u64) {
                Ok(last_page) => {
                    last_page.clone_into(&mut self.last_page);
                    self.end = end;
                    return Ok(());
                }
                Err(error) if needs_fallback(&error) => self.log_fallback(&error),
                Err(error) => return Err(error),
            }
        }
        self.finish(file)?;
        file.write_all(slices, offset)
    }

    /// Writes zeros over the unused page at `offset`.
    pub fn clear_page(&mut self, file: &WalFile, offset: u64) -> io::Result<()> {
        let zeros = &[0; PAGE][..];
        if let Some(direct) = &self.direct {
            match write_pages(&**direct, aligned(&mut self.buffer)?, [zeros], offset) {
                Err(error) if needs_fallback(&error) => self.finish(file)?,
                written => return written.map(drop),
            }
        }
        file.write_all(&mut [IoSlice::new(zeros)], offset)
    }

    /// Ends direct I/O on the file. Its last page is put into the page cache, so that the next write does not
    /// depend on reading it back.
    pub fn finish(&mut self, file: &WalFile) -> io::Result<()> {
        let used = self.last_page.len();
        if self.direct.is_some() && used > 0 {
            let mut page = [0; PAGE];
            page[..used].copy_from_slice(&self.last_page);
            file.write_all(&mut [IoSlice::new(&page)], self.end - used as u64)?;
        }
        self.direct = None;
        Ok(())
    }

    fn log_fallback(&mut self, error: &io::Error) {
        if !std::mem::replace(&mut self.is_logged, true) {
            tracing::info!(%error, "WAL: direct I/O is not available; writing through the page cache");
        }
    }
}

/// Whether a direct write is repeated through the page cache: the file system needs a larger alignment, or space is
/// lacking. Only the page cache distinguishes a full file system, which rejects the write, from a thinly provisioned
/// device, which fails the sync.
fn needs_fallback(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::InvalidInput || is_out_of_space(error)
}

/// The buffer for direct writes, which is mapped on first use. It lies in one huge page if the kernel provides one.
/// The disk then gets one piece of memory instead of one for each page, which a virtual disk writes much faster.
fn aligned(buffer: &mut Option<MmapMut>) -> io::Result<&mut [u8]> {
    let start_of = |map: &MmapMut| map.as_ptr().addr().wrapping_neg() % HUGE_PAGE;
    let map = if let Some(map) = buffer {
        map
    } else {
        let mut map = MmapMut::map_anon(2 * HUGE_PAGE)?;
        let start = start_of(&map);
        // This fails on a kernel without huge pages.
        drop(system::allocate_huge_page(&mut map, start));
        buffer.insert(map)
    };
    let start = start_of(map);
    Ok(&mut map[start..start + BUFFER])
}

/// Writes the parts from the page at `offset` on, and zeros up to the next page. Returns the bytes of the parts
/// that share a page with those zeros.
fn write_pages<'a, 'b>(
    file: &dyn DiskFile,
    buffer: &'a mut [u8],
    parts: impl IntoIterator<Item = &'b [u8]>,
    mut offset: u64,
) -> io::Result<&'a [u8]> {
    let mut filled = 0;
    for mut part in parts {
        while !part.is_empty() {
            let len = part.len().min(buffer.len() - filled);
            buffer[filled..filled + len].copy_from_slice(&part[..len]);
            (part, filled) = (&part[len..], filled + len);
            if filled == buffer.len() {
                (offset, filled) = (file.write_all_at(&mut [IoSlice::new(buffer)], offset)?, 0);
            }
        }
    }
    let padded = filled.next_multiple_of(PAGE);
    buffer[filled..padded].fill(0);
    file.write_all_at(&mut [IoSlice::new(&buffer[..padded])], offset)?;
    Ok(&buffer[filled - filled % PAGE..filled])
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

    use proptest::prelude::*;

    use super::*;
    use crate::disk::{Access, Disk, LocalDisk, MemoryDisk};

    fn begin(disk: Arc<dyn Disk>, path: &Path, size: u64) -> (Appender, WalFile) {
        let (mut appender, file) = (
            Appender::default(),
            WalFile::create(&disk, path, 1, crate::file::VERSION, size, [7; 16]).unwrap(),
        );
        appender.begin(&file);
        (appender, file)
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn the_file_has_the_same_bytes_with_and_without_direct_io(
            alignment in prop::sample::select(&MemoryDisk::DIRECT_ALIGNMENTS[..]),
            appends in prop::collection::vec((prop_oneof![1..300_usize, 1..30_000_usize, Just(BUFFER)], 0..6), 1..12),
        ) {
            const SIZE: usize = 20 * PAGE + 104;
            let disk = MemoryDisk::default();
            disk.set_direct_alignment(alignment);
            let (mut appender, file) = begin(Arc::new(disk.clone()), Path::new("/file"), SIZE as u64);
            let mut expected = file.read_vec(PAGE, 0).unwrap();
            for (len, event) in appends {
                let bytes: Vec<u8> = (0..len).map(|at| ((at + len) % 251) as u8 + 1).collect();
                let slices = || bytes.chunks(1000).map(IoSlice::new).collect::<Vec<_>>();
                let next_page = expected.len().next_multiple_of(PAGE);
                match event {
                    0 => expected.resize(next_page, 0),
                    1 if next_page + PAGE <= SIZE => appender.clear_page(&file, next_page as u64).unwrap(),
                    _ => {}
                }
                disk.fail_after(if event == 2 { 1 } else { u64::MAX });
                let first_attempt = appender.append(&file, &mut slices(), expected.len() as u64);
                disk.fail_after(u64::MAX);
                first_attempt.or_else(|_| appender.append(&file, &mut slices(), expected.len() as u64)).unwrap();
                expected.extend(&bytes);
            }
            if alignment == Some(file::PAGE) {
                prop_assert_eq!(appender.direct.is_some(), expected.len() <= 20 * PAGE);
            }
            appender.finish(&file).unwrap();
            expected.resize(expected.len().max(SIZE), 0);
            prop_assert!(disk.read_file(&file.path).unwrap() == Some(expected));
        }
    }

    #[test]
    fn a_direct_write_without_space_is_repeated_through_the_page_cache() {
        let (mut appender, file) = begin(Arc::new(MemoryDisk::default()), Path::new("/file"), 1 << 20);
        appender.append(&file, &mut [IoSlice::new(b"one")], file::PAGE).unwrap();
        let full = MemoryDisk::default();
        full.set_free_space(Some(0));
        appender.direct = Some(full.open(&file.path, Access::Create).unwrap());
        appender.append(&file, &mut [IoSlice::new(b"two")], file::PAGE + 3).unwrap();
        assert_eq!(file.read_vec(7, file::PAGE).unwrap(), b"onetwo\0");
    }

    #[test]
    fn a_reader_of_the_page_cache_sees_each_append_to_the_page_that_it_reads() {
        let dir = tempfile::tempdir().unwrap();
        let (mut appender, file) = begin(Arc::new(LocalDisk), &dir.path().join("file"), 1 << 20);
        let end = AtomicU64::new(0);
        std::thread::scope(|scope| {
            let writer = scope.spawn(|| {
                for offset in (file::PAGE..).step_by(1000).take(200) {
                    appender.append(&file, &mut [IoSlice::new(&[7; 1000])], offset).unwrap();
                    end.store(offset + 1000, SeqCst);
                    assert_eq!(file.read_vec(1000, offset).unwrap(), [7; 1000]);
                }
            });
            while !writer.is_finished() {
                if let Some(offset) = end.load(SeqCst).checked_sub(1000) {
                    assert_eq!(file.read_vec(1000, offset).unwrap(), [7; 1000]);
                }
                std::thread::yield_now();
            }
        });
    }
}
