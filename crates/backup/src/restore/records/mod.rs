//! Gives restored partitions their records: each leader gets them from the object store and appends them.
//!
//! A new leader resumes at the log end. While a partition is restored, clients see it without a leader, so
//! that they wait; see [`topics::view`](chronik_node::data::topics). In a standby cluster the partition then keeps
//! [following](crate::standby), and only its promotion ends that.
//!
//! Must never: give a record another offset, skip one whose loss the operator has not accepted, let producers in before all records
//! are there, or let a link continue a transaction whose abort marker may be lost.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use anyhow::anyhow;
use bytes::Bytes;
use chronik_util::retry::Backoff;
use futures::StreamExt;
use futures::future::join;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use tracing::{info, warn};

use super::shares::{SharesByTime, read_by_time};
use crate::Archive;
use crate::standby::log_start::follow_start;
use crate::standby::records::{Followed, compacted_log};
use crate::transactions::CommitRule;
use chronik_admin_types::units::count;
use chronik_admin_types::v1::{Event, Object};
use chronik_archive::gaps::Gap;
use chronik_archive::search::{ArchivedLog, Copies, Search};
use chronik_archive::{Store, StoreError};
use chronik_history::Entry;
use chronik_log::{BatchError, BatchHeader, patched_prefix, trim_start};
use chronik_metadata::link::{Fault, FaultKind, LinkChange};
use chronik_metadata::{Command, Restoring, SAFEGUARD_LEVEL, SHARE_GROUP_STATE_ID};
use chronik_node::base::tasks::Task;
use chronik_partition::{AppendError, DeleteError, LivePartition, ShareError};

/// How often partitions without their records are looked for.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long to wait after a failure.
const PAUSE: Duration = Duration::from_secs(10);
/// How long a promotion without the archive still tries to read the last records from it.
pub const LAST_RECORDS_WITHIN: Duration = Duration::from_secs(20);
/// How many partitions are restored at the same time. Each holds one object.
const AT_ONCE: usize = 3;
/// The size from which on batches make an entry of the log.
const ENTRY_BYTES: usize = 1 << 20;
/// The same in offsets, which an entry counts in 32 bits. A linked topic can have gaps of any size.
const ENTRY_OFFSETS: i64 = 1 << 30;
/// The most entries of a partition that are in flight.
const RUN_ENTRIES: usize = 16;
/// How long complete partitions wait for others. Each command that finishes partitions copies their topics on every node.
const FINISH_INTERVAL: Duration = Duration::from_millis(500);
/// The most partitions that one command finishes.
const MAX_FINISHED: usize = 10_000;
/// How long the metadata may take to note that a partition is complete.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Why a partition did not get its records now.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The object store has failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The records cannot be appended.
    #[error(transparent)]
    Append(#[from] AppendError),
    /// The log start cannot be moved.
    #[error(transparent)]
    Begin(#[from] DeleteError),
    /// The state of its share groups cannot be stored.
    #[error("its share groups cannot be stored: {0}")]
    Share(#[from] ShareError),
    /// The log has other records at this offset.
    #[error("its log has different records at offset {0}")]
    Taken(i64),
    /// The archive has lost this many records.
    #[error("{0} archived records are no longer in the archive")]
    Gone(i64),
    /// The archived records at this offset are corrupt.
    #[error("the records at offset {0} are corrupt in the archive")]
    Corrupt(i64),
    /// The archive lacks offsets, and that has not been accepted.
    #[error("the archive has a gap: {0}")]
    Gap(Gap),
    /// The source has undeleted the records from this offset on.
    #[error(
        "the records from offset {0} on were undeleted in the other cluster, and are gone here; delete the topic here to copy it again"
    )]
    Undeleted(i64),
    /// The source has compacted the records from this offset on.
    #[error(
        "the records from offset {0} on were compacted before they were copied here; delete the topic here to copy it again"
    )]
    Compacted(i64),
    /// The transaction that ends at this offset is incomplete in the archive.
    #[error(
        "the transaction that ends at offset {0} is not completely archived; see backup status in the other cluster"
    )]
    Withheld(i64),
    /// The topic is more open here than in the followed cluster, and that has not been accepted.
    #[error("copying has stopped, because the topic is protected at its source but open here")]
    Exposed,
    /// The restore has ended meanwhile.
    #[error("the partition no longer follows the archive")]
    Over,
    /// The disk has too little free space.
    #[error("{0}")]
    DiskSpaceLevel(String),
    /// A change of the metadata has failed.
    #[error("the metadata: {0}")]
    Metadata(String),
}

