//! Diagnoses the clients of groups: from the coordinators' assessments, their rebalances, and open transactions.

use std::collections::{BTreeMap, HashMap, HashSet};

use chronik_admin_types::units::{count, duration, seconds_between};
use chronik_admin_types::v1::{Diagnosis, TransactionView};
use chronik_vitals::{ClientKey, GroupActivity, MAX_TEXT, prefix, stem};

use super::applications::Application;
use super::{Client, Evidence};
use crate::advice::{
    GROUP_INSTANCE_ID, MAX_POLL_INTERVAL, MAX_POLL_RECORDS, SESSION_TIMEOUT, Suggestion, diagnosis,
};
use crate::consumers::{Assessment, Gravity};

/// An application forces rebalances if this many of its members have come and gone.
const MIN_DEPARTURES: u64 = 3;
/// A transaction holds consumers back from this age on.
const TRANSACTION_MIN_AGE_SECS: u64 = 20;
const FORCES_REBALANCES: &str = "forces_rebalances";

/// The problems of groups.
pub(super) struct Groups<'a> {
    evidence: &'a Evidence<'a>,
    assessments: BTreeMap<&'a ClientKey, Vec<&'a Assessment>>,
    /// For each group, an application that forces rebalances.
    unstable: HashMap<&'a str, &'a str>,
}

impl<'a> Groups<'a> {
    pub(super) fn new(applications: &'a [Application<'a>], evidence: &'a Evidence<'a>) -> Self {
        let mut assessments = BTreeMap::<_, Vec<_>>::new();
        for assessment in evidence.assessments {
            for client in &assessment.clients {
                assessments.entry(client).or_default().push(assessment);
            }
        }
        let mut groups = Self { evidence, assessments, unstable: HashMap::new() };
        for application in applications {
            for (group, found) in groups.rejoining(application) {
                if found.code == FORCES_REBALANCES {
                    groups.unstable.insert(group, &application.whole.key.client_id);
                }
            }
        }
        groups
    }

    /// The assessments of a client that are observations, or else those that are problems.
    pub(super) fn assessed(
        &self,
        client: &Client,
        is_observation: bool,
    ) -> impl Iterator<Item = &'a Assessment> {
        let all = self.assessments.get(&client.key).into_iter().flatten().copied();
        let is_own =
            |it: &&Assessment| client.shared_by.is_none() || client.activity.groups.contains_key(&it.group);
        all.filter(is_own).filter(move |it| (it.gravity == Gravity::Observation) == is_observation)
    }

    pub(super) fn has_problem(&self, application: &Application<'_>) -> bool {
        application.clients.iter().any(|client| self.assessed(client, false).next().is_some())
    }

    /// Diagnoses the members that an application has lost or replaced, by group.
    pub(super) fn rejoining<'s>(&self, application: &'s Application<'_>) -> BTreeMap<&'s str, Diagnosis> {
        let groups = application.whole.activity.groups.iter();
        groups.filter_map(|(group, it)| Some((&**group, self.departures(application, group, it)?))).collect()
    }

    fn departures(
        &self,
        application: &Application<'_>,
        group: &str,
        activity: &GroupActivity,
    ) -> Option<Diagnosis> {
        let GroupActivity { joins, evictions, poll_timeouts, overdue_rejoins, .. } = *activity;
        let longer =
            format!("Process records faster, raise {MAX_POLL_INTERVAL} or lower {MAX_POLL_RECORDS}.");
        let overdue = poll_timeouts + overdue_rejoins;
        let (how, remedy) = if overdue >= MIN_DEPARTURES {
            (
                format!("has left the group {group} {} after {MAX_POLL_INTERVAL}", count(overdue, "time")),
                longer,
            )
        } else if poll_timeouts > 0 {
            let times = count(poll_timeouts, "time");
            let cause = format!(
                "It has exceeded {MAX_POLL_INTERVAL} {times}, and so has lost its partitions in the group {group}."
            );
            return Some(diagnosis(
                "consumer_evicted",
                cause,
                longer,
                Some(Suggestion::DescribeGroup(group)),
            ));
        } else if evictions >= MIN_DEPARTURES {
            (
                format!(
                    "was removed from the group {group} {} for missing a deadline",
                    count(evictions, "time")
                ),
                format!(
                    "Find the pauses of the process or its network, or raise {SESSION_TIMEOUT} and {MAX_POLL_INTERVAL}."
                ),
            )
        } else if self.restarts_beside_others(application, group, activity) {
            (
                format!("has joined the group {group} {} as a new member", count(joins, "time")),
                format!(
                    "Find out why it restarts, and keep one consumer running. With {GROUP_INSTANCE_ID}, a restart causes no rebalance."
                ),
            )
        } else {
            return None;
        };
        let cause = format!("It {how}, and forces a rebalance each time.");
        Some(diagnosis(FORCES_REBALANCES, cause, remedy, Some(Suggestion::DescribeGroup(group))))
    }

    /// A batch job that has its group to itself disturbs no other member.
    fn restarts_beside_others(
        &self,
        application: &Application<'_>,
        group: &str,
        activity: &GroupActivity,
    ) -> bool {
        let GroupActivity { joins, first_leave_ms, last_join_ms, .. } = *activity;
        let has_rejoined = joins >= MIN_DEPARTURES && first_leave_ms < last_join_ms;
        let Some(state) = self.evidence.groups.get(group).filter(|_| has_rejoined) else { return false };
        let is_new = |it: &GroupActivity| it.last_join_ms.is_some() && it.last_join_ms > first_leave_ms;
        let newcomers =
            application.clients.iter().filter(|it| it.activity.groups.get(group).is_some_and(is_new));
        let newcomers: HashSet<_> = newcomers.map(|it| &*it.key.client_id).collect();
        let ids = || state.members.iter().map(|member| prefix(&member.client_id, MAX_TEXT));
        let own_stem = stem(&application.clients[0].key.client_id);
        // Instances do not count if they are still members.
        let present = ids().filter(|id| stem(id) == own_stem).count() as u64;
        let has_others = ids().any(|id| !newcomers.contains(id)) || (newcomers.len() == 1 && present > 1);
        has_others && joins.saturating_sub(present) >= MIN_DEPARTURES
    }

    /// `rejoining` are the results of [`Self::rejoining`] for the client's application.
    pub(super) fn diagnose(&self, client: &Client, rejoining: &BTreeMap<&str, Diagnosis>) -> Vec<Diagnosis> {
        let held = held_back(client, self.evidence);
        let is_explained = |it: &&Assessment| held.is_some() && it.diagnosis.code == "consumer_stuck";
        let assessed: Vec<_> = self.assessed(client, false).filter(|it| !is_explained(it)).collect();
        let of_group = |(group, activity): (&String, &GroupActivity)| match rejoining.get(&**group) {
            _ if assessed.iter().any(|it| prefix(&it.group, MAX_TEXT) == group) => None,
            Some(found) => (*activity != GroupActivity::default()).then(|| found.clone()),
            None => self.disturbed(group),
        };
        let others = client.activity.groups.iter().filter_map(of_group);
        assessed.iter().map(|it| it.diagnosis.clone()).chain(others).chain(held.clone()).collect()
    }

    fn disturbed(&self, group: &str) -> Option<Diagnosis> {
        let other = self.unstable.get(group)?;
        let cause =
            format!("Its group {group} keeps rebalancing, because the client {other} keeps rejoining.");
        Some(diagnosis(
            "group_rebalancing",
            cause,
            "Correct that client.",
            Some(Suggestion::WhyClient(other)),
        ))
    }
}

