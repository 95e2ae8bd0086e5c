//! Scrubbing: every replica of every partition is read through, again and again, and compared with the others.
//!
//! A checksum shows that an entry is as it was written. It does not show that it is the entry that was to be written: logs may
//! have diverged, and a disk may have put an intact block in the wrong place. Old records are seldom read, so either would go
//! unnoticed until the good copies are gone. The same entry has the same bytes on all replicas, so they can be compared.
//!
//! 1. Each leader takes its groups in turn, the one that has waited longest first, each of them once per interval, and at once
//!    after a recovery. It goes through the entries that were committed when the turn began, a [`PIECE`] at a time, and
//!    pauses after each: see `scrub_rate`.
//!    Each replica delays its response for the bytes that its disk has read, which are many more for unsorted records.
//! 2. It asks the nodes of all replicas for one checksum of these entries, read from the disk ([`reading`]). What one of them has
//!    purged is left out. A node that does not answer, is older than this call, or may still have uncommitted entries of an
//!    earlier term there, is not compared, and the group is scrubbed again soon. Compacted entries differ in their bytes, so
//!    replicas that have completed the same cleaning compare the records in them, and the leader waits a while for that.
//! 3. [`verdict`] decides. If an entry fails its own checksum, [`repair`](super::repair) replaces the
//!    replica, as it always does. If intact copies differ, the leader finds the first entry that does, and
//!    notifies all nodes of the group.
//! 4. A copy that a majority of all voters disagrees with counts as corrupt from then on: its node hands
//!    over what it leads there, and has the replica replaced, by the same steps and under the same conditions
//!    as any corrupt one. Without such a majority all copies are kept, and health asks the operator to
//!    choose. The same holds if the majority has compacted records that another replica has removed.
//! 5. The leader compares that entry again and again, until the difference is gone. Then it scrubs the whole group once more.
//!
//! [`state`] keeps what is known of each group. The metadata group is scrubbed, too; but its log is not
//! replaced, only purged.
//!
//! Must never: change or delete anything, or keep disk, page cache or processor from those whom the node serves.

mod reading;
mod state;
mod verdict;

use std::collections::HashSet;
use std::future::{Ready, pending, ready};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use tracing::{error, warn};

use super::Maintenance;
use chronik_admin_types::v1::Difference;
use chronik_cluster::calls::{Method, PeerError, json_call};
use chronik_cluster::now_ms;
use chronik_cluster::view::{raft_id, replica};
use chronik_config::settings;
use chronik_metadata::{Replica, brokers_of};
use chronik_node::base::tasks::Task;
use chronik_partition::CleanRange;
use chronik_raft::{Group, GroupId};
use chronik_util::blocking;
use chronik_util::retry::Backoff;
use chronik_wal::{Activity, EntryHeader, GroupLog, WalError};

pub use state::ScrubStates;
use state::{Divergence, ScrubState};
use verdict::{ChecksumResponse, Copies, Verdict, judge};

/// How many bytes of entries are compared at a time.
const PIECE: usize = 1 << 20;
/// The least that an unsorted entry costs to read.
const PAGE: u64 = 4096;
/// The shortest pause between two comparisons: there may be thousands of small partitions. With very many it is longer.
const LEAST_PAUSE: Duration = Duration::from_millis(20);
/// How often a leader looks for groups that are due, unless the interval is shorter.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// How long after their commit entries are compared. Until then all replicas in sync have them on disk.
const SETTLED: Duration = Duration::from_secs(1);
/// How many of the groups that are due are chosen at a time, at least.
const ROUND: usize = 100;
/// Into how many rounds the groups that are due are divided at most. Choosing a round means looking at all groups.
const ROUNDS: usize = 20;
/// How often entries that differ are compared again, unless the interval is shorter.
const AGAIN: Duration = Duration::from_mins(1);
/// How long a piece waits for the replicas to finish a cleaning, unless the interval is shorter.
const CLEANING_TIMEOUT: Duration = Duration::from_secs(90);
const CLEANING_BACKOFF: Backoff = Backoff::fixed(Duration::from_secs(3));
/// How long a node may take to read a piece.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Asks a node for what its replica has of some entries.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ChecksumRequest {
    group: GroupId,
    /// The replica that is meant.
    replica: Replica,
    entries: Range<u64>,
    /// The term of the last of them in the leader's log, if it has that entry.
    last_term: Option<u64>,
    /// The records before this offset are being cleaned, by each replica when it has time: their bytes are not compared.
    cleaned_below: i64,
    /// The cleaning that the leader has completed, if it is not cleaning now. Version 2.6 computes another checksum for
    /// a field named `clean`.
    #[serde(default, rename = "clean_range")]
    clean: Option<CleanRange>,
}

