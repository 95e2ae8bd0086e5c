//! Limits together with their recent use. Clients that share a limit share its meter.

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use parking_lot::Mutex;

use crate::{
    entity::Entity,
    key::Key,
    limit::Limit,
    meter::{Meter, WINDOW},
    quotas::{Client, Quotas},
};

/// The most meters that are kept for clients that share them.
const MAX_METERS: usize = 50_000;

/// Below this number of meters, unused ones are not removed.
const EVICTION_THRESHOLD: usize = 1_000;

/// Shortest time between two searches for unused meters while there are `MAX_METERS` meters.
const EVICTION_INTERVAL: Duration = Duration::from_secs(1);

/// The recent use of every limit, on one node.
///
/// A meter is kept while a client holds it, or until its use has drained. If there are too many meters, each further
/// client gets a meter of its own, which is not shared.
#[derive(Debug, Default)]
pub struct Meters(Mutex<MeterTable>);

#[derive(Debug, Default)]
struct MeterTable {
    meters: HashMap<(Key, Entity), Arc<Mutex<Meter>>>,
    /// The number of meters that remained after unused ones were last removed.
    needed: usize,
    /// When unused meters were last removed.
    looked: Option<Instant>,
}

/// The limit of one client, and the meter that it may share with others.
#[derive(Debug, Clone)]
pub struct Allowance {
    limit: Limit,
    meter: Arc<Mutex<Meter>>,
}

impl Meters {
    /// Returns the allowance of a client; `None` if no limit applies. The caller must ask again when the quotas have
    /// changed.
    pub fn allowance(
        &self,
        quotas: &Quotas,
        key: Key,
        client: Client<'_>,
        now: Instant,
    ) -> Option<Allowance> {
        let (limit, shared_by) = quotas.governing(key, client)?;
        Some(Allowance { limit, meter: self.0.lock().meter((key, shared_by), limit, now) })
    }
}

impl MeterTable {
    fn meter(&mut self, of: (Key, Entity), limit: Limit, now: Instant) -> Arc<Mutex<Meter>> {
        if let Some(meter) = self.meters.get(&of) {
            return Arc::clone(meter);
        }
        let has_rested =
            self.looked.is_none_or(|looked| now.saturating_duration_since(looked) >= EVICTION_INTERVAL);
        let (kept, is_full) = (self.meters.len(), self.meters.len() >= MAX_METERS);
        if kept >= EVICTION_THRESHOLD.max(2 * self.needed).min(MAX_METERS) && (has_rested || !is_full) {
            self.looked = Some(now);
            self.meters.retain(|_, meter| Arc::strong_count(meter) > 1 || !meter.lock().is_idle(now));
            self.needed = self.meters.len();
        }
        let meter = Arc::new(Mutex::new(Meter::new(limit, now)));
        if self.meters.len() < MAX_METERS {
            self.meters.insert(of, Arc::clone(&meter));
        }
        meter
    }
}

impl Allowance {
    /// Adds an amount that the client has used, and returns how long the client has to wait afterwards.
    pub fn charge(&self, amount: f64, now: Instant) -> Duration {
        let mut meter = self.meter.lock();
        meter.charge(amount, self.limit, now);
        meter.wait(self.limit, now)
    }

    /// Reserves an amount that the client is going to use, and returns how long the client has to wait first. `None`
    /// if that is longer than `longest`; then nothing is reserved.
    pub fn reserve(&self, amount: f64, longest: Duration, now: Instant) -> Option<Duration> {
        let mut meter = self.meter.lock();
        let mut reserved = *meter;
        reserved.charge(amount, self.limit, now);
        let wait = reserved.wait(self.limit, now);
        (wait <= longest).then(|| {
            *meter = reserved;
            wait
        })
    }

    /// Returns how long the client has to wait before it may use anything.
    pub fn wait(&self, now: Instant) -> Duration {
        self.meter.lock().wait(self.limit, now)
    }

    /// The largest amount that an idle client can use at once without having to wait.
    pub fn most(&self) -> f64 {
        self.limit.a_second() * WINDOW.as_secs_f64()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::QuotaChange;

    const KEY: Key = Key::ProducerByteRate;

    fn quotas(entity: &str, a_second: f64) -> Quotas {
        let entity = serde_json::from_str(entity).unwrap();
        let mut quotas = Quotas::default();
        quotas.make(QuotaChange::new(entity, KEY.name(), Some(a_second)).unwrap());
        quotas
    }

    fn client<'a>(user: &'a str, id: &'a str) -> Client<'a> {
        Client::Named { user, id }
    }

    #[test]
    fn clients_of_one_user_share_his_limit_and_those_of_another_do_not() {
        let (quotas, meters, now) = (quotas(r#"{"user":null}"#, 1.0), Meters::default(), Instant::now());
        let of = |user, id| meters.allowance(&quotas, KEY, client(user, id), now).unwrap();
        assert!(of("alice", "a").charge(20.0, now) > Duration::ZERO);
        assert!(of("alice", "b").wait(now) > Duration::ZERO);
        assert_eq!(of("bob", "a").wait(now), Duration::ZERO);
    }

    #[test]
    fn who_connects_again_has_still_to_wait_and_is_forgotten_afterwards() {
        let (quotas, meters, now) = (quotas(r#"{"client-id":null}"#, 1.0), Meters::default(), Instant::now());
        let of = |id: &str, now| meters.allowance(&quotas, KEY, client("", id), now).unwrap();
        of("greedy", now).charge(100.0, now);
        let held = of("idle", now);
        for n in 0..3 * EVICTION_THRESHOLD {
            of(&format!("passer-by {n}"), now);
        }
        assert!(meters.0.lock().meters.len() <= EVICTION_THRESHOLD);
        assert_eq!(of("greedy", now).wait(now), Duration::from_secs(89));
        assert!(Arc::ptr_eq(&held.meter, &of("idle", now).meter));
        let later = now + Duration::from_secs(100);
        for n in 0..EVICTION_THRESHOLD {
            of(&format!("{n}"), later);
        }
        let shared_by = serde_json::from_str(r#"{"client-id":"greedy"}"#).unwrap();
        assert!(!meters.0.lock().meters.contains_key(&(KEY, shared_by)));
    }

    #[test]
    fn who_would_wait_too_long_reserves_nothing() {
        let (quotas, meters, now) = (quotas(r#"{"user":null}"#, 1.0), Meters::default(), Instant::now());
        let allowance = meters.allowance(&quotas, KEY, client("alice", ""), now).unwrap();
        let second = Duration::from_secs(1);
        for expected in [Some(Duration::ZERO), Some(2 * second), None, None] {
            assert_eq!(allowance.reserve(6.5, 3 * second, now), expected);
        }
        assert_eq!(allowance.wait(now), 2 * second);
    }

    #[test]
    fn there_are_never_more_meters_than_are_allowed_for() {
        let (quotas, meters, now) = (quotas(r#"{"client-id":null}"#, 1.0), Meters::default(), Instant::now());
        let of = |id: &str| meters.allowance(&quotas, KEY, client("", id), now).unwrap();
        let held: Vec<_> = (0..=MAX_METERS).map(|n| of(&n.to_string())).collect();
        assert_eq!(meters.0.lock().meters.len(), MAX_METERS);
        let last = held.last().unwrap();
        assert!(last.charge(20.0, now) > Duration::ZERO, "who comes too late is limited by himself");
    }
}
