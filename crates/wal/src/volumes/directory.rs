//! Pairs a configured directory of the segments with its WAL.
//!
//! Both directories have a file `WAL_ID` with the same random content. The WAL does not open without that match:
//! it would take a volume that is not mounted for the loss of all segments, and delete another node's segments as dead.
//!
//! Must never: move or delete segments to resolve a mismatch, or advise their deletion.

use std::io;
use std::path::{Path, PathBuf};

use crate::disk::{Disk, DiskLock};
use crate::segment::{self, Name};
use crate::{Options, WalError, lock};

pub(super) const ID_FILE: &str = "WAL_ID";

/// Where the segments are.
pub struct SegmentDir {
    /// The directory. The default one is created with the first segment.
    pub path: PathBuf,
    /// Whether it is on another volume than the WAL files.
    pub is_separate: bool,
    /// The lock of a configured directory.
    pub lock: Option<DiskLock>,
    /// Whether it is configured, and has yet to be [claimed](claim).
    pub is_unclaimed: bool,
}

impl SegmentDir {
    /// Checks that the configured directory belongs to the WAL in `dir`, or to none.
    pub fn open(options: &Options, dir: &Path) -> Result<Self, WalError> {
        let (disk, default) = (&*options.disk, segment::directory(dir));
        let path = options.segment_dir.clone().unwrap_or_else(|| default.clone());
        let mismatch = |what: String| WalError::SegmentDir { dir: path.clone(), what };
        let (own_file, found_file) = (dir.join(ID_FILE), path.join(ID_FILE));
        let read = |file: &Path| disk.read_file(file).map_err(WalError::io("read", file));
        let own = read(&own_file)?;
        if own.is_some() && own != read(&found_file)? {
            return Err(mismatch(format!(
                "its {ID_FILE} is missing or differs from {own}. Mount its volume, or move all files of the previous \
                 directory there. Only if that volume is permanently lost, rename {own}: replicas that lack segments are \
                 then rebuilt from other nodes, or stay unavailable if none has them. Rename it back if the volume returns",
                own = own_file.display()
            )));
        }
        let mut held = None;
        if !disk.is_same_dir(&path, &default) {
            if disk.is_same_dir(&path, dir) {
                return Err(mismatch("it is the WAL's own directory. Name another one".into()));
            }
            if has_segments(disk, &default)? {
                return Err(mismatch(format!(
                    "{} still has segments. Move all its files there",
                    default.display()
                )));
            }
            disk.create_dir(&path).map_err(WalError::io("create", &path))?;
            held = Some(lock(disk, &path)?);
            if own.is_none() && read(&found_file)?.is_some() && has_segments(disk, &path)? {
                return Err(mismatch(format!(
                    "it has segments, but their WAL is not in {}. Delete nothing: they may be the only copy. Mount the \
                     WAL's volume, or complete the copy if {ID_FILE} is missing there. If they are the segments of \
                     another WAL, correct either path. If the WAL is permanently lost, name a new directory",
                    dir.display()
                )));
            }
        }
        let volume = |dir: &Path| disk.space(dir).ok().map(|space| space.volume);
        let is_separate = volume(&path).zip(volume(dir)).is_some_and(|(one, other)| one != other);
        Ok(Self { path, is_separate, is_unclaimed: held.is_some() && own.is_none(), lock: held })
    }
}

/// Marks `segment_dir` as belonging to the WAL in `dir`.
pub fn claim(options: &Options, dir: &Path, segment_dir: &Path) -> Result<(), WalError> {
    let id = random_id(&*options.salt);
    for file in [segment_dir.join(ID_FILE), dir.join(ID_FILE)] {
        options.disk.replace_file(&file, id.as_bytes()).map_err(WalError::io("write", &file))?;
    }
    Ok(())
}

/// Returns the content of a file that identifies a volume.
pub(super) fn random_id(salt: &dyn Fn() -> [u8; 16]) -> String {
    format!("{:032x}\n", u128::from_le_bytes(salt()))
}

fn has_segments(disk: &dyn Disk, dir: &Path) -> Result<bool, WalError> {
    match disk.list(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        names => Ok(names.map_err(WalError::io("list", dir))?.iter().any(|name| Name::parse(name).is_some())),
    }
}
