//! Walks through the frames of one file, and decides whether bytes that are not a frame are the end, a torn tail, or
//! corruption.
//!
//! Every frame names the offset at which its flush began, and a flush begins only after the fsync of the one
//! before. So a bad frame at P was once durable, and is **corruption**, as soon as any frame after it belongs
//! to a flush that began after P. If all frames after it (the disk may have written the later sectors first)
//! belong to a flush that began at or before P, that flush never finished, it was never acknowledged, and P
//! is a **torn tail**.
//!
//! Frames follow one another without gaps, with one exception: the mark of a node that was quiet begins on the next
//! page ([`FrameType::Synced`]).
//!
//! One case is ambiguous: corruption of the very last flush, if the process died after the fsync and before
//! the idle writer had written a mark. It is treated as a torn tail, which is reported. A page that the disk
//! cannot read is never treated as one.

use std::io;

use super::file::{PAGE, WalFile};
use super::footer::Form;
use super::frame::{ALIGN, FrameType, HEADER_LEN, Header, SHORT_HEADER_LEN};
use super::segment::is_segment;

/// The next item that the scanner finds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScanItem {
    /// An intact frame.
    Frame {
        /// Where it begins.
        offset: u64,
        /// Its header.
        header: Header,
    },
    /// Bytes that were durable once and are corrupt. The scan goes on at `next`.
    Corruption {
        /// Where they begin.
        offset: u64,
        /// The header of the corrupt frame, if only its body is corrupt.
        header: Option<Header>,
        /// Where they end.
        end: u64,
        /// Where the next intact header is. The scan goes on there, or at `end` if the corrupt frame says
        /// that it ends there.
        next: u64,
    },
    /// No intact frame follows.
    End {
        /// Where the intact frames end.
        offset: u64,
        /// What lies after them.
        rest: Rest,
    },
}

/// What lies after the last intact frame of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rest {
    /// Nothing was ever written there.
    Blank,
    /// Bytes of a flush that never finished.
    Torn,
    /// Pages that the disk cannot read: their content is unknown.
    Unreadable,
}

/// The walk through one file.
#[derive(Debug)]
pub struct Scanner<'a> {
    file: &'a WalFile,
    len: u64,
    at: u64,
    window: Vec<u8>,
    window_at: u64,
    /// The latest flush start in the headers that searches after corrupt bytes have found so far.
    proof: u64,
    /// In a segment, the last intact frame, which implies most of a short header.
    previous: Option<Header>,
}

const WINDOW: usize = 256 << 10;

impl<'a> Scanner<'a> {
    /// Begins at the first frame of `file`.
    pub fn new(file: &'a WalFile) -> Self {
        Self { file, len: file.len(), at: PAGE, window: Vec::new(), window_at: 0, proof: 0, previous: None }
    }

    /// Returns what comes next. After an `End`, always the same `End`.
    pub fn next(&mut self) -> io::Result<ScanItem> {
        let item = match self.short_frame()? {
            Some(header) => {
                let offset = self.at;
                self.at += header.frame_len();
                ScanItem::Frame { offset, header }
            }
            None => self.full_frame()?,
        };
        self.previous = match item {
            ScanItem::Frame { header, .. } if is_segment(self.file.seq) => Some(header),
            _ => None,
        };
        Ok(item)
    }

    /// The header of the next frame, if that is intact and has a short header.
    fn short_frame(&mut self) -> io::Result<Option<Header>> {
        let (Some(previous), offset, seed) = (self.previous, self.at, self.file.seed) else {
            return Ok(None);
        };
        let bytes = self.bytes(offset, SHORT_HEADER_LEN)?.first_chunk();
        let Some(header) = bytes.and_then(|bytes| Header::decode_short(*bytes, &previous, offset)) else {
            return Ok(None);
        };
        let len = header.frame_len() as usize;
        let Some(frame) = self.bytes(offset, len)?.get(..len) else { return Ok(None) };
        let header = Header { body_crc: crc32c::crc32c(&frame[SHORT_HEADER_LEN..]), ..header };
        Ok(frame.starts_with(&header.encode_short(seed, offset)).then_some(header))
    }

