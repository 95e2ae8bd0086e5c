//! Start-up recovery: rebuilds the logs of all groups from the files of a directory.
//!
//! 0. The newest file, the only one in which writes may have failed, is synced and dropped from the page cache
//!    ([`pages`](crate::pages)): all later reads return what the disk holds.
//! 1. Every file's header page is read. The newest file whose checkpoint is complete is the **start**: state
//!    comes from that checkpoint and from the frames after it, nothing else is scanned.
//! 2. Segments and older files contribute only the positions of their entries: from the manifest's summaries or their
//!    footers, or from a scan if a footer is missing or corrupt. The live entry at an index is the last one written there. What is in
//!    segments was written earlier than what is left of the WAL files, or is a copy of it. The copy counts in
//!    the end, because it may have a smaller body.
//! 3. The checkpoint says which of these entries are live. If one of them is in no file, its group is
//!    quarantined. So is a group whose entries may have been replaced in a part of an older file that is lost
//!    ([`suspect_ranges`](crate::suspect_ranges)).
//! 4. The start and all files after it (normally there are none) are replayed frame by frame. Bad bytes are
//!    classified by `scan`: a torn tail is cut, corruption is reported. Then the [`states`] that are in older files are read.
//! 5. A newest file whose checkpoint never became durable holds nothing that was acknowledged: it is
//!    a leftover, and the file before it is the tail.
//! 6. The result is compared with the manifest ([`comparison`]). A group is quarantined if the loss of a segment has
//!    brought back older bodies. A log that ends before the last flush has [lost writes](crate::manifest::loss).
//!
//! [`leftovers`] selects the WAL files for these steps. Recovery changes nothing. The caller deletes the leftovers, seals
//! the tail where its intact frames end, and begins a new file, so that no frame is ever written after old bytes.

mod comparison;
mod inventory;
mod leftovers;
mod states;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::contents::{Contents, in_footer};
use crate::disk::Disk;
use crate::extent::Extent;
use crate::file::{OPEN_FILES, Opened, PAGE, WalFile, file_name, is_blank};
use crate::footer::{self, Form};
use crate::group::Durable;
use crate::head::{self, Head, head_of};
use crate::index::LogIndex;
use crate::manifest::summaries::Summaries;
use crate::manifest::{Listing, Position, SegmentRecord};
use crate::read::Failed;
use crate::reclaim::UNREADABLE;
use crate::replay::Replay;
use crate::segment::{self, Segment};
use crate::slots::SlotReader;
use crate::suspect_ranges::SuspectRanges;
use crate::{GroupId, WalError};
use inventory::Inventory;
use leftovers::FirstIndexes;
pub use leftovers::Leftovers;

/// Corruption found at start-up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Corruption {
    /// The file.
    pub file: PathBuf,
    /// Where in the file.
    pub offset: u64,
    /// What is wrong.
    pub what: String,
    /// The groups that are affected, or may be. They are quarantined. The list is empty if the corrupt bytes
    /// were not needed any more.
    pub groups: Vec<GroupId>,
}

/// The unfinished end of the newest file, which was cut off. None of it had been acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TornTail {
    /// The file.
    pub file: PathBuf,
    /// Where it was cut.
    pub offset: u64,
}

/// The report on a group that was quarantined by an earlier start and not removed since.
pub const EARLIER: &str = "quarantined since an earlier start";

/// The result of recovering a directory.
#[derive(Debug, Default)]
pub struct Image {
    /// The groups.
    pub groups: BTreeMap<GroupId, Durable>,
    /// The files, oldest first, by sequence number.
    pub files: BTreeMap<u64, Arc<WalFile>>,
    /// The segments by number, including unreadable ones and those that no entry needs.
    pub segments: BTreeMap<u64, Arc<Segment>>,
    /// The newest file, if it is readable and has to be sealed: its number and the end of its frames.
    pub tail: Option<(u64, u64)>,
    /// Number of the file to come.
    pub next_seq: u64,
    /// The corruption.
    pub corruptions: Vec<Corruption>,
    /// The WAL files whose header page is unreadable.
    pub unreadable: Vec<PathBuf>,
    /// The torn tail.
    pub torn: Option<TornTail>,
    /// Where the frames of each WAL file end, including some deleted ones, by sequence number.
    pub ends: BTreeMap<u64, Position>,
    /// Whether acknowledged writes of unknown groups are lost.
    pub has_lost_writes: bool,
    /// Whether the manifest does not say where the newest file should end.
    pub is_end_unverified: bool,
    /// The summaries of the segments, with those that are yet to be written.
    pub summaries: Summaries,
    /// Number of the segment to come.
    pub next_segment: u64,
    /// The segments that are missing or damaged.
    pub damaged_segments: Vec<SegmentRecord>,
    /// The WAL files from this number on were read for all groups.
    pub first_file: u64,
    /// The newest WAL file up to the start that follows a missing or damaged one.
    after_damage: Option<u64>,
    /// The groups that lacked entries at an earlier start.
    pub rechecked: BTreeSet<GroupId>,
    /// The files that are to be moved or deleted.
    pub leftovers: Leftovers,
}

