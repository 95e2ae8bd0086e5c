//! Laws that hold for all views and goals.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::*;

const REBALANCE: Goal = Goal::Rebalance { leaders_only: false };

/// Any goal for brokers 1 to 8.
fn goals() -> impl Strategy<Value = Goal> {
    prop_oneof![
        Just(Goal::Repair),
        (1..9).prop_map(Goal::RemoveNode),
        any::<bool>().prop_map(|leaders_only| Goal::Rebalance { leaders_only }),
    ]
}

fn any_broker(id: i32) -> impl Strategy<Value = Broker> {
    let rack = select(vec![None, Some("a"), Some("b"), Some("c")]);
    (rack, prop::bool::weighted(0.85), prop::bool::weighted(0.15)).prop_map(move |(rack, alive, draining)| {
        Broker {
            id,
            rack: rack.map(str::to_owned),
            alive,
            draining,
            drained: false,
            full: false,
            capacity: None,
        }
    })
}

/// A partition on some of `ids`, of any size and, if `sound` is false, in any state.
fn any_partition(ids: Vec<i32>, sizes: Vec<u64>, sound: bool) -> impl Strategy<Value = Partition> {
    let most = ids.len().min(5);
    let replicas =
        (subsequence(ids, 1..=most).prop_shuffle(), prop::collection::vec(prop::bool::weighted(0.1), 5));
    let load = select(vec![0, 1, 1 << 20, 5 << 20, 1 << 30, u64::MAX]);
    let flags =
        (prop::bool::weighted(0.1), prop::bool::weighted(0.3), prop::option::weighted(0.2, 1usize..6));
    (replicas, select(sizes), load, flags).prop_map(
        move |((replicas, lost), bytes, load, (fixed, allow_shrink, wanted))| {
            let replica = |(broker, lost): (i32, bool)| Replica { broker, lost: lost && !sound };
            Partition {
                group: 0,
                bytes,
                load,
                replicas: replicas.into_iter().zip(lost).map(replica).collect(),
                fixed: fixed && !sound,
                wanted: wanted.filter(|_| !sound),
                avoided: Vec::new(),
                leader_candidates: Vec::new(),
                allow_shrink,
                is_recovered: false,
            }
        },
    )
}

fn numbered(brokers: Vec<Broker>, mut partitions: Vec<Partition>) -> View {
    for (group, partition) in (1..).zip(&mut partitions) {
        partition.group = group;
    }
    View { brokers, partitions }
}

/// A cluster in any state: brokers down and drained, brokers unknown, replicas lost, partitions fixed.
pub(super) fn views() -> impl Strategy<Value = View> {
    (1i32..8).prop_flat_map(|count| {
        let brokers: Vec<_> = (1..=count).map(any_broker).collect();
        let sizes = vec![0, 1, 1000, 1 << 27, 1 << 30, 1 << 34, u64::MAX];
        let partition = any_partition((1..=count + 1).collect(), sizes, false);
        (brokers, prop::collection::vec(partition, 0..40)).prop_map(|(brokers, p)| numbered(brokers, p))
    })
}

/// Sound partitions of one size on `count` brokers that are all up and in racks of equal size, if in any.
pub(super) fn healthy_views() -> impl Strategy<Value = View> {
    (
        select(vec![(1, 3), (1, 5), (1, 7), (2, 1), (2, 2), (2, 3), (3, 1), (3, 2), (4, 2)]),
        select(vec![0, 1 << 32]),
    )
        .prop_flat_map(|((racks, in_each), size): ((i32, i32), u64)| {
            let brokers: Vec<Broker> = (1..=racks * in_each)
                .map(|id| Broker {
                    id,
                    rack: Some((id % racks).to_string()),
                    alive: true,
                    draining: false,
                    drained: false,
                    full: false,
                    capacity: None,
                })
                .collect();
            let partition = any_partition((1..=racks * in_each).collect(), vec![size], true);
            prop::collection::vec(partition, 0..60).prop_map(move |p| numbered(brokers.clone(), p))
        })
}

fn holds(partition: &Partition, broker: i32) -> bool {
    partition.replicas.iter().any(|r| r.broker == broker)
}

/// Whether the partition has a replica without data.
fn is_degraded(view: &View, partition: &Partition) -> bool {
    partition.replicas.iter().any(|r| r.lost || view.brokers.iter().all(|b| b.id != r.broker))
}

/// Replicas per rack, the fullest first.
pub(super) fn rack_use(view: &View, partition: &Partition) -> Vec<usize> {
    let mut racks: BTreeMap<_, usize> = BTreeMap::new();
    for broker in view.brokers.iter().filter(|b| holds(partition, b.id)) {
        *racks.entry(&broker.rack).or_default() += 1;
    }
    let mut counts: Vec<usize> = racks.into_values().collect();
    counts.sort_unstable_by(|a, b| b.cmp(a));
    counts
}

