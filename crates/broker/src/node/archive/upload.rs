//! Archives the newest records of the partitions that this node leads.
//!
//! Every few seconds the new records of all partitions go into one object, the *tail*, because stores charge for each upload. The tail
//! also says where logs begin. Another task writes the [stretches](super::settle), so that a tail never waits for them. A partition
//! with many new records skips the tail, and the few records of the others are uploaded twice.
//!
//! A new leader begins where the last stretch ends that the store lists. What it archives again does no harm.
//!
//! Must never: take a record for archived before the store has said so, or give up.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use tokio::time::{Instant, MissedTickBehavior};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::course::{Course, Offsets, own_layout};
use super::schedule::millis;
use super::settings::Written;
use super::{Archive, Trouble};
use chronik_archive::{History, ObjectBuilder, Run, Start, Store, StoreError, names};
use chronik_cluster::now_ms;
use chronik_metadata::{COMPACTED_COPY_LEVEL, MetadataImage, is_tiered};
use chronik_partition::LivePartition;
use chronik_raft::GroupId;

/// How often new records are archived.
pub(super) const ROUND: Duration = Duration::from_secs(5);
/// How often the offsets of all logs are noted. A restore to a time has this precision.
pub(super) const MOMENT: Duration = Duration::from_secs(1);
/// From this size on, in bytes, records become a stretch at once.
pub(super) const LARGE: u64 = 8 << 20;
/// How large a stretch or a tail becomes, in bytes; one batch more at most.
pub(super) const MOST: usize = 32 << 20;
/// How many partitions are listed at the same time.
const LISTED_AT_ONCE: usize = 64;
/// How often a partition with lost records is listed again: an operator may have put the objects back.
const LOST_LISTED: Duration = Duration::from_mins(1);

/// A partition that this node leads and archives.
pub(super) struct Led {
    pub(super) partition: Arc<LivePartition>,
    pub(super) course: Course,
}

/// A tail that is being filled.
#[derive(Default)]
struct Tail {
    object: ObjectBuilder,
    /// The partitions in it, with the courses that they have once it is in the store.
    within: Vec<Led>,
    /// Which stretches are new, until a tail that says so is in the store.
    notes: Vec<Run>,
}

/// Notes again and again where the logs begin and end.
pub(super) async fn note_moments(archive: Arc<Archive>, stop: CancellationToken) {
    let mut tick = tokio::time::interval(MOMENT);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while stop.run_until_cancelled(tick.tick()).await.is_some() {
        archive.note_offsets();
    }
}

/// Archives until `stop`.
pub(super) async fn run(archive: Arc<Archive>, stop: CancellationToken) {
    let mut tick = tokio::time::interval(ROUND);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let rounds = async {
        let mut settings = None;
        loop {
            tick.tick().await;
            archive.tell("tails", archive.round(&mut settings).await);
        }
    };
    stop.run_until_cancelled(rounds).await;
}

impl Archive {
    fn note_offsets(&self) {
        let (ms, partitions) = (now_ms(), self.core.partitions.all());
        let (mut moments, mut starts) = (self.moments.lock(), self.starts.lock());
        moments.retain(|group, _| self.core.partitions.get(*group).is_some());
        starts.retain(|group, _| moments.contains_key(group));
        for partition in partitions {
            let (position, offset, kept) = partition.start_position();
            let end = partition.bounds().1;
            if end > 0 {
                moments.entry(partition.id()).or_default().note(ms, end);
                let known = starts.entry(partition.id()).or_default();
                known.note(Start { term: position.term, index: position.index, ms, offset, kept, end });
                if partition.ready_term().is_none() {
                    known.forget_before(ms - millis(self.schedule.settles));
                }
            }
        }
    }

