//! Finds the partitions of a link that this node leads, opens their cursors, and runs a [fetcher](super::fetcher) for each
//! broker of the source that leads some.
//!
//! Must never: copy in a term before this node knows all metadata that was committed when the term began. An earlier leader
//! may have sealed the partition.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, bail};
use chronik_cluster::now_ms;
use chronik_link::cursor::Cursor;
use chronik_link::entries::Rejected;
use chronik_link::epochs;
use chronik_link::progress::Progress;
use chronik_link::settings::Cleanup;
use chronik_link::source::{Place, SourceError, Unplaced, Which};
use chronik_log::BatchHeader;
use chronik_metadata::is_tiered;
use chronik_metadata::link::{Fault, FaultKind, Link, LinkChange};
use chronik_partition::LivePartition;
use chronik_raft::GroupId;
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, warn};
use uuid::Uuid;

use super::{Links, Remote, fetcher};
use chronik_node::base::errors::TIMEOUT;
use chronik_node::base::tasks::Task;

/// How often leaderships are looked at.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// How long a partition waits after an error.
const RETRY_AFTER: Duration = Duration::from_millis(400);
/// How many cursors are opened at the same time. Each may need an election, or a read from the archive.
const OPENED_AT_ONCE: usize = 64;
/// How long the other partitions wait while a last batch is read from the archive. The download continues.
const DOWNLOAD_WAIT: Duration = Duration::from_millis(500);
/// The most bytes of tiered partitions that wait for their upload on a node, and the least for each partition.
/// The second is enough for a remote segment.
const MAX_UNARCHIVED: u64 = 256 << 20;
const MIN_UNARCHIVED: u64 = 16 << 20;

/// Copies the partitions of one link that this node leads.
pub(super) struct Copier {
    pub(super) links: Arc<Links>,
    pub(super) link: Arc<Link>,
    pub(super) remote: Arc<Remote>,
    pub(super) state: Mutex<State>,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) slots: BTreeMap<GroupId, Slot>,
    /// Numbers the cursors, and the turns in which partitions were served.
    pub(super) counter: u64,
    /// How many brokers of the source are fetched from.
    pub(super) brokers: usize,
    /// Faults that are certain, and not in the metadata yet.
    faults: Vec<(Uuid, Fault)>,
}

/// A partition that is copied.
pub(super) struct Slot {
    pub(super) led: Arc<Led>,
    pub(super) cleanup: Cleanup,
    /// `None` at first, and after an error.
    pub(super) open: Option<Open>,
    /// Whether it is left out of fetches until more of it is archived.
    pub(super) awaits_upload: bool,
    retry_at: Instant,
}

/// A partition in one term of its leader.
pub(super) struct Led {
    pub(super) partition: Arc<LivePartition>,
    pub(super) term: u64,
    pub(super) topic: String,
    source_id: Uuid,
    /// When the copying of its topic began, in ms since the epoch.
    pub(super) since_ms: i64,
    /// The last result of [`Led::last_copied`].
    last: Mutex<Option<(i64, Option<BatchHeader>)>>,
}

impl Led {
    /// The leader epoch to raise the partition to, if that is needed and possible now. Copying does not wait
    /// for a replica that prevents it.
    fn epoch_to_raise(&self, source: &Place) -> Option<u64> {
        epochs::required(self.term, source.leader.epoch).filter(|_| self.partition.can_raise_leader_epoch())
    }

    /// See [`LivePartition::last_copied`]. A batch that is only in the archive is read once in a term.
    async fn last_copied(&self) -> anyhow::Result<(i64, Option<BatchHeader>)> {
        let end = self.partition.bounds().1;
        let read =
            if (self.partition.first_kept() + 1..=self.partition.local_log_start_offset()).contains(&end) {
                // If a copy is in flight, the log rejects what this cursor fetches, and it is opened again.
                if let Some(known) = self.last.lock().filter(|(known_end, _)| *known_end == end) {
                    return Ok(known);
                }
                let read = timeout(DOWNLOAD_WAIT, self.partition.last_copied()).await;
                read.map_err(|_| anyhow!("the last copied batch is being read from the object store"))?
            } else {
                self.partition.last_copied().await
            };
        Ok(*self.last.lock().insert(read?))
    }
}

/// A cursor, and where it is fetched.
pub(super) struct Open {
    /// Tells it from the partition's earlier cursors, whose responses may still arrive.
    pub(super) serial: u64,
    pub(super) cursor: Cursor,
    pub(super) place: Place,
    /// When it last got records, by [`State::counter`].
    pub(super) served: u64,
}

