//! Reads a range of a topic page by page, and prints its records.
//!
//! Each partition has a cursor. Partitions take turns, so records are in order within a partition only. A partition
//! that fails is retried while the others go on.
//!
//! Must never: print a record twice, or pass over offsets without reporting them.

mod report;
mod source;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::IsTerminal;
use std::sync::Arc;
use std::time::{Duration, Instant};

use chronik_admin_types::ErrorCode::AclDenied;
use chronik_admin_types::v1::{PartitionOffsets, RecordOffsets, RecordPage, RecordView, SearchFilter};
use chronik_common::admin::AdminError;
use chronik_common::admin::command::{CommandError, Console, INTERRUPTED, Report};
use chronik_schema::search::{Condition, is_json};
use futures::future::join_all;
use tokio::time::sleep;

use self::source::{Failure, Source};
use super::decode::{Parts, RecordDecoder};
use super::fields::FieldSearch;
use super::print::{PrintArgs, Printer};
use super::range::RangeArgs;
use super::summary::{self, NotRead, Summary, not_read_lines};
use super::{PARALLEL_REQUESTS, PAUSE, conditions, stdout};
use crate::support::INCOMPLETE;
use crate::support::call::Call;

/// With `--follow`, a partition is reported once it has been unavailable for this long.
const REPORT_AFTER: Duration = Duration::from_secs(3);
/// How much output is collected before it is written, in bytes. Decoding can make a page many times larger.
const OUTPUT_BUFFER: usize = 1 << 20;
/// How many records are read to find out whether a topic has JSON values.
const SAMPLE: u64 = 20;

/// Chooses the partitions to read, given their number.
pub(crate) type Choose<'a> = &'a dyn Fn(i32) -> BTreeSet<i32>;

/// The position in one partition.
#[derive(Default)]
struct Cursor {
    /// Whether the offsets are known.
    is_resolved: bool,
    start: i64,
    next: i64,
    end: i64,
    outage: Option<Outage>,
}

/// Consecutive failures.
struct Outage {
    since: Instant,
    /// The time from the first failure to the latest.
    length: Duration,
    reason: String,
    is_reported: bool,
}

impl Cursor {
    fn is_pending(&self) -> bool {
        !self.is_resolved || self.next < self.end
    }

    fn fail(&mut self, reason: &str) {
        let new = || Outage {
            since: Instant::now(),
            length: Duration::ZERO,
            reason: String::new(),
            is_reported: false,
        };
        let outage = self.outage.get_or_insert_with(new);
        (outage.length, outage.reason) = (outage.since.elapsed(), reason.to_owned());
    }

    fn not_read(&self, partition: i32, code: &str, reason: &str) -> NotRead {
        NotRead::new(partition, self.is_resolved.then_some((self.next, self.end)), code, reason)
    }
}

/// Why a scan ended before its range did.
enum Stop {
    Limit,
    Interrupted,
    PipeClosed,
    Failed(CommandError),
}

impl<E: Into<CommandError>> From<E> for Stop {
    fn from(error: E) -> Self {
        Self::Failed(error.into())
    }
}

/// One run of `topic consume` or, with a filter, of `topic search`.
pub(crate) struct Scan<'a> {
    source: Source,
    console: &'a dyn Console,
    range: &'a RangeArgs,
    /// The conditions that the nodes apply.
    filter: Option<SearchFilter>,
    fields: FieldSearch,
    printer: Printer,
    decoder: Option<RecordDecoder>,
    /// Whether standard error is for programs.
    is_structured: bool,
    partition_count: i32,
    cursors: BTreeMap<i32, Cursor>,
    summary: Summary,
    has_fault: bool,
    last_progress: Instant,
}

