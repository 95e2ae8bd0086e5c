//! Spreads replicas over racks and brokers.
//!
//! Replicas move only between brokers that are up and not being removed, never to a broker without
//! disk space, and never so that a partition's replicas share racks more than before. A moved replica keeps
//! its position in the replica list, so a preferred leadership moves with it.

use std::collections::BTreeSet;

use super::Why;
use super::cluster::Cluster;
use super::destination::RackCost;

/// The order of the replicas of a broker: by size, then by scattered group. The partitions of a topic have
/// consecutive group ids; scattering them keeps partitions of the same size from all moving to the same broker.
type BySize = (u64, u64, usize);

/// The result of the last search for a move from one broker to another.
#[derive(Clone, Default)]
struct Search {
    /// Whether no partition could move. The search is repeated in the next pass.
    has_failed: bool,
    /// At the last search, no partition between these two keys could move.
    exhausted: (BySize, BySize),
}

/// The cluster, indexed by which replica could move where.
pub(super) struct Spread<'c, 'v> {
    pub cluster: &'c mut Cluster<'v>,
    /// The brokers that take part: up, and not being removed.
    open: Vec<usize>,
    /// For each node, the partitions that have a replica on it and may move.
    held: Vec<BTreeSet<BySize>>,
    /// At `x * nodes + rack`, how many of the partitions on x would be spread less evenly by a move to that rack.
    barred: Vec<usize>,
    /// The search from x to y, at `x * nodes + y`.
    searches: Vec<Search>,
}

impl<'c, 'v> Spread<'c, 'v> {
    /// Indexes the cluster.
    pub fn new(cluster: &'c mut Cluster<'v>) -> Self {
        let nodes = cluster.nodes.len();
        let mut spread = Self {
            open: (0..nodes).filter(|n| cluster.nodes[*n].open()).collect(),
            held: Vec::new(),
            barred: vec![0; nodes * nodes],
            searches: vec![Search::default(); nodes * nodes],
            cluster,
        };
        let mut held = vec![Vec::new(); nodes];
        for p in 0..spread.cluster.partitions.len() {
            if spread.cluster.is_settled(p) {
                for &n in &spread.cluster.partitions[p].replicas {
                    held[n].push(by_size(spread.cluster, p));
                }
                spread.count_barred(p, 1);
            }
        }
        spread.held = held.into_iter().map(BTreeSet::from_iter).collect();
        spread
    }

    /// Moves replicas out of racks that a partition uses more than it has to. Returns whether anything moved.
    pub fn racks(&mut self) -> bool {
        let mut changed = false;
        for p in 0..self.cluster.partitions.len() {
            if !self.cluster.is_settled(p) {
                continue;
            }
            while let Some((from, to, why)) = self.rack_move(p) {
                self.shift(p, from, to, why);
                changed = true;
            }
        }
        changed
    }

    /// Finds a move that spreads a partition more evenly over the racks, or gives it a replica in a rack that it
    /// prefers for its leader: the broker that gives a replica, and the one that gets it.
    fn rack_move(&self, p: usize) -> Option<(usize, usize, Why)> {
        let (cluster, replicas) = (&*self.cluster, &self.cluster.partitions[p].replicas);
        let open = replicas.iter().copied().filter(|n| cluster.nodes[*n].open());
        let from = open.max_by_key(|n| (cluster.rack_cost(p, replicas, *n), cluster.nodes[*n].load()))?;
        let cost = cluster.rack_cost(p, replicas, from);
        if cost == RackCost::default() && cluster.partitions[p].given.leader_candidates.is_empty() {
            return None;
        }
        let to = cluster.best_beside(p, replicas, Some(cost)).ok()?;
        if cluster.rack_cost(p, replicas, to) < cost {
            return Some((from, to, Why::Racks));
        }
        cluster.is_only_leader_candidate(p, replicas, to).then_some((from, to, Why::LeaderRacks))
    }

