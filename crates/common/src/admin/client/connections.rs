//! The calls that list the connections of Kafka clients, and the traffic between racks.

use chronik_admin_types::v1::{ConnectionList, LIST_CONNECTIONS, RACK_TRAFFIC, RackTraffic};

use super::settings::too_old_for;
use super::v1::Query;
use super::{AdminClient, AdminError};

impl AdminClient {
    /// The traffic within and between racks. Needs no quorum. Query: `node`, `topic`, `client_id`, `limit`.
    pub async fn traffic(&self, query: &Query<'_>) -> Result<RackTraffic, AdminError> {
        self.fetch_current(&RACK_TRAFFIC, [], query).await.map_err(too_old_for("counting traffic"))
    }

    /// Lists the open connections of Kafka clients, with the metrics that they push. Needs no quorum. Query:
    /// `node`, `listener`, `host`, `principal`, `client_id`, `software`, `group`, `sort`, `limit`.
    pub async fn list_connections(&self, query: &Query<'_>) -> Result<ConnectionList, AdminError> {
        self.fetch_current(&LIST_CONNECTIONS, [], query).await.map_err(too_old_for("listing connections"))
    }
}
