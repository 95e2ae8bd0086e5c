//! Copies live entries of one group out of sealed files into a new segment. Nothing refers to the
//! segment yet: it has a temporary name, and it is synced. On the way, the entries can get shorter bodies.
//!
//! The segment begins with the application state that the group had when the entries were written. With it the log can
//! be purged up to these entries, so that the space of everything before them can be freed.
//!
//! It must never make a corrupt entry look intact, and never hold more than some buffers in memory, or one
//! entry that gets another body.

pub mod source;

use std::collections::BTreeSet;
use std::io::IoSlice;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;

use self::source::{Checked, Source};
use super::extent::{Extent, Located};
use super::file::{PAGE, WalFile};
use super::frame::{FrameType, Header, body_crc, padding};
use super::group::Group;
use super::index::LogIndex;
use super::read::{Failed, Planned, prefetch};
use super::segment::{self, Name, Segment};
use super::slots::SlotReader;
use super::{Body, EntryHeader, GroupId, Options, Shared, WalError, policy, sealing};

/// The number of bytes that are read and written at once.
const BUFFER: usize = 1 << 20;
/// The most entries that are requested from the disk at once.
const PREFETCH: usize = 256;
/// The copy is synced each time this many bytes have been written, so that the writer's own syncs never wait for a
/// whole segment.
const SYNC_EVERY: u64 = 4 << 20;

/// Returns the new body of an entry that has this one; `None` if it stays as it is.
pub type Rewrite<'a> = dyn FnMut(&EntryHeader, &Bytes) -> Option<Bytes> + 'a;

/// The entries that are to become a segment: consecutive ones of a group.
pub struct Selection {
    group: Arc<Group>,
    /// Where they lie.
    extents: Vec<Extent>,
    /// Index of the first of them that is live.
    first: u64,
}

/// A finished segment that does not have its final name yet.
pub struct Copied {
    group: Arc<Group>,
    /// Its final name.
    pub name: Name,
    /// The file, under its temporary name.
    file: WalFile,
    /// Where the entries lie in it.
    index: LogIndex,
    /// The files that they come from.
    from: BTreeSet<u64>,
    /// The newest WAL file from which they come.
    origin: u64,
    /// Whether some may have another body than before.
    has_new_bodies: bool,
}

impl Selection {
    /// Selects the entries that `group` has in `file`, and those of the small segments before them, which are merged
    /// into the new segment. Those in later WAL files up to `horizon` follow, as far as `limit` bytes allow. `None` if
    /// the group has no entries in `file`, or if they may not be moved.
    pub fn of(shared: &Shared, group: &Arc<Group>, file: u64, horizon: u64, limit: u64) -> Option<Self> {
        let log = group.lock();
        let first = log.durable.state.first_index();
        let decoded: Vec<_> = log.durable.index.extents().collect();
        let all: Vec<&Extent> = decoded.iter().map(AsRef::as_ref).collect();
        let begin = all.iter().position(|extent| extent.file == file)?;
        let mut end = all.iter().rposition(|extent| extent.file == file)? + 1;
        let live = |extents: &[&Extent]| {
            extents.iter().map(|extent| extent.live_size(&(first..u64::MAX)).frames).sum::<u64>()
        };
        let mut size = live(&all[begin..end]);
        for later in all[end..].chunk_by(|one, other| one.file == other.file) {
            if !(file..=horizon).contains(&later[0].file) || size + live(later) > limit {
                break;
            }
            (end, size) = (end + later.len(), size + live(later));
        }
        let before: Vec<&[&Extent]> = all[..begin].chunk_by(|one, other| one.file == other.file).collect();
        let is_missing = |file| shared.segments.read().get(&file).is_some_and(|it| !it.is_readable());
        let readable = before.rsplit(|segment| is_missing(segment[0].file)).next().unwrap_or_default();
        let sizes: Vec<u64> = readable.iter().map(|segment| live(segment)).collect();
        let absorbed = if segment::is_segment(file) { 0 } else { policy::absorbed(&sizes, size, limit) };
        let begin = begin - before[before.len() - absorbed..].iter().map(|part| part.len()).sum::<usize>();
        let chosen = &all[begin..end];
        let consecutive = chosen.is_sorted_by(|one, next| one.next() == next.first);
        let movable = !log.durable.quarantined && consecutive;
        let extents = chosen.iter().map(|extent| (*extent).clone()).collect();
        movable.then(|| Self { group: group.clone(), extents, first: first.max(chosen[0].first) })
    }

