//! The volumes of a [`MemoryDisk`](super::MemoryDisk), and their faults.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use super::unreadable;

/// A fault of a whole volume. It destroys nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VolumeFault {
    /// Every operation fails with an I/O error.
    Dead,
    /// Every operation times out. It does so at once, because a simulation has only one thread.
    Hung,
    /// No file can grow.
    Full,
    /// Every change fails.
    ReadOnly,
    /// Its paths lead nowhere, but open files still work.
    Unmounted,
}

/// The faults of the volumes, by their directories. These are not nested.
#[derive(Default)]
pub(super) struct Mounts(pub(super) BTreeMap<PathBuf, Option<VolumeFault>>);

impl Mounts {
    /// The number and the fault of the volume of `path`.
    pub(super) fn volume_of(&self, path: &Path) -> (u64, Option<VolumeFault>) {
        let mount = (1..).zip(&self.0).find(|(_, (dir, _))| path.starts_with(dir));
        mount.map_or((0, None), |(number, (_, fault))| (number, *fault))
    }

    /// Checks an operation on a name.
    pub(super) fn check_name(&self, path: &Path, is_change: bool) -> io::Result<()> {
        match self.volume_of(path).1 {
            Some(VolumeFault::Unmounted) => Err(ErrorKind::NotFound.into()),
            _ => self.check_file(path, is_change),
        }
    }

    /// Checks an operation on a file that was opened at `path`.
    pub(super) fn check_file(&self, path: &Path, is_change: bool) -> io::Result<()> {
        match self.volume_of(path).1 {
            Some(VolumeFault::Dead) => Err(unreadable()),
            Some(VolumeFault::Hung) => Err(ErrorKind::TimedOut.into()),
            Some(VolumeFault::ReadOnly) if is_change => Err(ErrorKind::ReadOnlyFilesystem.into()),
            _ => Ok(()),
        }
    }
}
