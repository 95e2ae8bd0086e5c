//! Deletes tails whose records are in segments by now.
//!
//! Later tails say which segments were written, so most partitions cost no request. Records that were deleted
//! before they were due, or whose leader never came back, are only in tails. They become one segment for each
//! partition. Then the history of the tails goes into an [index](crate::index), and only then are
//! they deleted.
//!
//! Must never: delete the only copy, or touch what another cluster has written.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use bytes::Bytes;
use futures::future::BoxFuture;
use uuid::Uuid;

use crate::schedule::{Schedule, millis};
use crate::{
    Bounds, Coverage, Footer, History, MAX_OBJECT_BYTES, Object, Part, PartitionKey, Run, Store, StoreError,
    index, names,
};
use chronik_metadata::MetadataImage;

/// The most tails in one sweep. Three nodes write 2,160 in an hour.
const MOST_TAILS: usize = 50_000;
/// The most bytes of records in memory that wait to become segments.
const MOST_WAITING: usize = 2 * MAX_OBJECT_BYTES;
/// By how much two replicas may differ in when they saw a record, in milliseconds.
const PRECISION_MS: i64 = 2_000;

/// Deletes the tails that are old at `now_ms`. Returns how many. `node` is the author of the new index.
pub fn sweep<'a>(
    store: &'a Store,
    cluster: &'a str,
    node: i32,
    image: &'a MetadataImage,
    schedule: Schedule,
    now_ms: i64,
) -> BoxFuture<'a, Result<usize, StoreError>> {
    Box::pin(async move {
        let all = store.list(&names::tail_folder(cluster)).await?;
        // The clock of the writer, or that of the store, may have been ahead.
        let written_ms = |tail: &Object| names::read_time(&tail.name).map(|named| named.min(tail.written_ms));
        let is_old =
            |tail: &&Object| written_ms(tail).is_some_and(|ms| ms + 2 * millis(schedule.settles) <= now_ms);
        let old: Vec<Object> = all.iter().filter(is_old).take(MOST_TAILS).cloned().collect();
        if old.is_empty() {
            return Ok(0);
        }
        let (notes, listed, waiting, histories, last) = Default::default();
        let mut sweep = Sweep { store, cluster, notes, listed, waiting, waiting_bytes: 0, histories, last };
        let noted = store.visit_footers(all, |_, footer| {
            for note in footer.runs.into_iter().filter(Run::is_note) {
                sweep.notes.entry(note.key()).or_default().push(note);
            }
        });
        noted.await?;
        let (mut done, erased) = (Vec::new(), image.erased_topics());
        for tail in old {
            match sweep.take(&tail, &erased).await {
                Ok(()) => done.push(tail.name),
                // Corrupt objects are kept: parts of them may still be recoverable.
                Err(StoreError::Missing(_) | StoreError::Corrupt(_)) => {}
                Err(error) => return Err(error),
            }
        }
        let histories = sweep.finish().await?;
        let folders = store.folders(&names::log_folder(cluster)).await?;
        let archived: HashSet<Uuid> = folders.iter().filter_map(|folder| folder.parse().ok()).collect();
        let is_wanted =
            |(topic, _): PartitionKey| archived.contains(&topic) || image.topic_by_id(&topic).is_some();
        index::write(store, cluster, node, histories, is_wanted).await?;
        let count = done.len();
        store.delete(done).await?;
        Ok(count)
    })
}

/// The state of one sweep.
struct Sweep<'s> {
    store: &'s Store,
    cluster: &'s str,
    /// The notes of all tails.
    notes: HashMap<PartitionKey, Vec<Run>>,
    /// The segments of the partitions that had to be listed.
    listed: HashMap<PartitionKey, Coverage>,
    /// Consecutive records that are in no segment.
    waiting: BTreeMap<PartitionKey, (Run, Vec<Bytes>)>,
    waiting_bytes: usize,
    /// The facts that the index gets.
    histories: BTreeMap<PartitionKey, History>,
    /// The last end of each partition, which the index gets too.
    last: HashMap<PartitionKey, Bounds>,
}

