//! Compares a partition with its source, at the partition's leader. It covers the offsets that the source's log has when
//! the [run](super::runs) begins. A new leader begins again.
//!
//! Must never: report offsets as compared that were not read on both sides.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail};
use chronik_admin_types::ErrorCode::{NotLinked, VerificationFailed};
use chronik_admin_types::v1::{LinkVerification, VerifyLinkRequest};
use chronik_cluster::calls::{PeerError, Timeouts};
use chronik_cluster::now_ms;
use chronik_link::checksums::{Page, page};
use chronik_link::comparison::{Comparison, Side};
use chronik_link::source::{Bounds, FetchOptions, Place, Position, Source, Which};
use chronik_log::batch::PREFIX_LEN;
use chronik_log::{BatchError, batches};
use chronik_metadata::link::{Link, LinkChange};
use chronik_metadata::{MetadataImage, Topic, compaction};
use chronik_partition::{Isolation, LivePartition};
use chronik_raft::GroupId;
use chronik_util::blocking;
use chronik_util::retry::Backoff;
use tokio::time::{Instant, sleep_until};
use uuid::Uuid;

use super::runs::{Gauge, Polled, Runs};
use super::status::{LinkCall, LinkReply};
use super::survey::{CHECK_INTERVAL, ELECTED_WITHIN};
use super::{Links, Remote};
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ServiceError, conflict, partition_named, topic_named, unavailable};

const TIMEOUTS: Timeouts = Timeouts { response: Duration::from_secs(25), retry: ELECTED_WITHIN };
/// How long a running link gets to copy the newest records, plus the time of some requests.
const COPIED_WITHIN: Duration = Duration::from_secs(2);
const COPIED_WITHIN_REQUESTS: u32 = 4;
/// For how long a quota of the source may reject all fetches of a page.
const MAX_THROTTLED: Duration = Duration::from_mins(5);
/// For how long an attempt waits for records from the source's remote storage.
const MAX_REMOTE_READ: Duration = Duration::from_secs(20);
const PAGE_BYTES: usize = 1 << 20;
/// How long the source may take to find records, which may be in its remote storage.
const WAIT: Duration = Duration::from_secs(1);
/// How often a read is tried, and the pause between the attempts.
const ATTEMPTS: u32 = 4;
const RETRY_AFTER: Duration = Duration::from_millis(500);

/// The comparisons in progress.
pub(super) type Verifications = Runs<GroupId, LinkVerification, Result<LinkVerification, PeerError>>;

/// The comparison of one partition.
struct Run {
    partition: Arc<LivePartition>,
    remote: Arc<Remote>,
    place: Place,
    comparison: Comparison,
    /// The end of the compared offsets, and the source's high watermark at the beginning.
    end: i64,
    source_end: i64,
    /// The source's log end at the beginning.
    goal: i64,
    /// For each side: how far it is searched for later records of a key, once that has begun.
    limits: [Option<i64>; 2],
    /// When the link's rate allows the next fetch.
    not_before: Instant,
}

/// The link of a topic, the topic's id at the source and, if it is promoted, the offsets up to which it was copied.
pub(super) fn origin<'i>(
    image: &'i MetadataImage,
    topic: &Topic,
) -> Option<(&'i Link, Uuid, Option<&'i [i64]>)> {
    let promoted = image.links().find_map(|link| {
        let promoted = link.promoted.get(&topic.name).filter(|promoted| promoted.id == topic.id)?;
        Some((&**link, promoted.source_id, Some(&promoted.ends[..])))
    });
    promoted.or_else(|| {
        let linked = image.linked(&topic.id)?;
        Some((&**image.link(&linked.link)?, linked.source_id, None))
    })
}

async fn locate(source: &Source, topic: &str, id: Uuid, partition: i32) -> anyhow::Result<Place> {
    let topology = source.topology(Some(&[topic])).await?;
    Ok(topology.place(topic, id, partition)?)
}

async fn look_up(source: &Source, place: &Place, which: Which) -> anyhow::Result<i64> {
    let found = source.offsets(std::slice::from_ref(place), which).await.pop();
    Ok(found.context("the source's response lacks the partition")??)
}

async fn bounds(source: &Source, place: &Place) -> anyhow::Result<Bounds> {
    let found = source.bounds(std::slice::from_ref(place)).await.pop();
    Ok(found.context("the source's response lacks the partition")??)
}

async fn hashed(
    side: &str,
    work: impl FnOnce() -> Result<Page, BatchError> + Send + 'static,
) -> anyhow::Result<Page> {
    let page = blocking::run(work).await.context("the node is stopping")?;
    page.map_err(|error| anyhow!("a batch {side} cannot be read: {error}"))
}

