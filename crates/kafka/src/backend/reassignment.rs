//! Partition reassignments: those to start or cancel, and those in progress (KIP-455).

use std::sync::Arc;

use super::TopicInfo;

/// A reassignment to start or to cancel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reassign {
    /// Topic.
    pub topic: Arc<TopicInfo>,
    /// Partition index; the topic has this partition.
    pub partition: i32,
    /// The new replicas, the preferred leader first, not checked yet. `None` cancels the reassignment in
    /// flight.
    pub replicas: Option<Vec<i32>>,
}

/// A reassignment in progress. No list names a broker twice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reassignment {
    /// Topic name.
    pub topic: String,
    /// Partition index.
    pub partition: i32,
    /// All replicas: first those that the partition will have, in their order, then those being removed.
    pub replicas: Vec<i32>,
    /// Replicas being added.
    pub adding: Vec<i32>,
    /// Replicas being removed.
    pub removing: Vec<i32>,
}

impl Reassignment {
    /// Describes the reassignment of a partition from the brokers `current` to the brokers `target`.
    /// `leaving` names brokers in neither list that may still hold a replica from a cancelled or superseded
    /// reassignment.
    pub fn new(topic: String, partition: i32, current: &[i32], target: &[i32], leaving: &[i32]) -> Self {
        let adding = each_once(target.iter().filter(|id| !current.contains(id)));
        let removing = each_once(current.iter().chain(leaving).filter(|id| !target.contains(id)));
        let replicas = each_once(target.iter().chain(&removing));
        Self { topic, partition, replicas, adding, removing }
    }

    /// Whether clients see this reassignment: it adds or removes a replica. Rebuilding a replica on its own
    /// broker does neither.
    pub fn is_in_progress(&self) -> bool {
        !self.adding.is_empty() || !self.removing.is_empty()
    }
}

fn each_once<'a>(brokers: impl Iterator<Item = &'a i32>) -> Vec<i32> {
    let mut once = Vec::new();
    for id in brokers {
        if !once.contains(id) {
            once.push(*id);
        }
    }
    once
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn reassignment(current: &[i32], target: &[i32], leaving: &[i32]) -> (Vec<i32>, Vec<i32>, Vec<i32>) {
        let reassignment = Reassignment::new("topic".to_owned(), 0, current, target, leaving);
        (reassignment.replicas, reassignment.adding, reassignment.removing)
    }

    #[test]
    fn what_shall_be_stands_before_what_goes() {
        assert_eq!(reassignment(&[1, 2, 3], &[4, 2, 1], &[]), (vec![4, 2, 1, 3], vec![4], vec![3]));
        assert_eq!(reassignment(&[1], &[1, 2], &[]), (vec![1, 2], vec![2], vec![]));
        assert_eq!(reassignment(&[1, 2], &[2], &[]), (vec![2, 1], vec![], vec![1]));
    }

    #[test]
    fn what_a_cancelled_reassignment_was_adding_is_being_removed() {
        assert_eq!(reassignment(&[1, 2], &[1, 2], &[4]), (vec![1, 2, 4], vec![], vec![4]));
    }

    #[test]
    fn clients_see_a_reassignment_while_a_replica_comes_or_goes() {
        let is_seen = |current: &[i32], target: &[i32], leaving: &[i32]| {
            Reassignment::new("topic".to_owned(), 0, current, target, leaving).is_in_progress()
        };
        assert!(is_seen(&[1], &[1, 2], &[]) && is_seen(&[1, 2], &[1], &[]) && is_seen(&[1], &[1], &[2]));
        assert!(!is_seen(&[1, 2], &[1, 2], &[]) && !is_seen(&[1, 2], &[2, 1], &[]));
    }

    fn brokers() -> impl Strategy<Value = Vec<i32>> {
        prop::collection::vec(1..6, 0..6)
    }

    proptest! {
        #[test]
        fn the_replicas_without_the_removed_are_the_target(
            current in brokers(),
            target in brokers(),
            leaving in brokers(),
        ) {
            let (mut replicas, adding, removing) = reassignment(&current, &target, &leaving);
            let all: Vec<i32> = [current.as_slice(), target.as_slice(), leaving.as_slice()].concat();
            prop_assert!(all.iter().all(|id| replicas.contains(id)));
            prop_assert!(adding.iter().all(|id| !current.contains(id) && !removing.contains(id)));
            replicas.retain(|id| !removing.contains(id));
            prop_assert_eq!(replicas, each_once(target.iter()));
        }
    }
}
