//! Validates the acknowledgements of a request, and passes them to their partitions.
//!
//! Must never: pass on some of a partition's acknowledgements if another one is invalid.

use std::collections::BTreeMap;

use futures::{
    FutureExt,
    future::{BoxFuture, join_all},
};
use kafka_protocol::error::ResponseError;

use super::{access::TopicLookup, frame::Results};
use crate::{
    backend::{
        AcknowledgeType::{self, Accept, Gap, Reject, Release, Renew},
        Acknowledgement, Backend, Failure, ShareFailure, ShareSettings,
    },
    rights::Rights,
    schema::MAX_ELEMENTS,
    share_sessions::{PartitionId, ShareSession},
};

/// A first and a last offset, with one type for all offsets or one for each.
pub(super) type Batch = (i64, i64, Vec<i8>);

/// The acknowledgements of a request.
pub(super) struct Acknowledgements {
    pub(super) by_partition: BTreeMap<PartitionId, Vec<Batch>>,
    pub(super) is_renewal: bool,
}

impl Acknowledgements {
    /// Applies the acknowledgements. The future resolves when they are committed.
    pub(super) fn apply<B: Backend>(
        self,
        node: &B,
        rights: &Rights,
        session: &ShareSession,
        settings: &ShareSettings,
    ) -> BoxFuture<'static, Results<()>> {
        let (mut topics, mut capacity) = (TopicLookup::default(), MAX_ELEMENTS as usize);
        let mut begin = |id: PartitionId, batches: &[Batch]| -> Result<_, ShareFailure> {
            let topic = topics.readable(node, rights, id)?;
            let runs = runs(batches, self.is_renewal, &mut capacity)
                .map_err(|cause| Failure::new(ResponseError::InvalidRequest, cause))?;
            if !settings.allows_renewal && runs.iter().any(|run| run.kind == Renew) {
                let message = "the group does not allow renewals; set share.renew.acknowledge.enable=true";
                return Err(Failure::new(ResponseError::InvalidRecordState, message).into());
            }
            for run in runs.iter().filter(|run| run.kind != Renew) {
                session.note_acknowledged(run.last_offset.abs_diff(run.first_offset).saturating_add(1));
            }
            Ok((!runs.is_empty())
                .then(|| node.acknowledge(&session.member, settings, &topic, id.1, runs).boxed()))
        };
        let (mut results, mut commits) = (Results::new(), Vec::new());
        for (id, batches) in self.by_partition {
            match begin(id, &batches) {
                Ok(Some(commit)) => commits.push(commit.map(move |result| (id, result))),
                other => drop(results.insert(id, other.map(drop))),
            }
        }
        join_all(commits).map(|committed| results.into_iter().chain(committed).collect()).boxed()
    }
}

/// Returns the runs of offsets with the same type. Each takes one of `capacity`, because it needs more memory than the byte
/// that it may come from.
fn runs(
    batches: &[Batch],
    is_renewal: bool,
    capacity: &mut usize,
) -> Result<Vec<Acknowledgement>, &'static str> {
    let (mut runs, mut next) = (Vec::new(), 0);
    // Kafka requires ascending batches, but franz-go 1.22 sends its gaps last.
    let mut batches: Vec<_> = batches.iter().collect();
    batches.sort_by_key(|(first, ..)| *first);
    for &(first, last, ref types) in batches {
        if first < next || last < first || last == i64::MAX {
            return Err("acknowledgement batches must be ranges of valid offsets that do not overlap");
        }
        if types.len() != 1 && types.len() as i64 != last - first + 1 {
            return Err("an acknowledgement batch needs one type, or one for each offset");
        }
        next = first;
        for same in types.chunk_by(PartialEq::eq) {
            *capacity =
                capacity.checked_sub(1).ok_or("the request has too many acknowledgements: split it")?;
            let last_offset = if types.len() == 1 { last } else { next + same.len() as i64 - 1 };
            runs.push(Acknowledgement { first_offset: next, last_offset, kind: kind(same[0], is_renewal)? });
            next = last_offset + 1;
        }
    }
    Ok(runs)
}

fn kind(code: i8, is_renewal: bool) -> Result<AcknowledgeType, &'static str> {
    match [Gap, Accept, Release, Reject, Renew].into_iter().find(|kind| *kind as i8 == code) {
        Some(Renew) if !is_renewal => {
            Err("a request that renews locks must have version 2 and set IsRenewAck")
        }
        kind => kind.ok_or("an acknowledgement type must be from 0 to 4"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_become_runs() {
        let runs = runs(&[(0, 9, vec![1]), (20, 23, vec![2, 2, 0, 4])], true, &mut 4).unwrap();
        let runs: Vec<_> = runs.iter().map(|run| (run.first_offset, run.last_offset, run.kind)).collect();
        assert_eq!(runs, [(0, 9, Accept), (20, 21, Release), (22, 22, Gap), (23, 23, Renew)]);
    }

    #[test]
    fn batches_may_come_in_any_order() {
        let runs = runs(&[(5, 9, vec![1]), (4, 4, vec![0])], false, &mut 2).unwrap();
        assert!(runs.iter().map(|run| (run.first_offset, run.kind)).eq([(4, Gap), (5, Accept)]));
    }

    #[test]
    fn invalid_batches_are_rejected() {
        for batches in [
            vec![(i64::MIN, 0, vec![1])],
            vec![(0, i64::MAX, vec![1])],
            vec![(1, 0, vec![1])],
            vec![(0, 1, vec![1]), (1, 2, vec![1])],
            vec![(0, 0, vec![])],
            vec![(0, 2, vec![1, 1])],
            vec![(0, 0, vec![4])],
            vec![(0, 0, vec![-1])],
            vec![(0, 2, vec![1, 2, 1])],
        ] {
            assert!(runs(&batches, false, &mut 2).is_err(), "{batches:?}");
        }
    }
}
