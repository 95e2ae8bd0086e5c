//! Appends to the partitions of a standby what the cluster that it follows has archived since.
//!
//! Most of it is in tails, which are listed in each round for all partitions. They also say which partitions
//! have new segments, for which the store has to be asked about each partition.
//!
//! If the next records are missing or corrupt, they may come later: a bucket that is copied to another region
//! does not get its objects in order. They are left out only once the operator has accepted their loss.
//!
//! Must never: pass over a record that the archive may still get, or append any once the cluster was promoted.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use futures::StreamExt;
use futures::future::OptionFuture;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tracing::warn;

use super::METADATA_TIMEOUT;
use super::log_start::follow_start;
use crate::Archive;
use crate::restore::records::{LedPartition, RestoreError};
use crate::restore::shares::ArchivedShares;
use crate::transactions::CommitRule;
use crate::transactions::survey::Survey;
use crate::upload::UPLOAD_INTERVAL;
use chronik_archive::StoreError;
use chronik_archive::gaps::Gap;
use chronik_archive::search::{ArchivedLog, Copies, Search};
use chronik_archive::transactions::{Cut, Dependencies};
use chronik_cluster::now_ms;
use chronik_metadata::SHARE_GROUP_STATE_ID;
use chronik_partition::LivePartition;
use chronik_raft::GroupId;

/// How often a partition is listed although no tail hints at it, if the other cluster writes no indexes. Otherwise that is done daily.
const CHECK_INTERVAL: Duration = Duration::from_mins(10);
/// How long a partition waits for the rest of a transaction before the status reports it.
const WITHHELD_TIMEOUT: Duration = Duration::from_secs(30);
/// The key of errors with records.
const RECORDS: &str = "records";
/// How many partitions get records at the same time, and how many of them from segments, which are larger.
const AT_ONCE: usize = 16;
const CONCURRENT_SEGMENTS: usize = 3;

/// What is known of the archive that is followed.
#[derive(Default)]
pub struct Followed {
    known: Option<StandbyPartition>,
    /// The transactions in all partitions. They are examined once a partition has reached a commit marker.
    transactions: Option<(Search, Survey)>,
    last: Option<Instant>,
}

impl Followed {
    fn is_withheld(&self) -> bool {
        self.known.iter().flat_map(|known| known.looks.values()).any(|look| look.withheld.is_some())
    }
}

struct StandbyPartition {
    search: Search,
    shares: ArchivedShares,
    /// The partitions led here, with the terms. Of others, nothing is remembered.
    led: HashSet<(GroupId, u64)>,
    looks: HashMap<GroupId, Look>,
}

/// What is known of a partition.
#[derive(Clone, Copy, Default)]
struct Look {
    /// When its segments were looked through last.
    at: Option<Instant>,
    /// The offset of the commit marker before which it waits, and since when.
    withheld: Option<(i64, Instant)>,
}

impl Look {
    /// Notes the result of a round. Returns it, except for the usual short wait before a commit marker.
    fn note(&mut self, result: Result<(), RestoreError>) -> Result<(), RestoreError> {
        match result {
            Ok(()) => self.withheld = None,
            Err(RestoreError::Withheld(offset)) => {
                let since = self
                    .withheld
                    .filter(|(at, _)| *at == offset)
                    .map_or_else(Instant::now, |(_, since)| since);
                self.withheld = Some((offset, since));
                if since.elapsed() < WITHHELD_TIMEOUT {
                    return Ok(());
                }
            }
            // That says nothing of the records.
            Err(_) => {}
        }
        result
    }
}

impl Archive {
    /// Takes over what is new, unless it has just done so or this is no standby.
    pub async fn follow_records(&self, followed: &mut Followed) {
        let image = self.context.metadata.image();
        let Some(cluster) = image.actively_following() else {
            *followed = Followed::default();
            *self.followed_ms.lock() = None;
            self.standby_errors.lock().remove(RECORDS);
            return;
        };
        if followed.last.is_some_and(|last| last.elapsed() < UPLOAD_INTERVAL) {
            return;
        }
        followed.last = Some(Instant::now());
        let began_ms = now_ms();
        let cut = self.whole_transactions(cluster, followed).await;
        let round =
            self.follow_round(cluster, &mut followed.known, cut.as_ref().ok().and_then(Option::as_ref));
        let mut errors = match round.await {
            Err(RestoreError::Over) => return,
            result => result.unwrap_or_else(|e| vec![e.to_string()]),
        };
        errors.extend(cut.err().map(|e| e.to_string()));
        if errors.is_empty() && followed.transactions.is_none() && followed.is_withheld() {
            followed.last = None;
            return;
        }
        let mut last_errors = self.standby_errors.lock();
        if errors.is_empty() {
            last_errors.remove(RECORDS);
            *self.followed_ms.lock() = Some(began_ms);
        } else {
            let errors = errors.join("; ");
            if last_errors.get(RECORDS) != Some(&errors) {
                warn!(cluster, "the standby cannot copy all records; retrying: {errors}");
            }
            last_errors.insert(RECORDS, errors);
        }
    }

