//! Topics that prefer racks for their leaders.

use proptest::prelude::*;

use super::properties::{healthy_views, rack_use, views};
use super::*;

const REBALANCE: Goal = Goal::Rebalance { leaders_only: false };

/// Makes the partitions with an odd group prefer these racks.
fn preferring(racks: &[&str], mut view: View) -> View {
    let candidates =
        view.brokers.iter().filter(|b| b.rack.as_deref().is_some_and(|rack| racks.contains(&rack)));
    for partition in view.partitions.iter_mut().filter(|p| p.group % 2 == 1) {
        partition.leader_candidates = candidates.clone().map(|b| b.id).collect();
    }
    view
}

#[test]
fn the_preferred_racks_share_the_leaders_and_succeed_each_other() {
    let view = View { brokers: in_racks(&["a", "b", "c"]), partitions: partitions(&[&[1, 2, 3][..]; 5]) };
    let mut view = preferring(&["b", "c"], view);
    view.partitions[4].fixed = true;
    let moves: Vec<_> =
        plan(&view, Goal::LeaderRacks).moves.into_iter().map(|m| (m.group, m.to, m.why)).collect();
    assert_eq!(moves, [(1, vec![2, 3, 1], Why::LeaderRacks), (3, vec![3, 2, 1], Why::LeaderRacks)]);
}

#[test]
fn a_removed_node_is_replaced_in_the_preferred_rack() {
    let view = View { brokers: in_racks(&["a", "b", "c", "a"]), partitions: partitions(&[&[1, 2], &[4]]) };
    assert!(plan(&view, Goal::RemoveNode(1)).moves[0].to.contains(&3));
    assert!(plan(&preferring(&["a"], view), Goal::RemoveNode(1)).moves[0].to.contains(&4));
}

proptest! {
    #[test]
    fn no_goal_undoes_a_rebalance(view in views()) {
        let view = preferring(&["a", "b"], view);
        let after = carried_out(&view, &plan(&view, REBALANCE));
        for goal in [REBALANCE, Goal::LeaderRacks, Goal::EvenLoad { exchanges: 4 }] {
            prop_assert_eq!(plan(&after, goal).moves, [], "{:?}", goal);
        }
    }

    #[test]
    fn a_rebalance_brings_every_leader_there_and_uses_no_fewer_racks(view in healthy_views()) {
        let view = preferring(&["1"], view);
        let after = carried_out(&view, &plan(&view, REBALANCE));
        for (was, is) in view.partitions.iter().zip(&after.partitions) {
            prop_assert!(is.leader_candidates.is_empty() || is.leader_candidates.contains(&ids(is)[0]));
            prop_assert!(rack_use(&after, is).len() >= rack_use(&view, was).len());
        }
    }
}
