//! Diagnoses consumers that do not advance: because of rebalances, open transactions, or themselves.

use std::collections::HashMap;

use chronik_admin_types::units::{count, duration, seconds_between};
use chronik_admin_types::v1::{Diagnosis, TransactionView, partition_named};
use chronik_util::CommandLine;
use chronik_vitals::GroupActivity;

use super::{Client, Evidence, Member, diagnosis};
use crate::{ClusterSnapshot, StuckGroupReport};

/// A client forces rebalances if this many of its members have come and gone.
const MIN_DEPARTURES: u64 = 3;
/// A transaction holds consumers back from this age on.
const TRANSACTION_MIN_AGE_SECS: u64 = 20;

pub(super) fn needs_members(clients: &[Client], snapshot: &ClusterSnapshot) -> bool {
    let mut groups = clients.iter().flat_map(|client| client.activity.groups.values());
    stuck_groups(snapshot).next().is_some() || groups.any(|group| group.joins >= MIN_DEPARTURES)
}

fn stuck_groups(snapshot: &ClusterSnapshot) -> impl Iterator<Item = &StuckGroupReport> {
    snapshot.reports.values().flat_map(|report| &report.node.stuck_groups).filter(|stuck| stuck.has_consumer)
}

/// The problems of groups, by name.
pub(super) struct GroupProblems<'a> {
    /// A client that forces rebalances.
    unstable: HashMap<&'a str, &'a Client>,
    /// A partition whose committed offset does not advance.
    stuck: HashMap<&'a str, &'a str>,
}

impl<'a> GroupProblems<'a> {
    pub(super) fn find(clients: &'a [Client], evidence: &Evidence<'a>) -> Self {
        let groups = clients.iter().flat_map(|it| it.activity.groups.keys().map(move |group| (&**group, it)));
        Self {
            unstable: groups.filter(|(group, client)| rejoining(client, group, evidence).is_some()).collect(),
            stuck: stuck_groups(evidence.snapshot).map(|stuck| (&*stuck.group, &*stuck.partition)).collect(),
        }
    }

    pub(super) fn diagnose(&self, client: &Client, evidence: &Evidence<'_>) -> Vec<Diagnosis> {
        let held = held_back(client, evidence);
        let of_group = |group: &String| {
            let stuck =
                || stuck(client, group, self.stuck.get(&**group).filter(|_| held.is_none())?, evidence);
            rejoining(client, group, evidence).or_else(|| self.disturbed(group)).or_else(stuck)
        };
        let mut diagnoses: Vec<_> = client.activity.groups.keys().filter_map(of_group).collect();
        diagnoses.extend(held);
        diagnoses
    }

    fn disturbed(&self, group: &str) -> Option<Diagnosis> {
        let other = &self.unstable.get(group)?.key.client_id;
        let cause =
            format!("Its group {group} keeps rebalancing, because the client {other} keeps rejoining.");
        let command = CommandLine::new("why client").operand(other);
        Some(diagnosis("group_rebalancing", cause, "Correct that client.", Some(command)))
    }
}

/// The client's current members; `None` if the group's coordinator has not reported.
fn members<'a>(
    client: &'a Client,
    group: &str,
    evidence: &Evidence<'a>,
) -> Option<impl Iterator<Item = &'a Member>> {
    let is_own = |member: &&Member| {
        chronik_vitals::prefix(&member.client_id, chronik_vitals::MAX_TEXT) == client.key.client_id
    };
    Some(evidence.members.get(group)?.iter().filter(is_own))
}

fn rejoining(client: &Client, group: &str, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    let GroupActivity { joins, leaves, evictions, first_leave_ms, last_join_ms } =
        *client.activity.groups.get(group)?;
    // Many instances may share a client id. They do not count if they are still members, or all start and then all stop.
    let has_rejoined = joins >= MIN_DEPARTURES
        && first_leave_ms < last_join_ms
        && members(client, group, evidence)
            .map_or(leaves, |present| joins.saturating_sub(present.count() as u64))
            >= MIN_DEPARTURES;
    let (how, remedy) = if evictions >= MIN_DEPARTURES {
        (
            format!("was removed from the group {group} {} for missing a deadline", count(evictions, "time")),
            "Find the pauses of the process or its network, or raise session.timeout.ms and max.poll.interval.ms.",
        )
    } else if has_rejoined {
        (
            format!("has joined the group {group} {} as a new member", count(joins, "time")),
            "If it processes records for longer than max.poll.interval.ms, raise that or lower max.poll.records. If it restarts, keep one consumer running, or set group.instance.id.",
        )
    } else {
        return None;
    };
    let cause = format!("It {how}, and forces a rebalance each time.");
    Some(diagnosis(
        "forces_rebalances",
        cause,
        remedy,
        Some(CommandLine::new("group describe").operand(group)),
    ))
}

fn stuck(client: &Client, group: &str, partition: &str, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    let (topic, index) = partition_named(partition)?;
    let mut assigned = members(client, group, evidence)?.flat_map(|member| &member.assignment);
    assigned.any(|it| it.0 == topic && i64::from(it.1) == i64::from(index)).then(|| {
        let cause =
            format!("It reads {partition} for the group {group}, whose committed offset does not advance.");
        let remedy = "Find the record on which the application hangs or fails, and correct or skip it.";
        diagnosis("consumer_stuck", cause, remedy, Some(CommandLine::new("why group").operand(group)))
    })
}

fn held_back(client: &Client, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    let snapshot = evidence.snapshot;
    let holds = |TransactionView { transactional_id: id, started_ms, timeout_ms, partitions, .. }: &TransactionView| {
        let age = Some(seconds_between((*started_ms)?, snapshot.taken_at_ms));
        let age = duration(age.filter(|age| *age >= TRANSACTION_MIN_AGE_SECS)?);
        let held = partitions.iter().find(|it| {
            snapshot.image.topic(&it.topic).is_some_and(|topic| client.activity.was_held_in((topic.id, it.partition)))
        })?;
        let (topic, index, timeout) = (&held.topic, held.partition, duration(*timeout_ms as u64 / 1000));
        let cause = format!(
            "It reads only committed records, and waits in {topic}-{index} for the transaction {id}, which has been open for {age} of at most {timeout}."
        );
        let remedy = "Have that producer commit sooner. If it is gone, abort the transaction, which discards its records.";
        Some(diagnosis("open_transaction", cause, remedy, Some(CommandLine::new("transaction abort").operand(id))))
    };
    client.activity.was_held().then(|| evidence.transactions.iter().find_map(holds))?
}
