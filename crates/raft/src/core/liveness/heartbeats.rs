//! The queue of heartbeats to followers whose nodes are back. An idle group has nothing else to send to such a
//! follower, which would otherwise not learn what was committed while it was away.
//!
//! Only a limited number of groups send their heartbeats at a time, first those that have waited longest. A busy node
//! would answer thousands of heartbeats late, and they would be sent again in the meantime.
//!
//! Must never: do I/O or read a clock.

use std::collections::HashMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::types::GroupId;

/// The most groups that may wait for a response at a time.
const BATCH_LIMIT: usize = 256;

/// The groups that have sent a heartbeat to a returned follower and have no response yet.
pub(crate) struct HeartbeatQueue {
    /// How long a group waits for the response before it sends another heartbeat.
    timeout: Duration,
    sent: HashMap<GroupId, Instant>,
}

impl HeartbeatQueue {
    /// Creates the queue, with no group that waits for a response.
    pub(crate) fn new(timeout: Duration) -> Self {
        Self { timeout, sent: HashMap::new() }
    }

    /// Returns the groups that send a heartbeat now. `unacknowledged` are all groups that still lack the response
    /// of a returned follower; a group that is not among them has its response, and is forgotten.
    pub(crate) fn next(&mut self, unacknowledged: &[GroupId], now: Instant) -> Vec<GroupId> {
        let sent = std::mem::take(&mut self.sent);
        self.sent = unacknowledged.iter().filter_map(|group| Some((*group, *sent.get(group)?))).collect();
        let is_patient = |sent: &Instant| now.duration_since(*sent) < self.timeout;
        let in_flight = self.sent.values().filter(|sent| is_patient(sent)).count();
        let mut due: Vec<(Option<Instant>, GroupId)> =
            unacknowledged.iter().map(|group| (self.sent.get(group).copied(), *group)).collect();
        due.retain(|(sent, _)| !sent.as_ref().is_some_and(is_patient));
        due.sort_unstable();
        due.truncate(BATCH_LIMIT.saturating_sub(in_flight));
        self.sent.extend(due.iter().map(|(_, group)| (*group, now)));
        due.into_iter().map(|(_, group)| group).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_millis(200);
    const MOMENT: Duration = Duration::from_millis(1);

    #[test]
    fn a_group_sends_one_at_once_and_another_after_a_while_without_a_response() {
        let (mut queue, start) = (HeartbeatQueue::new(TIMEOUT), Instant::now());
        assert_eq!(queue.next(&[7], start), [7]);
        assert!(queue.next(&[7], start + TIMEOUT.saturating_sub(MOMENT)).is_empty());
        assert_eq!(queue.next(&[7], start + TIMEOUT), [7]);
    }

    #[test]
    fn a_group_that_got_a_response_meanwhile_sends_one_at_once_the_next_time() {
        let (mut queue, start) = (HeartbeatQueue::new(TIMEOUT), Instant::now());
        assert_eq!(queue.next(&[7], start), [7]);
        assert!(queue.next(&[], start).is_empty());
        assert_eq!(queue.next(&[7], start), [7]);
    }

    #[test]
    fn of_thousands_some_send_at_a_time_and_none_is_passed_over() {
        let (mut queue, start) = (HeartbeatQueue::new(TIMEOUT), Instant::now());
        let unacknowledged: Vec<GroupId> = (0..1000).collect();
        let mut have_sent: Vec<GroupId> = Vec::new();
        for round in 0..4 {
            let now = start + TIMEOUT * round;
            have_sent.extend(queue.next(&unacknowledged, now));
            assert!(queue.next(&unacknowledged, now).is_empty(), "nobody has answered");
        }
        have_sent.truncate(unacknowledged.len());
        have_sent.sort_unstable();
        assert_eq!(have_sent, unacknowledged);
    }
}
