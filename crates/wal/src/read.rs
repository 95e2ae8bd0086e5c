//! Reads entries from the disk: neighbouring entries with one read, each verified before it is returned.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;

use super::disk::is_unreadable;
use super::extent::Located;
use super::file::WalFile;
use super::frame::{FrameType, Header, header_len};
use super::read_ahead::ReadAhead;
use super::{Entry, EntryHeader, GroupId, LogId, WalError};

/// Two entries of a group are read at once if at most this many bytes lie between them. Copying more costs more than
/// another system call, and the bytes between them stay in memory as long as the entries do.
const MAX_GAP: u64 = 8 << 10;
/// The maximum number of bytes that are read at once, unless a single entry is longer.
const MAX_SPAN: u64 = 1 << 20;

impl Located {
    /// The offset of its body.
    pub fn body_offset(&self) -> u64 {
        self.offset + header_len(self.is_short) as u64
    }

    /// Whether `frame` begins with the header of this entry of `group`, in a file with `seed`, for a body with this
    /// checksum.
    pub fn has_header(&self, frame: &[u8], group: GroupId, seed: u32, body_crc: u32) -> bool {
        let expected = Header { body_crc, ..self.frame_header(group) };
        if self.is_short {
            return frame.starts_with(&expected.encode_short(seed, self.offset));
        }
        let found = frame.first_chunk().and_then(|bytes| Header::decode(bytes, seed, self.offset));
        found.is_some_and(|found| Header { batch_start: 0, ..found } == expected)
    }

    /// The header of its frame, without the body's checksum.
    pub fn frame_header(&self, group: GroupId) -> Header {
        let EntryHeader { id, kind, base, count, body_len: len } = self.header;
        let LogId { term, leader, index } = id;
        let is_short = self.is_short;
        Header {
            len,
            kind,
            count,
            term,
            leader,
            index,
            base,
            is_short,
            ..Header::new(FrameType::Entry, group)
        }
    }

    /// Returns the error that says that the entry is corrupt in `file`.
    pub fn corrupt(&self, group: GroupId, file: &WalFile) -> WalError {
        let (index, file) = (self.header.id.index, file.path.clone());
        WalError::Corrupt { group, index, file, offset: self.offset }
    }
}

/// An entry to be fetched.
#[derive(Debug)]
pub enum Planned {
    /// In memory.
    Hot(Entry),
    /// In a file.
    Cold(Arc<WalFile>, Located),
}

impl Planned {
    /// The entry without its body.
    pub fn header(&self) -> EntryHeader {
        match self {
            Self::Hot(entry) => entry.header(),
            Self::Cold(_, located) => located.header,
        }
    }
}

/// Why a read failed.
#[derive(Debug)]
pub enum Failed {
    /// The file is not there any more.
    NotFound(Arc<WalFile>),
    /// All else.
    Error(WalError),
}

impl Failed {
    /// The error that callers get.
    pub fn into_error(self) -> WalError {
        match self {
            Self::NotFound(file) => WalError::io("read", &file.path)(io::ErrorKind::NotFound.into()),
            Self::Error(error) => error,
        }
    }
}

impl From<WalError> for Failed {
    fn from(error: WalError) -> Self {
        Self::Error(error)
    }
}

/// How entries are read.
#[derive(Clone, Copy)]
pub enum Reading<'a> {
    /// Through the page cache. The disk gets many requests before the first is awaited.
    Cached(&'a ReadAhead),
    /// Without displacing other pages from the cache.
    Once,
}

/// Entries that are fetched in one step.
enum Part {
    Hot(Entry),
    /// Entries that lie close together in one file.
    Run(Arc<WalFile>, Vec<Located>),
}

impl Part {
    fn place(&self) -> Option<(&WalFile, Range<u64>)> {
        let Self::Run(file, run) = self else { return None };
        Some((file, run.first()?.offset..run.last()?.end()))
    }
}