impl<'a> Scan<'a> {
    pub(crate) fn new(
        call: &'a Call<'_>,
        topic: &str,
        range: &'a RangeArgs,
        print: &PrintArgs,
        search: Option<(SearchFilter, Vec<Condition>)>,
    ) -> Result<Self, CommandError> {
        range.check().map_err(CommandError::usage)?;
        let printer = Printer::new(print, call.common.output, topic, std::io::stdout().is_terminal())?;
        let (mut filter, conditions) = search.unzip();
        let conditions = conditions.unwrap_or_default();
        let decodes = !print.no_decode && (printer.decodes() || !conditions.is_empty());
        let decoder = if decodes { call.decoder(&print.registry, &print.proto)?.map(Arc::new) } else { None };
        let fields = FieldSearch::new(conditions, decoder.clone());
        if let Some(filter) = filter.as_mut().filter(|_| !fields.is_local()) {
            filter.fields = fields.equalities();
        }
        let decoder = decoder.filter(|_| printer.decodes());
        let (client, isolation) = (call.client()?, range.isolation.into());
        Ok(Self {
            source: Source { client, topic: topic.to_owned(), topic_id: None, isolation },
            console: call.session.console,
            range,
            filter,
            fields,
            printer,
            decoder: decoder.map(|decoder| RecordDecoder::new(decoder, topic)),
            is_structured: call.common.output.is_structured(),
            partition_count: 0,
            cursors: BTreeMap::new(),
            summary: Summary { topic: topic.to_owned(), ..Summary::default() },
            has_fault: false,
            last_progress: Instant::now(),
        })
    }

    /// Reads the partitions of `--partition`, or else those that `choose` returns, or else all.
    pub(crate) async fn run(mut self, choose: Option<Choose<'_>>) -> Result<Report, CommandError> {
        let (began, interrupted) = (Instant::now(), self.console.interrupted());
        let outcome = tokio::select! {
            outcome = self.read(choose) => outcome,
            () = interrupted => Err(Stop::Interrupted),
            () = stdout::closed() => Err(Stop::PipeClosed),
        };
        self.summary.elapsed_ms = began.elapsed().as_millis() as u64;
        let mut exit_code = if self.has_fault || self.fields.has_fault { INCOMPLETE } else { 0 };
        match outcome {
            Err(Stop::Failed(error)) => return Err(error),
            Err(Stop::PipeClosed) => return Ok(Report::empty(0)),
            Err(Stop::Interrupted) => {
                self.abandon(summary::INTERRUPTED, "the command was interrupted");
                exit_code = INTERRUPTED;
            }
            Err(Stop::Limit) if self.filter.is_some() => self.abandon(summary::LIMIT, "--limit was reached"),
            Err(Stop::Limit) | Ok(()) => {}
        }
        self.report()?;
        let unmatched = self.filter.as_ref().filter(|_| exit_code == 0 && self.summary.records == 0);
        if let Some(ambiguity) =
            unmatched.and_then(|it| conditions::ambiguity(&self.fields.equalities(), &it.headers))
        {
            return Err(CommandError::Usage(ambiguity));
        }
        Ok(Report::empty(exit_code))
    }

    async fn read(&mut self, choose: Option<Choose<'_>>) -> Result<(), Stop> {
        let first = self.first_offsets().await?;
        (self.source.topic_id, self.partition_count) = (Some(first.topic_id.clone()), first.partition_count);
        self.printer.partition_count = Some(first.partition_count);
        self.select(choose);
        // The first response suffices unless a time has to be looked up.
        let mut known = Some(first).filter(|_| self.range.since().is_none());
        loop {
            self.resolve(known.take()).await?;
            let has_read = self.read_to_ends().await?;
            if !self.range.follow && !self.retries_remain() {
                self.examine_sample().await;
                return Ok(());
            }
            if !has_read {
                sleep(PAUSE).await;
            }
            if self.range.follow {
                self.poll(choose).await?;
            }
        }
    }

    /// Offsets need only the ACL `describe`. If that is denied, the denial of a read names the ACL that suffices.
    async fn first_offsets(&self) -> Result<RecordOffsets, AdminError> {
        let offsets = self.source.offsets(&self.range.partition, None).await;
        if matches!(&offsets, Err(AdminError::Unauthorized { problem, .. }) if problem.code == AclDenied)
            && let Err(Failure::Fatal(denial @ AdminError::Unauthorized { .. })) =
                self.source.page(0, 0..1, Some(1), None).await
        {
            return Err(denial);
        }
        offsets
    }

    fn select(&mut self, choose: Option<Choose<'_>>) {
        self.summary.partitions = self.chosen(choose);
        self.cursors =
            self.summary.partitions.iter().map(|partition| (*partition, Cursor::default())).collect();
        if self.filter.is_none() {
            return;
        }
        let reason = if self.range.partition.is_empty() {
            "the usual partitioners put this key elsewhere; use --all-partitions if partitions were added or producers choose them"
        } else {
            "not selected by --partition"
        };
        for partition in (0..self.partition_count).filter(|partition| !self.cursors.contains_key(partition)) {
            self.summary.add(NotRead::new(partition, None, summary::OTHER_PARTITION, reason));
        }
    }

