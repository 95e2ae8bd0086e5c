//! What follows from what the replicas of a group answer about the same entries. Pure.
//!
//! Must never: outvote a copy without a majority of all voters, including those that do not respond, or for lacking
//! compacted records, which the majority may have failed to remove. Read replicas are compared, but decide nothing.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use chronik_metadata::BrokerId;

/// A replica's response about a range of entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChecksumResponse {
    /// The checksum of the entries.
    Sum(u64),
    /// The same from a replica that has completed the requested cleaning. Only sent to a leader that names one.
    Cleaned {
        /// The checksum of the entries that are not cleaned.
        sum: u64,
        /// The checksum of the records that are left in the others.
        records: u64,
        /// The number of these records.
        count: u64,
    },
    /// The log begins with this entry. Earlier ones are purged.
    Purged(u64),
    /// An entry fails its own checksum. The node of the replica sees to that.
    Damaged,
    /// The replica does not answer, or lacks some of the entries.
    Missing,
}

/// What the answers of all replicas of a group show.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// All copies that could be read are the same. `of_all`: they are those of all replicas.
    Same { of_all: bool },
    /// All replicas have the same entries, as far as that can be seen before all have finished cleaning them.
    Cleaning,
    /// Some replica has purged some of the entries. Comparing can continue with this one.
    Purged { first: u64 },
    /// There are different copies.
    Differ(Copies),
}

/// Different copies of the same entries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Copies {
    /// The nodes, those with the same copy together. The copy that most voters have comes first.
    pub(super) nodes: Vec<Vec<BrokerId>>,
    /// Whether the first copy outvotes the others.
    pub(super) is_decided: bool,
}

/// Compares the entries, and then the cleaned records of the replicas that have finished cleaning. `has_cleaned` says
/// whether the entries have such records.
pub(super) fn judge(
    responses: &BTreeMap<BrokerId, ChecksumResponse>,
    read_replicas: &[BrokerId],
    has_cleaned: bool,
) -> Verdict {
    let cleaned = |node: &BrokerId| match responses.get(node) {
        Some(&ChecksumResponse::Cleaned { records, count, .. }) => Some((records, count)),
        _ => None,
    };
    let of_cleaned = responses.keys().map(|node| {
        (
            *node,
            cleaned(node).map_or(ChecksumResponse::Missing, |(records, _)| ChecksumResponse::Sum(records)),
        )
    });
    match (compare(responses, read_replicas), compare(&of_cleaned.collect(), read_replicas)) {
        (Verdict::Same { .. }, Verdict::Differ(Copies { nodes, is_decided })) => {
            let counts = || nodes.iter().flatten().filter_map(cleaned).map(|(_, count)| count);
            let is_decided = is_decided && counts().next() == counts().min();
            Verdict::Differ(Copies { nodes, is_decided })
        }
        (Verdict::Same { of_all: true }, Verdict::Same { of_all: false }) if has_cleaned => Verdict::Cleaning,
        (entries, _) => entries,
    }
}

fn compare(responses: &BTreeMap<BrokerId, ChecksumResponse>, read_replicas: &[BrokerId]) -> Verdict {
    let votes = |nodes: &[BrokerId]| nodes.iter().filter(|node| !read_replicas.contains(node)).count();
    let mut copies: BTreeMap<u64, Vec<BrokerId>> = BTreeMap::new();
    let mut purged = None;
    for (node, response) in responses {
        match response {
            ChecksumResponse::Sum(sum) | ChecksumResponse::Cleaned { sum, .. } => {
                copies.entry(*sum).or_default().push(*node);
            }
            ChecksumResponse::Purged(first) => purged = purged.max(Some(*first)),
            ChecksumResponse::Damaged | ChecksumResponse::Missing => {}
        }
    }
    if let Some(first) = purged {
        return Verdict::Purged { first };
    }
    let mut nodes: Vec<Vec<BrokerId>> = copies.into_values().collect();
    nodes.sort_by_key(|nodes| (Reverse(votes(nodes)), nodes.first().copied()));
    match &*nodes {
        [most, _, ..] => {
            let is_decided = 2 * votes(most) + read_replicas.len() > responses.len();
            Verdict::Differ(Copies { nodes, is_decided })
        }
        same => Verdict::Same { of_all: same.concat().len() == responses.len() },
    }
}

#[cfg(test)]
mod tests {
    use super::ChecksumResponse::{Damaged, Missing, Purged, Sum};
    use super::*;