    fn full_frame(&mut self) -> io::Result<ScanItem> {
        let end = self.at;
        let (offset, header) = match self.header_at(end)? {
            None => self.mark_after(end)?.map_or((end, None), |(offset, mark)| (offset, Some(mark))),
            some => (end, some),
        };
        if let Some(header) = header
            && self.body_intact(offset, &header)?
        {
            self.at = offset + header.frame_len();
            return Ok(ScanItem::Frame { offset, header });
        }
        let frame_end = header.map_or(offset + ALIGN, |header| offset + header.frame_len());
        match self.judge(offset, header, frame_end)? {
            ScanItem::End { rest, .. } => Ok(ScanItem::End { offset: end, rest }),
            corruption => Ok(corruption),
        }
    }

    /// The header at `offset`, whether or not its body is intact.
    pub fn peek(&mut self, offset: u64) -> io::Result<Option<Header>> {
        self.header_at(offset)
    }

    /// The mark on the next page of a flush that began at `start`.
    fn mark_after(&mut self, start: u64) -> io::Result<Option<(u64, Header)>> {
        let offset = start.next_multiple_of(PAGE);
        let mark = self.header_at(offset)?.filter(|header| is_mark(header, start));
        Ok(mark.map(|mark| (offset, mark)))
    }

    /// Classifies the bad frame at `offset`, which ends at `frame_end` or earlier.
    fn judge(&mut self, offset: u64, header: Option<Header>, frame_end: u64) -> io::Result<ScanItem> {
        // Most of the newest file was never written. Ask for the end before reading: pages that a read has brought into
        // the page cache count as written.
        let written = self.file.written_end(offset)?;
        let mut next = None;
        let mut at = frame_end;
        while let Some((found_at, found)) = self.search(at, written)? {
            let (next, end) = *next.get_or_insert((found_at, found.end_of_previous(found_at).max(offset)));
            self.proof = self.proof.max(found.batch_start);
            // Headers from earlier searches count as well: every frame lies after the start of its flush.
            if self.proof > offset {
                if header.is_some() {
                    // The header is intact, so the end of the frame is known. What lies after it is
                    // classified separately, since it may belong to another group.
                    self.at = frame_end;
                    return Ok(ScanItem::Corruption { offset, header, end: frame_end, next });
                }
                self.at = next;
                let header = self.lost_header(offset, end)?;
                return Ok(ScanItem::Corruption { offset, header, end, next });
            }
            at = found_at + found.frame_len();
        }
        let blank = header.is_none() && next.is_none() && self.all_zero(offset, written)?;
        let rest = match blank {
            _ if self.file.is_unreadable_after(offset) => Rest::Unreadable,
            true => Rest::Blank,
            false => Rest::Torn,
        };
        Ok(ScanItem::End { offset, rest })
    }

    /// The header of the one frame, or of the one mark, that was between `offset` and `end`, if a single flipped bit is all that
    /// is wrong with it.
    fn lost_header(&mut self, offset: u64, end: u64) -> io::Result<Option<Header>> {
        if let Some(header) =
            self.repaired_header(offset)?.filter(|header| offset + header.frame_len() == end)
        {
            return Ok(Some(header));
        }
        let page = offset.next_multiple_of(PAGE);
        let mark = self.repaired_header(page)?.filter(|header| is_mark(header, offset));
        Ok(mark.filter(|header| page + header.frame_len() == end))
    }

    /// The header at `offset`, if a single flipped bit is all that is wrong with it. Only used to find the group of the
    /// frame: in a header this short, the checksum never mistakes two to four flipped bits for a single one.
    fn repaired_header(&mut self, offset: u64) -> io::Result<Option<Header>> {
        let (seed, len) = (self.file.seed, self.len);
        let Some(bytes) = self.bytes(offset, HEADER_LEN)?.first_chunk() else {
            return Ok(None);
        };
        let flipped = |bit: usize| {
            let mut bytes: [u8; HEADER_LEN] = *bytes;
            bytes[bit / 8] ^= 1 << (bit % 8);
            Header::decode(&bytes, seed, offset).filter(|header| header.fits(offset, len))
        };
        Ok((0..HEADER_LEN * 8).find_map(flipped))
    }