    fn chosen(&self, choose: Option<Choose<'_>>) -> BTreeSet<i32> {
        match (&self.range.partition[..], choose) {
            ([], Some(choose)) => choose(self.partition_count),
            ([], None) => (0..self.partition_count).collect(),
            (named, _) => named.iter().copied().collect(),
        }
    }

    /// Finds the start and end offsets of the partitions that lack them.
    async fn resolve(&mut self, known: Option<RecordOffsets>) -> Result<(), Stop> {
        let wanted: Vec<i32> = self
            .cursors
            .iter()
            .filter(|(_, cursor)| !cursor.is_resolved)
            .map(|(partition, _)| *partition)
            .collect();
        if wanted.is_empty() {
            return Ok(());
        }
        let (source, range) = (&self.source, self.range);
        let lookups = async {
            let starts = match known {
                Some(known) => known,
                None => source.offsets(&wanted, range.since()).await?,
            };
            let ends = match range.until() {
                Some(until) => source.offsets(&wanted, Some(until)).await?,
                None => RecordOffsets::default(),
            };
            Ok((starts, ends))
        };
        let (starts, ends) = match lookups.await {
            Ok(found) => found,
            Err(failure) => return self.fail(wanted, failure),
        };
        for missing in starts.unavailable.into_iter().chain(ends.unavailable) {
            if wanted.binary_search(&missing.partition).is_ok() {
                self.fail([missing.partition], Failure::Partition(missing.reason))?;
            }
        }
        let until: BTreeMap<_, _> =
            ends.partitions.iter().map(|end| (end.partition, end.offset_at)).collect();
        let is_complete = |found: &PartitionOffsets| {
            wanted.binary_search(&found.partition).is_ok()
                && (range.until().is_none() || until.contains_key(&found.partition))
        };
        let found: Vec<_> = starts.partitions.into_iter().filter(is_complete).collect();
        let stop_of = |found: &PartitionOffsets| {
            let stops = [range.until_offset, until.get(&found.partition).copied().flatten()];
            stops.into_iter().flatten().fold(found.high_watermark, i64::min)
        };
        for group in found.chunks(PARALLEL_REQUESTS) {
            let starts = group.iter().map(|found| self.start_of(found, stop_of(found).min(found.end_offset)));
            for (found, start) in group.iter().zip(join_all(starts).await) {
                match start {
                    Ok(start) => self.begin(found, start, stop_of(found)),
                    Err(failure) => self.fail([found.partition], failure)?,
                }
            }
        }
        Ok(())
    }

    async fn start_of(&self, found: &PartitionOffsets, end: i64) -> Result<i64, Failure> {
        Ok(match (self.range.offset, self.range.since(), self.range.last) {
            (Some(offset), ..) => offset,
            (_, Some(_), _) => found.offset_at.unwrap_or(found.high_watermark),
            (.., Some(last)) => {
                self.source.start_of_last(found.partition, found.log_start_offset..end, last).await?
            }
            _ => found.log_start_offset,
        })
    }

    /// Sets a cursor to `start..stop`, as far as the isolation level allows.
    fn begin(&mut self, found: &PartitionOffsets, start: i64, stop: i64) {
        let end = stop.min(found.end_offset);
        self.cursors
            .insert(found.partition, Cursor { is_resolved: true, start, next: start, end, outage: None });
        if start.max(end) < stop && !self.range.follow {
            let reason = "a transaction is open; --isolation read_uncommitted reads on";
            let offsets = Some((start.max(end), stop));
            self.skip(NotRead::new(found.partition, offsets, summary::OPEN_TRANSACTION, reason));
        }
    }

