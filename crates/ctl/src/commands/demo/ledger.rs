//! Counts what was acknowledged, measures how long writes were interrupted, and judges what is read back.
//!
//! Must never: do I/O or read a clock.

use std::fmt;
use std::time::{Duration, Instant};

use chronik_util::units::grouped;

/// Counts acknowledged records, and measures how long writes are interrupted after a node was killed.
#[derive(Debug)]
pub struct Ledger {
    /// Number of acknowledged records of each partition.
    acknowledged: Vec<u64>,
    /// The last kill, until every partition has been written to again.
    outage: Option<Outage>,
    /// How long writes were interrupted by each earlier kill.
    outages: Vec<Duration>,
}

#[derive(Debug)]
struct Outage {
    since: Instant,
    /// Which partitions accept writes again.
    back: Vec<bool>,
}

impl Ledger {
    /// Creates a ledger for this many partitions, with nothing written yet.
    pub fn new(partitions: usize) -> Self {
        Self { acknowledged: vec![0; partitions], outage: None, outages: Vec::new() }
    }

    /// Counts records of a partition that were acknowledged `now` and first sent at `sent`.
    pub fn acknowledge(&mut self, partition: usize, records: u64, sent: Instant, now: Instant) {
        if let Some(count) = self.acknowledged.get_mut(partition) {
            *count += records;
        }
        // A batch that was sent before the kill may have been acknowledged by the node that is gone.
        let Some(outage) = self.outage.as_mut().filter(|outage| sent >= outage.since) else { return };
        if let Some(back) = outage.back.get_mut(partition) {
            *back = true;
        }
        if outage.back.iter().all(|back| *back) {
            self.outages.push(now - outage.since);
            self.outage = None;
        }
    }

    /// Notes that a node is about to be killed while the others are a majority. If writes are still interrupted by an
    /// earlier kill, both count as one.
    pub fn kill(&mut self, now: Instant) {
        let since = self.outage.as_ref().map_or(now, |outage| outage.since);
        self.outage = Some(Outage { since, back: vec![false; self.acknowledged.len()] });
    }

    /// Discards the current outage, because too few nodes are left for any write: its length then depends on
    /// when the user restarts them.
    pub fn lose_majority(&mut self) {
        self.outage = None;
    }

    /// Returns the number of all acknowledged records.
    pub fn total(&self) -> u64 {
        self.acknowledged.iter().sum()
    }

    /// Returns how long writes were interrupted by each kill.
    pub fn outages(&self) -> &[Duration] {
        &self.outages
    }

    /// Returns a sentence about the kills; empty if there were none.
    pub fn summary(&self) -> String {
        let ms = |outage: Option<&Duration>| outage.map_or(0, Duration::as_millis);
        let (least, most) = (ms(self.outages.iter().min()), ms(self.outages.iter().max()));
        match self.outages.len() {
            0 => String::new(),
            1 => format!("Writes were back {most} ms after a node was killed.\n"),
            kills => format!("Writes were back {least} to {most} ms after each of {kills} kills.\n"),
        }
    }
}

/// Checks the records of one partition as they are read back. They were numbered from 0 on.
#[derive(Debug, Default)]
pub struct Reading {
    next: u64,
    checked: Checked,
}

impl Reading {
    /// Takes the number of the next record in the log.
    pub fn read(&mut self, number: u64) {
        if number < self.next {
            self.checked.misplaced += 1;
        } else {
            self.checked.lost += number - self.next;
            self.next = number + 1;
        }
    }

    /// Whether that many records have been passed.
    pub fn has_passed(&self, acknowledged: u64) -> bool {
        self.next >= acknowledged
    }

    /// Ends the check. `acknowledged` is the number of records that the log must contain.
    pub fn end(mut self, acknowledged: u64) -> Checked {
        self.checked.lost += acknowledged.saturating_sub(self.next);
        self.checked.acknowledged = acknowledged;
        self.checked
    }
}

