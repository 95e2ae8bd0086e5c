//! The checkpoint at the head of a WAL file: how it is written, how it is checked, and how states are read
//! from it. The state at the head of a segment is read here as well.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::io;

use bytes::Bytes;

use super::batch::Batch;
use super::checkpoint::{self, GroupCheckpoint};
use super::file::WalFile;
use super::frame::{FrameType, Header};
use super::manifest::tail;
use super::scan::{Rest, ScanItem, Scanner, read_body};
use super::{GroupId, GroupState, Position, Shared, WalError};

/// A flag in the first frame: the file `TAIL` existed. Releases up to 2.5 neither set nor read it.
const HAS_TAIL_FILE: u8 = 1;

/// The condition of a file's checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Head {
    /// Every group that it lists is there, every frame intact.
    Entire,
    /// Its flush never finished.
    Torn,
    /// It was durable once and is not intact.
    Corrupt,
}

/// Adds a checkpoint of all groups that are live.
pub fn add_checkpoint(shared: &Shared, batch: &mut Batch) {
    let source = shared.source.read().clone();
    let live = shared.live_groups();
    let list = || checkpoint::encode_list(live.iter().map(|group| group.id));
    let Position { file: index, seed, end: base } = *shared.position.lock();
    let head = Header::with_body(FrameType::CheckpointHead, 0, &list());
    let has_tail_file = shared.options.disk.exists(&shared.dir.join(tail::FILE)).unwrap_or(false);
    let kind = if has_tail_file { HAS_TAIL_FILE } else { 0 };
    batch.add(Header { kind, count: live.len() as u32, index, term: seed.into(), base, ..head }, list());
    let mut add = |frame, group, count, body| {
        batch.add(Header { count, ..Header::with_body(frame, group, &body) }, body);
    };
    for group in &live {
        // The source must be called without the group's lock.
        let app = source.as_ref().and_then(|source| source.app_state(group.id));
        let mut log = group.lock();
        if app.is_some() {
            log.durable.app = app;
        }
        let durable = &log.durable;
        let (state, quarantined, app) = (durable.state, durable.quarantined, durable.app.clone());
        let body = GroupCheckpoint { state, quarantined, lacks_entries: durable.lacks_entries, app }.encode();
        add(FrameType::CheckpointGroup, group.id, 0, body);
    }
    add(FrameType::CheckpointTail, 0, live.len() as u32, list());
}

/// Checks whether the checkpoint of a file is complete.
pub fn head_of(file: &WalFile) -> Result<Head, WalError> {
    walk(file, |_, _| Ok(())).map_err(WalError::io("read", &file.path))
}

/// The end of the WAL when `file` was begun, if its checkpoint states that.
pub fn predecessor(file: &WalFile) -> Result<Option<Position>, WalError> {
    let header = first_header(file)?.filter(|header| header.index > 0);
    Ok(header.map(|header| Position { file: header.index, seed: header.term as u32, end: header.base }))
}

/// Whether the checkpoint of `file` states that the file `TAIL` existed. No release deletes that file.
pub fn had_tail_file(file: &WalFile) -> Result<bool, WalError> {
    Ok(first_header(file)?.is_some_and(|header| header.kind & HAS_TAIL_FILE != 0))
}

fn first_header(file: &WalFile) -> Result<Option<Header>, WalError> {
    Ok(match Scanner::new(file).next().map_err(WalError::io("read", &file.path))? {
        ScanItem::Frame { header, .. } if header.frame == FrameType::CheckpointHead => Some(header),
        _ => None,
    })
}

/// The states of the logs in the checkpoint of `file`, as far as it is intact.
pub fn logs(file: &WalFile) -> Result<Vec<(GroupId, GroupState)>, WalError> {
    let mut logs = Vec::new();
    let collect = |offset, header: &Header| {
        let said = GroupCheckpoint::decode(&read_body(file, offset, header)?);
        logs.extend(said.map(|said| (header.group, said.state)));
        Ok(())
    };
    walk(file, collect).map_err(WalError::io("read", &file.path))?;
    Ok(logs)
}

/// The application states that the checkpoint of `file` holds of `groups`. Groups without one, and
/// quarantined ones, are left out.
pub fn states(file: &WalFile, groups: &HashSet<GroupId>) -> Result<HashMap<GroupId, Bytes>, WalError> {
    let mut states = HashMap::new();
    let mut senseless = false;
    let collect = |offset, header: &Header| {
        if groups.contains(&header.group) {
            match GroupCheckpoint::decode(&read_body(file, offset, header)?) {
                Some(said) if said.quarantined => {}
                Some(said) => states.extend(said.app.map(|app| (header.group, app))),
                None => senseless = true,
            }
        }
        Ok(())
    };
    let head = walk(file, collect).map_err(WalError::io("read", &file.path))?;
    if head == Head::Entire && !senseless {
        Ok(states)
    } else {
        Err(WalError::CorruptCheckpoint { file: file.path.clone() })
    }
}

/// Returns the application state at the head of a segment of `group`: the state from before the segment's entries, or
/// from shortly after. `None` if the log began with these entries, or if the state was not known.
pub fn state_of_segment(file: &WalFile, group: GroupId) -> Result<Option<Bytes>, WalError> {
    let read = || match Scanner::new(file).next()? {
        ScanItem::Frame { offset, header }
            if header.frame == FrameType::AppState && header.group == group =>
        {
            read_body(file, offset, &header).map(Some)
        }
        _ => Ok(None),
    };
    read().map_err(WalError::io("read", &file.path))
}

/// Walks through the checkpoint and calls `group` with the offset and the header of each group's frame, which has been
/// verified.
fn walk(file: &WalFile, mut group: impl FnMut(u64, &Header) -> io::Result<()>) -> io::Result<Head> {
    let mut scanner = Scanner::new(file);
    let mut listed = None;
    let mut seen = BTreeSet::new();
    loop {
        match scanner.next()? {
            ScanItem::Frame { offset, header } => match header.frame {
                FrameType::CheckpointHead => {
                    listed = Some(checkpoint::decode_list(&read_body(file, offset, &header)?));
                }
                FrameType::CheckpointGroup => {
                    seen.insert(header.group);
                    group(offset, &header)?;
                }
                FrameType::CheckpointTail => {
                    let entire = listed.is_some_and(|listed| listed.iter().all(|group| seen.contains(group)));
                    return Ok(if entire { Head::Entire } else { Head::Corrupt });
                }
                _ => return Ok(Head::Corrupt),
            },
            ScanItem::Corruption { .. } | ScanItem::End { rest: Rest::Unreadable, .. } => {
                return Ok(Head::Corrupt);
            }
            ScanItem::End { .. } => return Ok(Head::Torn),
        }
    }
}
