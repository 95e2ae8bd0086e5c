//! Object names. Listing a folder shows what is archived.
//!
//! | Name | What it holds |
//! |---|---|
//! | `CLUSTER/log/TOPIC/PARTITION/FIRST-END-TERM` | a remote segment: a permanent part of one partition's log |
//! | `CLUSTER/log/TOPIC/PARTITION/cTIME-TERM-START-END-CLEANED-TOMBSTONES-FIRST-END` | a part of a [compacted copy](crate::layout) |
//! | `CLUSTER/tail/TIME-NODE-RANDOM` | a shared object: a few seconds of records of one node's partitions, kept until their segments exist; the new segments; log start offsets |
//! | `CLUSTER/index/NUMBER-FIRST-LAST-NODE` | the [history](crate::history) of deleted shared objects, from the time FIRST to LAST |
//! | `CLUSTER/settings/ORDER` or `ORDER-TIME` | topics, users, access control lists and quotas. ORDER is the time, unless an earlier name has a later one |
//! | `CLUSTER/store/RANDOM` | nothing: the [marker](crate::identity) of the store |
//! | `CLUSTER/nodes/NODE` | nothing: this node has reached the store |
//! | `CLUSTER/claims/NUMBER-NODE-PROCESS` | a [claim](chronik_metadata::timelines): the name of the store in which its node reads fences. Empty before version 2.7 |
//! | `CLUSTER/claims/fence-STANDBY-RANDOM` | nothing: a [fence](crate::fences). It sorts after the claims, so every listing of them has it |
//! | `CLUSTER/clock/RANDOM` | nothing: it is written and deleted to read the store's clock |
//! | `CLUSTER/starts/TIME-NODE` | log start offsets in the first archive format; no longer written |
//!
//! CLUSTER is the name of a [timeline](crate::timelines): the cluster id, with a suffix after a fork.
//! Offsets and times are padded with zeros, so that the order of the names is that of the log.
//!
//! Must never: change the form of a name, or fail on names that another program has written.

use chronik_metadata::timelines::{Claim, Fence};
use uuid::Uuid;

use crate::coverage::Part;
use crate::layout::CompactedCopy;

/// The folder of a cluster's logs, a folder for each topic.
pub fn log_folder(cluster: &str) -> String {
    format!("{cluster}/log")
}

/// The folder of a partition's log.
pub fn partition_folder(cluster: &str, topic: Uuid, partition: i32) -> String {
    format!("{cluster}/log/{topic}/{partition}")
}

/// The name of a segment of a partition's log, written by its leader in `term`.
pub fn segment(cluster: &str, topic: Uuid, partition: i32, term: u64, first: i64, end: i64) -> String {
    format!("{}/{first:020}-{end:020}-{term:010}", partition_folder(cluster, topic, partition))
}

/// Parses the last component of a segment's name.
pub fn read_segment(name: &str) -> Option<Part> {
    let [first, end, term] = numbers(name)?;
    (0..end).contains(&first).then(|| Part { term: term.unsigned_abs(), first, end })
}

/// The name of the object of a compacted copy that has the offsets from `first` to `end`.
pub fn copy_part(
    cluster: &str,
    topic: Uuid,
    partition: i32,
    copy: &CompactedCopy,
    first: i64,
    end: i64,
) -> String {
    let CompactedCopy { term, ms, start, end: copy_end, cleaned, tombstones } = copy;
    let folder = partition_folder(cluster, topic, partition);
    format!("{folder}/c{ms:015}-{term}-{start}-{copy_end}-{cleaned}-{tombstones}-{first:020}-{end:020}")
}

/// Reads a name that [`copy_part`] has returned.
pub fn read_copy_part(name: &str) -> Option<(Part, CompactedCopy)> {
    let [ms, term, start, copy_end, cleaned, tombstones, first, end] =
        numbers(name.rsplit('/').next()?.strip_prefix('c')?)?;
    let copy = CompactedCopy { term: term.unsigned_abs(), ms, start, end: copy_end, cleaned, tombstones };
    (first < end && end <= copy_end).then_some((Part { term: copy.term, first, end }, copy))
}

/// Parses the last component of a name, which must consist of `N` numbers.
fn numbers<const N: usize>(name: &str) -> Option<[i64; N]> {
    let all: Option<Vec<i64>> =
        name.rsplit('/').next()?.split('-').map(|number| number.parse().ok()).collect();
    all?.try_into().ok()
}

/// The fields of an index's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Index {
    /// One more than the greatest number that its writer has found.
    pub number: i64,
    /// The time of the first fact that is new in it, in milliseconds since 1970.
    pub first_ms: i64,
    /// The time of the last one.
    pub last_ms: i64,
}

/// The folder of the indexes.
pub fn index_folder(cluster: &str) -> String {
    format!("{cluster}/index")
}

/// The name of an index.
pub fn index(cluster: &str, Index { number, first_ms, last_ms }: Index, node: i32) -> String {
    format!("{}/{number:010}-{first_ms:015}-{last_ms:015}-{node}", index_folder(cluster))
}

/// Reads the name of an index.
pub fn read_index(name: &str) -> Option<Index> {
    numbers(name).map(|[number, first_ms, last_ms, _node]| Index { number, first_ms, last_ms })
}

