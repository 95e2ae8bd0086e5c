//! The faults of dates: one clock that is wrong by a minute to ten years in either direction, and days in which nothing
//! is written.

use std::time::Duration;

use crate::activity;
use crate::cluster::{Cluster, STEP};
use crate::parts::Part;
use crate::system;

/// The setting `offsets_retention_minutes` of the runs with idle days.
pub const OFFSETS_RETENTION: Duration = Duration::from_mins(2);

const DAY_MS: i64 = 86_400_000;
const ERRORS_MS: [i64; 6] = [60_000, 3_600_000, DAY_MS, 30 * DAY_MS, 3653 * DAY_MS, 3653 * DAY_MS];

pub fn is_one_wrong(cluster: &Cluster) -> bool {
    cluster.machines.values().any(|machine| machine.date_is_off_by != 0)
}

/// Sets one machine's clock wrong. All others must be correct.
pub fn set_one_wrong(cluster: &mut Cluster) {
    let members = cluster.members();
    let id = members[cluster.draw(members.len())];
    let error_ms = ERRORS_MS[cluster.draw(ERRORS_MS.len())] * [-1, 1][cluster.draw(2)];
    cluster.trace.line(cluster.now, format_args!("the date of node {id} is off by {error_ms} ms"));
    activity::note(Part::WrongClocks);
    cluster.machines.entry(id).and_modify(|machine| machine.date_is_off_by = error_ms);
}

/// Corrects all clocks.
pub fn correct(cluster: &mut Cluster) {
    cluster.machines.values_mut().for_each(|machine| machine.date_is_off_by = 0);
}

/// Restarts the node whose clock is wrong, so that it begins without an agreed time.
pub fn restart_wrong_node(cluster: &mut Cluster) {
    for machine in cluster.machines.values_mut().filter(|machine| machine.date_is_off_by != 0) {
        machine.kill();
        machine.start_at(cluster.now + STEP);
    }
}

/// Corrects a clock that is ahead while most nodes are down. Nodes that all start without an agreed time store the
/// later of two dates, and no bound on expiry holds for those records.
pub fn correct_if_undecidable(cluster: &mut Cluster) {
    if 2 * cluster.endpoints.lock().len() < cluster.machines.len() {
        for machine in cluster.machines.values_mut() {
            machine.date_is_off_by = machine.date_is_off_by.min(0);
        }
    }
}

/// Advances every date by two to six days. The monotonic clocks stay, as if the dates had been corrected.
pub fn skip_days(cluster: &mut Cluster) {
    let days = 2 + cluster.draw(5) as u64;
    cluster.trace.line(cluster.now, format_args!("{days} idle days pass"));
    activity::note(Part::IdleDays);
    system::skip(Duration::from_hours(24 * days));
}
