//! What the history and `undo` know about an action of the audit log.

use super::Hazard;

/// An action of the audit log. One that is not declared has no hazard, and cannot be undone.
#[derive(Debug, Clone, Copy)]
pub struct AuditAction {
    /// Its name in audit entries, such as `group.copy_offsets`.
    pub name: &'static str,
    /// The words that follow the object in the history. `None`: they are derived from the name.
    pub phrase: Option<&'static str>,
    /// The hazard that every such change has.
    pub hazard: Option<Hazard>,
    /// What helps instead of an undo. `None`: the change can be undone.
    pub undo_alternative: Option<&'static str>,
}

impl AuditAction {
    /// The remedy for an action that cannot be undone, and has no alternative of its own.
    pub const NOT_UNDOABLE: &str = "only changes of settings, ACLs, quotas and group offsets can be undone";

    pub(crate) const fn new(name: &'static str) -> Self {
        Self { name, phrase: None, hazard: None, undo_alternative: Some(Self::NOT_UNDOABLE) }
    }

    pub(crate) const fn phrase(self, phrase: &'static str) -> Self {
        Self { phrase: Some(phrase), ..self }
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
}
