//! Finds what the object store has of a partition's log, and where the log ended at a time.
//!
//! Must never: take records for restorable that are not there, or give up all of a log because a part of it
//! is corrupt.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use uuid::Uuid;

use crate::transactions::Commits;
use crate::{
    Bounds, CompactedCopy, Coverage, History, Layout, Moment, Object, Part, PartitionKey, RemoteSegment, Run,
    Store, StoreError, index, names,
};
use chronik_log::{BatchHeader, batches};

/// An object whose footer says when its records were there is only read if it was written after the wanted time, or shortly before.
/// The store has another clock.
const SKEW_MS: i64 = 60_000;

/// For how many runs of a partition in tails the commit markers are remembered: those of over two minutes.
const RECENT_RUNS: usize = 32;

/// Records of a partition in a tail, with their commit markers if these are known.
type InTail = (Arc<Object>, Run, Option<Vec<Commits>>);

/// An object with a part of a log. Of a tail, the run is known.
struct Source {
    part: Part,
    copy: Option<CompactedCopy>,
    object: Arc<Object>,
    run: Option<Run>,
    commits: Option<Vec<Commits>>,
}

/// A cluster in the store, as it was at one time or as it is. Its tails and indexes are read once, and not for each partition.
pub struct Search {
    /// The store that is searched.
    pub store: Store,
    cluster: String,
    /// The time of the search; `None` for the present.
    pub at_ms: Option<i64>,
    tails: HashMap<PartitionKey, Vec<InTail>>,
    /// The names of the tails that were read; `None` before the first listing.
    read: Option<HashSet<String>>,
    /// Whether a refresh has not finished, so that `tails` may have runs of objects that are not in `read`.
    is_unfinished: bool,
    /// The names of the tails whose footer is corrupt. Each refresh reads them again.
    corrupt: Vec<String>,
    /// The names of the indexes that were read.
    indexes: HashSet<String>,
    bounds: HashMap<PartitionKey, Bounds>,
}

/// The log of a partition in the store.
pub struct ArchivedLog {
    cluster: String,
    sources: Vec<Source>,
    at_ms: Option<i64>,
    bounds: Bounds,
    /// The compacted copy that has the first records.
    pub copy: Option<CompactedCopy>,
    coverage: Coverage,
}

/// Which compacted copy of a log is read.
#[derive(Debug, Clone, Copy)]
pub enum Copies {
    /// The one that fits the time of the search.
    Best,
    /// The one of this time, or none.
    Only(Option<i64>),
}

/// What can be restored of a partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Extent {
    /// The log start offset.
    pub start: i64,
    /// The log end offset.
    pub end: i64,
    /// How many of the offsets between have no record in the archive.
    pub missing: i64,
}

impl Search {
    /// Looks for the logs of these topics as they were at `at_ms`, or as they are. Of other topics it remembers only the bounds.
    pub async fn begin(
        store: Store,
        cluster: &str,
        topics: &HashSet<Uuid>,
        at_ms: Option<i64>,
    ) -> Result<Self, StoreError> {
        let mut search = Self { at_ms, ..Self::new(store, cluster) };
        search.refresh(|topic, _| topics.contains(&topic)).await?;
        Ok(search)
    }

    /// Nothing is known yet.
    pub fn new(store: Store, cluster: &str) -> Self {
        let (tails, corrupt, indexes, bounds) = Default::default();
        Self {
            store,
            cluster: cluster.to_owned(),
            at_ms: None,
            tails,
            read: None,
            is_unfinished: false,
            corrupt,
            indexes,
            bounds,
        }
    }

