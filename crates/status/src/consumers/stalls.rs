//! Finds the reason why a committed offset does not advance, or does not exist.
//!
//! A Fetch request names no group, so the readers of a member are the connections with its client id and principal. Several
//! applications can share that id. Any reader that advances therefore rules out a hang.

use std::collections::{BTreeMap, BTreeSet};

use chronik_metadata::{ConsumerEviction, MetadataImage};
use chronik_vitals::{
    ClientKey, ConsumerConnection, Departure, LeaveReason, PartitionId, Read, is_streams_thread, stem,
};

use super::commits::Habits;
use super::{Condition, Finding, Member, Participant, Readers, STUCK_MS, Stall, Subject};

/// Kafka's default of `max.poll.interval.ms`.
const DEFAULT_POLL_INTERVAL_MS: i64 = 300_000;
/// The longest pause that a high `max.poll.interval.ms` excuses.
const MAX_EXCUSED_PAUSE_MS: i64 = 30 * 60_000;
/// A consumer that shuts down closes its connection within this time of leaving.
const CLOSE_TIMEOUT_MS: i64 = 10_000;
/// A connection that ends this long after its last request may have been closed for being idle.
const IDLE_MIN_AGE_MS: i64 = 8 * 60_000;
/// A loop has read the same offset this often, and last within the maximum age.
const MIN_LOOP_READS: u64 = 3;
const LOOP_MAX_AGE_MS: i64 = 6 * 60_000;
/// A consumer that fails on its first records ends within this time of reading them, and is restarted within the pause.
const EARLY_END_MS: i64 = 1_500;
const RESTART_MAX_PAUSE_MS: i64 = 45_000;
/// A member without any commit is mentioned after this time. Streams commits every 30 seconds.
const UNCOMMITTED_MIN_AGE_MS: i64 = 45_000;
/// The most stalled members of one group that are explained. Each takes time in proportion to the group's connections.
const MAX_EXPLAINED: usize = 64;

pub(super) fn explain<'a>(
    subject: &Subject<'a>,
    readers: &Readers<'_>,
    habits: &Habits,
    now_ms: i64,
) -> Vec<Finding<'a>> {
    let all = readers.of(subject);
    let explain_one = |stall: &Stall<'a>| {
        let partition = Some((&*stall.partition.topic, stall.partition.partition));
        if let Some(stored) = subject.inherited.filter(|it| stall.wait().committed_ms <= it.recorded_ms) {
            let (since_ms, last_request_ms) = (stall.since_ms, stored.last_request_ms);
            let condition = match stored.poll_interval_ms {
                Some(interval_ms) => Condition::Evicted { since_ms, at_ms: last_request_ms, interval_ms },
                None => Condition::Silent { since_ms, last_request_ms },
            };
            let client =
                ClientKey { client_id: stored.client_id.clone(), principal: stored.principal.clone() };
            return Some(Finding { condition, partition, clients: [client].into() });
        }
        let (condition, client) = eviction(subject, stall.wait(), now_ms)
            .map(|(condition, client)| (condition, Some(&*client.client_id)))
            .or_else(|| Some((crash_loop(subject, stall, &all, now_ms)?, None)))
            .or_else(|| {
                let condition = pause(subject, stall, &all, readers.is_complete, habits, now_ms)?;
                Some((condition, stall.member.map(|it| it.name())))
            })?;
        let clients = subject.clients(|id| client.is_none_or(|client| id == client));
        Some(Finding { condition, partition, clients })
    };
    let mut stalls = Vec::from_iter(&subject.stalls);
    stalls.sort_by_key(|stall| stall.partition.first_unread_ms);
    stalls.into_iter().take(MAX_EXPLAINED).filter_map(explain_one).collect()
}