/// Copies the records of a link. A fetcher that has ended, also by a panic, is started again.
pub(super) async fn run(links: Arc<Links>, link: Arc<Link>, task: Task) {
    // The metadata leader reports this error.
    let Ok(remote) = links.remote(&link) else { return };
    let copier = Arc::new(Copier { links, link, remote, state: Mutex::default() });
    let mut fetchers: BTreeMap<i32, AbortOnDropHandle<()>> = BTreeMap::new();
    loop {
        task.pass(copier.update_slots()).await;
        copier.limit_unarchived();
        task.long_pass(copier.open_cursors()).await;
        fetchers.retain(|_, fetcher| !fetcher.is_finished());
        for broker in copier.source_brokers() {
            let start =
                || AbortOnDropHandle::new(tokio::spawn(fetcher::run(copier.clone(), broker, task.clone())));
            fetchers.entry(broker).or_insert_with(start);
        }
        task.pass(copier.record_faults()).await;
        task.succeed();
        sleep(CHECK_INTERVAL).await;
    }
}

impl Copier {
    /// The partitions that this node should copy, each with its term. Also sets this node's share of
    /// the rate.
    fn wanted(&self) -> BTreeMap<GroupId, (Arc<LivePartition>, u64, Cleanup)> {
        let context = &self.links.context;
        let (image, defaults) = (context.metadata.image(), context.topic_defaults());
        let (mut wanted, mut leaders) = (BTreeMap::new(), BTreeSet::from([context.id()]));
        for (topic, linked) in image.copied_by(self.link.id) {
            let cleanup = Cleanup::of(topic, &defaults);
            for (_, assigned) in (0..).zip(&topic.partitions).filter(|(index, _)| !linked.is_stopped(*index))
            {
                if self.link.options.rate.is_some() {
                    leaders.extend(context.leadership(assigned.group).map(|led| led.leader));
                }
                if assigned.restoring.is_none()
                    && let Some(partition) = context.partitions.get(assigned.group)
                    && let Some(term) = partition.ready_term()
                {
                    wanted.insert(assigned.group, (partition, term, cleanup));
                }
            }
        }
        self.remote.throttle.lock().rate = self.link.options.rate.map(|rate| rate / leaders.len() as u64);
        wanted
    }

    async fn update_slots(&self) {
        let mut new = self.wanted();
        self.state.lock().slots.retain(|group, slot| {
            let Some((_, _, cleanup)) = new.get(group).filter(|(_, term, _)| *term == slot.led.term) else {
                return false;
            };
            slot.cleanup = *cleanup;
            new.remove(group).is_some()
        });
        if new.is_empty() || self.links.context.metadata.catch_up(TIMEOUT).await.is_err() {
            return;
        }
        let image = self.links.context.metadata.image();
        for (group, (partition, term, cleanup)) in new {
            let Some((topic, linked)) =
                image.topic_by_id(&partition.topic()).zip(image.linked(&partition.topic()))
            else {
                continue;
            };
            let is_complete = image.partition(group).is_some_and(|(_, _, it)| it.restoring.is_none());
            if is_complete && linked.unsealed.is_none() && !linked.is_stopped(partition.index()) {
                let (topic, source_id, since_ms) = (topic.name.clone(), linked.source_id, linked.since_ms);
                let led =
                    Arc::new(Led { partition, term, topic, source_id, since_ms, last: Mutex::default() });
                self.links.track(group, term, Progress::restart);
                self.state.lock().slots.insert(
                    group,
                    Slot { led, cleanup, open: None, awaits_upload: false, retry_at: Instant::now() },
                );
            }
        }
    }

    /// Holds back tiered partitions whose upload lags, so that they do not fill the disks.
    fn limit_unarchived(&self) {
        let (context, mut state) = (&self.links.context, self.state.lock());
        let (image, mut tiered) = (context.metadata.image(), Vec::new());
        for slot in state.slots.values_mut() {
            slot.awaits_upload = false;
            if image.topic_by_id(&slot.led.partition.topic()).is_some_and(|topic| is_tiered(topic)) {
                tiered.push(slot);
            }
        }
        let limit = (MAX_UNARCHIVED / tiered.len().max(1) as u64).max(MIN_UNARCHIVED);
        for Slot { led, awaits_upload, .. } in tiered {
            let Led { partition, term, .. } = &**led;
            let archived = self.links.archive.may_delete(partition.id(), partition.bounds().1);
            *awaits_upload = partition.bytes_from(archived.max(partition.local_log_start_offset())) > limit;
            if *awaits_upload {
                let error = "copying waits for the upload to the object store; see chronikctl backup status";
                self.links
                    .track(partition.id(), *term, |progress| progress.fail(error.into(), Instant::now()));
            }
        }
    }