json_call!(Method::Scrub, ChecksumRequest => ChecksumResponse);

/// Notifies a node of a group's scrub state.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ScrubUpdate {
    group: GroupId,
    /// The replica that is meant.
    replica: Replica,
    #[serde(rename = "course")]
    state: ScrubState,
}

json_call!(Method::Scrubbed, ScrubUpdate => ());

pub(super) async fn run(maintenance: Arc<Maintenance>, task: Task) {
    let mut config = maintenance.context.live_config.changes();
    loop {
        let interval = config.borrow().upkeep.scrub_interval;
        let scrubbing = async {
            let Some(interval) = interval else { return pending().await };
            tokio::join!(
                maintenance.scrub_in_turn(interval, &task),
                maintenance.follow_differences(interval.min(AGAIN))
            );
        };
        tokio::select! {
            () = scrubbing => {}
            () = config.wait_for(|config| config.upkeep.scrub_interval != interval).map(drop) => {}
        }
        maintenance.save_scrub_states().await;
    }
}

impl Maintenance {
    async fn scrub_in_turn(&self, interval: Duration, task: &Task) {
        loop {
            let image = self.context.metadata.image();
            let recovered_at_ms = |id| Some(image.partition(id)?.2.recovery.as_ref()?.at_ms);
            self.scrub_states.forget_recovered(recovered_at_ms, now_ms());
            drop(image);
            let due = self.scrub_states.due(self.scrubbable(), now_ms(), interval);
            let with_end = |id| {
                let group = self.context.groups.get(id)?;
                let end = group.replication()?.committed? + 1;
                Some((group, end))
            };
            let most = ROUND.max(due.len() / ROUNDS);
            let round: Vec<_> = due.into_iter().filter_map(with_end).take(most).collect();
            tokio::time::sleep(if round.is_empty() {
                self.context.partitions.pace(interval.min(CHECK_INTERVAL))
            } else {
                SETTLED
            })
            .await;
            for (group, end) in round {
                self.scrub(&group, end, interval.min(CLEANING_TIMEOUT), task).await;
            }
            self.scrub_states.retain(|group| self.context.groups.get(group).is_some());
            self.save_scrub_states().await;
            task.succeed();
        }
    }

    /// The groups that this node leads, but for those that are getting other replicas.
    fn scrubbable(&self) -> Vec<GroupId> {
        let moving: HashSet<GroupId> = self.context.metadata.image().moves().collect();
        let led = self.context.groups.all().into_iter().filter(|group| group.leads().is_some());
        led.map(|group| group.id()).filter(|id| !moving.contains(id)).collect()
    }

    /// Compares all entries before `end`, and notes what that has shown.
    async fn scrub(&self, group: &Group, end: u64, cleaning_timeout: Duration, task: &Task) {
        let first = || group.log().state().first_index();
        let (mut next, mut of_all, mut found) = (first(), true, None);
        while next < end {
            if group.leads().is_none() {
                return;
            }
            let (rate, began) = (self.context.live_config.get().get(&settings::SCRUB_RATE), Instant::now());
            let upto =
                if group.log().is_sorted(next) { end } else { end.min(next.saturating_add(rate / PAGE)) };
            let piece = task.pass(headers(group.log(), next..upto)).await.unwrap_or_default();
            let Some(last) = piece.last() else {
                of_all = false;
                break;
            };
            let entries = next..last.id.index + 1;
            let mut verdict = task.pass(self.compare(group, entries.clone())).await;
            let mut backoff = CLEANING_BACKOFF;
            while verdict == Verdict::Cleaning
                && of_all
                && backoff.pause_before(began + cleaning_timeout).await
            {
                verdict = task.pass(self.compare(group, entries.clone())).await;
            }
            match verdict {
                Verdict::Cleaning => (next, of_all) = (entries.end, false),
                Verdict::Same { of_all: here } => (next, of_all) = (entries.end, of_all && here),
                Verdict::Purged { first } => next = first,
                Verdict::Differ(_) => {
                    (found, of_all) = (self.first_difference(group, entries).await, false);
                    break;
                }
            }
            let bytes = piece.iter().map(|entry| u64::from(entry.body_len)).sum();
            let pause = time_for(bytes, rate).saturating_sub(began.elapsed());
            tokio::time::sleep(pause.max(self.context.partitions.pace(LEAST_PAUSE))).await;
            next = next.max(first());
        }
        let (before, tried_at_ms) = (self.scrub_states.of(group.id()), now_ms());
        let scrubbed_at_ms = if of_all { Some(tried_at_ms) } else { before.scrubbed_at_ms };
        if let Some(Divergence { difference, .. }) = &found {
            self.history.record_difference(group.id(), difference);
        }
        self.share(group, ScrubState { tried_at_ms, scrubbed_at_ms, found }).await;
    }

