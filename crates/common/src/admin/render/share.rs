//! Explains what holds up a share group. Names in the results are not escaped.

use chronik_admin_types::v1::{GroupInfo, InFlightRecords, InFlightState, ShareDetail, SharePartition};
use chronik_util::units::{count, duration, seconds_between};

use std::collections::BTreeSet;

use super::group::stuck_partition;

/// The most partitions, and the most errors, that are explained.
const MAX_EXPLAINED: usize = 3;
/// A busy group fills its windows all the time. One is mentioned when it has not moved for this many seconds.
const NOTABLE_SECONDS: u64 = 2;

/// Returns the client and host that hold records, or the member id if the member has left the group.
pub fn holder(group: &GroupInfo, records: &InFlightRecords) -> Option<String> {
    let id = records.member_id.as_ref()?;
    Some(match group.members_detail.iter().find(|member| member.member_id == *id) {
        Some(member) => format!("{} on {}", member.client_id, member.host.trim_start_matches('/')),
        None => format!("former member {id}"),
    })
}

/// Returns all ranges in flight: the oldest of each partition first, and among those the full windows first.
pub fn in_flight(share: &ShareDetail) -> Vec<(&SharePartition, &InFlightRecords)> {
    let mut ranked: Vec<_> = share
        .partitions
        .iter()
        .flat_map(|p| p.in_flight.iter().map(move |records| (p, records)).enumerate())
        .collect();
    ranked.sort_by_key(|(rank, (partition, _))| (*rank, !partition.window_full));
    ranked.into_iter().map(|(_, row)| row).collect()
}

/// The window passes the records that wait for a retry or a dead letter, unless they are too many.
fn blocking_records<'a>(group: &GroupInfo, partition: &'a SharePartition) -> Option<&'a InFlightRecords> {
    let ranges = &partition.in_flight;
    if let Some(start) = group.window_start(&partition.topic, partition.partition)
        && let Some(first) = ranges.iter().find(|it| (it.first_offset..=it.last_offset).contains(&start))
    {
        return Some(first);
    }
    let is_active =
        |records: &&InFlightRecords| records.state != InFlightState::Archiving && !records.is_delayed();
    ranges.iter().find(is_active).or(ranges.first())
}

/// Returns sentences about the records that hold up a window, a lack of deliveries, and failing dead letters.
pub fn explain_share(group: &GroupInfo, share: &ShareDetail, now_ms: i64) -> Vec<String> {
    let stalled_seconds = |p: &SharePartition| {
        let position =
            group.partitions.iter().find(|it| (it.partition, &it.topic) == (p.partition, &p.topic));
        Some(seconds_between(position?.committed_since_ms?, now_ms))
    };
    let full = share.partitions.iter().filter(|p| p.window_full && !p.paused);
    let mut blocked: Vec<_> =
        full.filter_map(|p| Some((stalled_seconds(p)?, p, blocking_records(group, p)?))).collect();
    blocked.retain(|(seconds, ..)| *seconds >= NOTABLE_SECONDS);
    blocked.sort_by_key(|(seconds, ..)| std::cmp::Reverse(*seconds));
    let mut sentences = Vec::new();
    for (seconds, SharePartition { topic, partition, .. }, oldest) in blocked.iter().take(MAX_EXPLAINED) {
        let state = match (holder(group, oldest), oldest.state) {
            (Some(holder), _) => format!("is held by {holder}"),
            (None, InFlightState::Archiving) => "waits for its dead letter".to_owned(),
            (None, _) if oldest.is_delayed() => "waits for a retry".to_owned(),
            (None, _) => "waits for a member".to_owned(),
        };
        sentences.push(format!(
            "Offset {} has held up the full window of {topic}-{partition} for {}. It {state} (deliveries: {} of {}).",
            oldest.first_offset,
            duration(*seconds),
            oldest.delivery_count,
            share.delivery_count_limit,
        ));
    }
    if blocked.len() > MAX_EXPLAINED {
        sentences.push(format!("In all, {} are held up.", count(blocked.len() as u64, "window")));
    }
    if let Some(stuck) = stuck_partition(group).filter(|_| blocked.is_empty()) {
        let cause = if group.summary.members == 0 {
            "the group has no members"
        } else {
            "no member holds any record"
        };
        sentences.push(format!(
            "Stuck on {}-{}: start offset {} is not advancing, and {cause}.",
            stuck.topic, stuck.partition, stuck.committed
        ));
    }
    let errors: BTreeSet<_> = share.partitions.iter().filter_map(|p| p.dead_letter_error.as_ref()).collect();
    sentences.extend(
        errors.iter().take(MAX_EXPLAINED).map(|error| format!("Dead letters cannot be written: {error}")),
    );
    if errors.len() > MAX_EXPLAINED {
        sentences.push(format!("In all, there are {} different errors.", errors.len()));
    }
    sentences
}
