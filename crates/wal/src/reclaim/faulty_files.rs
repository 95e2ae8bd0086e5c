//! Deals with the files that the [audit](crate::audit) has found.
//!
//! | File | Action |
//! |---|---|
//! | An open WAL file without its name | It is copied to that name. The newest file is sealed first |
//! | A missing older WAL file | The groups with live entries in it are corrupt |
//! | A missing segment | Its group is corrupt. The segment is not merged or rewritten, since it may be put back |
//! | A shortened file | Its live entries are read, which finds the corrupt groups |
//!
//! The application states in a faulty WAL file are stored again from memory.

use std::io::IoSlice;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use super::Reclaimer;
use crate::WalError;
use crate::audit::{Fault, fault_of};
use crate::disk::Access;
use crate::file::WalFile;
use crate::handle::GroupLog;
use crate::segment::{Name, is_segment};

/// The name of a copy until it is complete.
pub const UNFINISHED_COPY: &str = "COPY.new";
/// The number of bytes that are read at once.
const PIECE: usize = 1 << 20;

impl Reclaimer {
    /// A file whose fault remains is found again by the audit.
    pub(super) fn handle_faulty_files(&mut self) {
        let numbers = std::mem::take(&mut *self.shared.faulty_files.lock());
        for file in numbers.into_iter().filter_map(|number| self.shared.file(number)).collect::<Vec<_>>() {
            // The audit may have met a file that was just being deleted.
            let Some(fault) = fault_of(self.disk(), &file) else { continue };
            let (path, is_new) = (file.path.display(), self.reported_files.insert(file.seq));
            if is_new {
                let what = if fault == Fault::Unnamed { "deleted or replaced" } else { "shortened" };
                tracing::error!("WAL corruption: {path} was {what} while the node was running");
            }
            if is_new && !is_segment(file.seq) {
                self.shared.evict_states(file.seq);
            }
            if file.seq == self.shared.position.lock().file {
                self.shared.queue.end_file(file.seq);
                self.shared.faulty_files.lock().insert(file.seq);
                if fault == Fault::Unnamed {
                    continue;
                }
            }
            match fault {
                Fault::Unnamed if !file.is_open() => self.note_missing(&file),
                Fault::Unnamed => match self.restore(&file) {
                    Ok(()) => tracing::warn!("WAL: {path} was written again from the open file"),
                    Err(error) => {
                        let _ = self.disk().remove_file(&self.dir.join(UNFINISHED_COPY));
                        self.warn(&error);
                    }
                },
                Fault::Shortened if is_new => self.examine(file.seq),
                Fault::Shortened => {}
            }
        }
    }

    fn note_missing(&self, file: &WalFile) {
        let groups = match Name::of(&file.path) {
            Some(segment) => Vec::from_iter(self.shared.live.read().get(&segment.group).cloned()),
            None => self.shared.live_groups(),
        };
        for group in groups {
            self.shared.note_missing(file, &group);
        }
    }

    /// Copies a sealed file from its descriptor to its name.
    fn restore(&mut self, file: &WalFile) -> Result<(), WalError> {
        let temporary = self.dir.join(UNFINISHED_COPY);
        let copy = |to: &Path| {
            let (to, mut piece) = (self.disk().open(to, Access::Replace)?, vec![0; PIECE]);
            for offset in (0..file.len()).step_by(PIECE) {
                let len = file.read_up_to(&mut piece, offset)?;
                to.write_all_at(&mut [IoSlice::new(&piece[..len])], offset)?;
                to.sync_data()?;
            }
            Ok(to)
        };
        let descriptor = copy(&temporary).map_err(WalError::io("write", &temporary))?;
        self.disk().rename(&temporary, &file.path).map_err(WalError::io("rename", &temporary))?;
        self.shared.files.write().insert(file.seq, Arc::new(file.with_descriptor(descriptor)));
        self.reported_files.remove(&file.seq);
        self.sync(&self.dir)
    }

    /// Reads the live entries in a file, up to the first corrupt one of each group.
    fn examine(&self, file: u64) {
        for group in self.shared.live_groups() {
            let in_file = group.lock().entries_in(file);
            let log = GroupLog::new(self.shared.clone(), group);
            let Some(Range { mut start, end }) = in_file else { continue };
            while let Some(entries) =
                log.examine(start..end, PIECE).ok().filter(|entries| !entries.is_empty())
            {
                start += entries.len() as u64;
            }
        }
    }
}
