//! Spreads preferred leaders by changing the order of replicas, which copies nothing.
//!
//! A broker that leads too many partitions hands one of them to another of its replicas. If that broker leads as
//! many, it hands on one of its own, and so forth along a chain of brokers. If there is no such chain, no order of
//! the replicas is more even. Brokers that are down, drained, being removed or short of disk space neither gain nor
//! lose leaderships.
//!
//! Of the most even assignments, the result is one that moves the fewest partitions: a minimum-cost flow, found by
//! successive shortest paths. Replanning therefore converges: after any `k` of `n` moves, a new plan has `n - k`.

use std::collections::VecDeque;

use super::Why;
use super::cluster::Cluster;
use super::spread::scatter;

/// What a handover adds to the number of moves: the partition returns to its original leader, has moved already, or
/// leaves its original leader.
const COSTS: [i32; 3] = [-1, 0, 1];
/// A chain is used once for every so many leaderships by which its ends differ, which saves searches in large clusters.
const GAP_PER_USE: u64 = 16;

/// Reorders replicas until the brokers' leader counts are as even as they can be.
pub(super) fn spread(cluster: &mut Cluster) {
    let mut assignment = Assignment::new(cluster);
    while let Some(chain) = assignment.next_chain() {
        assignment.apply(&chain);
    }
    let Assignment { leaders, changed, .. } = assignment;
    for p in changed {
        cluster.prefer(p, leaders[p], Why::Leaders);
    }
}

/// One broker hands a leadership to another.
#[derive(Clone, Copy)]
struct Hop {
    from: usize,
    to: usize,
    cost: i32,
}

/// The preferred leaders while they are being chosen.
struct Assignment<'c, 'v> {
    /// The cluster with the original leaders.
    cluster: &'c Cluster<'v>,
    /// The leader of each partition that may move.
    leaders: Vec<usize>,
    /// The number of partitions that each node leads.
    counts: Vec<u64>,
    /// At `x * nodes + y`, for each of the [`COSTS`], the partitions that x leads and y could lead. A partition that x
    /// has handed on is only removed when a search comes across it.
    offers: Vec<[Vec<usize>; COSTS.len()]>,
    /// At the same index, the cost of the cheapest offer. The search for paths reads only this.
    costs: Vec<Option<i32>>,
    /// The partition of each handover so far.
    changed: Vec<usize>,
}

impl<'c, 'v> Assignment<'c, 'v> {
    fn new(cluster: &'c Cluster<'v>) -> Self {
        let mut assignment = Self {
            cluster,
            leaders: vec![0; cluster.partitions.len()],
            counts: cluster.nodes.iter().map(|node| node.leaders).collect(),
            offers: vec![Default::default(); cluster.nodes.len().pow(2)],
            costs: vec![None; cluster.nodes.len().pow(2)],
            changed: Vec::new(),
        };
        let mut order: Vec<usize> =
            (0..cluster.partitions.len()).filter(|p| cluster.is_settled(*p)).collect();
        order.sort_by_cached_key(|p| scatter(cluster.partitions[*p].given.group));
        for p in order {
            assignment.assign(p, cluster.partitions[p].replicas[0]);
        }
        for (cost, offers) in assignment.costs.iter_mut().zip(&assignment.offers) {
            *cost = offers.iter().zip(COSTS).find(|(offers, _)| !offers.is_empty()).map(|(_, cost)| cost);
        }
        assignment
    }

    /// Sets the leader of a partition, and offers the partition to its other replicas.
    fn assign(&mut self, p: usize, leader: usize) {
        self.leaders[p] = leader;
        let replicas = &self.cluster.partitions[p].replicas;
        for &follower in replicas.iter().filter(|n| **n != leader && self.cluster.accepts_leader(p, **n)) {
            let cost_index = 1 + usize::from(leader == replicas[0]) - usize::from(follower == replicas[0]);
            self.offers[leader * self.counts.len() + follower][cost_index].push(p);
        }
    }

    /// Returns the partition that `from` can hand to `to` at the least cost, and that cost.
    fn cheapest_offer(&mut self, from: usize, to: usize) -> Option<(usize, i32)> {
        self.offers[from * self.counts.len() + to].iter_mut().zip(COSTS).find_map(|(offers, cost)| {
            while offers.pop_if(|p| self.leaders[*p] != from).is_some() {}
            Some((*offers.last()?, cost))
        })
    }

    /// Hands leaderships along a chain, for as long as it remains a cheapest one and at most as [`GAP_PER_USE`] allows.
    fn apply(&mut self, chain: &[Hop]) {
        let (start, end) = (chain[chain.len() - 1].from, chain[0].to);
        for _ in 0..(self.counts[start] - self.counts[end]).div_ceil(GAP_PER_USE) {
            let offer =
                |hop: &Hop| self.cheapest_offer(hop.from, hop.to).filter(|(_, cost)| *cost == hop.cost);
            let Some(offers) = chain.iter().map(offer).collect::<Option<Vec<_>>>() else { return };
            for (hop, (p, _)) in chain.iter().zip(offers) {
                self.assign(p, hop.to);
                self.changed.push(p);
                for &to in &self.cluster.partitions[p].replicas {
                    for from in [hop.from, hop.to] {
                        let cost = self.cheapest_offer(from, to).map(|(_, cost)| cost);
                        self.costs[from * self.counts.len() + to] = cost;
                    }
                }
            }
            self.counts[start] -= 1;
            self.counts[end] += 1;
        }
    }

    /// Finds a chain that makes the counts more even, or keeps them as even and saves moves. Its last hop comes first.
    fn next_chain(&self) -> Option<Vec<Hop>> {
        let mut open: Vec<usize> =
            (0..self.counts.len()).filter(|n| self.cluster.nodes[*n].may_lead()).collect();
        open.sort_unstable_by_key(|n| (self.counts[*n], *n));
        open.iter().rev().find_map(|&start| {
            let paths = self.cheapest_paths(start, &open);
            let improves = |end: &&usize| {
                paths[**end].is_some_and(|(cost, _)| (self.counts[**end] + 1, cost) < (self.counts[start], 0))
            };
            let hop_to = |n: usize| paths[n].map(|(_, hop)| hop);
            let end = *open.iter().find(improves)?;
            Some(std::iter::successors(hop_to(end), |hop| hop_to(hop.from)).collect())
        })
    }

    /// Returns the cost and the last hop of the cheapest path from `start` to each node (Bellman-Ford). No cycle has a
    /// negative cost, because leaderships only ever move along cheapest paths.
    fn cheapest_paths(&self, start: usize, open: &[usize]) -> Vec<Option<(i32, Hop)>> {
        let mut paths: Vec<Option<(i32, Hop)>> = vec![None; self.counts.len()];
        let mut queue = VecDeque::from([start]);
        while let Some(from) = queue.pop_front() {
            let so_far = paths[from].map_or(0, |(cost, _)| cost);
            for &to in open.iter().filter(|to| **to != start) {
                if let Some(cost) = self.costs[from * self.counts.len() + to]
                    && paths[to].is_none_or(|(best, _)| so_far + cost < best)
                {
                    paths[to] = Some((so_far + cost, Hop { from, to, cost }));
                    if !queue.contains(&to) {
                        queue.push_back(to);
                    }
                }
            }
        }
        paths
    }
}
