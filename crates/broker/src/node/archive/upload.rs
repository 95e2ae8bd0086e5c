//! Archives the partitions that this node leads.
//!
//! Every few seconds the new records of all partitions go into the store. Where there are many, they become a stretch of their
//! partition's log at once. The few of the others share one object, the *tail*, because stores charge for each upload; their stretches
//! follow when they are large enough, or after a quarter of an hour. So what a partition with few records gets is uploaded twice, and
//! nothing else is.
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
use tracing::{info, warn};

use super::settings::Written;
use super::{Archive, Course};
use chronik_archive::{Coverage, ObjectBuilder, Part, Run, Store, StoreError, names};
use chronik_cluster::now_ms;
use chronik_metadata::{MetadataImage, is_tiered};
use chronik_partition::{LivePartition, ReadError};
use chronik_raft::GroupId;

/// How often new records are archived.
pub(super) const ROUND: Duration = Duration::from_secs(5);
/// How often the ends of all logs are noted: to this a restore can be exact.
const MOMENT: Duration = Duration::from_secs(1);
/// From this size on, in bytes, records become a stretch at once.
const LARGE: u64 = 8 << 20;
/// How large a stretch or a tail becomes, in bytes; one batch more at most.
const MOST: usize = 32 << 20;
/// Records become a stretch at the latest after this time, in milliseconds.
pub(super) const SETTLES_MS: i64 = 15 * 60 * 1000;
/// How many partitions are asked about, or archived, at the same time.
const AT_ONCE: usize = 3;

/// Why records of a partition were not archived now.
#[derive(Debug, thiserror::Error)]
enum Trouble {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("a partition cannot be read: {0}")]
    Log(#[from] ReadError),
}

/// A partition that this node leads and archives.
struct Led {
    partition: Arc<LivePartition>,
    course: Course,
}

/// A tail in the making.
#[derive(Default)]
struct Tail {
    object: ObjectBuilder,
    /// How far the partitions are whose records are in it.
    within: Vec<(Arc<LivePartition>, Course)>,
    /// Which stretches are new, until a tail that says so is in the store.
    notes: Vec<Run>,
    /// The time in the name of the last one.
    last_ms: i64,
}

/// Notes again and again where the logs end.
pub(super) async fn note_moments(archive: Arc<Archive>, stop: CancellationToken) {
    let mut tick = tokio::time::interval(MOMENT);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while stop.run_until_cancelled(tick.tick()).await.is_some() {
        let (now_ms, partitions) = (now_ms(), archive.core.partitions.all());
        let mut moments = archive.moments.lock();
        moments.retain(|group, _| archive.core.partitions.get(*group).is_some());
        for partition in partitions {
            let end = partition.bounds().1;
            if end > 0 {
                moments.entry(partition.id()).or_default().note(now_ms, end);
            }
        }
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
            let result = archive.round(&mut settings).await;
            archive.tell(result);
        }
    };
    stop.run_until_cancelled(rounds).await;
}

impl Archive {
    /// Remembers the outcome of a round. The log tells it when it changes.
    fn tell(&self, result: Result<(), String>) {
        let mut known = self.trouble.lock();
        match result {
            Ok(()) if known.is_empty() => {}
            Ok(()) => {
                known.clear();
                info!("the archive works again");
            }
            Err(trouble) => {
                if known.is_empty() {
                    warn!("cannot archive, and tries again every {} s: {trouble}", ROUND.as_secs());
                }
                *known = trouble;
            }
        }
    }

    /// Archives what is new. `settings` are those that were archived last.
    pub(super) async fn round(&self, settings: &mut Option<Written>) -> Result<(), String> {
        if !self.core.has_room() {
            self.older.free_disk();
        }
        let store = self.store().await.map_err(|e| e.to_string())?;
        let image = self.core.metadata.image();
        let Some(cluster) = image.cluster_id() else { return Ok(()) };
        let of_settings = self.archive_settings(&store, cluster, settings).await;
        let (led, found) = self.led(&store, cluster, &image).await;
        let (large, few): (Vec<Led>, Vec<Led>) = led.into_iter().partition(|led| self.is_due(led));
        let settled = futures::stream::iter(large)
            .map(|led| self.settle(&store, cluster, led))
            .buffer_unordered(AT_ONCE)
            .collect::<Vec<_>>();
        let (settled, tail) = tokio::join!(settled, self.archive_tail(&store, cluster, few));
        let results = settled.into_iter().chain([found, tail, of_settings.map_err(Trouble::Store)]);
        results.collect::<Result<(), Trouble>>().map_err(|e| e.to_string())
    }

    /// The partitions that this node leads and that have records to archive, and how far they are.
    async fn led(
        &self,
        store: &Store,
        cluster: &str,
        image: &MetadataImage,
    ) -> (Vec<Led>, Result<(), Trouble>) {
        let leads = |partition: Arc<LivePartition>| Some((partition.ready_term()?, partition));
        let led: Vec<_> = self.core.partitions.all().into_iter().filter_map(leads).collect();
        let mut known = self.courses.lock().clone();
        let ids: HashSet<GroupId> = led.iter().map(|(_, partition)| partition.id()).collect();
        known.retain(|group, _| ids.contains(group));
        self.courses.lock().retain(|group, _| known.contains_key(group));
        let ask = async |(term, partition): (u64, Arc<LivePartition>)| {
            let (log_start, end) = partition.bounds();
            let (topic, _, assigned) = image.partition(partition.id()).filter(|_| end > 0)?;
            // Nobody needs a copy of the copy yet, unless there is no room for it on the disks.
            if assigned.restoring.is_some() && !is_tiered(topic) {
                return None;
            }
            let course = match known.get(&partition.id()) {
                Some(course) if course.term == term && course.log_start <= log_start => Ok(*course),
                _ => settled_before(store, cluster, &partition, term).await,
            };
            // What is before that was in the archive when it left the disks.
            let start = partition.local_log_start_offset().max(log_start);
            Some(course.map(|course| {
                let (settled, safe) = (course.settled.max(start), course.safe.max(start));
                Led { partition, course: Course { term, log_start, settled, safe } }
            }))
        };
        let found =
            futures::stream::iter(led).map(ask).buffer_unordered(AT_ONCE * 4).collect::<Vec<_>>().await;
        let (mut led, mut result) = (Vec::new(), Ok(()));
        for one in found.into_iter().flatten() {
            match one {
                Ok(one) => {
                    self.courses.lock().insert(one.partition.id(), one.course);
                    one.partition.note_archived(one.course.settled);
                    led.push(one);
                }
                Err(error) => result = Err(error.into()),
            }
        }
        led.retain(|one| one.course.settled < one.partition.bounds().1);
        (led, result)
    }