/// A partition led here that gets records from an archive.
pub struct LedPartition {
    /// This node's replica.
    pub partition: Arc<LivePartition>,
    /// The term in which this node leads it. In another one, another leader may have continued.
    pub term: u64,
    /// Such as `orders-3`.
    pub name: String,
    /// Where its records come from.
    pub from: Restoring,
    /// Whether the cluster was a standby when `from` was read. Its promotion changes `from`.
    pub is_standby: bool,
}

impl LedPartition {
    /// Whether it keeps following another one.
    fn keeps_following(&self) -> bool {
        self.from.follows && self.is_standby
    }

    /// Whether it has followed another one and must now stop following.
    fn is_promoted(&self) -> bool {
        self.from.follows && !self.is_standby
    }
}

/// Restores the partitions that this node leads, and lets those of a standby follow. No other task does either, so no
/// record is appended twice.
pub(crate) async fn run(archive: Arc<Archive>, task: Task) {
    let (mut followed, mut silent) = (Followed::default(), None);
    let mut backoff = Backoff::fixed(PAUSE);
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let mut wanted = archive.led_from_archive(|from, end, follows| !follows || end < from.end);
        wanted.retain(|one| one.is_promoted() || !(one.from.is_exposed || archive.stops.is_waiting(one)));
        let is_done = task.record(task.long_pass(archive.restore_all_records(wanted, &mut silent)).await);
        if !is_done && silent.is_none() {
            backoff.pause().await;
        }
        task.long_pass(archive.follow_records(&mut followed)).await;
    }
}

impl Archive {
    /// The partitions led here that get records from an archive and that are `wanted`: by what they get,
    /// where they end, and whether they are to continue following.
    pub fn led_from_archive(&self, wanted: impl Fn(&Restoring, i64, bool) -> bool) -> Vec<LedPartition> {
        let image = self.context.metadata.image();
        let led = |partition: Arc<LivePartition>| {
            let (topic, index, assigned) = image.partition(partition.id())?;
            let (from, term) = (assigned.restoring.clone()?, partition.ready_term()?);
            let follows = from.follows && image.following().is_some();
            let name = format!("{}-{index}", topic.name);
            wanted(&from, partition.bounds().1, follows).then_some(LedPartition {
                partition,
                term,
                name,
                from,
                is_standby: image.following().is_some(),
            })
        };
        image.restores().filter_map(|group| self.context.partitions.get(group)).filter_map(led).collect()
    }

    /// Fails unless all of them have their records now. `silent` is since when the store has not answered.
    /// After a while, the partitions of a promotion without the archive continue with what they have.
    pub async fn restore_all_records(
        &self,
        wanted: Vec<LedPartition>,
        silent: &mut Option<Instant>,
    ) -> anyhow::Result<()> {
        let mut by_cluster: BTreeMap<String, Vec<LedPartition>> = BTreeMap::new();
        for one in wanted {
            by_cluster.entry(one.from.cluster.clone()).or_default().push(one);
        }
        let mut errors = Vec::new();
        for (cluster, wanted) in by_cluster {
            let topics = wanted.iter().map(|one| one.from.topic).chain([SHARE_GROUP_STATE_ID]).collect();
            let read = async {
                let search = Search::begin(self.store().await?, &cluster, &topics, None).await?;
                let shares = read_by_time(&search, wanted.iter().map(|one| &one.from).collect()).await?;
                Ok::<_, StoreError>((search, shares))
            };
            let (search, shares) = match read.await {
                Ok(read) => read,
                Err(e) => {
                    warn!(cluster, "cannot restore partitions; retrying: {e}");
                    errors.push(format!("cannot read the archive of cluster {cluster}: {e}"));
                    if silent.get_or_insert_with(Instant::now).elapsed() >= LAST_RECORDS_WITHIN {
                        let is_accepted =
                            |one: &LedPartition| one.from.accepted_below == i64::MAX || !self.stops_at_gaps();
                        for one in wanted.iter().filter(|one| one.is_promoted() && is_accepted(one)) {
                            self.go_on_without(one).await;
                        }
                    }
                    continue;
                }
            };
            *silent = None;
            self.raise_leader_epochs(&search, &wanted).await;
            // A promotion may count on records that were archived after this search.
            let groups: BTreeSet<_> = wanted.iter().map(|one| (one.partition.id(), one.is_standby)).collect();
            let mut wanted = self.led_from_archive(|_, _, _| true);
            wanted.retain(|one| groups.contains(&(one.partition.id(), one.is_standby)));
            let (complete, has_ended) = (Mutex::new(Vec::new()), Notify::new());
            let restore_records = async |one: LedPartition| {
                let result = self.restore_records(&search, &shares, &one).await;
                let is_new_gap = self.stops.record(&one, &result);
                match result {
                    Ok(()) => {
                        info!(partition = one.name, end = one.partition.bounds().1, "restored");
                        if !one.keeps_following() {
                            complete.lock().push(one);
                        }
                        None
                    }
                    // Health reports it, and the other partitions need no pause.
                    Err(RestoreError::Gap(gap)) => {
                        if is_new_gap {
                            warn!(partition = one.name, "the restore has stopped: {gap}");
                        }
                        None
                    }
                    Err(e) => {
                        warn!(partition = one.name, "cannot restore the partition; retrying: {e}");
                        // What is beyond that can never be appended.
                        let is_own = one.from.topic == one.partition.topic();
                        if matches!(e, RestoreError::Taken(_)) && (is_own || one.is_promoted()) {
                            self.go_on_without(&one).await;
                        }
                        Some(format!("cannot restore {}: {e}", one.name))
                    }
                }
            };
            let copying = async {
                let done = futures::stream::iter(wanted).map(restore_records).buffer_unordered(AT_ONCE);
                let errors: Vec<_> = done.filter_map(std::future::ready).collect().await;
                has_ended.notify_one();
                errors
            };
            let (of_copying, of_finishing) =
                join(copying, self.finish_in_batches(&complete, &has_ended)).await;
            errors.extend(of_copying.into_iter().chain(of_finishing));
        }
        errors.into_iter().min().map_or(Ok(()), |error| Err(anyhow!(error)))
    }

