//! Values that are loaded from files, and reloaded when the files change. This renews certificates while a
//! node runs.
//!
//! Must never: replace a usable value because the new files cannot be used.

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use parking_lot::Mutex;

use super::TlsError;
use super::validity::Validity;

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
    /// Why the present files cannot be used.
    error: Option<String>,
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
        let held = Loaded { value: read()?, error: None, stamps, looked_at: Instant::now() };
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
                    (held.value, held.error) = (value, None);
                    tracing::info!(port = self.port, "certificates reloaded");
                }
                Err(error) => {
                    tracing::error!(port = self.port, %error, "the old certificates stay in use");
                    held.error = Some(error.to_string());
                }
            }
        }
        held.value.clone()
    }

    /// Describes rejected new files, or else a served certificate whose `validity` has not begun.
    pub fn problem(&self, validity: Validity, now_ms: i64) -> Option<String> {
        let early = || (now_ms < validity.begins_ms).then(|| "the certificate is not valid yet".to_owned());
        let cause = self.held.lock().error.clone().or_else(early)?;
        Some(format!("{}: {cause}", self.port))
    }
}

fn stamps(files: &[PathBuf]) -> Stamps {
    let stamp = |path: &PathBuf| {
        let about = std::fs::metadata(path).ok()?;
        Some((about.modified().ok()?, about.len()))
    };
    files.iter().map(stamp).collect()
}