/// Returns the planned entries in order, and reads those that are on disk.
pub fn fetch(group: GroupId, sources: Vec<Planned>, reading: Reading<'_>) -> Result<Vec<Entry>, Failed> {
    let mut entries = Vec::with_capacity(sources.len());
    let (mut parts, mut requested) = (parts(sources).into_iter(), 0_usize);
    loop {
        if let (0, Reading::Cached(read_ahead), [Part::Run(..), ..]) = (requested, reading, parts.as_slice())
        {
            requested = read_ahead.request(parts.as_slice().iter().map_while(Part::place));
        }
        match parts.next() {
            Some(Part::Hot(entry)) => entries.push(entry),
            Some(Part::Run(file, run)) => read_run(&file, group, &run, reading, &mut entries)?,
            None => return Ok(entries),
        }
        requested = requested.saturating_sub(1);
    }
}

/// Begins to load the first of the planned entries, if they are on disk. Returns their number.
pub fn prefetch(sources: impl IntoIterator<Item = Planned>, read_ahead: &ReadAhead) -> usize {
    let parts = parts(sources);
    let requested = read_ahead.request(parts.iter().map_while(Part::place));
    parts[..requested].iter().map(|part| if let Part::Run(_, run) = part { run.len() } else { 0 }).sum()
}

fn parts(sources: impl IntoIterator<Item = Planned>) -> Vec<Part> {
    let mut parts = Vec::new();
    for source in sources {
        match (source, parts.last_mut()) {
            (Planned::Cold(_, located), Some(Part::Run(_, run))) if continues(run, &located) => {
                run.push(located);
            }
            (Planned::Cold(file, located), _) => parts.push(Part::Run(file, vec![located])),
            (Planned::Hot(entry), _) => parts.push(Part::Hot(entry)),
        }
    }
    parts
}

fn continues(run: &[Located], next: &Located) -> bool {
    match (run.first(), run.last()) {
        (Some(first), Some(last)) => {
            first.file == next.file
                && next.offset >= last.end()
                && next.offset - last.end() <= MAX_GAP
                && next.end() - first.offset <= MAX_SPAN
        }
        _ => false,
    }
}

/// Whether the bytes are gone, and not only out of reach for now: the disk cannot read them, or the file ends before them.
pub fn is_lost(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::UnexpectedEof || is_unreadable(error)
}

/// Reads entries that lie close together in one file.
fn read_run(
    file: &Arc<WalFile>,
    group: GroupId,
    run: &[Located],
    reading: Reading<'_>,
    out: &mut Vec<Entry>,
) -> Result<(), Failed> {
    let (Some(first), Some(last)) = (run.first(), run.last()) else {
        return Ok(());
    };
    let corrupt = |at: &Located| Failed::Error(at.corrupt(group, file));
    // An index that points beyond the file is corruption, not a reason to allocate.
    if last.end() > file.len() {
        return Err(corrupt(last));
    }
    let len = (last.end() - first.offset) as usize;
    let read = match reading {
        Reading::Cached(_) => file.read_vec(len, first.offset),
        Reading::Once => file.read_once(len, first.offset),
    };
    let bytes = match read {
        Ok(bytes) => Bytes::from(bytes),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(Failed::NotFound(file.clone())),
        Err(error) if !is_lost(&error) => return Err(Failed::Error(WalError::io("read", &file.path)(error))),
        Err(_) if run.len() == 1 => return Err(corrupt(first)),
        // One of the entries cannot be read: read each by itself to find it.
        Err(_) => return run.chunks(1).try_for_each(|one| read_run(file, group, one, reading, out)),
    };
    for located in run {
        let start = (located.offset - first.offset) as usize;
        let end = (located.end() - first.offset) as usize;
        out.push(verify(file, group, located, &bytes, start..end).ok_or_else(|| corrupt(located))?);
    }
    Ok(())
}

/// The entry whose frame is at `frame` in `bytes`, if it is intact and the one that is meant.
fn verify(
    file: &WalFile,
    group: GroupId,
    located: &Located,
    bytes: &Bytes,
    frame: Range<usize>,
) -> Option<Entry> {
    let EntryHeader { id, kind, base, count, body_len } = located.header;
    let body = frame.start + header_len(located.is_short);
    let body_crc = crc32c::crc32c(bytes.get(body..frame.end)?);
    let is_intact = located.has_header(&bytes[frame], group, file.seed, body_crc);
    is_intact.then(|| Entry {
        id,
        kind,
        count,
        base,
        body: bytes.slice(body..body + body_len as usize).into(),
    })
}