/// The folder of the objects that identify the store.
pub fn identity_folder(cluster: &str) -> String {
    format!("{cluster}/store")
}

/// The name of the marker with this id.
pub fn marker(cluster: &str, id: &str) -> String {
    format!("{}/{id}", identity_folder(cluster))
}

/// The folder in which nodes register.
pub fn nodes_folder(cluster: &str) -> String {
    format!("{cluster}/nodes")
}

/// The folder of a timeline's claims.
pub fn claim_folder(timeline: &str) -> String {
    format!("{timeline}/claims")
}

/// A name that sorts just before those of the claims with this number.
pub fn before_claim(timeline: &str, number: u64) -> String {
    format!("{}/{number:020}", claim_folder(timeline))
}

/// The name of a claim.
pub fn claim(timeline: &str, Claim { number, node, process }: Claim) -> String {
    format!("{}-{node}-{process:016x}", before_claim(timeline, number))
}

/// Reads the name of a claim.
pub fn read_claim(name: &str) -> Option<Claim> {
    let mut fields = name.rsplit('/').next()?.splitn(3, '-');
    let (number, node) = (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
    Some(Claim { number, node, process: u64::from_str_radix(fields.next()?, 16).ok()? })
}

/// The name of a fence.
pub fn fence(timeline: &str, Fence { standby, id }: &Fence) -> String {
    format!("{}/fence-{standby}-{id:08x}", claim_folder(timeline))
}

/// Reads the name of a fence.
pub fn read_fence(name: &str) -> Option<Fence> {
    let (standby, id) = name.rsplit('/').next()?.strip_prefix("fence-")?.rsplit_once('-')?;
    Some(Fence { standby: standby.to_owned(), id: u32::from_str_radix(id, 16).ok()? })
}

/// The folder of the objects by which the store's clock is read.
pub fn clock_folder(cluster: &str) -> String {
    format!("{cluster}/clock")
}

/// The folder of the shared objects, which hold records that are not in segments yet.
pub fn tail_folder(cluster: &str) -> String {
    format!("{cluster}/tail")
}

/// The name of a shared object with the records that a node's partitions received until `now_ms`. `random`
/// keeps it unique if the clock is set back.
pub fn tail(cluster: &str, now_ms: i64, node: i32, random: u32) -> String {
    format!("{}/{now_ms:015}-{node}-{random:08x}", tail_folder(cluster))
}

/// The folder of a cluster's settings.
pub fn settings_folder(cluster: &str) -> String {
    format!("{cluster}/settings")
}

/// The name of the settings that hold from `now_ms` on. It sorts after `newest`, the last name in the folder.
pub fn settings(cluster: &str, now_ms: i64, newest: Option<&str>) -> String {
    match newest.and_then(read_time).filter(|order| *order >= now_ms) {
        Some(order) => format!("{}/{:015}-{now_ms:015}", settings_folder(cluster), order.saturating_add(1)),
        None => format!("{}/{now_ms:015}", settings_folder(cluster)),
    }
}

/// Reads the time from which settings hold, by the clock of the node that wrote them.
pub fn read_settings_time(name: &str) -> Option<i64> {
    numbers(name).map(|[_order, time]| time).or_else(|| numbers(name).map(|[time]| time))
}

/// The folder of notes that say where partitions began.
pub fn starts_folder(cluster: &str) -> String {
    format!("{cluster}/starts")
}

/// Reads the time at the beginning of a name's last piece, in milliseconds since 1970.
pub fn read_time(name: &str) -> Option<i64> {
    name.rsplit('/').next()?.split('-').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_is_read_from_its_name() {
        let name = segment("c1", Uuid::nil(), 3, 7, 100, 250);
        assert_eq!(
            name,
            "c1/log/00000000-0000-0000-0000-000000000000/3/00000000000000000100-00000000000000000250-0000000007"
        );
        assert_eq!(read_segment(&name), Some(Part { term: 7, first: 100, end: 250 }));
        for other in ["", "a/b", "1-2", "5-5-1", "7-5-1", "1-2-3-4", "x-2-3"] {
            assert_eq!(read_segment(other), None, "{other}");
        }
    }

    #[test]
    fn times_are_read_from_names_and_sorted_by_them() {
        let early = tail("c1", 999, 2, 7);
        assert!(early < tail("c1", 1_800_000_000_000, 1, 0));
        assert_eq!((read_time(&early), read_time("c1/x")), (Some(999), None));
    }

    #[test]
    fn later_settings_sort_later_even_if_the_clock_was_set_back() {
        let ahead = settings("c1", 5_000, None);
        let later = settings("c1", 12, Some(&ahead));
        let last = settings("c1", 6_000, Some(&later));
        assert!(ahead < later && later < last);
        assert_eq!([ahead, later, last].map(|name| read_settings_time(&name)), [5_000, 12, 6_000].map(Some));
    }

    #[test]
    fn a_part_of_a_compacted_copy_is_not_taken_for_a_segment() {
        let copy = CompactedCopy { term: 7, ms: 5, start: 1, end: 90, cleaned: 80, tombstones: 3 };
        let name = copy_part("c1", Uuid::nil(), 3, &copy, 0, 40);
        assert_eq!(read_copy_part(&name), Some((Part { term: 7, first: 0, end: 40 }, copy)));
        assert_eq!(read_segment(&name), None);
    }
}
