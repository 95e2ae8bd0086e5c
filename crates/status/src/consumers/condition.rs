//! The conditions of consumers, and their descriptions.
//!
//! Must never: advise skipping a record unless the consumer is known to be stuck.

use chronik_admin_types::units::{count, duration, seconds_between};
use chronik_admin_types::v1::HOT_PARTITION;

use super::{Assessment, Finding, Gravity, STUCK_MS};
use crate::advice::{
    AUTO_OFFSET_RESET, GROUP_ID, MAX_POLL_INTERVAL, MAX_POLL_RECORDS, SESSION_TIMEOUT, Suggestion, diagnosis,
};

/// What a consumer does. `since_ms` is the start of the wait for a commit, and `interval_ms` is `max.poll.interval.ms`.
#[derive(Debug, Clone, Copy)]
pub(super) enum Condition {
    /// It keeps fetching.
    Uncommitted { since_ms: i64 },
    /// It keeps fetching, and should have committed long ago.
    CommitsStopped { since_ms: i64 },
    /// It has not fetched the partition for long, and keeps sending heartbeats.
    Paused { since_ms: i64 },
    /// It does not fetch, and its deadline has not passed.
    Pausing { since_ms: i64, interval_ms: i64 },
    /// It neither fetches nor sends heartbeats. The former is not known if a node has not reported.
    Hung { since_ms: i64, is_known: bool },
    /// It has closed its connections without leaving.
    Disconnected { since_ms: i64 },
    /// No member gets an assignment.
    Rebalancing { since_ms: i64 },
    /// It has left for missing a deadline, and has not returned.
    Evicted { since_ms: i64, at_ms: i64, interval_ms: i64 },
    /// It has stopped sending heartbeats, and is still connected.
    Silent { since_ms: i64, last_request_ms: i64 },
    /// It has left for missing a deadline, has returned, and still has not committed. Without an interval, the deadline
    /// was its session timeout.
    Overdue { since_ms: i64, interval_ms: Option<i64> },
    /// It keeps going back to the same offset, without restarting.
    Retrying { since_ms: i64, offset: i64, reads: u64 },
    /// It keeps restarting at the same offset.
    Crashing {
        since_ms: i64,
        offset: i64,
        reads: u64,
        /// Whether other partitions have unread records. A crash stops all partitions of a consumer.
        has_other_lag: bool,
    },
    /// It keeps restarting just after its first records, and the group has no committed offset.
    CrashingEarly { offset: i64, reads: u64 },
    /// It had no committed offset, and began after this many offsets of the log.
    BeganAtEnd {
        offset: i64,
        skipped: u64,
        /// The number of further such partitions, and of their skipped offsets.
        others: (u64, u64),
    },
    /// The members belong to several users, or have unrelated client ids.
    SharedGroup { has_several_users: bool },
    /// It advances and falls behind, in a partition that gets this percentage of the topic's records.
    HotPartition { lag: u64, percent: u64, partitions: u64 },
    /// It keeps reading the same offset, and the group has no committed offset.
    Rereading { offset: i64, reads: u64 },
    /// It reads, and the group has no committed offset.
    NeverCommitted { since_ms: i64 },
    /// It advances and falls behind. The group can grow if that member lags in several partitions. It is alone if the
    /// topic has further partitions, and none of them lags.
    Slow { lag: u64, oldest_ms: i64, members: u64, idle_members: u64, can_grow: bool, is_alone: bool },
    /// Some members have no partition.
    IdleMembers { members: u64, idle_members: u64 },
}

const THREAD_DUMP: &str = "Take a thread dump to see where the application waits.";

