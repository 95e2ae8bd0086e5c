//! The consequences of a change, which the code that makes it passes to the code that audits it.

use std::sync::Arc;

use chronik_admin_types::v1::{Hazard, Hazards};
use parking_lot::Mutex;

use crate::ExactChange;

/// Collects the hazards of a change and the values from which it can be undone. Clones share the collection.
///
/// It is a parameter, and not a part of the result, because a dry run and a change that timed out have hazards too.
#[derive(Debug, Clone, Default)]
pub struct Consequences(Arc<Mutex<(Hazards, Vec<ExactChange>)>>);

impl Consequences {
    /// Adds hazards that do not follow from the change's audit action alone.
    pub fn add_hazards(&self, hazards: impl IntoIterator<Item = Hazard>) {
        self.0.lock().0.extend(hazards);
    }

    /// Adds the exact values of one changed object.
    pub fn add_exact(&self, change: ExactChange) {
        self.0.lock().1.push(change);
    }

    /// Takes the hazards.
    pub fn take_hazards(&self) -> Hazards {
        std::mem::take(&mut self.0.lock().0)
    }

    /// Takes the exact values, in the order of their changes.
    pub fn take_exact(&self) -> Vec<ExactChange> {
        std::mem::take(&mut self.0.lock().1)
    }
}
