//! Indexes the entries in one sealed file: from its footer, or from a scan if the footer is missing or
//! corrupt.

use std::collections::BTreeMap;

use super::extent::Extent;
use super::file::WalFile;
use super::footer::{self, Form};
use super::frame::FrameType;
use super::group::located;
use super::index::LogIndex;
use super::scan::{ScanItem, Scanner, read_footer, read_trailer};
use super::{GroupId, WalError};

/// What a sealed file holds.
#[derive(Debug, Default)]
pub struct Contents {
    /// Its entries; those of one group in the order in which they are to be added to its index.
    ///
    /// The slots stay in the footer. If there is none they stay in memory until the file is deleted: such files are
    /// few, and a scan for each lookup would cost more.
    pub extents: Vec<(GroupId, Extent)>,
    /// What is wrong with the file, and where.
    pub flaws: Vec<Flaw>,
    /// The corruption in which entries may be lost.
    pub holes: Vec<Hole>,
    /// Of a segment whose trailer is intact: [`Segment::origin`](super::segment::Segment::origin).
    pub origin: Option<u64>,
}

/// What is wrong with a file, and where.
type Flaw = (u64, &'static str);

/// A place in a file at which entries may be lost.
#[derive(Clone, Copy, Debug)]
pub struct Hole {
    /// Where it begins.
    pub offset: u64,
    /// The group that has lost an entry; `None` if it may be any.
    pub group: Option<GroupId>,
}

/// What a scan has found.
#[derive(Debug, Default)]
pub struct Scanned {
    /// The entries of each group.
    pub groups: BTreeMap<GroupId, LogIndex>,
    flaws: Vec<Flaw>,
    holes: Vec<Hole>,
}

impl Contents {
    /// Reads the contents of `file`.
    pub fn of(file: &WalFile) -> Result<Self, WalError> {
        let origin =
            read_trailer(file).map_err(WalError::io("read", &file.path))?.map(|trailer| trailer.base);
        if let Some(extents) = in_footer(file)? {
            return Ok(Self { extents, origin, ..Self::default() });
        }
        let Scanned { groups, flaws, holes } = scan(file)?;
        let extents = groups
            .into_iter()
            .flat_map(|(group, index)| index.into_extents().into_iter().map(move |extent| (group, extent)));
        Ok(Self { extents: extents.collect(), flaws, holes, origin })
    }
}

/// Returns the extents in the footer of a sealed file; `None` if it has neither an intact summary nor
/// an intact footer.
pub fn in_footer(file: &WalFile) -> Result<Option<Vec<(GroupId, Extent)>>, WalError> {
    for form in [Form::Summary, Form::Full] {
        let footer = read_footer(file, form).map_err(WalError::io("read", &file.path))?;
        if let Some(extents) = footer.and_then(|(at, body)| footer::decode(&body, at, file.seq, form)) {
            return Ok(Some(extents));
        }
    }
    Ok(None)
}

/// Indexes the entries of all groups from their own frames, and lists what is corrupt.
pub fn scan(file: &WalFile) -> Result<Scanned, WalError> {
    tracing::warn!(file = %file.path.display(), "WAL file without an intact footer: scanning it");
    let io = |error| WalError::io("read", &file.path)(error);
    let mut found = Scanned::default();
    let mut scanner = Scanner::new(file);
    let (mut has_footer, mut has_trailer) = (false, false);
    loop {
        match scanner.next().map_err(io)? {
            ScanItem::Frame { offset, header } if header.frame == FrameType::Entry => {
                if let Some(entry) = located(&header, file.seq, offset) {
                    found.groups.entry(header.group).or_default().push(&entry);
                }
            }
            ScanItem::Frame { header, .. } => {
                has_footer |= header.frame == FrameType::Footer;
                has_trailer |= header.frame == FrameType::Trailer;
            }
            ScanItem::Corruption { offset, header, .. } => {
                found.flaws.push((offset, "damaged frames"));
                if header.is_none_or(|header| header.frame == FrameType::Entry) {
                    found.holes.push(Hole { offset, group: header.map(|header| header.group) });
                }
            }
            ScanItem::End { offset, .. } => {
                if !has_trailer {
                    found.flaws.push((offset, "the footer is damaged or missing"));
                    // No entry is written after a footer.
                    has_footer |=
                        scanner.peek(offset).map_err(io)?.is_some_and(|next| next.frame == FrameType::Footer);
                    found.holes.extend((!has_footer).then_some(Hole { offset, group: None }));
                }
                return Ok(found);
            }
        }
    }
}
