//! Where the application states of the groups are stored, if they are too large for every checkpoint.
//!
//! A checkpoint may *refer* to the frame of an earlier file that has a group's last stored state. The group's later
//! entries are the changes since, and the application applies them again after a restart. The writer stores the states
//! in turn, between other frames ([`schedule`]), so that none becomes very old.
//!
//! Must never: delete the file with a group's last durable state, or write a reference to a file whose format version an
//! older release accepts.

pub mod schedule;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use bytes::Bytes;

use crate::checkpoint::GroupCheckpoint;
use crate::file::{PAGE, STATE_REFERENCES_VERSION, VERSION, WalFile};
use crate::frame::{FrameType, HEADER_LEN, Header, frame_len};
use crate::read::is_lost;
use crate::{DiskSpaceLevel, GroupId, GroupLog, Shared, Wal, head};

/// A purge is due at once if it frees this multiple of the state that it stores.
const PURGE_GAIN: u64 = 128;
/// A purge is due this long after the last one, however little the WAL has written since.
const MAX_PURGE_INTERVAL: Duration = Duration::from_hours(1);
/// The bytes that a group with a reference takes in a checkpoint.
const CHECKPOINT_BYTES_PER_GROUP: u64 = 216;

/// The place of a frame with a group's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StateRef {
    pub file: u64,
    pub offset: u64,
    /// The length and the checksum of the frame's body. Another copy of the directory may have a file of the same number.
    pub len: u32,
    pub body_crc: u32,
}

impl StateRef {
    pub fn to(header: &Header, file: u64, offset: u64) -> Self {
        Self { file, offset, len: header.len, body_crc: header.body_crc }
    }

    /// Returns the type and the body of the frame; `None` if it is damaged, or another frame.
    pub fn read_frame(self, file: &WalFile, group: GroupId) -> io::Result<Option<(FrameType, Bytes)>> {
        let len = frame_len(self.len as usize);
        if self.offset.saturating_add(len) > file.len() {
            return Ok(None);
        }
        let frame = match file.read_vec(len as usize, self.offset) {
            Err(error) if is_lost(&error) => return Ok(None),
            read => Bytes::from(read?),
        };
        let header = frame.first_chunk().and_then(|bytes| Header::decode(bytes, file.seed, self.offset));
        let is_intact = |header: &Header| {
            (header.group, Self::to(header, file.seq, self.offset)) == (group, self)
                && crc32c::crc32c(&frame[HEADER_LEN..]) == self.body_crc
        };
        let body = || frame.slice(HEADER_LEN..HEADER_LEN + self.len as usize);
        Ok(header.filter(is_intact).map(|header| (header.frame, body())))
    }

    /// Returns the state; `None` if its frame is damaged.
    pub fn read(self, file: &WalFile, group: GroupId) -> io::Result<Option<Bytes>> {
        Ok(match self.read_frame(file, group)? {
            Some((FrameType::AppState, state)) => Some(state),
            Some((FrameType::CheckpointGroup, body)) => GroupCheckpoint::decode(&body).and_then(|it| it.app),
            _ => None,
        })
    }
}

/// The values that the writer shares with the other threads.
#[derive(Debug, Default)]
pub struct States {
    allows_references: AtomicBool,
    /// The writer stores the states in the files up to this one again, without waiting for their turn.
    evicted_file: AtomicU64,
    /// The bytes that the WAL writes until every state has had its turn; 0 if each checkpoint has all states.
    cycle_bytes: AtomicU64,
}

impl States {
    /// Continues in the format of the newest WAL file.
    pub fn after(newest: Option<&Arc<WalFile>>) -> Self {
        Self {
            allows_references: newest.is_some_and(|file| file.allows_references()).into(),
            ..Self::default()
        }
    }

    /// The format version of new WAL files.
    pub fn file_version(&self) -> u32 {
        if self.allows_references.load(Relaxed) { STATE_REFERENCES_VERSION } else { VERSION }
    }
}

/// When a log was purged, by the clock and by the bytes that the WAL had written.
#[derive(Clone, Copy, Debug)]
pub struct PurgeTime {
    at: Instant,
    written: u64,
}

