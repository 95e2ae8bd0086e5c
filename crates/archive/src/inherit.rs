//! Copies a partition's segments from before a fork into the new [timeline](crate::timelines).
//!
//! Records leave the disks only after an upload, and nothing is uploaded between a fork and this copy. So all records
//! before the local log belong to both histories. Among the later segments, a binary search finds the last one that
//! agrees with the log. The leader uploads the rest as usual.
//!
//! Must never: copy a record from after the fork, or change the earlier timeline.

use std::collections::HashSet;
use std::ops::Range;

use futures::future::BoxFuture;
use futures::{StreamExt, stream};

use crate::compare::{Comparison, LiveLog, compare};
use crate::remote_read::ReadScope;
use crate::search::ArchivedRange;
use crate::{CompactedCopy, Layout, PartitionKey, RemoteSegment, Run, Store, StoreError, names};

/// How many objects of a partition the store copies at the same time.
const COPIED_AT_ONCE: usize = 16;

/// The segments of a partition that two histories share.
pub struct SharedSegments {
    key: PartitionKey,
    first_kept: i64,
    /// Each segment, with the offsets that it is read for.
    segments: Vec<(RemoteSegment, Range<i64>)>,
    /// The offset after the shared records.
    pub end: i64,
}

impl SharedSegments {
    /// Finds the segments in the timeline `source` that belong to `log`, whose state is `scope`.
    pub fn find<'a>(
        store: &'a Store,
        source: &'a str,
        key: PartitionKey,
        scope: ReadScope,
        log: &'a dyn LiveLog,
    ) -> BoxFuture<'a, Result<Self, StoreError>> {
        Box::pin(async move {
            let mut all = store.segments(source, key.0, key.1).await?;
            all.retain(|segment| scope.may_read(segment));
            let all = without_foreign(store, all, scope.local_start, log).await?;
            let layout = Layout::of(&all);
            let coverage = layout.coverage(layout.choose(None, scope.first_kept)).0.into_iter();
            let mut segments: Vec<_> =
                coverage.filter_map(|(number, offsets)| Some((all.get(number)?.clone(), offsets))).collect();
            let mut end = scope.local_start;
            let mut unknown = &segments[segments.partition_point(|(_, offsets)| offsets.end <= end)..];
            while let (before, [(segment, offsets), after @ ..]) = unknown.split_at(unknown.len() / 2) {
                if matches!(compare_segment(store, segment, offsets, log).await?, Comparison::Equal(1..)) {
                    (end, unknown) = (offsets.end, after);
                } else {
                    unknown = before;
                }
            }
            segments.retain_mut(|(_, offsets)| {
                offsets.end = offsets.end.min(end);
                offsets.start.max(scope.first_kept) < offsets.end
            });
            Ok(Self { key, first_kept: scope.first_kept, segments, end })
        })
    }

    /// Copies the segments that the timeline `target` lacks. None gets a term above `max_term`, because a term of the
    /// other history would take precedence over the next segments of this one.
    pub fn copy_to<'a>(
        &'a self,
        store: &'a Store,
        target: &'a str,
        max_term: u64,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move {
            let existing = store.segments(target, self.key.0, self.key.1).await?;
            let existing: HashSet<_> =
                existing.into_iter().map(|it| (it.object.name, it.object.size)).collect();
            let copy = async |number: usize| {
                let (segment, offsets) = self.segments.get(number)?;
                let name = self.name(target, segment, offsets.end, max_term);
                let is_done = existing.contains(&(name.clone(), segment.object.size))
                    || offsets.end == segment.part.end && store.copy(&segment.object, &name).await.is_ok();
                (!is_done).then_some((segment, offsets, name))
            };
            let copies: Vec<_> =
                stream::iter(0..self.segments.len()).map(copy).buffered(COPIED_AT_ONCE).collect().await;
            // Segments that end after the fork pass through this node, as do all in a store that cannot copy.
            for remaining in copies {
                let Some((segment, offsets, name)) = remaining else { continue };
                let wanted = segment.part.first..offsets.end;
                let Some((mut run, records)) = read(store, segment, &wanted).await? else { continue };
                (run.term, run.end) = (run.term.min(max_term), wanted.end);
                for moment in &mut run.moments {
                    moment.1 = moment.1.min(wanted.end);
                }
                store
                    .write_run(&name, run, records.batches().into_iter().map(|(_, batch)| batch).collect())
                    .await?;
            }
            Ok(())
        })
    }

    fn name(
        &self,
        target: &str,
        RemoteSegment { part, copy, .. }: &RemoteSegment,
        end: i64,
        max_term: u64,
    ) -> String {
        let ((topic, partition), term) = (self.key, part.term.min(max_term));
        let Some(copy) = *copy else {
            return names::segment(target, topic, partition, term, part.first, end);
        };
        let copy = CompactedCopy {
            term,
            ms: copy.ms,
            start: copy.start.max(self.first_kept),
            end: copy.end.min(self.end),
            cleaned: copy.cleaned.min(self.end),
            tombstones: copy.tombstones.min(self.end),
        };
        names::copy_part(target, topic, partition, &copy, part.first, end)
    }
}

