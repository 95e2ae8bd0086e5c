//! Adds up what the nodes have measured of each client, and diagnoses its problems.
//!
//! A rule needs evidence in the period. Where the cause is a setting, it also checks that the setting still applies.
//! Its commands and the names of settings come from [`advice`](crate::advice).

mod access;
mod applications;
mod consumers;
mod failures;
mod group_ids;
mod performance;
mod streams;
#[cfg(test)]
mod tests;
mod topics;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use chronik_acl::Authorizer;
use chronik_admin_types::v1::{
    Application, ClientActivity, ClientError, ClientVitals, Diagnosis, TransactionView,
};
use chronik_metadata::BrokerId;
use chronik_vitals::{Activity, ClientKey, Denial, ErrorCount, MAX_TEXT, RecordBytes, Report, prefix, stem};
use uuid::Uuid;

use crate::ClusterSnapshot;
use crate::consumers::Assessment;

/// The most client ids that an application lists.
const MAX_LISTED_IDS: usize = 10;

/// The state of the cluster that diagnoses refer to.
pub struct Evidence<'a> {
    /// The metadata, and the leaders' reports of partitions.
    pub snapshot: &'a ClusterSnapshot,
    /// `None` if ACLs are not applied.
    pub authorizer: Option<&'a Authorizer>,
    /// Whether a principal is an API key whose role and rights cause a denial.
    pub role_denies: &'a dyn Fn(&str, &Denial) -> bool,
    /// The unfinished transactions, oldest first.
    pub transactions: &'a [TransactionView],
    /// The groups whose coordinators have responded.
    pub groups: &'a HashMap<String, GroupState>,
    /// The coordinators' assessments.
    pub assessments: &'a [Assessment],
    /// Whether the caller may see a topic. Diagnoses name no others, unless the client has.
    pub sees_topic: &'a dyn Fn(&str) -> bool,
    /// Whether the caller may see a group.
    pub sees_group: &'a dyn Fn(&str) -> bool,
    /// Whether the topic with this id was created automatically.
    pub is_auto_created: fn(Uuid) -> bool,
}

/// A group, as its coordinator reports it.
#[derive(Default)]
pub struct GroupState {
    /// Its members.
    pub members: Vec<Member>,
    /// The topics in which it has committed offsets, each with the highest such partition.
    pub topics: BTreeMap<String, i32>,
}

/// A member of a group.
pub struct Member {
    /// Its client id.
    pub client_id: String,
    /// Its partitions.
    pub assignment: Vec<(String, i32)>,
}

impl GroupState {
    /// The topics of its offsets and assignments; some may appear twice.
    fn read_topics(&self) -> impl Iterator<Item = &String> {
        self.topics.keys().chain(self.members.iter().flat_map(|it| &it.assignment).map(|(topic, _)| topic))
    }
}

impl Member {
    fn belongs_to(&self, client: &Client) -> bool {
        prefix(&self.client_id, MAX_TEXT) == client.key.client_id
    }
}

/// One client, or the sum of several.
#[derive(Default)]
struct Client {
    key: ClientKey,
    activity: Activity,
    bytes: RecordBytes,
    produced_topics: BTreeSet<Uuid>,
    span_ms: u64,
    nodes: BTreeSet<BrokerId>,
    /// The longest total wait for a flush and in a queue on one node, and that node.
    slowest: [(u64, BrokerId); 2],
    is_selected: bool,
    /// The number of its groups, if it is selected by one of several. `activity` then has only that group.
    shared_by: Option<u64>,
}

/// The clients of all nodes that have responded.
#[derive(Default)]
pub struct Clients {
    all: Vec<Client>,
    window_ms: u64,
    overflowed_nodes: Vec<BrokerId>,
}