    /// Whether the records that are in no stretch yet become one now.
    fn is_due(&self, led: &Led) -> bool {
        let Led { partition, course, .. } = led;
        let written_ms = || self.moments.lock().get(&partition.id())?.written_ms(course.settled);
        partition.bytes_from(course.settled) >= LARGE
            || written_ms().is_some_and(|written| now_ms() - written >= SETTLES_MS)
    }

    /// Archives the records of a partition in stretches, as long as there are many, and for the time of a round: the others wait.
    async fn settle(&self, store: &Store, cluster: &str, mut led: Led) -> Result<(), Trouble> {
        let began = Instant::now();
        while led.partition.ready_term() == Some(led.course.term) && began.elapsed() < ROUND {
            let Some(gathered) =
                self.gather(&led.partition, led.course.term, led.course.settled, MOST).await?
            else {
                return Ok(());
            };
            let end = gathered.run.end;
            let note = Run { moments: Vec::new(), ..gathered.run.clone() };
            store.write_stretch(cluster, gathered.run, gathered.pieces).await?;
            self.notes.lock().push(note);
            led.course = Course { settled: end, safe: led.course.safe.max(end), ..led.course };
            self.note(&led.partition, led.course);
            if let Some(moments) = self.moments.lock().get_mut(&led.partition.id()) {
                moments.forget_below(end);
            }
            if !self.is_due(&led) {
                break;
            }
        }
        Ok(())
    }

    /// Archives the new records of partitions that have few, and notes which stretches are new.
    async fn archive_tail(&self, store: &Store, cluster: &str, few: Vec<Led>) -> Result<(), Trouble> {
        let mut tail = Tail { notes: std::mem::take(&mut *self.notes.lock()), ..Tail::default() };
        for note in &tail.notes {
            tail.object.push(note.clone(), Vec::new());
        }
        let result = self.fill_tails(store, cluster, few, &mut tail).await;
        self.notes.lock().append(&mut tail.notes);
        result
    }

    async fn fill_tails(
        &self,
        store: &Store,
        cluster: &str,
        few: Vec<Led>,
        tail: &mut Tail,
    ) -> Result<(), Trouble> {
        let mut result = Ok(());
        for led in few.into_iter().filter(|led| led.course.safe < led.partition.bounds().1) {
            match self.gather(&led.partition, led.course.term, led.course.safe, MOST).await {
                Ok(Some(gathered)) => {
                    let safe = gathered.run.end;
                    tail.within.push((led.partition, Course { safe, ..led.course }));
                    tail.object.push(gathered.run, gathered.pieces);
                }
                Ok(None) => {}
                // The others go on.
                Err(error) => result = Err(error.into()),
            }
            if tail.object.bytes() >= MOST as u64 {
                self.write_tail(store, cluster, tail).await?;
            }
        }
        if !tail.object.runs().is_empty() {
            self.write_tail(store, cluster, tail).await?;
        }
        result
    }

    async fn write_tail(&self, store: &Store, cluster: &str, tail: &mut Tail) -> Result<(), StoreError> {
        tail.last_ms = now_ms().max(tail.last_ms + 1);
        let (pieces, _) = std::mem::take(&mut tail.object).finish();
        store.write(&names::tail(cluster, tail.last_ms, self.core.id()), pieces).await?;
        tail.notes.clear();
        tail.within.drain(..).for_each(|(partition, course)| self.note(&partition, course));
        Ok(())
    }

    /// Notes how far a partition is, unless this node has lost it meanwhile.
    fn note(&self, partition: &LivePartition, course: Course) {
        if let Some(known) = self.courses.lock().get_mut(&partition.id()) {
            *known = course;
            partition.note_archived(course.settled);
        }
    }
}

/// Finds up to where other leaders have archived stretches without a gap. What they wrote in a term counts as far as this replica has
/// records of that term: a partition that was recovered with losses has others behind that (KIP-101).
async fn settled_before(
    store: &Store,
    cluster: &str,
    partition: &LivePartition,
    term: u64,
) -> Result<Course, StoreError> {
    let own = |mut part: Part| {
        let known = partition.end_offset_for(i32::try_from(part.term).unwrap_or(i32::MAX));
        part.end = part.end.min(known.map_or(part.end, |(_, end)| end));
        (part.first < part.end).then_some(part)
    };
    let stretches = store.stretches(cluster, partition.topic(), partition.index()).await?;
    let parts = stretches.into_iter().filter_map(|stretch| own(stretch.part));
    let (log_start, _) = partition.bounds();
    let settled = Coverage::of(parts).reaches(partition.local_log_start_offset().max(log_start));
    Ok(Course { term, log_start, settled, safe: settled })
}
