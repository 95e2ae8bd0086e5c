//! Writes one new segment under its temporary name.
//!
//! Must never: make a corrupt entry look intact, or close the file between a write and its sync. The kernel may forget
//! a failed write to a file that is not open.

use std::collections::BTreeSet;
use std::io::IoSlice;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use bytes::Bytes;

use super::source::{Checked, Source};
use super::{BUFFER, Claim, Copied, Job, Pace, Rewrite, name_of, temporary_path};
use crate::digest::SLOT;
use crate::disk::Traffic;
use crate::extent::Located;
use crate::file::{PAGE, SHORT_HEADERS_VERSION, VERSION, WalFile, seed_of};
use crate::frame::{FrameType, Header, body_crc, frame_len, padding};
use crate::index::LogIndex;
use crate::segment::{Name, is_segment};
use crate::{Body, DiskSpaceLevel, EntryHeader, Shared, WalError, sealing};

/// The file is synced each time this many bytes have been written, so that the writer's own syncs never wait for a
/// whole segment.
const SYNC_EVERY: u64 = 4 << 20;
/// A full header follows at most this many bytes of short ones, so that a scan can continue after corruption.
const FULL_HEADER_EVERY: u64 = 64 << 10;
/// The requests for the file system's journal and the disk's cache when a file is synced.
const SYNC_REQUESTS: u64 = 2;

/// A segment in progress.
pub struct Output<'a> {
    shared: &'a Shared,
    pace: &'a Pace<'a>,
    /// Its claim.
    pub claim: Arc<Claim>,
    name: Name,
    path: PathBuf,
    salt: [u8; 16],
    seed: u32,
    uses_short_headers: bool,
    /// The file is created by the first write.
    file: Option<WalFile>,
    /// An estimate of the final length.
    expected_len: u64,
    /// Bytes that are not written yet; they end at `at`.
    buffer: Vec<u8>,
    at: u64,
    /// How far the file is on its way to the disk, and how far it is synced.
    submitted: u64,
    synced: u64,
    /// The header of the last entry, unless that is corrupt, and the offset of the last full header.
    previous: Option<Header>,
    full_header_at: u64,
    index: LogIndex,
    /// The files from which the entries come.
    from: BTreeSet<u64>,
    has_new_bodies: bool,
}

impl<'a> Output<'a> {
    /// Begins the segment of a job, in memory.
    pub fn new(shared: &'a Shared, job: &Job, pace: &'a Pace<'a>) -> Self {
        let Job { claim, state } = job;
        let (selection, name) = (&claim.selection, name_of(claim));
        let salt = (shared.options.salt)();
        let mut output = Self {
            shared,
            pace,
            claim: claim.clone(),
            name,
            path: temporary_path(shared, claim),
            salt,
            seed: seed_of(&salt),
            uses_short_headers: shared.uses_short_headers.load(Relaxed),
            file: None,
            expected_len: 2 * PAGE + job.bytes() + (selection.next() - selection.first) * SLOT as u64,
            buffer: Vec::new(),
            at: PAGE,
            submitted: 0,
            synced: 0,
            previous: None,
            full_header_at: 0,
            index: LogIndex::default(),
            from: BTreeSet::new(),
            has_new_bodies: false,
        };
        if let Some(state) = state {
            let header = Header::with_body(FrameType::AppState, name.group, &state.clone().into());
            let header = Header { batch_start: PAGE, ..header }.encode(output.seed, PAGE);
            output.buffer = [&header, &state[..], padding(state.len())].concat();
            output.at += frame_len(state.len());
        }
        output
    }

    /// The bytes that wait in memory.
    pub fn buffered(&self) -> usize {
        self.buffer.len()
    }

    /// Copies the entry. A corrupt entry is copied as it is, with a checksum that does not match, so that every later
    /// read finds the corruption. `rewrite` sees each entry that is sound.
    pub fn copy(
        &mut self,
        source: &mut Source<'_>,
        entry: &Located,
        rewrite: Option<&mut Rewrite<'_>>,
    ) -> Result<(), WalError> {
        let group = self.name.group;
        let mut found = source.check(group, entry)?;
        if matches!(found, Checked::Corrupt { .. }) {
            // The bytes on the disk may be right although those in the page cache are wrong.
            source.forget()?;
            found = source.check(group, entry)?;
        }
        self.from.insert(entry.file);
        self.has_new_bodies |= rewrite.is_some();
        match found {
            Checked::Sound { body_crc } => {
                if let Some(rewrite) = rewrite
                    && let Some(body) = rewrite(&entry.header, &source.whole(group, entry, body_crc)?)
                {
                    return self.add_with_body(entry, body);
                }
                self.add_header(entry, body_crc)?;
            }
            Checked::Corrupt { body_crc } => {
                self.shared.note_corruption(&entry.corrupt(group, source.file));
                // Full headers here and next let a scan attribute the corruption.
                self.previous = None;
                self.add_header(entry, !body_crc)?;
                self.previous = None;
            }
        }
        source.body(entry, |part| self.add(part))
    }

