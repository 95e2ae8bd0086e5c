//! The choice of the log that a partition continues with, tested without a cluster.

use std::collections::HashMap;

use chronik_admin_types::v1::ReplicaLog;

use super::*;
use crate::placement::samples::{cluster, cluster_of};

const GROUP: GroupId = 1;

fn replica(broker: BrokerId) -> Replica {
    Replica { broker, incarnation: 1 }
}

fn log(node_id: BrokerId, last: (u64, u64), condition: LogCondition) -> Log {
    let view = ReplicaLog {
        node_id,
        condition,
        log_start_offset: 0,
        high_watermark: 0,
        end_offset: last.1.try_into().unwrap(),
    };
    let voters = vec![(1..=3).map(replica).collect()];
    Log { group: GROUP, replica: replica(node_id), last: Some(last), voters, view, open: Vec::new() }
}

/// A partition on all of three nodes, after some of them were lost.
fn without(lost: &[BrokerId]) -> MetadataImage {
    once_lost(cluster(&[&[1, 2, 3]]), lost)
}

fn once_lost(mut image: MetadataImage, lost: &[BrokerId]) -> MetadataImage {
    let lost = lost.iter().map(|id| image.broker(*id).unwrap().directory_id).collect();
    image.apply(order(&lost, Vec::new())).unwrap();
    image
}

/// The node whose log the partition continues with.
fn chosen(image: &MetadataImage, logs: &[Log]) -> Result<BrokerId, String> {
    chosen_without(image, logs, false)
}

/// The same where corrupt logs may be given up.
fn chosen_without(image: &MetadataImage, logs: &[Log], gives_up_damaged: bool) -> Result<BrokerId, String> {
    let (_, _, partition) = image.partition(GROUP).unwrap();
    let on = |log: &Log| (log.replica.broker, HashMap::from([(GROUP, log.clone())]));
    let logs = logs.iter().map(on).collect();
    choose(image, &left(image, partition), &logs, GROUP, gives_up_damaged).map(|log| log.replica.broker)
}

fn assert_rejected(image: &MetadataImage, logs: &[Log], reason: &str) {
    let response = chosen(image, logs);
    assert!(response.as_ref().is_err_and(|e| e.contains(reason)), "{response:?}");
}

#[test]
fn the_log_with_the_newest_last_entry_is_taken() {
    use LogCondition::Whole;
    assert_eq!(chosen(&without(&[1, 2]), &[log(3, (4, 10), Whole)]), Ok(3));
    let image = without(&[1]);
    let longer = [log(2, (4, 20), Whole), log(3, (5, 10), Whole)].map(|log| Log { voters: vec![], ..log });
    assert_eq!(chosen(&image, &longer), Ok(3), "a later term counts more than a longer log");
    let same_term = [log(2, (5, 20), Whole), log(3, (5, 10), Whole)].map(|log| Log { voters: vec![], ..log });
    assert_eq!(chosen(&image, &same_term), Ok(2));
}

#[test]
fn where_a_majority_votes_nothing_is_given_up() {
    let logs = [log(2, (4, 20), LogCondition::Whole), log(3, (4, 20), LogCondition::Whole)];
    assert_rejected(&without(&[1]), &logs, "will elect a leader");
}

#[test]
fn a_log_that_was_not_looked_at_may_have_more() {
    assert_rejected(
        &without(&[1]),
        &[log(3, (4, 20), LogCondition::Whole)],
        "node 2 has a replica and is not responding",
    );
}

#[test]
fn a_corrupt_log_is_kept_unless_the_operator_gives_it_up() {
    use LogCondition::{Damaged, Quarantined, Whole};
    let image = without(&[1, 2]);
    assert_rejected(&image, &[log(3, (4, 20), Quarantined)], "it is kept");
    assert_rejected(&image, &[Log { last: None, ..log(3, (0, 0), Quarantined) }], "it is kept");
    assert_eq!(chosen(&image, &[log(3, (4, 20), Damaged)]), Ok(3), "all but a few records");

    let image = without(&[1]);
    let logs = [log(2, (4, 1), Quarantined), log(3, (4, 20), Whole)];
    assert_rejected(&image, &logs, "may have more records than the log on node 3: to discard it");
    assert_eq!(chosen_without(&image, &logs, true), Ok(3));
    let equal = [log(2, (4, 20), Whole), log(3, (4, 20), Damaged)].map(|log| Log { voters: vec![], ..log });
    assert_eq!(chosen(&image, &equal), Ok(2));
}

#[test]
fn all_corrupt_logs_are_given_up_together() {
    use LogCondition::{Quarantined, Whole};
    let image = once_lost(cluster_of(5, &[&[1, 2, 3, 4, 5]]), &[1]);
    let of_five = |log: Log| Log { voters: vec![(1..=5).map(replica).collect()], ..log };
    let (last, damaged) = ((4, 20), [2, 3].map(|id| log(id, (4, 20), Quarantined)));
    let logs =
        [damaged[0].clone(), damaged[1].clone(), log(4, last, Whole), log(5, last, Whole)].map(of_five);
    assert!(matches!(chosen_without(&image, &logs, true), Ok(4 | 5)));
    assert_rejected(&image, &logs, "to discard it, add --give-up-damaged");
}

#[test]
fn a_replica_that_does_not_run_yet_is_waited_for() {
    let logs = [log(2, (4, 1), LogCondition::Stopped), log(3, (4, 20), LogCondition::Whole)];
    assert_rejected(&without(&[1]), &logs, "on node 2 is not running yet");
}

#[test]
fn of_some_nothing_is_left() {
    let image = without(&[1, 2]);
    let empty = Log { last: None, ..log(3, (0, 0), LogCondition::Whole) };
    assert_rejected(&image, &[empty], "no replica is left");
    let mut image = cluster(&[&[1]]);
    let lost = [image.broker(1).unwrap().directory_id].into();
    image.apply(order(&lost, Vec::new())).unwrap();
    assert_rejected(&image, &[], "no replica is left");
}

#[test]
fn the_log_that_a_renewed_node_has_kept_is_taken_if_it_is_the_newest() {
    let mut image = cluster(&[&[1, 2]]);
    image.apply(Command::RaiseLevel { level: chronik_metadata::MIN_SERVING_LEVEL }).unwrap();
    let (directory_id, renewal) = (Uuid::from_u128(2), chronik_metadata::Renewal::All);
    image.apply(Command::RenewBroker { id: 2, directory_id, replaces: 1, renewal }).unwrap();
    let intact = Log { voters: vec![vec![replica(1), replica(2)]], ..log(1, (4, 10), LogCondition::Whole) };
    let kept = |last| Log { voters: vec![], ..log(2, last, LogCondition::Damaged) };
    assert_eq!(chosen(&image, &[intact.clone(), kept((4, 5))]), Ok(1));
    assert_eq!(chosen(&image, &[intact.clone(), kept((4, 20))]), Ok(2));
    assert_rejected(&image, &[intact], "node 2 has a replica and is not responding");
}
