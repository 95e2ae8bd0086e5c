//! A running node, which serves Kafka's requests by means of its services.

use std::ops::Deref;
use std::sync::Arc;

use chronik_kafka::Traffic;
use chronik_operations::Services;

/// A running node. Cheap to clone.
#[derive(Clone)]
pub struct Node(pub(crate) Services);

impl Deref for Node {
    type Target = Services;

    fn deref(&self) -> &Services {
        &self.0
    }
}

impl Node {
    /// The metadata that this node has applied.
    pub fn image(&self) -> Arc<chronik_metadata::MetadataImage> {
        self.context.metadata.image()
    }

    /// This node's broker id.
    pub fn id(&self) -> i32 {
        self.context.id()
    }

    /// The counters that the node reads from its Kafka server. A caller that creates the server must pass them to it.
    pub fn kafka_traffic(&self) -> Arc<Traffic> {
        self.ports.traffic.clone()
    }
}
