//! Reads at start-up. They return what the disk holds, even if the page cache has something else, and
//! continue past pages that cannot be read.
//!
//! Must never: mistake an unreadable page for one that was never written. Acknowledged data may follow it.

use std::io;
use std::path::Path;

use super::WalError;
use super::disk::{Access, Disk, DiskFile, is_unreadable};
use super::file::PAGE;

/// The byte that replaces each byte of a page that the disk cannot read. Neither frames nor parts that were never
/// written consist of it.
const UNREADABLE: u8 = 0xeb;

/// Writes the cached pages of the file at `path` to the disk and drops them from the page cache, so that the next read
/// comes from the disk.
///
/// After a failed fsync Linux considers the pages written, and the next fsync succeeds (Rebello and others, "Can
/// Applications Recover from fsync Failures?", USENIX ATC 2020). So what is read from the page cache may be on no disk.
pub fn settle(disk: &dyn Disk, path: &Path) -> Result<(), WalError> {
    let file = disk.open(path, Access::Read).map_err(WalError::io("open", path))?;
    // The first sync may report an earlier failure, once. Recovery determines what was lost by what is on the
    // disk.
    file.sync_all().or_else(|_| file.sync_all()).map_err(WalError::io("sync", path))?;
    file.drop_cache().map_err(WalError::io("drop the cached pages (fadvise) of", path))
}

/// Reads at most `buf.len()` bytes from `offset`, fewer only at the end of the file. Returns their number, and the end
/// of the last page among them that the disk cannot read.
pub fn read_up_to(file: &dyn DiskFile, buf: &mut [u8], offset: u64) -> io::Result<(usize, Option<u64>)> {
    read_around(buf, offset, |part, at| file.read_at(part, at))
}

fn read_around(
    buf: &mut [u8],
    offset: u64,
    read: impl Fn(&mut [u8], u64) -> io::Result<usize>,
) -> io::Result<(usize, Option<u64>)> {
    let (mut got, mut unreadable) = (0, None);
    while got < buf.len() {
        let at = offset + got as u64;
        match read(&mut buf[got..], at) {
            Ok(0) => break,
            Ok(n) => got += n,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            // A read ends before a page that fails, so the failing page is the first one of this read.
            Err(error) if is_unreadable(&error) => {
                let page_end = (at + 1).next_multiple_of(PAGE);
                let end = buf.len().min(got + (page_end - at) as usize);
                buf[got..end].fill(UNREADABLE);
                (got, unreadable) = (end, Some(page_end));
            }
            Err(error) => return Err(error),
        }
    }
    Ok((got, unreadable))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::unreadable;

    /// A disk of four pages of ones, of which it cannot read the second and the third.
    fn failing(part: &mut [u8], at: u64) -> io::Result<usize> {
        let until = match at / PAGE {
            0 => PAGE,
            1 | 2 => return Err(unreadable()),
            _ => 4 * PAGE,
        };
        let length = part.len().min((until - at) as usize);
        part[..length].fill(1);
        Ok(length)
    }

    #[test]
    fn pages_that_cannot_be_read_are_neither_blank_nor_the_end() {
        let page = PAGE as usize;
        let mut all = vec![0; 5 * page];
        assert_eq!(read_around(&mut all, 0, failing).unwrap(), (4 * page, Some(3 * PAGE)));
        let expected = [vec![1; page], vec![UNREADABLE; 2 * page], vec![1; page], vec![0; page]].concat();
        assert_eq!(all, expected);
    }

    #[test]
    fn a_read_within_a_page_that_fails_fills_only_what_was_requested() {
        let mut some = [0; 10];
        assert_eq!(read_around(&mut some, PAGE + 5, failing).unwrap(), (10, Some(2 * PAGE)));
        assert_eq!(some, [UNREADABLE; 10]);
    }

    #[test]
    fn other_errors_are_returned() {
        let deny = |_: &mut [u8], _| Err(io::ErrorKind::PermissionDenied.into());
        assert_eq!(read_around(&mut [0; 10], 0, deny).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
    }
}
