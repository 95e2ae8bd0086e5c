//! The events of one consumer group that no operator has requested.

use strum::IntoEnumIterator;

use super::{Event, EventKind, FINDING_KIND};

/// What happened to a group. [`EventKind`] is released, so these events have the kind `other`, and their message begins
/// with the [name](Self::name) and a colon. That beginning is a stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::EnumIter, strum::IntoStaticStr)]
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

/// Returns the kind of this name, if it is one of those that are stored as `other`.
pub fn event_subkind(name: &str) -> Option<&'static str> {
    GroupEventKind::iter().map(GroupEventKind::name).chain([FINDING_KIND]).find(|kind| *kind == name)
}

impl Event {
    /// For an event of the kind `other`, returns the more specific kind with which its message begins.
    pub fn subkind(&self) -> Option<&'static str> {
        event_subkind(self.message.split([' ', ':']).next().filter(|_| self.kind == EventKind::Other)?)
    }

    /// Returns the group that the event is about. Its topics are the keys of `partitions`.
    pub fn group(&self) -> Option<&str> {
        self.object.strip_prefix("group ")
    }
}