    async fn restore_records(
        &self,
        search: &Search,
        shares: &SharesByTime,
        one: &LedPartition,
    ) -> Result<(), RestoreError> {
        let LedPartition { partition, from, .. } = one;
        let mut log = search.log(from.topic, from.partition, Copies::Only(from.copy_ms)).await?;
        let at = partition.bounds().1.max(from.start);
        // After a promotion, an erased record that stays is better than a gap in the live ones.
        if one.is_promoted()
            && log.reaches(at) < search.noted(from.topic, from.partition)
            && let Some(compacted) = compacted_log(search, one).await?
        {
            warn!(
                partition = one.name,
                at,
                "the partition's next records come from a compacted copy, so earlier ones may lack their tombstones"
            );
            log = compacted;
        }
        let skips_below = if one.is_promoted() {
            i64::MAX
        } else if from.follows {
            // The primary may have deleted records since.
            from.accepted_below.max(log.began(&search.store, at).await?)
        } else if from.topic != partition.topic() && self.stops_at_gaps() {
            from.accepted_below
        } else {
            // The command has read the records, and its gaps are accepted. Objects that have vanished since are not.
            let gone = if at < from.end { log.lacks(&(at..from.end)) - from.missing } else { 0 };
            if gone > 0 {
                return Err(RestoreError::Gone(gone));
            }
            i64::MAX
        };
        let last = log.end().filter(|_| one.is_promoted()).map(|end| end.min(from.max_end.unwrap_or(end)));
        let end = last.map_or(from.end, |last| last.max(from.end));
        // Only a promotion without the archive leaves a partition exposed, and it names the topic.
        if !(from.is_exposed && one.is_promoted()) {
            self.copy(&search.store, &log, one, at..end, skips_below, CommitRule::Abort(&from.aborted))
                .await?;
        }
        // An earlier leader may have finished the partition meanwhile.
        self.context.metadata.image().restoring(partition.id()).ok_or(RestoreError::Over)?;
        Self::complete(one).await?;
        if from.follows
            && let Some(start) = search.bounds(from.topic, from.partition).current_start()
        {
            match follow_start(one, start.offset, start.kept).await {
                Err(error @ RestoreError::Undeleted(_)) => warn!(partition = one.name, "{error}"),
                other => other?,
            }
        }
        self.import_shares(shares.get(&from.at_ms).ok_or(RestoreError::Over)?, partition, from).await?;
        self.seal(one).await
    }

    /// Finishes the partitions that become `complete`, until the copying `has_ended`. Returns the errors.
    async fn finish_in_batches(
        &self,
        complete: &Mutex<Vec<LedPartition>>,
        has_ended: &Notify,
    ) -> Vec<String> {
        let (mut errors, mut is_last) = (Vec::new(), false);
        while !is_last {
            is_last = timeout(FINISH_INTERVAL, has_ended.notified()).await.is_ok();
            let mut waiting = std::mem::take(&mut *complete.lock());
            let size =
                if self.context.metadata.image().level() >= SAFEGUARD_LEVEL { MAX_FINISHED } else { 1 };
            while !waiting.is_empty() {
                let mut batch = waiting.split_off(waiting.len().saturating_sub(size));
                // The leader of a later term seals and finishes the partition itself.
                batch.retain(|one| one.partition.ready_term() == Some(one.term));
                let Some(first) = batch.first() else { continue };
                if let Err(e) = self.finish(&batch).await {
                    warn!(partition = first.name, "cannot restore the partition; retrying: {e}");
                    errors.extend(is_last.then(|| format!("cannot restore {}: {e}", first.name)));
                    complete.lock().extend(waiting.into_iter().chain(batch));
                    break;
                }
            }
        }
        errors
    }

