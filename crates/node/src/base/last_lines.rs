//! The last lines of this process' log, kept in memory for troubleshooting.
//!
//! Must never: hold a secret. What is logged with the target [`SECRET`] is not kept.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use parking_lot::Mutex;

/// The log target of lines that contain a secret.
pub const SECRET: &str = "chronik_broker::secret";

/// The most bytes that are kept, of all lines together.
const MOST_BYTES: usize = 128 << 10;

/// The last lines of the log. Cheap to clone: all clones share the same lines. Each call of `write` adds one line.
#[derive(Debug, Clone, Default)]
pub struct LastLines(Arc<Mutex<LineBuffer>>);

#[derive(Debug, Default)]
struct LineBuffer {
    lines: VecDeque<String>,
    bytes: usize,
}

impl LastLines {
    /// Returns the lines, oldest first.
    pub fn all(&self) -> Vec<String> {
        self.0.lock().lines.iter().cloned().collect()
    }
}

impl io::Write for LastLines {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(line).trim_end().to_owned();
        let mut kept = self.0.lock();
        kept.bytes += size(&text);
        kept.lines.push_back(text);
        while kept.bytes > MOST_BYTES
            && let Some(oldest) = kept.lines.pop_front()
        {
            kept.bytes -= size(&oldest);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The bytes that a line counts for. An empty line counts as well, so that the number of lines stays limited.
fn size(line: &str) -> usize {
    line.len() + 1
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn the_newest_lines_stay() {
        let mut lines = LastLines::default();
        for number in 0..10_000 {
            lines.write_all(format!("{number:099}\n").as_bytes()).unwrap();
        }
        let all = lines.all();
        assert_eq!((all.len(), all.last()), (MOST_BYTES / 100, Some(&format!("{:099}", 9999))));
        lines.write_all(&vec![b'x'; MOST_BYTES + 1]).unwrap();
        assert_eq!(lines.all(), [""; 0], "one that is too long is not kept");
    }
}
