//! Traffic and certificates of this node's ports.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use crate::base::readiness::Readiness;
use chronik_kafka::Traffic;
use chronik_kafka::telemetry::SubscriptionCache;
use chronik_status::views::UNSUPPORTED_REPORTED;
use chronik_tls::{NodeTls, Tls};

/// The counters and certificates that belong to this node's ports.
#[derive(Default)]
pub struct Ports {
    /// Counts the requests of Kafka clients.
    pub traffic: Arc<Traffic>,
    /// Which metrics are requested from Kafka clients.
    pub subscriptions: SubscriptionCache,
    /// Whether this node accepts Kafka clients.
    pub is_serving: AtomicBool,
    /// Whether this node has begun to close its connections in order to stop.
    pub is_closing: AtomicBool,
    /// What the readiness probe reports.
    pub readiness: Readiness,
    /// The certificates of all ports that speak TLS.
    pub tls: Vec<Arc<Tls>>,
    /// The certificates for traffic between nodes; `None` if that is not encrypted.
    pub node_tls: Option<Arc<NodeTls>>,
}

impl Ports {
    /// Describes the unsupported requests that health reports, each with its API, version and client id.
    pub fn recent_unsupported_requests(&self) -> Vec<String> {
        let recent =
            self.traffic.unsupported().into_iter().filter(|counted| counted.age < UNSUPPORTED_REPORTED);
        recent.map(|counted| counted.request.to_string()).collect()
    }

    /// Describes what is wrong with this node's certificates, other than their expiry.
    pub fn certificate_problems(&self, now_ms: i64) -> Vec<String> {
        let ports = self.tls.iter().filter_map(|tls| tls.problem(now_ms));
        ports.chain(self.node_tls.iter().filter_map(|tls| tls.problem(now_ms))).collect()
    }

    /// When the first of this node's certificates expires, in milliseconds since 1970.
    pub fn certificate_expires_ms(&self) -> Option<i64> {
        let ports = self.tls.iter().map(|tls| tls.expires_ms());
        ports.chain(self.node_tls.iter().map(|tls| tls.expires_ms())).min()
    }
}
