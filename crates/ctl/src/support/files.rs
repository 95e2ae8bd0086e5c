//! Writes the files of certificates, keys and configurations.

use std::fs::Permissions;
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use chronik_common::admin::command::CommandError;
use chronik_common::process::signals;

/// How a file is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Put {
    /// Replaces the file if it exists.
    Replace,
    /// Never replaces a file.
    Once,
    /// Never replaces a file, and lets nobody but its owner read it.
    Secret,
    /// Replaces the file if it exists, and lets only its owner read it.
    ReplaceSecret,
}

/// Writes a file. A concurrent reader finds the whole content or nothing of it.
pub fn put(path: &Path, content: impl AsRef<[u8]>, how: Put) -> Result<(), CommandError> {
    // The files of one command belong together.
    signals::defer();
    let folder = path.parent().unwrap_or(Path::new("."));
    let mode = if matches!(how, Put::Secret | Put::ReplaceSecret) { 0o600 } else { 0o644 };
    let write = || {
        std::fs::create_dir_all(folder)?;
        let mut file =
            tempfile::Builder::new().permissions(Permissions::from_mode(mode)).tempfile_in(folder)?;
        file.write_all(content.as_ref())?;
        file.as_file().sync_all()?;
        if matches!(how, Put::Replace | Put::ReplaceSecret) {
            file.persist(path)?
        } else {
            file.persist_noclobber(path)?
        };
        Ok::<(), io::Error>(())
    };
    write().map_err(|error| unusable(path, &error))
}

/// Returns the error for a file that cannot be read or written.
pub fn unusable(path: &Path, error: &dyn std::fmt::Display) -> CommandError {
    CommandError::Usage(format!("{}: {error}", path.display()))
}