/// Removes the segments with which a clone of version 2.5 or earlier has hidden tiered records.
async fn without_foreign(
    store: &Store,
    mut all: Vec<RemoteSegment>,
    local_start: i64,
    log: &dyn LiveLog,
) -> Result<Vec<RemoteSegment>, StoreError> {
    all.sort_by_key(|segment| segment.part);
    let (mut own, mut end) = (Vec::new(), 0);
    for segment in all {
        let tiered = segment.part.first..segment.part.end.min(local_start);
        if segment.copy.is_none() && !tiered.is_empty() {
            if tiered.start < end
                && compare_segment(store, &segment, &tiered, log).await? == Comparison::Different
            {
                continue;
            }
            end = end.max(tiered.end);
        }
        own.push(segment);
    }
    Ok(own)
}

/// Compares these offsets of a segment with the log. Nothing of a corrupt segment is compared.
pub async fn compare_segment(
    store: &Store,
    segment: &RemoteSegment,
    offsets: &Range<i64>,
    log: &dyn LiveLog,
) -> Result<Comparison, StoreError> {
    match read(store, segment, offsets).await? {
        Some((_, records)) => compare(&records, log).await.map_err(|e| StoreError::Paused(e.to_string())),
        None => Ok(Comparison::Equal(0)),
    }
}