/// The most even leader counts that any order of the replicas gives, by trying all: the sum of their squares.
fn best_leaders(view: &View) -> usize {
    let mut counts: BTreeSet<Vec<usize>> = BTreeSet::from([vec![0; 9]]);
    for partition in &view.partitions {
        counts = (counts.iter())
            .flat_map(|counts| {
                ids(partition).into_iter().map(|id| {
                    let mut counts = counts.clone();
                    counts[id as usize] += 1;
                    counts
                })
            })
            .collect();
    }
    counts.iter().map(|c| c.iter().map(|n| n * n).sum()).min().unwrap_or(0)
}

proptest! {
    #[test]
    fn every_move_is_valid(view in views(), goal in goals()) {
        let plan = plan(&view, goal);
        let groups: BTreeSet<u64> = plan.moves.iter().map(|m| m.group).collect();
        prop_assert_eq!(groups.len(), plan.moves.len());
        prop_assert!(plan.blockers.is_sorted_by(|a, b| a.group < b.group));
        let after = carried_out(&view, &plan);
        for m in &plan.moves {
            let partition = &view.partitions[m.group as usize - 1];
            prop_assert!(!partition.fixed);
            prop_assert_eq!(&m.from, &ids(partition));
            prop_assert!(!m.to.is_empty());
            prop_assert_eq!(m.to.iter().collect::<BTreeSet<_>>().len(), m.to.len());
            prop_assert!(!is_degraded(&view, &after.partitions[m.group as usize - 1]));

            let new: Vec<_> = m.to.iter().filter(|id| !m.from.contains(id)).collect();
            prop_assert_eq!(m.bytes, partition.bytes.saturating_mul((new.len() + m.renew.len()) as u64));
            let open = |id| view.brokers.iter().any(|b| b.id == id && b.alive && !b.draining)
                && goal != Goal::RemoveNode(id);
            prop_assert!(new.iter().all(|id| open(**id)));
            prop_assert!(m.renew.iter().all(|id| open(*id)));
            prop_assert!(m.renew.iter().all(|id| partition.replicas.iter().any(|r| r.broker == *id && r.lost)));

            let rebalance = goal == REBALANCE;
            let resized = m.to.len() != m.from.len();
            let shrunk = !rebalance && partition.allow_shrink && m.to.len() < m.from.len();
            prop_assert!(!resized || shrunk || (rebalance && partition.wanted == Some(m.to.len())));

            let up = m.to.iter().filter(|id| view.brokers.iter().any(|b| b.id == **id && b.alive)).count();
            prop_assert!(up * 2 > m.to.len());
        }
    }

    #[test]
    fn after_a_plan_there_is_nothing_left_to_plan(view in views(), goal in goals()) {
        let first = plan(&view, goal);
        let again = plan(&carried_out(&view, &first), goal);
        prop_assert_eq!(again, Plan { moves: vec![], blockers: first.blockers });
    }

    #[test]
    fn the_order_in_which_things_are_listed_makes_no_difference(
        (view, shuffled) in views().prop_flat_map(|view| {
            let shuffled = (Just(view.brokers.clone()).prop_shuffle(), Just(view.partitions.clone()).prop_shuffle());
            (Just(view), shuffled.prop_map(|(brokers, partitions)| View { brokers, partitions }))
        }),
        goal in goals(),
    ) {
        prop_assert_eq!(plan(&view, goal), plan(&shuffled, goal));
    }

    #[test]
    fn after_a_repair_only_what_is_blocked_or_moving_is_degraded(view in views()) {
        let plan = plan(&view, Goal::Repair);
        let after = carried_out(&view, &plan);
        let blocked: BTreeSet<u64> = plan.blockers.iter().map(|b| b.group).collect();
        for partition in after.partitions.iter().filter(|p| !p.fixed) {
            prop_assert_eq!(is_degraded(&view, partition), blocked.contains(&partition.group));
        }
    }

    #[test]
    fn after_a_drain_only_what_is_blocked_or_moving_is_on_the_broker(view in views(), broker in 1..9) {
        let plan = plan(&view, Goal::RemoveNode(broker));
        let after = carried_out(&view, &plan);
        let blocked: BTreeSet<u64> = plan.blockers.iter().map(|b| b.group).collect();
        for partition in after.partitions.iter().filter(|p| !p.fixed) {
            prop_assert_eq!(holds(partition, broker), blocked.contains(&partition.group));
        }
        prop_assert!(plan.moves.iter().all(|m| m.from.contains(&broker)), "moves what need not");
    }

    #[test]
    fn a_rebalance_never_makes_replicas_share_racks_more(mut view in views()) {
        for partition in &mut view.partitions {
            partition.wanted = None;
        }
        let after = carried_out(&view, &plan(&view, REBALANCE));
        for (before, after) in view.partitions.iter().zip(&after.partitions) {
            let (before, after) = (rack_use(&view, before), rack_use(&view, after));
            prop_assert!(after.len() >= before.len() && after <= before, "{before:?} {after:?}");
        }
    }

    #[test]
    fn a_healthy_cluster_is_balanced_in_full(view in healthy_views()) {
        let plan = plan(&view, REBALANCE);
        prop_assert_eq!(&plan.blockers, &[]);
        let after = carried_out(&view, &plan);
        let racks = view.brokers.iter().map(|b| &b.rack).collect::<BTreeSet<_>>().len();
        for partition in &after.partitions {
            let used = rack_use(&view, partition);
            prop_assert_eq!(used.len(), racks.min(partition.replicas.len()));
            prop_assert!(used[0] - used[used.len() - 1] <= 1);
        }
        prop_assert!(spreads(&after)[0] <= 1, "{:?}", spreads(&after));
    }

    #[test]
    fn a_new_broker_gets_its_share_and_nothing_else_moves(mut view in healthy_views()) {
        for broker in &mut view.brokers {
            broker.rack = None;
        }
        let mut view = carried_out(&view, &plan(&view, REBALANCE));
        let new = view.brokers.len() as i32 + 1;
        view.brokers.push(Broker { id: new, rack: None, alive: true, draining: false, drained: false, full: false, capacity: None });

        let plan = plan(&view, REBALANCE);
        let total: usize = view.partitions.iter().map(|p| p.replicas.len()).sum();
        let gained: Vec<i32> =
            plan.moves.iter().flat_map(|m| m.to.iter().filter(|id| !m.from.contains(id))).copied().collect();
        prop_assert!(gained.iter().all(|id| *id == new));
        prop_assert_eq!(gained.len(), (total / new as usize).min(view.partitions.len()));
        prop_assert!(spreads(&carried_out(&view, &plan))[0] <= 1);
    }

    #[test]
    fn no_order_of_replicas_spreads_leaders_more_evenly(view in healthy_views(), count in 0usize..9) {
        let mut view = view;
        view.partitions.truncate(count);
        let after = carried_out(&view, &plan(&view, Goal::Rebalance { leaders_only: true }));
        let leaders = |id| after.partitions.iter().filter(|p| ids(p)[0] == id).count();
        let squares: usize = (1..9).map(|id| leaders(id) * leaders(id)).sum();
        prop_assert_eq!(squares, best_leaders(&view));
    }

    #[test]
    fn bytes_get_no_less_even_where_the_counts_are_even(mut view in healthy_views(), gib in prop::collection::vec(0u64..100, 60)) {
        view = carried_out(&view, &plan(&view, REBALANCE));
        for (partition, gib) in view.partitions.iter_mut().zip(gib) {
            partition.bytes = gib << 30;
        }
        let after = carried_out(&view, &plan(&view, REBALANCE));
        prop_assert!(spreads(&after)[0] <= 1);
        prop_assert!(spreads(&after)[2] <= spreads(&view)[2]);
    }

    #[test]
    fn any_part_of_a_plan_for_leaders_shortens_the_next_plan_by_as_many_moves(
        mut view in prop_oneof![views(), healthy_views()],
        is_skewed in any::<bool>(),
        is_done in prop::collection::vec(any::<bool>(), 60),
    ) {
        for partition in &mut view.partitions {
            partition.load = 0;
            if is_skewed {
                partition.replicas.sort_by_key(|replica| replica.broker);
            }
        }
        let goal = Goal::Rebalance { leaders_only: true };
        let (done, left): (Vec<_>, Vec<_>) =
            plan(&view, goal).moves.into_iter().partition(|m| is_done[m.group as usize - 1]);
        let view = carried_out(&view, &Plan { moves: done, blockers: Vec::new() });
        prop_assert_eq!(plan(&view, goal).moves.len(), left.len());
    }

    // Half an exchange that evens out bytes, or the load that brokers lead, can look like an opportunity for another one:
    // with different sizes or loads this holds for nearly all views only. Hence the advice at `Plan::moves`.
    #[test]
    fn among_equals_a_new_plan_after_every_few_moves_carries_on_to_the_end(
        mut view in views(),
        size in select(vec![0, 1 << 34]),
        load in select(vec![0, 1 << 30]),
        goal in goals(),
        at_a_time in 1usize..5,
    ) {
        for partition in &mut view.partitions {
            (partition.bytes, partition.load) = (size, load);
        }
        let mut left = plan(&view, goal);
        let rounds = 2 * left.moves.len() + 10;
        for _ in 0..rounds {
            left.moves.truncate(at_a_time);
            view = carried_out(&view, &left);
            left = plan(&view, goal);
        }
        prop_assert_eq!(left.moves, vec![]);
    }
}
