//! Finds a record through the admin API.
//!
//! Offsets have gaps, left by compaction, transaction markers and aborted records, and the API reads only forwards. So
//! the previous record is found by a search that reads one record at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anyhow::{Result, anyhow, bail};
use chronik_admin_types::v1::IsolationLevel::{ReadCommitted, ReadUncommitted};
use chronik_admin_types::v1::{
    DESCRIBE_GROUP, GroupInfo, IsolationLevel, PartitionOffsets, ReadRecordsRequest, RecordOffsets,
    RecordOffsetsRequest, RecordPage, RecordView, SkippedOffsets,
};
use chronik_common::admin::{AdminClient, AdminError, stuck_partition};
use chronik_schema::Decoder;
use chronik_util::units::count;
use futures::future::try_join_all;

use super::search::search;
use super::{At, PartitionName, Seek, SeekResult};

/// How many partitions are read at a time in the search for a topic's newest record.
const PARTITIONS_AT_ONCE: usize = 8;

/// The calls that a search needs. Errors are sentences for the user.
pub(crate) trait Source {
    async fn offsets(&self, topic: &str, request: RecordOffsetsRequest) -> Result<RecordOffsets>;
    async fn read(&self, topic: &str, request: ReadRecordsRequest) -> Result<RecordPage>;
    async fn committed(&self, group: &str) -> Result<GroupInfo>;
}

impl Source for AdminClient {
    async fn offsets(&self, topic: &str, request: RecordOffsetsRequest) -> Result<RecordOffsets> {
        self.record_offsets(topic, &request).await.map_err(cause)
    }

    async fn read(&self, topic: &str, request: ReadRecordsRequest) -> Result<RecordPage> {
        self.read_records(topic, &request).await.map_err(cause)
    }

    async fn committed(&self, group: &str) -> Result<GroupInfo> {
        self.fetch(&DESCRIBE_GROUP, [group], &[]).await.map_err(cause)
    }
}

fn cause(error: AdminError) -> anyhow::Error {
    match error {
        AdminError::Refused { problem, .. } => anyhow!("{}; {}", problem.detail, problem.hint),
        error => error.into(),
    }
}

/// Finds a record.
pub(crate) async fn seek(
    source: &impl Source,
    decoder: Option<&Decoder>,
    seek: Seek,
) -> Result<SeekResult<RecordView>> {
    match seek {
        Seek::Topic(topic) => newest_of_topic(source, &topic).await,
        Seek::Partition(name, at) => Log::open(source, name, ReadCommitted).await?.seek(at).await,
        Seek::Group(group, name) => at_committed_offset(source, &group, name).await,
        Seek::Matching(name, at, conditions) => {
            search(Log::open(source, name, ReadCommitted).await?, at, &conditions, decoder).await
        }
    }
}

/// Reads the last record of a few partitions, asks which others have a later one, and repeats that.
async fn newest_of_topic(source: &impl Source, topic: &str) -> Result<SeekResult<RecordView>> {
    let time = |found: &SeekResult<RecordView>| found.record.as_ref().map(|record| record.timestamp_ms);
    let (mut newest, mut visited, began_ms) = (None, BTreeSet::new(), chronik_util::now_ms());
    loop {
        let at_ms = newest.as_ref().and_then(time).map(|ms: i64| ms.max(-1).saturating_add(1));
        let all = source.offsets(topic, RecordOffsetsRequest { at_ms, ..Default::default() }).await?;
        let may_be_newer = |one: &&PartitionOffsets| match at_ms {
            Some(_) => one.offset_at.is_some(),
            None => one.log_start_offset < one.end_offset || newest.is_none(),
        };
        let candidates: Vec<_> = all
            .partitions
            .iter()
            .filter(may_be_newer)
            .filter(|one| !visited.contains(&one.partition))
            .collect();
        let step = candidates.len().div_ceil(PARTITIONS_AT_ONCE).max(1);
        let chosen: Vec<PartitionOffsets> = candidates.into_iter().step_by(step).copied().collect();
        visited.extend(chosen.iter().map(|one| one.partition));
        let reads = chosen.iter().map(|one| Log::new(source, topic, &all.topic_id, *one).seek(At::Newest));
        let read = try_join_all(reads).await?;
        newest = read.into_iter().chain(newest).rev().max_by_key(time);
        // Under load some partition always has a later record by now, so the search ends once a round could take
        // every candidate, or has found a record that was written after the search began.
        let is_current = newest.as_ref().and_then(time).is_some_and(|ms| ms >= began_ms);
        if step > 1 && !is_current {
            continue;
        }
        let unavailable = all.unavailable.first();
        let Some(mut found) = newest else {
            bail!("{}", unavailable.map_or("the topic has no partitions", |one| &one.reason));
        };
        if found.record.is_none() && unavailable.is_none() {
            found.notes.insert(0, format!("No partition of {topic} has a record."));
        }
        if let Some(one) = unavailable {
            let others = all.unavailable.len() - 1;
            let others = if others > 0 { format!(" and {others} more") } else { String::new() };
            found.notes.push(format!("Not read: {topic}-{}{others} ({}).", one.partition, one.reason));
        }
        return Ok(found);
    }
}

