//! Finds out whether a node would accept a change, and whether the change is destructive.

use std::sync::{Arc, PoisonError};

use chronik_admin_types::v1::{Endpoint, Hazard, Hazards};
use serde::Serialize;
use serde_json::json;

use super::endpoint::Target;
use super::{AdminClient, AdminError};

impl AdminClient {
    /// Returns the error that a change would get, for a route whose dry run has no plan and thus no response body. The
    /// request is sent as a dry run, whatever its own `dry_run` says.
    pub async fn dry_run<Q: Serialize + Sync, R, const N: usize>(
        &self,
        endpoint: &Endpoint<Q, R, N>,
        names: [&str; N],
        request: &Q,
    ) -> Result<(), AdminError> {
        let mut body = json!(request);
        body["dry_run"] = true.into();
        self.change(&Target::new(endpoint, names, &[]), &body).await
    }

    /// Sends changes or dry runs, and also returns the hazards that the nodes reported for them.
    pub async fn with_hazards<T>(
        &self,
        send: impl AsyncFnOnce(&Self) -> Result<T, AdminError>,
    ) -> Result<(T, Hazards), AdminError> {
        let client = Self { hazards: Arc::default(), ..self.clone() };
        let response = send(&client).await?;
        Ok((response, client.hazards()))
    }

    /// The hazards that the nodes have reported so far, except inside [`AdminClient::with_hazards`].
    pub fn hazards(&self) -> Hazards {
        self.hazards.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn note_hazards(&self, header: &str) {
        self.hazards.lock().unwrap_or_else(PoisonError::into_inner).extend(Hazard::parse_list(header));
    }
}