    /// Selects entries of `group` from the one at `range.start` on, until they are more than `limit` bytes or
    /// all of `range` is there. Some before and after it may come along: a segment is taken as a whole,
    /// because start-up drops what is left of one within which a newer one begins. `None` if there are no
    /// such entries in sealed files, or if they may not be moved.
    pub fn within(group: &Arc<Group>, range: Range<u64>, tail: u64, limit: u64) -> Option<Self> {
        let log = group.lock();
        let first = log.durable.state.first_index();
        let sealed = log.durable.index.extents().take_while(|extent| segment::is_sealed(extent.file, tail));
        let all: Vec<_> = sealed.collect();
        let files = all.chunk_by(|one, other| one.file == other.file && segment::is_segment(one.file));
        let (mut chosen, mut bytes): (Vec<&Extent>, u64) = (Vec::new(), 0);
        for file in files {
            let is_before = file.last().is_none_or(|last| last.next() <= range.start.max(first));
            if is_before || bytes > limit || file[0].first >= range.end {
                continue;
            }
            bytes += file.iter().map(|extent| extent.live_size(&(first..u64::MAX)).frames).sum::<u64>();
            chosen.extend(file.iter().map(AsRef::as_ref));
        }
        let consecutive = chosen.is_sorted_by(|one, next| one.next() == next.first);
        let movable = !log.durable.quarantined && consecutive && !chosen.is_empty();
        let extents: Vec<Extent> = chosen.into_iter().cloned().collect();
        movable.then(|| Self { group: group.clone(), first: first.max(extents[0].first), extents })
    }

    /// The group.
    pub fn group(&self) -> GroupId {
        self.group.id
    }

    /// Index after the last of the entries.
    pub fn next(&self) -> u64 {
        self.extents.last().map_or(self.first, Extent::next)
    }

    /// The file that holds the first of the entries.
    pub fn head(&self) -> Option<u64> {
        self.extents.first().map(|extent| extent.file)
    }

    /// Copies the entries to a file in `directory` and syncs it. The file begins with `state`, which comes from the
    /// head of the file that holds the first entry. `pace` is called with the number of bytes that are about to be
    /// written; it may wait, or end the copy with an error. `rewrite` sees each entry that is sound.
    pub fn copy(
        self,
        shared: &Shared,
        state: Option<Bytes>,
        directory: &Path,
        number: u64,
        pace: &mut dyn FnMut(u64) -> Result<(), WalError>,
        mut rewrite: Option<&mut Rewrite<'_>>,
    ) -> Result<Copied, WalError> {
        let name = Name { group: self.group.id, first: self.first, number };
        let path = directory.join(name.file_name() + ".new");
        let Options { disk, salt, .. } = &shared.options;
        let begun = WalFile::begin(disk, &path, number, PAGE, salt());
        let begun = begun.map_err(WalError::io("create", &path))?;
        let (out, index) = (Vec::new(), LogIndex::default());
        let mut copy = Copy { to: &begun, out, at: PAGE, synced: PAGE, index, pace };
        if let Some(state) = state {
            copy.state(self.group.id, state.into())?;
        }
        for extent in &self.extents {
            let gone = WalError::NoSuchFile { file: extent.file };
            let file = shared.file(extent.file).ok_or(gone)?;
            let mut source = Source::new(&file);
            let mut slots = SlotReader::new(self.group.id, &file, extent, None);
            let mut requested_next = 0;
            for index in extent.first.max(self.first)..extent.next() {
                let entry = slots.get(index).map_err(Failed::into_error);
                let entry = entry.inspect_err(|error| shared.note_corruption(error))?;
                if index >= requested_next {
                    let following =
                        (index..extent.next()).take(PREFETCH).map_while(|index| slots.get_cached(index));
                    let planned = following.map(|entry| Planned::Cold(file.clone(), entry));
                    requested_next = index + prefetch(planned, &shared.read_ahead) as u64;
                }
                source.ahead(&slots, &entry)?;
                if !copy.entry(self.group.id, &mut source, &entry, rewrite.as_deref_mut())? {
                    shared.note_corruption(&entry.corrupt(self.group.id, &file));
                }
            }
        }
        copy.flush()?;
        let (mut index, end) = (copy.index, copy.at);
        let from: BTreeSet<u64> = self.extents.iter().map(|extent| extent.file).collect();
        let origin = from.iter().map(|file| origin_of(shared, *file)).max().unwrap_or(0);
        let sealed = sealing::seal_segment(&begun, end, name.group, &mut index, origin);
        sealed.map_err(WalError::io("write", &path))?;
        let has_new_bodies = rewrite.is_some();
        Ok(Copied {
            group: self.group,
            name,
            file: begun.on_demand(path),
            index,
            from,
            origin,
            has_new_bodies,
        })
    }
}

impl Copied {
    /// Where the segment is now.
    pub fn temporary_path(&self) -> &Path {
        &self.file.path
    }

    /// Its length in bytes.
    pub fn len(&self) -> u64 {
        self.file.len()
    }

