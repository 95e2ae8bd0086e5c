//! Which names a reader of the metrics sees, and the totals that take the place of the others.
//!
//! Must never: show a limited reader the value of a label that is not listed here.

use super::definitions::{self as table, Family, Kind};
use chronik_node::base::acl_view::AclView;

/// Labels whose values name nothing that belongs to a team. The names of tasks contain those of links.
const PUBLIC_LABELS: [&str; 18] = [
    "activity",
    "api",
    "cause",
    "code",
    "error",
    "follower",
    "from_rack",
    "kind",
    "limit",
    "operation",
    "peer",
    "severity",
    "stage",
    "state",
    "status",
    "to_rack",
    "version",
    "volume",
];

/// The reader of the metrics.
#[derive(Debug, Clone)]
pub enum Audience {
    /// Sees every series.
    Unlimited,
    /// A bound caller, who sees the series of its own topics, groups and principal.
    Bound(AclView),
    /// A caller without a key while ACLs are enforced, who sees totals in place of names.
    Anonymous,
}

impl Audience {
    /// Whether it sees a series with this label. Client ids and links belong to no principal.
    pub(super) fn sees(&self, label: &str, value: &str) -> bool {
        match (self, label) {
            (Self::Unlimited, _) | (Self::Bound(_), "partition") => true,
            (Self::Bound(view), "topic") => view.sees_topic(value),
            (Self::Bound(view), "principal") => view.is_own_client(Some(value)),
            (Self::Bound(view), "group") => view.sees_group(value),
            _ => is_public(label),
        }
    }
}

pub(super) fn is_public(label: &str) -> bool {
    PUBLIC_LABELS.contains(&label)
}

/// How the series of a family are combined when their names are hidden.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Total {
    /// Their sum.
    Sum,
    /// The largest value.
    Max,
    /// The smallest value.
    Min,
}

const SUMS: &[&Family] = &[
    &table::LINK_LAG,
    &table::LINK_FAILING,
    &table::LINK_WRITTEN,
    &table::GROUP_MEMBERS,
    &table::TOPIC_STORED,
    &table::PRINCIPAL_STORED,
    &table::CLIENT_RECORD_ERROR_RATE,
    &table::CLIENT_RECORD_RETRY_RATE,
];
const MINIMA: &[&Family] = &[&table::ISR_SIZE, &table::CLIENT_POLL_IDLE_RATIO];
/// Positions in different logs cannot be combined.
const POSITIONS: &[&Family] =
    &[&table::TERM, &table::HIGH_WATERMARK, &table::LOG_START, &table::GROUP_OFFSET];

impl Family {
    /// Whether a label of it may name a topic, a group, a client or a link.
    pub fn has_names(&self) -> bool {
        !self.labels.iter().all(|label| is_public(label))
    }

    /// The total that a reader without a key gets in place of series with names; `None` if there is none. For most
    /// gauges it is the worst value, so that it crosses the threshold of an alert when one of the series does.
    pub fn total(&self) -> Option<Total> {
        let is_in = |families: &[&Family]| families.iter().any(|family| family.name == self.name);
        match self.kind {
            kind if kind == Kind::Histogram || !self.has_names() || is_in(POSITIONS) => None,
            Kind::Gauge if is_in(MINIMA) => Some(Total::Min),
            Kind::Gauge if !is_in(SUMS) => Some(Total::Max),
            _ => Some(Total::Sum),
        }
    }
}
