//! Gives restored partitions their records: each leader gets them from the object store and appends them.
//!
//! Whoever leads next goes on where the log ends. While a partition is refilled, clients are told that it has no leader, so that they
//! wait; see [`topics::view`](crate::node::topics). In a standby cluster the partition then goes on [following](super::follow), and only
//! its promotion ends that.
//!
//! Must never: give a record another offset, or let producers in before all records are there.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::Archive;
use super::follow::records::{Followed, compacted_log};
use super::follow::start::follow_start;
use super::search::{ArchivedLog, Copies, Search};
use chronik_archive::{Store, StoreError};
use chronik_metadata::{Command, Restoring};
use chronik_partition::{AppendError, DeleteError, LivePartition};

/// How often partitions without their records are looked for.
const LOOK: Duration = Duration::from_secs(1);
/// How long to wait after a failure.
const PAUSE: Duration = Duration::from_secs(10);
/// How long a partition of a promoted cluster waits for its last records from an archive that may be lost.
const LAST_RECORDS_WITHIN: Duration = Duration::from_secs(20);
/// How many partitions are refilled at the same time. Each holds one object.
const AT_ONCE: usize = 3;
/// The size from which on batches make an entry of the log.
const ENTRY_BYTES: usize = 1 << 20;
/// How long the metadata may take to note that a partition is complete.
const PATIENCE: Duration = Duration::from_secs(10);

/// Why a partition did not get its records now.
#[derive(Debug, thiserror::Error)]
pub(super) enum Trouble {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Begin(#[from] DeleteError),
    #[error("its log has other records at offset {0}")]
    Taken(i64),
    #[error("{0} records that were in the archive cannot be found there now")]
    Gone(i64),
    #[error("the records at offset {0} are damaged in the archive")]
    Damaged(i64),
    #[error("the records from offset {0} on are not in the archive, and later ones are")]
    Missing(i64),
    #[error(
        "the records from offset {0} on were undeleted in the other cluster, and are gone here; delete the topic here to copy it again"
    )]
    Undeleted(i64),
    #[error(
        "the records from offset {0} on were compacted before they came here; delete the topic here to copy it again"
    )]
    Compacted(i64),
    #[error("it goes on by itself already")]
    Over,
    #[error("{0}")]
    Room(String),
    #[error("the metadata: {0}")]
    Metadata(String),
}

/// A partition led here that gets records from an archive.
pub(super) struct Led {
    pub(super) partition: Arc<LivePartition>,
    /// The term in which this node leads it. In another one, somebody else may have gone on.
    pub(super) term: u64,
    pub(super) name: String,
    pub(super) from: Restoring,
}

/// Refills the partitions that this node leads, and lets those of a standby follow, until `stop`. Nobody else does either, so that no
/// record comes twice.
pub(super) async fn run(archive: Arc<Archive>, stop: CancellationToken) {
    let rounds = async {
        let (mut followed, mut silent) = (Followed::default(), None);
        loop {
            tokio::time::sleep(LOOK).await;
            let wanted = archive.led_from_archive(|from, end, follows| !follows || end < from.end);
            if !wanted.is_empty() && !archive.refill_all(wanted, &mut silent).await && silent.is_none() {
                tokio::time::sleep(PAUSE).await;
            }
            archive.follow_records(&mut followed).await;
        }
    };
    stop.run_until_cancelled(rounds).await;
}

impl Archive {
    /// The partitions led here that get records from an archive and that are `wanted`: by what they get, where they end, and whether
    /// they are to go on following.
    pub(super) fn led_from_archive(&self, wanted: impl Fn(&Restoring, i64, bool) -> bool) -> Vec<Led> {
        let image = self.core.metadata.image();
        let led = |partition: Arc<LivePartition>| {
            let (topic, index, assigned) = image.partition(partition.id())?;
            let (from, term) = (assigned.restoring.clone()?, partition.ready_term()?);
            let follows = from.follows && image.following().is_some();
            let name = format!("{}-{index}", topic.name);
            wanted(&from, partition.bounds().1, follows).then_some(Led { partition, term, name, from })
        };
        image.restores().filter_map(|group| self.core.partitions.get(group)).filter_map(led).collect()
    }

