//! Counts requests of APIs and versions that this node does not serve, for metrics and health.
//!
//! The connection of such a request is closed, as in Kafka. Most clients then retry silently, so only the broker can report it.
//!
//! Must never: grow with the number of requests, or of client ids.

use std::{collections::BTreeMap, fmt, time::Duration};

use kafka_protocol::messages::ApiKey;
use parking_lot::Mutex;
use tokio::time::Instant;

/// The most combinations of API, version and client id that are counted. A new one replaces the least recent.
const MAX_ENTRIES: usize = 100;
/// The longest part of a client id that is kept, in bytes.
const MAX_CLIENT_ID: usize = 100;
/// Keys and versions from here on are not assigned. Such bytes come from other protocols, not from Kafka clients.
const UNASSIGNED: i16 = 256;

/// A request of an API or version that is not served.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unsupported {
    /// API key.
    pub api_key: i16,
    /// API version.
    pub version: i16,
    /// The client id, cut if it is long.
    pub client_id: String,
}

impl Unsupported {
    /// Describes a request with this header.
    pub fn new(api_key: i16, version: i16, client_id: &str) -> Self {
        let client_id = client_id[..client_id.floor_char_boundary(MAX_CLIENT_ID)].to_owned();
        Self { api_key, version, client_id }
    }

    /// Returns the name of the API, such as `Fetch`, or `API 93` if this version does not know it.
    pub fn api(&self) -> String {
        ApiKey::try_from(self.api_key)
            .map_or_else(|()| format!("API {}", self.api_key), |api| format!("{api:?}"))
    }

    /// Whether a Kafka client can have sent it.
    pub(crate) fn is_plausible(&self) -> bool {
        [self.api_key, self.version].iter().all(|number| (0..UNASSIGNED).contains(number))
    }
}

impl fmt::Display for Unsupported {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} version {} from client {:?}", self.api(), self.version, self.client_id)
    }
}

/// How often a client has sent an unsupported request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnsupportedCount {
    /// The request.
    pub request: Unsupported,
    /// How often it came.
    pub count: u64,
    /// The time since it last came.
    pub age: Duration,
}

/// The unsupported requests of one node, with their counts and when each last came.
#[derive(Debug, Default)]
pub(crate) struct UnsupportedRequests(Mutex<BTreeMap<Unsupported, (u64, Instant)>>);

impl UnsupportedRequests {
    pub(crate) fn count(&self, request: &Unsupported, now: Instant) {
        let mut entries = self.0.lock();
        if entries.len() >= MAX_ENTRIES && !entries.contains_key(request) {
            let oldest = entries.iter().min_by_key(|(_, (_, at))| *at).map(|(oldest, _)| oldest.clone());
            entries.retain(|known, _| Some(known) != oldest.as_ref());
        }
        let (count, at) = entries.entry(request.clone()).or_insert((0, now));
        (*count, *at) = (*count + 1, now);
    }

    pub(crate) fn counts(&self, now: Instant) -> Vec<UnsupportedCount> {
        let entries = self.0.lock();
        let counts = entries.iter().map(|(request, (count, at))| UnsupportedCount {
            request: request.clone(),
            count: *count,
            age: now.duration_since(*at),
        });
        counts.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_most_recent_clients_are_kept() {
        let (requests, start) = (UnsupportedRequests::default(), Instant::now());
        let steady = Unsupported::new(1, 2, "steady");
        for number in 0..3 * MAX_ENTRIES as u64 {
            let now = start + Duration::from_secs(number);
            requests.count(&steady, now);
            requests.count(&Unsupported::new(1, 2, &format!("{number}{}", "\u{e9}".repeat(999))), now);
        }
        let counts = requests.counts(start + Duration::from_hours(1));
        assert_eq!(counts.len(), MAX_ENTRIES);
        assert!(counts.iter().all(|counted| counted.request.client_id.len() <= MAX_CLIENT_ID));
        assert_eq!(counts.iter().find(|counted| counted.request == steady).unwrap().count, 300);
    }

    #[test]
    fn a_client_id_stays_on_one_line() {
        assert_eq!(Unsupported::new(1, 3, "a\nb").to_string(), r#"Fetch version 3 from client "a\nb""#);
        assert_eq!(Unsupported::new(200, 0, "").api(), "API 200");
    }
}
