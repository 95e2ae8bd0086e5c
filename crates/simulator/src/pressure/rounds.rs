//! The rounds of a pressure run. Each returns its figures, or the rule that was broken.

use std::time::Duration;

use super::{Check, SECOND, require};
use crate::clients::pressure::{Change, Writes};
use crate::cluster::STEP;
use crate::resources::LinkSpeed;

type Round = fn(&mut Check) -> Result<String, String>;

pub(super) const ALL: [(&str, Round); 6] = [
    ("a copy and large records", copy_and_large_records),
    ("a backlog and a change of leader", backlog),
    ("a transfer to a lagging replica", lagging_target),
    ("requests for many topics", many_topics),
    ("slow flushes", slow_flushes),
    ("a very long round trip", long_round_trip),
];

/// On faster links, `replica_move_rate` limits a copy.
const MAX_RATE: u64 = 12_500_000;
const WRITE_INTERVAL: Duration = Duration::from_millis(50);

/// The bytes that a link carries in this many seconds.
fn bytes_in(check: &Check, seconds: usize) -> usize {
    check.resources.link.bytes_per_second.min(MAX_RATE) as usize * seconds
}

/// A message arrives after the step in which it was sent.
fn round_trip(check: &Check) -> Duration {
    (check.resources.link.delay + STEP) * 2
}

/// The percentile of the latencies since the last call. Fails if a write has.
fn percentile(writes: &Writes, percent: usize) -> Result<Duration, String> {
    let mut latencies = writes.lock().drain(..).collect::<Result<Vec<_>, _>>()?;
    latencies.sort_unstable();
    let rank = (latencies.len() * percent).div_ceil(100).checked_sub(1).ok_or("no write has ended")?;
    Ok(latencies[rank])
}

fn wait_for_third_replica(check: &mut Check, topic: &'static str) -> Result<Duration, String> {
    check
        .until("node 3 is in sync", 60 * SECOND, |it| it.partition(topic).is_ok_and(|it| it.isr.contains(&3)))
}

fn copy_and_large_records(check: &mut Check) -> Result<String, String> {
    let (copy_bytes, record_bytes) = (bytes_in(check, 6), bytes_in(check, 3));
    check.create("copied", &[1, 2])?;
    check.create("large", &[1, 2, 3])?;
    check.create("small", &[1, 2, 3])?;
    check.fill("copied", copy_bytes)?;
    let [small, copied] = ["small", "copied"].map(|topic| check.start_writer(topic, 100, WRITE_INTERVAL));
    check.pass(3 * SECOND);
    let (usual, leaders) = (percentile(&small, 99)?, check.leaders());

    let before = check.cluster.network.delivered_bytes(1, 3);
    let has_sent = |bytes| move |it: &mut Check| it.cluster.network.delivered_bytes(1, 3) >= before + bytes;
    check.change(Change::Reassign(&[1, 2, 3]), &["copied"])?;
    check.until("the copy begins", 30 * SECOND, has_sent(copy_bytes / 6))?;
    let half = check.until("the copy continues", 30 * SECOND, has_sent(copy_bytes * 4 / 6))?;
    let share = 100.0 * (3 * SECOND).div_duration_f64(half);
    check.write("large", record_bytes)?;
    check.write("large", record_bytes / 40)?;
    wait_for_third_replica(check, "copied")?;

    check.expect_no_election(&leaders)?;
    percentile(&copied, 100)?;
    let loaded = percentile(&small, 99)?;
    // A small write can share its flush with the large record.
    let limit = usual * 2 + Duration::from_millis(50) + check.resources.disk.time_for(record_bytes as u64);
    let figures = format!("p99 {loaded:?} against {usual:?}, a copy at {share:.0}%");
    require(loaded <= limit && share >= 70.0, figures.clone())?;
    check.change(Change::Delete, &["copied", "large"])?;
    Ok(figures)
}