/// Reads a segment; `None` if it is corrupt. The leader then uploads its records again, or reports them as lost.
async fn read(
    store: &Store,
    RemoteSegment { object, .. }: &RemoteSegment,
    offsets: &Range<i64>,
) -> Result<Option<(Run, ArchivedRange)>, StoreError> {
    let read = async {
        let Some(run) = store.footer(object).await?.runs.pop() else { return Ok(None) };
        let (name, records) = (object.name.clone(), store.records(&object.name, &run).await?);
        Ok(Some((run, ArchivedRange { name, is_intact: true, offsets: offsets.clone(), records })))
    };
    match read.await {
        Err(StoreError::Corrupt(_)) => Ok(None),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chronik_log::BatchBuilder;
    use uuid::Uuid;

    use super::*;
    use crate::compare::Checksums;
    use crate::search::{Copies, Search};
    use crate::verify::read_back;

    const KEY: PartitionKey = (Uuid::nil(), 0);
    const END: i64 = 12;

    /// A log that has the records of the other history up to `fork`, and its own after it.
    struct Log {
        local_start: i64,
        fork: i64,
    }

    const OTHER: Log = Log { local_start: 0, fork: END };

    impl Log {
        fn records(&self, offsets: Range<i64>) -> Vec<Bytes> {
            let batch = |offset: i64| {
                let mut builder = BatchBuilder::new();
                builder.push(offset, None, Some(if offset < self.fork { b"old" } else { b"new" }));
                [&offset.to_be_bytes()[..], &builder.finish().unwrap()[8..]].concat().into()
            };
            offsets.map(batch).collect()
        }
    }

    impl LiveLog for Log {
        fn checksums(&self, offsets: Range<i64>) -> BoxFuture<'_, anyhow::Result<Checksums>> {
            let start = offsets.start.max(self.local_start);
            let offsets = start..offsets.end.min(start + 2);
            Box::pin(async move {
                Ok(Checksums {
                    last_epoch: Some(1),
                    ..Checksums::of(&self.records(offsets.clone()).concat(), offsets, END)
                })
            })
        }
    }

    fn run(term: u64, first: i64, end: i64) -> Run {
        let (topic, partition) = KEY;
        Run { topic, partition, term, first, end, log_start: 0, moments: vec![], at: 0, bytes: 0, crc: 0 }
    }

    /// A store whose timeline `old` has the other history: segments of three records, and a compacted copy.
    async fn store() -> Store {
        let store = Store::in_memory();
        for first in (0..END).step_by(3) {
            let run = run(first as u64 + 1, first, first + 3);
            store.write_segment("old", run, OTHER.records(first..first + 3)).await.unwrap();
        }
        let copy = CompactedCopy { term: 20, ms: 1, start: 0, end: END, cleaned: 2, tombstones: 0 };
        let name = names::copy_part("old", KEY.0, KEY.1, &copy, 0, END);
        store.write_run(&name, run(20, 0, END), OTHER.records(0..END)).await.unwrap();
        store
    }

    /// How many records of the timeline are equal to those of the history, and how many objects differ.
    async fn verify(store: &Store, timeline: &str, copies: Copies, fork: i64) -> (i64, usize) {
        let archived = Search::new(store.clone(), timeline).log(KEY.0, KEY.1, copies).await.unwrap();
        let verified =
            read_back(store, &archived, 0..END, Some(&Log { local_start: 0, fork })).await.unwrap();
        (verified.compared, verified.differing.len())
    }

    #[tokio::test(start_paused = true)]
    async fn all_tiered_records_are_inherited_and_none_from_after_the_fork() {
        let logs = (0..END).flat_map(|fork| (0..=fork).map(move |local_start| Log { local_start, fork }));
        for log @ Log { local_start, fork } in logs {
            for (cleaned, whole_objects) in [(None, fork / 3 * 3), (Some(1), fork / 3 * 3), (Some(2), 0)] {
                let (store, scope) =
                    (store().await, ReadScope { local_start, cleaned, ..ReadScope::default() });
                let shared = SharedSegments::find(&store, "old", KEY, scope, &log).await.unwrap();
                assert_eq!(shared.end, whole_objects.max(local_start));
                shared.copy_to(&store, "new", 2).await.unwrap();
                store
                    .write_segment("new", run(3, shared.end, END), log.records(shared.end..END))
                    .await
                    .unwrap();
                assert_eq!(
                    verify(&store, "new", Copies::Best, fork).await,
                    (END, 0),
                    "{scope:?}, fork {fork}"
                );
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn tiered_records_that_an_older_clone_has_hidden_are_inherited() {
        let (store, mut foreign) = (store().await, Log { local_start: 0, fork: 0 }.records(3..4).concat());
        foreign[12..16].copy_from_slice(&30_i32.to_be_bytes());
        store.write_segment("old", run(30, 3, 4), vec![foreign.into()]).await.unwrap();
        let (log, scope) =
            (Log { local_start: END, fork: END }, ReadScope { local_start: END, ..ReadScope::default() });
        let shared = SharedSegments::find(&store, "old", KEY, scope, &log).await.unwrap();
        shared.copy_to(&store, "new", 1).await.unwrap();
        assert_eq!(verify(&store, "new", Copies::Best, END).await, (END, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_verification_finds_the_objects_of_another_history() {
        assert_eq!(verify(&store().await, "old", Copies::Only(None), 7).await, (6, 2));
    }
}
