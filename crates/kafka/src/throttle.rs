//! Enforces the quotas of clients (KIP-13, KIP-219).
//!
//! A client that has exceeded a quota still gets its response at once. The response says for how long the
//! node will not read from the connection. Requests that the client sends meanwhile wait in its own socket,
//! so that no other client is delayed, except those that share the quota.
//!
//! Must never: delay a response, or look anything up while no quota is set.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use chronik_quota::{Allowance, Client, Key, Meters, Quotas};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{connection_stats::ConnectionStats, traffic::Traffic};

/// The longest wait for CPU time, as in Kafka (`ClientRequestQuotaManager`).
const LONGEST_FOR_TIME: Duration = Duration::from_secs(1);

/// The quotas of one connection's client, and until when the connection is not read because of them.
#[derive(Debug)]
pub(crate) struct Throttle {
    meters: Arc<Meters>,
    traffic: Arc<Traffic>,
    stats: Arc<ConnectionStats>,
    until: Mutex<Option<Instant>>,
    known: Mutex<Option<CachedQuota>>,
}

/// The client for which quotas were last looked up, and the result.
#[derive(Debug)]
struct CachedQuota {
    from: Arc<Quotas>,
    principal: Arc<str>,
    id: String,
    allowances: BTreeMap<Key, Option<Allowance>>,
}

/// One quota of the client that sent a request.
#[derive(Debug, Clone)]
pub(crate) struct Quota {
    throttle: Arc<Throttle>,
    key: Key,
    /// `None`: the client is not limited.
    allowance: Option<Allowance>,
}

impl Throttle {
    /// Creates the throttle of one connection. `meters` has what all clients of this node have used of their
    /// quotas.
    pub(crate) fn new(meters: Arc<Meters>, traffic: Arc<Traffic>, stats: Arc<ConnectionStats>) -> Self {
        Self { meters, traffic, stats, until: Mutex::default(), known: Mutex::default() }
    }

    /// Returns until when the connection is not read, or `None` if it may be read.
    pub(crate) fn until(&self) -> Option<Instant> {
        let mut until = self.until.lock();
        *until = until.filter(|until| *until > Instant::now());
        *until
    }

    fn hold(&self, key: Key, wait: Duration) {
        let now = Instant::now();
        let mut until = self.until.lock();
        let longer = (now + wait).saturating_duration_since(until.unwrap_or(now).max(now));
        if !longer.is_zero() {
            *until = Some(now + wait);
            self.traffic.throttled(longer);
            self.stats.activity().count_throttle(key, longer);
        }
    }

    /// Charges CPU time that other threads have spent on a query of this client, if its CPU time is limited.
    pub(crate) fn charge_time_elsewhere(self: &Arc<Self>, spent: Duration) {
        let known = self.known.lock();
        let allowance =
            known.as_ref().and_then(|known| known.allowances.get(&Key::RequestPercentage)?.clone());
        drop(known);
        Quota { throttle: Arc::clone(self), key: Key::RequestPercentage, allowance }.charge_time(spent);
    }

    /// Returns a client's quota for `key`. The quotas of a connection are looked up once, and again when the
    /// quotas, the user or the client id have changed.
    pub(crate) fn quota(
        self: &Arc<Self>,
        key: Key,
        quotas: Arc<Quotas>,
        principal: impl FnOnce() -> Arc<str>,
        id: &str,
    ) -> Quota {
        let allowance = if quotas.is_empty() { None } else { self.allowance(key, quotas, principal(), id) };
        Quota { throttle: Arc::clone(self), key, allowance }
    }

    fn allowance(&self, key: Key, quotas: Arc<Quotas>, principal: Arc<str>, id: &str) -> Option<Allowance> {
        let mut known = self.known.lock();
        let is_current = |known: &CachedQuota| {
            Arc::ptr_eq(&known.from, &quotas) && known.principal == principal && known.id == id
        };
        if !known.as_ref().is_some_and(is_current) {
            *known = None;
        }
        let known = known.get_or_insert_with(|| CachedQuota {
            from: quotas,
            principal,
            // A copy, because a slice would keep the whole frame in memory.
            id: id.to_owned(),
            allowances: BTreeMap::new(),
        });
        let CachedQuota { from, principal, id, allowances } = known;
        let user = principal.split_once(':').map_or(&**principal, |(_, name)| name);
        let look_up =
            || self.meters.allowance(from, key, Client::Named { user, id }, Instant::now().into_std());
        allowances.entry(key).or_insert_with(look_up).clone()
    }
}

impl Quota {
    pub(crate) fn is_limited(&self) -> bool {
        self.allowance.is_some()
    }

    /// Charges `amount` to the quota. If that exceeds the quota, the connection is not read until the client
    /// is within its quota again.
    pub(crate) fn charge(&self, amount: usize) {
        self.use_up(number(amount), Duration::MAX);
    }

    /// Charges CPU time, which is limited in percent of one CPU. Each wait is short, because the members of a
    /// consumer group must be able to send heartbeats.
    pub(crate) fn charge_time(&self, spent: Duration) {
        self.use_up(100.0 * spent.as_secs_f64(), LONGEST_FOR_TIME);
    }

    fn use_up(&self, amount: f64, longest: Duration) {
        if let Some(allowance) = &self.allowance {
            let wait = allowance.charge(amount, Instant::now().into_std());
            self.throttle.hold(self.key, wait.min(longest));
        }
    }

    /// Charges `amount` to the quota without a wait. Only the next request that uses the quota may have to
    /// wait.
    pub(crate) fn take(&self, amount: usize) {
        if let Some(allowance) = &self.allowance {
            allowance.charge(number(amount), Instant::now().into_std());
        }
    }

    /// Gives back an amount that was charged but not used.
    pub(crate) fn give_back(&self, amount: usize) {
        if let Some(allowance) = &self.allowance {
            allowance.charge(-number(amount), Instant::now().into_std());
        }
    }

    /// Whether the quota is used up. If so, the connection is not read until the client may use the quota
    /// again.
    pub(crate) fn is_used_up(&self) -> bool {
        let now = Instant::now().into_std();
        let wait = self.allowance.as_ref().map_or(Duration::ZERO, |allowance| allowance.wait(now));
        self.throttle.hold(self.key, wait);
        !wait.is_zero()
    }

    /// The most that can be used at once without a wait.
    pub(crate) fn most(&self) -> usize {
        self.allowance.as_ref().map_or(usize::MAX, |allowance| allowance.most() as usize)
    }

    /// Returns for how long the connection will not be read from now on, in milliseconds, as responses report
    /// it.
    pub(crate) fn throttle_time_ms(&self) -> i32 {
        let left = self.throttle.until().map_or(Duration::ZERO, |until| until - Instant::now());
        i32::try_from(left.as_nanos().div_ceil(1_000_000)).unwrap_or(i32::MAX)
    }
}

/// Converts an amount. Values above `u32::MAX` are cut, but no frame or number of partitions comes near that.
fn number(amount: usize) -> f64 {
    u32::try_from(amount).unwrap_or(u32::MAX).into()
}