impl Links {
    /// Has the leader of a linked partition compare it with its source.
    pub async fn verify(
        self: Arc<Self>,
        topic: &str,
        request: VerifyLinkRequest,
        caller: &Caller,
    ) -> Result<LinkVerification, ServiceError> {
        let (image, VerifyLinkRequest { partition, run }) = (self.context.metadata.image(), request);
        let group = partition_named(&image, topic, partition, caller)?.group;
        if origin(&image, topic_named(&image, topic, caller)?).is_none() {
            let message = format!("topic '{topic}' has no link, so there is no source to compare it with");
            return Err(conflict(NotLinked, message, "see chronikctl link list"));
        }
        let cause = match self.context.caller.call_leader(group, LinkCall::Verify(group, run), TIMEOUTS).await
        {
            Ok(LinkReply::Verified(Ok(result))) => return Ok(result),
            Ok(LinkReply::Verified(Err(error))) => error.to_string(),
            Ok(LinkReply::Report(..)) => "its leader returns an invalid response".to_owned(),
            Err(error) => error.to_string(),
        };
        let message = format!("{topic}-{partition} cannot be compared: {cause}");
        Err(unavailable(VerificationFailed, message, "see chronikctl health, and try again"))
    }

    pub(super) async fn verify_here(
        self: Arc<Self>,
        group: GroupId,
        id: Option<String>,
    ) -> Result<LinkVerification, PeerError> {
        let (id, links, image) = (self.run_id(id.as_deref()), self.clone(), self.context.metadata.image());
        let (topic, partition, _) = image.partition(group).ok_or("its topic was deleted")?;
        let begin = |gauge| async move { links.compare_records(group, &gauge).await };
        let result = match self.verifications.poll(id, group, begin).await.map_err(PeerError::other)? {
            Polled::Running(so_far) => so_far,
            Polled::Done(Err(_)) if !self.context.leads(group) => return Err(PeerError::NotLeader),
            Polled::Done(result) => result?,
        };
        Ok(LinkVerification { topic: topic.name.clone(), partition, run: id.simple().to_string(), ..result })
    }

    async fn compare_records(
        &self,
        group: GroupId,
        gauge: &Gauge<LinkVerification>,
    ) -> Result<LinkVerification, PeerError> {
        let (mut run, mut failures) = (self.begin_run(group).await?, 0);
        while let Some((side, offset)) = run.comparison.next_read() {
            *gauge.lock() = run.result();
            match run.read(side, offset, failures + 1 == ATTEMPTS).await {
                Ok(()) => failures = 0,
                Err(error) if failures + 1 == ATTEMPTS => return Err(error.into()),
                Err(_) => {
                    failures += 1;
                    run.recover(offset).await;
                }
            }
        }
        let result = run.result();
        if result.differing_records + result.unchecked_records == 0 {
            let linked = self.context.metadata.image().linked(&run.partition.topic()).cloned();
            if linked
                .is_some_and(|it| it.faults_of(run.place.partition).any(|it| it.kind.needs_verification()))
            {
                self.propose(LinkChange::Verified(group, run.end)).await.map_err(PeerError::other)?;
            }
        }
        Ok(result)
    }

    async fn begin_run(&self, group: GroupId) -> Result<Run, PeerError> {
        let image = self.context.metadata.image();
        let partition = self.context.partitions.ready_leader(group);
        let ((topic, index, _), partition) =
            image.partition(group).zip(partition).ok_or(PeerError::NotLeader)?;
        let (link, source_id, ends) = origin(&image, topic).ok_or("its link was deleted")?;
        let remote = self.remote(link)?;
        let copied = ends.map_or(i64::MAX, |ends| ends.get(index as usize).copied().unwrap_or(0));
        let place = locate(&remote.source, &topic.name, source_id, index).await?;
        let began = Instant::now();
        let mut theirs = bounds(&remote.source, &place).await?;
        let (goal, deadline) =
            (theirs.log_end, began + COPIED_WITHIN + began.elapsed() * COPIED_WITHIN_REQUESTS);
        let mut backoff = Backoff::fixed(CHECK_INTERVAL);
        while ends.is_none()
            && !link.is_paused
            && partition.last_stable_offset() < goal
            && backoff.pause_before(deadline).await
        {}
        let copied = copied.min(partition.last_stable_offset());
        if theirs.last_stable_offset.min(theirs.high_watermark) < copied {
            theirs = bounds(&remote.source, &place).await?;
        }
        let start = theirs.log_start.max(partition.bounds().0);
        let (stable, source_end) = (theirs.last_stable_offset, theirs.high_watermark);
        // What the copy has beyond the source's end is a difference.
        let end = if theirs.log_end < copied { copied } else { copied.min(stable) }.max(start);
        let compaction = compaction(topic, &self.context.topic_defaults());
        let expired_ms = compaction.map(|compaction| now_ms().saturating_sub(compaction.tombstones_ms));
        let (comparison, not_before) = (Comparison::new(start..end, expired_ms), Instant::now());
        Ok(Run { partition, remote, place, comparison, end, source_end, limits: [None; 2], not_before, goal })
    }
}

