//! Assigns the partitions of a share group.
//!
//! Topics with the same subscribers form a pool. Every partition of a pool gets the same number of members: the fewest with
//! which no member is idle. Members keep their partitions as far as the balance allows.

use std::collections::{BTreeMap, BTreeSet};

use crate::consumer::Partition;

/// The assignor's name, which is that of Kafka's.
pub const ASSIGNOR: &str = "simple";

/// The partitions of each pool, by the sorted indexes of its members.
pub(super) type Pools = BTreeMap<Vec<usize>, Vec<Partition>>;

/// Returns the new assignment of each member of `current`.
pub(super) fn assign(pools: &Pools, current: &[&BTreeSet<Partition>]) -> Vec<BTreeSet<Partition>> {
    let mut readers: BTreeMap<Partition, Vec<usize>> = BTreeMap::new();
    for (member, partitions) in current.iter().enumerate() {
        for partition in *partitions {
            readers.entry(*partition).or_default().push(member);
        }
    }
    let mut targets = vec![BTreeSet::new(); current.len()];
    for (members, partitions) in pools {
        if !members.is_empty() && !partitions.is_empty() {
            assign_pool(members, partitions, &readers, &mut targets);
        }
    }
    targets
}

fn assign_pool(
    members: &[usize],
    partitions: &[Partition],
    readers: &BTreeMap<Partition, Vec<usize>>,
    targets: &mut [BTreeSet<Partition>],
) {
    let per_partition = members.len().div_ceil(partitions.len());
    let slots = per_partition * partitions.len();
    let (quota, mut spare) = (slots / members.len(), slots % members.len());
    let mut loads: BTreeMap<usize, usize> = members.iter().map(|member| (*member, 0)).collect();
    let mut vacancies = vec![per_partition; partitions.len()];
    for (partition, vacant) in partitions.iter().zip(&mut vacancies) {
        for member in readers.get(partition).into_iter().flatten() {
            let Some(load) = loads.get_mut(member) else { continue };
            if *vacant > 0 && (*load < quota || (*load == quota && spare > 0)) {
                spare -= usize::from(*load == quota);
                (*load, *vacant) = (*load + 1, *vacant - 1);
                targets[*member].insert(*partition);
            }
        }
    }
    // The load in other pools breaks ties.
    let mut by_load: BTreeSet<_> =
        loads.into_iter().map(|(member, load)| (load, targets[member].len(), member)).collect();
    for (partition, vacant) in partitions.iter().zip(vacancies) {
        let candidates = by_load.iter().filter(|(_, _, member)| !targets[*member].contains(partition));
        for (load, total, member) in candidates.take(vacant).copied().collect::<Vec<_>>() {
            by_load.remove(&(load, total, member));
            by_load.insert((load + 1, total + 1, member));
            targets[member].insert(*partition);
        }
    }
}