    /// Points the group's index to the segment, which has its final name in `directory` by now. Returns false
    /// if none of its entries is live any more.
    pub fn install(self, shared: &Shared, directory: &Path) -> bool {
        let path = directory.join(self.name.file_name());
        let was_rewritten = |file| shared.segments.read().get(file).is_some_and(|it| it.is_rewritten);
        let segment = Segment {
            name: self.name,
            file: Arc::new(self.file.on_demand(path)),
            origin: self.origin,
            next: self.index.range().map_or(self.name.first, |range| range.end),
            is_rewritten: self.has_new_bodies || self.from.iter().any(was_rewritten),
            is_missing: false.into(),
        };
        shared.segments.write().insert(self.name.number, Arc::new(segment));
        let mut log = self.group.lock();
        if log.durable.quarantined {
            return false;
        }
        if let Some(range) = self.index.range().filter(|_| self.has_new_bodies) {
            log.evict(range.end - 1);
        }
        log.durable.index.relocate(&self.from, self.index)
    }
}

/// The newest WAL file from which the entries in `file` come.
fn origin_of(shared: &Shared, file: u64) -> u64 {
    if segment::is_segment(file) {
        shared.segments.read().get(&file).map_or(0, |segment| segment.origin)
    } else {
        file
    }
}

/// A copy in progress.
struct Copy<'a> {
    to: &'a WalFile,
    /// Bytes that are not written yet; they end at `at`.
    out: Vec<u8>,
    at: u64,
    /// How far the file is synced.
    synced: u64,
    index: LogIndex,
    pace: &'a mut dyn FnMut(u64) -> Result<(), WalError>,
}

impl Copy<'_> {
    fn state(&mut self, group: GroupId, state: Body) -> Result<(), WalError> {
        let (offset, len, body_crc) = (self.at, state.len() as u32, body_crc(&state));
        let header = Header { batch_start: offset, len, body_crc, ..Header::new(FrameType::AppState, group) };
        self.write(&header.encode(self.to.seed, offset))?;
        for chunk in state.chunks() {
            self.write(chunk)?;
        }
        self.write(padding(state.len()))
    }

    /// Copies the entry, and returns whether it is intact. A corrupt entry is copied as it is, with a
    /// checksum that does not match, so that every later read finds the corruption.
    fn entry(
        &mut self,
        group: GroupId,
        source: &mut Source<'_>,
        entry: &Located,
        rewrite: Option<&mut Rewrite<'_>>,
    ) -> Result<bool, WalError> {
        let mut found = source.check(group, entry)?;
        if matches!(found, Checked::Corrupt { .. }) {
            // The bytes on the disk may be right although those in the page cache are wrong.
            source.forget()?;
            found = source.check(group, entry)?;
        }
        let (sound, body_crc) = match found {
            Checked::Sound { body_crc } => (true, body_crc),
            Checked::Corrupt { body_crc } => (false, !body_crc),
        };
        if let Some(rewrite) = rewrite.filter(|_| sound)
            && let Some(body) = rewrite(&entry.header, &source.whole(group, entry, body_crc)?)
        {
            self.rewritten(group, entry, body.into())?;
            return Ok(true);
        }
        // Each frame claims a flush of its own, so that any frame after it proves that it was durable.
        let offset = self.at;
        let header = Header { batch_start: offset, body_crc, ..entry.frame_header(group) };
        self.write(&header.encode(self.to.seed, offset))?;
        source.body(entry, |part| self.write(part))?;
        self.index.push(&Located { file: self.to.seq, offset, ..*entry });
        Ok(sound)
    }

    /// Writes the entry with another body.
    fn rewritten(&mut self, group: GroupId, entry: &Located, body: Body) -> Result<(), WalError> {
        let (offset, len) = (self.at, body.len() as u32);
        let body_crc = body_crc(&body);
        let header = Header { batch_start: offset, len, body_crc, ..entry.frame_header(group) };
        self.write(&header.encode(self.to.seed, offset))?;
        for chunk in body.chunks() {
            self.write(chunk)?;
        }
        self.write(padding(body.len()))?;
        let header = EntryHeader { body_len: len, ..entry.header };
        self.index.push(&Located { file: self.to.seq, offset, header });
        Ok(())
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), WalError> {
        self.out.extend_from_slice(bytes);
        self.at += bytes.len() as u64;
        if self.out.len() < BUFFER { Ok(()) } else { self.flush() }
    }

    fn flush(&mut self) -> Result<(), WalError> {
        if self.out.is_empty() {
            return Ok(());
        }
        (self.pace)(self.out.len() as u64)?;
        let start = self.at - self.out.len() as u64;
        let written = self.to.write_all(&mut [IoSlice::new(&self.out)], start);
        written.map_err(WalError::io("write", &self.to.path))?;
        self.out.clear();
        if self.at - self.synced >= SYNC_EVERY {
            self.to.sync().map_err(WalError::io("sync", &self.to.path))?;
            self.synced = self.at;
        }
        Ok(())
    }
}
