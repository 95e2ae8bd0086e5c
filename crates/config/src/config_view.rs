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
    /// Its Kafka listeners, the default one first; absent if the node runs version 2.6.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub listeners: Vec<ListenerView>,
}

/// The requirements of a Kafka listener for its clients.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ListenerView {
    /// Its name.
    pub name: String,
    /// Whether it uses TLS.
    pub tls: bool,
    /// Whether it presents the same certificate as the admin API.
    pub has_admin_certificate: bool,
    /// Whether clients must present a certificate.
    pub requires_client_certificate: bool,
    /// Its SASL mechanisms.
    pub sasl: Vec<String>,
    /// The port of the schema registry, if that has this listener's TLS and logins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schema_registry_port: Option<u16>,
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