impl<'r> Readers<'r> {
    pub(super) fn of(&self, subject: &Subject<'_>) -> Vec<&'r ConsumerConnection> {
        let stems = if subject.needs_readers() { subject.stems() } else { [].into() };
        let principals: BTreeSet<_> =
            subject.participants.iter().map(|it| &it.connection.key.principal).collect();
        let named = stems.into_iter().filter_map(|stem| self.by_stem.get(stem)).flatten().copied();
        named.filter(|it| principals.is_empty() || principals.contains(&it.key.principal)).collect()
    }
}

/// The times of a wait for a commit, and the member that should make it.
#[derive(Clone, Copy)]
struct Wait<'a> {
    since_ms: i64,
    committed_ms: i64,
    member: Option<Member<'a>>,
}

impl<'a> Stall<'a> {
    fn wait(&self) -> Wait<'a> {
        let committed_ms = self.partition.committed_since_ms.unwrap_or(self.since_ms);
        Wait { since_ms: self.since_ms, committed_ms, member: self.member }
    }
}

impl Participant<'_> {
    fn poll_interval_ms(&self) -> i64 {
        self.membership.poll_interval_ms.unwrap_or(DEFAULT_POLL_INTERVAL_MS)
    }

    /// Whether its process has outlived its last request to the group.
    fn has_stayed_connected(&self, now_ms: i64) -> bool {
        let last_ms = self.membership.last_request_ms;
        match self.connection.state.closed_ms {
            Some(closed_ms) => closed_ms - last_ms >= IDLE_MIN_AGE_MS,
            None => now_ms - last_ms >= CLOSE_TIMEOUT_MS,
        }
    }

    /// Its last departure, if a missed deadline has caused it during the stall.
    fn missed_deadline(&self, Wait { since_ms, committed_ms, .. }: Wait<'_>) -> Option<Departure> {
        self.membership.departure.filter(|it| match it.reason {
            LeaveReason::PollTimeout | LeaveReason::Removed => it.at_ms > committed_ms,
            // An application that leaves on purpose commits first.
            LeaveReason::Unstated => it.may_be_overdue && it.at_ms - since_ms >= self.poll_interval_ms() / 2,
            LeaveReason::Deliberate => false,
        })
    }
}

/// Finds a running consumer that has lost the partition, or keeps losing it, for missing a deadline.
fn eviction<'a>(subject: &Subject<'a>, wait: Wait<'_>, now_ms: i64) -> Option<(Condition, &'a ClientKey)> {
    let (since_ms, group) = (wait.since_ms, subject.group);
    let last_joined_ms = subject.participants.iter().map(|it| it.membership.joined_ms).max()?;
    subject.participants.iter().rev().find_map(|it| {
        let (client, interval_ms) = (&*it.connection.key.client_id, it.poll_interval_ms());
        let is_gone = wait.member.is_none()
            && it.has_stayed_connected(now_ms)
            && (it.connection.state.closed_ms.is_none() || last_joined_ms <= it.membership.last_request_ms);
        let condition = match it.missed_deadline(wait) {
            _ if is_gone && it.membership.is_member && group.members.is_empty() => {
                Condition::Silent { since_ms, last_request_ms: it.membership.last_request_ms }
            }
            // After a change of coordinator, a healthy member can be removed once.
            Some(Departure { reason, .. })
                if it.connection.state.closed_ms.is_none()
                    && it.membership.returns > 0
                    && it.membership.joined_ms > since_ms
                    && (reason != LeaveReason::Removed || it.membership.removals > 1)
                    && wait.member.is_none_or(|member| member.name() == client) =>
            {
                let interval_ms = (reason != LeaveReason::Removed).then_some(interval_ms);
                Condition::Overdue { since_ms, interval_ms }
            }
            Some(Departure { at_ms, .. }) if is_gone && !it.membership.is_member => {
                Condition::Evicted { since_ms, at_ms, interval_ms }
            }
            _ => return None,
        };
        Some((condition, &it.connection.key))
    })
}

/// The consumer whose eviction has left the group without members, as its connection shows it.
pub(super) fn lasting_eviction(subject: &Subject<'_>, now_ms: i64) -> Option<ConsumerEviction> {
    subject.stalls.iter().take_while(|_| subject.group.members.is_empty()).find_map(|stall| {
        let (condition, client) = eviction(subject, stall.wait(), now_ms)?;
        let (last_request_ms, poll_interval_ms) = match condition {
            Condition::Evicted { at_ms, interval_ms, .. } => (at_ms, Some(interval_ms)),
            Condition::Silent { last_request_ms, .. } => (last_request_ms, None),
            _ => return None,
        };
        let ClientKey { client_id, principal } = client.clone();
        Some(ConsumerEviction {
            client_id,
            principal,
            last_request_ms,
            poll_interval_ms,
            recorded_ms: now_ms,
        })
    })
}

