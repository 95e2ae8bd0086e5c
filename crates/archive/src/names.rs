//! The names of objects. What they say needs no other index: the list of a folder is the list of what is archived.
//!
//! | Name | What it holds |
//! |---|---|
//! | `CLUSTER/log/TOPIC/PARTITION/FIRST-END-TERM` | a stretch of one partition's log, for good |
//! | `CLUSTER/tail/TIME-NODE` | what one node's partitions got within a few seconds, until their stretches are there; and which stretches are new |
//! | `CLUSTER/settings/TIME` | topics, users, access control lists and quotas from then on |
//! | `CLUSTER/starts/TIME-NODE` | where the partitions began that a node led then: what is older was deleted |
//!
//! Offsets and times are padded with zeros, so that the order of the names is that of the log.
//!
//! Must never: change the form of a name, or fail on names that somebody else has put there.

use uuid::Uuid;

use crate::coverage::Part;

/// The folder of a cluster's logs, a folder for each topic.
pub fn log_folder(cluster: &str) -> String {
    format!("{cluster}/log")
}

/// The folder of a partition's log.
pub fn partition_folder(cluster: &str, topic: Uuid, partition: i32) -> String {
    format!("{cluster}/log/{topic}/{partition}")
}

/// The name of a stretch of a partition's log, written by its leader in `term`.
pub fn stretch(cluster: &str, topic: Uuid, partition: i32, term: u64, first: i64, end: i64) -> String {
    format!("{}/{first:020}-{end:020}-{term:010}", partition_folder(cluster, topic, partition))
}

/// Reads the last piece of a stretch's name.
pub fn read_stretch(name: &str) -> Option<Part> {
    let mut numbers = name.rsplit('/').next()?.split('-');
    let mut number = || numbers.next()?.parse().ok();
    let (first, end, term): (i64, i64, i64) = (number()?, number()?, number()?);
    let is_read = numbers.next().is_none() && (0..end).contains(&first);
    is_read.then(|| Part { term: term.unsigned_abs(), first, end })
}

/// The folder of what is not in stretches yet.
pub fn tail_folder(cluster: &str) -> String {
    format!("{cluster}/tail")
}

/// The name of an object with what a node's partitions got until `now_ms`.
pub fn tail(cluster: &str, now_ms: i64, node: i32) -> String {
    format!("{}/{now_ms:015}-{node}", tail_folder(cluster))
}

/// The folder of a cluster's settings.
pub fn settings_folder(cluster: &str) -> String {
    format!("{cluster}/settings")
}

/// The name of the settings that hold from `now_ms` on.
pub fn settings(cluster: &str, now_ms: i64) -> String {
    format!("{}/{now_ms:015}", settings_folder(cluster))
}

/// The folder of notes that say where partitions began.
pub fn starts_folder(cluster: &str) -> String {
    format!("{cluster}/starts")
}

/// The name of the note that a node makes at `now_ms` of where its partitions begin.
pub fn starts(cluster: &str, now_ms: i64, node: i32) -> String {
    format!("{}/{now_ms:015}-{node}", starts_folder(cluster))
}

/// Reads the time at the beginning of a name's last piece, in milliseconds since 1970.
pub fn read_time(name: &str) -> Option<i64> {
    name.rsplit('/').next()?.split('-').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stretch_is_read_from_its_name() {
        let name = stretch("c1", Uuid::nil(), 3, 7, 100, 250);
        assert_eq!(
            name,
            "c1/log/00000000-0000-0000-0000-000000000000/3/00000000000000000100-00000000000000000250-0000000007"
        );
        assert_eq!(read_stretch(&name), Some(Part { term: 7, first: 100, end: 250 }));
        for other in ["", "a/b", "1-2", "5-5-1", "7-5-1", "1-2-3-4", "x-2-3"] {
            assert_eq!(read_stretch(other), None, "{other}");
        }
    }

    #[test]
    fn times_are_read_from_names_and_sorted_by_them() {
        let early = tail("c1", 999, 2);
        assert!(early < tail("c1", 1_800_000_000_000, 1));
        assert_eq!(
            (read_time(&early), read_time(&settings("c1", 12)), read_time("c1/x")),
            (Some(999), Some(12), None)
        );
    }
}
