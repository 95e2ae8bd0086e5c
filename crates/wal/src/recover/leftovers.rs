//! Decides which WAL files count. A copy of a directory may have files that the WAL had deleted, or get missing ones later.
//!
//! An entry discards all later ones of its group that were indexed before it. A deleted file would therefore hide the
//! segments that were written after it.
//!
//! 1. All groups read the files from the manifest's oldest one on.
//! 2. A group that then lacks entries, or did at an earlier start, also reads the *earlier* files, including those that
//!    are set aside. It skips their entries up to the first that is neither purged nor in a later segment.
//! 3. If a group still lacks entries, the manifest may be outdated. Both steps are repeated from the file after the last
//!    missing or damaged one. That result counts only if no group lacks entries in it.
//!
//! A deleted segment needs no rule: later ones and the WAL files override it, and the reclaimer deletes it again.
//!
//! Must never: delete a WAL file with entries while a group is quarantined.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::{Corruption, Image, Inventory, Recovery, attempt};
use crate::contents::Contents;
use crate::disk::Disk;
use crate::extent::Extent;
use crate::file::{WalFile, file_name};
use crate::preallocator::prepared_path;
use crate::reclaim::ASIDE;
use crate::{GroupId, WalError, head};

/// Groups, each with the index at which its log starts.
pub type FirstIndexes = BTreeMap<GroupId, u64>;

/// What happens to the files that are out of place.
#[derive(Debug, Default)]
pub struct Leftovers {
    /// Files that no group needs.
    deleted: Vec<PathBuf>,
    /// The numbers of the WAL files that were set aside, and are in use again.
    returned: Vec<u64>,
    /// WAL files that are to be set aside for quarantined groups.
    pub retained: Vec<PathBuf>,
}

pub fn recover(inventory: &Inventory<'_>) -> Result<Image, WalError> {
    // A copy may have a manifest that is newer than all its files.
    let first_file =
        Some(inventory.listing.first_file()).filter(|first| inventory.files.last() >= Some(first));
    let first_file = first_file.unwrap_or(0);
    let mut image = recover_from(inventory, first_file, FirstIndexes::new())?;
    if let Some(first_file) = image.after_damage.filter(|_| image.lacks_entries()) {
        let mut other = recover_from(inventory, first_file, image.incomplete_groups())?;
        if !other.lacks_entries() {
            image.corruptions.retain(|report| other.corruptions.iter().all(|it| it.file != report.file));
            other
                .corruptions
                .extend(image.corruptions.into_iter().map(|report| Corruption { groups: vec![], ..report }));
            image = other;
        }
    }
    image.release_earlier_files();
    image.leftovers = Leftovers::of(inventory, &image);
    Ok(image)
}

/// Steps 1 and 2. The `incomplete` groups take step 2 in any case.
fn recover_from(
    inventory: &Inventory<'_>,
    first_file: u64,
    mut incomplete: FirstIndexes,
) -> Result<Image, WalError> {
    let image = attempt(inventory, first_file, &FirstIndexes::new())?;
    incomplete.extend(image.incomplete_groups());
    if incomplete.is_empty() || image.earlier_files(inventory).next().is_none() {
        return Ok(image);
    }
    drop(image);
    attempt(inventory, first_file, &incomplete)
}

impl Image {
    fn lacks_entries(&self) -> bool {
        self.groups.values().any(|group| group.lacks_entries)
    }

    fn incomplete_groups(&self) -> FirstIndexes {
        let groups =
            self.groups.iter().filter(|(id, group)| group.lacks_entries || self.rechecked.contains(id));
        groups.map(|(id, group)| (*id, group.state.first_index())).collect()
    }

    /// The numbers of the WAL files before those of the image, ascending.
    fn earlier_files<'a>(&self, inventory: &'a Inventory<'a>) -> impl Iterator<Item = u64> + use<'a> {
        let oldest = self.files.first_key_value().map_or(0, |(seq, _)| *seq);
        inventory.files.union(&inventory.aside).copied().take_while(move |seq| *seq < oldest)
    }

    /// Forgets the earlier files before the first one that a group uses.
    fn release_earlier_files(&mut self) {
        if self.files.range(..self.first_file).next().is_some() {
            let extents = self.groups.values().filter(|it| !it.quarantined).flat_map(|it| it.index.extents());
            let states = self.groups.values().filter_map(|it| Some(it.app_place()?.file));
            let oldest = extents.map(|extent| extent.file).chain(states).fold(self.first_file, u64::min);
            self.files = self.files.split_off(&oldest);
        }
    }
}