/// Reads of one offset that began again without progress.
#[derive(Default, Clone, Copy)]
struct Loop {
    /// The connections that have ended after such a read.
    restarts: u64,
    /// The reads by connections that went back.
    seeks: u64,
    last_ms: i64,
}

impl Loop {
    fn reads(self) -> u64 {
        self.restarts + self.seeks
    }

    /// One restart can be a deployment.
    fn has_restarted(self) -> bool {
        self.restarts > 1
    }
}

/// Finds the offset that the group's clients have read most often since `after_ms`.
fn most_repeated(
    subject: &Subject<'_>,
    readers: &[&ConsumerConnection],
    is_selected: impl Fn(PartitionId, i64) -> bool,
    (after_ms, now_ms): (i64, i64),
) -> Option<(PartitionId, i64, Loop)> {
    let mut loops = BTreeMap::<_, Loop>::new();
    for reader in readers {
        for (partition, position) in &reader.state.positions {
            let is_recent = |it: &Read| it.at_ms >= after_ms && is_selected(*partition, it.offset);
            let (reread, is_closed) = (position.reread.filter(is_recent), reader.state.closed_ms.is_some());
            if let Some(read) = reread.or(position.first.filter(|it| is_closed && is_recent(it))) {
                let found = loops.entry((*partition, read.offset)).or_default();
                found.restarts += u64::from(is_closed);
                found.seeks += reread.map_or(0, |it| it.count);
                found.last_ms = found.last_ms.max(read.at_ms);
            }
        }
    }
    // The restarts of another group's clients with the same id do not count.
    let has_ended = |it: &&Participant<'_>| it.connection.state.closed_ms.is_some_and(|ms| ms >= after_ms);
    let ended = subject.participants.iter().filter(has_ended).count() as u64;
    let is_active = !subject.group.members.is_empty() || ended > 0;
    let recent = loops.into_iter().filter(|(_, it)| is_active && now_ms - it.last_ms < LOOP_MAX_AGE_MS);
    let own = recent.map(|((partition, offset), it)| {
        (partition, offset, Loop { restarts: it.restarts.min(ended), ..it })
    });
    own.filter(|(.., it)| it.reads() >= MIN_LOOP_READS).max_by_key(|(.., it)| it.reads())
}

fn crash_loop(
    subject: &Subject<'_>,
    stall: &Stall<'_>,
    readers: &[&ConsumerConnection],
    now_ms: i64,
) -> Option<Condition> {
    let (committed, committed_ms) = (stall.partition.committed, stall.partition.committed_since_ms?);
    let is_steady =
        |it: &&ConsumerConnection| it.state.position(stall.id).is_some_and(|it| it.reread.is_none());
    // Beside a steady reader, the one that fails on a later record may belong to another group.
    let is_shared = readers_of(stall.member, stall.id, readers).iter().any(is_steady);
    let is_selected = |partition, offset| {
        partition == stall.id && (offset == committed || (offset > committed && !is_shared))
    };
    let (_, offset, found) = most_repeated(subject, readers, is_selected, (committed_ms, now_ms))?;
    let (since_ms, reads) = (stall.since_ms, found.reads());
    // A consumer also goes back to a record that is not due yet.
    let is_failing = found.has_restarted() || now_ms - since_ms >= MAX_EXCUSED_PAUSE_MS;
    Some(if is_failing {
        let mut others = subject.group.partitions.iter().filter(|it| **it != stall.partition);
        Condition::Crashing {
            since_ms,
            offset,
            reads,
            has_other_lag: others.any(|it| it.lag.is_some_and(|lag| lag > 0)),
        }
    } else {
        Condition::Retrying { since_ms, offset, reads }
    })
}

