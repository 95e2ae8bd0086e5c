//! Reads a recording as a whole, so that the user can go back in it.

use std::path::Path;

use anyhow::{Result, anyhow, bail};
use chronik_util::text_file;
use tokio::io::AsyncReadExt;

use super::TopError;
use crate::event::Event;
use crate::state::{Recording, State};

/// The largest file that is read, in bytes: it is held in memory.
const LARGEST: u64 = 1 << 30;

/// Reads a file that was written by `--record`.
pub(super) async fn read(path: &Path) -> Result<Recording, TopError> {
    let failed = |reason: String| TopError::File { file: path.to_owned(), reason };
    let events = events(path).await.map_err(|error| failed(error.to_string()))?;
    Recording::of(events).ok_or_else(|| failed("the recording is empty".into()))
}

/// Takes the recorded events up to the first snapshot.
pub(super) async fn first_snapshot(path: &Path, state: &mut State) -> Result<(), TopError> {
    for event in read(path).await?.into_events() {
        let snapshot = matches!(event, Event::Snapshot(_));
        state.on(event);
        if snapshot {
            return Ok(());
        }
    }
    Err(TopError::File { file: path.to_owned(), reason: "the recording has no snapshot".into() })
}

async fn events(path: &Path) -> Result<Vec<Event>> {
    let file = tokio::fs::File::open(path).await?;
    let mut text = Vec::new();
    file.take(LARGEST + 1).read_to_end(&mut text).await?;
    if text.len() as u64 > LARGEST {
        bail!("it is larger than {} MiB", LARGEST >> 20);
    }
    parse(&text)
}

/// Reads one event a line. A last line without an end is ignored: it was being written when the recording was cut off.
fn parse(bytes: &[u8]) -> Result<Vec<Event>> {
    let decoded = text_file::decode(bytes);
    let whole = decoded.text.rfind('\n').map_or(0, |end| end + 1);
    // Only the last line may be malformed, because the cut may be within a character.
    let has_replacement = decoded.text[..whole].contains(char::REPLACEMENT_CHARACTER);
    let text = if has_replacement { decoded.well_formed()? } else { decoded.text };
    if whole == 0 && !text.is_empty() {
        bail!("it is not a recording of chronikctl top");
    }
    let lines = text[..whole].lines().enumerate().filter(|(_, line)| !line.trim_ascii().is_empty());
    let event = |(number, line)| {
        serde_json::from_str(line).map_err(|error| {
            anyhow!("line {} is not valid in a recording of chronikctl top: {error}", number + 1)
        })
    };
    lines.map(event).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recording_that_was_cut_off_is_read_up_to_there() {
        assert_eq!(parse(b"{\"tick\":1}\n{\"tick\":2}\n{\"ti").unwrap(), [Event::Tick(1), Event::Tick(2)]);
        assert_eq!(parse(b"").unwrap(), []);
    }

    #[test]
    fn a_file_of_something_else_is_rejected_with_its_line() {
        assert_eq!(parse(b"hello").unwrap_err().to_string(), "it is not a recording of chronikctl top");
        let error = parse(b"{\"tick\":1}\nhello\n").unwrap_err().to_string();
        assert!(error.starts_with("line 2 is not valid in a recording"), "{error}");
    }

    #[tokio::test]
    async fn a_recording_without_data_is_rejected() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("record");
        std::fs::write(&path, "{\"tick\":1}\n").unwrap();
        let error = read(&path).await.unwrap_err().to_string();
        assert!(error.contains("the recording is empty"), "{error}");
    }

    #[test]
    fn a_recording_from_windows_is_read_or_rejected_with_the_cause() {
        assert_eq!(parse("\u{feff}{\"tick\":1}\r\n\r\n".as_bytes()).unwrap(), [Event::Tick(1)]);
        assert!(parse(b"\xff\xfe{\0\n\0").unwrap_err().to_string().contains("line 1 is not valid"));
        assert!(parse(b"\"\xe4\"\n").unwrap_err().to_string().contains("not UTF-8 text"));
        assert_eq!(parse(b"{\"tick\":1}\n\"\xc3").unwrap(), [Event::Tick(1)]);
    }
}