impl Image {
    /// The file with this number, WAL file or segment.
    pub fn file(&self, number: u64) -> Option<&Arc<WalFile>> {
        self.files.get(&number).or_else(|| self.segments.get(&number).map(|segment| &segment.file))
    }

    /// Returns the base of an entry in an extent of `group`, or the base after its last entry; `None` if the
    /// slot is corrupt or its file is missing.
    fn base_at(&self, group: GroupId, extent: &Extent, index: u64) -> Result<Option<u64>, WalError> {
        let Some(file) = self.file(extent.file) else { return Ok(None) };
        match SlotReader::new(group, file, extent, None).base_at(index).map_err(Failed::into_error) {
            Ok(base) => Ok(Some(base)),
            Err(WalError::Corrupt { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }
}

/// Reads the directory, and that of its segments.
pub fn recover(disk: &Arc<dyn Disk>, dir: &Path, segment_dir: &Path) -> Result<Image, WalError> {
    let inventory = Inventory::read(disk, dir, segment_dir)?;
    inventory.reject_mixed_copies()?;
    let mut image = leftovers::recover(&inventory)?;
    image.next_segment = inventory.next_segment(image.next_seq);
    Ok(image)
}

/// Recovers from the WAL files from `first_file` on. The `incomplete` groups also take entries from earlier ones.
fn attempt(inventory: &Inventory<'_>, first_file: u64, incomplete: &FirstIndexes) -> Result<Image, WalError> {
    let Inventory { disk, dir, segment_dir, ref listing, .. } = *inventory;
    let image =
        Image { first_file, next_seq: 1, summaries: Summaries::read(&**disk, dir), ..Image::default() };
    let (segments, lost, suspect_ranges, unexplained) = Default::default();
    let mut recovery =
        Recovery { disk, dir, segment_dir, image, listing, segments, lost, suspect_ranges, unexplained };
    recovery.load_segments(&inventory.segments)?;
    recovery.open_files(inventory.files.range(first_file..).copied())?;
    if recovery.image.next_seq > 1 {
        recovery.drop_unfinished_file()?;
    }
    recovery.report_missing_files();
    let start = recovery.find_start()?;
    let earlier = recovery.load_earlier(inventory, incomplete)?;
    recovery.load_older(start)?;
    recovery.image.files.extend(earlier);
    recovery.replay_from(start)?;
    recovery.compare_ends()?;
    Ok(recovery.image)
}

/// A recovery in progress.
pub struct Recovery<'a> {
    disk: &'a Arc<dyn Disk>,
    dir: &'a Path,
    segment_dir: &'a Path,
    /// What has been found so far.
    pub image: Image,
    listing: &'a Listing,
    /// The entries of each segment and its origin, by group, oldest segment first.
    segments: BTreeMap<GroupId, Vec<(LogIndex, u64)>>,
    /// Files that are missing or unreadable.
    lost: BTreeSet<u64>,
    /// Entries that corruption of the files before the start may have brought back.
    suspect_ranges: SuspectRanges,
    /// Indexes in [`Image::corruptions`] of corruption after the start's checkpoint that may have hit any
    /// group.
    pub unexplained: BTreeSet<usize>,
}

impl Recovery<'_> {
    /// Opens the segments and indexes their entries.
    fn load_segments(&mut self, names: &BTreeMap<u64, segment::Name>) -> Result<(), WalError> {
        for (&number, &name) in names {
            let path = self.segment_dir.join(name.file_name());
            let (segment, layer) = match self.summarised_segment(&path, name) {
                Some(loaded) => loaded,
                None => self.load_segment(path, name)?,
            };
            self.segments.entry(name.group).or_default().push((layer, segment.origin));
            self.image.segments.insert(number, Arc::new(segment));
        }
        for (group, layers) in &self.segments {
            self.image.groups.entry(*group).or_default().index =
                segment::layered(layers.iter().map(|(layer, _)| layer.clone()).collect());
        }
        Ok(())
    }

    /// Returns a segment without opening it, if the manifest describes it. Reads verify its slots and entries.
    fn summarised_segment(&self, path: &Path, name: segment::Name) -> Option<(Segment, LogIndex)> {
        let SegmentRecord { seed, len, entries, origin, is_rewritten, .. } =
            self.listed_segment(name, None)?;
        let summary = self.image.summaries.of(name.number, seed)?;
        self.disk.metadata(path).ok().filter(|found| found.size == len)?;
        let mut index = LogIndex::default();
        let at = len.checked_sub(summary.len() as u64)?;
        for (_, extent) in footer::decode(&summary, at, name.number, Form::Summary)? {
            index.extend(extent);
        }
        let file = Arc::new(WalFile::listed(self.disk, path, name.number, seed, len));
        let segment =
            Segment { name, file, origin, next: entries.end, is_rewritten, is_missing: false.into() };
        (index.range() == Some(entries)).then_some((segment, index))
    }

    fn load_segment(&mut self, path: PathBuf, name: segment::Name) -> Result<(Segment, LogIndex), WalError> {
        let (reports, mut index) = (self.image.corruptions.len(), LogIndex::default());
        let file = match WalFile::open(self.disk, &path, name.number).map_err(WalError::io("open", &path))? {
            Opened::Intact(file) => Some(file),
            Opened::Corrupt(file) => {
                self.report(&path, 0, "the header page is damaged, its copy was used");
                Some(file)
            }
            Opened::OtherVersion(version) => return Err(WalError::Version { path, version }),
            Opened::Unreadable => {
                self.report(&path, 0, "the header page is damaged: the segment is unreadable");
                None
            }
        };
        let listed = self.listed_segment(name, file.as_ref().map(|file| file.seed));
        let Contents { extents, flaws, origin, .. } =
            file.as_ref().map(Contents::of).transpose()?.unwrap_or_default();
        for (offset, what) in flaws {
            self.report(&path, offset, what);
        }
        for (group, extent) in extents {
            if group == name.group {
                index.extend(extent);
            } else {
                self.report(&path, PAGE, "the segment holds entries of a group that does not match its name");
            }
        }
        let unreadable =
            || WalFile::unreadable(self.disk, &path, name.number).map_err(WalError::io("open", &path));
        let file = Arc::new(file.map_or_else(unreadable, Ok)?.on_demand(path));
        // The entries of a segment of unknown origin replace no others.
        let origin = origin.or(listed.as_ref().map(|listed| listed.origin));
        let found_next = index.range().map_or(0, |range| range.end);
        let record = listed.unwrap_or_else(|| comparison::assumed_record(name, &file, found_next, origin));
        let (next, is_rewritten, origin) = (record.entries.end, record.is_rewritten, origin.unwrap_or(0));
        if self.image.corruptions.len() > reports {
            self.image.damaged_segments.push(record);
        } else {
            self.image.summaries.add(name.group, &file, &index);
        }
        Ok((Segment { name, file, origin, next, is_rewritten, is_missing: false.into() }, index))
    }

    fn open_files(&mut self, found: impl Iterator<Item = u64>) -> Result<(), WalError> {
        let mut previous = None;
        for seq in found {
            let path = self.dir.join(file_name(seq));
            match WalFile::open(self.disk, &path, seq).map_err(WalError::io("open", &path))? {
                Opened::Intact(file) => drop(self.image.files.insert(seq, Arc::new(file))),
                Opened::Corrupt(file) => {
                    self.report(&path, 0, "the header page is damaged, its copy was used");
                    self.image.files.insert(seq, Arc::new(file));
                }
                Opened::OtherVersion(version) => return Err(WalError::Version { path, version }),
                Opened::Unreadable => {
                    self.report(&path, 0, "the header page is damaged: the file is unreadable");
                    self.lost.insert(seq);
                    self.image.unreadable.push(path);
                }
            }
            if let Some(older) = self.image.files.values().nth_back(OPEN_FILES) {
                older.close();
            }
            if let Some(previous) = previous
                && previous + 1 != seq
            {
                // A file that an earlier start has moved away was reported then.
                let moved = |seq: &u64| {
                    self.disk.exists(&self.dir.join(UNREADABLE).join(file_name(*seq))).unwrap_or(false)
                };
                if let Some(missing) = (previous + 1..seq).find(|seq| !moved(seq)) {
                    self.report(&self.dir.join(file_name(missing)), 0, "the file is missing");
                }
                self.lost.insert(previous + 1);
            }
            previous = Some(seq);
            self.image.next_seq = seq.saturating_add(1);
        }
        if previous.is_none() && !self.image.segments.is_empty() {
            self.report(&self.dir.join(file_name(1)), 0, "there are segments, but no WAL file at all");
            self.lost.insert(1);
        }
        Ok(())
    }

    fn report(&mut self, file: &Path, offset: u64, what: &str) {
        let (file, what) = (file.to_path_buf(), what.to_owned());
        self.image.corruptions.push(Corruption { file, offset, what, groups: vec![] });
    }

    /// Ignores the newest file if it never became part of the WAL. The file before it must be there in that case: it
    /// could be deleted only after the checkpoint of the newest file was durable.
    fn drop_unfinished_file(&mut self) -> Result<(), WalError> {
        let seq = self.image.next_seq - 1;
        let follows = seq == 1 || self.image.files.contains_key(&(seq - 1));
        let path = self.dir.join(file_name(seq));
        let is_blank = || is_blank(&**self.disk, &path).map_err(WalError::io("read", &path));
        let unfinished = match self.image.files.get(&seq) {
            Some(file) => head_of(file)? == Head::Torn,
            None => self.lost.contains(&seq) && is_blank()?,
        };
        if follows && unfinished {
            self.image.files.remove(&seq);
            self.image.next_seq = seq;
            self.image.corruptions.retain(|corruption| corruption.file != path);
            self.image.unreadable.retain(|file| *file != path);
            self.image.torn = Some(TornTail { file: path, offset: PAGE });
            self.lost.remove(&seq);
        }
        Ok(())
    }

    /// The file from which to replay: the newest with a complete checkpoint, else the oldest.
    fn find_start(&self) -> Result<u64, WalError> {
        for (seq, file) in self.image.files.iter().rev() {
            if head_of(file)? == Head::Entire {
                return Ok(*seq);
            }
        }
        Ok(self.image.files.first_key_value().map_or(0, |(seq, _)| *seq))
    }

    /// Indexes the entries in the files before the start.
    fn load_older(&mut self, start: u64) -> Result<(), WalError> {
        let files: Vec<_> = self.image.files.range(..=start).map(|(_, file)| file.clone()).collect();
        let (mut unread, mut had_holes) = (files.first().map_or(0, |oldest| oldest.seq), false);
        for file in files {
            if had_holes || self.lost.range(unread..file.seq).next().is_some() {
                self.image.after_damage = Some(file.seq);
                for (group, state) in head::logs(&file)? {
                    let index = self.image.groups.get(&group).map(|group| &group.index);
                    self.suspect_ranges.compare_end(group, index, &state, file.seq);
                }
            }
            if file.seq < start {
                had_holes = self.load_file(&file)?;
                unread = file.seq + 1;
            }
        }
        Ok(())
    }

    /// Indexes the entries in one file before the start. Returns whether some may be lost.
    fn load_file(&mut self, file: &WalFile) -> Result<bool, WalError> {
        let Contents { extents, flaws, holes, .. } = Contents::of(file)?;
        for (offset, what) in flaws {
            self.report(&file.path, offset, what);
        }
        for (group, extent) in extents {
            let index = &mut self.image.groups.entry(group).or_default().index;
            self.suspect_ranges.compare_leaders(group, index, &extent, &holes);
            index.extend(extent);
        }
        Ok(!holes.is_empty())
    }

    /// The group, new if it was not known.
    pub fn group(&mut self, group: GroupId) -> &mut Durable {
        self.image.groups.entry(group).or_default()
    }

    fn replay_from(&mut self, start: u64) -> Result<(), WalError> {
        let older_corruptions = self.image.corruptions.len();
        let newest = self.image.files.last_key_value().map(|(seq, _)| *seq);
        let files: Vec<_> = self.image.files.range(start..).map(|(_, file)| file.clone()).collect();
        for file in files {
            let end = Replay::new(self, &file, file.seq == start).run()?;
            if newest == Some(file.seq) {
                self.image.tail = end.map(|end| (file.seq, end));
            }
            if end.is_none() {
                // The file is sealed: replace the slots in memory by the footer's digest of them.
                for (group, extent) in in_footer(&file)?.unwrap_or_default() {
                    if let Some(group) = self.image.groups.get_mut(&group) {
                        group.index.replace(extent);
                    }
                }
            }
        }
        // This goes by the files in which the entries were found, so it comes before segments take their place.
        let mut suspected = self.suspect_ranges.remaining(&self.image.groups);
        let oldest = self.image.files.first_key_value().map_or(0, |(seq, _)| *seq);
        for (group, segments) in std::mem::take(&mut self.segments) {
            if let Some(group) = self.image.groups.get_mut(&group).filter(|group| !group.quarantined) {
                // Newest first, so that no older segment overrides a newer one.
                for (segment, origin) in segments.into_iter().rev().filter(|(_, origin)| *origin >= oldest) {
                    group.index.prefer(segment, origin, group.state.first_index());
                }
            }
        }
        suspected.extend(self.reverted_groups());
        self.report_replaceable_segments();
        self.find_missing_entries(start, older_corruptions, &suspected)?;
        self.load_states()?;
        self.quarantine_all(start);
        self.forget_removed_groups();
        Ok(())
    }

    /// A group that was corrupted and has been removed since is no longer affected.
    fn forget_removed_groups(&mut self) {
        let groups = &self.image.groups;
        for report in &mut self.image.corruptions {
            report.groups.retain(|id| groups.get(id).is_some_and(|group| group.quarantined));
        }
        let needs_groups = |report: &Corruption| [EARLIER, comparison::MISSING].contains(&&*report.what);
        self.image.corruptions.retain(|report| !needs_groups(report) || !report.groups.is_empty());
    }

    /// Quarantines the groups that miss entries or are `suspected`, and names them in the reports on the
    /// older files. Called after the replay, since a purge in the last frames may be the reason why a file
    /// was deleted.
    fn find_missing_entries(
        &mut self,
        start: u64,
        older_corruptions: usize,
        suspected: &BTreeSet<GroupId>,
    ) -> Result<(), WalError> {
        let mut missing = Vec::new();
        for (id, group) in &self.image.groups {
            let base_at = |extent: &Extent, index| self.image.base_at(*id, extent, index);
            if !group.quarantined && (suspected.contains(id) || !group.is_complete(base_at)?) {
                missing.push(*id);
            }
        }
        if missing.is_empty() {
            return Ok(());
        }
        for id in &missing {
            let group = self.group(*id);
            (group.quarantined, group.lacks_entries) = (true, true);
        }
        let mut unexplained = missing.clone();
        for report in &mut self.image.corruptions[..older_corruptions] {
            let of_segment = segment::Name::of(&report.file);
            let is_wal_file = report.file.extension().is_some_and(|extension| extension == "wal");
            let may_hold = |id: &GroupId| of_segment.map_or(is_wal_file, |name| name.group == *id);
            report.groups.extend(missing.iter().filter(|id| may_hold(id)));
            unexplained.retain(|id| !may_hold(id));
        }
        if !unexplained.is_empty() {
            let file = self.dir.join(file_name(start));
            self.report(&file, PAGE, "entries listed in the checkpoint are missing from all files");
            if let Some(report) = self.image.corruptions.last_mut() {
                report.groups = unexplained;
            }
        }
        Ok(())
    }

    /// Quarantines every group if state may be lost and its group cannot be determined. If only the newest files are
    /// lost, the logs are intact as far as they go.
    fn quarantine_all(&mut self, start: u64) {
        let end = self.image.files.last_key_value().map_or(u64::MAX, |(newest, _)| *newest);
        self.image.has_lost_writes |=
            !self.unexplained.is_empty() || self.lost.range(start..).next().is_some();
        let lost: BTreeSet<_> =
            self.lost.range(start..end).map(|seq| self.dir.join(file_name(*seq))).collect();
        if self.unexplained.is_empty() && lost.is_empty() {
            return;
        }
        let groups: Vec<_> = self.image.groups.keys().copied().collect();
        for group in self.image.groups.values_mut() {
            (group.quarantined, group.lacks_entries) = (true, false);
        }
        for (number, corruption) in self.image.corruptions.iter_mut().enumerate() {
            if self.unexplained.contains(&number) || lost.contains(&corruption.file) {
                corruption.groups.clone_from(&groups);
            }
        }
    }
}
