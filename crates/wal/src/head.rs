//! The checkpoint at the head of a WAL file: how it is written, how it is checked, and how states are read
//! from it. The state at the head of a segment is read here as well.

use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use super::batch::Batch;
use super::checkpoint::{self, GroupCheckpoint};
use super::file::{PAGE, WalFile};
use super::frame::{FrameType, HEADER_LEN, Header};
use super::group::{Durable, Group};
use super::manifest::tail;
use super::scan::{Rest, ScanItem, Scanner, read_body};
use super::states::StateRef;
use super::states::schedule::{self, Contained};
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

/// Adds the checkpoint of `file`, with all groups that are live. Returns the states that it contains, and their places.
pub fn add_checkpoint(
    shared: &Shared,
    batch: &mut Batch,
    file: u64,
    contained: Contained,
) -> Vec<(Arc<Group>, Bytes, StateRef)> {
    let live = shared.live_groups();
    let mut states = schedule::for_checkpoint(shared, &live, contained);
    let referring = live.iter().filter(|group| !states.contains_key(&group.id));
    let leader =
        referring.filter_map(|group| Some(group.lock().durable.app_place()?.file)).min().unwrap_or(0);
    let (list, count) = (checkpoint::encode_list(live.iter().map(|group| group.id)), live.len() as u32);
    let Position { file: index, seed, end: base } = *shared.position.lock();
    let head = Header { count, ..Header::with_body(FrameType::CheckpointHead, 0, &list) };
    let has_tail_file = shared.options.disk.exists(&shared.dir.join(tail::FILE)).unwrap_or(false);
    let kind = if has_tail_file { HAS_TAIL_FILE } else { 0 };
    batch.add(Header { kind, index, term: seed.into(), leader, base, ..head }, list.clone());
    let mut stored = Vec::with_capacity(states.len());
    for group in live {
        let Durable { state, quarantined, lacks_entries, app_ref, .. } = group.lock().durable;
        let app = states.remove(&group.id);
        let reference = app_ref.filter(|_| app.is_none());
        let body =
            GroupCheckpoint { state, quarantined, lacks_entries, app: app.clone(), reference }.encode();
        let header = Header::with_body(FrameType::CheckpointGroup, group.id, &body);
        stored.extend(app.map(|app| (group, app, StateRef::to(&header, file, batch.end()))));
        batch.add(header, body);
    }
    batch.add(Header { frame: FrameType::CheckpointTail, ..head }, list);
    stored
}

/// The oldest file to which the checkpoint of `file` refers; `None` if there is none, or if that cannot be read.
pub fn oldest_referenced(file: &WalFile) -> Option<u64> {
    let bytes = file.allows_references().then(|| file.read_vec(HEADER_LEN, PAGE))?.ok()?;
    Some(Header::decode(bytes.first_chunk()?, file.seed, PAGE)?.leader).filter(|oldest| *oldest > 0)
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

/// The places of the groups' frames in a checkpoint.
type Directory = Arc<HashMap<GroupId, StateRef>>;

/// The directories of the large checkpoints that were verified last, by file.
#[derive(Debug, Default)]
pub struct Directories(Mutex<VecDeque<(u64, Directory)>>);

impl Directories {
    const CAPACITY: usize = 8;
    const MIN_GROUPS: usize = 32;

    fn of(&self, file: &WalFile) -> Result<Directory, WalError> {
        if let Some((_, known)) = self.0.lock().iter().find(|(seq, _)| *seq == file.seq) {
            return Ok(known.clone());
        }
        let mut places = HashMap::new();
        let collect = |offset, header: &Header| {
            places.insert(header.group, StateRef::to(header, file.seq, offset));
            Ok(())
        };
        if walk(file, collect).map_err(WalError::io("read", &file.path))? != Head::Entire {
            return Err(WalError::CorruptCheckpoint { file: file.path.clone() });
        }
        let directory = Arc::new(places);
        if directory.len() >= Self::MIN_GROUPS {
            let mut known = self.0.lock();
            known.push_front((file.seq, directory.clone()));
            known.truncate(Self::CAPACITY);
        }
        Ok(directory)
    }
}

/// The application states of `groups` that the checkpoint of `file` contains or refers to. Groups without one,
/// quarantined ones, and those whose reference leads to no intact state are left out.
pub fn states(
    shared: &Shared,
    file: &WalFile,
    groups: &HashSet<GroupId>,
) -> Result<HashMap<GroupId, Bytes>, WalError> {
    let (directory, source) = (shared.directories.of(file)?, shared.source.read().clone());
    let (mut states, mut references) = (HashMap::new(), BTreeSet::new());
    let mut add = |group, state: Option<Bytes>| {
        let reduce = |state| match &source {
            Some(source) => source.for_purge(state),
            None => state,
        };
        states.extend(state.map(|state| (group, reduce(state))));
    };
    let places: BTreeSet<_> =
        groups.iter().filter_map(|group| Some((*directory.get(group)?, *group))).collect();
    for (at, group) in places {
        let frame = at.read_frame(file, group).map_err(WalError::io("read", &file.path))?;
        let said = frame.and_then(|(_, body)| GroupCheckpoint::decode(&body));
        let said = said.ok_or_else(|| WalError::CorruptCheckpoint { file: file.path.clone() })?;
        if !said.quarantined {
            add(group, said.app);
            references.extend(said.reference.map(|at| (at, group)));
        }
    }
    for (at, group) in references {
        let Some(earlier) = shared.file(at.file) else { continue };
        match at.read(&earlier, group) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            read => add(group, read.map_err(WalError::io("read", &earlier.path))?),
        }
    }
    Ok(states)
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