/// The result of reading the acknowledged records back.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Checked {
    /// Records that were acknowledged.
    pub acknowledged: u64,
    /// Acknowledged records that are missing.
    pub lost: u64,
    /// Records that occur more than once, or in the wrong place.
    pub misplaced: u64,
}

impl Checked {
    /// Whether every record is there, once and in order.
    pub fn is_intact(self) -> bool {
        self.lost == 0 && self.misplaced == 0
    }
}

impl std::ops::Add for Checked {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            acknowledged: self.acknowledged + other.acknowledged,
            lost: self.lost + other.lost,
            misplaced: self.misplaced + other.misplaced,
        }
    }
}

impl fmt::Display for Checked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [acknowledged, lost, misplaced] = [self.acknowledged, self.lost, self.misplaced].map(grouped);
        write!(f, "{acknowledged} records acknowledged, {lost} lost, {misplaced} duplicated or out of order.")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn an_outage_ends_when_every_partition_has_taken_what_was_sent_after_the_kill() {
        let (mut ledger, start) = (Ledger::new(2), Instant::now());
        ledger.acknowledge(0, 50, start, start + MS);
        ledger.kill(start + 10 * MS);
        ledger.acknowledge(0, 50, start + 9 * MS, start + 11 * MS);
        ledger.acknowledge(1, 50, start + 12 * MS, start + 13 * MS);
        assert!(ledger.outages().is_empty(), "what partition 0 took was sent before");
        ledger.acknowledge(0, 50, start + 11 * MS, start + 90 * MS);
        assert_eq!(ledger.outages(), [80 * MS]);
        assert_eq!(ledger.total(), 200);
        assert_eq!(ledger.summary(), "Writes were back 80 ms after a node was killed.\n");
    }

    #[test]
    fn who_kills_again_before_writes_are_back_makes_the_outage_longer() {
        let (mut ledger, start) = (Ledger::new(1), Instant::now());
        ledger.kill(start);
        ledger.kill(start + 30 * MS);
        ledger.acknowledge(0, 1, start + 40 * MS, start + 50 * MS);
        assert_eq!(ledger.outages(), [50 * MS]);
    }

    #[test]
    fn without_a_majority_no_time_is_taken() {
        let (mut ledger, start) = (Ledger::new(1), Instant::now());
        ledger.kill(start);
        ledger.lose_majority();
        ledger.acknowledge(0, 1, start + MS, start + 5000 * MS);
        assert!(ledger.outages().is_empty());
        assert_eq!(ledger.summary(), "");
    }

    fn read(numbers: &[u64], acknowledged: u64) -> Checked {
        let mut reading = Reading::default();
        for number in numbers {
            reading.read(*number);
        }
        reading.end(acknowledged)
    }

    #[test]
    fn what_is_read_back_is_held_against_what_was_acknowledged() {
        let checked = |lost, misplaced| Checked { acknowledged: 4, lost, misplaced };
        assert_eq!(read(&[0, 1, 2, 3], 4), checked(0, 0));
        assert_eq!(read(&[0, 1, 2, 3, 4], 4), checked(0, 0), "the last answer was not waited for");
        assert_eq!(read(&[0, 1, 3], 4), checked(1, 0));
        assert_eq!(read(&[0, 1], 4), checked(2, 0));
        assert_eq!(read(&[0, 1, 1, 2, 3], 4), checked(0, 1));
        assert!(read(&[0, 1, 2, 3], 4).is_intact() && !read(&[], 4).is_intact());
    }

    #[test]
    fn large_numbers_are_readable() {
        assert_eq!([0, 999, 1000, 1_204_331].map(grouped), ["0", "999", "1,000", "1,204,331"]);
        let all = read(&[0], 1) + read(&[0, 0], 1);
        assert_eq!(all.to_string(), "2 records acknowledged, 0 lost, 1 duplicated or out of order.");
    }
}
