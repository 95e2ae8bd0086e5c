//! The object store that all clusters of a run share. It is in memory, and the way to it can be slow and can fail.

use std::sync::Arc;
use std::time::Duration;

use crate::activity;
use crate::parts::Part;
use chronik_archive::{Link, Store, StoreError};
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// How long the store keeps what was deleted. The intervals of the archive's tasks follow from it.
pub const KEEP_DELETED: Duration = Duration::from_mins(8);
/// The longest time that a request or a response usually takes, in milliseconds.
const QUICK_MS: u64 = 30;

/// The store.
#[derive(Clone)]
pub struct SharedStore {
    /// Its objects, without delays or failures.
    pub objects: Store,
    way: Arc<Way>,
}

#[derive(Debug)]
struct Way(Mutex<Conditions>);

#[derive(Debug)]
struct Conditions {
    random: StdRng,
    longest_ms: u64,
    /// The share of requests, and of responses, that are lost.
    lost: f64,
    /// When the conditions change next.
    until: Duration,
    faults: u64,
    messages: u64,
}

impl SharedStore {
    pub fn new(seed: u64) -> Self {
        let random = StdRng::seed_from_u64(seed);
        let conditions = Conditions {
            random,
            longest_ms: QUICK_MS,
            lost: 0.0,
            until: Duration::ZERO,
            faults: 0,
            messages: 0,
        };
        Self { objects: Store::in_memory(), way: Arc::new(Way(Mutex::new(conditions))) }
    }

    /// The store as a node reaches it.
    pub fn for_node(&self) -> Store {
        self.objects.through(self.way.clone())
    }

    /// Begins or ends a fault, if it is time to. Returns the new conditions in words.
    pub fn act(&self, now: Duration) -> Option<String> {
        let mut way = self.way.0.lock();
        if now < way.until {
            return None;
        }
        (way.longest_ms, way.lost) = match way.random.random_range(0..8) {
            0 => (3_000, 0.0),
            1 => (QUICK_MS, 0.2),
            2 => (QUICK_MS, 1.0),
            _ => (QUICK_MS, 0.0),
        };
        way.faults += u64::from(way.longest_ms > QUICK_MS || way.lost > 0.0);
        way.until = now + Duration::from_secs(way.random.random_range(1..60));
        Some(format!("the store takes up to {} ms and loses {} of the requests", way.longest_ms, way.lost))
    }

    /// Ends the current fault.
    pub fn repair(&self) {
        let mut way = self.way.0.lock();
        (way.longest_ms, way.lost, way.until) = (QUICK_MS, 0.0, Duration::ZERO);
    }

    /// The number of requests and responses so far. It rises whenever a node changes an object.
    pub fn messages(&self) -> u64 {
        self.way.0.lock().messages
    }

    /// How many faults there were.
    pub fn faults(&self) -> u64 {
        self.way.0.lock().faults
    }
}

impl Link for Way {
    fn carry(&self) -> BoxFuture<'static, Result<(), StoreError>> {
        let Conditions { random, longest_ms, lost, messages, .. } = &mut *self.0.lock();
        *messages += 1;
        activity::note_if(*longest_ms > QUICK_MS || *lost > 0.0, Part::StoreFaults);
        let (delay, is_lost) =
            (Duration::from_millis(random.random_range(0..*longest_ms)), random.random_bool(*lost));
        let carry = async move {
            tokio::time::sleep(delay).await;
            if is_lost { Err(StoreError::Refused("the connection was reset".to_owned())) } else { Ok(()) }
        };
        carry.boxed()
    }
}
