//! Seals files: writes their footer and trailer. Once these are durable, the slots of the entries leave memory.

use std::io;
use std::sync::Arc;

use super::Body;
use super::GroupId;
use super::batch::Batch;
use super::file::WalFile;
use super::footer::FooterBuilder;
use super::frame::{FrameType, Header};
use super::group::Group;
use super::index::LogIndex;
use super::segment::is_segment;

/// Seals a WAL file whose frames end at `end`, in a flush that began at `flush_start`. Meanwhile no entries of the file
/// may be added to the groups' indexes. `entries` is an estimate of their number.
pub fn seal(
    file: &WalFile,
    flush_start: u64,
    end: u64,
    groups: &[Arc<Group>],
    entries: usize,
) -> io::Result<()> {
    let (mut footer, extents) = (FooterBuilder::new(end), groups.len().min(entries));
    footer.reserve(extents, entries);
    let mut digests = Vec::with_capacity(extents);
    for group in groups {
        for extent in group.lock().durable.index.in_file(file.seq) {
            let digest = footer.add(group.id, extent).ok_or_else(no_slots)?;
            digests.push((group, extent.first, digest));
        }
    }
    close(file, flush_start, end, footer, 0)?;
    for (group, first, digest) in digests {
        group.lock().durable.index.move_slots_to_footer(file.seq, first, digest);
    }
    Ok(())
}

/// Seals a segment of `group` whose frames end at `end`. `index` must have exactly the entries of the segment, which come from the WAL
/// file `origin` and older ones.
pub fn seal_segment(
    file: &WalFile,
    end: u64,
    group: GroupId,
    index: &mut LogIndex,
    origin: u64,
) -> io::Result<()> {
    let mut footer = FooterBuilder::new(end);
    let mut digests = Vec::new();
    for extent in index.extents() {
        digests.push((extent.first, footer.add(group, &extent).ok_or_else(no_slots)?));
    }
    close(file, end, end, footer, origin)?;
    for (first, digest) in digests {
        index.move_slots_to_footer(file.seq, first, digest);
    }
    Ok(())
}

/// Writes the footer and the trailer of `file`, whose frames end at `end`, syncs the file, and frees the
/// unused space after them.
fn close(file: &WalFile, flush_start: u64, end: u64, footer: FooterBuilder, origin: u64) -> io::Result<()> {
    let (summary, footer) = (footer.summary(), footer.finish());
    let mut batch = Batch::new(flush_start, end);
    batch.add(Header::with_body(FrameType::Footer, 0, &footer), footer);
    let mut trailer = Header { index: end, base: origin, ..Header::new(FrameType::Trailer, 0) };
    if let Some(summary) = summary {
        trailer.term = batch.end();
        batch.add(Header::with_body(FrameType::Footer, 0, &summary), summary);
    }
    batch.add(trailer, Body::empty());
    batch.write(file)?;
    if file.len() > batch.end() {
        // A crash discards an unfinished segment, whatever reached the disk first.
        if !is_segment(file.seq) {
            file.sync()?;
        }
        file.cut(batch.end())?;
    }
    file.sync()
}

/// The error if slots are not in memory: a footer without them would lose entries.
fn no_slots() -> io::Error {
    io::Error::other("the slots of a file that is not sealed are not in memory")
}