    /// Reads the tails that were written since, and forgets those that are gone. Only the records that are `wanted` are remembered,
    /// by topic and partition.
    pub async fn refresh(&mut self, wanted: impl Fn(Uuid, i32) -> bool) -> Result<(), StoreError> {
        let Self { store, cluster, at_ms, tails, read, is_unfinished, corrupt, indexes, bounds } = self;
        let all = store.list(&names::tail_folder(cluster)).await?;
        let mut listed: HashSet<String> = all.iter().map(|object| object.name.clone()).collect();
        let new: Vec<_> = all
            .into_iter()
            .filter(|object| read.as_ref().is_none_or(|read| !read.contains(&object.name)))
            .collect();
        let was_swept = read
            .as_ref()
            .is_none_or(|read| read.is_empty() && !listed.is_empty() || !read.is_subset(&listed));
        // This visits every run of every partition, so it is left out while no tail is gone.
        if std::mem::replace(is_unfinished, true) || was_swept {
            for runs in tails.values_mut() {
                runs.retain(|(object, ..)| listed.contains(&object.name));
            }
        }
        let mut add = |history: &History| bounds.entry(history.key()).or_default().add(history, *at_ms);
        let mut unread = new.len();
        let visited = store.visit_footers(new, |object, mut footer| {
            let object = Arc::new(object);
            unread -= 1;
            footer.histories.iter().for_each(&mut add);
            for run in std::mem::take(&mut footer.runs) {
                add(&History::of_run(&run, object.written_ms));
                if !run.is_note() && wanted(run.topic, run.partition) {
                    let (runs, commits) = (tails.entry(run.key()).or_default(), footer.commits_of(&run));
                    runs.push((object.clone(), run, commits));
                    if let Some((.., old)) = runs.iter_mut().nth_back(RECENT_RUNS) {
                        old.take_if(|commits| !commits.is_empty());
                    }
                }
            }
        });
        *corrupt = visited.await?;
        // An index is written before its tails are deleted, so it has what a tail had that was missed above.
        if was_swept || unread > 0 {
            let all = index::list(store, cluster).await?;
            let needed = index::needed(&all, *at_ms);
            let needed =
                all.into_iter().filter(|(index, _)| needed.contains(&index.number)).map(|(_, object)| object);
            let (known, new): (Vec<_>, Vec<_>) = needed.partition(|object| indexes.contains(&object.name));
            let names = known.iter().chain(&new).map(|object| object.name.clone()).collect();
            store.visit_footers(new, |_, footer| footer.histories.iter().for_each(&mut add)).await?;
            *indexes = names;
        }
        for name in corrupt {
            listed.remove(name);
        }
        (*read, *is_unfinished) = (Some(listed), false);
        Ok(())
    }

    /// Forgets what tails have of a partition before `offset`.
    pub fn forget(&mut self, topic: Uuid, partition: i32, offset: i64) {
        if let Some(runs) = self.tails.get_mut(&(topic, partition)) {
            runs.retain(|(_, run, _)| run.end > offset);
        }
    }

    /// Forgets all but the last minutes of what tails have of each partition.
    pub fn forget_old_runs(&mut self) {
        for runs in self.tails.values_mut() {
            runs.sort_by_key(|(_, run, _)| (run.term, run.end));
            runs.drain(..runs.len().saturating_sub(RECENT_RUNS));
            runs.shrink_to(2 * RECENT_RUNS);
        }
    }

    /// The tails whose footer is corrupt. Their records, and the partitions that these belong to, are unknown.
    pub fn corrupt_tails(&self) -> &[String] {
        &self.corrupt
    }

    /// Whether there is neither a tail nor an index. A cluster that has archived anything has one of them.
    pub fn lacks_history(&self) -> bool {
        self.at_ms.is_none() && self.indexes.is_empty() && self.read.as_ref().is_some_and(HashSet::is_empty)
    }

    /// The id of the cluster.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Where a partition began and ended, as far as tails and indexes say.
    pub fn bounds(&self, topic: Uuid, partition: i32) -> Bounds {
        self.bounds.get(&(topic, partition)).copied().unwrap_or_default()
    }

    /// The partitions of a topic that tails and indexes name.
    pub fn partitions(&self, topic: Uuid) -> BTreeSet<i32> {
        self.bounds.keys().filter(|(id, _)| *id == topic).map(|(_, partition)| *partition).collect()
    }

    /// Up to where a partition is archived, as far as tails and indexes say.
    pub fn noted(&self, topic: Uuid, partition: i32) -> i64 {
        self.bounds(topic, partition).end.map_or(0, |end| end.offset)
    }

    /// What tails have of a partition.
    pub fn tail(&self, topic: Uuid, partition: i32) -> ArchivedLog {
        self.with_tails(topic, partition, Vec::new(), Copies::Only(None))
    }

    /// What the store has of a partition.
    pub async fn log(&self, topic: Uuid, partition: i32, copies: Copies) -> Result<ArchivedLog, StoreError> {
        let segments = self.store.segments(&self.cluster, topic, partition).await?;
        Ok(self.with_tails(topic, partition, segments, copies))
    }

