//! Finds the records of a log that the archive cannot provide.
//!
//! Must never: report a gap because a tail has become a segment during the search.

use std::fmt;
use std::ops::Range;

use crate::search::{ArchivedLog, ArchivedRange, Copies, Search};
use crate::{PartitionKey, StoreError};

/// Offsets whose records are missing, or of which some are corrupt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    /// The offsets.
    pub offsets: Range<i64>,
    /// How many of them are lost.
    pub lost: i64,
    /// The corrupt object; `None` if no object has them.
    pub object: Option<String>,
}

impl Gap {
    /// The gap of offsets that no object has; `None` if there are none.
    pub fn missing(offsets: Range<i64>) -> Option<Self> {
        let lost = offsets.end - offsets.start;
        (lost > 0).then_some(Self { offsets, lost, object: None })
    }

    /// The gap within records that were read; `None` if all their batches are intact.
    pub fn corrupt(found: &ArchivedRange) -> Option<Self> {
        let lost = found.corrupt_offsets();
        (lost > 0).then(|| Self { offsets: found.offsets.clone(), lost, object: Some(found.name.clone()) })
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (first, last, lost) = (self.offsets.start, self.offsets.end - 1, self.lost);
        match &self.object {
            None => write!(f, "offsets {first} to {last} are missing"),
            Some(object) => write!(f, "{lost} of the offsets {first} to {last} are corrupt in {object}"),
        }
    }
}

/// How thoroughly a log is examined.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    /// Only missing objects are found.
    Listing,
    /// All records are read, so that corrupt ones are found too.
    Records,
}

/// The gaps of a partition's `log` within these offsets, in log order.
pub async fn find(
    search: &Search,
    key: PartitionKey,
    log: &ArchivedLog,
    Range { start: mut at, end }: Range<i64>,
    depth: Depth,
) -> Result<Vec<Gap>, StoreError> {
    let (mut gaps, mut relisted, mut relisted_at) = (Vec::new(), None, None);
    while at < end {
        let log = relisted.as_ref().unwrap_or(log);
        let next = log.next(at).map_or(end, |next| next.min(end));
        gaps.extend(Gap::missing(at..next));
        at = next;
        if depth == Depth::Listing || at == end {
            at = log.reaches(at);
            continue;
        }
        match log.read(&search.store, at).await {
            Ok(Some(mut found)) => {
                found.offsets.end = found.offsets.end.min(end);
                gaps.extend(Gap::corrupt(&found));
                at = found.offsets.end;
            }
            Ok(None) => break,
            // Reading a large log outlasts the tails of a running cluster.
            Err(StoreError::Missing(_)) if relisted_at != Some(at) => {
                let copies = Copies::Only(log.copy.map(|copy| copy.ms));
                let (store, topics) = (search.store.clone(), [key.0].into());
                let current = Search::begin(store, search.cluster(), &topics, search.at_ms).await?;
                (relisted, relisted_at) = (Some(current.log(key.0, key.1, copies).await?), Some(at));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(gaps)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chronik_log::BatchBuilder;
    use uuid::Uuid;

    use super::*;
    use crate::{Moment, ObjectBuilder, Run, Store, names};

    const KEY: PartitionKey = (Uuid::nil(), 0);

    /// An object with one batch for each of these offsets.
    fn object(Range { start: first, end }: Range<i64>) -> Vec<u8> {
        let batch = |offset: i64| {
            let mut builder = BatchBuilder::new();
            builder.push(0, None, Some(format!("record {offset}").as_bytes()));
            Bytes::from([&offset.to_be_bytes()[..], &builder.finish().unwrap()[8..]].concat())
        };
        let ((topic, partition), moments) = (KEY, vec![Moment(1, end)]);
        let run =
            Run { topic, partition, term: 1, first, end, log_start: 0, moments, at: 0, bytes: 0, crc: 0 };
        let mut builder = ObjectBuilder::default();
        builder.push(run, (first..end).map(batch).collect());
        builder.finish().0.concat()
    }

    fn segment(offsets: Range<i64>) -> String {
        names::segment("c", KEY.0, KEY.1, 1, offsets.start, offsets.end)
    }

    async fn listed(store: &Store) -> (Search, ArchivedLog) {
        let search = Search::begin(store.clone(), "c", &[KEY.0].into(), None).await.unwrap();
        let log = search.log(KEY.0, KEY.1, Copies::Best).await.unwrap();
        (search, log)
    }

    #[tokio::test]
    async fn a_listing_shows_missing_records_and_only_a_read_shows_corrupt_ones() {
        let (store, mut corrupt) = (Store::in_memory(), object(5..8));
        let at = corrupt.windows(8).position(|bytes| bytes == b"record 6").unwrap();
        corrupt[at] ^= 1;
        store.write(&segment(1..3), vec![object(1..3).into()]).await.unwrap();
        store.write(&segment(5..8), vec![corrupt.into()]).await.unwrap();
        let (search, log) = listed(&store).await;
        let gaps = async |offsets, depth| find(&search, KEY, &log, offsets, depth).await.unwrap();

        let mut expected: Vec<_> = [0..1, 3..5, 8..10].into_iter().filter_map(Gap::missing).collect();
        assert_eq!(gaps(0..10, Depth::Listing).await, expected);
        expected.insert(2, Gap { offsets: 5..8, lost: 1, object: Some(segment(5..8)) });
        assert_eq!(gaps(0..10, Depth::Records).await, expected);
        assert_eq!(gaps(5..6, Depth::Records).await, []);
    }

    #[tokio::test]
    async fn a_tail_that_becomes_a_segment_during_the_search_is_no_gap() {
        let (store, tail) = (Store::in_memory(), names::tail("c", 1, 1, 1));
        store.write(&tail, vec![object(0..3).into()]).await.unwrap();
        let (search, log) = listed(&store).await;
        store.delete(vec![tail]).await.unwrap();
        let gaps = async || find(&search, KEY, &log, 0..3, Depth::Records).await.unwrap();
        assert_eq!(gaps().await, Vec::from_iter(Gap::missing(0..3)));
        store.write(&segment(0..3), vec![object(0..3).into()]).await.unwrap();
        assert_eq!(gaps().await, []);
    }
}
