//! The changes that this process has sent, so that an interrupted command can report them.
//!
//! Must never: begin a change after a signal; omit a change that a node may have applied.

use std::fmt::Write;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::{AdminError, did_nothing};
use crate::process::signals;

/// The most changes that a report names for each outcome.
const MAX_NAMED: usize = 10;

static CHANGES: Mutex<Changes> =
    Mutex::new(Changes { in_flight: 0, accepted: Names::NONE, unknown: Names::NONE });

/// The changes of this process, by outcome.
pub(crate) struct Changes {
    pub in_flight: usize,
    accepted: Names,
    unknown: Names,
}

/// The first names of a list, and the number of the others.
struct Names {
    first: Vec<String>,
    others: usize,
}

impl Names {
    const NONE: Self = Self { first: Vec::new(), others: 0 };

    fn push(&mut self, name: String) {
        // A long change is a series of equal requests.
        if self.first.last() == Some(&name) {
            return;
        }
        if self.first.len() < MAX_NAMED {
            self.first.push(name);
        } else {
            self.others += 1;
        }
    }
}

impl Changes {
    pub(crate) fn of_process() -> MutexGuard<'static, Self> {
        CHANGES.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Names the changes that were or may have been applied, if there are any.
    pub(crate) fn describe(&self) -> Option<String> {
        let mut text = String::new();
        for (outcome, names) in
            [("the cluster has accepted", &self.accepted), ("the outcome is unknown for", &self.unknown)]
        {
            if !names.first.is_empty() {
                let others =
                    if names.others > 0 { format!(" and {} more", names.others) } else { String::new() };
                // Writing to a String cannot fail.
                let _ = write!(text, "{outcome}: {}{others}; ", names.first.join(", "));
            }
        }
        (!text.is_empty()).then(|| text + "see chronikctl audit before you repeat the command")
    }
}

/// A change in flight. If it is dropped before its response, its outcome is unknown.
pub(super) struct Change(Option<String>);

impl Change {
    pub(super) fn begin(name: String) -> Result<Self, AdminError> {
        signals::defer();
        if signals::received().is_some() {
            return Err(AdminError::Interrupted);
        }
        Changes::of_process().in_flight += 1;
        Ok(Self(Some(name)))
    }

    pub(super) fn end(mut self, error: Option<&AdminError>) {
        match (error, self.0.take()) {
            (None, Some(name)) => Changes::of_process().accepted.push(name),
            (Some(error), name) if may_have_applied(error) => self.0 = name,
            _ => {}
        }
    }
}

impl Drop for Change {
    fn drop(&mut self) {
        let mut changes = Changes::of_process();
        changes.in_flight -= 1;
        if let Some(name) = self.0.take() {
            changes.unknown.push(name);
        }
    }
}

fn may_have_applied(error: &AdminError) -> bool {
    match error {
        AdminError::Refused { problem, .. } => problem.status >= 500 && !did_nothing(problem),
        AdminError::ResponseLost { .. } | AdminError::InvalidResponse { .. } => true,
        AdminError::Unreachable(_) | AdminError::Unauthorized { .. } | AdminError::Interrupted => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_names_the_first_changes_and_counts_the_others() {
        let mut changes = Changes { in_flight: 0, accepted: Names::NONE, unknown: Names::NONE };
        assert_eq!(changes.describe(), None);
        for name in "a a b c d e f g h i j k".split(' ') {
            changes.accepted.push(name.into());
        }
        changes.unknown.push("z".into());
        assert_eq!(
            changes.describe().unwrap(),
            "the cluster has accepted: a, b, c, d, e, f, g, h, i, j and 1 more; the outcome is unknown for: z; \
             see chronikctl audit before you repeat the command"
        );
    }
}