    async fn open_cursors(&self) {
        let is_due = |slot: &&Slot| match &slot.open {
            Some(open) => slot.led.epoch_to_raise(&open.place).is_some(),
            None => slot.retry_at <= Instant::now(),
        };
        let due: Vec<_> =
            self.state.lock().slots.values().filter(is_due).map(|slot| slot.led.clone()).collect();
        if due.is_empty() {
            return;
        }
        let names: BTreeSet<&str> = due.iter().map(|led| led.topic.as_str()).collect();
        let source = &self.remote.source;
        let topology = match source.topology(Some(&Vec::from_iter(names))).await {
            Ok(topology) => topology,
            Err(error) => return due.iter().for_each(|led| self.fail(led, &error)),
        };
        let (mut placed, mut places) = (Vec::new(), Vec::new());
        for led in &due {
            match topology.place(&led.topic, led.source_id, led.partition.index()) {
                Ok(place) => {
                    placed.push(led.clone());
                    places.push(place);
                }
                Err(Unplaced::Recreated) => self.suspect(led, FaultKind::Recreated, 0),
                Err(unplaced) => self.fail(led, unplaced),
            }
        }
        let starts = source.offsets(&places, Which::Start).await;
        let ends = source.offsets(&places, Which::End).await;
        let found: Vec<_> = placed.into_iter().zip(places).zip(starts.into_iter().zip(ends)).collect();
        stream::iter(found)
            .for_each_concurrent(OPENED_AT_ONCE, |((led, place), (start, end))| async move {
                if let Some(epoch) = led.epoch_to_raise(&place) {
                    // The new term gets a slot of its own.
                    led.partition.raise_leader_epoch(epoch).await;
                } else if let Err(error) = self.open_cursor(&led, place, start, end).await {
                    self.fail(&led, error);
                }
            })
            .await;
    }

    async fn open_cursor(
        &self,
        led: &Led,
        place: Place,
        start: Result<i64, SourceError>,
        end: Result<i64, SourceError>,
    ) -> anyhow::Result<()> {
        let source = start?..end?;
        let (end, last) = led.last_copied().await?;
        self.links.track(led.partition.id(), led.term, |progress| {
            progress.observe(source.end, Instant::now(), now_ms());
            progress.note_timestamp(last.map_or(-1, |last| last.max_timestamp), now_ms());
        });
        match Cursor::open(end, last, source) {
            Ok(cursor) if cursor.is_ahead_of(place.leader.epoch) => {
                bail!("the source's leader epoch is older than that of the copied records");
            }
            Ok(cursor) => {
                let mut state = self.state.lock();
                state.counter += 1;
                let serial = state.counter;
                if let Some(slot) = state.slots.get_mut(&led.partition.id()) {
                    slot.open = Some(Open { serial, cursor, place, served: 0 });
                }
            }
            Err(rejected) => self.reject(led, end, rejected),
        }
        Ok(())
    }

    fn source_brokers(&self) -> BTreeSet<i32> {
        let mut state = self.state.lock();
        let open = state.slots.values().filter_map(|slot| slot.open.as_ref());
        let brokers: BTreeSet<_> = open.map(|open| open.place.leader.broker).collect();
        state.brokers = brokers.len();
        brokers
    }

    /// Closes the partition's cursor. It is opened again after a pause.
    pub(super) fn fail(&self, led: &Led, error: impl Display) {
        let (group, error) = (led.partition.id(), error.to_string());
        if let Some(slot) = self.state.lock().slots.get_mut(&group).filter(|slot| slot.led.term == led.term) {
            (slot.open, slot.retry_at) = (None, Instant::now() + RETRY_AFTER);
        }
        if self.links.track(group, led.term, |progress| progress.fail(error.clone(), Instant::now())) {
            debug!(
                link = self.link.name,
                topic = led.topic,
                partition = led.partition.index(),
                "retrying: {error}"
            );
        }
    }

    /// Handles batches that cannot follow a log that ends at `end`.
    pub(super) fn reject(&self, led: &Led, end: i64, rejected: Rejected) {
        match rejected {
            Rejected::Diverged => self.suspect(led, FaultKind::Truncated, end),
            Rejected::Unsupported(offset) => self.suspect(led, FaultKind::Unsupported, offset),
            Rejected::Invalid(error) => self.fail(led, error),
        }
    }

    /// Closes the cursor, and stops the partition if the fault has lasted.
    fn suspect(&self, led: &Led, kind: FaultKind, offset: i64) {
        self.fail(led, Fault { partition: led.partition.index(), kind, offset });
        self.stop_if_certain(led, kind, offset);
    }

    pub(super) fn stop_if_certain(&self, led: &Led, kind: FaultKind, offset: i64) {
        if self
            .links
            .track(led.partition.id(), led.term, |progress| progress.suspect(kind, offset, Instant::now()))
        {
            let fault = (led.partition.topic(), Fault { partition: led.partition.index(), kind, offset });
            let faults = &mut self.state.lock().faults;
            if !faults.contains(&fault) {
                faults.push(fault);
            }
        }
    }

    async fn record_faults(&self) {
        let faults = std::mem::take(&mut self.state.lock().faults);
        // After a failure they are found again.
        if !faults.is_empty() && self.links.propose(LinkChange::AddFaults(faults.clone())).await.is_ok() {
            let image = self.links.context.metadata.image();
            for (topic, fault) in faults {
                let topic = image.topic_by_id(&topic).map(|topic| topic.name.as_str());
                warn!(
                    link = self.link.name,
                    topic,
                    partition = fault.partition,
                    "copying has stopped: {fault}"
                );
            }
        }
    }
}
