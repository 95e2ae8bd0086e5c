//! The calls that list the connections of Kafka clients, and the traffic between racks.

use super::settings::too_old_for;
use super::v1::{Query, with_query};
use super::{AdminClient, AdminError};
use crate::admin::v1::{ClientConnections, ConnectionsWithMetrics, RackTraffic};

impl AdminClient {
    /// The traffic within and between racks. Needs no quorum. Query: `node`, `topic`, `client_id`, `limit`.
    pub async fn traffic(&self, query: &Query<'_>) -> Result<RackTraffic, AdminError> {
        self.question(&with_query("admin/v1/traffic", query)).await.map_err(too_old_for("counting traffic"))
    }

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
