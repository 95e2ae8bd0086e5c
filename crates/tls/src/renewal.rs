//! Values that are loaded from files, and reloaded when the files change. This renews certificates while a
//! node runs.
//!
//! Must never: replace a usable value because the new files cannot be used.

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use parking_lot::Mutex;

use super::TlsError;

/// Shortest time between two checks for changed files.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

type Read<T> = Box<dyn Fn() -> Result<T, TlsError> + Send + Sync>;

/// A value that is made from files.
pub(crate) struct Renewed<T> {
    /// The port that uses the value, for the log.
    port: String,
    files: Vec<PathBuf>,
    read: Read<T>,
    pub look_interval: Duration,
    held: Mutex<Loaded<T>>,
}

struct Loaded<T> {
    value: T,
    stamps: Stamps,
    looked_at: Instant,
}

/// Modification time and size of each file; `None` for a missing one.
type Stamps = Vec<Option<(SystemTime, u64)>>;

impl<T: Clone> Renewed<T> {
    /// Makes the value for the first time, with `read`.
    pub fn open(
        port: String,
        files: Vec<PathBuf>,
        read: impl Fn() -> Result<T, TlsError> + Send + Sync + 'static,
    ) -> Result<Self, TlsError> {
        // The stamps are taken before the files are read, so that a change in between is noticed by the next check.
        let stamps = stamps(&files);
        let held = Loaded { value: read()?, stamps, looked_at: Instant::now() };
        let (read, held) = (Box::new(read), Mutex::new(held));
        Ok(Self { port, files, read, look_interval: CHECK_INTERVAL, held })
    }

    /// Returns the value, made again if the files have changed. If the new files cannot be used, the old value is
    /// returned.
    pub fn get(&self) -> T {
        let mut held = self.held.lock();
        if held.looked_at.elapsed() < self.look_interval {
            return held.value.clone();
        }
        held.looked_at = Instant::now();
        let stamps = stamps(&self.files);
        if stamps != held.stamps {
            held.stamps = stamps;
            match (self.read)() {
                Ok(value) => {
                    held.value = value;
                    tracing::info!(port = self.port, "certificates reloaded");
                }
                Err(error) => tracing::error!(port = self.port, %error, "the old certificates stay in use"),
            }
        }
        held.value.clone()
    }
}

fn stamps(files: &[PathBuf]) -> Stamps {
    let stamp = |path: &PathBuf| {
        let about = std::fs::metadata(path).ok()?;
        Some((about.modified().ok()?, about.len()))
    };
    files.iter().map(stamp).collect()
}