    /// Judges the responses of nodes 1, 2, 3 …
    fn judged(responses: &[ChecksumResponse]) -> Verdict {
        judge(&(1..).zip(responses.iter().copied()).collect(), &[], false)
    }

    fn differ(nodes: &[&[BrokerId]], is_decided: bool) -> Verdict {
        Verdict::Differ(Copies { nodes: nodes.iter().map(|nodes| nodes.to_vec()).collect(), is_decided })
    }

    #[test]
    fn copies_with_the_same_checksum_are_the_same() {
        assert_eq!(judged(&[Sum(7); 3]), Verdict::Same { of_all: true });
        assert_eq!(judged(&[Sum(7)]), Verdict::Same { of_all: true }, "a single replica was read through");
    }

    #[test]
    fn a_replica_that_does_not_respond_or_fails_its_own_checksums_is_not_compared() {
        for other in [Missing, Damaged] {
            assert_eq!(judged(&[Sum(7), other, Sum(7)]), Verdict::Same { of_all: false });
            assert_eq!(judged(&[other; 3]), Verdict::Same { of_all: false });
        }
    }

    #[test]
    fn a_minority_is_outvoted() {
        assert_eq!(judged(&[Sum(7), Sum(8), Sum(7)]), differ(&[&[1, 3], &[2]], true));
        assert_eq!(judged(&[Sum(8), Sum(7), Sum(7)]), differ(&[&[2, 3], &[1]], true), "be it the leader");
        let of_five = [Sum(7), Sum(8), Sum(7), Sum(9), Sum(7)];
        assert_eq!(judged(&of_five), differ(&[&[1, 3, 5], &[2], &[4]], true));
    }

    #[test]
    fn without_a_majority_of_all_replicas_nothing_is_decided() {
        assert_eq!(judged(&[Sum(7), Sum(8)]), differ(&[&[1], &[2]], false));
        assert_eq!(judged(&[Sum(7), Sum(8), Sum(9)]), differ(&[&[1], &[2], &[3]], false));
        assert_eq!(judged(&[Sum(7), Sum(8), Sum(8), Sum(7)]), differ(&[&[1, 4], &[2, 3]], false));
        for other in [Missing, Damaged] {
            assert_eq!(judged(&[Sum(7), Sum(8), other]), differ(&[&[1], &[2]], false));
            let two_of_five = [Sum(7), Sum(7), Sum(8), other, other];
            assert_eq!(judged(&two_of_five), differ(&[&[1, 2], &[3]], false));
        }
    }

    #[test]
    fn read_replicas_are_outvoted_and_never_outvote() {
        let judged = |sums: [u64; 4], readers| judge(&(1..).zip(sums.map(Sum)).collect(), readers, false);
        assert_eq!(judged([8, 8, 8, 7], &[1, 2, 3]), differ(&[&[4], &[1, 2, 3]], true));
        assert_eq!(judged([7, 8, 8, 8], &[3, 4]), differ(&[&[1], &[2, 3, 4]], false));
    }

    #[test]
    fn cleaned_records_are_compared_among_the_replicas_that_have_finished_cleaning() {
        let cleaned = |records| ChecksumResponse::Cleaned { sum: 7, records, count: 1 };
        let judged = |responses: [ChecksumResponse; 3]| judge(&(1..).zip(responses).collect(), &[], true);
        assert_eq!(judged([cleaned(1); 3]), Verdict::Same { of_all: true });
        assert_eq!(judged([cleaned(1), Sum(7), cleaned(1)]), Verdict::Cleaning);
        assert_eq!(judged([Sum(7); 3]), Verdict::Cleaning);
        assert_eq!(judged([cleaned(1), cleaned(2), cleaned(1)]), differ(&[&[1, 3], &[2]], true));
        assert_eq!(judged([cleaned(1), cleaned(2), Sum(7)]), differ(&[&[1], &[2]], false));
    }

    #[test]
    fn a_majority_with_more_compacted_records_outvotes_no_replica() {
        let with = |count| ChecksumResponse::Cleaned { sum: 7, records: count, count };
        assert_eq!(judged(&[with(1), with(2), with(2)]), differ(&[&[2, 3], &[1]], false));
        assert_eq!(judged(&[with(2), with(1), with(1)]), differ(&[&[2, 3], &[1]], true));
    }

    #[test]
    fn what_one_replica_has_purged_is_not_compared() {
        assert_eq!(judged(&[Sum(7), Purged(50), Sum(8)]), Verdict::Purged { first: 50 });
        assert_eq!(judged(&[Purged(60), Purged(50), Missing]), Verdict::Purged { first: 60 });
    }
}
