//! `rejoin_after_removal`: a node that starts on the data directory of a removed node sets the contents aside.
//!
//! The start that learns of the removal has the WAL open, so it only creates a folder and exits. The next start
//! moves the contents into that folder and then renames it. A crash in between leaves the folder, and the
//! following start continues. A segment directory elsewhere has a folder of its own, which is renamed last.
//!
//! Must never: delete anything, or bring back the instance that was removed. Its supervisor restarts it until the
//! scale-down has ended.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// Holds the `instance_id` that was last accepted by the cluster.
const INSTANCE_FILE: &str = "instance";
const FOLDER_PREFIX: &str = "removed-";
const PENDING_FOLDER: &str = "removed-pending";

/// Records the instance that the cluster has accepted.
pub fn record_instance(data_dir: &Path, instance: &str) -> io::Result<()> {
    let mut file = File::create(data_dir.join(INSTANCE_FILE))?;
    file.write_all(instance.as_bytes())?;
    file.sync_all()?;
    File::open(data_dir)?.sync_all()
}

/// Makes the next start set the contents aside, unless `instance` is the one that was removed. Returns whether
/// it will.
pub fn request(
    data_dir: &Path,
    wal_dir: &Path,
    segment_dir: Option<&Path>,
    instance: Option<&str>,
) -> io::Result<bool> {
    if !wal_dir.starts_with(data_dir) {
        return Err(io::Error::other(format!(
            "{} is outside data_dir; empty both directories",
            wal_dir.display()
        )));
    }
    match fs::read_to_string(data_dir.join(INSTANCE_FILE)) {
        Ok(removed) if Some(&*removed) == instance => Ok(false),
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => {
            for dir in segment_dir.into_iter().chain([data_dir]) {
                fs::create_dir_all(dir.join(PENDING_FOLDER))?;
                File::open(dir)?.sync_all()?;
            }
            Ok(true)
        }
    }
}

/// Sets the contents aside if that was requested, and returns their new places.
pub fn complete(data_dir: &Path, segment_dir: Option<&Path>) -> io::Result<Vec<PathBuf>> {
    let is_pending = |dir: &&Path| dir.join(PENDING_FOLDER).is_dir();
    let dirs = || [data_dir].into_iter().chain(segment_dir);
    if is_pending(&data_dir) {
        if let Some(dir) = dirs().find(|dir| !is_pending(dir)) {
            return Err(io::Error::other(format!(
                "{} lacks the folder {PENDING_FOLDER}: mount its volume or, if that is a new one, create the folder",
                dir.display()
            )));
        }
        dirs().try_for_each(|dir| move_contents(dir, data_dir))?;
    }
    dirs().filter(is_pending).map(name_folder).collect()
}

/// Moves the contents of `dir` into its folder, except for the data directory.
fn move_contents(dir: &Path, data_dir: &Path) -> io::Result<()> {
    let pending = dir.join(PENDING_FOLDER);
    for entry in fs::read_dir(dir)?.collect::<io::Result<Vec<_>>>()? {
        let name = entry.file_name();
        if name != "lost+found"
            && !name.to_string_lossy().starts_with(FOLDER_PREFIX)
            && !data_dir.starts_with(entry.path())
        {
            fs::rename(entry.path(), pending.join(name))?;
        }
    }
    File::open(&pending)?.sync_all()?;
    File::open(dir)?.sync_all()
}

fn name_folder(dir: &Path) -> io::Result<PathBuf> {
    let mut names = (1..=u32::MAX).map(|number| dir.join(format!("{FOLDER_PREFIX}{number}")));
    let folder = names.find(|folder| !folder.exists()).ok_or(ErrorKind::AlreadyExists)?;
    fs::rename(dir.join(PENDING_FOLDER), &folder)?;
    // Otherwise the request could reappear after a power loss, and apply to the new contents.
    File::open(dir)?.sync_all()?;
    Ok(folder)
}