fn held_back(client: &Client, evidence: &Evidence<'_>) -> Option<Diagnosis> {
    let snapshot = evidence.snapshot;
    let may_read = |topic: &String| {
        let mut groups = client.activity.groups.keys().filter_map(|group| evidence.groups.get(group));
        client.shared_by.is_none() || groups.any(|group| group.read_topics().any(|it| it == topic))
    };
    let holds = |TransactionView { transactional_id: id, started_ms, timeout_ms, partitions, .. }: &TransactionView| {
        let age = Some(seconds_between((*started_ms)?, snapshot.taken_at_ms));
        let age = duration(age.filter(|age| *age >= TRANSACTION_MIN_AGE_SECS)?);
        let held = partitions.iter().filter(|it| may_read(&it.topic)).find(|it| {
            snapshot.image.topic(&it.topic).is_some_and(|topic| client.activity.was_held_in((topic.id, it.partition)))
        })?;
        let (topic, index, timeout) = (&held.topic, held.partition, duration(*timeout_ms as u64 / 1000));
        let cause = format!(
            "It reads only committed records, and waits in {topic}-{index} for the transaction {id}, which has been open for {age} of at most {timeout}."
        );
        let remedy = "Have that producer commit sooner. If it is gone, abort the transaction, which discards its records.";
        Some(diagnosis("open_transaction", cause, remedy, Some(Suggestion::AbortTransaction(id))))
    };
    client.activity.was_held().then(|| evidence.transactions.iter().find_map(holds))?
}
