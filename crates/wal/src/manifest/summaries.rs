//! `SUMMARIES`: a copy of each segment's [summary](crate::footer), so that start-up reads one file instead of opening
//! tens of thousands.
//!
//! ```text
//!  0  CRC32C   u32   of the rest of the record
//!  4  length   u32   of the summary
//!  8  number   u64   of the segment
//! 16  seed     u32   of the segment
//! 20  summary
//! ```
//!
//! The file is never synced. Start-up uses a record only if the manifest lists the segment with that seed and with its
//! present length, and otherwise opens the segment. Errors therefore only cost time at the next start.

use std::collections::HashMap;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};

use bytes::{BufMut, Bytes};

use super::{SLACK, read};
use crate::codec::Cursor;
use crate::disk::{Access, Disk};
use crate::file::WalFile;
use crate::index::LogIndex;
use crate::relocate::Copied;
use crate::{GroupId, Shared, footer};

/// The name of the file.
pub const FILE: &str = "SUMMARIES";
const HEAD_LEN: usize = 20;

/// The content of the file.
#[derive(Debug, Default)]
pub struct Summaries {
    path: PathBuf,
    /// The records by the number and the seed of their segment. Only start-up and a replacement keep them in memory.
    records: HashMap<(u64, u32), Bytes>,
    /// The number of records in the file, and the end of the last of them.
    count: usize,
    end: u64,
    /// Records that are not written yet, and their number.
    pending: (Vec<u8>, usize),
}

impl Summaries {
    /// Reads the file in `dir` up to its first record that is not intact.
    pub fn read(disk: &dyn Disk, dir: &Path) -> Self {
        let mut summaries = Self { path: dir.join(FILE), ..Self::default() };
        let mut rest = Bytes::from(read(disk, &summaries.path).ok().flatten().unwrap_or_default());
        while let Some((segment, len)) = parse(&rest) {
            summaries.records.insert(segment, rest.split_to(len));
            summaries.count += 1;
            summaries.end += len as u64;
        }
        summaries
    }

    /// The summary of the segment with this number and seed.
    pub fn of(&self, number: u64, seed: u32) -> Option<Bytes> {
        self.records.get(&(number, seed)).map(|record| record.slice(HEAD_LEN..))
    }

    /// Adds the summary of a segment of `group`, unless the slots of `index` are not in its footer.
    pub fn add(&mut self, group: GroupId, file: &WalFile, index: &LogIndex) {
        let mut record = vec![0; 8];
        record.put_u64_le(file.seq);
        record.put_u32_le(file.seed);
        for extent in index.extents() {
            let Some(digest) = extent.digest() else { return };
            footer::put_summary(group, &extent, digest, &mut record);
        }
        let len = (record.len() - HEAD_LEN) as u32;
        record[4..8].copy_from_slice(&len.to_le_bytes());
        self.pending.0.put_u32_le(crc32c::crc32c(&record[4..]));
        self.pending.0.put_slice(&record[4..]);
        self.pending.1 += 1;
    }

    /// Writes what was added, and the summaries of these new segments. The file is first replaced if it is mostly outdated.
    pub fn append(&mut self, shared: &Shared, copied: &[Copied]) {
        self.records = HashMap::new();
        if shared.fail_if_unmounted() {
            return;
        }
        for segment in copied {
            self.add(segment.name.group, &segment.file, &segment.index);
        }
        if self.count > 2 * shared.segments.read().len() + SLACK {
            let mut records = Self::read(&*shared.options.disk, &shared.dir).records;
            let segments = shared.segments.read();
            for record in segments.values().filter_map(|it| records.remove(&(it.file.seq, it.file.seed))) {
                self.pending.0.put_slice(&record);
                self.pending.1 += 1;
            }
            (self.count, self.end) = (0, 0);
        }
        if let Err(error) = self.write(&*shared.options.disk) {
            tracing::debug!(%error, "WAL: cannot write {FILE}; the next start opens more segments");
        }
    }

    fn write(&mut self, disk: &dyn Disk) -> io::Result<()> {
        let (bytes, count) = std::mem::take(&mut self.pending);
        if count > 0 {
            let file = disk.open(&self.path, Access::Create)?;
            file.set_size(self.end)?;
            self.end = file.write_all_at(&mut [IoSlice::new(&bytes)], self.end)?;
            self.count += count;
        }
        Ok(())
    }
}

/// The number and the seed of the first record's segment, and the record's length, if it is intact.
fn parse(bytes: &[u8]) -> Option<((u64, u32), usize)> {
    let mut cursor = Cursor::new(bytes);
    let (crc, len, segment) =
        (cursor.u32()?, HEAD_LEN + cursor.u32()? as usize, (cursor.u64()?, cursor.u32()?));
    (crc == crc32c::crc32c(bytes.get(4..len)?)).then_some((segment, len))
}