    /// Appends the records with these offsets, as far as the archive has them. Returns where the log ends
    /// then. It stops before a gap, unless it `skips_below` the end of that gap.
    pub async fn copy(
        &self,
        store: &Store,
        log: &ArchivedLog,
        led @ LedPartition { partition, term, .. }: &LedPartition,
        Range { start: mut at, end }: Range<i64>,
        skips_below: i64,
        commits: CommitRule<'_>,
    ) -> Result<i64, RestoreError> {
        let skip = |gap: Option<Gap>| match gap {
            Some(gap) if gap.offsets.end > skips_below => Err(RestoreError::Gap(gap)),
            gap => Ok(gap),
        };
        while at < end {
            skip(Gap::missing(at..log.next(at).map_or(end, |next| next.min(end))))?;
            let Some(mut found) = log.read(store, at).await? else { break };
            // An earlier proposal to stop following may only now have been committed.
            let image = self.context.metadata.image();
            if image.restoring(partition.id()).ok_or(RestoreError::Over)?.is_exposed {
                return Err(RestoreError::Exposed);
            }
            self.context.check_disk_space(partition.id()).map_err(RestoreError::DiskSpaceLevel)?;
            found.offsets.end = found.offsets.end.min(end).max(found.offsets.start);
            if let Some(gap) = skip(Gap::corrupt(&found))? {
                self.report_skipped(led, &gap, &found.name);
            }
            let (mut run, is_linked) = (Run::default(), image.is_linked(partition.id()));
            let (start, first) = partition.bounds();
            for (header, batch) in found.batches().into_iter().filter(|(header, _)| header.base_offset < end)
            {
                // An empty batch of a compacted copy may begin within the log.
                if header.count == 0 && header.base_offset < first {
                    partition
                        .skip_to(*term, header.base_offset + header.offsets().map_or(0, i64::from))
                        .await?;
                    continue;
                }
                // An empty log may have advanced to a log start within this batch, before the batch was archived.
                let (header, batch) = if start == first && header.base_offset < first {
                    rest_of(header, batch, first).map_err(|_| RestoreError::Corrupt(header.base_offset))?
                } else {
                    (header, batch)
                };
                let Some(batch) = commits.apply(&header, batch) else {
                    run.append_to(partition, *term, is_linked).await?;
                    return Err(RestoreError::Withheld(header.base_offset));
                };
                if run.is_full() || run.end != header.base_offset {
                    std::mem::take(&mut run).append_to(partition, *term, is_linked).await?;
                    (run.first, run.end) = (header.base_offset, header.base_offset);
                }
                run.push(batch, header.offsets().map_or(0, i64::from));
            }
            run.append_to(partition, *term, is_linked).await?;
            at = found.offsets.end;
        }
        Ok(partition.bounds().1)
    }

    /// Logs and records the offsets that a corrupt object cannot provide, before the log advances beyond them.
    fn report_skipped(&self, LedPartition { partition, name, .. }: &LedPartition, gap: &Gap, object: &str) {
        let image = self.context.metadata.image();
        let Some((topic, index, _)) = image.partition(partition.id()) else { return };
        let (first, last) = (gap.offsets.start, gap.offsets.end - 1);
        let message = format!(
            "{name}: the restore skipped {} between {first} and {last}, because {object} is corrupt in the archive",
            count(gap.lost.unsigned_abs(), "offset")
        );
        warn!("{message}");
        let partitions = [(topic.name.clone(), index.to_string())].into();
        let event = self.recorder.event(Object::Other(name.clone()), message);
        self.recorder.record(Entry::Event(Event { partitions, ..event }));
    }

    /// Lets a partition of a promoted cluster continue with what it has: the archive may be lost.
    async fn go_on_without(&self, one: &LedPartition) {
        let (end, lacks) = (one.partition.bounds().1, (one.from.end - one.partition.bounds().1).max(0));
        match async {
            Self::complete(one).await?;
            self.seal(one).await?;
            if one.keeps_following() { Ok(()) } else { self.finish(std::slice::from_ref(one)).await }
        }
        .await
        {
            Ok(()) => warn!(
                partition = one.name,
                end, lacks, "the partition continues without its last records from the archive"
            ),
            Err(e) => warn!(partition = one.name, "the partition cannot accept writes yet: {e}"),
        }
    }

