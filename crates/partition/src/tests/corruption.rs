//! A replica that cannot go on.

use super::*;
use chronik_log::Control;

#[tokio::test]
async fn a_replica_that_cannot_apply_an_entry_serves_nothing_any_more() {
    let node = Node::start().await;
    node.append(&batch(1)).await.unwrap();
    let machine = PartitionMachine(node.partition.clone());
    apply(&machine, 100, 5, &batch(1)); // Offset 5 does not follow offset 0.
    assert!(node.partition.broken().is_some());
    assert_eq!(node.partition.ready_term(), None);
    assert_eq!(node.append(&batch(1)).await, Err(AppendError::Unavailable));
    let read = node.partition.read(0, 1, true).await;
    assert!(matches!(read, Err(ReadError::Unavailable(_))), "{read:?}");
    assert_eq!(node.partition.bounds(), (0, 1), "what was applied before stays as it was");
}

#[tokio::test]
async fn what_could_not_be_applied_is_met_again_after_a_start_with_all_that_followed_it() {
    let node = Node::start().await;
    node.append(&batch(1)).await.unwrap();
    let (group, term) = (node.partition.group().unwrap(), node.term());
    let propose = |body: Bytes| group.propose(term, Command { count: 0, base: 0, body: Body::One(body) });
    propose(Bytes::from_static(&[77])).await.unwrap();
    propose(Control::LogStart(1).encode()).await.unwrap();
    assert_eq!((node.partition.bounds(), node.partition.broken().is_some()), ((0, 1), true));
    node.groups.stop(GROUP).await;

    let again = lone_partition();
    let (me, app) = (RaftNodeId::new(1, 1), Arc::new(PartitionMachine(again.clone())));
    let spec = GroupSpec { id: GROUP, me, founders: vec![me], predecessor: None, preference: vec![1], app };
    again.attach(node.groups.start(spec).await.unwrap());
    until("it comes to that entry", || again.broken().is_some()).await;
    assert_eq!(again.broken(), node.partition.broken());
    assert_eq!(again.bounds(), (0, 1));
}

#[test]
fn a_state_that_cannot_be_read_is_an_error() {
    let machine = PartitionMachine(lone_partition());
    apply(&machine, 1, 0, &batch(1));
    let state = machine.encode();
    assert!(machine.restore(&state[..state.len() - 1]).is_err());
    machine.reset();
    assert_eq!(machine.0.bounds(), (0, 0));
    machine.restore(&state).unwrap();
    assert_eq!(machine.0.bounds(), (0, 1));
}