impl Run {
    fn result(&mut self) -> LinkVerification {
        let result = self.comparison.result();
        LinkVerification { not_yet_copied: (self.goal - self.end.max(result.to_offset)).max(0), ..result }
    }

    async fn read(&mut self, side: Side, offset: i64, is_last_attempt: bool) -> anyhow::Result<()> {
        let is_beyond = offset >= self.end || (side == Side::Source && offset >= self.source_end);
        if is_beyond && self.limits[side as usize].is_none() {
            self.limits[side as usize] = Some(match side {
                Side::Here => self.partition.last_stable_offset(),
                Side::Source => look_up(&self.remote.source, &self.place, Which::Stable).await?,
            });
        }
        if self.limits[side as usize].is_some_and(|limit| offset >= limit) {
            self.comparison.exhaust(side);
            return Ok(());
        }
        let page = match side {
            Side::Here => self.read_here(offset).await?,
            Side::Source => self.read_source(offset, is_last_attempt).await?,
        };
        if page.end <= offset {
            bail!("no records are returned at offset {offset}");
        }
        self.comparison.add(side, page);
        Ok(())
    }

    async fn read_here(&self, offset: i64) -> anyhow::Result<Page> {
        let read = self.partition.read_records(offset, PAGE_BYTES, true, Isolation::ReadCommitted).await;
        let slice = read?;
        let work = move || {
            let batches = slice.batches().map(|batch| batch.map(|batch| (batch.header, batch.rest())));
            let aborted = slice.aborted.iter().map(|aborted| (aborted.first, aborted.producer_id)).collect();
            page(offset, batches.collect::<Result<Vec<_>, BatchError>>()?.into_iter(), aborted)
        };
        hashed("here", work).await
    }

    async fn read_source(&mut self, offset: i64, is_last_attempt: bool) -> anyhow::Result<Page> {
        sleep_until(self.not_before).await;
        let (sent, max_bytes) = (Instant::now(), self.remote.throttle.lock().limit(PAGE_BYTES));
        let requested = [(self.place.clone(), Position { offset, last_epoch: -1, max_bytes })];
        let options = FetchOptions { max_bytes, wait: WAIT, read_committed: true };
        let mut backoff = Backoff::fixed(CHECK_INTERVAL);
        let fetched = loop {
            let response = self.remote.source.fetch(self.place.leader.broker, &requested, options).await;
            match response.and_then(|mut all| all.pop().flatten().transpose())? {
                Some(fetched) if !fetched.records.is_empty() => break fetched,
                Some(empty) => {
                    if offset >= look_up(&self.remote.source, &self.place, Which::LocalStart).await? {
                        break empty;
                    }
                    // A slow remote read looks the same as offsets without records.
                    if sent.elapsed() >= MAX_REMOTE_READ {
                        bail!("the source's remote storage does not return offset {offset}");
                    }
                    backoff.pause().await;
                }
                None if sent.elapsed() < MAX_THROTTLED => backoff.pause().await,
                None => bail!("a quota of the source rejects the link's fetches"),
            }
        };
        self.not_before = self.remote.throttle.lock().count(fetched.records.len(), sent);
        if fetched.records.is_empty() && is_last_attempt {
            // Compaction has removed the last batches of the log.
            return Ok(Page { end: fetched.last_stable_offset, ..Page::default() });
        }
        let work = move || {
            let records = &fetched.records;
            let batches = batches(records)
                .flatten()
                .map(|(header, at)| (header, &records[at.start + PREFIX_LEN..at.end]));
            page(offset, batches, fetched.aborted)
        };
        hashed("of the source", work).await
    }

    /// After a failed read: retention may have passed the offset on either side, or the source has another leader.
    async fn recover(&mut self, offset: i64) {
        let (source, Place { topic, id, partition, .. }) = (&self.remote.source, self.place.clone());
        if let Ok(place) = locate(source, &topic, id, partition).await {
            self.place = place;
        }
        let start =
            look_up(source, &self.place, Which::Start).await.unwrap_or(0).max(self.partition.bounds().0);
        if start > offset {
            self.comparison.skip_to(start);
        } else {
            Backoff::fixed(RETRY_AFTER).pause().await;
        }
    }
}
