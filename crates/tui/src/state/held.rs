//! Another moment than the present: either the present as it was when it was held, or the cluster at a past moment.

use super::journal::Journal;
use super::model::Model;

/// What is shown instead of the present.
#[derive(Debug, Clone)]
pub(super) struct Held {
    /// The moment, in milliseconds since 1970 by the cluster's clock.
    pub(super) at_ms: i64,
    /// Whether the user went to a past moment. Otherwise the present is held.
    pub(super) is_past: bool,
    /// Whether time goes on from that moment.
    pub(super) plays: bool,
    pub(super) model: Model,
    pub(super) journal: Journal,
}
