//! Adds up what the nodes have measured of each client, and diagnoses its problems.
//!
//! A rule needs evidence in the period. Where the cause is a setting, it also checks that the setting still applies.
//!
//! Must never: suggest a command that contains a client's text unquoted.

mod access;
mod consumers;
mod failures;
mod performance;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use chronik_acl::Authorizer;
use chronik_admin_types::v1::{ClientError, ClientList, ClientVitals, Diagnosis, TransactionView};
use chronik_metadata::BrokerId;
use chronik_util::CommandLine;
use chronik_vitals::{Activity, ClientKey, ErrorCount, RecordBytes, Report};

use crate::ClusterSnapshot;

/// The state of the cluster that diagnoses refer to.
pub struct Evidence<'a> {
    /// The metadata, and the nodes' reports of stuck groups.
    pub snapshot: &'a ClusterSnapshot,
    /// `None` if ACLs are not applied.
    pub authorizer: Option<&'a Authorizer>,
    /// The unfinished transactions, oldest first.
    pub transactions: &'a [TransactionView],
    /// The members of the groups whose coordinators have responded.
    pub members: &'a HashMap<String, Vec<Member>>,
}

/// A member of a group.
pub struct Member {
    /// Its client id.
    pub client_id: String,
    /// Its partitions.
    pub assignment: Vec<(String, i32)>,
}

#[derive(Default)]
struct Client {
    key: ClientKey,
    activity: Activity,
    bytes: RecordBytes,
    span_ms: u64,
    nodes: Vec<BrokerId>,
    /// The longest total wait for a flush and in a queue on one node, and that node.
    slowest: [(u64, BrokerId); 2],
    is_selected: bool,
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
                client.nodes.push(node);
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

    /// Whether a diagnosis depends on [`Evidence::members`].
    pub fn needs_members(&self, snapshot: &ClusterSnapshot) -> bool {
        consumers::needs_members(&self.all, snapshot)
    }

    /// Diagnoses the selected clients, and returns the first `limit`.
    pub fn list(self, evidence: &Evidence<'_>, limit: usize) -> ClientList {
        let groups = consumers::GroupProblems::find(&self.all, evidence);
        let mut misspellings = failures::Misspellings::new(&evidence.snapshot.image);
        let describe = |client: &Client| {
            let mut diagnoses = access::diagnose(client, evidence);
            diagnoses.extend(failures::diagnose(client, evidence, &mut misspellings));
            diagnoses.extend(groups.diagnose(client, evidence));
            diagnoses.extend(performance::diagnose(client, evidence));
            client.vitals(diagnoses, evidence.snapshot.taken_at_ms)
        };
        let mut clients: Vec<_> = self.all.iter().filter(|client| client.is_selected).map(describe).collect();
        clients.sort_by_key(|it| {
            (it.diagnoses.is_empty(), Reverse((it.produced_bytes_per_sec + it.fetched_bytes_per_sec) as u64))
        });
        let (total, Self { window_ms, overflowed_nodes, .. }) = (clients.len() as u64, self);
        clients.truncate(limit);
        ClientList { clients, total, window_ms, overflowed_nodes, ..ClientList::default() }
    }
}

impl Client {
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
            nodes: self.nodes.clone(),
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

fn diagnosis(
    code: &str,
    cause: String,
    remedy: impl Into<String>,
    command: Option<CommandLine>,
) -> Diagnosis {
    let command = command.map(|command| command.to_string());
    Diagnosis { code: code.to_owned(), is_cluster_fault: false, cause, remedy: remedy.into(), command }
}

fn cluster_fault(code: &str, cause: String, remedy: impl Into<String>, command: CommandLine) -> Diagnosis {
    Diagnosis { is_cluster_fault: true, ..diagnosis(code, cause, remedy, Some(command)) }
}
