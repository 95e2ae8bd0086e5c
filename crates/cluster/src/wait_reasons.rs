//! Why the other nodes do not admit this one yet, for its log and its diagnosis.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use tracing::warn;

/// The last reason from each peer. Clones share them.
#[derive(Clone, Default)]
pub struct WaitReasons(Arc<Mutex<BTreeMap<i32, String>>>);

impl WaitReasons {
    /// Records a reason, and logs it once, however many peers give it.
    pub fn log_once(&self, peer: i32, reason: &str) {
        if self.record(peer, reason) {
            warn!("waiting for quorum: {reason}");
        }
    }

    /// Records a reason, and returns whether it is new.
    pub fn record(&self, peer: i32, reason: &str) -> bool {
        let mut reasons = self.0.lock();
        let is_new = reasons.values().all(|known| known != reason);
        reasons.insert(peer, reason.to_owned());
        is_new
    }

    /// Forgets a peer's reason.
    pub fn remove(&self, peer: i32) {
        self.0.lock().remove(&peer);
    }

    /// Forgets all reasons.
    pub fn clear(&self) {
        self.0.lock().clear();
    }

    /// The distinct reasons.
    pub fn current(&self) -> BTreeSet<String> {
        self.0.lock().values().cloned().collect()
    }
}