async fn at_committed_offset(
    source: &impl Source,
    group: &str,
    name: Option<PartitionName>,
) -> Result<SeekResult<RecordView>> {
    let detail = source.committed(group).await?;
    let mut partitions = detail.partitions.iter();
    let chosen = match &name {
        Some(name) => partitions.find(|one| one.topic == name.topic && one.partition == name.partition),
        None => stuck_partition(&detail).or_else(|| partitions.rev().max_by_key(|one| one.lag)),
    };
    let Some(chosen) = chosen else {
        let place = name.map_or(String::new(), |name| format!(" in {name}"));
        bail!("group {group} has no committed offset{place}");
    };
    let name = PartitionName { topic: chosen.topic.clone(), partition: chosen.partition };
    let is_stuck = Some(chosen) == stuck_partition(&detail);
    let window_start = detail.window_start(&chosen.topic, chosen.partition).filter(|_| is_stuck);
    let offset = window_start.unwrap_or(chosen.committed);
    let mut log = Log::open(source, name.clone(), detail.isolation_level.unwrap_or(ReadCommitted)).await?;
    let next = log.first_in(offset..log.offsets.end).await?;
    if detail.isolation_level.is_none() && chosen.aborted.or(chosen.held).is_some() {
        let mut uncommitted = Log::open(source, name, ReadUncommitted).await?;
        let end = next.as_ref().map_or(uncommitted.offsets.end, |record| record.offset);
        if let Some(RecordView { offset, .. }) = uncommitted.first_in(offset..end).await? {
            log.notes.push(format!(
                "The group's isolation level is unknown. With read_uncommitted, its next record is at offset {offset}."
            ));
        }
    }
    let committed = format!("Offset {offset}, which group {group} has committed,");
    let note = match &next {
        Some(record) if Some(record.offset) == window_start => {
            format!("Group {group} is stuck at this record: its window begins at offset {offset}.")
        }
        Some(record) if record.offset == offset && is_stuck => {
            format!("Group {group} is stuck at this record: its committed offset is {offset}.")
        }
        Some(record) if record.offset == offset => {
            format!("Group {group} has committed offset {offset}: this is its first unread record.")
        }
        _ if offset < log.offsets.start => {
            format!("{committed} was deleted: the log starts at offset {}.", log.offsets.start)
        }
        Some(_) => format!("{committed} {NO_RECORD} This is the next one."),
        None => {
            format!("Group {group} has committed offset {offset}, and no record can be read from there on.")
        }
    };
    log.notes.insert(0, note);
    if next.is_some() {
        return Ok(log.found(next));
    }
    log.seek(At::Newest).await
}

/// Why an offset within the log has no record.
const NO_RECORD: &str = "has no record: it was compacted or aborted, or is a transaction marker.";

/// A partition that is being read.
pub(super) struct Log<'a, S> {
    source: &'a S,
    pub name: PartitionName,
    topic_id: String,
    isolation: IsolationLevel,
    pub offsets: Range<i64>,
    pub high_watermark: i64,
    pub notes: Vec<String>,
    /// The ranges that could not be read although they exist, by their first offset.
    unreadable: BTreeMap<i64, SkippedOffsets>,
}

impl<'a, S: Source> Log<'a, S> {
    fn new(source: &'a S, topic: &str, topic_id: &str, offsets: PartitionOffsets) -> Self {
        Self {
            source,
            name: PartitionName { topic: topic.to_owned(), partition: offsets.partition },
            topic_id: topic_id.to_owned(),
            isolation: ReadCommitted,
            offsets: offsets.log_start_offset..offsets.end_offset,
            high_watermark: offsets.high_watermark,
            notes: Vec::new(),
            unreadable: BTreeMap::new(),
        }
    }

