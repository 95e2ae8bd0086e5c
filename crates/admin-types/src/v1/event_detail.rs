//! The facts of an event for which the API has no field.
//!
//! The history stores them beside the event. Responses, and the entries of versions up to 2.6, have them only at the
//! beginning of the message, which is therefore a fixed format. Only this module reads it.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr};

use super::{Event, EventKind, FindingCode, Object, Severity, numbers};

/// The name that selects the events of health findings, and with which their messages begin.
const FINDING_KIND: &str = "finding";

/// The facts that refine the kind of an event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventDetail {
    /// A health finding has changed. The event's kind is `other`.
    Finding(FindingEvent),
    /// Something has happened to a group. The event's kind is `other`, and its topics are the keys of `partitions`.
    Group(GroupEventKind),
    /// The node that is down had announced its stop.
    CleanStop,
    /// The node's process or machine was paused. The event's kind is `other`.
    Pause,
    /// The words for a change of the event's partitions. They name only nodes, and follow the object in the message.
    Partitions(String),
}

/// The change of a finding. Its text is the beginning of the message: `finding disk_low began (warning)`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindingEvent {
    /// The finding's code.
    pub code: FindingCode,
    /// The change.
    pub phase: FindingPhase,
    /// The finding's severity; `None` once it has ended.
    pub severity: Option<Severity>,
    /// Whether the event may be about another group than its object: versions up to 2.6 cut the name at a `: `.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_group_ambiguous: bool,
}

/// The phases of a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, EnumString, strum::Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum FindingPhase {
    /// It has appeared.
    Began,
    /// A warning has become critical.
    Worsened,
    /// It has lasted for days.
    Continues,
    /// It is no longer reported.
    Ended,
}

/// The kinds of a group's events that no operator has requested. Their messages begin with the name and a colon.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, EnumString, IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum GroupEventKind {
    /// Members were removed after a timeout.
    MemberEvicted,
    /// Committed offsets were deleted because they were unused.
    OffsetsExpired,
    /// Records were deleted before the group had committed them.
    UnreadDeleted,
    /// The group's position had left the log, and it continued at a later one.
    RecordsSkipped,
}

impl GroupEventKind {
    /// The name that selects these events.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl fmt::Display for FindingEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{FINDING_KIND} {} {}", self.code, self.phase)?;
        self.severity.iter().try_for_each(|severity| write!(f, " ({})", severity.name()))
    }
}

impl EventDetail {
    pub(super) fn from_message(Event { kind, object, message, .. }: &Event) -> Option<Self> {
        let words: Vec<&str> = message.split(':').next()?.split(' ').collect();
        match (kind, &*words) {
            (EventKind::NodeDown, ["node", _, "has", "stopped"]) => Some(Self::CleanStop),
            (EventKind::Other, ["node", _, "was", "paused", ..]) => Some(Self::Pause),
            (EventKind::Other, [FINDING_KIND, code, phase, rest @ ..]) => Some(Self::Finding(FindingEvent {
                code: FindingCode::from(*code),
                phase: phase.parse().ok()?,
                severity: match rest {
                    ["(critical)"] => Some(Severity::Critical),
                    ["(warning)"] => Some(Severity::Warning),
                    _ => None,
                },
                is_group_ambiguous: matches!(object, Object::Group(_)),
            })),
            (EventKind::Other, [name]) => name.parse().ok().map(Self::Group),
            _ if kind.is_about_partitions() => {
                Some(Self::Partitions(message.strip_prefix(&format!("{object}: "))?.to_owned()))
            }
            _ => None,
        }
    }
}

/// Returns the kind of this name, if it is one of those that are stored as `other`.
pub fn event_subkind(name: &str) -> Option<&'static str> {
    name.parse().ok().map(GroupEventKind::name).or((name == FINDING_KIND).then_some(FINDING_KIND))
}

impl EventKind {
    fn is_about_partitions(self) -> bool {
        matches!(
            self,
            Self::LeaderChanged
                | Self::LeaderLost
                | Self::IsrShrank
                | Self::IsrExpanded
                | Self::MoveStarted
                | Self::MoveFinished
                | Self::ReplicaDamaged
                | Self::ReplicasDiffer
                | Self::ReplicasAgree
        )
    }
}

impl Event {
    /// Returns an event about these partitions, without an id, a time and a kind. `change` must name no topic.
    pub fn of_partitions(partitions: BTreeMap<String, String>, change: String) -> Self {
        let count = partitions.values().flat_map(|ranges| numbers(ranges)).count();
        let object = match partitions.first_key_value() {
            Some((topic, index)) if count == 1 => format!("{topic}-{index}"),
            _ => format!("{count} partitions"),
        };
        Self {
            message: format!("{object}: {change}"),
            object: Object::Other(object),
            partitions,
            detail: Some(EventDetail::Partitions(change)),
            ..Self::default()
        }
    }

    /// For an event of the kind `other`, returns the name of its more specific kind.
    pub fn subkind(&self) -> Option<&'static str> {
        match self.detail.as_ref()? {
            EventDetail::Finding(_) => Some(FINDING_KIND),
            EventDetail::Group(kind) => Some(kind.name()),
            EventDetail::CleanStop | EventDetail::Pause | EventDetail::Partitions(_) => None,
        }
    }

    /// For the event of a health finding, returns the finding's change.
    pub fn finding(&self) -> Option<&FindingEvent> {
        if let Some(EventDetail::Finding(finding)) = &self.detail { Some(finding) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(kind: &str, object: &str, message: &str) -> Event {
        let sent = json!({ "id": "1", "at_ms": 1, "kind": kind, "object": object, "message": message });
        let event: Event = serde_json::from_value(sent.clone()).unwrap();
        assert_eq!(json!(event), sent);
        event
    }

    #[test]
    fn the_detail_is_read_from_the_message_and_is_not_sent() {
        let skipped = Some(EventDetail::Group(GroupEventKind::RecordsSkipped));
        assert_eq!(read("other", "group g", "records_skipped: group g skipped 1 offset").detail, skipped);
        assert_eq!(read("node_down", "node 2", "node 2 has stopped").detail, Some(EventDetail::CleanStop));
        assert_eq!(read("node_down", "node 2", "lost contact with node 2").detail, None);
        assert_eq!(read("topic_altered", "topic t", "records_skipped: x").detail, None);
        for (object, head, is_ambiguous) in [
            ("node 2", "finding disk_full began (critical)", false),
            ("cluster", "finding a_later_code continues (warning)", false),
            ("group g", "finding stuck_groups ended", true),
        ] {
            let event = read("other", object, &format!("{head}: a text: with colons"));
            let finding = event.finding().unwrap();
            assert_eq!((&*finding.to_string(), finding.is_group_ambiguous), (head, is_ambiguous));
        }
    }
}
