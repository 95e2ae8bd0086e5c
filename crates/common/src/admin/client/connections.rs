//! The call that lists the connections of Kafka clients.

use super::settings::too_old_for;
use super::v1::{Query, with_query};
use super::{AdminClient, AdminError};
use crate::admin::v1::{ClientConnections, ConnectionsWithMetrics};

impl AdminClient {
    /// The open connections of Kafka clients. Needs no quorum. Query: `node`, `listener`, `host`, `principal`,
    /// `client_id`, `software`, `sort`, `limit`.
    pub async fn connections(&self, query: &Query<'_>) -> Result<ClientConnections, AdminError> {
        self.question(&with_query("admin/v1/connections", query))
            .await
            .map_err(too_old_for("listing connections"))
    }

    /// Like [`AdminClient::connections`], with the metrics that the clients push. The query can also have `group`.
    pub async fn connections_with_metrics(
        &self,
        query: &Query<'_>,
    ) -> Result<ConnectionsWithMetrics, AdminError> {
        self.question(&with_query("admin/v1/connections", query))
            .await
            .map_err(too_old_for("listing connections"))
    }
}
