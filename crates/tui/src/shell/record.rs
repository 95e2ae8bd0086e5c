//! Writes events to a file, one JSON object a line, until the file has reached its limit.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use super::TopError;
use crate::event::Event;

pub(super) struct Recorder {
    file: Option<(PathBuf, BufWriter<File>)>,
    left: u64,
}

impl Recorder {
    /// Creates a file that gets at most `limit` bytes. Only its owner can read it, because it shows the cluster and
    /// every keystroke. An existing file is an error. Without a path nothing is written.
    pub(super) fn open(path: Option<&Path>, limit: u64) -> Result<Self, TopError> {
        let open = |path: &Path| match File::options().write(true).create_new(true).mode(0o600).open(path) {
            Ok(file) => Ok((path.to_owned(), BufWriter::new(file))),
            Err(error) => Err(TopError::File { file: path.to_owned(), reason: error.to_string() }),
        };
        Ok(Self { file: path.map(open).transpose()?, left: limit })
    }

    /// Writes what is still in the buffer.
    pub(super) fn finish(self) -> Result<(), TopError> {
        let Some((path, mut file)) = self.file else { return Ok(()) };
        file.flush().map_err(|error| TopError::File { file: path, reason: error.to_string() })
    }

    /// Writes an event, unless there is no file or no room for it. After that nothing more is written, so that the file
    /// has no gaps. Records are left out.
    pub(super) fn write(&mut self, event: &Event) -> Result<(), TopError> {
        let Some((path, file)) = &mut self.file else { return Ok(()) };
        if matches!(event, Event::Record(..) | Event::Rejected(_)) {
            return Ok(());
        }
        let failed = |reason: String| TopError::File { file: path.clone(), reason };
        let mut line = serde_json::to_vec(event).map_err(|error| failed(error.to_string()))?;
        line.push(b'\n');
        let Some(left) = self.left.checked_sub(line.len() as u64) else {
            self.left = 0;
            return Ok(());
        };
        self.left = left;
        file.write_all(&line).map_err(|error| failed(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_recording_is_private_and_replaces_no_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("record");
        let mut recorder = Recorder::open(Some(&path), 30).unwrap();
        recorder.write(&Event::Tick(1)).unwrap();
        recorder.finish().unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let recorded = std::fs::read(&path).unwrap();
        assert!(matches!(Recorder::open(Some(&path), 30), Err(TopError::File { .. })));
        assert!(!recorded.is_empty() && std::fs::read(&path).unwrap() == recorded);
    }

    #[test]
    fn a_recording_ends_with_a_whole_line_at_its_limit_and_reads_back() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("record");
        let mut recorder = Recorder::open(Some(&path), 30).unwrap();
        for now in [1, 2, 3, 4] {
            recorder.write(&Event::Tick(now)).unwrap();
        }
        recorder.finish().unwrap();
        let text = std::fs::read_to_string(path).unwrap();
        let events: Vec<Event> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!(events, [Event::Tick(1), Event::Tick(2)]);
    }
}
