//! Observes settings with which a group's requests succeed, although it may miss records: a start at the end of the
//! topic, and a group id that several applications share.

use std::collections::BTreeSet;

use chronik_metadata::MetadataImage;
use chronik_vitals::{PartitionId, stem};

use super::{Condition, Finding, MAX_UNCOMMITTED, Participant, Readers, Subject};

/// For how long after a consumer's first join its start is mentioned.
const START_MAX_AGE_MS: i64 = 60 * 60_000;
/// How soon a consumer fetches once it knows that it has no offset. A later first fetch may be the first one on a new
/// leader, or on a new connection.
const FIRST_FETCH_MS: i64 = 5000;

pub(super) fn new_partitions(
    participants: &[Participant<'_>],
    image: &MetadataImage,
    now_ms: i64,
) -> BTreeSet<PartitionId> {
    let recent =
        participants.iter().rev().filter(|it| now_ms - it.membership.first_joined_ms < START_MAX_AGE_MS);
    let named = recent.flat_map(|it| &it.membership.new_partitions).take(MAX_UNCOMMITTED);
    named.filter_map(|(topic, index)| Some((image.topic(topic)?.id, *index))).collect()
}

/// Clients of other groups can have the same id, so the reader that began earliest in the log counts.
pub(super) fn began_at_end<'a>(
    subject: &Subject<'a>,
    readers: &Readers<'_>,
    image: &'a MetadataImage,
) -> Option<Finding<'a>> {
    let all = readers.of(subject);
    let memberships = subject.participants.iter().map(|it| it.membership);
    let since_ms = memberships.filter(|it| !it.new_partitions.is_empty()).map(|it| it.new_since_ms).min()?;
    let of_partition = |id: &PartitionId| {
        let starts = all
            .iter()
            .filter_map(|it| it.state.position(*id))
            .filter_map(|it| Some((it.start?, it.started_ms)));
        let ((offset, skipped), _) =
            starts.min().filter(|(_, started_ms)| started_ms - since_ms <= FIRST_FETCH_MS)?;
        Some((u64::try_from(skipped).ok().filter(|skipped| *skipped > 0)?, offset, *id))
    };
    let starts: Vec<_> = subject.new_partitions.iter().filter_map(of_partition).collect();
    let (skipped, offset, (topic, index)) = *starts.iter().max()?;
    let others = (starts.len() as u64 - 1, starts.iter().map(|it| it.0).sum::<u64>() - skipped);
    let name = &image.topic_by_id(&topic)?.name;
    // An operator may have moved the group back since.
    let is_back = subject
        .group
        .partitions
        .iter()
        .any(|it| it.topic == *name && it.partition == index && it.committed < offset);
    let (condition, partition) =
        (Condition::BeganAtEnd { offset, skipped, others }, Some((name.as_str(), index)));
    (readers.is_complete && !is_back).then(|| Finding {
        condition,
        partition,
        clients: subject.clients(|_| true),
    })
}

pub(super) fn shared_group<'a>(subject: &Subject<'a>) -> Option<Finding<'a>> {
    let members = &subject.group.members;
    let present = subject
        .participants
        .iter()
        .filter(|it| it.membership.is_member && it.connection.state.closed_ms.is_none());
    let has_several_users = present.map(|it| &it.connection.key.principal).collect::<BTreeSet<_>>().len() > 1;
    let names: BTreeSet<_> = members.iter().map(|it| application_words(it.name())).collect();
    (members.len() > 1 && (has_several_users || names.len() > 1)).then(|| Finding {
        condition: Condition::SharedGroup { has_several_users },
        partition: None,
        clients: subject.clients(|_| true),
    })
}

/// The words of a client id before the first that may name an instance, such as that of a pod.
fn application_words(client_id: &str) -> Vec<&str> {
    let words = stem(client_id).split(|letter: char| !letter.is_alphanumeric());
    words.take_while(|word| word.chars().count() > 1 && word.chars().all(char::is_alphabetic)).collect()
}
