//! A node's configuration as operators see it.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `GET /admin/v1/nodes/{id}/config`: the configuration that a node started with, without secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConfigView {
    /// The node.
    pub node_id: i32,
    /// Sorted by name.
    pub entries: Vec<ConfigEntry>,
}

/// One value of a node's configuration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConfigEntry {
    /// Its name in the file.
    pub name: String,
    /// The value as text; absent if it is secret or not set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Where it comes from: `flag --data-dir`, `CHRONIK_DATA_DIR`, `file /etc/chronik/node1.toml, line 3`, `default`.
    pub origin: String,
    /// Whether it is secret.
    #[serde(default)]
    pub secret: bool,
}
