//! Observes applications that make up a new group id at each start, and so never continue at a committed offset.

use std::collections::{BTreeMap, BTreeSet};

use chronik_admin_types::units::count;
use chronik_admin_types::v1::{CHANGING_GROUP_ID, Diagnosis};

use super::{Client, Evidence};
use crate::advice::{AUTO_OFFSET_RESET, GROUP_ID, diagnosis};

/// The fewest earlier groups that show a pattern.
const MIN_ABANDONED: usize = 2;
/// A shorter word, such as the `2` of `worker-2`, was probably chosen by a person.
const MIN_GENERATED_LENGTH: usize = 4;

/// The groups without members, by the part of their names before the generated one.
pub(super) struct GroupIds<'a>(BTreeMap<&'a str, BTreeSet<&'a str>>);

impl<'a> GroupIds<'a> {
    /// A group without offsets is soon removed, so only its clients show that it has existed.
    pub(super) fn new(clients: &'a [Client], evidence: &Evidence<'a>) -> Self {
        let mut abandoned = BTreeMap::<_, BTreeSet<_>>::new();
        for group in evidence.groups.keys().chain(clients.iter().flat_map(|it| it.activity.groups.keys())) {
            if let Some(family) = family(group)
                && evidence.groups.get(group).is_none_or(|it| it.members.is_empty())
                && (evidence.sees_group)(group)
            {
                abandoned.entry(family).or_default().insert(group.as_str());
            }
        }
        Self(abandoned)
    }

    pub(super) fn observe(&self, application: &Client) -> Option<Diagnosis> {
        application.activity.groups.keys().find_map(|group| {
            let all = self.0.get(family(group)?)?;
            let number = all.len() - usize::from(all.contains(group.as_str()));
            let example = all.iter().find(|other| *other != group).filter(|_| number >= MIN_ABANDONED)?;
            let cause = format!(
                "It uses the group {group}. The names of {} without members, such as {example}, differ only in a generated part. Either each instance needs a group of its own, or the application makes up its {GROUP_ID} at each start, and then begins according to {AUTO_OFFSET_RESET}.",
                count(number as u64, "other group")
            );
            let remedy = format!("If it should continue where it has stopped, give it a fixed {GROUP_ID}.");
            Some(diagnosis(CHANGING_GROUP_ID, cause, remedy, None))
        })
    }
}

/// The part of a name before its first generated word, such as a time, a random number or a part of a UUID.
fn family(name: &str) -> Option<&str> {
    let mut start = 0;
    for part in name.split_inclusive(|letter: char| !letter.is_ascii_alphanumeric()) {
        let word = part.trim_end_matches(|letter: char| !letter.is_ascii_alphanumeric());
        let is_hexadecimal =
            word.bytes().all(|it| it.is_ascii_hexdigit()) && word.bytes().any(|it| it.is_ascii_digit());
        let letters = word.trim_end_matches(|letter: char| letter.is_ascii_digit()).len();
        if is_hexadecimal && word.len() >= MIN_GENERATED_LENGTH {
            return Some(&name[..start]);
        } else if word.len() - letters >= MIN_GENERATED_LENGTH {
            return Some(&name[..start + letters]);
        }
        start += part.len();
    }
    None
}
