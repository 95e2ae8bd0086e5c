//! Deletes the files in which nothing is live, or sets them aside.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::{ASIDE, Reclaimer, Step, UNREADABLE, shrink};
use crate::WalError;
use crate::disk::Access;
use crate::file::WalFile;
use crate::segment::{Segment, is_segment};
use crate::usage::Usage;

const MAY_BE_NEEDED: &str = "it may contain entries of quarantined groups";

impl Reclaimer {
    /// Deletes the segments in which nothing is live.
    pub(super) fn delete_segments(&self, usage: &mut Usage) -> Result<(), WalError> {
        let is_released =
            |it: &Arc<Segment>| self.shared.claims.release_file(it.name.number, Some(it.name.group));
        for segment in usage.dead_segments.drain(..).filter(is_released) {
            let began = self.shared.options.clock.now();
            let is_large = segment.file.len() > shrink::step_bytes(&self.shared.options);
            let descriptor = is_large.then(|| self.disk().open(&segment.file.path, Access::Write));
            self.delete_segment(&segment)?;
            let unshared = Arc::into_inner(segment).and_then(|segment| Arc::into_inner(segment.file));
            if let (Some(Ok(descriptor)), Some(_)) = (descriptor, unshared) {
                self.sync(&self.directory)?;
                shrink::shrink(&self.shared, descriptor);
            } else {
                shrink::pause(&self.shared, began);
            }
        }
        self.catalog.lock().settle()
    }

    fn delete_segment(&self, segment: &Arc<Segment>) -> Result<(), WalError> {
        let mut catalog = self.catalog.lock();
        catalog.unsettled = true;
        let _deleting = self.shared.deleting.lock();
        // Remove the segment from the map first: a read that does not find the file then knows that its entries
        // were moved.
        self.shared.segments.write().remove(segment.name.number);
        if let Err(error) = self.release_file(&segment.file, false) {
            self.shared.segments.write().insert(segment.clone());
            return Err(error);
        }
        self.shared.passed(Step::SegmentDeleted);
        Ok(())
    }

    /// Deletes the oldest WAL files as long as nothing in them is live, or sets them aside. Whatever
    /// discarded their entries is durable.
    pub(super) fn delete_files(&self, usage: &mut Usage) -> Result<(), WalError> {
        if usage.quarantined.is_empty() && self.is_dir(&self.aside()) {
            self.disk().remove_dir(&self.aside()).map_err(WalError::io("delete", &self.aside()))?;
        }
        let is_released = |file: &Arc<WalFile>| self.shared.claims.release_file(file.seq, None);
        for file in usage.take_dead_files(&self.shared).into_iter().take_while(is_released) {
            file.retain();
            self.release_file(&file, !usage.quarantined.is_empty() && file.seq < self.begun)?;
            self.sync(&self.dir)?;
            self.shared.files.write().remove(&file.seq);
            self.shared.passed(Step::FileDeleted);
            if let Some(descriptor) = Arc::into_inner(file).and_then(WalFile::into_descriptor) {
                shrink::shrink(&self.shared, descriptor);
            }
        }
        Ok(())
    }

    /// Moves the WAL files that start-up has not used out of the way: those with an unreadable header page, so that
    /// later starts do not report them again, and leftovers that a quarantined group may need. The checkpoint that
    /// quarantines the groups must be durable. If a move fails, the next start repeats it.
    pub fn set_aside_unused(&self, unreadable: &[PathBuf], leftovers: &[PathBuf]) {
        let why = "its header page is unreadable; delete it if you do not intend to recover its data";
        for (files, name, why) in [(unreadable, UNREADABLE, why), (leftovers, ASIDE, MAY_BE_NEEDED)] {
            for file in files {
                if let Err(error) =
                    self.set_aside(file, &self.dir.join(name), why).and_then(|()| self.sync(&self.dir))
                {
                    tracing::warn!("WAL: {error}");
                }
            }
        }
    }

    /// The directory for files that quarantined groups may need.
    fn aside(&self) -> PathBuf {
        self.dir.join(ASIDE)
    }

    /// Deletes a file that no index refers to. Sets it aside instead if it may have the only copy of something.
    fn release_file(&self, file: &WalFile, is_suspect: bool) -> Result<(), WalError> {
        self.shared.slots.forget(file.seq);
        if file.is_unreadable_in_part() {
            let why = "the disk could not read all of it; delete it if you do not intend to recover its data";
            let is_elsewhere = self.shared.segment_volume.is_some() && is_segment(file.seq);
            let volume = if is_elsewhere { &self.directory } else { &self.dir };
            self.set_aside(&file.path, &volume.join(UNREADABLE), why)
        } else if is_suspect {
            self.set_aside(&file.path, &self.aside(), MAY_BE_NEEDED)
        } else {
            match self.disk().remove_file(&file.path) {
                // An earlier run has deleted the file and failed afterwards.
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
                deleted => deleted.map_err(WalError::io("delete", &file.path)),
            }
        }
    }

    /// Moves a file to the directory `aside`.
    fn set_aside(&self, file: &Path, aside: &Path, why: &str) -> Result<(), WalError> {
        self.disk().create_dir(aside).map_err(WalError::io("create", aside))?;
        let kept = aside.join(file.file_name().unwrap_or_default());
        match self.disk().rename(file, &kept) {
            Ok(()) => tracing::warn!(file = %kept.display(), "WAL: this file is kept: {why}"),
            // An earlier run has moved the file, and could not sync a directory.
            Err(error)
                if error.kind() == io::ErrorKind::NotFound && self.disk().exists(&kept).unwrap_or(false) => {}
            Err(error) => return Err(WalError::io("rename", file)(error)),
        }
        self.sync(aside)
    }
}