    fn with_tails(
        &self,
        topic: Uuid,
        partition: i32,
        segments: Vec<RemoteSegment>,
        copies: Copies,
    ) -> ArchivedLog {
        let segments = segments.into_iter().map(|RemoteSegment { part, copy, object }| Source {
            part,
            copy,
            object: Arc::new(object),
            run: None,
            commits: None,
        });
        let tails =
            self.tails.get(&(topic, partition)).into_iter().flatten().map(|(object, run, commits)| {
                let part = Part { term: run.term, first: run.first, end: run.end };
                Source {
                    part,
                    copy: None,
                    object: object.clone(),
                    run: Some(run.clone()),
                    commits: commits.clone(),
                }
            });
        let (sources, bounds) = (segments.chain(tails).collect::<Vec<_>>(), self.bounds(topic, partition));
        let layout = Layout(sources.iter().map(|source| (source.part, source.copy)).collect());
        let copy = match copies {
            Copies::Best => layout.choose(self.at_ms, bounds.start.map_or(0, |start| start.kept)),
            Copies::Only(ms) => {
                layout.0.iter().filter_map(|(_, copy)| *copy).filter(|copy| Some(copy.ms) == ms).max()
            }
        };
        let cluster = self.cluster.clone();
        ArchivedLog { cluster, sources, at_ms: self.at_ms, bounds, copy, coverage: layout.coverage(copy) }
    }
}

impl ArchivedLog {
    /// The first offset from `offset` on that is there.
    pub fn next(&self, offset: i64) -> Option<i64> {
        self.coverage.from(offset).map(|(_, offsets)| offsets.start.max(offset))
    }

    /// Reads the offsets below `offset` only from segments, because the tails with them will be deleted.
    pub fn ignore_tails_below(&mut self, offset: i64) {
        let part = |Source { part, copy, run, .. }: &Source| {
            let first = if run.is_some() { part.first.max(offset) } else { part.first };
            (Part { first, ..*part }, *copy)
        };
        self.coverage = Layout(self.sources.iter().map(part).collect()).coverage(self.copy);
    }

    /// Where the first gap after `offset` begins.
    pub fn reaches(&self, offset: i64) -> i64 {
        self.coverage.reaches(offset)
    }

    /// The offset after the last record.
    pub fn end(&self) -> Option<i64> {
        self.coverage.bounds().map(|bounds| bounds.end)
    }

    /// The offset below which records were deleted permanently, at the latest when the record at `offset` or the next one was archived.
    pub async fn began(&self, store: &Store, offset: i64) -> Result<i64, StoreError> {
        if let Some(start) = self.bounds.current_start() {
            return Ok(start.kept);
        }
        let Some((source, _)) = self.coverage.from(offset) else { return Ok(0) };
        Ok(self.run(store, *source).await?.1.log_start)
    }

    /// Where the log began last, according to the tails.
    pub fn log_start(&self) -> Option<i64> {
        self.sources.iter().filter_map(|source| Some(source.run.as_ref()?.log_start)).max()
    }

    /// What an object has of this log. If the footer of a segment is corrupt, its name and its batches still
    /// have the information.
    async fn run(&self, store: &Store, source: usize) -> Result<(&Object, Run), StoreError> {
        let nothing = || StoreError::Missing("a part of a log".to_owned());
        match self.sources.get(source).ok_or_else(nothing)? {
            Source { object, run: Some(run), .. } => Ok((object, run.clone())),
            Source { object, part, .. } => match store.footer(object).await {
                Err(StoreError::Corrupt(_)) => {
                    let Part { term, first, end } = *part;
                    let moments = vec![Moment(object.written_ms, end)];
                    let (topic, partition, log_start) = (Uuid::nil(), 0, 0);
                    let (at, bytes, crc) = (0, object.size, 0);
                    let run = Run { topic, partition, term, first, end, log_start, moments, at, bytes, crc };
                    Ok((object, run))
                }
                footer => Ok((object, footer?.runs.into_iter().next().ok_or_else(nothing)?)),
            },
        }
    }

