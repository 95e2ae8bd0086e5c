//! Compares the files that start-up has found with the [manifest](crate::manifest).

use std::collections::BTreeMap;

use super::Recovery;
use crate::file::{FIRST_SEGMENT, WalFile, file_name};
use crate::group::Durable;
use crate::manifest::tail::{self, Recorded};
use crate::manifest::{self, Position, Record, SegmentRecord};
use crate::scan::read_trailer;
use crate::segment::{Name, is_segment};
use crate::{GroupId, WalError, head};

/// The report on a listed file that does not exist. It is dropped if no group needs the file.
pub const MISSING: &str = "the file is listed in the manifest, but missing";

impl Recovery<'_> {
    /// Returns the record of a segment, if it is about this very file.
    pub(super) fn listed_segment(&self, name: Name, seed: Option<u32>) -> Option<SegmentRecord> {
        let Record::Segment(record) = self.listing.records.get(&name.number)? else { return None };
        (record.name() == name && seed.is_none_or(|seed| seed == record.seed)).then(|| record.clone())
    }

    /// Reports the listed files that do not exist. Gaps between WAL files are reported already.
    pub(super) fn report_missing_files(&mut self) {
        let oldest = self.image.files.keys().chain(&self.lost).min().copied().unwrap_or(0);
        let mut missing = Vec::new();
        for record in self.listing.records.values() {
            match record {
                Record::Sealed { end, is_deleted: false } if end.file < oldest => {
                    missing.push(self.dir.join(file_name(end.file)));
                }
                Record::Segment(listed)
                    if self.image.segments.get(&listed.number).is_none_or(|it| it.name != listed.name()) =>
                {
                    missing.push(self.segment_dir.join(listed.name().file_name()));
                    self.image.damaged_segments.push(listed.clone());
                }
                _ => {}
            }
        }
        for path in missing {
            self.report(&path, 0, MISSING);
        }
        if let Some(offset) = self.listing.corrupt_at {
            self.report(&self.dir.join(manifest::FILE), offset, "damaged record; the manifest is replaced");
        }
    }

    /// The groups in which a missing or damaged segment has uncovered the bodies that it had replaced. Their logs
    /// look complete, and may have records that were removed.
    pub(super) fn reverted_groups(&self) -> Vec<GroupId> {
        let is_reverted = |segment: &&SegmentRecord| {
            let group = self.image.groups.get(&segment.group);
            segment.is_rewritten && group.is_some_and(|group| self.has_older_copies(group, segment))
        };
        self.image.damaged_segments.iter().filter(is_reverted).map(|segment| segment.group).collect()
    }

    /// Keeps the reports on missing segments whose entries are still in the WAL files from which they were sorted.
    pub(super) fn report_replaceable_segments(&mut self) {
        for segment in self.image.damaged_segments.iter().filter(|segment| !segment.is_rewritten) {
            if self
                .image
                .groups
                .get(&segment.group)
                .is_some_and(|group| self.has_older_copies(group, segment))
            {
                let path = self.segment_dir.join(segment.name().file_name());
                let report =
                    self.image.corruptions.iter_mut().find(|it| it.file == path && it.what == MISSING);
                if let Some(report) = report {
                    report.what.push_str("; older files still have entries of it");
                }
            }
        }
    }

    /// Whether the log takes live entries of the segment from files that were written before it.
    fn has_older_copies(&self, group: &Durable, segment: &SegmentRecord) -> bool {
        let live = segment.entries.start.max(group.state.first_index())..segment.entries.end;
        let is_older = |file: u64| match self.image.segments.get(&file) {
            Some(other) => file < segment.number && other.origin <= segment.origin,
            None => file <= segment.origin,
        };
        let mut extents = group.index.extents();
        extents
            .any(|extent| extent.first.max(live.start) < extent.next().min(live.end) && is_older(extent.file))
    }

    /// Finds where the frames of each WAL file end, and reports a loss if the manifest knows of later ones.
    pub(super) fn compare_ends(&mut self) -> Result<(), WalError> {
        let listed = self.listing.records.values().filter_map(|record| match record {
            Record::Sealed { end, .. } if !is_segment(end.file) => Some((end.file, *end)),
            _ => None,
        });
        let mut ends: BTreeMap<u64, Position> = listed.collect();
        let newest = self.image.files.last_key_value().map_or(0, |(seq, _)| *seq);
        let last_sealed = ends.last_key_value().map(|(seq, _)| *seq);
        ends.retain(|seq, _| *seq < newest);
        for file in self.image.files.values() {
            if ends.get(&file.seq).is_none_or(|listed| listed.seed != file.seed) {
                ends.remove(&file.seq);
                ends.extend(self.end_of(file)?.map(|end| (file.seq, end)));
            }
        }
        let found = ends.get(&newest).copied();
        self.image.ends = ends;

        let recorded = Recorded::read(&**self.disk, self.dir)?;
        match recorded {
            Recorded::Durable { end, .. } if end.file > newest => {
                self.lose_writes(end.file, 0, "the newest file is missing or unreadable");
            }
            Recorded::Durable { end, .. }
                if end.file == newest && !found.is_some_and(|it| it.includes(end)) =>
            {
                let offset = found.filter(|found| found.seed == end.seed).map_or(0, |found| found.end);
                self.lose_writes(newest, offset, &format!("the file was durable up to byte {}", end.end));
            }
            _ if last_sealed.is_some_and(|sealed| sealed >= newest) => {
                self.lose_writes(newest + 1, 0, "the newest file is missing or unreadable");
            }
            Recorded::Durable { end, is_closed: true } if end.file == newest => {
                if let Some((_, offset)) = self.image.tail {
                    self.image.torn = None;
                    self.report(
                        &self.dir.join(file_name(newest)),
                        offset,
                        "the footer is damaged or missing",
                    );
                }
            }
            Recorded::Durable { .. } => {}
            Recorded::Corrupt => {
                self.report(&self.dir.join(tail::FILE), 0, "damaged record; the file is replaced");
            }
            // Entries leave a file only after the next one was begun.
            Recorded::Nothing if newest > 0 && self.image.segments.values().any(|it| it.origin >= newest) => {
                self.lose_writes(newest + 1, 0, "a segment is newer than all WAL files");
            }
            Recorded::Nothing if self.has_lost_manifest()? => {
                let what = "the file is missing, as is MANIFEST, so the newest WAL files may be missing too";
                self.report(&self.dir.join(tail::FILE), 0, what);
                (self.image.has_lost_writes, self.image.torn) = (true, None);
            }
            Recorded::Nothing => self.image.is_end_unverified = newest > 0,
        }
        Ok(())
    }

    /// Whether `TAIL` is gone, and no list of files shows instead which WAL file is the newest. No crash leaves that.
    fn has_lost_manifest(&self) -> Result<bool, WalError> {
        for path in [tail::FILE, manifest::FILE].map(|name| self.dir.join(name)) {
            if self.disk.exists(&path).map_err(WalError::io("look for", &path))? {
                return Ok(false);
            }
        }
        self.image.files.last_key_value().map_or(Ok(false), |(_, newest)| head::had_tail_file(newest))
    }

    /// Where the frames of a WAL file end; `None` if it is sealed and its trailer is corrupt.
    fn end_of(&self, file: &WalFile) -> Result<Option<Position>, WalError> {
        let end = match self.image.tail {
            Some((seq, end)) if seq == file.seq => Some(end),
            _ => read_trailer(file).map_err(WalError::io("read", &file.path))?.map(|trailer| trailer.index),
        };
        Ok(end.map(|end| Position { file: file.seq, seed: file.seed, end }))
    }

    /// Reports that writes from this place on are lost.
    pub fn lose_writes(&mut self, file: u64, offset: u64, cause: &str) {
        self.report(
            &self.dir.join(file_name(file)),
            offset,
            &format!("acknowledged writes are lost: {cause}"),
        );
        (self.image.has_lost_writes, self.image.torn) = (true, None);
    }
}

/// Returns what must be assumed of a segment that is not listed. `next` is the index after the entries that were
/// found in it, and `origin` comes from its trailer.
pub fn assumed_record(name: Name, file: &WalFile, next: u64, origin: Option<u64>) -> SegmentRecord {
    let Name { group, first, number } = name;
    let (entries, origin) = (first..next.max(first.saturating_add(1)), origin.unwrap_or(FIRST_SEGMENT - 1));
    SegmentRecord { number, seed: file.seed, len: file.len(), group, entries, origin, is_rewritten: true }
}