    async fn open(source: &'a S, name: PartitionName, isolation: IsolationLevel) -> Result<Self> {
        let request =
            RecordOffsetsRequest { partitions: vec![name.partition], isolation, ..Default::default() };
        let all = source.offsets(&name.topic, request).await?;
        let Some(offsets) = all.partitions.first() else {
            let reason = all.unavailable.first().map_or("its leader did not respond", |one| &one.reason);
            bail!("{name} is unavailable: {reason}");
        };
        Ok(Self { isolation, ..Self::new(source, &name.topic, &all.topic_id, *offsets) })
    }

    pub(super) fn found(mut self, record: Option<RecordView>) -> SeekResult<RecordView> {
        if let Some(SkippedOffsets { offset, reason, .. }) = self.unreadable.values().next() {
            // The ranges of a bisection overlap.
            let (mut total, mut end) = (0, 0);
            for range in self.unreadable.values() {
                total += range.end_offset.max(end).abs_diff(range.offset.max(end));
                end = end.max(range.end_offset);
            }
            self.notes
                .push(format!("Not read: {}, such as offset {offset}: {reason}.", count(total, "offset")));
        }
        SeekResult { partition: self.name, offsets: self.offsets, record, notes: self.notes }
    }

    async fn seek(mut self, at: At) -> Result<SeekResult<RecordView>> {
        let Range { start, end } = self.offsets;
        let record = match at {
            At::Oldest => self.first_in(start..end).await?,
            At::After(offset) => self.first_in(offset.saturating_add(1)..end).await?,
            At::Newest => self.last_before(end).await?,
            At::Before(offset) => self.last_before(offset.min(end)).await?,
        };
        let deleted = format!("Offsets before {start} were deleted.");
        let note = match (at, &record) {
            (At::After(offset), Some(_)) if offset.saturating_add(1) < start => Some(deleted),
            (_, Some(_)) => None,
            (At::After(_), None) => Some("There is no later record.".to_owned()),
            (At::Before(_), None) if start > 0 => Some(format!("There is no earlier record. {deleted}")),
            (At::Before(_), None) => Some("There is no earlier record.".to_owned()),
            (_, None) if start > 0 => Some(format!("{} has no records. {deleted}", self.name)),
            (_, None) => Some(format!("{} has no records.", self.name)),
        };
        self.notes.extend(note);
        let is_at_end = at == At::Newest || (record.is_none() && !matches!(at, At::Before(_)));
        if is_at_end && self.high_watermark > end {
            self.notes.push(format!("An open transaction holds back the offsets from {end} on."));
        }
        Ok(self.found(record))
    }

    /// Reads from the start of a range, and notes the offsets that cannot be read.
    pub(super) async fn page(&mut self, range: Range<i64>, max_records: Option<u32>) -> Result<RecordPage> {
        let request = ReadRecordsRequest {
            partition: self.name.partition,
            offset: range.start,
            end_offset: Some(range.end),
            max_records,
            isolation: self.isolation,
            topic_id: Some(self.topic_id.clone()),
            ..Default::default()
        };
        let page = self.source.read(&self.name.topic, request).await?;
        self.offsets.start = self.offsets.start.max(page.log_start_offset);
        let unreadable = page.skipped.iter().filter(|skipped| skipped.code != SkippedOffsets::DELETED);
        self.unreadable.extend(unreadable.map(|skipped| (skipped.offset, skipped.clone())));
        Ok(page)
    }

    /// Returns the first record in a range of offsets.
    async fn first_in(&mut self, range: Range<i64>) -> Result<Option<RecordView>> {
        let mut offset = range.start.max(self.offsets.start);
        while offset < range.end {
            let page = self.page(offset..range.end, Some(1)).await?;
            if !page.records.is_empty() || page.next_offset <= offset {
                return Ok(page.records.into_iter().next());
            }
            offset = page.next_offset;
        }
        Ok(None)
    }

