//! Measures the vital signs of clients: see [`chronik_vitals`]. Requests count into the activity of their own
//! connection, so they take no lock that connections share.

pub(crate) mod closed;
pub(crate) mod errors;
pub(crate) mod membership;

use chronik_util::now_ms;
use chronik_vitals::{ClientTable, History, Report, Selection, Totals};
use kafka_protocol::messages::ApiKey;
use tokio::time::Instant;

use crate::LogRateLimiter;

/// The vital signs of all clients of a node.
#[derive(Debug)]
pub struct Vitals {
    started: Instant,
    history: History,
    totals: Totals,
    log: LogRateLimiter,
}

impl Default for Vitals {
    fn default() -> Self {
        let (history, totals, log) = Default::default();
        Self { started: Instant::now(), history, totals, log }
    }
}

impl Vitals {
    /// Records the activity since the last call, and logs each producer whose records begin to be rejected.
    pub(crate) fn record(&mut self, table: ClientTable) {
        for (key, error) in table.errors() {
            if error.api_key() == Some(ApiKey::Produce)
                && !error.error().is_retriable()
                && !self.history.has_error(key, error)
                && let Some(held_back) = self.log.may_log(Instant::now())
            {
                tracing::info!(
                    client_id = ?key.client_id,
                    principal = ?key.principal.as_deref().unwrap_or_default(),
                    topic = ?error.resource,
                    error = error.name(),
                    reason = ?error.message,
                    held_back,
                    "a producer's records are rejected"
                );
            }
        }
        let uptime_ms = self.started.elapsed().as_millis() as u64;
        self.totals.record(uptime_ms, &table);
        self.history.record(uptime_ms, table);
    }

    /// Reports the selected clients.
    pub fn report(&self, selection: &Selection) -> Report {
        self.history.report(selection, now_ms())
    }

    /// The counters of the per-client metrics.
    pub fn totals(&self) -> &Totals {
        &self.totals
    }
}
