//! What the history and `undo` know about an action of the audit log.
//!
//! An entry stores only the action's name, in the form `subject.verb`. Only this module takes a name apart.

use super::{AuditEntry, EventKind, Hazard, audit_action};

/// The kind of thing that an action changes, which decides who sees its entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ActionSubject {
    /// Access control entries.
    Acl,
    /// A user's passwords.
    User,
    /// An API key.
    Key,
    /// A client's quotas.
    Quota,
    /// A topic or its settings.
    Topic,
    /// The records of a topic.
    Records,
    /// The leader or the replicas of a partition.
    Placement,
    /// A group, its offsets or its settings.
    Group,
    /// A subject of the schema registry, or its settings.
    Schema,
    /// A transaction.
    Transaction,
    /// The set of the cluster's nodes.
    Membership,
    /// Anything else.
    Other,
}

impl ActionSubject {
    /// This needs no declaration, so that a later version's changes of users and keys stay hidden too.
    fn of(name: &str) -> Self {
        match name.split_once('.') {
            Some(("acl", _)) => Self::Acl,
            Some(("user", _)) => Self::User,
            Some(("key", _)) => Self::Key,
            Some(("quota", _)) => Self::Quota,
            Some(("topic", _)) => Self::Topic,
            Some(("records", _)) => Self::Records,
            Some(("leader" | "replicas", _)) => Self::Placement,
            Some(("group", _)) => Self::Group,
            Some(("schema", _)) => Self::Schema,
            Some(("transaction", _)) => Self::Transaction,
            None if matches!(name, "add-node" | "remove-node") => Self::Membership,
            _ => Self::Other,
        }
    }
}

/// An action of the audit log. One that is not declared has no hazard, and cannot be undone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AuditAction {
    /// Its name in audit entries, such as `group.copy_offsets`.
    pub name: &'static str,
    /// The words that follow the object in the history. They default to the name.
    pub phrase: &'static str,
    /// The kind of the event that such a change causes, if it is not that of its subject.
    event: Option<EventKind>,
    /// The hazard that every such change has.
    pub hazard: Option<Hazard>,
    /// What helps instead of an undo. `None`: the change can be undone.
    pub undo_alternative: Option<&'static str>,
}

impl AuditAction {
    /// The remedy for an action that cannot be undone, and has no alternative of its own.
    pub const NOT_UNDOABLE: &str =
        "only changes of settings, ACLs, quotas, schemas and group offsets can be undone";

    pub(crate) const fn new(name: &'static str) -> Self {
        Self { name, phrase: name, event: None, hazard: None, undo_alternative: Some(Self::NOT_UNDOABLE) }
    }

    pub(crate) const fn phrase(self, phrase: &'static str) -> Self {
        Self { phrase, ..self }
    }

    pub(crate) const fn event(self, kind: EventKind) -> Self {
        Self { event: Some(kind), ..self }
    }

    pub(crate) const fn hazard(self, hazard: Hazard) -> Self {
        Self { hazard: Some(hazard), ..self }
    }

    pub(crate) const fn undoable(self) -> Self {
        Self { undo_alternative: None, ..self }
    }

    pub(crate) const fn undo_alternative(self, remedy: &'static str) -> Self {
        Self { undo_alternative: Some(remedy), ..self }
    }

    /// The kind of thing that the action changes.
    pub fn subject(&self) -> ActionSubject {
        ActionSubject::of(self.name)
    }
}

impl AuditEntry {
    /// The kind of thing that the entry's action changes.
    pub fn subject(&self) -> ActionSubject {
        ActionSubject::of(&self.action)
    }

    /// Whether the entry has one of these actions.
    pub fn has_action(&self, actions: &[AuditAction]) -> bool {
        actions.iter().any(|action| action.name == self.action)
    }

    /// The kind of the event that the change causes if it is made. `None` if its effects have events of their own.
    pub fn event_kind(&self) -> Option<EventKind> {
        match self.subject() {
            ActionSubject::Acl | ActionSubject::User | ActionSubject::Quota => Some(EventKind::AccessChanged),
            ActionSubject::Group => Some(EventKind::GroupAltered),
            _ => audit_action(&self.action)?.event,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_name_has_its_subject_and_event_even_without_a_declaration() {
        use ActionSubject::{Group, Key, Membership, Other, Placement, Topic, User};
        for (name, subject, event) in [
            ("topic.undelete", Topic, Some(EventKind::TopicCreated)),
            ("topic.purge", Topic, None),
            ("key.revoke", Key, Some(EventKind::KeyRevoked)),
            ("node.drain", Other, Some(EventKind::NodeDrained)),
            ("group.skip", Group, Some(EventKind::GroupAltered)),
            ("replicas.move", Placement, None),
            ("remove-node", Membership, None),
            ("user.of_a_later_version", User, Some(EventKind::AccessChanged)),
            ("describe", Other, None),
        ] {
            let entry = AuditEntry { action: name.to_owned(), ..AuditEntry::default() };
            assert_eq!((entry.subject(), entry.event_kind()), (subject, event), "{name}");
        }
    }
}