    /// Returns the last record before an offset. Steps back in growing steps until there is a record, then bisects.
    async fn last_before(&mut self, mut end: i64) -> Result<Option<RecordView>> {
        let mut step = 1_i64;
        let mut last = loop {
            if end <= self.offsets.start {
                return Ok(None);
            }
            let from = end.saturating_sub(step).max(self.offsets.start);
            if let Some(record) = self.first_in(from..end).await? {
                break record;
            }
            (end, step) = (from, step.saturating_mul(2));
        };
        while last.offset + 1 < end {
            let middle = i64::midpoint(last.offset + 1, end);
            match self.first_in(middle..end).await?.filter(|record| record.offset >= middle) {
                Some(record) => last = record,
                None => end = middle,
            }
        }
        Ok(Some(last))
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use chronik_schema::search::Query;
    use futures::FutureExt;
    use proptest::prelude::*;

    use super::*;

    /// A topic whose partitions hold records at these offsets, with these timestamps. A page covers at most 1,000
    /// offsets.
    #[derive(Default)]
    struct Topic {
        partitions: Vec<Vec<(i64, i64)>>,
        offsets: Range<i64>,
        committed: i64,
        /// The offset of an aborted record, and the group's level.
        aborted: Option<i64>,
        isolation: Option<IsolationLevel>,
        calls: Cell<usize>,
    }

    impl Topic {
        fn seek(&self, wanted: Seek) -> Result<SeekResult<RecordView>> {
            seek(self, None, wanted).now_or_never().unwrap()
        }
    }

    impl Source for Topic {
        async fn offsets(&self, _: &str, request: RecordOffsetsRequest) -> Result<RecordOffsets> {
            let of = |(partition, records): (i32, &Vec<(i64, i64)>)| PartitionOffsets {
                partition,
                log_start_offset: self.offsets.start,
                end_offset: self.offsets.end,
                high_watermark: self.offsets.end,
                offset_at: request.at_ms.and_then(|at| Some(records.iter().find(|(_, ms)| *ms >= at)?.0)),
            };
            let is_wanted = |one: &PartitionOffsets| {
                request.partitions.is_empty() || request.partitions == [one.partition]
            };
            let partitions = (0..).zip(&self.partitions).map(of).filter(is_wanted).collect();
            Ok(RecordOffsets { partitions, ..Default::default() })
        }

        async fn read(&self, _: &str, request: ReadRecordsRequest) -> Result<RecordPage> {
            self.calls.set(self.calls.get() + 1);
            let range = request.offset..request.end_offset.unwrap().min(request.offset + 1000);
            let records = self.partitions[request.partition as usize]
                .iter()
                .filter(|(offset, _)| range.contains(offset))
                .filter(|(offset, _)| request.isolation == ReadUncommitted || Some(*offset) != self.aborted);
            let limit = request.max_records.map_or(usize::MAX, |limit| limit as usize);
            // A record without a timestamp is not JSON.
            let value = |ms: i64| if ms < 0 { "text".to_owned() } else { format!(r#"{{"ms":{ms}}}"#) };
            let view = |&(offset, timestamp_ms): &(i64, i64)| RecordView {
                offset,
                timestamp_ms,
                value: Some(value(timestamp_ms).as_str().into()),
                ..Default::default()
            };
            Ok(RecordPage {
                records: records.take(limit).map(view).collect(),
                next_offset: range.end,
                ..Default::default()
            })
        }

        async fn committed(&self, _: &str) -> Result<GroupInfo> {
            let partition = |index, lag| {
                serde_json::json!({
                    "topic": "t", "partition": index, "committed": self.committed, "lag": lag, "aborted": self.aborted.map(|_| 1),
                })
            };
            let group = serde_json::json!({
                "group": "g", "state": "Stable", "coordinator": 1, "members": 1, "stuck_on": "t-1", "isolation_level": self.isolation,
                "members_detail": [], "partitions": [partition(0, 900), partition(1, 5)],
            });
            Ok(serde_json::from_value(group).unwrap())
        }
    }

    proptest! {
        #[test]
        fn neighbours_are_found_across_any_gaps(offsets in prop::collection::btree_set(10_i64..5000, 0..40), at in 0_i64..5100) {
            let records = offsets.iter().map(|offset| (*offset, 0)).collect();
            let topic = Topic { partitions: vec![records], offsets: 10..5000, ..Default::default() };
            for (at, expected) in [
                (At::Before(at), offsets.range(..at).next_back()),
                (At::After(at), offsets.range(at + 1..).next()),
                (At::Oldest, offsets.first()),
                (At::Newest, offsets.last()),
            ] {
                topic.calls.set(0);
                let name = PartitionName { topic: "t".into(), partition: 0 };
                let found = topic.seek(Seek::Partition(name, at)).unwrap();
                prop_assert_eq!(found.record.map(|record| record.offset), expected.copied());
                prop_assert_eq!(found.notes.is_empty(), expected.is_some() && !matches!(at, At::After(..9)));
                prop_assert!(topic.calls.get() < 40);
            }
        }
    }

    fn matching(topic: &Topic, at: At) -> SeekResult<RecordView> {
        let name = PartitionName { topic: "t".into(), partition: 0 };
        let query = Query { fields: vec!["ms>=8".parse().unwrap()], undecodable: false };
        topic.seek(Seek::Matching(name, at, query)).unwrap()
    }

    proptest! {
        #[test]
        fn the_nearest_match_is_found_and_the_unreadable_records_before_it_are_counted(
            records in prop::collection::btree_map(10_i64..5000, -1_i64..9, 0..60),
            at in 0_i64..5100,
        ) {
            let all: Vec<_> = records.clone().into_iter().collect();
            let topic = Topic { partitions: vec![all], offsets: 10..5000, ..Default::default() };
            for (at, candidates) in [
                (At::Before(at), records.range(..at).rev().collect::<Vec<_>>()),
                (At::After(at), records.range(at + 1..).collect()),
                (At::Oldest, records.iter().collect()),
                (At::Newest, records.iter().rev().collect()),
            ] {
                let found = matching(&topic, at);
                let expected = candidates.iter().find(|(_, ms)| **ms >= 8).map(|(offset, _)| **offset);
                prop_assert_eq!(found.record.map(|record| record.offset), expected);
                let passed = candidates.iter().take_while(|(_, ms)| **ms < 8).filter(|(_, ms)| **ms < 0).count();
                let reported = found.notes.iter().find_map(|note| note.strip_prefix("Not compared: ")?.split(' ').next());
                prop_assert_eq!(reported.map_or(0, |count| count.parse().unwrap()), passed);
                let reports_deletion = found.notes.iter().any(|note| note.starts_with("Not read: "));
                prop_assert_eq!(reports_deletion, matches!(at, At::After(..9)));
            }
        }
    }

    #[test]
    fn a_long_search_stops_and_can_be_continued() {
        let records = (0..70_000).map(|offset| (offset, if offset == 5 { 8 } else { 0 })).collect();
        let topic = Topic { partitions: vec![records], offsets: 0..70_000, ..Default::default() };
        let stopped = matching(&topic, At::Newest);
        assert!(stopped.notes[0].contains("does not match") && stopped.notes[0].contains("h continues"));
        assert_eq!(matching(&topic, At::Before(stopped.record.unwrap().offset)).record.unwrap().offset, 5);
        assert!(matching(&topic, At::After(5)).notes[0].contains("l continues"));
    }

    #[test]
    fn the_newest_record_of_many_partitions_takes_few_reads() {
        let partitions = (0..1000).map(|index| vec![(0, index * 617 % 1000)]).collect();
        let topic = Topic { partitions, offsets: 0..1, ..Default::default() };
        let found = topic.seek(Seek::Topic("t".into())).unwrap();
        assert_eq!(found.record.unwrap().timestamp_ms, 999);
        assert!(topic.calls.get() < 60, "{}", topic.calls.get());
    }

    #[test]
    fn a_group_shows_an_aborted_record_only_if_it_receives_it() {
        for (isolation, shown, note) in [
            (Some(ReadUncommitted), 12, "is stuck at this record"),
            (Some(ReadCommitted), 15, "This is the next one"),
            (None, 15, "With read_uncommitted, its next record is at offset 12"),
        ] {
            let partitions = vec![vec![], vec![(12, 0), (15, 0)]];
            let topic = Topic {
                partitions,
                offsets: 10..20,
                committed: 12,
                aborted: Some(12),
                isolation,
                ..Default::default()
            };
            let found = topic.seek(Seek::Group("g".into(), None)).unwrap();
            assert_eq!(found.record.unwrap().offset, shown);
            assert!(found.notes.last().unwrap().contains(note), "{:?}", found.notes);
        }
    }

    #[test]
    fn a_group_shows_the_stuck_partition_and_explains_a_missing_record() {
        for (committed, shown, note) in [
            (12, 12, "is stuck at this record"),
            (3, 12, "was deleted: the log starts at offset 10"),
            (13, 15, "has no record"),
            (20, 15, "no record can be read from there on"),
        ] {
            let partitions = vec![vec![], vec![(12, 0), (15, 0)]];
            let topic = Topic { partitions, offsets: 10..20, committed, ..Default::default() };
            let found = topic.seek(Seek::Group("g".into(), None)).unwrap();
            assert_eq!((found.partition.partition, found.record.unwrap().offset), (1, shown));
            assert!(found.notes[0].contains(note), "{:?}", found.notes);
        }
    }
}