    /// What the log was at the time of the search. `None`: nothing is archived of it.
    pub async fn extent(&self, store: &Store) -> Result<Option<Extent>, StoreError> {
        let last = self.last_source(store).await?;
        // The history has the end even if the last objects are lost. A later term counts before it has been noted.
        let last_term =
            last.and_then(|(source, _)| self.sources.get(source)).map_or(0, |source| source.part.term);
        let noted = self.bounds.end.filter(|end| self.at_ms.is_some() || end.term >= last_term);
        let end = last.map(|(_, end)| end).max(noted.map(|end| end.offset));
        let start = if self.at_ms.is_some() { self.bounds.start } else { self.bounds.current_start() };
        let (start, end) = match (start, end, last) {
            (Some(start), end, _) => (start.offset, end.unwrap_or(0).max(start.offset)),
            (None, Some(end), Some((source, _))) => (self.start_by_runs(store, source).await?.min(end), end),
            (None, Some(end), None) => (self.bounds.start.map_or(0, |start| start.offset).min(end), end),
            (None, None, _) => return Ok(None),
        };
        Ok(Some(Extent { start, end, missing: self.lacks(&(start..end)) }))
    }

    /// The object with the last record of the time of the search, and the offset after that record.
    async fn last_source(&self, store: &Store) -> Result<Option<(usize, i64)>, StoreError> {
        let mut last = None;
        for (number, offsets) in &self.coverage.0 {
            let is_recent = |at: &i64| {
                self.sources
                    .get(*number)
                    .is_some_and(|source| source.copy.is_none() && source.object.written_ms > at - SKEW_MS)
            };
            // The history counts too. A leader that was started again does not know when the first records were there.
            let until = match self.at_ms.filter(|at| is_recent(at) && self.bounds.greatest_end < offsets.end)
            {
                Some(at) => {
                    let (_, run) = self.run(store, *number).await?;
                    run.end_at(at).unwrap_or(offsets.start).max(self.bounds.greatest_end).min(offsets.end)
                }
                None => offsets.end,
            };
            if until > offsets.start {
                last = Some((*number, until));
            }
            if until < offsets.end {
                break;
            }
        }
        Ok(last)
    }

    /// The log start as of the time when the last run was written. This serves while the history has no start yet, and for an
    /// archive of the first format, which has no history.
    async fn start_by_runs(&self, store: &Store, last: usize) -> Result<i64, StoreError> {
        let was_written = |number: &usize| {
            self.sources
                .get(*number)
                .is_some_and(|source| self.at_ms.is_none_or(|at| source.object.written_ms <= at))
        };
        let used = self
            .coverage
            .0
            .iter()
            .map(|(number, _)| *number)
            .take_while(|number| *number != last)
            .chain([last]);
        let first = self.coverage.bounds().map_or(0, |all| all.start);
        let source = used.filter(was_written).last().or(self.coverage.0.first().map(|(number, _)| *number));
        let start = self.run(store, source.unwrap_or(last)).await?.1.log_start;
        // The first format wrote to this folder before it deleted a segment. Otherwise, earlier records are late or lost.
        let have_expired =
            start < first && !store.list(&names::starts_folder(&self.cluster)).await?.is_empty();
        Ok(if have_expired { first } else { start })
    }

    /// How many of these offsets have no record in the archive.
    pub fn lacks(&self, offsets: &Range<i64>) -> i64 {
        self.coverage.lacks(offsets)
    }

    /// The last runs within these offsets, in log order: those of `span_ms`, and one more. Compacted copies are
    /// left out.
    pub async fn recent(
        &self,
        store: &Store,
        within: Range<i64>,
        span_ms: i64,
    ) -> Result<Vec<RecentRun>, StoreError> {
        let (mut runs, mut newest_ms) = (Vec::new(), None);
        for (number, covered) in self.coverage.0.iter().rev() {
            let offsets = covered.start.max(within.start)..covered.end.min(within.end);
            let Some(source) =
                self.sources.get(*number).filter(|it| it.copy.is_none() && !offsets.is_empty())
            else {
                continue;
            };
            let (run, commits) = match &source.run {
                Some(run) => (Some(run.clone()), source.commits.clone()),
                None => match store.footer(&source.object).await {
                    Ok(footer) => (
                        footer.runs.first().cloned(),
                        footer.runs.first().and_then(|run| footer.commits_of(run)),
                    ),
                    Err(StoreError::Corrupt(_)) => (None, None),
                    Err(error) => return Err(error),
                },
            };
            let written_ms = |offset| {
                let mut moments = run.iter().flat_map(|run| &run.moments);
                moments.find(|moment| moment.1 > offset).map_or(source.object.written_ms, |moment| moment.0)
            };
            let (first_ms, last_ms) = (written_ms(offsets.start), written_ms(offsets.end - 1));
            let commits = commits.filter(|commits| commits.is_empty() || offsets.end == source.part.end);
            runs.push(RecentRun { offsets, first_ms, last_ms, commits });
            if last_ms.saturating_add(span_ms) < *newest_ms.get_or_insert(last_ms) {
                break;
            }
        }
        runs.reverse();
        Ok(runs)
    }

