//! Compares changes of ACLs with the entries that describe them.

use std::collections::HashMap;

use chronik_acl::Binding;
use chronik_metadata::Subject;

use crate::{Entry, ExactChange};

/// The author of an entry that the metadata leader has added for a change without one.
pub const UNKNOWN_AUTHOR: &str = "unknown";

/// The change of an ACL that an entry describes.
pub struct AclChange<'a> {
    /// The ACL.
    pub binding: &'a Binding,
    /// Whether it exists afterwards.
    pub exists: bool,
    /// When the change was made. `None` if the entry was added afterwards, so that its time is only an upper bound.
    pub at_ms: Option<i64>,
}

/// The ACL that an entry creates or deletes.
pub fn changed_acl(entry: &Entry) -> Option<AclChange<'_>> {
    let Entry::Change(change) = entry else { return None };
    let ExactChange::Metadata(revision) = change.exact.as_deref()? else { return None };
    match &revision.subject {
        Subject::Acl { binding } if !change.dry_run => Some(AclChange {
            binding,
            exists: revision.values.first()?.old.is_none(),
            at_ms: (change.principal != UNKNOWN_AUTHOR).then_some(change.at_ms),
        }),
        _ => None,
    }
}

/// For each of the `changes`, returns whether it lacks an entry. All were made from `since_ms` on, and all earlier ones have entries.
/// Both lists are in the order of time.
///
/// Each change needs its own entry. Otherwise a deletion and a new creation would pass for the first creation.
pub fn lacks_entry(changes: &[(Binding, bool)], since_ms: i64, entries: &[AclChange<'_>]) -> Vec<bool> {
    let mut unmatched: HashMap<(&Binding, bool), usize> = HashMap::new();
    let mut newest: HashMap<&Binding, &AclChange<'_>> = HashMap::new();
    for entry in entries {
        *unmatched.entry((entry.binding, entry.exists)).or_default() +=
            usize::from(entry.at_ms >= Some(since_ms));
        newest.insert(entry.binding, entry);
    }
    let mut counts: HashMap<&Binding, usize> = HashMap::new();
    for (binding, _) in changes {
        *counts.entry(binding).or_default() += 1;
    }
    let mut lacks = Vec::with_capacity(changes.len());
    for (binding, exists) in changes {
        // The clock of the entry's node may be behind. A single change is preceded by one of the other kind.
        let is_newest = newest.get(binding).is_some_and(|it| it.exists == *exists && it.at_ms.is_some());
        let count = unmatched.entry((binding, *exists)).or_default();
        lacks.push(*count == 0 && !(is_newest && counts[binding] == 1));
        *count = count.saturating_sub(1);
    }
    lacks
}

#[cfg(test)]
mod tests {
    use chronik_acl::{Operation, Pattern, PatternType, Permission, ResourceType};

    use super::*;

    /// The changes began at 10.
    fn lacking(changes: &[bool], entries: &[(bool, Option<i64>)]) -> Vec<bool> {
        let binding = Binding {
            resource: Pattern { kind: ResourceType::Group, name: "g".into(), pattern: PatternType::Literal },
            principal: "User:team".into(),
            host: "*".into(),
            operation: Operation::All,
            permission: Permission::Allow,
        };
        let changes: Vec<_> = changes.iter().map(|exists| (binding.clone(), *exists)).collect();
        let entries: Vec<_> =
            entries.iter().map(|&(exists, at_ms)| AclChange { binding: &binding, exists, at_ms }).collect();
        lacks_entry(&changes, 10, &entries)
    }

    #[test]
    fn each_change_needs_its_own_entry() {
        let created = (true, Some(5));
        assert_eq!(lacking(&[false, true], &[created]), [true, true]);
        assert_eq!(lacking(&[false, true], &[created, (true, Some(12))]), [true, false]);
        assert_eq!(lacking(&[false, true], &[created, (false, Some(11)), (true, Some(12))]), [false, false]);
        assert_eq!(lacking(&[true, false, true], &[(true, Some(11))]), [false, true, true]);
        assert_eq!(
            lacking(&[false], &[created, (false, Some(11)), (true, Some(12))]),
            [false],
            "changed since"
        );
    }

    #[test]
    fn a_clock_that_is_behind_does_not_hide_the_entry_of_a_single_change() {
        assert_eq!(lacking(&[false], &[(true, Some(5)), (false, Some(8))]), [false]);
    }

    #[test]
    fn an_added_entry_is_of_an_earlier_change() {
        assert_eq!(lacking(&[true], &[(false, Some(8)), (true, None)]), [true]);
    }
}
