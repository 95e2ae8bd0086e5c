//! The assignors: which member reads which partition.
//!
//! Both work on *pools*, sets of topics that have the same subscribers. A group whose members all subscribe to the same
//! topics has one pool, so the usual cost is close to linear in members plus partitions.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use uuid::Uuid;

use super::Partition;
use crate::KnownTopic;

/// How often `uniform` goes over the pools at most. One pass balances a single pool.
const MAX_PASSES: usize = 16;

/// An assignor, by Kafka's name.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, strum::EnumString, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Assignor {
    /// Gives all members the same number of partitions as far as their subscriptions allow, and moves few.
    #[default]
    Uniform,
    /// Divides each topic into consecutive ranges, so that topics of equal size are divided alike.
    Range,
}

/// The members that have one subscription.
pub(super) struct Cohort {
    /// The subscribed topics, each once.
    pub topics: Vec<KnownTopic>,
    /// The members, as indexes into the list of all members.
    pub members: Vec<usize>,
}

/// Topics with the same subscribers.
struct Pool {
    topics: Vec<KnownTopic>,
    /// The subscribers, in ascending order.
    members: Vec<usize>,
}

impl Assignor {
    /// Returns the assignor with this name.
    pub fn named(name: &str) -> Option<Self> {
        name.parse().ok()
    }

    /// The name that clients use.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the partitions of each member, in the order of `previous`, which has their last targets.
    pub(super) fn assign(
        self,
        cohorts: &[Cohort],
        previous: &[&BTreeSet<Partition>],
    ) -> Vec<BTreeSet<Partition>> {
        let pools = pools(cohorts);
        match self {
            Self::Uniform => uniform(&pools, previous),
            Self::Range => range(&pools, previous.len()),
        }
    }
}

/// Returns the pools, those with the fewest subscribers first.
fn pools(cohorts: &[Cohort]) -> Vec<Pool> {
    let mut subscribers: BTreeMap<(Uuid, i32), Vec<usize>> = BTreeMap::new();
    for (index, cohort) in cohorts.iter().enumerate() {
        for topic in &cohort.topics {
            subscribers.entry((topic.id, topic.partitions)).or_default().push(index);
        }
    }
    let mut topics: BTreeMap<Vec<usize>, Vec<KnownTopic>> = BTreeMap::new();
    for ((id, partitions), cohorts) in subscribers {
        topics.entry(cohorts).or_default().push(KnownTopic { id, partitions });
    }
    let pool = |(indexes, topics): (Vec<usize>, _)| {
        let mut members: Vec<usize> = indexes.iter().flat_map(|i| &cohorts[*i].members).copied().collect();
        members.sort_unstable();
        Pool { topics, members }
    };
    let mut pools: Vec<Pool> = topics.into_iter().map(pool).collect();
    pools.sort_by_key(|pool| pool.members.len());
    pools
}

fn range(pools: &[Pool], members: usize) -> Vec<BTreeSet<Partition>> {
    let mut targets = vec![BTreeSet::new(); members];
    for pool in pools {
        for topic in &pool.topics {
            let count = topic.partitions as usize;
            let (share, extra) = (count / pool.members.len(), count % pool.members.len());
            let mut partitions = (0..topic.partitions).map(|partition| (topic.id, partition));
            for (rank, member) in pool.members.iter().enumerate().take(count) {
                targets[*member].extend(partitions.by_ref().take(share + usize::from(rank < extra)));
            }
        }
    }
    targets
}

/// The partitions of one pool, by member.
type Shares = BTreeMap<usize, Vec<Partition>>;

fn uniform(pools: &[Pool], previous: &[&BTreeSet<Partition>]) -> Vec<BTreeSet<Partition>> {
    let mut pool_of = HashMap::new();
    for (index, pool) in pools.iter().enumerate() {
        pool_of.extend(pool.topics.iter().map(|topic| (topic.id, (index, topic.partitions))));
    }
    let mut shares = vec![Shares::new(); pools.len()];
    let (mut loads, mut kept) = (vec![0; previous.len()], HashSet::new());
    for (member, partitions) in previous.iter().enumerate() {
        for &(topic, partition) in *partitions {
            if let Some(&(pool, count)) = pool_of.get(&topic)
                && (0..count).contains(&partition)
                && pools[pool].members.binary_search(&member).is_ok()
                && kept.insert((topic, partition))
            {
                shares[pool].entry(member).or_default().push((topic, partition));
                loads[member] += 1;
            }
        }
    }
    for (pool, shares) in pools.iter().zip(&mut shares) {
        let all = pool.topics.iter().flat_map(|topic| (0..topic.partitions).map(|index| (topic.id, index)));
        let mut by_load = by_load(pool, &loads);
        for partition in all.filter(|partition| !kept.contains(partition)) {
            let Some((load, member)) = by_load.pop_first() else { break };
            shares.entry(member).or_default().push(partition);
            loads[member] = load + 1;
            by_load.insert((load + 1, member));
        }
        // A member gives up its last partitions first. In this order they belong to many topics.
        for share in shares.values_mut() {
            share.sort_unstable_by_key(|&(topic, partition)| (partition, topic));
        }
    }
    for _ in 0..MAX_PASSES {
        let each = pools.iter().zip(&mut shares);
        if each.map(|(pool, shares)| balance(pool, shares, &mut loads)).sum::<usize>() == 0 {
            break;
        }
    }
    let mut targets = vec![BTreeSet::new(); previous.len()];
    for (member, share) in shares.into_iter().flatten() {
        targets[member].extend(share);
    }
    targets
}