/// The open connections that may belong to a member, or without one to any.
fn readers_of<'r>(
    member: Option<Member<'_>>,
    partition: PartitionId,
    all: &[&'r ConsumerConnection],
) -> Vec<&'r ConsumerConnection> {
    let open = all.iter().copied().filter(|it| it.state.closed_ms.is_none());
    let named: Vec<_> =
        open.filter(|it| member.is_none_or(|member| it.key.client_id == member.name())).collect();
    // A proxy can give the connections of one client different addresses.
    let host = member.and_then(|member| member.host.trim_start_matches('/').parse().ok());
    let is_local = |it: &&ConsumerConnection| Some(it.host) == host && it.state.position(partition).is_some();
    if named.iter().any(is_local) { named.into_iter().filter(is_local).collect() } else { named }
}

/// Distinguishes a consumer that keeps fetching, one that pauses, and one that hangs.
fn pause(
    subject: &Subject<'_>,
    stall: &Stall<'_>,
    all: &[&ConsumerConnection],
    is_complete: bool,
    habits: &Habits,
    now_ms: i64,
) -> Option<Condition> {
    let Stall { partition, id, since_ms, member } = *stall;
    if now_ms - since_ms < STUCK_MS || (member.is_none() && !subject.group.awaits_assignment()) {
        return None;
    }
    let readers = readers_of(member, id, all);
    let is_recent = |ms: i64| now_ms - ms < STUCK_MS;
    let advances = |it: &&ConsumerConnection| {
        it.state.fetched_ms.is_some_and(is_recent)
            && it.state.position(id).map_or(it.state.lacks_positions, |position| {
                is_recent(position.changed_ms)
                    || partition.high_watermark.is_some_and(|end| position.offset >= end)
            })
    };
    if readers.iter().any(advances) {
        // A position before the committed offset is left over at an earlier leader. Beside an idle reader, the one that
        // advances may belong to another group.
        let offset = |it: &ConsumerConnection| it.state.position(id).map(|position| position.offset);
        let current = || readers.iter().filter(|it| offset(it) >= Some(partition.committed));
        let position = current().filter_map(|it| offset(it)).min().filter(|_| current().all(advances));
        let is_overdue =
            |position| habits.is_overdue(subject.group.name, partition, now_ms - since_ms, position);
        return Some(if member.is_some() && is_complete && position.is_some_and(is_overdue) {
            Condition::CommitsStopped { since_ms }
        } else {
            Condition::Uncommitted { since_ms }
        });
    }
    let Some(member) = member else { return Some(Condition::Rebalancing { since_ms }) };
    let own = || {
        let present = subject.participants.iter().filter(|it| it.connection.state.closed_ms.is_none());
        present.filter(|it| it.connection.key.client_id == member.name())
    };
    if is_complete && readers.is_empty() && own().next().is_none() {
        return Some(Condition::Disconnected { since_ms });
    }
    let interval_ms = own().map(Participant::poll_interval_ms).max().unwrap_or(DEFAULT_POLL_INTERVAL_MS);
    let changes = readers.iter().filter_map(|it| it.state.position(id)).map(|position| position.changed_ms);
    let active_ms = changes.max().or_else(|| own().map(|it| it.membership.joined_ms).max());
    // A consumer that misses its deadline stops sending heartbeats.
    let is_polling = own().any(|it| it.membership.is_member && is_recent(it.membership.last_request_ms));
    // The consumer may be fetching this partition from the node that has not responded.
    if !is_polling && !is_complete && readers.iter().all(|it| it.state.position(id).is_none()) {
        return Some(Condition::Hung { since_ms, is_known: false });
    }
    // Until its deadline, a consumer that sleeps or works on a long batch sends the same requests as one that hangs.
    let pause_ms = now_ms - active_ms.unwrap_or(since_ms).max(since_ms);
    Some(if pause_ms < interval_ms.clamp(STUCK_MS, MAX_EXCUSED_PAUSE_MS) {
        Condition::Pausing { since_ms, interval_ms }
    } else if is_polling {
        Condition::Paused { since_ms }
    } else {
        Condition::Hung { since_ms, is_known: true }
    })
}

