//! Limits the attempts with a wrong key: each address has a bucket of [`BURST`] tokens, refilled by one every second.
//!
//! Pure: the caller provides the time. Valid keys do not use the limiter, so an attacker cannot lock an
//! operator out by sending wrong keys from the same address. Attempts beyond the limit get status 429.
//!
//! Must never: grow beyond [`MAX_ADDRESSES`] entries.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

use chronik_util::unauthenticated::network;
use tokio::time::Instant;

/// Wrong keys in a row that are answered with 401.
const BURST: u32 = 20;
/// The time after which a bucket gets another token.
const REFILL: Duration = Duration::from_secs(1);
/// Addresses remembered.
const MAX_ADDRESSES: usize = 10_000;

/// Counts failures by address.
pub(super) struct FailureLimiter {
    start: Instant,
    /// By address, the time since `start` at which the bucket will be full. Full buckets need no entry.
    full_at: HashMap<IpAddr, Duration>,
}

impl FailureLimiter {
    pub(super) fn new(start: Instant) -> Self {
        Self { start, full_at: HashMap::new() }
    }

    /// Counts a wrong key. The error is the number of seconds to wait before the next attempt.
    pub(super) fn failed(&mut self, address: IpAddr, now: Instant) -> Result<(), u64> {
        let now = now.saturating_duration_since(self.start);
        let address = network(address);
        if self.full_at.len() >= MAX_ADDRESSES && !self.full_at.contains_key(&address) {
            self.make_room(now);
        }
        let full_at = self.full_at.entry(address).or_insert(now);
        let after_this = (*full_at).max(now) + REFILL;
        let empty_at = now + REFILL * BURST;
        if after_this > empty_at {
            return Err(after_this.saturating_sub(empty_at).as_secs().max(1));
        }
        *full_at = after_this;
        Ok(())
    }

    /// Removes full buckets. If none is full, removes all: an attacker with that many addresses cannot be limited
    /// like this anyway.
    fn make_room(&mut self, now: Duration) {
        self.full_at.retain(|_, full_at| *full_at > now);
        if self.full_at.len() >= MAX_ADDRESSES {
            self.full_at.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    #[test]
    fn a_burst_is_allowed_then_one_a_second() {
        let start = Instant::now();
        let mut limiter = FailureLimiter::new(start);
        let a = address("10.0.0.1");
        for _ in 0..BURST {
            assert_eq!(limiter.failed(a, start), Ok(()));
        }
        assert_eq!(limiter.failed(a, start), Err(1));
        assert_eq!(limiter.failed(a, start + REFILL / 2), Err(1));
        assert_eq!(limiter.failed(a, start + REFILL), Ok(()));
        assert_eq!(limiter.failed(a, start + REFILL), Err(1));
        assert_eq!(limiter.failed(address("10.0.0.2"), start), Ok(()), "others are not held up");
        let later = start + REFILL * (BURST + 1);
        assert!((0..BURST).all(|_| limiter.failed(a, later).is_ok()), "the bucket has filled again");
    }

    #[test]
    fn addresses_of_one_ipv6_network_count_as_one() {
        let start = Instant::now();
        let mut limiter = FailureLimiter::new(start);
        for host in 1..=BURST {
            assert_eq!(limiter.failed(address(&format!("2001:db8::{host:x}")), start), Ok(()));
        }
        assert_eq!(limiter.failed(address("2001:db8::ffff"), start), Err(1));
        assert_eq!(limiter.failed(address("2001:db8:0:1::1"), start), Ok(()));
        assert_eq!(network(address("::ffff:10.0.0.1")), address("10.0.0.1"));
    }

    #[test]
    fn the_table_is_bounded() {
        let start = Instant::now();
        let mut limiter = FailureLimiter::new(start);
        for n in 0..=MAX_ADDRESSES as u32 + 5 {
            assert_eq!(limiter.failed(IpAddr::V4(n.into()), start), Ok(()));
            assert!(limiter.full_at.len() <= MAX_ADDRESSES);
        }
    }
}