fn by_load(pool: &Pool, loads: &[usize]) -> BTreeSet<(usize, usize)> {
    pool.members.iter().map(|&member| (loads[member], member)).collect()
}

/// Moves partitions of the pool to the least loaded subscribers while that narrows a gap. Returns how many it moved.
fn balance(pool: &Pool, shares: &mut Shares, loads: &mut [usize]) -> usize {
    let mut takers = by_load(pool, loads);
    let holders = shares.iter().filter(|(_, share)| !share.is_empty());
    let mut givers: BTreeSet<_> = holders.map(|(&member, _)| (Reverse(loads[member]), member)).collect();
    let mut moved = 0;
    while let (Some(&(Reverse(most), giver)), Some(&(least, taker))) = (givers.first(), takers.first())
        && most >= least + 2
    {
        let Some(partition) = shares.get_mut(&giver).and_then(Vec::pop) else { break };
        shares.entry(taker).or_default().push(partition);
        for (member, before, after) in [(giver, most, most - 1), (taker, least, least + 1)] {
            loads[member] = after;
            takers.remove(&(before, member));
            takers.insert((after, member));
            givers.remove(&(Reverse(before), member));
            if shares.get(&member).is_some_and(|share| !share.is_empty()) {
                givers.insert((Reverse(after), member));
            }
        }
        moved += 1;
    }
    moved
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn topics(sizes: &[i32]) -> Vec<KnownTopic> {
        let topic = |(id, &partitions)| KnownTopic { id: Uuid::from_u128(id), partitions };
        (1..).zip(sizes).map(topic).collect()
    }

    fn all_alike(
        assignor: Assignor,
        sizes: &[i32],
        previous: &[BTreeSet<Partition>],
    ) -> Vec<BTreeSet<Partition>> {
        let cohort = Cohort { topics: topics(sizes), members: (0..previous.len()).collect() };
        assignor.assign(&[cohort], &previous.iter().collect::<Vec<_>>())
    }

    #[test]
    fn range_divides_topics_of_equal_size_alike() {
        let targets = all_alike(Assignor::Range, &[5, 5], &vec![BTreeSet::new(); 3]);
        let numbers = |target: &BTreeSet<Partition>| target.iter().map(|p| p.1).collect::<Vec<_>>();
        let numbers: Vec<_> = targets.iter().map(numbers).collect();
        assert_eq!(numbers, [vec![0, 1, 0, 1], vec![2, 3, 2, 3], vec![4, 4]]);
    }

    proptest! {
        #[test]
        fn uniform_moves_only_what_a_new_member_gets(sizes in vec(1..40, 1..5), members in 1..12usize) {
            let mut before = all_alike(Assignor::Uniform, &sizes, &vec![BTreeSet::new(); members]);
            before.push(BTreeSet::new());
            let after = all_alike(Assignor::Uniform, &sizes, &before);
            let loads = after.iter().map(BTreeSet::len);
            prop_assert!(loads.clone().max().unwrap() - loads.min().unwrap() <= 1);
            prop_assert!(after.iter().zip(&before).take(members).all(|(now, then)| now.is_subset(then)));
            prop_assert_eq!(after[members].len(), sizes.iter().sum::<i32>() as usize / (members + 1));
        }

        #[test]
        fn every_subscribed_partition_goes_to_one_subscriber(
            sizes in vec(1..12, 4),
            members in vec((0..16u8, vec((1..6u128, 0..14), 0..9)), 1..8),
            is_range: bool,
        ) {
            let all = topics(&sizes);
            let subscribed = |mask: u8| all.iter().enumerate().filter(move |(bit, _)| mask >> bit & 1 == 1);
            let cohort = |(index, (mask, _)): (usize, &(u8, _))| Cohort {
                topics: subscribed(*mask).map(|(_, topic)| *topic).collect(),
                members: vec![index],
            };
            let cohorts: Vec<_> = members.iter().enumerate().map(cohort).collect();
            let previous: Vec<BTreeSet<_>> =
                members.iter().map(|(_, had)| had.iter().map(|(id, p)| (Uuid::from_u128(*id), *p)).collect()).collect();
            let assignor = if is_range { Assignor::Range } else { Assignor::Uniform };
            let targets = assignor.assign(&cohorts, &previous.iter().collect::<Vec<_>>());

            let mut assigned: Vec<_> = targets.iter().flatten().copied().collect();
            assigned.sort_unstable();
            let wanted = subscribed(members.iter().fold(0, |all, (mask, _)| all | mask));
            let wanted: Vec<_> = wanted.flat_map(|(_, t)| (0..t.partitions).map(|p| (t.id, p))).collect();
            prop_assert_eq!(assigned, wanted);
            for (owner, target) in cohorts.iter().zip(&targets) {
                for (topic, _) in target {
                    let subscribes = |cohort: &Cohort| cohort.topics.iter().any(|t| t.id == *topic);
                    prop_assert!(subscribes(owner));
                    let least = cohorts.iter().filter(|c| subscribes(c)).map(|c| targets[c.members[0]].len()).min();
                    prop_assert!(is_range || target.len() <= least.unwrap() + 1);
                }
            }
        }
    }
}
