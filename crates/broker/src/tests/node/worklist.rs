//! Which partitions a background task has to visit.

use chronik_node::base::partitions::worklist::Worklist;

use crate::tests::test_node::TestNode;

#[tokio::test]
async fn a_partition_is_due_after_a_change_and_while_it_has_work() {
    let node = TestNode::start(|_| {}).await;
    let (idle, busy) = (node.topic("idle", "-1").await, node.topic("busy", "-1").await);
    node.append(idle, 1).await;
    node.append(busy, 1).await;
    let [first, second] = [(); 2].map(|()| node.node().context.partitions.worklist());
    let due = |list: &Worklist, has_work: bool| {
        let topics: Vec<_> = list.due(|_| has_work).iter().map(|partition| partition.topic()).collect();
        [idle, busy].map(|topic| topics.contains(&topic))
    };
    assert_eq!([due(&first, false), due(&second, false)], [[true, true]; 2]);
    assert_eq!([due(&first, false), due(&second, false)], [[false, false]; 2]);
    for _ in 0..2 {
        node.append(busy, 2).await;
        assert_eq!([due(&first, false), due(&second, true)], [[false, true]; 2]);
        assert_eq!([due(&first, false), due(&second, false)], [[false, false], [false, true]]);
    }
    node.stop().await;
}