    /// Selects the transactions whose commit markers may be appended; `None` until a partition needs that.
    async fn whole_transactions(
        &self,
        cluster: &str,
        followed: &mut Followed,
    ) -> Result<Option<Cut>, StoreError> {
        if followed.transactions.is_none() && followed.is_withheld() {
            followed.transactions = Some((Search::new(self.store().await?, cluster), Survey::default()));
        }
        let Some((search, survey)) = &mut followed.transactions else { return Ok(None) };
        search.refresh(|_, _| true).await?;
        let cut = survey.update(search, &[], Dependencies::SharedPartitions).await;
        search.forget_old_runs();
        cut.map(Some)
    }

    /// Returns what keeps partitions from following.
    async fn follow_round(
        &self,
        cluster: &str,
        known: &mut Option<StandbyPartition>,
        cut: Option<&Cut>,
    ) -> Result<Vec<String>, RestoreError> {
        let followers = self.led_from_archive(|from, end, follows| follows && end >= from.end);
        let led = followers.iter().map(|one| (one.partition.id(), one.term)).collect();
        if known.as_ref().is_none_or(|known| known.led != led) {
            let looks = known.take().map_or_default(|known| known.looks);
            let shares = ArchivedShares::of(followers.iter().map(|one| one.from.topic));
            *known = Some(StandbyPartition {
                search: Search::new(self.store().await?, cluster),
                shares,
                led,
                looks,
            });
        }
        let Some(StandbyPartition { search, shares, looks, .. }) = known else { return Ok(Vec::new()) };
        let wanted: HashSet<_> = followers.iter().map(|one| (one.from.topic, one.from.partition)).collect();
        search
            .refresh(|topic, partition| topic == SHARE_GROUP_STATE_ID || wanted.contains(&(topic, partition)))
            .await?;
        // If no promotion has begun by now, a later one finds all that this round copies.
        let newest = self.context.metadata.catch_up(METADATA_TIMEOUT).await;
        newest.map_err(|e| RestoreError::Metadata(e.to_string()))?;
        if !self.may_copy(cluster) {
            return Err(RestoreError::Over);
        }
        let read = shares.read(search).await;
        let shares = &*shares;
        let has_no_start = |one: &&LedPartition| {
            let bounds = search.bounds(one.from.topic, one.from.partition);
            bounds.start.is_none() && one.partition.bounds().1 > 0
        };
        *self.expiring_here.lock() =
            followers.iter().filter(has_no_start).map(|one| one.partition.id()).collect();
        let (all, turns) = (&*search, Semaphore::new(CONCURRENT_SEGMENTS));
        let follow = async |one: &LedPartition| {
            let mut look = looks.get(&one.partition.id()).copied().unwrap_or_default();
            let result = self.follow(all, one, &mut look, &turns, cut).await;
            let result = look.note(result);
            self.stops.record(one, &result);
            let start = all.bounds(one.from.topic, one.from.partition).start;
            let moved =
                OptionFuture::from(start.map(|start| follow_start(one, start.offset, start.kept))).await;
            // A failed read leaves only the earlier snapshots, which may be older than the partition's state.
            let imported = if read.is_ok() {
                self.import_shares(shares, &one.partition, &one.from).await.map_err(RestoreError::from)
            } else {
                Ok(())
            };
            (
                one.partition.id(),
                look,
                result.and(moved.unwrap_or(Ok(()))).and(imported).map_err(|e| format!("{}: {e}", one.name)),
            )
        };
        let done: Vec<_> =
            futures::stream::iter(&followers).map(follow).buffer_unordered(AT_ONCE).collect().await;
        for one in &followers {
            search.forget(one.from.topic, one.from.partition, one.partition.bounds().1);
        }
        // A promotion may not reach the archive.
        self.raise_leader_epochs(search, &followers).await;
        looks.clear();
        let mut errors = Vec::from_iter(read.err().map(|e| e.to_string()).or_else(|| shares.warning()));
        for (group, look, result) in done {
            looks.insert(group, look);
            errors.extend(result.err());
        }
        Ok(errors)
    }

