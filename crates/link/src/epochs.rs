//! Keeps the leader epoch of a copy above that of its source.
//!
//! A client that keeps running through the switch remembers the source's epochs. It takes metadata with a
//! lower epoch for stale, and librdkafka commits no offset with a lower epoch than its last commit.

/// How many elections the source can hold unnoticed, for example while it is shut down.
const MIN_LEAD: u64 = 50;
/// Greater epochs are not followed, so that the copy never runs out of them.
const MAX_EPOCH: u64 = 1 << 30;

/// The epoch that a copy in this Raft term must exceed; `None` if it is far enough ahead, or the source has no
/// epochs.
pub fn required(term: u64, source_epoch: i32) -> Option<u64> {
    let source = u64::try_from(source_epoch).ok().filter(|epoch| *epoch <= MAX_EPOCH)?;
    (term < source + MIN_LEAD).then_some(source + 2 * MIN_LEAD)
}

/// Whether clients of the source would take a copy in this term for stale, until its epoch is raised.
pub fn is_stale(term: u64, source_epoch: i32) -> bool {
    u64::try_from(source_epoch).is_ok_and(|source| term < source && source <= MAX_EPOCH)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_election_here_outlasts_many_at_the_source() {
        assert_eq!(required(1, 7), Some(107));
        assert_eq!([58, 59].map(|source| required(108, source)), [None, Some(159)]);
        assert_eq!([-1, i32::MAX].map(|source| required(1, source)), [None, None]);
    }
}