impl Condition {
    fn code(self) -> &'static str {
        match self {
            Self::Uncommitted { .. } => "commit_pending",
            Self::CommitsStopped { .. } => "commits_stopped",
            Self::Pausing { .. } | Self::Paused { .. } => "consumer_pausing",
            Self::Hung { .. } | Self::Disconnected { .. } | Self::Rebalancing { .. } => "consumer_stuck",
            Self::Evicted { .. } | Self::Silent { .. } | Self::Overdue { .. } => "consumer_evicted",
            Self::Retrying { .. } => "consumer_retrying",
            Self::Crashing { .. } | Self::CrashingEarly { .. } => "consumer_crashing",
            Self::BeganAtEnd { .. } => "began_at_end",
            Self::SharedGroup { .. } => "shared_group",
            Self::HotPartition { .. } => HOT_PARTITION,
            Self::Rereading { .. } | Self::NeverCommitted { .. } => "never_committed",
            Self::Slow { idle_members: 0, .. } => "consumer_slow",
            Self::Slow { .. } | Self::IdleMembers { .. } => "more_consumers_than_partitions",
        }
    }

    pub(super) fn gravity(self, now_ms: i64) -> Gravity {
        match self {
            Self::Hung { since_ms, .. }
            | Self::CommitsStopped { since_ms }
            | Self::Disconnected { since_ms }
            | Self::Rebalancing { since_ms }
            | Self::Evicted { since_ms, .. }
            | Self::Silent { since_ms, .. }
            | Self::Overdue { since_ms, .. }
            | Self::Crashing { since_ms, .. } => {
                if now_ms - since_ms >= STUCK_MS {
                    Gravity::Stuck
                } else {
                    Gravity::Problem
                }
            }
            Self::Slow { .. } | Self::HotPartition { .. } | Self::CrashingEarly { .. } => Gravity::Problem,
            Self::Uncommitted { .. }
            | Self::BeganAtEnd { .. }
            | Self::SharedGroup { .. }
            | Self::Pausing { .. }
            | Self::Paused { .. }
            | Self::Retrying { .. }
            | Self::Rereading { .. }
            | Self::NeverCommitted { .. }
            | Self::IdleMembers { .. } => Gravity::Observation,
        }
    }

    fn cause(self, group: &str, partition: &str, now_ms: i64) -> String {
        let age = |ms| duration(seconds_between(ms, now_ms));
        let limit = |ms: i64| format!("{MAX_POLL_INTERVAL} ({})", duration(ms.unsigned_abs().div_ceil(1000)));
        let waits = |since_ms| format!("Group {group} has not advanced in {partition} for {}", age(since_ms));
        match self {
            Self::Uncommitted { since_ms } => format!(
                "{}, but its consumer keeps fetching. Either it commits rarely, as sinks do, or the application hangs while its library fetches ahead.",
                waits(since_ms)
            ),
            Self::CommitsStopped { since_ms } => format!(
                "{}. Its consumer keeps reading, but has stopped committing. A restart would repeat all records since then.",
                waits(since_ms)
            ),
            Self::Paused { since_ms } => format!(
                "{}. Its consumer does not fetch that partition, but still sends heartbeats. Either it has paused the partition, or it hangs and its library does not enforce {MAX_POLL_INTERVAL}.",
                waits(since_ms)
            ),
            Self::Pausing { since_ms, interval_ms } => format!(
                "{}, and its consumer does not fetch. Either it pauses or works on a long batch, or it hangs. If it hangs, it leaves the group after {}.",
                waits(since_ms),
                limit(interval_ms)
            ),
            Self::Hung { since_ms, is_known: true } => format!(
                "{}, and its consumer has stopped fetching that partition and sending heartbeats. The application hangs, or is unreachable.",
                waits(since_ms)
            ),
            Self::Hung { since_ms, .. } => {
                format!(
                    "{}. Whether its consumer fetches is unknown, because a node has not reported.",
                    waits(since_ms)
                )
            }
            Self::Disconnected { since_ms } => format!(
                "{}. Its consumer has disconnected without leaving, and keeps the partition until its session expires.",
                waits(since_ms)
            ),
            Self::Rebalancing { since_ms } => {
                format!("{}, and none of its members has a partition.", waits(since_ms))
            }
            Self::Evicted { since_ms, at_ms, interval_ms } => format!(
                "{}. Its consumer exceeded {} and left the group {} ago. It stayed connected and has not returned, so the application hangs or still works on that batch.",
                waits(since_ms),
                limit(interval_ms),
                age(at_ms)
            ),
            Self::Silent { since_ms, last_request_ms } => format!(
                "{}. Its consumer was removed from the group, because it has sent no heartbeat for {}. It stayed connected, so the application hangs, still works on a batch, or is unreachable.",
                waits(since_ms),
                age(last_request_ms)
            ),
            Self::Overdue { since_ms, interval_ms } => format!(
                "{}. Its consumer needs longer than {} for a batch, so it loses the partition before it commits, and reads the same records again.",
                waits(since_ms),
                interval_ms.map_or("its session timeout".to_owned(), limit)
            ),
            Self::Retrying { since_ms, offset, reads } => format!(
                "{}. Its consumer has gone back to offset {offset} {}. Either it waits until that record is due or can be retried, or it keeps failing on it.",
                waits(since_ms),
                count(reads, "time")
            ),
            Self::Crashing { since_ms, offset, reads, has_other_lag } => format!(
                "{}. Its consumer has started over at offset {offset} {}, so it fails on that record or on one after it{}.",
                waits(since_ms),
                count(reads, "time"),
                if has_other_lag {
                    ", unless it fails in another partition, which stops this one too"
                } else {
                    ""
                }
            ),
            Self::CrashingEarly { offset, reads } => format!(
                "Group {group} has never committed an offset. Its consumer has started over at offset {offset} of {partition} {}, and has ended just after its first records each time. Unless it is meant to read only these, it fails on one of them.",
                count(reads, "time")
            ),
            Self::BeganAtEnd { offset, skipped, others: (partitions, offsets) } => format!(
                "Group {group} had no committed offset in {partition}, and began at offset {offset}, so it has not read the {} before that{}. Either it should read only new records, or {AUTO_OFFSET_RESET} still has its default, latest.",
                count(skipped, "offset"),
                if partitions == 0 {
                    String::new()
                } else {
                    format!(", nor {} in {}", count(offsets, "offset"), count(partitions, "other partition"))
                }
            ),
            Self::SharedGroup { has_several_users } => format!(
                "The members of group {group} {}. Either they are one application, or several applications share the group, and each gets only a part of the records.",
                if has_several_users { "log in as different users" } else { "have unrelated client ids" }
            ),
            Self::HotPartition { lag, percent, partitions } => format!(
                "Group {group} falls behind in {partition}, by {} so far. Of the {partitions} partitions of its topic, that one gets {percent}% of the records, and only one member can read it.",
                count(lag, "record")
            ),
            Self::Rereading { offset, reads } => format!(
                "Group {group} has never committed an offset, and its consumer has started over at offset {offset} of {partition} {}. Either it reads from the beginning on purpose, as a cache does, or it does not commit, or it fails on a record before its first commit.",
                count(reads, "time")
            ),
            Self::NeverCommitted { since_ms } => format!(
                "Group {group} has been reading {partition} for {}, and has never committed an offset. Either it commits rarely or stores its position elsewhere, or it hangs or forgets to commit. A restart then repeats or skips records, according to {AUTO_OFFSET_RESET}.",
                age(since_ms)
            ),
            Self::Slow { lag, oldest_ms, members, idle_members, .. } => {
                let idle = format!(" No partition is left for {idle_members} of its {members} members.");
                format!(
                    "Group {group} advances in {partition}, but more slowly than the producers. It is {} and {} behind, and both keep growing.{}",
                    count(lag, "record"),
                    age(oldest_ms),
                    if idle_members > 0 { &idle } else { "" }
                )
            }
            Self::IdleMembers { members, idle_members } => format!(
                "Group {group} has no partition for {idle_members} of its {members} members. Either they are standbys, or the group has more consumers than it can use."
            ),
        }
    }

    fn remedy(self) -> String {
        let limit =
            format!("raise {MAX_POLL_INTERVAL}, or {SESSION_TIMEOUT} in a library without that setting");
        let longer = format!("raise {MAX_POLL_INTERVAL} or lower {MAX_POLL_RECORDS}");
        match self {
            Self::CommitsStopped { .. } => "Look for failed commits in the application's log, and check that it still stores or commits its offsets.".to_owned(),
            Self::Uncommitted { .. } | Self::Pausing { .. } | Self::Paused { .. } => {
                "If the application should have committed by now, take a thread dump to see where it waits.".to_owned()
            }
            Self::Hung { .. } | Self::Evicted { .. } => {
                format!("{THREAD_DUMP} Correct that, and restart it. If its batches simply take this long, {longer}.")
            }
            Self::Silent { .. } => format!(
                "{THREAD_DUMP} Correct that, and restart it. If its batches simply take this long, {limit}."
            ),
            Self::Disconnected { .. } => "Find out why the application has stopped, and start it again.".to_owned(),
            Self::Rebalancing { .. } => "Find the member that keeps rejoining or delays the rebalance.".to_owned(),
            Self::Overdue { interval_ms: None, .. } => format!("Process records faster, or {limit}."),
            Self::Overdue { .. } => format!("Process records faster, or {longer}."),
            Self::Crashing { .. } => "Find the error and the record's partition and offset in the application's log, and correct the application. If the record cannot be processed, stop the consumers and pass over it with chronikctl group skip.".to_owned(),
            Self::CrashingEarly { .. } => "Find the error and the record's offset in the application's log, and correct the application.".to_owned(),
            Self::BeganAtEnd { .. } => format!("To read them, set {AUTO_OFFSET_RESET} to earliest, and move the group with chronikctl group reset-offsets --to-earliest."),
            Self::SharedGroup { .. } => format!("If each should get all records, give each its own {GROUP_ID}."),
            Self::HotPartition { .. } => "Have the producers spread these records over more keys or partitions, or process them faster. Further consumers would stay idle.".to_owned(),
            Self::Retrying { .. } | Self::Rereading { .. } => "The application's log shows whether it fails.".to_owned(),
            Self::NeverCommitted { .. } => "If it should continue after a restart, check that it commits offsets.".to_owned(),
            Self::Slow { can_grow: true, .. } => "Add consumers to the group, or process records faster.".to_owned(),
            Self::Slow { is_alone: true, .. } => "Find out why this member is slower than the others, or why its records take longer.".to_owned(),
            Self::Slow { .. } => "Process records faster, or add partitions and consumers for them. New partitions change the partition of each key.".to_owned(),
            Self::IdleMembers { .. } => "Each partition has one consumer, so further consumers need further partitions.".to_owned(),
        }
    }
}

impl Finding<'_> {
    pub(super) fn assess(self, group: &str, now_ms: i64) -> Assessment {
        let Self { condition, partition, clients } = self;
        let suggestion = match (condition, partition) {
            (
                Condition::Crashing { offset, .. } | Condition::CrashingEarly { offset, .. },
                Some((topic, index)),
            ) => Suggestion::ShowRecords(topic, index, offset),
            (Condition::HotPartition { .. }, Some((topic, index))) => Suggestion::WhyPartition(topic, index),
            _ => Suggestion::DescribeGroup(group),
        };
        let partition = partition.map_or_default(|(topic, index)| format!("{topic}-{index}"));
        let cause = condition.cause(group, &partition, now_ms);
        let diagnosis = diagnosis(condition.code(), cause, condition.remedy(), Some(suggestion));
        Assessment {
            group: group.to_owned(),
            partition,
            clients,
            gravity: condition.gravity(now_ms),
            diagnosis,
        }
    }
}