impl PurgeTime {
    pub fn now(shared: &Shared) -> Self {
        Self { at: shared.options.clock.now(), written: shared.counters.bytes.load(Relaxed) }
    }
}

impl Wal {
    /// Lets the checkpoints of new files refer to states in earlier ones, also after a restart. Releases up to 2.5 refuse
    /// such files.
    pub fn use_state_references(&self) {
        self.inner.shared.states.allows_references.store(true, Relaxed);
    }

    /// Whether the states are too large for a checkpoint, so that those at the head of a file may be much older than it.
    pub fn has_state_references(&self) -> bool {
        self.inner.shared.states.cycle_bytes.load(Relaxed) > 0
    }
}

impl GroupLog {
    /// The WAL file with the group's last stored state, and the offset of the last byte of that state.
    pub fn state_location(&self) -> Option<(PathBuf, u64)> {
        let at = self.group.lock().durable.app_place()?;
        Some((self.shared.file(at.file)?.path.clone(), at.offset + HEADER_LEN as u64 + u64::from(at.len) - 1))
    }

    /// Whether purging the entries before `file` is worth storing the group's state now. Otherwise a node with large
    /// states would store all of them for each file that expires. Does not read the disk.
    pub fn is_worth_purging(&self, file: u64) -> bool {
        let (now, cycle) = (PurgeTime::now(&self.shared), self.shared.states.cycle_bytes.load(Relaxed));
        let is_recent = |last: PurgeTime| {
            now.written.saturating_sub(last.written) < cycle
                && now.at.duration_since(last.at) < MAX_PURGE_INTERVAL
        };
        let is_ample = self.shared.gauge.room() == DiskSpaceLevel::Ample;
        let log = self.group.lock();
        let freed = || -> u64 {
            let live = log.state.first_index()..u64::MAX;
            let before = log.durable.index.extents().take_while(|extent| extent.file != file);
            before.map(|extent| extent.live_size(&live).frames).sum()
        };
        !is_ample || !log.last_purge.is_some_and(is_recent) || freed() >= PURGE_GAIN * log.durable.app_len()
    }
}

impl Shared {
    /// Has the writer store the states in the WAL files up to `file` again, from memory.
    pub(crate) fn evict_states(&self, file: u64) {
        self.states.evicted_file.fetch_max(file, Relaxed);
        self.queue.probe();
    }

    /// Returns how many of the oldest WAL files, which have no live entries, may be deleted now.
    ///
    /// The files to which the next checkpoint refers stay, because purges and new segments need its states. An erasure or
    /// a low disk overrides that, and waits only until the groups' last states have left the files.
    pub(crate) fn deletable_files(&self, dead: &[Arc<WalFile>]) -> usize {
        let Some(last) = dead.last() else { return 0 };
        let groups = self.live_groups();
        let states: Vec<StateRef> = groups
            .iter()
            .filter_map(|group| group.lock().durable.app_place())
            .filter(|at| at.file <= last.seq)
            .collect();
        // The files that take the evicted states must not be worth evicting in turn.
        let overhead = PAGE + groups.len() as u64 * CHECKPOINT_BYTES_PER_GROUP;
        let freed: u64 = dead.iter().map(|file| file.len().saturating_sub(overhead)).sum();
        let stored: u64 = states.iter().map(|at| frame_len(at.len as usize)).sum();
        let next = self.files.read().range(last.seq + 1..).next().map(|(_, file)| file.clone());
        let Some(next) = next else { return 0 };
        let urgent = if self.gauge.room() != DiskSpaceLevel::Ample && freed >= 2 * stored {
            last.seq
        } else {
            Some(self.erasure.lock().last_file()).filter(|file| *file < next.seq).unwrap_or(0)
        };
        let needed = states.iter().map(|at| at.file).min().unwrap_or(u64::MAX);
        if needed <= urgent {
            self.evict_states(urgent);
        }
        let referenced = head::oldest_referenced(&next).unwrap_or(next.seq);
        dead.partition_point(|file| file.seq < needed && (file.seq < referenced || file.seq <= urgent))
    }
}
