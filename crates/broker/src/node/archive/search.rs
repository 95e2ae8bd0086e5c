//! Finds what the object store has of a partition's log, and where the log ended at a time.
//!
//! Must never: take records for restorable that are not there, or give up all of a log because a part of it is damaged.

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use uuid::Uuid;

use chronik_archive::{Coverage, Moment, Object, Part, Run, Store, StoreError, Stretch, names};
use chronik_log::{BatchHeader, batches};

/// An object whose footer says when its records were there is only read if it was written after the wanted time, or shortly before.
/// The store has another clock.
const SKEW_MS: i64 = 60_000;

/// Records of a partition in a tail.
type InTail = (Arc<Object>, Run);

/// What an object has of a log: of a tail, the run is known.
type Source = (Part, Arc<Object>, Option<Run>);

/// A cluster in the store. What is in its tails is read once, and not for each partition.
pub(super) struct Search {
    pub(super) store: Store,
    cluster: String,
    tails: HashMap<(Uuid, i32), Vec<InTail>>,
    /// The names of the tails that were read.
    read: HashSet<String>,
    /// Up to where tails say that each partition is archived, and in which term: in a later one it may be less.
    noted: HashMap<(Uuid, i32), (u64, i64)>,
}

/// The log of a partition in the store.
pub(super) struct ArchivedLog {
    sources: Vec<(Arc<Object>, Option<Run>)>,
    coverage: Coverage,
}

/// What can be restored of a partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Extent {
    pub(super) start: i64,
    pub(super) end: i64,
    /// How many of the offsets between have no record in the archive.
    pub(super) missing: i64,
}

impl Search {
    /// Looks for the logs of these topics, and remembers nothing of others.
    pub(super) async fn begin(
        store: Store,
        cluster: &str,
        topics: &HashSet<Uuid>,
    ) -> Result<Self, StoreError> {
        let mut search = Self::new(store, cluster);
        search.refresh(|topic, _| topics.contains(&topic)).await?;
        Ok(search)
    }

    /// Nothing is known yet.
    pub(super) fn new(store: Store, cluster: &str) -> Self {
        let (cluster, tails, read) = (cluster.to_owned(), HashMap::new(), HashSet::new());
        Self { store, cluster, tails, read, noted: HashMap::new() }
    }

    /// Reads the tails that were written since, and forgets those that are gone. Only what is `wanted` is remembered, by topic and
    /// partition.
    pub(super) async fn refresh(&mut self, wanted: impl Fn(Uuid, i32) -> bool) -> Result<(), StoreError> {
        let all = self.store.list(&names::tail_folder(&self.cluster)).await?;
        let listed: HashSet<String> = all.iter().map(|object| object.name.clone()).collect();
        let new = all.into_iter().filter(|object| !self.read.contains(&object.name)).collect();
        let (tails, noted) = (&mut self.tails, &mut self.noted);
        for runs in tails.values_mut() {
            runs.retain(|(object, _)| listed.contains(&object.name));
        }
        let visit = |object: &Arc<Object>, run: Run| {
            let key = (run.topic, run.partition);
            let known = noted.entry(key).or_default();
            *known = (run.term, run.end).max(*known);
            if !run.is_note() && wanted(run.topic, run.partition) {
                tails.entry(key).or_default().push((object.clone(), run));
            }
        };
        self.store.visit_runs(new, visit).await?;
        self.read = listed;
        Ok(())
    }

    /// Forgets what tails have of a partition before `offset`.
    pub(super) fn forget(&mut self, topic: Uuid, partition: i32, offset: i64) {
        if let Some(runs) = self.tails.get_mut(&(topic, partition)) {
            runs.retain(|(_, run)| run.end > offset);
        }
    }

    /// Up to where a partition is archived, as far as tails say.
    pub(super) fn noted(&self, topic: Uuid, partition: i32) -> i64 {
        self.noted.get(&(topic, partition)).map_or(0, |noted| noted.1)
    }

    /// What tails have of a partition.
    pub(super) fn tail(&self, topic: Uuid, partition: i32) -> ArchivedLog {
        ArchivedLog::of(self.in_tails(topic, partition))
    }

    fn in_tails(&self, topic: Uuid, partition: i32) -> impl Iterator<Item = Source> {
        self.tails.get(&(topic, partition)).into_iter().flatten().map(|(object, run)| {
            let part = Part { term: run.term, first: run.first, end: run.end };
            (part, object.clone(), Some(run.clone()))
        })
    }

    pub(super) async fn log(&self, topic: Uuid, partition: i32) -> Result<ArchivedLog, StoreError> {
        let listed = self.store.stretches(&self.cluster, topic, partition).await?;
        let stretches = listed.into_iter().map(|Stretch { part, object }| (part, Arc::new(object), None));
        Ok(ArchivedLog::of(stretches.chain(self.in_tails(topic, partition))))
    }
}

impl ArchivedLog {
    fn of(all: impl Iterator<Item = Source>) -> Self {
        let (mut parts, mut sources) = (Vec::new(), Vec::new());
        for (part, object, run) in all {
            parts.push(part);
            sources.push((object, run));
        }
        Self { sources, coverage: Coverage::of(parts) }
    }

    /// The first offset from `offset` on that is there.
    pub(super) fn next(&self, offset: i64) -> Option<i64> {
        self.coverage.from(offset).map(|(_, offsets)| offsets.start.max(offset))
    }

