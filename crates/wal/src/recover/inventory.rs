//! The names in the WAL's directories. Names that the WAL does not give, such as rsync's temporary ones, are ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::disk::Disk;
use crate::file::{FIRST_SEGMENT, Opened, WalFile, file_name, parse_name};
use crate::manifest::loss::Loss;
use crate::manifest::tail::Recorded;
use crate::manifest::{Listing, Record};
use crate::pages::settle;
use crate::reclaim::ASIDE;
use crate::segment::Name;
use crate::{WalError, head};

/// How many numbers of segments a start skips for each WAL file that has existed.
const SEGMENTS_PER_FILE: u64 = 1 << 20;

/// The files that start-up finds.
pub struct Inventory<'a> {
    pub disk: &'a Arc<dyn Disk>,
    pub dir: &'a Path,
    pub segment_dir: &'a Path,
    pub listing: Listing,
    /// The numbers of the WAL files, of those that are set aside, and of the prepared ones.
    pub files: BTreeSet<u64>,
    pub aside: BTreeSet<u64>,
    pub prepared: BTreeSet<u64>,
    /// The segments by their numbers.
    pub segments: BTreeMap<u64, Name>,
    /// Segments whose number another one has. Releases up to 2.5 give the numbers of deleted segments to new ones.
    pub duplicates: Vec<Name>,
    /// Segments that were never finished.
    pub unfinished: Vec<PathBuf>,
}

impl<'a> Inventory<'a> {
    /// Lists the directories, and makes reads of the newest WAL file return what the disk holds.
    pub fn read(disk: &'a Arc<dyn Disk>, dir: &'a Path, segment_dir: &'a Path) -> Result<Self, WalError> {
        let numbers = |dir: &Path, suffix: &str| -> Result<BTreeSet<u64>, WalError> {
            Ok(names(&**disk, dir)?
                .iter()
                .filter_map(|name| parse_name(name.strip_suffix(suffix)?))
                .collect())
        };
        let (files, aside, prepared) =
            (numbers(dir, "")?, numbers(&dir.join(ASIDE), "")?, numbers(dir, ".new")?);
        if let Some(newest) = files.last() {
            // Each older file was sealed, and synced whole, before the next one began.
            settle(&**disk, &dir.join(file_name(*newest)))?;
        }
        let listing = Listing::read(&**disk, dir)?;
        let is_listed = |name: Name| matches!(listing.records.get(&name.number), Some(Record::Segment(it)) if it.name() == name);
        let (mut segments, mut duplicates, mut unfinished) = (BTreeMap::new(), Vec::new(), Vec::new());
        for text in names(&**disk, segment_dir)? {
            match Name::parse(&text) {
                Some(name) if segments.contains_key(&name.number) && !is_listed(name) => {
                    duplicates.push(name);
                }
                Some(name) => duplicates.extend(segments.insert(name.number, name)),
                None => unfinished
                    .extend(text.strip_suffix(".new").and_then(Name::parse).map(|_| segment_dir.join(&text))),
            }
        }
        Ok(Self { disk, dir, segment_dir, listing, files, aside, prepared, segments, duplicates, unfinished })
    }

    /// Opens a WAL file, if it is readable. One that is set aside gets the path to which it would return.
    pub fn open(&self, seq: u64) -> Result<Option<WalFile>, WalError> {
        let name = file_name(seq);
        let path =
            if self.files.contains(&seq) { self.dir.join(&name) } else { self.dir.join(ASIDE).join(&name) };
        Ok(match WalFile::open(self.disk, &path, seq).map_err(WalError::io("open", &path))? {
            Opened::Intact(file) | Opened::Corrupt(file) => Some(file.returning_to(self.dir.join(name))),
            Opened::Unreadable | Opened::OtherVersion(_) => None,
        })
    }

    /// Fails if a copy was written over a directory that had continued on its own. The newest checkpoint would hide the
    /// copy's last writes, and both sides may have acknowledged some, so only the operator can choose.
    pub fn reject_mixed_copies(&self) -> Result<(), WalError> {
        let Recorded::Durable { end, .. } = Recorded::read(&**self.disk, self.dir)? else { return Ok(()) };
        let Some(&next) = self.files.range(end.file.saturating_add(1)..).next() else { return Ok(()) };
        // A start that has recorded a loss may have ended before it updated `TAIL`.
        if !self.files.contains(&end.file)
            || self.open(end.file)?.is_none_or(|file| file.seed != end.seed)
            || Loss::read(&**self.disk, self.dir)? == Loss::Unconditional
        {
            return Ok(());
        }
        let predecessor = self.open(next)?.as_ref().map(head::predecessor).transpose()?.flatten();
        if predecessor.is_some_and(|it| it.file != end.file || !it.includes(end)) {
            return Err(WalError::MixedCopies { dir: self.dir.to_path_buf(), last: file_name(end.file) });
        }
        Ok(())
    }

    /// A number above those of all earlier segments, including deleted and missing ones. One of those that returns then
    /// overrides no later segment.
    pub fn next_segment(&self, next_seq: u64) -> u64 {
        let skipped = (next_seq - 1).saturating_mul(SEGMENTS_PER_FILE).min(FIRST_SEGMENT / 2);
        self.segments.last_key_value().map_or(0, |(newest, _)| newest + 1).max(FIRST_SEGMENT + skipped)
    }
}

fn names(disk: &dyn Disk, dir: &Path) -> Result<Vec<String>, WalError> {
    if !disk.exists(dir).map_err(WalError::io("look for", dir))? {
        return Ok(Vec::new());
    }
    disk.list(dir).map_err(WalError::io("list", dir))
}
