//! What happens in a run, line by line. The same seed gives the same trace, to the byte.

use std::fmt::{Arguments, Write as _};
use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

/// The trace of a run. Clones write to the same one.
#[derive(Clone, Default)]
pub struct Trace(Arc<Mutex<TraceState>>);

#[derive(Default)]
struct TraceState {
    file: Option<BufWriter<File>>,
    line: String,
    checksum: u32,
}

impl Trace {
    /// Also writes the trace into a file, if one is given.
    pub fn new(file: Option<File>) -> Self {
        let file = file.map(BufWriter::new);
        Self(Arc::new(Mutex::new(TraceState { file, ..TraceState::default() })))
    }

    /// Adds a line.
    pub fn line(&self, now: Duration, what: Arguments<'_>) {
        let kept = &mut *self.0.lock();
        kept.line.clear();
        let _ = writeln!(kept.line, "{:>12.6} {what}", now.as_secs_f64());
        kept.checksum = crc32c::crc32c_append(kept.checksum, kept.line.as_bytes());
        if let Some(file) = &mut kept.file {
            let _ = file.write_all(kept.line.as_bytes());
        }
    }

    /// The checksum of all lines so far.
    pub fn checksum(&self) -> u32 {
        self.0.lock().checksum
    }
}
