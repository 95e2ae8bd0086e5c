//! The operator's requests. Each change leaves an audit entry.

use serde_json::{Value, json};
use tokio::time::sleep;

use super::client::{ATTEMPTS, BACKOFF};
use crate::clients::admin::{self, Request, Route};
use crate::clients::session::Session;
use crate::network::MachineId;

/// The reports that fill caches. A node records the uses of topics only for the last one, since it has no state files.
const REPORTS: [&str; 11] = [
    "/metrics",
    "health",
    "topics",
    "groups",
    "transactions",
    "clients",
    "traffic",
    "traffic/usage?by=principal",
    "measurements/state",
    "journal",
    "usage/topics",
];

/// An operator, who sends all requests to one node.
pub struct Operator<'a> {
    session: &'a Session,
    route: Route,
}

impl<'a> Operator<'a> {
    pub fn new(session: &'a Session, server: MachineId) -> Self {
        Self { session, route: Route { server, forwarder: if server == 1 { 2 } else { 1 } } }
    }

    /// Repeats a request until it succeeds. A relative path is below `/admin/v1`.
    pub async fn send(&self, method: &'static str, path: &str, body: Value) -> Result<Value, String> {
        let path = if path.starts_with('/') { path.to_owned() } else { format!("/admin/v1/{path}") };
        let request =
            Request { method, path, body: if body.is_null() { String::new() } else { body.to_string() } };
        let mut response = admin::Response::default();
        for _ in 0..ATTEMPTS {
            response = admin::send(self.session, self.route, &request).await;
            if response.is_success() {
                return Ok(response.body);
            }
            sleep(BACKOFF).await;
        }
        Err(format!("{method} {} got {} {}", request.path, response.status, response.body))
    }

    pub async fn read_reports(&self) -> Result<(), String> {
        for path in REPORTS {
            self.send("GET", path, Value::Null).await?;
        }
        Ok(())
    }

    /// Creates and deletes a user with an ACL and a quota, and an API key.
    pub async fn grant_and_revoke(&self, name: &str) -> Result<(), String> {
        let (principal, entity) = (format!("User:{name}"), json!({"user": name}));
        let acl = json!({
            "principal": principal, "host": "*", "permission": "allow", "operation": "read",
            "resource_type": "topic", "name": name, "pattern_type": "literal",
        });
        self.send("POST", "users", json!({"name": name, "password": "the password of a user"})).await?;
        self.send("POST", "acls", json!({"acls": [acl]})).await?;
        self.send("PATCH", "quotas", json!({"entity": entity, "limits": {"producer_byte_rate": 1 << 20}}))
            .await?;
        let key = self.send("POST", "keys", json!({"name": name, "role": "read"})).await?;
        self.send("DELETE", &format!("keys/{}", key["id"].as_str().unwrap_or_default()), json!({})).await?;
        self.send("DELETE", "quotas", json!({"entity": entity})).await?;
        self.send("DELETE", "acls", json!({"filters": [{"principal": principal}]})).await?;
        self.send("DELETE", &format!("users/{name}"), json!({})).await.map(drop)
    }
}
