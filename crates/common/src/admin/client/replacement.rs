//! The calls for the replacement of a node that has lost its disk.

use chronik_admin_types::v1::{NODE_REPLACEMENT, NodeReplacement, REPLACE_NODE, ReplaceNodeRequest};

use super::settings::too_old_for;
use super::{AdminClient, AdminError};

impl AdminClient {
    /// Checks that a node can be replaced, and records the replacement in the audit log.
    pub async fn replace_node(
        &self,
        node: i32,
        request: &ReplaceNodeRequest,
    ) -> Result<NodeReplacement, AdminError> {
        self.send(&REPLACE_NODE, [&node.to_string()], request).await.map_err(too_old_for("node replace"))
    }

    /// How far the replicas of a node are rebuilt.
    pub async fn node_replacement(&self, node: i32) -> Result<NodeReplacement, AdminError> {
        self.fetch_current(&NODE_REPLACEMENT, [&node.to_string()], &[])
            .await
            .map_err(too_old_for("node replace"))
    }
}
