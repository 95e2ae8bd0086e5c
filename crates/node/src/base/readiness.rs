//! Whether this node is ready for clients.

use std::sync::Arc;

use chronik_admin_types::v1::Probe;
use parking_lot::Mutex;

/// Whether a node is ready. Clones share the state.
#[derive(Debug, Clone)]
pub struct Readiness(Arc<Mutex<Probe>>);

impl Default for Readiness {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(Probe { ok: false, detail: "starting".into() })))
    }
}

impl Readiness {
    /// Reports that the node is ready.
    pub fn set_ready(&self) {
        *self.0.lock() = Probe { ok: true, detail: "ready".into() };
    }

    /// Reports that the node is not ready, and what it is doing.
    pub fn set_not_ready(&self, detail: impl Into<String>) {
        *self.0.lock() = Probe { ok: false, detail: detail.into() };
    }

    /// Returns the last report.
    pub fn get(&self) -> Probe {
        self.0.lock().clone()
    }
}
