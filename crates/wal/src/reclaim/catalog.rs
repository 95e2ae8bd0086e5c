//! The state that the reclaimer, the sorter and compaction share: which segments exist, and what is live in each file.
//!
//! Must never: be locked while entries are copied, or during a pause.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use super::Step;
use crate::manifest::Manifest;
use crate::manifest::summaries::Summaries;
use crate::relocate::{self, Claim, Copied};
use crate::usage::UsageTracker;
use crate::{GroupId, Shared, WalError};

/// Its lock is held to select entries, and to install their copies.
pub struct Catalog {
    shared: Arc<Shared>,
    /// What is live in each file.
    pub usage: UsageTracker,
    /// Whether the directory of the segments may have changes that are not durable, made by this process or by one that
    /// has died.
    pub unsettled: bool,
    /// The groups that may have segments to merge.
    pub unmerged: BTreeSet<GroupId>,
    /// The claims whose failed copies could not be deleted. No erasure is complete before they are.
    pub undeleted: Vec<Arc<Claim>>,
    manifest: Manifest,
    summaries: Summaries,
}

impl Catalog {
    /// Returns the catalog of the files that start-up has found.
    pub fn new(shared: Arc<Shared>, mut summaries: Summaries) -> Self {
        summaries.append(&shared, &[]);
        let (mut usage, mut unmerged) = (UsageTracker::default(), BTreeSet::new());
        for segment in shared.segments.read().values() {
            usage.add_segment(segment.name.number);
            unmerged.insert(segment.name.group);
        }
        Self {
            manifest: Manifest::new(&shared.dir),
            shared,
            usage,
            unsettled: true,
            unmerged,
            undeleted: Vec::new(),
            summaries,
        }
    }

    /// Tries again to delete the failed copies.
    pub fn delete_failed_copies(&mut self) -> Result<(), WalError> {
        while let Some(claim) = self.undeleted.last() {
            self.unsettled = true;
            relocate::discard(&self.shared, claim)?;
            self.undeleted.pop();
        }
        Ok(())
    }

    /// Makes sure that segments can be written.
    pub fn prepare(&mut self) -> Result<(), WalError> {
        if self.shared.fail_if_unmounted() {
            return Err(WalError::Closed);
        }
        self.delete_failed_copies()?;
        let (disk, directory) = (&self.shared.options.disk, &self.shared.segment_dir);
        if !disk.metadata(directory).is_ok_and(|found| found.is_dir) {
            // Set first: the directory may be created and yet not be durable.
            self.unsettled = true;
            disk.create_dir(directory).map_err(WalError::io("create", directory))?;
        }
        self.settle()
    }

    /// Syncs the directory of the segments, and the entry for it in the WAL directory, if that may be necessary.
    pub fn settle(&mut self) -> Result<(), WalError> {
        let (shared, directory) = (&self.shared, &self.shared.segment_dir);
        if self.unsettled
            && shared.options.disk.exists(directory).map_err(WalError::io("look for", directory))?
        {
            shared.sync_dir(&shared.dir)?;
            shared.sync_dir(directory)?;
        }
        self.unsettled = false;
        Ok(())
    }

    /// Gives the copies their names, durably, and points the indexes to them. Returns whether any entry has moved.
    pub fn install(&mut self, copied: Vec<Copied>) -> Result<bool, WalError> {
        if copied.is_empty() {
            return Ok(false);
        }
        self.settle().and_then(|()| self.name(&copied)).inspect_err(|_| self.unsettled = true)?;
        self.summaries.append(&self.shared, &copied);
        let mut has_moved = false;
        for segment in copied {
            self.shared.counters.relocated_bytes.fetch_add(segment.file.len(), Relaxed);
            self.usage.add_segment(segment.name.number);
            has_moved |= segment.install(&self.shared, &self.shared.segment_dir);
        }
        self.shared.passed(Step::Installed);
        Ok(has_moved)
    }

    fn name(&self, copied: &[Copied]) -> Result<(), WalError> {
        let shared = &self.shared;
        for segment in copied {
            let (temporary, named) = (&segment.file.path, shared.segment_dir.join(segment.name.file_name()));
            shared.options.disk.rename(temporary, &named).map_err(WalError::io("rename", temporary))?;
            shared.passed(Step::Named);
        }
        shared.sync_dir(&shared.segment_dir)?;
        shared.passed(Step::NamesDurable);
        Ok(())
    }

    /// Lists the present files in the manifest.
    pub fn update_manifest(&mut self) -> Result<(), WalError> {
        // A killed process may have left segments whose names a power cut would still undo.
        self.settle()?;
        self.manifest.update(&self.shared)
    }
}