    /// The first intact header at or after `from` that begins before `end`.
    fn search(&mut self, from: u64, end: u64) -> io::Result<Option<(u64, Header)>> {
        let (seed, len) = (self.file.seed, self.len);
        let mut at = from.next_multiple_of(ALIGN);
        while at < end {
            let part = self.bytes(at, WINDOW)?;
            let mut skipped = 0;
            while let Some(bytes) = part.get(skipped..).and_then(<[u8]>::first_chunk) {
                let offset = at + skipped as u64;
                if let Some(header) = Header::decode(bytes, seed, offset).filter(|h| h.fits(offset, len)) {
                    return Ok(Some((offset, header)));
                }
                skipped += ALIGN as usize;
            }
            if skipped == 0 {
                break;
            }
            at += skipped as u64;
        }
        Ok(None)
    }

    /// The header at `offset`, if there is one and its frame lies within the file.
    fn header_at(&mut self, offset: u64) -> io::Result<Option<Header>> {
        let (seed, len) = (self.file.seed, self.len);
        let Some(bytes) = self.bytes(offset, HEADER_LEN)?.first_chunk() else {
            return Ok(None);
        };
        Ok(Header::decode(bytes, seed, offset).filter(|header| header.fits(offset, len)))
    }

    fn body_intact(&mut self, offset: u64, header: &Header) -> io::Result<bool> {
        let end = offset + header.frame_len();
        let mut at = offset + HEADER_LEN as u64;
        let mut crc = 0;
        while at < end {
            let part = self.bytes(at, (end - at).min(WINDOW as u64) as usize)?;
            if part.is_empty() {
                return Ok(false);
            }
            crc = crc32c::crc32c_append(crc, part);
            at += part.len() as u64;
        }
        Ok(crc == header.body_crc)
    }

    fn all_zero(&mut self, from: u64, end: u64) -> io::Result<bool> {
        let mut at = from;
        while at < end {
            let part = self.bytes(at, (end - at).min(WINDOW as u64) as usize)?;
            if part.is_empty() || part.iter().any(|byte| *byte != 0) {
                return Ok(part.is_empty());
            }
            at += part.len() as u64;
        }
        Ok(true)
    }

    /// `len` bytes (at most a window) at `offset`; fewer, or none, at the end of the file.
    fn bytes(&mut self, offset: u64, len: usize) -> io::Result<&[u8]> {
        let window_end = self.window_at + self.window.len() as u64;
        if offset < self.window_at || offset + len as u64 > window_end {
            self.window.resize(WINDOW.min(self.len.saturating_sub(offset) as usize), 0);
            let got = self.file.read_up_to(&mut self.window, offset)?;
            self.window.truncate(got);
            self.window_at = offset;
        }
        let start = (offset - self.window_at) as usize;
        let end = (start + len).min(self.window.len());
        Ok(self.window.get(start..end).unwrap_or_default())
    }
}

/// Whether the frame is the mark at the beginning of a flush that began at `start`.
fn is_mark(header: &Header, start: u64) -> bool {
    header.frame == FrameType::Synced && header.batch_start == start
}

/// The body of the intact frame at `offset`. Its length is bounded by the file's.
pub fn read_body(file: &WalFile, offset: u64, header: &Header) -> io::Result<bytes::Bytes> {
    let mut body = vec![0; header.len as usize];
    file.read_exact(&mut body, offset + HEADER_LEN as u64)?;
    Ok(body.into())
}

/// The last frame of a file that was sealed and cut; `None` if it is not intact.
pub fn read_trailer(file: &WalFile) -> io::Result<Option<Header>> {
    let Some(at) = file.len().checked_sub(HEADER_LEN as u64) else { return Ok(None) };
    let found = Scanner::new(file).header_at(at)?;
    Ok(found.filter(|header| header.frame == FrameType::Trailer && header.index < at))
}

/// The footer of a file that was sealed and cut, found from its last frame: where its body begins, and the body. `None` if
/// either is not intact.
pub fn read_footer(file: &WalFile, form: Form) -> io::Result<Option<(u64, bytes::Bytes)>> {
    let Some(trailer) = read_trailer(file)? else { return Ok(None) };
    let offset = match form {
        Form::Full => trailer.index,
        Form::Summary if (trailer.index + 1..file.len()).contains(&trailer.term) => trailer.term,
        Form::Summary => return Ok(None),
    };
    let mut scanner = Scanner::new(file);
    let Some(footer) = scanner.header_at(offset)?.filter(|header| header.frame == FrameType::Footer) else {
        return Ok(None);
    };
    if !scanner.body_intact(offset, &footer)? {
        return Ok(None);
    }
    read_body(file, offset, &footer).map(|body| Some((offset + HEADER_LEN as u64, body)))
}
