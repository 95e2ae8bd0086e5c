//! Tracks the values that a command replaces, and restores them by compare-and-set.

use chronik_config::ChangedValue;

use super::Applied;
use crate::command::{Command, Outcome};
use crate::error::MetadataError;
use crate::image::MetadataImage;
use crate::revision::Revision;
use crate::topic_config::readable;

impl MetadataImage {
    pub(super) fn apply_tracked(&mut self, command: Command) -> Applied {
        let Some(subjects) = command.subjects() else {
            return Err(MetadataError::InvalidRequest { reason: "this command cannot be tracked".into() });
        };
        let mut revisions = Vec::with_capacity(subjects.len());
        for (subject, names) in subjects {
            let before = |name: String| ChangedValue { old: self.value(&subject, &name), new: None, name };
            let values = names.into_iter().map(before).collect();
            revisions.push(Revision { subject, values });
        }
        let outcome = Box::new(self.apply(command)?);
        revisions.retain_mut(|Revision { subject, values }| {
            values.retain_mut(|value| {
                value.new = self.value(subject, &value.name);
                value.new != value.old
            });
            !values.is_empty()
        });
        Ok(Outcome::Tracked { outcome, revisions })
    }

    pub(super) fn revert(&mut self, revision: &Revision) -> Applied {
        let Revision { subject, values } = revision;
        let changed = values.iter().find(|value| self.value(subject, &value.name) != value.new);
        // A repeated proposal finds the earlier values already.
        if let Some(ChangedValue { name, new, .. }) = changed.filter(|_| !self.is_reverted(revision)) {
            let text = |value: Option<&str>| readable(value.unwrap_or(subject.no_value()));
            return Err(MetadataError::ChangedSince {
                name: readable(name),
                expected: text(new.as_deref()),
                found: text(self.value(subject, name).as_deref()),
            });
        }
        self.apply(revision.inverse()?)
    }
}