    /// Archives what is new. `settings` are those that were archived last.
    pub(super) async fn round(&self, settings: &mut Option<Written>) -> Result<(), Trouble> {
        self.forget_verified();
        if !self.core.has_room() {
            self.older.free_disk();
        }
        let store = self.store().await?;
        let image = self.core.metadata.image();
        let Some(cluster) = image.cluster_id() else { return Ok(()) };
        let records = async {
            let (led, found) = self.led(&store, cluster, &image).await;
            self.note_offsets();
            self.archive_tail(&store, cluster, led).await.and(found)
        };
        let (records, settings, identity) = tokio::join!(
            records,
            self.archive_settings(&store, cluster, settings),
            self.identify_store(&store, cluster)
        );
        records.and(Ok(settings.and(identity)?))
    }

    /// The partitions that this node leads and archives, and how far they are.
    async fn led(
        &self,
        store: &Store,
        cluster: &str,
        image: &MetadataImage,
    ) -> (Vec<Led>, Result<(), Trouble>) {
        let leads = |partition: Arc<LivePartition>| {
            let (topic, _, assigned) =
                image.partition(partition.id()).filter(|_| partition.bounds().1 > 0)?;
            // Nobody needs a copy of the copy yet, unless there is no room for it on the disks.
            (assigned.restoring.is_none() || is_tiered(topic)).then_some((partition.ready_term()?, partition))
        };
        let led: Vec<_> = self.core.partitions.all().into_iter().filter_map(leads).collect();
        let ids: HashSet<GroupId> = led.iter().map(|(_, partition)| partition.id()).collect();
        self.courses.lock().retain(|group, _| ids.contains(group));
        let doubted = self.older.take_doubted();
        let ask = async |(term, partition): (u64, Arc<LivePartition>)| {
            let is_current = |course: &Course| {
                let is_doubted =
                    course.is_doubted || doubted.contains(&(partition.topic(), partition.index()));
                course.term == term
                    && !is_doubted
                    && (course.lost == 0 || course.listed.elapsed() < LOST_LISTED)
            };
            if !self.courses.lock().get(&partition.id()).is_some_and(is_current) {
                self.list_objects(store, cluster, &partition, term).await?;
            }
            let (start, end) = (partition.local_log_start_offset(), partition.bounds().1);
            let cleaned = partition.cleaning().map_or(0, |order| order.below);
            let course = self.update(&partition, term, |course| {
                // What is before that was in the archive when it left the disks, or was deleted.
                (course.settled, course.safe) = (course.settled.max(start), course.safe.max(start));
                course.needs_copy &= start < cleaned;
                course.is_doubted |= course.after_gap.is_some_and(|next| next.first <= course.settled);
                course.unsettled_since =
                    (course.settled < end).then(|| course.unsettled_since.unwrap_or_else(Instant::now));
            });
            Ok::<_, StoreError>(course.map(|course| Led { partition, course }))
        };
        let found: Vec<_> =
            futures::stream::iter(led).map(ask).buffer_unordered(LISTED_AT_ONCE).collect().await;
        let (mut led, mut result) = (Vec::new(), Ok(()));
        for one in found {
            match one {
                Ok(one) => led.extend(one),
                Err(error) => result = Err(error.into()),
            }
        }
        (led, result)
    }

    /// Lists the objects of a partition that this node leads in `term`, and sets its course by them. Returns them.
    pub(super) async fn list_objects(
        &self,
        store: &Store,
        cluster: &str,
        partition: &LivePartition,
        term: u64,
    ) -> Result<Vec<chronik_archive::Stretch>, StoreError> {
        let has_copies = self.core.metadata.image().level() >= COMPACTED_COPY_LEVEL;
        let offsets = Offsets {
            log_start: partition.bounds().0,
            local_start: partition.local_log_start_offset(),
            cleaned: partition.cleaning().filter(|_| has_copies).map_or(0, |order| order.below),
        };
        let stretches = store.stretches(cluster, partition.topic(), partition.index()).await?;
        let mut course = Course::of(&own_layout(partition, &stretches), offsets, term);
        let mut courses = self.courses.lock();
        let known = courses.get(&partition.id()).copied();
        if let Some(known) = known.filter(|known| known.term == term) {
            (course.safe, course.start) = (course.safe.max(known.safe), known.start);
            course.unsettled_since = known.unsettled_since;
        }
        if course.lost > known.map_or(0, |known| known.lost) {
            let (topic, partition, records) = (partition.topic(), partition.index(), course.lost);
            warn!(%topic, partition, records, "records are lost: they were only in the object store, which no longer has them");
        }
        if known.is_none_or(|known| known.term <= term) {
            courses.insert(partition.id(), course);
        }
        Ok(stretches)
    }