    fn add_with_body(&mut self, entry: &Located, body: Bytes) -> Result<(), WalError> {
        let header = EntryHeader { body_len: body.len() as u32, ..entry.header };
        self.add_header(&Located { header, ..*entry }, body_crc(&Body::One(body.clone())))?;
        self.add(&body)?;
        self.add(padding(body.len()))
    }

    fn add_header(&mut self, entry: &Located, body_crc: u32) -> Result<(), WalError> {
        // Each frame claims a flush of its own, so that any frame after it proves that it was durable.
        let offset = self.at;
        let header = Header { batch_start: offset, body_crc, ..entry.frame_header(self.name.group) };
        let is_short = self.uses_short_headers
            && offset - self.full_header_at < FULL_HEADER_EVERY
            && self.previous.is_some_and(|previous| header.can_be_short_after(&previous));
        self.previous = Some(header);
        self.index.push(&Located { file: self.name.number, offset, is_short, ..*entry });
        if is_short {
            return self.add(&header.encode_short(self.seed, offset));
        }
        self.full_header_at = offset;
        self.add(&header.encode(self.seed, offset))
    }

    fn add(&mut self, bytes: &[u8]) -> Result<(), WalError> {
        self.buffer.extend_from_slice(bytes);
        self.at += bytes.len() as u64;
        if self.buffer.len() < BUFFER { Ok(()) } else { self.spill() }
    }

    /// Moves the buffered bytes to the disk at once. The kernel would write those of all segments in one burst.
    pub fn spill(&mut self) -> Result<(), WalError> {
        let file = self.file.take().map_or_else(|| self.create(), Ok)?;
        if self.submitted == 0 && self.shared.gauge.room() == DiskSpaceLevel::Ample {
            // Segments that grow in turn would be fragmented. If the space is lacking, a write reports that.
            let _ = file.reserve(self.expected_len);
        }
        self.write(&file)?;
        let pages = self.submitted..self.at / PAGE * PAGE;
        let mut traffic = Traffic::in_pieces(pages.end - pages.start, 1);
        self.submitted = pages.end;
        if self.at - self.synced >= SYNC_EVERY {
            file.sync().map_err(WalError::io("sync", &self.path))?;
            self.synced = self.at;
            traffic.requests += SYNC_REQUESTS;
        }
        file.start_writeback(pages);
        self.file = Some(file);
        (self.pace)(traffic)
    }

    fn create(&self) -> Result<WalFile, WalError> {
        let version = if self.uses_short_headers { SHORT_HEADERS_VERSION } else { VERSION };
        let file =
            WalFile::begin(&self.shared.options.disk, &self.path, self.name.number, version, self.salt);
        file.map_err(WalError::io("create", &self.path))
    }

    fn write(&mut self, file: &WalFile) -> Result<(), WalError> {
        let buffer = std::mem::take(&mut self.buffer);
        let written = file.write_all(&mut [IoSlice::new(&buffer)], self.at - buffer.len() as u64);
        written.map_err(WalError::io("write", &self.path))
    }

    /// Whether no entry was copied. No file exists then.
    pub fn is_empty(&self) -> bool {
        self.from.is_empty()
    }

    /// Writes the rest and the footer, and syncs the file.
    pub fn finish(mut self) -> Result<Copied, WalError> {
        let file = self.file.take().map_or_else(|| self.create(), Ok)?;
        self.write(&file)?;
        let Self { shared, claim, name, path, mut index, from, has_new_bodies, .. } = self;
        let origin = from.iter().map(|file| origin_of(shared, *file)).max().unwrap_or(0);
        sealing::seal_segment(&file, self.at, name.group, &mut index, origin)
            .map_err(WalError::io("write", &path))?;
        let rest = Traffic::in_pieces(file.len().next_multiple_of(PAGE) - self.submitted, 1);
        (self.pace)(Traffic { requests: rest.requests + SYNC_REQUESTS, ..rest })?;
        Ok(Copied { claim, name, file: file.on_demand(path), index, from, origin, has_new_bodies })
    }
}

/// The newest WAL file from which the entries in `file` come.
fn origin_of(shared: &Shared, file: u64) -> u64 {
    if is_segment(file) {
        shared.segments.read().get(&file).map_or(0, |segment| segment.origin)
    } else {
        file
    }
}