    /// Asks all replicas for the checksum of these entries.
    async fn compare(&self, group: &Group, entries: Range<u64>) -> Verdict {
        let (cleaned_below, clean) = (self.cleaned_below(group.id()), self.clean_range(group.id()));
        let (readers, last_term) = (self.read_replicas(group), reading::last_term(group.log(), &entries));
        let responses =
            group.voters().into_iter().chain(readers.iter().copied().map(raft_id)).map(|member| {
                let (id, replica) = (group.id(), replica(member));
                let question = ChecksumRequest {
                    group: id,
                    replica,
                    entries: entries.clone(),
                    last_term,
                    cleaned_below,
                    clean: clean.clone(),
                };
                let response = self.context.caller.call_node(member.broker(), question, TIMEOUT);
                async move { (member.broker(), response.await.unwrap_or(ChecksumResponse::Missing)) }
            });
        let responses = join_all(responses).await.into_iter().collect();
        let has_cleaned = cleaned_below > 0 && self.has_cleaned_records(group, &entries).await;
        judge(&responses, &brokers_of(&readers), has_cleaned)
    }

    /// Whether the replicas clean some of these entries, or that is unknown.
    async fn has_cleaned_records(&self, group: &Group, entries: &Range<u64>) -> bool {
        let first = headers(group.log(), entries.start..entries.start + 1).await;
        let known = first.ok().and_then(|mut first| first.pop()).zip(self.context.partitions.get(group.id()));
        known.is_none_or(|(first, partition)| partition.has_cleaned_records(entries, first.base as i64))
    }

    /// The group's read replicas, without one on the broker of a voter that is leaving.
    fn read_replicas(&self, group: &Group) -> Vec<Replica> {
        let (image, voters) = (self.context.metadata.image(), group.voters());
        let readers = image.partition(group.id()).into_iter().flat_map(|(_, _, p)| &p.read_replicas);
        readers.copied().filter(|reader| voters.iter().all(|voter| voter.broker() != reader.broker)).collect()
    }

    /// Finds the first of these entries that differs. `None` if a replica no longer responds.
    async fn first_difference(&self, group: &Group, mut entries: Range<u64>) -> Option<Divergence> {
        while entries.end - entries.start > 1 {
            let middle = u64::midpoint(entries.start, entries.end);
            let is_before = matches!(self.compare(group, entries.start..middle).await, Verdict::Differ(_));
            entries = if is_before { entries.start..middle } else { middle..entries.end };
        }
        let Verdict::Differ(copies) = self.compare(group, entries.clone()).await else { return None };
        let EntryHeader { id, kind, base, count, .. } = headers(group.log(), entries).await.ok()?.pop()?;
        let (from_offset, end_offset) = (base as i64, (base + u64::from(count)) as i64);
        let Copies { nodes: copies, is_decided } = copies;
        warn!(
            group = group.id(),
            entry = id.index,
            term = id.term,
            kind,
            from_offset,
            end_offset,
            ?copies,
            "replicas differ"
        );
        Some(Divergence {
            entry: id.index,
            difference: Difference { from_offset, end_offset, copies, is_decided },
        })
    }

    /// Compares the entries that differ again and again, until they do not.
    async fn follow_differences(&self, pause: Duration) {
        loop {
            tokio::time::sleep(pause).await;
            for (id, found) in self.scrub_states.differing(self.scrubbable()) {
                let Some(group) = self.context.groups.get(id) else { continue };
                let before = self.scrub_states.of(id);
                let state = match self.compare(&group, found.entry..found.entry + 1).await {
                    Verdict::Same { of_all: false } | Verdict::Cleaning => continue,
                    Verdict::Differ(Copies { nodes: copies, is_decided }) => {
                        let difference = Difference { copies, is_decided, ..found.difference };
                        ScrubState { found: Some(Divergence { difference, ..found }), ..before }
                    }
                    Verdict::Same { of_all: true } | Verdict::Purged { .. } => {
                        self.history.record_agreement(id);
                        ScrubState { found: None, tried_at_ms: 0, ..before }
                    }
                };
                self.share(&group, state).await;
            }
        }
    }

