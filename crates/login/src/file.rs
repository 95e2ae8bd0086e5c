//! The private file of a login.
//!
//! Must never: be readable by other users, be seen half written, or change without its lock.

use std::fs::{DirBuilder, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use chronik_util::retry::Backoff;
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;
use tokio::time::Instant;

use crate::LoginError;
use crate::http::REQUEST_TIMEOUT;
use crate::provider::{Endpoints, Provider, Tokens};

/// The largest file that is read, in bytes.
const MAX_FILE_BYTES: u64 = 4 << 20;

/// The contents of the file.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Stored {
    pub provider: Provider,
    pub endpoints: Endpoints,
    /// The only addresses that get the access token.
    pub nodes: Vec<String>,
    pub tokens: Tokens,
}

fn unusable(path: &Path, cause: impl ToString) -> LoginError {
    LoginError::File { path: path.to_owned(), cause: cause.to_string() }
}

fn directory(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Reads the file. This needs no lock, because the file is replaced as a whole.
pub(crate) fn read(path: &Path) -> Result<Stored, LoginError> {
    let file = match File::open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Err(LoginError::NotLoggedIn),
        opened => opened.map_err(|error| unusable(path, error))?,
    };
    if file.metadata().map_err(|error| unusable(path, error))?.permissions().mode() & 0o077 != 0 {
        return Err(unusable(path, "other users have access to it"));
    }
    // The parser's message could quote a token.
    serde_json::from_reader(io::BufReader::new(file.take(MAX_FILE_BYTES)))
        .map_err(|_| unusable(path, "it is damaged"))
}

/// The exclusive right to change the file, among all processes. It ends when the value is dropped.
pub(crate) struct Lock<'p> {
    path: &'p Path,
    _held: File,
}

impl<'p> Lock<'p> {
    /// Waits long enough for another command's refresh. The lock has a file of its own, which is never replaced.
    pub(crate) async fn take(path: &'p Path) -> Result<Self, LoginError> {
        let failed = |error: io::Error| unusable(path, error);
        DirBuilder::new().recursive(true).mode(0o700).create(directory(path)).map_err(failed)?;
        let lock_path = path.with_extension("lock");
        let held =
            OpenOptions::new().append(true).create(true).mode(0o600).open(lock_path).map_err(failed)?;
        let (deadline, mut backoff) = (Instant::now() + 2 * REQUEST_TIMEOUT, Backoff::POLL);
        loop {
            match held.try_lock() {
                Ok(()) => return Ok(Self { path, _held: held }),
                Err(TryLockError::Error(error)) => return Err(failed(error)),
                Err(TryLockError::WouldBlock) => {}
            }
            if !backoff.pause_before(deadline).await {
                return Err(LoginError::Busy);
            }
        }
    }

    /// Creates the file's successor, with mode 0600. A refresh does this first, so that it spends no refresh token if
    /// the directory is not writable.
    pub(crate) fn prepare(&self) -> Result<NamedTempFile, LoginError> {
        NamedTempFile::new_in(directory(self.path)).map_err(|error| unusable(self.path, error))
    }

    /// Replaces the file durably.
    pub(crate) fn replace(&self, mut successor: NamedTempFile, stored: &Stored) -> Result<(), LoginError> {
        let write = || -> io::Result<()> {
            successor.write_all(&serde_json::to_vec_pretty(stored)?)?;
            successor.as_file().sync_all()?;
            successor.persist(self.path)?;
            File::open(directory(self.path))?.sync_all()
        };
        write().map_err(|error| unusable(self.path, error))
    }

    pub(crate) fn remove(&self) -> Result<(), LoginError> {
        match std::fs::remove_file(self.path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(unusable(self.path, error)),
            _ => Ok(()),
        }
    }
}
