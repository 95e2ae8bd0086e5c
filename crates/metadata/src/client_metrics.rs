//! The subscriptions to client metrics (KIP-714). A subscription exists while it has a setting.
//!
//! Names and values are opaque here; the proposer validates them.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::command::Outcome;
use super::error::MetadataError;
use super::image::MetadataImage;

/// The most subscriptions. Every push is matched against all of them.
const MAX_SUBSCRIPTIONS: usize = 64;

/// Values by the name of the subscription and of the setting.
pub type ClientMetricsConfigs = BTreeMap<String, BTreeMap<String, String>>;

impl MetadataImage {
    /// The settings of all subscriptions.
    pub fn client_metrics(&self) -> &Arc<ClientMetricsConfigs> {
        &self.client_metrics
    }

    pub(super) fn alter_client_metrics(
        &mut self,
        name: String,
        changes: BTreeMap<String, Option<String>>,
    ) -> Result<Outcome, MetadataError> {
        let mut values = self.client_metrics.get(&name).cloned().unwrap_or_default();
        values.retain(|setting, _| !changes.contains_key(setting));
        values.extend(changes.into_iter().filter_map(|(setting, value)| Some((setting, value?))));
        if values.is_empty() {
            Arc::make_mut(&mut self.client_metrics).remove(&name);
        } else if self.client_metrics.len() < MAX_SUBSCRIPTIONS || self.client_metrics.contains_key(&name) {
            Arc::make_mut(&mut self.client_metrics).insert(name, values);
        } else {
            let reason =
                format!("a cluster can have {MAX_SUBSCRIPTIONS} client metrics subscriptions; delete one");
            return Err(MetadataError::LimitReached { reason });
        }
        Ok(Outcome::ClientMetricsAltered)
    }
}
