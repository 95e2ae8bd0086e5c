//! Times each kind of plan for 100 brokers in three racks and 100,000 partitions.
//!
//! `cargo run --release -p chronik-planner --example planning` fails if one takes a second.

use std::process::ExitCode;
use std::time::{Duration, Instant};

use chronik_planner::relocation::{Aim, Host, Placement, relocate, spread_over_racks};
use chronik_planner::{Broker, Goal, Partition, Replica, View, plan};

const BROKERS: i32 = 100;
const PARTITIONS: u64 = 100_000;
const TIME_LIMIT: Duration = Duration::from_secs(1);

/// Places partitions of up to 1 GiB at random on the first `used` brokers of each rack. `crowded_percent` of them have
/// two replicas in one rack.
fn cluster(used: u64, crowded_percent: u64) -> View {
    let mut state = 1_u64;
    let mut draw = |end: u64| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (state >> 33) % end
    };
    let partition = |group| {
        let mut ids = [0, 1, 2].map(|rack| 3 * draw(used) + rack);
        if draw(100) < crowded_percent {
            ids[2] = (ids[group as usize % 2] + 3) % (3 * used);
        }
        ids.rotate_left(group as usize % 3);
        let replicas = ids.map(|id| Replica { broker: id as i32, lost: false }).into();
        Partition { group, bytes: draw(1 << 30), load: draw(1 << 16), replicas, ..Partition::default() }
    };
    let brokers = (0..BROKERS).map(|id| Broker::new(id, Some(format!("zone-{}", id % 3)))).collect();
    View { brokers, partitions: (1..=PARTITIONS).map(partition).collect() }
}

/// Returns the number of moves that repair a broker, or else spread the partitions over the racks.
fn repair(view: &View, task: Option<(i32, Aim)>) -> usize {
    let host = |b: &Broker| {
        (b.id, Host { rack: b.rack.clone(), is_eligible: true, is_drained: false, used: 0, limit: u64::MAX })
    };
    let placement = |p: &Partition| {
        let voters: Vec<i32> = p.replicas.iter().map(|replica| replica.broker).collect();
        Placement {
            group: p.group,
            bytes: Some(p.bytes),
            in_sync: voters.clone(),
            voters,
            ..Placement::default()
        }
    };
    let hosts = view.brokers.iter().map(host).collect();
    let partitions: Vec<_> = view.partitions.iter().map(placement).collect();
    match task {
        Some((broker, aim)) => relocate(hosts, &partitions, broker, aim).moves.len(),
        None => spread_over_racks(hosts, &partitions).moves.len(),
    }
}

fn main() -> ExitCode {
    let (usual, grown, crowded) = (cluster(33, 0), cluster(30, 0), cluster(33, 25));
    let rebalance = |view| plan(view, Goal::Rebalance { leaders_only: false }).moves.len();
    let cases: [(&str, &dyn Fn() -> usize); 7] = [
        ("rebuild a broker", &|| repair(&usual, Some((0, Aim::Rebuild)))),
        ("refill a broker", &|| repair(&usual, Some((BROKERS - 1, Aim::Refill)))),
        ("spread a quarter of the partitions", &|| repair(&crowded, None)),
        ("remove a broker", &|| plan(&usual, Goal::RemoveNode(0)).moves.len()),
        ("rebalance for one new broker", &|| rebalance(&usual)),
        ("rebalance for ten new brokers", &|| rebalance(&grown)),
        ("rebalance and spread a quarter", &|| rebalance(&crowded)),
    ];
    let times = cases.map(|(name, case)| {
        let start = Instant::now();
        let (moves, time) = (case(), start.elapsed());
        println!("{name:<36}{moves:>7} moves{:>7} ms", time.as_millis());
        time
    });
    if times.iter().all(|time| *time < TIME_LIMIT) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