    /// Sends the group's scrub state to the nodes of all replicas, this one last: if its copy is outvoted, it
    /// hands over to one that knows whether its own is.
    async fn share(&self, group: &Group, state: ScrubState) {
        let news = |replica| ScrubUpdate { group: group.id(), replica, state: state.clone() };
        let readers = self.read_replicas(group).into_iter().map(raft_id);
        let others = group.voters().into_iter().chain(readers).filter(|member| *member != group.me());
        let calls = others
            .map(|member| self.context.caller.call_node(member.broker(), news(replica(member)), TIMEOUT));
        join_all(calls).await;
        self.take_in(news(replica(group.me())));
    }

    fn take_in(&self, ScrubUpdate { group: id, replica, state }: ScrubUpdate) {
        let Some(group) = self.context.groups.get(id).filter(|group| group.me() == raft_id(replica)) else {
            return;
        };
        let outvoted = state.found.as_ref().filter(|found| found.outvotes(replica.broker));
        if let Some(Divergence { entry, .. }) = outvoted
            && group.log().distrust(*entry)
        {
            let who = group.me();
            error!(group = id, entry, replica = %who, "this replica is corrupt: a majority has a different copy of the entry");
        }
        self.scrub_states.note(id, state);
        self.context.groups.note_changed(id);
    }

    /// Reads what this node's replica has of some entries. `None` if the replica that is meant does not run here.
    async fn local_checksums(&self, question: ChecksumRequest) -> Option<ChecksumResponse> {
        let ChecksumRequest { group, replica, entries, last_term, cleaned_below, clean } = question;
        let group = self.context.groups.get(group).filter(|group| group.me() == raft_id(replica))?;
        // The leader did not know yet what it is to clean.
        if self.cleaned_below(group.id()) > cleaned_below {
            return None;
        }
        let log = group.log().clone();
        if !reading::is_committed(&log, &entries, last_term, group.applied().map(|(_, index)| index)) {
            return Some(ChecksumResponse::Missing);
        }
        let clean = clean.filter(|clean| self.clean_range(group.id()).as_ref() == Some(clean));
        let range = clean.clone();
        let read = move |log: &GroupLog| reading::read(log, entries, cleaned_below as u64, range.as_ref());
        let ((response, bytes), cost) = blocking::run(move || log.metered(Activity::Scrub, read)).await?;
        self.scrub_states.count_read(bytes);
        let response = match response {
            // A later cleaning has begun meanwhile.
            ChecksumResponse::Cleaned { sum, .. } if self.clean_range(group.id()) != clean => {
                ChecksumResponse::Sum(sum)
            }
            response => response,
        };
        let rate = self.context.live_config.get().get(&settings::SCRUB_RATE);
        blocking::pause(time_for(cost.traffic.bytes, rate).max(cost.pause).min(TIMEOUT / 3)).await;
        Some(response)
    }

    fn clean_range(&self, group: GroupId) -> Option<CleanRange> {
        self.context.partitions.get(group)?.clean_range()
    }

    /// Offset below which the replicas of a group may have other bytes than each other.
    fn cleaned_below(&self, group: GroupId) -> i64 {
        let cleaning = self.context.partitions.get(group).and_then(|partition| partition.cleaning());
        cleaning.map_or(0, |cleaning| cleaning.below)
    }

    /// Responds to the leader of a group.
    pub async fn scrub_for_peer(
        self: Arc<Self>,
        question: ChecksumRequest,
    ) -> Result<ChecksumResponse, PeerError> {
        self.local_checksums(question).await.ok_or_else(|| "the replica does not run on this node".into())
    }

    /// Takes in what the leader of a group has found out.
    pub fn learn_from_peer(self: Arc<Self>, news: ScrubUpdate) -> Ready<Result<(), PeerError>> {
        self.take_in(news);
        ready(Ok(()))
    }

    /// Writes the progress of scrubbing to disk, on a blocking thread.
    pub async fn save_scrub_states(&self) {
        let scrub_states = self.scrub_states.clone();
        blocking::run(move || scrub_states.save()).await;
    }
}

/// The first of these entries, as many as are compared at a time.
async fn headers(log: &GroupLog, entries: Range<u64>) -> Result<Vec<EntryHeader>, WalError> {
    let log = log.clone();
    blocking::run(move || log.metered(Activity::Scrub, |log| log.headers(entries, PIECE)).0)
        .await
        .unwrap_or(Err(WalError::Closed))
}

/// How long so many bytes take at `rate` bytes per second.
fn time_for(bytes: u64, rate: u64) -> Duration {
    Duration::from_micros(bytes * 1_000_000 / rate.max(1))
}