    /// Archives the new records of partitions that have few, where logs begin, and which stretches are new.
    async fn archive_tail(&self, store: &Store, cluster: &str, led: Vec<Led>) -> Result<(), Trouble> {
        let mut tail = Tail { notes: std::mem::take(&mut *self.notes.lock()), ..Tail::default() };
        for note in &tail.notes {
            tail.object.push(note.clone(), Vec::new());
        }
        let result = self.fill_tails(store, cluster, led, &mut tail).await;
        self.notes.lock().append(&mut tail.notes);
        result
    }

    async fn fill_tails(
        &self,
        store: &Store,
        cluster: &str,
        led: Vec<Led>,
        tail: &mut Tail,
    ) -> Result<(), Trouble> {
        let mut result = Ok(());
        for Led { partition, course: before } in led {
            let (mut course, end) = (before, partition.bounds().1);
            let is_few =
                || partition.bytes_from(if course.has_gap() { course.safe } else { course.settled }) < LARGE;
            if course.safe < end && is_few() {
                match self.gather(&partition, course.term, course.safe..end, MOST).await {
                    Ok(Some(gathered)) => {
                        course.safe = gathered.run.end;
                        tail.object.push(gathered.run, gathered.pieces);
                    }
                    Ok(None) => {}
                    // The others go on.
                    Err(error) => result = Err(error.into()),
                }
            }
            let mut starts = self
                .starts
                .lock()
                .get(&partition.id())
                .map(|all| all.after(course.start))
                .unwrap_or_default();
            starts.retain(|start| start.end <= course.safe);
            if !starts.is_empty() {
                course.start = starts.last().copied();
                tail.object
                    .push_history(History { starts, ..History::new((partition.topic(), partition.index())) });
            }
            if course != before {
                tail.within.push(Led { partition, course });
            }
            if tail.object.bytes() >= MOST as u64 {
                self.write_tail(store, cluster, tail).await?;
            }
        }
        if !tail.object.is_empty() {
            self.write_tail(store, cluster, tail).await?;
        }
        result
    }

    async fn write_tail(&self, store: &Store, cluster: &str, tail: &mut Tail) -> Result<(), StoreError> {
        let name = names::tail(cluster, now_ms(), self.core.id(), (self.core.new_id)().as_fields().0);
        store.write(&name, std::mem::take(&mut tail.object).finish().0).await?;
        tail.notes.clear();
        for Led { partition, course } in tail.within.drain(..) {
            self.update(&partition, course.term, |known| {
                (known.safe, known.start) = (known.safe.max(course.safe), course.start);
            });
            if let Some((starts, start)) = self.starts.lock().get_mut(&partition.id()).zip(course.start) {
                starts.forget_before(start.ms);
            }
        }
        Ok(())
    }

    /// Changes the course of a partition, unless this node has lost it since `term`. Returns the new course.
    pub(super) fn update(
        &self,
        partition: &LivePartition,
        term: u64,
        change: impl FnOnce(&mut Course),
    ) -> Option<Course> {
        let mut courses = self.courses.lock();
        let course = courses.get_mut(&partition.id()).filter(|course| course.term == term)?;
        change(course);
        partition.note_archived(course.settled);
        Some(*course)
    }

    /// The partitions that this node leads, and whose course it knows.
    pub(super) fn with_courses(&self) -> Vec<Led> {
        let courses: Vec<_> = self.courses.lock().iter().map(|(group, course)| (*group, *course)).collect();
        let led = |(group, course): (GroupId, Course)| {
            let partition = self.core.partitions.get(group)?;
            (partition.ready_term() == Some(course.term)).then_some(Led { partition, course })
        };
        courses.into_iter().filter_map(led).collect()
    }
}
