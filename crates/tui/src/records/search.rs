//! Finds the nearest record of a partition that meets some conditions.
//!
//! The API reads only forwards, so a search towards older records reads ranges that precede each other.
//!
//! Must never: pass over a record that could not be read or compared without reporting it.

use std::ops::Range;

use anyhow::{Result, bail};
use chronik_admin_types::v1::{RecordView, SkippedOffsets};
use chronik_schema::search::{NotCompared, Query};
use chronik_schema::{Decoder, Page, RawRecord};
use chronik_util::units::count;

use super::seek::{Log, Source};
use super::{At, SeekResult};

/// After this many records, or bytes of values, a search stops. The user can continue it.
const MAX_RECORDS: u64 = 50_000;
const MAX_BYTES: u64 = 64 << 20;
/// The length of the first range, in offsets. It doubles while a range has less than a sixteenth of the limits.
const FIRST_RANGE: i64 = 16;

/// The records that were examined.
#[derive(Default)]
struct Progress {
    records: u64,
    bytes: u64,
    /// How many offsets were deleted before they could be read.
    deleted: u64,
    /// How many records could not be compared.
    uncompared: u64,
    /// One of those, with the reason.
    example: Option<(i64, NotCompared)>,
    /// The record that is furthest in the direction of the search.
    furthest: Option<RecordView>,
}

struct Search<'a> {
    conditions: &'a Query,
    decoder: Option<&'a Decoder>,
    is_forward: bool,
}

pub(super) async fn search(
    mut log: Log<'_, impl Source>,
    at: At,
    conditions: &Query,
    decoder: Option<&Decoder>,
) -> Result<SeekResult<RecordView>> {
    let Range { start, end } = log.offsets;
    let (mut rest, is_forward, place) = match at {
        At::Oldest => (start..end, true, ""),
        At::Newest => (start..end, false, ""),
        At::After(offset) => (offset.saturating_add(1).max(start)..end, true, "later "),
        At::Before(offset) => (start..offset.min(end), false, "earlier "),
    };
    let search = Search { conditions, decoder, is_forward };
    let (mut all, mut found, mut length) = (Progress::default(), None, FIRST_RANGE);
    if let At::After(offset) = at {
        all.deleted = rest.start.abs_diff(offset.saturating_add(1));
    }
    while found.is_none() && !rest.is_empty() && all.records < MAX_RECORDS && all.bytes < MAX_BYTES {
        let range = if is_forward {
            rest.start..rest.start.saturating_add(length).min(rest.end)
        } else {
            rest.end.saturating_sub(length).max(rest.start)..rest.end
        };
        rest = if is_forward { range.end..rest.end } else { rest.start..range.start };
        let part;
        (found, part) = search.nearest_in(&mut log, range).await?;
        if part.records < MAX_RECORDS / 16 && part.bytes < MAX_BYTES / 16 {
            length = length.saturating_mul(2);
        }
        all = Progress {
            records: all.records + part.records,
            bytes: all.bytes + part.bytes,
            deleted: all.deleted + part.deleted,
            uncompared: all.uncompared + part.uncompared,
            example: all.example.or(part.example),
            furthest: part.furthest.or(all.furthest),
        };
    }
    let searched = count(all.records, "record");
    if found.is_none() && rest.is_empty() {
        log.notes.insert(0, format!("No {place}record of {} matches, among {searched}.", log.name));
    } else if found.is_none() {
        let key = if is_forward { 'l' } else { 'h' };
        log.notes.insert(
            0,
            format!(
                "This record does not match. The search stopped here after {searched}; {key} continues it."
            ),
        );
        found = all.furthest;
    }
    // A search for the newest match has passed over these offsets even if it finds one.
    if log.high_watermark > end && (at == At::Newest || (is_forward && found.is_none())) {
        log.notes.push(format!("An open transaction holds back the offsets from {end} on."));
    }
    if all.deleted > 0 {
        log.notes.push(format!("Not read: {}, deleted during the search.", count(all.deleted, "offset")));
    }
    if let Some((offset, why)) = all.example {
        log.notes.push(format!(
            "Not compared: {}, such as offset {offset}: {why}.",
            count(all.uncompared, "record")
        ));
    }
    Ok(log.found(found))
}

fn raw(record: &RecordView) -> RawRecord<'_> {
    RawRecord { key: record.key.as_deref(), value: record.value.as_deref(), headers: &record.headers }
}

impl Search<'_> {
    /// Returns the first match in the direction of the search. Only the records before it count as not compared.
    async fn nearest_in(
        &self,
        log: &mut Log<'_, impl Source>,
        mut range: Range<i64>,
    ) -> Result<(Option<RecordView>, Progress)> {
        let (mut found, mut progress) = (None, Progress::default());
        while !range.is_empty() {
            let page = log.page(range.clone(), None).await?;
            if page.next_offset <= range.start {
                bail!("the leader of {} has no records from offset {} on", log.name, range.start);
            }
            range.start = page.next_offset;
            let deleted = page.skipped.iter().filter(|skipped| skipped.code == SkippedOffsets::DELETED);
            progress.deleted +=
                deleted.map(|skipped| skipped.end_offset.abs_diff(skipped.offset)).sum::<u64>();
            let mut decoded = Page::new(self.decoder, &log.name.topic, page.records.iter().map(raw));
            for (index, record) in page.records.iter().enumerate() {
                progress.records += 1;
                progress.bytes += record.value.as_ref().map_or(0, |value| value.len() as u64);
                match self.conditions.matches(&mut decoded, index).await {
                    Ok(true) if self.is_forward => return Ok((Some(record.clone()), progress)),
                    Ok(true) => {
                        (found, progress.uncompared, progress.example) = (Some(record.clone()), 0, None);
                        continue;
                    }
                    Ok(false) => {}
                    Err(why) => {
                        progress.uncompared += 1;
                        progress.example.get_or_insert((record.offset, why));
                    }
                }
                if self.is_forward || progress.furthest.is_none() {
                    progress.furthest = Some(record.clone());
                }
            }
        }
        Ok((found, progress))
    }
}