impl Clients {
    /// Adds up the reports, whose times it converts to the clock that shows `now_ms`.
    pub fn merge(reports: impl IntoIterator<Item = (BrokerId, Report)>, now_ms: i64) -> Self {
        let (mut merged, mut all) = (Self::default(), BTreeMap::<_, Client>::new());
        for (node, report) in reports {
            merged.window_ms = merged.window_ms.max(report.window_ms);
            merged.overflowed_nodes.extend(report.has_overflowed.then_some(node));
            for mut part in report.clients {
                let (client, counters) = (all.entry(part.key).or_default(), part.activity.counters);
                part.activity.shift(now_ms.saturating_sub(report.now_ms));
                client.activity.add(&part.activity);
                client.bytes.add(part.bytes);
                client.span_ms = client.span_ms.max(part.span_ms);
                client.nodes.insert(node);
                client.produced_topics.extend(part.produced_topics);
                client.is_selected |= part.is_selected;
                for (slowest, waited) in client.slowest.iter_mut().zip([counters.flush_us, counters.queue_us])
                {
                    *slowest = (*slowest).max((waited, node));
                }
            }
        }
        merged.all = all.into_iter().map(|(key, client)| Client { key, ..client }).collect();
        merged
    }

    /// Whether a diagnosis depends on [`Evidence::transactions`].
    pub fn needs_transactions(&self) -> bool {
        self.all.iter().any(|client| client.is_selected && client.activity.was_held())
    }

    /// Whether a diagnosis depends on [`Evidence::groups`] and [`Evidence::assessments`]. An evicted consumer sends no
    /// requests to its group, so this is false only for clients that produce to topics that were created on purpose.
    pub fn needs_groups(&self, is_auto_created: fn(Uuid) -> bool) -> bool {
        self.all.iter().filter(|client| client.is_selected).any(|client| {
            client.produced_topics.is_empty()
                || !client.activity.groups.is_empty()
                || client.produced_topics.iter().copied().any(is_auto_created)
        })
    }

    /// The clients that have this group, which only its coordinator has recognised.
    pub fn of_group(&self, group: &str) -> BTreeSet<ClientKey> {
        let members = self.all.iter().filter(|client| client.activity.groups.contains_key(group));
        members.map(|client| client.key.clone()).collect()
    }

    /// Keeps only this group of the clients that have several, unless the name is also theirs. Other requests than those
    /// to a group do not show to which one they belong.
    pub fn narrow_to_group(&mut self, name: &str) {
        for Client { key, activity, shared_by, .. } in &mut self.all {
            let is_named =
                [Some(stem(&key.client_id)), Some(&key.client_id), key.user()].contains(&Some(name));
            if !is_named && activity.groups.len() > 1 && activity.groups.contains_key(name) {
                *shared_by = Some(activity.groups.len() as u64);
                activity.groups.retain(|group, _| group == name);
            }
        }
    }

    /// Diagnoses the selected clients. Returns the first `limit` of them, and of their applications.
    pub fn list(self, evidence: &Evidence<'_>, limit: usize) -> ClientActivity {
        let all = applications::Application::all(&self.all);
        let (groups, mut topics) = (consumers::Groups::new(&all, evidence), topics::Topics::new(evidence));
        let (mut clients, mut applications, now_ms) = (Vec::new(), Vec::new(), evidence.snapshot.taken_at_ms);
        let group_ids = group_ids::GroupIds::new(&self.all, evidence);
        for application in all.iter().filter(|it| it.whole.is_selected) {
            let diagnosed = application.diagnose(evidence, &groups, &mut topics);
            let selected = || diagnosed.iter().map(|(client, _)| *client);
            let diagnoses = applications::distinct(diagnosed.iter().flat_map(|(_, diagnoses)| diagnoses));
            let shared = selected().find_map(applications::shared_id);
            let observed =
                selected().flat_map(|client| groups.assessed(client, true)).map(|it| &it.diagnosis);
            applications.push(Application {
                vitals: Client::sum(selected()).vitals(diagnoses, now_ms),
                client_ids: selected().take(MAX_LISTED_IDS).map(|it| it.key.client_id.clone()).collect(),
                client_count: diagnosed.len() as u64,
                observations: applications::distinct(
                    observed.chain(&shared).chain(&group_ids.observe(&application.whole)),
                ),
            });
            clients.extend(diagnosed.into_iter().map(|(client, diagnoses)| client.vitals(diagnoses, now_ms)));
        }
        let rank = |it: &ClientVitals| {
            (it.diagnoses.is_empty(), Reverse((it.produced_bytes_per_sec + it.fetched_bytes_per_sec) as u64))
        };
        clients.sort_by_key(rank);
        applications.sort_by_key(|it| rank(&it.vitals));
        let (total, application_total) = (clients.len() as u64, applications.len() as u64);
        clients.truncate(limit);
        applications.truncate(limit);
        let (window_ms, overflowed_nodes) = (self.window_ms, self.overflowed_nodes.clone());
        ClientActivity {
            clients,
            total,
            window_ms,
            overflowed_nodes,
            applications,
            application_total,
            unchecked: Vec::from_iter(topics.has_skipped.then(|| "the spelling of topics".to_owned())),
            ..ClientActivity::default()
        }
    }
}

