//! What is rejected and what is planned, tested without a cluster.

use super::drain::{relief, returns};
use super::leadership::TransferTarget;
use super::moves::check_epoch;
use super::samples::{caller_seeing, cluster};
use chronik_metadata::MetadataImage;
use chronik_node::base::caller::Caller;
use chronik_node::base::errors::{ErrorKind, ServiceError, partition_named, topic_named};
use chronik_raft::liveness::Leadership;

#[expect(clippy::unnecessary_wraps, reason = "as it is looked up")]
fn led(leader: i32, isr: &[i32]) -> Option<Leadership> {
    Some(Leadership { leader, term: 5, isr: isr.to_vec(), read_isr: Vec::new() })
}

#[test]
fn a_drained_nodes_leaderships_go_to_the_next_replica_in_sync() {
    let image = cluster(&[&[1, 2, 3], &[1, 2, 3], &[2, 1, 3]]);
    let leadership = |group| match group {
        1 => led(1, &[1, 2, 3]),
        2 => led(1, &[1, 3]),
        _ => led(2, &[1, 2]),
    };
    let moved = relief(&image, 1, leadership, |_| true);
    let to = moved.moves.iter().map(|m| (m.partition, m.from, m.to)).collect::<Vec<_>>();
    assert_eq!(to, [(0, Some(1), 2), (1, Some(1), 3)]);
    assert_eq!(moved.blocked_on, []);
}

#[test]
fn a_partition_without_another_eligible_leader_stays_and_is_reported() {
    let obstacles = |image: &MetadataImage| {
        let leadership = |group| if group == 2 { led(1, &[1, 3]) } else { led(1, &[1]) };
        let moved = relief(image, 1, leadership, |node| node != 3);
        assert_eq!(moved.moves, []);
        moved.blocked_on.iter().map(|b| format!("{}: {}", b.object, b.reason)).collect::<Vec<_>>()
    };
    let stuck = |node| {
        format!(
            "its other replicas, on node {node}, are down, behind, drained or impaired; start or undrain one"
        )
    };
    assert_eq!(
        obstacles(&cluster(&[&[1, 2], &[1, 3]])),
        [format!("orders-0: {}", stuck(2)), format!("orders-1: {}", stuck(3))]
    );
    let alone = "orders-0: it has no other replica; move one to another node first";
    assert_eq!(obstacles(&cluster(&[&[1]])), [alone]);
}

#[test]
fn an_undrained_node_gets_back_what_it_is_the_preferred_leader_of() {
    let image = cluster(&[&[1, 2], &[2, 1], &[1, 3]]);
    let leadership = |group| if group == 3 { led(3, &[3]) } else { led(2, &[1, 2]) };
    let back = returns(&image, 1, leadership, true);
    assert_eq!(back.moves.iter().map(|m| (m.partition, m.to)).collect::<Vec<_>>(), [(0, 1)]);
    assert_eq!(back.blocked_on.iter().map(|b| b.object.to_string()).collect::<Vec<_>>(), ["orders-2"]);
    assert_eq!(returns(&image, 1, leadership, false).moves, []);
}

#[test]
fn an_ineligible_transfer_target_is_rejected_with_the_reason() {
    let transferee = TransferTarget {
        name: "orders-0",
        node: 2,
        replicas: &[1, 2, 3],
        isr: &[1, 2],
        alive: true,
        drained: false,
    };
    assert_eq!(transferee.check(), Ok(()));
    let unsuitable = [
        TransferTarget { node: 4, ..transferee },
        TransferTarget { node: 3, ..transferee },
        TransferTarget { alive: false, ..transferee },
        TransferTarget { drained: true, ..transferee },
    ];
    let errors = unsuitable.iter().map(|transferee| {
        let ServiceError { kind, code, message, remedy, .. } = transferee.check().unwrap_err();
        format!("{kind:?} {code}: {message}; {remedy}")
    });
    assert_eq!(
        errors.collect::<Vec<_>>(),
        [
            "Invalid not_a_replica: node 4 has no replica of orders-0: its replicas are on nodes 1, 2, 3; \
             choose one of these, or move a replica to the node first",
            "Conflict not_in_sync: node 3 is not in sync for orders-0: in-sync replicas: 1, 2; \
             wait until it has caught up, or choose one that is in sync",
            "Conflict node_down: node 2 is down; choose another replica, or start the node",
            "Conflict node_drained: node 2 is drained: leaderships are kept away from it; \
             choose another replica, or undrain node 2",
        ]
    );
}

#[test]
fn a_move_that_was_decided_by_an_older_epoch_is_rejected() {
    assert_eq!(check_epoch("orders-0", Some(5), None), Ok(()));
    assert_eq!(check_epoch("orders-0", Some(5), Some(5)), Ok(()));
    for now in [Some(6), None] {
        let error = check_epoch("orders-0", now, Some(5)).unwrap_err();
        assert_eq!((error.kind, error.code.as_str()), (ErrorKind::Stale, "epoch_mismatch"));
    }
}

#[test]
fn unknown_names_are_rejected_with_the_nearest_one() {
    let image = cluster(&[&[1]]);
    let error = topic_named(&image, "order", &Caller::node()).unwrap_err();
    assert_eq!((error.kind, error.code.as_str()), (ErrorKind::NotFound, "unknown_topic"));
    assert_eq!(error.remedy, "did you mean 'orders'? see chronikctl topic list");
    for partition in [-1, 1] {
        let error = partition_named(&image, "orders", partition, &Caller::node()).unwrap_err();
        assert_eq!((error.kind, error.code.as_str()), (ErrorKind::NotFound, "unknown_partition"));
    }
}

#[test]
fn a_bound_caller_gets_no_suggestion_of_a_hidden_topic() {
    let image = cluster(&[&[1]]);
    let remedy = |visible| topic_named(&image, "order", &caller_seeing(&[visible])).unwrap_err().remedy;
    assert_eq!(remedy("orders"), "did you mean 'orders'? see chronikctl topic list");
    assert_eq!(remedy("payments"), "see chronikctl topic list");
}
