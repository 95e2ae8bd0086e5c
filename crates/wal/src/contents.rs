//! Indexes the entries in one sealed file: from its footer, or from a scan if the footer is missing or damaged.

use std::collections::BTreeMap;

use super::file::WalFile;
use super::footer;
use super::frame::FrameType;
use super::group::located;
use super::index::LogIndex;
use super::scan::{Found, Scanner, read_footer, read_trailer};
use super::stretch::Stretch;
use super::{GroupId, WalError};

/// What a sealed file holds.
#[derive(Debug, Default)]
pub struct Contents {
    /// Its entries; those of one group in the order in which they are to be added to its index.
    ///
    /// The slots stay in the footer. If there is none they stay in memory until the file is deleted: such files are
    /// few, and a scan for each lookup would cost more.
    pub stretches: Vec<(GroupId, Stretch)>,
    /// What is wrong with the file, and where.
    pub damage: Vec<Flaw>,
    /// Of a segment that is intact: [`Segment::origin`](super::segment::Segment::origin).
    pub origin: u64,
}

/// What is wrong with a file, and where.
type Flaw = (u64, &'static str);

impl Contents {
    /// Reads the contents of `file`.
    pub fn of(file: &WalFile) -> Result<Self, WalError> {
        if let Some(stretches) = in_footer(file)? {
            let trailer = read_trailer(file).map_err(WalError::io("read", &file.path))?;
            return Ok(Self { stretches, damage: vec![], origin: trailer.map_or(0, |trailer| trailer.base) });
        }
        let (groups, damage) = scan(file)?;
        let stretches = groups.into_iter().flat_map(|(group, index)| {
            index.into_stretches().into_iter().map(move |stretch| (group, stretch))
        });
        Ok(Self { stretches: stretches.collect(), damage, origin: 0 })
    }
}

/// Returns the stretches in the footer of a sealed file; `None` if it has no intact footer.
pub fn in_footer(file: &WalFile) -> Result<Option<Vec<(GroupId, Stretch)>>, WalError> {
    let footer = read_footer(file).map_err(WalError::io("read", &file.path))?;
    Ok(footer.and_then(|(at, body)| footer::decode(&body, at, file.seq)))
}

/// Indexes the entries of all groups from their own frames, and lists what is damaged.
pub fn scan(file: &WalFile) -> Result<(BTreeMap<GroupId, LogIndex>, Vec<Flaw>), WalError> {
    tracing::warn!(file = %file.path.display(), "WAL file without an intact footer: scanning it");
    let mut groups: BTreeMap<GroupId, LogIndex> = BTreeMap::new();
    let mut damage = Vec::new();
    let mut scanner = Scanner::new(file);
    let mut sealed = false;
    loop {
        match scanner.next().map_err(WalError::io("read", &file.path))? {
            Found::Frame { offset, header } if header.frame == FrameType::Entry => {
                if let Some(entry) = located(&header, file.seq, offset) {
                    groups.entry(header.group).or_default().push(&entry);
                }
            }
            Found::Frame { header, .. } => sealed |= header.frame == FrameType::Trailer,
            Found::Damage { offset, .. } => damage.push((offset, "damaged frames")),
            Found::End { offset, .. } => {
                if !sealed {
                    damage.push((offset, "the footer is damaged or missing"));
                }
                return Ok((groups, damage));
            }
        }
    }
}
