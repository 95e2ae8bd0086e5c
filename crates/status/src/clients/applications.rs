//! Groups clients into applications, and applies each rule to a single client or to the whole application.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::v1::Diagnosis;
use chronik_vitals::{is_streams_thread, stem};

use super::consumers::Groups;
use super::topics::Topics;
use super::{Client, Evidence, access, failures, performance, streams};
use crate::advice::{CLIENT_ID, diagnosis};

/// The clients with the same principal, stem and groups.
pub(super) struct Application<'a> {
    pub(super) clients: Vec<&'a Client>,
    /// Their sum.
    pub(super) whole: Client,
}

impl<'a> Application<'a> {
    /// A client without a group belongs to the others with its stem, unless those have different groups.
    pub(super) fn all(clients: &'a [Client]) -> Vec<Self> {
        let mut by_stem = BTreeMap::<_, BTreeMap<Vec<&String>, Vec<&Client>>>::new();
        for client in clients {
            let by_groups = by_stem.entry((&client.key.principal, stem(&client.key.client_id))).or_default();
            by_groups.entry(client.activity.groups.keys().collect()).or_default().push(client);
        }
        let split = by_stem.into_values().flat_map(|by_groups| {
            let is_one = by_groups.keys().filter(|groups| !groups.is_empty()).count() <= 1;
            let parts = by_groups.into_values();
            if is_one { vec![parts.flatten().collect()] } else { parts.collect::<Vec<Vec<_>>>() }
        });
        split.map(|clients| Self { whole: Client::sum(clients.iter().copied()), clients }).collect()
    }

    pub(super) fn is_streams(&self) -> bool {
        self.clients.iter().any(|client| is_streams_thread(&client.key.client_id))
    }

    /// Diagnoses each selected client.
    pub(super) fn diagnose(
        &self,
        evidence: &Evidence<'_>,
        groups: &Groups<'_>,
        topics: &mut Topics<'_>,
    ) -> Vec<(&'a Client, Vec<Diagnosis>)> {
        let of_requests = |client: &Client, topics: &mut Topics<'_>| {
            let mut diagnoses = access::diagnose(client, evidence, topics);
            diagnoses.extend(topics.diagnose(client));
            diagnoses.extend(failures::diagnose(client, evidence));
            diagnoses
        };
        // The clients of Streams fail together. Other ids with one stem, such as `producer-1`, may be unrelated.
        let shared = (self.is_streams() && self.whole.is_selected).then(|| {
            let mut diagnoses = of_requests(&self.whole, topics);
            let has_missing_topic =
                diagnoses.iter().any(|it| it.code == "unknown_topic" && it.command.is_some());
            diagnoses.extend(streams::diagnose(&self.whole, evidence).filter(|_| !has_missing_topic));
            diagnoses
        });
        let rejoining = groups.rejoining(self);
        // A consumer that keeps restarting also opens many connections.
        let churn = performance::short_connections(&self.whole)
            .filter(|_| rejoining.is_empty() && !groups.has_problem(self));
        let selected = self.clients.iter().copied().filter(|client| client.is_selected);
        let diagnose = |client: &'a Client| {
            if client.shared_by.is_some() {
                return (client, groups.diagnose(client, &rejoining));
            }
            let mut diagnoses = shared.clone().unwrap_or_else(|| of_requests(client, topics));
            // A client whose requests fail often reconnects because of that.
            let is_wasteful = diagnoses.is_empty() && performance::has_mostly_short_connections(client);
            diagnoses.extend(groups.diagnose(client, &rejoining));
            diagnoses.extend(performance::diagnose(client, evidence));
            diagnoses.extend(churn.clone().filter(|_| is_wasteful));
            (client, diagnoses)
        };
        selected.map(diagnose).collect()
    }
}

/// Notes that the figures of a group's client include those of other groups.
pub(super) fn shared_id(client: &Client) -> Option<Diagnosis> {
    let cause = format!(
        "The consumers of {} groups have the client id {}. The figures and errors above are those of all of them, and are not diagnosed here.",
        client.shared_by?, client.key.client_id
    );
    Some(diagnosis("shared_client_id", cause, format!("Give each application its own {CLIENT_ID}."), None))
}

/// Keeps the first of the diagnoses with the same code and command.
pub(super) fn distinct<'d>(diagnoses: impl IntoIterator<Item = &'d Diagnosis>) -> Vec<Diagnosis> {
    const MAX_DIAGNOSES: usize = 20;
    let mut seen = BTreeSet::new();
    diagnoses
        .into_iter()
        .filter(|it| seen.insert((&it.code, &it.command)))
        .take(MAX_DIAGNOSES)
        .cloned()
        .collect()
}