fn backlog(check: &mut Check) -> Result<String, String> {
    let bytes = bytes_in(check, 20).min(30_000_000);
    check.create("backlog", &[1, 2, 3])?;
    check.machine(3).kill();
    check.pass(SECOND);
    check.fill("backlog", bytes)?;
    check.change(Change::Reassign(&[2, 1, 3]), &["backlog"])?;
    let received =
        |it: &Check| it.cluster.network.delivered_bytes(1, 3) + it.cluster.network.delivered_bytes(2, 3);
    let before = received(check);
    check.machine(3).start();
    check.until("node 3 catches up", 30 * SECOND, |it| received(it) > before + bytes / 10)?;
    check.change(Change::Elect, &["backlog"])?;
    check.until("the backlog arrives", 60 * SECOND, |it| received(it) > before + bytes)?;
    wait_for_third_replica(check, "backlog")?;
    check.pass(5 * SECOND);
    let sent = received(check) - before;
    let figures = format!("{}% of a backlog sent", sent * 100 / bytes);
    // The messages in flight at the change are sent again.
    require(sent <= bytes + 4_000_000 + bytes_in(check, 1) / 2, figures.clone()).map(|()| figures)
}

/// Node 3 is in the ISR, but receives everything seconds late.
fn lagging_target(check: &mut Check) -> Result<String, String> {
    check.create("transferred", &[1, 2, 3])?;
    let slow = LinkSpeed { bytes_per_second: 100_000, ..check.resources.link };
    check.cluster.network.set_link_speed((1, 3), LinkSpeed { queue: STEP, ..slow });
    check.fill("transferred", 1_000_000)?;
    let writes = check.start_writer("transferred", 100, WRITE_INTERVAL);
    let epoch = check.partition("transferred")?.leader_epoch;
    // From here on, the controller can start the transfer by itself.
    check.change(Change::Reassign(&[3, 1, 2]), &["transferred"])?;
    check.change(Change::Elect, &["transferred"])?;
    let elections = check.partition("transferred")?.leader_epoch - epoch;
    let rejected = writes.lock().iter().filter(|write| write.is_err()).count();
    let pause = WRITE_INTERVAL * rejected as u32;
    let figures = format!("a transfer with {elections} elections and {pause:?} of rejected writes");
    require(elections == 1 && pause <= SECOND + round_trip(check) * 4, figures.clone()).map(|()| figures)
}

fn many_topics(check: &mut Check) -> Result<String, String> {
    const TOPICS: usize = 40;
    let names: Vec<String> = (0..TOPICS).map(|number| format!("many-{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    // Timers and flushes must be short in comparison.
    let delay = Duration::from_millis(100);
    check.cluster.network.set_speed(LinkSpeed { delay, ..check.resources.link });
    let mut most = 0;
    for change in [
        Change::Create(&[1, 2, 3]),
        Change::Configure,
        Change::Reassign(&[2, 1, 3]),
        Change::Elect,
        Change::Grow,
        Change::Delete,
    ] {
        let round_trips = check.change(change, &names)?.div_duration_f64(delay * 2) as usize;
        require(round_trips < TOPICS / 2, format!("{change:?} has taken {round_trips} round trips"))?;
        most = most.max(round_trips);
    }
    Ok(format!("{most} round trips for {TOPICS} topics"))
}

fn slow_flushes(check: &mut Check) -> Result<String, String> {
    check.create("flushed", &[1, 2, 3])?;
    let time = Duration::from_millis([300, 600, 2_000, 3_000][check.cluster.draw(4)]);
    let (groups, epoch) = (check.leaders().len(), check.partition("flushed")?.leader_epoch);
    check.set_flush_time(time);
    check.write("flushed", 100)?;
    check.machine(1).kill();
    let timeout = 10 * SECOND + time * 25;
    let waited = check.until("a write succeeds", timeout, |it| it.write("flushed", 100).is_ok())?;
    check.until("every group has a leader", timeout, |it| it.leaders().len() == groups)?;
    let elections = check.partition("flushed")?.leader_epoch - epoch;
    Ok(format!("flushes of {time:?}: a write after {waited:?} and {elections} elections"))
}

/// The round trip exceeds the election timeout.
fn long_round_trip(check: &mut Check) -> Result<String, String> {
    check.create("distant", &[1, 2, 3])?;
    check.cluster.network.set_speed(LinkSpeed { delay: Duration::from_millis(400), ..check.resources.link });
    check.pass(5 * SECOND);
    check.machine(1).kill();
    let waited = check.until("a write succeeds", 40 * SECOND, |it| it.write("distant", 100).is_ok())?;
    let writes = check.start_writer("distant", 100, WRITE_INTERVAL * 4);
    check.pass(15 * SECOND);
    percentile(&writes, 100)?;
    Ok(format!("a round trip of 800ms: a write after {waited:?}"))
}