/// Whether the last runs have ended just after their first records, and were restarted at once. A cache works on after
/// it has read, and a scheduled job waits for its next run.
fn ends_at_once(
    subject: &Subject<'_>,
    readers: &[&ConsumerConnection],
    (id, offset): (PartitionId, i64),
) -> bool {
    let run = |reader: &&ConsumerConnection| {
        let first = reader.state.position(id)?.first.filter(|read| read.offset == offset)?;
        Some((first.at_ms, reader.state.closed_ms?))
    };
    let mut runs: Vec<_> = readers.iter().filter_map(run).collect();
    runs.sort_unstable();
    // A client can take seconds to close its connections, so its departure from the group counts too.
    let departures: Vec<_> = subject.participants.iter().filter_map(|it| it.membership.departure).collect();
    let is_short = |(read_ms, closed_ms): &(i64, i64)| {
        let left = departures.iter().map(|it| it.at_ms).filter(|at_ms| at_ms >= read_ms);
        left.fold(*closed_ms, i64::min) - read_ms < EARLY_END_MS
    };
    runs.last_chunk::<{ MIN_LOOP_READS as usize }>().is_some_and(|last| {
        last.iter().all(is_short)
            && last.array_windows().all(|[one, next]| next.0 - one.1 < RESTART_MAX_PAUSE_MS)
    })
}

/// Explains a group that has read records and has no committed offset.
pub(super) fn never_committed<'a>(
    subject: &Subject<'a>,
    readers: &Readers<'_>,
    image: &'a MetadataImage,
    now_ms: i64,
) -> Option<Finding<'a>> {
    let all = readers.of(subject);
    let first_joined_ms = subject.participants.iter().map(|it| it.membership.first_joined_ms).min()?;
    let is_own = |id: PartitionId, _| subject.uncommitted.contains_key(&id);
    let repeated =
        most_repeated(subject, &all, is_own, (first_joined_ms, now_ms)).map(|(id, offset, found)| {
            // A cache also reads from the beginning at each start, but it leaves its group. Streams always commits.
            let has_died = |it: &&Participant<'_>| {
                it.connection.state.closed_ms.is_some()
                    && (it.membership.is_member || is_streams_thread(&it.connection.key.client_id))
            };
            let is_failing = subject.participants.iter().filter(has_died).count() as u64 >= MIN_LOOP_READS;
            let (since_ms, reads) = (first_joined_ms, found.reads());
            (
                id,
                None,
                if is_failing {
                    Condition::Crashing {
                        since_ms,
                        offset,
                        reads,
                        has_other_lag: subject.uncommitted.len() > 1,
                    }
                } else if ends_at_once(subject, &all, (id, offset)) {
                    Condition::CrashingEarly { offset, reads }
                } else {
                    Condition::Rereading { offset, reads }
                },
            )
        });
    let of_partition = |(id, member): (&PartitionId, &Option<Member<'a>>)| {
        let reads = readers_of(*member, *id, &all).into_iter().filter_map(|it| it.state.position(*id)?.first);
        let since_ms = reads.map(|read| read.at_ms).min()?.max(first_joined_ms);
        let evicted = eviction(subject, Wait { since_ms, committed_ms: since_ms, member: *member }, now_ms);
        let is_notable = member.is_some() && now_ms - since_ms >= UNCOMMITTED_MIN_AGE_MS;
        match evicted {
            Some((condition, client)) => Some((*id, Some(&*client.client_id), condition)),
            None => {
                is_notable.then(|| (*id, member.map(|it| it.name()), Condition::NeverCommitted { since_ms }))
            }
        }
    };
    let found = subject.uncommitted.iter().filter_map(of_partition).chain(repeated);
    let (id, client, condition) = found.rev().min_by_key(|(.., it)| it.gravity(now_ms))?;
    let clients = subject.clients(|other| client.is_none_or(|client| stem(client) == stem(other)));
    Some(Finding { condition, partition: Some((&image.topic_by_id(&id.0)?.name, id.1)), clients })
}