    /// Where the first gap behind `offset` begins.
    pub(super) fn reaches(&self, offset: i64) -> i64 {
        self.coverage.reaches(offset)
    }

    /// The offset behind the last record.
    pub(super) fn end(&self) -> Option<i64> {
        self.coverage.bounds().map(|bounds| bounds.end)
    }

    /// Where the log began when the record at `offset` was archived, or the first one behind it.
    pub(super) async fn began(&self, store: &Store, offset: i64) -> Result<i64, StoreError> {
        let Some((source, _)) = self.coverage.from(offset) else { return Ok(0) };
        Ok(self.run(store, *source).await?.1.log_start)
    }

    /// Where the log began last, as far as the tails tell.
    pub(super) fn log_start(&self) -> Option<i64> {
        self.sources.iter().filter_map(|(_, run)| Some(run.as_ref()?.log_start)).max()
    }

    /// What an object has of this log. If the footer of a stretch is damaged, its name and its batches still tell.
    async fn run(&self, store: &Store, source: usize) -> Result<(&Object, Run), StoreError> {
        let nothing = || StoreError::Missing("a part of a log".to_owned());
        match self.sources.get(source).ok_or_else(nothing)? {
            (object, Some(run)) => Ok((object, run.clone())),
            (object, None) => match store.runs(object).await {
                Err(StoreError::Damaged(name)) => {
                    let Part { term, first, end } = names::read_stretch(&name).ok_or_else(nothing)?;
                    let moments = vec![Moment(object.written_ms, end)];
                    let (topic, partition, log_start) = (Uuid::nil(), 0, 0);
                    let (at, bytes, crc) = (0, object.size, 0);
                    let run = Run { topic, partition, term, first, end, log_start, moments, at, bytes, crc };
                    Ok((object, run))
                }
                runs => Ok((object, runs?.into_iter().next().ok_or_else(nothing)?)),
            },
        }
    }

    /// What the log was at `at_ms`, or is now. `None`: nothing is archived of it.
    pub(super) async fn extent(
        &self,
        store: &Store,
        at_ms: Option<i64>,
    ) -> Result<Option<Extent>, StoreError> {
        // The tails say it too. A leader that was started again does not know when the first records were there.
        let told = self.sources.iter().filter_map(|(_, run)| run.as_ref()?.end_at(at_ms?)).max().unwrap_or(0);
        let mut last: Option<(usize, i64)> = None;
        for (source, offsets) in &self.coverage.0 {
            let written_ms = self.sources.get(*source).map_or(i64::MAX, |(object, _)| object.written_ms);
            let until = match at_ms {
                Some(at) if written_ms > at - SKEW_MS => {
                    let (_, run) = self.run(store, *source).await?;
                    run.end_at(at).unwrap_or(offsets.start).max(told).min(offsets.end)
                }
                _ => offsets.end,
            };
            if until > offsets.start {
                last = Some((*source, until));
            }
            if until < offsets.end {
                break;
            }
        }
        let (Some((source, end)), Some(all)) = (last, self.coverage.bounds()) else { return Ok(None) };
        let start = self.run(store, source).await?.1.log_start.clamp(all.start, end);
        let missing = self.lacks(&(start..end));
        Ok(Some(Extent { start, end, missing }))
    }

    /// How many of these offsets have no record in the archive.
    pub(super) fn lacks(&self, offsets: &Range<i64>) -> i64 {
        self.coverage.lacks(offsets)
    }

    /// Reads the records that follow `offset`, from one object. `None`: there are none.
    pub(super) async fn read(&self, store: &Store, offset: i64) -> Result<Option<Found>, StoreError> {
        let Some((source, offsets)) = self.coverage.from(offset) else { return Ok(None) };
        let (object, run) = self.run(store, *source).await?;
        let records = store.read(&object.name, run.range()).await?;
        let offsets = offsets.start.max(offset)..offsets.end;
        Ok(Some(Found { is_intact: run.is_intact(&records), offsets, records }))
    }
}

/// Records from the archive.
pub(super) struct Found {
    /// Whether they are those that were archived.
    pub(super) is_intact: bool,
    /// The offsets that they are to be read for. The first batch may begin before them, and the last one end behind them.
    pub(super) offsets: Range<i64>,
    records: Bytes,
}

impl Found {
    /// The batches that have some of these offsets, in their order. Of a damaged object, those are left out whose own checksum is
    /// wrong, and those that neither follow the one before nor lead to the next: the checksum does not cover the offset.
    pub(super) fn batches(&self) -> Vec<(BatchHeader, Bytes)> {
        let end_of = |header: &BatchHeader| header.base_offset + header.offsets().map_or(0, i64::from);
        let all: Vec<_> = batches(&self.records).map_while(Result::ok).collect();
        let is_in_place = |at: usize, header: &BatchHeader| {
            let before = at.checked_sub(1).and_then(|before| all.get(before));
            before.is_some_and(|(before, _)| end_of(before) == header.base_offset)
                || all.get(at + 1).is_some_and(|(next, _)| next.base_offset == end_of(header))
        };
        let sound = all.iter().enumerate().filter_map(|(at, (header, range))| {
            let batch = self.records.slice(range.clone());
            let is_wanted = end_of(header) > self.offsets.start && header.base_offset < self.offsets.end;
            let is_sound = || self.is_intact || (is_in_place(at, header) && header.check_crc(&batch).is_ok());
            (is_wanted && is_sound()).then_some((*header, batch))
        });
        sound.collect()
    }
}