    /// Reads the records that follow `offset`, from one object. `None`: there are none.
    pub async fn read(&self, store: &Store, offset: i64) -> Result<Option<ArchivedRange>, StoreError> {
        let Some((source, offsets)) = self.coverage.from(offset) else { return Ok(None) };
        let (object, run) = self.run(store, *source).await?;
        let records = store.read(&object.name, run.range()).await?;
        let offsets = offsets.start.max(offset)..offsets.end;
        Ok(Some(ArchivedRange {
            name: object.name.clone(),
            is_intact: run.is_intact(&records),
            offsets,
            records,
        }))
    }
}

/// A run near the end of a log.
#[derive(Debug, Clone)]
pub struct RecentRun {
    /// The offsets that count.
    pub offsets: Range<i64>,
    /// When the first of them was written.
    pub first_ms: i64,
    /// When the last was written.
    pub last_ms: i64,
    /// The commit markers up to the last offset; `None` if only the records show them.
    pub commits: Option<Vec<Commits>>,
}

/// Records from the archive.
pub struct ArchivedRange {
    /// The name of the object.
    pub name: String,
    /// Whether they are those that were archived.
    pub is_intact: bool,
    /// The offsets that they are to be read for. The first batch may begin before them, and the last one end after them.
    pub offsets: Range<i64>,
    /// The record batches.
    pub records: Bytes,
}

impl ArchivedRange {
    /// The batches that have some of these offsets, in their order. Of a corrupt object, those are left out
    /// whose own checksum is wrong, and those that neither follow the one before nor lead to the next: the
    /// checksum does not cover the offset.
    pub fn batches(&self) -> Vec<(BatchHeader, Bytes)> {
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

    /// How many of the offsets are in no [intact batch](Self::batches).
    pub fn corrupt_offsets(&self) -> i64 {
        if self.is_intact {
            return 0;
        }
        let part = |(header, _): (BatchHeader, Bytes)| {
            let first = header.base_offset;
            Part { term: 0, first, end: first + header.offsets().map_or(0, i64::from) }
        };
        Coverage::of(self.batches().into_iter().map(part)).lacks(&self.offsets)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ObjectBuilder;
    use chronik_config::ObjectStoreConfig;

    #[tokio::test]
    async fn records_before_the_first_object_are_missing_unless_the_first_format_let_them_expire() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&ObjectStoreConfig::directory(dir.path())).unwrap();
        let (topic, partition, term, first, end, log_start) = (Uuid::nil(), 0, 1, 10, 15, 2);
        let moments = vec![Moment(1, end)];
        let run = Run { topic, partition, term, first, end, log_start, moments, at: 0, bytes: 0, crc: 0 };
        let mut segment = ObjectBuilder::default();
        segment.push(run, vec![Bytes::from_static(b"records")]);
        store
            .write(&names::segment("c", topic, partition, term, first, end), segment.finish().0)
            .await
            .unwrap();

        let search = Search::begin(store.clone(), "c", &[topic].into(), None).await.unwrap();
        let log = search.log(topic, partition, Copies::Best).await.unwrap();
        assert_eq!(log.extent(&store).await, Ok(Some(Extent { start: log_start, end, missing: 8 })));

        let note = Bytes::from(format!(r#"{{"{topic}":{{"{partition}":{first}}}}}"#));
        store.write(&format!("{}/1-1", names::starts_folder("c")), vec![note]).await.unwrap();
        assert_eq!(log.extent(&store).await, Ok(Some(Extent { start: first, end, missing: 0 })));
    }
}
