//! The counters of the per-client metrics, with a bounded number of label values.

use std::collections::BTreeMap;

use crate::{ClientTable, Counters, RETENTION_MS};

pub(crate) const MAX_CLIENT_IDS: usize = 500;
/// Connections that have not authenticated get a label only while there are fewer than this.
const MAX_UNAUTHENTICATED_IDS: usize = 100;
const MAX_ERRORS: usize = 10;
/// The label of all further client ids and errors.
const OTHER: &str = "(other)";

/// The counters of one client id.
#[derive(Debug, Clone, Default)]
pub struct ClientTotals {
    /// The sums.
    pub counters: Counters,
    /// The delay by quotas, in microseconds.
    pub throttled_us: u64,
    /// The errors by name.
    pub errors: BTreeMap<String, u64>,
    /// When it was last active, in milliseconds since the node started.
    pub active_ms: u64,
}

/// The counters by client id. An id that has been inactive for [`RETENTION_MS`] gives up its label.
#[derive(Debug, Clone, Default)]
pub struct Totals(pub BTreeMap<String, ClientTotals>);

impl Totals {
    /// Adds the activity since the last call.
    pub fn record(&mut self, uptime_ms: u64, table: &ClientTable) {
        self.0.retain(|_, totals| totals.active_ms + RETENTION_MS > uptime_ms);
        for (key, activity) in &table.clients {
            let limit = if key.principal.is_some() { MAX_CLIENT_IDS } else { MAX_UNAUTHENTICATED_IDS };
            let totals = labelled(&mut self.0, &key.client_id, limit);
            totals.active_ms = uptime_ms;
            totals.counters.add(&activity.counters);
            totals.throttled_us += activity.throttled_us.values().sum::<u64>();
            for error in activity.errors.entries() {
                *labelled(&mut totals.errors, &error.name(), MAX_ERRORS) += error.count;
            }
        }
    }
}

fn labelled<'a, T: Default>(values: &'a mut BTreeMap<String, T>, label: &str, limit: usize) -> &'a mut T {
    let label = if values.len() < limit || values.contains_key(label) { label } else { OTHER };
    values.entry(label.to_owned()).or_default()
}
