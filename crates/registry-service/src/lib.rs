//! The schema registry of a node. `chronik-registry` has its state and its rules; `README.md` describes the design.
//!
//! | Module | Purpose |
//! |---|---|
//! | `admin` | The operations of the admin API |
//! | `queries`, `changes` | Serves requests from the copy; plans changes on it, and has the topic's leader append them |
//! | `usage` | Finds schema ids in the records of topics |
//! | `copy` | This node's copy of the state |
//! | `topic` | Reads and appends at the leader of `_schemas` |
//!
//! Must never: know anything of HTTP connections, or report a schema as missing from a copy that may lag.

mod admin;
mod changes;
mod copy;
mod failure;
mod queries;
mod topic;
mod usage;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use chronik_acl::Operation;
use chronik_cluster::calls::Handlers;
use chronik_limits::{LastRejection, SCHEMA_REGISTRY_BYTES, Usage};
use chronik_node::base::context::Context;
use chronik_node::coordinators::groups::ConsumerGroups;
use chronik_node::data::topics::Topics;
use chronik_registry::Resource;
use chronik_util::worker::Worker;

pub use self::admin::{SchemaFilter, SubjectFilter, changed_values};
pub use self::changes::Changed;
pub use self::failure::Failure;

/// Decides what the caller of a request may do. Unlike an authorizer, it can move to another thread.
pub type Rights = Arc<dyn Fn(Operation, Resource<'_>) -> bool + Send + Sync>;

/// The service that serves and changes schemas.
pub struct Registry {
    context: Arc<Context>,
    topics: Arc<Topics>,
    groups: Arc<ConsumerGroups>,
    copy: copy::LocalCopy,
    /// Converts the schemas that deserializers request, so that they never wait for a compatibility check.
    lookups: Worker,
    /// Parses and compares schemas for all other requests.
    worker: Worker,
    /// Held while this node has the leader append a change, so that its own changes do not conflict.
    changing: tokio::sync::Mutex<()>,
    /// Whether this process has made a change.
    has_changed: AtomicBool,
    /// On the topic's leader, held from the comparison of the end offset until the batch is applied.
    appending: tokio::sync::Mutex<()>,
    scans: usage::Scans,
    last_full: LastRejection,
}

impl Registry {
    /// Creates the service. It does nothing while the cluster's registry is disabled.
    pub fn new(topics: Arc<Topics>, groups: Arc<ConsumerGroups>) -> Self {
        Self {
            context: groups.context.clone(),
            topics,
            groups,
            copy: copy::LocalCopy::default(),
            lookups: Worker::default(),
            worker: Worker::default(),
            changing: tokio::sync::Mutex::default(),
            has_changed: AtomicBool::new(false),
            appending: tokio::sync::Mutex::default(),
            scans: usage::Scans::default(),
            last_full: LastRejection::default(),
        }
    }

    /// Responds to the calls of all nodes, including this one.
    pub fn serve_peers(self: &Arc<Self>, handlers: &Handlers) {
        handlers.serve(self, Self::read_here);
        handlers.serve(self, Self::append_here);
        handlers.serve(self, Self::scan_here);
    }

    /// Starts the task that keeps this node's copy current.
    pub fn start_tasks(self: &Arc<Self>) {
        self.context.tasks.spawn("schema registry", self, copy::follow);
    }

    /// The memory of this node's copy.
    pub fn limit_usage(&self) -> Usage {
        let bytes = self.copy.snapshot().map_or(0, |snapshot| snapshot.state.bytes());
        SCHEMA_REGISTRY_BYTES.usage(bytes, self.context.resources.schemas()).reached_by(&self.last_full)
    }
}