    /// Reads each partition until its end, or until it fails. Returns whether anything was read.
    async fn read_to_ends(&mut self) -> Result<bool, Stop> {
        let is_readable = |cursor: &Cursor| cursor.is_resolved && cursor.next < cursor.end;
        let readable = self.cursors.iter().filter(|(_, cursor)| is_readable(cursor));
        let mut queue: VecDeque<_> =
            readable.map(|(partition, cursor)| (*partition, cursor.next..cursor.end)).collect();
        let mut has_read = false;
        while !queue.is_empty() {
            // No request is in flight while records are printed, because a pager may block the output for long.
            let group: Vec<_> = queue.drain(..queue.len().min(PARALLEL_REQUESTS)).collect();
            let limit = self.remaining().filter(|_| !self.fields.is_local());
            let pages = group.iter().map(|(partition, offsets)| {
                self.source.page(*partition, offsets.clone(), limit, self.filter.as_ref())
            });
            let pages = join_all(pages).await;
            for ((partition, offsets), page) in group.into_iter().zip(pages) {
                match page {
                    Ok(page) => {
                        let rest = page.next_offset..offsets.end;
                        self.print(partition, page).await?;
                        queue.extend((!rest.is_empty()).then_some((partition, rest)));
                        has_read = true;
                    }
                    Err(failure @ Failure::Cluster(_)) => {
                        self.fail(queue.drain(..).map(|(other, _)| other).chain([partition]), failure)?;
                    }
                    Err(failure) => self.fail([partition], failure)?,
                }
            }
            self.show_progress();
        }
        Ok(has_read)
    }

    fn remaining(&self) -> Option<u64> {
        self.range.limit.map(|limit| limit - self.summary.records)
    }

    async fn print(&mut self, partition: i32, mut page: RecordPage) -> Result<(), Stop> {
        self.keep_matches(&mut page).await;
        self.write_records(partition, &page.records).await?;
        self.summary.scanned_records += page.scanned_records;
        self.summary.scanned_bytes += page.scanned_bytes;
        for skipped in page.skipped.iter().filter(|skipped| skipped.offset < page.next_offset) {
            let offsets = Some((skipped.offset, skipped.end_offset));
            self.skip(NotRead::new(partition, offsets, &skipped.code, &skipped.reason));
        }
        if let Some(cursor) = self.cursors.get_mut(&partition) {
            cursor.next = page.next_offset;
        }
        self.recover(partition);
        if self.remaining() == Some(0) { Err(Stop::Limit) } else { Ok(()) }
    }

    /// Removes the records that do not meet the conditions on fields, and ends the page at `--limit`.
    async fn keep_matches(&mut self, page: &mut RecordPage) {
        let (remaining, known_reasons) = (self.remaining(), self.summary.not_compared.len());
        for record in std::mem::take(&mut page.records) {
            if remaining == Some(page.records.len() as u64) {
                page.next_offset = record.offset;
                break;
            }
            if self.fields.matches(&self.source.topic, &record, &mut self.summary.not_compared).await {
                page.records.push(record);
            }
        }
        // With `--follow`, the summary may never come.
        for new in self.summary.not_compared[known_reasons..].iter().filter(|_| self.range.follow) {
            self.notify(&new.line());
        }
    }

    /// Decoding waits, and may be interrupted, so the cursor moves with each write.
    async fn write_records(&mut self, partition: i32, records: &[RecordView]) -> Result<(), Stop> {
        let (mut out, mut unwritten) = (Vec::new(), 0);
        for (index, record) in records.iter().enumerate() {
            let decoded = self.decode(record).await;
            self.printer.print(record, &decoded, &mut out)?;
            unwritten += 1;
            if out.len() < OUTPUT_BUFFER && index + 1 < records.len() {
                continue;
            }
            self.clear_progress();
            if !stdout::write(&out)? {
                return Err(Stop::PipeClosed);
            }
            out.clear();
            self.summary.records += std::mem::take(&mut unwritten);
            if let Some(cursor) = self.cursors.get_mut(&partition) {
                cursor.next = record.offset + 1;
            }
        }
        Ok(())
    }

    async fn decode(&mut self, record: &RecordView) -> Parts {
        let Some(decoder) = &mut self.decoder else { return Parts::default() };
        let parts = decoder.decode(record).await;
        if !self.printer.shows_reasons() {
            for message in decoder.new_failures(record, &parts) {
                self.notify(&message);
            }
        }
        parts
    }