impl Client {
    /// The sum of several clients has the stem of their ids as its own.
    fn sum<'a>(clients: impl Iterator<Item = &'a Self>) -> Self {
        let mut sum = Self::default();
        for (index, client) in clients.enumerate() {
            let id = if index == 0 { &client.key.client_id } else { stem(&client.key.client_id) };
            sum.key = ClientKey { client_id: id.to_owned(), principal: client.key.principal.clone() };
            sum.activity.add(&client.activity);
            sum.bytes.add(client.bytes);
            sum.produced_topics.extend(&client.produced_topics);
            sum.span_ms = sum.span_ms.max(client.span_ms);
            sum.nodes.extend(&client.nodes);
            sum.slowest = [0, 1].map(|part| sum.slowest[part].max(client.slowest[part]));
            sum.is_selected |= client.is_selected;
        }
        sum
    }

    fn errors(&self) -> &[ErrorCount] {
        self.activity.errors.entries()
    }

    fn vitals(&self, diagnoses: Vec<Diagnosis>, now_ms: i64) -> ClientVitals {
        let Activity { counters, hosts, software, groups, throttled_us, .. } = &self.activity;
        let describe = |error: &ErrorCount| ClientError {
            api: error.api_name(),
            code: error.code,
            name: error.name(),
            resource: error.resource.clone(),
            count: error.count,
            age_ms: now_ms.saturating_sub(error.last_ms).max(0) as u64,
            message: error.message.clone(),
        };
        let mut errors: Vec<_> = self.errors().iter().map(describe).collect();
        errors.sort_by_key(|error| Reverse(error.count));
        ClientVitals {
            client_id: self.key.client_id.clone(),
            principal: self.key.principal.clone(),
            hosts: hosts.iter().map(ToString::to_string).collect(),
            software: software.clone(),
            nodes: self.nodes.iter().copied().collect(),
            groups: groups.keys().cloned().collect(),
            new_connections: counters.connections,
            requests_per_sec: per_second(counters.requests, self.span_ms),
            produced_bytes_per_sec: per_second(self.bytes.produced, self.span_ms),
            produced_records_per_sec: per_second(counters.records, self.span_ms),
            fetched_bytes_per_sec: per_second(self.bytes.fetched, self.span_ms),
            batch_bytes: counters.produced_bytes.checked_div(counters.batches),
            error_count: counters.errors,
            errors,
            throttled_ms: throttled_us.values().sum::<u64>() / 1000,
            failed_logins: counters.failed_logins,
            denied_operations: counters.denials,
            latency: performance::latency(&self.activity),
            diagnoses,
        }
    }
}

fn per_second(count: u64, period_ms: u64) -> f64 {
    count as f64 * 1000.0 / period_ms.max(1000) as f64
}