    /// Gives a partition that has its records the planned start and end.
    async fn complete(LedPartition { partition, term, from, .. }: &LedPartition) -> Result<(), RestoreError> {
        // What the archive lacks at the end takes up its offsets too: those that groups have committed stay right.
        partition.skip_to(*term, from.end).await?;
        if from.start > 0 {
            partition.propose_log_start(from.start).await?;
        }
        Ok(())
    }

    /// Prepares a complete partition for writes, or for its link, unless the cluster is a standby.
    pub async fn seal(
        &self,
        one @ LedPartition { partition, term, from, .. }: &LedPartition,
    ) -> Result<(), RestoreError> {
        if one.keeps_following() {
            return Ok(());
        }
        let (image, (start, end)) = (self.context.metadata.image(), partition.bounds());
        if image.is_linked(partition.id()) {
            // Open transactions stay open: their markers come from the source.
            if start < end {
                let fault =
                    |kind, offset| (partition.topic(), Fault { partition: partition.index(), kind, offset });
                let mut faults = vec![fault(FaultKind::Restored, end)];
                // The source's next marker may be that of a later transaction, and no offset is free for an abort.
                if let Some(first) = partition.undecided().iter().map(|open| open.first).min() {
                    faults.push(fault(FaultKind::Undecided, first));
                }
                self.propose_for_restore(LinkChange::AddFaults(faults).into()).await?;
            }
        } else if from.topic != partition.topic() {
            let is_read_only = || self.context.metadata.image().is_copy(partition.id());
            partition.seal(*term, is_read_only).await?;
        } else {
            partition.abort_undecided(*term).await?;
        }
        Ok(())
    }

    /// Lets sealed partitions accept writes, or their links continue.
    async fn finish(&self, sealed: &[LedPartition]) -> Result<(), RestoreError> {
        let command = match sealed {
            [one] => Command::FinishRestore { group: one.partition.id() },
            all => Command::FinishRestores { groups: all.iter().map(|one| one.partition.id()).collect() },
        };
        self.propose_for_restore(command).await
    }

    async fn propose_for_restore(&self, command: Command) -> Result<(), RestoreError> {
        let proposed = self.context.metadata.propose(command, TIMEOUT).await;
        proposed.map(drop).map_err(|e| RestoreError::Metadata(e.to_string()))
    }
}

/// The part of a batch from the offset `first` on, or all of it if it lacks that offset.
fn rest_of(header: BatchHeader, batch: Bytes, first: i64) -> Result<(BatchHeader, Bytes), BatchError> {
    Ok(match trim_start(&batch, first)? {
        Some(rest) => (BatchHeader::parse(&rest)?, rest),
        None => (header, batch),
    })
}

/// Successive batches whose entries are proposed together.
#[derive(Default)]
struct Run {
    entries: Vec<Vec<Bytes>>,
    /// The size of the last entry.
    bytes: usize,
    first: i64,
    end: i64,
}

impl Run {
    fn is_full(&self) -> bool {
        (self.entries.len() >= RUN_ENTRIES && self.bytes >= ENTRY_BYTES)
            || self.end - self.first >= ENTRY_OFFSETS
    }

    fn push(&mut self, batch: Bytes, offsets: i64) {
        self.end += offsets;
        if let Some(last) = self.entries.last_mut().filter(|_| self.bytes < ENTRY_BYTES) {
            self.bytes += batch.len();
            last.push(batch);
        } else {
            self.bytes = batch.len();
            self.entries.push(vec![batch]);
        }
    }

    async fn append_to(
        mut self,
        partition: &Arc<LivePartition>,
        term: u64,
        is_linked: bool,
    ) -> Result<(), RestoreError> {
        // A link takes the leader epoch of the log's last batch for the source's, which the archive lacks.
        for last in self.entries.iter_mut().filter_map(|batches| batches.last_mut()).filter(|_| is_linked) {
            if let Ok(prefix) =
                BatchHeader::parse(last).and_then(|it| patched_prefix(last, it.base_offset, -1))
            {
                *last = [&prefix[..], &last[prefix.len()..]].concat().into();
            }
        }
        if self.entries.is_empty() || partition.restore(term, self.first, self.entries).await? == self.end {
            Ok(())
        } else {
            Err(RestoreError::Taken(self.first))
        }
    }
}