    /// Moves the ends of the cursors to the ends of the partitions, and adds new partitions.
    async fn poll(&mut self, choose: Option<Choose<'_>>) -> Result<(), Stop> {
        let offsets = match self.source.offsets(&self.range.partition, None).await {
            Ok(offsets) => offsets,
            Err(error) => return self.fail(self.summary.partitions.clone(), error.into()),
        };
        if offsets.partition_count > self.partition_count {
            let earlier_count = std::mem::replace(&mut self.partition_count, offsets.partition_count);
            self.printer.partition_count = Some(offsets.partition_count);
            for partition in self.chosen(choose) {
                // All records of a new partition are new. An old one to which the key has moved is read as requested.
                let is_resolved = partition >= earlier_count;
                self.cursors.entry(partition).or_insert(Cursor { is_resolved, ..Cursor::default() });
                self.summary.partitions.insert(partition);
            }
            let selected = &self.summary.partitions;
            self.summary.not_read.retain(|entry| !selected.contains(&entry.partition));
        }
        for found in offsets.partitions {
            if let Some(cursor) = self.cursors.get_mut(&found.partition).filter(|cursor| cursor.is_resolved) {
                cursor.end = found.end_offset;
                if !cursor.is_pending() {
                    self.recover(found.partition);
                }
            }
        }
        for missing in offsets.unavailable {
            self.fail([missing.partition], Failure::Partition(missing.reason))?;
        }
        Ok(())
    }

    fn fail(&mut self, partitions: impl IntoIterator<Item = i32>, failure: Failure) -> Result<(), Stop> {
        let reason = match failure {
            Failure::Partition(reason) | Failure::Cluster(reason) => reason,
            Failure::Fatal(error) => return Err(error.into()),
        };
        let mut waiting = BTreeSet::new();
        for partition in partitions {
            let Some(cursor) = self.cursors.get_mut(&partition) else { continue };
            cursor.fail(&reason);
            let due =
                cursor.outage.as_mut().filter(|outage| outage.length >= REPORT_AFTER && !outage.is_reported);
            if let Some(outage) = due.filter(|_| self.range.follow) {
                outage.is_reported = true;
                waiting.insert(partition);
            }
        }
        if !waiting.is_empty() {
            self.notify(&format!("Waiting for {}: {reason}.", summary::partitions(&waiting)));
        }
        Ok(())
    }

    fn recover(&mut self, partition: i32) {
        let outage = self.cursors.get_mut(&partition).and_then(|cursor| cursor.outage.take());
        if outage.is_some_and(|outage| outage.is_reported) {
            self.notify(&format!("Partition {partition} is available again."));
        }
    }

    /// Gives up on the partitions that have failed for longer than `--timeout`. Returns whether others are pending.
    fn retries_remain(&mut self) -> bool {
        let timeout = Duration::from_secs(self.range.timeout);
        let is_lost =
            |_: &i32, cursor: &mut Cursor| cursor.outage.as_ref().is_some_and(|one| one.length >= timeout);
        for (partition, cursor) in self.cursors.extract_if(.., is_lost).collect::<Vec<_>>() {
            let reason = cursor.outage.as_ref().map_or("", |outage| &outage.reason);
            self.skip(cursor.not_read(partition, summary::UNAVAILABLE, reason));
        }
        self.cursors.values().any(Cursor::is_pending)
    }

    /// Reports the rest of every partition as not read.
    fn abandon(&mut self, code: &str, reason: &str) {
        for (partition, cursor) in self.cursors.iter().filter(|(_, cursor)| cursor.is_pending()) {
            self.summary.add(cursor.not_read(*partition, code, reason));
        }
    }

    /// Notes offsets that were not read: at once with `--follow`, which may never end, and otherwise at the end.
    fn skip(&mut self, not_read: NotRead) {
        self.has_fault |= not_read.is_fault();
        if self.range.follow {
            self.notify(&not_read_lines(&[not_read]).concat());
        } else {
            self.summary.add(not_read);
        }
    }

    /// Examines some records if the nodes have found none with the fields, and warns if they are not JSON.
    async fn examine_sample(&mut self) {
        // Programs read standard error as a single summary.
        if self.is_structured
            || self.summary.records > 0
            || self.filter.as_ref().is_none_or(|filter| filter.fields.is_empty())
        {
            return;
        }
        let Some((partition, read)) = self.cursors.iter().find(|(_, at)| at.start < at.next) else { return };
        let Ok(page) = self.source.page(*partition, read.start..read.next, Some(SAMPLE), None).await else {
            return;
        };
        for record in &page.records {
            self.fields.examine(&self.source.topic, record).await;
        }
        let mut values = page.records.iter().filter_map(|record| record.value.as_deref()).peekable();
        if values.peek().is_some() && !values.any(is_json) {
            self.notify(&format!(
                "Warning: the first values of partition {partition} are not JSON; for --field to look into Avro or \
                 Protobuf, pass --schema-registry or --proto."
            ));
        }
    }
}