    /// Appends what is new.
    async fn follow(
        &self,
        search: &Search,
        one: &LedPartition,
        look: &mut Look,
        turns: &Semaphore,
        cut: Option<&Cut>,
    ) -> Result<(), RestoreError> {
        let LedPartition { partition, term, name, from, .. } = one;
        if from.is_exposed {
            return Err(RestoreError::Exposed);
        }
        let (end, start) = (partition.bounds().1, search.bounds(from.topic, from.partition).start);
        let (mut log, mut _turn) = (search.tail(from.topic, from.partition), None);
        if log.next(end) != Some(end) {
            let is_due = look.at.is_none_or(|at| {
                at.elapsed() >= if start.is_some() || end == 0 { self.schedule.daily } else { CHECK_INTERVAL }
            });
            if log.next(end).is_none()
                && search.noted(from.topic, from.partition) <= end
                && !is_due
                && look.withheld.is_none()
            {
                return Ok(());
            }
            _turn = turns.acquire().await.ok();
            log = search.log(from.topic, from.partition, Copies::Only(None)).await?;
            // This listing may be later than that of a promotion.
            if !self.may_copy(&from.cluster) {
                return Ok(());
            }
            look.at = Some(Instant::now());
        }
        // Records that were deleted before they were archived take up their offsets too.
        let noted = search.noted(from.topic, from.partition).max(start.map_or(0, |start| start.kept));
        let Some(mut next) = log.next(end).or((noted > end).then_some(noted)) else { return Ok(()) };
        if next > end
            && log.began(&search.store, next).await? < next
            && let Some(compacted) = compacted_log(search, one).await?
        {
            if !can_continue(partition, &compacted) {
                return Err(RestoreError::Compacted(end));
            }
            (next, log) = (compacted.next(end).unwrap_or(next), compacted);
        }
        if let Some(gap) = Gap::missing(end..next)
            && log.began(&search.store, next).await? < next
        {
            if next > from.accepted_below {
                return Err(RestoreError::Gap(gap));
            }
            warn!(
                partition = name,
                from = end,
                to = next,
                "skipping records that are missing from the archive"
            );
        }
        partition.skip_to(*term, next).await?;
        // The transactions of a linked topic have their coordinators in a third cluster.
        let is_linked = self.context.metadata.image().is_linked(partition.id());
        let commits = if is_linked { CommitRule::Abort(&[]) } else { CommitRule::Await(cut) };
        let reached = self
            .copy(&search.store, &log, one, next..log.reaches(next), from.accepted_below, commits)
            .await?;
        // An archive of the first format has the log start only in its runs.
        if let Some(theirs) =
            log.log_start().filter(|theirs| start.is_none() && *theirs > partition.bounds().0)
        {
            partition.propose_log_start(theirs.min(reached)).await?;
        }
        Ok(())
    }
}

/// The log with a compacted copy that has the next records of a partition; `None` if there is no such copy. A cluster that was promoted
/// itself has only a copy of what it had cleaned before.
pub(crate) async fn compacted_log(
    search: &Search,
    LedPartition { partition, from, .. }: &LedPartition,
) -> Result<Option<ArchivedLog>, RestoreError> {
    let (log, end) = (search.log(from.topic, from.partition, Copies::Best).await?, partition.bounds().1);
    let has_them =
        log.copy.is_some_and(|copy| copy.end > end && log.reaches(copy.start.max(end)) >= copy.end);
    Ok(has_them.then_some(log))
}

/// Whether a partition can continue with a compacted copy. The copy may lack the tombstones of records that
/// the partition has, and the markers of its open transactions.
fn can_continue(partition: &LivePartition, log: &ArchivedLog) -> bool {
    let end = partition.bounds().1;
    partition.first_kept() == end
        || (log.copy.is_none_or(|copy| copy.tombstones <= end) && partition.open_transactions().is_empty())
}