    /// Returns whether all of them have their records now. `silent` is since when the store has not answered. After a while, partitions of
    /// a promoted cluster go on with what they have.
    async fn refill_all(&self, wanted: Vec<Led>, silent: &mut Option<Instant>) -> bool {
        let mut by_cluster: BTreeMap<String, Vec<Led>> = BTreeMap::new();
        for one in wanted {
            by_cluster.entry(one.from.cluster.clone()).or_default().push(one);
        }
        let mut is_well = true;
        for (cluster, wanted) in by_cluster {
            let topics = wanted.iter().map(|one| one.from.topic).collect();
            let search = match self.store().await {
                Ok(store) => Search::begin(store, &cluster, &topics, None).await,
                Err(e) => Err(e),
            };
            let search = match search {
                Ok(search) => search,
                Err(e) => {
                    warn!(cluster, "cannot restore partitions now, and tries again: {e}");
                    is_well = false;
                    if silent.get_or_insert_with(Instant::now).elapsed() >= LAST_RECORDS_WITHIN {
                        for one in wanted.iter().filter(|one| self.is_promoted(one)) {
                            self.go_on_without(one).await;
                        }
                    }
                    continue;
                }
            };
            *silent = None;
            let refill = async |one: Led| match self.refill(&search, &one).await {
                Ok(()) => {
                    info!(partition = one.name, end = one.partition.bounds().1, "restored");
                    true
                }
                Err(e) => {
                    warn!(partition = one.name, "cannot restore it now, and tries again: {e}");
                    // What is behind that can never be appended.
                    let is_own = one.from.topic == one.partition.topic();
                    if matches!(e, Trouble::Taken(_)) && (is_own || self.is_promoted(&one)) {
                        self.go_on_without(&one).await;
                    }
                    false
                }
            };
            let done = futures::stream::iter(wanted).map(refill).buffer_unordered(AT_ONCE);
            is_well &= done.all(std::future::ready).await;
        }
        is_well
    }

    async fn refill(&self, search: &Search, one: &Led) -> Result<(), Trouble> {
        let Led { partition, from, .. } = one;
        let mut log = search.log(from.topic, from.partition, Copies::Only(from.copy_ms)).await?;
        let at = partition.bounds().1.max(from.start);
        // After a promotion, an erased record that stays is better than a gap in the live ones.
        if self.is_promoted(one)
            && log.reaches(at) < search.noted(from.topic, from.partition)
            && let Some(compacted) = compacted_log(search, one).await?
        {
            warn!(
                partition = one.name,
                at, "its next records come from a compacted copy, so earlier ones may lack their tombstones"
            );
            log = compacted;
        }
        // What is here already need not be there any more.
        let gone = if at < from.end { log.lacks(&(at..from.end)) - from.missing } else { 0 };
        if gone > 0 && !from.follows {
            return Err(Trouble::Gone(gone));
        }
        let end = log.end().filter(|_| self.is_promoted(one)).map_or(from.end, |end| end.max(from.end));
        self.copy(&search.store, &log, one, at..end, true).await?;
        Self::complete(one).await?;
        if from.follows
            && let Some(start) = search.bounds(from.topic, from.partition).current_start()
        {
            match follow_start(one, start.offset, start.kept).await {
                Err(error @ Trouble::Undeleted(_)) => warn!(partition = one.name, "{error}"),
                other => other?,
            }
        }
        self.finish(one).await
    }

