//! The admin HTTP API. `docs/openapi.json` describes it.
//!
//! `chronik_admin_types` declares each operation. A module's function `routes` joins these declarations with the
//! functions that call the node's services, and one generic handler (`route`) serves them all. New routes are under
//! `/admin/v1`.
//!
//! A node that does not know the cluster's key yet rejects every route that needs one: a missing key never opens the
//! API. The role of a key decides what it allows: reading needs `read`, changes need `operator`, and the management
//! of access needs `admin`. Records need a right of their own. A caller that is bound to a Kafka principal also
//! needs that principal's ACLs. Errors are problem details (RFC 9457). Every change leaves a line in the log, whatever
//! its result.
//!
//! Every node can serve every request. A handler is dropped if its caller disconnects; a change that the node has
//! proposed by then is still executed. Every change must therefore be safe to repeat.

mod access;
mod acl_check;
mod acls;
mod api;
mod api_error;
mod audit;
mod audit_log;
mod auth;
mod body;
mod bound;
mod bundle;
mod call;
mod changes;
mod clients;
mod connections;
mod filter;
mod forward;
mod idempotency;
mod keys;
mod limiter;
mod metrics;
mod openapi;
mod parameters;
mod principal;
mod probes;
mod problem;
mod quotas;
mod records;
mod registry;
mod rejected_requests;
mod route;
mod router;
mod server;
mod settings;
mod stale_metadata;
mod starting;
mod status;
#[cfg(test)]
mod tests;
mod tokens;
mod users;
mod v1;

pub use api::{AdminPort, Api};
pub use forward::AdminRequest;
pub use metrics::{FAMILIES, Family, Kind, Total, render_metrics};
pub use probes::serve_probes;
pub use problem::problem;
pub use registry::RegistryPort;
pub use router::{declarations, openapi_document};
pub use starting::StartingNode;
