//! The state of a client instance: when it may push next, and what it pushed last.

use std::time::Duration;

use kafka_protocol::error::ResponseError;
use tokio::time::Instant;
use uuid::Uuid;

use super::{ClientReport, Requested};

/// A report is shown for three push intervals, and at least for this long.
const MIN_RETENTION: Duration = Duration::from_mins(1);

/// The client instance at the other end of a connection.
#[derive(Debug, Default)]
pub(crate) struct Instance {
    id: Uuid,
    interval: Duration,
    /// When the last push was admitted, unless the client has requested its subscription since.
    pushed: Option<Instant>,
    has_terminated: bool,
    report: Option<(ClientReport, Instant)>,
}

impl Instance {
    /// Notes a request for the subscription. The push after it may come at any time, because clients add jitter.
    pub(crate) fn subscribe(&mut self, id: Uuid, requested: &Requested) {
        self.identify(id);
        self.pushed = None;
        if requested.metrics.is_empty() {
            self.report = None;
        }
    }

    /// Decides whether a push is decoded. The client may have its subscription from another node.
    pub(crate) fn admit(
        &mut self,
        id: Uuid,
        subscription_id: i32,
        is_terminating: bool,
        requested: &Requested,
        now: Instant,
    ) -> Result<(), ResponseError> {
        self.identify(id);
        if id.is_nil() || self.has_terminated {
            return Err(ResponseError::InvalidRequest);
        }
        self.has_terminated = is_terminating;
        if subscription_id != requested.id {
            return Err(ResponseError::UnknownSubscriptionId);
        }
        // A client's timer may fire slightly early.
        let is_early = self.pushed.is_some_and(|at| now < at + requested.interval * 9 / 10);
        if is_early && !is_terminating {
            return Err(ResponseError::ThrottlingQuotaExceeded);
        }
        (self.pushed, self.interval) = (Some(now), requested.interval);
        Ok(())
    }

    pub(crate) fn store(&mut self, report: ClientReport, now: Instant) {
        self.report = Some((report, now));
    }

    /// Returns the last report and its age, unless it is outdated.
    pub(crate) fn report(&self, now: Instant) -> Option<(ClientReport, Duration)> {
        let (report, at) = self.report.as_ref()?;
        let age = now.duration_since(*at);
        (age < MIN_RETENTION.max(3 * self.interval)).then(|| (report.clone(), age))
    }

    fn identify(&mut self, id: Uuid) {
        if self.id != id {
            *self = Self { id, ..Self::default() };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: Uuid = Uuid::from_u128(7);
    const INTERVAL: Duration = Duration::from_secs(30);

    fn requested() -> Requested {
        Requested { id: 5, metrics: ["*".to_owned()].into(), interval: INTERVAL }
    }

    #[test]
    fn a_client_pushes_once_per_interval_and_once_more_when_it_terminates() {
        let (mut instance, start) = (Instance::default(), Instant::now());
        let mut push = |id, subscription, is_last, seconds| {
            instance
                .admit(id, subscription, is_last, &requested(), start + Duration::from_secs(seconds))
                .err()
        };
        assert_eq!(push(Uuid::nil(), 5, false, 0), Some(ResponseError::InvalidRequest));
        assert_eq!(push(ID, 4, false, 0), Some(ResponseError::UnknownSubscriptionId));
        assert_eq!(push(ID, 5, false, 0), None);
        assert_eq!(push(ID, 5, false, 20), Some(ResponseError::ThrottlingQuotaExceeded));
        assert_eq!(push(ID, 5, false, 30), None);
        assert_eq!(push(ID, 5, true, 31), None);
        assert_eq!(push(ID, 5, true, 99), Some(ResponseError::InvalidRequest));
    }

    #[test]
    fn a_report_ends_with_its_subscription_or_after_three_intervals() {
        let (mut instance, start) = (Instance::default(), Instant::now());
        instance.admit(ID, 5, false, &requested(), start).unwrap();
        instance.store(ClientReport::default(), start);
        assert!(instance.report(start + 2 * INTERVAL).is_some());
        assert!(instance.report(start + 3 * INTERVAL).is_none());
        instance.subscribe(ID, &Requested { metrics: [].into(), ..requested() });
        assert!(instance.report(start).is_none());
    }
}