    /// Appends the records with these offsets, as far as the archive has them. Returns where the log ends then. Of damaged objects,
    /// it `takes_the_rest`, or nothing.
    pub(super) async fn copy(
        &self,
        store: &Store,
        log: &ArchivedLog,
        Led { partition, term, .. }: &Led,
        Range { start: mut at, end }: Range<i64>,
        takes_the_rest: bool,
    ) -> Result<i64, Trouble> {
        while at < end {
            let Some(found) = log.read(store, at).await? else { break };
            if !found.is_intact && !takes_the_rest {
                return Err(Trouble::Damaged(at));
            }
            // Somebody may have proposed before that the partition goes on by itself, and that may only now have come to pass.
            let image = self.core.metadata.image();
            if image.partition(partition.id()).is_none_or(|(_, _, assigned)| assigned.restoring.is_none()) {
                return Err(Trouble::Over);
            }
            self.core.check_room(partition.id()).map_err(Trouble::Room)?;
            let mut entry = Entry::default();
            let first = partition.bounds().1;
            for (header, batch) in found.batches().into_iter().filter(|(header, _)| header.base_offset < end)
            {
                // An empty batch of a compacted copy may begin within the log.
                if header.count == 0 && header.base_offset < first {
                    partition
                        .skip_to(*term, header.base_offset + header.offsets().map_or(0, i64::from))
                        .await?;
                    continue;
                }
                if entry.bytes >= ENTRY_BYTES || entry.end != header.base_offset {
                    std::mem::take(&mut entry).append_to(partition, *term).await?;
                    (entry.first, entry.end) = (header.base_offset, header.base_offset);
                }
                entry.end += header.offsets().map_or(0, i64::from);
                entry.bytes += batch.len();
                entry.batches.push(batch);
            }
            entry.append_to(partition, *term).await?;
            at = found.offsets.end;
        }
        Ok(partition.bounds().1)
    }

    /// Whether a partition has followed another one and is now to go on by itself.
    fn is_promoted(&self, one: &Led) -> bool {
        one.from.follows && self.core.metadata.image().following().is_none()
    }

    /// Lets a partition of a promoted cluster go on with what it has: the archive may be lost.
    async fn go_on_without(&self, one: &Led) {
        let (end, lacks) = (one.partition.bounds().1, (one.from.end - one.partition.bounds().1).max(0));
        match async {
            Self::complete(one).await?;
            self.finish(one).await
        }
        .await
        {
            Ok(()) => warn!(
                partition = one.name,
                end, lacks, "it goes on without its last records from the archive"
            ),
            Err(e) => warn!(partition = one.name, "it cannot go on yet: {e}"),
        }
    }

    /// Gives a partition that has its records the planned start and end.
    async fn complete(Led { partition, term, from, .. }: &Led) -> Result<(), Trouble> {
        // What the archive lacks at the end takes up its offsets too: those that groups have committed stay right.
        partition.skip_to(*term, from.end).await?;
        if from.start > 0 {
            partition.propose_log_start(from.start).await?;
        }
        Ok(())
    }

    /// Lets a complete partition go on by itself, unless the cluster is a standby.
    async fn finish(&self, Led { partition, term, from, .. }: &Led) -> Result<(), Trouble> {
        if from.follows && self.core.metadata.image().following().is_some() {
            return Ok(());
        }
        if from.topic != partition.topic() {
            partition.forget_producers(*term).await?;
        }
        let finish = Command::FinishRestore { group: partition.id() };
        self.core
            .metadata
            .propose(finish, PATIENCE)
            .await
            .map(drop)
            .map_err(|e| Trouble::Metadata(e.to_string()))
    }
}

/// Successive batches that become one entry of the log.
#[derive(Default)]
struct Entry {
    batches: Vec<Bytes>,
    bytes: usize,
    first: i64,
    end: i64,
}

impl Entry {
    async fn append_to(self, partition: &Arc<LivePartition>, term: u64) -> Result<(), Trouble> {
        if self.batches.is_empty() || partition.restore(term, self.first, self.batches).await? == self.end {
            Ok(())
        } else {
            Err(Trouble::Taken(self.first))
        }
    }
}