impl Recovery<'_> {
    /// Indexes the entries of the `incomplete` groups in the earlier files, and returns those files.
    pub(super) fn load_earlier(
        &mut self,
        inventory: &Inventory<'_>,
        incomplete: &FirstIndexes,
    ) -> Result<BTreeMap<u64, Arc<WalFile>>, WalError> {
        let mut files = BTreeMap::new();
        let Some(oldest) = self.image.files.values().next().filter(|_| !incomplete.is_empty()).cloned()
        else {
            return Ok(files);
        };
        for seq in self.image.earlier_files(inventory) {
            files.extend(inventory.open(seq)?.map(|file| (seq, Arc::new(file))));
        }
        self.image.first_file = oldest.seq;
        // The number of the file that would follow the last one without a loss.
        let (mut expected, mut begun) = (Some(*files.keys().next().unwrap_or(&oldest.seq)), BTreeSet::new());
        for file in files.values().chain([&oldest]) {
            if expected != Some(file.seq) {
                for (group, state) in head::logs(file)?.iter().filter(|(id, _)| incomplete.contains_key(id)) {
                    let index = self.image.groups.get(group).map(|group| &group.index);
                    self.suspect_ranges.compare_end(*group, index, state, file.seq);
                }
            }
            if file.seq == oldest.seq {
                break;
            }
            let Contents { extents, holes, .. } = Contents::of(file)?;
            for (group, extent) in extents {
                let Some(first) = incomplete.get(&group) else { continue };
                if begun.contains(&group) || (extent.next() > *first && !self.was_moved(group, &extent)) {
                    begun.insert(group);
                    let index = &mut self.image.groups.entry(group).or_default().index;
                    self.suspect_ranges.compare_leaders(group, index, &extent, &holes);
                    index.extend(extent);
                }
            }
            expected = holes.is_empty().then_some(file.seq + 1);
        }
        Ok(files)
    }

    /// Whether a segment that was written after the extent has the index of its last entry.
    fn was_moved(&self, group: GroupId, extent: &Extent) -> bool {
        let holder = self.image.groups.get(&group).and_then(|group| group.index.at(extent.next() - 1));
        holder
            .and_then(|it| self.image.segments.get(&it.file))
            .is_some_and(|segment| segment.origin >= extent.file)
    }
}

impl Leftovers {
    fn of(inventory: &Inventory<'_>, image: &Image) -> Self {
        let path = |seq: &u64| inventory.dir.join(file_name(*seq));
        let is_quarantined = |id: &GroupId| image.groups.get(id).is_some_and(|group| group.quarantined);
        let mut deleted = inventory.unfinished.clone();
        deleted.extend(inventory.files.get(&image.next_seq).map(path));
        // These came into use, perhaps while they were being copied, so they need not be blank.
        deleted
            .extend(inventory.prepared.range(..image.next_seq).map(|seq| prepared_path(inventory.dir, *seq)));
        let duplicates = inventory.duplicates.iter().filter(|name| !is_quarantined(&name.group));
        deleted.extend(duplicates.map(|name| inventory.segment_dir.join(name.file_name())));
        let unused = inventory.files.range(..image.first_file).filter(|seq| !image.files.contains_key(seq));
        let mut retained: Vec<_> = unused.map(path).filter(|path| !image.unreadable.contains(path)).collect();
        if !image.groups.keys().any(is_quarantined) {
            deleted.append(&mut retained);
        }
        let returned = image.files.keys().filter(|seq| !inventory.files.contains(seq)).copied().collect();
        Self { deleted, returned, retained }
    }

    /// Deletes and returns the files, durably as far as they are in `dir`.
    pub fn clean_up(&self, disk: &dyn Disk, dir: &Path) -> Result<(), WalError> {
        for path in &self.deleted {
            disk.remove_file(path).map_err(WalError::io("remove", path))?;
        }
        for name in self.returned.iter().copied().map(file_name) {
            let path = dir.join(ASIDE).join(&name);
            disk.rename(&path, &dir.join(name)).map_err(WalError::io("rename", &path))?;
        }
        let (deleted, returned) = (self.deleted.len(), self.returned.len());
        if deleted + returned > 0 {
            tracing::info!(deleted, returned, "WAL: cleaned up leftover files");
            disk.sync_dir(dir).map_err(WalError::io("sync", dir))?;
        }
        Ok(())
    }
}