impl Sweep<'_> {
    /// Takes over all that is only in this tail, except the records of the `erased` topics.
    async fn take(&mut self, tail: &Object, erased: &BTreeSet<Uuid>) -> Result<(), StoreError> {
        let Footer { mut runs, histories, .. } = self.store.footer(tail).await?;
        runs.retain(|run| !erased.contains(&run.topic));
        for history in histories {
            self.history(history.key()).starts.extend(history.starts);
        }
        let (mut whole, mut result) = (None, Ok(()));
        for run in runs {
            let of_run = History::of_run(&run, tail.written_ms);
            self.last.entry(run.key()).or_default().add(&of_run, None);
            if run.is_note() {
                self.history(run.key()).ends.extend(of_run.ends);
            } else if !self.is_in_segments(&run).await? {
                if whole.is_none() {
                    whole = Some(self.store.read_all(&tail.name).await?);
                }
                let range = run.range().start as usize..run.range().end as usize;
                match whole
                    .as_ref()
                    .and_then(|whole| whole.get(range))
                    .filter(|records| run.is_intact(records))
                {
                    // A slice would keep the whole tail in memory.
                    Some(records) => self.keep(run, Bytes::copy_from_slice(records)).await?,
                    None => result = Err(StoreError::Corrupt(tail.name.clone())),
                }
            } else if !self.has_its_moments_in_a_segment(&run) {
                self.history(run.key()).ends.extend(of_run.ends);
            }
        }
        result
    }

    fn history(&mut self, key: PartitionKey) -> &mut History {
        self.histories.entry(key).or_insert_with(|| History::new(key))
    }

    async fn is_in_segments(&mut self, run: &Run) -> Result<bool, StoreError> {
        let part = |note: &Run| Part { term: note.term, first: note.first, end: note.end };
        let noted = Coverage::of(self.notes.get(&run.key()).into_iter().flatten().map(part));
        if noted.reaches(run.first) >= run.end {
            return Ok(true);
        }
        if !self.listed.contains_key(&run.key()) {
            let all = self.store.segments(self.cluster, run.topic, run.partition).await?;
            let originals = all.iter().filter(|segment| segment.copy.is_none());
            self.listed.insert(run.key(), Coverage::of(originals.map(|segment| segment.part)));
        }
        Ok(self.listed.get(&run.key()).is_some_and(|listed| listed.reaches(run.first) >= run.end))
    }

    /// Whether the segment knows when these records were written. A leader that was elected or started later
    /// does not.
    fn has_its_moments_in_a_segment(&self, run: &Run) -> bool {
        let first_ms = |run: &Run| run.moments.first().map(|moment| moment.0);
        self.notes.get(&run.key()).into_iter().flatten().any(|note| {
            note.term == run.term
                && (note.first..note.end).contains(&run.first)
                && first_ms(note)
                    .zip(first_ms(run))
                    .is_some_and(|(segment, tail)| segment <= tail + PRECISION_MS)
        })
    }

    /// Adds records to those of their partition that wait to become a segment.
    async fn keep(&mut self, run: Run, records: Bytes) -> Result<(), StoreError> {
        let key = run.key();
        let continues = |(before, _): &(Run, _)| {
            before.term == run.term && before.end == run.first && before.bytes < MAX_OBJECT_BYTES as u64
        };
        if !self.waiting.get(&key).is_none_or(continues) {
            self.write(key).await?;
        }
        self.waiting_bytes += records.len();
        let (all, pieces) = self
            .waiting
            .entry(key)
            .or_insert_with(|| (Run { moments: Vec::new(), bytes: 0, ..run }, Vec::new()));
        (all.end, all.log_start, all.bytes) = (run.end, run.log_start, all.bytes + run.bytes);
        all.moments.extend(run.moments);
        pieces.push(records);
        if self.waiting_bytes >= MOST_WAITING {
            self.write_all().await?;
        }
        Ok(())
    }

    async fn write(&mut self, key: PartitionKey) -> Result<(), StoreError> {
        let Some((run, pieces)) = self.waiting.remove(&key) else { return Ok(()) };
        self.waiting_bytes -= run.bytes as usize;
        self.history(key).ends.extend(History::of_run(&run.note(), 0).ends);
        self.store.write_segment(self.cluster, run, pieces).await
    }

    async fn write_all(&mut self) -> Result<(), StoreError> {
        while let Some(key) = self.waiting.keys().next().copied() {
            self.write(key).await?;
        }
        Ok(())
    }

    /// Writes the last segments, and returns the facts for the index.
    async fn finish(mut self) -> Result<BTreeMap<PartitionKey, History>, StoreError> {
        self.write_all().await?;
        for (key, bounds) in std::mem::take(&mut self.last) {
            self.history(key).ends.extend(bounds.end);
        }
        Ok(self.histories)
    }
}