    /// Moves replicas from brokers with many replicas to brokers with few, until the counts differ by at most one or
    /// nothing more can move. Returns whether anything moved.
    pub fn replicas(&mut self) -> bool {
        let mut changed = false;
        self.searches.fill(Search::default());
        while let Some(way) = self.way_to_fewer() {
            let (from, to) = (&self.cluster.nodes[way[0]], &self.cluster.nodes[way[way.len() - 1]]);
            // If all replicas that have to move had this size, the bytes would become even as well.
            let size = from.bytes.saturating_sub(to.bytes) / u128::from(from.replicas - to.replicas);
            let found: Option<Vec<usize>> =
                way.windows(2).map(|hop| self.about(hop[0], hop[1], size)).collect();
            let Some(found) = found else { continue };
            for (hop, p) in way.windows(2).zip(found).rev() {
                self.shift(p, hop[0], hop[1], Why::Replicas);
            }
            changed = true;
        }
        changed
    }

    /// Finds a way from a broker to one that has at least two replicas fewer: directly, or through a third broker
    /// that passes another replica on, where racks forbid the direct way.
    fn way_to_fewer(&mut self) -> Option<Vec<usize>> {
        // The brokers are nearly in order from the last call, which a stable sort exploits.
        self.open.sort_by_key(|n| self.cluster.nodes[*n].load());
        let open = &self.open;
        let replicas = |n: usize| self.cluster.nodes[n].replicas;
        let pairs = || {
            let below = |from| open.iter().copied().take_while(move |to| replicas(from) > replicas(*to) + 1);
            open.iter().rev().flat_map(move |&from| below(from).map(move |to| (from, to)))
        };
        let direct = pairs().find(|&(from, to)| self.has_way(from, to)).map(|(from, to)| vec![from, to]);
        direct.or_else(|| {
            pairs().find_map(|(from, to)| {
                let over = open.iter().find(|n| self.has_way(from, **n) && self.has_way(**n, to))?;
                Some(vec![from, *over, to])
            })
        })
    }

    /// The brokers that take part, those with the fewest bytes first.
    pub fn by_bytes(&self) -> Vec<usize> {
        let mut open = self.open.clone();
        open.sort_unstable_by_key(|n| (self.cluster.nodes[*n].bytes, self.cluster.nodes[*n].id));
        open
    }

    /// Partitions that could move a replica from one broker to the other, the smallest first.
    pub fn smallest(&self, from: usize, to: usize) -> impl Iterator<Item = usize> {
        self.above(from, to, (0, 0, 0)).map(|(_, _, p)| p)
    }

    /// Partitions that could move a replica from one broker to the other, those closest to `size` first.
    pub fn closest(&self, from: usize, to: usize, size: u128) -> impl Iterator<Item = usize> {
        let size = u64::try_from(size).unwrap_or(u64::MAX);
        let mut below = self.below(from, to, (size, 0, 0)).peekable();
        let mut above = self.above(from, to, (size, 0, 0)).peekable();
        std::iter::from_fn(move || match closer(size, below.peek().copied(), above.peek().copied())? {
            found if below.peek() == Some(&found) => below.next(),
            _ => above.next(),
        })
        .map(|(_, _, p)| p)
    }

    /// Finds a partition of about `size` bytes that could move a replica from one broker to the other. Made for
    /// repeated calls: partitions that were found unable to move are skipped.
    fn about(&mut self, from: usize, to: usize, size: u128) -> Option<usize> {
        let size = u64::try_from(size).unwrap_or(u64::MAX);
        let (way, fresh) = (from * self.held.len() + to, ((size, 0, 0), (size, 0, 0)));
        let (start, end) = self.searches[way].exhausted;
        let exhausted = if start <= fresh.0 && fresh.0 <= end { (start, end) } else { fresh };
        // A partition that could not move before may be able to move now: if nothing is found, the second search
        // skips none.
        let found = [exhausted, fresh].into_iter().find_map(|(start, end)| {
            let below = self.below(from, to, start).next();
            let above = self.above(from, to, end).next();
            self.searches[way].exhausted =
                (below.unwrap_or_default(), above.unwrap_or((u64::MAX, u64::MAX, usize::MAX)));
            closer(size, below, above).map(|(_, _, p)| p)
        });
        self.searches[way].has_failed = found.is_none();
        found
    }

    /// Partitions that could move a replica from one broker to the other, downwards from `end`.
    fn below(&self, from: usize, to: usize, end: BySize) -> impl Iterator<Item = BySize> {
        let any = if self.has_way(from, to) { usize::MAX } else { 0 };
        self.held[from]
            .range(..=end)
            .rev()
            .copied()
            .take(any)
            .filter(move |(_, _, p)| self.fits(*p, from, to))
    }

    /// Partitions that could move a replica from one broker to the other, upwards from `start`.
    fn above(&self, from: usize, to: usize, start: BySize) -> impl Iterator<Item = BySize> {
        let any = if self.has_way(from, to) { usize::MAX } else { 0 };
        self.held[from].range(start..).copied().take(any).filter(move |(_, _, p)| self.fits(*p, from, to))
    }

    /// Moves one replica, and updates the index.
    pub fn shift(&mut self, p: usize, from: usize, to: usize, why: Why) {
        self.count_barred(p, -1);
        let replicas = &self.cluster.partitions[p].replicas;
        let replicas = replicas.iter().map(|n| if *n == from { to } else { *n }).collect();
        self.cluster.place(p, replicas, why);
        self.held[from].remove(&by_size(self.cluster, p));
        self.held[to].insert(by_size(self.cluster, p));
        self.count_barred(p, 1);
    }

    /// Whether a search for a partition that can move a replica from one broker to the other may succeed.
    fn has_way(&self, from: usize, to: usize) -> bool {
        let (row, node) = (from * self.held.len(), &self.cluster.nodes[to]);
        self.barred[row + node.rack] < self.held[from].len()
            && from != to
            && node.may_get_replicas()
            && !self.searches[row + to].has_failed
    }

    /// Whether the partition could move its replica on `from` to `to`.
    fn fits(&self, p: usize, from: usize, to: usize) -> bool {
        let replicas = &self.cluster.partitions[p].replicas;
        let (rack_from, rack_to) = (self.cluster.nodes[from].rack, self.cluster.nodes[to].rack);
        let racks_fit =
            || self.cluster.rack_cost(p, replicas, to) <= self.cluster.rack_cost(p, replicas, from);
        let takes_it = self.cluster.has_space(p, to) && !replicas.contains(&to);
        let keeps_leader_rack = || {
            !self.cluster.is_only_leader_candidate(p, replicas, from)
                || self.cluster.is_leader_candidate(p, to)
        };
        takes_it && (rack_from == rack_to || (racks_fit() && keeps_leader_rack()))
    }

    /// Adds a partition to [`Self::barred`], or subtracts it if `sign` is negative.
    fn count_barred(&mut self, p: usize, sign: isize) {
        let (cluster, replicas) = (&*self.cluster, &self.cluster.partitions[p].replicas);
        for (position, &other) in replicas.iter().enumerate() {
            let rack = cluster.nodes[other].rack;
            if replicas[..position].iter().any(|n| cluster.nodes[*n].rack == rack) {
                continue;
            }
            let cost = cluster.rack_cost(p, replicas, other);
            for &from in replicas {
                if cluster.nodes[from].rack != rack && cost >= cluster.rack_cost(p, replicas, from) {
                    let barred = &mut self.barred[from * cluster.nodes.len() + rack];
                    *barred = barred.saturating_add_signed(sign);
                }
            }
        }
    }
}

/// The one of two that is closer to `size`.
fn closer(size: u64, below: Option<BySize>, above: Option<BySize>) -> Option<BySize> {
    [above, below].into_iter().flatten().min_by_key(|key| key.0.abs_diff(size))
}

fn by_size(cluster: &Cluster, p: usize) -> BySize {
    let given = cluster.partitions[p].given;
    (given.bytes, scatter(given.group), p)
}

/// Maps neighbouring groups to numbers far apart, always the same ones.
pub(super) fn scatter(group: u64) -> u64 {
    group.wrapping_mul(0x9E37_79B9_7F4A_7C15)
}
